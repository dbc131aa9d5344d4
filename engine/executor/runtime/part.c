#include "engine/executor/runtime/part.h"

#include <errno.h>

#include "engine/common/rowset/routes.h"
#include "lib/data/json.h"

struct part {
	struct buf *sql;
	const struct duck_columns *columns;
	const json_t *by; /* [{name, unit?}…] */
};

static const struct xchg_column *column_of(const struct part *p, size_t i)
{
	const char *name = data_get_str(json_array_get(p->by, i), "name");
	size_t at = duck_columns_find(p->columns, name ? name : "");
	return at < p->columns->n ? &p->columns->v[at] : NULL;
}

static struct xchg_column type_of(const struct part *p, size_t i)
{
	const char *type = data_get_str(json_array_get(p->by, i), "expression.type");
	struct xchg_column own = { 0 };
	struct err ignored = ERR_INIT;
	return type && xchg_type_parse(type, &own, &ignored) == 0 ? own : *column_of(p, i);
}

static void add_element(const struct part *p, size_t i, struct buf *to)
{
	const char *sql = data_get_str(json_array_get(p->by, i), "expression.sql");
	if (sql)
		(void)buf_addf(to, "(%s)", sql);
	else
		duck_ident(to, column_of(p, i)->name);
}

/* ["2024-01-01","berlin"] */
static void add_values(struct part *p)
{
	(void)buf_adds(p->sql, "CAST(to_json([");
	for (size_t i = 0; i < json_array_size(p->by); i++) {
		const char *unit = data_get_str(json_array_get(p->by, i), "unit");
		_cleanup_buf_ struct buf value = BUF_INIT(DUCK_SQL_MAX);
		if (unit) {
			(void)buf_adds(&value, "date_trunc(");
			duck_literal(&value, unit);
			(void)buf_adds(&value, ", ");
		}
		add_element(p, i, &value);
		(void)buf_adds(&value, unit ? ")" : "");
		(void)buf_adds(p->sql, i ? ", CAST(" : "CAST(");
		const struct xchg_column type = type_of(p, i);
		duck_cast(p->sql, &type, buf_cstr(&value));
		(void)buf_adds(p->sql, " AS VARCHAR)");
	}
	(void)buf_adds(p->sql, "]) AS VARCHAR)");
}

/* The value as the catalog spells it. DuckDB would print the year 0000 as 0001 (BC). */
static char *key_of(const struct part *p, size_t i, const char *integers_as)
{
	const struct xchg_column type = type_of(p, i);
	_cleanup_buf_ struct buf element = BUF_INIT(DUCK_SQL_MAX), value = BUF_INIT(DUCK_SQL_MAX);
	add_element(p, i, &element);
	duck_cast(&value, &type, buf_cstr(&element));
	if (type.type == XCHG_DATE || type.type == XCHG_TIMESTAMP)
		return xasprintf("strftime(%s, '%s')", buf_cstr(&value),
		                 type.type == XCHG_DATE ? "%Y-%m-%d" : "%Y-%m-%d %H:%M:%S.%f");
	return xasprintf("CAST(%s AS %s)", buf_cstr(&value),
	                 type.type == XCHG_VARCHAR ? "VARCHAR" : integers_as);
}

/* As in engine/common/rowset/routes.h. */
static void add_tuple(struct part *p)
{
	for (size_t i = 0; i < json_array_size(p->by); i++) {
		autofree char *key = key_of(p, i, "VARCHAR");
		autofree char *text = type_of(p, i).type == XCHG_TIMESTAMP
		                              ? xasprintf("replace(%s, '.000000', '')", key)
		                              : xstrdup(key);
		(void)buf_addf(p->sql, "%scoalesce(CAST(strlen(%s) AS VARCHAR) || ':' || %s, '-')",
		               i ? " || " : "", text, text);
	}
}

int duck_part(struct buf *sql, const struct duck_columns *columns, const json_t *partitions,
              struct err *err)
{
	struct part p = { sql, columns, data_get(partitions, "by.columns") };
	for (size_t i = 0; i == 0 || i < json_array_size(p.by); i++) {
		if (!column_of(&p, i))
			return err_set(err, -EINVAL, "output.partitions: no such column");
	}
	if (data_get_bool(partitions, "by.auto", false)) {
		add_values(&p);
		return 0;
	}
	autofree char *routes = rowset_routes_of(partitions), *key = key_of(&p, 0, "BIGINT");
	(void)buf_adds(sql, "roost_partition(");
	duck_literal(sql, routes);
	(void)buf_adds(sql, ", ");
	if (*routes == 'l')
		add_tuple(&p);
	else
		(void)buf_adds(sql, key);
	(void)buf_addc(sql, ')');
	return 0;
}

void duck_part_bounds(struct buf *sql, const struct duck_columns *columns, const json_t *partitions)
{
	const struct part p = { sql, columns, data_get(partitions, "by.columns") };
	bool any = false;
	DATA_EACH(c, p.by)
		any |= json_object_get(c, "expression") != NULL;
	DATA_EACH(c, any ? p.by : NULL) {
		_cleanup_buf_ struct buf name = BUF_INIT(DUCK_SQL_MAX);
		duck_ident(&name, column_of(&p, c_at)->name);
		(void)buf_adds(sql, c_at ? ", " : "CAST([");
		(void)buf_addf(
			sql,
			column_of(&p, c_at)->type == XCHG_TIMESTAMP
				? "CAST([date_trunc('second', min(%s)), date_trunc('second', "
				  "max(%s) + "
				  "INTERVAL 999999 MICROSECOND)] AS VARCHAR[])"
				: "list_transform(CAST([min(%s), max(%s)] AS VARCHAR[]), lambda v: "
				  "CASE WHEN strlen(v) < 100 AND NOT contains(v, chr(0)) THEN v "
				  "END)",
			buf_cstr(&name), buf_cstr(&name));
	}
	(void)buf_adds(sql, any ? "] AS VARCHAR[][])" : "NULL");
}
