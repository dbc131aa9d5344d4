#include "engine/sql/query/point_batch.h"

#include <pthread.h>
#include <semaphore.h>
#include <string.h>

#include "engine/common/exchange/format.h"
#include "engine/common/exec/lookup.h"
#include "engine/common/rpc.h"
#include "engine/planner/placement/place.h"
#include "engine/scheduler/admit/admit.h"
#include "engine/scheduler/coord/coord.h"
#include "engine/sql/plancache/point.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum {
	WAIT_MS =
		250, /* for another session's batch, during which KILL and timeouts are not checked */
	DECLINES_MAX = 4, /* in a row, after which a plan no longer counts as a point lookup */
	RETRY_EVERY = 64, /* except so often: other values, or newer files, may do */
};

struct member {
	struct sql_plan *plan;
	json_t *input, *key;
	struct xchg_reader *rows;
};

struct batch {
	struct batch *next;
	const struct sql_query *leader; /* valid while the batch is open */
	char group[META_NAME_MAX + 1];
	struct coord_node node;
	atomic_int users;
	sem_t done;
	size_t n;
	struct member members[EXEC_LOOKUP_KEYS];
	struct member *order[EXEC_LOOKUP_KEYS]; /* as in the task */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct batch *open_batches;

static void release(struct batch *b)
{
	if (--b->users)
		return;
	for (size_t i = 0; i < b->n; i++) {
		sql_plan_drop(b->members[i].plan);
		json_decref(b->members[i].input);
		json_decref(b->members[i].key);
		xchg_reader_freep(&b->members[i].rows);
	}
	sem_destroy(&b->done);
	free(b);
}

static bool accepts(const struct batch *b, const struct sql_query *q)
{
	return b->n < EXEC_LOOKUP_KEYS && b->node.id == q->attempt.dag->nodes[0].id &&
	       b->leader->cx->server == q->cx->server &&
	       strcmp(b->leader->cx->user, q->cx->user) == 0 &&
	       strcmp(b->group, q->group.name) == 0;
}

static struct member member_of(const struct sql_query *q)
{
	const struct member m = { sql_plan_use(q->attempt.planned),
		                  json_copy(json_array_get(
					  q->attempt.dag->stages[0].tasks[0].inputs, 0)),
		                  json_array(), NULL };
	json_object_del(m.input, "needles"); /* an input may serve several keys */
	DATA_EACH(number, json_object_get(m.plan->generic->lookup, "parameters"))
		json_array_append_new(
			m.key,
			sql_parameter_json(&q->parameters, (size_t)json_integer_value(number)));
	return m;
}

static struct batch *join(const struct sql_query *q, size_t *ret_position)
{
	const struct member m = member_of(q);
	pthread_mutex_lock(&lock);
	struct batch *b = open_batches;
	while (b && !accepts(b, q))
		b = b->next;
	if (!b) {
		b = xmalloc(sizeof(*b));
		*b = (struct batch){ .next = open_batches,
			             .leader = q,
			             .node = q->attempt.dag->nodes[0] };
		(void)snprintf(b->group, sizeof(b->group), "%s", q->group.name);
		sem_init(&b->done, 0, 0);
		open_batches = b;
	}
	b->users++;
	*ret_position = b->n;
	b->members[b->n++] = m;
	pthread_mutex_unlock(&lock);
	return b;
}

static void close_batch(struct batch *b)
{
	pthread_mutex_lock(&lock);
	struct batch **at = &open_batches;
	while (*at != b)
		at = &(*at)->next;
	*at = b->next;
	pthread_mutex_unlock(&lock);
}

static bool reads_same(const struct member *a, const struct member *b)
{
	return a->plan->generic == b->plan->generic &&
	       json_equal(json_object_get(a->input, "tablets"),
	                  json_object_get(b->input, "tablets"));
}

/* Members with the same plan and files share an input. */
static void add_lookups(struct batch *b, json_t *inputs, json_t *lookups)
{
	for (size_t i = 0, n = 0; i < b->n; i++) {
		struct member *first = &b->members[i];
		if (!first->key)
			continue;
		json_t *input = json_incref(first->input),
		       *lookup = json_copy(first->plan->generic->lookup), *keys = json_array();
		for (struct member *m = first; m < b->members + b->n; m++) {
			if (!m->key || !reads_same(first, m))
				continue;
			json_array_append_new(keys, TAKE_PTR(m->key));
			b->order[n++] = m;
		}
		json_object_set_new(input, "name", json_sprintf("__s%zu", i));
		json_object_del(lookup, "parameters");
		json_object_set_new(lookup, "keys", keys);
		json_array_append_new(inputs, input);
		json_array_append_new(lookups, lookup);
	}
}

static struct coord_dag *plan_batch(struct batch *b)
{
	_cleanup_json_ json_t *output = plan_exchange_output();
	struct coord_dag *d = coord_dag_single(&b->node, output);
	struct coord_stage *s = &d->stages[0];
	s->sql = xstrdup(EXEC_LOOKUP_SQL);
	s->kept = json_pack("{s:s, s:[], s:[]}", "sql", s->sql, "values", "lookups");
	add_lookups(b, s->tasks[0].inputs, json_object_get(s->kept, "lookups"));
	return d;
}

static void distribute(struct batch *b, struct xchg_reader *results)
{
	struct xchg_block block = { 0 };
	size_t n_columns = 0;
	const struct xchg_column *columns = xchg_reader_columns(results, &n_columns);
	bool answered = n_columns == 1 && columns[0].type == XCHG_BLOB &&
	                xchg_reader_next(results, &block, NULL) == 0 && block.rows == b->n;
	for (size_t i = 0; i < b->n; i++) {
		struct member *m = b->order[i];
		const struct xchg_vector *v = block.columns;
		size_t len = answered ? v->offsets[i + 1] - v->offsets[i] : 0;
		if (len)
			(void)xchg_reader_open_taken(
				memcpy(xmalloc(len), v->data + v->offsets[i], len), len, &m->rows,
				NULL);
		m->plan->generic->declines = len ? 0 : m->plan->generic->declines + 1;
	}
}

static int run_batch(struct sql_query *q, struct batch *b)
{
	_cleanup_(coord_dag_freep) struct coord_dag *dag = plan_batch(b);
	_cleanup_(xchg_reader_freep) struct xchg_reader *results = NULL;
	char id[RPC_ID_LEN + 1]; /* the query's own must stay unused for an ordinary run */
	fd_random_hex(id, RPC_ID_LEN / 2);
	struct coord_job job = { .query_id = id,
		                 .by = deadline_in(q->cx->query_timeout_ms),
		                 .ticket = q->ticket,
		                 .cache = &q->cx->cache,
		                 .profile = &q->took,
		                 .usage = &q->usage,
		                 .cancelled = q->cancelled,
		                 .arg = q->cancelled_arg };
	sql_query_limit_job(q, &job);
	profile_enter(&q->watch, PROFILE_RUNNING);
	int rc = coord_run(q->cx->server->coord, dag, &job, NULL, &results, q->err);
	if (rc != 0) /* another member's input may be the cause */
		return rc == SQL_ERR(1317) || rc == SQL_ERR(3024) ? rc : 0;
	distribute(b, results);
	if (b->members[0].rows)
		sql_query_account(q, 0, 0);
	return 0;
}

static int lead(struct sql_query *q, struct str sql, struct batch *b)
{
	int rc = sql_query_admit(q, sql);
	close_batch(b);
	if (rc == 0)
		rc = run_batch(q, b);
	for (size_t i = 1; i < b->n; i++)
		sem_post(&b->done);
	if (q->ticket)
		admit_leave(TAKE_PTR(q->ticket));
	return rc;
}

static bool follow(struct sql_query *q, struct batch *b)
{
	const struct timespec until = clock_timespec(clock_real_ms() + WAIT_MS);
	profile_enter(&q->watch, PROFILE_RUNNING);
	return sem_timedwait(&b->done, &until) == 0;
}

static bool is_suspended(struct sql_generic *g)
{
	if (g->declines < DECLINES_MAX)
		return false;
	return ++g->declines % RETRY_EVERY != 0;
}

int sql_point_run(struct sql_query *q, struct str sql, struct xchg_reader **ret_rows)
{
	struct sql_generic *g = q->generic ? q->generic->generic : NULL;
	if (!g || !g->parts || !g->lookup || q->cx->keep_profile || q->cx->mem_limit > 0 ||
	    is_suspended(g))
		return 0;
	struct admit_limits limits;
	int rc = sql_query_first_plan(q);
	if (rc < 0 || q->attempt.planned != q->generic || (rc = sql_query_limits(q, &limits)) < 0)
		return rc;
	size_t position = 0;
	struct batch *b = join(q, &position);
	if (position == 0)
		rc = lead(q, sql, b);
	if (position == 0 || follow(q, b))
		*ret_rows = TAKE_PTR(b->members[position].rows);
	release(b);
	sql_point_answered += *ret_rows != NULL;
	if (*ret_rows && !q->attempt.planned) /* admission has planned it again */
		q->attempt.planned = sql_plan_use(q->generic);
	profile_enter(&q->watch, *ret_rows ? PROFILE_SENDING : PROFILE_PLANNING);
	return rc;
}
