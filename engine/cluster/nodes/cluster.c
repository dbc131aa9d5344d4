#include "engine/cluster/nodes/cluster.h"

#include <errno.h>

#include "engine/cluster/nodes/cluster_priv.h"
#include "engine/common/rpc.h"
#include "engine/common/sqlerr.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"

struct cluster_live *cluster_find(struct cluster *c, int64_t id)
{
	size_t low = 0, high = c->live.n;
	while (low < high) {
		size_t mid = (low + high) / 2;
		if (c->live.v[mid]->node.id == id)
			return c->live.v[mid];
		if (c->live.v[mid]->node.id < id)
			low = mid + 1;
		else
			high = mid;
	}
	return NULL;
}

int cluster_start(const struct cluster_config *config, struct cluster **ret, struct err *err)
{
	struct cluster *c = xcalloc(1, sizeof(*c));
	c->meta = config->meta;
	c->token_file = config->token_file ? xstrdup(config->token_file) : NULL;
	c->fe_rpc = xstrdup(config->fe_rpc);
	c->heartbeat_ms = config->heartbeat_ms ? config->heartbeat_ms : RPC_HEARTBEAT_MS;
	c->s3_json = config->s3_json;
	c->lost_ms = config->lost_ms;
	c->balance_ms = config->balance_ms;
	c->stale_s = config->limits_staleness ? config->stale_s : -1;
	c->on_change = config->on_change;
	c->arg = config->arg;
	pthread_mutex_init(&c->lock, NULL);
	pthread_condattr_t attr;
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&c->wake, &attr);
	pthread_cond_init(&c->work, &attr);
	pthread_condattr_destroy(&attr);
	*ret = c; /* before the threads run: on_change may look at it */
	c->beats_run = pthread_create(&c->beats, NULL, cluster_beats_main, c) == 0;
	c->mover_run = pthread_create(&c->mover, NULL, cluster_mover_main, c) == 0;
	c->standing_run = pthread_create(&c->standing, NULL, cluster_standing_main, c) == 0;
	if (c->beats_run && c->mover_run && c->standing_run)
		return 0;
	cluster_stop(c);
	*ret = NULL;
	return err_set(err, -EAGAIN, "cannot start the heartbeat threads");
}

void cluster_stop(struct cluster *c)
{
	if (!c)
		return;
	atomic_store(&c->stopping, true);
	pthread_mutex_lock(&c->lock);
	c->stop = true;
	pthread_cond_broadcast(&c->wake);
	pthread_mutex_unlock(&c->lock);
	if (c->beats_run)
		(void)pthread_join(c->beats, NULL);
	if (c->mover_run)
		(void)pthread_join(c->mover, NULL);
	if (c->standing_run)
		(void)pthread_join(c->standing, NULL);
	json_decref(c->probes);
	for (size_t i = 0; i < c->live.n; i++)
		cluster_live_free(c->live.v[i]);
	vec_free(&c->live);
	pthread_cond_destroy(&c->wake);
	pthread_cond_destroy(&c->work);
	pthread_mutex_destroy(&c->lock);
	free(c->token_file);
	free(c->fe_rpc);
	free(c);
}

void cluster_set_fe(struct cluster *c, const char *fe_rpc)
{
	pthread_mutex_lock(&c->lock);
	char *old = c->fe_rpc;
	c->fe_rpc = xstrdup(fe_rpc);
	pthread_mutex_unlock(&c->lock);
	free(old);
	cluster_kick(c);
}

bool cluster_wait(struct cluster *c, int64_t ms)
{
	int64_t at = clock_mono_ms() + ms;
	struct timespec until = clock_timespec(at);
	pthread_mutex_lock(&c->lock);
	if (!c->stop && !c->kicked)
		(void)pthread_cond_timedwait(&c->wake, &c->lock, &until);
	bool stop = c->stop;
	pthread_mutex_unlock(&c->lock);
	return stop;
}

void cluster_kick(struct cluster *c)
{
	pthread_mutex_lock(&c->lock);
	c->kicked = true;
	for (size_t i = 0; i < c->live.n; i++)
		c->live.v[i]->due_ms = 0;
	pthread_cond_broadcast(&c->wake);
	pthread_mutex_unlock(&c->lock);
}

void cluster_settle_drain(struct cluster_live *l)
{
	bool ails = l->node.unwritable || l->node.misses[0];
	l->node.draining = l->says_draining || (l->avoided && ails) || l->node.blacklisted_ts ||
	                   l->drain_until_ms > clock_mono_ms();
}

void cluster_set_draining(struct cluster *c, int64_t node, bool draining)
{
	pthread_mutex_lock(&c->lock);
	struct cluster_live *l = cluster_find(c, node);
	if (l) {
		l->says_draining = draining;
		l->told_ms = clock_mono_ms();
		c->drain_requests++;
		cluster_settle_drain(l);
	}
	pthread_mutex_unlock(&c->lock);
	if (l && c->on_change)
		c->on_change(c->arg);
}

void cluster_ask_drain(struct cluster *c, int64_t node, int64_t ms)
{
	pthread_mutex_lock(&c->lock);
	struct cluster_live *l = cluster_find(c, node);
	if (l) {
		l->drain_until_ms = ms > 0 ? clock_mono_ms() + ms : 0;
		c->drain_requests++;
		cluster_settle_drain(l);
	}
	pthread_mutex_unlock(&c->lock);
	if (l && c->on_change)
		c->on_change(c->arg);
}

void cluster_suspect(struct cluster *c, int64_t node)
{
	pthread_mutex_lock(&c->lock);
	struct cluster_live *l = cluster_find(c, node);
	if (l) {
		l->suspect = true;
		l->due_ms = 0;
		c->kicked = true;
		pthread_cond_broadcast(&c->wake);
	}
	pthread_mutex_unlock(&c->lock);
}

int64_t cluster_silent_ms(struct cluster *c, int64_t node)
{
	pthread_mutex_lock(&c->lock);
	const struct cluster_live *l = cluster_find(c, node);
	int64_t ms = l && !l->node.alive ? clock_mono_ms() - l->good_ms : 0;
	pthread_mutex_unlock(&c->lock);
	return ms;
}

/* The catalog's part of a node: what is known before any heartbeat. */
static void from_catalog(const struct meta_node *n, struct cluster_node *out)
{
	memset(out, 0, sizeof(*out));
	out->id = n->id;
	out->role = n->role;
	(void)snprintf(out->host, sizeof(out->host), "%s", n->host);
	out->heartbeat_port = n->heartbeat_port;
	out->decommissioned = n->decommissioned;
	out->added_ts = n->added_ts;
	out->blacklisted_ts = n->blacklisted_ts;
	out->warehouse = n->warehouse;
}

static struct cluster_node *by_id(struct cluster_node *nodes, size_t n, int64_t id)
{
	size_t low = 0, high = n;
	while (low < high) {
		size_t mid = (low + high) / 2;
		if (nodes[mid].id == id)
			return &nodes[mid];
		if (nodes[mid].id < id)
			low = mid + 1;
		else
			high = mid;
	}
	return NULL;
}

static size_t copy_catalog(struct meta *m, unsigned roles, struct cluster_node *out, size_t max)
{
	size_t n = 0, at = 0;
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(m);
	for (const struct meta_node *node = meta_next_node(m, &at); node && n < max;
	     node = meta_next_node(m, &at))
		if (roles & 1U << node->role)
			from_catalog(node, &out[n++]);
	return n;
}

/* With the lock. The catalog's part is newer than the last heartbeat round. */
static void add_heard(struct cluster *c, struct cluster_node *node)
{
	const struct cluster_live *l = cluster_find(c, node->id);
	if (!l)
		return;
	struct cluster_node catalog = *node;
	*node = l->node;
	node->decommissioned = catalog.decommissioned;
	node->blacklisted_ts = catalog.blacklisted_ts;
	node->draining |= catalog.blacklisted_ts != 0;
}

size_t cluster_nodes(struct cluster *c, unsigned roles, struct cluster_node *out, size_t max)
{
	size_t n = copy_catalog(c->meta, roles, out, max);
	pthread_mutex_lock(&c->lock);
	for (size_t i = 0; i < n; i++)
		add_heard(c, &out[i]);
	pthread_mutex_unlock(&c->lock);
	return n;
}

struct cluster_node *cluster_list(struct cluster *c, unsigned roles, size_t *ret_n)
{
	struct meta *m = c->meta;
	size_t n = 1, at = 0; /* one more than there are: also with none it is an array */
	meta_rdlock(m);
	while (meta_next_node(m, &at))
		n++;
	meta_rdunlock(m);
	struct cluster_node *nodes = xcalloc(n, sizeof(*nodes));
	*ret_n = cluster_nodes(c, roles, nodes, n);
	return nodes;
}

struct cluster_node *cluster_list_with_tablets(struct cluster *c, unsigned roles, size_t *ret_n)
{
	struct cluster_node *nodes = cluster_list(c, roles, ret_n);
	size_t at = 0;
	meta_rdlock(c->meta);
	for (const struct meta_table *t; (t = meta_next_stored(c->meta, &at));) {
		for (size_t i = 0; i < t->n_tablets; i++) {
			for (size_t r = 0; r < t->tablets[i].n_replicas; r++) {
				struct cluster_node *on =
					by_id(nodes, *ret_n, t->tablets[i].replicas[r]);
				if (on)
					on->tablets++;
			}
		}
	}
	meta_rdunlock(c->meta);
	return nodes;
}

bool cluster_node(struct cluster *c, int64_t id, struct cluster_node *out)
{
	struct meta *m = c->meta;
	meta_rdlock(m);
	const struct meta_node *node = meta_node_by_id(m, id);
	if (node)
		from_catalog(node, out);
	meta_rdunlock(m);
	if (!node)
		return false;
	pthread_mutex_lock(&c->lock);
	add_heard(c, out);
	pthread_mutex_unlock(&c->lock);
	return true;
}

bool cluster_resolve(void *cluster, int64_t node, char *out, size_t size)
{
	struct cluster *c = cluster;
	pthread_mutex_lock(&c->lock);
	const struct cluster_live *l = cluster_find(c, node);
	bool alive = l && l->node.alive;
	(void)snprintf(out, size, "%s", l ? l->node.rpc : "");
	pthread_mutex_unlock(&c->lock);
	return alive;
}

void cluster_live_free(struct cluster_live *l)
{
	json_decref(l->groups);
	json_decref(l->leases);
	json_decref(l->reach);
	json_decref(l->space);
	free(l);
}

json_t *cluster_group_usage(struct cluster *c, int64_t node)
{
	pthread_mutex_lock(&c->lock);
	const struct cluster_live *l = cluster_find(c, node);
	json_t *groups = l ? json_deep_copy(l->groups) : NULL;
	pthread_mutex_unlock(&c->lock);
	return groups;
}

void cluster_slots(struct cluster *c, int *ret_be, int *ret_cn)
{
	int slots[2] = { 0, 0 };
	pthread_mutex_lock(&c->lock);
	for (size_t i = 0; i < c->live.n; i++) {
		const struct cluster_node *n = &c->live.v[i]->node;
		if (n->alive && !n->draining && !c->live.v[i]->gone)
			slots[n->role] += n->slots;
	}
	pthread_mutex_unlock(&c->lock);
	*ret_be = slots[META_BE];
	*ret_cn = slots[META_CN];
}

int cluster_can_decommission(struct cluster *c, int64_t node, struct err *err)
{
	struct meta *m = c->meta;
	int stay = 0, need = 0;
	size_t at = 0;
	meta_rdlock(m);
	for (const struct meta_node *n = meta_next_node(m, &at); n; n = meta_next_node(m, &at))
		stay += n->role == META_BE && !n->decommissioned && n->id != node;
	at = 0;
	for (const struct meta_table *t = meta_next_table(m, NULL, &at); t;
	     t = meta_next_table(m, NULL, &at))
		if (t->storage == META_LOCAL && t->replication_num > need)
			need = t->replication_num;
	meta_rdunlock(m);
	if (stay < need)
		return err_set(err, SQL_ERR(1064),
		               "It will cause insufficient BE number: %d would stay, and there are "
		               "tables with replication_num %d",
		               stay, need);
	return 0;
}

void cluster_token(const struct cluster *c, char out[CLUSTER_TOKEN_MAX])
{
	struct err err = ERR_INIT;
	_cleanup_buf_ struct buf text = BUF_INIT(CLUSTER_TOKEN_MAX - 1);
	out[0] = '\0';
	if (!c->token_file)
		return;
	if (fd_read_file(c->token_file, &text, &err) < 0) {
		log_warn("the node-to-node token cannot be read: %s", err.msg);
		return;
	}
	struct str rest = { buf_cstr(&text), text.len }, line;
	while (str_split(&rest, '\n', &line)) {
		line = str_trim(line);
		if (line.len) {
			(void)snprintf(out, CLUSTER_TOKEN_MAX, "%.*s", STR_ARG(line));
			return;
		}
	}
}
