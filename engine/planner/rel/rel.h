/* A query as a tree of relational operators, read from DuckDB's optimized plan. planner/distribute transforms it.
 *
 * Every column has an ID that is unique in the query, and keeps it through operators that pass it on. Expressions are trees (expr.h).
 * rel_sql() generates SQL for any subtree; nothing reads that text again.
 * Thread: one. Ownership: everything lives in the query's arena until rel_query_free(). */
#ifndef ROOST_ENGINE_REL_REL_H
#define ROOST_ENGINE_REL_REL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "engine/planner/rel/expr.h"
#include "lib/base/err.h"
#include "lib/base/mem.h"

enum rel_op {
	REL_SCAN, /* a base table: sources, where */
	REL_VALUES, /* TUPLEs of constants, in where; without columns one row, else none when where is empty */
	REL_FILTER,  /* where */
	REL_PROJECT, /* its kid's columns, and made */
	REL_WINDOW,  /* its kid's columns, and made; parts */
	REL_UNNEST, /* its input's columns, and made: the elements of arrays side by side, padded with NULLs */
	REL_AGG,      /* groups, aggs, sets, groupings */
	REL_JOIN,     /* join, eq, where; the last column of a MARK join is mark */
	REL_SETOP,    /* setop, maps by kid */
	REL_SORT,     /* order, limit, offset */
	REL_CTE,      /* its first kid's maps[0] under a number, for the second */
	REL_REF,      /* those rows again, with columns of its own for maps[0] */
	REL_EXCHANGE, /* a shuffle, broadcast or gather, added by planner/distribute */
};

enum rel_join {
	REL_INNER,
	REL_LEFT,
	REL_RIGHT,
	REL_FULL,
	REL_SEMI,
	REL_ANTI,
	REL_MARK,   /* a column that says whether there is a match, NULL as IN has it */
	REL_SINGLE, /* LEFT with at most one match, which what lies below proves */
	REL_ASOF,   /* with the nearest row that satisfies the one inequality in where */
	REL_ASOF_LEFT,
};

struct rel_made { /* a computed column */
	uint32_t col;
	const struct rel_expr *expr;
};

struct rel_agg {
	uint32_t col;
	const char *function;       /* DuckDB's name */
	const struct rel_expr *arg; /* NULL: count(*) */
	const char *arg_type;
	const struct rel_expr *filter;
	/* TUPLEs, without DISTINCT and ORDER BY: all arguments, and their types and constants as to_aggregate_state() takes them. */
	const struct rel_expr *arguments, *signature;
	const struct rel_expr *call; /* the AGGREGATE, usually below a CAST */
	bool plain;                  /* at most one argument, no DISTINCT, no ORDER BY */
	bool distinct;               /* DISTINCT of one argument, without ORDER BY */
};

struct rel {
	enum rel_op op;
	enum rel_join join;
	struct rel **kids;
	size_t n_kids;
	struct rel_cols cols; /* what it gives */
	struct rel_exprs where;
	uint32_t number; /* SCAN: of the table; CTE, REF */
	struct rel_source {
		uint32_t col;
		const char *name; /* NULL: no column is needed, only rows */
	} *sources;
	size_t n_sources;
	struct rel_made *made;
	size_t n_made, made_cap;
	struct rel_cols *
		parts; /* WINDOW: by made column, what it is partitioned by; AGG: by what its rows best move, or NULL */
	struct rel_group {
		uint32_t col, from; /* the same without grouping sets */
	} *groups;
	size_t n_groups;
	struct rel_agg *aggs;
	size_t n_aggs;
	struct rel_cols *sets; /* of groups' from */
	size_t n_sets;
	struct rel_made *groupings; /* GROUPING(…) */
	size_t n_groupings;
	struct rel_eq {
		uint32_t left, right;
		bool nulls; /* NULL equals NULL */
	} *eq;
	size_t n_eq;
	uint32_t mark;
	bool partial;   /* AGG: a group may occur several times in its result */
	bool recursive; /* CTE: its first kid is a union that refers to it, and its second a REF */
	const char *series; /* VALUES: a table function of `limit` rows instead of constants */
	const char *setop;  /* "UNION ALL", "EXCEPT"… */
	struct rel_cols *
		maps; /* SETOP: by kid; CTE: what it keeps of its first kid; REF: what its columns are there */
	const struct rel_expr *order; /* a TUPLE of ORDERs; NULL: none */
	int64_t limit, offset;        /* limit < 0: none */
	/* plan/'s: what it estimates (rows < 0: not yet; distinct values by column of `known`), and where rows lie. */
	double rows, *distinct;
	struct rel_cols known;
	const struct plan_distribution *distribution;
	const struct plan_exchange *exchange;
};

struct rel_column {
	const char *type; /* DuckDB's name */
	const char *name; /* in its table; NULL: computed */
	/* Estimates know of a column where it comes from: columns of one table have no more combinations than rows. */
	const struct rel *home;
	double home_rows;
};

struct rel_query {
	struct rel_block *blocks;
	char *at, *end;
	struct rel_column *columns;
	uint32_t n_columns, columns_cap;
	struct rel **ctes; /* by number */
	uint32_t n_ctes;
	struct rel *root;
	struct rel_cols result; /* by position; one may stand twice */
};

struct rel_query *rel_query_new(void);
void rel_query_free(struct rel_query *q);
DEFINE_CLEANUP(struct rel_query, rel_query_free)
void *rel_alloc(struct rel_query *q, size_t size); /* zeroed; under ASan a red zone follows */
char *rel_strndup(struct rel_query *q, const char *s, size_t n);
uint32_t rel_column_new(struct rel_query *q, const char *type);
struct rel *rel_new(struct rel_query *q, enum rel_op op, size_t n_kids);
void rel_made_push(struct rel_query *q, struct rel *n, uint32_t col, const struct rel_expr *e);
struct rel *rel_new_projection(struct rel_query *q, struct rel *input);
/* Makes a new projection compute and return one more column. */
void rel_project(struct rel_query *q, struct rel *projection, uint32_t col,
                 const struct rel_expr *e);
/* Whether n is a projection that can compute e beside its own columns. */
bool rel_can_compute(const struct rel *n, const struct rel_expr *e);
/* Returns whether a and b are the same operator, or variants of one scan with different conditions. */
bool rel_same_leaf(const struct rel *a, const struct rel *b);
bool rel_is_volatile(const struct rel *n);       /* the operator itself */
bool rel_join_returns_right(enum rel_join join); /* whether it has columns of its right input */

/* ---- columns ---- */
struct rel_cols rel_cols_new(struct rel_query *q, const uint32_t *v, size_t n, size_t more);
/* c is from rel_cols_new(). It moves once the room that `more` left is used up. */
void rel_cols_push(struct rel_cols *c, uint32_t col);
bool rel_cols_has(const struct rel_cols *c, uint32_t col);
/* Position of col, or n. */
size_t rel_cols_find(const struct rel_cols *c, uint32_t col);

/* ---- in and out ---- */
enum { REL_UNKNOWN = 1 };
/* Of the tree that is read, also through references to CTEs. Passes recurse without checks of their own. */
enum { REL_DEPTH_MAX = 1024 };
/* plan: of json_serialize_plan(), with integers beyond int64 as text. REL_UNKNOWN: it holds something that has no
 * exact translation, named in why. */
int rel_read(const json_t *plan, struct rel_query **ret, char *why, size_t why_size);

/* Drops columns that nobody above needs, and operators that only handed columns on. */
void rel_prune(struct rel_query *q);

/* Checks that every column that an operator uses or returns comes from its inputs or is defined by it. ERR_INVARIANT otherwise. */
int rel_verify(const struct rel_query *q, const struct rel *root, struct err *err);

struct rel_writer {
	struct buf *out;
	uint32_t *names; /* by column: its name in this text, 0: none yet; n_columns of the query */
	uint32_t n_names, n_tables;
	bool *coded; /* by column, or NULL: its scan may return it as an ENUM, which only GROUP BY is to see */
	const struct rel_query *q;
	/* The name of the table that stands for a SCAN, an EXCHANGE, a CTE that is elsewhere and a REF to it; NULL: the operator is in
	 * this text, or a SCAN is called __s<number>. */
	const char *(*input)(void *arg, const struct rel *n);
	void *arg;
	json_t *form; /* an object that rel_sql() fills (engine/common/exec/form.h), or NULL */
};
/* SELECT … whose result columns are cols, called o0, o1, …. The table of a SCAN has its sources as columns, in order, that
 * of an EXCHANGE its cols, that of a REF the CTE's maps[0]. Equal trees over other numbers give equal texts. */
void rel_sql(struct rel_writer *w, const struct rel *n, const struct rel_cols *cols);
/* A condition on the scan as a FILTER of that form, owned by the caller; NULL if it has no such form. */
json_t *rel_filter_json(const struct rel *scan, const struct rel_expr *e);

#endif
