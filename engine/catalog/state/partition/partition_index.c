#include "engine/catalog/state/partition/partition_index.h"

#include <stdatomic.h>

#include "engine/catalog/state/files/file_index.h"
#include "engine/catalog/state/state.h"
#include "engine/common/rowset/routes.h"
#include "lib/data/json.h"

struct slot {
	uint32_t hash, number; /* 1 + position; 0: free */
};

struct meta_partition_index {
	atomic_size_t owners;
	size_t capacity;    /* of p->v */
	struct slot *slots; /* one hash table for names and tuples */
	size_t n_slots, used;
	VEC(uint32_t) ranges; /* positions, in the order of their bounds */
	bool numeric;
	struct meta_file_index *files;
	_Atomic(struct meta_partition_order *) orders[META_PARTITION_COLUMNS_MAX];
};

struct tuples {
	const char *at, *end;
	size_t columns; /* 0: the partition is a range */
};

static struct tuples tuples_of(const struct meta_partition *one)
{
	struct tuples t = { 0 };
	t.at = meta_partition_packed(one, &t.columns, &t.end);
	return t;
}

static bool next_tuple(struct tuples *t, struct str *ret)
{
	const char *first = t->at;
	for (size_t i = 0; first < t->end && i < t->columns; i++)
		(void)meta_partition_next(&t->at);
	*ret = (struct str){ first, (size_t)(t->at - first) };
	return ret->len > 0;
}

struct meta_range meta_partition_range(const struct meta_partition *one)
{
	const char *at = tuples_of(one).at, *from = meta_partition_next(&at);
	return (struct meta_range){ from, meta_partition_next(&at) };
}

static void place(struct meta_partition_index *x, struct slot slot)
{
	size_t at = slot.hash;
	while (x->slots[at &= x->n_slots - 1].number)
		at++;
	x->slots[at] = slot;
}

static void add_slot(struct meta_partition_index *x, uint32_t hash, size_t position)
{
	if (4 * ++x->used > 3 * x->n_slots) {
		struct slot *old = x->slots;
		size_t n = x->n_slots;
		x->n_slots *= 2;
		x->slots = xcalloc(x->n_slots, sizeof(*old));
		for (size_t i = 0; i < n; i++)
			if (old[i].number)
				place(x, old[i]);
		free(old);
	}
	place(x, (struct slot){ hash, (uint32_t)position + 1 });
}

static size_t find(const struct meta_partitions *p, uint32_t hash, struct str key,
                   bool (*has)(const struct meta_partition *one, struct str key))
{
	const struct meta_partition_index *x = p->index;
	for (size_t at = hash; x->slots[at &= x->n_slots - 1].number; at++)
		if (x->slots[at].hash == hash && has(&p->v[x->slots[at].number - 1], key))
			return x->slots[at].number - 1;
	return p->n;
}

static bool has_name(const struct meta_partition *one, struct str name)
{
	return str_caseeq(str_of(one->name), name);
}

static bool has_tuple(const struct meta_partition *one, struct str wanted)
{
	struct tuples all = tuples_of(one);
	for (struct str tuple; next_tuple(&all, &tuple);)
		if (str_eq(tuple, wanted))
			return true;
	return false;
}

size_t meta_partition_called(const struct meta_partitions *p, struct str name)
{
	return find(p, meta_partition_hash(name), name, has_name);
}

size_t meta_partition_with(const struct meta_partitions *p, struct str packed_tuple)
{
	return find(p, (uint32_t)str_hash(packed_tuple, 0), packed_tuple, has_tuple);
}

/* Ids ascend, since a new partition gets the newest id and goes last. Those without an id follow. */
size_t meta_partition_at(const struct meta_partitions *p, int64_t id)
{
	size_t low = 0;
	for (size_t high = p->n; low < high;) {
		size_t middle = (low + high) / 2;
		if (p->v[middle].id && p->v[middle].id < id)
			low = middle + 1;
		else
			high = middle;
	}
	return low < p->n && p->v[low].id == id ? low : p->n;
}

static int compare(const struct meta_partitions *p, const char *a, const char *b)
{
	return p->index->numeric ? meta_value_compare("BIGINT", a, b) : strcmp(a, b);
}

static struct meta_range ranked(const struct meta_partitions *p, size_t rank)
{
	return meta_partition_range(&p->v[p->index->ranges.v[rank]]);
}

/* How many ranges end at or before the value; NULL is less than all. The last is tried first: most are added in order. */
static size_t ended_by(const struct meta_partitions *p, const char *value)
{
	size_t low = 0, high = value ? p->index->ranges.n : 0;
	for (size_t probe = high - 1; low < high; probe = (low + high) / 2) {
		const char *to = ranked(p, probe).to;
		if (to && compare(p, to, value) <= 0)
			low = probe + 1;
		else
			high = probe;
	}
	return low;
}

const char *meta_partition_end_below(const struct meta_partitions *p, const char *to)
{
	for (size_t rank = to ? ended_by(p, to) : p->index->ranges.n; rank > 0; rank--) {
		const char *end = ranked(p, rank - 1).to;
		if (end && (!to || compare(p, end, to) < 0))
			return end;
	}
	return NULL;
}

size_t meta_partition_conflict(const struct meta_partitions *p, const struct meta_partition *made)
{
	struct tuples all = tuples_of(made);
	size_t other = p->n;
	if (p->index->ranges.n != (all.columns ? 0 : p->n))
		return 0;
	for (struct str tuple; other == p->n && next_tuple(&all, &tuple);)
		other = meta_partition_with(p, tuple);
	if (all.columns)
		return other;
	struct meta_range r = meta_partition_range(made);
	size_t rank = ended_by(p, r.from);
	if (rank == p->n)
		return p->n;
	const char *next = ranked(p, rank).from;
	return r.to && next && compare(p, r.to, next) <= 0 ? p->n : p->index->ranges.v[rank];
}

struct sort_key {
	const char *text;
	int64_t number;
	uint32_t position;
};

static int by_key(const void *left, const void *right)
{
	const struct sort_key *a = left, *b = right;
	if (a->number != b->number)
		return a->number < b->number ? -1 : 1;
	return strcmp(a->text, b->text);
}

/* A range's lower bound, or a list's only value; else NULL. */
static const char *sort_value(const struct meta_partition *one, size_t column)
{
	struct tuples all = tuples_of(one);
	const char *value = all.columns ? NULL : meta_partition_range(one).from;
	for (size_t i = 0; i < all.columns; i++) {
		const char *next = meta_partition_next(&all.at);
		value = i == column ? next : value;
	}
	return all.columns && all.at < all.end ? NULL : value;
}

static struct meta_partition_order *make_order(const struct meta_partitions *p, size_t column,
                                               bool numeric)
{
	struct meta_partition_order *order = xcalloc(1, sizeof(*order) + p->n * sizeof(uint32_t));
	autofree struct sort_key *keys = xcalloc(p->n + 1, sizeof(*keys));
	size_t end = p->n;
	for (uint32_t i = 0; i < p->n; i++) {
		struct sort_key key = { sort_value(&p->v[i], column), 0, i };
		if (key.text && (!numeric || str_to_i64(str_of(key.text), &key.number) == 0))
			keys[order->sorted++] = key;
		else
			order->positions[--end] = i;
	}
	qsort(keys, order->sorted, sizeof(*keys), by_key);
	for (size_t i = 0; i < order->sorted; i++)
		order->positions[i] = keys[i].position;
	return order;
}

const struct meta_partition_order *meta_partitions_order(const struct meta_partitions *p,
                                                         const struct meta_condition *c)
{
	struct meta_partition_order *there = p->index->orders[c->column];
	if (there)
		return there;
	autofree struct meta_partition_order *made =
		make_order(p, c->column, meta_value_is_integer(c->type));
	return atomic_compare_exchange_strong(&p->index->orders[c->column], &there, made)
	               ? TAKE_PTR(made)
	               : there;
}

/* The first rank that reaches c's value (META_AT_LEAST), or that lies above it (META_AT_MOST). */
static size_t boundary(const struct meta_partitions *p, struct meta_condition c,
                       enum meta_compare op)
{
	const struct meta_partition_order *order = meta_partitions_order(p, &c);
	size_t low = 0;
	c.op = op;
	for (size_t high = order->sorted; low < high;) {
		size_t middle = (low + high) / 2;
		bool none = meta_partition_judge(p, order->positions[middle], &c) == META_NO_ROW;
		if (none == (op == META_AT_LEAST))
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct meta_ranks meta_partitions_seek(const struct meta_partitions *p,
                                       const struct meta_condition *c)
{
	bool below = c->op == META_LESS || c->op == META_AT_MOST,
	     above = c->op == META_MORE || c->op == META_AT_LEAST;
	return (struct meta_ranks){ below ? 0 : boundary(p, *c, META_AT_LEAST),
		                    above ? meta_partitions_order(p, c)->sorted
		                          : boundary(p, *c, META_AT_MOST) };
}

static void forget_orders(struct meta_partition_index *x)
{
	for (size_t i = 0; i < META_PARTITION_COLUMNS_MAX; i++)
		if (x->orders[i])
			free(atomic_exchange(&x->orders[i], NULL));
}

static void index_one(struct meta_partitions *p, size_t at)
{
	struct meta_partition_index *x = p->index;
	struct tuples all = tuples_of(&p->v[at]);
	add_slot(x, p->v[at].hash, at);
	for (struct str tuple; next_tuple(&all, &tuple);)
		add_slot(x, (uint32_t)str_hash(tuple, 0), at);
	if (all.columns)
		return;
	size_t rank = ended_by(p, meta_partition_range(&p->v[at]).from), later = x->ranges.n - rank;
	vec_push(&x->ranges, 0);
	memmove(x->ranges.v + rank + 1, x->ranges.v + rank, later * sizeof(*x->ranges.v));
	x->ranges.v[rank] = (uint32_t)at;
}

void meta_partitions_append(struct meta_partitions *p, struct meta_partition made)
{
	if (p->n == p->index->capacity) {
		p->index->capacity += p->n / 8 + 4;
		p->v = xreallocarray(p->v, p->index->capacity, sizeof(*p->v));
	}
	forget_orders(p->index);
	p->v[p->n] = made;
	index_one(p, p->n++);
}

void meta_partitions_reindex(struct meta_partitions *p)
{
	forget_orders(p->index);
	memset(p->index->slots, 0, p->index->n_slots * sizeof(struct slot));
	p->index->used = p->index->ranges.n = 0;
	for (size_t i = 0; i < p->n; i++)
		index_one(p, i);
}

struct meta_partitions *meta_partitions_new(json_t *by, bool numeric)
{
	struct meta_partitions *p = xmalloc(sizeof(*p));
	*p = (struct meta_partitions){ .by = by, .index = xmalloc(sizeof(*p->index)) };
	*p->index = (struct meta_partition_index){ .owners = 1,
		                                   .slots = xcalloc(4, sizeof(struct slot)),
		                                   .n_slots = 4,
		                                   .files = meta_file_index_new(),
		                                   .numeric = numeric };
	return p;
}

void meta_partitions_free(struct meta_partitions *p)
{
	if (!p || --p->index->owners > 0)
		return;
	for (size_t i = 0; i < p->n; i++)
		free(p->v[i].name);
	forget_orders(p->index);
	meta_file_index_free(p->index->files);
	vec_free(&p->index->ranges);
	free(p->index->slots);
	free(p->index);
	free(p->v);
	json_decref(p->by);
	free(p);
}

struct meta_file_index *meta_partitions_files(const struct meta_partitions *p)
{
	return p->index->files;
}

struct meta_partitions *meta_partitions_share(struct meta_partitions *p)
{
	if (p)
		p->index->owners++;
	return p;
}

struct meta_partitions *meta_partitions_own(struct meta_partitions **p)
{
	struct meta_partitions *shared = *p;
	if (!shared || shared->index->owners == 1)
		return shared;
	*p = meta_partitions_new(json_copy(shared->by), shared->index->numeric);
	json_t *bounds = json_object_get(shared->by, "bounds");
	if (bounds) /* its members are replaced, never edited */
		json_object_set_new((*p)->by, "bounds", json_copy(bounds));
	for (size_t i = 0; i < shared->n; i++)
		meta_partitions_append(*p, meta_partition_copy(&shared->v[i]));
	meta_partitions_free(shared);
	return *p;
}

static void add_routes(const struct meta_partition *one, struct buf *out)
{
	struct tuples all = tuples_of(one);
	size_t n = all.columns ? all.columns : 2;
	const char *values[META_PARTITION_COLUMNS_MAX];
	while (all.at < all.end) {
		for (size_t i = 0; i < n; i++)
			values[i] = meta_partition_next(&all.at);
		rowset_route_add(out, one->id, one->name, values, all.columns);
	}
}

json_t *meta_partitions_output(const struct meta_partitions *p)
{
	_cleanup_buf_ struct buf routes = BUF_INIT(SIZE_MAX / 4);
	bool automatic = data_get_bool(p->by, "auto", false);
	for (size_t i = 0; !automatic && i < p->n; i++)
		add_routes(&p->v[i], &routes);
	return json_pack("{s:{s:o, s:b}, s:s*}", "by", "columns",
	                 json_deep_copy(json_object_get(p->by, "columns")), "auto", automatic,
	                 "routes", automatic ? NULL : buf_cstr(&routes));
}
