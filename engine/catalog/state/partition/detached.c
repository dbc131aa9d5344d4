/* recover_partition {db, name, partition}: the last one of that name returns from the recycle bin.
 * replace_partitions {db, name, txn, version, replace:[name…], with:[name…], rename:bool, links:{rowset id: new id}}: temporary
 * partitions take the place of formal ones. version: of the temporary partitions. links: their rowsets in the table's own tablets,
 * which the open transaction txn has protected from garbage collection. */
#include "engine/catalog/state/partition/detached.h"

#include "engine/catalog/state/external.h"
#include "engine/catalog/state/hidden.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/open_txn.h"
#include "engine/catalog/state/partition/partition_index.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/catalog/state/level.h"
#include "lib/data/json.h"

enum { KEY_MAX = 24 };

static const char *key_of(int64_t id, char out[KEY_MAX])
{
	(void)snprintf(out, KEY_MAX, "%lld", (long long)id);
	return out;
}

static void add_files(const struct meta_table *t, json_t *partitions)
{
	char key[KEY_MAX];
	for (size_t i = 0; i < t->n_tablets; i++) {
		for (size_t k = 0; k < t->tablets[i].n_rowsets; k++) {
			const struct meta_rowset *r = &t->tablets[i].rowsets[k];
			json_t *p = json_object_get(partitions, key_of(r->partition, key));
			if (!p)
				continue;
			json_t *file = meta_rowset_encode(r);
			json_object_set_new(file, "tablet", json_integer(t->tablets[i].id));
			json_array_append_new(json_object_get(p, "rowsets"), file);
		}
	}
	for (size_t i = 0; i < t->n_objects; i++) {
		json_t *p = json_object_get(partitions, key_of(t->objects[i].partition, key));
		if (p)
			json_array_append_new(json_object_get(p, "objects"),
			                      meta_object_encode(&t->objects[i]));
	}
}

json_t *meta_partitions_detached(const struct meta_table *t, const json_t *names)
{
	const struct meta_partitions *all = t->partitions;
	json_t *chosen = json_object();
	char key[KEY_MAX];
	DATA_EACH(name, all ? names : NULL) {
		size_t at = meta_partition_called(all, data_str(name));
		if (at == all->n)
			continue;
		json_t *p = meta_partition_encode(&all->v[at]);
		json_object_set_new(chosen, key_of(all->v[at].id, key), p);
		json_object_update_new(
			p, json_pack("{s:I, s:I, s:o*, s:[], s:[]}", "table", (json_int_t)t->id,
		                     "schema", (json_int_t)t->schema, "bounds",
		                     json_deep_copy(json_object_get(
					     json_object_get(all->by, "bounds"), key)),
		                     "rowsets", "objects"));
	}
	add_files(t, chosen);
	return chosen;
}

/* == attaching =============================================================================================== */
static struct meta_tablet *tablet_of(const struct meta_table *t, const json_t *rowset)
{
	uint64_t at = t->n_tablets ? (uint64_t)data_get_int(rowset, "tablet", 0) -
	                                     (uint64_t)t->tablets->id
	                           : 0;
	return at < t->n_tablets ? &t->tablets[at] : NULL;
}

static void attach_file(struct meta_table *t, const json_t *file, int64_t partition)
{
	struct meta_tablet *tablet = tablet_of(t, file);
	struct err err = ERR_INIT;
	struct meta_rowset r;
	struct meta_object o;
	if (tablet && meta_rowset_decode(file, &r, &err) == 0) {
		r.version = t->version;
		r.schema = data_get_int(file, "schema", 0);
		r.partition = partition;
		tablet->rowsets = xreallocarray(tablet->rowsets, tablet->n_rowsets + 1, sizeof(r));
		tablet->rowsets[tablet->n_rowsets++] = r;
	} else if (t->storage == META_BUCKET && meta_object_decode(file, &o, &err) == 0) {
		o.version = t->version;
		o.schema = data_get_int(file, "schema", 0);
		o.partition = partition;
		t->objects = xreallocarray(t->objects, t->n_objects + 1, sizeof(o));
		t->objects[t->n_objects++] = o;
	}
	t->rows += (uint64_t)data_get_int(file, "rows", 0);
	t->bytes += (uint64_t)data_get_int(file, "bytes", 0);
}

struct rank {
	int64_t version;
	size_t at;
};

static int by_version(const void *left, const void *right)
{
	const struct rank *a = left, *b = right;
	if (a->version != b->version)
		return a->version < b->version ? -1 : 1;
	return (a->at > b->at) - (a->at < b->at);
}

static json_t *files_of(const struct meta_table *t, const json_t *partition)
{
	return json_object_get(partition, t->storage == META_LOCAL ? "rowsets" : "objects");
}

/* The files get new versions in their old order, which decides the newest row of a key. */
static void attach(struct meta_table *t, const json_t *partition, int64_t id)
{
	const json_t *files = files_of(t, partition);
	size_t n = json_array_size(files);
	autofree struct rank *ranks = xcalloc(n + 1, sizeof(*ranks));
	DATA_EACH(file, files)
		ranks[file_at] = (struct rank){ data_get_int(file, "version", 0), file_at };
	qsort(ranks, n, sizeof(*ranks), by_version);
	t->version++;
	for (size_t i = 0; i < n; i++) {
		t->version += i && ranks[i].version != ranks[i - 1].version;
		attach_file(t, json_array_get(files, ranks[i].at), id);
	}
	if (n)
		meta_partition_widen(t, id, json_object_get(partition, "bounds"));
	t->changed = t->version; /* a change that read the table earlier runs again */
}

/* == the recycle bin ========================================================================================= */
static json_t *bin_of(const struct meta_state *s)
{
	return json_object_get(s->definitions, META_DROPPED_PARTITION);
}

static const json_t *next_dropped(const struct meta_state *s, void **at)
{
	*at = *at ? json_object_iter_next(bin_of(s), *at) : json_object_iter(bin_of(s));
	return json_object_get(json_object_iter_value(*at), "is");
}

const json_t *meta_next_dropped(struct meta *m, void **at)
{
	return next_dropped(&m->state, at);
}

bool meta_dropped_add(struct meta_state *s, json_t *partitions, int64_t ts)
{
	const char *id;
	char key[KEY_MAX];
	json_t *p;
	if (json_object_size(bin_of(s)) + json_object_size(partitions) > META_DEFINITIONS_MAX)
		return false;
	json_object_foreach(partitions, id, p)
	{
		json_object_set_new(p, "ts", json_integer(ts));
		_cleanup_json_ json_t *entry =
			json_pack("{s:s, s:s, s:O}", "kind", META_DROPPED_PARTITION, "name",
		                  key_of(s->next_id, key), "is", p);
		(void)meta_apply_define(s, entry, NULL, &(struct err)ERR_INIT);
	}
	return true;
}

static void remove_entry(struct meta_state *s, const char *key)
{
	(void)json_object_del(bin_of(s), key);
	if (!json_object_size(bin_of(s)))
		(void)json_object_del(s->definitions, META_DROPPED_PARTITION);
}

bool meta_dropped_selected(const json_t *only, int64_t id)
{
	char key[KEY_MAX];
	return !only || json_object_get(only, key_of(id, key));
}

void meta_dropped_forget(struct meta_state *s, int64_t table, int64_t until, const json_t *only)
{
	_cleanup_json_ json_t *keys = json_array();
	void *at = NULL;
	for (const json_t *p; (p = next_dropped(s, &at));) {
		int64_t owner = data_get_int(p, "table", 0);
		if ((table && owner != table) || data_get_int(p, "ts", 0) > until ||
		    !meta_dropped_selected(only, data_get_int(p, "id", 0)))
			continue;
		const struct meta_table *t = meta_state_table_by_id(s, owner);
		DATA_EACH(file, t ? files_of(t, p) : NULL)
			meta_retire(s, t, tablet_of(t, file),
			            data_text(file, t->storage == META_LOCAL ? "id" : "key"));
		json_array_append_new(keys, json_string(json_object_iter_key(at)));
	}
	DATA_EACH(key, keys)
		remove_entry(s, json_string_value(key));
}

int meta_apply_recover_partition(struct meta_state *s, const json_t *p, json_t **ret_result,
                                 struct err *err)
{
	struct meta_table *t = NULL;
	const char *name = data_text(p, "partition"), *key = NULL;
	const json_t *last = NULL;
	void *at = NULL;
	(void)ret_result;
	if (meta_find_table(s, p, &t, err) < 0)
		return err->code;
	for (const json_t *one; t->partitions && (one = next_dropped(s, &at));) {
		if (data_get_int(one, "table", 0) != t->id ||
		    !str_caseeqs(str_of(name), data_text(one, "name")))
			continue;
		last = one;
		key = json_object_iter_key(at);
	}
	if (!last)
		return err_set(
			err, SQL_ERR(1735),
			"Unknown partition '%.200s' in table '%s': it is not in the recycle bin",
			name, t->name);
	if (data_get_int(last, "schema", 0) < t->schema_least)
		return err_set(err, SQL_ERR(1064),
		               "Cannot recover partition '%.200s': a column of table '%s' has "
		               "changed to a type that its rows may not fit",
		               name, t->name);
	if (meta_partitions_fit(s, t, t->partitions->n + 1, err) < 0 ||
	    meta_partition_add(t, meta_partitions_own(&t->partitions), last, s->next_id, err) < 0)
		return err->code;
	meta_txns_move_partition(s, data_get_int(last, "id", 0), s->next_id);
	attach(t, last, s->next_id++);
	remove_entry(s, key);
	return 0;
}

/* == REPLACE PARTITION ======================================================================================= */
/* Makes the files of a temporary partition those of t; false: a rowset has no link. */
static bool adopt(const struct meta_table *t, const struct meta_table *staging, json_t *partition,
                  const json_t *links)
{
	DATA_EACH(file, files_of(t, partition)) {
		const struct meta_tablet *from = tablet_of(staging, file);
		json_object_set_new(file, "schema", json_integer(t->schema));
		if (!from)
			continue;
		json_object_set_new(file, "tablet", json_integer(t->tablets[from->bucket].id));
		if (json_object_set(file, "id", json_object_get(links, data_text(file, "id"))) < 0)
			return false;
	}
	return true;
}

static int changed(const struct meta_table *t, struct err *err)
{
	return err_set(err, SQL_ERR(1213),
	               "The partitions of table %s.%s changed during REPLACE PARTITION; try again",
	               t->db, t->name);
}

/* The position among `partitions` of the one with the same values; their number if there is none. */
static size_t successor_of(const json_t *old, json_t *partitions)
{
	size_t at = 0;
	const char *id;
	json_t *one;
	json_object_foreach(partitions, id, one)
	{
		if (json_equal(json_object_get(one, "values"), json_object_get(old, "values")))
			break;
		at++;
	}
	return at;
}

/* The rows of prepared loads follow their partition to its successor, which must exist. */
static int carry_loads(struct meta_state *s, json_t *old, json_t *new, bool move, struct err *err)
{
	const char *id;
	json_t *one;
	json_object_foreach(s->level >= META_LEVEL_15 ? old : NULL, id, one)
	{
		const char *label = meta_txns_writing_partition(s, data_get_int(one, "id", 0));
		size_t at = label ? successor_of(one, new) : 0;
		if (label && at == json_object_size(new))
			return err_set(
				err, SQL_ERR(1213),
				"Could not replace partition '%s': the prepared load '%s' has "
				"rows for it; retry after that load has ended",
				data_text(one, "name"), label);
		if (label && move)
			meta_txns_move_partition(s, data_get_int(one, "id", 0),
			                         s->next_id + (int64_t)at);
	}
	return 0;
}

int meta_apply_replace_partitions(struct meta_state *s, const json_t *p, json_t **ret_result,
                                  struct err *err)
{
	struct meta_table *t = NULL;
	const json_t *names = json_object_get(p, "replace"), *with = json_object_get(p, "with");
	(void)ret_result;
	if (meta_find_table(s, p, &t, err) < 0)
		return err->code;
	autofree char *hidden = meta_staging_name(t->id);
	struct meta_table *staging = meta_state_table(s, t->db, hidden);
	if (!meta_staging_fits(t, staging) || staging->version != data_get_int(p, "version", 0) ||
	    !meta_state_txn(s, data_get_int(p, "txn", 0)))
		return changed(t, err);
	_cleanup_json_ json_t *old = meta_partitions_detached(t, names),
			      *new = meta_partitions_detached(staging, with);
	if (json_object_size(old) != json_array_size(names) ||
	    json_object_size(new) != json_array_size(with))
		return changed(t, err);
	if (carry_loads(s, old, new, false, err) < 0)
		return err->code;
	struct meta_partitions *next = meta_partitions_share(t->partitions);
	meta_partitions_remove(meta_partitions_own(&next), old);
	int rc = meta_partitions_fit(s, t, next->n + json_object_size(new), err);
	size_t n = 0;
	const char *id;
	json_t *one;
	json_object_foreach(new, id, one)
	{
		if (!data_get_bool(p, "rename", false))
			json_object_set(one, "name", json_array_get(names, n));
		if (rc == 0 && !adopt(t, staging, one, json_object_get(p, "links")))
			rc = changed(t, err);
		if (rc == 0)
			rc = meta_partition_add(t, next, one, s->next_id + (int64_t)n++, err);
	}
	meta_partitions_free(rc < 0 ? next : t->partitions);
	if (rc < 0)
		return rc;
	t->partitions = next;
	(void)carry_loads(s, old, new, true, err);
	meta_partitions_drop_rows(s, t, old, true);
	json_object_foreach(new, id, one) attach(t, one, s->next_id++);
	meta_partitions_drop_rows(s, staging, new, t->storage == META_LOCAL);
	meta_partitions_remove(meta_partitions_own(&staging->partitions), new);
	(void)meta_state_close_txn(s, data_get_int(p, "txn", 0));
	return 0;
}
