/* Expressions of a relational tree. Rules match nodes; only rel_print() makes SQL of them.
 *
 * Nodes are immutable and may be shared. All children are in args, so a walk needs no knowledge of kinds. The depth is bounded by that
 * of the JSON plan. Thread: one. Ownership: the query's arena. */
#ifndef ROOST_ENGINE_REL_EXPR_H
#define ROOST_ENGINE_REL_EXPR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/mem.h"

enum { REL_TEXT_MAX = 16 * 1024 * 1024 };

struct rel_query;

struct rel_cols {
	uint32_t *v;
	size_t n, cap;
	struct rel_query *arena; /* NULL: a view of another list, which cannot grow */
};

struct rel_exprs {
	const struct rel_expr **v;
	size_t n, cap;
};

enum rel_expr_kind {
	REL_EXPR_COLUMN,   /* column */
	REL_EXPR_CONSTANT, /* name: the value as text, or NULL for NULL; without a type, an integer */
	REL_EXPR_COMPARE, /* compare; two arguments */
	REL_EXPR_BETWEEN, /* value, lower, upper; REL_LOWER_OPEN, REL_UPPER_OPEN */
	REL_EXPR_IN,      /* value, then the list; REL_NEGATED */
	REL_EXPR_IS_NULL, /* REL_NEGATED */
	REL_EXPR_NOT,
	REL_EXPR_AND,
	REL_EXPR_OR,
	REL_EXPR_CASE,      /* pairs of WHEN and THEN, then ELSE */
	REL_EXPR_CAST,      /* to type; REL_TRY, REL_POSTFIX */
	REL_EXPR_OPERATOR,  /* name, such as + or ~~; prefix or infix */
	REL_EXPR_CALL,      /* name; REL_UNQUOTED */
	REL_EXPR_AGGREGATE, /* name; values, ORDERs, FILTER; REL_DISTINCT, REL_EXPORT_STATE */
	REL_EXPR_WINDOW, /* name; values, FILTER, PARTITIONs, ORDERs, two BOUNDs or none; REL_ROWS, REL_IGNORE_NULLS */
	REL_EXPR_LIST,
	REL_EXPR_STRUCT,    /* FIELDs */
	REL_EXPR_LAMBDA,    /* PARAMETERs, then the body */
	REL_EXPR_PARAMETER, /* name */
	REL_EXPR_LOOKUP,    /* the PARAMETER of that name in the one-row table `name` */
	/* The rest are parts of other nodes, or of operators. */
	REL_EXPR_TUPLE,
	REL_EXPR_FIELD,     /* name; the value */
	REL_EXPR_NAMED,     /* name; the argument */
	REL_EXPR_ORDER,     /* the key; REL_DESCENDING, REL_NULLS_FIRST */
	REL_EXPR_FILTER,    /* the condition */
	REL_EXPR_PARTITION, /* the key */
	REL_EXPR_BOUND, /* REL_PRECEDING or REL_FOLLOWING, with an offset or unbounded; else the current row */
};

enum rel_compare {
	REL_NO_COMPARISON,
	REL_EQUAL,
	REL_NOT_EQUAL,
	REL_LESS,
	REL_GREATER,
	REL_AT_MOST,
	REL_AT_LEAST,
	REL_DISTINCT_FROM,
	REL_NOT_DISTINCT_FROM,
};

enum {
	REL_NEGATED = 1 << 0,
	REL_LOWER_OPEN = 1 << 1,
	REL_UPPER_OPEN = 1 << 2,
	REL_TRY = 1 << 3,
	REL_POSTFIX = 1 << 4,  /* written with :: */
	REL_UNQUOTED = 1 << 5, /* the name may be a keyword, such as COALESCE */
	REL_DISTINCT = 1 << 6,
	REL_EXPORT_STATE = 1 << 7,
	REL_ROWS = 1 << 8, /* else RANGE */
	REL_IGNORE_NULLS = 1 << 9,
	REL_DESCENDING = 1 << 10,
	REL_NULLS_FIRST = 1 << 11,
	REL_PRECEDING = 1 << 12,
	REL_FOLLOWING = 1 << 13,
};

struct rel_expr {
	enum rel_expr_kind kind;
	enum rel_compare compare;
	unsigned flags;
	uint32_t column;
	const char *type; /* DuckDB's name; NULL: unknown, as for most nodes that a rule made */
	const char *name;
	struct rel_exprs args;
	/* Derived by rel_expr_new(), for the whole subtree. */
	struct rel_cols uses; /* each column once */
	uint32_t size;        /* nodes, with shared ones counted at each use; it saturates */
	uint32_t height;
	bool is_volatile; /* it must be evaluated once for each row, where it stands */
};

/* A temporary list for the constructors, which copy it. */
#define REL_ARGS(...)                                                                  \
	((struct rel_exprs){ .v = (const struct rel_expr *[]){ __VA_ARGS__ },          \
	                     .n = sizeof((const struct rel_expr *[]){ __VA_ARGS__ }) / \
	                          sizeof(void *) })

void rel_exprs_push(struct rel_query *q, struct rel_exprs *list, const struct rel_expr *e);

/* Copies the node, its name and its list of arguments; the type must outlive the query. */
const struct rel_expr *rel_expr_new(struct rel_query *q, struct rel_expr node);
const struct rel_expr *rel_new_column(struct rel_query *q, uint32_t col);
const struct rel_expr *rel_new_constant(struct rel_query *q, const char *type, const char *value);
const struct rel_expr *rel_new_compare(struct rel_query *q, enum rel_compare compare,
                                       const struct rel_expr *left, const struct rel_expr *right);
const struct rel_expr *rel_new_operator(struct rel_query *q, const char *name,
                                        const struct rel_expr *left, const struct rel_expr *right);
/* e itself if type is NULL. */
const struct rel_expr *rel_new_cast(struct rel_query *q, const struct rel_expr *e, const char *type,
                                    unsigned flags);
/* The name is a constant of the program, and is not quoted. */
const struct rel_expr *rel_new_call(struct rel_query *q, const char *name, struct rel_exprs args);
/* filter: a condition, or NULL. */
const struct rel_expr *rel_new_aggregate(struct rel_query *q, const char *name,
                                         struct rel_exprs args, const struct rel_expr *filter,
                                         unsigned flags);
/* A node that has only arguments. */
const struct rel_expr *rel_new_list(struct rel_query *q, enum rel_expr_kind kind,
                                    struct rel_exprs args);

/* The column that the expression is, or false. */
bool rel_expr_column(const struct rel_expr *e, uint32_t *ret);
bool rel_expr_same(const struct rel_expr *a, const struct rel_expr *b);
/* The same, without comparing the arguments themselves. */
bool rel_expr_same_node(const struct rel_expr *a, const struct rel_expr *b);
/* Whether all columns of e are in c. */
bool rel_expr_within(const struct rel_expr *e, const struct rel_cols *c);
/* Columns count by their names in their tables, so that hashes compare across queries. */
uint64_t rel_expr_hash(const struct rel_query *q, const struct rel_expr *e, uint64_t seed);

struct rel_printer {
	struct buf *out;
	void (*column)(void *arg, uint32_t col); /* appends its name to out */
	void *arg;
};
/* Appends DuckDB's SQL. Stops early once the buffer has overflowed. */
void rel_print(const struct rel_printer *p, const struct rel_expr *e);
const char *rel_compare_sign(enum rel_compare compare);

#endif
