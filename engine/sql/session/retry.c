#include "engine/sql/session/retry.h"

#include "engine/common/background/background.h"
#include "engine/common/sqlerr.h"
#include "engine/planner/bind/bind.h"
#include "engine/sql/session/binding.h"
#include "lib/base/clock.h"

#define IN(scope) (1U << SQL_RETRY_##scope)
#define FROM(step) .resume = SQL_STEP_##step

/* The first row that allows a retry counts. */
static const struct rule {
	enum rpc_cause cause;
	unsigned scopes;
	int limit;         /* of retries for this cause */
	int pause_ms;      /* times the number of the retry */
	unsigned overflow; /* what the next attempt adds; the row counts only if that is new */
	enum sql_step
		resume; /* The step at which a query resumes. Outer scopes start a new query. */
} rules[] = {
	/* The usual types are faster, so a statement starts with them. */
	{ RPC_CAUSE_INTEGER_OVERFLOW, IN(QUERY) | IN(UNLOAD), 1, 0, BIND_WIDENS_INTEGERS,
	  FROM(BIND) },
	{ RPC_CAUSE_DECIMAL_OVERFLOW, IN(QUERY) | IN(UNLOAD), 1, 0, BIND_WIDENS_DECIMALS,
	  FROM(BIND) },
	{ RPC_CAUSE_OVERFLOW, IN(QUERY) | IN(UNLOAD), 1, 0, BIND_UNCHECKED, FROM(BIND) },
	{ RPC_CAUSE_DECIMAL_TRIAL, IN(QUERY), 64, FROM(BIND) },
	{ RPC_CAUSE_PARTLY_WIDENED, IN(QUERY) | IN(UNLOAD), 1, FROM(BIND) },
	{ RPC_CAUSE_NARROW_COLUMN, IN(QUERY) | IN(UNLOAD), 2, 0, BIND_WIDENS_CASTS, FROM(BIND) },
	{ RPC_CAUSE_NARROW_COLUMN, IN(QUERY) | IN(UNLOAD), 2, 0, BIND_IGNORES_CASTS, FROM(BIND) },
	/* A single node uses no materialized view. The limit also covers policy barriers, guarded checks and unmerged views, which bind again. */
	{ RPC_CAUSE_REJECTED_PLAN, IN(QUERY), 7, FROM(SNAPSHOT) },
	/* The snapshot has the locations of replicas. */
	{ RPC_CAUSE_NODE_LOST, IN(QUERY), 8, 250, FROM(SNAPSHOT) },
	{ RPC_CAUSE_LOAN_FAILED, IN(QUERY), 8, FROM(SNAPSHOT) },
	{ RPC_CAUSE_RESULT_LOST, IN(QUERY), 1, FROM(SNAPSHOT) },
	{ RPC_CAUSE_BROADCAST, IN(QUERY), 2, FROM(PLACE) },
	{ RPC_CAUSE_LAKE_STALE, IN(QUERY), 1, FROM(SNAPSHOT) },
	/* The last batch exceeds any table. */
	{ RPC_CAUSE_TOO_FEW_ROWS, IN(QUERY), 10, FROM(SNAPSHOT) },
	{ RPC_CAUSE_SNAPSHOT, IN(SNAPSHOT), 5, FROM(SNAPSHOT) },
	{ RPC_CAUSE_STALE_BINDING, IN(SNAPSHOT), 9, FROM(BIND) },
	{ RPC_CAUSE_SNAPSHOT, IN(WRITE), 99, FROM(BIND) },
	{ RPC_CAUSE_CONFLICT, IN(WRITE), 99, FROM(BIND) },
	{ RPC_CAUSE_CONFLICT, IN(WRITE_IN_TXN), 2, FROM(BIND) },
	{ RPC_CAUSE_CONFLICT, IN(LAKE_CHANGE), 19, FROM(BIND) },
	{ RPC_CAUSE_LAKE_STALE, IN(LAKE_CHANGE), 2, FROM(BIND) },
	{ RPC_CAUSE_CONFLICT, IN(ALTER), 49, FROM(BIND) },
	{ RPC_CAUSE_CONFLICT, IN(ALTER_SCAN) | IN(COMPACT) | IN(JOB_CONTROL), 9, FROM(BIND) },
	{ RPC_CAUSE_CONFLICT, IN(REORGANIZE), 3, 250,
	  FROM(BIND) }, /* a compaction also counts as a change */
	{ RPC_CAUSE_CONFLICT, IN(REFRESH), 19, FROM(BIND) }, /* another refresh was faster */
	{ RPC_CAUSE_LIMIT, IN(REFRESH), 19, FROM(BIND) },    /* with half as many partitions */
	{ RPC_CAUSE_STALE_BINDING, IN(STATEMENT), 99, FROM(BIND) },
	{ RPC_CAUSE_NODE_LOST, IN(COPY), 3, FROM(BIND) },
	/* Jobs pause themselves, so that they can be cancelled. An outage is also retried for BACKGROUND_PATIENCE_MS. */
	{ RPC_CAUSE_UNAVAILABLE, IN(LOAD), 5, FROM(BIND) },
	{ RPC_CAUSE_UNKNOWN, IN(LOAD), 5, FROM(BIND) },
	{ RPC_CAUSE_UNAVAILABLE, IN(TASK), 4, FROM(BIND) },
	{ RPC_CAUSE_UNKNOWN, IN(TASK), 4, FROM(BIND) },
	{ RPC_CAUSE_OVERFLOW, IN(TASK), 4,
	  FROM(BIND) }, /* assumed for any error of an older worker */
	{ RPC_CAUSE_LIMIT, IN(TASK), 4, FROM(BIND) },
	{ RPC_CAUSE_DENIED, IN(TASK), 4, FROM(BIND) },
	{ RPC_CAUSE_LAKE, IN(TASK), 4, FROM(BIND) },
	{ RPC_CAUSE_LAKE_STALE, IN(TASK), 4, FROM(BIND) },
};

static const char *const names[RPC_CAUSES] = {
	[RPC_CAUSE_INTEGER_OVERFLOW] = "integer_overflow",
	[RPC_CAUSE_DECIMAL_OVERFLOW] = "decimal_overflow",
	[RPC_CAUSE_OVERFLOW] = "overflow",
	[RPC_CAUSE_DECIMAL_TRIAL] = "decimal_trial",
	[RPC_CAUSE_PARTLY_WIDENED] = "partly_widened",
	[RPC_CAUSE_NARROW_COLUMN] = "narrow_column",
	[RPC_CAUSE_REJECTED_PLAN] = "rejected_plan",
	[RPC_CAUSE_NODE_LOST] = "node_lost",
	[RPC_CAUSE_LOAN_FAILED] = "lent_backend_failed",
	[RPC_CAUSE_RESULT_LOST] = "result_lost",
	[RPC_CAUSE_BROADCAST] = "broadcast_too_large",
	[RPC_CAUSE_LAKE_STALE] = "stale_metadata",
	[RPC_CAUSE_TOO_FEW_ROWS] = "too_few_rows",
	[RPC_CAUSE_SNAPSHOT] = "snapshot_expired",
	[RPC_CAUSE_CONFLICT] = "conflict",
	[RPC_CAUSE_LIMIT] = "resource_limit",
	[RPC_CAUSE_STALE_BINDING] = "stale_binding",
};

enum rpc_cause sql_retry_cause(int rc, const struct sql_binding *binding, const struct err *err)
{
	if (rc >= 0)
		return RPC_CAUSE_NONE;
	/* Only an SQL error proves that nothing was committed. */
	if (binding && binding->stale && rc <= SQL_ERR(0))
		return RPC_CAUSE_STALE_BINDING;
	/* The catalog reports these two by number, which is all that a leader of any release forwards. */
	return rc == SQL_ERR(1213)   ? RPC_CAUSE_CONFLICT
	       : rc == SQL_ERR(1412) ? RPC_CAUSE_SNAPSHOT
	                             : (enum rpc_cause)err->cause;
}

bool sql_retry_may_blame_data(int rc, const struct err *err)
{
	const enum rpc_cause cause = rpc_general_cause((enum rpc_cause)err->cause);
	return rc == SQL_ERR(1064) && (cause == RPC_CAUSE_NONE || cause == RPC_CAUSE_UNKNOWN ||
	                               cause == RPC_CAUSE_OVERFLOW);
}

static const struct rule *find_rule(const struct sql_retry *r, enum rpc_cause cause)
{
	const bool patient = cause == RPC_CAUSE_UNAVAILABLE &&
	                     clock_mono_ms() - r->outage_ms < BACKGROUND_PATIENCE_MS;
	for (const struct rule *rule = rules; rule < rules + ARRAY_LEN(rules); rule++)
		if (rule->cause == cause && rule->scopes & 1U << r->scope &&
		    (patient || r->spent[cause] < rule->limit) &&
		    (!rule->overflow || rule->overflow & ~r->overflow))
			return rule;
	return NULL;
}

bool sql_retry_allows(const struct sql_retry *r, enum rpc_cause cause)
{
	return find_rule(r, cause) != NULL;
}

bool sql_retry_again(struct sql_retry *r, enum rpc_cause cause)
{
	const struct rule *rule = find_rule(r, cause);
	if (!rule)
		return false;
	if (cause == RPC_CAUSE_UNAVAILABLE && !r->spent[cause])
		r->outage_ms = clock_mono_ms();
	if (r->spent[cause] < UINT8_MAX)
		r->spent[cause]++;
	r->overflow |= rule->overflow;
	r->resume = rule->resume;
	if (r->history) {
		r->history->retries[cause]++;
		r->history->overflow |= rule->overflow;
	}
	if (rule->pause_ms)
		clock_sleep_ms((int64_t)rule->pause_ms * r->spent[cause]);
	return true;
}

json_t *sql_retry_json(const struct sql_retry_history *history)
{
	json_t *retries = json_object();
	for (size_t i = 0; i < RPC_CAUSES; i++)
		if (history->retries[i])
			json_object_set_new(retries, names[i], json_integer(history->retries[i]));
	return retries;
}
