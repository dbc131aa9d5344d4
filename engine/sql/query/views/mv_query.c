/* What queries need of materialized views: their definitions, and the steps of a refresh. */
#include "engine/common/rpc.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/ast/ast.h"
#include "engine/planner/normalize/normalize.h"
#include "engine/planner/query/rename.h"
#include "engine/planner/query/rules.h"
#include "engine/sql/query/external/identity.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/query/views/mv_priv.h"
#include "engine/sql/session/binding.h"
#include "lib/data/json.h"

enum { TIMEOUT_MS = 3600 * 1000 };

bool sql_is_materialized(const struct meta_table *t)
{
	return json_object_get(t->properties, META_MATERIALIZED) != NULL;
}

bool sql_is_synchronous(const struct meta_table *t)
{
	return strcmp(ast_str(t->properties, SQL_MV_REFRESH), "SYNC") == 0;
}

int64_t sql_mv_number(const json_t *properties, const char *name)
{
	int64_t n = 0;
	return str_to_i64(str_of(ast_str(properties, name)), &n) < 0 ? 0 : n;
}

struct meta_view *sql_synchronous_view(const struct meta_table *t)
{
	struct meta_view *v = xcalloc(1, sizeof(*v));
	v->query = xstrdup(ast_str(t->properties, META_MATERIALIZED));
	v->db = xstrdup(ast_str(t->properties, SQL_MV_DB));
	v->mode = sql_mv_number(t->properties, SQL_MV_MODE);
	return v;
}

void sql_mv_group(struct meta *m, const json_t *properties, struct meta_group *ret)
{
	if (!meta_group(m, ast_str(properties, "resource_group"), ret))
		(void)meta_group(m, META_MV_GROUP, ret);
}

struct sql_query_context sql_mv_context(struct sql_server *server, const json_t *properties)
{
	struct sql_query_context cx = {
		.server = server,
		.db = ast_str(properties, SQL_MV_DB),
		.modes = sql_mode_stored((unsigned)sql_mv_number(properties, SQL_MV_MODE)),
		.group = META_MV_GROUP,
		.cache = { server->cache, .least_rows = SQL_CACHE_LEAST_ROWS,
		           .entry_rows = SQL_CACHE_ENTRY_ROWS,
		           .entry_bytes = SQL_CACHE_ENTRY_BYTES },
		.user = "root",
		.policies = SQL_POLICIES_BYPASS,
		.query_id = "",
		.began_us = clock_mono_us(),
		.query_timeout_ms = TIMEOUT_MS,
		.pending_timeout_ms = TIMEOUT_MS
	};
	(void)snprintf(cx.zone, sizeof(cx.zone), "%s", ast_str(properties, SQL_MV_ZONE));
	return cx;
}

/* The definition's files and digest are final, so only the statement changes. */
static void normalize_definition(struct plan_query *def, bool unmerged)
{
	normalize_query(def, (struct normalize_options){ .disabled_rules =
	                                                         unmerged ? PLAN_RULE_MERGE : 0U });
	plan_renumber_scans(def);
	plan_query_collect(def);
}

/* The view has the policies of the tables that it records, and an external view or link can lead to others at any time.
 * A stale binding makes the refresh record them and repeat the step. */
static int check_recorded_tables(const struct sql_query *q, const struct rewrite_view *v)
{
	const struct meta_table view = { .properties = v->properties };
	for (size_t i = 0; i < v->def->n_tables; i++) {
		const struct plan_table *t = v->def->tables[i];
		bool recorded = !meta_is_external(t->db) || meta_view_reads(&view, t->db, t->name);
		DATA_EACH(alias, json_object_get(t->lake, SQL_LAKE_ALIASES))
			recorded &= meta_view_reads(&view, data_text(alias, "db"),
			                            data_text(alias, "name"));
		if (recorded)
			continue;
		(void)err_set(
			q->err, SQL_ERR(1213),
			"An external view or resource link changed during the refresh; retry");
		q->cx->binding->stale = true;
		q->cx->binding->why = *q->err;
		return q->err->code;
	}
	return 0;
}

int sql_mv_step_plan(struct sql_query *q)
{
	struct sql_mv_step *s = q->step;
	struct rewrite_view *v = &s->v;
	__attribute__((cleanup(rewrite_match_clear))) struct rewrite_match m = { 0 };
	rewrite_view_clear(v);
	s->ts = clock_real_ms();
	const unsigned overflow = sql_query_overflow(q);
	int rc = q->unmerged ? sql_mv_open_unmerged(s->r->server, s->r->view, overflow, v, q->err)
	                     : sql_mv_open_for(q->cx, s->r->view, overflow, v, q->err);
	if (rc < 0 || (rc = check_recorded_tables(q, v)) < 0)
		return rc;
	s->version = v->stored->version;
	struct rewrite_unit *first =
		v->units.v; /* it takes the rows of one that is gone meanwhile */
	for (size_t i = 0; i < v->units.n; i++)
		if (strcmp(v->units.v[i].key, s->key) == 0)
			first = &v->units.v[i];
	rewrite_batch_choose(v, first, s->pending, s->most, q->output);
	bool merge = false;
	s->last = true;
	for (const struct rewrite_unit *u = v->units.v; u != vec_end(&v->units); u++) {
		s->last &= u->written || u->state == REWRITE_FRESH;
		merge |= u->written && u->state != REWRITE_STALE;
	}
	merge = merge && v->fact && !s->r->force && !q->single_node &&
	        !rewrite_match(q->attempt.bound, v, true, &m);
	for (size_t i = 0; !merge && i < v->units.n; i++)
		if (v->units.v[i].written)
			v->units.v[i].state = REWRITE_STALE;
	rewrite_narrow(v);
	q->attempt.views.used = merge;
	if (merge) {
		rewrite_apply(q->attempt.bound, v, &m);
	} else {
		plan_query_free(q->attempt.bound);
		q->attempt.bound = TAKE_PTR(v->def);
		if (!v->fact && sql_mv_is_nested(q->attempt.bound))
			normalize_definition(q->attempt.bound, q->unmerged);
	}
	return 0;
}

int sql_mv_step_commit(struct sql_query *q, int64_t table, struct meta_txn_part part)
{
	struct sql_mv_step *s = q->step;
	if (table != s->r->view)
		return err_cause(q->err, RPC_CAUSE_UNKNOWN,
		                 err_set(q->err, SQL_ERR(1064),
		                         "The materialized view was renamed during the refresh; "
		                         "refresh it again"));
	if (!rewrite_batch_assign(&s->v, part.pieces)) {
		s->most = 1;
		return err_set(q->err, SQL_ERR(1213),
		               "The partitions of the view must be refreshed one by one");
	}
	int64_t version;
	_cleanup_json_ json_t *replaced = json_object();
	for (size_t i = 0; i < s->v.units.n; i++)
		if (s->v.units.v[i].written)
			json_object_update(replaced, s->v.units.v[i].rows);
	_cleanup_json_ json_t *gone = data_keys(replaced), *set = rewrite_refresh_state(&s->v);
	json_object_set(set, SQL_MV_PLACES, json_object_get(s->v.properties, SQL_MV_PLACES));
	if (s->last)
		json_object_set_new(set, SQL_MV_ALL_FRESH, json_sprintf("%lld", (long long)s->ts));
	part.gone = gone;
	part.properties = set;
	part.read = s->version;
	int rc = meta_txn_commit_part(s->r->server->meta, &part, &version, q->err);
	for (size_t i = 0; rc == 0 && i < s->v.units.n; i++)
		if (s->v.units.v[i].written)
			json_object_del(s->pending, s->v.units.v[i].key);
	return rc;
}
