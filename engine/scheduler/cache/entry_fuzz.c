#include "engine/scheduler/cache/entry.h"
#include "lib/base/crc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The input is an entry without its checksum. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(CACHE_ROWS_BYTES);
	uint32_t crc = crc32c(0, data, size);
	struct cache_rows rows = { 0 };
	struct cache_entry e;
	(void)buf_add(&bytes, &crc, sizeof(crc));
	(void)buf_add(&bytes, data, size);
	if (!cache_entry_decode((struct str){ bytes.p, bytes.len }, &e))
		return 0;
	if (!cache_entry_same(&e, &e))
		abort();
	(void)cache_rows_add(&rows, &e);
	(void)cache_rows_add(&rows, &e);
	(void)cache_rows_finish(&rows);
	cache_rows_free(&rows);
	return 0;
}
