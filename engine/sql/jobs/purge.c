#include "engine/sql/jobs/purge.h"

#include <ctype.h>
#include <sys/param.h>

#include "engine/catalog/meta/replicas.h"
#include "engine/catalog/state/partition/detached.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/cluster/nodes/space.h"
#include "engine/common/background/background.h"
#include "engine/sql/jobs/purged.h"
#include "engine/sql/session/audit.h"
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
	int64_t bytes; /* on the BE's disks */
};

struct bin {
	VEC(struct entry) entries;
	int64_t bytes, live_bytes;
};

static char *key_of(int64_t id)
{
	return xasprintf("%lld", (long long)id);
}

static int64_t replicas_on(const struct meta_tablet *tablet, const struct cluster_space *space)
{
	int64_t n = 0;
	for (size_t i = 0; i < space->n_nodes; i++)
		n += meta_is_replica(tablet, space->nodes[i]);
	return n;
}

static int64_t table_bytes(const struct meta_table *t, const struct cluster_space *space)
{
	int64_t bytes = 0;
	for (size_t i = 0; i < t->n_tablets; i++) {
		const int64_t replicas = replicas_on(&t->tablets[i], space);
		for (size_t k = 0; replicas && k < t->tablets[i].n_rowsets; k++)
			bytes += replicas * (int64_t)t->tablets[i].rowsets[k].bytes;
	}
	return bytes;
}

static int64_t partition_bytes(const struct meta_table *t, const json_t *partition,
                               const struct cluster_space *space)
{
	int64_t bytes = 0;
	DATA_EACH(rowset, json_object_get(partition, "rowsets")) {
		const uint64_t at = (uint64_t)(data_get_int(rowset, "tablet", 0) - t->tablets->id);
		if (at < t->n_tablets)
			bytes += replicas_on(&t->tablets[at], space) *
			         data_get_int(rowset, "bytes", 0);
	}
	return bytes;
}

static void add(struct bin *bin, struct entry e)
{
	*(e.ts ? &bin->bytes : &bin->live_bytes) += e.bytes;
	if (e.ts)
		vec_push(&bin->entries, e);
}

static struct bin bin_on(struct meta *m, const struct cluster_space *space)
{
	struct bin bin = { 0 };
	size_t at = 0;
	void *next = NULL;
	_cleanup_(map_freep) struct map *tables = map_new(NULL); /* by id, also dropped ones */
	for (const struct meta_table *t; (t = meta_next_stored(m, &at));) {
		autofree char *id = key_of(t->id);
		map_put(tables, id, (void *)t);
		add(&bin, (struct entry){ t, NULL, t->discarded_ts, table_bytes(t, space) });
	}
	for (const json_t *p; (p = meta_next_dropped(m, &next));) {
		autofree char *id = key_of(data_get_int(p, "table", 0));
		const struct meta_table *t = map_get(tables, id);
		if (t && t->n_tablets)
			add(&bin, (struct entry){ t, p, data_get_int(p, "ts", 0),
			                          partition_bytes(t, p, space) });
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
static json_t *choose(struct bin *bin, int64_t needed)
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
	}
	return json_pack("{s:I, s:o}", "before", before, "only", only);
}

static int64_t excess(int64_t stored, int64_t limit)
{
	return stored - MAX(limit, 0);
}

/* purged.h's ENTRY of all that the command deletes, with its bytes. */
static json_t *entries_of(struct meta *m, const struct cluster_space *space, const json_t *command)
{
	struct bin bin = bin_on(m, space);
	json_t *entries = json_array();
	for (size_t i = 0; i < bin.entries.n; i++) {
		const struct entry *e = &bin.entries.v[i];
		if (e->ts > data_get_int(command, "before", 0) ||
		    !meta_dropped_selected(json_object_get(command, "only"),
		                           data_get_int(e->partition, "id", e->table->id)))
			continue;
		json_array_append_new(entries,
		                      json_pack("{s:I, s:I, s:s, s:s, s:s*, s:b, s:I}", "id",
		                                (json_int_t)e->table->id, "ts", (json_int_t)e->ts,
		                                "db", e->table->db, "name", e->table->name,
		                                "partition", data_get_str(e->partition, "name"),
		                                "with_db", !e->partition && e->table->discarded_db,
		                                "bytes", (json_int_t)e->bytes));
	}
	vec_free(&bin.entries);
	return entries;
}

static void report(struct sql_server *server, int64_t node, const json_t *entry)
{
	const char *db = data_text(entry, "db"), *partition = data_text(entry, "partition");
	autofree char *text = xasprintf(
		"backend=%lld table=%s.%s%s%s (%s) purged from the recycle bin to free disk space",
		(long long)node, db, data_text(entry, "name"), *partition ? " partition=" : "",
		partition, fd_size_text(data_get_int(entry, "bytes", 0)).text);
	log_warn("%s", text);
	sql_audit_work(server,
	               &(struct sql_audit_work){ .user = "", .peer = "recycle bin", .db = db },
	               "%s", text);
}

static void purge(struct sql_server *server, const struct cluster_node *node,
                  const struct cluster_space *space)
{
	struct err err = ERR_INIT;
	struct meta *m = server->meta;
	meta_rdlock(m);
	struct bin bin = bin_on(m, space);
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
	_cleanup_json_ json_t *command = helps ? choose(&bin, needed) : NULL;
	_cleanup_json_ json_t *entries = command ? entries_of(m, space, command) : NULL;
	meta_rdunlock(m);
	vec_free(&bin.entries);
	if (!command)
		return;
	int rc = sql_purged_record(m, entries, data_get_int(command, "before", 0), &err);
	if (rc == 0)
		rc = meta_submit(m, META_FORGET_DISCARDED, TAKE_PTR(command), NULL, &err);
	background_report(BACKGROUND_RECYCLE_BIN, rc < 0 ? &err : NULL, "backend %lld",
	                  (long long)node->id);
	if (rc < 0)
		return;
	DATA_EACH(entry, entries)
		report(server, node->id, entry);
}

void sql_purge_for_space(struct sql_server *server)
{
	size_t n = 0;
	autofree struct cluster_node *nodes = cluster_list(server->cluster, 1U << META_BE, &n);
	for (size_t i = 0; i < n; i++) {
		struct cluster_space space;
		if (cluster_take_shortage(server->cluster, nodes[i].id, &space))
			purge(server, &nodes[i], &space);
	}
}
