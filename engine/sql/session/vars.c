#include "engine/sql/session/vars.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "engine/common/exec/preagg.h"
#include "engine/planner/query/rules.h"
#include "engine/sql/session/charset.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/dialect/zone.h"
#include "engine/sql/session/connections.h"
#include "engine/sql/session/tuning.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/session/escapes.h"

/* Behavior follows only the value that a variable shows, never whether it has been set.
 *
 * What values a variable takes, and what becomes of them. Without OBEYED it is a hint, or what clients set without meaning it:
 * accepted with a warning. One whose effect would be missed is FIXED: only its default is taken. */
enum {
	READ_ONLY = 1,
	OBEYED = 2,
	FIXED = 4,
	SECONDS = 8,
	COUNT = 16,
	CHARSET = 32,
	PART = 64,
	DURATION = 128,
	PRICE = 256,
	ISOLATION = 512,
	AUTO = 1024, /* A Boolean or an integer also takes "auto". */
	LOCAL = 2048 /* A global value is stored, but no session inherits it. */
};

#define TEXT(number) #number
#define TEXT_OF(macro) TEXT(macro)

static const struct var {
	const char *name; /* sorted */
	enum sql_var_type type;
	const char *value;
	int flags;
} vars[] = {
	{ "auto_increment_increment", SQL_VAR_INT, "1", FIXED },
	{ "autocommit", SQL_VAR_BOOL, "true", LOCAL },
	{ "big_query_profile_threshold", SQL_VAR_STRING, "100ms", OBEYED | DURATION },
	{ "broadcast_row_limit", SQL_VAR_INT, "15000000", COUNT },
	{ "catalog", SQL_VAR_STRING, "default_catalog", READ_ONLY },
	{ "cbo_decimal_cast_string_strict", SQL_VAR_BOOL, "true", FIXED },
	{ "cbo_enable_low_cardinality_optimize", SQL_VAR_BOOL, "true", 0 },
	{ "cbo_eq_base_type", SQL_VAR_STRING, "decimal", FIXED },
	{ "cbo_push_down_topn_limit", SQL_VAR_INT, "1000", 0 },
	{ "character_set_client", SQL_VAR_STRING, "utf8mb4", CHARSET | LOCAL },
	{ "character_set_connection", SQL_VAR_STRING, "utf8mb4", CHARSET | LOCAL },
	{ "character_set_database", SQL_VAR_STRING, "utf8mb4", 0 },
	{ "character_set_filesystem", SQL_VAR_STRING, "binary", READ_ONLY },
	{ "character_set_results", SQL_VAR_STRING, "utf8mb4", CHARSET | LOCAL },
	{ "character_set_server", SQL_VAR_STRING, "utf8mb4", 0 },
	{ "character_set_system", SQL_VAR_STRING, "utf8mb4", READ_ONLY },
	{ "collation_connection", SQL_VAR_STRING, "utf8mb4_general_ci", 0 },
	{ "collation_database", SQL_VAR_STRING, "utf8mb4_general_ci", 0 },
	{ "collation_server", SQL_VAR_STRING, "utf8mb4_general_ci", 0 },
	{ "default_storage_engine", SQL_VAR_STRING, "OLAP", 0 },
	{ "default_tmp_storage_engine", SQL_VAR_STRING, "OLAP", 0 },
	{ "disable_function_fold_constants", SQL_VAR_BOOL, "false", 0 },
	{ "div_precision_increment", SQL_VAR_INT, "4", FIXED },
	{ "dynamic_overwrite", SQL_VAR_BOOL, "false", OBEYED },
	{ "enable_async_profile", SQL_VAR_BOOL, "true", 0 },
	{ "enable_exchange_pass_through", SQL_VAR_BOOL, "true", 0 },
	{ "enable_group_level_query_queue", SQL_VAR_BOOL, "true", FIXED },
	{ "enable_groupby_use_output_alias", SQL_VAR_BOOL, "false", OBEYED },
	{ "enable_insert_strict", SQL_VAR_BOOL, "true", OBEYED },
	{ "enable_load_profile", SQL_VAR_BOOL, "false", 0 },
	{ "enable_materialized_view_rewrite", SQL_VAR_BOOL, "true", OBEYED },
	{ "enable_multi_cast_limit_push_down", SQL_VAR_BOOL, "true", 0 },
	{ "enable_optimize_skew_join_by_broadcast_skew_values", SQL_VAR_BOOL, "true", 0 },
	{ "enable_optimize_skew_join_by_query_rewrite", SQL_VAR_BOOL, "true", 0 },
	{ "enable_pipeline_engine", SQL_VAR_BOOL, "true", 0 },
	{ "enable_plan_analyzer", SQL_VAR_BOOL, "false", 0 },
	{ "enable_profile", SQL_VAR_BOOL, "false", OBEYED },
	{ "enable_query_cache", SQL_VAR_BOOL, "auto", OBEYED | AUTO },
	{ "enable_query_queue_load", SQL_VAR_BOOL, "true", OBEYED },
	{ "enable_query_queue_select", SQL_VAR_BOOL, "true", OBEYED },
	{ "enable_query_queue_statistic", SQL_VAR_BOOL, "false", 0 },
	{ "enable_recursive_cte", SQL_VAR_BOOL, "true", 0 },
	{ "enable_resource_group", SQL_VAR_BOOL, "true", FIXED },
	{ "enable_rewrite_simple_agg_to_meta_scan", SQL_VAR_BOOL, "false", 0 },
	{ "enable_scan_predicate_expr_reuse", SQL_VAR_BOOL, "true", 0 },
	{ "enable_short_circuit", SQL_VAR_BOOL, "false", 0 },
	{ "enable_sort_aggregate", SQL_VAR_BOOL, "false", 0 },
	{ "enable_spill", SQL_VAR_BOOL, "true", 0 },
	{ "event_scheduler", SQL_VAR_STRING, "OFF", READ_ONLY },
	{ "exchange_bucket_threshold", SQL_VAR_STRING, "60s", OBEYED | DURATION },
	{ "exchange_double_write", SQL_VAR_BOOL, "false", OBEYED },
	{ "exchange_medium", SQL_VAR_STRING, "auto", OBEYED },
	{ "exchange_pipelining", SQL_VAR_BOOL, "true", OBEYED },
	{ "exec_mem_limit", SQL_VAR_INT, "0", 0 },
	{ "foreign_key_checks", SQL_VAR_BOOL, "false", 0 },
	{ "forward_to_leader", SQL_VAR_BOOL, "false", 0 },
	{ "group_concat_max_len", SQL_VAR_INT, "1024", COUNT },
	{ "gtid_mode", SQL_VAR_STRING, "OFF", READ_ONLY },
	{ "have_query_cache", SQL_VAR_STRING, "NO", READ_ONLY },
	{ "have_ssl", SQL_VAR_STRING, "DISABLED", READ_ONLY },
	{ "hostname", SQL_VAR_STRING, "", READ_ONLY },
	{ "information_schema_stats_expiry", SQL_VAR_INT, "0", 0 },
	{ "init_connect", SQL_VAR_STRING, "", 0 },
	{ "innodb_read_only", SQL_VAR_BOOL, "false", FIXED },
	{ "insert_max_filter_ratio", SQL_VAR_STRING, "0", OBEYED | PART },
	{ "insert_timeout", SQL_VAR_INT, "14400", OBEYED | SECONDS },
	{ "interactive_timeout", SQL_VAR_INT, "3600", SECONDS },
	{ "jit_level", SQL_VAR_INT, "1", 0 },
	{ "language", SQL_VAR_STRING, "en", READ_ONLY },
	{ "license", SQL_VAR_STRING, "Apache-2.0", READ_ONLY },
	{ "load_mem_limit", SQL_VAR_INT, "0", COUNT },
	{ "lock_wait_timeout", SQL_VAR_INT, "31536000", 0 },
	{ "log_bin", SQL_VAR_BOOL, "false", READ_ONLY },
	{ "lower_case_file_system", SQL_VAR_BOOL, "false", READ_ONLY },
	{ "lower_case_table_names", SQL_VAR_INT, "0", READ_ONLY },
	{ "lower_upper_support_utf8", SQL_VAR_BOOL, "true", 0 },
	{ "materialized_view_rewrite_mode", SQL_VAR_STRING, "default", OBEYED },
	{ "max_allowed_packet", SQL_VAR_INT, "16777216", READ_ONLY },
	{ "max_connections", SQL_VAR_INT, "4096", READ_ONLY },
	{ "max_execution_time", SQL_VAR_INT, "0", COUNT },
	{ "max_statement_time", SQL_VAR_STRING, "0", 0 },
	{ "net_buffer_length", SQL_VAR_INT, "16384", COUNT },
	{ "net_read_timeout", SQL_VAR_INT, "60", SECONDS },
	{ "net_write_timeout", SQL_VAR_INT, "60", OBEYED | SECONDS },
	{ "new_planner_agg_stage", SQL_VAR_INT, "0", COUNT },
	{ "new_planner_optimize_timeout", SQL_VAR_INT, "3000", COUNT },
	{ "parallel_fragment_exec_instance_num", SQL_VAR_INT, "1", COUNT },
	{ "parallel_merge_late_materialization_mode", SQL_VAR_STRING, "auto", 0 },
	{ "partial_update_mode", SQL_VAR_STRING, "auto", 0 },
	{ "performance_schema", SQL_VAR_BOOL, "false", READ_ONLY },
	{ "pipeline_dop", SQL_VAR_INT, "0", COUNT },
	{ "port", SQL_VAR_INT, "9030", READ_ONLY },
	{ "protocol_version", SQL_VAR_INT, "10", READ_ONLY },
	{ "query_cache_entry_max_bytes", SQL_VAR_INT, TEXT_OF(SQL_CACHE_ENTRY_BYTES),
	  OBEYED | COUNT },
	{ "query_cache_entry_max_rows", SQL_VAR_INT, TEXT_OF(SQL_CACHE_ENTRY_ROWS),
	  OBEYED | COUNT },
	{ "query_cache_size", SQL_VAR_INT, "0", COUNT },
	{ "query_cache_type", SQL_VAR_INT, "0", COUNT },
	{ "query_goal", SQL_VAR_STRING, "auto", OBEYED },
	{ "query_mem_limit", SQL_VAR_INT, "0", OBEYED },
	{ "query_queue_concurrency_limit", SQL_VAR_INT, "0", OBEYED | COUNT },
	{ "query_queue_cpu_used_permille_limit", SQL_VAR_INT, "0", COUNT },
	{ "query_queue_driver_high_water", SQL_VAR_INT, "-1", 0 },
	{ "query_queue_driver_low_water", SQL_VAR_INT, "-1", 0 },
	{ "query_queue_max_queued_queries", SQL_VAR_INT, "16384", OBEYED },
	{ "query_queue_mem_used_pct_limit", SQL_VAR_STRING, "0", OBEYED | PART },
	{ "query_queue_pending_timeout_second", SQL_VAR_INT, "300", OBEYED | SECONDS },
	{ "query_timeout", SQL_VAR_INT, "300", OBEYED | SECONDS },
	{ "resource_group", SQL_VAR_STRING, "", OBEYED },
	{ "rewrite_count_distinct_to_bitmap_hll", SQL_VAR_BOOL, "true", 0 },
	{ "roost_backend_lending", SQL_VAR_BOOL, "true", OBEYED },
	{ "roost_bucket_hedging", SQL_VAR_BOOL, "true", OBEYED },
	{ "roost_bucket_parallel_reads", SQL_VAR_BOOL, "true", OBEYED },
	{ "roost_disabled_rules", SQL_VAR_STRING, "", OBEYED },
	{ "roost_driver_transactions", SQL_VAR_BOOL, "true", OBEYED },
	{ "roost_enable_result_cache", SQL_VAR_BOOL, "true", OBEYED },
	{ "roost_plan_seed", SQL_VAR_INT, "0",
	  OBEYED }, /* not 0: plans are chosen by it instead of by cost */
	{ "roost_price_1000_gets", SQL_VAR_STRING, "0.0004", OBEYED | PRICE },
	{ "roost_price_1000_puts", SQL_VAR_STRING, "0.005", OBEYED | PRICE },
	{ "roost_price_gb", SQL_VAR_STRING, "0", OBEYED | PRICE },
	{ "roost_price_node_hour", SQL_VAR_STRING, "0.2", OBEYED | PRICE },
	{ "roost_query_cache_rows", SQL_VAR_INT, "auto", OBEYED | COUNT | AUTO },
	{ "roost_query_cache_verify", SQL_VAR_INT, "0", OBEYED | COUNT },
	{ "roost_scan_aggregation_rows", SQL_VAR_INT, "200000", OBEYED | COUNT },
	{ "roost_scan_summaries", SQL_VAR_STRING, "auto", OBEYED },
	{ "roost_split_bytes", SQL_VAR_INT, "0", OBEYED | COUNT },
	{ "roost_stream_results", SQL_VAR_BOOL, "true", OBEYED },
	{ "run_mode", SQL_VAR_STRING, "shared_nothing", READ_ONLY },
	{ "server_id", SQL_VAR_INT, "0", READ_ONLY },
	{ "session_track_schema", SQL_VAR_BOOL, "true", OBEYED },
	{ "session_track_system_variables", SQL_VAR_STRING,
	  "autocommit,time_zone,transaction_isolation", OBEYED },
	{ "socket", SQL_VAR_STRING, "", READ_ONLY },
	{ "spill_mode", SQL_VAR_STRING, "auto", 0 },
	{ "sql_auto_is_null", SQL_VAR_BOOL, "false", FIXED },
	{ "sql_dialect", SQL_VAR_STRING, "StarRocks", OBEYED },
	{ "sql_log_bin", SQL_VAR_BOOL, "false", 0 },
	{ "sql_mode", SQL_VAR_STRING, "ONLY_FULL_GROUP_BY", OBEYED },
	{ "sql_notes", SQL_VAR_BOOL, "true", 0 },
	{ "sql_quote_show_create", SQL_VAR_BOOL, "auto", OBEYED | AUTO | LOCAL },
	{ "sql_safe_updates", SQL_VAR_BOOL, "false", OBEYED },
	{ "sql_select_limit", SQL_VAR_INT, "9223372036854775807", OBEYED | COUNT | LOCAL },
	{ "sql_warnings", SQL_VAR_BOOL, "false", 0 },
	{ "storage_engine", SQL_VAR_STRING, "OLAP", 0 },
	{ "system_time_zone", SQL_VAR_STRING, "UTC", READ_ONLY },
	{ "time_zone", SQL_VAR_STRING, "UTC", OBEYED },
	{ "transaction_isolation", SQL_VAR_STRING, "REPEATABLE-READ", ISOLATION },
	{ "transaction_read_only", SQL_VAR_BOOL, "false", OBEYED },
	{ "tx_isolation", SQL_VAR_STRING, "REPEATABLE-READ", ISOLATION },
	{ "tx_read_only", SQL_VAR_BOOL, "false", OBEYED },
	{ "tx_visible_wait_timeout", SQL_VAR_INT, "10", COUNT },
	{ "unique_checks", SQL_VAR_BOOL, "true", 0 },
	{ "version", SQL_VAR_STRING, "", READ_ONLY },
	{ "version_comment", SQL_VAR_STRING, "Roost (StarRocks' dialect)", READ_ONLY },
	{ "version_compile_machine", SQL_VAR_STRING, "x86_64", READ_ONLY },
	{ "version_compile_os", SQL_VAR_STRING, "Linux", READ_ONLY },
	{ "wait_timeout", SQL_VAR_INT, "28800", OBEYED | SECONDS },
	{ "warehouse", SQL_VAR_STRING, "default_warehouse", OBEYED },
};

static int by_name(const void *name, const void *v)
{
	return strcasecmp(name, ((const struct var *)v)->name);
}

static const struct var *find(const char *name)
{
	return bsearch(name, vars, ARRAY_LEN(vars), sizeof(*vars), by_name);
}

/* What only this server knows. */
static char *own_value(const struct sql_session *s, const struct var *v)
{
	if (strcmp(v->name, "version") == 0)
		return xstrdup(s->server->version);
	if (strcmp(v->name, "hostname") == 0)
		return xstrdup(s->server->fe_host);
	if (strcmp(v->name, "run_mode") == 0 && s->server->shared_data)
		return xstrdup("shared_data");
	if (strcmp(v->name, "port") == 0)
		return xasprintf("%d", s->server->query_port);
	return strcmp(v->name, "catalog") == 0 ? str_dup(meta_catalog_name(s->db)) : NULL;
}

/* Returns the value that SET has given the variable, or NULL. */
static char *assigned(struct sql_session *s, const struct var *v, enum sql_scope scope)
{
	const char *text = scope == SQL_SCOPE_SESSION ? map_get(s->variables, v->name) : NULL;
	if (!text && scope == SQL_SCOPE_SESSION &&
	    strcmp(v->name, "roost_driver_transactions") == 0)
		text = s->driver_transactions;
	if (text || !s->server->meta || (scope == SQL_SCOPE_SESSION && v->flags & LOCAL))
		return text ? xstrdup(text) : NULL;
	_cleanup_meta_rdunlock_ struct meta *m = s->server->meta;
	meta_rdlock(m);
	text = meta_variable(m, v->name);
	return text ? xstrdup(text) : NULL;
}

/* A query_timeout other than the default also limits writes, unless insert_timeout is set. Returns NULL if there is none. */
static char *chosen_query_timeout(struct sql_session *s, enum sql_scope scope)
{
	const struct var *v = find("query_timeout");
	autofree char *own = assigned(s, v, scope), *global = assigned(s, v, SQL_SCOPE_GLOBAL);
	const bool differs =
		(own && strcmp(own, v->value) != 0) || (global && strcmp(global, v->value) != 0);
	return differs ? TAKE_PTR(own) : NULL;
}

static char *value_of(struct sql_session *s, const struct var *v, enum sql_scope scope)
{
	char *value = v->flags & READ_ONLY ? own_value(s, v) : assigned(s, v, scope);
	if (!value && strcmp(v->name, "insert_timeout") == 0)
		value = chosen_query_timeout(s, scope);
	/* A new catalog stores that variable, so only one from an earlier release lacks it. */
	if (!value && s->server->meta && strcmp(v->name, "roost_driver_transactions") == 0)
		value = xstrdup("undecided");
	return value ? value : xstrdup(v->value);
}

const char *sql_var_dialect(const struct sql_session *s)
{
	static const char *const names[] = { [SQL_DIALECT_STARROCKS] = "StarRocks",
		                             [SQL_DIALECT_TRINO] = "trino",
		                             [SQL_DIALECT_ATHENA] = "athena" };
	return names[s->dialect];
}

static char *shown(struct sql_session *s, const struct var *v, enum sql_scope scope)
{
	autofree char *value = value_of(s, v, scope);
	if (scope == SQL_SCOPE_SESSION && strcmp(v->name, "sql_mode") == 0)
		return sql_escapes_shown(s, TAKE_PTR(value));
	/* A session keeps the dialect of its login when the global one changes. */
	if (scope == SQL_SCOPE_SESSION && strcmp(v->name, "sql_dialect") == 0 &&
	    !map_get(s->variables, v->name) && sql_dialect_named(value) != s->dialect)
		return xstrdup(sql_var_dialect(s));
	return TAKE_PTR(value);
}

static int unknown(const char *name, struct err *err)
{
	return err_set(err, SQL_ERR(1193), "Unknown system variable '%s'", name);
}

int sql_var_get(struct sql_session *s, const char *name, enum sql_scope scope, char **ret,
                enum sql_var_type *ret_type, struct err *err)
{
	const struct var *v = find(name);
	if (!v)
		return unknown(name, err);
	*ret = shown(s, v, scope);
	if (ret_type)
		*ret_type = strcmp(*ret, "auto") == 0 ? SQL_VAR_STRING : v->type;
	return 0;
}

/* -1: no duration, or one of more than 30 days. */
static int64_t duration_ms(const char *text)
{
	static const struct {
		const char *unit;
		int64_t ms;
	} units[] = { { "ms", 1 }, { "s", 1000 }, { "m", 60000 }, { "h", 3600000 }, { "", 1000 } };
	enum { SECONDS_MAX = 30 * 86400 };
	size_t digits = strspn(text, "0123456789");
	int64_t n = 0;
	if (str_to_i64((struct str){ text, digits }, &n) < 0)
		return -1;
	for (size_t i = 0; i < ARRAY_LEN(units); i++) {
		if (str_caseeqs(str_of(text + digits), units[i].unit))
			return n <= SECONDS_MAX * 1000LL / units[i].ms ? n * units[i].ms : -1;
	}
	return -1;
}

int64_t sql_session_ms(struct sql_session *s, const char *variable)
{
	autofree char *text = NULL;
	int64_t ms = -1;
	if (sql_var_get(s, variable, SQL_SCOPE_SESSION, &text, NULL, NULL) == 0)
		ms = duration_ms(text);
	return ms < 0 ? 0 : ms;
}

char *sql_session_text(struct sql_session *s, const char *variable)
{
	const struct var *v = find(variable);
	return v ? value_of(s, v, SQL_SCOPE_SESSION) : xstrdup("");
}

static bool is_amount(struct str text, double *ret)
{
	return str_to_double(text, ret) == 0 && *ret >= 0 && *ret <= 1e9;
}

bool sql_var_medium(const char *text, enum coord_medium *ret)
{
	static const char *const names[] = {
		[COORD_DIRECT] = "direct", [COORD_BUCKET] = "bucket", [COORD_AUTO] = "auto"
	};
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		*ret = (enum coord_medium)i;
		if (str_caseeqs(str_of(text), names[i]))
			return true;
	}
	return false;
}

bool sql_var_goal(const char *text, enum coord_goal *ret, double *ret_limit)
{
	struct str s = str_of(text);
	const bool is_fast = str_caseeqs(s, "fast") || str_caseeqs(s, "auto");
	*ret = is_fast                   ? COORD_FAST
	       : str_caseeqs(s, "cheap") ? COORD_CHEAP
	       : *text == '$'            ? COORD_MONEY
	                                 : COORD_SECONDS;
	*ret_limit = (double)duration_ms(text) / 1000;
	if (*ret == COORD_MONEY)
		return is_amount(str_of(text + 1), ret_limit);
	return *ret != COORD_SECONDS || *ret_limit >= 0 ||
	       (str_ends(s, "s") && is_amount((struct str){ s.p, s.len - 1 }, ret_limit));
}

static const char *as_bool(const char *value)
{
	static const char *const words[][2] = {
		{ "true", "true" },   { "on", "true" },   { "1", "true" },
		{ "false", "false" }, { "off", "false" }, { "0", "false" },
	};
	for (size_t i = 0; i < ARRAY_LEN(words); i++) {
		if (str_caseeqs(str_of(value), words[i][0]))
			return words[i][1];
	}
	return NULL;
}

/* The MySQL server converts the text of a latin1 session. NULL leaves results as they are. */
static bool is_charset(const char *value)
{
	static const char *const known[] = { "",       "utf8",  "utf8mb3", "utf8mb4",
		                             "latin1", "ascii", "binary" };
	for (size_t i = 0; i < ARRAY_LEN(known); i++) {
		if (str_caseeqs(str_of(value), known[i]))
			return true;
	}
	return false;
}

/* Snapshot isolation gives all that these levels promise. MySQL numbers them from 0. */
static bool is_provided_isolation(const char *value)
{
	static const char *const levels[] = {
		"READ-UNCOMMITTED", "READ-COMMITTED", "REPEATABLE-READ", "0", "1", "2"
	};
	for (size_t i = 0; i < ARRAY_LEN(levels); i++) {
		if (str_caseeqs(str_of(value), levels[i]))
			return true;
	}
	return false;
}

static int check_range(const struct var *v, const char *value, int64_t n, struct err *err)
{
	const char *allowed = NULL;
	if (v->flags & CHARSET && !is_charset(value))
		return err_set(err, SQL_ERR(1115), "Unknown character set: '%s'", value);
	if (v->flags & FIXED && !str_caseeqs(str_of(value), v->value))
		return err_set(err, SQL_ERR(1235),
		               "%s '%s' is not supported by this version of Roost: only '%s'",
		               v->name, value, v->value);
	if (v->flags & SECONDS && (n < 1 || n > 259200))
		allowed = "1 to 259200 seconds";
	if (v->flags & ISOLATION && !is_provided_isolation(value))
		allowed = "REPEATABLE-READ or a weaker level";
	if (v->flags & COUNT && n < 0)
		allowed = "0 or more";
	double part = 0;
	if (v->flags & PART && (str_to_double(str_of(value), &part) < 0 || part < 0 || part > 1))
		allowed = "0 to 1";
	enum coord_medium medium;
	enum coord_goal goal;
	if (v->flags & PRICE && !is_amount(str_of(value), &part))
		allowed = "a price from 0 to 1000000000";
	if (strcmp(v->name, "exchange_medium") == 0 && !sql_var_medium(value, &medium))
		allowed = "direct, bucket or auto";
	if (strcmp(v->name, "roost_scan_summaries") == 0 && exec_summaries_named(value) < 0)
		allowed = "off, auto or force";
	unsigned rules;
	if (strcmp(v->name, "roost_disabled_rules") == 0 && !plan_rules_parse(value, &rules))
		allowed = "a comma-separated list of " PLAN_RULE_NAMES;
	if (strcmp(v->name, "partial_update_mode") == 0 && strcasecmp(value, "auto") != 0 &&
	    strcasecmp(value, "row") != 0 && strcasecmp(value, "column") != 0)
		allowed = "auto, row or column";
	if (strcmp(v->name, "query_goal") == 0 && !sql_var_goal(value, &goal, &part))
		allowed = "auto, fast, cheap, a time such as 30s, or money such as $0.05";
	if (!allowed)
		return 0;
	return err_set(err, SQL_ERR(1231), "Variable '%s' can't be set to the value of '%s': %s",
	               v->name, value, allowed);
}

static int check_dialect(const char *value, struct err *err)
{
	const enum sql_dialect dialect = sql_dialect_named(value);
	if (dialect != SQL_DIALECT_STARROCKS || strcasecmp(value, "starrocks") == 0)
		return 0;
	return err_set(err, SQL_ERR(1231),
	               "Variable 'sql_dialect' can't be set to the value of '%s': StarRocks, trino "
	               "or athena",
	               value);
}

/* Returns the word that a Boolean or integer variable shows while nobody has chosen a value, or NULL. */
static const char *open_value(const struct var *v)
{
	if (strcmp(v->name, "roost_driver_transactions") == 0)
		return "undecided";
	return v->flags & AUTO ? "auto" : NULL;
}

static int checked(const struct sql_session *s, const struct var *v, const char *value, char **ret,
                   struct err *err)
{
	int64_t n = 0;
	const char *word = value;
	if (v->flags & READ_ONLY)
		return err_set(err, SQL_ERR(1238), "Variable '%s' is a read only variable",
		               v->name);
	if (open_value(v) && str_caseeqs(str_of(value), open_value(v))) {
		*ret = xstrdup(open_value(v));
		return 0;
	}
	if (v->type == SQL_VAR_BOOL) {
		word = as_bool(value);
		if (!word)
			return err_set(
				err, SQL_ERR(1231),
				"Variable '%s' can't be set to the value of '%s': true or false",
				v->name, value);
	}
	uint64_t rows = 0;
	if (strcmp(v->name, "sql_select_limit") == 0 && str_to_u64(str_of(value), &rows) == 0 &&
	    rows > INT64_MAX)
		word = v->value; /* MySQL's default is 2^64 - 1 */
	if (v->type == SQL_VAR_INT && str_to_i64(str_of(word), &n) < 0)
		return err_set(err, SQL_ERR(1232),
		               "Incorrect argument type to variable '%s': an integer", v->name);
	if (strcmp(v->name, "time_zone") == 0)
		return sql_zone_parse(value, ret, err);
	if (strcmp(v->name, "warehouse") == 0 &&
	    meta_warehouse_id(s->server->meta, value, &n, err) < 0)
		return err->code;
	if (strcmp(v->name, "exchange_medium") == 0 && str_caseeqs(str_of(value), "bucket") &&
	    !s->server->s3_json)
		return err_set(err, SQL_ERR(1231),
		               "exchange_medium 'bucket' needs aws_s3_path in fe.conf");
	if (strcmp(v->name, "sql_dialect") == 0 && check_dialect(value, err) < 0)
		return err->code;
	unsigned modes = 0;
	if (strcmp(v->name, "sql_mode") == 0) {
		*ret = sql_escapes_stored(s, value);
		return sql_mode_parse(*ret, &modes, err);
	}
	if (v->flags & DURATION && duration_ms(value) < 0)
		return err_set(err, SQL_ERR(1231),
		               "Variable '%s' can't be set to the value of '%s': a time such as "
		               "500ms, 30s, 5m or 1h",
		               v->name, value);
	int rc = check_range(v, word, n, err);
	if (rc == 0)
		*ret = xstrdup(word);
	return rc;
}

static void note_dialect(struct sql_session *s)
{
	autofree char *dialect = value_of(s, find("sql_dialect"), SQL_SCOPE_SESSION);
	s->dialect = sql_dialect_named(dialect);
}

void sql_var_note_login(struct sql_session *s)
{
	autofree char *global = value_of(s, find("roost_driver_transactions"), SQL_SCOPE_GLOBAL);
	s->driver_transactions = NULL;
	if (strcmp(global, "undecided") != 0)
		s->driver_transactions = strcmp(global, "true") == 0 ? "true" : "false";
	note_dialect(s);
}

int sql_var_set(struct sql_session *s, const char *name, enum sql_scope scope, const char *value,
                struct err *err)
{
	const struct var *v = find(name);
	if (!v && !sql_var_is_tuning(name))
		return unknown(name, err);
	if (!v) {
		sql_warn_ignored(s, "Variable", name);
		return 0;
	}
	autofree char *text = NULL;
	int rc = checked(s, v, value ? value : v->value, &text, err);
	if (rc < 0)
		return rc;
	if (scope == SQL_SCOPE_GLOBAL && strcmp(v->name, "init_connect") == 0 && *text)
		return err_set(err, SQL_ERR(1235),
		               "init_connect is not supported; use SET GLOBAL for variables, and "
		               "SET DEFAULT ROLE for roles");
	bool obeyed = v->flags & OBEYED || strcmp(v->name, "autocommit") == 0;
	if (scope == SQL_SCOPE_GLOBAL && v->flags & LOCAL)
		obeyed = false;
	if (v->flags & CHARSET ? strcasecmp(text, "latin1") == 0 && scope == SQL_SCOPE_GLOBAL
	                       : !obeyed && strcasecmp(text, v->value) != 0)
		sql_warn_ignored(s, "Variable", v->name);
	if (scope == SQL_SCOPE_GLOBAL)
		return sql_var_store(s, v->name, text, err);
	if (value)
		map_put(s->variables, v->name, xstrdup(text));
	else
		(void)map_del(s->variables, v->name);
	map_put(s->changed, v->name, s);
	if (strcmp(v->name, "sql_dialect") == 0) {
		note_dialect(s);
		map_put(s->changed, "sql_mode", s);
	}
	if (strcmp(v->name, "warehouse") == 0)
		sql_connections_warehouse(s->server->connections, s->id, value);
	return 0;
}

void sql_var_list_verbose(struct sql_session *s, struct sql_rows *rows)
{
	for (const struct var *v = vars; v < vars + ARRAY_LEN(vars); v++) {
		autofree char *now = shown(s, v, SQL_SCOPE_SESSION);
		SQL_ROWS_ADD(rows, v->name, now, v->value,
		             str_eq(str_of(now), str_of(v->value)) ? "0" : "1");
	}
}

void sql_var_list(struct sql_session *s, enum sql_scope scope, struct sql_rows *rows)
{
	for (size_t i = 0; i < ARRAY_LEN(vars); i++) {
		autofree char *value = shown(s, &vars[i], scope);
		sql_rows_add(rows, vars[i].name);
		sql_rows_add(rows, value);
	}
}
