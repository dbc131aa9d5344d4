#include "engine/executor/runtime/part.h"

#include <errno.h>
#include <inttypes.h>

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

static void add_cast(struct part *p, size_t i, const char *value)
{
	const char *type = data_get_str(json_array_get(p->by, i), "expression.type");
	struct xchg_column own = { 0 };
	struct err ignored = ERR_INIT;
	duck_cast(p->sql,
	          type && xchg_type_parse(type, &own, &ignored) == 0 ? &own : column_of(p, i),
	          value);
}

static void add_element(const struct part *p, size_t i, struct buf *to)
{
	const char *sql = data_get_str(json_array_get(p->by, i), "expression.sql");
	if (sql)
		(void)buf_addf(to, "(%s)", sql);
	else
		duck_ident(to, column_of(p, i)->name);
}

static void add_literal(struct part *p, size_t i, const json_t *value)
{
	_cleanup_buf_ struct buf text = BUF_INIT(DUCK_SQL_MAX);
	if (json_is_string(value))
		duck_literal(&text, json_string_value(value));
	else
		(void)buf_adds(&text, "NULL");
	add_cast(p, i, buf_cstr(&text));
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
		add_cast(p, i, buf_cstr(&value));
		(void)buf_adds(p->sql, " AS VARCHAR)");
	}
	(void)buf_adds(p->sql, "]) AS VARCHAR)");
}

/* What is NULL lies in the first range, which has no beginning, or in none. */
static void add_range(struct part *p, const json_t *values)
{
	const json_t *from = json_object_get(values, "from"), *to = json_object_get(values, "to");

	(void)buf_adds(p->sql, "(");
	if (from) {
		add_element(p, 0, p->sql);
		(void)buf_adds(p->sql, " >= ");
		add_literal(p, 0, from);
	} else {
		add_element(p, 0, p->sql);
		(void)buf_adds(p->sql, " IS NULL OR ");
	}
	(void)buf_adds(p->sql, from && to ? " AND " : "");
	if (to) {
		add_element(p, 0, p->sql);
		(void)buf_adds(p->sql, " < ");
		add_literal(p, 0, to);
	}
	(void)buf_adds(p->sql, !from && !to ? "true)" : ")");
}

static void add_in(struct part *p, const json_t *in)
{
	size_t i;
	json_t *tuple;
	(void)buf_adds(p->sql, "(false");
	json_array_foreach((json_t *)(uintptr_t)in, i, tuple)
	{
		for (size_t k = 0; k < json_array_size(p->by); k++) {
			(void)buf_adds(p->sql, k ? " AND " : " OR (");
			add_element(p, k, p->sql);
			(void)buf_adds(p->sql, " IS NOT DISTINCT FROM ");
			add_literal(p, k, json_array_get(tuple, k));
		}
		(void)buf_addc(p->sql, ')');
	}
	(void)buf_addc(p->sql, ')');
}

int duck_part(struct buf *sql, const struct duck_columns *columns, const json_t *partitions,
              struct err *err)
{
	struct part p = { sql, columns, data_get(partitions, "by.columns") };
	size_t i;
	json_t *one;
	for (i = 0; i < json_array_size(p.by); i++) {
		if (!column_of(&p, i))
			return err_set(err, -EINVAL, "output.partitions: no such column");
	}
	if (data_get_bool(partitions, "by.auto", false)) {
		add_values(&p);
		return 0;
	}
	(void)buf_adds(sql, "CASE WHEN false THEN NULL");
	json_array_foreach(data_get(partitions, "list"), i, one)
	{
		const json_t *values = json_object_get(one, "values");
		const json_t *in = json_object_get(values, "in");
		(void)buf_adds(sql, " WHEN ");
		if (in)
			add_in(&p, in);
		else
			add_range(&p, values);
		(void)buf_addf(sql, " THEN '%" PRId64 "'", data_get_int(one, "id", 0));
	}
	(void)buf_adds(sql,
	               " ELSE CAST(error('The row is out of partition ranges. Please add a new "
	               "partition.') AS VARCHAR) END");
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
