#include "engine/planner/rel/form.h"
#include "engine/common/types/names.h"

#include <string.h>

#include "lib/data/json.h"
#include "lib/data/member.h"

enum { TOP_ROWS_MAX = 9999, FILTER_DEPTH_MAX = 32 };

/* The position of e among the scan's columns; -1 if it is none of them. */
static json_int_t position(const struct rel *scan, const struct rel_expr *e)
{
	for (size_t i = 0; e->kind == REL_EXPR_COLUMN && i < scan->n_sources; i++)
		if (scan->sources[i].col == e->column)
			return (json_int_t)i;
	return -1;
}

static bool is_value(const struct rel_expr *e)
{
	return e->kind == REL_EXPR_CONSTANT && e->name && e->type;
}

static json_t *comparison(const struct rel *scan, json_int_t column, enum rel_compare compare,
                          const struct rel_expr *with)
{
	json_int_t other = position(scan, with);
	if (compare >= REL_DISTINCT_FROM || (other < 0 && !is_value(with)))
		return NULL;
	const char *op = rel_compare_sign(compare);
	return other >= 0 ? json_pack("{s:s, s:I, s:I}", "op", op, "column", column, "other", other)
	                  : json_pack("{s:s, s:I, s:s, s:s}", "op", op, "column", column, "type",
	                              with->type, "value", with->name);
}

static json_t *between(const struct rel *scan, json_int_t column, const struct rel_expr *e)
{
	_cleanup_json_ json_t *low = comparison(
		scan, column, e->flags & REL_LOWER_OPEN ? REL_GREATER : REL_AT_LEAST, e->args.v[1]);
	_cleanup_json_ json_t *high = comparison(
		scan, column, e->flags & REL_UPPER_OPEN ? REL_LESS : REL_AT_MOST, e->args.v[2]);
	return low && high ? json_pack("{s:s, s:[O,O]}", "op", "and", "args", low, high) : NULL;
}

static json_t *in_list(json_int_t column, const struct rel_expr *e)
{
	_cleanup_json_ json_t *values = json_array();
	for (size_t i = 1; i < e->args.n; i++) {
		const struct rel_expr *v = e->args.v[i];
		if (!is_value(v) || strcmp(v->type, e->args.v[1]->type) != 0 ||
		    json_array_append_new(values, json_string(v->name)) < 0)
			return NULL;
	}
	return json_pack("{s:s, s:I, s:s, s:O}", "op", e->flags & REL_NEGATED ? "not in" : "in",
	                 "column", column, "type", e->args.v[1]->type, "values", values);
}

/* NULL if the pattern has another wildcard or an escape. */
static json_t *pattern_parts(struct str pattern)
{
	struct str part;
	if (strpbrk(pattern.p, "_\\"))
		return NULL;
	_cleanup_json_ json_t *parts = json_array();
	while (str_split(&pattern, '%', &part))
		if ((part.len || !json_array_size(parts) || !pattern.p) &&
		    json_array_append_new(parts, json_stringn(part.p, part.len)) < 0)
			return NULL;
	return json_array_size(parts) > 1 ? TAKE_PTR(parts) : NULL;
}

/* DuckDB's optimizer turns the simplest patterns into functions. */
static json_t *text_search(const struct rel *scan, const struct rel_expr *e, bool negated)
{
	if ((e->kind != REL_EXPR_OPERATOR && e->kind != REL_EXPR_CALL) || e->args.n != 2)
		return NULL;
	const struct rel_expr *needle = e->args.v[1];
	json_int_t column = position(scan, e->args.v[0]);
	if (column < 0 || !is_value(needle) || types_kind_of(needle->type) != TYPES_VARCHAR ||
	    !*needle->name)
		return NULL;
	bool unlike = strcmp(e->name, "!~~") == 0;
	json_t *parts = NULL;
	if (unlike || strcmp(e->name, "~~") == 0)
		parts = pattern_parts(str_of(needle->name));
	else if (strcmp(e->name, "contains") == 0)
		parts = json_pack("[s,s,s]", "", needle->name, "");
	else if (strcmp(e->name, "prefix") == 0)
		parts = json_pack("[s,s]", needle->name, "");
	else if (strcmp(e->name, "suffix") == 0)
		parts = json_pack("[s,s]", "", needle->name);
	return parts ? json_pack("{s:s, s:I, s:o}", "op", negated != unlike ? "not like" : "like",
	                         "column", column, "parts", parts)
	             : NULL;
}

static json_t *filter(const struct rel *scan, const struct rel_expr *e, unsigned depth)
{
	if (e->kind == REL_EXPR_AND || e->kind == REL_EXPR_OR) {
		_cleanup_json_ json_t *args = json_array();
		for (size_t i = 0; i < e->args.n; i++)
			if (depth + 1 >= FILTER_DEPTH_MAX ||
			    json_array_append_new(args, filter(scan, e->args.v[i], depth + 1)) < 0)
				return NULL;
		return json_pack("{s:s, s:O}", "op", e->kind == REL_EXPR_AND ? "and" : "or", "args",
		                 args);
	}
	if (e->kind == REL_EXPR_NOT)
		return text_search(scan, e->args.v[0], true);
	json_int_t column = e->args.n ? position(scan, e->args.v[0]) : -1;
	if (column < 0)
		return NULL;
	switch (e->kind) {
	case REL_EXPR_COMPARE:
		return comparison(scan, column, e->compare, e->args.v[1]);
	case REL_EXPR_BETWEEN:
		return between(scan, column, e);
	case REL_EXPR_IN:
		return in_list(column, e);
	case REL_EXPR_IS_NULL:
		return json_pack("{s:s, s:I}", "op", e->flags & REL_NEGATED ? "not null" : "null",
		                 "column", column);
	default:
		if (e->kind == REL_EXPR_CALL && strcmp(e->name, "list_contains") == 0 &&
		    is_value(e->args.v[1]))
			return json_pack("{s:s, s:I, s:s, s:s}", "op", "has", "column", column,
			                 "type", e->args.v[1]->type, "value", e->args.v[1]->name);
		return text_search(scan, e, false);
	}
}

json_t *rel_filter_json(const struct rel *scan, const struct rel_expr *e)
{
	return filter(scan, e, 0);
}

static json_t *parts_of(struct rel_writer *w, const struct rel *leaf)
{
	const char *name = w->form && w->input ? w->input(w->arg, leaf) : NULL;
	return name ? data_member(data_member(w->form, "inputs", JSON_OBJECT), name, JSON_OBJECT)
	            : NULL;
}

static json_t *span(const struct rel_writer *w, size_t at)
{
	return json_pack("[I,I]", (json_int_t)at, (json_int_t)w->out->len);
}

void rel_form_scan(struct rel_writer *w, const struct rel *scan, size_t at)
{
	json_t *parts = parts_of(w, scan);
	if (parts)
		json_object_set_new(parts, "from", span(w, at));
}

void rel_form_condition(struct rel_writer *w, const struct rel *scan, const struct rel_expr *e,
                        size_t at)
{
	json_t *parts = parts_of(w, scan);
	if (!parts)
		return;
	json_object_set_new(parts, "end", json_integer((json_int_t)w->out->len));
	json_array_append_new(
		data_member(parts, "where", JSON_ARRAY),
		json_pack("{s:o, s:o*}", "at", span(w, at), "filter", rel_filter_json(scan, e)));
}

void rel_form_join(struct rel_writer *w, const struct rel *join, size_t at)
{
	const struct rel *right = join->kids[1];
	bool leaf = right->op == REL_SCAN || right->op == REL_EXCHANGE || right->op == REL_REF;
	json_t *parts = leaf && (join->join == REL_INNER || join->join == REL_SEMI)
	                        ? parts_of(w, right)
	                        : NULL;
	if (parts)
		json_object_set_new(parts, "join", span(w, at));
}

/* Whether a value's text compares as the value does. */
static bool is_ordered_type(const char *type)
{
	const struct types_type t = types_of(types_kind_of(type));
	return types_is_exact(t) || types_is_time(t) || t.kind == TYPES_DOUBLE ||
	       t.kind == TYPES_VARCHAR;
}

/* The first rows of one scan, which may be read twice. */
static json_t *top_of(struct rel_writer *w, const struct rel *sort, const struct rel_cols *cols)
{
	if (sort->op != REL_SORT || !sort->order || sort->limit < 1 || sort->limit > TOP_ROWS_MAX ||
	    sort->offset || cols->n < 2 || !w->input)
		return NULL;
	const struct rel_expr *key = sort->order->args.v[0], *column = key->args.v[0];
	const struct rel *scan = sort->kids[0];
	while (scan->op == REL_FILTER && !rel_is_volatile(scan))
		scan = scan->kids[0];
	if (scan->op != REL_SCAN || position(scan, column) < 0 || !is_ordered_type(column->type))
		return NULL;
	return json_pack("{s:s, s:o, s:b, s:b, s:I}", "input", w->input(w->arg, scan), "key",
	                 json_sprintf("c%u", w->names[column->column]), "descending",
	                 (key->flags & REL_DESCENDING) != 0, "nulls_first",
	                 (key->flags & REL_NULLS_FIRST) != 0, "rows", (json_int_t)sort->limit);
}

static bool sorts(const struct rel *n)
{
	bool any = n->order != NULL;
	for (size_t i = 0; n->op != REL_EXCHANGE && i < n->n_kids; i++)
		any |= sorts(n->kids[i]);
	return any;
}

void rel_form_finish(struct rel_writer *w, const struct rel *top, const struct rel_cols *cols)
{
	if (!w->form)
		return;
	bool plain = true;
	for (; top->op == REL_CTE && !top->recursive; top = top->kids[1])
		plain &= w->input && w->input(w->arg, top);
	(void)data_member(w->form, "inputs", JSON_OBJECT);
	json_object_update_new(
		w->form, json_pack("{s:s, s:b, s:b, s:o*}", "order",
	                           top->order   ? "sorted"
	                           : sorts(top) ? "inner"
	                                        : "none",
	                           "plain", plain, "limit",
	                           top->op == REL_SORT && (top->limit >= 0 || top->offset > 0),
	                           "top", top_of(w, top, cols)));
}
