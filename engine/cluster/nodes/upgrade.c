/* The leader raises the feature level once every member supports a higher one. */
#include "engine/cluster/nodes/upgrade.h"

#include <errno.h>

#include "engine/catalog/meta/forward.h"
#include "engine/catalog/meta/upgrade.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/level.h"
#include "engine/cluster/nodes/cluster_priv.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"

enum { POLL_MS = 50, CATCH_UP_MS = 1000, WARN_MS = 10 * 1000 };

/* A worker that does not answer may have been rolled back since it last did. */
int cluster_workers_level(struct cluster *c, struct buf *waiting_for)
{
	size_t n = 0;
	int level = FEATURE_LEVEL_SUPPORTED;
	autofree struct cluster_node *nodes = cluster_list(c, 1U << META_BE | 1U << META_CN, &n);
	for (size_t i = 0; i < n; i++) {
		int own = nodes[i].alive && (!nodes[i].error[0] || nodes[i].unwritable)
		                  ? nodes[i].level
		                  : 0;
		level = own < level ? own : level;
		if (own < FEATURE_LEVEL_SUPPORTED && waiting_for)
			(void)buf_addf(waiting_for, "%s%s %s:%d", waiting_for->len ? ", " : "",
			               nodes[i].role == META_BE ? "BE" : "CN", nodes[i].host,
			               nodes[i].heartbeat_port);
	}
	return level;
}

void cluster_raise_level(struct cluster *c)
{
	struct err err = ERR_INIT;
	int before = meta_level(c->meta);
	if (before == FEATURE_LEVEL_SUPPORTED)
		return;
	if (meta_upgrade(c->meta, cluster_workers_level(c, NULL), &err) < 0)
		log_warn("could not raise the feature level: %s", err.msg);
	else if (meta_level(c->meta) > before)
		cluster_kick(c);
}

/* == catalogs below the lowest level ========================================================================= */
static int refuse_running(struct meta *m, const char *node, struct err *err)
{
	return err_set(err, -ENOTSUP,
	               "the cluster is at feature level %d, and %s runs an earlier "
	               "release: " FEATURE_LEVEL_WAYS,
	               meta_level(m), node);
}

static size_t count_workers(struct meta *m)
{
	size_t at = 0, n = 0;
	meta_rdlock(m);
	while (meta_next_node(m, &at))
		n++;
	meta_rdunlock(m);
	return n;
}

static bool all_were_asked(const struct cluster_node *nodes, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (!nodes[i].alive && !nodes[i].error[0])
			return false;
	return true;
}

/* Sends each worker a heartbeat. One that is down blocks nothing, because heartbeats reject it if it returns too old. */
static int check_workers(const struct cluster_config *config, struct err *err)
{
	struct cluster *c = NULL;
	autofree struct cluster_node *nodes = NULL;
	size_t n = 0;
	if (cluster_start(config, &c, err) < 0)
		return err->code;
	do {
		clock_sleep_ms(POLL_MS);
		free(nodes);
		nodes = cluster_list(c, 1U << META_BE | 1U << META_CN, &n);
	} while (n != count_workers(config->meta) || !all_were_asked(nodes, n));
	cluster_stop(c);
	for (size_t i = 0; i < n; i++) {
		if (!nodes[i].alive || nodes[i].level >= FEATURE_LEVEL_MIN)
			continue;
		autofree char *name =
			xasprintf("worker %s:%d", nodes[i].host, nodes[i].heartbeat_port);
		return refuse_running(config->meta, name, err);
	}
	return 0;
}

/* Returns 0 also if it is too early to decide. */
static int try_min_level(const struct cluster_config *config, struct err *err)
{
	struct meta *m = config->meta;
	struct err transient = ERR_INIT;
	/* An FE that was down may only have missed the level's increase. */
	if (meta_catch_up(m, deadline_in(CATCH_UP_MS), &transient) != 0 ||
	    meta_level(m) >= FEATURE_LEVEL_MIN)
		return 0;
	const struct meta_upgrade_survey frontends = meta_upgrade_survey(m, NULL);
	if (frontends.older)
		return refuse_running(m, "another FE", err);
	if (meta_upgrade_check_hold(frontends.limit, err) < 0)
		return err->code;
	if (frontends.silent || !meta_leads(m))
		return 0;
	if (check_workers(config, err) < 0)
		return err->code;
	if (meta_upgrade_to(m, FEATURE_LEVEL_MIN, &transient) < 0)
		log_warn("could not raise the feature level: %s", transient.msg);
	return 0;
}

int cluster_reach_min_level(const struct cluster_config *config, bool (*stop)(void *arg),
                            struct err *err)
{
	struct deadline warning = deadline_in(WARN_MS);
	while (meta_level(config->meta) < FEATURE_LEVEL_MIN) {
		if (stop(NULL))
			return err_set(err, -ECANCELED, "stopped before the catalog was upgraded");
		if (try_min_level(config, err) < 0)
			return err->code;
		if (deadline_passed(warning)) {
			log_warn("waiting for the other FEs to raise feature level %d; if they run "
			         "an "
			         "earlier release, " FEATURE_LEVEL_WAYS,
			         meta_level(config->meta));
			warning = deadline_in(WARN_MS);
		}
		clock_sleep_ms(POLL_MS);
	}
	return 0;
}
