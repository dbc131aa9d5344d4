#include "engine/sql/mv/timing.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/grammar/schedule.h"
#include "engine/sql/jobs/schedule.h"
#include "engine/sql/query/views/mv_priv.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

int sql_mv_schedule(const struct sql_query_context *cx, json_t *properties, bool immediate,
                    struct err *err)
{
	struct sql_schedule s = { cx->zone, .every = sql_schedule_every(
						    ast_str(properties, SQL_MV_REFRESH)) };
	time_t now = (time_t)(clock_real_ms() / 1000);
	int64_t slot = 0;
	if (!s.every)
		return 0;
	if (sql_schedule_start(ast_str(properties, SQL_SCHEDULE_START), now, &s, err) < 0 ||
	    sql_schedule_slot(&s, now, &slot, err) < 0)
		return err->code;
	json_object_set_new(properties, SQL_MV_SCHEDULE,
	                    json_sprintf("%lld %s", (long long)s.start, s.zone));
	json_object_set_new(properties, SQL_MV_SLOT,
	                    json_sprintf("%lld", (long long)slot - immediate));
	return 0;
}

int sql_mv_slot(const char *schedule, int64_t every, int64_t *ret, struct err *err)
{
	char *zone = NULL;
	struct sql_schedule s = { .start = strtoll(schedule, &zone, 10), .every = every };
	s.zone = zone + (*zone == ' ');
	return sql_schedule_slot(&s, (time_t)(clock_real_ms() / 1000), ret, err);
}

static bool is_excluded(const char *db, struct str table, const char *list)
{
	for (struct str rest = str_of(list), one; rest.len && str_split(&rest, ',', &one);) {
		one = str_trim(one);
		autofree char *local = xasprintf("%s.%.*s", db, STR_ARG(one));
		if (str_eq(one, table) || str_eqs(table, local))
			return true;
	}
	return false;
}

uint64_t sql_mv_trigger_state(struct meta *m, const char *db, const json_t *properties)
{
	uint64_t state = 1;
	for (struct str rest = str_of(ast_str(properties, SQL_MV_READS)), name;
	     rest.len && str_split(&rest, '\n', &name);) {
		const struct meta_table *t = sql_mv_table_called(m, name);
		if (!t || is_excluded(db, name, ast_str(properties, "excluded_trigger_tables")))
			continue;
		const int64_t version[] = { t->id, t->version };
		state = str_hash((struct str){ (const char *)version, sizeof(version) }, state);
	}
	return state >> 1 | 1;
}

/* set is stolen. Nothing is written if the view has the same value under `key` already. */
static void record(struct meta *m, int64_t view, const char *key, json_t *set)
{
	_cleanup_json_ json_t *properties = set;
	struct err err = ERR_INIT;
	meta_rdlock(m);
	const struct meta_table *t = meta_table_by_id(m, view);
	json_t *change =
		t && !t->discarded_ts && strcmp(ast_str(t->properties, key), ast_str(set, key)) != 0
			? json_pack("{s:s, s:s, s:I, s:[{s:s, s:O}]}", "db", t->db, "name", t->name,
	                            "ts", (json_int_t)clock_real_ms(), "steps", "do", "set",
	                            "properties", properties)
			: NULL;
	meta_rdunlock(m);
	if (change && meta_submit(m, META_ALTER_TABLE, change, NULL, &err) < 0)
		log_warn("view=%lld could not record its refresh: %s", (long long)view, err.msg);
}

void sql_mv_record_slot(struct meta *m, int64_t view, int64_t slot)
{
	record(m, view, SQL_MV_SLOT,
	       json_pack("{s:o}", SQL_MV_SLOT, json_sprintf("%lld", (long long)slot)));
}

void sql_mv_record_outcome(struct meta *m, int64_t view, const struct err *failure)
{
	record(m, view, SQL_MV_ERROR,
	       json_pack("{s:o, s:o, s:o}", SQL_MV_ERROR,
	                 data_json_string(failure ? failure->msg : "", "The refresh failed"),
	                 SQL_MV_ERROR_CODE,
	                 json_sprintf("%d", failure ? (int)sql_err_no(failure->code) : 0),
	                 SQL_MV_ERROR_TS, json_sprintf("%lld", (long long)clock_real_ms())));
}

void sql_mv_record_stop(struct meta *m, int64_t view, bool stopped)
{
	record(m, view, SQL_MV_STOPPED, json_pack("{s:s}", SQL_MV_STOPPED, stopped ? "true" : ""));
}

size_t sql_mv_count_failed(struct meta *m)
{
	size_t at = 0, n = 0;
	meta_rdlock(m);
	for (const struct meta_table *t; (t = meta_next_table(m, NULL, &at));)
		n += *ast_str(t->properties, SQL_MV_ERROR) != 0;
	meta_rdunlock(m);
	return n;
}
