/* The queries that resolve entitlements while another query is planned. Their results are in the result cache, whatever the session's
 * settings, while their dependencies hold. */
#include "engine/common/types/names.h"
#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/policy/fold.h"
#include "engine/sql/result/result.h"
#include "engine/sql/session/run.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

#define SHOWN "LOOK UP ENTITLEMENTS"

enum { OPTIONAL_ROWS = 1000000 };

struct receiver {
	struct sql_sink sink;
	json_t *rows;
	bool binary; /* True if a value cannot be a literal. */
};

static int on_done(struct sql_sink *sink, struct err *err)
{
	(void)sink;
	(void)err;
	return 0;
}

static int on_columns(struct sql_sink *sink, const struct sql_column *columns, size_t n,
                      struct err *err)
{
	(void)columns;
	(void)n;
	return on_done(sink, err);
}

static int on_row(struct sql_sink *sink, const struct sql_cell *cells, size_t n, struct err *err)
{
	enum { VALUE_BYTES = 512 };
	struct receiver *r = (struct receiver *)(void *)sink;
	(void)err;
	json_t *row = json_array();
	for (const struct sql_cell *c = cells; !r->binary && c < cells + n; c++)
		r->binary =
			(c->p && (c->len > VALUE_BYTES || memchr(c->p, 0, c->len))) ||
			json_array_append_new(row, c->p ? json_stringn(c->p, c->len) : json_null());
	json_array_append_new(r->rows, row);
	return 0;
}

static int receive(struct sql_query *q, struct xchg_reader *rows)
{
	const struct sql_attempt *a = &q->attempt;
	return sql_result_send(rows, (const char *const *)a->bound->names, a->types,
	                       a->bound->n_names, q->receive_arg, q->err);
}

static int by_texts(const void *a, const void *b)
{
	DATA_EACH(cell, *(json_t *const *)a) {
		const char *x = json_string_value(cell),
			   *y = json_string_value(json_array_get(*(json_t *const *)b, cell_at));
		const int order = x && y ? strcmp(x, y) : !y - !x;
		if (order)
			return order;
	}
	return 0;
}

/* Values of these types convert to strings without loss. */
static bool has_literals(struct types_type type)
{
	return types_kind_is_machine_integer(type.kind) || types_is_time(type) ||
	       type.kind == TYPES_VARCHAR || type.kind == TYPES_DECIMAL ||
	       type.kind == TYPES_BOOLEAN;
}

static json_t *rows_of(const struct sql_fold *f, const struct receiver *r,
                       const struct sql_attempt *a)
{
	/* A large branch of a hierarchy stays a join, from which summaries get one class for each branch. */
	const bool is_list = a->bound->n_names == 1 && (a->bound->n_scans <= 1 || f->hidden);
	const size_t n = json_array_size(r->rows);
	if (r->binary || n > (is_list ? SQL_TEMPLATE_VALUES : SQL_TEMPLATE_ROWS))
		return json_null();
	_cleanup_json_ json_t *types = json_array(), *sorted = json_array();
	for (size_t i = 0; i < a->bound->n_names; i++) {
		if (!has_literals(a->types[i]))
			return json_null();
		autofree char *name = types_text(a->types[i]);
		json_array_append_new(types, json_string(name));
	}
	autofree json_t **rows = (json_t **)xcalloc(n + 1, sizeof(json_t *));
	DATA_EACH(row, r->rows)
		rows[row_at] = row;
	qsort((void *)rows, n, sizeof(json_t *), by_texts);
	for (size_t i = 0; i < n; i++)
		json_array_append(sorted, rows[i]);
	return json_pack("{s:O, s:O}", "types", types, "rows", sorted);
}

static json_t *distinct_rows(json_t *query)
{
	json_t *select = ast_new_select(json_pack("[o]", ast_new_star()),
	                                ast_new_subquery(json_incref(query), "lookup"), NULL);
	json_object_set_new(select, "modifiers",
	                    json_pack("[{s:s, s:[]}, o]", "type", "DISTINCT_MODIFIER",
	                              "distinct_on_targets",
	                              ast_new_limit(ast_new_int(SQL_TEMPLATE_VALUES + 1), NULL)));
	return select;
}

static int stop_at_generator(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -(data_is(node, "type", "TABLE_FUNCTION") || data_is(node, "type", "JOIN") ||
	         data_is(node, "type", "RECURSIVE_CTE_NODE"));
}

/* Anyone may define a view, and a lookup bypasses the queue. */
static bool is_small(const struct sql_query *q)
{
	const struct sql_attempt *a = &q->attempt;
	return !a->dag->needs_cn && !q->is_volatile && a->bound->n_scans <= 1 &&
	       a->dag->cost.scan_rows <= OPTIONAL_ROWS &&
	       ast_walk(a->bound->node, stop_at_generator, NULL, NULL) == 0;
}

/* The JSON keys of a table with "lower_keys" follow the dialect of the view around the subquery, which a lookup does not know. */
static bool reads_keys_by_dialect(const struct plan_query *bound)
{
	for (size_t i = 0; i < bound->n_tables; i++)
		if (json_object_get(bound->tables[i]->lake, "lower_keys"))
			return true;
	return false;
}

/* A lookup checks no privileges, but the tables of an external view need those of its reader. */
static bool may_replace_subquery(const struct sql_query *q)
{
	return !q->bind.reads_external_view && !reads_keys_by_dialect(q->attempt.bound) &&
	       is_small(q);
}

static int run(const struct sql_fold *f, struct sql_query *q, json_t **ret)
{
	_cleanup_json_ json_t *rows = json_array();
	struct receiver r = { { .columns = on_columns, .row = on_row, .done = on_done },
		              .rows = rows };
	int rc = f->optional ? sql_query_plan(q, SQL_STEP_BIND) : sql_query_bind(q);
	if (rc == SQL_ERR(1054) || (rc == 0 && f->optional && !may_replace_subquery(q))) {
		*ret = rc ? json_false() : json_null();
		return 0;
	}
	if (rc < 0)
		return rc;
	q->receive = receive;
	q->receive_arg = &r.sink;
	sql_query_watch(q, str_of(SHOWN), NULL);
	rc = sql_query_execute(q, str_of(SHOWN), q->cx->query_id, NULL);
	q->receive_arg = NULL;
	/* A worker's error may quote a row. */
	if (rc < 0 && q->attempt.run_failed && rc != SQL_ERR(1317) && rc != SQL_ERR(3024)) {
		log_warn("query=%s event=lookup_failed reason=\"%s\"", q->cx->query_id,
		         q->err->msg);
		rc = err_set(q->err, rc,
		             "an expression or subquery failed; see query %s in the FE's log",
		             q->cx->query_id);
	}
	if (sql_query_watched(q, rc) < 0)
		return rc;
	/* The run has bound the query again, and a view may have replaced a table meanwhile. */
	*ret = f->optional && !may_replace_subquery(q) ? json_null() : rows_of(f, &r, &q->attempt);
	return 0;
}

static int compute(const struct sql_fold *f, json_t *query, const char *key, json_t **ret)
{
	char id[SQL_QUERY_ID];
	struct err err = ERR_INIT;
	struct sql_query_context cx = sql_query_sibling(f->cx, id);
	_cleanup_(sql_dependencies_clear) struct sql_dependencies own = { 0 };
	cx.dependencies = &own;
	sql_depend_on_part(&cx, META_PART_GLOBAL);
	cx.lookup_depth = f->q->cx->lookup_depth + 1;
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &cx,
		                                         .text = BUF_INIT(SQL_TEXT_MAX),
		                                         .ast = distinct_rows(query),
		                                         .cancelled = f->q->cancelled,
		                                         .cancelled_arg = f->q->cancelled_arg,
		                                         .err = &err };
	(void)buf_adds(&q.text, SHOWN);
	if (run(f, &q, ret) < 0) {
		*f->err = err;
		return err.code;
	}
	if (q.attempt.dag)
		sql_depend_on_rows(&own, q.attempt.dag->versions, q.attempt.dag->n_versions);
	own.unknown |= q.is_volatile;
	sql_dependencies_merge(f->cx->dependencies, &own);
	autofree char *values = json_dumps(*ret, JSON_COMPACT | JSON_ENCODE_ANY);
	sql_blob_put(cx.server->results, key, str_of(values), &own);
	return 0;
}

int sql_fold_lookup(const struct sql_fold *f, json_t *query, json_t **ret)
{
	const struct sql_query_context *cx = f->cx;
	_cleanup_json_ json_t *owned = query;
	if (plan_tree_is_volatile(owned)) {
		*ret = json_null();
		return 0;
	}
	f->q->bind.reads_entitlements = true;
	const char *kind = f->optional ? "small lookup" : f->hidden ? "hidden lookup" : "lookup";
	autofree char *text = data_json_text(owned), *key = sql_cache_key(cx, kind, text);
	_cleanup_(sql_blob_dropp) struct sql_blob *known =
		sql_blob_get(cx->server->results, key, sql_query_resolver(f->q));
	/* A seed turns off every cache, so that tests can compare. */
	if (!known || sql_session_int(cx->session, "roost_plan_seed", 0))
		return compute(f, owned, key, ret);
	sql_dependencies_merge(cx->dependencies, &known->entry.dependencies);
	*ret = json_loadb(known->bytes.p, known->bytes.len, JSON_DECODE_ANY, NULL);
	return 0;
}
