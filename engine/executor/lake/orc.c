/* roost_orc({files, fields}): ORC files that all have these columns. */
#include "engine/common/formats/orc.h"

#include <errno.h>

#include "engine/common/formats/field.h"
#include "engine/common/formats/lines.h"
#include "engine/executor/lake/lake_reader.h"
#include "lib/data/json.h"

enum { ITEMS_MAX = 1 << 26 }; /* of a column's lists in one chunk */

struct file {
	struct orc *orc;
	uint64_t stripe, left; /* its number, and its remaining rows */
};

int duck_orc_describe(json_t *file, struct err *err)
{
	_cleanup_(duck_lake_unmap) struct str bytes = { 0 };
	_cleanup_(orc_closep) struct orc *o = NULL;
	if (duck_lake_map(data_text(file, "path"), &bytes, err) < 0 || orc_open(bytes, &o, err) < 0)
		return err_set(err, -EINVAL, "%s: %s", data_text(file, "path"), err->msg);
	return json_object_update_new(file, json_pack("{s:O, s:I}", "fields", orc_fields(o), "rows",
	                                              (json_int_t)orc_rows(o)));
}

static void put_text(const struct orc_column *c, duckdb_vector v, idx_t at, struct str bytes)
{
	_cleanup_buf_ struct buf scratch = BUF_INIT(3 * bytes.len);
	if (c->kind != ORC_BINARY)
		bytes = lines_decode(bytes, LINES_UTF8, &scratch);
	duckdb_vector_assign_string_element_len(v, at, bytes.p, bytes.len);
}
static void set_null(const struct orc_column *c, duckdb_vector v, idx_t at)
{
	duckdb_vector_ensure_validity_writable(v);
	duckdb_validity_set_row_invalid(duckdb_vector_get_validity(v), at);
	for (size_t i = 0; c->kind == ORC_STRUCT && i < c->n_kids; i++)
		set_null(c->kids[i], duckdb_struct_vector_get_child(v, i), at);
}

static size_t width_of(const struct orc_column *c)
{
	static const uint8_t widths[ORC_KINDS] = {
		1, 1, 2, 4, 8, 4, 8, [ORC_TIMESTAMP] = 8, [ORC_DATE] = 4, [ORC_INSTANT] = 8
	};
	return c->kind != ORC_DECIMAL ? widths[c->kind]
	       : c->precision <= 4    ? 2
	       : c->precision <= 9    ? 4
	       : c->precision <= 18   ? 8
	                              : 16;
}

static int fill(struct orc *o, const struct orc_column *c, duckdb_vector v, idx_t at, idx_t n,
                struct err *err);

static int fill_kids(struct orc *o, const struct orc_column *c, duckdb_vector v, idx_t at, idx_t n,
                     struct err *err)
{
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < c->n_kids; i++)
		rc = fill(o, c->kids[i],
		          c->kind == ORC_LIST ? v : duckdb_struct_vector_get_child(v, i), at, n,
		          err);
	return rc;
}

static int fill(struct orc *o, const struct orc_column *c, duckdb_vector v, idx_t at, idx_t n,
                struct err *err)
{
	bool list = c->kind == ORC_LIST || c->kind == ORC_MAP;
	void *data = c->kind == ORC_STRUCT ? NULL : duckdb_vector_get_data(v);
	idx_t first = list ? duckdb_list_vector_get_size(v) : 0, items = first;
	size_t width = width_of(c);
	struct orc_value x;
	int rc = 0;
	for (; n && rc == 0 && (rc = orc_next(o, c, &x, err)) == 0; at++, n--) {
		if (list)
			((duckdb_list_entry *)data)[at] =
				(duckdb_list_entry){ items, (idx_t)x.number };
		if (x.null)
			set_null(c, v, at);
		else if (list)
			items += (idx_t)x.number;
		else if (c->kind == ORC_STRUCT)
			rc = fill_kids(o, c, v, at, 1, err);
		else if (width)
			memcpy((char *)data + at * width,
			       x.bytes.p ? (const void *)x.bytes.p : &x.number, width);
		else
			put_text(c, v, at, x.bytes);
	}
	if (rc < 0 || !list)
		return rc;
	if (items > ITEMS_MAX || duckdb_list_vector_reserve(v, items) == DuckDBError)
		return err_set(err, -E2BIG, "its arrays are too long");
	(void)duckdb_list_vector_set_size(v, items);
	return fill_kids(o, c, duckdb_list_vector_get_child(v), first, items - first, err);
}

static int file_open(const json_t *argument, const json_t *file, struct str bytes, void **ret,
                     struct err *err)
{
	struct file *f = *ret = xcalloc(1, sizeof(*f));
	(void)file;
	int rc = orc_open(bytes, &f->orc, err);
	return rc < 0 || json_equal(field_kids(argument), orc_fields(f->orc))
	               ? rc
	               : err_set(err, -EINVAL, "it has other columns");
}

static int file_read(void *state, const duckdb_vector *vectors, struct err *err)
{
	struct file *f = state;
	const struct orc_column *root = orc_root(f->orc);
	int rc = 0;
	for (; rc == 0 && !f->left; f->stripe++)
		rc = orc_next_stripe(f->orc, &f->left, err);
	idx_t n = f->left < duckdb_vector_size() ? f->left : duckdb_vector_size();
	for (size_t i = 0; rc == 0 && i < root->n_kids; i++)
		rc = vectors[i] ? fill(f->orc, root->kids[i], vectors[i], 0, n, err) : 0;
	f->left -= n;
	return rc < 0 ? err_wrap(err, "stripe %llu", (unsigned long long)f->stripe) : (int)n;
}

static void file_close(void *state)
{
	orc_close(((struct file *)state)->orc);
	free(state);
}

const struct duck_lake_reader duck_orc_reader = { "roost_orc", file_open, file_read, file_close };
