#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "engine/worker/load/load_cut.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The first byte says how the body is written. Where its last row ends does not depend on the pieces that it comes in. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const options[] = {
		"{}",
		"{\"enclose\":\"\\\"\",\"column_separator\":\",\"}",
		"{\"enclose\":\"'\",\"escape\":\"\\\\\",\"column_separator\":\"||\"}",
		"{}",
		"{\"strip_outer_array\":true}",
	};
	enum { KINDS = sizeof(options) / sizeof(options[0]), CSV = 3 };
	struct node_cut whole, bytes;
	if (!size)
		return 0;
	int kind = data[0] % KINDS;
	json_t *o = json_loads(options[kind], 0, NULL);
	node_cut_init(&whole, kind >= CSV, o);
	node_cut_init(&bytes, kind >= CSV, o);
	json_decref(o);
	const char *p = (const char *)data + 1;
	ssize_t last = -1, end = node_cut_next(&whole, p, size - 1);
	for (size_t i = 0; i + 1 < size; i++) {
		ssize_t one = node_cut_next(&bytes, p + i, 1);
		last = one < 0 ? last : (ssize_t)i + one;
	}
	if (last != end || end > (ssize_t)size)
		abort();
	return 0;
}
