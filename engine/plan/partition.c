/* Which partitions a scan need not read: those of which no row can pass its filters. */
#include <string.h>
#include <strings.h>

#include "engine/plan/ast.h"
#include "engine/plan/convert.h"
#include "engine/plan/query.h"
#include "lib/base/str.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

const char *plan_constant_text(const json_t *node)
{
	for (; ast_is(node, "CAST"); node = json_object_get(node, "child")) {
		/* 5 is 1 as a truth value. */
		if (strcasecmp(ast_str(json_object_get(node, "type_expr"), "type_name"),
		               "BOOLEAN") == 0)
			return NULL;
	}
	const char *text = plan_constant(node, "STRING");
	return text ? text : plan_constant(node, "INTEGER");
}

bool plan_partition_column(const struct plan_scan *s, const json_t *node,
                           struct meta_condition *ret)
{
	const char *relation, *name;
	const json_t *columns = json_object_get(s->table->partitions->by, "columns");
	const char *cast = "";
	if (ast_is(node, "CAST")) {
		cast = ast_str(json_object_get(node, "type_expr"), "type_name");
		node = json_object_get(node, "child");
	}
	ret->unit = NULL;
	if (strcmp(ast_str(node, "function_name"), "date_trunc") == 0) {
		ret->unit = plan_constant(data_get(node, "arguments.0.expression"), "STRING");
		node = ret->unit && meta_partition_unit(ret->unit)
		               ? data_get(node, "arguments.1.expression")
		               : NULL;
	}
	if (!ast_column(node, &relation, &name) || strcmp(relation, s->name) != 0)
		return false;
	ret->type = plan_column_type(s->table, name);
	for (ret->column = 0; ret->column < json_array_size(columns); ret->column++)
		if (str_caseeq(str_of(ast_str(json_array_get(columns, ret->column), "name")),
		               str_of(name)))
			return *ret->type && (!*cast || strcasecmp(cast, ret->type) == 0);
	return false;
}

/* A condition as comparisons of one such column with constants: all of them, or with `any` one. */
struct test {
	VEC(struct meta_condition) parts;
	bool any;
};

static void add(struct test *t, struct meta_condition c, enum meta_compare op,
                const json_t *constant)
{
	c.op = op;
	c.text = plan_constant_text(constant);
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
	struct test t = { .any = strcmp(type, "COMPARE_IN") == 0 };
	struct meta_condition c = { 0 };
	if (t.any && plan_partition_column(s, json_array_get(list, 0), &c))
		for (size_t i = 1; i < json_array_size(list); i++)
			add(&t, c, META_EQUAL, json_array_get(list, i));
	if (ast_is(e, "BETWEEN") && plan_partition_column(s, json_object_get(e, "input"), &c)) {
		add(&t, c, META_AT_LEAST, json_object_get(e, "lower"));
		add(&t, c, META_AT_MOST, json_object_get(e, "upper"));
	}
	for (size_t i = 0; i < ARRAY_LEN(known); i++) {
		if (strcmp(type, known[i].type) != 0)
			continue;
		if (plan_partition_column(s, left, &c))
			add(&t, c, known[i].op, right);
		else if (plan_partition_column(s, right, &c))
			add(&t, c, known[i].turned, left);
	}
	return t;
}

static enum meta_rows judge(const struct test *t, const struct meta_partitions *p, size_t partition)
{
	enum meta_rows rows = t->any ? META_NO_ROW : META_ALL_ROWS;
	for (size_t i = 0; i < t->parts.n; i++) {
		enum meta_rows one = meta_partition_judge(p, partition, &t->parts.v[i]);
		rows = (t->any ? one > rows : one < rows) ? one : rows;
	}
	return t->parts.n ? rows : META_SOME_ROWS;
}

void plan_prune(struct plan_scan *s)
{
	const struct meta_partitions *p = s->table->partitions;
	if (!p || !p->n)
		return;
	free(s->pruned);
	s->pruned = xcalloc(p->n, sizeof(*s->pruned));
	for (size_t k = 0; k < json_array_size(s->filters); k++) {
		struct test t = test_of(s, json_array_get(s->filters, k));
		for (size_t i = 0; i < p->n; i++)
			s->pruned[i] = s->pruned[i] || judge(&t, p, i) == META_NO_ROW;
		vec_free(&t.parts);
	}
}

bool plan_holds_for(const struct plan_scan *s, const json_t *condition, int64_t partition)
{
	const struct meta_partitions *p = s->table->partitions;
	bool holds = false;
	if (!p)
		return false;
	struct test t = test_of(s, condition);
	for (size_t i = 0; t.parts.n && i < p->n; i++)
		if (p->v[i].id == partition)
			holds = judge(&t, p, i) == META_ALL_ROWS;
	vec_free(&t.parts);
	return holds;
}

bool plan_is_pruned(const struct plan_scan *s, int64_t partition)
{
	const struct meta_partitions *p = s->table->partitions;
	for (size_t i = 0; s->pruned && i < p->n; i++) {
		if (p->v[i].id == partition)
			return s->pruned[i];
	}
	return false;
}

char *plan_pruned_text(const struct plan_scan *s)
{
	size_t kept = 0, n = s->pruned ? s->table->partitions->n : 0;
	for (size_t i = 0; i < n; i++)
		kept += !s->pruned[i];
	return n ? xasprintf("%zu/%zu", kept, n) : NULL;
}
