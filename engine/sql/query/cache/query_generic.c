/* Finds and creates generic plans (plancache/generic.h). */
#include "engine/sql/query/external/lake.h"
#include "engine/parser/ast/ast.h"
#include "engine/sql/query/pruning.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/cache/query_cached.h"
#include "engine/sql/query/query_priv.h"
#include "engine/common/conf/s3_keys.h"
#include "lib/data/json.h"

static struct sql_plan *get(struct sql_query *q)
{
	_cleanup_(sql_plan_dropp) struct sql_plan *p =
		sql_store_get(q->cx->server->plans, buf_cstr(&q->parameters.key), &sql_plan_entry,
	                      sql_query_resolver(q));
	return p && p->generic && p->generic->outdated ? NULL : TAKE_PTR(p);
}

static bool has_policy(const struct sql_dependencies *all)
{
	for (size_t i = 0; i < all->list.n; i++)
		if (all->list.v[i].kind == SQL_ON_SHAPE || all->list.v[i].kind == SQL_ON_POLICY)
			return true;
	return false;
}

/* Sets q->generic to p if p serves the query. Under a policy it becomes an instance that depends on this session's entitlements, so that a result
 * derived from it serves no account with other values. For `key`, see sql_generic_adopt(). */
static bool adopt(struct sql_query *q, struct sql_plan *p, struct buf *key)
{
	_cleanup_(sql_dependencies_clear) struct sql_dependencies own = { 0 };
	_cleanup_json_ json_t *policies = NULL;
	if (!p || !p->generic)
		return false;
	if (has_policy(&p->entry.dependencies)) {
		policies = sql_depend_on_values(q, &p->entry.dependencies, &own);
		if (!policies)
			return false;
	}
	if (!sql_generic_adopt(p->generic, &q->parameters, policies, key))
		return false;
	sql_plan_drop(q->generic);
	q->generic = policies ? sql_plan_instance(p, &own) : sql_plan_use(p);
	q->generic_state = SQL_GENERIC_CACHED;
	q->generic_is_stale = false;
	return true;
}

static void find(struct sql_query *q, struct str sql)
{
	if (!q->cx->server->plans || !sql_may_cache(q->cx))
		return;
	autofree char *prefix = sql_cache_key(q->cx, "generic", "");
	if (!sql_parameters_of(prefix, sql, &q->parameters))
		return;
	q->generic_index = meta_ddl_index(q->cx->server->meta);
	_cleanup_(sql_plan_dropp) struct sql_plan *p = get(q);
	if (adopt(q, p, &q->parameters.key))
		return;
	/* The key now includes the pinned values. Without this lookup, only the first account would have a plan for them. */
	if (p && p->generic) {
		sql_plan_drop(p);
		p = get(q);
	}
	if (!adopt(q, p, NULL))
		q->generic_state = p ? SQL_GENERIC_REFUSED : SQL_GENERIC_DUE;
}

bool sql_query_known(const struct sql_query_context *cx, struct str sql, struct sql_known *ret)
{
	/* The statement has not begun, so nobody could cancel a lookup. */
	struct sql_query q = { .cx = cx, .skips_lookups = true };
	/* Keys contain canonical texts, so a text with a cached plan needs no normalizing. */
	find(&q, sql);
	if (q.generic)
		*ret = (struct sql_known){ q.parameters, q.generic, q.generic_index };
	else
		sql_parameters_clear(&q.parameters);
	return q.generic != NULL;
}

void sql_query_find_generic(struct sql_query *q)
{
	find(q, buf_str(&q->text));
}

/* Validates only the dependencies that can change without DDL. */
static bool entitlements_hold(struct sql_query *q, const struct sql_dependencies *all)
{
	for (struct sql_dependency *d = all->list.v; d != vec_end(&all->list); d++) {
		const struct sql_dependencies one = { .list = { .v = d, .n = 1 } };
		if ((d->kind == SQL_ON_ROWS || d->kind == SQL_ON_POLICY ||
		     d->kind == SQL_ON_VIEW) &&
		    !sql_dependencies_hold(&one, sql_query_resolver(q), NULL))
			return false;
	}
	return true;
}

/* The query may have waited since it found the plan. Its definitions and entitlements must be no older than the rows that it has opened. */
bool sql_query_generic_holds(struct sql_query *q)
{
	const struct sql_dependencies *all = &q->generic->entry.dependencies;
	const int64_t now = meta_ddl_index(q->cx->server->meta);
	if (now == q->generic_index ? !entitlements_hold(q, all)
	                            : !sql_dependencies_hold(all, sql_query_resolver(q), NULL))
		return false;
	q->generic_index = now;
	return !q->generic->generic->outdated;
}

void sql_query_refresh_generic(struct sql_query *q)
{
	/* A query that is already bound would keep its old result columns, and a batch of lookups keeps its plan. */
	if (!q->generic || q->attempt.planned != q->generic || q->attempt.bound ||
	    q->generic->generic->lookup || sql_query_generic_holds(q))
		return;
	_cleanup_(sql_plan_dropp) struct sql_plan *p = get(q);
	(void)adopt(q, p, NULL);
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
	struct sql_query *query;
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

/* Returns the generic plan's task without its statement, or NULL if the query should not run on a single worker. `values` are the parameters of
 * g's logical plan, if it has one. `maker` is NULL unless that plan must be created. */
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
	const struct plan_input in = { .nodes = q->attempt.nodes,
		                       .n_nodes = q->attempt.n_nodes,
		                       .s3_json = g->shared_data ? conf_s3_latest(server->s3_json)
		                                                 : NULL,
		                       .spread = str_hash(str_of(q->cx->query_id), 0),
		                       .optimise = make_logical,
		                       .optimise_arg = maker,
		                       .settings = g->shared_data ? sql_query_exchange(q) : NULL,
		                       .stats = server->stats,
		                       .shards = g->shared_data,
		                       .preagg_rows = maker || values ? q->cx->preagg_rows : 0,
		                       .summaries = q->cx->summaries,
		                       .everywhere_rows = server->everywhere_rows };
	_cleanup_json_ json_t *logical =
		values ? sql_logical_instance(g->logical.plan, values) : NULL;
	struct coord_dag *d = plan_generic_dag(g->plan, &run, &in, logical);
	if (d && (d->stages->place == META_CN) != g->shared_data)
		coord_dag_free(TAKE_PTR(d));
	return d;
}

bool sql_query_from_generic(struct sql_query *q)
{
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
	/* The DDL index must be read before the task is placed. */
	const int64_t ddl_index = q->generic_index;
	_cleanup_(coord_dag_freep) struct coord_dag *d = task_of(q, g, values, NULL);
	if (!d || !sql_query_generic_holds(q) || needs_new_plan(q, g, d->cost.scan_rows)) {
		q->generic_state = SQL_GENERIC_DUE;
		return false;
	}
	q->steps[SQL_STEP_SNAPSHOT]++;
	q->steps[SQL_STEP_PLACE]++;
	sql_generic_print(g, &q->parameters, &d->stages[0]);
	sql_logical_used += values != NULL;
	coord_dag_free(q->attempt.dag);
	q->attempt.dag = TAKE_PTR(d);
	sql_plan_drop(q->attempt.planned);
	q->attempt.planned = sql_plan_use(q->generic);
	q->attempt.ddl_index = ddl_index;
	q->retry.policies = q->generic->policies;
	sql_query_report(q, q->generic->advice);
	sql_generic_used++;
	return true;
}

static const json_t *aggregation_of(const struct coord_dag *d)
{
	return data_get(d->stages[0].tasks[0].inputs, "0.hints.preagg.sql");
}

/* Returns whether the planner has chosen the same single task as plan_generic_dag() would. */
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
	       !q->attempt.externals.n && !q->attempt.views.used && !q->attempt.prunes_each_run &&
	       (!q->width || (shared_data && q->settings.goal == COORD_FAST));
}

/* Creates g's logical plan. Returns false if that plan does not aggregate in the scan as this run did. */
static bool adopt_aggregation(struct sql_query *q, struct sql_generic *g)
{
	_cleanup_(coord_dag_freep) struct coord_dag *d =
		task_of(q, g, NULL, &(struct maker){ q, &g->logical });
	return d && json_equal(aggregation_of(d), aggregation_of(q->attempt.dag));
}

/* Returns, for each scan, the condition that prunes its partitions in each run, or null. */
static json_t *pruning_of(struct sql_query *q)
{
	_cleanup_pruner_ struct plan_pruner p = sql_pruner(q);
	p.q = q->bind.query;
	json_t *pruning = json_array();
	for (const struct plan_scan *s = p.q->scans; s && s < p.q->scans + p.q->n_scans; s++) {
		_cleanup_json_ json_t *all = s->table->partitions ? ast_and(s->conditions) : NULL;
		json_array_append_new(pruning, all ? plan_fold_partition_constants(&p, s, all)
		                                   : json_null());
	}
	return pruning;
}

/* A materialized view may serve other values, or these after its next refresh. */
static bool awaits_views(const struct sql_query *q, const struct sql_generic *g)
{
	return q->attempt.views.versions.n && !g->lookup;
}

/* Takes the statement's binding, and adds what this run has shown about its task. */
static struct sql_generic *generic_of(struct sql_query *q)
{
	const struct coord_dag *d = q->attempt.dag;
	if (!q->attempt.views.versions.n) /* Only materialized views need that tree. */
		json_decref(TAKE_PTR(q->bind.query->unmerged));
	json_t *pruning = is_one_task(q) ? pruning_of(q) : NULL;
	struct sql_generic *g = sql_generic_new(TAKE_PTR(q->bind.query), pruning, &q->bind.marker);
	g->tried_task &= !awaits_views(q, g);
	if (g->parts && (!g->tried_task || (aggregation_of(d) && !adopt_aggregation(q, g))))
		json_decref(TAKE_PTR(g->parts));
	g->tried_cache = may_cache(q, d->cost.scan_rows) && !sql_query_planned_as_fast(d);
	g->tried_aggregation = may_aggregate(q, d->cost.scan_rows);
	g->scan_rows = d->cost.scan_rows;
	g->schemas = q->bind.schemas;
	g->digest = q->statement;
	return g;
}

bool sql_query_wants_generic(const struct sql_query *q)
{
	return q->generic_state == SQL_GENERIC_DUE &&
	       (q->generic || sql_store_has_seen(q->cx->server->plans, q->parameters.key.p));
}

/* Records this run, and returns whether an account with policies of the same shapes has run the query before. */
static bool recurs(struct sql_query *q)
{
	_cleanup_(sql_dependencies_clear) struct sql_dependencies shapes = { 0 };
	const char *key = buf_cstr(&q->parameters.key);
	sql_depend_on_shapes(q->cx, &shapes);
	const bool recurred = sql_store_recurs(q->cx->server->plans, key, &shapes);
	if (!recurred) /* The next run checks this key before it knows its policies. */
		(void)sql_store_recurs(q->cx->server->plans, key, NULL);
	return recurred;
}

/* At the start of a burst every session finds the plan missing, and only the first to finish need cache it. */
static bool was_cached_meanwhile(struct sql_query *q)
{
	_cleanup_(sql_plan_dropp) struct sql_plan *p = get(q);
	return p != NULL;
}

void sql_query_keep_generic(struct sql_query *q)
{
	if (q->generic_state != SQL_GENERIC_DUE)
		return;
	q->generic_state = SQL_GENERIC_REFUSED;
	if (q->cx->dependencies->unknown || q->warned || q->refused)
		return;
	if (q->bind.is_generic) {
		/* The cached plan lacks the task that this run had, so the next run replaces it. */
		if (is_one_task(q) && !awaits_views(q, q->generic->generic)) {
			q->generic->generic->outdated = true;
			q->generic_state = SQL_GENERIC_UNSEEN;
		}
		return;
	}
	if ((!q->generic && !recurs(q)) || !q->bind.marker.parameters) {
		q->generic_state = SQL_GENERIC_UNSEEN;
		return;
	}
	if (was_cached_meanwhile(q))
		return;
	_cleanup_(sql_dependencies_clear) struct sql_dependencies dependencies = { 0 };
	sql_marker_dependencies(&q->bind.marker, q->cx->dependencies, &dependencies);
	struct sql_plan *p = sql_query_entry(q, &dependencies);
	p->generic = q->bind.has_parameters ? generic_of(q) : NULL;
	if (p->generic && p->generic->parts)
		q->generic_state = SQL_GENERIC_CACHED;
	sql_plans_put(q->cx->server->plans, buf_cstr(&q->parameters.key), p);
}
