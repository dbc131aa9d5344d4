/* Internals of struct admit, for this module only. Its lock guards all fields. */
#ifndef ROOST_ENGINE_ADMIT_ADMIT_PRIV_H
#define ROOST_ENGINE_ADMIT_ADMIT_PRIV_H

#include <pthread.h>

#include <jansson.h>

#include "engine/scheduler/admit/admit.h"
#include "lib/base/map.h"
#include "lib/base/think_time.h"
#include "lib/base/vec.h"

enum { HISTORY = 256 };
/* In a queue that moves, a query waits so many times its borrow_ms before it borrows a BE. */
enum { ADMIT_MOVING_WAITS = 5 };
enum kind { BE, CN, KINDS };
enum way { BY_SLOT, BY_SHORT_SLOT, BESIDE }; /* how it was admitted; the last two hold no slot */

/* What a pending query needs to run without a slot. */
enum beside_class {
	SHORT_ON_BE = BE,
	SHORT_ON_CN = CN,
	NO_SHORT_SLOT,
	NEVER_BESIDE,
	BESIDE_CLASSES
};

struct handover { /* The handover state of a live CN. */
	/* CNs that joined at about the same time share a generation. The first is 1. */
	unsigned generation;
	/* The number of queries with owners that the CN has served. Only the first few are counted. */
	unsigned served;
	/* True if the CN joined CNs of earlier generations, and some of those remain. */
	bool is_new;
	int64_t began_ms; /* The start of the CN's first query as a new CN. */
	int64_t tried_ms; /* The start of the latest query in its window. */
	int streak; /* The number of queries that the CN has kept up with since it last lagged. */
	/* The next two fields are updated each second, while some CN is new. */
	int long_slots; /* The number of the CN's slots that long queries hold. */
	/* True if long queries hold most of the used slots of earlier generations, so that waiting for those would be slow. */
	bool relieves;
};

/* How a new CN does in a query with owners. Once its tasks have ended, OPEN becomes PASSED, and LAGGED becomes FAILED.
 * FEs exchange these numbers. */
enum trial { TRIAL_NONE, TRIAL_OPEN, TRIAL_PASSED, TRIAL_LAGGED, TRIAL_FAILED };

struct slots { /* of a node; kept while a ticket holds some */
	int64_t id;
	enum kind kind;
	int slots; /* 0: it is gone, or draining */
	int used, short_used;
	int64_t warehouse, memory, reserved;
	int refs;     /* holds that name it */
	int owed;     /* to tasks of admitted queries, which come before those that wait */
	bool blocked; /* while dispatch() looks: kept for somebody who came earlier */

	/* locality.c; the arrays are by bit of admit_limits' columns. */
	uint8_t reads[ADMIT_COLUMN_BITS];
	float lacks[ADMIT_COLUMN_BITS]; /* 0 to 1, relative to the warehouse's warmest CN */
	int64_t first_read_ms;
	bool is_settled; /* it is no longer new */

	struct handover handover;
	int unfinished; /* The number of holds whose trial is open or has lagged. */
};

struct hold {
	struct slots *node;
	int base, held, busy; /* base: kept between tasks */
	int64_t bytes;
	enum trial trial;
};

struct account { /* of a group, or of a user in it */
	char name[64];
	double served; /* ms of processors, by its weight */
	int pending, running;
	struct admit_ticket *first; /* while admit_fair_next() looks */
};

struct queue { /* of a group in a warehouse */
	int64_t warehouse;
	struct account account;
	double clock,
		users_clock; /* virtual times: among the warehouse's groups, among its users */
	VEC(struct account *) users; /* who have a query */
	int beside[BESIDE_CLASSES];  /* its pending queries */
	int wanting_cns, borrowing;  /* of those */
	int64_t cn_granted_us;       /* The time when one of its queries last got a slot on a CN. */
	double typical_ms;           /* the geometric mean of the work of recent arrivals */
	int sampled;
	const struct slots *next_cn; /* while admit_fair_next() looks; NULL: none is free */
	bool full;       /* while dispatch() looks: the group has no memory for its first */
	int64_t counted; /* while the load is summed */
	struct service {
		int64_t ended_us, took_us;
		int64_t slot_ms, expected_ms; /* the time in slots of CNs; its ticket's estimate */
	} history[HISTORY], cn_history[HISTORY]; /* rings: of all queries; of those that use CNs */
	struct think_time think;
	uint64_t started, finished, cn_finished, arrivals, total, timeouts, rejected;
};

struct gone { /* one of ours that is over */
	uint64_t number;
	int64_t work_ms;
};

struct admit_ticket {
	struct admit *owner;
	struct admit_ticket *prev, *next;
	pthread_cond_t granted;
	bool pending, runs_cold;
	enum way way;
	enum admit_wait wait; /* on its arrival */
	enum beside_class beside;
	struct admit_limits limits;
	struct queue *queue;
	struct account *account; /* of its user */
	double charged;
	uint64_t overdue_after, any_cn_after; /* so many starts in its queue */
	int64_t expected_ms;                  /* limits.work_ms on its arrival */
	int want[KINDS];
	int64_t *be, *cn; /* want[BE] of them; n_cn */
	size_t n_cn;
	VEC(struct hold) holds;
	/* The start of the tasks that now overlap on CNs, and the last end of a task on a CN that is not new (or 0). */
	int64_t tasks_began_us, old_tasks_ended_us;
	struct slots *owed_by; /* NULL: nobody */
	struct guest *from;    /* share.c: the FE whose query it is; NULL: this one */
	uint64_t number, turn; /* there; and how often what it holds has changed */
	bool told,
		news; /* of one of ours: the leader knows it; it has changed since. Else: its FE knows that it is admitted */
	int64_t since_ts, since_us; /* since_us: monotonic; of the arrival, then of the admission */
	char query_id[40], user[64], group[64], sql[260];
};

struct guest { /* another FE, at the leader */
	int64_t id, session;
	int64_t heard_ms;
	bool waits; /* one of its queries was admitted, and it does not know */
};

struct list {
	struct admit_ticket *first, *last;
	int n;
};

struct admit {
	pthread_mutex_t lock;
	struct list pending, running; /* first come first */
	VEC(struct slots *) nodes;
	int backends; /* alive */
	double cores; /* of a worker, on average */
	VEC(struct queue *) queues;
	int64_t keep_worker_ms; /* monotonic; see admit_keep_worker() */
	_Atomic bool demand_ended;
	_Atomic int64_t loans_resume_ms; /* monotonic */

	struct admit_share_config share; /* share.c; ask NULL: nobody shares this queue */
	bool follows, synced, stop;      /* another FE admits; it knows all of ours */
	int64_t self, session, answered; /* answered: the last session that the leader has */
	uint64_t last_number, term;
	int64_t told_ms;
	int64_t settle_us;               /* until then the others may say first what they have */
	size_t expected;                 /* of them */
	VEC(struct admit_ticket *) news; /* ours that changed */
	VEC(struct gone) left;
	VEC(struct guest *) guests;
	struct map *theirs; /* "guest.number" -> ticket */
	pthread_cond_t some, listen,
		admitted; /* the two threads; those who wait for a guest's queries */
	pthread_t threads[2];
	size_t n_threads;
};

/* The connection ids of all FEs start at the same entry of the table, so each FE gets an offset. */
static inline uint64_t admit_session_of(const struct admit_ticket *t)
{
	const uint64_t range = (1ULL << 32) + (THINK_TIME_SESSIONS / 7);
	return (uint64_t)t->limits.session + (t->from ? ((uint64_t)t->from->id + 1) * range : 0);
}

/* fair.c, with the lock. A ticket joins once it is in a list, begins when it is admitted, and leaves. */
void admit_fair_join(struct admit *a, struct admit_ticket *t);
void admit_fair_begin(struct admit *a, struct admit_ticket *t);
void admit_fair_charge(const struct admit *a, struct admit_ticket *t, int64_t ms /* in all */);
void admit_fair_leave(struct admit_ticket *t);
double admit_fair_priority(const struct admit_ticket *t, int64_t now_us); /* the highest is next */
typedef bool (*admit_test)(const struct admit *a, const struct admit_ticket *t);
struct admit_ticket *admit_fair_next(struct admit *a, admit_test may); /* NULL: nobody may */
void admit_fair_free(struct admit *a);

static inline bool admit_is_cn_of(const struct slots *n, int64_t warehouse)
{
	return n->kind == CN && n->slots > 0 && n->warehouse == warehouse;
}

/* locality.c, with the lock */
void admit_locality_update(struct admit *a);                       /* after nodes have changed */
void admit_locality_note(struct admit *a, struct admit_ticket *t); /* once it holds its nodes */
/* The factor, from 1, by which the query counts as longer on that CN (may be NULL). */
double admit_locality_penalty(const struct admit_ticket *t, const struct slots *n);
/* Whether that CN has the query's columns; whether any CN has. */
bool admit_locality_is_warm(const struct admit_ticket *t, const struct slots *n);
bool admit_locality_any_warm(const struct admit_ticket *t);

/* handover.c. The caller of these functions holds the lock. */
void admit_handover_update(struct admit *a); /* Call it after the nodes have changed. */
void admit_handover_cancel(struct admit *a); /* Ends the handover of all CNs. */
/* Returns true if the CN's handover is under way. */
bool admit_handover_is_new(const struct slots *n);
/* Returns true if a new CN has used up its window. */
bool admit_handover_is_full(const struct slots *n);
/* Returns true if a new CN stands in for its predecessors with all its slots, because long queries hold theirs. */
bool admit_handover_relieves(const struct slots *n);
/* Returns true if a full window may take one more query. */
bool admit_handover_takes_probe(const struct slots *n);
/* Admits the probes that are due. No event marks their time, so the leader calls this each second. */
void admit_handover_probe(struct admit *a);
/* Returns true if a task must wait for the window of a CN that its query does not hold. */
bool admit_handover_defers_task(const struct admit_ticket *t, const struct slots *n);
/* Returns the initial trial state of a new hold. */
enum trial admit_handover_trial(const struct admit_ticket *t, struct slots *n);
/* Counts a hold that was added (`change` is 1) or dropped (-1). */
void admit_handover_count(const struct hold *h, int change);
void admit_handover_begin_task(struct admit_ticket *t, int64_t node);
/* Returns whether the query has left the window of that CN. */
bool admit_handover_end_task(struct admit_ticket *t, struct hold *h);
void admit_handover_end(const struct admit_ticket *t);

/* dispatch.c, with the lock */
void admit_dispatch(struct admit *a);
enum admit_wait admit_wait_of(const struct admit *a, const struct admit_ticket *t);
bool admit_is_free(const struct slots *n);
int64_t admit_bytes(const struct admit_ticket *t, int64_t memory); /* of a node with so much */
/* Not so of one that waits for compute nodes: backends would not help it, and they never leave by themselves. */
bool admit_lacks_backends(const struct admit *a, const struct admit_ticket *t);
/* Whether it waits for other background queries, which is no reason to add nodes. */
bool admit_exceeds_share(const struct admit *a, const struct admit_ticket *t);
/* The concurrency limit that holds it back, or ADMIT_WAIT_NONE (0). */
enum admit_wait admit_limit_reached(const struct admit *a, const struct admit_ticket *t);

/* admit.c, with the lock */
struct slots *admit_find(const struct admit *a, int64_t id);
void admit_hold(struct admit_ticket *t, struct hold h);
void admit_list_add(struct list *l, struct admit_ticket *t);
struct slots *admit_node_of(struct admit *a, int64_t id, bool cn); /* made when it is not known */
enum admit_task admit_task_begin_here(struct admit *a, struct admit_ticket *t, int64_t node);
/* Adopts the holds that another FE reports: {way?, holds:[[node, is it a CN, base, held, busy, trial?]…]}. */
void admit_take_holds(struct admit *a, struct admit_ticket *t, const json_t *from);
void admit_limits_decode(const json_t *j, struct admit_limits *ret);
json_t *admit_holds_encode(const struct admit_ticket *t);
struct hold *admit_hold_of(const struct admit_ticket *t, int64_t node);
int admit_slots_of(const struct admit *a, enum kind k, int64_t warehouse, bool used);
void admit_runs(struct admit *a, struct admit_ticket *t); /* it waited, and runs from now on */
void admit_drop_holds(struct admit_ticket *t);
/* From now on it holds a slot only while a task runs in it. */
void admit_give_up_idle(struct admit_ticket *t);
void admit_remove(struct admit *a, struct admit_ticket *t); /* with all that it holds and is owed */
struct admit_ticket *admit_ticket_new(struct admit *a, const struct admit_request *rq);
void admit_ticket_free(struct admit_ticket *t);

/* host.c: the leader's side, with the lock. */
void admit_host_clear(struct admit *a); /* it does not lead any more */
void admit_host_expire(
	struct admit
		*a); /* who was silent for long is gone; whether all have said what they have */

/* share.c, with the lock: of a query of ours that another FE is to admit, or has. */
void admit_share_news(struct admit *a, struct admit_ticket *t);
void admit_share_left(struct admit *a, struct admit_ticket *t);
/* GO, WAIT or GONE as the leader says; lets go of the lock meanwhile. */
enum admit_task admit_share_task(struct admit *a, struct admit_ticket *t, int64_t node);
/* False: it cannot be asked now. Lets go of the lock meanwhile. */
bool admit_share_queries(struct admit *a, struct admit_query *out, size_t max, size_t *ret_n);
void admit_share_init(struct admit *a);
void admit_share_free(struct admit *a);
/* report.c */
json_t *admit_queries_encode(const struct admit_query *q, size_t n);
size_t admit_queries_decode(const json_t *list, struct admit_query *out, size_t max);

#endif
