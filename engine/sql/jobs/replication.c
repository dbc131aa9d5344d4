#include "engine/sql/jobs/replication.h"

#include <sys/param.h>

#include "engine/catalog/meta/replicas.h"
#include "engine/catalog/state/apply/guard.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/hidden.h"
#include "engine/catalog/state/history.h"
#include "engine/catalog/state/level.h"
#include "engine/cluster/nodes/moves.h"
#include "engine/sql/session/settings.h"
#include "lib/base/log.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

enum { RESERVED_PERCENT = 10 }; /* An increase leaves this share of each disk free. */

struct disk {
	int64_t node, free;
};

struct survey {
	struct disk *disks; /* One entry for each BE that is not being decommissioned. */
	size_t n;
	int most;        /* The highest replication_num that a table can get. */
	json_t *changes; /* The payloads of alter_table. */
};

/* A colocate group, or a single table. */
struct group {
	VEC(const struct meta_table *) tables;
	bool is_chosen;
};

static void group_free(void *arg)
{
	struct group *g = arg;
	vec_free(&g->tables);
	free(g);
}

/* Returns false if a BE is down, so that its disk is unknown. */
static bool list_disks(const struct sql_server *server, struct survey *s)
{
	size_t n = 0;
	autofree struct cluster_node *all = cluster_list(server->cluster, 1U << META_BE, &n);
	s->disks = xcalloc(n + 1, sizeof(*s->disks));
	for (const struct cluster_node *node = all; node < all + n; node++) {
		const int64_t reserved = node->disk_total / 100 * RESERVED_PERCENT;
		if (node->decommissioned)
			continue;
		if (!node->alive)
			return false;
		s->disks[s->n++] = (struct disk){ node->id, node->disk_avail - reserved };
	}
	return true;
}

/* Charges the missing replicas of a tablet to the emptiest disks. Returns false if they do not fit. */
static bool reserve(struct disk *disks, size_t n, struct meta_tablet tablet, int goal)
{
	const int64_t bytes = (int64_t)cluster_tablet_bytes(&tablet);
	while (tablet.n_replicas < (size_t)goal) {
		struct disk *best = NULL;
		for (struct disk *d = disks; d < disks + n; d++)
			if (!meta_is_replica(&tablet, d->node) && (!best || d->free > best->free))
				best = d;
		if (!best || best->free <= bytes)
			return false;
		best->free -= bytes;
		tablet.replicas[tablet.n_replicas++] = best->node;
	}
	return true;
}

static bool reserve_group(struct survey *s, const struct group *g, int goal)
{
	autofree struct disk *left = xcalloc(s->n + 1, sizeof(*left));
	memcpy(left, s->disks, s->n * sizeof(*left));
	for (size_t i = 0; i < g->tables.n; i++)
		for (size_t k = 0; k < g->tables.v[i]->n_tablets; k++)
			if (!reserve(left, s->n, g->tables.v[i]->tablets[k], goal))
				return false;
	memcpy(s->disks, left, s->n * sizeof(*left));
	return true;
}

static bool has_replicas(const struct group *g, int goal)
{
	for (size_t i = 0; i < g->tables.n; i++)
		for (size_t k = 0; k < g->tables.v[i]->n_tablets; k++)
			if (g->tables.v[i]->tablets[k].n_replicas < (size_t)goal)
				return false;
	return true;
}

static void plan_group(struct survey *s, const struct group *g)
{
	int goal = g->is_chosen ? 0 : s->most;
	while (goal > 1 && !reserve_group(s, g, goal))
		goal--;
	const bool is_reached = has_replicas(g, goal);
	for (size_t i = 0; i < g->tables.n; i++) {
		const struct meta_table *t = g->tables.v[i];
		const bool rises = goal > t->replication_num;
		const int pending = rises && !is_reached ? goal : 0;
		if (pending == cluster_replica_goal(t) && !(rises && is_reached))
			continue;
		autofree char *text = pending ? xasprintf("%d", pending) : xstrdup("");
		json_t *change = meta_guarded_note(t, CLUSTER_REPLICA_GOAL, text);
		/* The owner may choose a number meanwhile. */
		json_object_set_new(change, "guard", meta_guard(t->id, t->definition));
		if (rises && is_reached)
			json_object_set_new(change, "replication_num", json_integer(goal));
		json_array_append_new(s->changes, change);
	}
}

/* The query history has its own rule, because it must also shrink with the cluster. */
static bool may_rise(struct meta *m, const struct meta_table *t, int most)
{
	return t->n_tablets && (t->replication_num < most || cluster_replica_goal(t)) &&
	       !meta_is_hidden(t->name) && t != meta_history(m);
}

static void plan_changes(struct meta *m, struct survey *s)
{
	struct map *by_key = map_new(group_free);
	VEC(struct group *) groups = { 0 };
	size_t at = 0;
	meta_rdlock(m);
	for (const struct meta_table *t; (t = meta_next_table(m, NULL, &at));) {
		if (!may_rise(m, t, s->most))
			continue;
		const char *name = data_text(t->properties, "colocate_with");
		autofree char *key = *name ? xasprintf("%s\n%s", t->db, name)
		                           : xasprintf("%lld", (long long)t->id);
		struct group *g = map_get(by_key, key);
		if (!g) {
			g = xcalloc(1, sizeof(*g));
			map_put(by_key, key, g);
			vec_push(&groups, g);
		}
		vec_push(&g->tables, t);
		g->is_chosen |= json_object_get(t->properties, "replication_num") != NULL;
	}
	for (size_t i = 0; i < groups.n; i++)
		plan_group(s, groups.v[i]);
	meta_rdunlock(m);
	vec_free(&groups);
	map_free(by_key);
}

void sql_raise_replication(struct sql_server *server)
{
	if (!meta_leads(server->meta) || !meta_level_reached(server->meta, META_LEVEL_21))
		return;
	_cleanup_json_ json_t *changes = json_array();
	struct survey s = { .changes = changes };
	if (list_disks(server, &s)) {
		s.most = (int)MIN(sql_setting(server, SQL_DEFAULT_REPLICAS), (int64_t)s.n);
		plan_changes(server->meta, &s);
	}
	free(s.disks);
	DATA_EACH(change, changes) {
		struct err err = ERR_INIT;
		if (meta_submit(server->meta, META_ALTER_TABLE, json_incref(change), NULL, &err) <
		    0)
			log_warn("could not raise the replication_num of %s.%s: %s",
			         data_text(change, "db"), data_text(change, "name"), err.msg);
	}
}
