#include "engine/sql/show/infoschema_nodes.h"

#include <pthread.h>

#include "engine/catalog/meta/forward.h"
#include "engine/catalog/state/frontends.h"
#include "engine/cluster/nodes/cluster.h"
#include "engine/common/exec/threads.h"
#include "engine/sql/jobs/compaction_policy.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/show/project.h"
#include "engine/common/background/background.h"
#include "engine/sql/show/infoschema_history.h"
#include "lib/data/json.h"

static json_t *workers(struct sql_session *s, const char *what)
{
	return sql_is_operator(s) ? sql_inspect_workers(s, what) : NULL;
}

/* Frees the answers. */
static void add_lists(struct sql_rows *rows, json_t *answers, const char *what, const char *items)
{
	DATA_EACH(answer, answers) {
		DATA_EACH(item, json_object_get(answer, what)) {
			sql_project_json(rows, answer, "node");
			sql_project_json(rows, item, items);
		}
	}
	json_decref(answers);
}

void sql_infoschema_be_logs(struct sql_session *s, struct sql_rows *rows)
{
	add_lists(rows, workers(s, "log"), "log", "level,ts,tid,text");
}

void sql_infoschema_be_threads(struct sql_session *s, struct sql_rows *rows)
{
	add_lists(rows, workers(s, "threads"), "threads", ",name,,tid,idle,,cpus");
}

int sql_proc_instances(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err)
{
	_cleanup_json_ json_t *answers = sql_inspect_workers(s, "tasks");
	(void)q, (void)err;
	sql_rows_init(rows, "Backend,InstanceNum,InstanceId,ExecTime");
	DATA_EACH(answer, answers) {
		struct cluster_node node = { 0 };
		(void)cluster_node(s->server->cluster, data_get_int(answer, "node", 0), &node);
		DATA_EACH(task, json_object_get(answer, "tasks")) {
			sql_rows_add(rows, node.rpc);
			sql_rows_addf(rows, "%zu",
			              json_array_size(json_object_get(answer, "tasks")));
			sql_project_json(rows, task, "id,age_ms");
		}
	}
	return 0;
}

/* Adds the jobs that are due in the tablet to the answers of its BEs. */
static void count_candidates(const struct meta_table *t, size_t tablet, const json_t *answers)
{
	_cleanup_(sql_compaction_jobs_clear) sql_compaction_jobs jobs = { 0 };
	struct meta_table one = *t;
	one.tablets += tablet;
	one.n_tablets = 1;
	sql_compaction_choose(&one, &(struct sql_compaction_settings){ 0 }, &jobs);
	for (size_t i = 0; i < jobs.n; i++) {
		const json_int_t score = (json_int_t)json_object_size(jobs.v[i].files);
		for (size_t r = 0; r < one.tablets->n_replicas; r++) {
			json_t *be =
				(json_t *)data_find_int(answers, "node", one.tablets->replicas[r]);
			json_object_set_new(be, "due",
			                    json_integer(data_get_int(be, "due", 0) + 1));
			if (score > data_get_int(be, "score", 0))
				json_object_set_new(be, "score", json_integer(score));
		}
	}
}

void sql_infoschema_be_compactions(struct sql_session *s, struct sql_rows *rows)
{
	_cleanup_json_ json_t *answers = workers(s, "tasks");
	size_t at = 0;
	meta_rdlock(s->server->meta);
	for (const struct meta_table *t;
	     answers && (t = meta_next_table(s->server->meta, NULL, &at));)
		for (size_t i = 0; i < t->n_tablets; i++)
			count_candidates(t, i, answers);
	meta_rdunlock(s->server->meta);
	DATA_EACH(answer, answers) {
		int base = 0, cumulative = 0;
		if (!json_object_get(answer, "tasks"))
			continue;
		DATA_EACH(task, json_object_get(answer, "tasks")) {
			base += data_is(task, "compaction", "base");
			cumulative += data_is(task, "compaction", "cumulative");
		}
		json_object_update_missing_new(answer, json_pack("{s:i, s:i, s:i, s:i}", "base",
		                                                 base, "cumulative", cumulative,
		                                                 "due", 0, "score", 0));
		sql_project_json(rows, answer, "node,due,base,cumulative,,score,,");
	}
}

void sql_infoschema_cn_compactions(struct sql_session *s, struct sql_rows *rows)
{
	_cleanup_json_ json_t *answers = workers(s, "tasks");
	DATA_EACH(answer, answers) {
		DATA_EACH(task, json_object_get(answer, "tasks")) {
			if (!data_is(task, "output", "objects") ||
			    !json_object_get(task, "compaction"))
				continue;
			sql_project_json(rows, answer, "node");
			SQL_ROWS_ADD(rows, NULL, NULL, NULL, "0", NULL);
			sql_rows_add_time(rows, clock_real_ms() - data_get_int(task, "age_ms", 0));
			SQL_ROWS_ADD(rows, NULL, NULL, "OK", NULL);
		}
	}
}

static struct {
	pthread_mutex_t lock;
	char *(*text)(void *arg);
	void *arg;
} metrics = { .lock = PTHREAD_MUTEX_INITIALIZER };

void sql_set_fe_metrics(char *(*text)(void *arg), void *arg)
{
	pthread_mutex_lock(&metrics.lock);
	metrics.text = text;
	metrics.arg = arg;
	pthread_mutex_unlock(&metrics.lock);
}

json_t *sql_inspect_fe(const struct sql_server *server, const json_t *question)
{
	pthread_mutex_lock(&metrics.lock);
	autofree char *text = metrics.text && data_is(question, "what", "metrics")
	                              ? metrics.text(metrics.arg)
	                              : NULL;
	pthread_mutex_unlock(&metrics.lock);
	return json_pack("{s:o, s:s*, s:o*, s:o*, s:o*}", "node",
	                 json_sprintf("%s:%d", server->fe_host, server->edit_log_port), "metrics",
	                 text, "threads",
	                 data_is(question, "what", "threads") ? exec_threads() : NULL, "jobs",
	                 data_is(question, "what", "jobs") ? background_history() : NULL, "history",
	                 data_is(question, "what", "history") ? sql_history_inspect(server) : NULL);
}

static bool collect(void *answers, const json_t *answer)
{
	json_array_append_new(answers, json_deep_copy(answer));
	return false;
}

json_t *sql_inspect_frontends(struct sql_session *s, const char *what)
{
	autofree struct meta_frontend *all = xcalloc(META_FRONTENDS_MAX, sizeof(*all));
	_cleanup_json_ json_t *question = json_pack("{s:s}", "what", what);
	json_t *answers = json_pack("[o]", sql_inspect_fe(s->server, question));
	meta_ask_others(s->server->meta, SQL_INSPECT_FE, question, deadline_in(META_ASK_MS),
	                collect, answers);
	const size_t n = meta_frontends(s->server->meta, all);
	if (json_array_size(answers) < n)
		sql_warn(s, 1105, "The rows of %zu of %zu FEs are missing",
		         n - json_array_size(answers), n);
	return answers;
}

static json_t *frontends(struct sql_session *s, const char *what)
{
	return sql_is_operator(s) ? sql_inspect_frontends(s, what) : NULL;
}

void sql_infoschema_fe_metrics(struct sql_session *s, struct sql_rows *rows)
{
	_cleanup_json_ json_t *answers = frontends(s, "metrics");
	DATA_EACH(answer, answers)
		sql_add_metrics(rows, data_text(answer, "node"), data_text(answer, "metrics"));
}

void sql_infoschema_job_runs(struct sql_session *s, struct sql_rows *rows)
{
	_cleanup_json_ json_t *answers = frontends(s, "jobs");
	DATA_EACH(answer, answers) {
		DATA_EACH(run, json_object_get(answer, "jobs")) {
			sql_project_json(rows, answer, "node");
			sql_project_json(rows, run, "type,name,state,runs");
			sql_rows_add_time(rows, data_get_int(run, "first", 0));
			sql_rows_add_time(rows, data_get_int(run, "last", 0));
			sql_project_json(rows, run, "error_type,code,error");
		}
	}
}

void sql_infoschema_fe_threads(struct sql_session *s, struct sql_rows *rows)
{
	add_lists(rows, frontends(s, "threads"), "threads", "tid,name,state,,,cpu_ms,user_ms");
}
