#include "engine/sql/load/job.h"

#include "engine/sql/query/external/files.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/warnings.h"
#include "engine/catalog/state/access/secret.h"
#include "engine/parser/dialect/seal.h"
#include "engine/sql/session/binding.h"
#include "lib/data/json.h"

enum { POLL_MS = 20 };

bool sql_job_stops(void *job)
{
	return ((struct sql_job *)job)->stop;
}

bool sql_job_sleep(struct sql_job *j, int64_t ms)
{
	for (struct deadline by = deadline_in(ms); !j->stop && !deadline_passed(by);)
		clock_sleep_ms(POLL_MS);
	return !j->stop;
}

int sql_job_update(struct sql_job *j, json_t *expected, json_t *fields, struct err *err)
{
	return sql_job_rewrite(j, expected, fields, NULL, err);
}

int sql_job_rewrite(struct sql_job *j, json_t *expected, json_t *fields, json_t *removed,
                    struct err *err)
{
	_cleanup_json_ json_t *own = fields;
	json_t *stored = json_deep_copy(own);
	if (meta_secret_enabled())
		sql_seal_definition(stored);
	expected = expected ? expected : json_object();
	json_object_set_new(expected, "epoch", json_integer(data_get_int(j->is, "epoch", 0)));
	int rc = meta_submit(j->meta, META_REDEFINE,
	                     json_pack("{s:I, s:s, s:s, s:o, s:o, s:O*}", "id", (json_int_t)j->id,
	                               "kind", META_LOAD_JOB, "name",
	                               data_text(j->definition, "name"), "if", expected, "is",
	                               stored, "remove", removed),
	                     NULL, err);
	if (rc == 0)
		meta_job_merge(j->is, own, removed);
	else
		j->stop = true; /* the next run starts from what the catalog has */
	return rc;
}

int sql_job_end(struct sql_job *j, const char *state, const char *reason, struct err *err)
{
	return sql_job_update(j, NULL,
	                      json_pack("{s:s, s:o, s:I}", "state", state, "reason",
	                                data_json_string(reason, "failed"), "ended",
	                                (json_int_t)clock_real_ms()),
	                      err);
}

char *sql_job_name(const struct sql_job *j)
{
	return xasprintf("%s.%s", data_text(j->is, "db"), data_text(j->is, "name"));
}

int64_t sql_job_report(struct sql_job *j, const struct err *failure)
{
	autofree char *name = sql_job_name(j);
	if (!failure || !j->stop)
		background_report(sql_job_type(j->is)->reported_as, failure, "%s", name);
	j->failures = failure ? j->failures + 1 : 0;
	return background_backoff_ms(j->failures);
}

void sql_job_note(struct sql_job *j, const char *message)
{
	enum { REPEAT_MS = 60000 }; /* each update invalidates cached plans */
	bool shown = *data_text(j->is, "message");
	json_int_t now = clock_real_ms();
	if (!j->stop &&
	    (*message ? !shown || now - data_get_int(j->is, "noted", 0) > REPEAT_MS : shown))
		(void)sql_job_update(j, NULL,
		                     json_pack("{s:o, s:I}", "message",
		                               data_json_string(message, "failed"), "noted", now),
		                     &(struct err)ERR_INIT);
}

static int bind_table(struct sql_job *j, uint64_t privilege, struct sql_binding *binding,
                      struct err *err)
{
	meta_rdlock(j->meta);
	const struct meta_table *t = meta_table_by_id(j->meta, data_get_int(j->is, "table_id", 0));
	(void)snprintf(j->db, sizeof(j->db), "%s", t ? t->db : "");
	(void)snprintf(j->table, sizeof(j->table), "%s", t ? t->name : "");
	if (t)
		(void)sql_binding_table(binding, t, err); /* a first binding cannot fail */
	meta_rdunlock(j->meta);
	if (!t)
		return err_set(err, SQL_ERR(1146), "Table '%s' was dropped",
		               data_text(j->is, "table"));
	int rc = sql_session_check_user(j->session, err);
	return rc < 0 ? rc : sql_may(j->session, META_ON_ANY, j->db, j->table, privilege, err);
}

int sql_job_authorize(struct sql_job *j, uint64_t privilege, struct err *err)
{
	return bind_table(j, privilege, NULL, err);
}

int sql_job_run_bound(struct sql_job *j, uint64_t privilege,
                      int (*statement)(struct sql_job *j, struct err *err), struct err *err)
{
	for (struct sql_retry retry = { .scope = SQL_RETRY_STATEMENT };;) {
		_cleanup_(sql_binding_clear) struct sql_binding binding = { .encloses = true };
		if (bind_table(j, privilege, &binding, err) < 0)
			return err->code;
		j->session->binding = &binding;
		int rc = statement(j, err);
		j->session->binding = NULL;
		if (rc == SQL_ERR(1146) || rc == SQL_ERR(1049)) /* it may only have another name */
			(void)sql_binding_verify(&binding, j->meta, &(struct err)ERR_INIT);
		if (j->stop || !sql_retry_again(&retry, sql_retry_cause(rc, &binding, err)))
			return rc;
		/* A change of distribution moves the job to a new table. */
		_cleanup_json_ json_t *now = meta_definition(
			j->meta, META_LOAD_JOB, str_of(data_text(j->definition, "name")));
		if (data_get_int(now, "id", 0) == j->id)
			json_object_set(j->is, "table_id", data_get(now, "is.table_id"));
	}
}

static bool has_type(void *type, const json_t *d)
{
	return data_is(d, "is.type", type);
}

json_t *sql_jobs_list(struct sql_session *s, const char *type, const char *db)
{
	struct meta *m = s->server->meta;
	_cleanup_json_ json_t *all = meta_definitions_where(m, META_LOAD_JOB, SIZE_MAX, has_type,
	                                                    (void *)(uintptr_t)type);
	json_t *seen = json_array();
	bool sees_all = sql_is_operator(s);
	meta_rdlock(m);
	DATA_EACH(d, all) {
		const struct meta_table *t = meta_table_by_id(m, data_get_int(d, "is.table_id", 0));
		if ((db && meta_db_id(m, db) != data_get_int(d, "is.db_id", 0)) ||
		    (t && !sql_sees_table(s, t)) ||
		    !(sees_all || data_is(d, "is.user", s->user) || (t && sql_sees_sizes(s, t))))
			continue;
		if (t)
			json_object_update_new(
				data_get(d, "is"),
				json_pack("{s:s, s:s}", "db", t->db, "table", t->name));
		json_array_append(seen, d);
	}
	meta_rdunlock(m);
	return seen;
}

bool sql_job_word_in(const char *word, const char *list)
{
	struct str rest = str_of(list), one;
	while (str_split(&rest, ' ', &one))
		if (one.len && str_eqs(one, word))
			return true;
	return false;
}

int64_t sql_job_number(const struct sql_job *j, const char *property, int64_t absent)
{
	return sql_files_number(json_object_get(j->is, "properties"), property, absent);
}

int sql_job_check_properties(struct sql_job *j, const char *numbers, const char *others,
                             const char *ignored, struct err *err)
{
	json_t *all = json_object_get(j->is, "properties");
	for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at)) {
		const char *name = json_object_iter_key(at);
		int64_t number = sql_job_number(j, name, -1),
			least = strcmp(name, "max_error_number") != 0;
		if (sql_job_word_in(name, numbers)) {
			if (number < least || number > INT32_MAX)
				return err_set(err, SQL_ERR(1064),
				               "The property '%s' must be an integer from %d to %d",
				               name, (int)least, INT32_MAX);
		} else if (sql_job_word_in(name, ignored)) {
			sql_warn(j->session, 1618, "The property '%s' is ignored", name);
		} else if (!sql_job_word_in(name, others)) {
			return err_set(err, SQL_ERR(1064), "Unknown %s property '%.100s'",
			               data_text(j->is, "type"), name);
		}
	}
	return 0;
}
