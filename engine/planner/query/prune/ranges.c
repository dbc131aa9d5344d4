#include "engine/planner/query/prune/ranges.h"

#include <sys/param.h>

#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/planner/query/prune/barrier.h"
#include "engine/planner/query/prune/days.h"
#include "engine/planner/query/prune/lookup.h"
#include "engine/planner/query/prune/scan.h"
#include "lib/data/json.h"

#define DAY ((int64_t)86400 * 1000 * 1000)
#define POSITION "__position"

enum {
	RUNS_MAX = 100, /* Each partition or file is compared with every run. */
	INTEGERS_MAX = 200000,
	YEARS_MAX = 80,
	/* FIRST_YEAR and LAST_YEAR replace a span that is unknown or too long. */
	FIRST_YEAR = 1990,
	LAST_YEAR = 2039,
	MARGIN_DAYS = 8, /* Weeks and time zones cross the ends of a year. */
	LOOKUPS_MAX = 8,
};

struct target {
	struct plan_pruner *pruner;
	const struct plan_scan *scan;
	const struct plan_axes *axes;
	const char *column;
	enum plan_axis axis;
	enum types_kind kind;
};

static struct target target_of(struct plan_pruner *p, const struct plan_scan *s,
                               const struct plan_axes *axes, const json_t *name)
{
	const char *column = json_string_value(name);
	return (struct target){ p,
		                s,
		                axes,
		                column,
		                axes->axis_of(axes->arg, column),
		                types_parse(plan_column_type(s->table, column)).kind };
}

/* == candidates ============================================================================================== */
static int year_of(int64_t days)
{
	enum { DAYS_MAX = 3000000 };
	int year = 0, month = 0, day = 0;
	types_date_of(MAX(-DAYS_MAX, MIN(days, DAYS_MAX)), &year, &month, &day);
	return year;
}

/* Days span whole years, so that the statement and its cached result outlast loads. */
static bool span_of(const struct target *t, struct plan_run *ret)
{
	const bool known =
		t->axes->span_of(t->axes->arg, t->column, ret) && ret->first <= ret->last;
	if (t->axis != PLAN_AXIS_DAYS)
		return known && ret->first > INT64_MIN / 2 && ret->last < INT64_MAX / 2 &&
		       ret->last - ret->first < INTEGERS_MAX;
	int first = known ? year_of(ret->first) : 0, last = known ? year_of(ret->last) : 0;
	if (first < 1000 || last > 9000 || last - first > YEARS_MAX) {
		first = FIRST_YEAR;
		last = LAST_YEAR;
	}
	(void)types_day_of(first, 1, 1, &ret->first);
	(void)types_day_of(last, 12, 31, &ret->last);
	ret->first -= MARGIN_DAYS;
	ret->last += MARGIN_DAYS;
	return true;
}

/* Returns a literal for a value, which is microseconds for a DATETIME, days for a DATE, or else an integer. */
static json_t *literal_of(enum types_kind kind, int64_t value)
{
	char text[TYPES_TIME_TEXT];
	if (kind != TYPES_DATE && kind != TYPES_DATETIME)
		return ast_new_int(value);
	types_time_text(kind == TYPES_DATE ? value * DAY : value, kind == TYPES_DATE, text);
	return ast_new_cast(ast_new_string(text), kind == TYPES_DATE ? "DATE" : "TIMESTAMP");
}

/* Returns a derived table of candidate values, named like the scan. Position 0 is NULL, and the span follows. */
static json_t *candidates_of(const struct target *t, struct plan_run span)
{
	const bool days = t->axis == PLAN_AXIS_DAYS;
	json_t *range = ast_new_table_function(
		ast_new_call1("range", ast_new_int(span.last - span.first + 2)));
	json_array_append_new(json_object_get(range, "column_name_alias"), json_string(POSITION));
	json_t *step = ast_new_call2("nullif", ast_new_column("__range", POSITION), ast_new_int(0));
	json_t *value =
		ast_new_operator("+", literal_of(days ? TYPES_DATE : TYPES_BIGINT, span.first - 1),
	                         ast_new_cast(step, days ? "INTEGER" : "BIGINT"));
	json_t *items = json_pack(
		"[o,o]", ast_alias(ast_new_column("__range", POSITION), POSITION),
		ast_alias(ast_new_try_cast(value, plan_column_type(t->scan->table, t->column)),
	                  t->column));
	return ast_new_subquery(ast_new_select(items, ast_alias(range, "__range"), NULL),
	                        t->scan->name);
}

/* == conditions ============================================================================================== */
static json_t *compared(const struct target *t, const char *type, int64_t value)
{
	return ast_new_compare(type, ast_new_column(t->scan->name, t->column),
	                       literal_of(t->kind, value));
}

/* Builds the condition that the column is within the run. INT64_MIN and INT64_MAX leave an end open. */
static json_t *within(const struct target *t, const struct plan_projection *how,
                      struct plan_run run)
{
	int64_t least = 0, most = 0;
	const bool time = t->kind == TYPES_DATETIME;
	if (time)
		plan_projection_offsets(how, &least, &most);
	json_t *ends = json_array();
	if (run.first != INT64_MIN)
		json_array_append_new(ends, compared(t, "COMPARE_GREATERTHANOREQUALTO",
		                                     time ? run.first * DAY - most : run.first));
	if (run.last != INT64_MAX)
		json_array_append_new(
			ends, time ? compared(t, "COMPARE_LESSTHAN", (run.last + 1) * DAY - least)
				   : compared(t, "COMPARE_LESSTHANOREQUALTO", run.last));
	return plan_all_of(ends);
}

/* Builds the range condition for `runs`, the positions of the candidates that passed. Returns NULL if it would prune nothing. */
static json_t *ranges_of(const struct target *t, const struct plan_projection *how,
                         struct plan_run span, const plan_runs *runs)
{
	const bool nulls = runs->n && runs->v[0].first == 0;
	if (nulls && how->shift) /* A conversion may turn any time into NULL. */
		return NULL;
	_cleanup_json_ json_t *any = json_array();
	struct plan_run open = { INT64_MIN, span.first - 1 };
	for (size_t i = 0; i <= runs->n; i++) {
		const struct plan_run next =
			i < runs->n ? (struct plan_run){ span.first - 1 + runs->v[i].first,
			                                 span.first - 1 + runs->v[i].last }
				    : (struct plan_run){ span.last + 1, INT64_MAX };
		if (next.first > open.last + 1) {
			json_array_append_new(any, within(t, how, open));
			open.first = next.first;
		}
		open.last = next.last;
	}
	if (!json_array_size(any))
		return NULL;
	json_array_append_new(any, within(t, how, open));
	if (nulls)
		json_array_append_new(any,
		                      json_pack("{s:s, s:s, s:s, s:[o]}", "class", "OPERATOR",
		                                "type", "OPERATOR_IS_NULL", "alias", "", "children",
		                                ast_new_column(t->scan->name, t->column)));
	return plan_any_of(TAKE_PTR(any));
}

/* Appends the ranges of the candidates that meet the conditions. Returns false if the ranges are not known. */
static bool add_ranges(const struct target *t, const struct plan_projection *how,
                       struct plan_lookup *lookup, json_t *conditions, json_t *to)
{
	struct plan_run span = { 0 };
	if (!json_array_size(conditions) || !span_of(t, &span))
		return false;
	_cleanup_json_ json_t *from = candidates_of(t, span),
			      *position = ast_new_column(t->scan->name, POSITION);
	_cleanup_(plan_runs_clear) plan_runs runs = { 0 };
	const struct plan_question question = { position, from, span.last - span.first, conditions,
		                                RUNS_MAX };
	if (!plan_lookup_ask(lookup, &question, &runs))
		return false;
	(void)json_array_append_new(to, ranges_of(t, how, span, &runs));
	return true;
}

static struct plan_projection projection_of(const struct target *t, bool shifted)
{
	return (struct plan_projection){ t->scan->name, t->column, t->kind == TYPES_DATETIME,
		                         shifted, NULL };
}

/* == evaluation ============================================================================================== */
static void evaluate(const struct target *t, bool shifted, const json_t *undecided, bool *used,
                     json_t *to)
{
	_cleanup_(plan_projection_clear) struct plan_projection how = projection_of(t, shifted);
	_cleanup_json_ json_t *conditions = json_array();
	autofree bool *projected = xcalloc(json_array_size(undecided) + 1, sizeof(*projected));
	DATA_EACH(e, undecided)
		projected[e_at] = json_array_append_new(conditions, plan_project(&how, e)) == 0;
	if (!add_ranges(t, &how, &(struct plan_lookup){ .pruner = t->pruner, .scan = t->scan },
	                conditions, to))
		return;
	for (size_t i = 0; i < json_array_size(undecided); i++)
		used[i] |= projected[i];
}

void plan_evaluate_ranges(struct plan_pruner *p, struct plan_scan *s, const struct plan_axes *axes,
                          json_t *undecided)
{
	_cleanup_json_ json_t *columns = plan_columns_in(undecided, s->name);
	autofree bool *used = xcalloc(json_array_size(undecided) + 1, sizeof(*used));
	DATA_EACH(column, columns) {
		const struct target t = target_of(p, s, axes, column);
		if (t.axis == PLAN_AXIS_DAYS || t.axis == PLAN_AXIS_INTEGERS)
			evaluate(&t, false, undecided, used, s->conditions);
		if (t.axis == PLAN_AXIS_DAYS && t.kind == TYPES_DATETIME)
			evaluate(&t, true, undecided, used, s->conditions);
	}
	for (size_t i = json_array_size(undecided); i-- > 0;)
		if (used[i])
			json_array_remove(undecided, i);
}

/* == lookups ================================================================================================= */
static struct plan_lookup lookup_of(const struct target *t, const struct plan_reading *r)
{
	return (struct plan_lookup){ .pruner = t->pruner,
		                     .scan = t->scan,
		                     .reading = r,
		                     .scan_rows = t->axes->rows,
		                     .needs_dates = t->axis == PLAN_AXIS_DATE_KEY };
}

static void look_up_span(const struct target *t, bool shifted, const struct plan_reading *r,
                         json_t *to)
{
	_cleanup_(plan_projection_clear) struct plan_projection how = projection_of(t, shifted);
	_cleanup_(plan_lookup_clear) struct plan_lookup lookup = lookup_of(t, r);
	_cleanup_json_ json_t *conditions = json_array();
	for (size_t i = 0; i < r->conditions.n; i++) {
		const struct plan_condition *c = r->conditions.v[i];
		_cleanup_json_ json_t *e =
			plan_is_link(c, t->scan) ? plan_project(&how, c->e) : NULL;
		if (e && plan_lookup_add(&lookup, c))
			json_array_append(conditions, e);
	}
	(void)add_ranges(t, &how, &lookup, conditions, to);
}

/* A widening cast changes no integer. */
static bool is_target(const struct target *t, const json_t *e)
{
	const char *relation = NULL, *column = NULL;
	if (data_is(e, "type_expr.type_name", "BIGINT"))
		e = json_object_get(e, "child");
	return ast_column(e, &relation, &column) && strcmp(relation, t->scan->name) == 0 &&
	       strcmp(column, t->column) == 0;
}

enum side { EQUALS, AT_LEAST, AT_MOST };

/* The integers of a key need no span: the other side of the comparison lists them. from may be NULL. */
static void look_up_keys(const struct target *t, const struct plan_reading *r,
                         const struct plan_condition *link, enum side side, json_t *value,
                         json_t *from, json_t *to)
{
	_cleanup_(plan_lookup_clear) struct plan_lookup lookup = lookup_of(t, r);
	_cleanup_(plan_runs_clear) plan_runs runs = { 0 };
	_cleanup_json_ json_t *none = json_array(), *any = json_array();
	const struct plan_question question = { value, from, 1, none, RUNS_MAX };
	if (!plan_lookup_add(&lookup, link) || !plan_lookup_ask(&lookup, &question, &runs))
		return;
	for (size_t i = 0; i < runs.n; i++)
		json_array_append_new(
			any,
			within(t, NULL,
		               (struct plan_run){ side == AT_MOST ? INT64_MIN : runs.v[i].first,
		                                  side == AT_LEAST ? INT64_MAX : runs.v[i].last }));
	json_array_append_new(to, plan_any_of(TAKE_PTR(any)));
}

static void look_up_link(const struct target *t, const struct plan_reading *r,
                         const struct plan_condition *c, json_t *to)
{
	const struct str type = str_of(ast_type(c->e));
	json_t *left = json_object_get(c->e, "left"), *right = json_object_get(c->e, "right"),
	       *query = data_get(c->e, "subquery.node");
	const bool turned = is_target(t, right), less = str_starts(type, "COMPARE_LESS");
	if ((turned || is_target(t, left)) &&
	    (less || str_eqs(type, "COMPARE_EQUAL") || str_starts(type, "COMPARE_GREATER")))
		look_up_keys(t, r, c,
		             str_eqs(type, "COMPARE_EQUAL") ? EQUALS
		             : less == turned               ? AT_LEAST
		                                            : AT_MOST,
		             turned ? left : right, NULL, to);
	if (str_eqs(type, "COMPARE_BETWEEN") && is_target(t, json_object_get(c->e, "input"))) {
		look_up_keys(t, r, c, AT_LEAST, json_object_get(c->e, "lower"), NULL, to);
		look_up_keys(t, r, c, AT_MOST, json_object_get(c->e, "upper"), NULL, to);
	}
	if (data_is(c->e, "subquery_type", "ANY") &&
	    data_is(c->e, "comparison_type", "COMPARE_EQUAL") &&
	    is_target(t, json_object_get(c->e, "child"))) {
		const json_t *items = plan_output_of("", NULL, query).names;
		_cleanup_json_ json_t *from = ast_new_subquery(json_incref(query), "__keys"),
				      *key = ast_new_column("__keys", data_text(items, "0.alias"));
		look_up_keys(t, r, c, EQUALS, key, from, to);
	}
}

static void look_up(struct plan_pruner *p, const struct plan_scan *s, const struct plan_axes *axes,
                    const struct plan_reading *r, json_t *to)
{
	_cleanup_json_ json_t *links = json_array();
	for (size_t i = 0; i < r->conditions.n; i++)
		if (plan_is_link(r->conditions.v[i], s))
			json_array_append(links, r->conditions.v[i]->e);
	_cleanup_json_ json_t *columns = plan_columns_in(links, s->name);
	DATA_EACH(column, columns) {
		const struct target t = target_of(p, s, axes, column);
		if (t.axis == PLAN_AXIS_DAYS)
			look_up_span(&t, false, r, to);
		if (t.axis == PLAN_AXIS_DAYS && t.kind == TYPES_DATETIME)
			look_up_span(&t, true, r, to);
		for (size_t i = 0; t.axis > PLAN_AXIS_DAYS && i < r->conditions.n; i++)
			if (plan_is_link(r->conditions.v[i], s) &&
			    json_array_size(to) < LOOKUPS_MAX)
				look_up_link(&t, r, r->conditions.v[i], to);
	}
}

void plan_look_up_ranges(struct plan_pruner *p, struct plan_scan *s, const struct plan_axes *axes)
{
	const struct plan_readings *readings = plan_readings_of(p, s);
	_cleanup_json_ json_t *alternatives = json_array();
	bool found = false;
	for (size_t i = 0; readings && i < readings->all.n; i++) {
		json_t *ranges = json_array();
		json_array_append_new(alternatives, ranges);
		look_up(p, s, axes, &readings->all.v[i], ranges);
		found |= json_array_size(ranges) > 0;
	}
	if (found && readings->all.n == 1) {
		json_array_extend(s->conditions, json_array_get(alternatives, 0));
		return;
	}
	/* One reader of a shared CTE may choose its period in a calendar, and another by literals. */
	DATA_EACH(ranges, found ? alternatives : NULL) {
		_cleanup_json_ json_t *own =
			plan_reading_conjuncts(p->q, s, &readings->all.v[ranges_at]);
		json_array_extend(ranges, own);
	}
	if (found)
		plan_add_alternatives(s, alternatives);
}
