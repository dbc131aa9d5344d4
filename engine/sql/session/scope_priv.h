/* The session state that cached plans are keyed by. Thread: that of the session. */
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
	const bool trino = stored ? str_caseeqs(str_of(stored), "trino") : s->trino;
	if (trino && ret & SQL_MODE_STANDARD) /* its translation relies on the default rules */
		ret ^= SQL_MODE_STANDARD | SQL_MODE_DATES_NEED_INTERVALS;
	/* Jobs do not store the type that 1e9 had when they were created. */
	return ret | (s->runs_stored ? SQL_MODE_DOUBLE_EXPONENTS : 0) |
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

/* root's plans are of the database alone; another's are his own, and those that an UPDATE was allowed are no SELECT's. */
static inline const char *scope(struct sql_session *s)
{
	/* 0: the defaults of the query cache, with which it plans otherwise */
	int cached = sql_session_is_set(s, "enable_query_cache") ||
	                             sql_session_is_set(s, "roost_query_cache_rows")
	                     ? 1 + sql_session_bool(s, "enable_query_cache")
	                     : 0;
	bool plain = !sql_session_rewrites(s);
	uint64_t preagg =
		sql_session_is_set(s, "roost_scan_aggregation_rows")
			? 1 + (uint64_t)sql_session_int(s, "roost_scan_aggregation_rows", 0)
			: 0;
	preagg = preagg << 2 | (uint64_t)(summaries(s) ^ PREAGG_SUMMARIES_AUTO);
	const unsigned rules = disabled_rules(s);
	autofree char *zone = sql_session_text(s, "time_zone");
	if (!cached && !preagg && !plain && !rules && !*s->temporary &&
	    strcmp(s->user, "root") == 0 && str_eqs(str_of(zone), "UTC"))
		return s->db;
	autofree char *roles = s->roles ? json_dumps(s->roles, JSON_COMPACT) : NULL;
	autofree char *groups = s->groups ? json_dumps(s->groups, JSON_COMPACT) : NULL;
	const char *token = groups ? groups : s->id ? "" : "background";
	const uint64_t rest = str_hash(
		str_of(token), str_hash(str_of(s->temporary), str_hash(str_of(zone), preagg)));
	(void)snprintf(s->scope, sizeof(s->scope), "%s\001%s\001%016llx%d%s", s->db, s->user,
	               (unsigned long long)str_hash(str_of(roles), rest),
	               cached + 3 * plain + 6 * (int)rules, s->changes_table ? "\001" : "");
	return s->scope;
}

#endif
