/* The input is a message, a zero byte, and a statement. */
#include "engine/local/mistake.h"
#include "lib/base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct str sql = { (const char *)data, size }, first;
	struct local_mistake m;
	if (!str_split(&sql, '\0', &first))
		return 0;
	autofree char *message = str_dup(first);
	if (local_mistake_find(message, sql, &m) && m.offset > m.text.len)
		abort();
	return 0;
}
