#include "engine/cluster/nodes/moves.h"

#include <stdlib.h>

struct choice {
	const struct cluster_scene *s;
	size_t *held; /* by backend: replicas of this table */
	bool alike;   /* others may lie as it does: what other tables hold must not count */
};

static int by_id(const void *id, const void *node)
{
	int64_t a = *(const int64_t *)id, b = ((const struct cluster_node *)node)->id;
	return (a > b) - (a < b);
}

/* s->n: there is none. */
static size_t place_of(const struct cluster_scene *s, int64_t id)
{
	const struct cluster_node *node = bsearch(&id, s->nodes, s->n, sizeof(*s->nodes), by_id);
	return node ? (size_t)(node - s->nodes) : s->n;
}

static bool lives_on(const struct meta_tablet *t, int64_t node)
{
	for (size_t i = 0; i < t->n_replicas; i++)
		if (t->replicas[i] == node)
			return true;
	return false;
}

static bool has_fewer(const struct choice *c, size_t a, size_t b)
{
	if (c->held[a] != c->held[b] || c->alike)
		return c->held[a] < c->held[b];
	return c->s->nodes[a].tablets < c->s->nodes[b].tablets;
}

static bool has_room(const struct cluster_node *node, const struct meta_tablet *t)
{
	uint64_t bytes = 0;
	for (size_t i = 0; i < t->n_rowsets; i++)
		bytes += t->rowsets[i].bytes;
	return !node->disk_total || (uint64_t)node->disk_avail / 2 >= bytes;
}

/* Of those that can take it. */
static size_t emptiest(const struct choice *c, const struct meta_tablet *t)
{
	size_t best = c->s->n;
	for (size_t i = 0; i < c->s->n; i++) {
		const struct cluster_node *node = &c->s->nodes[i];
		if (node->alive && !node->decommissioned && !node->draining &&
		    !lives_on(t, node->id) && (best == c->s->n || has_fewer(c, i, best)))
			best = i;
	}
	return best;
}

static bool next_repair(const struct choice *c, const struct meta_tablet *t, size_t wanted,
                        struct cluster_move *ret)
{
	const struct cluster_scene *s = c->s;
	size_t leaving = s->n, fullest = s->n, alive = 0;
	for (size_t r = 0; r < t->n_replicas; r++) {
		size_t i = place_of(s, t->replicas[r]);
		if (i == s->n)
			return false;
		alive += s->nodes[i].alive;
		if (s->nodes[i].decommissioned || (s->repair && s->lost[i]))
			leaving = i;
		if (fullest == s->n || has_fewer(c, fullest, i))
			fullest = i;
	}
	bool leaves = leaving < s->n;
	if ((!alive && t->n_rowsets) || (!leaves && (!s->repair || t->n_replicas == wanted)))
		return false;
	*ret = (struct cluster_move){ .tablet = t->id, .why = "replication_num" };
	if (t->n_replicas > wanted) {
		ret->from = s->nodes[leaves ? leaving : fullest].id;
		return leaves || alive == t->n_replicas;
	}
	if (leaves) {
		ret->from = s->nodes[leaving].id;
		ret->why = s->nodes[leaving].decommissioned ? "decommission" : "lost";
	}
	size_t to = emptiest(c, t);
	ret->to = to < s->n ? s->nodes[to].id : 0;
	return ret->to != 0;
}

/* A query is as slow as the backend that has most of its table; of small tables it is the sum that counts. */
static bool next_balance(const struct choice *c, const struct meta_table *t,
                         struct cluster_move *ret)
{
	const struct cluster_node *nodes = c->s->nodes;
	size_t from = 0, to = 0;
	for (size_t i = 1; i < c->s->n; i++) {
		from = has_fewer(c, from, i) ? i : from;
		to = has_fewer(c, i, to) ? i : to;
	}
	size_t more = c->held[from] - c->held[to];
	if (more < 2 && (more == 0 || c->alike || nodes[from].tablets < nodes[to].tablets + 2))
		return false;
	for (size_t i = 0; i < t->n_tablets; i++) {
		const struct meta_tablet *tablet = &t->tablets[i];
		if (!lives_on(tablet, nodes[from].id) || lives_on(tablet, nodes[to].id))
			continue;
		*ret = (struct cluster_move){ tablet->id, nodes[from].id, nodes[to].id, "balance" };
		return has_room(&nodes[to], tablet);
	}
	return false;
}

bool cluster_next_move(const struct cluster_scene *s, const struct meta_table *t, int64_t after,
                       struct cluster_move *ret)
{
	if (!s->n || !t->n_tablets || t->tablets[t->n_tablets - 1].id <= after)
		return false;
	autofree size_t *held = xcalloc(s->n + 1, sizeof(*held));
	const struct choice c = {
		s, held, t->n_tablets >= s->n || json_object_get(t->properties, "colocate_with")
	};
	for (size_t i = 0; i < t->n_tablets; i++)
		for (size_t r = 0; r < t->tablets[i].n_replicas; r++)
			held[place_of(s, t->tablets[i].replicas[r])]++;
	for (size_t i = 0; i < t->n_tablets; i++)
		if (t->tablets[i].id > after &&
		    next_repair(&c, &t->tablets[i], (size_t)t->replication_num, ret))
			return true;
	return s->balance && !t->discarded_ts && next_balance(&c, t, ret) && ret->tablet > after;
}
