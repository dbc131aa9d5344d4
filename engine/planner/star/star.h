/* Inside planner/star: one aggregate over a large scan, while it is divided between the scan and the statement.
 *
 * The operators between the two keep or repeat rows of the scan, each row independently, so they commute. One that depends on a single
 * column of the scan moves into that key's lookup, which reads the column's dictionary. A join on several keys becomes a compound key,
 * with a lookup of its own. The others stay above the scan's result.
 * Ownership: the query's arena, apart from the JSON. The stage's own tree is only read. */
#ifndef ROOST_ENGINE_PLAN_STAR_H
#define ROOST_ENGINE_PLAN_STAR_H

#include "engine/common/exchange/format.h"
#include "engine/common/exec/preagg.h"
#include "engine/planner/optimize/optimize.h"
#include "lib/base/vec.h"

enum {
	PLAN_STAR_FEW_VALUES = 4096,
	PLAN_STAR_ROWS_PER_LOOKUP = 8, /* with fewer, a lookup costs as much as the join */
	PLAN_STAR_ROWS_PER_FILTER = 32,
};

struct plan_star_key {
	uint32_t col;
	struct rel_cols codes;                /* the columns that identify a row of the lookup */
	struct rel *dictionary, *lookup;      /* the same while nothing has moved into it */
	struct rel_cols attributes, operands; /* for the statement; for steps */
	const struct rel_expr *
		source; /* unless col is the scan's: a condition, a bin, or a truncated timestamp */
	int seconds;
	bool unnests;   /* source is an array, and a row counts once for each element */
	double matches; /* an estimate of the values that its joins keep; 0: all */
	/* The join of a compound key, or NULL for any other key. */
	const struct plan_star_match *match;
	/* True for a left join. The lookup must then drop no rows, or their fact rows would count as unmatched. */
	bool is_outer;
	size_t n_readers; /* The number of compound key components that read this key. */
	bool is_private;  /* True if the key serves only one component of a compound key. */
	bool is_needed;   /* True if the statement reads an attribute of the key. */
};

struct plan_star_column {
	bool is_fact, is_placed; /* a column of the scan; any other that is known */
	bool is_expanded;
	const struct rel_expr *definition; /* not yet computed anywhere */
	struct plan_star_key *key;         /* NULL: computed above */
};

#define PLAN_STAR_TOO_LARGE "its expressions are too large"
#define PLAN_STAR_NEARLY_ALL 0.95 /* Counts of distinct values are approximate. */

struct plan_star {
	struct distributor *s;
	struct rel_query *q;
	const struct rel_writer *stage;
	const struct rel *scan;
	bool failed;
	const char *why; /* it failed */
	size_t fuel;     /* nodes that may still be repeated */
	struct plan_star_key keys[PREAGG_KEYS_MAX];
	size_t n_keys, n_joins;
	/* A bit is set for each join that must not become a compound key. */
	uint64_t plain_joins;
	size_t operators, lookups; /* that were added: operators, and columns of lookups */
	VEC(struct plan_star_column) columns; /* by ID */
	struct rel *result, *above;           /* the scan's result, and the operators that stay */
	bool regrouped;                       /* the statement aggregates that result again */
	bool keeps_groups;      /* measures add no keys, so each group is one row of that result */
	const struct rel *sort; /* with a limit, of the aggregate's rows; or NULL */
	bool selects_first_groups; /* while the groups become keys: that limit is small */
	bool has_unique_key;
	bool assumes_rows; /* a partial result, as of min(1), is not NULL for no input */
	struct rel_exprs where;
	VEC(uint32_t) measured; /* the column of each measure */
	json_t *filters, *prune, *program, *measures, *top;
};

/* ---- star.c ---- */
/* Gives up; the first reason is shown by EXPLAIN. */
void plan_star_decline(struct plan_star *x, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
void plan_star_spend(struct plan_star *x, size_t fuel);
struct plan_star_column *plan_star_column(struct plan_star *x,
                                          uint32_t col); /* valid until the next call */
/* Computes an expanded expression in a lookup, or else above the scan. */
void plan_star_compute(struct plan_star *x, uint32_t col, const struct rel_expr *e);
/* Divides the operators from n down to the scan. */
void plan_star_divide(struct plan_star *x, const struct rel *n);
/* The input of an operator that leads to its largest table, if the operator commutes; else NULL. */
const struct rel *plan_star_below(const struct distributor *s, const struct rel *n);
/* The scan that those inputs lead to from n, or NULL. */
const struct rel *plan_star_scan(const struct distributor *s, const struct rel *n);
bool plan_star_is_fact(const struct plan_star *x, uint32_t col);
/* Distinct values of a column of the scan; 0: not known. */
double plan_star_values(const struct plan_star *x, uint32_t col);
bool plan_star_is_nearly_unique(const struct plan_star *x, uint32_t col);
bool plan_star_may_be_key(const struct plan_star *x, uint32_t col);
bool plan_star_has_many_values(const struct plan_star *x,
                               const struct rel_expr *e); /* any of its columns may */
/* The key whose lookup has all these columns; NULL if there is none. */
struct plan_star_key *plan_star_lookup_of(struct plan_star *x, const struct rel_cols *cols);
/* Like plan_star_lookup_of(), but returns NULL unless the key has enough rows per value to make a join worthwhile. */
struct plan_star_key *plan_star_join_key(struct plan_star *x, const struct rel_cols *cols);
bool plan_star_is_worth_lookup(const struct plan_star *x, double values);
/* Adds a key for the column. The caller must check that `keys` is not full. */
struct plan_star_key *plan_star_add_key(struct plan_star *x, uint32_t col);
bool plan_star_has_lookup(const struct plan_star_key *k);
/* Appends the column unless the list already has it. */
void plan_star_append(struct rel_query *q, struct rel_cols *cols, uint32_t col);
/* Adds an operator to the key's lookup, or above the scan if k is NULL. The operator's columns are listed later. */
struct rel *plan_star_stack(struct plan_star *x, struct plan_star_key *k, enum rel_op op);
/* Records where a column comes from: the key's lookup, a definition that is not yet computed, or above the scan if both are NULL. */
void plan_star_place(struct plan_star *x, uint32_t col, struct plan_star_key *key,
                     const struct rel_expr *definition);
/* Computes the column if it still has a definition. */
void plan_star_compute_definition(struct plan_star *x, uint32_t col);
/* Places an expanded condition in the scan, in a lookup or above the scan. */
void plan_star_add_condition(struct plan_star *x, const struct rel_expr *e);
bool plan_star_has_rows_per_value(const struct plan_star *x, uint32_t col, double rows);
/* The column of that lookup that has the expression's value. */
uint32_t plan_star_lookup(struct plan_star *x, const struct plan_star_key *k,
                          const struct rel_expr *e);
/* The column of the key with that source; the source itself if there are too many keys. */
const struct rel_expr *plan_star_derive(struct plan_star *x, const struct rel_expr *source,
                                        int seconds);
/* A copy with each argument replaced. */
const struct rel_expr *plan_star_map(struct plan_star *x, const struct rel_expr *e,
                                     const struct rel_expr *(*map)(struct plan_star *x,
                                                                   const struct rel_expr *e));
/* Makes a column, or an expanded expression, available above the scan. The second returns it as it reads there. */
void plan_star_need(struct plan_star *x, uint32_t col);
const struct rel_expr *plan_star_lift(struct plan_star *x, const struct rel_expr *e);
struct xchg_column plan_star_type(const char *name); /* type 0: not one that is exchanged */

/* ---- star_join.c ---- */
/* Adds a join to the star. from_right is true if the fact table is in the join's right input. */
void plan_star_add_join(struct plan_star *x, const struct rel *n, bool from_right);
/* Estimates whether the lookup has several rows for a value. */
bool plan_star_may_repeat(const struct plan_star *x, const struct plan_star_key *k);
/* Returns false if any lookup may have several rows for a value, since such a lookup cannot have operands. */
bool plan_star_allows_operands(const struct plan_star *x);

/* ---- star_compound.c ---- */
/* Reads the expanded conditions of a join whose left input has the facts. */
struct plan_star_match *plan_star_match(struct plan_star *x, const struct rel *join,
                                        struct rel *dimension);
/* Returns the value that lies between two bounds of the dimension, or NULL. */
const struct rel_expr *plan_star_period(const struct plan_star_match *m);
/* Returns a new key whose lookup has the dimension's columns, or NULL. *ret_rest receives the conditions that remain to be applied. */
struct plan_star_key *plan_star_compound(struct plan_star *x, struct plan_star_match *m,
                                         struct rel_exprs *ret_rest);
/* Estimates whether a fact row can match several rows of the dimension. */
bool plan_star_match_repeats(const struct plan_star_match *m);
/* Returns the joins to add to plain_joins for another attempt. Call it once the star is divided or declined. */
uint64_t plan_star_poor_joins(const struct plan_star *x);
/* Returns true if the key's only use is as one component of a compound key. */
bool plan_star_is_component(const struct plan_star_key *k);
/* Adds the members that describe a compound key or a component to a KEY (preagg.h). */
void plan_star_describe_match(const struct plan_star *x, const struct plan_star_key *k,
                              json_t *json);

/* ---- star_derive.c ---- */
/* Without columns that are only definitions, and with periods for timestamps. */
const struct rel_expr *plan_star_expand(struct plan_star *x, const struct rel_expr *e);
/* With keys for its conditions on, and its bins of, columns with many values. */
const struct rel_expr *plan_star_coarsen(struct plan_star *x, const struct rel_expr *e);
bool plan_star_is_factor(const struct plan_star *x,
                         const struct rel_expr *e); /* it reads no number of the facts */
const struct rel_expr *plan_star_integer(struct rel_query *q, int n);
const char *plan_star_decimal(struct rel_query *q, int precision, int scale); /* a type's name */
const struct rel_expr *plan_star_node(struct rel_query *q, enum rel_expr_kind kind,
                                      const char *name, const char *type, struct rel_exprs args);
bool plan_star_is_null(const struct rel_expr *e); /* the constant */
/* otherwise may be NULL. */
const struct rel_expr *plan_star_case(struct rel_query *q, const char *type,
                                      const struct rel_expr *when, const struct rel_expr *then,
                                      const struct rel_expr *otherwise);
/* Returns the condition of CASE WHEN … THEN value END; else NULL. */
const struct rel_expr *plan_star_guard(const struct rel_expr *e);
const struct rel_expr *plan_star_not_null(struct rel_query *q, const struct rel_expr *e);

/* ---- star_time.c ---- */
bool plan_star_is_instant(const struct plan_star *x,
                          uint32_t col); /* a timestamp of the facts, with many values */
/* With a key for each such column of which a part of e reads only a period, such as the day. */
const struct rel_expr *plan_star_truncate(struct plan_star *x, const struct rel_expr *e);

/* ---- star_steps.c ---- */
/* Whether the scan can compute an expanded expression for each row. */
bool plan_star_computes(const struct plan_star *x, const struct rel_expr *e);
/* The same with operands from lookups, which then must not return several rows for a value. */
bool plan_star_computes_with_lookups(struct plan_star *x, const struct rel_expr *e);
/* Adds such an expression to the program, and returns its step. A column of another type only says where it is NULL. */
size_t plan_star_step(struct plan_star *x, const struct rel_expr *e);
const char *plan_star_operator(const struct rel_expr *e);            /* "+", "-", "*" or "" */
bool plan_star_is_named(const struct rel_expr *e, const char *name); /* a call or an operator */
int64_t plan_star_places(const struct rel_expr *e); /* of a rounding call; -1 if not constant */
bool plan_star_is_bin(const struct rel_expr *e);    /* a rounded quotient, as histograms have it */
bool plan_star_is_real(enum xchg_type type);
/* The type of the steps that compute a value of this type. */
const char *plan_star_step_type(const char *name);
bool plan_star_is_exact(const struct xchg_column *type);

/* ---- star_split.c ---- */
/* The operator that replaces the aggregate, over x->above. */
struct rel *plan_star_aggregate(struct plan_star *x, const struct rel *agg);
/* The column of the scan's result for a MEASURE (preagg.h) of the step e. more: its other fields, stolen; may be NULL. */
const struct rel_expr *plan_star_measure(struct plan_star *x, const char *op, const char *type,
                                         const struct rel_expr *e, json_t *more);

/* ---- star_composite.c ---- */
enum { PLAN_STAR_PARTS_MAX = 6 };
/* Returns the condition of a call's FILTER, or NULL. */
const struct rel_expr *plan_star_filter_of(const struct rel_expr *call);
/* Returns e where the condition, which may be NULL, holds. */
const struct rel_expr *plan_star_only(struct rel_query *q, const struct rel_expr *when,
                                      const struct rel_expr *e);
/* Whether an expanded aggregate follows from several measures. Then the second adds those, and the third combines them. */
bool plan_star_is_composite(struct plan_star *x, const struct rel_expr *call);
void plan_star_composite_parts(struct plan_star *x, const struct rel_expr *call,
                               const struct rel_expr **parts);
const struct rel_expr *plan_star_composite(const struct plan_star *x, const struct rel_expr *call,
                                           const struct rel_expr *const *parts);

/* ---- star_variance.c ---- */
/* Whether an expanded aggregate is a variance or a standard deviation that follows from exact sums. */
bool plan_star_is_variance(struct plan_star *x, const struct rel_expr *call);
const struct rel_expr *plan_star_square(struct rel_query *q, const struct rel_expr *e);
const struct rel_expr *plan_star_variance(struct rel_query *q, const struct rel_expr *call,
                                          const struct rel_expr *count, const struct rel_expr *sum,
                                          const struct rel_expr *squares);

/* ---- star_grouping.c ---- */
/* The key's lookup without its conditions on literals, and with what those test added to cols; NULL if it has none. */
const struct rel *plan_star_grouping(struct rel_query *q, const struct plan_star_key *k,
                                     struct rel_cols *cols);
uint64_t plan_star_form(const struct rel_query *q, const struct plan_star_key *k);

/* ---- outliers.c ---- */
/* Returns whether n is a filter or a join whose conditions may compare the rows of a large table with far fewer totals. */
bool plan_star_compares_with_totals(const struct distributor *s, const struct rel *n);
/* Returns the scan's `first` for such an operator, once it is divided. */
json_t *plan_star_passing(struct plan_star *x);

/* ---- star_first.c ---- */
bool plan_star_is_ranking(const char *function);
/* Of a filter that keeps the first rows of each partition of a window over a star: the window's input. Else NULL. */
const struct rel *plan_star_ranked(const struct distributor *s, const struct rel *filter);
/* Such a filter in the tree n, whose window reads the stage of top; NULL if there is none. */
const struct rel *plan_star_ranking_of(const struct distributor *s, const struct rel *n,
                                       const struct rel *top);
/* The scan's `first` for such a filter, once that input is divided. */
json_t *plan_star_first(struct plan_star *x, const struct rel *filter);
/* Returns the filter with copies of its dimensions, since the lookups use up the originals. */
const struct rel *plan_star_with_own_inputs(const struct plan_star *x, const struct rel *filter);

#endif
