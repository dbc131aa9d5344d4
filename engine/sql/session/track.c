/* Session state tracking (session_track_schema, session_track_system_variables), by which drivers follow the current database and
 * autocommit. */
#include "engine/sql/session/session.h"

#include "engine/sql/session/vars.h"

static bool is_tracked(const char *list, const char *name)
{
	struct str rest = str_of(list), one;
	while (str_split(&rest, ',', &one)) {
		one = str_trim(one);
		if (str_eqs(one, "*") || str_caseeqs(one, name))
			return true;
	}
	return false;
}

bool sql_session_changes(struct sql_session *s, sql_change_fn told, void *arg)
{
	autofree char *list = NULL;
	bool any = false;
	if (strcmp(s->told_db, s->db) != 0 && sql_session_bool(s, "session_track_schema")) {
		told(arg, NULL, meta_db_name(s->db));
		any = true;
	}
	(void)snprintf(s->told_db, sizeof(s->told_db), "%s", s->db);
	if (map_count(s->changed) == 0 || sql_var_get(s, "session_track_system_variables",
	                                              SQL_SCOPE_SESSION, &list, NULL, NULL) < 0)
		return any;
	size_t at = 0;
	const char *name;
	void *unused;
	while (map_next(s->changed, &at, &name, &unused)) {
		autofree char *value = NULL;
		enum sql_var_type type;
		if (!is_tracked(list, name) ||
		    sql_var_get(s, name, SQL_SCOPE_SESSION, &value, &type, NULL) < 0)
			continue;
		bool on = type == SQL_VAR_BOOL && strcmp(value, "true") == 0;
		told(arg, name, type != SQL_VAR_BOOL ? value : on ? "ON" : "OFF");
		any = true;
	}
	map_free(s->changed);
	s->changed = map_new(NULL);
	return any;
}
