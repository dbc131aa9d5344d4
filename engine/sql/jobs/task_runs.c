#include "engine/sql/jobs/task_runs.h"

#include <pthread.h>

#include "engine/parser/dialect/redact.h"
#include "engine/scheduler/profile/profile.h"
#include "engine/sql/session/infoschema.h"
#include "engine/sql/query/views/mv_definer.h"
#include "engine/sql/query/views/mv_priv.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/jobs/tasks.h"
#include "lib/data/json.h"

struct task_run {
	struct sql_progress progress;
	int64_t view, began_ts, ended_ts;
	bool cancelled;
	char *error;
};

struct claim {
	int64_t view;
	bool awaited;
};

struct sql_task_runs {
	pthread_mutex_t lock;
	uint64_t begun;
	VEC(struct claim) claimed;
	struct task_run ring[SQL_TASK_RUNS];
};

struct sql_task_runs *sql_task_runs_new(void)
{
	struct sql_task_runs *t = xcalloc(1, sizeof(*t));
	pthread_mutex_init(&t->lock, NULL);
	return t;
}

void sql_task_runs_free(struct sql_task_runs *t)
{
	for (size_t i = 0; t && i < SQL_TASK_RUNS; i++)
		free(t->ring[i].error);
	if (t)
		vec_free(&t->claimed);
	free(t);
}

static struct claim *claim_of(struct sql_task_runs *t, int64_t view)
{
	for (size_t i = 0; i < t->claimed.n; i++)
		if (t->claimed.v[i].view == view)
			return &t->claimed.v[i];
	return NULL;
}

bool sql_task_runs_claim(struct sql_task_runs *t, int64_t view)
{
	pthread_mutex_lock(&t->lock);
	struct claim *other = claim_of(t, view);
	if (other)
		other->awaited = true;
	else
		vec_push(&t->claimed, (struct claim){ .view = view });
	pthread_mutex_unlock(&t->lock);
	return !other;
}

bool sql_task_runs_awaited(struct sql_task_runs *t, int64_t view)
{
	pthread_mutex_lock(&t->lock);
	const struct claim *claim = claim_of(t, view);
	const bool awaited = claim && claim->awaited;
	pthread_mutex_unlock(&t->lock);
	return awaited;
}

void sql_task_runs_release(struct sql_task_runs *t, int64_t view)
{
	pthread_mutex_lock(&t->lock);
	struct claim *claim = claim_of(t, view);
	if (claim)
		*claim = t->claimed.v[--t->claimed.n];
	pthread_mutex_unlock(&t->lock);
}

void sql_task_runs_cancel(struct sql_task_runs *t, int64_t view)
{
	pthread_mutex_lock(&t->lock);
	for (size_t i = 0; i < SQL_TASK_RUNS; i++)
		t->ring[i].cancelled |= t->ring[i].view == view;
	pthread_mutex_unlock(&t->lock);
}

bool sql_task_runs_last(struct sql_task_runs *t, int64_t view, int64_t *ret_began_ts,
                        int64_t *ret_ended_ts)
{
	bool found = false;
	if (!t)
		return false;
	pthread_mutex_lock(&t->lock);
	for (uint64_t age = 1; !found && age <= t->begun && age <= SQL_TASK_RUNS; age++) {
		const struct task_run *r = &t->ring[(t->begun - age) % SQL_TASK_RUNS];
		found = r->view == view;
		*ret_began_ts = r->began_ts;
		*ret_ended_ts = r->ended_ts;
	}
	pthread_mutex_unlock(&t->lock);
	return found;
}

uint64_t sql_task_run_begin(struct sql_task_runs *t, int64_t view)
{
	pthread_mutex_lock(&t->lock);
	uint64_t run = t->begun++;
	struct task_run *r = &t->ring[run % SQL_TASK_RUNS];
	free(r->error);
	*r = (struct task_run){ .view = view, .began_ts = clock_real_ms() };
	pthread_mutex_unlock(&t->lock);
	return run;
}

/* Takes the lock. NULL: newer ones have its place. */
static struct task_run *lock_run(struct sql_task_runs *t, uint64_t run)
{
	pthread_mutex_lock(&t->lock);
	return t->begun - run <= SQL_TASK_RUNS ? &t->ring[run % SQL_TASK_RUNS] : NULL;
}

void sql_task_run_report(struct sql_task_runs *t, uint64_t run, const struct sql_progress *p)
{
	struct task_run *r = lock_run(t, run);
	if (r)
		r->progress = *p;
	pthread_mutex_unlock(&t->lock);
}

bool sql_task_run_cancelled(struct sql_task_runs *t, uint64_t run)
{
	const struct task_run *r = lock_run(t, run);
	bool cancelled = r && r->cancelled;
	pthread_mutex_unlock(&t->lock);
	return cancelled;
}

void sql_task_run_end(struct sql_task_runs *t, uint64_t run, const struct err *failure)
{
	struct task_run *r = lock_run(t, run);
	if (r) {
		r->ended_ts = clock_real_ms();
		r->error = failure ? xstrdup(failure->msg) : NULL;
	}
	pthread_mutex_unlock(&t->lock);
}

/* Of a query that runs, from 0 to 1. */
static double part_done(const struct sql_server *server, const char *query_id)
{
	size_t most = profile_count(server->profiles);
	autofree struct profile_row *live = xreallocarray(NULL, most + 1, sizeof(*live));
	for (size_t i = profile_list(server->profiles, PROFILE_LIVE, live, most); i-- > 0;)
		if (live[i].tasks && strcmp(live[i].query_id, query_id) == 0)
			return (double)live[i].done / (double)live[i].tasks;
	return 0;
}

static void add_time(struct sql_rows *rows, const json_t *ts)
{
	if (json_integer_value(ts))
		sql_rows_add_time(rows, json_integer_value(ts));
	else
		sql_rows_add(rows, NULL);
}

/* is: as tasks.h's TASK; a refresh has view and total besides. */
static void add_run(struct sql_session *s, const char *name, const json_t *is,
                    struct sql_rows *rows)
{
	_cleanup_buf_ struct buf definition = BUF_INIT(SQL_TEXT_MAX);
	json_int_t done = data_get_int(is, "done", 0),
		   total = data_get_int(is, "total",
	                                (int64_t)json_array_size(data_get(is, "steps")));
	bool runs = data_is(is, "state", "RUNNING");
	double part = total ? ((double)done +
	                       (runs ? part_done(s->server, data_text(is, "query_id")) : 0)) /
	                              (double)total
	                    : data_is(is, "state", "SUCCESS");
	double seconds = (double)(clock_real_ms() - data_get_int(is, "created", 0)) / 1000;
	_cleanup_json_ json_t *extra = json_pack(
		"{s:O*, s:I, s:I, s:I, s:o*}", "view", data_get(is, "view"), "done", done, "total",
		total, "rows", (json_int_t)data_get_int(is, "rows", 0), "seconds_left",
		runs && part > 0 ? json_integer((json_int_t)(seconds / part - seconds)) : NULL);
	autofree char *text = data_json_text(extra);
	DATA_EACH(step, data_get(is, "steps")) {
		(void)buf_adds(&definition, step_at ? " THEN " : "");
		(void)sql_redact(data_str(step), &definition);
	}
	sql_rows_add(rows, data_get_str(is, "query_id"));
	sql_rows_add(rows, name);
	add_time(rows, data_get(is, "created"));
	add_time(rows, data_get(is, "ended"));
	sql_rows_add(rows, data_text(is, "state"));
	sql_rows_addf(rows, "%.*s", STR_ARG(meta_catalog_name(data_text(is, "db"))));
	sql_rows_add(rows, meta_db_name(data_text(is, "db")));
	sql_rows_add(rows, buf_cstr(&definition));
	add_time(rows, data_get(is, "expires"));
	sql_rows_addf(rows, "%lld", (long long)data_get_int(is, "code", 0));
	sql_rows_add(rows, data_get_str(is, "error"));
	sql_rows_addf(rows, "%d%%", (int)(100 * part));
	sql_rows_add(rows, text);
	sql_rows_add(rows, "{}");
}

json_t *sql_task_history_add(const json_t *is)
{
	static const char *const fields[] = { "state", "created", "ended", "done",
		                              "rows",  "code",    "error", "query_id" };
	if (!data_get_int(is, "ended", 0))
		return NULL;
	const char *state = data_text(is, "state");
	json_int_t count =
		data_get_int(json_object_get(data_get(is, "history"), state), "count", 0);
	autofree char *place = xasprintf("%lld", count % SQL_TASK_HISTORY);
	json_t *run = json_object();
	for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
		json_t *value = json_object_get(is, fields[i]);
		json_object_set(run, fields[i], value ? value : json_null());
	}
	return json_pack("{s:{s:I, s:{s:o}}}", state, "count", count + 1, "runs", place, run);
}

/* Removes the newest run from the history, or returns NULL. */
static json_t *take_newest(json_t *history)
{
	json_t *newest = NULL, *among = NULL;
	const char *place = NULL;
	for (void *state = json_object_iter(history); state;
	     state = json_object_iter_next(history, state)) {
		json_t *runs = json_object_get(json_object_iter_value(state), "runs");
		for (void *at = json_object_iter(runs); at; at = json_object_iter_next(runs, at)) {
			if (data_get_int(json_object_iter_value(at), "created", 0) <
			    data_get_int(newest, "created", 0))
				continue;
			newest = json_object_iter_value(at);
			place = json_object_iter_key(at);
			among = runs;
		}
	}
	json_incref(newest);
	(void)json_object_del(among, place);
	return newest;
}

static void add_refresh(struct sql_session *s, const struct task_run *r, struct sql_rows *rows)
{
	const struct meta_table *view = meta_table_by_id(s->server->meta, r->view);
	if (!view || !sql_sees_table(s, view))
		return;
	static const struct sql_progress hidden;
	const struct sql_progress *p = sql_sees_sizes(s, view) ? &r->progress : &hidden;
	autofree char *name = xasprintf("mv-%lld", (long long)r->view);
	_cleanup_json_ json_t *is =
		json_pack("{s:s, s:s, s:[O], s:s, s:s, s:I, s:I, s:I, s:I, s:I, s:i, s:o*}", "view",
	                  view->name, "db", view->db, "steps",
	                  json_object_get(view->properties, META_MATERIALIZED), "state",
	                  !r->ended_ts ? "RUNNING"
	                  : r->error   ? "FAILED"
	                               : "SUCCESS",
	                  "query_id", r->progress.query_id, "done", (json_int_t)p->done, "total",
	                  (json_int_t)p->total, "rows", (json_int_t)p->rows, "created",
	                  (json_int_t)r->began_ts, "ended", (json_int_t)r->ended_ts, "code",
	                  r->error ? -1 : 0, "error",
	                  json_string(sql_mv_shown_error(s, view->properties, r->error)));
	add_run(s, name, is, rows);
}

static bool has_failure(const struct sql_task_runs *t, int64_t view, const char *error)
{
	for (const struct task_run *r = t->ring; r < t->ring + SQL_TASK_RUNS; r++)
		if (r->view == view && r->error && strcmp(r->error, error) == 0)
			return true;
	return false;
}

/* The catalog has the failure of a view's last refresh, also after a restart or a failover. */
static void each_stored_failure(struct sql_session *s, typeof(add_refresh) *add,
                                struct sql_rows *rows)
{
	size_t at = 0;
	for (const struct meta_table *view; (view = meta_next_table(s->server->meta, NULL, &at));) {
		const char *error = data_str(json_object_get(view->properties, SQL_MV_ERROR)).p;
		if (!str_of(error).len || has_failure(s->server->task_runs, view->id, error))
			continue;
		const int64_t ts = sql_mv_number(view->properties, SQL_MV_ERROR_TS);
		autofree char *copy = xstrdup(error);
		const struct task_run run = {
			.view = view->id, .began_ts = ts, .ended_ts = ts, .error = copy
		};
		if (ts)
			add(s, &run, rows);
	}
}

static void each_refresh(struct sql_session *s, typeof(add_refresh) *add, struct sql_rows *rows)
{
	struct sql_task_runs *t = s->server->task_runs;
	meta_rdlock(s->server->meta);
	pthread_mutex_lock(&t->lock);
	for (uint64_t age = 1; age <= t->begun && age <= SQL_TASK_RUNS; age++)
		add(s, &t->ring[(t->begun - age) % SQL_TASK_RUNS], rows);
	each_stored_failure(s, add, rows);
	pthread_mutex_unlock(&t->lock);
	meta_rdunlock(s->server->meta);
}

static void add_refresh_job(struct sql_session *s, const struct task_run *r, struct sql_rows *rows)
{
	const struct meta_table *view = meta_table_by_id(s->server->meta, r->view);
	if (!view || !sql_sees_table(s, view))
		return;
	autofree char *id = xasprintf("%lld", (long long)r->view);
	const char *failed = r->error ? r->progress.query_id : NULL;
	SQL_ROWS_ADD(rows, r->progress.query_id, id, view->db, view->name, id);
	sql_rows_addn(rows, 5, NULL);
	sql_rows_add_time(rows, r->began_ts);
	if (r->ended_ts) {
		sql_rows_add(rows, failed ? "FAILED" : "SUCCESS");
		sql_rows_add_time(rows, r->ended_ts);
		sql_rows_addf(rows, "%lld", (long long)(r->ended_ts - r->began_ts) / 1000);
	} else {
		SQL_ROWS_ADD(rows, "RUNNING", NULL, NULL);
	}
	sql_rows_addn(rows, 5, NULL);
	SQL_ROWS_ADD(rows, failed, failed, failed ? "-1" : NULL,
	             sql_mv_shown_error(s, view->properties, r->error), NULL);
}

void sql_infoschema_refresh_jobs(struct sql_session *s, struct sql_rows *rows)
{
	if (s->server->task_runs)
		each_refresh(s, add_refresh_job, rows);
}

void sql_infoschema_task_runs(struct sql_session *s, struct sql_rows *rows)
{
	struct sql_task_runs *t = s->server->task_runs;
	if (!t)
		return;
	_cleanup_json_ json_t *tasks =
		sql_is_operator(s) ? meta_definitions(s->server->meta, SQL_TASK)
				   : meta_definitions_where(s->server->meta, SQL_TASK, SIZE_MAX,
	                                                    sql_task_is_own, s);
	DATA_EACH(d, tasks) {
		json_t *is = json_object_get(d, "is");
		do
			add_run(s, data_text(d, "name"), is, rows);
		while (json_object_update_new(is, take_newest(json_object_get(is, "history"))) ==
		       0);
	}
	each_refresh(s, add_refresh, rows);
}

bool sql_task_is_own(void *session, const json_t *d)
{
	const struct sql_session *s = session;
	return data_is(d, "is.user", s->user) && data_get_int(d, "is.made", -1) == s->made;
}
