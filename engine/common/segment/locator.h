/* Reads a few rows of an uncompressed page without the rest of it, in a segment of one column.
 *
 * A stored checksum covers a whole page or shared dictionary, and the position of a string follows from all lengths before it. A *locator*
 * therefore has a checksum for each 4 KiB and the position of every 256th string. It is computed when the page is written or first
 * read, takes about 0.2% of its size, and is never stored.
 * Thread: safe, apart from freeing. */
#ifndef ROOST_ENGINE_SEGMENT_LOCATOR_H
#define ROOST_ENGINE_SEGMENT_LOCATOR_H

#include "engine/common/segment/segment.h"

enum { SEGMENT_FEW_ROWS = 64 };

struct segment_locators; /* The locators of one segment. */
/* read_bytes is the cost of a small read, expressed in bytes of a large read. */
struct segment_locators *segment_locators_new(uint32_t groups, size_t read_bytes);
void segment_locators_free(struct segment_locators *l);
DEFINE_CLEANUP(struct segment_locators, segment_locators_free)
/* Returns the bytes that the locators have allocated since the last call. */
size_t segment_locators_growth(struct segment_locators *l);
/* Makes the writer fill the locators; call it before the first row group. segment_writer_finish() then computes no checksum of the file. */
void segment_writer_locate(struct segment_writer *w, struct segment_locators *l);

struct segment_rows {
	uint32_t group;
	const uint16_t *rows; /* ascending */
	size_t n;             /* at least 1 */
};
/* Returns a page with only the wanted rows, which the caller frees. Returns NULL if the caller must read the whole page, because that is
 * cheaper, its rows have been read often enough to keep it in memory, or it is damaged. */
struct segment_page *segment_read_rows(const struct segment *s, int fd, struct segment_locators *l,
                                       struct segment_rows wanted);

#endif
