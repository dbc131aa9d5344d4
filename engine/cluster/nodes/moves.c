#include "engine/cluster/nodes/moves.h"

#include <stdlib.h>
#include <sys/param.h>

#include "engine/catalog/meta/replicas.h"
#include "lib/data/json.h"

struct choice {
	struct cluster_scene *s;
	const char *selector;        /* the table's labels.location */
	struct meta_tablet *tablets; /* as they will be */
	bool *moving;
	size_t n_tablets;
	size_t *held; /* by backend: replicas of this table */
	bool alike;   /* others may lie as it does: what other tables hold must not count */
};

static int by_id(const void *id, const void *node)
{
	int64_t a = *(const int64_t *)id, b = ((const struct cluster_node *)node)->id;
	return (a > b) - (a < b);
}

size_t cluster_place_of(const struct cluster_node *nodes, size_t n, int64_t id)
{
	const struct cluster_node *node = bsearch(&id, nodes, n, sizeof(*nodes), by_id);
	return node ? (size_t)(node - nodes) : n;
}

static size_t place_of(const struct cluster_scene *s, int64_t id)
{
	return cluster_place_of(s->nodes, s->n, id);
}

/* Of a replica on that node, beside all of the tablet's but `without`. */
static size_t cost_at(const struct choice *c, const struct meta_tablet *t, size_t node,
                      int64_t without)
{
	const char *others[META_REPLICAS_MAX] = { 0 };
	size_t n = 0;
	for (size_t r = 0; *c->s->labels[node].text && r < t->n_replicas; r++)
		if (t->replicas[r] != without)
			others[n++] = c->s->labels[place_of(c->s, t->replicas[r])].text;
	return cluster_location_cost(c->selector, c->s->labels[node].text, others, n);
}

static bool has_fewer(const struct choice *c, size_t a, size_t b)
{
	if (c->held[a] != c->held[b] || c->alike)
		return c->held[a] < c->held[b];
	return c->s->nodes[a].tablets < c->s->nodes[b].tablets;
}

uint64_t cluster_tablet_bytes(const struct meta_tablet *t)
{
	uint64_t bytes = 0;
	for (size_t i = 0; i < t->n_rowsets; i++)
		bytes += t->rowsets[i].bytes;
	return bytes;
}

static bool has_capacity(const struct cluster_node *node, const struct meta_tablet *t)
{
	return !node->unwritable &&
	       (!node->disk_total || (uint64_t)node->disk_avail / 2 >= cluster_tablet_bytes(t));
}

/* The emptiest of the best located backends that can take the replica of `from`; s->n: none can. */
static size_t best_target(const struct choice *c, const struct meta_tablet *t, int64_t from)
{
	size_t best = c->s->n, least = SIZE_MAX;
	for (size_t i = 0; i < c->s->n; i++) {
		const struct cluster_node *node = &c->s->nodes[i];
		if (!node->alive || node->decommissioned || node->draining ||
		    meta_is_replica(t, node->id))
			continue;
		size_t cost = cost_at(c, t, i, from);
		if (cost < least || (cost == least && has_fewer(c, i, best))) {
			best = i;
			least = cost;
		}
	}
	return best;
}

static bool leaves(const struct cluster_scene *s, size_t node)
{
	return s->lost[node] || s->nodes[node].decommissioned;
}

/* The replica to give up first: leaving, badly located, or on the fullest backend. Of too many, a dead one before all. */
static size_t worst_replica(const struct choice *c, const struct meta_tablet *t, bool surplus)
{
	enum { LEAVING = 100, DEAD = 200 };
	size_t worst = c->s->n, most = 0;
	for (size_t r = 0; r < t->n_replicas; r++) {
		size_t i = place_of(c->s, t->replicas[r]);
		size_t rank = cost_at(c, t, i, t->replicas[r]) + (leaves(c->s, i) ? LEAVING : 0) +
		              (surplus && !c->s->nodes[i].alive ? DEAD : 0);
		if (r == 0 || rank > most || (rank == most && has_fewer(c, worst, i))) {
			worst = i;
			most = rank;
		}
	}
	return worst;
}

static bool next_repair(const struct choice *c, const struct meta_tablet *t, size_t wanted,
                        struct cluster_move *ret)
{
	const struct cluster_scene *s = c->s;
	size_t alive = 0, worst = worst_replica(c, t, t->n_replicas > wanted), cost = 0;
	for (size_t r = 0; r < t->n_replicas; r++)
		alive += s->nodes[place_of(s, t->replicas[r])].alive;
	if (!alive && t->n_rowsets)
		return false;
	*ret = (struct cluster_move){ .tablet = t->id, .why = "replication_num" };
	if (t->n_replicas > wanted) {
		ret->from = s->nodes[worst].id;
		return leaves(s, worst) || alive >= wanted;
	}
	if (t->n_replicas && leaves(s, worst)) {
		ret->from = s->nodes[worst].id;
		ret->why = s->nodes[worst].decommissioned ? "decommission" : "lost";
	} else if (t->n_replicas == wanted) {
		ret->from = s->nodes[worst].id;
		ret->why = "location";
		cost = s->relocate ? cost_at(c, t, worst, ret->from) : 0;
		if (!cost)
			return false;
	}
	size_t to = best_target(c, t, ret->from);
	if (to == s->n)
		return false;
	ret->to = s->nodes[to].id;
	/* A backend without a label may be about to get one. */
	return !cost || (*s->labels[to].text && cost_at(c, t, to, ret->from) < cost &&
	                 has_capacity(&s->nodes[to], t));
}

/* A query is as slow as the backend that has most of its table; of small tables it is the sum that counts. Among the backends
 * from `first` on; with `local`, only those of its location. */
static bool next_balance(const struct choice *c, size_t first, bool local, struct cluster_move *ret)
{
	const struct cluster_node *nodes = c->s->nodes;
	size_t from = first, to = first;
	for (size_t i = first + 1; i < c->s->n; i++) {
		if (local && strcmp(c->s->labels[i].text, c->s->labels[first].text) != 0)
			continue;
		from = has_fewer(c, from, i) ? i : from;
		to = has_fewer(c, i, to) ? i : to;
	}
	size_t more = c->held[from] - c->held[to];
	if (more < 2 && (more == 0 || c->alike || nodes[from].tablets < nodes[to].tablets + 2))
		return false;
	for (size_t i = 0; i < c->n_tablets; i++) {
		const struct meta_tablet *t = &c->tablets[i];
		if (!meta_is_replica(t, nodes[from].id) || meta_is_replica(t, nodes[to].id) ||
		    cost_at(c, t, to, nodes[from].id) > cost_at(c, t, from, nodes[from].id))
			continue;
		*ret = (struct cluster_move){ t->id, nodes[from].id, nodes[to].id, "balance" };
		/* Not another tablet instead: colocated tables must choose alike, whenever their moves end. */
		return !c->moving[i] && has_capacity(&nodes[to], t);
	}
	return false;
}

static void as_if_moved(struct choice *c, const struct cluster_move *mv)
{
	size_t at = (size_t)(mv->tablet - c->tablets[0].id), kept = 0;
	if (at >= c->n_tablets)
		return;
	struct meta_tablet *t = &c->tablets[at];
	for (size_t r = 0; r < t->n_replicas; r++)
		if (t->replicas[r] != mv->from && t->replicas[r] != mv->to)
			t->replicas[kept++] = t->replicas[r];
	if (mv->to && kept < META_REPLICAS_MAX)
		t->replicas[kept++] = mv->to;
	t->n_replicas = kept;
	c->moving[at] = true;
}

static void choice_clear(struct choice *c)
{
	free(c->tablets);
	free(c->moving);
	free(c->held);
}

static struct choice choice_of(struct cluster_scene *s, const struct meta_table *t)
{
	struct choice c = { .s = s,
		            .selector = cluster_location_of(t->properties),
		            .tablets = xcalloc(t->n_tablets + 1, sizeof(*c.tablets)),
		            .moving = xcalloc(t->n_tablets + 1, sizeof(*c.moving)),
		            .n_tablets = t->n_tablets,
		            .held = xcalloc(s->n + 1, sizeof(*c.held)),
		            .alike = t->n_tablets >= s->n ||
		                     json_object_get(t->properties, "colocate_with") };
	for (size_t i = 0; i < t->n_tablets; i++)
		c.tablets[i] = t->tablets[i];
	for (size_t i = 0; i < s->n_moves; i++)
		as_if_moved(&c, &s->moves[i]);
	for (size_t i = 0; i < c.n_tablets; i++)
		for (size_t r = 0; r < c.tablets[i].n_replicas; r++)
			c.held[place_of(s, c.tablets[i].replicas[r])]++;
	return c;
}

static void take(struct choice *c, struct cluster_move mv)
{
	struct cluster_scene *s = c->s;
	/* No room for one more: the source leaves first. */
	if (c->tablets[mv.tablet - c->tablets[0].id].n_replicas == META_REPLICAS_MAX)
		mv.to = 0;
	s->moves[s->n_moves++] = mv;
	as_if_moved(c, &mv);
	if (mv.from) {
		c->held[place_of(s, mv.from)]--;
		s->nodes[place_of(s, mv.from)].tablets--;
	}
	if (mv.to) {
		c->held[place_of(s, mv.to)]++;
		s->nodes[place_of(s, mv.to)].tablets++;
	}
}

static bool is_first_of_location(const struct cluster_scene *s, size_t node)
{
	for (size_t i = 0; i < node; i++)
		if (strcmp(s->labels[i].text, s->labels[node].text) == 0)
			return false;
	return true;
}

int cluster_replica_goal(const struct meta_table *t)
{
	int64_t goal = 0;
	(void)str_to_i64(data_str(json_object_get(t->properties, CLUSTER_REPLICA_GOAL)), &goal);
	return goal > 0 && goal <= META_REPLICAS_MAX ? (int)goal : 0;
}

/* A rise adds replicas only while all BEs are healthy, and keeps them unless their BE leaves. */
static size_t wanted_replicas(const struct choice *c, const struct meta_table *table,
                              const struct meta_tablet *t)
{
	const size_t least = (size_t)table->replication_num;
	const size_t goal = (size_t)cluster_replica_goal(table);
	if (goal <= least || !t->n_replicas || leaves(c->s, worst_replica(c, t, false)))
		return least;
	const size_t to = c->s->relocate && t->n_replicas < goal ? best_target(c, t, 0) : c->s->n;
	if (to < c->s->n && has_capacity(&c->s->nodes[to], t))
		return goal;
	return MAX(least, MIN(t->n_replicas, goal));
}

static void plan_table(struct cluster_scene *s, const struct meta_table *t)
{
	_cleanup_(choice_clear) struct choice c = choice_of(s, t);
	struct cluster_move mv;
	if (c.held[s->n]) /* the backends have changed since they were listed */
		return;
	for (size_t i = 0; i < c.n_tablets && s->n_moves < CLUSTER_MOVES_MAX; i++)
		if (!c.moving[i] &&
		    next_repair(&c, &c.tablets[i], wanted_replicas(&c, t, &c.tablets[i]), &mv))
			take(&c, mv);
	if (!s->balance || t->discarded_ts)
		return;
	/* Half of the queue stays free for repairs. */
	while (s->n_moves < CLUSTER_MOVES_MAX / 2 && next_balance(&c, 0, false, &mv))
		take(&c, mv);
	for (size_t i = 0; i < s->n; i++)
		while (s->n_moves < CLUSTER_MOVES_MAX / 2 && is_first_of_location(s, i) &&
		       next_balance(&c, i, true, &mv))
			take(&c, mv);
}

void cluster_plan_moves(struct cluster_scene *s, const struct meta_table *const *tables, size_t n)
{
	for (size_t k = 0; k < s->n; k++)
		s->nodes[k].tablets = 0;
	for (size_t i = 0; i < n; i++) {
		_cleanup_(choice_clear) struct choice c = choice_of(s, tables[i]);
		for (size_t k = 0; k < s->n; k++)
			s->nodes[k].tablets += c.held[k];
	}
	for (size_t i = 0; s->n && i < n; i++)
		plan_table(s, tables[i]);
}
