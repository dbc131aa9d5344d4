#include "engine/common/formats/field_member.h"

#include "lib/base/mem.h"
#include "lib/data/json.h"

enum { NAME_BYTES = 512 };

static bool is_struct(const json_t *field)
{
	return data_is(field, "kind", "struct");
}

bool field_member_any(const json_t *fields)
{
	DATA_EACH(field, fields)
		if (is_struct(field) || data_is(field, "kind", "map"))
			return true;
	return false;
}

const char *field_member_key(const json_t *path)
{
	const json_t *steps = json_object_get(path, "steps");
	return json_string_value(json_array_get(steps, json_array_size(steps) - 1));
}

char *field_member_name(const char *outer_name, const json_t *outer, const json_t *kid)
{
	const char *name = data_text(kid, "name");
	if (!is_struct(outer) || strnlen(outer_name, NAME_BYTES) + strlen(name) >= NAME_BYTES ||
	    (!json_object_get(outer, "within") && strchr(data_text(outer, "name"), '\'')) ||
	    strchr(name, '\''))
		return NULL;
	return xasprintf("%s" FIELD_MEMBER_SEPARATOR "%s", outer_name, name);
}

char *field_member_wide_name(const char *outer_name, size_t nth)
{
	/* No member's name has a quote. */
	return strnlen(outer_name, NAME_BYTES) < NAME_BYTES
	               ? xasprintf("%s" FIELD_MEMBER_SEPARATOR "'%zu", outer_name, nth)
	               : NULL;
}

const json_t *field_member_root(const json_t *fields, const json_t *column)
{
	return field_by_name(
		fields, data_text(column, json_object_get(column, "path") ? "path.of" : "name"));
}

struct field_member field_member_find(const json_t *field, const json_t *stored, const json_t *path)
{
	if (!stored || !path)
		return (struct field_member){ 0 };
	autofree char *name = xstrdup(data_text(stored, "name"));
	_cleanup_json_ json_t *within = json_pack("[s]", name);
	DATA_EACH(step, json_object_get(path, "steps")) {
		if (json_is_string(step))
			break;
		const json_t *outer = stored;
		field = json_array_get(field_kids(field), (size_t)json_integer_value(step) - 1);
		if (!field)
			return (struct field_member){ 0 };
		if (!outer)
			continue;
		stored = field_match(field_kids(outer), field);
		autofree char *outer_name = name;
		name = field_member_name(outer_name, outer, stored);
		/* A default applies only to rows whose struct is not NULL. */
		const json_t *fill = stored ? NULL : json_object_get(field, "default");
		if (!name || (fill && !json_is_null(fill)))
			return (struct field_member){ 0 };
		(void)json_array_append(within, json_object_get(stored, "name"));
	}
	json_t *flat = stored ? json_copy((json_t *)stored) : json_pack("{s:b}", "untyped", true);
	json_object_update_new(flat, json_pack("{s:s, s:O}", "name", name, "within", within));
	return (struct field_member){ field, flat };
}

void field_member_release(struct field_member *m)
{
	json_decref(m->stored);
}

json_t *field_member_columns(const json_t *input, json_t *read)
{
	if (!field_member_any(read))
		return json_incref(read);
	json_t *list = json_array();
	DATA_EACH(stored, read)
		if (!is_struct(stored))
			json_array_append(list, stored);
	DATA_EACH(column, json_object_get(input, "columns")) {
		const json_t *field = field_member_root(data_get(input, "lake.fields"), column);
		json_t *stored = field_match(read, field);
		if (!is_struct(stored))
			continue;
		_cleanup_(field_member_release) struct field_member m =
			field_member_find(field, stored, json_object_get(column, "path"));
		if (!json_object_get(m.stored, "untyped"))
			json_array_append(list, m.stored ? m.stored : stored);
	}
	return list;
}
