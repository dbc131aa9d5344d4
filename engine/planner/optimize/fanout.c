#include "engine/planner/optimize/fanout.h"

#include <math.h>

#include "engine/planner/placement/statistics.h"
#include "engine/parser/ast/ast.h"
#include "lib/data/json.h"

enum { LARGE_ROWS = 100000, MATCHES = 8, MEMBERS_MAX = 64 };

struct member { /* a column of an equality */
	const struct plan_scan *scan;
	const char *column;
	size_t class; /* equal for columns that are equal, also by implication */
};

struct equalities {
	const struct plan_query *q;
	struct member v[MEMBERS_MAX];
	size_t n;
	/* True for each scan of this query block. A subquery is joined only with the distinct values of other scans. */
	bool *is_own;
	json_t *subqueries; /* of expressions: their tables are joined with each other first */
};

double plan_known_values(struct stats *stats, const struct plan_table *table, const char *column)
{
	const struct stats_table *known = plan_table_statistics(stats, table, true);
	const double values = plan_column_values(known, table, column);
	stats_put(stats, known);
	return values;
}

static struct member *member_of(struct equalities *all, const json_t *e)
{
	const char *relation, *column;
	const struct plan_scan *scan =
		ast_column(e, &relation, &column) ? plan_query_find(all->q, relation) : NULL;
	for (struct member *m = all->v; scan && m < all->v + all->n; m++)
		if (m->scan == scan && strcmp(m->column, column) == 0)
			return m;
	if (!scan || all->n == MEMBERS_MAX)
		return NULL;
	all->v[all->n] = (struct member){ scan, column, all->n };
	return &all->v[all->n++];
}

static int add_equality(void *arg, json_t *node, struct err *err)
{
	struct equalities *all = arg;
	const json_t *left = json_object_get(node, "left"), *right = json_object_get(node, "right");
	(void)err;
	const struct plan_scan *scan = plan_query_find(all->q, ast_str(node, "table_name"));
	if (scan)
		all->is_own[scan - all->q->scans] = true;
	if (ast_is(node, "SUBQUERY")) {
		json_array_append(all->subqueries, json_object_get(node, "subquery"));
		return AST_SKIP;
	}
	if (strcmp(ast_type(node), "COMPARE_EQUAL") != 0 || !ast_is(left, "COLUMN_REF") ||
	    !ast_is(right, "COLUMN_REF"))
		return 0;
	const struct member *a = member_of(all, left), *b = member_of(all, right);
	size_t merged = a && b ? b->class : SIZE_MAX;
	for (struct member *m = all->v; a && m < all->v + all->n; m++)
		m->class = m->class == merged ? a->class : m->class;
	return 0;
}

/* Of the join of two scans on all their equalities; 0: not known. */
static double join_rows(const struct equalities *all, struct stats *stats,
                        const struct plan_scan *left, const struct plan_scan *right)
{
	double rows = (double)left->table->rows * (double)right->table->rows;
	for (const struct member *a = all->v; a < all->v + all->n; a++) {
		for (const struct member *b = all->v; a->scan == left && b < all->v + all->n; b++) {
			if (b->scan != right || b->class != a->class)
				continue;
			double x = plan_known_values(stats, left->table, a->column),
			       y = plan_known_values(stats, right->table, b->column);
			rows = x > 0 && y > 0 ? rows / fmax(x, y) : 0;
		}
	}
	return rows;
}

static bool has_many_matches(const struct equalities *all, struct stats *stats, double largest)
{
	for (const struct member *a = all->v; a < all->v + all->n; a++) {
		for (const struct member *b = all->v; b < a; b++) {
			if (a->class != b->class || a->scan == b->scan ||
			    !all->is_own[a->scan - all->q->scans] ||
			    !all->is_own[b->scan - all->q->scans])
				continue;
			double larger =
				fmax((double)a->scan->table->rows, (double)b->scan->table->rows);
			if (join_rows(all, stats, a->scan, b->scan) >
			    fmax(largest / 2, (double)MATCHES * larger))
				return true;
		}
	}
	return false;
}

bool plan_may_fan_out(const struct plan_query *q, struct stats *stats)
{
	double largest = 0;
	for (size_t i = 0; i < q->n_scans; i++)
		largest = fmax(largest, (double)q->scans[i].table->rows);
	if (q->n_scans < 3 || largest < (double)LARGE_ROWS)
		return false;
	_cleanup_json_ json_t *blocks = json_pack("[O]", q->node);
	for (size_t i = 0; i < json_array_size(blocks); i++) {
		autofree bool *is_own = xcalloc(q->n_scans, sizeof(*is_own));
		struct equalities all = { .q = q, .is_own = is_own, .subqueries = blocks };
		(void)ast_walk(json_array_get(blocks, i), add_equality, &all, NULL);
		if (has_many_matches(&all, stats, largest))
			return true;
	}
	return false;
}
