#include "engine/catalog/meta/replicas.h"

#include <strings.h>

#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/open_txn.h"
#include "engine/catalog/state/partition/detached.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

enum { KEY_MAX = 48 };

struct lag {
	int64_t node, tablet, mark;
};

size_t meta_quorum_of(const char *write_quorum, size_t n)
{
	if (!write_quorum || strcasecmp(write_quorum, "MAJORITY") == 0)
		return n / 2 + 1;
	if (strcasecmp(write_quorum, "ALL") == 0)
		return n;
	return strcasecmp(write_quorum, "ONE") == 0;
}

size_t meta_write_quorum(const struct meta_table *t, const struct meta_tablet *tablet)
{
	size_t quorum =
		meta_quorum_of(data_get_str(t->properties, "write_quorum"), tablet->n_replicas);
	/* Older versions stored any value. */
	return quorum ? quorum : meta_quorum_of(NULL, tablet->n_replicas);
}

bool meta_is_replica(const struct meta_tablet *t, int64_t node)
{
	for (size_t i = 0; i < t->n_replicas; i++)
		if (t->replicas[i] == node)
			return true;
	return false;
}

static const char *key_of(int64_t node, int64_t tablet, char out[KEY_MAX])
{
	(void)snprintf(out, KEY_MAX, "%lld/%lld", (long long)node, (long long)tablet);
	return out;
}

void meta_lag_set(struct meta *m, int64_t node, int64_t tablet)
{
	char key[KEY_MAX];
	struct lag *l = xmalloc(sizeof(*l));
	pthread_mutex_lock(&m->txns.lag_lock);
	*l = (struct lag){ node, tablet, ++m->txns.lag_mark };
	map_put(m->txns.lagging, key_of(node, tablet, key), l);
	pthread_mutex_unlock(&m->txns.lag_lock);
}

void meta_lag_set_all(struct meta *m, const json_t *missed)
{
	DATA_EACH(one, missed)
		meta_lag_set(m, data_get_int(one, "node", 0), data_get_int(one, "tablet", 0));
}

int64_t meta_lag_mark(struct meta *m, int64_t node, int64_t tablet)
{
	char key[KEY_MAX];
	pthread_mutex_lock(&m->txns.lag_lock);
	const struct lag *l = map_count(m->txns.lagging)
	                              ? map_get(m->txns.lagging, key_of(node, tablet, key))
	                              : NULL;
	int64_t mark = l ? l->mark : 0;
	pthread_mutex_unlock(&m->txns.lag_lock);
	return mark;
}

void meta_lag_clear(struct meta *m, int64_t node, int64_t tablet, int64_t mark)
{
	char key[KEY_MAX];
	pthread_mutex_lock(&m->txns.lag_lock);
	const struct lag *l = map_get(m->txns.lagging, key_of(node, tablet, key));
	if (l && l->mark == mark)
		(void)map_del(m->txns.lagging, key);
	pthread_mutex_unlock(&m->txns.lag_lock);
}

static json_t *replica_json(json_int_t node, json_int_t tablet)
{
	return json_pack("{s:I, s:I}", "node", node, "tablet", tablet);
}

json_t *meta_lag_list(struct meta *m)
{
	json_t *list = json_array();
	size_t at = 0;
	pthread_mutex_lock(&m->txns.lag_lock);
	for (void *value; map_next(m->txns.lagging, &at, NULL, &value);) {
		const struct lag *l = value;
		json_array_append_new(list, replica_json(l->node, l->tablet));
	}
	pthread_mutex_unlock(&m->txns.lag_lock);
	return list;
}

static bool has_id(const json_t *ids, int64_t id)
{
	DATA_EACH(one, ids)
		if (json_integer_value(one) == id)
			return true;
	return false;
}

int meta_replicas_missed(struct meta *m, int64_t table, json_t *rowsets, json_t *missed,
                         struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table_by_id(m, table);
	if (!t || !t->n_tablets)
		return 0;
	DATA_EACH(rowset, rowsets) {
		const json_t *stored = json_object_get(rowset, "stored_on");
		uint64_t at =
			(uint64_t)data_get_int(rowset, "tablet", 0) - (uint64_t)t->tablets[0].id;
		if (!stored || at >= t->n_tablets)
			continue;
		const struct meta_tablet *tablet = &t->tablets[at];
		size_t before = json_array_size(missed);
		for (size_t r = 0; r < tablet->n_replicas; r++)
			if (!has_id(stored, tablet->replicas[r]))
				json_array_append_new(
					missed, replica_json(tablet->replicas[r], tablet->id));
		if (json_array_size(missed) - before == tablet->n_replicas)
			return err_set(err, SQL_ERR(1213),
			               "Tablet %lld of %s.%s left the backends that stored this "
			               "write; try again",
			               (long long)tablet->id, t->db, t->name);
		json_object_del(rowset, "stored_on");
	}
	return 0;
}

json_t *meta_invisible_files(struct meta *m, int64_t table, const char *kind)
{
	json_t *list = json_array();
	META_EACH_TXN(t, &m->state)
	{
		if (table && data_get_int(t, "table", 0) != table)
			continue;
		DATA_EACH(piece, json_object_get(json_object_get(t, "prepared"), kind))
			json_array_append_new(list, json_deep_copy(piece));
	}
	void *at = NULL;
	for (const json_t *p; (p = meta_next_dropped(m, &at));)
		if (!table || data_get_int(p, "table", 0) == table)
			DATA_EACH(file, json_object_get(p, kind))
				json_array_append_new(list, json_deep_copy(file));
	return list;
}

int64_t meta_barrier(struct meta *m)
{
	meta_rdlock(m);
	int64_t next = m->state.next_txn;
	meta_rdunlock(m);
	return next;
}

int64_t meta_barrier_blocker(struct meta *m, int64_t barrier, int64_t table)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	META_EACH_TXN(t, &m->state)
	{
		if (data_get_int(t, "txn", 0) < barrier && !json_object_get(t, "prepared") &&
		    (!table || data_get_int(t, "table", 0) == table))
			return data_get_int(t, "txn", 0);
	}
	return 0;
}

bool meta_coordinates(struct meta *m, int64_t worker)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	META_EACH_TXN(t, &m->state)
	{
		if (data_get_int(t, "worker", 0) == worker && !json_object_get(t, "prepared"))
			return true;
	}
	return false;
}

static int change(struct meta *m, uint64_t term, int64_t tablet, int64_t node, bool add,
                  struct err *err)
{
	const struct meta_table *table = NULL;
	json_t *nodes = json_array();
	meta_rdlock(m);
	const struct meta_tablet *t = meta_tablet_by_id(m, tablet, &table);
	for (size_t r = 0; t && r < t->n_replicas; r++)
		if (t->replicas[r] != node)
			json_array_append_new(nodes, json_integer(t->replicas[r]));
	meta_rdunlock(m);
	if (add)
		json_array_append_new(nodes, json_integer(node));
	return meta_submit_in(
		m, term, META_SET_REPLICAS,
		json_pack("{s:I, s:o}", "tablet", (json_int_t)tablet, "replicas", nodes), NULL,
		err);
}

int meta_replica_add(struct meta *m, uint64_t term, int64_t tablet, int64_t node, struct err *err)
{
	pthread_mutex_lock(&m->txns.lock);
	int rc = change(m, term, tablet, node, true, err);
	meta_lag_set(m, node, tablet);
	pthread_mutex_unlock(&m->txns.lock);
	return rc;
}

int meta_replica_remove(struct meta *m, uint64_t term, int64_t tablet, int64_t node,
                        const int64_t *complete, size_t n, struct err *err)
{
	const struct meta_table *table = NULL;
	INVARIANT(n > 0, err);
	for (size_t i = 0; i < n; i++)
		INVARIANT(complete[i] != node, err);
	pthread_mutex_lock(&m->txns.lock);
	meta_rdlock(m);
	const struct meta_tablet *t = meta_tablet_by_id(m, tablet, &table);
	bool lags = false;
	for (size_t i = 0; t && i < n; i++)
		lags |= !meta_is_replica(t, complete[i]) || meta_lag_mark(m, complete[i], tablet);
	meta_rdunlock(m);
	int rc = lags ? META_REPLICA_LAGS : change(m, term, tablet, node, false, err);
	pthread_mutex_unlock(&m->txns.lock);
	return rc;
}
