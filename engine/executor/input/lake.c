/* The files of an external table as the parts of one scan: their column maps. */
#include "engine/common/formats/field_index.h"
#include "engine/common/formats/field_member.h"
#include "engine/common/formats/field_merge.h"
#include "engine/common/rpc.h"
#include "engine/executor/input/lake_priv.h"
#include "lib/data/json.h"

struct mapping {
	struct duck_table *table;
	const json_t *lake;
	const json_t *index; /* The index of the lake's fields. */
	const struct exec_file *file;
	const struct scan_file *opened;
	uint64_t schema; /* of that */
	const struct scan_origin *map;
};

/* Makes a stored instant a time in the session's zone. */
static bool localize(const json_t *zone, struct scan_origin *o)
{
	o->zone.offset = (int)json_integer_value(zone);
	if (json_is_string(zone) && !data_zone_find(data_str(zone), &o->zone))
		return false;
	if (!o->zone.history && !o->zone.offset)
		return true;
	if (o->kind != SCAN_STORED)
		return false;
	o->kind = SCAN_LOCAL_TIME;
	return true;
}

static bool find_origin(void *arg, size_t i, struct scan_origin *ret)
{
	const struct mapping *m = arg;
	const struct scan_column *column = &m->table->source->columns.v[i];
	if (duck_table_skips(m->table, i, ret))
		return true;
	if (m->file->number && strcmp(column->name, RPC_ROW_ID) == 0) {
		*ret = (struct scan_origin){ .kind = SCAN_VIRTUAL, .column = -1 };
		return true;
	}
	const json_t *wanted = json_array_get(json_object_get(m->table->input, "columns"), i),
		     *path = json_object_get(wanted, "path"),
		     *field = field_index_get(m->index,
	                                      data_text(wanted, path ? "path.of" : "name"));
	autofree char *constant =
		field ? duck_lake_at(path, duck_lake_constant(m->lake, m->file, field)) : NULL;
	if (constant)
		return duck_constant(m->table->task, constant, column, ret);
	const json_t *stored = field ? field_match(m->file->fields, field) : NULL;
	const bool inferred = data_get_bool(field, "inferred", false);
	_cleanup_(field_member_release) struct field_member member =
		field_member_find(field, stored, path);
	if (path) {
		field = member.field;
		stored = member.stored;
	}
	if (json_object_get(member.stored, "untyped") && !duck_lake_unsupported(field)) {
		*ret = scan_origin_constant(column->type.kind, (struct str){ 0 });
		return true;
	}
	const struct segment *segment = m->opened->segment;
	const int at = stored ? segment_find(segment, data_text(stored, "name")) : -1;
	if (at < 0 || duck_lake_is_pruned(stored) || (inferred && !field_holds(field, stored)))
		return false;
	const enum duck_lake_conversion how = duck_lake_conversion(field, stored);
	const char *type = segment->columns[at].type;
	if (column->path) {
		*ret = (struct scan_origin){ .kind = SCAN_PATH, .column = at };
		return how == DUCK_LAKE_CAST && strcmp(type, column->of_type) == 0;
	}
	return how != DUCK_LAKE_COMPUTE &&
	       scan_origin_widen(at, type, data_text(field, "type"), ret) &&
	       scan_origin_widen(at, type, column->type_name, ret) &&
	       (how == DUCK_LAKE_CAST || localize(duck_lake_zone(m->lake, field), ret));
}

/* Neighbours usually share a map. */
static const struct scan_origin *map_of(struct mapping *m, const struct exec_file *file,
                                        const struct scan_file *opened)
{
	if (m->file && m->schema == opened->segment->schema &&
	    json_equal(m->file->fields, file->fields) &&
	    (m->file->values == file->values || json_equal(m->file->values, file->values)))
		return m->map;
	m->file = file;
	m->opened = opened;
	m->schema = opened->segment->schema;
	return m->map = scan_source_map(m->table->source, opened, find_origin, m);
}

static int open_file(struct duck_table *table, size_t i, struct scan_part *part, struct err *err)
{
	struct exec_file *file = &table->files[i];
	if (!file->format && !file->records)
		return duck_part_try(table->task, file, part, err);
	if (!data_is(file->format, "kind", "orc"))
		return 0;
	json_t *json = json_array_get(json_object_get(table->input, "files"), i);
	return duck_orc_describe(json, err) < 0 ? err->code : exec_file_decode(json, file, err);
}

/* A map's element is a path column, whose path starts at the map even if that is a member of a struct. */
static bool add_column(struct duck_table *table, size_t i)
{
	const json_t *wanted = json_array_get(json_object_get(table->input, "columns"), i),
		     *path = json_object_get(wanted, "path");
	if (!field_member_key(path))
		return duck_table_add_column(table, i);
	const json_t *root = field_member_root(data_get(table->input, "lake.fields"), wanted);
	_cleanup_(field_member_release) struct field_member map =
		field_member_find(root, root, path);
	_cleanup_json_ json_t *element = json_copy((json_t *)wanted);
	json_object_set_new(element, "path",
	                    json_pack("{s:s, s:[s]}", "of", data_text(map.stored, "name"), "steps",
	                              field_member_key(path)));
	return map.field &&
	       scan_source_add_path(table->source, element, data_text(map.field, "type"));
}

static int assign_parts(struct duck_table *table, struct scan_part *parts, struct err *err)
{
	const json_t *lake = json_object_get(table->input, "lake");
	_cleanup_json_ json_t *groups = json_object(), *index = field_index_new(field_kids(lake));
	struct mapping m = { .table = table, .lake = lake, .index = index };
	bool scans = true;
	int rc = 0;
	for (size_t i = 0; scans && i < table->columns->n; i++)
		scans = add_column(table, i);
	table->n_seen = table->columns->n;
	for (size_t i = 0; rc == 0 && i < table->n_files; i++) {
		parts[i].number = table->files[i].number;
		if (scans && parts[i].file)
			parts[i].map = map_of(&m, &table->files[i], parts[i].file);
		if (parts[i].map) {
			rc = scan_source_add_part(table->source, &parts[i], err);
			continue;
		}
		duck_lake_group_add(groups, table, parts, i);
		duck_table_count_rest(table, i, parts[i].file);
	}
	for (void *at = json_object_iter(groups); rc == 0 && at;
	     at = json_object_iter_next(groups, at))
		rc = duck_lake_group_rows(
			&(struct duck_lake_group){ table, parts, json_object_iter_value(at) },
			&table->rest, err);
	return rc;
}

int duck_lake_open(struct duck_table *table, struct err *err)
{
	autofree struct scan_part *parts = xcalloc(table->n_files + 1, sizeof(*parts));
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < table->n_files; i++)
		rc = open_file(table, i, &parts[i], err);
	if (rc == 0)
		rc = duck_lake_attach_deletes(table, parts, err);
	if (rc == 0)
		rc = assign_parts(table, parts, err);
	for (size_t i = 0; i < table->n_files; i++)
		scan_part_release(&parts[i]);
	return rc;
}
