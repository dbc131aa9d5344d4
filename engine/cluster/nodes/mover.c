#include <errno.h>

#include "engine/catalog/state/level.h"
#include "engine/cluster/nodes/cluster_priv.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/meta/replicas.h"
#include "engine/common/rpc.h"
#include "lib/base/log.h"
#include "lib/data/json.h"
#include "lib/net/node_tls.h"

enum { STEP_MS = 1000, CHECK_EVERY_MS = 10 * 60 * 1000, KEEP_EVERY_MS = 5 * 60 * 1000 };
enum { CATCH_UPS_MAX = 1024 }; /* queued at once, besides those that have failed */

struct callee {
	struct cluster *c;
	const char *rpc;
};

static bool should_stop(void *arg)
{
	const struct callee *to = arg;
	struct cluster *c = to->c;
	bool alive = false;
	pthread_mutex_lock(&c->lock);
	for (size_t i = 0; !alive && i < c->live.n; i++)
		alive = c->live.v[i]->node.alive && strcmp(c->live.v[i]->node.rpc, to->rpc) == 0;
	pthread_mutex_unlock(&c->lock);
	return !alive || atomic_load(&c->stopping);
}

int cluster_post(struct cluster *c, struct http_client *http, const char *rpc, const char *path,
                 const json_t *body, struct deadline by, json_t **ret_reply, struct err *err)
{
	char token[CLUSTER_TOKEN_MAX];
	cluster_token(c, token);
	autofree char *url = xasprintf("http://%s%s", rpc, path);
	autofree char *text = data_json_text(body);
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	struct http_call call = { .method = "POST",
		                  .url = url,
		                  .bearer = *token ? token : NULL,
		                  .body = str_of(text),
		                  .content_type = "application/json",
		                  .by = by,
		                  .body_max = RPC_BODY_MAX,
		                  .should_stop = should_stop,
		                  .arg = &(struct callee){ c, rpc } };
	int rc = http_call(http, &call, &reply, err);
	explicit_bzero(token, sizeof(token));
	if (rc < 0)
		return rc;
	if (reply.status == 200)
		return ret_reply ? data_json_parse(buf_str(&reply.body), ret_reply, err) : 0;
	_cleanup_json_ json_t *j = NULL;
	struct err ignored = ERR_INIT;
	(void)data_json_parse((struct str){ buf_cstr(&reply.body), reply.body.len }, &j, &ignored);
	const char *why = data_get_str(j, "error.message");
	return err_set(err, -EPROTO, "%s: HTTP %d%s%s", path, reply.status, why ? ": " : "",
	               why ? why : "");
}

static bool is_decommissioned(struct cluster *c, int64_t node)
{
	struct cluster_node now;
	return cluster_node(c, node, &now) && now.decommissioned;
}

/* A backend without tablets leaves the catalog: as in StarRocks it vanishes when it is drained. */
static void drop_drained(struct cluster *c, const struct cluster_node *n)
{
	struct err err = ERR_INIT;
	if (!is_decommissioned(c, n->id) /* cancelled meanwhile */ ||
	    (n->alive && meta_coordinates(c->meta, n->id)))
		return;
	json_t *p = json_pack("{s:s, s:s, s:i, s:b}", "role", "be", "host", n->host,
	                      "heartbeat_port", n->heartbeat_port, "force", 0);
	if (meta_submit(c->meta, META_DROP_NODE, p, NULL, &err) < 0)
		log_warn("backend=%lld is drained but stays: %s", (long long)n->id, err.msg);
	else
		log_info("backend=%lld address=%s:%d is drained and gone", (long long)n->id,
		         n->host, n->heartbeat_port);
	cluster_kick(c);
}

struct mover {
	struct cluster *c;
	uint64_t term;
	int64_t led_ms, calm_ms; /* since when this FE leads, and the same backends are all well */
	int64_t members;         /* the sum of their ids */
};

static bool all_well(struct mover *m, const struct cluster_node *nodes, size_t n)
{
	int64_t members = 0;
	bool well = true;
	for (size_t i = 0; i < n; i++) {
		members += nodes[i].id;
		well &= nodes[i].alive && !nodes[i].decommissioned && !nodes[i].draining;
	}
	if (!well || members != m->members)
		m->calm_ms = clock_mono_ms();
	m->members = members;
	return well;
}

static void queue_moves(struct mover *m, const struct cluster_job *jobs, size_t n_jobs)
{
	struct cluster *c = m->c;
	size_t n = 0, at = 0;
	autofree struct cluster_node *nodes = cluster_list(c, 1U << META_BE, &n);
	autofree bool *lost = xcalloc(n + 1, sizeof(*lost));
	for (size_t i = 0; c->lost_ms && clock_mono_ms() - m->led_ms > c->lost_ms && i < n; i++)
		lost[i] = cluster_silent_ms(c, nodes[i].id) > c->lost_ms;
	autofree struct cluster_label *labels = cluster_labels(c->meta, nodes, n);
	struct cluster_scene s = { .nodes = nodes,
		                   .lost = lost,
		                   .labels = labels,
		                   .n = n,
		                   .relocate = all_well(m, nodes, n) };
	s.balance = c->balance_ms && clock_mono_ms() - m->calm_ms >= c->balance_ms;
	for (size_t i = 0; i < n_jobs; i++)
		if (jobs[i].kind == CLUSTER_MOVE)
			s.moves[s.n_moves++] = jobs[i].move;
	size_t queued = s.n_moves;
	VEC(const struct meta_table *) tables = { 0 };
	meta_rdlock(c->meta);
	for (const struct meta_table *t; (t = meta_next_stored(c->meta, &at));)
		vec_push(&tables, t);
	cluster_plan_moves(&s, tables.v, tables.n);
	meta_rdunlock(c->meta);
	vec_free(&tables);
	for (; queued < s.n_moves; queued++)
		cluster_jobs_add(c, m->term, CLUSTER_MOVE, s.moves[queued]);
}

/* Adds a replica to the set; false if it was there. */
static bool is_new(json_t *set, int64_t node, int64_t tablet)
{
	autofree char *key = xasprintf("%lld/%lld", (long long)node, (long long)tablet);
	return !json_object_get(set, key) && json_object_set_new(set, key, json_true()) == 0;
}

static void queue_catch_ups(struct mover *m, json_t *queued, size_t n_queued)
{
	struct meta *meta = m->c->meta;
	_cleanup_json_ json_t *lagging = meta_lag_list(meta);
	DATA_EACH(one, lagging) {
		const struct cluster_move mv = { .tablet = data_get_int(one, "tablet", 0),
			                         .to = data_get_int(one, "node", 0),
			                         .why = "repair" };
		meta_rdlock(meta);
		if (!meta_node_by_id(meta, mv.to))
			meta_lag_clear(meta, mv.to, mv.tablet,
			               meta_lag_mark(meta, mv.to, mv.tablet));
		meta_rdunlock(meta);
		if (n_queued < CATCH_UPS_MAX && cluster_resolve(m->c, mv.to, NULL, 0) &&
		    is_new(queued, mv.to, mv.tablet)) {
			cluster_jobs_add(m->c, m->term, CLUSTER_CATCH_UP, mv);
			n_queued++;
		}
	}
}

static void look_after(struct mover *m, const struct cluster_node *node, json_t *queued)
{
	struct cluster *c = m->c;
	meta_rdlock(c->meta);
	bool drained = node->decommissioned && !meta_tablets_on(c->meta, node->id);
	meta_rdunlock(c->meta);
	int64_t barrier = drained ? meta_barrier(c->meta) : 0;
	pthread_mutex_lock(&c->lock);
	struct cluster_live *l = cluster_find(c, node->id);
	if (l && (!drained || !l->drained_barrier))
		l->drained_barrier = barrier;
	barrier = l ? l->drained_barrier : barrier;
	bool checked = l && cluster_is_checked(l, m->term) &&
	               clock_mono_ms() - l->checked.at_ms < CHECK_EVERY_MS;
	pthread_mutex_unlock(&c->lock);
	/* Writes that began before its last tablet left still count on it. */
	if (drained && !meta_barrier_blocker(c->meta, barrier, 0))
		drop_drained(c, node);
	else if (node->alive && !checked && is_new(queued, node->id, 0))
		cluster_jobs_add(c, m->term, CLUSTER_CHECK,
		                 (struct cluster_move){ .to = node->id, .why = "check" });
}

static void step(struct mover *m)
{
	size_t n = 0, n_jobs = 0, catch_ups = 0;
	cluster_raise_level(m->c);
	cluster_abort_orphans(m->c);
	cluster_jobs_prune(m->c, m->term);
	/* Before the catalog is read, so that a move which ends meanwhile is not planned again. */
	autofree struct cluster_job *jobs = cluster_jobs(m->c, &n_jobs);
	_cleanup_json_ json_t *queued = json_object();
	for (size_t i = 0; i < n_jobs; i++)
		if (jobs[i].kind != CLUSTER_MOVE &&
		    is_new(queued, jobs[i].move.to, jobs[i].move.tablet))
			catch_ups += !jobs[i].failures;
	queue_moves(m, jobs, n_jobs);
	queue_catch_ups(m, queued, catch_ups);
	autofree struct cluster_node *nodes = cluster_list(m->c, 1U << META_BE, &n);
	for (size_t i = 0; i < n; i++)
		look_after(m, &nodes[i], queued);
	cluster_jobs_wake(m->c);
}

void *cluster_mover_main(void *arg)
{
	struct cluster *c = arg;
	_cleanup_(http_client_freep) struct http_client *http = NULL;
	_cleanup_json_ json_t *kept = NULL;
	struct err err = ERR_INIT;
	if (http_client_new(http_node_tls(), &http, &err) < 0) {
		log_error("tablet moves: %s", err.msg);
		return NULL;
	}
	int64_t keep_at = clock_mono_ms();
	struct mover m = { .c = c };
	for (bool stop = false; !stop; stop = cluster_wait(c, STEP_MS)) {
		uint64_t term = meta_leads(c->meta) ? meta_term(c->meta) : 0;
		if (!term || meta_level(c->meta) < FEATURE_LEVEL_MIN)
			continue;
		if (term != m.term) { /* what was wanted a round ago is another's to say */
			json_decref(TAKE_PTR(kept));
			m.term = term;
			m.led_ms = m.calm_ms = clock_mono_ms();
		}
		step(&m);
		if (clock_mono_ms() >= keep_at && !atomic_load(&c->stopping)) {
			kept = cluster_keep_round(c, http, TAKE_PTR(kept));
			keep_at = clock_mono_ms() + KEEP_EVERY_MS;
		}
	}
	cluster_jobs_stop(c);
	return NULL;
}
