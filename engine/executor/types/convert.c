#include "engine/executor/types/convert.h"

#include <errno.h>

#include "engine/executor/types/nested.h"

struct duck_converter {
	const struct duck_columns *columns;
	struct xchg_vector *vectors;
	uint32_t (*offsets)[XCHG_BLOCK_ROWS + 1];
	struct buf *texts;
};

struct duck_converter *duck_converter_new(const struct duck_columns *columns)
{
	struct duck_converter *c = xcalloc(1, sizeof(*c));
	c->columns = columns;
	c->vectors = xcalloc(columns->n, sizeof(*c->vectors));
	c->offsets = xcalloc(columns->n, sizeof(*c->offsets));
	c->texts = xcalloc(columns->n, sizeof(*c->texts));
	for (size_t i = 0; i < columns->n; i++)
		c->texts[i].max = INT32_MAX;
	return c;
}

void duck_converter_free(struct duck_converter *c)
{
	if (!c)
		return;
	for (size_t i = 0; i < c->columns->n; i++)
		buf_free(&c->texts[i]);
	free(c->texts);
	free(c->offsets);
	free(c->vectors);
	free(c);
}

static int too_large(struct err *err)
{
	return err_set(err, -EINVAL, "a block of text is larger than 2 GB");
}

static bool is_valid(const struct xchg_vector *v, uint32_t row)
{
	return !v->validity || (v->validity[row / 8] >> (row % 8) & 1);
}

static int convert_text(duckdb_vector from, uint32_t rows, struct buf *bytes, uint32_t *offsets,
                        struct xchg_vector *to, struct err *err)
{
	const duckdb_string_t *strings = duckdb_vector_get_data(from);
	enum { INLINE = sizeof(strings->value.inlined.inlined) };
	size_t total = offsets[0] = 0;
	for (uint32_t i = 0; i < rows; i++) {
		total += is_valid(to, i) ? strings[i].value.inlined.length : 0;
		offsets[i + 1] = (uint32_t)total;
	}
	buf_reset(bytes);
	char *data = buf_reserve(bytes, total + INLINE);
	if (!data)
		return too_large(err);
	for (uint32_t i = 0; i < rows; i++) {
		if (offsets[i + 1] - offsets[i] <= INLINE)
			memcpy(data + offsets[i], strings[i].value.inlined.inlined, INLINE);
		else
			memcpy(data + offsets[i], strings[i].value.pointer.ptr,
			       offsets[i + 1] - offsets[i]);
	}
	data[bytes->len = total] = '\0';
	to->data = (const uint8_t *)buf_cstr(bytes);
	to->offsets = offsets;
	return 0;
}

static int convert_nested(const struct duck_nested *tree, duckdb_vector from, uint32_t rows,
                          struct buf *bytes, uint32_t *offsets, struct xchg_vector *to,
                          struct err *err)
{
	buf_reset(bytes);
	offsets[0] = 0;
	for (uint32_t i = 0; i < rows; i++) {
		if (is_valid(to, i))
			duck_nested_text(tree, from, i, bytes);
		offsets[i + 1] = (uint32_t)bytes->len;
	}
	to->data = (const uint8_t *)buf_cstr(bytes);
	to->offsets = offsets;
	return bytes->overflow ? too_large(err) : 0;
}

static int convert(struct duck_converter *c, size_t i, duckdb_vector from, uint32_t rows,
                   struct err *err)
{
	const struct xchg_column *column = &c->columns->v[i];
	struct xchg_vector *to = &c->vectors[i];
	*to = (struct xchg_vector){ 0 };
	if (column->type == XCHG_NULL)
		return 0;
	to->validity = (const uint8_t *)duckdb_vector_get_validity(from);
	to->data = duckdb_vector_get_data(from);
	if (column->type == XCHG_NESTED)
		return convert_nested(c->columns->nested[i], from, rows, &c->texts[i],
		                      c->offsets[i], to, err);
	return xchg_width(column) ? 0
	                          : convert_text(from, rows, &c->texts[i], c->offsets[i], to, err);
}

int duck_convert_chunk(struct duck_converter *c, duckdb_data_chunk chunk, struct xchg_block *ret,
                       struct err *err)
{
	uint32_t rows = (uint32_t)duckdb_data_chunk_get_size(chunk);
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < c->columns->n; i++)
		rc = convert(c, i, duckdb_data_chunk_get_vector(chunk, i), rows, err);
	*ret = (struct xchg_block){ rows, c->vectors };
	return rc;
}

int duck_convert_structs(struct duck_converter *c, duckdb_vector structs, uint32_t rows,
                         struct xchg_block *ret, struct err *err)
{
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < c->columns->n; i++)
		rc = convert(c, i, duckdb_struct_vector_get_child(structs, i), rows, err);
	*ret = (struct xchg_block){ rows, c->vectors };
	return rc;
}
