#include "engine/planner/bind/scan_columns.h"

#include "engine/common/formats/field.h"
#include "engine/parser/ast/ast.h"
#include "engine/planner/query/copies.h"
#include "lib/data/json.h"

size_t bind_visible_columns(const struct bind *b, const struct plan_table *t)
{
	size_t n = t->n_columns;
	while (t != b->query->target && n && plan_is_copy(t, n - 1))
		n--;
	return n;
}

char *bind_zone_of_table(const struct plan_table *t)
{
	enum { MINUTE = 60, HOUR = 3600 };
	const json_t *own = json_object_get(t->lake, "zone");
	const int east = (int)json_integer_value(own);
	if (!east)
		return xstrdup(json_is_string(own) ? data_str(own).p : "UTC");
	return xasprintf("%c%02d:%02d", east < 0 ? '-' : '+', abs(east) / HOUR,
	                 abs(east) % HOUR / MINUTE);
}

/* Returns NULL unless the column is a timestamptz. */
static char *zone_of_column(const struct plan_table *t, const char *column)
{
	const json_t *field = field_by_name(field_kids(t->lake), column);
	return data_is(field, "stored", "TIMESTAMPTZ") && !json_object_get(field, "copy_of")
	               ? bind_zone_of_table(t)
	               : NULL;
}

/* Returns the column's zone, or NULL if the column needs no shift into `zone`. */
static char *zone_of_scan(const struct plan_table *t, const char *column, const char *zone)
{
	autofree char *name = zone ? zone_of_column(t, column) : NULL;
	return !name || strcmp(name, zone) == 0 ? NULL : TAKE_PTR(name);
}

json_t *bind_column_in_zone(const struct plan_table *t, const char *scan, const char *column,
                            const char *zone)
{
	autofree char *own = zone_of_scan(t, column, zone);
	json_t *e = ast_new_column(scan, column);
	return own ? plan_shift_zone(e, own, zone) : e;
}

void bind_scan_in_policy(const struct bind *b, const struct plan_table *t, struct bind_scope *scope,
                         size_t first)
{
	for (size_t i = first; b->policy_zone && t->lake && i < scope->columns.n; i++) {
		_cleanup_json_ json_t *plain = scope->columns.v[i].expr;
		scope->columns.v[i].expr =
			bind_column_in_zone(t, data_text(plain, "column_names.0"),
		                            data_text(plain, "column_names.1"), b->policy_zone);
	}
}

/* A value that the mask leaves alone stays the same instant, also when the clocks of the policy's zone go back. */
json_t *bind_mask_from_zone(const struct plan_table *t, const char *scan, const char *column,
                            const char *zone, json_t *mask)
{
	autofree char *own = zone_of_scan(t, column, zone);
	if (!own)
		return mask;
	json_t *time = ast_new_cast(mask, "TIMESTAMP");
	return ast_new_case(ast_new_compare("COMPARE_EQUAL", json_deep_copy(time),
	                                    bind_column_in_zone(t, scan, column, zone)),
	                    ast_new_column(scan, column), plan_shift_zone(time, zone, own));
}
