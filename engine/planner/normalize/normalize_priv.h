/* The parts of the normalizer. They change a tree in place, so none of its nodes may be shared. Thread: the query's. */
#pragma once

#include "engine/parser/ast/ast.h"
#include "engine/planner/normalize/normalize.h"
#include "lib/data/json.h"

/* block.c. The next four functions return new arrays that share the tree's nodes. */
/* Returns the tables in the FROM clause. */
json_t *normalize_tables(const json_t *select);
/* Returns the WHERE condition and each ON condition. */
json_t *normalize_conditions(const json_t *select);
/* Returns all expressions outside the derived tables. */
json_t *normalize_expressions(const json_t *select);
/* Returns the operands of a set operation. A SELECT has none. */
json_t *normalize_arms(const json_t *node);

/* Returns the select list that names a query's columns. */
const json_t *normalize_items(const json_t *node);
/* The JSON keys of a SELECT's expressions, apart from those in FROM. The list ends with NULL. */
extern const char *const normalize_clauses[];

enum {
	NORMALIZE_AGGREGATE = 1,
	NORMALIZE_WINDOW = 2,
	NORMALIZE_SUBQUERY = 4,
	NORMALIZE_EFFECT = 8, /* A function is volatile, unknown, or returns several rows. */
	NORMALIZE_COLUMN = 16,
	NORMALIZE_NULL = 32,
};
/* Returns a mask of the NORMALIZE_… flags that apply to `tree`, which is a part of the SELECT. */
unsigned normalize_contents(const json_t *select, json_t *tree);
bool normalize_is_aggregate(const json_t *e);
bool normalize_aggregates(const json_t *select);
/* Returns the N of a reference to column cN, or SIZE_MAX. */
size_t normalize_position(const json_t *reference);

/* expression.c */
enum { NORMALIZE_WEIGHT_MAX = 2048 };
/* Returns the number of nodes in e once Roost and DuckDB have expanded all calls, or NORMALIZE_WEIGHT_MAX if e is too large or deep. */
size_t normalize_weight(json_t *e);
/* Returns true if e is certainly NULL when all its columns are NULL. */
bool normalize_is_strict(const json_t *e);
/* Returns true if the tree may raise an error for some row, or if in doubt. */
bool normalize_may_fail(json_t *tree);

/* columns.c */
struct normalize_source {
	json_t *reader;       /* The SELECT that has the derived table or CTE in its FROM. */
	const char *relation; /* The reader's name for the derived table or CTE. */
	json_t *items;        /* The select list of the derived table or CTE. */
	bool nullable;        /* True if an outer join may replace the source's row with NULLs. */
	bool only_bare;       /* The join accepts no computed column. */
};
struct normalize_cost {
	size_t visits; /* The number of the reader's nodes that the analysis visited. */
	size_t weight; /* The number of nodes that substitution copies for computed columns. */
	bool may_fail; /* A computed column that can fail enters a condition. */
};
/* Returns whether the items can replace the reader's references to them. It fills *ret in any case. */
bool normalize_can_substitute(const struct normalize_source *s, struct normalize_cost *ret);
void normalize_substitute(const struct normalize_source *s);

/* drop.c: drops unread columns and CTEs. Returns true if it dropped a subquery or a CTE, which may have had scans. */
bool normalize_drop(struct plan_query *q);

/* merge.c: merges derived tables and CTEs into their readers. On success, it sets q's flags and returns true. */
bool normalize_merge(struct plan_query *q, json_t *root, bool streams);
/* Returns true for a SELECT without grouping, HAVING, QUALIFY, sampling or modifiers. It does not inspect expressions. */
bool normalize_is_plain(const json_t *node);

/* verify.c. Returns whether each table and column that the tree names is in scope there. */
bool normalize_verify(const struct plan_query *q, json_t *root);
