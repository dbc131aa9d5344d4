/* information_schema.tasks and stream_loads. */
#include "engine/parser/dialect/redact.h"
#include "engine/sql/jobs/tasks.h"
#include "engine/sql/session/infoschema.h"
#include "engine/sql/session/authorize.h"
#include "engine/common/types/value.h"
#include "lib/data/json.h"

static void add_schedule(struct sql_rows *rows, const json_t *schedule)
{
	char start[TYPES_TIME_TEXT];
	types_time_text(data_get_int(schedule, "start", 0) * 1000000, false, start);
	if (schedule)
		sql_rows_addf(rows, "PERIODICAL START(%s) EVERY(%lld SECONDS)", start,
		              (long long)data_get_int(schedule, "every", 0));
	else
		sql_rows_add(rows, "MANUAL");
}

void sql_infoschema_tasks(struct sql_session *s, struct sql_rows *rows)
{
	_cleanup_json_ json_t *tasks = meta_definitions(s->server->meta, SQL_TASK);
	bool all = sql_is_operator(s);
	DATA_EACH(task, tasks) {
		if (!all && !sql_task_is_own(s, task))
			continue;
		_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
		DATA_EACH(step, data_get(task, "is.steps")) {
			(void)buf_adds(&text, step_at ? " THEN " : "");
			(void)sql_redact(data_str(step), &text);
		}
		sql_rows_add(rows, data_text(task, "name"));
		sql_rows_add_time(rows, data_get_int(task, "is.created", 0));
		add_schedule(rows, data_get(task, "is.schedule"));
		sql_rows_addf(rows, "%.*s", STR_ARG(meta_catalog_name(data_text(task, "is.db"))));
		sql_rows_add(rows, meta_db_name(data_text(task, "is.db")));
		sql_rows_add(rows, buf_cstr(&text));
		sql_rows_add_time(rows, data_get_int(task, "is.expires", 0));
		sql_rows_add(rows, data_text(task, "is.user"));
		sql_rows_add(rows, data_get_bool(task, "is.suspended", false) ? "PAUSE" : "ACTIVE");
	}
}

void sql_infoschema_stream_loads(struct sql_session *s, struct sql_rows *rows)
{
	static const char *const shown[] = { "LABEL",     "ID",         "ID",
		                             "DB_NAME",   "TABLE_NAME", "STATE",
		                             "ERROR_MSG", "SINK_ROWS",  "LOAD_FINISH_TIME" };
	_cleanup_sql_rows_ struct sql_rows loads = { 0 };
	(void)sql_infoschema_rows(s, "loads", &loads, NULL);
	for (size_t r = 0; r < sql_rows_count(&loads); r++) {
		char *const *row = &loads.cells.v[r * loads.n_columns];
		bool streamed =
			str_starts(str_of(row[sql_rows_column(&loads, STR_LIT("TYPE"))]), "STREAM");
		for (size_t i = 0; streamed && i < ARRAY_LEN(shown); i++)
			sql_rows_add(rows, row[sql_rows_column(&loads, str_of(shown[i]))]);
	}
}
