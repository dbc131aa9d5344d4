#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "engine/common/colstats/colstats.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Bytes as they lie on a disk or come from a worker, and what they decode to merged with itself. The checksum keeps a
 * fuzzer out, so the first byte says whether it is mended. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_(colstats_freep) struct colstats *t = NULL;
	_cleanup_(colstats_freep) struct colstats *twice = NULL;
	_cleanup_buf_ struct buf bytes = BUF_INIT(COLSTATS_BYTES_MAX);
	struct err err = ERR_INIT;
	if (size < 1)
		return 0;
	struct str text = { (const char *)data + 1, size - 1 };
	if (data[0] == '+' && colstats_seal(text, &bytes) == 0)
		text = (struct str){ bytes.p, bytes.len };
	if (colstats_decode(text, &t, &err) < 0)
		return 0;
	struct colstats *const parts[] = { t, t };
	if (colstats_merge(parts, 2, data[0] % 2, 10, &twice, &err) < 0)
		return 0;
	for (size_t i = 0; i < twice->n_columns; i++)
		if (!(colstats_distinct(twice, i, twice->rows) >= 0) ||
		    !(colstats_nulls(twice, i, twice->rows) >= 0))
			abort();
	return 0;
}
