#include "engine/catalog/meta/load_outcome.h"

#include "engine/catalog/meta/quorum.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/open_txn.h"
#include "lib/data/json.h"

void meta_watch_loads(struct meta *m, void (*fn)(void *arg, const json_t *txn), void *arg)
{
	pthread_rwlock_wrlock(&m->lock);
	m->load_watcher = fn;
	m->load_watcher_arg = arg;
	pthread_rwlock_unlock(&m->lock);
}

static void add_load(json_t *all, json_t *txn)
{
	if (json_object_get(txn, "client"))
		json_array_append_new(all, json_deep_copy(txn));
}

json_t *meta_loads_ending(struct meta *m, const json_t *command)
{
	const json_t *p = json_object_get(command, "p"), *opened = json_object_get(p, "open");
	if (!m->load_watcher)
		return NULL;
	json_t *all = json_array();
	add_load(all, meta_state_txn(&m->state, data_get_int(p, "txn", 0)));
	DATA_EACH(load, json_object_get(p, "loads"))
		add_load(all, meta_state_txn(&m->state, data_get_int(load, "txn", 0)));
	if (opened) /* it may take over a label */
		add_load(all, meta_state_txn_by_label(&m->state, data_text(opened, "db"),
		                                      data_text(opened, "label")));
	return all;
}

/* A new leader applies its predecessor's last commands before it takes office. */
static bool is_elected(struct meta *m)
{
	struct meta_quorum *q = atomic_load(&m->quorum);
	struct meta_quorum_view v = { 0 };
	if (q)
		meta_quorum_look(q, &v);
	return !v.leader || v.leader == v.id; /* without a leader, a duplicate beats a gap */
}

void meta_loads_report(struct meta *m, json_t *ending)
{
	if (!json_array_size(ending) || !is_elected(m))
		return;
	meta_rdlock(m);
	DATA_EACH(txn, ending) {
		const int64_t id = data_get_int(txn, "txn", 0);
		if (!m->load_watcher || meta_state_txn(&m->state, id))
			continue;
		const struct meta_load *l = meta_state_load_by_txn(&m->state, id);
		if (l && strcmp(l->state, "FINISHED") == 0)
			json_object_set_new(txn, "rows", json_integer((json_int_t)l->rows));
		m->load_watcher(m->load_watcher_arg, txn);
	}
	meta_rdunlock(m);
}
