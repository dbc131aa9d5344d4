#include "engine/executor/scan/nested.h"

#include "engine/executor/scan/output.h"
#include "engine/executor/types/types.h"
#include "lib/base/vec.h"

struct scan_shape {
	enum { FIXED, STRING, LIST, STRUCT } kind;
	size_t width;
	VEC(struct scan_shape *) children;
};

void scan_shape_free(struct scan_shape *s)
{
	for (size_t i = 0; i < s->children.n; i++)
		scan_shape_free(s->children.v[i]);
	vec_free(&s->children);
	free(s);
}

static duckdb_vector child_of(const struct scan_shape *s, duckdb_vector v, size_t i)
{
	return s->kind == LIST ? duckdb_list_vector_get_child(v)
	                       : duckdb_struct_vector_get_child(v, i);
}

struct scan_shape *scan_shape_new(duckdb_vector v)
{
	_cleanup_(scan_shape_freep) struct scan_shape *s = xcalloc(1, sizeof(*s));
	_cleanup_(duckdb_destroy_logical_type) duckdb_logical_type type =
		duckdb_vector_get_column_type(v);
	duckdb_type id = duckdb_get_type_id(type);
	struct xchg_column leaf = { 0 };
	if (duck_type_of(type, &leaf)) {
		s->width = xchg_width(&leaf);
		s->kind = s->width ? FIXED : STRING;
		return leaf.type == XCHG_NULL ? NULL : TAKE_PTR(s);
	}
	if (id != DUCKDB_TYPE_LIST && id != DUCKDB_TYPE_MAP && id != DUCKDB_TYPE_STRUCT)
		return NULL;
	s->kind = id == DUCKDB_TYPE_STRUCT ? STRUCT : LIST;
	for (size_t i = 0; i < (s->kind == LIST ? 1 : duckdb_struct_type_child_count(type)); i++) {
		struct scan_shape *child = scan_shape_new(child_of(s, v, i));
		if (!child)
			return NULL;
		vec_push(&s->children, child);
	}
	return TAKE_PTR(s);
}

static void write_run(const struct scan_shape *s, duckdb_vector v, size_t first, size_t n,
                      struct buf *out);

static void write_value(const struct scan_shape *s, duckdb_vector v, size_t row, struct buf *out)
{
	const void *data = s->kind == STRUCT ? NULL : duckdb_vector_get_data(v);
	if (s->kind == FIXED) {
		(void)buf_add(out, (const char *)data + row * s->width, s->width);
	} else if (s->kind == STRING) {
		struct str text = scan_vector_string((const duckdb_string_t *)data + row);
		(void)buf_addle(out, text.len, 4);
		(void)buf_add(out, text.p, text.len);
	} else if (s->kind == LIST) {
		duckdb_list_entry list = ((const duckdb_list_entry *)data)[row];
		(void)buf_addle(out, list.length, 4);
		if (list.length)
			write_run(s->children.v[0], child_of(s, v, 0), list.offset, list.length,
			          out);
	} else {
		for (size_t i = 0; i < s->children.n; i++)
			write_run(s->children.v[i], child_of(s, v, i), row, 1, out);
	}
}

static void write_run(const struct scan_shape *s, duckdb_vector v, size_t first, size_t n,
                      struct buf *out)
{
	const uint64_t *valid = duckdb_vector_get_validity(v);
	bool nulls = false;
	for (size_t i = first; valid && i < first + n; i++)
		nulls |= !segment_bit(valid, i);
	(void)buf_addle(out, nulls, 1);
	if (!nulls && s->kind == FIXED) {
		(void)buf_add(out, (const char *)duckdb_vector_get_data(v) + first * s->width,
		              n * s->width);
		return;
	}
	for (size_t i = first; i < first + n; i++) {
		if (nulls)
			(void)buf_addle(out, segment_bit(valid, i), 1);
		if (!nulls || segment_bit(valid, i))
			write_value(s, v, i, out);
	}
}

void scan_nested_write(const struct scan_shape *s, duckdb_vector v, size_t row, struct buf *out)
{
	write_value(s, v, row, out);
}

void scan_nested_null(const struct scan_shape *s, duckdb_vector v, size_t row)
{
	duckdb_vector_ensure_validity_writable(v);
	segment_clear_bit(duckdb_vector_get_validity(v), row);
	if (s->kind == LIST || s->kind == STRING) /* entries of both take 16 bytes */
		((duckdb_list_entry *)duckdb_vector_get_data(v))[row] = (duckdb_list_entry){ 0, 0 };
	for (size_t i = 0; s->kind == STRUCT && i < s->children.n; i++)
		scan_nested_null(s->children.v[i], child_of(s, v, i), row);
}

static bool read_run(const struct scan_shape *s, struct str *in, duckdb_vector v, size_t first,
                     size_t n);

static bool read_value(const struct scan_shape *s, struct str *in, duckdb_vector v, size_t row)
{
	uint32_t n = 0;
	if (s->kind == FIXED)
		return segment_take(in, (char *)duckdb_vector_get_data(v) + row * s->width,
		                    s->width);
	if (s->kind == STRUCT) {
		while (n < s->children.n &&
		       read_run(s->children.v[n], in, child_of(s, v, n), row, 1))
			n++;
		return n == s->children.n;
	}
	if (!segment_take(in, &n, sizeof(n)) || n > in->len)
		return false;
	if (s->kind == STRING) {
		duckdb_unsafe_vector_assign_string_element_len(v, row, in->p, n);
		return segment_take(in, NULL, n);
	}
	idx_t first = duckdb_list_vector_get_size(v);
	((duckdb_list_entry *)duckdb_vector_get_data(v))[row] = (duckdb_list_entry){ first, n };
	(void)duckdb_list_vector_reserve(v, first + n);
	(void)duckdb_list_vector_set_size(v, first + n);
	return n == 0 || read_run(s->children.v[0], in, child_of(s, v, 0), first, n);
}

static bool read_run(const struct scan_shape *s, struct str *in, duckdb_vector v, size_t first,
                     size_t n)
{
	uint8_t nulls = 0, valid = 1;
	if (!segment_take(in, &nulls, 1))
		return false;
	if (!nulls && s->kind == FIXED)
		return segment_take(in, (char *)duckdb_vector_get_data(v) + first * s->width,
		                    n * s->width);
	for (size_t i = first; i < first + n; i++) {
		if ((nulls && !segment_take(in, &valid, 1)) || (valid && !read_value(s, in, v, i)))
			return false;
		if (!valid)
			scan_nested_null(s, v, i);
	}
	return true;
}

bool scan_nested_read(const struct scan_shape *s, struct str bytes, duckdb_vector v, size_t row)
{
	return read_value(s, &bytes, v, row) && bytes.len == 0;
}

/* Appends the n elements that follow an array's length. Scalars without NULLs need no call into DuckDB. */
static bool read_elements(const struct scan_shape *s, struct str in, duckdb_vector v, char *data,
                          size_t first, size_t n)
{
	if (!n || *in.p || (s->kind != FIXED && s->kind != STRING))
		return (!n || read_run(s, &in, v, first, n)) && in.len == 0;
	in = (struct str){ in.p + 1, in.len - 1 };
	if (s->kind == FIXED)
		return segment_take(&in, data + first * s->width, n * s->width) && in.len == 0;
	duckdb_string_t *strings = (void *)data;
	for (size_t i = first; i < first + n; i++) {
		uint32_t len = 0;
		if (!segment_take(&in, &len, sizeof(len)) || !segment_take(&in, NULL, len))
			return false;
		if (len <= sizeof(strings->value.inlined.inlined))
			scan_put_string(&strings[i], (struct str){ in.p - len, len }, 0);
		else
			duckdb_unsafe_vector_assign_string_element_len(v, i, in.p - len, len);
	}
	return in.len == 0;
}

/* Copies the leading rows that are short arrays of fixed-width values without NULLs, and returns their number. A copy of constant
 * size needs no branch on the length; the next row overwrites the excess. */
enum { SHORT_BYTES = 64, ARRAY_HEADER = sizeof(uint32_t) + 1 };

static size_t read_short_arrays(size_t width, const struct segment_page *page, const uint16_t *rows,
                                size_t n, duckdb_vector v, size_t at)
{
	const struct segment_page p = *page;
	const char *end = p.bytes + p.offsets[p.entries];
	idx_t size = duckdb_list_vector_get_size(v);
	if (duckdb_list_vector_reserve(v, size + n * (SHORT_BYTES / width)) != DuckDBSuccess)
		return 0;
	duckdb_list_entry *lists = (duckdb_list_entry *)duckdb_vector_get_data(v) + at;
	char *data = duckdb_vector_get_data(duckdb_list_vector_get_child(v));
	size_t i = 0;
	for (; i < n; i++) {
		uint32_t length;
		if (segment_is_null(&p, rows[i]))
			continue;
		const struct str in = segment_string(&p, rows[i]);
		if (end - in.p < ARRAY_HEADER + SHORT_BYTES || in.len > ARRAY_HEADER + SHORT_BYTES)
			break;
		memcpy(&length, in.p, sizeof(length));
		if (in.len != sizeof(length) + (length != 0) + length * width ||
		    (length && in.p[sizeof(length)]))
			break;
		memcpy(data + size * width, in.p + ARRAY_HEADER, SHORT_BYTES);
		lists[i] = (duckdb_list_entry){ size, length };
		size += length;
	}
	(void)duckdb_list_vector_set_size(v, size);
	return i;
}

static bool read_arrays(const struct scan_shape *s, const struct segment_page *p,
                        const uint16_t *rows, size_t n, duckdb_vector v, size_t at)
{
	duckdb_list_entry *lists = (duckdb_list_entry *)duckdb_vector_get_data(v) + at;
	idx_t size = duckdb_list_vector_get_size(v);
	for (size_t i = 0; i < n; i++) {
		uint32_t length = 0;
		if (segment_is_null(p, rows[i]))
			continue;
		struct str in = segment_string(p, rows[i]);
		if (!segment_take(&in, &length, sizeof(length)) || length > in.len)
			return false;
		lists[i] = (duckdb_list_entry){ size, length };
		size += length;
	}
	if (duckdb_list_vector_reserve(v, size) != DuckDBSuccess)
		return false;
	(void)duckdb_list_vector_set_size(v, size);
	const struct scan_shape *element = s->children.v[0];
	duckdb_vector child = child_of(s, v, 0);
	char *data = element->kind == STRUCT ? NULL : duckdb_vector_get_data(child);
	for (size_t i = 0; i < n; i++) {
		if (segment_is_null(p, rows[i]))
			continue;
		struct str in = segment_string(p, rows[i]);
		if (!segment_take(&in, NULL, sizeof(uint32_t)) ||
		    !read_elements(element, in, child, data, lists[i].offset, lists[i].length))
			return false;
	}
	return true;
}

bool scan_nested_rows(const struct scan_shape *s, const struct segment_page *p,
                      const uint16_t *rows, size_t n, duckdb_vector v, size_t at)
{
	for (size_t i = 0; (p->valid || s->kind != LIST) && i < n; i++) {
		if (segment_is_null(p, rows[i]))
			scan_nested_null(s, v, at + i);
		else if (s->kind != LIST &&
		         !scan_nested_read(s, segment_string(p, rows[i]), v, at + i))
			return false;
	}
	if (s->kind != LIST)
		return true;
	const struct scan_shape *element = s->children.v[0];
	size_t done = element->kind == FIXED && p->offsets
	                      ? read_short_arrays(element->width, p, rows, n, v, at)
	                      : 0;
	return read_arrays(s, p, rows + done, n - done, v, at + done);
}
