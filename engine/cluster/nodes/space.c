#include "engine/cluster/nodes/space.h"

#include <sys/param.h>

#include "engine/cluster/nodes/cluster_priv.h"
#include "lib/data/json.h"

/* The cache of a worker that stays away longer cannot shrink, so it counts as another program's files. */
enum { RESTART_MS = 60 * 1000 };

/* Bounded, so that sums cannot overflow. */
static int64_t bytes_in(const json_t *j, const char *path)
{
	const int64_t bytes = data_get_int(j, path, 0), most = INT64_C(1) << 50;
	return MIN(MAX(bytes, -most), most);
}

static const json_t *disk_of(const struct cluster_live *l, const json_t *like)
{
	DATA_EACH(disk, json_object_get(l->space, "disks"))
		if (data_is(disk, "id", data_text(like, "id")))
			return disk;
	return NULL;
}

static bool has_data(const json_t *disk)
{
	return data_get_bool(disk, "data", false);
}

static bool uses_disk_of(const struct cluster_live *l, const struct cluster_live *be)
{
	DATA_EACH(disk, json_object_get(l->space, "disks"))
		if (has_data(disk_of(be, disk)))
			return true;
	return false;
}

static bool stores_only_beside(const struct cluster_live *l, const struct cluster_live *be)
{
	DATA_EACH(disk, json_object_get(l->space, "disks"))
		if (has_data(disk) && !has_data(disk_of(be, disk)))
			return false;
	return l->node.role == META_BE;
}

static bool answers(const struct cluster_live *l)
{
	return l->good_ms && l->node.alive;
}

/* The bytes of rowsets that the BE could hold without any worker's cache and temporary files. The reports are of different moments, and
 * files that one lacks are still free space in it, so the most free space counts. */
static int64_t shared_capacity(const struct cluster *c, const struct cluster_live *be)
{
	int64_t capacity = bytes_in(be->space, "stored");
	DATA_EACH(disk, json_object_get(be->space, "disks")) {
		int64_t avail = 0;
		for (size_t i = 0; has_data(disk) && i < c->live.n; i++) {
			const json_t *seen =
				answers(c->live.v[i]) ? disk_of(c->live.v[i], disk) : NULL;
			const int64_t seen_avail = bytes_in(seen, "avail");
			avail = MAX(avail, seen_avail);
			capacity += bytes_in(seen, "temporary");
		}
		capacity += avail;
	}
	return capacity;
}

/* Whether a shortage remains at that capacity. *ret_more: the space that the BE took for other programs' files. */
static bool stands(const json_t *shortage, int64_t capacity, int64_t *ret_more)
{
	const int64_t more = capacity - bytes_in(shortage, "capacity");
	*ret_more = MAX(more, 0);
	return json_object_get(shortage, "limit") &&
	       (more <= 0 || more < bytes_in(shortage, "lacks"));
}

static void take(struct cluster *c, struct cluster_live *be, struct cluster_space *s)
{
	int64_t beside = 0, more = 0;
	bool shared = false;
	for (size_t i = 0; i < c->live.n; i++) {
		const struct cluster_live *l = c->live.v[i];
		if (l == be || (l->good_ms && !uses_disk_of(l, be)))
			continue;
		if (!answers(l) && clock_mono_ms() - MAX(l->good_ms, l->known_ms) < RESTART_MS)
			return;
		shared |= answers(l);
		if (answers(l) && stores_only_beside(l, be) && s->n_nodes < CLUSTER_SHARING_MAX) {
			s->nodes[s->n_nodes++] = l->node.id;
			beside += bytes_in(l->space, "stored");
		}
	}
	const int64_t capacity = shared ? shared_capacity(c, be) : 0;
	const json_t *demand = json_object_get(be->space, "demand");
	if (stands(be->space, capacity, &more))
		s->limit = bytes_in(be->space, "limit") + more + beside;
	if (!stands(demand, capacity, &more) || be->met_demand_ts == data_get_int(demand, "ts", 0))
		return;
	for (size_t i = 0; i < s->n_nodes;
	     i++) { /* a write to several BEs of one disk needs its space once */
		struct cluster_live *l = cluster_find(c, s->nodes[i]);
		l->met_demand_ts = data_get_int(l->space, "demand.ts", 0);
	}
	s->demand_bytes = bytes_in(demand, "bytes") - more;
	s->demand_limit = bytes_in(demand, "limit") + more + beside;
	s->demand_room = bytes_in(demand, "room") + more;
}

bool cluster_take_shortage(struct cluster *c, int64_t node, struct cluster_space *ret)
{
	*ret = (struct cluster_space){ .limit = INT64_MAX, .nodes = { node }, .n_nodes = 1 };
	pthread_mutex_lock(&c->lock);
	struct cluster_live *be = cluster_find(c, node);
	if (be && answers(be) && (data_get(be->space, "limit") || data_get(be->space, "demand")))
		take(c, be, ret);
	pthread_mutex_unlock(&c->lock);
	return ret->limit < INT64_MAX || ret->demand_bytes;
}
