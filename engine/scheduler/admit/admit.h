/* Admission: every query waits here until the nodes that it runs on have slots (and memory) for it. Overload is latency.
 *
 * Slots are counted by node: a query holds one slot of each node that it runs on, and its tasks there run in that slot,
 * one after the other; a node's slots are never given twice. A BE is wanted by name (it has the tablets), a CN by
 * number: any with a free slot will do, rather those of the plan, so that a new CN has work at once.
 * A query whose files have owners wants those by name too.
 * A query also reserves its estimate of each node's memory. Small queries have a lane beside the slots.
 * Thread: safe; admit_enter() blocks its caller. Fairness: groups by their weights, a group's users alike, a user's queries by
 * wait and work; a query that needs CNs while there is none waits without holding up those that need none.
 * StarRocks' words: slot, pending timeout, query queue. Limits: ADMIT_PENDING_MAX waiting queries. */
#ifndef ROOST_ENGINE_ADMIT_ADMIT_H
#define ROOST_ENGINE_ADMIT_ADMIT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "engine/scheduler/admit/wait.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/think_time.h"

enum {
	ADMIT_PENDING_MAX = 16384,
	ADMIT_SMALL_MS = 50, /* less work is a small query */
	ADMIT_TINY_MS = 6,   /* less is a lookup */
	ADMIT_COLUMN_BITS = 63,
};

struct admit;
struct admit_ticket;

struct admit_limits { /* what a query costs, and the limits that hold for it; 0: not known, or none */
	int64_t warehouse;      /* whose compute nodes it gets */
	int64_t work_ms, bytes; /* as admit_cost's */
	int64_t weight;         /* of its group; 0: the processors of a worker */
	int64_t cores; /* that its group has for itself: so many of its queries run on a node, without slots */
	int64_t group_ppm,
		node_ppm; /* millionths of a node's memory that its group, and all, may reserve */
	int64_t group_running, all_running, all_pending; /* queries */
	int64_t cn_demand; /* CN slots that it would use, while BEs do that work for lack of CNs */
	int64_t session;   /* the connection id, if it uses CNs */
	int64_t pause_ms, cycle_ms; /* since its session's last query of CNs ended; began */
	int64_t borrow_ms;          /* after this wait for CNs, idle BEs may stand in for them */
	int64_t unqueued;           /* 1: it waits only while there is no node */
	int64_t background; /* 1: such queries together leave half of the capacity to others */
	int64_t waited_ms;  /* by its statement before this entry; counts towards its priority */
	int64_t columns;    /* as coord_cost's */
	/* The number of CNs among which the query's files were divided. If it is set, the query waits for the CNs of its plan. */
	int64_t owners;
};

struct admit_request {
	const char *query_id, *user, *group; /* copied */
	const char *sql; /* copied up to 256 bytes: for SHOW RUNNING QUERIES and the web page */
	const int64_t *
		be; /* the backends that its tasks run on: a slot of each; unknown ones are not waited for */
	size_t n_be;
	int slots_cn; /* on how many compute nodes it would run; it starts when half of those have a free slot */
	const int64_t *cn; /* rather on these */
	size_t n_cn;
	struct admit_limits limits;
	struct deadline by;           /* the pending timeout */
	bool (*cancelled)(void *arg); /* polled by another thread (watch.h); may be NULL */
	void *arg;
	enum admit_wait *ret_wait; /* why it could not start on arrival; may be NULL */
};

int admit_new(struct admit **ret, struct err *err);
void admit_free(struct admit *a);

struct admit_node {
	int64_t id;
	bool cn;
	int slots, cores;
	int64_t memory; /* for queries */
	int64_t warehouse;
};
/* All live, not draining nodes; cluster's on_change ends here. A node that is not named gets no new query. */
void admit_set_nodes(struct admit *a, const struct admit_node *nodes, size_t n);

/* 0: admitted; leave with admit_leave(). Errors carry SQL_ERR codes and StarRocks' wording: pending timeout, queue
 * capacity exceeded, cancelled (1317). */
int admit_enter(struct admit *a, const struct admit_request *rq, struct admit_ticket **ret,
                struct err *err);
void admit_leave(struct admit_ticket *t);
/* Before it leaves: the processor time that it took, which its group and user are charged in place of the estimate. */
void admit_used(struct admit_ticket *t, int64_t work_ms);
/* Whether it got a new CN that lacks its columns. Only the leader knows. */
bool admit_runs_cold(const struct admit_ticket *t);
/* The compute nodes of an admitted query: it is to be planned on them. At most max; how many there are is returned. */
size_t admit_granted(struct admit_ticket *t, int64_t *out, size_t max);
/* Whether it (may be NULL) was admitted to BEs in place of the CNs that it asked for; and whether a node is among those that it holds. */
bool admit_has_borrowed(struct admit_ticket *t);
bool admit_holds_node(struct admit_ticket *t, int64_t node);
/* After a failure on borrowed BEs: queries that enter within the next minute wait for CNs. */
void admit_pause_loans(struct admit *a);

/* Before each task attempt of an admitted query, and after it. GO: there is a slot; it is the attempt's until
 * admit_task_end(). WAIT: ask again after one of the query's tasks has ended, or a little later. GONE: no such node.
 * A node that was not granted (a stand-in for one that failed) has to have a slot free as well; so that nobody waits
 * for a slot with another idle in his hand, the query gives up what it holds and does not use. NULL: GO. */
enum admit_task { ADMIT_TASK_GO, ADMIT_TASK_WAIT, ADMIT_TASK_GONE };
enum admit_task admit_task_begin(struct admit_ticket *t, int64_t node);
void admit_task_end(struct admit_ticket *t, int64_t node);

/* Several front ends have one queue, the leader's: each of the others tells it what waits and runs at its clients, and is told who
 * is admitted. When another leads, all tell the new one, with the age of each query, so that the order stays (of queries that
 * came further apart than a message takes); it admits nobody before they have, or ADMIT_GUEST_MS have passed. */
enum {
	ADMIT_SETTLE_MS = 500, /* for the leader's answer, before the queue counts as full */
	ADMIT_GUEST_MS = 5000  /* silent for so long, its queries are gone */
};
struct admit_share_config {
	/* Has the leader do admit_answer(); question is stolen. */
	int (*ask)(void *arg, json_t *question, int64_t ms, json_t **ret, struct err *err);
	void *arg;
};
int admit_share_start(struct admit *a, const struct admit_share_config *config, struct err *err);
void admit_share_stop(struct admit *a); /* from then on it is as if there were no others */
/* follows: another one leads. Else this one does in that term, and so many others may have queries; said again as that becomes
 * clear. */
void admit_share_role(struct admit *a, bool follows, uint64_t term, size_t others);
/* What another one asks the leader. -EAGAIN: this one is none. */
int admit_answer(struct admit *a, const json_t *question, json_t **ret, struct err *err);

struct admit_load {
	int pending, running;
	/* Of pending and running queries, CN kind; without those that a limit of concurrency holds back, whom no node would help. */
	int required_slots;
	int64_t required_bytes;
	int held_back; /* these, of pending */
	int running_slots_cn, slots_cn;
	struct { /* the same of the BE kind, without queries that wait for CN slots */
		int pending, running, required_slots;
		int64_t required_bytes;
		double oldest_wait_s;
	} be;
	double oldest_wait_s; /* of a pending query that waits for CN slots; 0 when none waits */
	double service_p50_s, service_p95_s, service_p99_s; /* of the last 256 finished queries */
	struct {                                            /* of the queries that use CNs */
		double service_p50_s, service_p95_s;
		struct think_summary sessions;
		int64_t queued_ms; /* the slot time that the waiting queries will take */
	} cn;
	uint64_t total, timeouts, rejected; /* of this FE's clients */
	uint64_t arrivals;                  /* of all, as far as this FE has led */
};
void admit_get_load(struct admit *a, struct admit_load *ret);
/* Of one warehouse (ADMIT_ANY: all) and group (NULL: all). */
enum { ADMIT_ANY = -1 };
void admit_get_load_of(struct admit *a, int64_t warehouse, const char *group,
                       struct admit_load *ret);

/* Whether more queries wait for the warehouse's CNs than those have slots. *ret_used: the slots in use. */
bool admit_is_crowded(struct admit *a, int64_t warehouse, int *ret_used);

struct admit_query { /* a row of SHOW RUNNING QUERIES */
	char query_id[40], user[64], group[64], sql[260];
	bool pending;
	enum admit_wait wait; /* what holds it back now */
	int64_t since_ts;     /* ms since 1970 */
	int64_t warehouse;
	int slots;
};
size_t admit_queries(struct admit *a, struct admit_query *out, size_t max);

#endif
