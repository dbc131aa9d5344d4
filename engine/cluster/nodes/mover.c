#include <errno.h>

#include "engine/cluster/nodes/cluster_priv.h"
#include "engine/catalog/state/frontends.h"
#include "engine/common/rpc.h"
#include "lib/base/log.h"
#include "lib/data/json.h"
#include "lib/net/node_tls.h"

enum { STEP_MS = 1000, REST_MS = 30 * 1000, KEEP_EVERY_MS = 5 * 60 * 1000 };

static bool should_stop(void *arg)
{
	struct cluster *c = arg;
	return atomic_load(&c->stopping);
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
		                  .arg = c };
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
	if (!is_decommissioned(c, n->id)) /* cancelled meanwhile */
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
	struct http_client *http;
	int64_t led_ms, calm_ms; /* since when this FE leads, and the same backends are all well */
	int64_t rest_ms;         /* after a failure only decommissions go on until then */
	int64_t members;         /* the sum of their ids */
	json_t *mended; /* by backend: {start_ts, damaged} when it was asked what it lacks, and when it is asked `again` */
};

static bool is_calm(struct mover *m, const struct cluster_node *nodes, size_t n)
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
	return m->c->balance_ms && clock_mono_ms() - m->calm_ms >= m->c->balance_ms;
}

static bool next_move(struct mover *m, bool rested, int64_t after, struct cluster_move *ret)
{
	struct cluster *c = m->c;
	size_t n = 0, at = 0;
	autofree struct cluster_node *nodes = cluster_list(c, 1U << META_BE, &n);
	autofree bool *lost = xcalloc(n + 1, sizeof(*lost));
	for (size_t i = 0; c->lost_ms && clock_mono_ms() - m->led_ms > c->lost_ms && i < n; i++)
		lost[i] = cluster_silent_ms(c, nodes[i].id) > c->lost_ms;
	const struct cluster_scene scene = { nodes, lost, n, rested,
		                             is_calm(m, nodes, n) && rested };
	_cleanup_meta_rdunlock_ struct meta *locked = c->meta;
	meta_rdlock(c->meta);
	for (const struct meta_table *t; (t = meta_next_stored(c->meta, &at));)
		if (cluster_next_move(&scene, t, after, ret))
			return true;
	return false;
}

/* A tablet that cannot move now does not hold up those behind it. */
static void move_tablets(struct mover *m)
{
	bool rested = clock_mono_ms() >= m->rest_ms;
	for (struct cluster_move mv = { 0 }; !atomic_load(&m->c->stopping) &&
	                                     meta_leads(m->c->meta) &&
	                                     next_move(m, rested, mv.tablet, &mv);)
		if (!cluster_move(m->c, m->http, &mv) && rested)
			m->rest_ms = clock_mono_ms() + REST_MS;
}

/* After each start of a backend, which may be on a new disk, and when it has found damage. */
static void mend(struct mover *m, const struct cluster_node *node)
{
	autofree char *key = xasprintf("%lld", (long long)node->id);
	const json_t *last = json_object_get(m->mended, key);
	if (data_get_int(last, "start_ts", 0) == node->start_ts &&
	    data_get_int(last, "damaged", 0) == node->damaged &&
	    clock_mono_ms() < data_get_int(last, "again", 0))
		return;
	json_int_t again =
		cluster_mend(m->c, m->http, node) ? INT64_MAX : clock_mono_ms() + REST_MS;
	json_object_set_new(m->mended, key,
	                    json_pack("{s:I, s:I, s:I}", "start_ts", (json_int_t)node->start_ts,
	                              "damaged", (json_int_t)node->damaged, "again", again));
}

static void step(struct mover *m)
{
	size_t n = 0;
	cluster_abort_orphans(m->c);
	move_tablets(m);
	autofree struct cluster_node *nodes = cluster_list(m->c, 1U << META_BE, &n);
	for (size_t i = 0; i < n && !atomic_load(&m->c->stopping); i++) {
		if (nodes[i].decommissioned && !nodes[i].tablets)
			drop_drained(m->c, &nodes[i]);
		else if (nodes[i].alive)
			mend(m, &nodes[i]);
	}
}

void *cluster_mover_main(void *arg)
{
	struct cluster *c = arg;
	_cleanup_(http_client_freep) struct http_client *http = NULL;
	_cleanup_json_ json_t *kept = NULL, *mended = json_object();
	struct err err = ERR_INIT;
	if (http_client_new(http_node_tls(), &http, &err) < 0) {
		log_error("tablet moves: %s", err.msg);
		return NULL;
	}
	int64_t keep_at = clock_mono_ms();
	struct mover m = { .c = c, .http = http, .led_ms = keep_at, .mended = mended };
	for (bool stop = false; !stop;) {
		bool leads = meta_leads(c->meta);
		if (leads)
			step(&m);
		if (!leads) { /* what was wanted a round ago is another's to say */
			json_decref(kept);
			kept = NULL;
			m.led_ms = m.calm_ms = clock_mono_ms();
		} else if (clock_mono_ms() >= keep_at && !atomic_load(&c->stopping)) {
			kept = cluster_keep_round(c, http, TAKE_PTR(kept));
			keep_at = clock_mono_ms() + KEEP_EVERY_MS;
		}
		stop = cluster_wait(c, STEP_MS);
	}
	return NULL;
}
