/* Finds the cause of a failed attempt, and adapts the next attempt. session/retry.c has the limits. */
#include "engine/scheduler/admit/admit.h"
#include "engine/common/exec/row_checks.h"
#include "engine/scheduler/coord/coord.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/dialect/mode.h"
#include "engine/planner/placement/place.h"
#include "engine/planner/query/rules.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/warnings.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

bool sql_query_aggregates_in_scan(const struct sql_query *q)
{
	const struct coord_dag *d = q->attempt.dag;
	bool any = false;
	for (const struct coord_stage *s = d->stages; s < d->stages + d->n_stages; s++)
		any |= s->n_tasks && data_get(s->tasks[0].inputs, "0.hints.preagg");
	return any;
}

static int stop_at_join_or_limit(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -(ast_is(node, "SUBQUERY") || data_is(node, "type", "JOIN") ||
	         data_is(node, "type", "SET_OPERATION_NODE") ||
	         data_is(node, "type", "LIMIT_MODIFIER"));
}

/* Returns whether the plan decides for which rows an expression is evaluated. A cached plan has no tree that could disprove it. */
static bool may_compute_extra_rows(const struct sql_attempt *a)
{
	return !a->bound || ast_walk(a->bound->node, stop_at_join_or_limit, NULL, NULL) < 0;
}

/* Returns whether the original statement might succeed on a single node, where the generated statements have failed. */
static bool may_blame_plan(const struct sql_query *q, enum rpc_cause cause)
{
	const struct sql_attempt *a = &q->attempt;
	const struct coord_dag *d = a->dag;
	/* A larger write would be gathered only to fail again. */
	if (q->single_node || !d->n_stages ||
	    (d->stages[d->n_stages - 1].n_tasks != 1 && d->cost.values >= PLAN_ONE_NODE_VALUES))
		return false;
	/* These optimizations compute more than the statement asks for. */
	if (d->cached.ranges || a->views.used || sql_query_aggregates_in_scan(q))
		return true;
	return d->stages[0].sql && !d->stages[0].ast && !(a->planned && a->planned->generic) &&
	       (!rpc_is_raised(cause) || may_compute_extra_rows(a));
}

/* Barriers would slow down every query, so only one that has failed gets them. The user sees only that attempt's outcome. */
static bool may_blame_hidden_row(const struct sql_query *q, int rc, enum rpc_cause cause)
{
	const enum rpc_cause general = rpc_general_cause(cause);
	return q->retry.policies.may_read_hidden && q->attempt.run_failed && rc != SQL_ERR(1317) &&
	       rc != SQL_ERR(3024) && (general == RPC_CAUSE_NONE || general == RPC_CAUSE_OVERFLOW);
}

/* View merging may have moved a condition ahead of the filter that protects it. It cannot cause an overflow in any other way. */
static bool may_blame_merge(const struct sql_query *q, enum rpc_cause cause)
{
	const struct coord_dag *d = q->attempt.dag;
	return q->attempt.run_failed && d->merged && !q->unmerged &&
	       (d->may_fail_early || rpc_general_cause(cause) != RPC_CAUSE_OVERFLOW);
}

/* A conversion may have failed for a row that the query's conditions exclude. */
static bool may_blame_check(const struct sql_query *q, enum rpc_cause cause)
{
	return q->has_checks && q->attempt.run_failed && cause == RPC_CAUSE_RAISED &&
	       !(sql_query_overflow(q) & BIND_GUARDS_CHECKS);
}

/* A BE may lack the CNs' speed, memory or access to object storage. */
static bool may_blame_loan(const struct sql_query *q, int rc, enum rpc_cause cause)
{
	return q->attempt.run_failed && admit_has_borrowed(q->ticket) && !rpc_is_raised(cause) &&
	       !sql_retry_allows(&q->retry, cause) && rc != SQL_ERR(1317);
}

static enum rpc_cause cause_of(const struct sql_query *q, int rc)
{
	if (q->streamed)
		return RPC_CAUSE_NONE;
	if (rc > 0 && q->attempt.run_failed)
		return rc == COORD_OVERSIZED           ? RPC_CAUSE_BROADCAST
		       : admit_has_borrowed(q->ticket) ? RPC_CAUSE_LOAN_FAILED
		                                       : RPC_CAUSE_NODE_LOST;
	enum rpc_cause cause = sql_retry_cause(rc, q->cx->binding, q->err);
	if (may_blame_loan(q, rc, cause))
		return RPC_CAUSE_LOAN_FAILED;
	if (may_blame_hidden_row(q, rc, cause))
		return RPC_CAUSE_REJECTED_PLAN;
	/* DuckDB's internal errors depend on the form of a statement. */
	if (rc == SQL_ERR(1105) && cause == RPC_CAUSE_NONE && may_blame_merge(q, cause))
		return RPC_CAUSE_REJECTED_PLAN;
	if (!sql_retry_may_blame_data(rc, q->err) || cause == RPC_CAUSE_STALE_BINDING)
		return cause;
	if (may_blame_check(q, cause) || may_blame_merge(q, cause))
		return RPC_CAUSE_REJECTED_PLAN;
	if (q->attempt.run_failed && may_blame_plan(q, cause))
		return RPC_CAUSE_REJECTED_PLAN;
	/* A failed conversion does not name its column. */
	if (q->attempt.run_failed && q->attempt.dag->has_narrow_column &&
	    !sql_retry_allows(&q->retry, cause))
		q->err->cause = cause = RPC_CAUSE_NARROW_COLUMN;
	/* An overflow changes an unload's columns, so its own scope retries. */
	return data_get(q->output, "unload") && sql_retry_allows(&q->retry, cause) ? RPC_CAUSE_NONE
	                                                                           : cause;
}

enum rpc_cause sql_query_cause(const struct sql_query *q, int rc)
{
	const enum rpc_cause cause = cause_of(q, rc);
	/* Rows may have changed since the trials. */
	const bool widens_all = rc < 0 && q->fitting.any && !q->in_trial && !q->streamed &&
	                        (q->attempt.run_failed || !q->attempt.dag) && rc != SQL_ERR(1317) &&
	                        cause != RPC_CAUSE_TIMEOUT && cause != RPC_CAUSE_STALE_BINDING &&
	                        !data_get(q->output, "unload") &&
	                        !sql_retry_allows(&q->retry, cause);
	return widens_all ? RPC_CAUSE_PARTLY_WIDENED : cause;
}

/* A checked run and a run on borrowed BEs are Roost's choice, so they do not use up query_timeout. Trials share one deadline. */
bool sql_query_restarts_clock(const struct sql_query *q, enum rpc_cause cause)
{
	return !q->in_trial &&
	       (rpc_general_cause(cause) == RPC_CAUSE_OVERFLOW ||
	        cause == RPC_CAUSE_PARTLY_WIDENED || cause == RPC_CAUSE_LOAN_FAILED);
}

/* A worker's error can quote a row. The code and cause stay, since retries depend on them. */
static int without_values(const struct sql_query *q, int rc)
{
	const enum rpc_cause cause = (enum rpc_cause)q->err->cause;
	if (!q->attempt.run_failed || rc == SQL_ERR(1317) || rc == SQL_ERR(3024) ||
	    (cause != RPC_CAUSE_NONE && cause != RPC_CAUSE_OVERFLOW && !rpc_is_raised(cause)) ||
	    !q->cx->session || !sql_reads_blindly(q->cx->session))
		return rc;
	return err_cause(
		q->err, (int)cause,
		err_set(q->err, rc, "Could not process the table's rows. " SQL_DETAILS_HIDDEN));
}

/* A worker reports every raised error in the same way, but a check has a message of its own. */
static const char *failed_check(const struct sql_query *q)
{
	DATA_EACH(check, exec_row_checks(q->output))
		if (strstr(q->err->msg, data_text(check, "message")))
			return data_text(check, "message");
	return NULL;
}

int sql_query_outcome(const struct sql_query *q, int rc)
{
	if (!q->attempt.run_failed)
		return rc;
	if (rc > 0)
		rc = err_set(q->err, SQL_ERR(1105), "no worker could run the query: %.400s",
		             q->err->msg);
	else if (failed_check(q))
		rc = err_set(q->err, SQL_ERR(1142), "%s", failed_check(q));
	else
		rc = without_values(q, rc);
	if (q->err->cause == RPC_CAUSE_NONE && rc != SQL_ERR(1317))
		q->err->cause = RPC_CAUSE_UNKNOWN;
	return rc;
}

/* Chooses the first remedy that applies. All but the last change the binding. */
static void adapt_to_rejection(struct sql_query *q)
{
	const enum rpc_cause cause = (enum rpc_cause)q->err->cause;
	if (q->retry.policies.may_read_hidden) {
		q->retry.barriers = true;
	} else if (may_blame_check(q, cause)) {
		q->retry.overflow |= BIND_GUARDS_CHECKS;
	} else if (may_blame_merge(q, cause)) {
		log_warn("query=%s event=unmerged reason=\"%s\"", q->cx->query_id, q->err->msg);
		q->unmerged = true;
	} else {
		log_warn("query=%s event=whole reason=\"%s\"", q->cx->query_id, q->err->msg);
		q->single_node = q->refused = true;
		return;
	}
	q->retry.resume = SQL_STEP_BIND;
}

static bool reads_files(const struct plan_query *bound)
{
	for (size_t i = 0; bound && i < bound->n_tables; i++)
		if (json_object_get(bound->tables[i]->lake, "files"))
			return true;
	return false;
}

void sql_query_adapt(struct sql_query *q, enum rpc_cause cause)
{
	if (cause == RPC_CAUSE_NARROW_COLUMN && q->cx->session && q->attempt.bound)
		sql_retract_warnings(q->cx->session, q->attempt.bound->warnings);
	if (cause == RPC_CAUSE_PARTLY_WIDENED)
		q->fitting = (struct bind_fitting){ 0 };
	switch (rpc_general_cause(cause)) {
	case RPC_CAUSE_OVERFLOW:
	case RPC_CAUSE_PARTLY_WIDENED:
		if (q->refused) /* The single node has only confirmed the overflow. */
			q->single_node = q->refused = false;
		break;
	case RPC_CAUSE_REJECTED_PLAN:
		adapt_to_rejection(q);
		break;
	case RPC_CAUSE_NODE_LOST:
	case RPC_CAUSE_LOAN_FAILED:
		log_info("query=%s event=replan reason=\"%s\"", q->cx->query_id, q->err->msg);
		if (cause == RPC_CAUSE_LOAN_FAILED) {
			admit_pause_loans(q->cx->server->admit);
			admit_leave(TAKE_PTR(q->ticket));
		}
		break;
	case RPC_CAUSE_BROADCAST:
		q->n_oversized++;
		break;
	case RPC_CAUSE_LAKE_STALE:
		sql_lake_forget(q);
		if (reads_files(
			    q->attempt.bound)) /* The columns of FILES() come from its listing. */
			q->retry.resume = SQL_STEP_BIND;
		break;
	case RPC_CAUSE_TOO_FEW_ROWS:
		sql_lake_next_batch(q);
		break;
	default:
		break;
	}
	if (q->retry.resume ==
	    SQL_STEP_BIND) { /* A generic plan has the first attempt's binding. */
		sql_plan_drop(TAKE_PTR(q->generic));
		q->generic_state = SQL_GENERIC_REFUSED;
	}
}

void sql_query_adapt_catalog(struct sql_query *q, struct bind_catalog *catalog)
{
	catalog->sketches = q->sketches || q->shape;
	catalog->overflow = sql_query_overflow(q);
	catalog->fitting = q->fitting;
	catalog->raises = q->cx->modes & SQL_MODE_ERROR_IF_OVERFLOW;
	catalog->strict = q->cx->modes & SQL_MODE_STRICT;
	/* Other users can see the errors of a task. */
	catalog->shows_values =
		q->cx->session && q->cx->session->client && !q->cx->session->runs_stored;
	catalog->has_checks = &q->has_checks;
	catalog->streams = !q->output && !q->sketches;
	/* The planner finds the parts of these generated queries by their structure. */
	if (q->unmerged || q->sources || q->auto_increment ||
	    catalog->overflow & BIND_GUARDS_CHECKS)
		catalog->disabled_rules |= PLAN_RULE_MERGE;
	/* If the session asks for the query cache, all readers of an aggregation share its entries. */
	if (q->cx->cached && !q->cx->cache.scan_rows)
		catalog->disabled_rules |= PLAN_RULE_DROP_AGGREGATES;
}
