#include "engine/sql/query/expression.h"

#include "engine/parser/dialect/lex.h"
#include "engine/common/exec/exec.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/dialect/errors.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/translate/allow.h"
#include "engine/planner/bind/fold.h"
#include "engine/planner/query/kernels.h"
#include "engine/planner/rewrite/block.h"
#include "engine/catalog/state/level.h"
#include "engine/sql/query/expression_level.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/session/warnings.h"
#include "engine/parser/ast/convert_sketch.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/assign.h"
#include "engine/parser/query/parse.h"
#include "lib/data/json.h"

static int row_table(void *columns, const char *db, const char *name, struct plan_table **ret,
                     struct err *err)
{
	struct plan_table *t = *ret = xcalloc(1, sizeof(*t));
	(void)err;
	t->db = xstrdup(db);
	t->name = xstrdup(name);
	t->columns = xcalloc(json_array_size(columns) + 1, sizeof(*t->columns));
	DATA_EACH(c, columns)
		t->columns[t->n_columns++] = (struct plan_column){
			xstrdup(data_text(c, "name")), xstrdup(data_text(c, "type")),
			.own = plan_own_type(data_text(c, "type"), data_text(c, "declared"))
		};
	return 0;
}

/* One expression and nothing around it. */
static bool is_alone(json_t *node)
{
	static const char *const others[] = {
		"where_clause",        "having",      "qualify",
		"group_expressions.0", "modifiers.0", "select_list.1"
	};
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (json_is_object(data_get(node, others[i])))
			return false;
	return data_is(node, "from_table.type", "BASE_TABLE");
}

static int bind_row(struct sql_query *q, json_t *columns, const char *text, bool lasting,
                    const json_t *target)
{
	struct bind_catalog catalog = {
		.table = row_table,
		.arg = columns,
		.overflow = BIND_UNCHECKED | (q->cx->overflow & (BIND_AS_STORED | BIND_WRAPS)) |
		            (lasting ? BIND_WRAPS : 0),
		.has_checks = &q->has_checks,
		.is_row = true,
		.is_before_21 = !meta_level_reached(q->cx->server->meta, META_LEVEL_21),
		.sketches = q->sketches,
		.raises = !lasting && q->cx->modes & SQL_MODE_ERROR_IF_OVERFLOW,
		.strict = !lasting && q->cx->modes & SQL_MODE_STRICT,
		/* The inputs of a generated column may be stored values that the writer cannot read. */
		.shows_values = !json_object_get(target, "generated"),
	};
	const char *db = *q->cx->db && !meta_is_external(q->cx->db) ? q->cx->db : "none";
	q->stored = true;
	/* A table's expressions are not translated from Trino's dialect. */
	int rc = sql_query_parse_text(q, db, q->cx->modes & ~(unsigned)SQL_MODE_TRINO, str_of(text),
	                              &q->ast);
	if (rc < 0)
		return rc;
	if (!is_alone(q->ast))
		return err_set(q->err, SQL_ERR(1064), "an expression is expected here");
	unsigned holds = rewrite_holds(json_object_get(q->ast, "select_list"));
	if (holds & (REWRITE_AGGREGATE | REWRITE_NESTED))
		return err_set(q->err, SQL_ERR(1064),
		               "the expression must depend on its row alone; aggregates, "
		               "subqueries and window functions are not allowed");
	if (lasting && (q->reads & ~(unsigned)SQL_READS_ZONE || holds & REWRITE_VOLATILE))
		return err_set(q->err, SQL_ERR(1064),
		               "the expression must depend on its row alone; time, session, "
		               "user-defined and random functions are not allowed");
	if (target)
		json_object_set_new(q->ast, BIND_TARGETS,
		                    json_pack("[s]", data_text(target, "name")));
	_cleanup_json_ json_t *unbound = json_deep_copy(q->ast);
	rc = bind_query(&catalog, db, text, json_incref(q->ast), &q->attempt.bound, q->err);
	if (rc < 0 || !q->attempt.bound->may_wrap)
		return rc;
	/* A nested value had to return to 38 digits, so widening it would only cost places. */
	plan_query_free(TAKE_PTR(q->attempt.bound));
	catalog.overflow |= BIND_KEEPS_QUOTED;
	return bind_query(&catalog, db, text, TAKE_PTR(unbound), &q->attempt.bound, q->err);
}

static json_t *select_of(const struct sql_query *q, json_t *of, bool lasting)
{
	_cleanup_json_ json_t *bound = plan_row_expression(
		q->attempt.bound->scans, data_get(q->attempt.bound->node, "select_list.0"), of);
	if (lasting) /* reads evaluate it, and must not fail */
		(void)plan_tolerate_short_years(bound);
	json_t *e = plan_lower(bound, meta_level(q->cx->server->meta));
	return ast_new_statement(ast_new_select(json_pack("[o]", e), NULL, NULL));
}

/* Gives a sketch the form of the column that is loaded with it. */
static void fit_sketch(struct plan_query *q, const json_t *target)
{
	json_t *e = data_get(q->node, "select_list.0");
	enum types_kind stored =
		types_sketch_stored(data_text(target, "type"), data_text(target, "declared"));
	bool decodes = data_is(e, "function_name", "roost_base64_to_bitmap") ||
	               data_is(e, "function_name", "roost_bitmap_from_binary") ||
	               data_is(e, "function_name", "roost_hll_deserialize");
	if (decodes &&
	    stored == types_sketch(
			      *q->types)) /* the load gets a malformed value, and rejects its row */
		plan_become(e, ast_new_coalesce(ast_alias(json_copy(e), ""),
		                                json_deep_copy(ast_argument(e, 0))));
	if (!decodes && !data_get_bool(target, "nullable", true))
		plan_sketch_or_empty(e, *q->types);
	if (stored != types_sketch(*q->types))
		bind_sketch_as_array(q, 0);
}

int sql_expression_of_row(const struct sql_query_context *cx, json_t *columns, const char *text,
                          const json_t *target, json_t **ret, struct err *err)
{
	_cleanup_(sql_query_free) struct sql_query q = { .cx = cx, .err = err, .sketches = true };
	_cleanup_json_ json_t *of = json_array();
	autofree char *sql = xasprintf("SELECT %s\nFROM t", text);
	int rc = bind_row(&q, columns, sql, false, target);
	if (rc < 0)
		return rc;
	fit_sketch(q.attempt.bound, target);
	*ret = select_of(&q, of, false);
	return 0;
}

int sql_expression_text(const struct sql_query_context *cx, json_t *columns, const json_t *e,
                        char **ret, struct err *err)
{
	_cleanup_(sql_query_free) struct sql_query q = { .cx = cx, .err = err };
	const struct bind_catalog catalog = {
		.table = row_table, .arg = columns, .overflow = BIND_UNCHECKED, .is_row = true
	};
	json_t *node = ast_new_select(json_pack("[o]", ast_alias(json_deep_copy(e), "value")),
	                              ast_new_table("t"), NULL);
	if (bind_query(&catalog, "none", "", node, &q.attempt.bound, err) < 0)
		return err->code;
	_cleanup_json_ json_t *of = json_array(), *tree = select_of(&q, of, false);
	autofree char *select = NULL;
	if (exec_deparse(cx->server->parser, tree, &select, err) < 0)
		return err->code = SQL_ERR(1064);
	*ret = xstrdup(select + strlen("SELECT "));
	return 0;
}

static int translate(struct sql_query *q, json_t *columns, json_t *expression)
{
	_cleanup_json_ json_t *of = json_array(), *types = NULL;
	const json_t *bound = data_get(q->attempt.bound->node, "select_list.0");
	_cleanup_json_ json_t *tree = select_of(q, of, true);
	_cleanup_json_ json_t *ddl = json_pack("[{s:s, s:O}]", "table", "t", "columns", columns);
	autofree char *select = NULL;
	if (sql_expression_check_level(tree, meta_level(q->cx->server->meta), q->err) < 0)
		return q->err->code;
	if (exec_deparse(q->cx->server->parser, tree, &select, q->err) < 0)
		return q->err->code = SQL_ERR(1064);
	autofree char *whole = xasprintf("%s FROM t", select);
	if (exec_types(q->cx->server->parser, ddl, whole, &types, q->err) < 0) {
		sql_words(q->err);
		return q->err->code = SQL_ERR(1064);
	}
	return json_object_update_new(
		expression, json_pack("{s:s, s:O, s:s, s:I}", "sql", select + strlen("SELECT "),
	                              "of", of, "type", data_text(types, "0.type"), "digest",
	                              (json_int_t)plan_row_digest(q->attempt.bound->scans, bound)));
}

static bool is_defined_under(struct sql_query_context cx, unsigned modes, json_t *columns,
                             const json_t *column)
{
	struct err ignored = ERR_INIT;
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &cx, .err = &ignored };
	autofree char *text =
		xasprintf("SELECT CAST((%s) AS %s) FROM t", data_text(column, "generated.text"),
	                  data_text(column, "declared"));
	cx.modes = modes;
	return bind_row(&q, columns, text, true, NULL) == 0 &&
	       (int64_t)plan_row_digest(q.attempt.bound->scans,
	                                data_get(q.attempt.bound->node, "select_list.0")) ==
	               data_get_int(column, "generated.digest", 0);
}

/* A generated column stores no mode, so its text must show if its meaning depends on STANDARD_SQL. */
static void keep_mode(const struct sql_query_context *cx, json_t *columns, const char *declared,
                      json_t *expression)
{
	_cleanup_json_ json_t *column =
		json_pack("{s:s, s:O}", "declared", declared, "generated", expression);
	const char *text = data_text(expression, "text");
	if (!is_defined_under(*cx, cx->modes & ~(unsigned)SQL_MODE_STANDARD, columns, column))
		json_object_set_new(expression, "text", json_sprintf("STANDARD_SQL(%s)", text));
}

int sql_expression_compile(struct sql_session *s, const json_t *columns, const char *declared,
                           json_t *expression, struct err *err)
{
	if (!expression)
		return 0;
	const struct sql_query_context cx = sql_session_context(s);
	const char *written = data_text(expression, "text");
	autofree char *text =
		declared ? xasprintf("SELECT CAST((%s) AS %s) FROM t", written, declared)
			 : xasprintf("SELECT (%s) FROM t", written);
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &cx, .err = err };
	_cleanup_json_ json_t *own = json_deep_copy(columns);
	q.source = str_of(text);
	int rc = bind_row(&q, own, text, true, NULL);
	if (rc == 0 && q.attempt.bound->n_advice)
		sql_query_report(&q, q.attempt.bound->warnings);
	if (q.reads & SQL_READS_ZONE)
		json_object_set_new(expression, "zone", json_string(cx.zone));
	if (rc == 0)
		rc = translate(&q, own, expression);
	if (rc == 0 && declared && cx.modes & SQL_MODE_STANDARD)
		keep_mode(&cx, own, declared, expression);
	return rc < 0 ? err_wrap(err, "%.200s", written) : 0;
}

static bool is_rounded_to_whole(const char *text, unsigned modes)
{
	_cleanup_json_ json_t *e = NULL;
	int64_t places = 1;
	return qp_parse_macro(str_of(text), &(struct qp_options){ .modes = modes }, &e,
	                      &(struct err)ERR_INIT) == 0 &&
	       data_is(e, "function_name", "round") && ast_arg_count(e) == 2 &&
	       ast_int(ast_argument(e, 1), &places) && places <= 0;
}

static bool truncates(const struct sql_query_context *cx, const json_t *columns,
                      const json_t *column)
{
	const char *written = data_get_str(column, "generated.text");
	if (!written || !types_is_integer(types_parse(data_text(column, "type"))))
		return false;
	_cleanup_(sql_query_free) struct sql_query q = { .cx = cx, .err = &(struct err)ERR_INIT };
	_cleanup_json_ json_t *own = json_deep_copy(columns);
	autofree char *text = xasprintf("SELECT (%s) FROM t", written);
	if (bind_row(&q, own, text, true, NULL) < 0 || is_rounded_to_whole(written, cx->modes))
		return false;
	const struct types_type type = *q.attempt.bound->types;
	return type.kind == TYPES_FLOAT || type.kind == TYPES_DOUBLE ||
	       (types_is_decimal(type) && type.scale);
}

int sql_generated_compile(struct sql_session *s, const json_t *columns, const json_t *column,
                          struct err *err)
{
	const struct sql_query_context cx = sql_session_context(s);
	json_t *expression = json_object_get(column, "generated");
	const char *written = data_text(expression, "text");
	/* The cast to the column's type would truncate. The text shows the rounding, because the columns of earlier releases lack it. */
	if (truncates(&cx, columns, column))
		json_object_set_new(expression, "text", json_sprintf("round(%s, 0)", written));
	return sql_expression_compile(s, columns, data_text(column, "declared"), expression, err);
}

int sql_expressions_compile(struct sql_session *s, json_t *definition, struct err *err)
{
	const json_t *columns = json_object_get(definition, "columns");
	int rc = 0;
	DATA_EACH(c, columns)
		rc = rc < 0 ? rc : sql_generated_compile(s, columns, c, err);
	DATA_EACH(c, data_get(definition, "partitions.by.columns")) {
		rc = rc < 0 ? rc
		            : sql_expression_compile(s, columns, NULL,
		                                     json_object_get(c, "expression"), err);
		if (data_get(c, "expression.of.0"))
			json_object_set(c, "name", data_get(c, "expression.of.0"));
	}
	return rc;
}

/* DuckDB's text of a generated column under the context's sql_mode. */
static int generated_sql(const struct sql_query_context *cx, json_t *columns, const json_t *column,
                         char **ret, struct err *err)
{
	_cleanup_json_ json_t *tree = NULL;
	autofree char *text = xasprintf("CAST((%s) AS %s)", data_text(column, "generated.text"),
	                                data_text(column, "declared"));
	int rc = sql_expression_of_row(cx, columns, text, column, &tree, err);
	if (rc == 0 && exec_deparse(cx->server->parser, tree, ret, err) < 0)
		return err->code = SQL_ERR(1064);
	return rc;
}

/* The sql_mode of a definition is not stored, but its digest shows what || and 1e9 meant in it. */
static unsigned defining_modes(const struct sql_query_context *cx, json_t *columns,
                               const json_t *column)
{
	static const unsigned others[] = { SQL_MODE_PIPES_AS_CONCAT, SQL_MODE_DOUBLE_EXPONENTS,
		                           SQL_MODE_PIPES_AS_CONCAT | SQL_MODE_DOUBLE_EXPONENTS };
	const unsigned modes = cx->modes & ~(unsigned)SQL_MODE_STANDARD;
	struct sql_query_context unfolded = *cx;
	unfolded.overflow |= BIND_AS_STORED;
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (is_defined_under(*cx, modes ^ others[i], columns, column) ||
		    is_defined_under(unfolded, modes ^ others[i], columns, column))
			return modes ^ others[i];
	return modes;
}

/* Most generated columns have no conversion that can fail, and then cost a write only this binding. */
static bool may_fail(const struct sql_query_context *cx, json_t *columns, const json_t *column)
{
	_cleanup_(sql_query_free) struct sql_query q = { .cx = cx,
		                                         .err = &(struct err)ERR_INIT,
		                                         .sketches = true };
	autofree char *text =
		xasprintf("SELECT CAST((%s) AS %s) FROM t", data_text(column, "generated.text"),
	                  data_text(column, "declared"));
	/* The stored expression still serves a write if its text no longer binds. */
	return cx->modes & SQL_MODE_ERROR_IF_OVERFLOW ||
	       (bind_row(&q, columns, text, false, column) == 0 && q.has_checks);
}

/* An integer column of an earlier release must keep the values of its stored expression, on which pruning relies. So a write fails where
 * rounding would give another. `checked` is a SELECT, and becomes one that has this check too. */
static int refuse_truncation(const struct sql_query_context *cx, json_t *columns,
                             const json_t *column, const char *plain, char **checked,
                             struct err *err)
{
	const size_t skip = strlen("SELECT ");
	_cleanup_json_ json_t *rounding = json_deep_copy(column);
	autofree char *rounded = NULL;
	json_object_set_new(json_object_get(rounding, "generated"), "text",
	                    json_sprintf("round(%s, 0)", data_text(column, "generated.text")));
	if (generated_sql(cx, columns, rounding, &rounded, err) < 0)
		return err->code;
	_cleanup_buf_ struct buf message = BUF_INIT(SQL_TEXT_MAX);
	autofree char *why = xasprintf("The generated column %s would lose a fraction; define it "
	                               "again with MODIFY COLUMN, which rounds, or with floor()",
	                               data_text(column, "name")),
		      *before = *checked;
	buf_add_quoted(&message, why, '\'');
	*checked = xasprintf("SELECT CASE WHEN (%s) <> (%s) THEN error(%s) ELSE %s END",
	                     rounded + skip, plain + skip, buf_cstr(&message), before + skip);
	return 0;
}

int sql_overflow_checks(const struct sql_query_context *cx, json_t *columns, json_t **ret,
                        struct err *err)
{
	_cleanup_json_ json_t *checks = json_object();
	DATA_EACH(c, columns) {
		const char *stored = data_get_str(c, "generated.sql");
		autofree char *plain = NULL, *checked = NULL;
		const bool loses = cx->modes & SQL_MODE_STRICT && truncates(cx, columns, c);
		if (!stored || !(loses || may_fail(cx, columns, c)))
			continue;
		struct sql_query_context strict = *cx, lenient = *cx;
		strict.modes = defining_modes(cx, columns, c);
		lenient.modes =
			strict.modes & ~(unsigned)(SQL_MODE_ERROR_IF_OVERFLOW | SQL_MODE_STRICT);
		lenient.overflow |= BIND_WRAPS;
		if (generated_sql(&lenient, columns, c, &plain, err) < 0 ||
		    generated_sql(&strict, columns, c, &checked, err) < 0 ||
		    (loses && refuse_truncation(&lenient, columns, c, plain, &checked, err) < 0))
			return err_wrap(err, "generated column '%.200s'", data_text(c, "name"));
		/* The value is still that of the stored text, which has the time zone and the semantics of its definition. */
		if (!str_eqs(str_of(plain), checked))
			json_object_set_new(checks, stored,
			                    json_sprintf("list_extract(list_value(%s, %s), 1)",
			                                 stored, checked + strlen("SELECT ")));
	}
	*ret = TAKE_PTR(checks);
	return 0;
}
