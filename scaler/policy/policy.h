/* How many compute nodes a pool should have: a pure step from a snapshot and what was before.
 *
 * Thread: plain values; no clock, no I/O: the same inputs give the same decision, byte for byte.
 * desired = max(measured, ordered, forecast), within the limits. A queue gets a generous order at once, which ends soon after the
 * queue. The scale-in window remembers only the measured work, slots and memory. docs/design/scaler.md gives the reasons. */
#ifndef ROOST_SCALER_POLICY_POLICY_H
#define ROOST_SCALER_POLICY_POLICY_H

#include "scaler/source/snapshot.h"
#include "scaler/source/source.h"

enum {
	POLICY_REASON_MAX = 96,
	POLICY_BUCKETS = 32,
	POLICY_START_MS = 2000, /* how long a node takes to join, until one was seen to */
	POLICY_GAP_MS = 10000,  /* no snapshot for so long: the window begins anew */

	POLICY_START_MAX_MS = 1800000,    /* the longest start that is learned */
	POLICY_CANCELLED_MAX_MS = 600000, /* the same, if its nodes never came */
	POLICY_PLACING_MAX_MS = 60000, /* an order that reaches the manifest later was held back */

	/* Durations count in beats. A beat is the wait target or a twelfth of the window, whichever is shorter, within: */
	POLICY_BEAT_MIN_MS = 500,
	POLICY_BEAT_MAX_MS = 5000,
	POLICY_YOUNG_BEATS = 2,   /* too short for a trend or an average */
	POLICY_AHEAD_BEATS = 4,   /* from a decision until the HPA has acted on it */
	POLICY_COLD_BEATS = 4,    /* until new nodes show whether they clear the backlog */
	POLICY_LASTING_BEATS = 6, /* a queue that old is worth a node, however slow its start */
	POLICY_SETTLE_BEATS = 7,  /* an order outlasts its queue by so long */
	POLICY_MEAN_BEATS =
		12, /* of the averages; also the least that a backlog may take to drain */
	POLICY_LONGEST_BEATS = 24, /* the most to which long queries stretch these durations */

	POLICY_STARTS = 2, /* work that is done within so many starts needs no node of its own */
	POLICY_FEW_SLOTS = 16,        /* of a backlog, which fast starts clear within the target */
	POLICY_UNMEASURED_SLOTS = 64, /* count in full while no service time is known */
	POLICY_OUTDATED = 10,         /* times the expected wait */
	POLICY_SURGE = 2,             /* waiting slots for each one of the pool */
	POLICY_LASTING_SERVICES = 10, /* service times, which a random queue rarely outlasts */
	POLICY_THINK_SERVICES = 2,    /* the assumed think time, in service times */
	POLICY_FEW_NODES = 6,         /* a crowd may get so many more, whatever the pool's size */
	/* Contention may add this many nodes, whatever the pool's size. */
	POLICY_CONTENDED_NODES = 4,
	/* The tasks on a node under processor sharing at 75% utilization. */
	POLICY_SHARING_TASKS = 3,
	POLICY_CROWDED = 4, /* Random peaks rarely reach this multiple of the accepted tasks. */

	POLICY_WARM_UP_PERIODS = 4, /* of the average, in which a new pool gets faster */
	POLICY_ROUNDS = 4,          /* service times of waiting that show a backlog */
	POLICY_BURST_SLOTS = 2,     /* that a recurring burst gets in full */
	POLICY_LATE_WINDOWS = 4,    /* after a backlog, peaks count in full for so long */
	POLICY_CALM_SLICES = 6,     /* of the window, that suffice when the cycles foresee a lull */
	POLICY_MISSED_WINDOWS = 4,  /* nodes ordered so soon after one was taken: it was missed … */
	POLICY_KEPT_WINDOWS = 3,    /* … and none is taken for so long, unless the load halves */
	POLICY_SPARE_WINDOWS = 2,   /* a single node more than needed stays so much longer */
	POLICY_RELIEF = 3,          /* seconds of the BEs' overload that one without it cancels */
};
#define POLICY_AIM 0.5      /* the mean wait that a crowd is sized for, as a share of the target */
#define POLICY_STANDING 0.2 /* of the queue: the most that a standing one exceeds its average */
/* These are the default utilizations of CPUs and of slots. Queries are short if 95% end within the wait target, and long at
 * POLICY_LONG_TARGETS times that. */
#define POLICY_TARGET_SHORT 0.83
#define POLICY_TARGET_LONG 0.78
#define POLICY_SLOTS_SHORT 0.9
#define POLICY_SLOTS_LONG 0.7
#define POLICY_LONG_TARGETS 3.0
#define POLICY_CONTENDED 0.9 /* Large queries wait for CPUs that are this busy. */
#define POLICY_RELAXED 0.6   /* Below this utilization, contention has ended. */
/* One snapshot shows large queries if they use this multiple of their slots' share of the CPUs. */
#define POLICY_LARGE 1.3
/* At this CPU utilization, small queries need another node even without a queue. */
#define POLICY_SATURATED 0.95
/* The minimum of free slots, which matters to pools of a few slots. */
#define POLICY_FREE_SLOTS 1.5
#define POLICY_WARMING 0.6 /* of the nodes: warm-up explains no deeper fall within a period */
#define POLICY_QUIET 0.6   /* of the slots: with fewer busy on average, a long queue is a burst */
#define POLICY_IN_USE \
	0.25            /* of the needed slots: with fewer busy on average, no spare node stays */
#define POLICY_LULL 0.6 /* of the nodes that are ordered: what is more than that is no lull */

/* A pile-up consists of large queries that arrive much faster than the pool finishes them. The counts are the FE's totals. */
struct policy_pileup {
	int64_t since_ms; /* The time since which large queries have contended, or 0. */
	int64_t finished; /* The finished queries at since_ms. */
	int64_t arrivals; /* The arrivals until POLICY_YOUNG_BEATS later. */
	int64_t order_ms; /* The time of the last order, or 0 once its backlog has finished. */
	int64_t backlog;  /* The arrivals at order_ms. */
};

struct policy_state { /* zeroed before the first step */
	bool begun;
	int64_t desired;
	int64_t kept;    /* nodes that the window retains, with its hysteresis */
	int64_t ordered; /* nodes for the last queue; 0: that order has ended */
	int64_t epoch;
	int64_t last_ms;
	int64_t slots_of_a_node; /* last seen, for when no node is there */
	int64_t queue_since_ms;  /* 0: nobody waits for slots */
	int64_t called_ms;       /* when a queue that had called for nodes was last seen */
	int64_t cleared_ms;      /* the same, if nodes had joined during that queue */
	int64_t raised_ms;  /* when desired last grew and the nodes have not joined yet; or 0 */
	int64_t replicas;   /* the manifest's count at the last step */
	int64_t start_ms;   /* measured: from the order to the last node's joining */
	int64_t joined_ms;  /* when they joined, while some of them had nothing to run yet; or 0 */
	int64_t warm_ms;    /* measured: from joining to work on every node while queries wait */
	int64_t stepped_ms; /* when kept last shrank */
	int64_t waiting_milli; /* thousandths of waiting slots, smoothed; -1: not looked at yet */
	int64_t recent_milli;  /* their last peak, which fades within a beat */
	int64_t busy_milli;    /* thousandths of busy slots, smoothed */
	int64_t work_micro; /* The smoothed number of nodes that the work fills, in millionths. */
	/* The smoothed number of busy nodes whose work is unknown, in millionths. */
	int64_t doubt_micro;
	int64_t above_ms;   /* The time since which the work has called for more nodes, or 0. */
	int64_t arrivals;   /* The snapshot's arrival count at above_ms. */
	bool sees_work;     /* This FE has reported work, so a missing figure is a fault. */
	int64_t missed_ms;  /* when nodes were ordered soon after one was taken; 0: never */
	int64_t needed_ms;  /* when the window last needed all nodes that are kept */
	int64_t slots;      /* of the last snapshot */
	int64_t grown_ms;   /* when those last grew; 0: never */
	int64_t empty_ms;   /* when there last were none; 0: never */
	int64_t late_ms;    /* when a backlog last missed the target; 0: never */
	int64_t cold_milli; /* thousandths of nodes for each second of service time, on cold nodes */
	int64_t overload_ms; /* for how long the BEs have been too few */
	int64_t need; /* measured in the last snapshot, without orders and forecasts: what a history keeps */
	struct policy_pileup pileup;
	/* Set by the caller before a step: nodes that prior days needed about now; 0: none. */
	int64_t forecast;
	int64_t forecast_source; /* enum policy_source */
	int64_t cycle; /* the same of the last cycles within the day, of so many minutes (cycle.h) */
	int64_t period_min; /* 0: there are none */
	int64_t calm; /* nodes + 1: the most that they foresee for the next while; 0: nothing */
	/* The window: the last POLICY_BUCKETS time slices, by their number modulo that. */
	int64_t slice;                       /* the last of them; 0: none yet */
	uint16_t slice_need[POLICY_BUCKETS]; /* nodes + 1; 0: not looked at */
};

enum { POLICY_NEED_MAX = 32767 };
/* For the step and the log: the slice may be any of the last ones, or a later one. */
void policy_window_put(struct policy_state *s, int64_t slice, int64_t need);
/* The number of the slice that is kept at place i. */
int64_t policy_window_at(const struct policy_state *s, size_t i);

struct policy_decision {
	int64_t desired;
	bool active; /* whether there is anything to do: KEDA's 0 to 1 */
	char reason[POLICY_REASON_MAX];
};

/* now_ms: any clock that only goes forward; more than 0. */
void policy_step(const struct source_limits *limits, const struct source_snapshot *snap,
                 int64_t now_ms, struct policy_state *state, struct policy_decision *ret);

/* Another replica decided: its number is taken over and counts in the window as if it were need, so that whoever has to
 * go on alone takes nothing away before a whole window of quiet. It replaces higher ones. For a state that has begun. */
void policy_adopt(const struct source_limits *limits, int64_t now_ms, int64_t desired,
                  struct policy_state *state);

#endif
