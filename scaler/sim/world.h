/* The cluster in virtual time: queries in a queue, slots on pods, pods on machines that Karpenter buys.
 *
 * Thread: one owner a world; no clock, no I/O: the same trace, seed and setup give the same outcome, byte for byte.
 * Queries wait in the FE's order, shortest first with ageing. One is admitted when its slots are free at once, spread over the pods with most room;
 * a task stays on its pod for good. A pod's cache is cold at first: its work takes `cold` times as long, less and less until
 * `warm_s` of work were done there. The pool's minimum is ready and warm from the start.
 * A query with CPU work has a task on each of its pods, which share their cores equally among their tasks (work.c). */
#ifndef ROOST_SCALER_SIM_WORLD_H
#define ROOST_SCALER_SIM_WORLD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/mem.h"
#include "lib/base/think_time.h"
#include "lib/base/vec.h"
#include "scaler/sim/rng.h"
#include "scaler/sim/trace.h"
#include "scaler/source/snapshot.h"

enum {
	SIM_PODS_MAX = 512,         /* at once, leaving ones too */
	SIM_MACHINES_MAX = 4000000, /* in one run */
	SIM_BATCH_IDLE_MS = 1000,
	SIM_BATCH_MAX_MS = 10000,
	SIM_NOTICE_MS = 120000,           /* between a spot notice and the end of the machine */
	SIM_SPOT_GONE_MS = 180000,        /* so long after a notice Karpenter buys on demand */
	SIM_SAMPLE_MS = 15000,            /* of the timeline */
	SIM_DRAIN_LIMIT_MS = 4 * 3600000, /* after the last arrival, for the queue to empty */
};

enum sim_engine {
	SIM_ROOST,        /* A query takes a slot on each of its CNs, and half of them suffice. */
	SIM_STARROCKS_41, /* Queue v2 admits as many full scans as one CN has cores, in their order. */
	SIM_STARROCKS_35, /* Queue v1 without a limit admits every query. */
	SIM_ENGINES,
};

/* How a query's CPU work runs. Zero is the ideal case for each field. */
struct sim_work {
	double cores; /* The cores of a pod, or 0 for one core per slot. */
	/* The most cores of a pod that one query uses. 0 means half of them, and at least one. */
	double threads;
	double serial;     /* This share of the work takes its full time on any pool. */
	double repeated_s; /* Each of a query's pods adds this CPU time. */
	double storage;    /* The seconds that a thread waits for storage per second of work. */
};

/* What belongs to the way a pool is run, whoever decides on its size. */
struct sim_pool {
	enum sim_engine engine;
	bool statefulset; /* victim: the highest ordinal; else idle ones, then cold ones */
	bool retried;     /* work of a lost pod runs again elsewhere; else the query is killed */
	int64_t grace_ms; /* for running work of a pod that is taken */
	int64_t notice_grace_ms; /* the same after a spot notice */
	bool serves_notice;      /* a pod takes queries after a spot notice, until it is replaced */
	int64_t lent;            /* slots of BEs for queries that have waited */
	int64_t consolidate_ms;  /* Karpenter: an empty machine leaves after so long */
	int64_t slots;           /* of a pod */
	int64_t min, max;        /* pods that may be asked for */
	int64_t spare; /* placeholder pods, each of which holds a machine until a pod needs it */
};

struct sim_machines {
	double boot_low_s, boot_high_s;
	double pod_new_s,
		pod_again_s; /* pod start on a fresh machine (image pull), on a used one */
	double cold;         /* the slowdown of a new pod */
	double warm_s;       /* work of all slots together until a pod's cache is warm */
	double contention;   /* n busy pods do the work of n / (1 + contention * (n - 1)) */
	double spot_mean_h;  /* between reclaims of one machine; 0: never */
	double reclaim_s;    /* every second machine gets a spot notice then; 0: never */
	double price_spot, price_on_demand; /* of an hour */
	struct sim_work work;
};

enum sim_query_state { SIM_LATER, SIM_WAITS, SIM_RUNS, SIM_DONE, SIM_KILLED };
struct sim_query {
	int64_t start_ms; /* first start; -1: none yet */
	int64_t end_ms;
	int64_t due_ms; /* its place in the queue */
	int32_t run;    /* in world's runs */
	uint32_t user, session;
	int64_t held_ms; /* its wait for a pooled connection, before it arrived */
	uint16_t attempt;
	uint8_t state;
	uint8_t slots; /* The slots that the query requests or holds. */
};

enum sim_pod_state {
	SIM_POD_NONE,
	SIM_POD_PENDING,
	SIM_POD_STARTING,
	SIM_POD_READY,
	SIM_POD_LEAVING
};
struct sim_task {
	double end_ms; /* The task ends when its pod's served_ms reaches this value. */
	uint32_t query;
};
struct sim_pod {
	enum sim_pod_state state;
	uint32_t serial;
	int64_t ordinal;
	int32_t machine; /* -1: none */
	int64_t busy;    /* slots */
	int64_t work_ms; /* done there: warms the cache */
	bool used;
	bool replaced;  /* it serves through a spot notice, outside the replica count */
	int64_t single; /* The slots of queries without CPU work. Each slot uses a core. */
	VEC(struct sim_task) tasks; /* The tasks, ordered so that the last one ends first. */
	uint32_t timer;             /* The ID of the pending SIM_EV_TASK. */
	/* The next three counters are current as of cpu_at_ms. */
	double served_ms; /* the CPU time of a task that was always there */
	double cpu_ms;    /* The CPU time of all cores. */
	double load_ms;   /* The CPU time plus the waits for storage, up to the capacity. */
	int64_t cpu_at_ms;
	/* The pod's work counter at its last heartbeat, and the work rate before that. */
	double reported_ms, work_milli;
	int64_t reported_at_ms;
	int64_t created_ms, ready_ms;
};

enum sim_machine_state { SIM_BOOTS, SIM_UP, SIM_OFF };
struct sim_machine {
	enum sim_machine_state state;
	int32_t pod; /* -1: empty */
	bool used, spot, noticed;
	bool held; /* by a placeholder, since empty_ms */
	int64_t from_ms, to_ms;
	int64_t empty_ms;
};

struct sim_sample {
	float nodes, wanted, machines, demand; /* demand: slots asked, in nodes */
};

struct sim_event;
struct sim_run;
struct sim_world {
	struct sim_pool pool;
	struct sim_machines cfg;
	const struct sim_trace *trace;
	struct sim_crowd *crowd; /* NULL: open loop */
	struct sim_trace asked;  /* by those so far; `trace` points here */
	struct think_time think;
	uint64_t seed;
	int64_t now;
	struct sim_query *queries; /* of the trace */
	size_t arrived, finished, killed, waiting, retries;
	uint32_t *queue; /* ring of query numbers, room for every query twice */
	size_t queue_head, queue_tail, queue_cap;
	size_t oldest; /* no earlier query waits */
	int64_t waiting_slots, running_slots;
	int64_t borrowed; /* of the running slots, on BEs */
	struct sim_run *runs;
	size_t n_runs, cap_runs;
	struct sim_pod pods[SIM_PODS_MAX];
	size_t n_pods; /* highest in use + 1 */
	uint32_t pod_serial;
	struct sim_machine *machines;
	size_t n_machines, cap_machines;
	VEC(uint32_t) live;   /* the machines that are not off, oldest first */
	bool out_of_machines; /* The run needed over SIM_MACHINES_MAX, so its figures are wrong. */
	uint32_t timers;
	bool deciding;                        /* The decider's first event is in the heap. */
	int64_t batch_from_ms, batch_last_ms; /* 0: no batch is open */
	int64_t spot_gone_until_ms;
	int64_t spec, status; /* replicas of the target */
	int64_t most;
	int last_direction;
	int64_t reversals, changes, useless;
	int64_t pod_ms; /* lifetimes of the pods that are gone */
	struct sim_event *heap;
	size_t n_heap, cap_heap;
	uint64_t heap_serial;
	struct {
		struct sim_sample *v;
		size_t n, cap;
	} samples;
	double recent_s[256];           /* service times of the last finished queries */
	size_t ordered[256], n_ordered; /* positions in recent_s, by size */
	size_t n_recent;
	double p50_s, p95_s;
	bool p_stale;
};

/* What decides on the size: called in virtual time, by its own period. */
struct sim_decider {
	int64_t (*next_ms)(void *self); /* when step() wants to run next */
	void (*step)(void *self, struct sim_world *w);
	void (*finished)(void *self); /* a query has ended; may be NULL */
	void *self;
};

void sim_world_init(struct sim_world *w, const struct sim_pool *pool,
                    const struct sim_machines *cfg, const struct sim_trace *trace, uint64_t seed);
void sim_world_release(struct sim_world *w);
/* Until every query has ended, or SIM_DRAIN_LIMIT_MS after the last arrival. */
void sim_world_run(struct sim_world *w, const struct sim_decider *d);
/* Handles the events up to until_ms, for a run that proceeds in steps. */
void sim_world_advance(struct sim_world *w, const struct sim_decider *d, int64_t until_ms);

/* Orders a number of pods; counts changes and reversals of direction. */
void sim_world_scale(struct sim_world *w, int64_t replicas);
/* What the FE would say of its load at this moment. */
void sim_world_snapshot(struct sim_world *w, struct source_snapshot *ret);
int64_t sim_world_ready(const struct sim_world *w);
int64_t sim_world_oldest_ms(const struct sim_world *w); /* the longest wait in the queue */
/* Returns the hours of all pods, from their creation to their end or to now. */
double sim_world_pod_hours(const struct sim_world *w);
double sim_world_cores(const struct sim_world *w); /* of a pod */
/* Returns the CPU time of a pod up to now. */
double sim_world_cpu_ms(struct sim_world *w, struct sim_pod *p);

#endif
