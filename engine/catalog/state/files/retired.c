#include "engine/catalog/state/files/retired.h"

#include "engine/catalog/state/meta_priv.h"

void meta_retired_clear(meta_retired_list *list)
{
	for (size_t i = 0; i < list->n; i++)
		free(list->v[i].name);
	vec_free(list);
}

void meta_retire(struct meta_state *s, const struct meta_table *t, const struct meta_tablet *tablet,
                 const char *name)
{
	meta_retired_list *list = &s->retired[t->storage];
	if (list->n >= META_RETIRED_MAX)
		return;
	struct meta_retired r = { xstrdup(name), t->id, .tablet = tablet ? tablet->id : 0 };
	for (size_t i = 0; tablet && i < tablet->n_replicas; i++)
		r.replicas[i] = tablet->replicas[i];
	vec_push(list, r);
}

void meta_retire_all(struct meta_state *s, const struct meta_table *t)
{
	for (size_t i = 0; i < t->n_tablets; i++)
		for (size_t k = 0; k < t->tablets[i].n_rowsets; k++)
			meta_retire(s, t, &t->tablets[i], t->tablets[i].rowsets[k].id);
	for (size_t i = 0; i < t->n_objects; i++)
		meta_retire(s, t, NULL, t->objects[i].key);
}

void meta_retired_take(struct meta *m, enum meta_storage storage, meta_retired_list *to)
{
	meta_rdlock(m);
	bool any = m->state.retired[storage].n;
	meta_rdunlock(m);
	if (!any)
		return;
	pthread_rwlock_wrlock(&m->lock);
	meta_retired_list taken = m->state.retired[storage];
	int64_t index = m->state.applied;
	m->state.retired[storage] = (meta_retired_list){ 0 };
	pthread_rwlock_unlock(&m->lock);
	for (size_t i = 0; i < taken.n && to->n < META_RETIRED_MAX; i++) {
		taken.v[i].index = index;
		vec_push(to, taken.v[i]);
		taken.v[i].name = NULL;
	}
	meta_retired_clear(&taken);
}
