/* SHOW PROFILELIST and ANALYZE PROFILE: what engine/scheduler/profile keeps, in StarRocks' columns. */
#include "engine/sql/show/show_profile.h"

#include <errno.h>

#include "engine/catalog/state/access/policy.h"
#include "engine/scheduler/profile/private.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "engine/planner/plan/operators.h"
#include "lib/data/json.h"

enum { TEXT_MAX = 4 * 1024 * 1024 };

/* "1s234ms", as StarRocks writes times. */
static void add_time(struct buf *out, int64_t ms)
{
	if (ms >= 60000)
		(void)buf_addf(out, "%lldm", (long long)ms / 60000);
	if (ms >= 1000)
		(void)buf_addf(out, "%llds", (long long)ms / 1000 % 60);
	if (ms < 1000 || (ms < 60000 && ms % 1000))
		(void)buf_addf(out, "%lldms", (long long)ms % 1000);
}

int sql_show_profile_list(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                          struct err *err)
{
	size_t most = profile_count(s->server->profiles);
	autofree struct profile_row *all = xcalloc(most + 1, sizeof(*all));
	size_t n = profile_list(s->server->profiles, PROFILE_LIVE | PROFILE_ENDED, all, most);
	(void)q;
	(void)err;
	sql_rows_init(rows, "QueryId,StartTime,Time,State,Statement");
	bool others = sql_is_operator(s);
	for (size_t i = 0; i < n; i++) {
		if (!others && strcmp(all[i].user, s->user) != 0)
			continue;
		_cleanup_buf_ struct buf time = BUF_INIT(64);
		add_time(&time, all[i].total_ms);
		sql_rows_add(rows, all[i].query_id);
		sql_rows_add_time(rows, all[i].start_ts);
		sql_rows_add(rows, buf_cstr(&time));
		sql_rows_add(rows, all[i].state);
		sql_rows_add(rows, all[i].sql);
	}
	return 0;
}

/* ---- ANALYZE PROFILE ---- */

static void add_times(struct buf *out, const json_t *j, const char *const keys[][2], size_t n)
{
	for (size_t i = 0; i < n; i++) {
		(void)buf_addf(out, "    %s: ", keys[i][0]);
		add_time(out, data_get_int(j, keys[i][1], 0));
		(void)buf_addc(out, '\n');
	}
}

static void add_text(struct buf *out, const json_t *j, const char *title, const char *key)
{
	const char *text = data_get_str(j, key);
	if (text && *text)
		(void)buf_addf(out, "    %s: %s\n", title, text);
}

static void add_count(struct buf *out, const json_t *j, const char *title, const char *key)
{
	if (data_get_int(j, key, 0))
		(void)buf_addf(out, "    %s: %lld\n", title, (long long)data_get_int(j, key, 0));
}

static void add_summary(struct buf *out, const json_t *j)
{
	static const char *const times[][2] = { { "TotalTime", "total_ms" },
		                                { "PlanTime", "plan_ms" },
		                                { "QueueTime", "queue_ms" },
		                                { "ExecutionTime", "run_ms" },
		                                { "ResultDeliverTime", "send_ms" } };
	(void)buf_adds(out, "Summary\n");
	add_text(out, j, "QueryId", "query_id");
	add_text(out, j, "State", "state");
	add_text(out, j, "Error", "error");
	add_text(out, j, "LikelyCause", "cause");
	add_text(out, j, "WaitReason", "wait_reason");
	add_text(out, j, "Cache", "cache");
	add_text(out, j, "ResourceGroup", "group");
	add_text(out, j, "InsertInto", "into");
	add_text(out, j, "PlannedTheOlderWay", "fallback");
	if (data_get(j, "attempts"))
		(void)buf_addf(out, "    Attempts: %lld\n",
		               (long long)data_get_int(j, "attempts", 0));
	json_t *retries = json_object_get(j, "retries");
	for (void *at = json_object_iter(retries); at; at = json_object_iter_next(retries, at))
		(void)buf_addf(out, "        %s: %lld\n", json_object_iter_key(at),
		               (long long)json_integer_value(json_object_iter_value(at)));
	const json_t *steps = json_object_get(j, "steps");
	if (steps)
		(void)buf_addf(out,
		               "    Bindings: %lld\n    Snapshots: %lld\n    Optimizations: %lld\n"
		               "    Placements: %lld\n",
		               (long long)data_get_int(steps, "bindings", 0),
		               (long long)data_get_int(steps, "snapshots", 0),
		               (long long)data_get_int(steps, "optimizations", 0),
		               (long long)data_get_int(steps, "placements", 0));
	add_times(out, j, times, ARRAY_LEN(times));
}

static void add_cost(struct buf *out, const json_t *j)
{
	(void)buf_addf(out,
	               "Cost: $%.7f\n    Requests: %lld GET, %lld PUT, %lld of them beside a slow "
	               "one: $%.7f\n",
	               json_number_value(data_get(j, "money.total")),
	               (long long)data_get_int(j, "gets", 0), (long long)data_get_int(j, "puts", 0),
	               (long long)data_get_int(j, "hedged", 0),
	               json_number_value(data_get(j, "money.requests")));
	(void)buf_addf(out,
	               "    Bytes: %lld read, %lld written: $%.7f\n    NodeSeconds: %.3f: $%.7f\n",
	               (long long)data_get_int(j, "bytes_read", 0),
	               (long long)data_get_int(j, "bytes_written", 0),
	               json_number_value(data_get(j, "money.bytes")),
	               json_number_value(data_get(j, "node_seconds")),
	               json_number_value(data_get(j, "money.nodes")));
}

static void add_stage(struct buf *out, size_t number, const json_t *s)
{
	static const char *const times[][2] = { { "LongestTask", "wall_ms" }, { "CPU", "cpu_ms" } };
	const char *name = data_get_str(s, "name"), *on = data_get_str(s, "on");
	(void)buf_addf(out, "Stage %zu: %s\n", number, name);
	(void)buf_addf(out, "    Tasks: %lld of %lld done on %s nodes, %lld repeated\n",
	               (long long)data_get_int(s, "done", 0),
	               (long long)data_get_int(s, "tasks", 0), on,
	               (long long)data_get_int(s, "retries", 0));
	add_text(out, s, "Inputs", "inputs");
	(void)buf_addf(out, "    OutputRows: %lld", (long long)data_get_int(s, "rows", 0));
	if (data_get_int(s, "est_rows", 0))
		(void)buf_addf(out, " (estimated: %lld)",
		               (long long)data_get_int(s, "est_rows", 0));
	if (data_get_int(s, "tasks", 0) > 1)
		(void)buf_addf(out, "\n    OutputRowsOfLargestTask: %lld",
		               (long long)data_get_int(s, "task_rows", 0));
	(void)buf_addf(out, "\n    InputBytes: %lld\n    OutputBytes: %lld\n",
	               (long long)data_get_int(s, "input_bytes", 0),
	               (long long)data_get_int(s, "bytes", 0));
	add_times(out, s, times, ARRAY_LEN(times));
	add_count(out, s, "PeakMemoryBytes", "mem_bytes");
	add_count(out, s, "SpillBytes", "spill_bytes");
	add_count(out, s, "ObjectStorageBytes", "remote_bytes");
	add_count(out, s, "OutputsInTheBucket", "stored");
	if (data_get_int(s, "operator_tasks", 0) < data_get_int(s, "tasks", 0))
		add_count(out, s, "TasksWithOperators", "operator_tasks");
	add_text(out, s, "Reason", "reason");
	(void)buf_adds(out, json_object_get(s, "operators") ? "    Operators:\n" : "");
	plan_operators_text(json_object_get(s, "operators"), 8, out);
}

static char *render(const char *text)
{
	struct buf out = BUF_INIT(TEXT_MAX);
	_cleanup_json_ json_t *j = NULL;
	if (!text || data_json_parse(str_of(text), &j, NULL) < 0)
		return NULL;
	add_summary(&out, j);
	if (json_object_get(j, "cost"))
		add_cost(&out, json_object_get(j, "cost"));
	size_t i;
	json_t *stage;
	json_array_foreach(json_object_get(j, "stages"), i, stage) add_stage(&out, i, stage);
	return buf_take(&out);
}

char *sql_profile_text(const struct sql_server *server, const char *query_id)
{
	autofree char *text = profile_text(server->profiles, query_id);
	return render(text);
}

char *sql_visible_profile(struct sql_session *s, const char *query_id)
{
	const struct meta_who who = sql_who(s);
	meta_rdlock(s->server->meta);
	const bool reads_all = meta_reads_every_value(s->server->meta, &who);
	meta_rdunlock(s->server->meta);
	if ((reads_all && sql_is_operator(s)) ||
	    profile_is_of(s->server->profiles, query_id, s->user)) {
		autofree char *text = profile_private_text(s->server->profiles, query_id);
		return render(text);
	}
	return sql_is_operator(s) ? sql_profile_text(s->server, query_id) : NULL;
}

int sql_run_profile(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                    struct err *err)
{
	_cleanup_sql_rows_ struct sql_rows rows = { 0 };
	autofree char *text = sql_visible_profile(s, st->name);
	if (!text)
		return err_set(err, SQL_ERR(1064),
		               "There is no profile of query '%.40s' on this FE; see SHOW "
		               "PROFILELIST, or SET enable_profile = true and rerun the query",
		               st->name);
	sql_rows_init(&rows, "Explain String");
	struct str rest = str_trim(str_of(text)), line;
	while (str_split(&rest, '\n', &line))
		sql_rows_addf(&rows, "%.*s", STR_ARG(line));
	return sql_rows_send(&rows, sink, err);
}
