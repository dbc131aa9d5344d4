#include "engine/sql/load/redact.h"

#include "engine/sql/jobs/tasks.h"
#include "engine/sql/session/authorize.h"
#include "lib/data/json.h"

static void hide_text(json_t *object, const char *key)
{
	if (*data_text(object, key))
		json_object_set_new(object, key, json_string(SQL_ERROR_HIDDEN));
}

/* Only counters stay, so a field that is added later is hidden too. */
void sql_job_hide_report(const json_t *shown, json_t *report)
{
	_cleanup_json_ json_t *keys = json_object_get(shown, "foreign") ? data_keys(report) : NULL;
	DATA_EACH(key, keys)
		if (!json_is_number(json_object_get(report, data_str(key).p)))
			json_object_del(report, data_str(key).p);
}

json_t *sql_jobs_redacted(struct sql_session *s, const char *type, const char *db)
{
	json_t *jobs = sql_jobs_list(s, type, db);
	DATA_EACH(d, sql_is_operator(s) ? NULL : jobs) {
		json_t *is = json_object_get(d, "is"), *seen = json_object_get(is, "seen");
		if (sql_task_is_own(s, d))
			continue;
		json_object_set_new(d, "foreign", json_true());
		hide_text(is, "reason");
		hide_text(is, "message");
		sql_job_hide_report(d, json_object_get(is, "report"));
		for (void *at = json_object_iter(seen); at; at = json_object_iter_next(seen, at))
			hide_text(json_object_iter_value(at), "error");
	}
	return jobs;
}
