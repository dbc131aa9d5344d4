/* Using and making generic plans (plancache/generic.h). */
#include "engine/sql/query/lake.h"
#include "engine/sql/query/partitions.h"
#include "engine/sql/query/query_priv.h"
#include "lib/data/json.h"

bool sql_query_known(struct sql_server *server, const char *scope, unsigned modes, struct str sql,
                     struct sql_known *ret)
{
	/* Keys are made of canonical texts, so a text that has one needs no normalizing. */
	if (!server->plans || !sql_parameters_of(scope, modes, sql, &ret->parameters))
		return false;
	struct sql_plan *p = ret->plan =
		sql_plans_get(server->plans, buf_cstr(&ret->parameters.key));
	if (p && p->generic && p->shaped == meta_last_shaped(server->meta) &&
	    sql_generic_serves(p->generic, &ret->parameters))
		return true;
	sql_known_clear(ret);
	return false;
}

void sql_known_clear(struct sql_known *k)
{
	sql_parameters_clear(&k->parameters);
	sql_plan_drop(TAKE_PTR(k->plan));
}

void sql_query_look(struct sql_query *q)
{
	const struct sql_query_context *cx = q->cx;
	struct sql_plans *plans = cx->server->plans;
	if (!plans || cx->plan_seed || cx->txn ||
	    !sql_parameters_of(sql_query_scope(cx), cx->modes, buf_str(&q->text), &q->parameters))
		return;
	const char *key = buf_cstr(&q->parameters.key);
	_cleanup_(sql_plan_dropp) struct sql_plan *p = sql_plans_get(plans, key);
	if (!p) {
		sql_plans_put(plans, key, &(struct sql_plan){ 0 });
	} else if (p->shaped != meta_last_shaped(cx->server->meta) || !(p->generic || p->refused)) {
		q->generic_state = SQL_GENERIC_DUE;
	} else if (p->generic && sql_generic_serves(p->generic, &q->parameters)) {
		q->generic_state = SQL_GENERIC_CACHED;
		q->generic = TAKE_PTR(p);
	} else {
		q->generic_state = SQL_GENERIC_REFUSED;
	}
}

/* A much larger scan may deserve hints, or the query cache. */
static bool is_outgrown(const struct sql_query *q, const struct sql_generic *g, int64_t rows)
{
	enum { GROWTH = 4, FEW_ROWS = 100000 };
	const int64_t cached = q->cx->cached && !g->lookup ? q->cx->cache.scan_rows : 0;
	return rows / GROWTH > g->scan_rows + FEW_ROWS || (g->scan_rows < cached && rows >= cached);
}

bool sql_query_from_generic(struct sql_query *q)
{
	const struct sql_server *server = q->cx->server;
	if (q->generic_state != SQL_GENERIC_CACHED)
		return false;
	const struct sql_generic *g = q->generic->generic;
	if (!g->parts) {
		q->generic_state = SQL_GENERIC_DUE; /* this run may turn out to be one task */
		return false;
	}
	if (q->reader.meta)
		meta_reader_begin(q->reader.meta, &q->reader);
	sql_query_look_at_nodes(q);
	const struct plan_input in = { .nodes = q->nodes,
		                       .n_nodes = q->n_nodes,
		                       .spread = str_hash(str_of(q->cx->query_id), 0),
		                       .optimise = sql_query_optimise,
		                       .everywhere_rows = server->everywhere_rows };
	_cleanup_(coord_dag_freep) struct coord_dag *d =
		plan_generic_dag(g->plan, server->meta, &in, q->parameters.texts);
	if (!d || q->generic->shaped != meta_last_shaped(server->meta) ||
	    is_outgrown(q, g, d->cost.scan_rows)) {
		q->generic_state = SQL_GENERIC_DUE;
		return false;
	}
	sql_generic_print(g, &q->parameters, &d->stages[0]);
	coord_dag_free(q->dag);
	q->dag = TAKE_PTR(d);
	sql_plan_drop(q->planned);
	q->planned = sql_plan_use(q->generic);
	q->shaped = q->generic->shaped;
	sql_generic_used++;
	return true;
}

bool sql_query_bind_generic(struct sql_query *q, const struct bind_catalog *catalog)
{
	if (!q->generic)
		return false;
	_cleanup_(plan_query_freep) struct plan_query *bound =
		plan_generic_query(q->generic->generic->plan, catalog, q->parameters.texts);
	if (!bound || q->generic->shaped != meta_last_shaped(q->cx->server->meta))
		return false;
	q->bound = TAKE_PTR(bound);
	q->is_volatile |= !q->generic->repeatable;
	sql_generic_used++;
	return true;
}

/* Whether the planner has chosen what plan_generic_dag() does. */
static bool is_one_task(const struct sql_query *q)
{
	const struct coord_dag *d = q->dag;
	for (size_t i = 0; i < q->bound->n_tables; i++)
		if (q->bound->tables[i]->storage != META_LOCAL)
			return false;
	DATA_EACH(input,
	          d->n_stages == 1 && d->stages[0].n_tasks ? d->stages[0].tasks[0].inputs : NULL)
		if (json_object_get(input, "select"))
			return false;
	return d->n_stages == 1 && d->stages[0].n_tasks == 1 && d->stages[0].ast &&
	       !data_get(d->stages[0].tasks[0].inputs, "0.hints.preagg") &&
	       d->stages[0].place == META_BE && !d->cached.pieces && !q->views.used && !q->width;
}

/* Binds the query with its parameters marked. */
static struct sql_generic *make(const struct sql_query *q, bool one_task)
{
	int counts[SQL_PARAMETERS_MAX] = { 0 };
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *tree = json_deep_copy(q->ast);
	struct sql_query marked = { .cx = q->cx, .text = q->text, .ast = tree, .err = &err };
	sql_parameters_mark(&q->parameters, tree, counts);
	int rc = sql_query_bind(&marked);
	sql_lake_clear(&marked);
	if (rc < 0 || marked.momentary) {
		plan_query_free(marked.bound);
		return NULL;
	}
	json_t *pruning = one_task ? json_array() : NULL;
	for (size_t i = 0; one_task && i < marked.bound->n_scans; i++) {
		json_t *condition = sql_pruning_condition(&marked, &marked.bound->scans[i], NULL);
		json_array_append_new(pruning, condition ? condition : json_null());
	}
	return sql_generic_new(marked.bound, pruning, &q->parameters, counts);
}

static bool reads_external(const struct sql_query *q)
{
	for (size_t i = 0; i < q->bound->n_tables; i++)
		if (q->bound->tables[i]->lake)
			return true;
	return q->externals.n > 0;
}

/* A materialized view may serve other values, or these after its next refresh. */
static bool awaits_views(const struct sql_query *q, const struct sql_generic *g)
{
	return q->views.versions.n && !g->lookup;
}

void sql_query_keep_generic(struct sql_query *q)
{
	if (q->generic_state != SQL_GENERIC_DUE)
		return;
	q->generic_state = SQL_GENERIC_REFUSED;
	if (q->momentary || q->warned || q->refused || reads_external(q))
		return;
	const bool one_task = is_one_task(q);
	if (q->generic && q->generic->shaped == q->shaped &&
	    (!one_task || awaits_views(q, q->generic->generic)))
		return;
	if (!q->ast && sql_query_parse(q) < 0)
		return;
	struct sql_plan p = sql_query_entry(q);
	p.generic = make(q, one_task);
	p.refused = !p.generic;
	if (p.generic) {
		if (awaits_views(q, p.generic))
			json_decref(TAKE_PTR(p.generic->parts));
		p.generic->scan_rows = q->dag->cost.scan_rows;
		p.generic->digest = q->statement;
		q->generic_state = p.generic->parts ? SQL_GENERIC_CACHED : SQL_GENERIC_REFUSED;
	}
	sql_plans_put(q->cx->server->plans, buf_cstr(&q->parameters.key), &p);
}
