#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "engine/catalog/raft/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* What is understood is written the same way again. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct raft_entry entries[RAFT_BATCH_MAX];
	struct str rest = { (const char *)data, size };
	struct raft_message m;
	for (const char *at = rest.p; raft_decode(&rest, entries, &m, NULL) == 0; at = rest.p) {
		_cleanup_buf_ struct buf again = BUF_INIT(RAFT_BODY_MAX);
		raft_encode(&m, &again);
		if (again.len != (size_t)(rest.p - at) ||
		    memcmp(again.p + 6, at + 6, again.len - 6) != 0)
			abort();
	}
	return 0;
}
