#include "engine/sql/jobs/purge.h"

#include <ctype.h>
#include <sys/param.h>

#include "engine/catalog/meta/replicas.h"
#include "engine/catalog/state/partition/detached.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/cluster/nodes/unwritable.h"
#include "engine/common/background/background.h"
#include "lib/base/fd_space.h"
#include "lib/base/log.h"
#include "lib/base/map.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

/* Less than this would not make a full disk writable. */
enum { USEFUL_PART = 100, USEFUL_BYTES = 128 << 20 };

struct entry {
	const struct meta_table *table;
	const json_t *partition; /* NULL: the table itself was dropped */
	int64_t ts;
	int64_t bytes; /* on the BE */
};

struct bin {
	VEC(struct entry) entries;
	int64_t bytes, live_bytes;
};

static char *key_of(int64_t id)
{
	return xasprintf("%lld", (long long)id);
}

static int64_t table_bytes(const struct meta_table *t, int64_t node)
{
	uint64_t bytes = 0;
	for (size_t i = 0; i < t->n_tablets; i++)
		if (meta_is_replica(&t->tablets[i], node))
			for (size_t k = 0; k < t->tablets[i].n_rowsets; k++)
				bytes += t->tablets[i].rowsets[k].bytes;
	return (int64_t)bytes;
}

static int64_t partition_bytes(const struct meta_table *t, const json_t *partition, int64_t node)
{
	int64_t bytes = 0;
	DATA_EACH(rowset, json_object_get(partition, "rowsets")) {
		const uint64_t at = (uint64_t)(data_get_int(rowset, "tablet", 0) - t->tablets->id);
		if (at < t->n_tablets && meta_is_replica(&t->tablets[at], node))
			bytes += data_get_int(rowset, "bytes", 0);
	}
	return bytes;
}

static void add(struct bin *bin, struct entry e)
{
	*(e.ts ? &bin->bytes : &bin->live_bytes) += e.bytes;
	if (e.ts)
		vec_push(&bin->entries, e);
}

static struct bin bin_on(struct meta *m, int64_t node)
{
	struct bin bin = { 0 };
	size_t at = 0;
	void *next = NULL;
	_cleanup_(map_freep) struct map *tables = map_new(NULL); /* by id, also dropped ones */
	for (const struct meta_table *t; (t = meta_next_stored(m, &at));) {
		autofree char *id = key_of(t->id);
		map_put(tables, id, (void *)t);
		add(&bin, (struct entry){ t, NULL, t->discarded_ts, table_bytes(t, node) });
	}
	for (const json_t *p; (p = meta_next_dropped(m, &next));) {
		autofree char *id = key_of(data_get_int(p, "table", 0));
		const struct meta_table *t = map_get(tables, id);
		if (t && t->n_tablets)
			add(&bin, (struct entry){ t, p, data_get_int(p, "ts", 0),
			                          partition_bytes(t, p, node) });
	}
	return bin;
}

static int by_age(const void *left, const void *right)
{
	const struct entry *a = left, *b = right;
	return (a->ts > b->ts) - (a->ts < b->ts);
}

/* Equal for the entries that one RECOVER statement chooses from. */
static char *name_of(const struct entry *e)
{
	if (!e->partition)
		return xasprintf("%s\n%s", e->table->db, e->table->name);
	char *name = xasprintf("%lld %s", (long long)e->table->id, data_text(e->partition, "name"));
	for (char *c = name; *c; c++)
		*c = (char)tolower((unsigned char)*c);
	return name;
}

/* Leaves the entries that have a newer one of their name, as repeated rebuilds do. */
static void spare_newest(struct bin *bin)
{
	struct entry *all = bin->entries.v;
	size_t n = 0;
	_cleanup_(map_freep) struct map *newest = map_new(NULL);
	for (size_t i = 0; i < bin->entries.n; i++) {
		autofree char *name = name_of(&all[i]);
		map_put(newest, name, &all[i]);
	}
	for (size_t i = 0; i < bin->entries.n; i++) {
		autofree char *name = name_of(&all[i]);
		if (map_get(newest, name) == &all[i])
			bin->bytes -= all[i].bytes;
		else
			all[n++] = all[i];
	}
	bin->entries.n = n;
}

/* Takes the oldest entries until they free enough, and spares those of them that are not needed for it.
 * Older entries of a purged name go too, or RECOVER would silently restore outdated rows. */
static json_t *choose(struct bin *bin, int64_t needed, json_t *names)
{
	struct entry *all = bin->entries.v;
	size_t n = 0;
	while (n < bin->entries.n && needed > 0)
		needed -= all[n++].bytes;
	json_t *only = json_object();
	json_int_t before = 0;
	_cleanup_(map_freep) struct map *purged = map_new(NULL);
	while (n--) {
		const struct entry *e = &all[n];
		autofree char *name = name_of(e);
		if (!map_get(purged, name) && (!e->bytes || needed + e->bytes <= 0)) {
			needed += e->bytes;
			continue;
		}
		map_put(purged, name, &all[n]);
		before = MAX(before, e->ts);
		autofree char *id = key_of(data_get_int(e->partition, "id", e->table->id));
		json_object_set_new(only, id, json_true());
		json_array_append_new(names, json_sprintf("table=%s.%s%s%s (%s)", e->table->db,
		                                          e->table->name,
		                                          e->partition ? " partition=" : "",
		                                          data_text(e->partition, "name"),
		                                          fd_size_text(e->bytes).text));
	}
	return json_pack("{s:I, s:o}", "before", before, "only", only);
}

static int64_t excess(int64_t stored, int64_t limit)
{
	return stored - MAX(limit, 0);
}

static void purge(struct meta *m, const struct cluster_node *node,
                  const struct cluster_space *space)
{
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *names = json_array();
	meta_rdlock(m);
	struct bin bin = bin_on(m, node->id);
	const int64_t stored = bin.live_bytes + bin.bytes;
	const int64_t demanded = MIN(space->demand_bytes, excess(stored, space->demand_limit));
	int64_t needed = excess(stored, space->limit);
	if (bin.entries.n)
		qsort(bin.entries.v, bin.entries.n, sizeof(*bin.entries.v), by_age);
	/* The size of a write is unknown. One that has already outgrown the whole recycle bin may never fit. */
	const bool runaway = space->demand_room > bin.bytes;
	if (runaway && needed <= 0)
		spare_newest(&bin);
	if (!runaway || needed <= 0)
		needed = MAX(needed, demanded);
	const bool helps = needed > 0 && bin.bytes > 0 &&
	                   bin.bytes >= MIN(node->disk_total / USEFUL_PART, USEFUL_BYTES);
	json_t *command = helps ? choose(&bin, needed, names) : NULL;
	meta_rdunlock(m);
	vec_free(&bin.entries);
	if (!command)
		return;
	const bool selective = meta_level_reached(m, META_LEVEL_17);
	if (!selective)
		(void)json_object_del(command, "only");
	int rc = meta_submit(m, META_FORGET_DISCARDED, command, NULL, &err);
	background_report(BACKGROUND_RECYCLE_BIN, rc < 0 ? &err : NULL, "backend %lld",
	                  (long long)node->id);
	if (rc < 0)
		return;
	DATA_EACH(name, names)
		log_warn("backend=%lld %s purged from the recycle bin%s to free disk space",
		         (long long)node->id, json_string_value(name),
		         selective ? "" : ", with all older entries,");
}

void sql_purge_for_space(struct sql_server *server)
{
	size_t n = 0;
	autofree struct cluster_node *nodes = cluster_list(server->cluster, 1U << META_BE, &n);
	for (size_t i = 0; i < n; i++) {
		struct cluster_space space;
		if (cluster_take_shortage(server->cluster, nodes[i].id, &space))
			purge(server->meta, &nodes[i], &space);
	}
}
