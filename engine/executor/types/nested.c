#include "engine/executor/types/nested.h"

#include <string.h>

#include "engine/executor/types/types.h"

enum { LEVELS = 32 };

struct duck_nested {
	enum { LEAF, LIST, STRUCT, MAP } kind;
	struct xchg_column leaf;
	bool json;                 /* StarRocks writes such a leaf in single quotes */
	struct duck_nested **kids; /* of a MAP its keys' and its values' */
	char **names;              /* of a STRUCT's fields */
	size_t n;
};

static struct duck_nested *tree_of(duckdb_logical_type type, int level);

/* type is taken over. */
static bool add_kid(struct duck_nested *to, duckdb_logical_type type, int level)
{
	struct duck_nested *kid = tree_of(type, level + 1);
	duckdb_destroy_logical_type(&type);
	to->kids = xreallocarray(to->kids, to->n + 1, sizeof(struct duck_nested *));
	to->kids[to->n++] = kid;
	return kid != NULL;
}

static bool add_fields(struct duck_nested *to, duckdb_logical_type type, int level)
{
	bool good = true;
	idx_t n = duckdb_struct_type_child_count(type);
	to->names = xcalloc(n + 1, sizeof(char *));
	for (idx_t i = 0; i < n && good; i++) {
		char *name = duckdb_struct_type_child_name(type, i);
		to->names[i] = name && *name ? xstrdup(name) : xasprintf("col%d", (int)i + 1);
		duckdb_free(name);
		good = add_kid(to, duckdb_struct_type_child_type(type, i), level);
	}
	return good && n > 0;
}

static bool is_json(duckdb_logical_type type)
{
	char *alias = duckdb_logical_type_get_alias(type);
	bool is = alias && strcmp(alias, "JSON") == 0;
	duckdb_free(alias);
	return is;
}

static struct duck_nested *tree_of(duckdb_logical_type type, int level)
{
	_cleanup_(duck_nested_freep) struct duck_nested *n = xcalloc(1, sizeof(*n));
	bool good = level <= LEVELS;
	switch (duckdb_get_type_id(type)) {
	case DUCKDB_TYPE_LIST:
		n->kind = LIST;
		good = good && add_kid(n, duckdb_list_type_child_type(type), level);
		break;
	case DUCKDB_TYPE_STRUCT:
		n->kind = STRUCT;
		good = good && add_fields(n, type, level);
		break;
	case DUCKDB_TYPE_MAP:
		n->kind = MAP;
		good = good && add_kid(n, duckdb_map_type_key_type(type), level) &&
		       add_kid(n, duckdb_map_type_value_type(type), level);
		break;
	default:
		good = good && level > 0 && duck_type_of(type, &n->leaf);
		n->json = is_json(type);
	}
	return good ? TAKE_PTR(n) : NULL;
}

struct duck_nested *duck_nested_new(duckdb_logical_type type)
{
	return tree_of(type, 0);
}

void duck_nested_free(struct duck_nested *n)
{
	if (!n)
		return;
	for (size_t i = 0; i < n->n; i++) {
		duck_nested_free(n->kids[i]);
		if (n->names)
			free(n->names[i]);
	}
	free(n->kids);
	free(n->names);
	free(n);
}

void duck_nested_name(const struct duck_nested *n, struct buf *out)
{
	if (n->kind == LEAF) { /* of an empty array nobody knows what it holds */
		(void)(n->leaf.type == XCHG_NULL ? buf_adds(out, "VARCHAR")
		                                 : xchg_type_name(&n->leaf, out));
		return;
	}
	(void)buf_adds(out, n->kind == MAP ? "MAP(" : n->kind == STRUCT ? "STRUCT(" : "");
	for (size_t i = 0; i < n->n; i++) {
		(void)buf_adds(out, i ? ", " : "");
		if (n->names) {
			duck_ident(out, n->names[i]);
			(void)buf_addc(out, ' ');
		}
		duck_nested_name(n->kids[i], out);
	}
	(void)buf_adds(out, n->kind == LIST ? "[]" : ")");
}

static void quoted(const char *p, size_t len, char quote, struct buf *out)
{
	(void)buf_addc(out, quote);
	for (size_t i = 0; i < len; i++) {
		if (p[i] == quote || p[i] == '\\')
			(void)buf_addc(out, '\\');
		(void)buf_addc(out, p[i]);
	}
	(void)buf_addc(out, quote);
}

/* With the escapes that DuckDB's cast from VARCHAR reads back. */
static void bytes_text(duckdb_string_t *s, struct buf *out)
{
	const uint8_t *p = (const uint8_t *)duckdb_string_t_data(s),
		      *end = p + duckdb_string_t_length(*s);
	(void)buf_addc(out, '"');
	for (; p < end; p++)
		(void)buf_addf(
			out, *p < ' ' || *p > '~' || strchr("\\\"'", *p) ? "\\\\x%02X" : "%c", *p);
	(void)buf_addc(out, '"');
}

static void leaf_text(const struct duck_nested *n, duckdb_vector v, idx_t row, struct buf *out)
{
	const struct xchg_column *c = &n->leaf;
	bool time = c->type == XCHG_DATE || c->type == XCHG_TIMESTAMP;
	if (c->type == XCHG_BLOB) {
		bytes_text((duckdb_string_t *)duckdb_vector_get_data(v) + row, out);
		return;
	}
	if (c->type == XCHG_VARCHAR) {
		duckdb_string_t *s = (duckdb_string_t *)duckdb_vector_get_data(v) + row;
		quoted(duckdb_string_t_data(s), duckdb_string_t_length(*s), n->json ? '\'' : '"',
		       out);
		return;
	}
	const struct xchg_vector value = { .data = (const uint8_t *)duckdb_vector_get_data(v) +
		                                   row * xchg_width(c) };
	(void)buf_adds(out, time ? "\"" : "");
	(void)xchg_cell_text(c, &value, 0, out);
	(void)buf_adds(out, time ? "\"" : "");
}

static void value_text(const struct duck_nested *n, duckdb_vector v, idx_t row, struct buf *out)
{
	uint64_t *valid = duckdb_vector_get_validity(v);
	if ((n->kind == LEAF && n->leaf.type == XCHG_NULL) ||
	    (valid && !duckdb_validity_row_is_valid(valid, row)))
		(void)buf_adds(out, "null");
	else
		duck_nested_text(n, v, row, out);
}

static void items_text(const struct duck_nested *n, duckdb_vector v, idx_t row, struct buf *out)
{
	const duckdb_list_entry e = ((duckdb_list_entry *)duckdb_vector_get_data(v))[row];
	duckdb_vector items = duckdb_list_vector_get_child(v);
	for (idx_t i = e.offset; i < e.offset + e.length; i++) {
		(void)buf_adds(out, i > e.offset ? "," : "");
		if (n->kind == LIST) {
			value_text(n->kids[0], items, i, out);
			continue;
		}
		value_text(n->kids[0], duckdb_struct_vector_get_child(items, 0), i, out);
		(void)buf_addc(out, '=');
		value_text(n->kids[1], duckdb_struct_vector_get_child(items, 1), i, out);
	}
}

void duck_nested_text(const struct duck_nested *n, duckdb_vector v, idx_t row, struct buf *out)
{
	if (n->kind == LEAF) {
		leaf_text(n, v, row, out);
		return;
	}
	(void)buf_addc(out, n->kind == LIST ? '[' : '{');
	if (n->kind != STRUCT)
		items_text(n, v, row, out);
	for (size_t i = 0; n->kind == STRUCT && i < n->n; i++) {
		(void)buf_adds(out, i ? "," : "");
		quoted(n->names[i], strlen(n->names[i]), '"', out);
		(void)buf_addc(out, ':');
		value_text(n->kids[i], duckdb_struct_vector_get_child(v, i), row, out);
	}
	(void)buf_addc(out, n->kind == LIST ? ']' : '}');
}
