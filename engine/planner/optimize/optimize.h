/* Cardinality estimates, and the rules that apply to a relational tree on any number of nodes.
 *
 * Thread: one. Ownership: everything lives in the tree's memory. */
#ifndef ROOST_ENGINE_PLANNER_OPTIMIZE_OPTIMIZE_H
#define ROOST_ENGINE_PLANNER_OPTIMIZE_OPTIMIZE_H

#include "engine/planner/placement/place.h"
#include "engine/planner/rel/rel.h"

struct distributor {
	struct planner *p;
	struct rel_query *q;
	size_t *workers; /* nodes that share what is hashed */
	size_t n_workers;
	struct plan_place *places;        /* by scan */
	size_t *layouts;                  /* by scan: equal numbers are colocated */
	const struct plan_place *buckets; /* of the tables that shuffles are to meet; or NULL */
	bool *replicated;                 /* by scan: each worker can read all of it */
	const struct stats_table **known; /* by scan: what is known of its table, or NULL */
	double *kept;     /* by scan: the part that its filters keep, < 0: not known */
	bool may_fan_out; /* see fanout.h */
	size_t sides;     /* of the joins so far */
	uint64_t random;  /* not 0: strategies are chosen by it, not by cost (tests) */
};

/* ---- sample.c ---- */
enum plan_evidence { /* for the selectivity of a scan's condition */
	             PLAN_UNKNOWN,
	             PLAN_SAMPLED, /* the statistics have its columns, and `kept` includes it */
	             PLAN_PRUNED,  /* the rows of the external table already reflect it */
};
enum plan_evidence plan_evidence(const struct distributor *s, const struct rel *scan,
                                 const struct rel_expr *condition);
/* Fills known and kept; what is known is borrowed until plan_forget_tables(). */
void plan_get_statistics(struct distributor *s);
void plan_forget_tables(struct distributor *s);

/* ---- estimate.c ---- */
void plan_estimate(const struct distributor *s, struct rel *n); /* once; and what lies below */
double plan_distinct(const struct rel *n, uint32_t col);
double plan_table_distinct(const struct distributor *s, uint32_t scan,
                           const char *name); /* unfiltered */
/* Rows of a join of estimated inputs; *distinct of its columns when not NULL. */
double plan_join_rows(const struct distributor *s, enum rel_join join, const struct rel_eq *eq,
                      size_t n_eq, size_t n_other, const struct rel *l, const struct rel *r);
/* Of the tables that n's own stage reads. */
double plan_table_rows(const struct distributor *s, const struct rel *n);
/* Returns whether n is an aggregate with far fewer rows than its tables. */
bool plan_is_small_aggregate(const struct distributor *s, struct rel *n);
/* Like plan_table_rows(), but a small aggregate counts with its own rows. */
double plan_input_rows(const struct distributor *s, struct rel *n);
/* Returns the position of the input that leads to the fact table, or 0 unless n is a join. */
size_t plan_larger_input(const struct distributor *s, const struct rel *n);
/* A number below n of the test's random choice. */
size_t plan_dice(struct distributor *s, size_t n);

/* ---- reorder.c ---- */
struct rel *plan_reorder(struct distributor *s, struct rel *n);

/* ---- share.c ---- */
/* Equal joins become one WITH entry, where that pays. */
void plan_share_joins(struct distributor *s);
/* Moves each WITH entry with one reader directly above that reader, so that it needs no stage. Drops entries without readers. */
struct rel *plan_sink_entries(struct rel *n);

#endif
