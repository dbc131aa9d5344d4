/* Load jobs by type and state. Only the leader counts them, so that sums over FEs are right. */
#include "engine/catalog/meta/txn.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/load_job.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/server/http/front_priv.h"
#include "engine/sql/mv/timing.h"
#include "engine/common/background/background.h"
#include "engine/catalog/state/history.h"
#include "lib/data/json.h"
#include "lib/net/prom.h"

static const char *const load_states[] = { "PENDING", "LOADING", "FINISHED", "CANCELLED" };
static const char *const routine_states[] = { "NEED_SCHEDULE", "RUNNING", "PAUSED", "STOPPED",
	                                      "CANCELLED" };

struct counts {
	int broker[ARRAY_LEN(load_states)], insert[ARRAY_LEN(load_states)],
		routine[ARRAY_LEN(routine_states)];
	int stopped[BACKGROUND_TYPES];
};

static void count_load(int *counts, const char *state)
{
	for (size_t i = 0; i < ARRAY_LEN(load_states); i++)
		counts[i] += strcmp(state, load_states[i]) == 0;
}

static bool has_failed_file(const json_t *pipe)
{
	json_t *seen = data_get(pipe, "is.seen");
	for (void *at = json_object_iter(seen); at; at = json_object_iter_next(seen, at))
		if (data_is(json_object_iter_value(at), "state", "ERROR"))
			return true;
	return false;
}

static bool count_task(void *arg, const json_t *task)
{
	struct counts *c = arg;
	c->stopped[BACKGROUND_TASK] += data_get(task, "is.schedule") &&
	                               data_is(task, "is.state", "FAILED") &&
	                               !data_get_bool(task, "is.suspended", false);
	return false;
}

/* Selects no job, which avoids copying them. */
static bool count_job(void *arg, const json_t *job)
{
	struct counts *c = arg;
	if (!data_get(job, "is.ended") &&
	    (data_get_bool(job, "is.failed", false) || has_failed_file(job)))
		c->stopped[data_is(job, "is.type", "pipe") ? BACKGROUND_PIPE
		                                           : BACKGROUND_ROUTINE_LOAD]++;
	if (data_is(job, "is.type", "load"))
		count_load(c->broker, data_text(job, "is.state"));
	else if (data_is(job, "is.type", "routine load"))
		for (size_t i = 0; i < ARRAY_LEN(routine_states); i++)
			c->routine[i] += data_is(job, "is.state", routine_states[i]);
	return false;
}

/* With the types that SHOW LOAD reports. */
static void count_inserts(struct meta *m, int *counts)
{
	_cleanup_json_ json_t *open = meta_txn_list(m);
	size_t at = 0;
	DATA_EACH(txn, open)
		if (!*data_text(txn, "worker") && !meta_is_history(data_text(txn, "db")) &&
		    !data_is(txn, "kind", meta_txn_kind_name(META_TXN_COMPACTION)))
			count_load(counts, "LOADING");
	meta_rdlock(m);
	for (const struct meta_load *l; (l = meta_next_load(m, &at));)
		if (str_starts(str_of(l->label), "insert_"))
			count_load(counts, l->state);
	meta_rdunlock(m);
}

void front_job_metrics(struct front *f, struct buf *out)
{
	static const char jobs[] = "starrocks_fe_job",
			  routines[] = "starrocks_fe_routine_load_jobs";
	static const char stopped[] = "roost_fe_jobs_stopped";
	static const enum background_type recurring[] = { BACKGROUND_TASK, BACKGROUND_PIPE,
		                                          BACKGROUND_ROUTINE_LOAD };
	struct counts c = { 0 };
	if (meta_leads(f->config.meta)) {
		json_decref(meta_definitions_where(f->config.meta, META_LOAD_JOB, SIZE_MAX,
		                                   count_job, &c));
		json_decref(meta_definitions_where(f->config.meta, META_TASK, SIZE_MAX, count_task,
		                                   &c));
		count_inserts(f->config.meta, c.insert);
	}
	background_metrics(out);
	prom_family(out, stopped, "gauge",
	            "Recurring jobs that an error paused, or with a failed file or last run");
	for (size_t i = 0; i < ARRAY_LEN(recurring); i++)
		prom_series(out, stopped, c.stopped[recurring[i]], "type",
		            background_type_name(recurring[i]), NULL);
	prom_single(out, "roost_fe_materialized_views_failed", "gauge",
	            "Materialized views whose last refresh failed",
	            meta_leads(f->config.meta) ? (double)sql_mv_count_failed(f->config.meta) : 0);
	prom_family(out, jobs, "gauge", "Broker Loads and INSERTs in the load history, by state");
	for (size_t i = 0; i < ARRAY_LEN(load_states); i++) {
		prom_series(out, jobs, c.broker[i], "job", "load", "type", "BROKER", "state",
		            load_states[i], NULL);
		prom_series(out, jobs, c.insert[i], "job", "load", "type", "INSERT", "state",
		            load_states[i], NULL);
	}
	prom_family(out, routines, "gauge", "Routine Load jobs by state");
	for (size_t i = 0; i < ARRAY_LEN(routine_states); i++)
		prom_series(out, routines, c.routine[i], "state", routine_states[i], NULL);
}
