/* Which node reads which piece of a table; plan/'s own.
 *
 * Thread: one, while a query is planned. Ownership: a placement owns its arrays. */
#ifndef ROOST_ENGINE_PLAN_PLACE_H
#define ROOST_ENGINE_PLAN_PLACE_H

#include "engine/planner/placement/plan.h"

/* A failed write that reads at least this many values does not run again on a single node. */
enum { PLAN_ONE_NODE_VALUES = 1000 * 1000 * 1000 };

/* A scan whose rows must not move: each task of the last stage answers the whole query for its share of them. */
struct plan_pin {
	size_t scan;
	size_t input;  /* the planner's answers: its position among a task's inputs, */
	size_t *nodes; /* and the node of each tablet or object; malloc'd. NULL: there is one task */
};

struct planner {
	struct plan_pin *pin; /* or NULL */
	struct plan_query *q;
	const struct plan_input *in;
	struct coord_dag *dag;
	const json_t *s3;
	struct err *err;
	struct plan_backend { /* by id */
		int64_t id;
		size_t node;
	} *backends;
	size_t n_backends;
};
/* Fills backends; plan_close() frees them. */
void plan_open(struct planner *p);
void plan_close(struct planner *p);

struct plan_place { /* piece i (tablet, shard or object) is read by node of[i] */
	size_t *of;
	size_t n;
	size_t *order; /* the pieces by node: those of node k are order[first[k]] to order[first[k + 1] - 1] */
	size_t *first;
};
void plan_place_free(struct plan_place *p);
/* Tablets to their live replicas, objects to CNs, both evened out by bytes. */
int plan_place(struct planner *p, struct plan_table *t, struct plan_place *ret);
/* The same as another table's, if replicas allow it: then buckets with equal numbers meet. */
bool plan_place_like(const struct planner *p, const struct plan_table *t,
                     const struct plan_place *other, struct plan_place *ret);

/* The nodes that live and have the tablet, in their order; how many. */
size_t plan_holders(const struct planner *p, const struct plan_tablet *t,
                    size_t out[META_REPLICAS_MAX]);
/* Adds the bytes that node reads of t; false: no piece. */
bool plan_place_bytes(const struct plan_table *t, const struct plan_place *p, size_t node,
                      int64_t *bytes);
bool plan_is_small(const struct planner *p, const struct plan_table *t);
bool plan_has_live_replicas(const struct planner *p, const struct plan_table *t);
/* The nodes that read the table in parts, and those that have most of the query's data. */
enum meta_role plan_reader_role(const struct plan_table *t);
enum meta_role plan_worker_role(const struct planner *p);
/* Whether any worker may fetch its rowsets from a peer and keep them (rpc.h's "from"): a small table on live backends, or one with shards. */
bool plan_is_fetched(const struct planner *p, const struct plan_table *t);
/* Returns the smallest query memory among the nodes with that role, or 0 if it is unknown. */
int64_t plan_least_memory(const struct planner *p, enum meta_role role);
/* Whether this node alone can read the whole table. */
bool plan_reads(const struct planner *p, const struct plan_table *t, size_t node);
/* Whether `node` can read the pieces that place gives to `task_node` (place NULL: all pieces). */
bool plan_reads_of(const struct planner *p, const struct plan_table *t,
                   const struct plan_place *place, size_t task_node, size_t node);
/* Adds to near, by node, how much of it each has, or would have as one CN of all. */
void plan_near_bytes(const struct planner *p, const struct plan_table *t, int64_t *near);
size_t plan_count(const struct planner *p, enum meta_role role);
/* Of the nodes that pass, the one that `spread` picks; -1: none. */
int plan_pick(const struct planner *p,
              bool (*passes)(const struct planner *p, size_t node, void *arg), void *arg);

/* The columns of scan that travel, as rpc.h's columns: the used ones, or one when none is. */
json_t *plan_columns(const struct plan_scan *s);
/* What is read of it, roughly: bytes by columns used and filters; rows by filters. */
int64_t plan_scan_bytes(const struct plan_scan *s);
double plan_scan_rows(const struct plan_scan *s);
/* Returns the number of rows that the scan reads after pruning. */
int64_t plan_rows_read(const struct plan_scan *s);
/* Sets an INPUT's columns, and how older pieces of t have them. */
void plan_input_columns(json_t *input, const struct plan_table *t, json_t *wanted);
/* INPUT of the pieces that `place` gives to node; place NULL: of all. */
json_t *plan_scan_input(const struct planner *p, const struct plan_scan *s,
                        const struct plan_place *place, size_t node);
/* Sets the objects of an INPUT to those of the table that `reads` accepts. It is asked about each bucket of a mixed object, if the table has
 * shards, and otherwise once, with bucket 0. */
typedef bool plan_reads_object(const void *arg, size_t object, size_t bucket);
void plan_input_objects(json_t *input, const struct plan_scan *s, plan_reads_object *reads,
                        const void *arg);
/* Names the scan's table for the stage's digest. */
void plan_scan_reads(struct coord_stage *stage, const struct plan_scan *s);
void plan_note_reads(struct coord_stage *stage, const char *name, const struct plan_scan *s,
                     const json_t *columns);
/* A stage that reads one table for others: *ret is its number. */
int plan_scan_stage(struct planner *p, const struct plan_scan *s, const char *reason, size_t *ret);

json_t *plan_exchange_output(void);

/* splits.c. How many tasks a node's share of the scan is worth, when each also processes `repeated` rows of other inputs. */
size_t plan_split_count(const struct planner *p, const struct plan_scan *s,
                        const struct plan_place *place, size_t node, double repeated);
/* Split k of n of a node's share. Tables that are placed alike are split alike. */
struct plan_place plan_split_place(const struct plan_table *t, const struct plan_place *place,
                                   size_t node, size_t k, size_t n);
/* Whether a lone CN is to read the query's only large table in splits, so that CNs that join can help. */
bool plan_awaits_nodes(const struct planner *p);

/* cost.c: before the query is taken apart, and once its stages are there. */
void plan_cost_scans(const struct plan_query *q, struct coord_cost *ret);
void plan_cost_stages(struct coord_dag *d);

enum { PLAN_NOT = 1 };
/* Any query over any number of nodes, from DuckDB's own plan; PLAN_NOT with the reason in `why`, and p->dag as it was. */
int plan_distribute(struct planner *p, char *why, size_t why_size);
json_t *plan_describe(struct planner *p); /* plan_describe_tree() of the whole query, or NULL */
/* A node for a last task, of the role that its output needs; -1: none. */
int plan_final_node(const struct planner *p);

#endif
