#include "engine/sql/query/insert_mode.h"

#include "engine/parser/ast/assign.h"
#include "engine/parser/ast/ast.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/session/vars.h"
#include "engine/sql/session/warnings.h"
#include "engine/common/types/sketch.h"
#include "engine/parser/dialect/mode.h"
#include "lib/data/json.h"

enum { MILLION = 1000000 };

bool sql_restores_dump(struct sql_session *session)
{
	autofree char *mode = session ? sql_session_text(session, "sql_mode") : NULL;
	return mode && strcasestr(mode, "NO_AUTO_VALUE_ON_ZERO");
}

unsigned sql_strict_mode(struct sql_session *session)
{
	return sql_session_bool(session, "enable_insert_strict") ? SQL_MODE_STRICT : 0;
}

double sql_insert_filter_ratio(struct sql_session *session)
{
	autofree char *text = session ? sql_session_text(session, "insert_max_filter_ratio") : NULL;
	double ratio = 0;
	return text && str_to_double(str_of(text), &ratio) == 0 ? ratio : 0;
}

/* function(argument) OVER () */
static json_t *over_all(const char *function, json_t *argument)
{
	json_t *window = ast_new_call1(function, argument);
	(void)json_object_del(window, "order_bys");
	(void)json_object_del(window, "filter");
	json_object_update_new(
		window, json_pack("{s:s, s:s, s:b, s:b, s:n, s:[], s:[], s:[], s:s, s:s, s:n, s:n, "
	                          "s:n, s:n, s:s}",
	                          "class", "WINDOW", "type", "WINDOW_AGGREGATE", "ignore_nulls", 0,
	                          "has_ignore_nulls", 0, "filter_expr", "arg_orders", "partitions",
	                          "orders", "start", "UNBOUNDED_PRECEDING", "end",
	                          "CURRENT_ROW_RANGE", "start_expr", "end_expr", "offset_expr",
	                          "default_expr", "exclude_clause", "NO_OTHER"));
	return window;
}

void sql_cast_inserted(struct sql_session *session, struct plan_query *q,
                       struct plan_target *targets, size_t n, bool lenient)
{
	const double ratio = lenient ? 0 : sql_insert_filter_ratio(session);
	const bool filters = ratio > 0;
	for (size_t i = 0; i < n; i++)
		targets[i].never_nulled = filters;
	plan_cast_columns(q, targets, n, lenient || filters);
	json_t *fits = json_object_get(q->node, "where_clause");
	if (!filters || !json_is_object(fits))
		return;
	autofree char *why = xasprintf("Insert has filtered too many rows: more than "
	                               "insert_max_filter_ratio, which is %g",
	                               ratio);
	/* Two windows: the planner takes a single one for that of AUTO_INCREMENT. */
	json_t *bad = over_all("sum", ast_new_case(json_deep_copy(fits), ast_new_int(0),
	                                           ast_new_int(MILLION))),
	       *allowed = over_all("sum", ast_new_int((int64_t)(ratio * (double)MILLION + 0.5)));
	json_t *excess = ast_new_compare("COMPARE_GREATERTHAN", bad, allowed);
	json_object_set_new(q->node, "qualify",
	                    ast_new_case(excess, ast_new_call1("error", ast_new_string(why)),
	                                 json_deep_copy(fits)));
	json_object_set_new(q->node, "where_clause", json_null());
}

json_t *sql_cast_source(const struct plan_query *q, const struct plan_target *t)
{
	autofree char *name = xasprintf("c%d", t->from);
	return ast_new_column(data_text(q->node, "from_table.alias"), name);
}

void sql_copy_column(struct plan_query *q, const struct plan_target *t, size_t at)
{
	/* Queries have these in another form than files, and the way back loses nothing. */
	if (t->from < 0 || types_sketch_named(t->declared) ||
	    types_parse(t->type).kind == TYPES_DECIMAL256)
		return;
	json_array_set_new(json_object_get(q->node, "select_list"), at,
	                   ast_alias(ast_new_cast(sql_cast_source(q, t), t->type), t->name));
}

void sql_quote_rejected(const struct sql_session *session, struct plan_query *q,
                        const struct plan_target *targets, size_t n)
{
	if (!session || !session->client || session->runs_stored || !q->types)
		return;
	for (size_t i = 0; i < n; i++) {
		const struct plan_target *t = &targets[i];
		json_t *check = data_get(json_array_get(json_object_get(q->node, "select_list"), i),
		                         "case_checks.0");
		const char *message =
			data_get_str(check, "then_expr.arguments.0.expression.literal.text");
		/* Every string has a length check, and planning is most of the cost of INSERT … VALUES. */
		if (t->from < 0 || !message ||
		    !data_is(check, "then_expr.function_name", "error") ||
		    (t->max_bytes > 0 && !q->n_scans))
			continue;
		_cleanup_json_ json_t *source = sql_cast_source(q, t);
		json_object_set_new(check, "then_expr",
		                    plan_assign_error(message, source, q->types[t->from]));
	}
}

void sql_count_losses(const struct sql_session *session, struct plan_query *q,
                      const struct plan_target *targets, size_t n, bool lenient)
{
	if (!session)
		return;
	for (size_t i = 0; q->types && i < n; i++) {
		const struct plan_target *t = &targets[i];
		if (t->from < 0)
			continue;
		_cleanup_json_ json_t *source = sql_cast_source(q, t);
		plan_assign_count(source,
		                  json_array_get(json_object_get(q->node, "select_list"), i),
		                  q->types[t->from], t->name, t->type, t->declared, lenient);
	}
	json_t *fits = json_object_get(q->node, "where_clause");
	fits = json_is_object(fits) ? fits : json_object_get(q->node, "qualify");
	if (json_is_object(fits))
		plan_count_loss(fits, "Rows filtered out because a value does not fit its column",
		                ast_new_cast(ast_new_case(json_deep_copy(fits), ast_new_int(0),
		                                          ast_new_int(1)),
		                             "BOOLEAN"));
}

void sql_warn_losses(const struct sql_query *q)
{
	struct sql_session *session = q->cx->session;
	if (!session)
		return;
	_cleanup_json_ json_t *sums = json_object();
	(void)json_object_update(sums, json_object_get(q->rows, "losses"));
	DATA_EACH(stage, q->took) {
		json_t *counts = json_object_get(stage, "losses");
		for (void *at = json_object_iter(counts); at;
		     at = json_object_iter_next(counts, at)) {
			const char *label = json_object_iter_key(at);
			json_object_set_new(
				sums, label,
				json_integer(json_integer_value(json_object_get(sums, label)) +
			                     json_integer_value(json_object_iter_value(at))));
		}
	}
	for (void *at = json_object_iter(sums); at; at = json_object_iter_next(sums, at))
		sql_warn(session, 1265, "%s: %lld", json_object_iter_key(at),
		         json_integer_value(json_object_iter_value(at)));
}
