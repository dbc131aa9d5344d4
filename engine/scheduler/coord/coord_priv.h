/* What coord/'s files share: the state of one run. */
#ifndef ROOST_ENGINE_COORD_COORD_PRIV_H
#define ROOST_ENGINE_COORD_COORD_PRIV_H

#include "engine/scheduler/coord/chunks.h"
#include "engine/scheduler/coord/coord.h"
#include "lib/base/buf.h"
#include "lib/net/http_client.h"

enum {
	COORD_TICK_MS = 100, /* how often a run looks whether it was cancelled */
	COORD_LOOK_MS = 500, /* and whether nodes are silent */
	COORD_SILENT_MS =
		7000, /* since the last heartbeat: longer than CLUSTER_ALIVE_MS, since work is thrown away */
};

/* Connections are kept between queries: a batch is taken for a run and given back when nothing is under way in it. */
int coord_take_batch(struct coord *c, struct http_batch **ret, struct err *err);
void coord_give_batch(struct coord *c, struct http_batch *b);
/* The node-to-node token, read anew when its file is another, so that it can rotate; "" when there is none. */
int coord_token(struct coord *c, struct buf *out, struct err *err);
/* Drops what the query left on these nodes, later. */
void coord_forget(struct coord *c, const char *query_id, const struct coord_dag *d,
                  const bool *used);
/* A connection to it broke. */
void coord_suspect(struct coord *c, const struct coord_node *n);
/* Its machine or network seems gone without a word, so that no connection breaks. */
bool coord_is_silent(struct coord *c, const struct coord_node *n);
bool coord_is_cut_off(struct coord *c, const struct coord_node *n);

struct coord_sweep *coord_sweep(const struct coord *c); /* NULL: there is no bucket */
struct coord_chunks *coord_chunks(const struct coord *c);

enum task_state { TASK_WAITING, TASK_RUNNING, TASK_DONE };

struct run_task {
	enum task_state state;
	size_t stage, task;
	size_t node;                /* of the attempt that runs or is done */
	int attempts;               /* begun so far; the last one's number is attempts - 1 */
	int crashes, out_of_memory; /* the second are among the first */
	json_t *answer;             /* of the attempt that is done */
	bool avoid;                 /* the attempt before failed by itself: rather another node */
	bool recalled; /* the attempt that runs is broken off: a silent node has it, or its input */
	bool ahead;    /* it only reads, for the task of that number */
	bool plain;    /* a request with chunks was rejected */
	json_t *report; /* The task's last progress report (common/exec/progress.h), or NULL. */
	char *url, *body;
	struct coord_chunked chunked;
	struct http_call call; /* of the attempt that runs */
	struct http_reply reply;
	struct err last; /* why the attempt before failed */
};

struct run {
	struct coord *c;
	const struct coord_dag *d;
	struct coord_dag grown; /* d once CNs have joined: a shallow copy that owns its nodes */
	size_t joined;
	const struct coord_job *job;
	struct err *err;
	struct http_batch *batch;
	struct buf token;
	struct run_task *tasks; /* of all stages, in order */
	size_t n_tasks;
	struct run_task *aheads; /* as many, once one is sent */
	int64_t *mostly_ms;      /* by stage: since when most of its inputs are there; monotonic */
	struct run_busy {
		int tasks;
		int64_t since_us;
	} *busy;      /* by node */
	char *prefix; /* of its keys in the bucket; NULL: all is direct */
	struct deadline direct_until;
	bool bucket_failed;
	int64_t tick_ms;
	size_t *first; /* by stage: index of its first task */
	bool *gone;    /* by node: a connection broke; what it held is lost */
	bool *closed;  /* by node: draining; takes no task, but serves what it has */
	bool *used;
	size_t last_stage;         /* the run ends with it */
	struct coord_probe *probe; /* streaming.c */
	struct coord_feed *feed;   /* once the result is streamed */
	size_t probe_turn;
	int64_t began_ms, probe_ms; /* monotonic */
	bool wants_rows;            /* of the last stage */
	bool waits;                 /* a task that could run has no slot */
	int64_t look_ms;            /* when nodes are looked at next; monotonic */
	int64_t tell_ms;            /* when progress is told next */
	struct coord_poll *polls;   /* requests for progress that are under way */
	int64_t poll_ms;            /* the run's age at the last ones */
};

/* assign.c */
enum coord_choice { COORD_CHOSEN, COORD_NO_SLOT, COORD_NOBODY };
bool coord_is_usable(const struct run *r, size_t node);
enum coord_choice coord_choose_node(struct run *r,
                                    struct run_task *t); /* sets t->node and takes a slot there */
struct run_task *coord_steal(struct run *r, size_t stage,
                             size_t node); /* likewise, a split for an idle node; or NULL */
void coord_add_nodes(struct run *r);       /* CNs that have joined */

/* streaming.c. Looks for a large output when it is time to; once streaming, fails if the stream cannot go on. */
int coord_streaming_step(struct run *r);
int coord_streaming_probed(struct run *r, const struct http_done *done); /* its tag is r->probe */
int coord_streaming_end(struct run *r, int rc); /* returns the run's outcome */
void coord_probe_free(struct coord_probe *p);

/* bucket.c */
void coord_bucket_begin(struct run *r);
void coord_bucket_end(struct run *r);
bool coord_stores(const struct run *r, const struct run_task *t); /* if it ended now */
bool coord_is_stored(const struct run_task *t);
json_t *coord_bucket_terms(const struct run *r, const struct run_task *t); /* rpc.h's "bucket" */
/* Tells a part where partitions [from, to) of t's output lie. */
void coord_name_stored(const struct run_task *t, int from, int to, json_t *part);
bool coord_is_mostly_ready(const struct run *r, size_t stage); /* and some input is in the bucket */

/* writers.c: the partitions of a done stage that `to` reads by COORD_BALANCED; the answer of the whole last stage, owned. */
void coord_balance(const struct run *r, const struct run_task *to, size_t stage, int *ret_from,
                   int *ret_to);
json_t *coord_answer(const struct run *r);

/* profile.c: a call to its node has begun; it has ended, with its answer if any. */
void coord_count_begin(struct run *r, const struct run_task *t);
void coord_count_end(struct run *r, const struct run_task *t);
void coord_keep(struct run *r); /* keep.c */
/* What each stage took, as coord.h has it. */
json_t *coord_profile(const struct run *r);
/* progress.c */
void coord_tell_progress(struct run *r); /* when it is time to */
/* Waits briefly for the last reports of the unfinished tasks after a failure. */
void coord_collect_progress(struct run *r);
bool coord_take_progress(struct run *r,
                         const struct http_done *done); /* false: it is another call */
void coord_polls_free(struct run *r);
/* The request of an attempt: {v, query, …} (rpc.h); malloc'd. NULL: see r->err. */
char *coord_request(const struct run *r, struct run_task *t);
void coord_input_dump(json_t *input, struct buf *out); /* with a plain list of objects */
/* The rows of a done task: 0 with a reader; negative: they could not be had (the attempt is to be repeated when
 * *ret_again). */
int coord_fetch(struct run *r, const struct run_task *t, struct xchg_reader **ret, bool *ret_again);

#endif
