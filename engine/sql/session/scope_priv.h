/* The variables that change how a statement is parsed or planned. Thread: that of the session. */
#ifndef ROOST_ENGINE_SQL_SCOPE_PRIV_H
#define ROOST_ENGINE_SQL_SCOPE_PRIV_H

#include "engine/common/exec/preagg.h"
#include "engine/parser/dialect/mode.h"
#include "engine/planner/query/rules.h"
#include "engine/sql/session/run.h"

static inline unsigned modes(struct sql_session *s)
{
	autofree char *value = sql_session_text(s, "sql_mode");
	unsigned ret = 0;
	(void)sql_mode_parse(value, &ret, NULL); /* one of an older version: as if not set */
	/* A job's text was translated when it was created, whatever the global dialect is now. */
	const char *stored = s->runs_stored ? map_get(s->variables, "sql_dialect") : NULL;
	const enum sql_dialect dialect = stored ? sql_dialect_named(stored) : s->dialect;
	const bool trino = dialect != SQL_DIALECT_STARROCKS;
	if (trino && ret & SQL_MODE_STANDARD) /* its translation relies on the default rules */
		ret ^= SQL_MODE_STANDARD | SQL_MODE_DATES_NEED_INTERVALS;
	/* Jobs do not store the type that 1e9 had when they were created. */
	return ret | (dialect == SQL_DIALECT_ATHENA ? SQL_MODE_ATHENA : 0) |
	       (trino ? SQL_MODE_TRINO : 0) | (s->runs_stored ? SQL_MODE_DOUBLE_EXPONENTS : 0) |
	       (sql_session_bool(s, "enable_groupby_use_output_alias") ? SQL_MODE_ALIASES_FIRST
	                                                               : 0);
}

static inline int summaries(struct sql_session *s)
{
	autofree char *value = sql_session_text(s, "roost_scan_summaries");
	const int mode = exec_summaries_named(value);
	return mode < 0 ? PREAGG_SUMMARIES_OFF : mode;
}

static inline unsigned disabled_rules(struct sql_session *s)
{
	autofree char *value = sql_session_text(s, "roost_disabled_rules");
	unsigned rules = 0;
	(void)plan_rules_parse(value, &rules); /* a newer FE may have set other names globally */
	return rules;
}

#endif
