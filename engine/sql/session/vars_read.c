/* Reads a session's system variables as the values that they stand for. */
#include "engine/sql/session/vars.h"

#include <string.h>
#include <strings.h>

#include "engine/sql/session/charset.h"

int64_t sql_session_int(struct sql_session *s, const char *variable, int64_t absent)
{
	autofree char *text = NULL;
	int64_t v = 0;
	if (sql_var_get(s, variable, SQL_SCOPE_SESSION, &text, NULL, NULL) < 0 ||
	    str_to_i64(str_of(text), &v) < 0)
		return absent;
	return v;
}

bool sql_session_bool(struct sql_session *s, const char *variable)
{
	autofree char *text = NULL;
	return sql_var_get(s, variable, SQL_SCOPE_SESSION, &text, NULL, NULL) == 0 &&
	       strcmp(text, "true") == 0;
}

bool sql_session_uses_latin1(struct sql_session *s, const char *variable)
{
	return s && str_caseeqs(str_of(map_get(s->variables, variable)), "latin1");
}

bool sql_session_has_declared_charset(struct sql_session *s)
{
	return map_get(s->variables, "character_set_client");
}

bool sql_session_is_auto(struct sql_session *s, const char *variable)
{
	autofree char *text = sql_session_text(s, variable);
	return strcasecmp(text, "auto") == 0;
}

bool sql_session_limits_rows(struct sql_session *s)
{
	return map_get(s->variables, "sql_select_limit") &&
	       sql_session_int(s, "sql_select_limit", INT64_MAX) != INT64_MAX;
}
