#include "engine/executor/types/types.h"

#include <errno.h>
#include <string.h>

#include "engine/executor/types/nested.h"
#include "engine/common/exchange/wide_type.h"
#include "engine/common/types/names.h"
#include "engine/executor/types/schema.h"
#include "lib/data/json.h"

void duck_ident(struct buf *sql, const char *name)
{
	buf_add_quoted(sql, name, '"');
}

void duck_literal(struct buf *sql, const char *text)
{
	buf_add_quoted(sql, text, '\'');
}

static const struct {
	enum xchg_type ours;
	duckdb_type theirs;
} pairs[] = {
	{ XCHG_BOOLEAN, DUCKDB_TYPE_BOOLEAN },     { XCHG_TINYINT, DUCKDB_TYPE_TINYINT },
	{ XCHG_SMALLINT, DUCKDB_TYPE_SMALLINT },   { XCHG_INTEGER, DUCKDB_TYPE_INTEGER },
	{ XCHG_BIGINT, DUCKDB_TYPE_BIGINT },       { XCHG_HUGEINT, DUCKDB_TYPE_HUGEINT },
	{ XCHG_FLOAT, DUCKDB_TYPE_FLOAT },         { XCHG_DOUBLE, DUCKDB_TYPE_DOUBLE },
	{ XCHG_DECIMAL, DUCKDB_TYPE_DECIMAL },     { XCHG_DATE, DUCKDB_TYPE_DATE },
	{ XCHG_TIMESTAMP, DUCKDB_TYPE_TIMESTAMP }, { XCHG_VARCHAR, DUCKDB_TYPE_VARCHAR },
	{ XCHG_BLOB, DUCKDB_TYPE_BLOB },           { XCHG_UTINYINT, DUCKDB_TYPE_UTINYINT },
	{ XCHG_USMALLINT, DUCKDB_TYPE_USMALLINT }, { XCHG_UINTEGER, DUCKDB_TYPE_UINTEGER },
	{ XCHG_UBIGINT, DUCKDB_TYPE_UBIGINT },     { XCHG_NULL, DUCKDB_TYPE_SQLNULL },
};

bool duck_type_of(duckdb_logical_type type, struct xchg_column *ret)
{
	duckdb_type id = duckdb_get_type_id(type);
	for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
		if (pairs[i].theirs != id)
			continue;
		ret->type = pairs[i].ours;
		bool decimal = id == DUCKDB_TYPE_DECIMAL;
		ret->precision = decimal ? duckdb_decimal_width(type) : 0;
		ret->scale = decimal ? duckdb_decimal_scale(type) : 0;
		return true;
	}
	ret->type = XCHG_VARCHAR;
	ret->precision = ret->scale = 0;
	return false;
}

duckdb_logical_type duck_type_new(const struct xchg_column *c)
{
	if (c->type == XCHG_DECIMAL)
		return duckdb_create_decimal_type(c->precision, c->scale);
	for (size_t i = 0; i < ARRAY_LEN(pairs); i++)
		if (pairs[i].ours == c->type)
			return duckdb_create_logical_type(pairs[i].theirs);
	return duckdb_create_logical_type(DUCKDB_TYPE_VARCHAR);
}

void duck_columns_clear(struct duck_columns *c)
{
	for (size_t i = 0; c->nested && i < c->n; i++)
		duck_nested_free(c->nested[i]);
	free(c->nested);
	xchg_columns_free(c->v, c->n);
	free(c->nullable);
	free(c->max_bytes);
	free(c->json);
	*c = (struct duck_columns){ 0 };
}

int duck_columns_parse(const json_t *list, struct duck_columns *ret, struct err *err)
{
	size_t n = json_array_size(list);
	if (n == 0 || n > XCHG_COLUMNS_MAX)
		return err_set(err, -EINVAL, "columns: %zu, 1 to %d are possible", n,
		               XCHG_COLUMNS_MAX);
	_cleanup_columns_ struct duck_columns c = { 0 };
	c.v = xcalloc(n, sizeof(*c.v));
	c.nullable = xcalloc(n, sizeof(*c.nullable));
	c.max_bytes = xcalloc(n, sizeof(*c.max_bytes));
	c.json = xcalloc(n, sizeof(*c.json));
	for (; c.n < n; c.n++) {
		const json_t *item = json_array_get(list, c.n);
		const char *name = data_get_str(item, "name"), *type = data_get_str(item, "type");
		if (!name || !type)
			return err_set(err, -EINVAL, "columns.%zu: name and type are needed", c.n);
		int rc = xchg_type_parse(type, &c.v[c.n], err);
		if (rc < 0)
			return err_wrap(err, "column %s", name);
		c.v[c.n].name = xstrdup(name);
		c.nullable[c.n] = data_get_bool(item, "nullable", true);
		const char *declared = data_get_str(item, "declared");
		c.max_bytes[c.n] = xchg_text_max(declared);
		c.json[c.n] = types_kind_declared(declared) == TYPES_JSON;
	}
	*ret = c;
	c = (struct duck_columns){ 0 };
	return 0;
}

size_t duck_columns_find(const struct duck_columns *c, const char *name)
{
	for (size_t i = 0; i < c->n; i++)
		if (str_caseeqs(str_of(c->v[i].name), name))
			return i;
	return c->n;
}

json_t *duck_column_json(const struct xchg_column *c)
{
	_cleanup_buf_ struct buf type = BUF_INIT(XCHG_TYPE_MAX);
	(void)xchg_type_name(c, &type);
	return json_pack("{s:s, s:s}", "name", c->name, "type", buf_cstr(&type));
}

void duck_cast(struct buf *sql, const struct xchg_column *c, const char *source)
{
	if (c->type == XCHG_NULL) {
		(void)buf_adds(sql, source);
		return;
	}
	(void)buf_addf(sql, "CAST(%s AS ", source);
	(void)xchg_type_name(c, sql);
	(void)buf_addc(sql, ')');
}

char *duck_decimal256_text(const struct xchg_column *c, const char *source)
{
	return xchg_is_decimal256(c)
	               ? xasprintf("roost_decimal_unpack(struct_extract_at(%s, 1), %d)", source,
	                           c->scale)
	               : NULL;
}

static void columns_init(struct duck_columns *c, size_t n)
{
	c->v = xcalloc(n, sizeof(*c->v));
	c->nullable = xcalloc(n, sizeof(*c->nullable));
	c->max_bytes = xcalloc(n, sizeof(*c->max_bytes));
	c->nested = xcalloc(n, sizeof(struct duck_nested *));
}

static bool is_nested(duckdb_logical_type type, struct xchg_column *ret, struct duck_nested **tree)
{
	_cleanup_(duck_nested_freep) struct duck_nested *n = duck_nested_new(type);
	_cleanup_buf_ struct buf name = BUF_INIT(XCHG_TYPE_MAX);
	if (n)
		duck_nested_name(n, &name);
	if (!n || name.overflow)
		return false;
	ret->type = XCHG_NESTED;
	if (!xchg_inside_set(ret, buf_cstr(&name)))
		return false;
	*tree = TAKE_PTR(n);
	return true;
}

/* False when it travels only as text. */
static bool add_borrowed(struct duck_columns *c, const char *name, duckdb_logical_type type)
{
	size_t i = c->n++;
	c->v[i].name = xstrdup(name ? name : "");
	return duck_type_of(type, &c->v[i]) || is_nested(type, &c->v[i], &c->nested[i]);
}

static bool add_column(struct duck_columns *c, const char *name, duckdb_logical_type type)
{
	const bool plain = add_borrowed(c, name, type);
	duckdb_destroy_logical_type(&type);
	return plain;
}

bool duck_columns_of(duckdb_prepared_statement statement, struct duck_columns *ret)
{
	bool plain = true;
	size_t n = (size_t)duckdb_prepared_statement_column_count(statement);
	columns_init(ret, n);
	for (size_t i = 0; i < n; i++) {
		const char *name = duckdb_prepared_statement_column_name(statement, i);
		plain = add_column(ret, name,
		                   duckdb_prepared_statement_column_logical_type(statement, i)) &&
		        plain;
		duckdb_free((void *)(uintptr_t)name);
	}
	return plain;
}

bool duck_columns_of_result(duckdb_result *result, struct duck_columns *ret)
{
	bool plain = true;
	size_t n = (size_t)duckdb_column_count(result);
	columns_init(ret, n);
	for (size_t i = 0; i < n; i++)
		plain = add_column(ret, duckdb_column_name(result, i),
		                   duckdb_column_logical_type(result, i)) &&
		        plain;
	return plain;
}

bool duck_columns_of_schema(duckdb_connection con, duckdb_v2_schema_handle schema,
                            struct duck_columns *ret)
{
	idx_t n = 0;
	duckdb_v2_factory_handle factory = NULL;
	bool plain = !duckdb_v2_connection_get_factory((duckdb_v2_connection_handle)con, &factory,
	                                               NULL) &&
	             !duckdb_v2_schema_get_count(schema, &n, NULL);
	columns_init(ret, n);
	for (idx_t i = 0; plain && i < n; i++) {
		duckdb_v2_identifier_t field = { "", 0 };
		duckdb_v2_logical_type_handle type = NULL;
		duckdb_v2_value_handle value = NULL; /* the two APIs share values, but not types */
		if (duckdb_v2_schema_get_field(schema, i, &field, &type, NULL) ||
		    duckdb_v2_value_create_null(factory, type, &value, NULL))
			return false;
		autofree char *name = xstrndup(field.len ? field.ptr : "", field.len);
		plain = add_borrowed(ret, name, duckdb_get_value_type((duckdb_value)value));
		(void)duckdb_v2_value_destroy(&value);
	}
	return plain;
}

bool duck_columns_of_struct(duckdb_logical_type type, struct duck_columns *ret)
{
	bool plain = true;
	size_t n = (size_t)duckdb_struct_type_child_count(type);
	columns_init(ret, n);
	for (size_t i = 0; i < n; i++) {
		char *name = duckdb_struct_type_child_name(type, i);
		plain = add_column(ret, name, duckdb_struct_type_child_type(type, i)) && plain;
		duckdb_free(name);
	}
	return plain;
}
