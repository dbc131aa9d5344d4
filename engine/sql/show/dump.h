/* How objects appear to mysqldump. Thread: that of the session. */
#ifndef ROOST_ENGINE_SQL_SHOW_DUMP_H
#define ROOST_ENGINE_SQL_SHOW_DUMP_H

#include "engine/sql/session/run.h"

/* mysqldump sets this variable before it reads a definition. */
static inline bool sql_is_dumping(const struct sql_session *s)
{
	return str_eqs(str_of(map_get(s->variables, "sql_quote_show_create")), "true");
}

/* To a dump a materialized view is a view: it is created after the tables, and its rows are skipped. */
static inline bool sql_shows_as_view(const struct sql_session *s, const struct meta_table *t)
{
	return t->view || (json_object_get(t->properties, META_MATERIALIZED) && sql_is_dumping(s));
}

#endif
