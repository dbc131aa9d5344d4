#include "engine/catalog/state/state.h"
#include "engine/catalog/state/partition/partition_index.h"
#include "engine/catalog/state/partition/detached.h"
#include "engine/catalog/state/level.h"
#include "lib/data/json.h"

static int find_partitioned(struct meta_state *s, const json_t *p, struct meta_table **ret,
                            struct err *err)
{
	int rc = meta_find_table(s, p, ret, err);
	if (rc == 0 && !(*ret)->partitions)
		rc = err_set(err, SQL_ERR(1064), "Table %s.%s is not partitioned", (*ret)->db,
		             (*ret)->name);
	return rc;
}

int meta_apply_add_partitions(struct meta_state *s, const json_t *p, json_t **ret_result,
                              struct err *err)
{
	struct meta_table *t = NULL;
	const json_t *list = json_object_get(p, "partitions");
	bool optional = data_get_bool(p, "if_not_exists", false);
	size_t i;
	json_t *one;
	int rc = find_partitioned(s, p, &t, err);
	if (rc < 0)
		return rc;
	struct meta_partitions *next = meta_partitions_share(t->partitions);
	int64_t id = s->next_id;
	json_array_foreach((json_t *)(uintptr_t)list, i, one)
	{
		const char *name = data_get_str(one, "name");
		bool there = name &&
		             meta_partition_called(t->partitions, str_of(name)) < t->partitions->n;
		if (rc == 0 && !(there && optional))
			rc = meta_partition_add(t, meta_partitions_own(&next), one, id++, err);
	}
	if (rc == 0 && next != t->partitions)
		rc = meta_partitions_fit(s, t, next->n, err);
	if (rc == 0) {
		s->next_id = id;
		struct meta_partitions *old = t->partitions;
		t->partitions = next;
		next = old;
		*ret_result = json_object();
	}
	meta_partitions_free(next);
	return rc;
}

static bool goes(const json_t *ids, int64_t id)
{
	char key[24];
	(void)snprintf(key, sizeof(key), "%lld", (long long)id);
	return json_object_get(ids, key) != NULL;
}

void meta_partitions_drop_rows(struct meta_state *s, struct meta_table *t, const json_t *ids,
                               bool retire)
{
	size_t kept = 0;
	t->rows = t->bytes = 0;
	for (size_t i = 0; i < t->n_tablets; i++) {
		struct meta_tablet *tablet = &t->tablets[i];
		kept = 0;
		for (size_t k = 0; k < tablet->n_rowsets; k++) {
			if (goes(ids, tablet->rowsets[k].partition)) {
				if (retire)
					meta_retire(s, t, tablet, tablet->rowsets[k].id);
				continue;
			}
			t->rows += tablet->rowsets[k].rows;
			t->bytes += tablet->rowsets[k].bytes;
			tablet->rowsets[kept++] = tablet->rowsets[k];
		}
		tablet->n_rowsets = kept;
	}
	kept = 0;
	for (size_t i = 0; i < t->n_objects; i++) {
		if (goes(ids, t->objects[i].partition)) {
			if (retire)
				meta_retire(s, t, NULL, t->objects[i].key);
			free(t->objects[i].key);
			free(t->objects[i].etag);
			continue;
		}
		t->rows += t->objects[i].rows;
		t->bytes += t->objects[i].bytes;
		t->objects[kept++] = t->objects[i];
	}
	t->n_objects = kept;
	t->version++;
	if (s->level >= META_LEVEL_13)
		t->changed = t->version; /* a running UPDATE must not bring rows back */
}

void meta_partitions_remove(struct meta_partitions *all, const json_t *ids)
{
	size_t kept = 0;
	for (size_t i = 0; i < all->n; i++) {
		if (!goes(ids, all->v[i].id)) {
			all->v[kept++] = all->v[i];
			continue;
		}
		meta_partition_emptied(all, all->v[i].id);
		free(all->v[i].name);
	}
	all->n = kept;
	meta_partitions_reindex(all);
}

int meta_apply_drop_partitions(struct meta_state *s, const json_t *p, json_t **ret_result,
                               struct err *err)
{
	struct meta_table *t = NULL;
	const json_t *names = json_object_get(p, "names");
	int rc = find_partitioned(s, p, &t, err);
	if (rc < 0)
		return rc;
	struct meta_partitions *all = meta_partitions_own(&t->partitions);
	DATA_EACH(name, data_get_bool(p, "if_exists", false) ? NULL : names)
		if (meta_partition_called(all, data_str(name)) == all->n)
			return err_set(err, SQL_ERR(1507), "Error in list of partitions: %.200s",
			               data_str(name).p);
	_cleanup_json_ json_t *dropped = meta_partitions_detached(t, names);
	int64_t ts = data_get_int(p, "ts", 0);
	bool recoverable = ts > 0 && meta_dropped_add(s, dropped, ts);
	meta_partitions_drop_rows(s, t, dropped, !recoverable);
	if (data_get_bool(p, "only_rows", false)) {
		for (size_t i = 0; i < all->n; i++)
			if (goes(dropped, all->v[i].id))
				meta_partition_emptied(all, all->v[i].id);
	} else {
		meta_partitions_remove(all, dropped);
	}
	*ret_result = json_object();
	return 0;
}
