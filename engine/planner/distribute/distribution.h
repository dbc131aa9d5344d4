/* A query's tree distributed over nodes: where its rows are, and how they move.
 *
 * The steps, in order: plan_reorder() (which estimates), plan_share_joins(), plan_distribution() (which puts EXCHANGEs into the tree), plan_cut() (which
 * makes a stage of each part between EXCHANGEs). Thread: one. Ownership: everything lives in the tree's memory. */
#ifndef ROOST_ENGINE_PLANNER_DISTRIBUTE_DISTRIBUTION_H
#define ROOST_ENGINE_PLANNER_DISTRIBUTE_DISTRIBUTION_H

#include "engine/planner/optimize/optimize.h"

enum plan_distribution_kind {
	PLAN_ONE,  /* all rows on one node */
	PLAN_ALL,  /* all rows on every node */
	PLAN_PART, /* each row on one node */
};

struct plan_distribution {
	enum plan_distribution_kind kind;
	/* PART: rows that agree in all keys are on one node; each key is a set of columns that are equal. No keys: anyhow. Rows of
	 * two inputs with equal keys meet when their layouts are the same. */
	size_t layout, n_keys;
	struct rel_cols *keys;
	enum meta_role
		role; /* PART: of the nodes that have the rows; a stage runs on nodes of one role */
};

struct plan_exchange {
	enum plan_distribution_kind to; /* PART: by the hash of keys */
	struct rel_cols keys;
	struct plan_distribution from;
	size_t *stage;          /* what makes these rows + 1, once it is cut; 0: not yet */
	struct coord_side most; /* its stage's */
	bool filters; /* its stage is another EXCHANGE's: each reader takes all rows, for their keys */
};

enum { PLAN_HASHED = 0 /* the layout that an EXCHANGE makes; tables follow */ };

/* ---- distribute.c ---- */
/* Returns the pre-aggregation hint (planner/star/preagg.h) for a single-task query, or NULL. */
json_t *plan_preaggregate(struct planner *p);
/* Like plan_preaggregate(), but uses the logical plan of a query that has qualified before. */
json_t *plan_preaggregate_with(struct planner *p, const json_t *logical);

/* ---- eager.c ---- */
/* Puts partial aggregates below joins, where they leave far fewer rows to join. */
void plan_aggregate_early(struct distributor *s, struct rel *n);

/* ---- distribution*.c ---- */
/* Gives every operator its distribution, with EXCHANGEs where rows must go elsewhere; the result's rows are on one node. */
struct rel *plan_distribute_tree(struct distributor *s, struct rel *n);
struct rel *plan_distribute_node(struct distributor *s, struct rel *n);
struct rel *plan_distribute_join(struct distributor *s, struct rel *n);
struct rel *plan_distribute_agg(struct distributor *s, struct rel *n);
struct rel *plan_distribute_recursive(struct distributor *s, struct rel *n);
struct rel *plan_distribute_setop(struct distributor *s, struct rel *n);
/* n, or an EXCHANGE over it when its rows are not distributed so. */
struct rel *plan_add_exchange(struct distributor *s, struct rel *n, enum plan_distribution_kind to,
                              const struct rel_cols *keys);
/* What every node would make of much that it reads is made in parts instead, when little comes of it. */
void plan_make_once(struct distributor *s, struct rel *n);
void plan_set_distribution(struct distributor *s, struct rel *n,
                           const struct plan_distribution *distribution);
/* How the rows of a scan are distributed when each node reads its own scan ranges. */
const struct plan_distribution *plan_scan_parts(struct distributor *s, const struct rel *n);
/* Whether rows that agree in all of these columns are on one node. */
bool plan_is_together(const struct plan_distribution *distribution, const struct rel_cols *cols);
/* What an exchange costs however little it moves, in the bytes of plan_bytes(). */
#define PLAN_EXCHANGE_BYTES 2e6
/* What moving n costs, roughly, in bytes. */
double plan_bytes(const struct rel *n);
double plan_row_bytes(const struct rel *n);
/* Whether n's own stage reads the pinned scan. */
bool plan_is_pinned(const struct distributor *s, const struct rel *n);

/* ---- distribution_scan.c ---- */
/* Lets shuffles hash like the buckets of some tables, whose layout becomes PLAN_HASHED: their rows then need not move. */
void plan_choose_shuffle(struct distributor *s);
/* Whether such a shuffle puts rows with this key into the bucket that a table would. */
bool plan_is_plain_key(const struct distributor *s, const struct plan_distribution *d);
/* What each node's reading of all of n costs, in the bytes of plan_bytes(); negative: nodes cannot. */
double plan_replicated_cost(const struct distributor *s, const struct rel *n);
void plan_read_replicated(struct distributor *s, struct rel *n);

/* ---- filter.c ---- */
/* A join whose sides both move: perhaps the keys of one go to the other first. */
void plan_filter_exchanges(struct distributor *s, const struct rel *join);
bool plan_needs_match(enum rel_join join, bool left);

/* ---- stage_hints.c ---- */
bool plan_is_filter_key(const struct rel *n,
                        uint32_t col); /* whether a runtime filter can be made of it */
/* By input, as w names them; sets w->coded, and `partials` in w->form. */
json_t *plan_stage_hints(const struct distributor *s, const struct rel *top, struct rel_writer *w);

/* ---- stages.c ---- */
enum { PLAN_CANNOT = 1 };
/* Fills p->dag; PLAN_CANNOT: with the reason in why. */
int plan_cut(struct distributor *s, struct rel *root, char *why, size_t why_size);

#endif
