/* The builds of this process, from the query that begins one until a query takes its summary. Only a query can store that, since idle
 * work has no stream to the worker. One thread at a time works on a build, and nobody waits for it. */
#include <errno.h>
#include <sys/param.h>

#include "engine/executor/preagg/summary_priv.h"
#include "engine/executor/scan/stream.h"
#include "lib/base/clock.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"

enum { BUCKETS = 1024, BUILDS_MAX = 8 * BUCKETS };
/* Shares of the memory limit. Beyond its share no build is added and no pass starts. Beyond twice as much, builds are dropped. */
enum { BUILDS_SHARE = 16, FOOTERS_SHARE = 8 };
/* An unused build is dropped after STALE_MS if others need its room, and after EXPIRED_MS in any case. */
enum { STALE_MS = 30 * 1000, EXPIRED_MS = 25 * 60 * 60 * 1000, SWEEP_MS = 1000 };

enum { IDLE_STEP_US = 1000 * 1000 };

enum state { WAITING, NEEDS_QUERY, RUNNING, FINISHED };
enum need { NO_NEED, ROOM_FOR_BUILD, ROOM_FOR_PASS, NEEDS };

struct entry {
	struct preagg_build *build;
	enum state state;
	size_t bytes, pass_bytes;
	size_t footer_bytes; /* The builds of a file all pin its footer, which counts once. */
	/* This empty block makes the block cache leave room for `bytes`. */
	struct scan_block *charge;
	int64_t used_ms;
	struct entry *next;
};

static struct {
	pthread_mutex_t lock;
	struct entry *buckets[BUCKETS];
	struct deadline next_sweep[NEEDS];
	/* These counters are read without the lock. */
	atomic_size_t n, n_waiting, bytes, pass_bytes, footer_bytes;
	_Atomic uint64_t query_rows;
} queue = { .lock = PTHREAD_MUTEX_INITIALIZER };

static void count(struct entry *e, size_t bytes, size_t pass_bytes)
{
	queue.bytes += bytes - e->bytes;
	queue.pass_bytes += pass_bytes - e->pass_bytes;
	e->bytes = bytes;
	e->pass_bytes = pass_bytes;
}

/* ---- under the lock ---- */

/* Returns the link to the entry, or the end of its bucket. A build pins its file, so the address identifies the file. */
static struct entry **link_of(const struct scan_file *data, struct segment_digest name)
{
	struct entry **at = &queue.buckets[data->id % BUCKETS];
	while (*at &&
	       ((*at)->build->data != data || !segment_digest_equal((*at)->build->file.name, name)))
		at = &(*at)->next;
	return at;
}

static struct entry **link_of_file(const struct preagg_summarizer *x, const struct preagg_file *f)
{
	return link_of(x->preagg->job.source->parts.v[f->part].file, f->name);
}

static const struct entry *any_of(const struct scan_file *data)
{
	const struct entry *e = queue.buckets[data->id % BUCKETS];
	while (e && e->build->data != data)
		e = e->next;
	return e;
}

static void set_state(struct entry *e, enum state state)
{
	queue.n_waiting += state == WAITING;
	queue.n_waiting -= e->state == WAITING;
	e->state = state;
	e->used_ms = clock_mono_ms();
}

static struct entry *take(struct entry **at)
{
	struct entry *e = *at;
	*at = TAKE_PTR(e->next);
	set_state(e, RUNNING);
	count(e, 0, 0);
	queue.n--;
	queue.footer_bytes -= any_of(e->build->data) ? 0 : e->footer_bytes;
	return e;
}

/* Returns true if the caller has claimed the entry and must work on it. */
static bool claim(struct entry *e, bool may_start)
{
	if (!e || e->state >= RUNNING || (!may_start && !e->build->summing))
		return false;
	set_state(e, RUNNING);
	return true;
}

/* ---- memory ---- */

/* No other thread can use the entry. */
static void charge(struct entry *e, size_t bytes, size_t pass_bytes)
{
	count(e, bytes, pass_bytes);
	scan_cache_release(e->charge);
	e->charge = bytes ? scan_cache_put_as(SCAN_COSTLY, NULL, NULL, bytes) : NULL;
}

static void entry_free(struct entry *e)
{
	charge(e, 0, 0);
	preagg_build_free(e->build);
	free(e);
}

/* The caller has claimed the entry. */
static void drop(struct entry *e)
{
	pthread_mutex_lock(&queue.lock);
	(void)take(link_of(e->build->data, e->build->file.name));
	pthread_mutex_unlock(&queue.lock);
	entry_free(e);
}

static bool builds_fit(size_t limit)
{
	return queue.bytes < limit / BUILDS_SHARE && queue.footer_bytes < limit / FOOTERS_SHARE;
}

static bool passes_fit(size_t limit)
{
	return queue.pass_bytes < limit / PREAGG_PASSES_SHARE;
}

/* The passes have their own share, so they do not displace builds that have none. */
static int64_t lifetime_ms(const struct entry *e, size_t limit, enum need need)
{
	if (!builds_fit(2 * limit) || (e->pass_bytes && !passes_fit(2 * limit)))
		return 0;
	return need == ROOM_FOR_BUILD || (need == ROOM_FOR_PASS && e->pass_bytes) ? STALE_MS
	                                                                          : EXPIRED_MS;
}

static void sweep(size_t limit, enum need need)
{
	VEC(struct entry *) dropped = { 0 };
	if (!queue.n)
		return;
	pthread_mutex_lock(&queue.lock);
	const int64_t now_ms = clock_mono_ms();
	const bool due = deadline_passed(queue.next_sweep[need]) || !passes_fit(2 * limit);
	if (due)
		queue.next_sweep[need] = deadline_in(SWEEP_MS);
	for (size_t i = 0; due && i < BUCKETS; i++)
		for (struct entry **at = &queue.buckets[i]; *at;) {
			const struct entry *e = *at;
			if (e->state != RUNNING &&
			    now_ms - e->used_ms >= lifetime_ms(e, limit, need))
				vec_push(&dropped, take(at));
			else
				at = &(*at)->next;
		}
	pthread_mutex_unlock(&queue.lock);
	for (size_t i = 0; i < dropped.n; i++)
		entry_free(dropped.v[i]);
	vec_free(&dropped);
}

void preagg_queue_sweep(int64_t memory_limit)
{
	sweep((size_t)memory_limit, NO_NEED);
}

/* Half of the share is left for the summaries of the builds that are there. */
bool preagg_queue_has_room(int64_t memory_limit)
{
	const size_t limit = (size_t)memory_limit;
	const bool has_room =
		queue.n < BUILDS_MAX && builds_fit(limit) && queue.bytes < limit / BUILDS_SHARE / 2;
	if (!has_room)
		sweep(limit, ROOM_FOR_BUILD);
	return has_room;
}

static bool may_start_pass(int64_t memory_limit)
{
	const size_t limit = (size_t)memory_limit;
	const bool summary_fits = queue.bytes < limit / BUILDS_SHARE;
	if (summary_fits && passes_fit(limit))
		return true;
	sweep(limit, summary_fits ? ROOM_FOR_PASS : ROOM_FOR_BUILD);
	return false;
}

/* ---- queries ---- */

void preagg_queue_add(struct preagg_build *build)
{
	struct entry *e = xcalloc(1, sizeof(*e));
	*e = (struct entry){ .build = build, .state = RUNNING };
	charge(e, preagg_build_bytes(build), 0);
	pthread_mutex_lock(&queue.lock);
	struct entry **at = link_of(build->data, build->file.name);
	if (!*at) {
		const struct entry *other = any_of(build->data);
		e->footer_bytes = other ? other->footer_bytes : build->data->block.bytes;
		queue.footer_bytes += other ? 0 : e->footer_bytes;
		set_state(e, WAITING);
		*at = TAKE_PTR(e);
		queue.n++;
	}
	pthread_mutex_unlock(&queue.lock);
	if (e)
		entry_free(e);
}

void preagg_queue_find(struct preagg_summarizer *x, struct preagg_file *f, bool may_deliver)
{
	if (!queue.n)
		return;
	pthread_mutex_lock(&queue.lock);
	struct entry *e = *link_of_file(x, f);
	const bool delivers = e && e->state == FINISHED && may_deliver;
	if (e)
		set_state(e, delivers ? RUNNING : e->state);
	pthread_mutex_unlock(&queue.lock);
	f->is_queued = e && !delivers;
	if (!delivers)
		return;
	/* It stays queued meanwhile, or a concurrent run would begin it again. */
	preagg_build_deliver(e->build, x, f);
	drop(e);
}

/* Continues a claimed build, and releases the claim. Returns the same codes as preagg_summarize(). */
static int work_on(struct entry *e, struct preagg_pace *pace)
{
	struct preagg_build *build = e->build;
	const struct preagg_account account = build->file.account;
	const bool can_coarsen = build->pass.can_coarsen;
	const int rc = !build->summing && preagg_budget_is_refused(account) ? -ECANCELED
	               : can_coarsen && preagg_budget_is_coarse(account)
	                       ? -E2BIG
	                       : preagg_build_continue(build, pace);
	if (rc == -E2BIG)
		(can_coarsen ? preagg_budget_coarsen : preagg_budget_refuse)(account);
	if (rc < 0 || (rc == PREAGG_UNREADABLE && !pace->is_idle)) {
		drop(e);
		return rc;
	}
	charge(e, preagg_build_bytes(build),
	       build->summing ? preagg_summing_bytes(build->summing) : 0);
	pthread_mutex_lock(&queue.lock);
	set_state(e, rc == 0 ? FINISHED : rc == PREAGG_PAUSED ? WAITING : NEEDS_QUERY);
	pthread_mutex_unlock(&queue.lock);
	return rc;
}

struct share {
	const struct preagg_summarizer *summarizer;
	struct preagg_file *const *files;
	size_t n;
	struct preagg_pace *pace;
};

/* Each file comes twice, so that the passes that have started go first. */
static void continue_file(void *arg, size_t i)
{
	const struct share *s = arg;
	if (s->pace->rows >= s->pace->max_rows || !preagg_pace_allows(s->pace, 0))
		return;
	const bool may_start = i >= s->n && may_start_pass(s->summarizer->preagg->job.memory_limit);
	pthread_mutex_lock(&queue.lock);
	struct entry *e = *link_of_file(s->summarizer, s->files[i % s->n]);
	const bool claimed = claim(e, may_start);
	pthread_mutex_unlock(&queue.lock);
	if (claimed)
		(void)work_on(e, s->pace);
}

void preagg_queue_continue(const struct preagg_summarizer *x, struct preagg_file *const *files,
                           size_t n, struct preagg_pace *pace)
{
	const size_t useful = MIN(n, 1 + pace->max_rows / SCAN_ROWS_PER_THREAD);
	thread_each(2 * n, (unsigned)MIN(useful, x->preagg->job.threads), continue_file,
	            &(struct share){ x, files, n, pace });
	queue.query_rows += pace->rows;
}

/* ---- idle time ---- */

struct preagg_backlog preagg_backlog_take(void)
{
	return (struct preagg_backlog){ queue.n_waiting > 0,
		                        atomic_exchange(&queue.query_rows, 0) };
}

static struct entry *claim_waiting(bool may_start)
{
	struct entry *found = NULL;
	pthread_mutex_lock(&queue.lock);
	for (size_t i = 0; !found && i < BUCKETS; i++)
		for (struct entry *e = queue.buckets[i]; !found && e; e = e->next)
			found = e->state == WAITING && claim(e, may_start) ? e : NULL;
	pthread_mutex_unlock(&queue.lock);
	return found;
}

uint64_t preagg_backlog_finish(int64_t memory_limit, const atomic_bool *cancelled)
{
	struct preagg_pace pace = { .until_us = clock_mono_us() + IDLE_STEP_US,
		                    .max_rows = UINT64_MAX,
		                    .cancelled = cancelled,
		                    .is_idle = true };
	for (int rc = 0; rc != PREAGG_PAUSED && preagg_pace_allows(&pace, 0);) {
		struct entry *e = claim_waiting(false);
		e = e ? e : claim_waiting(may_start_pass(memory_limit));
		if (!e)
			break;
		/* This stream reads only cached blocks, so it needs no credentials. */
		const struct scan_file *data = e->build->data;
		_cleanup_json_ json_t *request =
			data->parquet ? json_pack("{s:{s:[s]}}", "stream", "objects", data->path)
				      : NULL;
		struct scan_stream *stream = scan_stream_open(request, cancelled);
		rc = work_on(e, &pace);
		scan_stream_close(stream);
	}
	return pace.rows;
}
