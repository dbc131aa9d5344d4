#include "engine/sql/plancache/computed.h"

#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/parameter.h"
#include "engine/planner/bind/fold.h"
#include "engine/sql/plancache/parameters_priv.h"
#include "lib/data/json.h"

enum { DEPTH_MAX = 256 }; /* Deeper constants stay in the plan. */

/* NOLINTNEXTLINE(misc-no-recursion): at most DEPTH_MAX levels */
static void find_comparisons(json_t *tree, int depth, json_t *found)
{
	const char *key = NULL;
	json_t *value = NULL;
	if (depth == DEPTH_MAX)
		return;
	if (str_starts(str_of(ast_type(tree)), "COMPARE_"))
		json_array_append(found, tree);
	DATA_EACH(item, tree)
		find_comparisons(item, depth + 1, found);
	json_object_foreach(tree, key, value)
	{
		if (sql_parameter_clause(key))
			find_comparisons(value, depth + 1, found);
	}
}

static json_t *comparisons_of(json_t *tree)
{
	json_t *found = json_array();
	find_comparisons(tree, 0, found);
	return found;
}

/* Returns the operands after the first, except for those of IN. */
static json_t *bounds_of(const json_t *comparison)
{
	static const char *const keys[] = { "right", "lower", "upper" };
	json_t *bounds = json_array();
	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		(void)json_array_append(bounds, json_object_get(comparison, keys[i]));
	return bounds;
}

/* Returns the candidate's mark. */
static json_t *add_parameter(struct sql_marker *m, json_t *text, enum types_kind type)
{
	struct sql_parameters *p = m->parameters;
	json_array_append(p->texts, text);
	p->v[p->n] = (struct sql_parameter){ .type = type };
	m->counts[p->n] = 1;
	return sql_parameter_candidate(p->n++, type);
}

size_t sql_parameters_written(const struct sql_parameters *p)
{
	size_t n = p->n;
	while (n && !p->v[n - 1].len)
		n--;
	return n;
}

/* == dates =================================================================================================== */
static int stop_at_candidate(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return json_object_get(node, AST_CANDIDATE) ? -1 : 0;
}

static int accept_candidate(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	(void)json_object_set(node, AST_PARAMETER, data_get(node, AST_CANDIDATE ".number"));
	(void)json_object_del(node, AST_CANDIDATE);
	return 0;
}

static int drop_candidate(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	(void)json_object_del(node, AST_CANDIDATE);
	return 0;
}

/* The written parameters in e move to its source. */
static void mark_date(struct sql_marker *m, json_t *e)
{
	_cleanup_json_ json_t *text = bind_moment_text(e, NULL);
	if (!text || m->parameters->n == SQL_PARAMETERS_MAX)
		return;
	json_t *source = json_deep_copy(e),
	       *mark = add_parameter(m, text, sql_parameter_string_type(data_str(text)));
	(void)ast_walk(source, accept_candidate, NULL, NULL);
	(void)ast_walk(e, drop_candidate, NULL, NULL);
	json_array_append_new(m->sources, source);
	json_object_set(mark, "text", text);
	json_object_set_new(e, AST_FOLDED_CANDIDATE, mark);
}

/* The binder accepts both bounds of BETWEEN or neither, so one without written parameters is marked too. */
static void mark_dates(struct sql_marker *m, const json_t *comparison)
{
	_cleanup_json_ json_t *bounds = bounds_of(comparison);
	bool computes = false;
	DATA_EACH(e, bounds)
		computes |= ast_is(e, "FUNCTION") || ast_is(e, "CALL");
	if (!computes || ast_walk(bounds, stop_at_candidate, NULL, NULL) == 0)
		return;
	DATA_EACH(e, bounds)
		if (!ast_is(e, "CONSTANT"))
			mark_date(m, e);
}

/* The amount of any other interval is pinned. Its mark would only keep equal expressions from matching. */
static int pin_amount(void *marker, json_t *node, struct err *err)
{
	struct sql_marker *m = marker;
	json_t *amount =
		data_is(node, "type_expr.type_name", "DOUBLE") ? data_get(node, "child") : NULL;
	const json_t *number = data_get(amount, AST_CANDIDATE ".number");
	(void)err;
	if (number) {
		m->counts[json_integer_value(number)] = -1;
		json_object_del(amount, AST_CANDIDATE);
	}
	return 0;
}

/* == policies ================================================================================================ */
/* Returns TYPES_UNKNOWN unless a written parameter could have become this constant. */
static enum types_kind type_of(const json_t *e)
{
	const struct str text = data_str(data_get(e, "literal.text"));
	int64_t number = 0;
	if (plan_constant(e, "STRING") && strlen(text.p) == text.len)
		return sql_parameter_string_type(text);
	if (!ast_int(e, &number) || number == INT64_MIN)
		return TYPES_UNKNOWN;
	autofree char *printed = xasprintf("%lld", (long long)number);
	return str_eqs(text, printed) ? TYPES_BIGINT : TYPES_UNKNOWN;
}

/* Returns the constants that become parameters. The tree must not share nodes. */
static json_t *constants_of(json_t *policy)
{
	json_t *constants = json_array();
	_cleanup_json_ json_t *comparisons = comparisons_of(
		json_object_get(policy, "column") ? NULL : json_object_get(policy, "body"));
	DATA_EACH(comparison, comparisons) {
		_cleanup_json_ json_t *operands = bounds_of(comparison);
		(void)json_array_append(operands, json_object_get(comparison, "left"));
		(void)json_array_extend(operands, json_object_get(comparison, "children"));
		DATA_EACH(e, operands) {
			json_t *constant = ast_is(e, "CAST") ? json_object_get(e, "child") : e;
			const enum types_kind type = type_of(constant);
			if (constant == e ? type != TYPES_UNKNOWN : types_is_time(types_of(type)))
				json_array_append(constants, constant);
		}
	}
	if (json_array_size(constants) > SQL_PARAMETERS_MAX)
		json_array_clear(constants);
	return constants;
}

/* Moves the texts of the policy's constants into the shape. */
static struct sql_shape take_shape(const json_t *policy, const json_t *constants)
{
	json_t *values = json_array();
	DATA_EACH(e, constants) {
		json_object_set_new(e, AST_CANDIDATE, sql_parameter_candidate(e_at, type_of(e)));
		json_array_append(values, data_get(e, "literal.text"));
		json_object_del(json_object_get(e, "literal"), "text");
	}
	autofree char *text = data_json_text(policy);
	return (struct sql_shape){ sql_answer_digest(str_of(text)), values };
}

struct sql_shape sql_shape_of(const json_t *policy)
{
	_cleanup_json_ json_t *blank = json_deep_copy(policy), *constants = constants_of(blank);
	return take_shape(blank, constants);
}

/* The binder accepts a date as a parameter only on the right, so `since <= day` becomes `day >= since`. */
static void put_date_right(json_t *comparison)
{
	static const char *const mirrors[][2] = { { "COMPARE_EQUAL", "COMPARE_EQUAL" },
		                                  { "COMPARE_NOTEQUAL", "COMPARE_NOTEQUAL" },
		                                  { "COMPARE_LESSTHAN", "COMPARE_GREATERTHAN" },
		                                  { "COMPARE_LESSTHANOREQUALTO",
		                                    "COMPARE_GREATERTHANOREQUALTO" } };
	_cleanup_json_ json_t *left = json_incref(json_object_get(comparison, "left"));
	if (!ast_is(left, "CAST") || !data_get(left, "child." AST_CANDIDATE))
		return;
	for (size_t i = 0; i < ARRAY_LEN(mirrors); i++) {
		const bool is_first = data_is(comparison, "type", mirrors[i][0]);
		if (!is_first && !data_is(comparison, "type", mirrors[i][1]))
			continue;
		json_object_set_new(comparison, "type", json_string(mirrors[i][is_first]));
		json_object_set(comparison, "left", json_object_get(comparison, "right"));
		json_object_set(comparison, "right", left);
		return;
	}
}

void sql_marker_add_policy(struct sql_marker *m, const char *attachment, json_t *policy)
{
	(void)json_object_set_new(policy, "body", json_deep_copy(json_object_get(policy, "body")));
	_cleanup_json_ json_t *constants = constants_of(policy);
	if (m->parameters->n + json_array_size(constants) > SQL_PARAMETERS_MAX) {
		json_object_set_new(m->unmarked, attachment, json_true());
		return;
	}
	const struct sql_shape shape = take_shape(policy, constants);
	sql_dependencies_add(&m->shapes, (struct sql_dependency){ SQL_ON_SHAPE, .text = attachment,
	                                                          .answer = shape.digest });
	DATA_EACH(e, constants) {
		json_t *text = json_array_get(shape.values, e_at);
		json_object_set(json_object_get(e, "literal"), "text", text);
		json_object_set_new(e, AST_CANDIDATE, add_parameter(m, text, type_of(e)));
	}
	json_decref(shape.values);
	_cleanup_json_ json_t *comparisons = comparisons_of(json_object_get(policy, "body"));
	DATA_EACH(comparison, comparisons)
		put_date_right(comparison);
	if (json_array_size(constants))
		json_array_append_new(m->sources, json_string(attachment));
}

/* == the marker ============================================================================================== */
void sql_marker_init(struct sql_marker *m, struct sql_parameters *p, json_t *ast)
{
	*m = (struct sql_marker){ p, .sources = json_array(), .unmarked = json_object() };
	for (const size_t written = sql_parameters_written(p); p->n > written;)
		json_array_remove(p->texts, --p->n);
	sql_parameters_mark(p, ast, m->counts);
	_cleanup_json_ json_t *comparisons = comparisons_of(ast);
	DATA_EACH(comparison, comparisons)
		mark_dates(m, comparison);
	(void)ast_walk(ast, pin_amount, m, NULL);
}

void sql_marker_release(struct sql_marker *m)
{
	json_decref(m->sources);
	json_decref(m->unmarked);
	sql_dependencies_clear(&m->shapes);
}

void sql_marker_dependencies(const struct sql_marker *m, const struct sql_dependencies *of_query,
                             struct sql_dependencies *ret)
{
	*ret = (struct sql_dependencies){ .unknown = of_query->unknown || m->shapes.unknown };
	for (size_t i = 0; i < of_query->list.n; i++) {
		const struct sql_dependency *d = &of_query->list.v[i], *shape = NULL;
		if (d->kind == SQL_ON_POLICY && !json_object_get(m->unmarked, d->text))
			shape = sql_dependencies_find(
				&m->shapes,
				&(struct sql_dependency){ SQL_ON_SHAPE, .text = d->text });
		sql_dependencies_add(ret, shape ? *shape : *d);
	}
}

/* == a run =================================================================================================== */
json_t *sql_computed_texts(const json_t *sources, const enum types_kind *types, json_t *written,
                           const json_t *policies)
{
	json_t *texts = json_copy(written);
	DATA_EACH(source, sources) {
		if (json_is_string(source)) {
			(void)json_array_extend(
				texts, json_object_get(policies, json_string_value(source)));
			continue;
		}
		_cleanup_json_ json_t *text = bind_moment_text(source, written);
		const bool fits = text && sql_parameter_string_type(data_str(text)) ==
		                                  types[json_array_size(texts)];
		json_array_append(texts, fits ? text : json_null());
	}
	return texts;
}
