#include "engine/planner/placement/shards.h"

#include "engine/cluster/nodes/affinity.h"

enum {
	/* Every node fetches the mixed objects, so they must be a small part of the table, or small. */
	MIXED_PART = 4,
	MIXED_ROWS = 1000 * 1000,
	MIXED_FILES = 32,
	LENT_BYTES = 2000 << 20, /* of a table on BEs that CNs cache */
	SKEWED_BYTES = 64 << 20, /* on one node; below that, skew costs less than an exchange */
};

static bool has_changed_distribution(const struct plan_table *t)
{
	bool changed = false;
	for (size_t i = 0; i < t->n_columns; i++)
		for (size_t k = 0; t->columns[i].past && k < t->n_distribution; k++)
			changed |= strcmp(t->columns[i].name, t->distribution[k]) == 0;
	return changed;
}

/* A task finds the buckets of a mixed object's rows under today's names of the distribution columns. */
static bool is_mostly_split(const struct plan_table *t)
{
	int64_t rows = 0, mixed = 0, files = 0;
	bool older = false;
	for (const struct plan_object *o = t->objects; o < t->objects + t->n_objects; o++) {
		rows += o->rows;
		mixed += o->bucket ? 0 : o->rows;
		files += !o->bucket;
		older |= !o->bucket && o->schema != t->schema;
	}
	return !(older && has_changed_distribution(t)) &&
	       (mixed <= rows / MIXED_PART || (mixed <= MIXED_ROWS && files <= MIXED_FILES));
}

size_t plan_shard_of(const struct plan_table *t, size_t bucket, int64_t partition)
{
	uint64_t hash = (uint64_t)partition * 0x9e3779b97f4a7c15U;
	return (size_t)((hash >> 32) * t->shards->lanes >> 32) * t->buckets + bucket;
}

static size_t group_of(const struct plan_table *t, const struct plan_object *o)
{
	return o->bucket ? plan_shard_of(t, o->bucket - 1, o->partition)
	                 : t->shards->n + plan_shard_of(t, 0, o->partition) / t->buckets;
}

static void index_objects(struct plan_table *t, size_t lanes)
{
	size_t n = lanes * t->buckets, groups = n + lanes;
	struct plan_shards *s = t->shards =
		xcalloc(1, sizeof(*s) + (n + groups + 2 + t->n_objects) * sizeof(size_t));
	*s = (struct plan_shards){ .n = n, .lanes = lanes, .node = (size_t *)(s + 1) };
	s->first = s->node + n;
	s->order = s->first + groups + 2;
	for (size_t i = 0; i < t->n_objects; i++)
		s->first[group_of(t, &t->objects[i]) + 2]++;
	for (size_t g = 2; g < groups + 2; g++)
		s->first[g] += s->first[g - 1];
	for (size_t i = 0; i < t->n_objects; i++)
		s->order[s->first[group_of(t, &t->objects[i]) + 1]++] = i;
}

struct compute_node {
	int64_t id;
	size_t node;
};

static int by_id(const void *left, const void *right)
{
	const struct compute_node *a = left, *b = right;
	return (a->id > b->id) - (a->id < b->id);
}

/* With several lanes, each has its own nodes, one for each bucket. */
static void assign(struct plan_shards *s, const struct compute_node *nodes, size_t n)
{
	autofree int64_t *ids = xcalloc(n, sizeof(*ids));
	for (size_t i = 0; i < n; i++)
		ids[i] = nodes[i].id;
	size_t buckets = s->n / s->lanes;
	for (size_t first = 0; first < s->n; first += buckets) {
		size_t *owner = s->node + first;
		cluster_affinity_buckets(ids + first, n - first, buckets, owner);
		for (size_t b = 0; b < buckets; b++)
			owner[b] = nodes[first + owner[b]].node;
	}
}

static bool is_skewed(const struct planner *p, const struct plan_table *t, size_t nodes)
{
	autofree struct plan_size *load = xcalloc(p->in->n_nodes, sizeof(*load));
	double all = 0, most = 0;
	for (size_t i = 0; i < t->shards->n; i++)
		plan_shard_size(t, NULL, i, &load[t->shards->node[i]]);
	for (size_t i = 0; i < p->in->n_nodes; i++) {
		all += load[i].bytes;
		most = load[i].bytes > most ? load[i].bytes : most;
	}
	return most > (double)SKEWED_BYTES && most > 1.75 * all / (double)nodes;
}

/* Objects that share no key can go to any node, which is better than too few or uneven buckets. */
static void shard_table(const struct planner *p, struct plan_table *t,
                        const struct compute_node *nodes, size_t n)
{
	if (n < 2 || !t->buckets || !is_mostly_split(t))
		return;
	index_objects(t, t->merge && t->partitions && n > t->buckets ? n / t->buckets : 1);
	assign(t->shards, nodes, n);
	if (!t->merge && is_skewed(p, t, n))
		free(TAKE_PTR(t->shards));
}

static void lend_table(const struct planner *p, struct plan_table *t,
                       const struct compute_node *nodes, size_t n)
{
	if (t->view || t->bytes > LENT_BYTES || !plan_has_live_replicas(p, t))
		return;
	t->shards = xcalloc(1, sizeof(*t->shards) + t->n_tablets * sizeof(size_t));
	*t->shards = (struct plan_shards){ t->n_tablets, 1, .node = (size_t *)(t->shards + 1) };
	assign(t->shards, nodes, n);
}

/* Not when BEs stand in for CNs, under their own ids. */
static bool runs_on_compute_nodes(const struct planner *p, const struct compute_node *nodes,
                                  size_t n)
{
	for (size_t i = 0; n && i < p->n_backends; i++)
		if (p->backends[i].id == nodes->id)
			return false;
	return n && plan_worker_role(p) == META_CN;
}

static struct compute_node *list_compute_nodes(const struct planner *p, size_t *ret_n)
{
	struct compute_node *nodes = xcalloc(p->in->n_nodes + 1, sizeof(*nodes));
	*ret_n = 0;
	for (size_t i = 0; p->in->shards && i < p->in->n_nodes; i++)
		if (p->in->nodes[i].role == META_CN)
			nodes[(*ret_n)++] = (struct compute_node){ p->in->nodes[i].id, i };
	qsort(nodes, *ret_n, sizeof(*nodes), by_id);
	return nodes;
}

size_t *plan_bucket_readers(const struct planner *p, size_t buckets)
{
	size_t n = 0;
	autofree struct compute_node *nodes = list_compute_nodes(p, &n);
	if (!n || !buckets)
		return NULL;
	struct plan_shards shards = { buckets, 1, .node = xcalloc(buckets, sizeof(size_t)) };
	assign(&shards, nodes, n);
	return shards.node;
}

void plan_shard_tables(struct planner *p)
{
	size_t n = 0;
	autofree struct compute_node *nodes = list_compute_nodes(p, &n);
	bool lends = runs_on_compute_nodes(p, nodes, n);
	for (size_t i = 0; i < p->q->n_tables; i++) {
		struct plan_table *t = p->q->tables[i];
		free(TAKE_PTR(t->shards));
		if (t->storage != META_LOCAL)
			shard_table(p, t, nodes, n);
		else if (lends && t->n_tablets && p->in->optimise)
			lend_table(p, t, nodes, n);
	}
}

bool plan_has_buckets(const struct plan_table *t)
{
	return t->storage == META_LOCAL || plan_shards_meet(t, t);
}

bool plan_shards_meet(const struct plan_table *a, const struct plan_table *b)
{
	return a->shards && b->shards && a->shards->n == b->shards->n && a->shards->lanes == 1 &&
	       b->shards->lanes == 1;
}

static void add_group(const struct plan_table *t, const struct plan_scan *s, size_t group,
                      double part, struct plan_size *sum)
{
	for (size_t i = t->shards->first[group]; i < t->shards->first[group + 1]; i++) {
		const struct plan_object *o = &t->objects[t->shards->order[i]];
		if (s && plan_is_pruned(s, o->partition))
			continue;
		sum->bytes += part * (double)o->bytes;
		sum->rows += part * (double)o->rows;
		sum->files += part;
	}
}

void plan_shard_size(const struct plan_table *t, const struct plan_scan *s, size_t shard,
                     struct plan_size *sum)
{
	add_group(t, s, shard, 1, sum);
	add_group(t, s, t->shards->n + shard / t->buckets, 1 / (double)t->buckets, sum);
}

static int ascending(const void *left, const void *right)
{
	const size_t *a = left, *b = right;
	return (*a > *b) - (*a < *b);
}

size_t *plan_shard_objects(const struct plan_table *t, const size_t *shards, size_t n,
                           size_t *ret_n)
{
	const struct plan_shards *s = t->shards;
	autofree bool *taken = xcalloc(s->n + s->lanes, sizeof(*taken));
	VEC(size_t) objects = { 0 };
	for (size_t i = 0; i < 2 * n; i++) {
		size_t group = i < n ? shards[i] : s->n + shards[i - n] / t->buckets;
		for (size_t k = s->first[group]; !taken[group] && k < s->first[group + 1]; k++)
			vec_push(&objects, s->order[k]);
		taken[group] = true;
	}
	if (objects.n > 1)
		qsort(objects.v, objects.n, sizeof(size_t), ascending);
	*ret_n = objects.n;
	return objects.v ? objects.v : xcalloc(1, sizeof(size_t));
}
