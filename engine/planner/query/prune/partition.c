/* Which partitions a scan need not read: those of which no row can pass its filters. */
#include "engine/planner/query/prune/partition.h"

#include <string.h>
#include <strings.h>

#include "engine/catalog/state/partition/partition_index.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/real_cast.h"
#include "engine/parser/ast/parameter.h"
#include "engine/planner/query/prune/date_parse.h"
#include "lib/base/str.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

/* Other casts may round the value or change how it is written. */
static bool keeps_text(const char *type, const json_t *operand)
{
	const struct types_type to = types_parse(type);
	const char *text = plan_constant(operand, "STRING");
	if (to.kind == TYPES_VARCHAR)
		return text != NULL;
	if (types_is_exact(to))
		return text ? !strpbrk(text, ".eE")
		            : plan_constant(operand, "INTEGER") ||
		                       types_is_integer(types_parse(
					       data_text(operand, "type_expr.type_name")));
	return types_is_time(to);
}

const char *plan_constant_text(const json_t *node)
{
	bool dated = false;
	for (; ast_is(node, "CAST"); node = json_object_get(node, "child")) {
		const char *type = ast_str(json_object_get(node, "type_expr"), "type_name");
		if (!keeps_text(type, json_object_get(node, "child")))
			return NULL;
		dated |= types_parse(type).kind == TYPES_DATE;
	}
	const char *text = plan_constant(node, "STRING");
	if (text && dated && strchr(text, ':')) /* the cast takes its time away */
		return NULL;
	return text ? text : plan_constant(node, "INTEGER");
}

const char *plan_scan_constant(const struct plan_scan *s, const json_t *node)
{
	const json_t *number = s->parameters ? json_object_get(node, AST_PARAMETER) : NULL;
	return number && plan_constant_text(node)
	               ? json_string_value(
				 json_array_get(s->parameters, (size_t)json_integer_value(number)))
	               : plan_constant_text(node);
}

struct row {
	const char *scan;
	json_t *of;
};

static int unqualify(void *arg, json_t *node, struct err *err)
{
	const struct row *r = arg;
	const char *relation, *name;
	(void)err;
	if (!ast_column(node, &relation, &name) || strcmp(relation, r->scan) != 0)
		return 0;
	if (!data_has(r->of, name))
		json_array_append_new(r->of, json_string(name));
	return json_array_remove(json_object_get(node, "column_names"), 0);
}

json_t *plan_row_expression(const struct plan_scan *s, const json_t *node, json_t *of)
{
	json_t *copy = ast_alias(ast_expanded(node), "");
	ast_canonical(copy);
	(void)ast_walk(copy, unqualify, &(struct row){ s->name, of }, NULL);
	return copy;
}

static bool is_field_of_time(const json_t *e)
{
	while (data_is(e, "function_name", "%") || data_is(e, "function_name", "//"))
		e = ast_argument(e, 0);
	return data_is(e, "function_name", "abs") &&
	       data_is(ast_argument(e, 0), "function_name", "roost_duration_micros");
}

/* Stored digests have the field of a string (take_field() of bind/typed_time.c) as a COALESCE. */
static void use_stored_field(json_t *node)
{
	json_t *of_time = json_object_get(node, "else_expr"),
	       *of_date = data_get(node, "case_checks.0.then_expr");
	if (!of_time || !is_field_of_time(of_time) ||
	    !data_is(of_date, "child.function_name", "date_part"))
		return;
	plan_become(node, ast_new_coalesce(json_incref(of_time), json_incref(of_date)));
	ast_canonical(node);
}

/* Tables store digests. Before format 13 date_diff was roost_units, which differs only in how it counts months. */
static int use_stored_name(void *arg, json_t *node, struct err *err)
{
	static const char *const calendar_units[] = { "month", "quarter", "year" };
	(void)arg;
	(void)err;
	(void)json_object_del(node, PLAN_OF_INTEGERS);
	(void)json_object_del(node, AST_LONG_REAL_CAST);
	use_stored_field(node);
	if (data_is(node, "function_name", "roost_try_time"))
		return json_object_set_new(node, "function_name", json_string("roost_time"));
	if (!data_is(node, "function_name", "roost_date_diff"))
		return 0;
	const char *unit = plan_constant(ast_argument(node, 0), "STRING");
	for (size_t i = 0; i < ARRAY_LEN(calendar_units); i++)
		if (!unit || strcasestr(unit, calendar_units[i]))
			return 0;
	return json_object_set_new(node, "function_name", json_string("roost_units"));
}

int64_t plan_row_digest(const struct plan_scan *s, const json_t *node)
{
	_cleanup_json_ json_t *of = json_array(), *own = plan_row_expression(s, node, of);
	(void)ast_walk(own, use_stored_name, NULL, NULL);
	autofree char *text = data_json_text(own);
	return (int64_t)(str_hash(str_of(text), 0) >> 1);
}

bool plan_is_partition_digest(const struct plan_table *t, size_t column, int64_t digest)
{
	const json_t *c = json_array_get(json_object_get(t->partitions->by, "columns"), column);
	return digest == data_get_int(c, "expression.digest", -1) ||
	       (digest && column < ARRAY_LEN(t->folded_digests) &&
	        digest == t->folded_digests[column]);
}

static int use_old_parser(void *found, json_t *node, struct err *err)
{
	(void)err;
	if (!data_is(node, "function_name", "roost_str_to_date"))
		return 0;
	*(bool *)found = true;
	return json_object_set_new(node, "function_name", json_string("roost_parse_time"));
}

/* An expression from before format 15 reads a two-digit %Y as a year below 100, and otherwise gives the same. */
static bool matches_old_parser(const struct plan_scan *s, const json_t *node, const json_t *stored)
{
	_cleanup_json_ json_t *old = json_deep_copy(node);
	bool found = false;
	(void)ast_walk(old, use_old_parser, &found, NULL);
	return found && types_is_time(types_parse(ast_str(stored, "type"))) &&
	       data_get_int(stored, "digest", -1) == plan_row_digest(s, old);
}

struct old_fields {
	const char *column;
	bool extracts, found; /* written as extract(HOUR FROM s), not as hour(s) */
};

/* Undoes take_field() of bind/typed_time.c. */
static int use_old_field(void *arg, json_t *node, struct err *err)
{
	struct old_fields *old = arg;
	(void)err;
	use_stored_field(node);
	json_t *part = data_get(node, "children.1.child"), *time = ast_argument(part, 1);
	const char *unit = plan_constant(ast_argument(part, 0), "STRING");
	if (!data_is(node, "type", "OPERATOR_COALESCE") || !unit ||
	    !is_field_of_time(data_get(node, "children.0")) ||
	    !data_is(ast_argument(time, 0), "column_names.1", old->column))
		return 0;
	old->found = true;
	plan_become(node,
	            old->extracts ? json_incref(part) : ast_new_call1(unit, json_incref(time)));
	return 0;
}

/* Before 0.4.1, hour(), minute() and second() read every string as a DATETIME. */
static bool matches_old_fields(const struct plan_scan *s, const json_t *node, const json_t *stored)
{
	for (int extracts = 0; extracts < 2; extracts++) {
		_cleanup_json_ json_t *copy = ast_expanded(node);
		struct old_fields old = { data_text(stored, "of.0"), extracts, false };
		(void)ast_walk(copy, use_old_field, &old, NULL);
		if (!old.found || data_get_int(stored, "digest", -1) == plan_row_digest(s, copy))
			return old.found;
	}
	return false;
}

/* Whether all strings of the partition's column start with one year, so that none is a TIME. */
static bool has_only_dates(const struct meta_partitions *p, size_t partition, size_t column)
{
	const json_t *bounds = meta_partition_bounds(p, partition, column);
	const char *least = data_text(bounds, "0");
	const size_t digits = strspn(least, "0123456789");
	return digits && (least[digits] == '-' || least[digits] == '/') &&
	       strncmp(least, data_text(bounds, "1"), digits + 1) == 0;
}

/* early: unless its text stays NULL, the bounds tell nothing about a partition in which this condition may hold; with `source`,
 * about one whose column may hold a TIME. */
static bool is_element(const struct plan_scan *s, const json_t *node, struct meta_condition *ret,
                       struct meta_condition *early)
{
	const char *relation, *name;
	bool plain = ast_column(node, &relation, &name), found = false;
	if (!node || (plain && strcmp(relation, s->name) != 0))
		return false;
	DATA_EACH(c, json_object_get(s->table->partitions->by, "columns")) {
		const json_t *e = json_object_get(c, "expression");
		if ((found && !ret->source) ||
		    (plain ? strcasecmp(ast_str(c, "name"), name) != 0 : !e))
			continue;
		if (!plain && !plan_is_partition_digest(s->table, c_at, plan_row_digest(s, node))) {
			if (matches_old_parser(s, node, e))
				*early = (struct meta_condition){ c_at, ast_str(e, "type"),
					                          .op = META_LESS,
					                          .text = "0100-01-01" };
			else if (matches_old_fields(s, node, e))
				*early =
					(struct meta_condition){ c_at, .text = "", .source = true };
			else
				continue;
		}
		ret->column = c_at;
		ret->source = plain && e;
		ret->type = plain ? plan_column_type(s->table, name) : ast_str(e, "type");
		found = *ret->type;
	}
	return found;
}

/* For a cast of a partition column. False: it does not keep the order. */
static bool follow_cast(const json_t *cast, struct meta_condition *ret)
{
	const char *name = data_text(cast, "type_expr.type_name");
	const enum types_kind from = types_parse(ret->type).kind, to = types_parse(name).kind;
	if (to == TYPES_DATETIME && from == TYPES_DATE)
		ret->type = "TIMESTAMP";
	else if (to == TYPES_BIGINT && (from == TYPES_INT || from == TYPES_SMALLINT))
		ret->type = "BIGINT";
	else if (to == TYPES_DATE && from == TYPES_DATETIME && !ret->unit)
		ret->unit = "day";
	else
		return from == to && from != TYPES_UNKNOWN && from != TYPES_DECIMAL;
	return true;
}

static bool find_column(const struct plan_scan *s, const json_t *node, struct meta_condition *ret,
                        struct meta_condition *early)
{
	ret->unit = NULL;
	if (is_element(s, node, ret, early))
		return true;
	if (ast_is(node, "CAST"))
		return find_column(s, json_object_get(node, "child"), ret, early) &&
		       follow_cast(node, ret);
	if (strcmp(ast_str(node, "function_name"), "date_trunc") != 0)
		return false;
	ret->unit = plan_constant(data_get(node, "arguments.0.expression"), "STRING");
	return ret->unit && meta_partition_unit(ret->unit) &&
	       is_element(s, data_get(node, "arguments.1.expression"), ret, early);
}

static bool may_be_early(const struct meta_partitions *p, size_t partition,
                         const struct meta_condition *early)
{
	if (early->source)
		return !has_only_dates(p, partition, early->column);
	return early->text && meta_partition_judge(p, partition, early) != META_NO_ROW;
}

bool plan_partition_column(const struct plan_scan *s, const json_t *node,
                           struct meta_condition *ret)
{
	const struct meta_partitions *p = s->table->partitions;
	struct meta_condition early = { 0 };
	if (!find_column(s, node, ret, &early))
		return false;
	for (size_t i = 0; early.text && i < p->n; i++)
		if (may_be_early(p, i, &early))
			return false;
	return true;
}

/* A condition as comparisons of one such column with constants: all of them, or with `any` one. */
struct test {
	const struct plan_scan *scan;
	VEC(struct meta_condition) parts;
	bool any;
	struct meta_condition early;
};

static void add(struct test *t, struct meta_condition c, enum meta_compare op,
                const json_t *constant)
{
	c.op = op;
	c.text = plan_scan_constant(t->scan, constant);
	vec_push(&t->parts, c);
}

static struct test test_of(const struct plan_scan *s, const json_t *e)
{
	static const struct {
		const char *type;
		enum meta_compare op, turned;
	} known[] = {
		{ "COMPARE_EQUAL", META_EQUAL, META_EQUAL },
		{ "COMPARE_LESSTHAN", META_LESS, META_MORE },
		{ "COMPARE_LESSTHANOREQUALTO", META_AT_MOST, META_AT_LEAST },
		{ "COMPARE_GREATERTHAN", META_MORE, META_LESS },
		{ "COMPARE_GREATERTHANOREQUALTO", META_AT_LEAST, META_AT_MOST },
	};
	const char *type = ast_type(e);
	const json_t *left = json_object_get(e, "left"), *right = json_object_get(e, "right"),
		     *list = json_object_get(e, "children");
	struct test t = { .scan = s, .any = strcmp(type, "COMPARE_IN") == 0 };
	struct meta_condition c = { 0 };
	if (t.any && find_column(s, json_array_get(list, 0), &c, &t.early))
		for (size_t i = 1; i < json_array_size(list); i++)
			add(&t, c, META_EQUAL, json_array_get(list, i));
	if (strcmp(type, "COMPARE_NOTEQUAL") == 0 && find_column(s, left, &c, &t.early)) {
		t.any = true;
		add(&t, c, META_LESS, right);
		add(&t, c, META_MORE, right);
	}
	if (ast_is(e, "BETWEEN") && find_column(s, json_object_get(e, "input"), &c, &t.early)) {
		add(&t, c, META_AT_LEAST, json_object_get(e, "lower"));
		add(&t, c, META_AT_MOST, json_object_get(e, "upper"));
	}
	for (size_t i = 0; i < ARRAY_LEN(known); i++) {
		if (strcmp(type, known[i].type) != 0)
			continue;
		if (find_column(s, left, &c, &t.early))
			add(&t, c, known[i].op, right);
		else if (find_column(s, right, &c, &t.early))
			add(&t, c, known[i].turned, left);
	}
	return t;
}

static enum meta_rows evaluate(const struct test *t, const struct meta_partitions *p,
                               size_t partition)
{
	enum meta_rows rows = t->any ? META_NO_ROW : META_ALL_ROWS;
	for (size_t i = 0; i < t->parts.n; i++) {
		enum meta_rows one = meta_partition_judge(p, partition, &t->parts.v[i]);
		rows = (t->any ? one > rows : one < rows) ? one : rows;
	}
	return t->parts.n && !may_be_early(p, partition, &t->early) ? rows : META_SOME_ROWS;
}

static const json_t *operands(const json_t *condition)
{
	return ast_is(condition, "CONJUNCTION") ? json_object_get(condition, "children") : NULL;
}

/* positions NULL: the first n. */
static enum meta_rows *evaluate_some(const struct plan_scan *s, const json_t *condition,
                                     const uint32_t *positions, size_t n)
{
	enum meta_rows *rows = xcalloc(n + 1, sizeof(*rows));
	bool any = strcmp(ast_type(condition), "CONJUNCTION_OR") == 0;
	struct test t = test_of(s, condition);
	for (size_t i = 0; i < n; i++)
		rows[i] = evaluate(&t, s->table->partitions, positions ? positions[i] : i);
	vec_free(&t.parts);
	DATA_EACH(child, operands(condition)) {
		autofree enum meta_rows *one = evaluate_some(s, child, positions, n);
		for (size_t i = 0; i < n; i++)
			if (!child_at || (any ? one[i] > rows[i] : one[i] < rows[i]))
				rows[i] = one[i];
	}
	return rows;
}

enum meta_rows *plan_judge_partitions(const struct plan_scan *s, const json_t *condition)
{
	return evaluate_some(s, condition, NULL, s->table->partitions->n);
}

/* Binary searches in the order of one partition column leave the candidates that have to be judged. */
struct search {
	const struct plan_scan *scan;
	size_t column, words;
	const struct meta_partition_order *order; /* NULL: no comparison has used it */
	bool compares; /* a partition column is compared with a constant */
};

static uint64_t *ranks_between(const struct search *s, struct meta_ranks r)
{
	uint64_t *bits = xcalloc(s->words, sizeof(*bits));
	for (size_t i = r.low; i < r.high;) {
		bool whole = i % 64 == 0 && i + 64 <= r.high;
		bits[i / 64] |= whole ? UINT64_MAX : 1ULL << (i % 64);
		i += whole ? 64 : 1;
	}
	return bits;
}

/* Takes over both; the first may be NULL. */
static uint64_t *combine(const struct search *s, uint64_t *before, uint64_t *bits, bool any)
{
	for (size_t w = 0; before && w < s->words; w++)
		bits[w] = any ? bits[w] | before[w] : bits[w] & before[w];
	free(before);
	return bits;
}

static uint64_t *possible_ranks(struct search *s, const json_t *condition)
{
	const struct meta_partitions *p = s->scan->table->partitions;
	const struct meta_ranks all = { 0, p->n };
	struct test t = test_of(s->scan, condition);
	uint64_t *bits = NULL;
	for (size_t i = 0; i < t.parts.n; i++) {
		const struct meta_condition *c = &t.parts.v[i];
		bool seeks = c->text && c->column == s->column && !c->source && !t.early.text;
		s->compares |= c->text != NULL;
		s->order = seeks ? meta_partitions_order(p, c) : s->order;
		bits = combine(s, bits, ranks_between(s, seeks ? meta_partitions_seek(p, c) : all),
		               t.any);
	}
	vec_free(&t.parts);
	DATA_EACH(child, operands(condition))
		bits = combine(s, bits, possible_ranks(s, child),
		               strcmp(ast_type(condition), "CONJUNCTION_OR") == 0);
	return bits ? bits : ranks_between(s, all);
}

typedef VEC(uint32_t) positions;

static positions candidates_by(struct search *s, const json_t *condition)
{
	positions found = { 0 };
	size_t n = s->scan->table->partitions->n;
	autofree uint64_t *bits = possible_ranks(s, condition);
	if (!s->order)
		return found;
	bits = combine(s, bits, ranks_between(s, (struct meta_ranks){ s->order->sorted, n }), true);
	for (size_t w = 0; w < s->words; w++)
		for (uint64_t rest = bits[w]; rest; rest &= rest - 1)
			vec_push(&found,
			         s->order->positions[w * 64 + (size_t)__builtin_ctzll(rest)]);
	return found;
}

static int by_id(const void *a, const void *b)
{
	const int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
	return (x > y) - (x < y);
}

void plan_keep_partitions(struct plan_scan *s, const int64_t *ids, size_t n)
{
	int64_t *remaining = xcalloc(n + 1, sizeof(*remaining));
	size_t kept = 0;
	for (size_t i = 0; i < n; i++)
		if (!plan_is_pruned(s, ids[i]))
			remaining[kept++] = ids[i];
	qsort(remaining, kept, sizeof(*remaining), by_id);
	free(s->remaining);
	s->remaining = remaining;
	s->n_pruned = s->table->partitions->n - kept;
}

static void keep_matching(struct plan_scan *s, const json_t *condition, const uint32_t *candidates,
                          size_t n)
{
	const struct meta_partitions *p = s->table->partitions;
	autofree enum meta_rows *rows = evaluate_some(s, condition, candidates, n);
	autofree int64_t *ids = xcalloc(n + 1, sizeof(*ids));
	size_t kept = 0;
	for (size_t i = 0; i < n; i++)
		if (rows[i] != META_NO_ROW)
			ids[kept++] = p->v[candidates ? candidates[i] : i].id;
	plan_keep_partitions(s, ids, kept);
}

void plan_prune_by(struct plan_scan *s, const json_t *condition)
{
	const struct meta_partitions *p = s->table->partitions;
	positions fewest = { .n = p->n }; /* all */
	struct search search = { s, .words = p->n / 64 + 1 };
	for (; search.column < json_array_size(json_object_get(p->by, "columns"));
	     search.column++) {
		search.order = NULL;
		positions found = candidates_by(&search, condition);
		bool better = search.order && found.n < fewest.n;
		free(better ? fewest.v : found.v);
		fewest = better ? found : fewest;
	}
	if (search.compares)
		keep_matching(s, condition, fewest.v, fewest.n);
	vec_free(&fewest);
	plan_prune_by_date_parse(s, condition);
}

/* NOLINTNEXTLINE(misc-no-recursion): AST_DEPTH_MAX */
bool plan_partitions_decide(const struct plan_scan *s, const json_t *condition)
{
	char normal[META_VALUE_MAX];
	DATA_EACH(child, operands(condition))
		if (!plan_partitions_decide(s, child))
			return false;
	if (operands(condition) || data_is(condition, "type", "OPERATOR_IS_NOT_NULL"))
		return true;
	struct test t = test_of(s, condition);
	bool decides = t.parts.n;
	for (const struct meta_condition *c = t.parts.v; decides && c != vec_end(&t.parts); c++)
		decides = c->text && meta_value_normal(c->type, c->text, normal);
	vec_free(&t.parts);
	return decides;
}

bool plan_holds_for(const struct plan_scan *s, const json_t *condition, int64_t partition)
{
	const struct meta_partitions *p = s->table->partitions;
	if (!p)
		return false;
	struct test t = test_of(s, condition);
	size_t at = meta_partition_at(p, partition);
	bool holds = at < p->n && evaluate(&t, p, at) == META_ALL_ROWS;
	vec_free(&t.parts);
	return holds;
}

bool plan_is_pruned(const struct plan_scan *s, int64_t partition)
{
	if (s->empty || !s->n_pruned || !partition)
		return s->empty;
	const int64_t *at =
		s->remaining; /* a binary search without branches: it runs for every rowset */
	size_t left = s->table->partitions->n - s->n_pruned;
	for (size_t n = left; n > 1; n -= n / 2)
		at += at[n / 2] <= partition ? n / 2 : 0;
	return !left || *at != partition;
}

char *plan_pruned_text(const struct plan_scan *s)
{
	size_t n = s->table->partitions ? s->table->partitions->n : 0;
	return n ? xasprintf("%zu/%zu", s->empty ? 0 : n - s->n_pruned, n) : NULL;
}
