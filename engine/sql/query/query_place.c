/* The place step: turns a snapshot into stages and tasks on the live nodes, and chooses how many CNs run them. */
#include "engine/common/conf/s3_keys.h"
#include "engine/common/exec/exec.h"
#include "engine/sql/query/cache/query_cached.h"
#include "engine/sql/query/literal_rows.h"
#include "engine/sql/query/query_priv.h"
#include "lib/data/json.h"

static int count(void *arg, const json_t *inputs, const char *sql, char **ret, struct err *err)
{
	const struct sql_query *q = arg;
	return exec_count(q->cx->server->parser, inputs, sql, ret, err);
}

/* Small writes of a shared-data table run on one CN, which keeps its objects, pages and delete vectors cached. */
static uint64_t spread_of(const struct sql_query *q)
{
	const struct plan_table *t = q->attempt.bound->target;
	if (q->cx->session && t && t->storage == META_BUCKET && !t->lake)
		return (uint64_t)t->id;
	if (q->cx->session && q->attempt.bound->n_scans &&
	    data_get_bool(q->output, "segments", false))
		return (uint64_t)data_get_int(q->output, "table", 0);
	return str_hash(str_of(q->cx->query_id), 0);
}

/* Places the query on at most `width` CNs, or with 0 on as many as it can use. */
static int place(struct sql_query *q, size_t width)
{
	const struct sql_query_context *cx = q->cx;
	sql_query_discard(q, SQL_STEP_PLACE);
	q->width = width;
	q->attempt.s3_json = conf_s3_latest(cx->server->s3_json);
	sql_query_list_nodes(q);
	struct plan_input in = { .nodes = q->attempt.nodes,
		                 .n_nodes = q->attempt.n_nodes,
		                 .s3_json = q->attempt.s3_json,
		                 .spread = spread_of(q),
		                 .output = q->output,
		                 .describes = sql_query_is_profiled(q),
		                 .explains = q->explains,
		                 .one_writer = q->output && sql_query_has_one_writer(q),
		                 .auto_increment = q->auto_increment,
		                 .optimise = q->single_node ? NULL : sql_query_optimise,
		                 .optimise_arg = q,
		                 .count = count,
		                 .settings = sql_query_exchange(q),
		                 .stats = cx->server->stats,
		                 .everywhere_rows = cx->server->everywhere_rows,
		                 .preagg_rows = cx->preagg_rows,
		                 .summaries = cx->summaries,
		                 .paths = true,
		                 .shards = true,
		                 .oversized = q->oversized,
		                 .n_oversized = q->n_oversized,
		                 .random = cx->plan_seed };
	q->steps[SQL_STEP_PLACE]++;
	int rc = sql_query_check_time(q);
	if (rc == 0)
		rc = sql_query_plan_cached(q, &in);
	if (rc == 0)
		rc = sql_query_check_time(q);
	if (rc < 0)
		return rc;
	if (q->rows && q->attempt.dag->n_stages)
		sql_literal_rows_attach(q->rows, sql_query_is_profiled(q), q->attempt.dag->stages);
	q->attempt.dag->views =
		q->attempt.views.explanation ? xstrdup(q->attempt.views.explanation) : NULL;
	for (size_t i = 0; i < q->attempt.views.versions.n; i++)
		coord_dag_version(q->attempt.dag, q->attempt.views.versions.v[i].table,
		                  q->attempt.views.versions.v[i].version);
	return 0;
}

/* A shuffle decodes the group keys, and merging millions of decoded groups costs many times more than aggregating their dictionary codes on one
 * CN. */
static int place_on_one_cn(struct sql_query *q)
{
	const int rc = place(q, 1);
	if (rc == 0 && !sql_query_aggregates_in_scan(q))
		return place(q, 0);
	q->scan_width = 1; /* The cached plan records this width. */
	return rc;
}

int sql_step_place(struct sql_query *q)
{
	int rc = place(q, 0);
	if (rc == 0 && sql_query_shuffle_dominates(q))
		rc = place_on_one_cn(q);
	if (rc < 0 || !q->attempt.dag->n_stages)
		return rc;
	const struct plan_width chosen = sql_query_width(q);
	if (chosen.tasks < (size_t)q->attempt.dag->slots_cn)
		rc = place(q, chosen.tasks);
	if (rc == 0)
		sql_query_explain_choice(q, &chosen);
	return rc;
}
