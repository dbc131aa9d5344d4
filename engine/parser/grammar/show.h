/* SHOW: the table of them, and one as it was written.
 *
 * Thread: plain values. */
#ifndef ROOST_ENGINE_GRAMMAR_SHOW_H
#define ROOST_ENGINE_GRAMMAR_SHOW_H

#include "engine/parser/grammar/filter.h"

/* What may follow the words of a SHOW. */
enum {
	SQL_SHOW_PLAIN = 0,
	SQL_SHOW_DB = 1,       /* [FROM|IN db] */
	SQL_SHOW_TABLE = 2,    /* FROM|IN [db.]table [FROM|IN db], asked for */
	SQL_SHOW_NAME = 4,     /* [db.]name, asked for */
	SQL_SHOW_PATH = 8,     /* 'text', asked for */
	SQL_SHOW_USER = 16,    /* [FOR user] */
	SQL_SHOW_ALL = 32,     /* [ALL] */
	SQL_SHOW_CATALOG = 64, /* [FROM|IN catalog] */
};

/* X(name, words, follows): the first whose words match wins. Each has sql_show_<name>(). */
#define SQL_SHOWS(X)                                                  \
	X(databases, "DATABASES", SQL_SHOW_CATALOG)                   \
	X(databases, "SCHEMAS", SQL_SHOW_CATALOG)                     \
	X(table_status, "TABLE STATUS", SQL_SHOW_DB)                  \
	X(tables, "TABLES", SQL_SHOW_DB)                              \
	X(temporary_tables, "TEMPORARY TABLES", SQL_SHOW_DB)          \
	X(partitions, "TEMPORARY PARTITIONS", SQL_SHOW_TABLE)         \
	X(columns, "COLUMNS", SQL_SHOW_TABLE)                         \
	X(columns, "FIELDS", SQL_SHOW_TABLE)                          \
	X(indexes, "INDEX", SQL_SHOW_TABLE)                           \
	X(indexes, "INDEXES", SQL_SHOW_TABLE)                         \
	X(indexes, "KEYS", SQL_SHOW_TABLE)                            \
	X(alters, "ALTER TABLE COLUMN", SQL_SHOW_DB)                  \
	X(partitions, "PARTITIONS", SQL_SHOW_TABLE)                   \
	X(data, "DATA FROM", SQL_SHOW_NAME)                           \
	X(data, "DATA", SQL_SHOW_PLAIN)                               \
	X(tablets, "TABLET", SQL_SHOW_TABLE)                          \
	X(tablets, "TABLETS", SQL_SHOW_TABLE)                         \
	X(create_table, "CREATE TABLE", SQL_SHOW_NAME)                \
	X(create_view, "CREATE VIEW", SQL_SHOW_NAME)                  \
	X(create_table, "CREATE MATERIALIZED VIEW", SQL_SHOW_NAME)    \
	X(materialized_views, "MATERIALIZED VIEWS", SQL_SHOW_DB)      \
	X(create_database, "CREATE DATABASE", SQL_SHOW_NAME)          \
	X(create_database, "CREATE SCHEMA", SQL_SHOW_NAME)            \
	X(variables, "VARIABLES", SQL_SHOW_PLAIN)                     \
	X(status, "STATUS", SQL_SHOW_PLAIN)                           \
	X(warnings, "WARNINGS", SQL_SHOW_PLAIN)                       \
	X(errors, "ERRORS", SQL_SHOW_PLAIN)                           \
	X(functions, "BUILTIN FUNCTIONS", SQL_SHOW_DB)                \
	X(functions, "FUNCTIONS", SQL_SHOW_DB)                        \
	X(policies, "ROW ACCESS POLICIES", SQL_SHOW_DB)               \
	X(policies, "MASKING POLICIES", SQL_SHOW_DB)                  \
	X(create_policy, "CREATE ROW ACCESS POLICY", SQL_SHOW_NAME)   \
	X(create_policy, "CREATE MASKING POLICY", SQL_SHOW_NAME)      \
	X(jobs, "ALTER TABLE OPTIMIZE", SQL_SHOW_DB)                  \
	X(jobs, "ALTER TABLE ROLLUP", SQL_SHOW_DB)                    \
	X(jobs, "ALTER MATERIALIZED VIEW", SQL_SHOW_DB)               \
	X(engines, "STORAGE ENGINES", SQL_SHOW_PLAIN)                 \
	X(engines, "ENGINES", SQL_SHOW_PLAIN)                         \
	X(collation, "COLLATION", SQL_SHOW_PLAIN)                     \
	X(charset, "CHARACTER SET", SQL_SHOW_PLAIN)                   \
	X(charset, "CHARSET", SQL_SHOW_PLAIN)                         \
	X(plugins, "PLUGINS", SQL_SHOW_PLAIN)                         \
	X(privileges, "PRIVILEGES", SQL_SHOW_PLAIN)                   \
	X(routines, "PROCEDURE STATUS", SQL_SHOW_PLAIN)               \
	X(routines, "FUNCTION STATUS", SQL_SHOW_PLAIN)                \
	X(triggers, "TRIGGERS", SQL_SHOW_DB)                          \
	X(events, "EVENTS", SQL_SHOW_DB)                              \
	X(processlist, "PROCESSLIST", SQL_SHOW_PLAIN)                 \
	X(frontends, "FRONTENDS", SQL_SHOW_PLAIN)                     \
	X(frontend_config, "FRONTEND CONFIG", SQL_SHOW_PLAIN)         \
	X(backends, "BACKENDS", SQL_SHOW_PLAIN)                       \
	X(compute_nodes, "COMPUTE NODES", SQL_SHOW_PLAIN)             \
	X(blacklist, "BACKEND BLACKLIST", SQL_SHOW_PLAIN)             \
	X(blacklist, "COMPUTE NODE BLACKLIST", SQL_SHOW_PLAIN)        \
	X(running_queries, "RUNNING QUERIES", SQL_SHOW_PLAIN)         \
	X(query_progress, "QUERY PROGRESS", SQL_SHOW_PLAIN)           \
	X(profile_list, "PROFILELIST", SQL_SHOW_PLAIN)                \
	X(repositories, "REPOSITORIES", SQL_SHOW_PLAIN)               \
	X(snapshots, "SNAPSHOT ON", SQL_SHOW_NAME)                    \
	X(recovery_points, "RECOVERY POINTS ON", SQL_SHOW_NAME)       \
	X(backup, "BACKUP", SQL_SHOW_DB)                              \
	X(restore, "RESTORE", SQL_SHOW_DB)                            \
	X(open_transactions, "TRANSACTIONS", SQL_SHOW_PLAIN)          \
	X(load, "LOAD", SQL_SHOW_DB)                                  \
	X(analyze_status, "ANALYZE STATUS", SQL_SHOW_PLAIN)           \
	X(stats_meta, "STATS META", SQL_SHOW_PLAIN)                   \
	X(histogram_meta, "HISTOGRAM META", SQL_SHOW_PLAIN)           \
	X(resource_groups, "RESOURCE GROUPS", SQL_SHOW_ALL)           \
	X(resource_groups, "RESOURCE GROUP", SQL_SHOW_NAME)           \
	X(group_usage, "USAGE RESOURCE GROUPS", SQL_SHOW_PLAIN)       \
	X(group_usage, "USAGE RESOURCE GROUP", SQL_SHOW_NAME)         \
	X(storage_volumes, "STORAGE VOLUMES", SQL_SHOW_PLAIN)         \
	X(storage_volume, "STORAGE VOLUME", SQL_SHOW_NAME)            \
	X(routine_load_tasks, "ROUTINE LOAD TASK", SQL_SHOW_DB)       \
	X(routine_loads, "ROUTINE LOAD FOR", SQL_SHOW_NAME)           \
	X(routine_loads, "ROUTINE LOAD", SQL_SHOW_DB)                 \
	X(exports, "EXPORT", SQL_SHOW_DB)                             \
	X(pipes, "PIPES", SQL_SHOW_DB)                                \
	X(warehouses, "WAREHOUSES", SQL_SHOW_PLAIN)                   \
	X(catalogs, "CATALOGS", SQL_SHOW_PLAIN)                       \
	X(create_catalog, "CREATE CATALOG", SQL_SHOW_NAME)            \
	X(grants_on, "GRANTS ON TABLE", SQL_SHOW_NAME)                \
	X(grants_on, "GRANTS ON VIEW", SQL_SHOW_NAME)                 \
	X(grants_on, "GRANTS ON", SQL_SHOW_NAME)                      \
	X(grants, "GRANTS", SQL_SHOW_USER)                            \
	X(users, "USERS", SQL_SHOW_PLAIN)                             \
	X(locked_users, "LOCKED USERS", SQL_SHOW_PLAIN)               \
	X(integrations, "SECURITY INTEGRATIONS", SQL_SHOW_PLAIN)      \
	X(integrations, "CREATE SECURITY INTEGRATION", SQL_SHOW_NAME) \
	X(providers, "GROUP PROVIDERS", SQL_SHOW_PLAIN)               \
	X(providers, "CREATE GROUP PROVIDER", SQL_SHOW_NAME)          \
	X(roles, "ROLES", SQL_SHOW_PLAIN)                             \
	X(authentication, "AUTHENTICATION", SQL_SHOW_USER)            \
	X(proc, "PROC", SQL_SHOW_PATH)

struct sql_show {
	size_t kind; /* the row of SQL_SHOWS */
	bool full, global, all;
	bool role; /* name is one */
	char *db, *name, *path, *like;
	struct sql_filter *where;
	int64_t limit; /* -1: none */
	char *order;   /* ORDER BY this column of the rows; NULL: as they come */
	bool descending;
};

/* At SHOW. db: the session's. */
int sql_parse_show(struct sql_parser *p, const char *db, struct sql_show *ret);
/* The row with these words, which must be there. */
size_t sql_show_kind(const char *words);
void sql_show_free(struct sql_show *q);

#endif
