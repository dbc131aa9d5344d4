/* What ways of running a query would take in time and money, and the choices that follow. Estimates, by the link that
 * engine/common/s3/hedge.h assumes. Thread: any; pure. */
#ifndef ROOST_ENGINE_PLAN_PRICE_H
#define ROOST_ENGINE_PLAN_PRICE_H

#include "engine/scheduler/coord/dag.h"
#include "engine/scheduler/coord/settings.h"

/* Whether rows that the node makes go through the bucket from the start. */
bool plan_is_stored(const struct coord_settings *settings, const struct coord_node *node);

/* From s producers to r consumers through the bucket (Starling, section 4.2): 2sr reads; or 2(s/p + r/f) with 1/(pf) combining tasks,
 * each of which reads the part p of the partitions in the part f of the files. */
struct plan_shuffle {
	size_t runs, groups; /* 1/p, 1/f; 0: nothing is combined */
	size_t reads;
	double money;
};
/* The cheaper one; with between r/2 and r combining tasks, since fewer would hold the query up. */
struct plan_shuffle plan_shuffle(size_t s, size_t r, double bytes,
                                 const struct coord_settings *settings);
/* Appends a stage that combines the outputs of `stage` on these nodes, when that is cheaper; returns the stage to read from. */
size_t plan_combine(struct coord_dag *d, size_t stage, const size_t *nodes, size_t n,
                    const struct coord_settings *settings);

struct plan_work {                     /* of the whole query */
	double cpu_ms, bytes;          /* bytes: of memory */
	double node_cores, node_bytes; /* of one node */
	size_t last_cns;               /* of its last run under this deadline or budget; 0: none */
	bool resized;                  /* cpu_ms has no warm run on last_cns yet */
};
struct plan_width {
	size_t tasks; /* a stage */
	double seconds, money;
	bool missed; /* the limit: this comes nearest */
};
/* How many of d's compute nodes the goal is worth; d was planned for all.
 * While last_cns meets the limit, another number must meet it with a margin, so that noise does not change the choice. */
struct plan_width plan_width(const struct coord_dag *d, const struct plan_work *work,
                             const struct coord_settings *settings);

#endif
