#include "engine/sql/task_runs.h"

#include <pthread.h>

#include "engine/profile/profile.h"
#include "engine/sql/infoschema.h"
#include "engine/sql/may.h"
#include "engine/sql/run.h"
#include "lib/data/json.h"

struct task_run {
	char query_id[SQL_QUERY_ID];
	int64_t view, began_ts, ended_ts;
	uint64_t rows;
	char *error;
};

struct sql_task_runs {
	pthread_mutex_t lock;
	uint64_t begun;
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
	free(t);
}

uint64_t sql_task_run_begin(struct sql_task_runs *t, const char *query_id, int64_t view)
{
	if (!t)
		return 0;
	pthread_mutex_lock(&t->lock);
	uint64_t run = t->begun++;
	struct task_run *r = &t->ring[run % SQL_TASK_RUNS];
	free(r->error);
	*r = (struct task_run){ .view = view, .began_ts = clock_real_ms() };
	(void)snprintf(r->query_id, sizeof(r->query_id), "%s", query_id);
	pthread_mutex_unlock(&t->lock);
	return run;
}

void sql_task_run_end(struct sql_task_runs *t, uint64_t run, uint64_t rows,
                      const struct err *failure)
{
	if (!t)
		return;
	pthread_mutex_lock(&t->lock);
	struct task_run *r = &t->ring[run % SQL_TASK_RUNS];
	if (t->begun - run <= SQL_TASK_RUNS) {
		r->ended_ts = clock_real_ms();
		r->rows = rows;
		r->error = failure ? xstrdup(failure->msg) : NULL;
	}
	pthread_mutex_unlock(&t->lock);
}

static size_t percent(const struct sql_server *server, const struct task_run *r)
{
	if (r->ended_ts)
		return r->error ? 0 : 100;
	autofree struct profile_row *live = xcalloc(PROFILE_KEPT_MAX, sizeof(*live));
	for (size_t i = profile_list(server->profiles, PROFILE_LIVE, live, PROFILE_KEPT_MAX);
	     i-- > 0;)
		if (live[i].tasks && strcmp(live[i].query_id, r->query_id) == 0)
			return 100 * live[i].done / live[i].tasks;
	return 0;
}

static void add_run(struct sql_session *s, const struct task_run *r, struct sql_rows *rows)
{
	const struct meta_table *view = meta_table_by_id(s->server->meta, r->view);
	if (!view || !sql_sees_table(s, view))
		return;
	_cleanup_json_ json_t *extra =
		json_pack("{s:s, s:I}", "view", view->name, "rows", (json_int_t)r->rows);
	autofree char *text = data_json_text(extra);
	sql_rows_add(rows, r->query_id);
	sql_rows_addf(rows, "mv-%lld", (long long)r->view);
	sql_rows_add_time(rows, r->began_ts);
	if (r->ended_ts)
		sql_rows_add_time(rows, r->ended_ts);
	else
		sql_rows_add(rows, NULL);
	const char *const texts[] = { !r->ended_ts ? "RUNNING"
		                      : r->error   ? "FAILED"
		                                   : "SUCCESS",
		                      "default_catalog",
		                      view->db,
		                      json_string_value(
					      json_object_get(view->properties, META_MATERIALIZED)),
		                      NULL,
		                      r->error ? "-1" : "0",
		                      r->error };
	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		sql_rows_add(rows, texts[i]);
	sql_rows_addf(rows, "%zu%%", percent(s->server, r));
	sql_rows_add(rows, text);
	sql_rows_add(rows, "{}");
}

void sql_infoschema_task_runs(struct sql_session *s, struct sql_rows *rows)
{
	struct sql_task_runs *t = s->server->task_runs;
	if (!t)
		return;
	meta_rdlock(s->server->meta);
	pthread_mutex_lock(&t->lock);
	for (uint64_t age = 1; age <= t->begun && age <= SQL_TASK_RUNS; age++)
		add_run(s, &t->ring[(t->begun - age) % SQL_TASK_RUNS], rows);
	pthread_mutex_unlock(&t->lock);
	meta_rdunlock(s->server->meta);
}
