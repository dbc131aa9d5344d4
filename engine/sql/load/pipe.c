/* Pipes: an INSERT … SELECT FROM FILES() that runs for batches of new files.
 *
 * is: {seen:{key: {etag, md5?, bytes, state, tries, error, ts, changed? (after it was loaded)}}, batch:[OBJECT…] or null, step, rows, bucket,
 * report?:{warned, warnings}, archive? (pipe_archive.h)}. A batch is recorded before it runs
 * under a label made of `step`, so its outcome can be looked up after a failover. */
#include <errno.h>

#include "engine/parser/grammar/files.h"
#include "engine/sql/load/job.h"
#include "engine/sql/query/external/files.h"
#include "engine/sql/query/external/files_batch.h"
#include "engine/common/rpc.h"
#include "engine/common/s3/local.h"
#include "engine/catalog/meta/pipe_archive.h"
#include "lib/data/json.h"

enum {
	POLL_S = 300,
	BATCH_FILES = 256,
	BATCH_BYTES = 1 << 30,
	TRIES = 3,
	PAUSED_MS = 1000,
	POLL_FAILURES = 4, /* transient ones that end the retries of a poll */
	STALLS = 4,        /* retries of a whole batch after errors of unknown cause */
	HASH_MS = 3600 * 1000,
	SEEN_MAX = 100000
};

struct pipe {
	struct sql_job *job;
	struct meta_pipe_archive archive;
	json_t *tried;   /* {key: true} of the failed files that have had their turn */
	unsigned stalls; /* of the recorded batch */
	/* Of the current poll: */
	struct err failure; /* the latest that left files for another try */
	unsigned transient_failures;
	bool postponed; /* it skipped such a file */
};

static int64_t batch_bytes(const struct sql_job *j)
{
	const char *size = data_get_str(j->is, "properties.batch_size");
	return size ? sql_parse_size(size) : BATCH_BYTES;
}

static int retry(struct sql_job *j, const json_t *which, struct err *err)
{
	json_t *seen = json_object_get(j->is, "seen");
	bool any = json_is_true(which);
	for (void *at = json_object_iter(seen); at; at = json_object_iter_next(seen, at)) {
		autofree char *path = xasprintf("s3://%s/%s", data_text(j->is, "bucket"),
		                                json_object_iter_key(at));
		if (!data_is(json_object_iter_value(at), "state", "ERROR") ||
		    !(json_is_true(which) ? !data_get(json_object_iter_value(at), "changed")
		                          : str_eqs(data_str(which), path)))
			continue;
		json_object_update_new(json_object_iter_value(at),
		                       json_pack("{s:s, s:i}", "state", "UNLOADED", "tries", 1));
		any = true;
	}
	if (data_is(j->is, "state", "FINISHED"))
		json_object_set_new(j->is, "state", json_string("RUNNING"));
	return any ? 0
	           : err_set(err, SQL_ERR(1064), "The pipe has no failed file '%.300s'",
	                     data_str(which).p);
}

static int check(struct sql_job *j, const json_t *changes, struct err *err)
{
	const struct sql_query_context cx = sql_session_context(j->session);
	const json_t *files = json_object_get(changes, "files");
	struct str ingest = str_of(data_text(j->is, "properties.auto_ingest"));
	_cleanup_json_ json_t *s3 = NULL;
	const char *key;
	if (sql_job_check_properties(j, "poll_interval batch_files history_files",
	                             "auto_ingest batch_size", "", err) < 0 ||
	    (files && (sql_files_check(files, false, err) < 0 ||
	               sql_files_target(&cx, files, &s3, &key, err) < 0)))
		return err->code;
	if (sql_job_number(j, "history_files", 0) > SEEN_MAX)
		return err_set(err, SQL_ERR(1064), "HISTORY_FILES must be at most %d", SEEN_MAX);
	if (!batch_bytes(j))
		return err_set(err, SQL_ERR(1064), "BATCH_SIZE must be a size, such as 256MB");
	if (ingest.len && !str_caseeqs(ingest, "true") && !str_caseeqs(ingest, "false"))
		return err_set(err, SQL_ERR(1064), "AUTO_INGEST must be TRUE or FALSE");
	json_object_update_missing_new(j->is, json_pack("{s:O*, s:i}", "bucket",
	                                                json_object_get(s3, "bucket"), "step", 0));
	return data_get(changes, "retry") ? retry(j, data_get(changes, "retry"), err) : 0;
}

static int advance(struct sql_job *j, json_t *fields, json_t *removed, struct err *err)
{
	json_int_t step = data_get_int(j->is, "step", 0);
	json_object_set_new(fields, "step", json_integer(step + 1));
	return sql_job_rewrite(j, json_pack("{s:I}", "step", step), fields, removed, err);
}

static const char *set_label(struct sql_job *j)
{
	(void)snprintf(j->session->label, sizeof(j->session->label), "pipe_%lld_%lld",
	               (long long)j->id, (long long)data_get_int(j->is, "step", 0));
	return j->session->label;
}

/* NULL for a file that is new or was overwritten. */
static const json_t *state_of(const struct sql_job *j, const json_t *object)
{
	const json_t *state =
		json_object_get(json_object_get(j->is, "seen"), data_text(object, "key"));
	return data_is(state, "etag", data_text(object, "etag")) ? state : NULL;
}

/* A pipe follows its table through a rename. */
static int insert(struct sql_job *j, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(SQL_TEXT_MAX);
	struct sql_parser p;
	sql_parser_init(&p, str_of(data_text(j->is, "insert")), NULL);
	(void)sql_accept(&p, "INSERT INTO");
	do
		sql_advance(&p);
	while (sql_accept(&p, "."));
	sql_add_name(&sql, "INSERT INTO default_catalog.", j->db);
	sql_add_name(&sql, ".", j->table);
	sql_files_add_batch(&sql, str_of(p.sql.p + p.last_end), json_object_get(j->is, "batch"));
	return j->execute(j->session, buf_str(&sql), &j->sink, err);
}

/* No client sees the warnings of a pipe's INSERT, such as those about rounded values. NULL if it had none. */
static json_t *report_of(const struct sql_job *j)
{
	if (!json_array_size(j->session->warnings))
		return NULL;
	json_t *messages = json_array();
	DATA_EACH(warning, j->session->warnings)
		json_array_append_new(messages, json_string(data_text(warning, "message")));
	return json_pack("{s:I, s:o}", "warned",
	                 (json_int_t)data_get_int(j->is, "report.warned", 0) + 1, "warnings",
	                 messages);
}

static json_t *entry_of(const json_t *object, const char *state, int tries, const char *error)
{
	return json_pack("{s:s, s:O, s:O, s:s, s:i, s:o, s:I}", "md5", data_text(object, "md5"),
	                 "etag", data_get(object, "etag"), "bytes", data_get(object, "bytes"),
	                 "state", state, "tries", tries, "error", data_json_string(error, "failed"),
	                 "ts", (json_int_t)clock_real_ms());
}

/* Only a permanent error counts as a try. */
static json_t *failed_entry(struct pipe *p, const json_t *object, const struct err *failure)
{
	int tries = (int)data_get_int(state_of(p->job, object), "tries", 0) +
	            !background_is_transient(failure);
	autofree char *name = sql_job_name(p->job);
	if (tries < TRIES)
		p->failure = *failure;
	else
		background_give_up(BACKGROUND_PIPE, failure, "%s: %s", name,
		                   data_text(object, "key"));
	return entry_of(object, tries < TRIES ? "UNLOADED" : "ERROR", tries, failure->msg);
}

/* An error of unknown cause is usually the cluster's, and batches load faster than single files. But one file may be to blame. */
static bool keeps_batch(struct pipe *p, struct err *failure)
{
	if (sql_err_no(failure->code) != 1105 ||
	    (failure->cause != RPC_CAUSE_NONE && failure->cause != RPC_CAUSE_UNKNOWN))
		return false;
	failure->cause = RPC_CAUSE_UNAVAILABLE;
	return !state_of(p->job, data_get(p->job->is, "batch.0")) && p->stalls++ < STALLS;
}

/* Runs the recorded batch unless it has committed, and records the outcome. After a failure of the cluster or of the pipe itself, which
 * it returns, the batch stays recorded. */
static int finish_batch(struct pipe *p, struct err *err)
{
	struct sql_job *j = p->job;
	_cleanup_json_ json_t *open = meta_txn_by_label(j->meta, j->db, set_label(j));
	char state[META_TXN_STATE_MAX];
	if (open &&
	    meta_txn_abort(j->meta, data_get_int(open, "txn", 0), "its pipe restarted", err) < 0)
		return err->code;
	meta_txn_state(j->meta, j->db, j->session->label, state);
	j->rows = 0;
	json_array_clear(j->session->warnings);
	int rc = strcmp(state, "FINISHED") == 0
	                 ? 0
	                 : sql_job_run_bound(j, META_MAY(INSERT), insert, err);
	meta_txn_state(j->meta, j->db, j->session->label, state);
	if (rc < 0 &&
	    (j->stop || rc == SQL_ERR(5905) || rc == SQL_ERR(5203) || rc == SQL_ERR(1146) ||
	     sql_job_word_in(state, "RUNNING FINISHED") || keeps_batch(p, err)))
		return rc;
	p->stalls = 0;
	json_t *seen = json_object();
	p->transient_failures += rc < 0 && background_is_transient(err);
	DATA_EACH(object, json_object_get(j->is, "batch"))
		json_object_set_new(seen, data_text(object, "key"),
		                    rc < 0 ? failed_entry(p, object, err)
		                           : entry_of(object, "FINISHED", 1, ""));
	return advance(j,
	               json_pack("{s:o*, s:o, s:n, s:I}", "report", rc == 0 ? report_of(j) : NULL,
	                         "seen", seen, "batch", "rows",
	                         data_get_int(j->is, "rows", 0) + (json_int_t)j->rows),
	               NULL, err);
}

/* Failed files take turns across polls, so that those that keep failing delay neither the others nor new ones. */
static bool takes_turn(struct pipe *p, const char *key)
{
	bool waits = p->transient_failures >= POLL_FAILURES || json_object_get(p->tried, key);
	p->postponed |= waits;
	return !waits && json_object_set_new(p->tried, key, json_true()) == 0;
}

/* The files of a failed batch are retried one by one, so that a damaged one does not block the others. */
static json_t *next_batch(struct pipe *p, const json_t *objects, size_t *at)
{
	const struct sql_job *j = p->job;
	json_t *batch = json_array();
	int64_t bytes = batch_bytes(j), files = sql_job_number(j, "batch_files", BATCH_FILES);
	for (; *at < json_array_size(objects) && bytes > 0 && files > 0; ++*at) {
		json_t *object = json_array_get(objects, *at);
		const json_t *state = state_of(j, object);
		if (state ? !data_is(state, "state", "UNLOADED")
		          : meta_pipe_archive_has(&p->archive, j->is, object))
			continue;
		if (state && json_array_size(batch))
			break;
		if (state && !takes_turn(p, data_text(object, "key")))
			continue;
		json_array_append(batch, object);
		bytes -= data_get_int(object, "bytes", 0);
		files = state ? 0 : files - 1;
	}
	return batch;
}

/* In a directory, a listed ETag changes when the file is copied. A loaded file with the same content takes the new ETag. */
static int recognize(struct pipe *p, struct s3_client *client, const struct s3_target *t,
                     json_t *object, json_t *changes, struct err *err)
{
	struct sql_job *j = p->job;
	const char *key = data_text(object, "key");
	const json_t *state = json_object_get(json_object_get(j->is, "seen"), key);
	const struct s3_wait wait = { deadline_in(HASH_MS), .should_stop = sql_job_stops,
		                      .arg = j };
	struct s3_object content, listed = { .bytes = data_get_int(object, "bytes", 0) };
	bool same = state_of(j, object) != NULL, loaded = data_is(state, "state", "FINISHED");
	data_get_copy(object, "etag", listed.etag, sizeof(listed.etag));
	if (same && *data_text(state, "md5"))
		return json_object_set(object, "md5", json_object_get(state, "md5"));
	if (meta_pipe_archive_has(&p->archive, j->is, object))
		return 0;
	int rc = s3_head(client, t, key, &wait, &content, err);
	if (rc == 0)
		rc = s3_get_ranges(client, t, key, &listed, NULL, 0, -1, &wait, err);
	if (rc != 0)
		return rc;
	json_object_set_new(object, "md5", json_string(content.etag));
	if (meta_pipe_archive_has(&p->archive, j->is, object))
		json_object_set_new(changes, key, entry_of(object, "FINISHED", 1, ""));
	else if (loaded && (same || data_is(state, "md5", content.etag) ||
	                    (!*data_text(state, "md5") &&
	                     s3_local_is_copy(data_text(state, "etag"), listed.etag))))
		json_object_set_new(
			changes, key,
			json_pack("{s:s, s:s}", "etag", listed.etag, "md5", content.etag));
	return 0;
}

/* A file that changes or disappears meanwhile is left for the next poll. */
static int recognize_all(struct pipe *p, json_t *found, struct err *err)
{
	struct sql_job *j = p->job;
	_cleanup_s3_target_ struct s3_target t = { 0 };
	_cleanup_(s3_client_freep) struct s3_client *client = NULL;
	if (s3_target_decode(json_object_get(found, "s3"), &t, err) < 0 || !s3_in_folder(&t) ||
	    !j->session->server->bucket_folder)
		return 0;
	if (s3_client_new(j->session->server->bucket_folder, &client, err) < 0)
		return err->code;
	_cleanup_json_ json_t *changes = json_object(), *stable = json_array();
	DATA_EACH(object, json_object_get(found, "objects")) {
		int rc = recognize(p, client, &t, object, changes, err);
		if (rc == -ECANCELED)
			return rc;
		if (rc != -ESTALE) /* the load itself reports any other failure */
			json_array_append(stable, object);
	}
	json_object_set(found, "objects", stable);
	return json_object_size(changes)
	               ? sql_job_update(j, NULL, json_pack("{s:O}", "seen", changes), err)
	               : 0;
}

/* Only between batches, because it changes the step. */
static int archive_excess(struct sql_job *j, struct err *err)
{
	for (;;) {
		_cleanup_json_ json_t *removed = json_pack("{s:[]}", "seen");
		json_t *fields = meta_pipe_archive_excess(
			j->is, (size_t)sql_job_number(j, "history_files", SEEN_MAX),
			json_object_get(removed, "seen"));
		if (!fields)
			break;
		if (advance(j, fields, removed, err) < 0)
			return err->code;
	}
	return 0;
}

static int bound_history(struct sql_job *j, struct err *err)
{
	if (archive_excess(j, err) < 0)
		return err->code;
	if (json_object_size(json_object_get(j->is, "seen")) < (size_t)SEEN_MAX * 2)
		return 0;
	return err_set(err, SQL_ERR(1114),
	               "Over %d files of the pipe have failed; correct the cause, then "
	               "use RETRY ALL and RESUME",
	               SEEN_MAX);
}

static bool has_changed(struct pipe *p, const json_t *object)
{
	const json_t *is = p->job->is, *state = json_object_get(json_object_get(is, "seen"),
	                                                        data_text(object, "key"));
	if (state)
		return !state_of(p->job, object) &&
		       (data_is(state, "state", "FINISHED") || data_get(state, "changed"));
	return meta_pipe_archive_has_key(&p->archive, is, object) &&
	       !meta_pipe_archive_has(&p->archive, is, object);
}

static bool replaces_rows(const struct sql_job *j)
{
	_cleanup_meta_rdunlock_ struct meta *m = j->meta;
	meta_rdlock(m);
	const struct meta_table *t = meta_table(m, j->db, j->table);
	return t && (t->keys_type == META_KEYS_PRIMARY || t->keys_type == META_KEYS_UNIQUE);
}

/* A loaded file that was overwritten would add its rows beside the old ones, so it waits for RETRY FILE. */
static int hold_changed(struct pipe *p, const json_t *objects, struct err *err)
{
	struct sql_job *j = p->job;
	_cleanup_json_ json_t *held = json_object();
	struct err why = ERR_INIT;
	(void)err_set(&why, SQL_ERR(1064),
	              "The file changed after it was loaded; delete its old rows, then run ALTER "
	              "PIPE ... RETRY FILE");
	DATA_EACH(object, replaces_rows(j) ? NULL : objects) {
		if (!has_changed(p, object))
			continue;
		autofree char *name = sql_job_name(j);
		json_t *entry = entry_of(object, "ERROR", TRIES, why.msg);
		json_object_set_new(entry, "changed", json_true());
		json_object_set_new(held, data_text(object, "key"), entry);
		background_give_up(BACKGROUND_PIPE, &why, "%s: %s", name, data_text(object, "key"));
	}
	return json_object_size(held)
	               ? sql_job_update(j, NULL, json_pack("{s:O}", "seen", held), err)
	               : 0;
}

static int load_page(struct pipe *p, const json_t *objects, struct err *err)
{
	struct sql_job *j = p->job;
	for (size_t at = 0; !j->stop;) {
		if (data_get(j->is, "batch.0") &&
		    (sql_job_authorize(j, META_MAY(INSERT), err) < 0 || finish_batch(p, err) < 0))
			return err->code;
		if (p->transient_failures >= 2 * POLL_FAILURES) { /* new files fail too */
			*err = p->failure;
			return err->code;
		}
		if (!at && hold_changed(p, objects, err) < 0)
			return err->code;
		_cleanup_json_ json_t *batch = next_batch(p, objects, &at);
		if (!json_array_size(batch))
			return archive_excess(j, err);
		if ((!state_of(j, json_array_get(batch, 0)) && bound_history(j, err) < 0) ||
		    advance(j, json_pack("{s:O}", "batch", batch), NULL, err) < 0)
			return err->code;
	}
	return 0;
}

/* Fails also if a file has failed that will be tried again. */
static int load_new_files(struct pipe *p, struct err *err)
{
	struct sql_job *j = p->job;
	const struct sql_query_context cx = sql_session_context(j->session);
	_cleanup_json_ json_t *page = json_object();
	if (p->transient_failures < POLL_FAILURES)
		json_object_clear(p->tried);
	p->failure.code = 0;
	p->transient_failures = 0;
	p->postponed = false;
	while (page && !j->stop) {
		_cleanup_json_ json_t *found = NULL;
		if (sql_files_list(&cx, json_object_get(j->is, "files"), page, &found, err) < 0 ||
		    recognize_all(p, found, err) < 0 ||
		    load_page(p, json_object_get(found, "objects"), err) < 0)
			return err->code;
		json_decref(page);
		page = json_incref(json_object_get(found, "next"));
	}
	*err = p->failure;
	return err->code;
}

static int follow(struct pipe *p, struct err *err)
{
	struct sql_job *j = p->job;
	for (int64_t wait = 0; sql_job_sleep(j, wait);) {
		int rc = sql_job_authorize(j, META_MAY(INSERT), err);
		bool running = data_is(j->is, "state", "RUNNING");
		wait = PAUSED_MS;
		if (rc < 0 && (running || !*j->table))
			return rc;
		/* A committed batch is recorded before its label expires, also during SUSPEND or while listings fail. */
		char state[META_TXN_STATE_MAX];
		meta_txn_state(j->meta, j->db, set_label(j), state);
		if ((strcmp(state, "FINISHED") == 0 && finish_batch(p, err) < 0) || !running)
			continue;
		rc = load_new_files(p, err);
		if (rc == SQL_ERR(5203) || rc == SQL_ERR(1146) || rc == SQL_ERR(1114))
			return rc;
		if (rc == 0 && p->postponed)
			continue;
		wait = sql_job_report(j, rc < 0 ? err : NULL);
		sql_job_note(j, rc < 0 ? err->msg : "");
		if (rc == 0 && !j->stop &&
		    !sql_files_flag(json_object_get(j->is, "properties"), "auto_ingest", true))
			return sql_job_update(j, NULL, json_pack("{s:s}", "state", "FINISHED"),
			                      err);
		if (rc == 0)
			wait = 1000 * sql_job_number(j, "poll_interval", POLL_S);
	}
	return 0;
}

static int run(struct sql_job *j, struct err *err)
{
	struct pipe p = { .job = j, .tried = json_object() };
	int rc = follow(&p, err);
	meta_pipe_archive_release(&p.archive);
	json_decref(p.tried);
	return rc;
}

const struct sql_job_type sql_pipe = { .name = "pipe",
	                               .reported_as = BACKGROUND_PIPE,
	                               .first = "RUNNING",
	                               .paused = "SUSPEND",
	                               .privilege = META_MAY(INSERT),
	                               .check = check,
	                               .run = run };
