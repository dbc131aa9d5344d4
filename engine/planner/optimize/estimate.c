/* How many rows an operator gives, and how many values each of its columns has. */
#include <float.h>
#include <math.h>
#include <string.h>

#include "engine/planner/optimize/optimize.h"
#include "engine/planner/placement/statistics.h"
#include "engine/common/formats/field.h"
#include "lib/data/json.h"

/* What a condition keeps about which nothing is known. */
#define KEEPS 0.3
/* Of a semi join whose further conditions are not understood. */
#define SEMI_KEEPS 0.7
/* Rows of a recursive CTE for each row of its anchor. */
#define RECURSION_GROWS 100
/* Arrays have no statistics. */
#define ARRAY_ELEMENTS 5
/* An aggregate with at least this many table rows per group counts as a dimension. */
#define ROWS_PER_TOTAL 8
#define LEAST 1e-3
/* Stages keep their estimates as integers. */
#define MOST 1e18

static double least(double a, double b)
{
	return a < b ? a : b;
}

static double most(double a, double b)
{
	return a > b ? a : b;
}

double plan_distinct(const struct rel *n, uint32_t col)
{
	size_t i = rel_cols_find(&n->known, col);
	double d = i < n->known.n ? n->distinct[i] : n->rows;
	return least(d, most(n->rows, 1));
}

static void know(struct rel_query *q, struct rel *n, const struct rel_cols *cols)
{
	n->known = *cols;
	n->distinct = rel_alloc(q, cols->n * sizeof(double));
}

/* The values of the kids' columns, at most one a row. Computed columns come last, and are left to the caller. */
static void inherit(struct rel_query *q, struct rel *n)
{
	size_t all = 0;
	for (size_t k = 0; k < n->n_kids; k++)
		all += n->kids[k]->known.n;
	struct rel_cols cols = rel_cols_new(q, NULL, 0, all + n->n_made);
	for (size_t k = 0; k < n->n_kids; k++) {
		for (size_t i = 0; i < n->kids[k]->known.n; i++)
			rel_cols_push(&cols, n->kids[k]->known.v[i]);
	}
	for (size_t i = 0; i < n->n_made; i++)
		rel_cols_push(&cols, n->made[i].col);
	know(q, n, &cols);
	size_t at = 0;
	for (size_t k = 0; k < n->n_kids; k++) {
		for (size_t i = 0; i < n->kids[k]->known.n; i++)
			n->distinct[at++] = least(n->kids[k]->distinct[i], most(n->rows, 1));
	}
}

/* Kinds of conditions. The first that occurs anywhere in a condition decides its estimate. */
enum test { NOT_NULL, BETWEEN, PREFIX, LIST, EQUALITY, PATTERN, INEQUALITY, UNEQUAL, OTHER };

static enum test test_of(const struct rel_expr *e)
{
	switch (e->kind) {
	case REL_EXPR_IS_NULL:
		return e->flags & REL_NEGATED ? NOT_NULL : OTHER;
	case REL_EXPR_BETWEEN:
		return e->flags ? INEQUALITY : BETWEEN;
	case REL_EXPR_CALL:
		return strcmp(e->name, "prefix") == 0 ? PREFIX : OTHER;
	case REL_EXPR_IN:
		return LIST;
	case REL_EXPR_OPERATOR: /* LIKE and its variants */
		return !strstr(e->name, "~~") ? OTHER : e->name[0] == '!' ? UNEQUAL : PATTERN;
	case REL_EXPR_COMPARE:
		return e->compare == REL_EQUAL          ? EQUALITY
		       : e->compare == REL_NOT_EQUAL    ? UNEQUAL
		       : e->compare < REL_DISTINCT_FROM ? INEQUALITY
		                                        : OTHER;
	default:
		return OTHER;
	}
}

static enum test first_test(const struct rel_expr *e)
{
	enum test first = test_of(e);
	for (size_t i = 0; i < e->args.n; i++) {
		enum test below = first_test(e->args.v[i]);
		first = below < first ? below : first;
	}
	return first;
}

/* The selectivity of a condition, where there is no sample. */
static double keeps(const struct rel_expr *e)
{
	static const double parts[] = { [NOT_NULL] = 0.95, [BETWEEN] = 0.2,     [PREFIX] = 0.05,
		                        [LIST] = 0.1,      [EQUALITY] = 0.05,   [PATTERN] = 0.1,
		                        [UNEQUAL] = 0.9,   [INEQUALITY] = 0.35, [OTHER] = KEEPS };
	return parts[first_test(e)];
}

/* Whether it compares a column with constants, by = or IN. */
static bool lists_values(const struct rel_expr *e, uint32_t *ret_col)
{
	bool lists = e->kind == REL_EXPR_IN ? !(e->flags & REL_NEGATED) : test_of(e) == EQUALITY;
	return lists && e->uses.n == 1 && rel_expr_column(e->args.v[0], ret_col) &&
	       !e->args.v[1]->uses.n;
}

/* The selectivity of a condition above a scan. An equality keeps more if few values are left, as when the scan has applied it already. */
static double keeps_of(const struct rel *input, const struct rel_expr *e)
{
	double part = e->kind == REL_EXPR_AND;
	uint32_t col;
	for (size_t i = 0; e->kind == REL_EXPR_OR && i < e->args.n; i++)
		part += keeps_of(input, e->args.v[i]);
	for (size_t i = 0; e->kind == REL_EXPR_AND && i < e->args.n; i++)
		part *= keeps_of(input, e->args.v[i]);
	if (lists_values(e, &col))
		part = (double)(e->args.n - 1) / plan_distinct(input, col);
	return least(most(part, keeps(e)), 1);
}

double plan_table_distinct(const struct distributor *s, uint32_t scan, const char *name)
{
	const struct plan_table *t = s->p->q->scans[scan].table;
	const double rows = most((double)t->rows, 1),
		     values = plan_column_values(s->known[scan], t, name);
	if (values > 0)
		return least(values, rows);
	/* The first column of the distribution is most often a key. */
	bool key = !name || (t->n_distribution && strcmp(t->distribution[0], name) == 0);
	return key || rows < 100 ? rows : rows / 10;
}

/* Of so many values those that are left when a part of the rows is: each has as many rows as the others. */
static double left(double values, double all, double rows)
{
	double part = all > 0 ? rows / all : 1;
	if (part >= 1 || values < 1)
		return most(values, 1);
	return most(values * (1 - pow(1 - part, all / values)), 1);
}

/* The part of a column's values that the scan's filters keep, if they are all about that column. */
static double values_kept(const struct rel *n, uint32_t col, double part)
{
	bool all = n->where.n > 0;
	for (size_t i = 0; i < n->where.n; i++)
		all &= rel_expr_within(n->where.v[i], &(struct rel_cols){ .v = &col, .n = 1 });
	return all ? part : 1;
}

/* The most values that an equality or a list of the scan leaves to a column. */
static double values_listed(const struct rel *n, uint32_t col)
{
	double values = DBL_MAX;
	for (size_t i = 0; i < n->where.n; i++) {
		const struct rel_expr *e = n->where.v[i];
		uint32_t first;
		if (lists_values(e, &first) && first == col)
			values = least(values, (double)(e->args.n - 1));
	}
	return values;
}

/* Of the files that a condition has left, nearly all rows pass it, unless it lists a few of their many values. */
static double pruned_keeps(const struct distributor *s, const struct rel *n,
                           const struct rel_expr *e)
{
	const struct plan_table *t = s->p->q->scans[n->number].table;
	const struct stats_table *known = s->known[n->number];
	uint32_t col;
	if (!known || !lists_values(e, &col))
		return 1;
	const char *name = s->q->columns[col].name;
	if (data_get_bool(field_by_name(field_kids(t->lake), name), "partition", false))
		return 1;
	const double values = plan_column_values(known, t, name) *
	                      least((double)t->rows / most((double)known->rows, 1), 1);
	return least((double)(e->args.n - 1) / most(values, 1), 1);
}

/* The selectivity of a scan's condition without a sample. */
static double scan_keeps(const struct distributor *s, const struct rel *n, const struct rel_expr *e)
{
	uint32_t col;
	const enum plan_evidence evidence = plan_evidence(s, n, e);
	if (evidence == PLAN_PRUNED)
		return pruned_keeps(s, n, e);
	if (evidence == PLAN_UNKNOWN || !lists_values(e, &col))
		return keeps(e);
	return least((double)(e->args.n - 1) /
	                     plan_table_distinct(s, n->number, s->q->columns[col].name),
	             1);
}

/* A single match in the sample is chance, and says less than a column's number of distinct values. */
static double scan_selectivity(const struct distributor *s, const struct rel *n)
{
	const double sampled = s->kept[n->number], few_matches = 1.5;
	double unsampled = 1, lowest = 1;
	for (size_t i = 0; i < n->where.n; i++) {
		const double one = scan_keeps(s, n, n->where.v[i]);
		if (sampled < 0 || plan_evidence(s, n, n->where.v[i]) != PLAN_SAMPLED)
			unsampled *= one;
		else
			lowest = least(lowest, one);
	}
	if (sampled < 0)
		return unsampled;
	const bool reliable = sampled * (double)s->known[n->number]->sample_rows >= few_matches;
	return unsampled * (reliable ? sampled : least(sampled, lowest));
}

static void scan(const struct distributor *s, struct rel *n)
{
	const struct plan_table *t = s->p->q->scans[n->number].table;
	const double part = scan_selectivity(s, n), rows = (double)t->rows * part;
	n->rows = rows;
	struct rel_cols cols = rel_cols_new(s->q, NULL, 0, n->n_sources);
	for (size_t i = 0; i < n->n_sources; i++)
		rel_cols_push(&cols, n->sources[i].col);
	know(s->q, n, &cols);
	for (size_t i = 0; i < n->n_sources; i++) {
		struct rel_column *c = &s->q->columns[n->sources[i].col];
		double values = plan_table_distinct(s, n->number, n->sources[i].name);
		n->distinct[i] = least(left(values, (double)t->rows, rows),
		                       most(values * values_kept(n, n->sources[i].col, part), 1));
		n->distinct[i] = least(n->distinct[i], values_listed(n, n->sources[i].col));
		c->home = n;
		c->home_rows = most(rows, 1);
	}
}

/* Of the columns of one table there are no more combinations than it has rows. */
static double groups(const struct distributor *s, const struct rel *n, const struct rel *kid)
{
	double all = 1;
	for (size_t i = 0; i < n->n_groups; i++) {
		const struct rel_column *c = &s->q->columns[n->groups[i].from];
		bool first = true;
		double together = 1;
		for (size_t k = 0; k < n->n_groups; k++) {
			if (k != i &&
			    (!c->home || s->q->columns[n->groups[k].from].home != c->home))
				continue;
			first &= k >= i;
			together *= plan_distinct(kid, n->groups[k].from);
		}
		if (first)
			all *= c->home ? least(together, c->home_rows) : together;
	}
	return all;
}

static void aggregate(const struct distributor *s, struct rel *n)
{
	const struct rel *kid = n->kids[0];
	struct rel_cols cols = rel_cols_new(s->q, NULL, 0, n->n_groups);
	n->rows =
		least(groups(s, n, kid), most(kid->rows, 1)) * (double)(n->n_sets ? n->n_sets : 1);
	for (size_t i = 0; i < n->n_groups; i++) {
		const struct rel_column *from = &s->q->columns[n->groups[i].from];
		struct rel_column *to = &s->q->columns[n->groups[i].col];
		rel_cols_push(&cols, n->groups[i].col);
		to->home = from->home;
		to->home_rows = from->home_rows;
	}
	know(s->q, n, &cols);
	for (size_t i = 0; i < n->n_groups; i++)
		n->distinct[i] = least(plan_distinct(kid, n->groups[i].from), most(n->rows, 1));
}

/* Of the table that the column comes from, before any filter. */
static double table_rows(const struct distributor *s, const struct rel *n, uint32_t col)
{
	const struct rel *home = s->q->columns[col].home;
	return home ? (double)s->p->q->scans[home->number].table->rows : n->rows;
}

double plan_join_rows(const struct distributor *s, enum rel_join join, const struct rel_eq *eq,
                      size_t n_eq, size_t n_other, const struct rel *l, const struct rel *r)
{
	double by = 1, matches = 1;
	bool first = true;
	for (size_t i = 0; i < n_eq; i++) {
		double a = plan_distinct(l, eq[i].left), b = plan_distinct(r, eq[i].right);
		matches = least(matches, b / most(a, 1));
		/* Keys of several columns: not more combinations than rows. */
		double combinations =
			most(least(l->rows, r->rows),
		             least(table_rows(s, l, eq[i].left), table_rows(s, r, eq[i].right)));
		by = first ? most(a, b) : most(by, least(by * most(a, b), combinations));
		first = false;
	}
	double rows =
		l->rows * r->rows / most(by, 1) * pow(KEEPS, (double)(n_other < 4 ? n_other : 4));
	switch (join) {
	case REL_SEMI:
		return l->rows * most(matches * (n_other ? SEMI_KEEPS : 1), 1e-4);
	case REL_ANTI:
		return l->rows * most(1 - matches * (n_other ? SEMI_KEEPS : 1), 0.1);
	case REL_MARK:
	case REL_ASOF:
	case REL_ASOF_LEFT:
		return l->rows;
	case REL_LEFT:
	case REL_SINGLE:
		return most(rows, l->rows);
	case REL_RIGHT:
		return most(rows, r->rows);
	case REL_FULL:
		return most(rows, l->rows + r->rows);
	default:
		return rows;
	}
}

/* Rows like those of another operator, under other columns. */
static void renamed(const struct distributor *s, struct rel *n, const struct rel *from,
                    const struct rel_cols *map)
{
	n->rows = from->rows;
	know(s->q, n, &n->cols);
	for (size_t i = 0; i < n->cols.n; i++)
		n->distinct[i] = plan_distinct(from, map->v[i]);
}

static void setop(const struct distributor *s, struct rel *n)
{
	n->rows = 0;
	for (size_t k = 0; k < n->n_kids; k++)
		n->rows += n->kids[k]->rows;
	know(s->q, n, &n->cols);
	for (size_t k = 0; k < n->n_kids; k++) {
		for (size_t i = 0; i < n->cols.n; i++)
			n->distinct[i] += plan_distinct(n->kids[k], n->maps[k].v[i]);
	}
}

/* A computed column has about as many values as the richest column in it. */
static void computed(const struct distributor *s, struct rel *n)
{
	const struct rel *kid = n->kids[0];
	n->rows = kid->rows * (n->op == REL_UNNEST ? ARRAY_ELEMENTS : 1);
	inherit(s->q, n);
	for (size_t i = 0; i < n->n_made; i++) {
		double d = 1;
		for (size_t k = 0; k < n->made[i].expr->uses.n; k++)
			d = most(d, plan_distinct(kid, n->made[i].expr->uses.v[k]));
		n->distinct[kid->known.n + i] = n->op == REL_WINDOW ? kid->rows : d;
	}
}

static void reference(const struct distributor *s, struct rel *n)
{
	const struct rel *cte = s->q->ctes[n->number];
	struct rel *def = cte->recursive ? cte->kids[0]->kids[0] : cte->kids[0];
	plan_estimate(s, def);
	renamed(s, n, def, &n->maps[0]);
	for (size_t i = 0; cte->recursive && i < n->cols.n; i++)
		n->rows = n->distinct[i] = most(def->rows, 1) * RECURSION_GROWS;
}

void plan_estimate(const struct distributor *s, struct rel *n)
{
	if (n->rows >= 0)
		return;
	for (size_t k = 0; k < n->n_kids; k++)
		plan_estimate(s, n->kids[k]);
	const struct rel *kid = n->n_kids ? n->kids[0] : NULL;
	switch (n->op) {
	case REL_SCAN:
		scan(s, n);
		break;
	case REL_VALUES:
		n->rows = n->series ? (double)n->limit : n->cols.n ? (double)n->where.n : 1;
		know(s->q, n, &n->cols);
		for (size_t i = 0; i < n->cols.n; i++)
			n->distinct[i] = n->rows;
		break;
	case REL_FILTER:
		n->rows = kid->rows;
		for (size_t i = 0; i < n->where.n; i++)
			n->rows *= keeps_of(kid, n->where.v[i]);
		inherit(s->q, n);
		break;
	case REL_PROJECT:
	case REL_WINDOW:
	case REL_UNNEST:
		computed(s, n);
		break;
	case REL_AGG:
		aggregate(s, n);
		break;
	case REL_JOIN:
		n->rows = plan_join_rows(s, n->join, n->eq, n->n_eq, n->where.n, kid, n->kids[1]);
		inherit(s->q, n);
		break;
	case REL_SETOP:
		setop(s, n);
		break;
	case REL_SORT:
		n->rows = n->limit < 0 ? kid->rows : least(kid->rows, (double)n->limit);
		inherit(s->q, n);
		break;
	case REL_CTE:
		renamed(s, n, n->kids[1], &n->cols);
		break;
	case REL_REF:
		reference(s, n);
		break;
	case REL_EXCHANGE:
		renamed(s, n, kid, &n->cols);
		break;
	}
	n->rows = least(most(n->rows, LEAST), MOST);
}

double plan_table_rows(const struct distributor *s, const struct rel *n)
{
	double rows = n->op == REL_SCAN ? (double)s->p->q->scans[n->number].table->rows : 0;
	for (size_t i = 0; n->op != REL_EXCHANGE && i < n->n_kids; i++)
		rows += plan_table_rows(s, n->kids[i]);
	return rows;
}

bool plan_is_small_aggregate(const struct distributor *s, struct rel *n)
{
	if (n->op != REL_AGG)
		return false;
	plan_estimate(s, n);
	return n->rows * ROWS_PER_TOTAL <= plan_table_rows(s, n);
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
double plan_input_rows(const struct distributor *s, struct rel *n)
{
	if (plan_is_small_aggregate(s, n))
		return n->rows;
	double rows = n->op == REL_SCAN ? plan_table_rows(s, n) : 0;
	for (size_t i = 0; n->op != REL_EXCHANGE && i < n->n_kids; i++)
		rows += plan_input_rows(s, n->kids[i]);
	return rows;
}

size_t plan_larger_input(const struct distributor *s, const struct rel *n)
{
	return n->op == REL_JOIN && plan_input_rows(s, n->kids[1]) > plan_input_rows(s, n->kids[0]);
}

size_t plan_dice(struct distributor *s, size_t n)
{
	s->random = s->random * 6364136223846793005u + 1442695040888963407u;
	return n ? (size_t)(s->random >> 33) % n : 0;
}
