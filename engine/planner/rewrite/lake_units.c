/* The refresh units of a partitioned view over an Iceberg table: its files, grouped by one partition column so that no group of
 * the view has rows in two units. */
#include "engine/common/formats/field.h"
#include "engine/common/types/types.h"
#include "engine/planner/rewrite/block.h"

enum { YEAR = 4, MONTH = 7, DAY = 10, WHOLE = 99 }; /* characters of a value */
enum { HASHED_UNITS = 1021 };

static size_t least(size_t a, size_t b)
{
	return a < b ? a : b;
}

/* By date_trunc(). */
static size_t preserved(struct str unit)
{
	if (str_caseeqs(unit, "year") || str_caseeqs(unit, "quarter"))
		return YEAR;
	if (str_caseeqs(unit, "month"))
		return MONTH;
	return str_caseeqs(unit, "day") || str_caseeqs(unit, "hour") || str_caseeqs(unit, "minute")
	               ? DAY
	               : 0;
}

/* Whether queries see its values in another time zone than that of the partitions. */
static bool is_shifted(const struct plan_table *t, const json_t *field)
{
	const json_t *zone = json_object_get(t->lake, "zone");
	bool utc =
		json_is_string(zone) ? str_eqs(data_str(zone), "UTC") : !json_integer_value(zone);
	return !utc && json_object_get(field, "stored");
}

/* How much of the column's value is the same in all rows where the expression is. */
static size_t determined(const struct plan_scan *s, const char *column, const json_t *e)
{
	const char *relation, *name, *cast = data_text(e, "type_expr.type_name");
	if (ast_column(e, &relation, &name))
		return strcmp(relation, s->name) == 0 && strcasecmp(name, column) == 0 ? WHOLE : 0;
	if (ast_is(e, "CAST") && types_is_time(types_parse(cast)))
		return least(DAY, determined(s, column, json_object_get(e, "child")));
	if (!data_is(e, "function_name", "date_trunc"))
		return 0;
	size_t n = preserved(str_of(plan_constant_text(data_get(e, "arguments.0.expression"))));
	return least(n, determined(s, column, data_get(e, "arguments.1.expression")));
}

static const json_t *value_of(const struct plan_object *o, const char *column)
{
	const json_t *value = json_object_get(json_object_get(o->lake, "values"), column);
	return value ? value : json_object_get(json_object_get(o->lake, "periods"), column);
}

/* How much of the column's value names a unit; 0: it cannot be used. */
static size_t key_length(const struct rewrite_view *v, const json_t *field)
{
	const struct plan_table *t = v->fact->table;
	const json_t *groups = data_get(v->def->node, "group_expressions");
	const char *column = data_text(field, "name");
	struct types_type type = types_parse(data_text(field, "type"));
	bool grouped = json_array_size(groups) || rewrite_holds(v->def->node) & REWRITE_AGGREGATE,
	     time = types_is_time(type);
	size_t n = grouped ? 0 : WHOLE;
	if (!json_object_get(field, "id") || (grouped && is_shifted(t, field)))
		return 0;
	DATA_EACH(group, groups) {
		size_t own = determined(v->fact, column, group);
		n = own > n ? own : n;
	}
	if (!time && (n < WHOLE || !(types_is_exact(type) || type.kind == TYPES_VARCHAR)))
		return 0;
	for (size_t i = 0; n && i < t->n_objects; i++) {
		const json_t *value = value_of(&t->objects[i], column);
		if (!value || (time && json_is_string(value)))
			n = least(least(n, DAY), json_string_length(value));
	}
	return n;
}

static const json_t *unit_field(const struct rewrite_view *v, size_t *ret_length)
{
	const struct plan_table *t = v->fact->table;
	const json_t *chosen = NULL;
	size_t length = 0;
	DATA_EACH(field, v->stored->partitions ? field_kids(t->lake) : NULL) {
		size_t n = key_length(v, field);
		if (n &&
		    (!length || (length == WHOLE && n < WHOLE))) { /* changes cluster in time */
			length = n;
			chosen = field;
		}
	}
	*ret_length = length;
	return chosen;
}

size_t rewrite_lake_prefix(const struct rewrite_view *v, const json_t *e, const char *unit)
{
	size_t length = 0;
	const json_t *field = unit_field(v, &length);
	if (!field || length == WHOLE || is_shifted(v->fact->table, field))
		return 0;
	return least(least(length, determined(v->fact, data_text(field, "name"), e)),
	             unit ? preserved(str_of(unit)) : WHOLE);
}

json_t *rewrite_lake_units(const struct rewrite_view *v)
{
	const struct plan_table *t = v->fact->table;
	size_t length = 0;
	const char *column = data_get_str(unit_field(v, &length), "name");
	json_t *keys = column ? json_array() : NULL;
	for (size_t i = 0; column && i < t->n_objects; i++) {
		struct str value = data_str(value_of(&t->objects[i], column));
		json_array_append_new(keys, length == WHOLE
		                                    ? json_sprintf("#%d", (int)(str_hash(value, 0) %
		                                                                HASHED_UNITS))
		                                    : json_sprintf("%.*s", (int)length, value.p));
	}
	return keys;
}
