/* Trino's rules for REAL, NaN and NULL elements. They apply to ordinary operators and functions, so the parser marks those
 * (AST_TRINO). */
#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/translate/macro.h"
#include "engine/planner/bind/derived.h"
#include "engine/planner/bind/typed_trino.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

enum { MACRO_MAX = 64 * 1024, NESTING_MAX = 8 };
/* At most this many columns of one expression are traced to their definitions. */
enum { TRACED_MAX = 32 };

static int stop_at_unrepeatable(void *arg, json_t *node, struct err *err)
{
	const struct plan_function *f = plan_function_of(node);
	(void)arg;
	(void)err;
	return -(ast_is(node, "SUBQUERY") || (f && f->flags & PLAN_FN_VOLATILE));
}

/* Returns true if the comparison can stay unchanged beside a stricter conjunct. Hash joins and pruning need the plain comparison. */
static bool can_stay(json_t *e, enum ast_trino mark)
{
	return mark == AST_TRINO_FILTER && ast_walk(e, stop_at_unrepeatable, NULL, NULL) == 0;
}

static void add_conjunct(json_t *e, json_t *stricter)
{
	_cleanup_json_ json_t *both = json_pack("[o,o]", ast_alias(json_copy(e), ""), stricter);
	plan_become(e, ast_and(both));
}

/* == warnings ================================================================================================ */
bool bind_trino_warn(struct typed *t, const char *topic)
{
	static const char *const warnings[][2] = {
		{ "char", "CHAR is not padded with spaces, unlike in Trino; use rpad or VARCHAR" },
		{ "json", "A DECIMAL in JSON loses its trailing zeros, unlike in Trino; cast it to "
		          "VARCHAR to keep them" },
		{ "percentile", "approx_percentile of 40 or more values is an estimate that can "
		                "differ from Trino's" },
		{ "regexp",
		  "A regular expression runs on RE2 without translation, so $, \\b, classes "
		  "and empty matches can differ from Trino's" },
		{ "timestamp",
		  "A timestamp as text has 3 decimal places, or 6 if needed, which can "
		  "differ from Trino's; cast it to timestamp(p) first" },
	};
	for (size_t i = 0; topic && i < ARRAY_LEN(warnings); i++) {
		if (strcmp(topic, warnings[i][0]) != 0)
			continue;
		const size_t before = json_array_size(t->q->warnings);
		bind_typed_add_warning(t, warnings[i][1]);
		t->q->n_advice += json_array_size(t->q->warnings) - before;
		return true;
	}
	return false;
}

/* == REAL ==================================================================================================== */
bool bind_trino_meet_as_reals(json_t *const *items, struct types_type *types, size_t n)
{
	bool any = false;
	for (size_t i = 0; i < n; i++) {
		any |= types[i].kind == TYPES_FLOAT;
		if (types[i].kind != TYPES_FLOAT && types[i].kind != TYPES_NULL &&
		    !types_is_exact(types[i]))
			return false;
	}
	for (size_t i = 0; any && i < n; i++) {
		/* The scan can round a DOUBLE to 32 bits, but not these types. */
		if (types[i].kind == TYPES_DECIMAL || types[i].kind == TYPES_BIGINT)
			plan_cast(items[i], "DOUBLE");
		if (types[i].kind != TYPES_FLOAT)
			plan_cast(items[i], "FLOAT");
		types[i] = types_of(TYPES_FLOAT);
	}
	return any;
}

/* DuckDB and the scan compute FLOATs in 32 bits, and overflow to Infinity. */
struct types_type bind_trino_real_operator(json_t *e)
{
	if (bind_is_one_of(ast_str(e, "function_name"), "/ %"))
		bind_typed_divide_by(ast_argument(e, 1));
	return types_of(TYPES_FLOAT);
}

/* == NaN ===================================================================================================== */
static int stop_at_nan(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -(str_caseeqs(str_of(plan_constant(node, "STRING")), "nan") ||
	         bind_is_one_of(ast_str(node, "function_name"),
	                        "roost_trino_acos roost_trino_asin roost_trino_ln roost_trino_log "
	                        "roost_trino_log10 roost_trino_log2 roost_trino_power "
	                        "roost_trino_sqrt roost_trino_double"));
}

static int stop_at_external_real(const struct typed *t, const json_t *node)
{
	const char *relation = NULL, *name = NULL;
	const struct plan_scan *s =
		ast_column(node, &relation, &name) ? plan_query_find(t->q, relation) : NULL;
	if (!s || !s->table->lake)
		return 0;
	const enum types_kind kind = types_parse(plan_column_type(s->table, name)).kind;
	return -(kind == TYPES_FLOAT || kind == TYPES_DOUBLE);
}

static int stop_at_nan_source(void *typed, json_t *node, struct err *err)
{
	return stop_at_nan(NULL, node, err) < 0 ? -1 : stop_at_external_real(typed, node);
}

struct trace {
	struct typed *t;
	int columns;
};

/* NOLINTNEXTLINE(misc-no-recursion): TRACED_MAX */
static int stop_at_possible_nan(void *arg, json_t *node, struct err *err)
{
	struct trace *trace = arg;
	struct typed *t = trace->t;
	const char *relation, *name;
	if (stop_at_nan(NULL, node, err) < 0)
		return -1;
	const bool resolved = ast_column(node, &relation, &name);
	if (!ast_is(node, "COLUMN_REF") || (resolved && plan_query_find(t->q, relation)))
		return stop_at_external_real(t, node);
	if (!t->has_sought_nan)
		t->computes_nan = ast_walk(t->q->node, stop_at_nan_source, t, NULL) < 0;
	t->has_sought_nan = true;
	if (!t->computes_nan)
		return 0;
	json_t *definition = resolved && trace->columns++ < TRACED_MAX
	                             ? bind_derived_item(t->q->node, relation, name)
	                             : NULL;
	return definition ? ast_walk(definition, stop_at_possible_nan, trace, err) : -1;
}

/* The values of Roost's own tables are assumed to be numbers. Otherwise no zone map or materialized view could serve a DOUBLE. */
static bool may_be_nan(struct typed *t, json_t *e, struct types_type type)
{
	return (type.kind == TYPES_FLOAT || type.kind == TYPES_DOUBLE) &&
	       ast_walk(e, stop_at_possible_nan, &(struct trace){ .t = t }, NULL) < 0;
}

void bind_trino_negate(json_t *e)
{
	plan_become(e, sql_macro("(x) -> -x", json_pack("[o]", ast_alias(json_copy(e), ""))));
}

/* Rewrites a maximum as the minimum of the negated values, because Trino skips NaN while DuckDB treats it as the greatest number. */
static bool skip_nan(const struct typed_call *c, const char *name, struct types_type *ret)
{
	const bool plain = c->n == 1 && strcmp(name, "max") == 0;
	if ((!plain && (c->n != 2 || strcmp(name, "duck_arg_max_null") != 0)) ||
	    !may_be_nan(c->t, c->args[c->n - 1], c->types[c->n - 1]))
		return false;
	bind_trino_negate(c->args[c->n - 1]);
	json_object_set_new(c->e, "function_name", json_string(plain ? "min" : "arg_min_null"));
	if (plain)
		bind_trino_negate(c->e);
	*ret = c->types[0];
	return true;
}

/* In Trino, NaN is neither equal to a number nor greater. */
static void compare_reals(struct typed *t, json_t *e, enum ast_trino mark, struct types_type type)
{
	json_t *a = json_object_get(e, "left"), *b = json_object_get(e, "right");
	static const struct {
		const char *type, *macro;
		bool if_left, if_right; /* may be NaN */
	} rules[] = {
		{ "COMPARE_EQUAL", "(a, b) -> a = b AND (NOT isnan(a) OR b IS NULL)", true, true },
		{ "COMPARE_NOTEQUAL", "(a, b) -> a <> b OR (isnan(a) AND b IS NOT NULL)", true,
		  true },
		{ "COMPARE_GREATERTHAN", "(a, b) -> a > b AND (NOT isnan(a) OR b IS NULL)", true,
		  false },
		{ "COMPARE_GREATERTHANOREQUALTO",
		  "(a, b) -> a >= b AND (NOT isnan(a) OR b IS NULL)", true, false },
		{ "COMPARE_LESSTHAN", "(a, b) -> a < b AND (NOT isnan(b) OR a IS NULL)", false,
		  true },
		{ "COMPARE_LESSTHANOREQUALTO", "(a, b) -> a <= b AND (NOT isnan(b) OR a IS NULL)",
		  false, true },
	};
	for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
		if (strcmp(ast_type(e), rules[i].type) != 0)
			continue;
		if ((rules[i].if_left && !may_be_nan(t, a, type)) ||
		    (rules[i].if_right && !may_be_nan(t, b, type)))
			return;
		if (strcmp(rules[i].type, "COMPARE_NOTEQUAL") != 0 && can_stay(e, mark))
			/* The scan can test this form of NOT isnan(x). */
			add_conjunct(e, sql_macro("(x) -> x <= CAST('Infinity' AS DOUBLE)",
			                          json_pack("[O]", rules[i].if_left ? a : b)));
		else
			plan_become(e, sql_macro(rules[i].macro, json_pack("[O,O]", a, b)));
		return;
	}
}

/* == NULL elements =========================================================================================== */
struct equality {
	struct buf macro;
	bool has_map;
};

/* Appends an expression that is 1 if a and b differ, 2 if that is unknown, and 3 if they are equal.
 * NOLINTNEXTLINE(misc-no-recursion): NESTING_MAX */
static void add_verdict(struct equality *q, const char *a, const char *b, const char *type,
                        int depth)
{
	_cleanup_types_parts_ struct types_parts parts = types_split(type, NULL);
	struct buf *out = &q->macro;
	(void)buf_addf(out, "CASE WHEN %s IS NULL OR %s IS NULL THEN 2 ", a, b);
	if (parts.shape == TYPES_LEAF || depth == NESTING_MAX) {
		(void)buf_addf(out, "WHEN %s = %s THEN 3 ELSE 1 END", a, b);
		return;
	}
	if (parts.shape == TYPES_STRUCT) {
		(void)buf_adds(out, "ELSE list_min([3");
		for (size_t i = 0; i < parts.of.n && !out->overflow; i++) {
			autofree char *x = xasprintf("struct_extract_at(%s, %zu)", a, i + 1),
				      *y = xasprintf("struct_extract_at(%s, %zu)", b, i + 1);
			(void)buf_adds(out, ", ");
			add_verdict(q, x, y, parts.of.v[i].type, depth + 1);
		}
		(void)buf_adds(out, "]) END");
		return;
	}
	const bool map = parts.shape == TYPES_MAP;
	const char *keys = map ? "map_keys" : "";
	autofree char *x = xasprintf("%s[k%d]", a, depth), *y = xasprintf("%s[k%d]", b, depth);
	q->has_map |= map;
	(void)buf_addf(out, "WHEN len(%s(%s)) <> len(%s(%s)) THEN 1 ", keys, a, keys, b);
	if (map)
		(void)buf_addf(out, "WHEN NOT list_has_all(map_keys(%s), map_keys(%s)) THEN 1 ", a,
		               b);
	(void)buf_addf(out, "ELSE coalesce(list_min(list_transform(%s%s%s, k%d -> ",
	               map ? "map_keys(" : "generate_series(1, len(", a, map ? ")" : "))", depth);
	add_verdict(q, x, y, parts.of.v[parts.of.n - 1].type, depth + 1);
	(void)buf_adds(out, ")), 3) END");
}

static void compare_containers(json_t *e, const char *type, enum ast_trino mark)
{
	const bool equal = strcmp(ast_type(e), "COMPARE_EQUAL") == 0;
	if (!equal && strcmp(ast_type(e), "COMPARE_NOTEQUAL") != 0)
		return;
	struct equality q = { .macro = BUF_INIT(MACRO_MAX) };
	/* bind_typed_make_comparable() has turned a map into its sorted entries. */
	_cleanup_types_parts_ struct types_parts parts = types_split(type, NULL);
	autofree char *entries = parts.shape == TYPES_MAP
	                                 ? xasprintf("STRUCT(\"key\" %s, \"value\" %s)[]",
	                                             parts.of.v[0].type, parts.of.v[1].type)
	                                 : NULL;
	add_verdict(&q, "a", "b", entries ? entries : type, 0);
	autofree char *macro =
		xasprintf("(a, b) -> [%s][%s]", equal ? "FALSE, NULL, TRUE" : "TRUE, NULL, FALSE",
	                  buf_cstr(&q.macro));
	const bool fits = !q.macro.overflow;
	buf_free(&q.macro);
	if (!fits)
		return;
	json_t *exact = sql_macro(
		macro, json_pack("[O,O]", json_object_get(e, "left"), json_object_get(e, "right")));
	/* DuckDB's equality depends on the order of an inner map's keys. */
	if (equal && !q.has_map && can_stay(e, mark))
		add_conjunct(e, exact);
	else
		plan_become(e, exact);
}

void bind_trino_reject_null_elements(json_t *e, const char *type)
{
	struct equality q = { .macro = BUF_INIT(MACRO_MAX) };
	add_verdict(&q, "a", "a", type, 0);
	autofree char *macro = xasprintf(
		"(a) -> CASE WHEN a IS NOT NULL AND %s = 2 THEN error('IN with a subquery cannot "
		"compare an array, map or row with a NULL element as Trino does; use = in EXISTS') "
		"ELSE a END",
		q.macro.overflow ? "2" : buf_cstr(&q.macro));
	buf_free(&q.macro);
	plan_become(e, sql_macro(macro, json_pack("[o]", ast_alias(json_copy(e), ""))));
}

/* == entry points ============================================================================================ */
void bind_trino_compare(struct typed *t, json_t *e, enum ast_trino mark, struct types_type common)
{
	if (mark && common.nested)
		compare_containers(e, common.nested, mark);
	else if (mark)
		compare_reals(t, e, mark, common);
}

void bind_trino_in_list(json_t *e, struct types_type common)
{
	const json_t *operands = json_object_get(e, "children");
	const bool negated = data_is(e, "type", "COMPARE_NOT_IN");
	_cleanup_json_ json_t *differences = json_array();
	for (size_t i = 1; i < json_array_size(operands); i++) {
		json_t *differs = ast_new_compare("COMPARE_NOTEQUAL",
		                                  json_deep_copy(json_array_get(operands, 0)),
		                                  json_incref(json_array_get(operands, i)));
		compare_containers(differs, common.nested, AST_TRINO_VALUE);
		json_array_append_new(differences, differs);
	}
	json_t *absent = ast_and(differences);
	plan_become(e, negated ? absent : sql_macro("(x) -> NOT x", json_pack("[o]", absent)));
}

int bind_trino_extreme(const struct typed_call *c, json_t *arguments,
                       const struct plan_function **f, bool *ret_negated)
{
	const bool greatest = (*f)->rewrite == PLAN_RW_GREATEST;
	*ret_negated = false;
	if (!greatest && (*f)->rewrite != PLAN_RW_LEAST)
		return 0;
	autofree json_t **items = xcalloc(c->n + 1, sizeof(json_t *));
	autofree struct types_type *types = xcalloc(c->n + 1, sizeof(*types));
	bool numbers = true, has_nan = false;
	DATA_EACH(e, arguments) {
		/* A literal has no type yet, so a copy is bound. */
		_cleanup_json_ json_t *literal = ast_is(e, "ARGUMENT") ? NULL : json_deep_copy(e);
		items[e_at] = e;
		types[e_at] = c->types[e_at];
		if (literal && bind_typed_value(c->t, literal, &types[e_at]) < 0)
			return c->t->err->code;
		numbers &= types_is_numeric(types[e_at]);
		has_nan |=
			may_be_nan(c->t, literal ? literal : ast_argument(c->e, e_at), types[e_at]);
	}
	(void)bind_trino_meet_as_reals(items, types, c->n);
	*ret_negated = greatest && numbers && has_nan;
	for (size_t i = 0; *ret_negated && i < c->n; i++)
		bind_trino_negate(items[i]);
	*f = *ret_negated ? plan_function("least") : *f;
	return 0;
}

bool bind_trino_call(const struct typed_call *c, const char *name, struct types_type *ret)
{
	if (c->n == 3 && strcmp(name, "if") == 0)
		(void)bind_trino_meet_as_reals(c->args + 1, c->types + 1, 2);
	if (c->n == 2 && bind_is_one_of(name, "+ - * %") &&
	    bind_trino_meet_as_reals(c->args, c->types, 2)) {
		*ret = bind_trino_real_operator(c->e);
		return true;
	}
	if (c->n != 1 || c->types[0].kind != TYPES_FLOAT || !bind_is_one_of(name, "sum avg"))
		return skip_nan(c, name, ret);
	plan_become(c->e, ast_new_cast(ast_alias(json_copy(c->e), ""), "FLOAT"));
	*ret = types_of(TYPES_FLOAT);
	return true;
}
