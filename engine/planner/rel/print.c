/* Expressions as DuckDB's SQL. Every operator is in parentheses, so precedence never matters. */
#include <string.h>

#include "engine/planner/rel/expr.h"
#include "engine/common/types/names.h"

const char *rel_compare_sign(enum rel_compare compare)
{
	static const char *const signs[] = {
		[REL_EQUAL] = "=",
		[REL_NOT_EQUAL] = "<>",
		[REL_LESS] = "<",
		[REL_GREATER] = ">",
		[REL_AT_MOST] = "<=",
		[REL_AT_LEAST] = ">=",
		[REL_DISTINCT_FROM] = "IS DISTINCT FROM",
		[REL_NOT_DISTINCT_FROM] = "IS NOT DISTINCT FROM",
	};
	return signs[compare];
}

static void add(const struct rel_printer *p, const char *sql)
{
	(void)buf_adds(p->out, sql);
}

/* The arguments [from, to), with text before, between and after them. */
static void range(const struct rel_printer *p, const struct rel_expr *e, size_t from, size_t to,
                  const char *before, const char *between, const char *after)
{
	add(p, before);
	for (size_t i = from; i < to; i++) {
		add(p, i > from ? between : "");
		rel_print(p, e->args.v[i]);
	}
	add(p, after);
}

static void all(const struct rel_printer *p, const struct rel_expr *e, const char *before,
                const char *between, const char *after)
{
	range(p, e, 0, e->args.n, before, between, after);
}

static void one(const struct rel_printer *p, const struct rel_expr *e, size_t at,
                const char *before)
{
	range(p, e, at, at + 1, before, "", "");
}

static void constant(const struct rel_printer *p, const struct rel_expr *e)
{
	if (e->name && (!e->type || types_kind_of(e->type) == TYPES_BOOLEAN)) {
		add(p, e->name);
		return;
	}
	if (e->name)
		buf_add_quoted(p->out, e->name, '\'');
	else
		add(p, "NULL");
	if (e->type && (!e->name || types_kind_of(e->type) != TYPES_VARCHAR))
		(void)buf_addf(p->out, "::%s", e->type);
}

static void infix(const struct rel_printer *p, const struct rel_expr *e, const char *sign)
{
	range(p, e, 0, e->args.n - 1, "(", "", " ");
	add(p, sign);
	range(p, e, e->args.n - 1, e->args.n, " ", "", ")");
}

static void between(const struct rel_printer *p, const struct rel_expr *e)
{
	one(p, e, 0, "(");
	if (e->flags) {
		one(p, e, 1, e->flags & REL_LOWER_OPEN ? " > " : " >= ");
		one(p, e, 0, " AND ");
		one(p, e, 2, e->flags & REL_UPPER_OPEN ? " < " : " <= ");
	} else {
		range(p, e, 1, 3, " BETWEEN ", " AND ", "");
	}
	add(p, ")");
}

static void cases(const struct rel_printer *p, const struct rel_expr *e)
{
	add(p, "(CASE");
	for (size_t i = 0; i + 1 < e->args.n; i += 2)
		range(p, e, i, i + 2, " WHEN ", " THEN ", "");
	range(p, e, e->args.n - 1, e->args.n, " ELSE ", "", " END)");
}

static void cast(const struct rel_printer *p, const struct rel_expr *e)
{
	if (e->flags & REL_POSTFIX)
		all(p, e, "", "", "::");
	else
		all(p, e, e->flags & REL_TRY ? "TRY_CAST(" : "CAST(", "", " AS ");
	add(p, e->type);
	add(p, e->flags & REL_POSTFIX ? "" : ")");
}

/* Prints the run of arguments of this kind at *at, if there is one. */
static void clause(const struct rel_printer *p, const struct rel_expr *e, enum rel_expr_kind kind,
                   size_t *at, const char *before, const char *between)
{
	size_t from = *at;
	while (*at < e->args.n && e->args.v[*at]->kind == kind)
		++*at;
	if (*at > from)
		range(p, e, from, *at, before, between, "");
}

/* name(values, without the closing parenthesis. Returns the number of values. */
static size_t open_call(const struct rel_printer *p, const struct rel_expr *e)
{
	size_t n = 0;
	while (n < e->args.n && e->args.v[n]->kind < REL_EXPR_ORDER)
		n++;
	add(p, e->name);
	range(p, e, 0, n, e->flags & REL_DISTINCT ? "(DISTINCT " : "(", ", ",
	      !n && strcmp(e->name, "count") == 0 ? "*" : "");
	return n;
}

static void aggregate(const struct rel_printer *p, const struct rel_expr *e)
{
	size_t at = open_call(p, e);
	clause(p, e, REL_EXPR_ORDER, &at, " ORDER BY ", ", ");
	add(p, ")");
	clause(p, e, REL_EXPR_FILTER, &at, " ", "");
	add(p, e->flags & REL_EXPORT_STATE ? " EXPORT_STATE" : "");
}

static void window(const struct rel_printer *p, const struct rel_expr *e)
{
	size_t at = open_call(p, e);
	add(p, e->flags & REL_IGNORE_NULLS ? " IGNORE NULLS)" : ")");
	clause(p, e, REL_EXPR_FILTER, &at, " ", "");
	add(p, " OVER (");
	clause(p, e, REL_EXPR_PARTITION, &at, "PARTITION BY ", ", ");
	clause(p, e, REL_EXPR_ORDER, &at, " ORDER BY ", ", ");
	clause(p, e, REL_EXPR_BOUND, &at,
	       e->flags & REL_ROWS ? " ROWS BETWEEN " : " RANGE BETWEEN ", " AND ");
	add(p, ")");
}

static void part(const struct rel_printer *p, const struct rel_expr *e)
{
	switch (e->kind) {
	case REL_EXPR_FIELD:
		buf_add_quoted(p->out, e->name, '\'');
		one(p, e, 0, ": ");
		break;
	case REL_EXPR_NAMED:
		buf_add_quoted(p->out, e->name, '"');
		one(p, e, 0, " := ");
		break;
	case REL_EXPR_ORDER:
		all(p, e, "", "", e->flags & REL_DESCENDING ? " DESC" : " ASC");
		add(p, e->flags & REL_NULLS_FIRST ? " NULLS FIRST" : " NULLS LAST");
		break;
	case REL_EXPR_FILTER:
		all(p, e, "FILTER (WHERE ", "", ")");
		break;
	case REL_EXPR_BOUND:
		all(p, e, e->flags && !e->args.n ? "UNBOUNDED" : "", "",
		    !e->flags                  ? "CURRENT ROW"
		    : e->flags & REL_PRECEDING ? " PRECEDING"
		                               : " FOLLOWING");
		break;
	default:
		all(p, e, "", ", ", "");
	}
}

static void composite(const struct rel_printer *p, const struct rel_expr *e)
{
	switch (e->kind) {
	case REL_EXPR_CALL:
		if (e->flags & REL_UNQUOTED)
			add(p, e->name);
		else
			buf_add_quoted(p->out, e->name, '"');
		all(p, e, "(", ", ", ")");
		break;
	case REL_EXPR_AGGREGATE:
		aggregate(p, e);
		break;
	case REL_EXPR_WINDOW:
		window(p, e);
		break;
	case REL_EXPR_LIST:
		all(p, e, "[", ", ", "]");
		break;
	case REL_EXPR_STRUCT:
		all(p, e, "{", ", ", "}");
		break;
	case REL_EXPR_LAMBDA:
		range(p, e, 0, e->args.n - 1, "lambda ", ", ", "");
		one(p, e, e->args.n - 1, ": ");
		break;
	case REL_EXPR_PARAMETER:
		add(p, e->name);
		break;
	case REL_EXPR_LOOKUP:
		one(p, e, 0, "(SELECT ");
		(void)buf_addf(p->out, " FROM %s)", e->name);
		break;
	default:
		part(p, e);
	}
}

void rel_print(const struct rel_printer *p, const struct rel_expr *e)
{
	if (p->out->overflow)
		return;
	switch (e->kind) {
	case REL_EXPR_COLUMN:
		p->column(p->arg, e->column);
		break;
	case REL_EXPR_CONSTANT:
		constant(p, e);
		break;
	case REL_EXPR_COMPARE:
		infix(p, e, rel_compare_sign(e->compare));
		break;
	case REL_EXPR_OPERATOR:
		infix(p, e, e->name);
		break;
	case REL_EXPR_BETWEEN:
		between(p, e);
		break;
	case REL_EXPR_IN:
		one(p, e, 0, "(");
		range(p, e, 1, e->args.n, e->flags & REL_NEGATED ? " NOT IN (" : " IN (", ", ",
		      "))");
		break;
	case REL_EXPR_IS_NULL:
		all(p, e, "(", "", e->flags & REL_NEGATED ? " IS NOT NULL)" : " IS NULL)");
		break;
	case REL_EXPR_NOT:
		all(p, e, "(NOT ", "", ")");
		break;
	case REL_EXPR_AND:
	case REL_EXPR_OR:
		all(p, e, "(", e->kind == REL_EXPR_AND ? " AND " : " OR ", ")");
		break;
	case REL_EXPR_CASE:
		cases(p, e);
		break;
	case REL_EXPR_CAST:
		cast(p, e);
		break;
	default:
		composite(p, e);
	}
}
