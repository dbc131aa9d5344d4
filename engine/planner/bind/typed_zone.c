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

enum { ZONE_MASK = (1 << 15) - 1 };

/* `field` is the FIELD of an array, map or struct, which shows where it has instants; else NULL. */
static struct types_type in_zone(struct typed *t, struct types_type type, const char *zone,
                                 const json_t *field)
{
	if (!zone)
		return type;
	_cleanup_json_ json_t *entry = json_pack("{s:s, s:O*}", "name", zone, "field", field);
	size_t at = 0;
	while (at < json_array_size(t->zones) && !json_equal(json_array_get(t->zones, at), entry))
		at++;
	if (at == ZONE_MASK)
		return type;
	if (at == json_array_size(t->zones))
		json_array_append(t->zones, entry);
	type.origin.zone = (at + 1) & ZONE_MASK;
	return type;
}

static const json_t *entry_of(const struct typed *t, struct types_type type)
{
	assert(type.origin.zone);
	return json_array_get(t->zones, type.origin.zone - 1U);
}

struct types_type bind_zone_of_scanned(struct typed *t, const struct plan_table *table,
                                       const char *column, struct types_type type)
{
	if (type.kind != TYPES_DATETIME && !type.nested)
		return type;
	const json_t *field = field_by_name(field_kids(table->lake), column);
	if (!plan_has_instants(field) || json_object_get(field, "copy_of"))
		return type;
	autofree char *zone = bind_zone_of_table(table);
	return in_zone(t, type, zone, type.nested ? field : NULL);
}

struct types_type bind_zone_of_member(struct typed *t, struct types_type of, const char *name,
                                      struct types_type type)
{
	if (!of.origin.zone || !name)
		return type;
	const json_t *entry = entry_of(t, of);
	const json_t *field = json_object_get(entry, "field");
	/* An element, or a map's value, has the origin of its container. */
	while (field && !data_is(field, "kind", "struct"))
		field = json_array_get(field_kids(field), json_array_size(field_kids(field)) - 1);
	const json_t *member = field_by_name(field_kids(field), name);
	if (!plan_has_instants(member))
		return type;
	return in_zone(t, type, data_text(entry, "name"), type.nested ? member : NULL);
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
	return in_zone(t, type, fixed ? fixed : plan_constant(to, "STRING"), NULL);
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
	const struct str name = str_of(data_text(entry_of(t, instant), "name"));
	const char *literal = plan_constant(e, "STRING");
	struct data_zone zone;
	struct types_timestamp time;
	int64_t micros = 0;
	if (literal && types_fit_instant(str_of(literal), &time) != TYPES_INVALID &&
	    data_zone_find(name, &zone) && types_fit_local(time, &zone, &micros)) {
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

static bool is_time_literal(const json_t *e)
{
	return bind_literal_has_offset(e) || bind_literal_is_local_time(e);
}

static bool has_any_zone(const struct types_type *types, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (types[i].origin.zone)
			return true;
	return false;
}

/* A choice between an instant and literals of times is compared as a time, unless it meets a literal such as 'open'. */
static void convert_time_texts(json_t *const *items, struct types_type *types, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (plan_constant(items[i], "STRING") && !bind_literal_is_local_time(items[i]) &&
		    !bind_literal_has_zone(items[i]))
			return;
	for (size_t i = 0; i < n; i++) {
		if (types[i].kind != TYPES_VARCHAR || !types[i].origin.time_text)
			continue;
		plan_convert(items[i], types_of(TYPES_VARCHAR), types_of(TYPES_DATETIME));
		types[i] = (struct types_type){ .kind = TYPES_DATETIME,
			                        .origin.zone = types[i].origin.zone };
	}
}

/* A choice between an instant and any string may hold other text. It stands for an instant only beside literals with an offset. */
static bool is_choice_among_offsets(json_t *const *items, const struct types_type *types, size_t n,
                                    size_t at)
{
	bool is = types[at].kind == TYPES_VARCHAR && types[at].origin.zone;
	for (size_t i = 0; is && i < n; i++)
		is = i == at || bind_literal_has_offset(items[i]);
	return is;
}

void bind_zone_read_all(const struct typed *t, json_t *const *items, struct types_type *types,
                        size_t n)
{
	if (!has_any_zone(types, n))
		return;
	convert_time_texts(items, types, n);
	/* The others are compared with the first, so only a string there takes their zone. */
	const size_t candidates = types[0].kind == TYPES_VARCHAR ? n : 1;
	size_t at = 0;
	while (at < candidates && !is_instant(types[at]) &&
	       !is_choice_among_offsets(items, types, n, at))
		at++;
	if (at == candidates)
		return;
	const struct types_type instant = { .kind = TYPES_DATETIME,
		                            .origin.zone = types[at].origin.zone };
	for (size_t i = 0; i < n; i++)
		bind_zone_read(t, items[i], types[i], instant);
}

void bind_zone_read_choices(const struct typed *t, json_t *const *items, struct types_type *types,
                            size_t n)
{
	struct types_type instant = { 0 };
	if (!has_any_zone(types, n))
		return;
	for (size_t i = 0; i < n; i++) {
		if (is_instant(types[i]))
			instant = types[i];
		else if (!types_is_time(types[i]) && types[i].kind != TYPES_NULL &&
		         !is_time_literal(items[i]))
			return;
	}
	for (size_t i = 0; i < n; i++) {
		if (!meets_instant(types[i], instant))
			continue;
		bind_zone_read(t, items[i], types[i], instant);
		types[i].origin.zone = instant.origin.zone;
		types[i].origin.time_text = true;
	}
}

void bind_zone_read_difference(const struct typed_call *c, const char *name)
{
	/* Their first argument is the unit. */
	if (bind_is_one_of(name, "roost_units roost_date_diff"))
		bind_zone_read_all(c->t, c->args + 1, c->types + 1, c->n - 1);
}

void bind_zone_read_column(struct typed *t, json_t *query, const struct typed_row *row, size_t i,
                           struct types_type other)
{
	if (meets_instant(row->v[i], other))
		localize(t, json_array_get(bind_typed_outputs(t, query, row->n), i), other);
}
