/* The statements that create and control load jobs. */
#include <ctype.h>

#include "engine/parser/dialect/seal.h"
#include "engine/sql/jobs/tasks.h"
#include "engine/sql/load/routine.h"
#include "engine/sql/query/views/materialized.h"
#include "engine/sql/session/authorize.h"
#include "engine/catalog/state/access/secret.h"
#include "engine/sql/session/retry.h"
#include "lib/data/json.h"

enum { ACTIVE_MAX = 256 }; /* of each type */

struct search {
	const char *type, *name;
	int64_t db_id;
	size_t active;
};

static bool is_named(void *arg, const json_t *d)
{
	struct search *s = arg;
	if (!data_is(d, "is.type", s->type))
		return false;
	s->active += !data_get(d, "is.ended");
	return data_is(d, "is.name", s->name) && data_get_int(d, "is.db_id", 0) == s->db_id;
}

static void lower_names(json_t *properties)
{
	_cleanup_json_ json_t *given = json_copy(properties);
	json_object_clear(properties);
	for (void *at = json_object_iter(given); at; at = json_object_iter_next(given, at)) {
		autofree char *name = xstrdup(json_object_iter_key(at));
		for (char *c = name; *c; c++)
			*c = (char)tolower((unsigned char)*c);
		json_object_set(properties, name, json_object_iter_value(at));
	}
}

static int set_table(struct sql_job *j, const char *db, struct err *err)
{
	_cleanup_(sql_statement_freep) struct sql_statement *insert = NULL;
	if (data_get(j->is, "insert")) {
		if (sql_statement_parse(str_of(data_text(j->is, "insert")), db, &insert, err) < 0)
			return err->code;
		if (insert->files || insert->label || (insert->db && strcmp(insert->db, db) != 0))
			return err_set(err, SQL_ERR(1064),
			               "A pipe must insert into a table of its own database, "
			               "without a label");
		json_object_set_new(j->is, "table", json_string(insert->name));
	}
	meta_rdlock(j->meta);
	const struct meta_table *t = sql_show_find(j->session, db, data_text(j->is, "table"), err);
	json_object_set_new(j->is, "table_id", json_integer(t ? t->id : 0));
	meta_rdunlock(j->meta);
	return t ? sql_check_materialized(j->session->server, db, data_text(j->is, "table"), false,
	                                  err)
	         : err->code;
}

/* The owner can always control a job, and so can operators once its table is gone. */
static int may_control(struct sql_job *j, struct err *err)
{
	int rc = sql_job_authorize(j, sql_job_type(j->is)->privilege, err);
	return sql_task_is_own(j->session, j->definition) ||
	                       (rc == SQL_ERR(1146) && sql_is_operator(j->session))
	               ? 0
	               : rc;
}

static int drop(struct sql_job *j, struct err *err)
{
	return may_control(j, err) < 0
	               ? err->code
	               : sql_session_submit(j->session, META_REDEFINE,
	                                    json_pack("{s:s, s:s}", "kind", META_LOAD_JOB, "name",
	                                              data_text(j->definition, "name")),
	                                    err);
}

static int create(struct sql_job *last, const struct sql_statement *st, const char *db,
                  const struct search *found, struct err *err)
{
	struct sql_session *s = last->session;
	const struct sql_job_type *type = sql_job_type(st->payload);
	bool replace = last->is && strcmp(st->other, "replace") == 0;
	_cleanup_json_ json_t *is = sql_owner_of(s);
	struct sql_job j = { .session = s, .meta = last->meta, .is = is };
	s->skipped = last->is && !replace &&
	             (!data_get(last->is, "ended") || data_is(last->is, "state", "FINISHED"));
	if (s->skipped)
		return st->if_exists
		               ? 0
		               : err_set(err, SQL_ERR(1064),
		                         "The %s name '%s' has already been used in database '%s'",
		                         type->name, found->name, db);
	if (found->active >= ACTIVE_MAX)
		return err_set(err, SQL_ERR(1064), "At most %d %s jobs can be active", ACTIVE_MAX,
		               type->name);
	json_object_update(is, st->payload);
	if (strlen(found->name) > META_TXN_LABEL_MAX ||
	    json_object_update_new(
		    is, json_pack("{s:s, s:s, s:I, s:s, s:i, s:I}", "name", found->name, "db", db,
	                          "db_id", (json_int_t)found->db_id, "state", type->first, "epoch",
	                          1, "created", (json_int_t)clock_real_ms())) < 0)
		return err_set(err, SQL_ERR(1064), "A job's name must be at most %d bytes of UTF-8",
		               META_TXN_LABEL_MAX);
	if (set_table(&j, db, err) < 0 || sql_job_authorize(&j, type->privilege, err) < 0 ||
	    type->check(&j, st->payload, err) < 0 || (replace && drop(last, err) < 0))
		return err->code;
	/* Named after its predecessor, so that only one of two concurrent statements succeeds. */
	return sql_session_submit(
		s, META_DEFINE,
		json_pack("{s:s, s:o, s:O}", "kind", META_LOAD_JOB, "name",
	                  json_sprintf("%s %s %lld-%lld", type->name, found->name,
	                               (long long)found->db_id, (long long)last->id),
	                  "is", is),
		err);
}

/* Only its owner may redirect a job, which runs with the owner's credentials. */
static int alter(struct sql_job *j, const struct sql_statement *st, json_t *fields, struct err *err)
{
	const struct sql_job_type *type = sql_job_type(j->is);
	_cleanup_json_ json_t *is = json_deep_copy(j->is);
	struct sql_job changed = { .session = j->session, .meta = j->meta, .is = is, .id = j->id };
	if (type == &sql_routine_load && !data_is(is, "state", type->paused))
		return err_set(err, SQL_ERR(1064), "Only supports modification of PAUSED jobs");
	if (data_get(st->payload, "kafka") && !sql_task_is_own(j->session, j->definition) &&
	    sql_may(j->session, META_ON_SYSTEM, NULL, NULL, META_MAY(OPERATE), err) < 0)
		return err->code;
	if (sql_check_new_address(json_object_get(is, "kafka"), data_get(st->payload, "kafka"),
	                          err) < 0)
		return err->code;
	json_object_update_recursive(is, st->payload);
	json_object_update(is, fields);
	if (meta_secret_open_all(json_object_get(is, "kafka"), err) < 0 ||
	    sql_job_authorize(&changed, type->privilege, err) < 0 ||
	    type->check(&changed, st->payload, err) < 0)
		return err->code;
	for (void *at = json_object_iter(is); at; at = json_object_iter_next(is, at))
		if (!json_equal(json_object_iter_value(at),
		                json_object_get(j->is, json_object_iter_key(at))))
			json_object_set(fields, json_object_iter_key(at),
			                json_object_iter_value(at));
	return 0;
}

static int control(struct sql_job *j, const struct sql_statement *st, struct err *err)
{
	const struct sql_job_type *type = sql_job_type(j->is);
	json_int_t now = clock_real_ms(), txn = data_get_int(j->is, "txn", 0);
	_cleanup_json_ json_t *fields =
		json_pack("{s:I}", "epoch", (json_int_t)data_get_int(j->is, "epoch", 0) + 1);
	if (may_control(j, err) < 0 || (txn && meta_txn_abort(j->meta, txn, "cancelled", err) < 0))
		return err->code;
	if (data_get(j->is, "ended") || (txn && meta_txn_committed(j->meta, txn, &(int64_t){ 0 })))
		return err_set(err, SQL_ERR(1064), "The %s '%s' has already ended", type->name,
		               st->name);
	if (strcmp(st->other, "pause") == 0)
		json_object_update_new(fields, json_pack("{s:s, s:s+, s:I}", "state", type->paused,
		                                         "reason", "Paused by ", j->session->user,
		                                         "paused", now));
	else if (strcmp(st->other, "stop") == 0)
		json_object_update_new(fields, json_pack("{s:s, s:s+, s:I}", "state", type->stopped,
		                                         "reason", "Stopped by ", j->session->user,
		                                         "ended", now));
	else if (strcmp(st->other, "resume") == 0)
		json_object_update_new(fields, json_pack("{s:s, s:s, s:i}", "state", type->first,
		                                         "reason", "", "paused", 0));
	else if (alter(j, st, fields, err) < 0)
		return err->code;
	if (data_get(st->payload, "skip") && sql_routine_skip(j, fields, err) < 0)
		return err->code;
	if (json_object_get(fields, "state") && data_get_bool(j->is, "failed", false))
		json_object_set_new(fields, "failed", json_false());
	/* Meanwhile the job may have begun another transaction or batch. */
	return sql_job_update(j,
	                      json_pack("{s:O*, s:O*}", "txn", data_get(j->is, "txn"), "step",
	                                data_get(j->is, "step")),
	                      TAKE_PTR(fields), err);
}

static int run(struct sql_session *s, const struct sql_statement *st, const char *db,
               struct err *err)
{
	struct meta *m = s->server->meta;
	struct search search = { .type = data_text(st->payload, "type"),
		                 .name = st->name ? st->name : sql_session_context(s).query_id };
	meta_rdlock(m);
	search.db_id = meta_db_id(m, db);
	meta_rdunlock(m);
	_cleanup_json_ json_t *all =
		meta_definitions_where(m, META_LOAD_JOB, SIZE_MAX, is_named, &search);
	struct sql_job last = { .session = s, .meta = m };
	DATA_EACH(d, all) {
		if (data_get_int(d, "id", 0) < last.id)
			continue;
		last.definition = d;
		last.is = json_object_get(d, "is");
		last.id = data_get_int(d, "id", 0);
	}
	if (strcmp(st->other, "create") == 0 || strcmp(st->other, "replace") == 0)
		return create(&last, st, db, &search, err);
	s->skipped = !last.is;
	if (!last.is)
		return st->if_exists
		               ? 0
		               : err_set(err, SQL_ERR(1064), "Unknown %s '%.200s' in database '%s'",
		                         search.type, st->name, db);
	return strcmp(st->other, "drop") == 0 ? drop(&last, err) : control(&last, st, err);
}

int sql_run_load_job(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                     struct err *err)
{
	struct sql_retry retry = { .scope = SQL_RETRY_JOB_CONTROL };
	const char *db = NULL;
	if (sql_session_resolve(s, st->db, &db, err) < 0)
		return err->code;
	lower_names(json_object_get(st->payload, "properties"));
	int rc;
	do
		rc = run(s, st, db, err);
	while (sql_retry_again(&retry, sql_retry_cause(rc, NULL, err)));
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}
