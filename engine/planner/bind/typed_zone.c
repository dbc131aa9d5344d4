#include "engine/planner/bind/typed_zone.h"

#include <assert.h>
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/bind/instant_operand.h"
#include "engine/planner/bind/instants.h"
#include "engine/planner/bind/scan_columns.h"
#include "engine/planner/query/copies.h"
#include "lib/data/json.h"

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

struct types_type bind_zone_of_scanned(struct typed *t, const struct plan_table *table,
                                       const char *column, struct types_type type)
{
	autofree char *zone =
		type.kind == TYPES_DATETIME ? bind_zone_of_column(table, column) : NULL;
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

static bool meets_instant(struct types_type type, struct types_type other)
{
	return type.kind == TYPES_VARCHAR && other.kind == TYPES_DATETIME && other.origin.zone;
}

static void localize(const struct typed *t, json_t *e, struct types_type instant)
{
	const json_t *zone = json_array_get(t->zones, instant.origin.zone - 1U);
	plan_become(e, ast_new_call2("roost_local_text", ast_alias(json_copy(e), ""),
	                             ast_new_string(json_string_value(zone))));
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
	size_t instant = 0;
	while (instant < n && !types[instant].origin.zone)
		instant++;
	for (size_t i = 0; instant < n && i < n; i++)
		bind_zone_read(t, items[i], types[i], types[instant]);
}

void bind_zone_read_column(struct typed *t, json_t *query, const struct typed_row *row, size_t i,
                           struct types_type other)
{
	if (meets_instant(row->v[i], other))
		localize(t, json_array_get(bind_typed_outputs(t, query, row->n), i), other);
}
