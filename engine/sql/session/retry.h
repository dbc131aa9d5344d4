/* When work runs again. The table in retry.c has every cause, with its limit, its pause and the step at which a query resumes:
 *
 *	struct sql_retry retry = { .scope = SQL_RETRY_WRITE };
 *	do
 *		rc = attempt(…);
 *	while (sql_retry_again(&retry, sql_retry_cause(rc, binding, err)));
 *
 * Scopes nest. A cause that a scope has no row for ends it, and reaches the scope around it.
 * Thread: the statement's. */
#pragma once

#include <stdbool.h>

#include <jansson.h>

#include "engine/planner/bind/fitting.h"
#include "engine/common/rpc.h"
#include "engine/sql/plancache/plans.h"
#include "lib/base/err.h"

/* The steps that plan a query, in order (docs/design/engine.md). */
enum sql_step { SQL_STEP_BIND, SQL_STEP_SNAPSHOT, SQL_STEP_OPTIMIZE, SQL_STEP_PLACE, SQL_STEPS };

/* What a retry discards. */
enum sql_retry_scope {
	SQL_RETRY_SNAPSHOT,     /* a query's snapshot, and its binding if that is stale */
	SQL_RETRY_QUERY,        /* the plan and what its tasks have produced, but not its slots */
	SQL_RETRY_UNLOAD,       /* also the types of the exported columns, and the files */
	SQL_RETRY_WRITE,        /* the query, its snapshot and its rows, but not the table lock */
	SQL_RETRY_WRITE_IN_TXN, /* the query and its rows */
	SQL_RETRY_LAKE_CHANGE,  /* the query, its Iceberg snapshot and its files */
	SQL_RETRY_COMPACT,      /* the write and its catalog transaction */
	SQL_RETRY_REFRESH,      /* the same, of one step of a materialized view */
	SQL_RETRY_ALTER,        /* the catalog command */
	SQL_RETRY_ALTER_SCAN,   /* also a round of checking the stored rows */
	SQL_RETRY_REORGANIZE,   /* the table's copy */
	SQL_RETRY_JOB_CONTROL,  /* the change to a load job's definition */
	SQL_RETRY_STATEMENT,    /* everything, from parsing on */
	SQL_RETRY_TASK,         /* a step of a task */
	SQL_RETRY_LOAD,         /* the transaction of a Broker Load */
	SQL_RETRY_COPY,         /* a worker's copy of files for a backup or restore */
};

/* Of all scopes of a statement. */
struct sql_retry_history {
	unsigned retries[RPC_CAUSES];
	unsigned overflow;           /* all that any of them has had */
	struct bind_fitting fitting; /* after the latest decimal overflow */
};

struct sql_retry {
	enum sql_retry_scope scope;
	struct sql_retry_history *history; /* may be NULL */
	unsigned overflow;                 /* BIND_WRAPS and the like, for the next attempt */
	bool barriers;                     /* of struct bind_catalog, likewise */
	struct sql_policy_use policies;    /* of the last attempt of a query */
	enum sql_step resume; /* The step at which the next attempt of a query begins. */
	uint8_t spent[RPC_CAUSES];
	int64_t outage_ms; /* when the first outage began, on the monotonic clock */
};

struct sql_binding;
/* Of an attempt's outcome. binding may be NULL. */
enum rpc_cause sql_retry_cause(int rc, const struct sql_binding *binding, const struct err *err);
/* Whether a value may have caused the failure. Older workers do not tell that from a rejected plan. */
bool sql_retry_may_blame_data(int rc, const struct err *err);

/* Whether the scope has a retry left for that cause. */
bool sql_retry_allows(const struct sql_retry *r, enum rpc_cause cause);
/* The same, but it also spends the retry, and pauses. */
bool sql_retry_again(struct sql_retry *r, enum rpc_cause cause);

/* {cause: retries…}, for a profile. */
json_t *sql_retry_json(const struct sql_retry_history *history);
