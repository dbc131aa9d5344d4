#include "engine/catalog/state/files/vectors.h"

#include <inttypes.h>

#include "engine/catalog/state/files/origin.h"
#include "engine/catalog/state/state.h"
#include "lib/data/json.h"

enum { KEY_MAX = 24 };

int meta_marks_decode(const json_t *file, struct meta_marks *ret, struct err *err)
{
	const json_t *j = json_object_get(file, "marks");
	int64_t id = 0, deleted = 0, resolved = 0;
	bool vector = meta_is_vector(file);
	if (j && (meta_int(j, "deleted", vector, UINT32_MAX, &deleted, err) < 0 ||
	          meta_int(j, "id", deleted > 0, INT64_MAX, &id, err) < 0 ||
	          (json_object_get(j, "resolved") &&
	           meta_int(j, "resolved", 1, INT64_MAX, &resolved, err) < 0)))
		return SQL_ERR(1064);
	*ret = (struct meta_marks){ .id = (uint64_t)id,
		                    .deleted = (uint64_t)deleted,
		                    .resolved = (uint64_t)resolved,
		                    .vector = vector };
	return 0;
}

void meta_marks_encode(const struct meta_marks *m, json_t *file)
{
	if (m->id || m->resolved)
		json_object_set_new(
			file, "marks",
			json_pack("{s:I, s:I, s:o*, s:o*}", "id", (json_int_t)m->id, "deleted",
		                  (json_int_t)m->deleted, "resolved",
		                  m->resolved ? json_integer((json_int_t)m->resolved) : NULL,
		                  "vector", m->vector ? json_true() : NULL));
}

bool meta_is_vector(const json_t *file)
{
	return json_is_true(json_object_get(json_object_get(file, "marks"), "vector"));
}

static struct meta_file_ref rowset_ref(int64_t tablet, struct meta_rowset *r)
{
	return (struct meta_file_ref){ r->id,    tablet,     r->partition, r->version,
		                       &r->rows, &r->origin, &r->marks };
}

static struct meta_file_ref object_ref(struct meta_object *o)
{
	return (struct meta_file_ref){ o->key,   0,          o->partition, o->version,
		                       &o->rows, &o->origin, &o->marks };
}

struct meta_file_ref meta_file_at(const struct meta_table *t, struct meta_file_place at)
{
	return t->n_tablets ? rowset_ref(t->tablets[at.list].id,
	                                 &t->tablets[at.list].rowsets[at.position])
	                    : object_ref(&t->objects[at.position]);
}

meta_file_places meta_files_listed(const struct meta_table *t, const json_t *names, bool *ret_all)
{
	_cleanup_json_ json_t *set = json_object();
	DATA_EACH(name, names)
		json_object_set_new(set, data_str(name).p, json_true());
	meta_file_places places = meta_files_named(t, set);
	if (ret_all)
		*ret_all = places.n >= json_object_size(set);
	return places;
}

static const char *key_of(uint64_t id, char out[KEY_MAX])
{
	(void)snprintf(out, KEY_MAX, "%" PRIx64, id);
	return out;
}

/* Vectors are newer than their data files, so the search ends early. */
static void name_vectors(const struct meta_table *t, uint32_t list, const json_t *ids,
                         uint64_t deleted, json_t *names)
{
	char key[KEY_MAX];
	size_t at = t->n_tablets ? t->tablets[list].n_rowsets : t->n_objects;
	for (uint64_t found = 0; found < deleted && at-- > 0;) {
		const struct meta_file_ref f =
			meta_file_at(t, (struct meta_file_place){ list, (uint32_t)at, 0 });
		if (!f.marks->vector || !json_object_get(ids, key_of(f.marks->id, key)))
			continue;
		json_object_set_new(names, f.name, json_true());
		found += f.marks->deleted;
	}
}

meta_file_places meta_files_with_vectors(const struct meta_table *t, const json_t *names,
                                         size_t *ret_named)
{
	meta_file_places data = meta_files_named(t, names);
	_cleanup_json_ json_t *all = json_object(), *ids = json_object();
	char key[KEY_MAX];
	uint64_t deleted = 0;
	*ret_named = data.n;
	for (size_t i = 0; i < data.n; i++) {
		const struct meta_marks *m = meta_file_at(t, data.v[i]).marks;
		if (m->deleted)
			json_object_set_new(ids, key_of(m->id, key), json_true());
		deleted += m->deleted;
		if (i + 1 < data.n && data.v[i + 1].list == data.v[i].list)
			continue;
		name_vectors(t, data.v[i].list, ids, deleted, all);
		deleted = 0;
	}
	if (!json_object_size(all))
		return data;
	vec_free(&data);
	json_object_update(all, (json_t *)(uintptr_t)names);
	return meta_files_named(t, all);
}

/* == commits ================================================================================================= */
static void add_to(json_t *sums, uint64_t id, int64_t rows)
{
	char key[KEY_MAX];
	if (rows)
		json_object_set_new(sums, key_of(id, key),
		                    json_integer(rows + json_integer_value(json_object_get(
								sums, key_of(id, key)))));
}

/* Vectors add their rows, and data files subtract theirs. False: a file is missing. */
static bool add_files(const struct meta_table *t, const json_t *names, json_t *sums)
{
	bool all = false;
	meta_file_places places = meta_files_listed(t, names, &all);
	for (size_t i = 0; i < places.n; i++) {
		const struct meta_marks *m = meta_file_at(t, places.v[i]).marks;
		add_to(sums, m->id, m->vector ? (int64_t)m->deleted : -(int64_t)m->deleted);
	}
	vec_free(&places);
	return all;
}

/* {name of a data file: [its vectors among the pieces…]}; only: those with this field in their marks. */
static json_t *by_data_file(const json_t *data_files, const char *only)
{
	json_t *all = json_object();
	DATA_EACH(data_file, data_files) {
		const json_t *marks = json_object_get(data_file, "marks");
		const char *of = data_get_str(marks, "of");
		if (!of || !json_object_get(marks, only))
			continue;
		if (!json_object_get(all, of))
			json_object_set_new(all, of, json_array());
		json_array_append(json_object_get(all, of), data_file);
	}
	return all;
}

static bool are_as_seen(const struct meta_table *t, const json_t *data_files)
{
	_cleanup_json_ json_t *marked = by_data_file(data_files, "seen");
	meta_file_places places = meta_files_named(t, marked);
	bool same = places.n == json_object_size(marked);
	for (size_t i = 0; i < places.n; i++) {
		const struct meta_file_ref f = meta_file_at(t, places.v[i]);
		DATA_EACH(data_file, json_object_get(marked, f.name))
			same &= !f.marks->vector &&
			        data_get_int(data_file, "tablet", 0) == f.tablet &&
			        data_get_int(data_file, "marks.seen", -1) ==
			                (int64_t)f.marks->deleted;
	}
	vec_free(&places);
	return same;
}

bool meta_vectors_current(const struct meta_table *t, const json_t *data_files, const json_t *gone,
                          const json_t *resolved)
{
	_cleanup_json_ json_t *sums = json_object();
	bool current = add_files(t, gone, sums) && add_files(t, resolved, sums);
	DATA_EACH(data_file, data_files)
		if (meta_is_vector(data_file) && !data_get(data_file, "marks.of"))
			add_to(sums, (uint64_t)data_get_int(data_file, "marks.id", 0),
			       -data_get_int(data_file, "marks.deleted", 0));
	for (void *at = json_object_iter(sums); at; at = json_object_iter_next(sums, at))
		current &= !json_integer_value(json_object_iter_value(at));
	return current && are_as_seen(t, data_files);
}

/* Returns the number of rows that the file loses. */
static uint64_t mark(struct meta_file_ref f, const json_t *vectors)
{
	const uint64_t before = *f.rows;
	DATA_EACH(vector, vectors) {
		uint64_t rows = (uint64_t)data_get_int(vector, "marks.deleted", 0);
		f.marks->id = (uint64_t)data_get_int(vector, "marks.id", 0);
		f.marks->deleted += rows;
		if (f.marks->resolved)
			continue;
		*f.rows -= rows < *f.rows ? rows : *f.rows;
		/* Its rows are others now, for the query cache. */
		*f.origin = meta_origin(0, (int64_t)meta_origin(*f.origin, f.tablet, f.name),
		                        data_text(vector, f.tablet ? "id" : "key"));
	}
	return before - *f.rows;
}

void meta_vectors_commit(struct meta_table *t, const json_t *data_files, const json_t *resolved,
                         uint64_t token, struct meta_file_change *change)
{
	meta_file_places places = meta_files_listed(t, resolved, NULL);
	for (size_t i = 0; i < places.n; i++)
		*meta_file_at(t, places.v[i]).marks =
			(struct meta_marks){ .resolved = token >> 1 | 1 };
	vec_free(&places);
	_cleanup_json_ json_t *marked = by_data_file(data_files, "vector");
	places = meta_files_named(t, marked);
	for (size_t i = 0; i < places.n; i++) {
		const struct meta_file_ref f = meta_file_at(t, places.v[i]);
		change->rows -= mark(f, json_object_get(marked, f.name));
	}
	vec_free(&places);
}

bool meta_files_mark(meta_files *files, const json_t *data_files)
{
	_cleanup_json_ json_t *marked = by_data_file(data_files, "vector");
	size_t found = 0;
	for (size_t i = 0; found < json_object_size(marked) && i < files->n; i++) {
		struct meta_file *f = &files->v[i];
		const json_t *vectors = json_object_get(marked, meta_file_name(f));
		found += vectors != NULL;
		(void)mark(f->tablet ? rowset_ref(f->tablet, &f->rowset) : object_ref(&f->object),
		           vectors);
	}
	return found == json_object_size(marked);
}
