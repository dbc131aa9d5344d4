#include "engine/sql/jobs/history_table.h"

#include <sys/param.h>

#include "engine/catalog/state/history.h"
#include "engine/catalog/state/snapshot/transfer.h"
#include "engine/catalog/state/volume.h"
#include "engine/cluster/nodes/cluster.h"
#include "engine/sql/history/row.h"
#include "engine/sql/session/settings.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { REPLICAS = 3, DISK_PERCENT = 5, DEFINITIONS_PERCENT = 25 };

struct backends {
	int staying, writable;
	int64_t ids[REPLICAS]; /* of writable ones */
	int64_t smallest_disk;
};

static struct backends survey(const struct sql_server *server)
{
	struct backends b = { .smallest_disk = INT64_MAX };
	size_t n = 0;
	autofree struct cluster_node *all = cluster_list(server->cluster, 1U << META_BE, &n);
	for (const struct cluster_node *node = all; node < all + n; node++) {
		if (node->decommissioned)
			continue;
		b.staying++;
		if (node->disk_total > 0)
			b.smallest_disk = MIN(b.smallest_disk, node->disk_total);
		if (node->alive && !node->draining && !node->unwritable && b.writable < REPLICAS)
			b.ids[b.writable++] = node->id;
	}
	return b;
}

static int submit(const struct sql_server *server, enum meta_command command, json_t *payload,
                  struct err *err)
{
	json_object_update_new(payload,
	                       json_pack("{s:s, s:s}", "db", META_HISTORY, "name", META_HISTORY));
	return meta_submit(server->meta, command, payload, NULL, err);
}

static json_t *columns(void)
{
	static const struct {
		const char *suffix, *type, *declared;
	} types[] = { { ":l", "BIGINT", "bigint" },
		      { ":d", "DOUBLE", "double" },
		      { ":t", "TIMESTAMP", "datetime" },
		      { "", "VARCHAR", "varchar(65533)" } };
	json_t *all = json_array();
	for (struct str rest = STR_LIT(SQL_HISTORY_STORED), one; str_split(&rest, ',', &one);) {
		size_t k = 0;
		while (!str_ends(one, types[k].suffix))
			k++;
		json_array_append_new(all, json_pack("{s:s%, s:s, s:s, s:b, s:b}", "name", one.p,
		                                     one.len - strlen(types[k].suffix), "type",
		                                     types[k].type, "declared", types[k].declared,
		                                     "nullable", 1, "key", 0));
	}
	return all;
}

int sql_history_create(struct sql_server *server, struct err *err)
{
	const struct backends b = survey(server);
	/* A cluster snapshot can be restored only into a cluster that has never had a table. */
	if ((b.staying ? !b.writable : !server->s3_json) ||
	    meta_check_unused(server->meta, &(struct err)ERR_INIT) == 0)
		return 0;
	if (submit(server, META_CREATE_DATABASE, json_pack("{s:b}", "if_not_exists", 1), err) < 0)
		return err->code;
	json_t *table = json_pack("{s:b, s:o, s:s, s:[], s:[], s:i, s:i, s:s, s:{s:s*}, "
	                          "s:{s:{s:[{s:s}], s:b, s:b}, s:[]}}",
	                          "if_not_exists", 1, "columns", columns(), "keys_type",
	                          "DUPLICATE", "keys", "distribution", "buckets", 1,
	                          "replication_num", MAX(b.writable, 1), "storage",
	                          b.writable ? "local" : "bucket", "properties", "storage_volume",
	                          b.writable ? NULL : META_BUILTIN_VOLUME, "partitions", "by",
	                          "columns", "name", "PART", "auto", 1, "list", 1, "list");
	if (b.writable)
		json_object_set_new(table, "replicas", json_pack("[[]]"));
	for (int i = 0; i < b.writable; i++)
		json_array_append_new(data_get(table, "replicas.0"), json_integer(b.ids[i]));
	return submit(server, META_CREATE_TABLE, table, err);
}

struct day {
	int64_t part, bytes;
	const char *name;
};

static int newest_first(const void *left, const void *right)
{
	const struct day *a = left, *b = right;
	return (a->part < b->part) - (a->part > b->part);
}

static struct day *days_of(const struct meta_table *t)
{
	const struct meta_partitions *p = t->partitions;
	struct day *days = xcalloc(p->n + 1, sizeof(*days));
	for (size_t i = 0; i < p->n; i++) {
		_cleanup_json_ json_t *values = meta_partition_values(&p->v[i]);
		(void)str_to_i64(str_of(data_text(values, "in.0.0")), &days[i].part);
		days[i].name = p->v[i].name;
	}
	for (size_t i = 0; i < t->n_objects; i++)
		days[meta_partition_at(p, t->objects[i].partition)].bytes +=
			(int64_t)t->objects[i].bytes;
	for (size_t i = 0; t->n_tablets && i < t->tablets->n_rowsets; i++) {
		const struct meta_rowset *r = &t->tablets->rowsets[i];
		days[meta_partition_at(p, r->partition)].bytes += (int64_t)r->bytes;
	}
	qsort(days, p->n, sizeof(*days), newest_first);
	return days;
}

struct limits {
	int64_t days, bytes;
};

/* Returns whether the size limit has claimed any of them. */
static bool add_surplus(const struct meta_table *t, struct limits most, json_t *names)
{
	const int64_t first_day = clock_real_ms() / SQL_HISTORY_DAY_MS - most.days;
	const int64_t reserved = most.bytes / 100 * DEFINITIONS_PERCENT;
	int64_t left[SQL_HISTORY_CLASSES] = { most.bytes - reserved, reserved };
	autofree struct day *days = days_of(t);
	bool early = false;
	for (const struct day *d = days; d < days + t->partitions->n; d++) {
		const bool expired = d->part / SQL_HISTORY_CLASSES < first_day;
		int64_t *room = &left[(uint64_t)d->part % SQL_HISTORY_CLASSES];
		*room -= d->bytes;
		if (expired || *room < 0)
			json_array_append_new(names, json_string(d->name));
		early |= !expired && *room < 0;
	}
	return early;
}

int sql_history_maintain(struct sql_server *server, struct err *err)
{
	const struct backends b = survey(server);
	struct limits most = { sql_setting(server, SQL_HISTORY_DAYS),
		               sql_setting(server, SQL_HISTORY_MB) << 20 };
	_cleanup_json_ json_t *names = json_array();
	meta_rdlock(server->meta);
	const struct meta_table *t = meta_history(server->meta);
	const int replicas = t && t->n_tablets ? t->replication_num : 0;
	if (replicas)
		most.bytes = MIN(most.bytes, b.smallest_disk / 100 * DISK_PERCENT);
	const bool lost = replicas && (!b.staying || !t->tablets->n_replicas);
	const bool early = t && add_surplus(t, most, names), disabled = t && !most.days;
	meta_rdunlock(server->meta);
	if (lost)
		log_warn("the query history is dropped with the last BE that stored it");
	if (lost || disabled)
		return submit(server, META_DROP_TABLE, json_pack("{s:b}", "if_exists", 1), err);
	/* It rises only with live BEs, because loads need a majority. */
	const int wanted = MIN(MAX(replicas, b.writable), b.staying);
	if (replicas && replicas != wanted)
		return submit(server, META_ALTER_TABLE,
		              json_pack("{s:I, s:[], s:i}", "ts", (json_int_t)clock_real_ms(),
		                        "steps", "replication_num", wanted),
		              err);
	if (early)
		log_warn("the query history has reached its limit of %lld MiB; records younger "
		         "than roost_history_days are deleted",
		         (long long)(most.bytes >> 20));
	return json_array_size(names)
	               ? submit(server, META_DROP_PARTITIONS,
	                        json_pack("{s:b, s:O}", "if_exists", 1, "names", names), err)
	               : 0;
}
