#include "engine/planner/querycache/lake_partitions.h"

#include "engine/catalog/state/partition/partition_index.h"
#include "engine/catalog/state/state.h"
#include "engine/common/formats/datum.h"
#include "engine/common/formats/field.h"
#include "lib/data/json.h"

/* By the length of a period's text. */
static const char *const units[] = { [4] = "year", [7] = "month", [10] = "day" };

struct column {
	const char *name, *type;
	size_t period; /* an index of units; 0: it partitions by value */
};

static const json_t *member(const struct plan_object *o, const char *list, const char *column)
{
	return json_object_get(json_object_get(o->lake, list), column);
}

/* Returns true if a file has the same partition values as the previous one, as most files do. */
static bool follows_alike(const struct plan_object *o, const struct plan_object *before)
{
	static const char *const lists[] = { "periods", "values" };
	bool alike = before != NULL;
	for (size_t i = 0; alike && o->lake != before->lake && i < ARRAY_LEN(lists); i++) {
		const json_t *a = json_object_get(o->lake, lists[i]),
			     *b = json_object_get(before->lake, lists[i]);
		alike = a == b || json_equal(a, b);
	}
	return alike;
}

/* Returns {column: period} for the columns that partition any file. After partition evolution, the longest period counts. */
static json_t *partition_columns(const struct plan_table *t)
{
	json_t *found = json_object(), *value;
	const char *name;
	for (const struct plan_object *o = t->objects; o < t->objects + t->n_objects; o++) {
		if (follows_alike(o, o == t->objects ? NULL : o - 1))
			continue;
		json_object_foreach(json_object_get(o->lake, "values"), name, value)
		{
			if (!json_object_get(found, name))
				json_object_set_new(found, name, json_integer(0));
		}
		json_object_foreach(json_object_get(o->lake, "periods"), name, value)
		{
			const size_t length = json_string_length(value),
				     known = (size_t)json_integer_value(
					     json_object_get(found, name));
			if (length < ARRAY_LEN(units) && units[length] &&
			    (!known || length < known))
				json_object_set_new(found, name, json_integer((json_int_t)length));
		}
	}
	return found;
}

static bool is_partition_column(const json_t *found, const json_t *field, struct column *ret)
{
	const char *name = data_text(field, "name");
	const json_t *period = json_object_get(found, name);
	/* Queries see such values in another time zone, type or padding. */
	if (!period || json_object_get(field, "stored") || json_object_get(field, "padded"))
		return false;
	*ret = (struct column){ name, data_text(field, "type"),
		                (size_t)json_integer_value(period) };
	return true;
}

/* A file without a valid value gets NULL, for which no condition holds. */
static json_t *value_of(const struct plan_object *o, const struct column *c)
{
	char text[META_VALUE_MAX], day[] = "0000-01-01";
	const json_t *given = member(o, c->period ? "periods" : "values", c->name);
	struct str value = data_str(given);
	if (!json_is_string(given) || value.len < c->period || value.len != strlen(value.p))
		return json_null();
	if (c->period) {
		memcpy(day, value.p, c->period);
		value = str_of(day);
	}
	return datum_parse(types_parse(c->type), value).known &&
	                       meta_value_normal(c->type, value.p, text)
	               ? json_string(text)
	               : json_null();
}

struct meta_partitions *plan_lake_partitions(const struct plan_table *t,
                                             struct plan_cached_range *ranges, size_t n)
{
	struct column columns[META_PARTITION_COLUMNS_MAX];
	size_t width = 0;
	_cleanup_json_ json_t *by = json_array(), *ids = json_object(),
			      *found = partition_columns(t);
	DATA_EACH(field, field_kids(t->lake)) {
		if (width == ARRAY_LEN(columns) ||
		    !is_partition_column(found, field, &columns[width]))
			continue;
		json_array_append_new(by, json_pack("{s:s, s:s*}", "name", columns[width].name,
		                                    "unit", units[columns[width].period]));
		width++;
	}
	if (!width)
		return NULL;
	struct meta_partitions *p = meta_partitions_new(json_pack("{s:O}", "columns", by), false);
	for (struct plan_cached_range *at = ranges; at < ranges + n; at++) {
		if (follows_alike(&t->objects[at->at],
		                  at == ranges ? NULL : &t->objects[at[-1].at])) {
			at->partition = at[-1].partition;
			continue;
		}
		_cleanup_json_ json_t *tuple = json_array();
		for (size_t i = 0; i < width; i++)
			json_array_append_new(tuple, value_of(&t->objects[at->at], &columns[i]));
		autofree char *name = data_json_text(tuple);
		at->partition = json_integer_value(json_object_get(ids, name));
		if (at->partition)
			continue;
		at->partition = (int64_t)p->n + 1;
		json_object_set_new_nocheck(ids, name, json_integer(at->partition));
		_cleanup_json_ json_t *values = json_pack("{s:[O]}", "in", tuple);
		meta_partitions_append(p, meta_partition_make(at->partition, name, values));
	}
	return p;
}
