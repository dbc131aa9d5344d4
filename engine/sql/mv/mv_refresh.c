/* A refresh: one INSERT for each batch of units that are not fresh, which commits their refresh state too. */
#include "engine/parser/dialect/mode.h"
#include "engine/parser/ast/ast.h"
#include "engine/sql/query/views/mv_definer.h"
#include "engine/sql/query/views/mv_priv.h"
#include "engine/sql/jobs/task_runs.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/mv/range.h"
#include "engine/sql/mv/timing.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/session/binding.h"
#include "engine/common/background/background.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

/* Planning a step takes time for every unit of the view, so a view with more than FEW_UNITS is refreshed in about STEPS steps. */
enum { FEW_UNITS = 128, STEPS = 32 };

static bool is_cancelled(void *arg)
{
	const struct sql_mv_step *s = arg;
	return s->r->cancelled(s->r->arg) ||
	       sql_task_run_cancelled(s->r->server->task_runs, s->run);
}

static bool is_background(const struct sql_mv_step *s)
{
	return s->r->quiet && !sql_task_runs_awaited(s->r->server->task_runs, s->r->view);
}

/* A limit on memory, rows, files or time may admit fewer units. */
static enum rpc_cause cause_of(struct sql_mv_step *s, int rc, const struct err *err)
{
	size_t units = json_object_size(s->v.batch);
	const enum rpc_cause cause = sql_retry_cause(rc, NULL, err);
	if (cause == RPC_CAUSE_NONE || cause == RPC_CAUSE_CONFLICT || rpc_is_raised(cause))
		return cause;
	if (units < 2 || rc > SQL_ERR(0)) /* only an SQL error proves that nothing was committed */
		return RPC_CAUSE_NONE;
	s->most = units / 2;
	rewrite_view_clear(&s->v);
	return RPC_CAUSE_LIMIT;
}

static int run_step(struct sql_mv_step *s, const struct rewrite_view *v, struct sql_progress *p,
                    struct sql_binding *binding, struct err *err)
{
	struct sql_query_context cx = sql_mv_context(s->r->server, v->properties);
	const struct sql_insert insert = { .db = v->stored->db,
		                           .table = v->stored->name,
		                           .query = str_of(
						   ast_str(v->properties, META_MATERIALIZED)),
		                           .step = s,
		                           .cancelled = is_cancelled,
		                           .cancelled_arg = s };
	_cleanup_(sql_session_freep) struct sql_session *definer = NULL;
	if (sql_mv_as_definer(&cx, v->properties, &definer, err) < 0)
		return err->code;
	uint64_t rows = 0;
	struct sql_retry retry = { .scope = SQL_RETRY_REFRESH, .history = &binding->history };
	int rc;
	cx.query_id = p->query_id;
	cx.binding = binding;
	cx.cached = !s->r->force;
	binding->history = (struct sql_retry_history){ 0 };
	do {
		fd_random_hex(p->query_id, SQL_QUERY_ID / 2);
		sql_task_run_report(cx.server->task_runs, s->run, p);
		rc = is_cancelled(s) ? err_set(err, SQL_ERR(1317), "The refresh was cancelled")
		                     : sql_query_insert(&cx, &insert, &rows, err);
		if (!binding->stale)
			continue;
		sql_binding_clear(binding);
		/* The view's columns may no longer fit its query. */
		if (sql_mv_follow(cx.server, s->r->view, err) < 0)
			rc = err->code;
	} while (sql_retry_again(&retry, cause_of(s, rc, err)));
	sql_audit_work(cx.server,
	               &(struct sql_audit_work){ cx.user, "refresh", insert.db, p->query_id, rows,
	                                         rc, definer },
	               "REFRESH MATERIALIZED VIEW `%s`.`%s` AS %s", insert.db, insert.table,
	               insert.query.p);
	rewrite_view_clear(&s->v);
	if (rc == 0)
		json_object_del(s->pending, s->key); /* also if that unit is gone */
	p->done = p->total - json_object_size(s->pending);
	p->rows += rows;
	sql_task_run_report(cx.server->task_runs, s->run, p);
	return rc;
}

/* A valid refresh state proves that the query and its tables' schemas are those of the last refresh. */
static bool is_defined_as_before(const struct rewrite_view *v)
{
	bool valid = false;
	for (size_t i = 0; i < v->units.n; i++)
		valid |= v->units.v[i].state != REWRITE_STALE;
	return valid && !v->why && !*ast_str(v->properties, SQL_MV_MISMATCH);
}

/* No DDL announces that a view or resource link of an external catalog has changed. */
static bool has_other_views(const struct rewrite_view *v)
{
	_cleanup_json_ json_t *inlined = sql_mv_inlined(v->inlined);
	return !str_eqs(data_str(inlined), ast_str(v->properties, SQL_MV_INLINED));
}

/* The refresher follows changed definitions itself; a statement cannot wait for that. */
static int open_view(const struct sql_refresh *r, struct rewrite_view *v, struct err *err)
{
	struct err why = ERR_INIT;
	int rc = sql_mv_open(r->server, r->view, 0, true, v, err);
	/* It must have the policies of other tables before it stores their rows. */
	if (rc == 0 && has_other_views(v))
		return sql_mv_follow(r->server, r->view, err);
	if (r->quiet || (rc == 0 && is_defined_as_before(v)) ||
	    sql_mv_follow(r->server, r->view, &why) != SQL_ERR(1356))
		return rc;
	return err_set(err, why.code, "%s", why.msg);
}

/* Adds the keys of the units to refresh to pending. */
static int choose(const struct sql_refresh *r, const struct rewrite_view *v, json_t *pending,
                  struct err *err)
{
	autofree bool *chosen = xcalloc(v->units.n + 1, sizeof(*chosen));
	int rc = r->range ? sql_mv_choose_units(v, r->range, chosen, err)
	                  : sql_mv_choose_current(v, r->quiet, chosen, err);
	if (rc < 0)
		return rc;
	if (r->range && rc == SQL_MV_FULL_REFRESH)
		sql_warn(r->session, 1618,
		         "The whole view is refreshed, because its partitions do not follow those "
		         "of "
		         "a base table");
	for (size_t i = 0; i < v->units.n; i++)
		if ((chosen[i] || rc == SQL_MV_FULL_REFRESH) &&
		    (r->force || v->units.v[i].state != REWRITE_FRESH))
			json_object_set_new(pending, v->units.v[i].key, json_true());
	return 0;
}

/* A statement's failure goes to its client, and is not retried. */
static void report(const struct sql_refresh *r, const struct rewrite_view *v,
                   const struct err *failure)
{
	if (!failure || (r->quiet && !background_is_transient(failure)))
		sql_mv_record_stop(r->server->meta, r->view, failure != NULL);
	sql_mv_record_outcome(r->server->meta, r->view, failure);
	if (v->stored && (r->quiet || !failure))
		background_report(BACKGROUND_REFRESH, failure, "%s.%s", v->stored->db,
		                  v->stored->name);
}

int sql_mv_refresh(const struct sql_refresh *r, struct err *err)
{
	__attribute__((cleanup(rewrite_view_clear))) struct rewrite_view v = { 0 };
	struct sql_task_runs *runs = r->server->task_runs;
	while (!sql_task_runs_claim(runs, r->view)) {
		if (r->quiet || r->cancelled(r->arg))
			return err_set(err, -EBUSY, "Another refresh is running");
		clock_sleep_ms(10);
	}
	int rc = open_view(r, &v, err);
	_cleanup_json_ json_t *pending = json_object();
	if (rc == 0 && choose(r, &v, pending, err) < 0) {
		sql_task_runs_release(runs, r->view);
		return err->code;
	}
	struct sql_progress p = { .total = json_object_size(pending) };
	if (rc < 0 || p.total || !r->quiet) {
		_cleanup_(sql_binding_clear) struct sql_binding binding = { 0 };
		struct sql_mv_step s = { r, .run = sql_task_run_begin(runs, r->view),
			                 .pending = pending, .is_background = is_background,
			                 .most = v.units.n > FEW_UNITS ? v.units.n / STEPS : 1 };
		for (size_t i = 0; rc == 0 && i < v.units.n; i++) {
			s.key = v.units.v[i].key;
			if (json_object_get(pending, s.key))
				rc = run_step(&s, &v, &p, &binding, err);
		}
		sql_task_run_end(runs, s.run, rc < 0 ? err : NULL);
		log_info("view=%lld steps=%zu rows=%llu refreshed%s%s", (long long)r->view, p.done,
		         (unsigned long long)p.rows, rc < 0 ? " not: " : "",
		         rc < 0 ? err->msg : "");
	}
	if (rc != SQL_ERR(1317))
		report(r, &v, rc < 0 ? err : NULL);
	sql_task_runs_release(runs, r->view);
	return rc;
}
