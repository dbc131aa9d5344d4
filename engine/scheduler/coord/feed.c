#include "engine/scheduler/coord/feed.h"

#include <errno.h>
#include <pthread.h>

#include "engine/common/exchange/growing.h"
#include "engine/common/rpc.h"
#include "engine/common/sqlerr.h"
#include "engine/scheduler/coord/fetch.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"

enum { POLL_MS = 10, POLL_MAX_MS = 200, RENEW_MS = 60000 };

struct outcome { /* from the task's answer */
	bool done;
	uint64_t bytes, rows;
	int64_t checksum; /* -1: not reported */
};

struct part {                      /* a task's output */
	struct coord_pages *pages; /* NULL: the task waits. The reader's once claimed */
	int attempts;
	bool claimed;
	struct outcome outcome;
	char *data; /* an inline output */
};

struct coord_feed {
	size_t stage, n_parts;
	pthread_mutex_t lock;
	pthread_cond_t changed;
	/* Under the lock: */
	struct part *parts;
	bool ended, released; /* by the run; by the reader */
	struct err failure;
	uint64_t rows_read;

	/* The reader's: */
	struct xchg_header header; /* all parts have its columns and length */
	size_t *positions, n_shown;
	struct xchg_vector *vectors, *shown;
	struct buf stored, raw;
	struct part *part;
	struct outcome got; /* of that part so far */
	struct deadline renew_by;
};

static void part_clear(struct part *p)
{
	coord_pages_free(p->pages);
	free(p->data);
	*p = (struct part){ 0 };
}

static void unlock_and_leave(struct coord_feed *f)
{
	const bool last = f->ended && f->released;
	pthread_cond_signal(&f->changed);
	pthread_mutex_unlock(&f->lock);
	if (!last)
		return;
	for (size_t i = 0; i < f->n_parts; i++)
		part_clear(&f->parts[i]);
	xchg_header_clear(&f->header);
	buf_free(&f->stored);
	buf_free(&f->raw);
	free(f->parts);
	free(f->positions);
	free(f->vectors);
	free(f->shown);
	free(f);
}

static int failure_of(const struct coord_feed *f, struct err *err)
{
	if (f->failure.code)
		*err = f->failure;
	return f->failure.code;
}

static int corrupt(const struct coord_feed *f, struct err *err)
{
	return err_set(err, SQL_ERR(1105), "Node %s returned a corrupt result; retry the query",
	               f->part->pages->node.rpc);
}

/* Waits at most so long for the current part's task to end. */
static int await_outcome(struct coord_feed *f, int64_t ms, struct outcome *ret, struct err *err)
{
	const struct timespec by = clock_timespec(deadline_in(ms).at_ms);
	pthread_mutex_lock(&f->lock);
	if (ms && !f->part->outcome.done && !f->ended)
		(void)pthread_cond_clockwait(&f->changed, &f->lock, CLOCK_MONOTONIC, &by);
	*ret = f->part->outcome;
	int rc = failure_of(f, err);
	pthread_mutex_unlock(&f->lock);
	return rc;
}

/* Gets the page with the part's next byte, or XCHG_END. */
static int turn_page(struct coord_feed *f, struct err *err)
{
	struct coord_pages *pages = f->part->pages;
	struct buf *page = &pages->page.body;
	const uint64_t at = f->header.len + f->got.bytes;
	struct outcome task;
	for (int64_t ms = page->len % RPC_PAGE_BYTES ? POLL_MS : 0;;
	     ms += ms < POLL_MAX_MS ? POLL_MS : 0) {
		if (await_outcome(f, ms, &task, err) < 0)
			return err->code;
		pages->running = !task.done;
		if (task.done)
			break;
		/* Whether a running task has failed is for the run to find out. */
		if (coord_pages_turn(pages, at, &(struct err)ERR_INIT) == 0 && page->len)
			return 0;
	}
	if (f->got.bytes >= task.bytes)
		return f->got.rows == task.rows && (task.checksum < 0 ||
		                                    (uint32_t)f->got.checksum == task.checksum)
		               ? XCHG_END
		               : corrupt(f, err);
	if (!f->part->data) /* a worker that ignores offsets sends everything at first */
		return coord_pages_turn(pages, f->got.bytes || page->len ? at : 0, err);
	buf_free(page);
	page->max = RPC_INLINE_MAX;
	pages->offset = 0;
	return data_base64_decode(str_of(f->part->data), page) < 0 || page->len <= at
	               ? corrupt(f, err)
	               : 0;
}

static int read_bytes(struct coord_feed *f, uint8_t *to, size_t len, struct err *err)
{
	int rc = 0;
	for (size_t done = 0, n = 0; rc == 0 && done < len; done += n) {
		n = coord_pages_copy(f->part->pages, f->header.len + f->got.bytes, to + done,
		                     len - done);
		f->got.bytes += n;
		rc = n ? 0 : turn_page(f, err);
	}
	return rc;
}

static int read_block(struct coord_feed *f, struct xchg_block *ret, struct err *err)
{
	uint8_t head[XCHG_FRAME_HEAD] = { 0 };
	struct xchg_frame frame;
	int rc = read_bytes(f, head, sizeof(head), err);
	if (rc != 0 || (rc = xchg_frame_parse(head, &frame, err)) < 0)
		return rc;
	uint8_t *stored = (uint8_t *)buf_reserve(&f->stored, frame.stored_len),
		*raw = (uint8_t *)buf_reserve(&f->raw, frame.raw_len);
	if (stored && (rc = read_bytes(f, stored, frame.stored_len, err)) < 0)
		return rc;
	if (rc != 0 || !stored || !raw || xchg_frame_unpack(&frame, stored, raw, err) < 0 ||
	    xchg_block_decode(f->header.columns, f->header.n_columns, raw, frame.raw_len,
	                      frame.rows, f->vectors, err) < 0)
		return corrupt(f, err);
	f->got.rows += frame.rows;
	f->got.checksum += xchg_frame_checksum(head);
	for (size_t i = 0; i < f->n_shown; i++)
		f->shown[i] = f->vectors[f->positions[i]];
	*ret = (struct xchg_block){ frame.rows, f->shown };
	return 0;
}

static struct part *unclaimed(const struct coord_feed *f)
{
	for (struct part *p = f->parts; p < f->parts + f->n_parts; p++)
		if (p->outcome.done && !p->claimed)
			return p;
	return NULL;
}

static void claim_next(struct coord_feed *f)
{
	buf_free(&f->part->pages->page.body);
	f->got = (struct outcome){ 0 };
	pthread_mutex_lock(&f->lock);
	while (!(f->part = unclaimed(f)) && !f->ended)
		pthread_cond_wait(&f->changed, &f->lock);
	if (f->part)
		f->part->claimed = true;
	pthread_mutex_unlock(&f->lock);
}

/* A part that is still to be read from a file on the node. */
static struct part *unread_on(const struct coord_feed *f, int64_t node)
{
	for (struct part *p = f->parts; p < f->parts + f->n_parts; p++)
		if (p->pages->node.id == node && !p->data && (!p->claimed || p == f->part))
			return p;
	return NULL;
}

/* After the run has succeeded. Files that were read would keep their node from draining, and unread ones expire without a request. */
static void drop_or_renew_files(struct coord_feed *f)
{
	const bool due = deadline_passed(f->renew_by);
	for (struct part *p = f->parts; p < f->parts + f->n_parts; p++) {
		if (!p->pages->owns_files)
			continue;
		struct part *unread = unread_on(f, p->pages->node.id);
		if (!unread) {
			coord_pages_drop_files(p->pages);
		} else if (due && unread != f->part) {
			unread->pages->running = false;
			/* A lasting failure is reported when the part is read. */
			(void)coord_pages_turn(unread->pages,
			                       f->header.len + unread->outcome.bytes - 1,
			                       &(struct err)ERR_INIT);
			buf_free(&unread->pages->page.body);
		}
	}
	if (due)
		f->renew_by = deadline_in(RENEW_MS);
}

static int next_block(void *arg, struct xchg_block *ret, struct err *err)
{
	struct coord_feed *f = arg;
	const struct part *previous = f->part;
	int rc = XCHG_END;
	while (f->part && (rc = read_block(f, ret, err)) == XCHG_END)
		claim_next(f);
	pthread_mutex_lock(&f->lock);
	if (failure_of(f, err) < 0)
		rc = err->code;
	else if (rc < 0)
		f->failure = *err;
	else if (rc == 0)
		f->rows_read += ret->rows;
	const bool computed = rc == 0 && f->ended;
	pthread_mutex_unlock(&f->lock);
	if (computed && (f->part != previous || deadline_passed(f->renew_by)))
		drop_or_renew_files(f);
	return rc;
}

static void release(void *arg)
{
	struct coord_feed *f = arg;
	pthread_mutex_lock(&f->lock);
	f->released = true;
	if (!f->failure.code)
		(void)err_set(&f->failure, SQL_ERR(1317), "Query execution was interrupted");
	unlock_and_leave(f);
}

static void update_part(struct coord_feed *f, const struct run *r, const struct run_task *t)
{
	struct part *p = &f->parts[t->task];
	const int attempts = t->state == TASK_WAITING ? 0 : t->attempts;
	if (attempts != p->attempts && p->claimed) {
		(void)err_set(&f->failure, SQL_ERR(1105),
		              "A task on node %s failed after rows were sent; retry the query%s%s",
		              p->pages->node.rpc, *t->last.msg ? ": " : "", t->last.msg);
		return;
	}
	if (attempts != p->attempts) {
		part_clear(p);
		p->attempts = attempts;
		p->pages = attempts ? coord_pages_new(r, t) : NULL;
	}
	if (t->state != TASK_DONE || p->outcome.done)
		return;
	const char *data = data_get_str(t->answer, "data");
	p->data = data ? xstrdup(data) : NULL;
	p->outcome = (struct outcome){ true, (uint64_t)data_get_int(t->answer, "bytes", 0),
		                       (uint64_t)data_get_int(t->answer, "rows", 0),
		                       data_get_int(t->answer, "checksum", -1) };
	pthread_cond_signal(&f->changed);
}

int coord_feed_update(struct coord_feed *f, const struct run *r)
{
	pthread_mutex_lock(&f->lock);
	for (size_t i = 0; !f->failure.code && i < f->n_parts; i++)
		update_part(f, r, &r->tasks[r->first[f->stage] + i]);
	int rc = failure_of(f, r->err);
	pthread_mutex_unlock(&f->lock);
	return rc;
}

struct coord_feed *coord_feed_new(const struct run *r, const struct run_task *first,
                                  struct xchg_header *header, struct xchg_reader **ret_rows)
{
	const size_t last = r->d->n_stages - 1, parts = r->d->stages[first->stage].n_tasks;
	const json_t *gathers = first->stage == last ? NULL : r->d->stages[last].gathers;
	const size_t n = gathers ? json_array_size(gathers) : header->n_columns;
	DATA_EACH(position, gathers)
		if ((size_t)json_integer_value(position) >= header->n_columns)
			return NULL;
	struct xchg_column *columns = xcalloc(n, sizeof(*columns));
	struct coord_feed *f = xmalloc(sizeof(*f));
	*f = (struct coord_feed){ .stage = first->stage,
		                  .n_parts = parts,
		                  .lock = PTHREAD_MUTEX_INITIALIZER,
		                  .changed = PTHREAD_COND_INITIALIZER,
		                  .parts = xcalloc(parts, sizeof(*f->parts)),
		                  .header = *header,
		                  .positions = xcalloc(n, sizeof(*f->positions)),
		                  .n_shown = n,
		                  .vectors = xcalloc(header->n_columns, sizeof(*f->vectors)),
		                  .shown = xcalloc(n, sizeof(*f->shown)),
		                  .stored = BUF_INIT(2 * (size_t)XCHG_BLOCK_BYTES),
		                  .raw = BUF_INIT(XCHG_BLOCK_BYTES) };
	*header = (struct xchg_header){ 0 };
	for (size_t i = 0; i < n; i++) {
		f->positions[i] =
			gathers ? (size_t)json_integer_value(json_array_get(gathers, i)) : i;
		columns[i] = f->header.columns[f->positions[i]];
		columns[i].name = xstrdup(columns[i].name);
	}
	update_part(f, r, first);
	f->part = &f->parts[first->task];
	f->part->claimed = true;
	*ret_rows = xchg_reader_of((struct xchg_producer){ next_block, release, f }, columns, n);
	return f;
}

uint64_t coord_feed_end(struct coord_feed *f, struct run *r, int rc)
{
	pthread_mutex_lock(&f->lock);
	uint64_t rows = rc == 0 ? 0 : f->rows_read;
	for (size_t i = 0; rc == 0 && i < f->n_parts; i++) {
		bool *used = &r->used[r->tasks[r->first[f->stage] + i].node];
		rows += f->parts[i].outcome.rows;
		f->parts[i].pages->owns_files = *used;
		*used = false;
	}
	if (rc < 0)
		(void)err_set(&f->failure, rc, "%s", r->err->msg);
	f->ended = true;
	unlock_and_leave(f);
	return rows;
}
