#include "engine/catalog/lake/iceberg_live.h"

#include <sys/param.h>

#include "engine/catalog/lake/iceberg_deletes.h"
#include "lib/base/map.h"

/* This limit keeps sums of row counts from overflowing. */
#define ROWS_MAX ((int64_t)1 << 36)

bool lake_live_is_in(const json_t *paths, const struct lake_live_file *file)
{
	return json_object_getn(paths, file->entry->path.p, file->entry->path.len) != NULL;
}

void lake_live_add_to(json_t *paths, const struct lake_live_file *file)
{
	json_object_setn_new_nocheck(paths, file->entry->path.p, file->entry->path.len,
	                             json_true());
}

static bool names_one_file(const struct lake_live_file *deletes)
{
	return deletes->entry->content == LAKE_POSITIONS && deletes->entry->referenced.len;
}

/* Returns the highest sequence number of a data file to which the deletes apply. */
static int64_t reach_of(const struct lake_live_file *deletes)
{
	return deletes->sequence - (deletes->entry->content != LAKE_POSITIONS);
}

static int add_manifest(struct lake_live *live, const struct lake_table *t, const json_t *listed,
                        const struct lake_item *manifest)
{
	for (size_t i = 0; i < manifest->entries.n; i++) {
		const struct lake_entry *e = &manifest->entries.v[i];
		if (e->rows < 0 || e->rows > ROWS_MAX || e->bytes < 0 || e->bytes > S3_OBJECT_MAX)
			return err_set(t->m->err, -EBADMSG, "%.*s has an impossible size",
			               STR_ARG(e->path));
		if (lake_sequence(listed, e) > data_get_int(t->snapshot, "sequence-number", 0))
			return err_set(t->m->err, -EBADMSG,
			               "%.*s has a higher sequence number than its snapshot",
			               STR_ARG(e->path));
		autofree char *scope = lake_scope(t, listed, e);
		if (!json_object_get(live->scopes, scope))
			json_object_set_new_nocheck(live->scopes, scope,
			                            json_string_nocheck(scope));
		const struct lake_live_file file = { .entry = e,
			                             .spec = data_get_int(listed, LIST_SPEC, 0),
			                             .sequence = lake_sequence(listed, e),
			                             .scope = json_string_value(json_object_get(
							     live->scopes, scope)) };
		if (e->content == LAKE_DATA)
			vec_push(&live->data, file);
		else
			vec_push(&live->deletes, file);
	}
	return 0;
}

struct tally {
	int64_t files, rows, reach;
};

static void add_deletes(struct map *tallies, const char *key, const struct lake_live_file *deletes)
{
	struct tally *sum = map_get(tallies, key);
	if (!sum) {
		sum = xcalloc(1, sizeof(*sum));
		map_put(tallies, key, sum);
	}
	*sum = (struct tally){ sum->files + 1, sum->rows + deletes->entry->rows,
		               MAX(sum->reach, reach_of(deletes)) };
}

static void apply(const struct tally *sum, struct lake_live_file *data)
{
	if (!sum || sum->reach < data->sequence)
		return;
	data->deletes += sum->files;
	data->deleted_rows += sum->rows;
}

static void count_deletes(struct lake_live *live)
{
	struct map *by_path = map_new(free), *by_scope = map_new(free);
	for (size_t i = 0; i < live->deletes.n; i++) {
		const struct lake_live_file *deletes = &live->deletes.v[i];
		autofree char *path =
			names_one_file(deletes) ? str_dup(deletes->entry->referenced) : NULL;
		add_deletes(path ? by_path : by_scope, path ? path : deletes->scope, deletes);
	}
	for (size_t i = 0; live->deletes.n && i < live->data.n; i++) {
		struct lake_live_file *data = &live->data.v[i];
		autofree char *path = str_dup(data->entry->path);
		apply(map_get(by_path, path), data);
		apply(map_get(by_scope, ""), data);
		apply(*data->scope ? map_get(by_scope, data->scope) : NULL, data);
	}
	map_free(by_path);
	map_free(by_scope);
}

static int by_scope_and_rows(const void *left, const void *right)
{
	const struct lake_live_file *a = left, *b = right;
	const int order = strcmp(a->scope, b->scope);
	return order ? order
	             : (a->entry->rows > b->entry->rows) - (a->entry->rows < b->entry->rows);
}

int lake_live_read(struct lake_live *live, const struct lake_table *t)
{
	_cleanup_json_ json_t *list = NULL;
	live->scopes = json_object();
	int rc = lake_manifest_list(t, t->snapshot, &list);
	if (rc == 0)
		rc = lake_manifests(t, list, &live->manifests);
	for (size_t i = 0; rc == 0 && i < live->manifests.n; i++)
		rc = add_manifest(live, t, json_array_get(list, i), live->manifests.v[i]);
	if (rc < 0 || !live->data.n)
		return rc;
	qsort(live->data.v, live->data.n, sizeof(*live->data.v), by_scope_and_rows);
	count_deletes(live);
	return 0;
}

void lake_live_release(struct lake_live *live)
{
	vec_free(&live->data);
	vec_free(&live->deletes);
	lake_items_clear(&live->manifests);
	json_decref(live->scopes);
}

static void keep_lowest(json_t *lowest, const char *key, int64_t sequence)
{
	const json_t *known = json_object_get(lowest, key);
	if (!known || sequence < json_integer_value(known))
		json_object_set_new_nocheck(lowest, key, json_integer(sequence));
}

json_t *lake_live_dangling(const struct lake_live *live, const json_t *removed)
{
	_cleanup_json_ json_t *remaining = json_object(), *oldest = json_object();
	json_t *dangling = json_object();
	for (size_t i = 0; i < live->data.n; i++) {
		const struct lake_live_file *data = &live->data.v[i];
		if (lake_live_is_in(removed, data))
			continue;
		lake_live_add_to(remaining, data);
		keep_lowest(oldest, data->scope, data->sequence);
		keep_lowest(oldest, "", data->sequence);
	}
	for (size_t i = 0; i < live->deletes.n; i++)
		lake_live_add_to(dangling, &live->deletes.v[i]);
	/* A path may be listed twice, and stays if either entry applies. */
	for (size_t i = 0; i < live->deletes.n; i++) {
		const struct lake_live_file *deletes = &live->deletes.v[i];
		const struct lake_entry *e = deletes->entry;
		const json_t *first = json_object_get(oldest, deletes->scope);
		if (names_one_file(deletes)
		            ? json_object_getn(remaining, e->referenced.p, e->referenced.len) !=
		                      NULL
		            : first && json_integer_value(first) <= reach_of(deletes))
			(void)json_object_deln(dangling, e->path.p, e->path.len);
	}
	return dangling;
}
