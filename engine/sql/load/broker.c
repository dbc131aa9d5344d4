/* Broker Load: one transaction for each DATA INFILE, committed together. The first has the label, and is.txn is its id. */
#include "engine/sql/load/pull.h"
#include "engine/sql/query/external/files.h"
#include "engine/sql/query/policy/policy.h"
#include "engine/sql/query/views/materialized.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/retry.h"
#include "lib/data/json.h"

enum { TASK_BYTES = 256 * 1024 * 1024, TASK_FILES = 100, TIMEOUT_S = 14400, SHOWN_AFTER = 5 };

static json_t *options_of(const struct sql_job *j, const json_t *data)
{
	json_t *options = json_copy(json_object_get(j->is, "files"));
	autofree char *names = xstrdup(data_text(data, "from_path"));
	for (char *c = names; (c = strchr(c, '`'));)
		*c = ' ';
	json_object_update_new(options, json_pack("{s:s, s:s}", "path", data_text(data, "path"),
	                                          "columns_from_path", names));
	return options;
}

/* The header `columns`: the file's fields, those from its path, then SET. */
static int join_columns(struct sql_job *j, json_t *data, const json_t *options, struct err *err)
{
	_cleanup_buf_ struct buf list = BUF_INIT(SQL_TEXT_MAX);
	_cleanup_json_ json_t *from_path = sql_files_names(options, "columns_from_path");
	const char *parts[] = { data_get_str(data, "headers.columns"),
		                data_get_str(data, "from_path"), data_get_str(data, "set") };
	meta_rdlock(j->meta);
	const struct meta_table *t =
		sql_show_find(j->session, j->db, data_text(data, "table"), err);
	for (size_t i = 0; t && !parts[0] && parts[1] && i < t->n_columns; i++)
		if (!t->columns[i].generated && !data_has(from_path, t->columns[i].name))
			(void)buf_addf(&list, "%s`%s`", list.len ? "," : "", t->columns[i].name);
	meta_rdunlock(j->meta);
	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		if (parts[i])
			(void)buf_addf(&list, "%s%s", list.len ? "," : "", parts[i]);
	return t ? data_set(data, "headers.columns", json_string(buf_cstr(&list))) : err->code;
}

/* Finds the table of a DATA INFILE and updates its name. In a job from before format 16, only the first table has a stored ID. */
static int find_table(struct sql_job *j, json_t *data, int64_t *ret_id, struct err *err)
{
	const char *name = data_text(data, "table");
	const int64_t id = data_get_int(
		data, "table_id",
		data_is(j->is, "table", name) ? data_get_int(j->is, "table_id", 0) : 0);
	_cleanup_meta_rdunlock_ struct meta *m = j->meta;
	meta_rdlock(m);
	const struct meta_table *t = id ? meta_table_by_id(m, id) : meta_table(m, j->db, name);
	if (!t)
		return err_set(err, SQL_ERR(1146), "Table '%s' was dropped", name);
	json_object_set_new(data, "table", json_string(t->name));
	*ret_id = t->id;
	return 0;
}

static int check(struct sql_job *j, const json_t *changes, struct err *err)
{
	const struct sql_query_context cx = sql_session_context(j->session);
	const json_t *properties = json_object_get(changes, "properties");
	char state[META_TXN_STATE_MAX];
	meta_txn_state(j->meta, j->db, data_text(j->is, "name"), state);
	if (*state && strcmp(state, "CANCELLED") != 0)
		return err_set(err, SQL_ERR(1064), "Label [%s] has already been used.",
		               data_text(j->is, "name"));
	if (data_get(changes, "data.1") && (sql_files_flag(properties, "partial_update", false) ||
	                                    json_object_get(properties, "merge_condition")))
		return err_set(err, SQL_ERR(1235),
		               "partial_update and merge_condition support only one DATA INFILE");
	json_object_set_new(j->is, "txn", json_integer(0));
	DATA_EACH(data, json_object_get(j->is, "data")) {
		_cleanup_json_ json_t *options = options_of(j, data), *s3 = NULL;
		const char *table = data_text(data, "table"), *key;
		if (sql_may(j->session, META_ON_ANY, j->db, table, META_MAY(INSERT), err) < 0 ||
		    sql_check_materialized(cx.server, j->db, table, false, err) < 0 ||
		    sql_files_check(options, false, err) < 0 ||
		    sql_files_target(&cx, options, &s3, &key, err) < 0 ||
		    join_columns(j, data, options, err) < 0 ||
		    sql_pull_check(j, table, json_object_get(data, "headers"), err) < 0)
			return err->code;
		int64_t id = 0;
		if (find_table(j, data, &id, err) < 0)
			return err->code;
		json_object_set_new(data, "table_id", json_integer(id));
	}
	return sql_job_check_properties(j, "timeout", SQL_PULL_HEADERS,
	                                "load_mem_limit priority log_rejected_record_num", err);
}

static json_t *next_task(const json_t *found, size_t *at, bool serial)
{
	json_t *objects = json_array(), *object;
	for (int64_t bytes = 0;
	     (serial || (bytes < TASK_BYTES && json_array_size(objects) < TASK_FILES)) &&
	     (object = json_array_get(data_get(found, "objects"), *at));
	     ++*at) {
		bytes += data_get_int(object, "bytes", 0);
		json_array_append(objects, object);
	}
	return json_pack("{s:O, s:o}", "s3", json_object_get(found, "s3"), "objects", objects);
}

static int load_files(struct sql_pull *p, const json_t *data, size_t place, const json_t *before,
                      struct err *err)
{
	struct sql_job *j = p->job;
	const struct sql_query_context cx = sql_session_context(j->session);
	_cleanup_json_ json_t *options = options_of(j, data), *found = NULL,
			      *workers = sql_pull_workers(j);
	if (sql_files_list(&cx, options, NULL, &found, err) < 0)
		return err->code;
	if (sql_policy_check_listing(&cx, found, err) < 0)
		return err->code = SQL_PULL_FATAL;
	size_t n = json_array_size(json_object_get(found, "objects"));
	const char *dot = strrchr(data_text(found, "objects.0.key"), '.');
	if (!n)
		return err_set(err, SQL_PULL_FATAL, "No files were found matching %s",
		               data_text(data, "path"));
	if (!json_object_get(p->headers, "format") && dot &&
	    sql_job_word_in(dot + 1, "parquet orc json"))
		json_object_set_new(p->headers, "format", json_string(dot + 1));
	for (size_t at = 0; at < n;) {
		_cleanup_json_ json_t *tasks = json_array(), *sum = json_deep_copy(before);
		do
			json_array_append_new(tasks, next_task(found, &at, sql_pull_is_serial(p)));
		while (at < n && json_array_size(tasks) < json_array_size(workers));
		if (sql_pull_write(p, tasks, err) < 0)
			return err->code;
		sql_pull_add(sum, p->report);
		size_t percent =
			99 * (place * n + at) / (n * json_array_size(data_get(j->is, "data")));
		if (sql_job_update(j, NULL,
		                   json_pack("{s:O, s:i}", "report", sum, "percent", (int)percent),
		                   err) < 0)
			return err->code;
	}
	return sql_pull_check_ratio(p, 0, err);
}

static int attempt(struct sql_job *j, struct sql_pull *pulls, struct deadline by, struct err *err)
{
	_cleanup_json_ json_t *sum = json_object(),
			      *all = json_deep_copy(json_object_get(j->is, "data"));
	if (sql_pull_await(j, 0, err) < 0 || sql_job_authorize(j, META_MAY(INSERT), err) < 0)
		return err->code;
	DATA_EACH(data, all) {
		struct sql_pull *p = &pulls[data_at];
		int64_t id = 0;
		if (find_table(j, data, &id, err) < 0)
			return err->code;
		*p = (struct sql_pull){ .job = j,
			                .table_id = id,
			                .table = data_text(data, "table"),
			                .headers = sql_pull_headers(
						j, json_object_get(data, "headers")),
			                .by = by };
		if (sql_may(j->session, META_ON_ANY, j->db, p->table, META_MAY(INSERT), err) < 0 ||
		    sql_pull_begin(p, data_at ? NULL : data_text(j->is, "name"), err) < 0)
			return err->code;
		if (!data_at && sql_job_update(j, NULL,
		                               json_pack("{s:s, s:I, s:I}", "state", "LOADING",
		                                         "txn", (json_int_t)p->txn.txn, "started",
		                                         (json_int_t)clock_real_ms()),
		                               err) < 0)
			return err->code;
		if (load_files(p, data, data_at, sum, err) < 0)
			return err->code;
		sql_pull_add(sum, p->report);
	}
	return sql_pull_commit(pulls, json_array_size(all), NULL, err);
}

static bool may_retry(struct sql_retry *retry, int rc, const struct err *err)
{
	if (rc == SQL_ERR(5905)) /* only the load's timeout limits the wait for a worker */
		return true;
	return rc != SQL_PULL_FATAL &&
	       sql_retry_again(retry, background_is_outage(err) ? RPC_CAUSE_UNAVAILABLE
	                                                        : RPC_CAUSE_UNKNOWN);
}

static int run(struct sql_job *j, struct err *err)
{
	size_t n = json_array_size(json_object_get(j->is, "data"));
	struct deadline by =
		deadline_in(data_get_int(j->is, "created", 0) +
	                    1000 * sql_job_number(j, "timeout", TIMEOUT_S) - clock_real_ms());
	struct sql_retry retry = { .scope = SQL_RETRY_LOAD };
	for (int rc = 0;;) {
		/* The last attempt, perhaps another leader's, is decided before the next begins. */
		int64_t txn = data_get_int(j->is, "txn", 0);
		if (txn &&
		    meta_txn_abort(j->meta, txn, "its job restarted", &(struct err)ERR_INIT) < 0)
			return 0;
		if (txn && meta_txn_committed(j->meta, txn, &(int64_t){ 0 }))
			return sql_job_end(j, "FINISHED", "", err);
		if (deadline_passed(by))
			return err_set(err, SQL_ERR(1317), "The load exceeded its timeout");
		if (rc < 0 &&
		    (!may_retry(&retry, rc, err) || !sql_job_sleep(j, sql_job_report(j, err))))
			return rc;
		autofree struct sql_pull *pulls = xcalloc(n, sizeof(*pulls));
		rc = attempt(j, pulls, by, err);
		for (size_t i = 0; i < n; i++)
			sql_pull_release(&pulls[i]);
		if (rc < 0 && j->failures >= SHOWN_AFTER) /* its owner sees why it takes long */
			sql_job_note(j, err->msg);
	}
}

const struct sql_job_type sql_broker_load = { .name = "load",
	                                      .reported_as = BACKGROUND_BROKER_LOAD,
	                                      .first = "PENDING",
	                                      .stopped = "CANCELLED",
	                                      .privilege = META_MAY(INSERT),
	                                      .check = check,
	                                      .run = run };
