/* Admission of a query: the nodes that it may be planned for, its request to the queue, and planning again after the wait. */
#include <string.h>
#include <sys/param.h>

#include "engine/catalog/lake/lake.h"
#include "engine/scheduler/admit/admit.h"
#include "engine/scheduler/admit/limiter.h"
#include "engine/scheduler/admit/history.h"
#include "engine/cluster/nodes/cluster.h"
#include "engine/parser/dialect/redact.h"
#include "engine/common/conf/sizes.h"
#include "engine/common/rpc.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/cache/query_cached.h"
#include "engine/sql/query/views/mv_priv.h"
#include "engine/sql/session/session_priv.h"
#include "engine/common/conf/s3_keys.h"
#include "lib/data/json.h"

enum { REPLAN_AFTER_MS = 20 };

/* Returns whether the plan may use the node. An admitted query may use only the CNs on which it has a slot. */
static bool is_granted(const struct sql_query *q, const struct cluster_node *node,
                       const int64_t *granted, size_t n)
{
	if (!q->ticket || node->role != META_CN)
		return true;
	for (size_t i = 0; i < n; i++) {
		if (granted[i] == node->id)
			return true;
	}
	return false;
}

static int64_t *get_granted(const struct sql_query *q, size_t *ret_n)
{
	*ret_n = q->ticket ? admit_granted(q->ticket, NULL, 0) : 0;
	int64_t *granted = xcalloc(*ret_n + 1, sizeof(*granted));
	if (*ret_n)
		(void)admit_granted(q->ticket, granted, *ret_n);
	return granted;
}

/* Returns whether BEs or CNs can run the query: it reads FILES() or external tables, and no shared-data table. */
static bool runs_on_either(const struct sql_query *q)
{
	bool files = false;
	for (size_t i = 0; q->attempt.bound && i < q->attempt.bound->n_tables; i++) {
		const struct plan_table *t = q->attempt.bound->tables[i];
		if (!t->lake && t->storage == META_BUCKET)
			return false;
		files |= t->lake != NULL;
	}
	return files;
}

/* Lets BEs replace CNs: all BEs for external files while there is no CN, or those that the queue has lent to the query. */
static void use_backends(struct sql_query *q)
{
	struct sql_attempt *a = &q->attempt;
	const bool borrowed = admit_has_borrowed(q->ticket);
	const size_t n = a->n_nodes;
	a->on_backends = n && (borrowed || runs_on_either(q));
	for (size_t i = 0; i < n; i++)
		a->on_backends &= a->nodes[i].role == META_BE;
	if (!a->on_backends)
		return;
	/* Each BE is listed in both roles, because only BEs send rows to tablets. */
	a->nodes = xreallocarray(a->nodes, 2 * n + 1, sizeof(*a->nodes));
	for (size_t i = 0; i < n; i++) {
		if (borrowed && !admit_holds_node(q->ticket, a->nodes[i].id))
			continue;
		a->nodes[a->n_nodes] = a->nodes[i];
		a->nodes[a->n_nodes++].role = META_CN;
	}
}

static int find_warehouse(struct sql_query *q, struct err *err)
{
	q->warehouse = -1;
	return meta_warehouse_id(q->cx->server->meta, *q->cx->warehouse ? q->cx->warehouse : NULL,
	                         &q->warehouse, err);
}

/* For a node whose threads are unknown, the planner splits scans by size. A node that may download whole files needs such splits. */
static struct coord_node node_of(const struct cluster_node *from)
{
	const unsigned threads = conf_sizes_for(from->cpu_cores, from->mem_limit).threads;
	struct coord_node node = { .id = from->id,
		                   .role = from->role,
		                   .threads = from->streams ? (int)threads : 0,
		                   .memory = rpc_query_memory(from->mem_limit),
		                   .spot = from->spot,
		                   .unwritable = from->unwritable };
	(void)snprintf(node.rpc, sizeof(node.rpc), "%s", from->rpc);
	return node;
}

struct coord_node *sql_query_compute_nodes(const void *query, size_t *ret_n)
{
	const struct sql_query *q = query;
	size_t n = 0;
	autofree struct cluster_node *all = cluster_list(q->cx->server->cluster, 1U << META_CN, &n);
	struct coord_node *nodes = xcalloc(n + 1, sizeof(*nodes));
	*ret_n = 0;
	for (size_t i = 0; q->settings.goal == COORD_FAST && i < n; i++)
		if (all[i].alive && !all[i].draining && all[i].warehouse == q->warehouse)
			nodes[(*ret_n)++] = node_of(&all[i]);
	return nodes;
}

void sql_query_list_nodes(struct sql_query *q)
{
	size_t n = 0;
	struct cluster_node *all =
		cluster_list(q->cx->server->cluster, 1U << META_BE | 1U << META_CN, &n);
	size_t n_granted;
	autofree int64_t *granted = get_granted(q, &n_granted);
	free(q->attempt.nodes);
	q->attempt.nodes = xcalloc(n + 1, sizeof(*q->attempt.nodes));
	q->attempt.n_nodes = 0;
	q->least_cn_memory = INT64_MAX;
	(void)find_warehouse(q, NULL);
	for (size_t i = 0; i < n; i++) {
		if (!all[i].alive || all[i].draining ||
		    !is_granted(q, &all[i], granted, n_granted) ||
		    (all[i].role == META_CN && all[i].warehouse != q->warehouse))
			continue;
		const int64_t memory = rpc_query_memory(all[i].mem_limit);
		q->node_memory = MAX(q->node_memory, memory);
		if (all[i].role == META_CN)
			q->least_cn_memory = MIN(q->least_cn_memory, memory);
		q->attempt.nodes[q->attempt.n_nodes++] = node_of(&all[i]);
		q->node_cores = all[i].cpu_cores > q->node_cores ? all[i].cpu_cores : q->node_cores;
	}
	free(all);
	q->least_cn_memory = MIN(q->least_cn_memory, q->node_memory); /* BEs may replace CNs. */
	use_backends(q);
	sql_query_narrow(q);
}

/* Stores the IDs of the nodes of that role that run a task of the plan, and returns their number. */
static size_t planned_on(const struct coord_dag *d, enum meta_role role, int64_t *out)
{
	size_t n = 0;
	for (size_t k = 0; k < d->n_nodes; k++) {
		bool used = false;
		for (size_t s = 0; s < d->n_stages; s++) {
			for (size_t i = 0; i < d->stages[s].n_tasks; i++)
				used = used || d->stages[s].tasks[i].node == k;
		}
		if (used && d->nodes[k].role == role)
			out[n++] = d->nodes[k].id;
	}
	return n;
}

/* Stores the distinct IDs of the plan's BEs, including those that replace CNs, and returns their number. */
static size_t backends(const struct sql_query *q, int64_t *out)
{
	size_t n = planned_on(q->attempt.dag, META_BE, out), kept = n;
	if (!q->attempt.on_backends)
		return n;
	size_t all = n + planned_on(q->attempt.dag, META_CN, out + n);
	for (size_t i = n; i < all; i++) {
		bool there = false;
		for (size_t k = 0; k < kept; k++)
			there = there || out[k] == out[i];
		if (!there)
			out[kept++] = out[i];
	}
	return kept;
}

static int64_t begin_wait(struct sql_query *q)
{
	profile_enter(&q->watch, PROFILE_QUEUED);
	if (q->cx->session)
		q->cx->session->pending = true;
	return q->watch.at_us;
}

static void end_wait(struct sql_query *q, enum admit_wait why, int64_t from_us)
{
	profile_enter(&q->watch, PROFILE_PLANNING);
	profile_record_wait(&q->watch.record, why, q->watch.at_us - from_us);
	if (q->cx->session)
		q->cx->session->pending = false;
}

/* Returns whether the first CN has joined, or the last one has left, since the query was planned. */
static bool waits_for_wrong_role(const struct sql_query *q)
{
	size_t n = 0;
	bool be = false, cn = false;
	if (!q->attempt.dag->slots_cn || !runs_on_either(q))
		return false;
	autofree struct cluster_node *all =
		cluster_list(q->cx->server->cluster, 1U << META_BE | 1U << META_CN, &n);
	for (size_t i = 0; i < n; i++) {
		bool serves = all[i].alive && !all[i].draining;
		be |= serves && all[i].role == META_BE;
		cn |= serves && all[i].role == META_CN && all[i].warehouse == q->warehouse;
	}
	return q->attempt.on_backends ? cn : be && !cn;
}

struct waiter {
	const struct sql_query *q;
	bool background, replan;
};

static bool leaves_queue(void *arg)
{
	struct waiter *w = arg;
	if (w->q->cancelled && w->q->cancelled(w->q->cancelled_arg))
		return true;
	w->replan = waits_for_wrong_role(w->q) ||
	            (w->background && !w->q->step->is_background(w->q->step));
	return w->replan;
}

/* Returns the number of CNs among which the plan has divided its files. Returns 0 if any CNs serve the plan as well, or if its goal has chosen
 * only some. */
static int64_t count_owners(const struct sql_query *q)
{
	const struct coord_dag *d = q->attempt.dag;
	int64_t n = 0;
	if (!d->has_owners || q->attempt.on_backends || q->width)
		return 0;
	for (size_t i = 0; i < d->n_nodes; i++)
		n += d->nodes[i].role == META_CN;
	return n;
}

/* BI tools name the user in a comment. The comment takes at most half of the buffer, to leave space for the statement. */
static void add_comment(const struct sql_session *s, struct buf *text)
{
	enum { UTF8_MASK = 0xc0, UTF8_CONTINUATION = 0x80 };
	if (!s)
		return;
	const char *comment = s->comment;
	size_t len = strnlen(comment, text->max / 2);
	while (len && ((unsigned char)comment[len] & UTF8_MASK) == UTF8_CONTINUATION)
		len--;
	(void)buf_addf(text, "%.*s%s", (int)len, comment, comment[len] ? "... */\n" : "");
}

/* Waits in the queue. If it returns 0 without a ticket, the query must be planned again. */
static int enter(struct sql_query *q, struct str sql, struct deadline by, enum admit_wait *ret_wait)
{
	autofree int64_t *be = xcalloc(q->attempt.dag->n_nodes + 1, sizeof(*be));
	autofree int64_t *cn = xcalloc(q->attempt.dag->n_nodes + 1, sizeof(*cn));
	const char *into = q->watch.into;
	_cleanup_buf_ struct buf text = BUF_INIT(256);
	add_comment(q->cx->session, &text);
	if (into)
		(void)buf_addf(&text, "INSERT INTO %s ", into);
	struct waiter waiter = { .q = q };
	struct admit_request rq = {
		.query_id = q->cx->query_id,
		.user = q->cx->user,
		.group = q->group.name,
		.sql = sql_redact(sql, &text).p,
		.be = be,
		.n_be = backends(q, be),
		.slots_cn = q->attempt.on_backends ? 0 : q->attempt.dag->slots_cn,
		.cn = cn,
		.n_cn = q->attempt.on_backends ? 0 : planned_on(q->attempt.dag, META_CN, cn),
		.by = by,
		.cancelled = leaves_queue,
		.arg = &waiter
	};
	int rc = sql_query_limits(q, &rq.limits);
	rq.limits.owners = count_owners(q);
	rq.ret_wait = ret_wait;
	waiter.background = rq.limits.background != 0;
	if (rc == 0)
		rc = admit_enter(q->cx->server->admit, &rq, &q->ticket, q->err);
	return waiter.replan ? 0 : rc;
}

/* Returns whether the query was granted the CNs that it was planned for. */
static bool is_as_planned(const struct sql_query *q)
{
	size_t n, n_granted;
	autofree int64_t *cn = xcalloc(q->attempt.dag->n_nodes + 1, sizeof(*cn));
	autofree int64_t *granted = get_granted(q, &n_granted);
	n = q->attempt.on_backends ? 0 : planned_on(q->attempt.dag, META_CN, cn);
	for (size_t i = 0; i < n; i++) {
		const struct cluster_node node = { .id = cn[i], .role = META_CN };
		if (!is_granted(q, &node, granted, n_granted))
			return false;
	}
	return n_granted <= n || !count_owners(q); /* A new CN owns files too. */
}

/* Any CN can run a single-task plan. Under load most queries are granted a different CN than they requested, and planning twice would make the FE
 * the bottleneck. */
static void follow_grant(struct sql_query *q)
{
	struct coord_dag *d = q->attempt.dag;
	size_t n = 0;
	autofree int64_t *granted = get_granted(q, &n);
	struct cluster_node to;
	if (n != 1 || (q->attempt.planned && q->attempt.planned->dag) || q->attempt.on_backends ||
	    d->n_stages != 1 || d->stages->n_tasks != 1 || d->stages->place != META_CN ||
	    !cluster_node(q->cx->server->cluster, *granted, &to) || !to.alive || to.draining)
		return;
	for (size_t i = 0; i < d->n_nodes; i++)
		if (d->nodes[i].id == to.id)
			return;
	d->nodes[d->stages->tasks->node] = node_of(&to);
}

/* An external table's snapshot stays readable, and was current when the statement began. Otherwise each commit would make all
 * waiting queries plan again. */
static bool has_current_tables(const struct sql_query *q, int64_t waited_ms)
{
	const struct coord_dag *d = q->attempt.dag;
	for (size_t i = 0; i < d->n_versions; i++)
		if (!(d->versions[i].table & LAKE_ID && waited_ms / 1000 < LAKE_FRESH_S) &&
		    !sql_rows_are_current(q->cx, d->versions[i]))
			return false;
	return true;
}

static bool has_current_definitions(struct sql_query *q)
{
	struct meta *m = q->cx->server->meta;
	const struct sql_plan *p = q->attempt.planned;
	const struct sql_dependencies *all = p ? &p->entry.dependencies : q->cx->dependencies;
	if (q->attempt.ddl_index == meta_ddl_index(m))
		return true;
	return all && meta_part_changed(m, META_PART_PLACEMENT) <= q->attempt.ddl_index &&
	       sql_dependencies_hold(all, sql_query_resolver(q), NULL);
}

/* Returns whether the plan's tables, definitions and BEs are unchanged after the wait. */
static bool is_current(struct sql_query *q, int64_t waited_ms)
{
	const struct coord_dag *d = q->attempt.dag;
	if (d->guessed || sql_query_has_recurred(q) ||
	    (q->attempt.s3_json && q->attempt.s3_json != conf_s3_latest(q->cx->server->s3_json)) ||
	    !has_current_definitions(q) || !has_current_tables(q, waited_ms))
		return false;
	autofree int64_t *be = xcalloc(d->n_nodes + 1, sizeof(*be));
	struct cluster_node now;
	for (size_t i = 0, n = backends(q, be); i < n; i++)
		if (!cluster_node(q->cx->server->cluster, be[i], &now) || !now.alive ||
		    now.draining)
			return false;
	return true;
}

void sql_query_narrow_reader(struct sql_query *q)
{
	size_t n = q->attempt.dag->n_versions;
	int64_t tables[META_READER_TABLES] = { 0 };
	for (size_t i = 0; i < n && i < ARRAY_LEN(tables); i++)
		tables[i] = q->attempt.dag->versions[i].table;
	meta_reader_narrow(&q->reader, tables, n);
	/* The commit of a single statement also needs the newer files of the table that it writes. */
	if (q->cx->txn && !q->cx->txn->open && q->output && n < ARRAY_LEN(tables)) {
		tables[n] = data_get_int(q->output, "table", 0);
		meta_read_view_narrow(q->cx->txn->view, tables, n + 1);
	}
}

/* Plans an admitted query again if its snapshot is outdated, or if it has other CNs than it asked for. */
static int follow_admission(struct sql_query *q, int64_t waited_ms)
{
	const bool had_no_cn = q->attempt.dag->needs_cn; /* Pruning could not run its lookups. */
	follow_grant(q);
	const bool outdated =
		had_no_cn || (waited_ms > REPLAN_AFTER_MS && !is_current(q, waited_ms));
	if (!outdated && is_as_planned(q))
		return 0;
	sql_query_refresh_generic(q);
	return sql_query_from_generic(q)
	               ? 0
	               : sql_query_plan(q, outdated ? SQL_STEP_SNAPSHOT : SQL_STEP_PLACE);
}

int sql_query_admit(struct sql_query *q, struct str sql)
{
	const struct deadline by = deadline_in(q->cx->pending_timeout_ms);
	for (;;) {
		sql_query_narrow_reader(q);
		enum admit_wait why = ADMIT_WAIT_NONE;
		const int64_t before = begin_wait(q);
		int rc = enter(q, sql, by, &why);
		end_wait(q, why, before);
		if (rc == 0 && q->ticket)
			rc = follow_admission(q, (clock_mono_us() - before) / 1000);
		if (rc < 0 || (q->ticket && !q->attempt.dag->needs_cn))
			return rc;
		if (q->ticket) { /* The granted CN has left, or has answered no heartbeat. */
			admit_leave(TAKE_PTR(q->ticket));
			clock_sleep_ms(SQL_REPLAN_PAUSE_MS);
		}
		rc = sql_query_plan(q, SQL_STEP_SNAPSHOT);
		if (rc < 0)
			return rc;
	}
}

int sql_query_enter_planning(struct sql_query *q)
{
	const int64_t from = begin_wait(q);
	q->pass = admit_limiter_enter(q->cx->server->planning, q->cancelled, q->cancelled_arg);
	end_wait(q, ADMIT_WAIT_PLANNING, from);
	return q->pass ? 0 : err_set(q->err, SQL_ERR(1317), "Query execution was interrupted");
}

bool sql_query_leave_planning(struct sql_query *q)
{
	if (!q->pass)
		return false;
	admit_limiter_leave(q->cx->server->planning, q->pass);
	q->pass = 0;
	return true;
}

int sql_query_first_plan(struct sql_query *q)
{
	const struct sql_server *server = q->cx->server;
	struct admit_cost known = { .work_ms = ADMIT_SMALL_MS };
	int rc = find_warehouse(q, q->err);
	q->statement = q->generic ? q->generic->generic->digest
	                          : sql_statement_digest(q->cx->db, buf_str(&q->text)) + !q->sink;
	if (rc < 0 || sql_query_from_generic(q) || sql_query_from_plans(q))
		return rc;
	(void)admit_history_get(server->history, q->statement, &known);
	if (!server->planning || known.work_ms < ADMIT_TINY_MS)
		return sql_query_plan_shared(q);
	if (sql_query_enter_planning(q) < 0)
		return q->err->code;
	rc = sql_query_plan_shared(q);
	(void)sql_query_leave_planning(q);
	return rc;
}
