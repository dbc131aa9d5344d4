#include "engine/catalog/meta/write_order.h"

#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/open_txn.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

enum { BARRIER_MS = 5 * 60 * 1000 }; /* a forgotten transaction must not stop compaction */

static bool is_keyed(const struct meta_table *t)
{
	return t && !t->view && strcmp(t->keys_type, "DUPLICATE") != 0;
}

int meta_write_order_begin(struct meta *m, int64_t txn, int64_t timeout_ms, struct err *err)
{
	json_int_t until = clock_real_ms() + (timeout_ms ? timeout_ms : BARRIER_MS);
	return meta_submit(m, META_RESERVE_TXNS,
	                   json_pack("{s:i, s:{s:I, s:I}}", "n", 1, "reads", "txn", (json_int_t)txn,
	                             "until", until),
	                   NULL, err);
}

static bool holds_barrier(const json_t *txn)
{
	const struct str label = str_of(data_text(txn, "label"));
	bool autocommit = strchr(label.p, ':'); /* sql/query/conflict.h */
	if (json_object_get(txn, "reads"))
		return clock_real_ms() < data_get_int(txn, "reads", 0);
	return !*data_text(txn, "worker") &&
	       (str_starts(label, META_UPDATE_LABEL) || str_starts(label, META_DELETE_LABEL)) &&
	       (autocommit || clock_real_ms() - data_get_int(txn, "ts", 0) < BARRIER_MS);
}

int64_t meta_write_barrier(struct meta *m, const struct meta_table *t)
{
	int64_t barrier = t->version;
	if (!is_keyed(t))
		return barrier;
	META_EACH_TXN(txn, &m->state)
	{
		if (data_get_int(txn, "table", 0) == t->id && holds_barrier(txn) &&
		    data_get_int(txn, "version", barrier) < barrier)
			barrier = data_get_int(txn, "version", barrier);
	}
	return barrier;
}

struct walk {
	struct map *gone, *begun; /* names; tablets and partitions in which one has been passed */
	int64_t newest,
		follower; /* versions: of the newest that leaves; of the oldest that stays behind one */
};

static void visit(struct walk *w, const char *name, size_t tablet, int64_t partition,
                  int64_t version)
{
	char group[48];
	(void)snprintf(group, sizeof(group), "%zu/%lld", tablet, (long long)partition);
	if (map_get(w->gone, name)) {
		map_put(w->begun, group, w);
		w->newest = version > w->newest ? version : w->newest;
	} else if (version < w->follower && map_get(w->begun, group)) {
		w->follower = version;
	}
}

/* The result is ordered after all files up to the newest version that it replaces. */
static bool overtakes(const struct meta_table *t, const json_t *names)
{
	_cleanup_(map_freep) struct map *gone = map_new(NULL), *begun = map_new(NULL);
	struct walk w = { gone, begun, 0, INT64_MAX };
	DATA_EACH(name, names)
		map_put(gone, data_str(name).p, gone);
	for (size_t i = 0; i < t->n_tablets; i++) {
		for (size_t k = 0; k < t->tablets[i].n_rowsets; k++) {
			const struct meta_rowset *r = &t->tablets[i].rowsets[k];
			visit(&w, r->id, i, r->partition, r->version);
		}
	}
	for (size_t i = 0; i < t->n_objects; i++)
		visit(&w, t->objects[i].key, 0, t->objects[i].partition, t->objects[i].version);
	return w.follower <= w.newest;
}

int meta_write_order_check(struct meta *m, json_t *load, struct err *err)
{
	const struct meta_table *t = meta_table_by_id(m, data_get_int(load, "table", 0));
	const json_t *gone = json_object_get(load, "gone");
	int64_t read = data_get_int(load, "read", 0);
	bool as_read = data_get(load, "rowsets.0." META_AS_READ) ||
	               data_get(load, "objects.0." META_AS_READ);
	if (!is_keyed(t))
		return 0;
	if (as_read ? t->replaced > read : gone && t->changed && overtakes(t, gone))
		return err_set(err, SQL_ERR(1213),
		               "Table %s.%s was changed by another statement meanwhile; try "
		               "restarting this one",
		               t->db, t->name);
	if (as_read && read < t->version)
		json_object_set_new(load, "before", json_integer(read + 1));
	return 0;
}
