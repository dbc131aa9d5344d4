/* A refresh: one INSERT for each unit that is not fresh, which commits its bookmark too. */
#include "engine/dialect/mode.h"
#include "engine/lake/lake.h"
#include "engine/plan/ast.h"
#include "engine/sql/mv_priv.h"
#include "engine/sql/task_runs.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { TRIES = 20 };

struct sql_mv_step {
	const struct sql_refresh *r;
	uint64_t run;
	const char *key;
	/* As it was planned last: */
	struct rewrite_view v;
	struct rewrite_unit *unit;
	int64_t version, ts;
	bool last;
};

int sql_mv_step_plan(struct sql_query *q)
{
	struct sql_mv_step *s = q->step;
	struct rewrite_view *v = &s->v;
	__attribute__((cleanup(rewrite_match_clear))) struct rewrite_match m = { 0 };
	rewrite_view_clear(v);
	s->ts = clock_real_ms();
	int rc = sql_mv_open(s->r->server, s->r->view, q->cx->modes & SQL_MODE_WRAPS, v, q->err);
	if (rc < 0)
		return rc;
	s->version = v->stored->version;
	s->unit = v->units.v; /* it takes the rows of one that is gone meanwhile */
	for (size_t i = 0; i < v->units.n; i++)
		if (strcmp(v->units.v[i].key, s->key) == 0)
			s->unit = &v->units.v[i];
	s->last = v->due == (s->unit->state != REWRITE_FRESH);
	bool merge = s->unit->state != REWRITE_STALE && v->fact && !s->r->force && !q->whole &&
	             !rewrite_match(q->bound, v, true, &m);
	if (!merge)
		s->unit->state = REWRITE_STALE;
	rewrite_narrow(v, s->unit);
	q->views.used = merge;
	if (merge) {
		rewrite_apply(q->bound, v, &m);
	} else {
		plan_query_free(q->bound);
		q->bound = TAKE_PTR(v->def);
	}
	return 0;
}

int sql_mv_step_commit(struct sql_query *q, int64_t table, struct meta_txn_part part)
{
	struct sql_mv_step *s = q->step;
	if (table != s->r->view)
		return err_set(q->err, SQL_ERR(1064),
		               "The materialized view got another name meanwhile");
	json_t *rows = json_array();
	int64_t version;
	DATA_EACH(piece, part.pieces)
		json_array_append(rows, data_get(piece, data_get(piece, "key") ? "key" : "id"));
	_cleanup_json_ json_t *gone = data_keys(s->unit->rows),
			      *set = rewrite_bookmark(&s->v, s->unit, rows);
	json_object_set(set, SQL_MV_PLACES, json_object_get(s->v.properties, SQL_MV_PLACES));
	if (s->last)
		json_object_set_new(set, SQL_MV_WHOLE, json_sprintf("%lld", (long long)s->ts));
	part.gone = gone;
	part.properties = set;
	part.read = s->version;
	return meta_txn_commit_part(s->r->server->meta, &part, &version, q->err);
}

static bool is_cancelled(void *arg)
{
	const struct sql_mv_step *s = arg;
	return s->r->cancelled(s->r->arg) ||
	       sql_task_run_cancelled(s->r->server->task_runs, s->run);
}

static int run_step(struct sql_mv_step *s, const struct rewrite_view *v, struct sql_progress *p,
                    struct err *err)
{
	struct sql_query_context cx = sql_mv_context(s->r->server, v->properties);
	const struct sql_insert insert = { .db = v->stored->db,
		                           .table = v->stored->name,
		                           .query = str_of(
						   ast_str(v->properties, META_MATERIALIZED)),
		                           .step = s,
		                           .cancelled = is_cancelled,
		                           .cancelled_arg = s };
	uint64_t rows = 0;
	int rc = SQL_ERR(1213); /* another refresh was faster */
	cx.query_id = p->query_id;
	cx.cached = !s->r->force;
	for (int i = 0; i < TRIES && rc == SQL_ERR(1213); i++) {
		fd_random_hex(p->query_id, SQL_QUERY_ID / 2);
		sql_task_run_tell(cx.server->task_runs, s->run, p);
		rc = is_cancelled(s) ? err_set(err, SQL_ERR(1317), "The refresh was cancelled")
		                     : sql_query_insert(&cx, &insert, &rows, err);
	}
	rewrite_view_clear(&s->v);
	p->done += rc == 0;
	p->rows += rows;
	sql_task_run_tell(cx.server->task_runs, s->run, p);
	return rc;
}

/* What is remembered of external tables is not believed. */
static int open_view(const struct sql_refresh *r, struct rewrite_view *v, struct err *err)
{
	int rc = sql_mv_open(r->server, r->view, 0, v, err);
	if (rc < 0 || !*ast_str(v->properties, SQL_MV_PLACES))
		return rc;
	for (size_t i = 0; i < v->def->n_tables; i++)
		lake_forget(r->server->lake, v->def->tables[i]->id);
	rewrite_view_clear(v);
	return sql_mv_open(r->server, r->view, 0, v, err);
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
	if (rc < 0 || v.due || !r->quiet) {
		struct sql_mv_step s = { r, .run = sql_task_run_begin(runs, r->view) };
		struct sql_progress p = { .total = r->force ? v.units.n : v.due };
		for (size_t i = 0; rc == 0 && i < v.units.n; i++) {
			s.key = v.units.v[i].key;
			if (r->force || v.units.v[i].state != REWRITE_FRESH)
				rc = run_step(&s, &v, &p, err);
		}
		sql_task_run_end(runs, s.run, rc < 0 ? err : NULL);
		log_info("view=%lld steps=%zu rows=%llu refreshed%s%s", (long long)r->view, p.done,
		         (unsigned long long)p.rows, rc < 0 ? " not: " : "",
		         rc < 0 ? err->msg : "");
	}
	sql_task_runs_release(runs, r->view);
	return rc;
}
