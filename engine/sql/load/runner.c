/* Runs each active load job on the leader, and forgets ended ones after a while. */
#include "engine/catalog/state/frontends.h"
#include "engine/sql/jobs/tasks.h"
#include "engine/sql/load/job.h"
#include "engine/sql/load/scan.h"
#include "engine/catalog/state/access/secret.h"
#include "engine/common/background/pool.h"
#include "lib/data/json.h"

enum {
	POLL_MS = 20,
	RESCAN_MS = 1000,
	BATCH_JOBS_MAX = 5,
	HISTORY_MAX = 2000,
	HISTORY_MS = 3 * 86400 * 1000
};

struct run {
	struct sql_job job;
	const struct sql_job_type *type;
	int64_t epoch;
	uint64_t term;
	bool current;
	atomic_bool ended;
};

struct sql_jobs {
	struct sql_server *server;
	sql_job_execute execute;
	struct background_group dispatcher, running;
	int64_t seen; /* meta_ddl_index() at the last scan */
	struct deadline rescan;
	VEC(struct run *) runs;
	size_t batch_jobs, history;
};

const struct sql_job_type *sql_job_type(const json_t *is)
{
	static const struct sql_job_type *const types[] = { &sql_broker_load, &sql_export,
		                                            &sql_pipe, &sql_routine_load };
	for (size_t i = 0; i < ARRAY_LEN(types); i++)
		if (data_is(is, "type", types[i]->name))
			return types[i];
	return NULL;
}

static bool is_cancelled(struct sql_sink *sink)
{
	return sql_job_stops(sink);
}

static int count_rows(struct sql_sink *sink, uint64_t rows, const char *info, struct err *err)
{
	(void)info, (void)err;
	((struct sql_job *)sink)->rows = rows;
	return 0;
}

static void run_job(void *arg)
{
	struct run *r = arg;
	struct sql_job *j = &r->job;
	struct err err = ERR_INIT, ignored = ERR_INIT;
	autofree char *name = sql_job_name(j);
	int rc = meta_secret_open_all(json_object_get(j->is, "kafka"), &err);
	if ((rc < 0 || r->type->run(j, &err) < 0) && !j->stop && meta_leads(j->meta)) {
		background_give_up(r->type->reported_as, &err, "%s", name);
		if (!r->type->paused || !*j->table)
			(void)sql_job_end(j, "CANCELLED", err.msg, &ignored);
		else
			(void)sql_job_update(j, NULL,
			                     json_pack("{s:b, s:s, s:o, s:I}", "failed", 1, "state",
			                               r->type->paused, "reason",
			                               data_json_string(err.msg, "failed"),
			                               "paused", (json_int_t)clock_real_ms()),
			                     &ignored);
	} else if (!r->type->paused && data_is(j->is, "state", "FINISHED")) {
		(void)sql_job_report(j, NULL);
	}
	background_forget(r->type->reported_as, name);
	r->ended = true;
}

static void run_free(struct run *r)
{
	sql_session_free(r->job.session);
	json_decref(r->job.definition);
	free(r);
}

static void start(struct sql_jobs *all, const json_t *d)
{
	struct run *r = xcalloc(1, sizeof(*r));
	json_t *own = json_deep_copy(d), *is = json_object_get(own, "is");
	r->job = (struct sql_job){ .sink = { .ok = count_rows, .cancelled = is_cancelled },
		                   .session = sql_owner_session(all->server, is),
		                   .execute = all->execute,
		                   .meta = all->server->meta,
		                   .definition = own,
		                   .is = is,
		                   .id = data_get_int(d, "id", 0) };
	r->job.session->client = &r->job.sink;
	r->type = sql_job_type(is);
	r->epoch = data_get_int(is, "epoch", 0);
	r->term = meta_term(all->server->meta);
	vec_push(&all->runs, r);
	background_run(&all->running, run_job, r);
}

static void reap(struct sql_jobs *all, bool stop)
{
	for (size_t i = all->runs.n; i-- > 0;) {
		struct run *r = all->runs.v[i];
		if (stop || r->term != meta_term(all->server->meta))
			r->job.stop = true;
		if (!r->ended)
			continue;
		run_free(r);
		all->runs.v[i] = all->runs.v[--all->runs.n];
	}
}

/* Also marks the runs whose job is unchanged. */
static bool needs_run(void *arg, const json_t *d)
{
	struct sql_jobs *all = arg;
	const struct sql_job_type *type = sql_job_type(data_get(d, "is"));
	if (!type || data_get(d, "is.ended")) {
		all->history++;
		return false;
	}
	all->batch_jobs += !type->paused;
	for (size_t i = 0; i < all->runs.n; i++) {
		struct run *r = all->runs.v[i];
		if (r->job.id != data_get_int(d, "id", 0))
			continue;
		r->current = r->epoch == data_get_int(d, "is.epoch", 0);
		return false;
	}
	return type->paused || all->batch_jobs <= BATCH_JOBS_MAX;
}

static bool has_expired(void *arg, const json_t *d)
{
	struct sql_jobs *all = arg;
	int64_t ended = data_get_int(d, "is.ended", 0);
	return ended && (all->history-- > HISTORY_MAX || clock_real_ms() - ended > HISTORY_MS);
}

static void rescan(struct sql_jobs *all)
{
	struct meta *m = all->server->meta;
	all->batch_jobs = all->history = 0;
	_cleanup_json_ json_t *waiting =
		meta_definitions_where(m, META_LOAD_JOB, SIZE_MAX, needs_run, all);
	_cleanup_json_ json_t *old = meta_definitions_where(m, META_LOAD_JOB, 10, has_expired, all);
	for (size_t i = 0; i < all->runs.n; i++) {
		if (!all->runs.v[i]->current)
			all->runs.v[i]->job.stop = true;
		all->runs.v[i]->current = false;
	}
	DATA_EACH(d, waiting)
		start(all, d);
	DATA_EACH(d, old)
		(void)meta_submit(m, META_REDEFINE,
		                  json_pack("{s:s, s:s}", "kind", META_LOAD_JOB, "name",
		                            data_text(d, "name")),
		                  NULL, &(struct err)ERR_INIT);
}

static int64_t dispatch(void *arg)
{
	struct sql_jobs *all = arg;
	struct meta *m = all->server->meta;
	const bool leads = meta_leads(m);
	reap(all, !leads);
	sql_scan_release(false);
	if (leads && (all->seen != meta_ddl_index(m) || deadline_passed(all->rescan))) {
		all->seen = meta_ddl_index(m);
		all->rescan = deadline_in(RESCAN_MS);
		rescan(all);
	}
	return POLL_MS;
}

struct sql_jobs *sql_jobs_start(struct sql_server *server, sql_job_execute execute)
{
	struct sql_jobs *all = xcalloc(1, sizeof(*all));
	all->server = server;
	all->execute = execute;
	background_timer(&all->dispatcher, 0, dispatch, all);
	return all;
}

void sql_jobs_stop(struct sql_jobs *all)
{
	background_stop(&all->dispatcher);
	reap(all, true); /* cancels the runs */
	background_stop(&all->running);
	reap(all, true);
	sql_scan_release(true);
	vec_free(&all->runs);
	free(all);
}
