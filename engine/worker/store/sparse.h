/* Sparse files in the data cache: a hole is a range that has not been downloaded.
 *
 * Thread: safe with one descriptor for each thread; they synchronize by byte-range locks,
 * and wait only while another thread copies into the same range.
 * Ranges begin and end at multiples of STORE_SPARSE_BLOCK, or at the end of the file. */
#ifndef ROOST_ENGINE_STORE_SPARSE_H
#define ROOST_ENGINE_STORE_SPARSE_H

#include <stdbool.h>
#include <sys/stat.h>

#include "engine/common/s3/s3.h"
#include "lib/base/vec.h"

enum { STORE_SPARSE_BLOCK = 4096 };

struct store_holes {
	VEC(struct s3_range) ranges;
	int64_t bytes;
};
void store_holes_release(struct store_holes *h);

/* Whether the file system of dir keeps and reports holes of one piece. */
bool store_sparse_works(const char *dir);
/* Appends the holes within the range. In case of doubt all of it is a hole. */
void store_sparse_holes(int fd, struct s3_range range, struct store_holes *out);
bool store_sparse_has(int fd, int64_t at, int64_t end);
/* Copies these ranges from the same offsets of `from`, durably. After a failure they are still holes, or the file is damaged. */
int store_sparse_fill(int fd, int from, const struct store_holes *holes, struct err *err);
/* A failed fill left incomplete pieces. */
bool store_sparse_damaged(const struct stat *st);
/* It is damaged, or a fill is under way or was interrupted: it must not be used after a restart. */
bool store_sparse_torn(const struct stat *st);
/* Claims the downloads that start in this range until fd is closed. False: another descriptor has the claim. */
bool store_sparse_claim(int fd, int64_t at, int64_t len);

#endif
