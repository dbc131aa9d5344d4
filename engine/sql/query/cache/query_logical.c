/* The optimize step. DuckDB optimizes a statement over empty tables, so its logical plan survives loads and is cached. */
#include <errno.h>

#include "engine/common/exec/exec.h"
#include "engine/common/exec/print.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/copy.h"
#include "engine/parser/ast/parameter.h"
#include "engine/planner/query/clone.h"
#include "engine/sql/plancache/logical.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/query_priv.h"
#include "lib/data/json.h"

enum { PLAN_BYTES = 128 * 1024 };

/* Returns NULL if the plan is not cached. The clock and the session's variables are already constants in the statement. */
static char *key_of(const struct sql_query *q, const json_t *ddl, const json_t *ast)
{
	if (!q->cx->server->plans || q->cx->plan_seed || q->is_volatile)
		return NULL;
	autofree char *tables = data_json_text(ddl), *sql = exec_print(ast, NULL);
	return sql ? xasprintf("logical %s\n%s", tables, sql) : NULL;
}

static int cached_plan(struct sql_query *q, const json_t *ddl, const json_t *ast, json_t **ret_plan,
                       struct err *err)
{
	const struct sql_server *server = q->cx->server;
	autofree char *key = key_of(q, ddl, ast);
	_cleanup_(sql_blob_dropp) struct sql_blob *p =
		key ? sql_blob_get(server->plans, key, sql_query_resolver(q)) : NULL;
	if (p && data_json_parse(p->bytes, ret_plan, NULL) == 0) {
		sql_logical_used++;
		return 0;
	}
	int rc = exec_plan(server->parser, ddl, ast, ret_plan, err);
	if (rc < 0 || !key || !(q->step || sql_store_recurs(server->plans, key, NULL)))
		return rc;
	autofree char *text = data_json_text(*ret_plan);
	if (strlen(key) + strlen(text) <= PLAN_BYTES)
		sql_blob_put(server->plans, key, str_of(text), NULL);
	return 0;
}

/* A first run has parameters too, so that the plan does not depend on the state of the cache. */
static int optimize(struct sql_query *q, const json_t *ddl, const json_t *ast,
                    const struct sql_logical *l, json_t **ret_plan, struct err *err)
{
	_cleanup_json_ json_t *plan = NULL;
	int rc = cached_plan(q, ddl, l->statement, &plan, err);
	if (rc == 0) {
		sql_logical_put_limit(l, plan);
		*ret_plan = sql_logical_instance(plan, l->values);
		rc = *ret_plan ? 0 : -EINVAL;
	}
	/* Some of DuckDB's rules need the values. */
	return rc == -EINVAL && json_array_size(l->values) ? cached_plan(q, ddl, ast, ret_plan, err)
	                                                   : rc;
}

static json_t *find_optimized(const struct sql_query *q, const json_t *ddl,
                              const struct sql_logical *l)
{
	for (size_t i = 0; i < q->optimized.n; i++) {
		const struct sql_optimized *o = &q->optimized.v[i];
		if (o->input.limit == l->limit && o->input.offset == l->offset &&
		    json_equal(o->input.values, l->values) && json_equal(o->tables, ddl) &&
		    json_equal(o->input.statement, l->statement))
			return o->plan;
	}
	return NULL;
}

int sql_query_optimise(void *arg, const json_t *ddl, const json_t *ast, json_t **ret_plan,
                       struct err *err)
{
	struct sql_query *q = arg;
	if (q->text.len > SQL_PLANS_TEXT) {
		q->steps[SQL_STEP_OPTIMIZE]++;
		return exec_plan(q->cx->server->parser, ddl, ast, ret_plan, err);
	}
	_cleanup_(sql_logical_clear) struct sql_logical l = sql_logical_of(ddl, ast);
	*ret_plan = json_incref(find_optimized(q, ddl, &l));
	if (*ret_plan)
		return 0;
	q->steps[SQL_STEP_OPTIMIZE]++;
	const int rc = optimize(q, ddl, ast, &l, ret_plan, err);
	if (rc < 0)
		return rc;
	vec_push(&q->optimized,
	         ((struct sql_optimized){ ast_copy(ddl), l, json_incref(*ret_plan) }));
	l = (struct sql_logical){ 0 };
	return 0;
}

void sql_query_clear_optimized(struct sql_query *q)
{
	for (size_t i = 0; i < q->optimized.n; i++) {
		json_decref(q->optimized.v[i].tables);
		sql_logical_clear(&q->optimized.v[i].input);
		json_decref(q->optimized.v[i].plan);
	}
	vec_free(&q->optimized);
}

static int find_parameters(void *mask, json_t *node, struct err *err)
{
	const json_t *number = json_object_get(node, AST_PARAMETER);
	(void)err;
	if (number)
		*(uint64_t *)mask |= 1ULL << json_integer_value(number);
	return 0;
}

int sql_query_make_logical(struct sql_query *q, const json_t *ddl, const json_t *ast,
                           struct sql_generic_logical *ret, struct err *err)
{
	_cleanup_(sql_logical_clear) struct sql_logical l = sql_logical_of(ddl, ast);
	_cleanup_json_ json_t *statement = plan_with_values(l.statement, q->parameters.texts);
	_cleanup_json_ json_t *plan = NULL;
	int rc = cached_plan(q, ddl, statement, &plan, err);
	if (rc < 0)
		return rc;
	sql_logical_put_limit(&l, plan);
	_cleanup_json_ json_t *instance = sql_logical_instance(plan, l.values);
	if (!instance)
		return err_set(err, -EINVAL, "the logical plan needs the values of an IN list");
	autofree char *text = data_json_text(instance);
	if (strlen(text) > PLAN_BYTES)
		return err_set(err, -E2BIG, "the logical plan is too large to be cached");
	*ret = (struct sql_generic_logical){ .plan = TAKE_PTR(plan),
		                             .bytes = strlen(text),
		                             .slots = { .values = TAKE_PTR(l.values),
		                                        .origins = TAKE_PTR(l.origins) },
		                             .texts = json_deep_copy(q->parameters.texts) };
	return ast_walk(l.statement, find_parameters, &ret->fixed, NULL);
}
