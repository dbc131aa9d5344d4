#include "engine/planner/query/prune/tuples.h"

#include "engine/parser/ast/ast.h"
#include "engine/planner/query/prune/lookup.h"
#include "engine/planner/query/rules.h"
#include "lib/data/json.h"

#define POSITION "__position"

struct evaluation {
	const struct plan_scan *scan;
	const struct plan_tuples *tuples;
	json_t *listed; /* The array of tuples, listed on first use. */
	bool *passing;
};

static bool reads_only_tuples(const struct evaluation *v, json_t *e)
{
	_cleanup_json_ json_t *columns = plan_columns_in(e, v->scan->name);
	DATA_EACH(column, columns)
		if (!json_object_get(v->tuples->columns, json_string_value(column)))
			return false;
	return json_array_size(columns);
}

/* One JSON text is parsed much faster than VALUES. */
static json_t *column_of(const struct evaluation *v, const char *name)
{
	const json_t *column = json_object_get(v->tuples->columns, name);
	_cleanup_json_ json_t *texts = json_array();
	DATA_EACH(tuple, v->listed) {
		json_t *text = json_array_get(tuple, (size_t)data_get_int(column, "at", 0));
		json_array_append(texts, text ? text : json_null());
	}
	autofree char *all = data_json_text(texts);
	json_t *value = ast_new_call2(
		"list_extract",
		ast_new_cast(ast_new_cast(ast_new_string(all), "JSON"), "VARCHAR[]"),
		ast_new_operator("+", ast_new_column("__range", POSITION), ast_new_int(1)));
	if (json_object_get(column, "padded"))
		value = ast_new_call1("rtrim", value);
	return ast_alias(ast_new_try_cast(value, plan_column_type(v->scan->table, name)), name);
}

/* Returns a derived table of the tuples, named like the scan. */
static json_t *candidates_of(const struct evaluation *v, json_t *conditions)
{
	_cleanup_json_ json_t *columns = plan_columns_in(conditions, v->scan->name);
	json_t *range = ast_new_table_function(
		ast_new_call1("range", ast_new_int((int64_t)json_array_size(v->listed))));
	json_array_append_new(json_object_get(range, "column_name_alias"), json_string(POSITION));
	json_t *items = json_pack("[o]", ast_alias(ast_new_column("__range", POSITION), POSITION));
	DATA_EACH(column, columns)
		json_array_append_new(items, column_of(v, json_string_value(column)));
	return ast_new_subquery(ast_new_select(items, ast_alias(range, "__range"), NULL),
	                        v->scan->name);
}

static bool narrow(struct evaluation *v, struct plan_lookup *lookup, json_t *conditions)
{
	if (!json_array_size(conditions))
		return false;
	if (!v->listed)
		v->listed = v->tuples->list(v->tuples->arg);
	const size_t n = json_array_size(v->listed);
	_cleanup_json_ json_t *from = candidates_of(v, conditions),
			      *position = ast_new_column(v->scan->name, POSITION);
	_cleanup_(plan_runs_clear) plan_runs runs = { 0 };
	const struct plan_question question = { position, from, (int64_t)n, conditions, n + 1 };
	if (!plan_lookup_ask(lookup, &question, &runs))
		return false;
	bool *passing = xcalloc(n + 1, sizeof(*passing));
	for (size_t i = 0; i < runs.n; i++)
		for (size_t at = (size_t)runs.v[i].first; at <= (size_t)runs.v[i].last && at < n;
		     at++)
			passing[at] = !v->passing || v->passing[at];
	free(v->passing);
	v->passing = passing;
	return true;
}

static void evaluate(struct plan_pruner *p, struct evaluation *v, json_t *conditions)
{
	_cleanup_json_ json_t *ours = json_array(), *rest = json_array();
	DATA_EACH(e, conditions)
		json_array_append(reads_only_tuples(v, e) ? ours : rest, e);
	if (!narrow(v, &(struct plan_lookup){ .pruner = p, .scan = v->scan }, ours))
		return;
	json_array_clear(conditions);
	json_array_extend(conditions, rest);
}

static bool is_linked(const struct plan_pruner *p, const struct plan_condition *c)
{
	for (size_t i = 0; i < p->linked.n; i++)
		if (p->linked.v[i] == c)
			return true;
	return false;
}

static void look_up(struct plan_pruner *p, struct evaluation *v, const struct plan_reading *r)
{
	_cleanup_(plan_lookup_clear) struct plan_lookup lookup = {
		.pruner = p, .scan = v->scan, .reading = r, .scan_rows = v->tuples->rows
	};
	_cleanup_json_ json_t *conditions = json_array();
	for (size_t i = 0; i < r->conditions.n; i++) {
		const struct plan_condition *c = r->conditions.v[i];
		if (plan_is_link(c, v->scan) && !is_linked(p, c) && reads_only_tuples(v, c->e) &&
		    plan_lookup_add(&lookup, c))
			json_array_append(conditions, c->e);
	}
	(void)narrow(v, &lookup, conditions);
}

bool *plan_passing_tuples(struct plan_pruner *p, const struct plan_scan *s,
                          const struct plan_tuples *tuples, json_t *conditions)
{
	struct evaluation v = { .scan = s, .tuples = tuples };
	if (!json_object_size(tuples->columns))
		return NULL;
	evaluate(p, &v, conditions);
	const struct plan_readings *readings =
		plan_pruner_applies(p, PLAN_RULE_LOOKUP) ? plan_readings_of(p, s) : NULL;
	if (readings && readings->all.n == 1)
		look_up(p, &v, readings->all.v);
	json_decref(v.listed);
	return v.passing;
}
