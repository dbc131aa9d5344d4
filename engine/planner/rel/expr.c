#include "engine/planner/rel/expr.h"

#include <string.h>

#include "engine/planner/rel/rel.h"
#include "lib/base/str.h"

static struct rel_exprs copied(struct rel_query *q, struct rel_exprs list, size_t cap)
{
	struct rel_exprs copy = { rel_alloc(q, cap * sizeof(void *)), list.n, cap };
	for (size_t i = 0; i < list.n; i++)
		copy.v[i] = list.v[i];
	return copy;
}

void rel_exprs_push(struct rel_query *q, struct rel_exprs *list, const struct rel_expr *e)
{
	if (list->n >= list->cap)
		*list = copied(q, *list, 2 * list->n + 2);
	list->v[list->n++] = e;
}

static struct rel_cols columns_of(struct rel_query *q, const struct rel_exprs *args)
{
	size_t most = 0;
	for (size_t i = 0; i < args->n; i++)
		most += args->v[i]->uses.n;
	if (!most)
		return (struct rel_cols){ 0 };
	struct rel_cols all = rel_cols_new(q, NULL, 0, most);
	for (size_t i = 0; i < args->n; i++) {
		const struct rel_cols *some = &args->v[i]->uses;
		for (size_t k = 0; k < some->n; k++)
			if (!rel_cols_has(&all, some->v[k]))
				rel_cols_push(&all, some->v[k]);
	}
	return all;
}

const struct rel_expr *rel_expr_new(struct rel_query *q, struct rel_expr node)
{
	struct rel_expr *e = rel_alloc(q, sizeof(*e));
	*e = node;
	e->name = node.name ? rel_strndup(q, node.name, strlen(node.name)) : NULL;
	e->args = copied(q, node.args, node.args.n);
	e->uses = node.kind == REL_EXPR_COLUMN ? (struct rel_cols){ .v = &e->column, .n = 1 }
	                                       : columns_of(q, &e->args);
	uint64_t size = 1;
	e->height = 1;
	for (size_t i = 0; i < e->args.n; i++) {
		e->is_volatile |= e->args.v[i]->is_volatile;
		size += e->args.v[i]->size;
		e->height = e->args.v[i]->height < e->height ? e->height : e->args.v[i]->height + 1;
	}
	e->size = size < UINT32_MAX ? (uint32_t)size : UINT32_MAX;
	return e;
}

const struct rel_expr *rel_new_column(struct rel_query *q, uint32_t col)
{
	return rel_expr_new(q, (struct rel_expr){ .kind = REL_EXPR_COLUMN,
	                                          .column = col,
	                                          .type = q->columns[col].type });
}

const struct rel_expr *rel_new_constant(struct rel_query *q, const char *type, const char *value)
{
	return rel_expr_new(
		q, (struct rel_expr){ .kind = REL_EXPR_CONSTANT, .type = type, .name = value });
}

const struct rel_expr *rel_new_compare(struct rel_query *q, enum rel_compare compare,
                                       const struct rel_expr *left, const struct rel_expr *right)
{
	return rel_expr_new(q, (struct rel_expr){ .kind = REL_EXPR_COMPARE,
	                                          .compare = compare,
	                                          .type = "BOOLEAN",
	                                          .args = REL_ARGS(left, right) });
}

const struct rel_expr *rel_new_operator(struct rel_query *q, const char *name,
                                        const struct rel_expr *left, const struct rel_expr *right)
{
	return rel_expr_new(q, (struct rel_expr){ .kind = REL_EXPR_OPERATOR,
	                                          .name = name,
	                                          .args = REL_ARGS(left, right) });
}

const struct rel_expr *rel_new_cast(struct rel_query *q, const struct rel_expr *e, const char *type,
                                    unsigned flags)
{
	if (!type)
		return e;
	return rel_expr_new(q, (struct rel_expr){ .kind = REL_EXPR_CAST,
	                                          .type = type,
	                                          .flags = flags,
	                                          .args = REL_ARGS(e) });
}

const struct rel_expr *rel_new_call(struct rel_query *q, const char *name, struct rel_exprs args)
{
	return rel_expr_new(q, (struct rel_expr){ .kind = REL_EXPR_CALL,
	                                          .name = name,
	                                          .flags = REL_UNQUOTED,
	                                          .args = args });
}

const struct rel_expr *rel_new_aggregate(struct rel_query *q, const char *name,
                                         struct rel_exprs args, const struct rel_expr *filter,
                                         unsigned flags)
{
	args.cap = 0; /* the caller's list must not grow in place */
	if (filter)
		rel_exprs_push(q, &args, rel_new_list(q, REL_EXPR_FILTER, REL_ARGS(filter)));
	return rel_expr_new(q, (struct rel_expr){ .kind = REL_EXPR_AGGREGATE,
	                                          .name = name,
	                                          .flags = flags,
	                                          .args = args });
}

const struct rel_expr *rel_new_list(struct rel_query *q, enum rel_expr_kind kind,
                                    struct rel_exprs args)
{
	return rel_expr_new(q, (struct rel_expr){ .kind = kind, .args = args });
}

bool rel_expr_column(const struct rel_expr *e, uint32_t *ret)
{
	if (e->kind == REL_EXPR_COLUMN)
		*ret = e->column;
	return e->kind == REL_EXPR_COLUMN;
}

static bool same_text(const char *a, const char *b)
{
	return a && b ? strcmp(a, b) == 0 : a == b;
}

/* Other nodes' types follow from their arguments. */
static const char *own_type(const struct rel_expr *e)
{
	return e->kind == REL_EXPR_CONSTANT || e->kind == REL_EXPR_CAST ? e->type : NULL;
}

bool rel_expr_same_node(const struct rel_expr *a, const struct rel_expr *b)
{
	return a->kind == b->kind && a->compare == b->compare && a->flags == b->flags &&
	       a->column == b->column && a->args.n == b->args.n && same_text(a->name, b->name) &&
	       same_text(own_type(a), own_type(b));
}

bool rel_expr_same(const struct rel_expr *a, const struct rel_expr *b)
{
	bool same = rel_expr_same_node(a, b);
	for (size_t i = 0; same && i < a->args.n; i++)
		same = rel_expr_same(a->args.v[i], b->args.v[i]);
	return same;
}

bool rel_expr_within(const struct rel_expr *e, const struct rel_cols *c)
{
	for (size_t i = 0; i < e->uses.n; i++) {
		if (!rel_cols_has(c, e->uses.v[i]))
			return false;
	}
	return true;
}

uint64_t rel_expr_hash(const struct rel_query *q, const struct rel_expr *e, uint64_t seed)
{
	const char *name = e->kind == REL_EXPR_COLUMN ? q->columns[e->column].name : e->name;
	const uint64_t fields[] = { e->kind, e->compare, e->flags, e->args.n, name != NULL };
	uint64_t h = str_hash((struct str){ (const char *)fields, sizeof(fields) }, seed);
	h = str_hash(str_of(own_type(e)), str_hash(str_of(name), h));
	for (size_t i = 0; i < e->args.n; i++)
		h = rel_expr_hash(q, e->args.v[i], h);
	return h;
}
