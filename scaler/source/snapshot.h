/* What an FE says about its load: the document of GET /api/roost/load as a plain value.
 *
 * Thread: plain values. Limits: SOURCE_BODY_MAX bytes, SOURCE_NODES_MAX nodes, SOURCE_COUNT_MAX for
 * every number; anything that is missing, negative or not finite makes the whole document invalid,
 * since a part of it would be a load that was not measured. The exception is a node's work: without a plausible figure, the
 * node is unmeasured. */
#ifndef ROOST_SCALER_SOURCE_SNAPSHOT_H
#define ROOST_SCALER_SOURCE_SNAPSHOT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/err.h"
#include "lib/base/str.h"

enum {
	SOURCE_BODY_MAX = 4 * 1024 * 1024,
	SOURCE_NODES_MAX = 10000,
	SOURCE_COUNT_MAX = 1000000000,
	SOURCE_CORES_MAX = 4096, /* The most cores of a node. */
};

struct source_snapshot {
	double ts;           /* the FE's clock, as it wrote it */
	int64_t epoch;       /* another one: the FE began anew and its queue is empty */
	int64_t pending;     /* queries that wait */
	int64_t running;     /* queries that run */
	int64_t slots_asked; /* of waiting and running queries, on compute nodes */
	int64_t arrivals;    /* The number of queries since the FE started, or 0 if unknown. */
	double oldest_wait_s;
	/* These queries wait for a concurrency limit, which no node relieves. They are reported, but the figures above omit them. */
	struct {
		int64_t pending, slots;
		double oldest_wait_s;
	} held;
	double service_p50_s, service_p95_s; /* 0: none has finished yet */
	/* The sessions and queued_ms are recorded in the decision log. The policy does not use them. */
	int64_t think_ms, idle_ms; /* of sessions (lib/base/think_time.h); 0: unknown */
	int64_t think_samples;     /* 0: the next three are unknown, as with FEs before 0.3.2 */
	int64_t expected_think_ms, answered_ms;
	int64_t queued_ms; /* the slot time that the waiting queries will take */
	/* Compute nodes that are alive. */
	int64_t nodes;       /* not draining */
	int64_t draining;    /* leaving */
	int64_t blacklisted; /* of those: it keeps its replica, but cannot work */
	int64_t idle_nodes;  /* not draining, nothing runs there */
	int64_t tasks;       /* running on all of them */
	int64_t slots;       /* of those not draining, together */
	/* The slots of the largest node. Without nodes, it is the value of an earlier node, or 0. */
	int64_t slots_of_a_node;
	int64_t busiest; /* running on one of them: the most; of an FE of StarRocks' own */
	/* Work is in millicores. StarRocks' figure is a lower bound, unless a CN has all CPUs of its host. */
	int64_t work_milli; /* The work of all nodes that report it, in about the last second. */
	int64_t measured;   /* The number of nodes that report work and are not draining. */
	int64_t capacity_milli; /* The total capacity of the measured nodes. */
	int64_t unmeasured;     /* The number of other nodes that are busy. */
	bool reports_work;      /* True if any node reports work, even an implausible value. */
	bool sees_sessions;     /* the FE reports think_ms once a session asks again */
	bool unqueued; /* queries never wait there: an empty queue says nothing, those that run are all that is known */
	bool overcommits; /* the FE may run more queries than there are slots, as that of StarRocks does */
	bool drains_briefly; /* a warehouse: a CN that leaves has only the time of a SIGTERM for its tasks */
	bool holds_data; /* BEs: a node that is added stays */
	bool needs_node; /* with no node in this pool, queries fail instead of waiting */
};

/* Whether any work uses these nodes or waits for them. `pending` and `running` also count queries that only use BEs. */
bool source_is_busy(const struct source_snapshot *s);

/* Returns the snapshot as users see it: its queue includes the held queries. */
struct source_snapshot source_whole_queue(struct source_snapshot s);

/* Adds a node's CPU figures. A busy node that reports no work at all is unmeasured too. */
void source_add_work(struct source_snapshot *s, double work_milli, double capacity_milli, bool busy,
                     bool draining);

enum source_role { SOURCE_CN, SOURCE_BE, SOURCE_ROLES };

struct source_house { /* a warehouse, by its name in SQL */
	char *name;
	bool known; /* each number that is needed was said */
	struct source_snapshot of;
};

/* One answer for the pools of both kinds of node. An FE may say nothing of its backends: then rc[SOURCE_BE] is
 * -EINVAL. houses: the warehouses whose queue it told, the default one left out; source_load_free(). */
struct source_load {
	struct source_snapshot of[SOURCE_ROLES];
	int rc[SOURCE_ROLES];
	struct err err[SOURCE_ROLES];
	struct source_house *houses;
	size_t n_houses;
};
void source_load_free(struct source_load *l); /* what it points at */
/* -ENOENT: the FE tells nothing of that warehouse, or not all of it; err says what it takes. */
int source_load_house(const struct source_load *l, const char *name, struct source_snapshot *ret,
                      struct err *err);
/* -EINVAL: it is no document. */
int source_load_parse(struct str body, struct source_load *ret, struct err *err);

/* Compute nodes alone. -EINVAL names the field and what is wrong with it. */
int source_parse(struct str body, struct source_snapshot *ret, struct err *err);

#endif
