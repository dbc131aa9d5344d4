#include "engine/planner/query/copies.h"

#include "engine/common/formats/field.h"
#include "engine/parser/ast/ast.h"
#include "lib/data/json.h"

json_t *plan_shift_zone(json_t *time, const char *from, const char *to)
{
	return ast_new_function(PLAN_SHIFT_ZONE, json_pack("[o,o,o]", time, ast_new_string(from),
	                                                   ast_new_string(to)));
}

/* NOLINTNEXTLINE(misc-no-recursion): FIELD_DEPTH_MAX */
bool plan_has_instants(const json_t *field)
{
	bool any = data_is(field, "stored", "TIMESTAMPTZ");
	DATA_EACH(kid, field_kids(field))
		any = any || plan_has_instants(kid);
	return any;
}

/* NOLINTNEXTLINE(misc-no-recursion): FIELD_DEPTH_MAX */
bool plan_has_same_instants(const json_t *a, const json_t *b)
{
	bool same = strcmp(data_text(a, "kind"), data_text(b, "kind")) == 0 &&
	            data_is(a, "stored", "TIMESTAMPTZ") == data_is(b, "stored", "TIMESTAMPTZ") &&
	            json_array_size(field_kids(a)) == json_array_size(field_kids(b));
	DATA_EACH(kid, field_kids(a)) {
		const json_t *other = json_array_get(field_kids(b), kid_at);
		same = same && strcasecmp(data_text(kid, "name"), data_text(other, "name")) == 0 &&
		       plan_has_same_instants(kid, other);
	}
	return same;
}

/* Only the files of Iceberg tables can be read in two zones at once, and only their fields have IDs. */
static bool has_copy(const json_t *field)
{
	return json_object_get(field, "stored") && json_object_get(field, "id") &&
	       !json_object_get(field, "copy_of") && plan_has_instants(field);
}

/* A scan may read a member of a struct by itself, and then looks only at that FIELD.
 * NOLINTNEXTLINE(misc-no-recursion): FIELD_DEPTH_MAX */
static void mark_as_copy(json_t *field)
{
	json_object_set(field, "copy_of", json_object_get(field, "name"));
	DATA_EACH(kid, field_kids(field))
		mark_as_copy(kid);
}

json_t *plan_copies_of(const json_t *fields, const json_t *zone)
{
	json_t *copies = json_array();
	DATA_EACH(field, json_is_string(zone) ? fields : NULL) {
		if (!has_copy(field))
			continue;
		json_t *name = json_sprintf(PLAN_RESERVED_PREFIX "utc%zu", field_at),
		       *copy = json_deep_copy(field);
		while (field_by_name(fields, data_str(name).p)) {
			_cleanup_json_ json_t *taken = name;
			name = json_sprintf("%s_", data_str(taken).p);
		}
		mark_as_copy(copy);
		json_object_set_new(copy, "name", name);
		/* A file without field IDs has it under the name of its column. */
		json_object_update_missing_new(
			copy, json_pack("{s:[s]}", "names", data_text(field, "name")));
		json_array_append_new(copies, copy);
	}
	return copies;
}

bool plan_keeps_instants(const struct plan_table *t, const json_t *field)
{
	return has_copy(field) && !json_object_get(t->lake, "files");
}

const char *plan_copy_name(const struct plan_table *t, const char *column)
{
	const json_t *fields = field_kids(t->lake);
	/* The copies follow all of the table's own fields. */
	for (size_t i = json_array_size(fields); i-- > 0;) {
		const json_t *field = json_array_get(fields, i);
		if (!json_object_get(field, "copy_of"))
			break;
		if (data_is(field, "copy_of", column))
			return data_text(field, "name");
	}
	return column;
}

const char *plan_original_name(const struct plan_table *t, const char *column)
{
	if (!str_starts(str_of(column), PLAN_RESERVED_PREFIX))
		return column;
	const char *original = data_get_str(field_by_name(field_kids(t->lake), column), "copy_of");
	return original ? original : column;
}

bool plan_is_copy(const struct plan_table *t, size_t column)
{
	return json_object_get(json_array_get(field_kids(t->lake), column), "copy_of");
}
