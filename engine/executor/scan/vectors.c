#include "engine/executor/scan/vectors.h"

#include <errno.h>
#include <inttypes.h>

#include "engine/common/formats/deletion_vector.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { VECTOR_BYTES_MAX = 1 << 30 };

struct scan_deletes *scan_deletes_new(struct scan_layout groups)
{
	size_t words = groups.n ? (groups.n - 1) * SEGMENT_GROUP_WORDS +
	                                  segment_words(groups.rows[groups.n - 1])
	                        : 0;
	size_t bytes = sizeof(struct scan_deletes) + words * sizeof(uint64_t);
	struct scan_deletes *d = xcalloc(1, bytes);
	d->bytes = bytes;
	return d;
}

int scan_vector_add(struct str vector, struct scan_layout groups, struct scan_deletes *to,
                    uint64_t *ret_rows, struct err *err)
{
	autofree struct deletion_vector *v = xmalloc(sizeof(*v));
	uint64_t rows = 0, first = 0, least = 0;
	size_t group = 0;
	int rc = deletion_vector_open(vector, v, err);
	while (rc == 0 && (rc = deletion_vector_next(v, err)) == 0) {
		for (size_t i = 0; i < v->n; i++) {
			uint64_t row = (uint64_t)v->base + v->low[i];
			while (group < groups.n && row - first >= groups.rows[group])
				first += groups.rows[group++];
			if (row < least || group == groups.n)
				return err_set(err, -EIO,
				               "it names a row twice, or one that its file lacks");
			size_t bit = group * SEGMENT_GROUP_ROWS + (row - first);
			to->rows += !segment_bit(to->bits, bit);
			segment_set_bit(to->bits, bit);
			least = row + 1;
		}
		rows += v->n;
	}
	if (rc < 0)
		return err_set(err, -EIO, "it is damaged or truncated");
	*ret_rows = rows;
	return 0;
}

int scan_vectors_read(const struct scan_part *part, struct scan_layout groups,
                      struct scan_deletes **ret, struct err *err)
{
	autofree struct scan_deletes *d = scan_deletes_new(groups);
	uint64_t all = 0;
	DATA_EACH(path, part->vectors) {
		_cleanup_buf_ struct buf bytes = BUF_INIT(VECTOR_BYTES_MAX);
		uint64_t rows = 0;
		if (fd_read_file(data_str(path).p, &bytes, err) < 0 ||
		    scan_vector_add(buf_str(&bytes), groups, d, &rows, err) < 0) {
			(void)err_wrap(err, "could not read delete vector %s", data_str(path).p);
			return err->code = -EIO;
		}
		all += rows;
	}
	if (all != part->deleted)
		return err_set(err, -EIO,
		               "a delete vector is missing: a file has %" PRIu64
		               " deleted rows, and its vectors name %" PRIu64,
		               part->deleted, all);
	*ret = TAKE_PTR(d);
	return 0;
}

int scan_vectors_attach(struct scan_part *part, uint64_t rows, struct err *err)
{
	if (rows > UINT32_MAX)
		return err_set(err, -EIO, "a file with a delete vector has too many rows");
	size_t n = rows / SEGMENT_GROUP_ROWS + 1;
	autofree uint32_t *sizes = xcalloc(n, sizeof(*sizes));
	struct scan_deletes *d = NULL;
	for (size_t i = 0; i < n; i++)
		sizes[i] = SEGMENT_GROUP_ROWS;
	int rc = scan_vectors_read(part, (struct scan_layout){ sizes, n }, &d, err);
	if (rc == 0)
		part->deletes = scan_cache_put(NULL, d, d->bytes);
	return rc;
}
