#include "engine/planner/bind/typed_zone.h"

#include <assert.h>
#include <string.h>

#include "engine/common/formats/field.h"
#include "engine/common/types/fit.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/bind/instant_operand.h"
#include "engine/planner/bind/instants.h"
#include "engine/planner/bind/scan_columns.h"
#include "engine/planner/query/copies.h"
#include "lib/data/json.h"
#include "lib/data/zone.h"

enum { ZONE_MASK = (1 << 15) - 1 }; /* A statement has the zones of its session and policies. */

static struct types_type in_zone(struct typed *t, struct types_type type, const char *zone)
{
	if (!zone)
		return type;
	size_t at = 0;
	while (at < json_array_size(t->zones) &&
	       !str_eqs(data_str(json_array_get(t->zones, at)), zone))
		at++;
	if (at == json_array_size(t->zones))
		json_array_append_new(t->zones, json_string(zone));
	assert(at < ZONE_MASK);
	type.origin.zone = (at + 1) & ZONE_MASK;
	return type;
}

/* NOLINTNEXTLINE(misc-no-recursion): FIELD_DEPTH_MAX */
static void note_local_members(struct typed *t, const json_t *field)
{
	DATA_EACH(kid, field_kids(field))
		if (plan_has_instants(kid))
			note_local_members(t, kid);
		else if (data_is(field, "kind", "struct"))
			json_array_append(t->local_members, json_object_get(kid, "name"));
}

static char *zone_of_members(struct typed *t, const struct plan_table *table, const char *column)
{
	const json_t *field = field_by_name(field_kids(table->lake), column);
	if (!plan_has_instants(field) || json_object_get(field, "copy_of"))
		return NULL;
	note_local_members(t, field);
	return bind_zone_of_table(table);
}

struct types_type bind_zone_of_member(const struct typed *t, struct types_type of, const char *name,
                                      struct types_type type)
{
	DATA_EACH(local, of.origin.zone ? t->local_members : NULL)
		if (str_caseeqs(data_str(local), name))
			return type;
	type.origin.zone = of.origin.zone;
	return type;
}

struct types_type bind_zone_of_scanned(struct typed *t, const struct plan_table *table,
                                       const char *column, struct types_type type)
{
	autofree char *zone = NULL;
	if (type.kind == TYPES_DATETIME)
		zone = bind_zone_of_column(table, column);
	else if (type.nested && table->lake)
		zone = zone_of_members(t, table, column);
	return in_zone(t, type, zone);
}

/* Returns the malloc'd name of the session's zone if the query's scans have it as a fixed offset, or NULL. */
static char *fixed_zone(const struct plan_query *q)
{
	for (size_t i = 0; i < q->n_tables; i++)
		if (json_is_integer(json_object_get(q->tables[i]->lake, "zone")))
			return bind_zone_of_table(q->tables[i]);
	return NULL;
}

static struct types_type zone_of_shift(struct typed *t, const json_t *call, struct types_type type)
{
	const json_t *from = ast_argument(call, 1);
	const json_t *to = ast_argument(call, 2);
	const bool may_be_fixed = data_is(from, "literal.text", "UTC") &&
	                          data_is(to, "literal.text", BIND_FIXED_ZONE);
	autofree char *fixed = may_be_fixed ? fixed_zone(t->q) : NULL;
	return in_zone(t, type, fixed ? fixed : plan_constant(to, "STRING"));
}

struct types_type bind_zone_inherited(struct types_type from, struct types_type type)
{
	if (from.kind == TYPES_DATETIME && type.kind == TYPES_DATETIME && !type.origin.zone)
		type.origin.zone = from.origin.zone;
	return type;
}

struct types_type bind_zone_of_call(const struct typed_call *c, const char *name,
                                    struct types_type type)
{
	if (strcmp(name, PLAN_SHIFT_ZONE) == 0)
		return zone_of_shift(c->t, c->e, type);
	if (strcmp(name, "roost_convert_tz") == 0)
		return type;
	/* A later time may only choose the result, as in max_by(). */
	for (size_t i = 0; i < c->n; i++)
		if (c->types[i].kind == TYPES_DATETIME)
			return bind_zone_inherited(c->types[i], type);
	return type;
}

static bool is_instant(struct types_type type)
{
	return type.kind == TYPES_DATETIME && type.origin.zone;
}

static bool meets_instant(struct types_type type, struct types_type other)
{
	return type.kind == TYPES_VARCHAR && is_instant(other);
}

static void localize(const struct typed *t, json_t *e, struct types_type instant)
{
	const struct str name = data_str(json_array_get(t->zones, instant.origin.zone - 1U));
	const char *literal = plan_constant(e, "STRING");
	struct data_zone zone;
	int64_t micros = 0;
	if (literal && data_zone_find(name, &zone) &&
	    types_fit_local(str_of(literal), &zone, &micros)) {
		char local[TYPES_TIME_TEXT];
		types_time_text(micros, false, local);
		plan_become(e, ast_new_string(local));
	} else if (!t->catalog->is_before_21) {
		plan_become(e, ast_new_call2("roost_local_text", ast_alias(json_copy(e), ""),
		                             ast_new_string(name.p)));
	}
}

void bind_zone_read(const struct typed *t, json_t *e, struct types_type type,
                    struct types_type other)
{
	if (meets_instant(type, other) &&
	    (!bind_is_one_of(ast_class(e), "CONSTANT SLOT") || bind_literal_has_zone(e)))
		localize(t, e, other);
}

void bind_zone_read_all(const struct typed *t, json_t *const *items, const struct types_type *types,
                        size_t n)
{
	/* The others are compared with the first, so only a string there takes their zone. */
	size_t instant = 0;
	while (types[0].kind == TYPES_VARCHAR && instant + 1 < n && !is_instant(types[instant]))
		instant++;
	for (size_t i = 0; i < n; i++)
		bind_zone_read(t, items[i], types[i], types[instant]);
}

void bind_zone_read_column(struct typed *t, json_t *query, const struct typed_row *row, size_t i,
                           struct types_type other)
{
	if (meets_instant(row->v[i], other))
		localize(t, json_array_get(bind_typed_outputs(t, query, row->n), i), other);
}
