/* Using and making generic plans (plancache/generic.h). */
#include "engine/catalog/state/level.h"
#include "engine/sql/query/external/lake.h"
#include "engine/parser/ast/ast.h"
#include "engine/sql/query/pruning.h"
#include "engine/sql/query/cache/query_plans.h"
#include "engine/sql/query/cache/query_cached.h"
#include "engine/sql/query/query_priv.h"
#include "engine/common/conf/s3_keys.h"
#include "lib/data/json.h"

/* Whether p, which may be NULL, is a generic plan that is valid now for these values. */
static bool serves_now(const struct sql_server *server, const struct sql_plan *p,
                       const struct sql_parameters *parameters)
{
	return p && p->generic && sql_plan_is_valid(server, p) &&
	       sql_generic_serves(p->generic, parameters);
}

bool sql_query_known(struct sql_server *server, const char *scope, unsigned modes, struct str sql,
                     struct sql_known *ret)
{
	/* Keys are made of canonical texts, so a text that has one needs no normalizing. */
	if (!server->plans || !sql_parameters_of(scope, modes, sql, &ret->parameters))
		return false;
	struct sql_plan *p = ret->plan =
		sql_plans_get(server->plans, buf_cstr(&ret->parameters.key));
	if (serves_now(server, p, &ret->parameters))
		return true;
	sql_known_clear(ret);
	return false;
}

void sql_known_clear(struct sql_known *k)
{
	sql_parameters_clear(&k->parameters);
	sql_plan_drop(TAKE_PTR(k->plan));
}

void sql_query_find_generic(struct sql_query *q)
{
	const struct sql_query_context *cx = q->cx;
	struct sql_plans *plans = cx->server->plans;
	if (!plans || cx->plan_seed || cx->txn || cx->policies != SQL_POLICIES_APPLY ||
	    !sql_parameters_of(sql_query_scope(cx), cx->modes, buf_str(&q->text), &q->parameters))
		return;
	const char *key = buf_cstr(&q->parameters.key);
	_cleanup_(sql_plan_dropp) struct sql_plan *p = sql_plans_get(plans, key);
	if (!p) {
		sql_plans_put(plans, key, &(struct sql_plan){ 0 });
	} else if (!sql_plan_is_valid(cx->server, p) || !(p->generic || p->refused)) {
		q->generic_state = SQL_GENERIC_DUE;
	} else if (p->generic && sql_generic_serves(p->generic, &q->parameters)) {
		q->generic_state = SQL_GENERIC_CACHED;
		q->generic = TAKE_PTR(p);
	} else {
		q->generic_state = SQL_GENERIC_REFUSED;
	}
}

void sql_query_refresh_generic(struct sql_query *q)
{
	const struct sql_server *server = q->cx->server;
	/* A bound tree would describe the result as it was, and a batch of lookups keeps its plan. */
	if (!q->generic || q->attempt.planned != q->generic || q->attempt.bound ||
	    q->generic->generic->lookup || q->generic->ddl_index == meta_ddl_index(server->meta))
		return;
	_cleanup_(sql_plan_dropp) struct sql_plan *p =
		sql_plans_get(server->plans, buf_cstr(&q->parameters.key));
	if (!serves_now(server, p, &q->parameters))
		return;
	sql_plan_drop(q->generic);
	q->generic = TAKE_PTR(p);
	q->generic_state = SQL_GENERIC_CACHED;
}

static int64_t aggregation_rows(const struct sql_query *q)
{
	return meta_level_reached(q->cx->server->meta, META_LEVEL_13) ? q->cx->preagg_rows : 0;
}

static bool may_aggregate(const struct sql_query *q, int64_t rows)
{
	return q->cx->preagg_rows && rows >= q->cx->preagg_rows;
}

static bool may_cache(const struct sql_query *q, int64_t rows)
{
	return q->cx->cached && rows >= q->cx->cache.scan_rows;
}

/* A larger scan, or another session, may deserve hints or the query cache. */
static bool needs_new_plan(const struct sql_query *q, const struct sql_generic *g, int64_t rows)
{
	enum { GROWTH = 4, FEW_ROWS = 100000 };
	return rows / GROWTH > g->scan_rows + FEW_ROWS ||
	       (!g->lookup && ((may_cache(q, rows) && !g->tried_cache && !sql_query_is_fast(q)) ||
	                       (may_aggregate(q, rows) && !g->tried_aggregation)));
}

struct maker {
	const struct sql_query *query;
	struct sql_generic_logical *logical;
};

static int make_logical(void *arg, const json_t *ddl, const json_t *ast, json_t **ret_plan,
                        struct err *err)
{
	const struct maker *m = arg;
	int rc = sql_query_make_logical(m->query, ddl, ast, m->logical, err);
	if (rc == 0)
		*ret_plan = sql_logical_instance(m->logical->plan, m->logical->slots.values);
	return rc;
}

/* Still without its statement. NULL: no single worker should run the query.
 * values: of g's logical plan, if it has one. maker: NULL unless that plan is to be made. */
static struct coord_dag *task_of(struct sql_query *q, const struct sql_generic *g,
                                 const json_t *values, struct maker *maker)
{
	const struct sql_server *server = q->cx->server;
	_cleanup_(plan_generic_close) struct plan_generic_run run;
	if (!plan_generic_open(g->plan, server->meta, q->parameters.texts, &run))
		return NULL;
	struct plan_query *bound = q->attempt.bound;
	q->attempt.bound = g->shared_data ? &run.query : bound;
	if (g->shared_data)
		sql_query_add_volumes(q);
	if (!maker)
		sql_query_list_nodes(q);
	q->attempt.bound = bound;
	const struct plan_input in = {
		.nodes = q->attempt.nodes,
		.n_nodes = q->attempt.n_nodes,
		.s3_json = g->shared_data ? conf_s3_latest(server->s3_json) : NULL,
		.spread = str_hash(str_of(q->cx->query_id), 0),
		.optimise = make_logical,
		.optimise_arg = maker,
		.settings = g->shared_data ? sql_query_exchange(q) : NULL,
		.stats = server->stats,
		.shards = g->shared_data && meta_level_reached(server->meta, META_LEVEL_15),
		.preagg_rows = maker || values ? aggregation_rows(q) : 0,
		.summaries = q->cx->summaries,
		.everywhere_rows = server->everywhere_rows
	};
	_cleanup_json_ json_t *logical =
		values ? sql_logical_instance(g->logical.plan, values) : NULL;
	struct coord_dag *d = plan_generic_dag(g->plan, &run, &in, logical);
	if (d && (d->stages->place == META_CN) != g->shared_data)
		coord_dag_free(TAKE_PTR(d));
	return d;
}

bool sql_query_from_generic(struct sql_query *q)
{
	const struct sql_server *server = q->cx->server;
	if (q->generic_state != SQL_GENERIC_CACHED)
		return false;
	const struct sql_generic *g = q->generic->generic;
	_cleanup_json_ json_t *values =
		g->logical.plan ? sql_generic_values(g, &q->parameters) : NULL;
	if (!g->parts || (g->logical.plan && !values)) {
		/* This run may turn out to be the first that is one task. */
		q->generic_state = g->tried_task ? SQL_GENERIC_REFUSED : SQL_GENERIC_DUE;
		return false;
	}
	if (q->reader.meta)
		meta_reader_begin(q->reader.meta, &q->reader);
	_cleanup_(coord_dag_freep) struct coord_dag *d = task_of(q, g, values, NULL);
	if (!d || q->generic->ddl_index != meta_ddl_index(server->meta) ||
	    needs_new_plan(q, g, d->cost.scan_rows)) {
		q->generic_state = SQL_GENERIC_DUE;
		return false;
	}
	sql_generic_print(g, &q->parameters, &d->stages[0]);
	sql_logical_used += values != NULL;
	coord_dag_free(q->attempt.dag);
	q->attempt.dag = TAKE_PTR(d);
	sql_plan_drop(q->attempt.planned);
	q->attempt.planned = sql_plan_use(q->generic);
	q->attempt.ddl_index = q->generic->ddl_index;
	q->retry.policies = q->generic->policies;
	sql_query_report(q, q->generic->advice);
	sql_generic_used++;
	return true;
}

bool sql_query_bind_generic(struct sql_query *q, const struct bind_catalog *catalog)
{
	if (!q->generic)
		return false;
	_cleanup_(plan_query_freep) struct plan_query *bound =
		plan_generic_query(q->generic->generic->plan, catalog, q->parameters.texts);
	/* An external table changes without DDL, so nothing else would replace the plan. */
	if (!bound && q->attempt.externals.n)
		sql_plans_put(q->cx->server->plans, buf_cstr(&q->parameters.key),
		              &(struct sql_plan){ 0 });
	if (!bound || q->generic->ddl_index != meta_ddl_index(q->cx->server->meta)) {
		sql_lake_clear(q);
		return false;
	}
	q->attempt.bound = TAKE_PTR(bound);
	q->retry.policies = q->generic->policies;
	sql_query_report(q, q->generic->advice);
	q->is_volatile |= !q->generic->repeatable;
	sql_generic_used++;
	return true;
}

static const json_t *aggregation_of(const struct coord_dag *d)
{
	return data_get(d->stages[0].tasks[0].inputs, "0.hints.preagg.sql");
}

/* Whether the planner has chosen what plan_generic_dag() does. */
static bool is_one_task(const struct sql_query *q)
{
	const struct coord_dag *d = q->attempt.dag;
	bool shared_data = false;
	for (size_t i = 0; i < q->attempt.bound->n_tables; i++)
		shared_data |= q->attempt.bound->tables[i]->storage != META_LOCAL;
	DATA_EACH(input,
	          d->n_stages == 1 && d->stages[0].n_tasks ? d->stages[0].tasks[0].inputs : NULL)
		if (json_object_get(input, "select"))
			return false;
	return d->n_stages == 1 && d->stages[0].n_tasks == 1 && d->stages[0].ast &&
	       d->stages[0].place == (shared_data ? META_CN : META_BE) && !d->cached.ranges &&
	       !q->attempt.views.used && !q->attempt.prunes_each_run &&
	       (!q->width || (shared_data && q->settings.goal == COORD_FAST));
}

/* Gives g its logical plan. False: with that, it does not aggregate in the scan as the run did. */
static bool adopt_aggregation(struct sql_query *q, struct sql_generic *g)
{
	_cleanup_(coord_dag_freep) struct coord_dag *d =
		task_of(q, g, NULL, &(struct maker){ q, &g->logical });
	return d && json_equal(aggregation_of(d), aggregation_of(q->attempt.dag));
}

/* For each scan, the condition that prunes its partitions in each run, or null. */
static json_t *pruning_of(struct sql_query *marked)
{
	_cleanup_pruner_ struct plan_pruner p = sql_pruner(marked);
	json_t *pruning = json_array();
	for (const struct plan_scan *s = p.q->scans; s && s < p.q->scans + p.q->n_scans; s++) {
		_cleanup_json_ json_t *all = s->table->partitions ? ast_and(s->conditions) : NULL;
		json_array_append_new(pruning, all ? plan_fold_partition_constants(&p, s, all)
		                                   : json_null());
	}
	return pruning;
}

/* Binds the query with its parameters marked. */
static struct sql_generic *make(const struct sql_query *q, bool one_task,
                                struct sql_policy_use *ret_use)
{
	int counts[SQL_PARAMETERS_MAX] = { 0 };
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *tree = json_deep_copy(q->ast);
	struct sql_query marked = { .cx = q->cx, .text = q->text, .ast = tree, .err = &err };
	sql_parameters_mark(&q->parameters, tree, counts);
	int rc = sql_query_bind_normalized(&marked);
	sql_lake_clear(&marked);
	*ret_use = marked.retry.policies;
	if (rc < 0 || marked.momentary) {
		plan_query_free(marked.attempt.bound);
		return NULL;
	}
	if (!q->attempt.views.versions.n) /* only materialized views need it */
		json_decref(TAKE_PTR(marked.attempt.bound->unmerged));
	json_t *pruning = one_task ? pruning_of(&marked) : NULL;
	return sql_generic_new(marked.attempt.bound, pruning, &q->parameters, counts);
}

/* A query of external tables is planned for each run, so it saves only binding.
 * Whether a policy fits such a table depends on its metadata, which only binding checks. */
static bool repays_generic(const struct sql_query *q)
{
	enum { LONG_TEXT = 2048 };
	const bool costly = q->inlined || q->attempt.bound->merged || q->text.len > LONG_TEXT;
	return !q->attempt.externals.n || (costly && !q->retry.policies.restricted);
}

/* A materialized view may serve other values, or these after its next refresh. */
static bool awaits_views(const struct sql_query *q, const struct sql_generic *g)
{
	return q->attempt.views.versions.n && !g->lookup;
}

/* At the start of a burst every session finds the plan missing, and only the first to finish need make it. */
static bool was_made_meanwhile(const struct sql_query *q)
{
	_cleanup_(sql_plan_dropp) struct sql_plan *p =
		sql_plans_get(q->cx->server->plans, buf_cstr(&q->parameters.key));
	return p && sql_plan_is_valid(q->cx->server, p) && (p->generic || p->refused);
}

void sql_query_keep_generic(struct sql_query *q)
{
	if (q->generic_state != SQL_GENERIC_DUE)
		return;
	q->generic_state = SQL_GENERIC_REFUSED;
	if (q->momentary || q->warned || q->refused || !repays_generic(q))
		return;
	const bool one_task = !q->attempt.externals.n && is_one_task(q);
	if (q->generic && q->generic->ddl_index == q->attempt.ddl_index &&
	    (!one_task || awaits_views(q, q->generic->generic)))
		return;
	if ((!q->generic || q->generic->ddl_index != q->attempt.ddl_index) && was_made_meanwhile(q))
		return;
	if (!q->ast && sql_query_parse(q) < 0)
		return;
	struct sql_plan p = sql_query_entry(q);
	p.generic = make(q, one_task, &p.policies);
	p.refused = !p.generic;
	if (p.generic) {
		p.generic->tried_task &= !awaits_views(q, p.generic);
		if (p.generic->parts &&
		    (!p.generic->tried_task ||
		     (aggregation_of(q->attempt.dag) && !adopt_aggregation(q, p.generic))))
			json_decref(TAKE_PTR(p.generic->parts));
		p.generic->tried_cache = may_cache(q, q->attempt.dag->cost.scan_rows) &&
		                         !sql_query_planned_as_fast(q->attempt.dag);
		p.generic->tried_aggregation = may_aggregate(q, q->attempt.dag->cost.scan_rows);
		p.generic->scan_rows = q->attempt.dag->cost.scan_rows;
		p.generic->digest = q->statement;
		q->generic_state = p.generic->parts ? SQL_GENERIC_CACHED : SQL_GENERIC_REFUSED;
	}
	sql_plans_put(q->cx->server->plans, buf_cstr(&q->parameters.key), &p);
}
