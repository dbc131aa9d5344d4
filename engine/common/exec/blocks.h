/* The downloaded blocks of an object in the data cache: a sparse file of the object's size, and a file with a checksum for each block.
 *
 * A block is cached if its checksum is not 0. The worker writes that after the block, and every read verifies it. So readers take no
 * lock, and nothing is synced: what a crash has torn is found like any other damage.
 * Thread: safe. */
#ifndef ROOST_ENGINE_EXEC_BLOCKS_H
#define ROOST_ENGINE_EXEC_BLOCKS_H

#include "engine/common/formats/parquet_sums.h"
#include "engine/common/s3/s3.h"
#include "lib/base/vec.h"

enum { EXEC_BLOCK = PARQUET_BLOCK };

struct exec_blocks {
	int data, sums;
	int64_t size;
};
#define EXEC_BLOCKS_INIT { .data = -1, .sums = -1 }

struct exec_holes {
	VEC(struct s3_range) ranges;
	int64_t bytes;
};
void exec_holes_release(struct exec_holes *h);

/* path: of any of the object's files (stream.h). A writer creates missing files. */
int exec_blocks_open(const char *path, int64_t size, bool writes, struct exec_blocks *ret,
                     struct err *err);
void exec_blocks_close(struct exec_blocks *b);

enum exec_found { EXEC_INTACT, EXEC_MISSING, EXEC_DAMAGED };
/* to: NULL only verifies. */
enum exec_found exec_blocks_read(const struct exec_blocks *b, struct s3_range r, void *to);
/* Widens a range to whole blocks, within the object. */
struct s3_range exec_blocks_around(const struct exec_blocks *b, int64_t at, int64_t end);
/* Appends the blocks of the range that are not cached. */
void exec_blocks_holes(const struct exec_blocks *b, struct s3_range r, struct exec_holes *out);
/* Sets the checksums of the range's blocks; NULL removes the blocks from the cache. False sets errno. */
bool exec_blocks_mark(const struct exec_blocks *b, struct s3_range r, const uint32_t *sums);

/* Where the object has checksums of its own. It is set once the footer is cached; until then get returns false. */
bool exec_blocks_get_layout(const struct exec_blocks *b, struct parquet_sums *ret);
bool exec_blocks_set_layout(const struct exec_blocks *b, const struct parquet_sums *layout);

#endif
