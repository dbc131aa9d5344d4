/* What a session says of exchange, goal and prices, and the compute nodes that its goal is worth. */
#include <math.h>
#include <sys/param.h>

#include "engine/cluster/nodes/affinity.h"
#include "engine/scheduler/admit/admit.h"
#include "engine/scheduler/admit/history.h"
#include "engine/planner/placement/place.h"
#include "engine/planner/placement/price.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/session/vars.h"
#include "lib/data/json.h"

static double number(struct sql_session *s, const char *name)
{
	autofree char *text = sql_session_text(s, name);
	double value = 0;
	(void)str_to_double(str_of(text), &value);
	return value;
}

const struct coord_settings *sql_query_exchange(struct sql_query *q)
{
	struct sql_session *s = q->cx->session;
	struct coord_settings *t = &q->settings;
	if (!s || q->has_terms)
		return t;
	autofree char *medium = sql_session_text(s, "exchange_medium");
	autofree char *goal = sql_session_text(s, "query_goal");
	q->has_terms = true;
	if (q->cx->server->s3_json)
		(void)sql_var_medium(medium, &t->medium);
	(void)sql_var_goal(goal, &t->goal, &t->limit);
	t->after_ms = sql_session_ms(s, "exchange_bucket_threshold");
	t->pipelining = t->goal != COORD_CHEAP && sql_session_bool(s, "exchange_pipelining");
	t->split_bytes = sql_session_int(s, "roost_split_bytes", 0);
	struct admit_cost known = { 0 };
	(void)admit_history_get(q->cx->server->history, q->statement, &known);
	t->known_ms = known.work_ms;
	t->double_write = sql_session_bool(s, "exchange_double_write");
	t->hedge = sql_session_bool(s, "roost_bucket_hedging");
	t->serial = !sql_session_bool(s, "roost_bucket_parallel_reads");
	t->prices = (struct coord_prices){ .get = number(s, "roost_price_1000_gets") / 1e3,
		                           .put = number(s, "roost_price_1000_puts") / 1e3,
		                           .byte = number(s, "roost_price_gb") / 1e9,
		                           .node_ms = number(s, "roost_price_node_hour") / 3.6e6 };
	return t;
}

/* Of the statement's earlier runs, or else its plan's estimate. */
static struct admit_cost known_cost(const struct sql_query *q)
{
	struct admit_cost known = { .work_ms = q->attempt.dag->cost.work_ms };
	(void)admit_history_get(q->cx->server->history, q->statement, &known);
	return known;
}

/* Each deadline or budget has its own history, since the work depends on the CNs that it chooses. 0: another goal. */
static uint64_t goal_key(struct sql_query *q)
{
	const struct coord_settings *t = sql_query_exchange(q);
	if (!q->attempt.dag->slots_cn || (t->goal != COORD_SECONDS && t->goal != COORD_MONEY))
		return 0;
	return str_hash((struct str){ (const char *)&t->limit, sizeof(t->limit) },
	                q->statement + (uint64_t)t->goal);
}

void sql_query_account_goal(struct sql_query *q, int64_t work_ms)
{
	struct admit_history *history = q->cx->server->history;
	const uint64_t key = goal_key(q);
	struct admit_cost cost = { 0 };
	if (!key)
		return;
	if (!admit_history_get(history, key, &cost) &&
	    admit_history_get(history, q->statement, &cost))
		admit_history_put(history, key, cost);
	cost.work_ms = work_ms;
	cost.cns = q->width ? (uint32_t)q->width : (uint32_t)q->attempt.dag->slots_cn;
	admit_history_put(history, key, cost);
}

struct plan_width sql_query_width(struct sql_query *q)
{
	const struct coord_dag *d = q->attempt.dag;
	const struct admit_cost known = known_cost(q);
	const uint64_t key = goal_key(q);
	struct admit_cost under_goal = known;
	if (key)
		(void)admit_history_get(q->cx->server->history, key, &under_goal);
	const struct plan_work work = { .cpu_ms = (double)under_goal.work_ms,
		                        .last_cns = under_goal.cns,
		                        .resized = under_goal.resized,
		                        .bytes = fmax((double)d->cost.bytes * d->slots_cn,
		                                      (double)known.bytes),
		                        .node_cores = fmax(q->node_cores, 1),
		                        .node_bytes = fmax((double)q->node_memory, 1) };
	return plan_width(d, &work, sql_query_exchange(q));
}

enum { TABLE_BYTES = 1 << 30, NODE_MS = 500 };

/* The rows of its tables in object storage if each CN can cache all of them, so that any CNs serve equally well; otherwise 0. */
static int64_t cacheable_rows(const struct plan_query *bound, int64_t cache_bytes)
{
	int64_t bytes = 0, rows = 0;
	for (size_t i = 0; i < bound->n_tables; i++) {
		const struct plan_table *t = bound->tables[i];
		bytes += t->lake ? data_get_int(t->lake, "whole_bytes", cache_bytes)
		         : t->storage == META_BUCKET ? t->bytes
		                                     : 0;
		rows += t->storage == META_BUCKET ? t->rows : 0;
	}
	return bytes < cache_bytes ? rows : 0;
}

static const struct plan_table *largest_shared(const struct plan_query *bound)
{
	const struct plan_table *largest = NULL;
	for (size_t i = 0; i < bound->n_tables; i++) {
		const struct plan_table *t = bound->tables[i];
		if (t->storage == META_BUCKET && (!largest || t->rows > largest->rows))
			largest = t;
	}
	return largest;
}

enum { NODE_ROWS = 4 * 1000 * 1000, LEAST_ROWS = 1000 * 1000 };

/* Such a join costs many times more for each row than a scan with lookups in small dimensions. */
static bool joins_large_tables(const struct plan_query *bound)
{
	size_t large = 0;
	for (size_t i = 0; i < bound->n_scans; i++)
		large += bound->scans[i].table->rows > LEAST_ROWS;
	return large > 1;
}

/* The CNs whose share of the scans outweighs the fixed cost of a task; 0: all. roost_everywhere_rows decides for smaller tables.
 * Columns and further tables do not count: each other width has other caches to fill. */
static size_t scan_width(const struct sql_query *q)
{
	struct coord_cost cost;
	const struct plan_table *largest = largest_shared(q->attempt.bound);
	if (!largest || cacheable_rows(q->attempt.bound, TABLE_BYTES) <= LEAST_ROWS)
		return 0;
	plan_cost_scans(q->attempt.bound, &cost);
	json_decref(cost.dbs);
	free(cost.tables);
	int64_t rows = MIN(cost.scan_rows, largest->rows);
	if (rows / NODE_ROWS < 2) /* the second CN adds exchanges; further ones add only tasks */
		return 1;
	return (size_t)(rows / (joins_large_tables(q->attempt.bound) ? LEAST_ROWS : NODE_ROWS));
}

/* A statement that has turned out to compute much more than it scans gets more. */
static size_t useful_width(const struct sql_query *q)
{
	struct admit_cost known = { 0 };
	if (!q->scan_width || !q->cx->session || !sql_session_is_auto(q->cx->session, "query_goal"))
		return 0;
	(void)admit_history_get(q->cx->server->history, q->statement, &known);
	return MAX(q->scan_width, (size_t)(known.work_ms / NODE_MS));
}

/* A write uses all CNs, unless its query alone would get one, and the shuffle costs more than the other writers gain. */
static bool may_use_one_cn(const struct sql_query *q)
{
	if (!q->output)
		return useful_width(q);
	return q->cx->session && sql_session_is_auto(q->cx->session, "query_goal") &&
	       !q->attempt.bound->target && scan_width(q) == 1;
}

bool sql_query_shuffle_dominates(const struct sql_query *q)
{
	enum { ROWS_MIN = 500 * 1000, ROWS_MAX = 32 * 1000 * 1000, ROWS_PER_MS = 1000 };
	const struct coord_dag *d = q->attempt.dag;
	/* Groups that are joined with a large table become values on a single CN too. */
	if (q->width || d->slots_cn < 2 || joins_large_tables(q->attempt.bound))
		return false;
	double rows = 0;
	for (size_t i = 0; i + 1 < d->n_stages; i++)
		rows = fmax(rows, (double)d->stages[i].est_rows);
	/* The history may be of runs that had this shuffle. */
	return rows >= (double)ROWS_MIN && rows <= (double)ROWS_MAX && may_use_one_cn(q) &&
	       (double)known_cost(q).work_ms < 2 * rows / (double)ROWS_PER_MS;
}

/* Queries of one table prefer the same CNs, for their caches. A larger table is better spread by statement. */
static uint64_t affinity(const struct sql_query *q)
{
	const struct plan_table *largest = q->scan_width ? largest_shared(q->attempt.bound) : NULL;
	return largest ? cluster_affinity_slot(largest->name) : q->statement % AFFINITY_SLOTS;
}

static void keep_preferred(struct sql_query *q, size_t width, size_t skipped)
{
	autofree int64_t *ids = xcalloc(q->attempt.n_nodes, sizeof(*ids));
	autofree bool *chosen = xcalloc(q->attempt.n_nodes, sizeof(*chosen));
	size_t all = 0, kept = 0;
	for (size_t i = 0; i < q->attempt.n_nodes; i++)
		if (q->attempt.nodes[i].role == META_CN)
			ids[all++] = q->attempt.nodes[i].id;
	_cleanup_(cluster_affinity_freep) struct cluster_affinity *order =
		cluster_affinity_new(ids, all);
	for (size_t rank = 0, cn = cluster_affinity_first(order, q->affinity); cn < all;
	     rank++, cn = cluster_affinity_next(order, q->affinity, cn))
		chosen[cn] = (rank + all - skipped % all) % all < width;
	for (size_t i = 0, cn = 0; i < q->attempt.n_nodes; i++)
		if (q->attempt.nodes[i].role != META_CN || chosen[cn++])
			q->attempt.nodes[kept++] = q->attempt.nodes[i];
	q->attempt.n_nodes = kept;
}

/* Filters and summaries make a report short however large its table is. Further tasks would then cost more than its scan. */
static bool suits_any_cn(const struct sql_query *q)
{
	if (cacheable_rows(q->attempt.bound, TABLE_BYTES) > 0)
		return true;
	struct admit_cost known = { 0 };
	const bool is_short = admit_history_get(q->cx->server->history, q->statement, &known) &&
	                      known.work_ms < NODE_MS;
	return is_short && cacheable_rows(q->attempt.bound, q->least_cn_memory) > 0;
}

void sql_query_narrow(struct sql_query *q)
{
	int used = 0;
	size_t all = 0;
	for (size_t i = 0; i < q->attempt.n_nodes; i++)
		all += q->attempt.nodes[i].role == META_CN;
	if (all < 2)
		return;
	if (q->attempt.bound) {
		q->scan_width = q->output && !q->width ? 0 : scan_width(q);
		q->affinity = affinity(q);
	}
	bool may_crowd = q->attempt.bound && !q->ticket && suits_any_cn(q);
	size_t width = q->width ? q->width : useful_width(q);
	if (!may_crowd && (!width || all <= width))
		return;
	bool crowded = admit_is_crowded(q->cx->server->admit, q->warehouse, &used);
	/* Behind a long queue, more nodes only add work. */
	if (may_crowd && crowded)
		width = q->width = 1;
	/* Concurrent queries spread over as many CNs as they occupy slots. */
	size_t busy = q->scan_width ? (size_t)used : 0;
	if (width && width < all)
		keep_preferred(q, width, q->statement % (busy + 1));
}

void sql_query_explain_choice(struct sql_query *q, const struct plan_width *w)
{
	const struct coord_settings *settings = sql_query_exchange(q);
	struct coord_dag *d = q->attempt.dag;
	bool stored = false;
	for (size_t i = 0; i + 1 < d->n_stages; i++)
		for (size_t k = 0; k < d->stages[i].n_tasks; k++)
			stored |= plan_is_stored(settings, &d->nodes[d->stages[i].tasks[k].node]);
	if (!stored && settings->goal == COORD_FAST)
		return;
	autofree char *goal = sql_session_text(q->cx->session, "query_goal");
	const char *why = settings->medium == COORD_AUTO ? " through object storage (spot machines)"
	                                                 : " through object storage";
	(void)snprintf(d->choice, sizeof(d->choice),
	               "goal %.20s%s: %zu task%s per stage%s, about %.2f s for $%.7f",
	               settings->goal == COORD_FAST ? "fast" : goal,
	               w->missed ? " is out of reach" : "", w->tasks, w->tasks == 1 ? "" : "s",
	               stored ? why : "", w->seconds, w->money);
}
