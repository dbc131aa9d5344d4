/* PIVOT (sum(x) FOR k IN ('a', 'b')): a column for each value of k, a row for each group of the remaining columns. */
#include <stdlib.h>
#include <string.h>

#include "engine/planner/bind/scope.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/depth.h"
#include "engine/common/sqlerr.h"
#include "lib/base/buf.h"
#include "lib/data/json.h"

struct pivot {
	struct bind *b;
	char relation[24]; /* the rows that it is made of */
	struct bind_names columns;
	bool *used; /* of these */
	json_t *aggregates, *keys /* the columns behind FOR */;
	json_t *items, *groups;
	struct bind_names names;
};

static int note_column(void *arg, json_t *node, struct err *err)
{
	struct pivot *p = arg;
	const char *relation, *column;
	(void)err;
	if (ast_column(node, &relation, &column) && strcmp(relation, p->relation) == 0)
		p->used[strtoul(column + 1, NULL, 10)] = true;
	return 0;
}

static void add_item(struct pivot *p, json_t *item, char *name)
{
	json_array_append_new(p->items, ast_alias(item, ""));
	vec_push(&p->names, name);
}

/* The rows as a query of their own. */
static int bind_source(struct pivot *p, const struct bind_cte *ctes,
                       const struct bind_scope *parent, json_t *ref, json_t **ret)
{
	json_t *all = json_pack("[o]", ast_new_star());
	*ret = ast_new_select(all, json_incref(json_object_get(ref, "source")), NULL);
	return bind_node(p->b, ctes, parent, *ret, &p->columns);
}

static int bind_parts(struct pivot *p, const struct bind_cte *ctes, const struct bind_scope *parent,
                      json_t *ref)
{
	struct bind_scope own = { .parent = parent };
	struct bind_context cx = {
		.b = p->b, .scope = &own, .ctes = ctes, .clause = "pivot clause"
	};
	json_t *pivots = json_object_get(ref, "pivots"), *first = json_array_get(pivots, 0);
	int rc = bind_add_relation(p->b, &own, "", NULL, p->relation, &p->columns, true);
	if (json_array_size(pivots) != 1)
		rc = err_set(p->b->err, SQL_ERR(1064), "PIVOT takes one FOR … IN (…)");
	if (rc == 0)
		rc = bind_key(&cx, ref, "aggregates");
	if (rc == 0)
		rc = bind_key(&cx, first, "pivot_expressions");
	bind_scope_free(&own);
	p->aggregates = json_object_get(ref, "aggregates");
	p->keys = json_object_get(first, "pivot_expressions");
	return rc;
}

static void group_by_others(struct pivot *p)
{
	(void)ast_walk(p->aggregates, note_column, p, NULL);
	(void)ast_walk(p->keys, note_column, p, NULL);
	for (size_t i = 0; i < p->columns.n; i++) {
		char column[24];
		snprintf(column, sizeof(column), "c%zu", i);
		if (p->used[i])
			continue;
		add_item(p, ast_new_column(p->relation, column), xstrdup(p->columns.v[i]));
		json_array_append_new(p->groups, ast_new_column(p->relation, column));
	}
}

/* Whether a row is one of this column; value: one, or row(a, b). */
static json_t *match(const struct pivot *p, const json_t *value)
{
	const json_t *parts = json_object_get(value, "arguments");
	_cleanup_json_ json_t *all = json_array();
	size_t n = json_array_size(p->keys);
	for (size_t i = 0; i < n; i++) {
		const json_t *part =
			n == 1 ? value : json_object_get(json_array_get(parts, i), "expression");
		json_array_append_new(all,
		                      ast_new_compare("COMPARE_EQUAL",
		                                      json_deep_copy(json_array_get(p->keys, i)),
		                                      ast_alias(json_deep_copy(part), "")));
	}
	return ast_and(all);
}

static json_t *when(json_t *condition, json_t *value)
{
	return ast_new_case(condition, value, ast_new_null());
}

/* The aggregate over the rows of this column alone. */
static json_t *aggregate(const struct pivot *p, const json_t *call, const json_t *value)
{
	json_t *own = json_deep_copy(call), *args = json_object_get(own, "arguments");
	json_t *first = json_array_get(args, 0);
	if (!first) { /* count(*) */
		json_t *counted = when(match(p, value), ast_new_int(1));
		json_decref(own);
		return ast_new_function("count", json_pack("[o]", counted));
	}
	json_object_set_new(
		first, "expression",
		when(match(p, value), json_incref(json_object_get(first, "expression"))));
	return own;
}

/* 'a', or a AS name; with the aggregate's own name behind it. */
static char *column_name(const json_t *entry, const json_t *call)
{
	const json_t *value = json_object_get(entry, "star_expr"), *part;
	_cleanup_buf_ struct buf name = BUF_INIT(1024);
	size_t i;
	(void)buf_adds(&name, ast_str(entry, "alias"));
	if (!name.len)
		(void)buf_adds(&name, ast_str(json_object_get(value, "literal"), "text"));
	json_array_foreach(json_object_get(value, "arguments"), i, part)
	{
		if (*ast_str(entry, "alias"))
			break;
		const json_t *literal =
			json_object_get(json_object_get(part, "expression"), "literal");
		(void)buf_addf(&name, "%s%s", i ? "_" : "", ast_str(literal, "text"));
	}
	if (*ast_str(call, "alias"))
		(void)buf_addf(&name, "_%s", ast_str(call, "alias"));
	return xstrdup(buf_cstr(&name));
}

static int add_columns(struct pivot *p, const json_t *ref)
{
	const json_t *entries =
		json_object_get(json_array_get(json_object_get(ref, "pivots"), 0), "entries");
	size_t i, k;
	json_t *entry, *call;
	json_array_foreach(entries, i, entry)
	{
		const json_t *value = json_object_get(entry, "star_expr");
		bool row = strcmp(ast_str(value, "function_name"), "row") == 0;
		size_t parts = row ? json_array_size(json_object_get(value, "arguments")) : 1;
		if ((!row && !ast_is(value, "CONSTANT")) || parts != json_array_size(p->keys))
			return err_set(
				p->b->err, SQL_ERR(1064),
				"PIVOT … IN requires one constant for each column after FOR");
		json_array_foreach(p->aggregates, k, call)
		{
			json_t *item = aggregate(p, call, value);
			add_item(p, item, column_name(entry, call));
			if (ast_count_copy(item, &p->b->copied, p->b->err) < 0)
				return p->b->err->code;
		}
		if (p->names.n > META_COLUMNS_MAX)
			return err_set(p->b->err, SQL_ERR(1117), "More than %d columns",
			               META_COLUMNS_MAX);
	}
	return 0;
}

/* SELECT items FROM rows GROUP BY groups, its columns c0, c1… */
static json_t *made(const struct pivot *p, json_t *rows)
{
	json_t *set = json_array(), *node;
	size_t i;
	json_t *item;
	json_array_foreach(p->items, i, item)
	{
		char number[24];
		snprintf(number, sizeof(number), "c%zu", i);
		ast_alias(item, number);
	}
	for (i = 0; i < json_array_size(p->groups); i++)
		json_array_append_new(set, json_integer((json_int_t)i));
	node = ast_new_select(json_incref(p->items), ast_new_subquery(rows, p->relation), NULL);
	json_object_set(node, "group_expressions", p->groups);
	json_object_set_new(node, "group_sets", i ? json_pack("[o]", set) : json_array());
	if (!i)
		json_decref(set);
	return node;
}

int bind_pivot(struct bind *b, const struct bind_cte *ctes, const struct bind_scope *parent,
               json_t *ref, struct bind_names *ret)
{
	_cleanup_json_ json_t *items = json_array(), *groups = json_array(), *rows = NULL;
	struct pivot p = { .b = b, .items = items, .groups = groups };
	snprintf(p.relation, sizeof(p.relation), "__q%zu", b->relations++);
	int rc = bind_source(&p, ctes, parent, ref, &rows);
	p.used = xcalloc(p.columns.n + 1, sizeof(bool));
	if (rc == 0)
		rc = bind_parts(&p, ctes, parent, ref);
	if (rc == 0) {
		group_by_others(&p);
		rc = add_columns(&p, ref);
	}
	if (rc == 0) {
		json_t *subquery = ast_new_subquery(made(&p, json_incref(rows)), "");
		json_object_clear(ref);
		json_object_update(ref, subquery);
		json_decref(subquery);
		*ret = p.names;
	} else {
		bind_names_free(&p.names);
	}
	bind_names_free(&p.columns);
	free(p.used);
	return rc;
}
