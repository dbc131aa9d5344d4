#include "engine/executor/scan/lookup.h"

#include <errno.h>

#include "engine/executor/scan/cursor.h"
#include "engine/executor/scan/output.h"

enum { SLACK = 8 }; /* the kernels read and write whole vectors */

struct values { /* of one column in one row group */
	uint64_t valid[SCAN_LOOKUP_ROWS / 64];
	uint32_t offsets[SCAN_LOOKUP_ROWS + 1];
	struct buf data;
};

static struct xchg_vector gather(const struct scan_type *type, const struct segment_page *p,
                                 const uint16_t *rows, size_t n, struct values *v)
{
	v->data.max = SCAN_LOOKUP_BYTES;
	void *numbers = buf_reserve(&v->data, (n + SLACK) * sizeof(__int128));
	if (type->width)
		scan_output_numbers(type, p, rows, n, numbers);
	for (size_t i = 0; i < n; i++) {
		bool valid = !segment_is_null(p, rows[i]);
		if (valid)
			segment_set_bit(v->valid, i);
		if (valid && !type->width) {
			const struct str text = segment_string(p, rows[i]);
			(void)buf_add(&v->data, text.p, text.len);
		}
		v->offsets[i + 1] = (uint32_t)v->data.len;
	}
	return (struct xchg_vector){ p->valid ? (const uint8_t *)v->valid : NULL,
		                     (const uint8_t *)v->data.p, type->width ? NULL : v->offsets };
}

/* The first n rows of the cursor's mask. False: they are too large, or the cursor has failed. */
static bool write_rows(const struct scan_lookup *l, struct scan_cursor *c, size_t n,
                       struct xchg_writer *w)
{
	uint16_t rows[SEGMENT_GROUP_ROWS + SLACK];
	autofree struct values *values = xcalloc(l->n_columns, sizeof(*values));
	autofree struct xchg_vector *vectors = xcalloc(l->n_columns, sizeof(*vectors));
	bool good = true;
	(void)scan_kernels()->select(c->mask, segment_words(c->rows), rows);
	for (size_t i = 0; good && i < l->n_columns; i++) {
		const struct segment_page *p = scan_cursor_page(c, l->from[i]);
		if (p)
			vectors[i] = gather(&l->source->columns.v[l->from[i]].type, p, rows, n,
			                    &values[i]);
		good = p && !values[i].data.overflow;
	}
	good = good &&
	       xchg_writer_block(w, 0, &(struct xchg_block){ (uint32_t)n, vectors }, NULL) == 0;
	for (size_t i = 0; i < l->n_columns; i++)
		buf_free(&values[i].data);
	return good;
}

static bool search(const struct scan_lookup *l, struct scan_cursor *c, struct xchg_writer *w)
{
	uint64_t *found = &c->counters[SCAN_ROWS_RETURNED];
	for (size_t i = 0; i < l->source->units.n && *found < l->limit; i++) {
		scan_cursor_move(c, &l->source->units.v[i]);
		size_t n = scan_cursor_filter(c);
		n = n < l->limit - *found ? n : l->limit - *found;
		*found += n;
		if (*found > SCAN_LOOKUP_ROWS ||
		    c->counters[SCAN_ROWS_PREDICATE] > SCAN_LOOKUP_SEARCHED ||
		    (n && !write_rows(l, c, n, w)))
			return false;
	}
	return true;
}

static int no_file(void *arg, struct err *err)
{
	(void)arg;
	return err_set(err, -E2BIG, "the result is too large for a point lookup");
}

int scan_lookup(const struct scan_lookup *l, struct buf *out, struct err *err)
{
	_cleanup_(xchg_writer_freep) struct xchg_writer *w = NULL;
	const struct xchg_room memory = { SCAN_LOOKUP_BYTES, no_file, NULL };
	int rc = xchg_writer_new_held(&memory, l->columns, l->n_columns, XCHG_RAW, &w, err);
	if (rc < 0)
		return rc;
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = scan_cursor_new(l->source);
	const uint64_t *rows, *bytes;
	bool whole = search(l, c, w) && xchg_writer_finish(w, &rows, &bytes, NULL) == 0;
	scan_cursor_report(c);
	if (c->reader.err.code)
		return err_set(err, c->reader.err.code, "%s", c->reader.err.msg);
	size_t len = 0;
	const void *result = xchg_writer_held(w, &len);
	return whole && buf_add(out, result, len) == 0 ? 0 : SCAN_LOOKUP_DECLINED;
}
