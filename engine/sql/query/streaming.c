#include "engine/sql/query/streaming.h"

#include "engine/common/rpc.h"
#include "engine/scheduler/coord/coord.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/result/result.h"
#include "engine/sql/session/vars.h"
#include "lib/data/json.h"

static int begin(void *arg, struct xchg_reader *rows, struct err *err)
{
	struct sql_query *q = arg;
	const struct sql_plan *p = q->attempt.planned;
	const size_t n = p ? p->n_names : q->attempt.bound->n_names;
	autofree struct sql_column *columns = sql_result_columns(
		rows, (const char *const *)(p ? p->names : q->attempt.bound->names),
		p ? p->types : q->attempt.types, n, q->sink);
	if (columns && q->cx->session && sql_session_bool(q->cx->session, "roost_stream_results"))
		return q->sink->stream(q->sink, columns, n, rows, err);
	xchg_reader_free(rows);
	return COORD_DECLINED;
}

/* The coordinator and the workers know only the deadline, and take it for query_timeout. */
static void name_timeout(struct sql_query *q)
{
	struct sql_session *s = q->cx->session;
	int64_t seconds = q->cx->query_timeout_ms / 1000;
	bool reads = seconds == sql_session_int(s, "query_timeout", 300),
	     writes = seconds == sql_session_int(s, "insert_timeout", 14400) && !(reads && q->sink);
	if (writes || !reads)
		(void)err_set(q->err, SQL_ERR(3024), "Query exceeded its time limit of %lld s%s",
		              (long long)seconds,
		              !writes ? ""
		              : reads ? " (query_timeout, or insert_timeout for a write)"
		                      : " (insert_timeout)");
	q->err->cause = RPC_CAUSE_TIMEOUT;
}

int sql_query_run_stages(struct sql_query *q, struct coord_job job, json_t **ret_answer,
                         struct xchg_reader **ret_rows)
{
	struct coord_streaming streaming = { .begin = begin, .arg = q };
	job.streaming = q->streams && q->attempt.dag->may_stream && !q->batch.partial &&
	                                !q->retry.policies.may_read_hidden
	                        ? &streaming
	                        : NULL;
	int rc =
		coord_run(q->cx->server->coord, q->attempt.dag, &job, ret_answer, ret_rows, q->err);
	if (rc == SQL_ERR(3024) && q->cx->session)
		name_timeout(q);
	q->streamed = streaming.begun;
	if (q->streamed && q->sink->computed)
		q->sink->computed(q->sink, streaming.rows);
	if (q->streamed && rc < 0 && q->err->cause == RPC_CAUSE_LAKE_STALE)
		sql_lake_forget(q); /* for the client's own retry */
	return rc;
}
