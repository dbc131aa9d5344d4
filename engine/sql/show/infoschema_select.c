#include "engine/parser/grammar/filter.h"
#include "engine/sql/session/infoschema.h"
#include "engine/sql/session/run.h"
#include "engine/parser/dialect/syntax.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/query/parse.h"
#include "lib/data/json.h"

enum item_kind { ITEM_COLUMN, ITEM_ALL, ITEM_LITERAL, ITEM_COUNT };

struct item {
	enum item_kind kind;
	char *column, *value, *name; /* name: of the result */
};

struct order {
	char *name; /* a column, an alias, or the number of an item */
	bool descending;
};

struct select {
	bool distinct;
	VEC(struct item) items;
	char *table;
	struct sql_filter *where;
	VEC(struct order) orders;
	int64_t offset, limit; /* limit -1: none */
};

static void select_clear(struct select *q)
{
	for (size_t i = 0; i < q->items.n; i++) {
		free(q->items.v[i].column);
		free(q->items.v[i].value);
		free(q->items.v[i].name);
	}
	vec_free(&q->items);
	for (size_t i = 0; i < q->orders.n; i++)
		free(q->orders.v[i].name);
	vec_free(&q->orders);
	free(q->table);
	sql_filter_free(q->where);
}
#define _cleanup_select_ __attribute__((cleanup(select_clear)))

/* The read_ functions return false for what needs the planner. */
static char *column_of(const json_t *e)
{
	const json_t *names = json_object_get(e, "column_names");
	return names ? str_dup(data_str(json_array_get(names, json_array_size(names) - 1))) : NULL;
}

static bool read_item(const json_t *e, struct str sql, const char *db, struct item *it)
{
	const struct str function =
		str_of(ast_is(e, "FUNCTION") ? ast_str(e, "function_name") : "");
	int64_t number;
	*it = (struct item){ .kind = ITEM_LITERAL, .column = column_of(e) };
	if (ast_is(e, "STAR")) {
		it->kind = ITEM_ALL;
		return !data_get(e, "exclude_list.0");
	}
	const struct str text = ast_source(e, sql);
	bool written = !*ast_str(e, "alias") && !it->column && !str_starts(text, "(") &&
	               !str_starts(text, "@");
	it->name = written ? str_dup(text) : qp_column_name(e, sql);
	if (it->column)
		it->kind = ITEM_COLUMN;
	else if (str_eqs(function, "count_star") ||
	         (str_eqs(function, "count") && ast_int(ast_argument(e, 0), &number)))
		it->kind = ITEM_COUNT;
	else if (str_eqs(function, "database") || str_eqs(function, "schema"))
		it->value = db ? xstrdup(db) : NULL;
	else if (!ast_is(e, "CONSTANT") || data_is(e, "literal.kind", "BOOLEAN") ||
	         data_is(e, "literal.kind", "HEX"))
		return false;
	else if (!data_is(e, "literal.kind", "NULL_LITERAL"))
		it->value = xstrdup(data_text(e, "literal.text"));
	return !data_get_bool(e, "distinct", false) &&
	       !json_is_object(json_object_get(e, "filter"));
}

static bool read_modifier(const json_t *m, struct select *q)
{
	const json_t *offset = json_object_get(m, "offset");
	q->distinct |= data_is(m, "type", "DISTINCT_MODIFIER");
	DATA_EACH(order, json_object_get(m, "orders")) {
		const json_t *e = json_object_get(order, "expression");
		struct order o = { ast_is(e, "CONSTANT") ? xstrdup(data_text(e, "literal.text"))
			                                 : column_of(e),
			           data_is(order, "type", "DESCENDING") };
		vec_push(&q->orders, o);
		if (!o.name || !data_is(order, "null_order", "ORDER_DEFAULT"))
			return false;
	}
	if (!offset)
		return !data_get(m, "distinct_on_targets.0");
	return ast_int(json_object_get(m, "limit"), &q->limit) && q->limit >= 0 &&
	       (json_is_null(offset) || (ast_int(offset, &q->offset) && q->offset >= 0));
}

static bool read_select(const json_t *node, struct str sql, const char *db, struct select *q)
{
	DATA_EACH(e, json_object_get(node, "select_list"))
		if (!read_item(e, sql, db, vec_more(&q->items)))
			return false;
	DATA_EACH(m, json_object_get(node, "modifiers"))
		if (!read_modifier(m, q))
			return false;
	struct sql_parser p; /* the condition is evaluated like that of SHOW … WHERE */
	sql_parser_init(&p, ast_source(json_object_get(node, "where_clause"), sql), NULL);
	return !p.sql.len || (sql_filter_parse(&p, db, &q->where) == 0 && sql_expect_end(&p) == 0);
}

static int unknown_column(const char *name, const char *where, struct err *err)
{
	return err_set(err, SQL_ERR(1054), "Unknown column '%s' in '%s'", name, where);
}

/* The column of the source that an ORDER BY means. */
static int order_column(const struct select *q, const struct sql_rows *source, const char *name,
                        struct err *err)
{
	int64_t n = 0;
	const struct item *it = NULL;
	if (str_to_i64(str_of(name), &n) == 0 && n >= 1 && (size_t)n <= q->items.n)
		it = &q->items.v[n - 1];
	for (size_t i = 0; !it && i < q->items.n; i++) {
		if (q->items.v[i].name && str_caseeq(str_of(q->items.v[i].name), str_of(name)))
			it = &q->items.v[i];
	}
	if (it && it->kind != ITEM_COLUMN && it->kind != ITEM_ALL)
		return -1; /* one value for all rows: any order is right */
	const char *column = it && it->kind == ITEM_COLUMN ? it->column : name;
	int at = sql_rows_column(source, str_of(column));
	return at >= 0 ? at : unknown_column(name, "order clause", err);
}

static int sort(const struct select *q, struct sql_rows *source, struct err *err)
{
	/* The sort is stable, so the least significant goes first. */
	for (size_t i = q->orders.n; i > 0; i--) {
		const struct order *o = &q->orders.v[i - 1];
		int at = order_column(q, source, o->name, err);
		if (at < -1)
			return at;
		if (at >= 0)
			sql_rows_sort(source, (size_t)at, o->descending);
	}
	return 0;
}

/* The shape of the result: for each column its place in the source, or its item. */
struct output {
	int at; /* -1: the item's value */
	const struct item *item;
};

static int shape(const struct select *q, const struct sql_rows *source, struct output **ret,
                 size_t *ret_n, struct err *err)
{
	VEC(struct output) out = { 0 };
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < q->items.n; i++) {
		const struct item *it = &q->items.v[i];
		for (size_t k = 0; it->kind == ITEM_ALL && k < source->n_columns; k++)
			vec_push(&out, (struct output){ (int)k, NULL });
		if (it->kind == ITEM_ALL)
			continue;
		int at = it->kind == ITEM_COLUMN ? sql_rows_column(source, str_of(it->column)) : -1;
		if (it->kind == ITEM_COLUMN && at < 0)
			rc = unknown_column(it->column, "field list", err);
		if (it->kind == ITEM_COUNT && q->items.n > 1)
			rc = err_set(
				err, SQL_ERR(1235),
				"COUNT(*) beside columns of information_schema is not supported");
		vec_push(&out, (struct output){ at, it });
	}
	*ret = out.v;
	*ret_n = out.n;
	return rc;
}

static void project(const struct sql_rows *source, const struct output *out, size_t n,
                    struct sql_rows *result)
{
	result->columns = xcalloc(n, sizeof(*result->columns));
	result->n_columns = n;
	for (size_t i = 0; i < n; i++) {
		bool column = out[i].at >= 0;
		const char *name =
			out[i].item ? out[i].item->name : source->columns[out[i].at].name;
		result->columns[i] =
			(struct sql_column){ .name = xstrdup(name),
			                     .type = column ? source->columns[out[i].at].type
			                                    : SQL_TYPE_VARCHAR };
	}
	for (size_t row = 0; row < sql_rows_count(source); row++) {
		for (size_t i = 0; i < n; i++)
			sql_rows_add(result, out[i].at >= 0
			                             ? source->cells.v[row * source->n_columns +
			                                               (size_t)out[i].at]
			                             : out[i].item->value);
	}
}

/* Drops rows that came before. */
static void make_distinct(struct sql_rows *r)
{
	enum { KEY_MAX_ = 1024 * 1024 };
	_cleanup_(map_freep) struct map *seen = map_new(NULL);
	struct sql_rows kept = *r;
	kept.cells.v = NULL;
	kept.cells.n = kept.cells.cap = 0;
	for (size_t row = 0; row < sql_rows_count(r); row++) {
		char **cells = &r->cells.v[row * r->n_columns];
		_cleanup_buf_ struct buf key = BUF_INIT(KEY_MAX_);
		for (size_t i = 0; i < r->n_columns; i++)
			(void)buf_addf(&key, "%s\x1f", cells[i] ? cells[i] : "\x1e");
		bool first = !map_get(seen, buf_cstr(&key));
		if (first)
			map_put(seen, buf_cstr(&key), r);
		for (size_t i = 0; i < r->n_columns; i++) {
			if (first)
				vec_push(&kept.cells, cells[i]);
			else
				free(cells[i]);
		}
	}
	vec_free(&r->cells);
	*r = kept;
}

static int run(struct sql_session *s, const struct select *q, struct sql_sink *sink,
               struct err *err)
{
	_cleanup_sql_rows_ struct sql_rows source = { 0 }, result = { 0 };
	int rc = sql_infoschema_rows(s, q->table, &source, err);
	if (rc == 0 && q->where)
		rc = sql_rows_filter(&source, q->where, err);
	if (rc == 0)
		rc = sort(q, &source, err);
	autofree struct output *out = NULL;
	size_t n = 0;
	if (rc == 0)
		rc = shape(q, &source, &out, &n, err);
	if (rc < 0)
		return rc;
	if (q->items.v[0].kind == ITEM_COUNT) {
		sql_rows_init(&result, "count:l");
		free((char *)(uintptr_t)result.columns[0].name);
		result.columns[0].name = xstrdup(q->items.v[0].name);
		sql_rows_addf(&result, "%zu", sql_rows_count(&source));
	} else {
		project(&source, out, n, &result);
	}
	if (q->distinct)
		make_distinct(&result);
	if (q->limit >= 0)
		sql_rows_limit(&result, q->offset, q->limit);
	return sql_rows_send(&result, sink, err);
}

int sql_infoschema_select(struct sql_session *s, struct str sql, const json_t *node,
                          struct sql_sink *sink, struct err *err)
{
	_cleanup_select_ struct select q = { .table = sql_infoschema_named(
						     s->db, json_object_get(node, "from_table")),
		                             .limit = -1 };
	if (!q.table || !read_select(node, sql, s->db[0] ? meta_db_name(s->db) : NULL, &q))
		return SQL_NOT_MINE;
	return run(s, &q, sink, err);
}
