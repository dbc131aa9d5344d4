/* A stored delete vector hides exactly as many rows as it reports, all within its file, or is rejected. */
#include <zlib.h>

#include "engine/executor/scan/vectors.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void add_big_endian(struct buf *out, uint32_t value)
{
	(void)buf_addle(out, __builtin_bswap32(value), sizeof(value));
}

static void check(struct str vector)
{
	static const uint32_t sizes[] = {
		SEGMENT_GROUP_ROWS, 100, SEGMENT_GROUP_ROWS, 16000, 16000, 16000, 7
	};
	const struct scan_layout groups = { sizes, ARRAY_LEN(sizes) };
	autofree struct scan_deletes *d = scan_deletes_new(groups);
	uint64_t rows = 0, hidden = 0;
	if (scan_vector_add(vector, groups, d, &rows, &(struct err)ERR_INIT) < 0)
		return;
	for (size_t g = 0; g < groups.n; g++)
		for (size_t i = 0; i < sizes[g]; i++)
			hidden += segment_bit(d->bits, g * SEGMENT_GROUP_ROWS + i);
	if (hidden != rows || d->rows != rows)
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	/* Also with a length and a checksum, which a fuzzer would never find. */
	_cleanup_buf_ struct buf framed = BUF_INIT(size + 2 * sizeof(uint32_t) + 1);
	add_big_endian(&framed, (uint32_t)size);
	(void)buf_add(&framed, data, size);
	add_big_endian(&framed, (uint32_t)crc32_z(0, data, size));
	check((struct str){ (const char *)data, size });
	check(buf_str(&framed));
	return 0;
}
