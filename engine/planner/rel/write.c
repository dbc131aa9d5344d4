/* A tree as SQL: one SELECT for as many operators as it can hold. */
#include <string.h>

#include "engine/planner/rel/form.h"

struct items { /* a select list */
	const struct rel_cols *cols;
	const struct rel_cols *as; /* names; NULL: their own */
	bool result;               /* o0, o1, … instead */
};

static void select_from(struct rel_writer *w, const struct rel *n, const struct items *items);
static void from_item(struct rel_writer *w, const struct rel *n);

static void add(struct rel_writer *w, const char *s)
{
	(void)buf_adds(w->out, s);
}

static void column(struct rel_writer *w, uint32_t col)
{
	if (!w->names[col])
		w->names[col] = ++w->n_names;
	(void)buf_addf(w->out, "c%u", w->names[col]);
}

static void value(struct rel_writer *w, uint32_t col)
{
	column(w, col);
	add(w, w->coded && w->coded[col] ? "::VARCHAR" : "");
}

static void print_value(void *w, uint32_t col)
{
	value(w, col);
}

static void expression(struct rel_writer *w, const struct rel_expr *e)
{
	rel_print(&(struct rel_printer){ w->out, print_value, w }, e);
}

static void columns(struct rel_writer *w, const struct rel_cols *c)
{
	for (size_t i = 0; i < c->n; i++) {
		add(w, i ? ", " : "");
		column(w, c->v[i]);
	}
}

/* Conditions joined by AND; `more` of them stand already. scan: the one that they filter, or NULL. */
static size_t conditions(struct rel_writer *w, const struct rel_exprs *list, size_t more,
                         const struct rel *scan)
{
	for (size_t i = 0; i < list->n; i++) {
		add(w, more++ ? " AND " : "");
		size_t at = w->out->len;
		expression(w, list->v[i]);
		if (scan)
			rel_form_condition(w, scan, list->v[i], at);
	}
	return more;
}

static void equality(struct rel_writer *w, const struct rel_eq *e)
{
	column(w, e->left);
	add(w, e->nulls ? " IS NOT DISTINCT FROM " : " = ");
	column(w, e->right);
}

/* Of a MARK join, only those outside its IN. */
static size_t join_conditions(struct rel_writer *w, const struct rel *n, const char *first)
{
	size_t more = 0;
	for (size_t i = 0; i < n->n_eq; i++) {
		if (n->join == REL_MARK && !n->eq[i].nulls)
			continue;
		add(w, more++ ? " AND " : first);
		equality(w, &n->eq[i]);
	}
	add(w, !more && n->where.n ? first : "");
	return conditions(w, &n->where, more, NULL);
}

/* FROM … WHERE …, with the filters on top of n. */
static void source(struct rel_writer *w, const struct rel *n)
{
	const struct rel *base = n;
	while (base->op == REL_FILTER)
		base = base->kids[0];
	add(w, " FROM ");
	from_item(w, base);
	size_t more = 0;
	for (const struct rel *f = n;; f = f->kids[0]) {
		if (f->op != REL_FILTER && f->op != REL_SCAN)
			break;
		if (f->where.n && !more)
			add(w, " WHERE ");
		more = conditions(w, &f->where, more, base->op == REL_SCAN ? base : NULL);
		if (f->op == REL_SCAN)
			break;
	}
}

/* One side of the equalities in which NULL is unknown. */
static void members(struct rel_writer *w, const struct rel *n, bool right)
{
	size_t more = 0;
	for (size_t i = 0; i < n->n_eq; i++) {
		if (n->eq[i].nulls)
			continue;
		add(w, more++ ? ", " : "");
		column(w, right ? n->eq[i].right : n->eq[i].left);
	}
}

/* NOLINTNEXTLINE(misc-no-recursion): the reader limits the depth */
static bool raises(const struct rel_expr *e)
{
	bool any = e->kind == REL_EXPR_CALL && strcmp(e->name, "error") == 0;
	for (size_t i = 0; !any && i < e->args.n; i++)
		any = e->args.v[i] && raises(e->args.v[i]);
	return any;
}

/* To DuckDB, error() is volatile too.
 * NOLINTNEXTLINE(misc-no-recursion) */
static bool holds_volatile(const struct rel *n)
{
	bool any = rel_is_volatile(n) || (n->order && raises(n->order));
	for (size_t i = 0; i < n->where.n; i++)
		any |= raises(n->where.v[i]);
	for (size_t i = 0; i < n->n_made; i++)
		any |= raises(n->made[i].expr);
	for (size_t i = 0; i < n->n_aggs; i++)
		any |= raises(n->aggs[i].call);
	for (size_t i = 0; !any && n->op != REL_EXCHANGE && i < n->n_kids; i++)
		any = holds_volatile(n->kids[i]);
	return any;
}

/* Whether the right input of a MARK join is written as a WITH entry. DuckDB 2.0.0 evaluates a volatile correlated subquery for
 * each outer row, and a NULL in the result for one row then makes IN unknown for all. */
static bool hoists_right(const struct rel *n)
{
	bool correlated = false;
	for (size_t i = 0; i < n->n_eq; i++)
		correlated |= n->eq[i].nulls;
	return n->op == REL_JOIN && n->join == REL_MARK && correlated && holds_volatile(n->kids[1]);
}

/* IN of all those equalities, so that NULLs count as SQL has it; EXISTS if there are none. */
static void mark(struct rel_writer *w, const struct rel *n)
{
	size_t in = 0;
	for (size_t i = 0; i < n->n_eq; i++)
		in += !n->eq[i].nulls;
	add(w, in > 1 ? "((" : "(");
	members(w, n, false);
	add(w, in > 1 ? ") IN (SELECT " : in ? " IN (SELECT " : "EXISTS (SELECT 1");
	members(w, n, true);
	/* Not source(): the conditions reach out of this SELECT. */
	add(w, " FROM ");
	if (hoists_right(n)) {
		(void)buf_addf(w->out, "m%u", n->mark);
	} else if (n->kids[1]->op == REL_SCAN && n->kids[1]->where.n) {
		const struct items all = { .cols = &n->kids[1]->cols };
		add(w, "(");
		select_from(w, n->kids[1], &all);
		add(w, ")");
	} else {
		from_item(w, n->kids[1]);
	}
	(void)join_conditions(w, n, " WHERE ");
	add(w, "))");
}

/* What a column of n is; false: a column that it hands on. */
static bool definition(struct rel_writer *w, const struct rel *n, uint32_t col)
{
	const struct rel_expr *e = NULL;
	for (size_t i = 0; n->op != REL_UNNEST && i < n->n_made; i++)
		e = n->made[i].col == col ? n->made[i].expr : e;
	for (size_t i = 0; i < n->n_aggs; i++)
		e = n->aggs[i].col == col ? n->aggs[i].call : e;
	for (size_t i = 0; i < n->n_groupings; i++)
		e = n->groupings[i].col == col ? n->groupings[i].expr : e;
	if (e) {
		expression(w, e);
		return true;
	}
	for (size_t i = 0; i < n->n_groups; i++) {
		if (n->groups[i].col != col ||
		    (n->groups[i].from == col && !(w->coded && w->coded[col])))
			continue;
		value(w, n->groups[i].from);
		return true;
	}
	if (n->op != REL_JOIN || n->join != REL_MARK || n->mark != col)
		return false;
	mark(w, n);
	return true;
}

static void select_list(struct rel_writer *w, const struct rel *n, const struct items *items)
{
	add(w, "SELECT ");
	for (size_t i = 0; i < items->cols->n; i++) {
		uint32_t col = items->cols->v[i];
		add(w, i ? ", " : "");
		bool made = definition(w, n, col);
		if (!made)
			column(w, col);
		if (items->result) {
			(void)buf_addf(w->out, " AS o%zu", i);
		} else if (items->as || made) {
			add(w, " AS ");
			column(w, items->as ? items->as->v[i] : col);
		}
	}
	if (!items->cols->n) /* only rows are counted; a hint must return the same type */
		add(w, n->op == REL_AGG && !n->n_groups ? "min(1) AS one" : "1 AS one");
}

static void group_by(struct rel_writer *w, const struct rel *n)
{
	if (n->n_sets)
		add(w, " GROUP BY GROUPING SETS (");
	else if (n->n_groups)
		add(w, " GROUP BY ");
	for (size_t i = 0; i < n->n_sets; i++) {
		add(w, i ? ", (" : "(");
		columns(w, &n->sets[i]);
		add(w, ")");
	}
	for (size_t i = 0; !n->n_sets && i < n->n_groups; i++) {
		add(w, i ? ", " : "");
		column(w, n->groups[i].from);
	}
	add(w, n->n_sets ? ")" : "");
}

static void order_by(struct rel_writer *w, const struct rel *n)
{
	if (n->order) {
		add(w, " ORDER BY ");
		expression(w, n->order);
	}
	if (n->limit >= 0)
		(void)buf_addf(w->out, " LIMIT %lld", (long long)n->limit);
	if (n->offset > 0)
		(void)buf_addf(w->out, " OFFSET %lld", (long long)n->offset);
}

/* The WITH entries on top of n but for those that are tables of their own; what they are for. */
static const struct rel *with(struct rel_writer *w, const struct rel *n)
{
	bool any = false;
	for (; n->op == REL_CTE && !n->recursive; n = n->kids[1]) {
		const struct items def = { .cols = &n->maps[0], .result = true };
		if (w->input && w->input(w->arg, n))
			continue;
		(void)buf_addf(w->out, "%s w%u AS %sMATERIALIZED (", any ? "," : "WITH", n->number,
		               n->kids[1]->op == REL_REF ? "NOT " : "");
		select_from(w, n->kids[0], &def);
		add(w, ")");
		any = true;
	}
	if (hoists_right(n)) {
		(void)buf_addf(w->out, "%s m%u AS MATERIALIZED (", any ? "," : "WITH", n->mark);
		select_from(w, n->kids[1], &(struct items){ .cols = &n->kids[1]->cols });
		add(w, ")");
		any = true;
	}
	add(w, any ? " " : "");
	return n;
}

static void select_from(struct rel_writer *w, const struct rel *n, const struct items *items)
{
	n = with(w, n);
	select_list(w, n, items);
	switch (n->op) {
	case REL_PROJECT:
	case REL_WINDOW:
		source(w, n->kids[0]);
		break;
	case REL_AGG:
		source(w, n->kids[0]);
		group_by(w, n);
		break;
	case REL_SORT:
		source(w, n->kids[0]);
		order_by(w, n);
		break;
	case REL_JOIN:
		source(w, n->join == REL_MARK ? n->kids[0] : n);
		break;
	default:
		source(w, n);
	}
}

static void join(struct rel_writer *w, const struct rel *n)
{
	static const char *const names[] = {
		[REL_INNER] = " INNER JOIN ",         [REL_LEFT] = " LEFT JOIN ",
		[REL_RIGHT] = " RIGHT JOIN ",         [REL_FULL] = " FULL JOIN ",
		[REL_SEMI] = " SEMI JOIN ",           [REL_ANTI] = " ANTI JOIN ",
		[REL_SINGLE] = " LEFT JOIN ",         [REL_ASOF] = " ASOF JOIN ",
		[REL_ASOF_LEFT] = " ASOF LEFT JOIN ",
	};
	bool cross = n->join == REL_INNER && !n->n_eq && !n->where.n;
	size_t at = 0;
	for (size_t i = 0; i < 2; i++) {
		const struct rel *k = n->kids[i];
		at = w->out->len;
		if (i)
			add(w, cross ? " CROSS JOIN " : names[n->join]);
		const struct items all = { .cols = &k->cols };
		bool filtered = k->op == REL_FILTER || (k->op == REL_SCAN && k->where.n);
		if (filtered) {
			add(w, "(");
			if (k->op == REL_SCAN || k->kids[0]->op == REL_SCAN)
				source(w, k); /* a select list is slow to parse */
			else
				select_from(w, k, &all);
			add(w, ")");
		} else {
			from_item(w, k);
		}
	}
	if (cross)
		return;
	if (!join_conditions(w, n, " ON "))
		add(w, " ON TRUE");
	rel_form_join(w, n, at);
}

static void named(struct rel_writer *w, const char *table, const struct rel_cols *cols)
{
	(void)buf_addf(w->out, "%s AS t%u", table, ++w->n_tables);
	if (!cols->n)
		return;
	add(w, "(");
	columns(w, cols);
	add(w, ")");
}

static void scan(struct rel_writer *w, const struct rel *n)
{
	const char *input = w->input ? w->input(w->arg, n) : NULL;
	size_t at = w->out->len;
	if (input)
		add(w, input);
	else
		(void)buf_addf(w->out, "__s%u", n->number);
	(void)buf_addf(w->out, " AS t%u", ++w->n_tables);
	for (size_t i = 0; i < n->n_sources; i++) {
		add(w, i ? ", " : "(");
		column(w, n->sources[i].col);
	}
	add(w, n->n_sources ? ")" : "");
	rel_form_scan(w, n, at);
}

static void setop(struct rel_writer *w, const struct rel *n)
{
	add(w, "(");
	for (size_t i = 0; i < n->n_kids; i++) {
		const struct items items = { .cols = &n->maps[i], .as = &n->cols };
		if (i)
			(void)buf_addf(w->out, " %s ", n->setop);
		add(w, "(");
		select_from(w, n->kids[i], &items);
		add(w, ")");
	}
	add(w, ")");
}

static void values(struct rel_writer *w, const struct rel *n)
{
	if (!n->cols.n || !n->where.n) {
		add(w, "(SELECT 1 AS one");
		for (size_t i = 0; i < n->cols.n; i++) {
			(void)buf_addf(w->out, ", NULL::%s AS ", w->q->columns[n->cols.v[i]].type);
			column(w, n->cols.v[i]);
		}
		add(w, n->cols.n ? " WHERE FALSE)" : ")");
		return;
	}
	add(w, "(VALUES ");
	for (size_t i = 0; i < n->where.n; i++) {
		add(w, i ? ", (" : "(");
		expression(w, n->where.v[i]);
		add(w, ")");
	}
	add(w, ")");
	named(w, "", &n->cols);
}

/* The rows of a WITH entry: its table has all columns that anybody reads of it. */
static void ref(struct rel_writer *w, const struct rel *n)
{
	const struct rel_cols *all = &w->q->ctes[n->number]->maps[0];
	const char *input = w->input ? w->input(w->arg, n) : NULL;
	if (input)
		add(w, input);
	else
		(void)buf_addf(w->out, "w%u", n->number);
	(void)buf_addf(w->out, " AS t%u", ++w->n_tables);
	for (size_t i = 0; i < all->n; i++) {
		size_t at = rel_cols_find(&n->maps[0], all->v[i]);
		add(w, i ? ", " : "(");
		if (at < n->cols.n)
			column(w, n->cols.v[at]);
		else
			(void)buf_addf(w->out, "u%zu", i);
	}
	add(w, all->n ? ")" : "");
}

static void recursive(struct rel_writer *w, const struct rel *n)
{
	(void)buf_addf(w->out, "(WITH RECURSIVE w%u AS ", n->number);
	setop(w, n->kids[0]);
	add(w, " ");
	select_from(w, n->kids[1], &(struct items){ .cols = &n->cols });
	add(w, ")");
}

/* It lists all arrays, since unread ones also determine the number of rows. */
static void unnest(struct rel_writer *w, const struct rel *n)
{
	for (size_t i = 0; i < n->n_made; i++) {
		add(w, i ? ", " : "(SELECT ");
		expression(w, n->made[i].expr);
		add(w, " AS ");
		column(w, n->made[i].col);
	}
	for (size_t i = 0; i < n->cols.n; i++) {
		if (!rel_cols_has(&n->kids[0]->cols, n->cols.v[i]))
			continue;
		add(w, ", ");
		column(w, n->cols.v[i]);
	}
	source(w, n->kids[0]);
	add(w, ")");
}

static void from_item(struct rel_writer *w, const struct rel *n)
{
	const struct items all = { .cols = &n->cols };
	if (n->op == REL_SCAN) {
		scan(w, n);
	} else if (n->op == REL_JOIN && n->join != REL_MARK) {
		add(w, "(");
		join(w, n);
		add(w, ")");
	} else if (n->op == REL_SETOP) {
		setop(w, n);
	} else if (n->op == REL_UNNEST) {
		unnest(w, n);
	} else if (n->recursive) {
		recursive(w, n);
	} else if (n->series) {
		named(w, n->series, &n->cols);
	} else if (n->op == REL_VALUES) {
		values(w, n);
	} else if (n->op == REL_REF) {
		ref(w, n);
	} else if (n->op == REL_EXCHANGE) {
		named(w, w->input(w->arg, n), &n->cols);
	} else {
		add(w, "(");
		select_from(w, n, &all);
		add(w, ")");
	}
}

void rel_sql(struct rel_writer *w, const struct rel *n, const struct rel_cols *cols)
{
	const struct items items = { .cols = cols, .result = true };
	select_from(w, n, &items);
	rel_form_finish(w, n, cols);
}
