/* When a result is streamed: once the query has run for a while, and a task has written a full page of it. Other queries can be
 * retried to their end, and short ones cost no request. */
#include <errno.h>

#include "engine/common/rpc.h"
#include "engine/common/sqlerr.h"
#include "engine/scheduler/coord/feed.h"
#include "engine/scheduler/coord/fetch.h"
#include "lib/data/json.h"

enum { FIRST_PROBE_MS = 200, PROBE_PAUSE_MAX_MS = 2000, PROBE_MS = 10000 };

struct coord_probe { /* a request for an output's first page */
	const struct run_task *task;
	int attempts;
	struct coord_pages *pages;
	char *url;
	struct http_call call;
};

void coord_probe_free(struct coord_probe *p)
{
	if (!p)
		return;
	coord_pages_free(p->pages);
	free(p->url);
	free(p);
}
DEFINE_CLEANUP(struct coord_probe, coord_probe_free)

/* A last stage that only gathers is skipped, unless its inputs go to object storage to outlive their nodes. */
static size_t result_stage(const struct run *r)
{
	const struct coord_stage *last = &r->d->stages[r->last_stage];
	if (!last->gathers || r->tasks[r->first[r->last_stage]].attempts)
		return r->last_stage;
	const size_t stage = last->links[0].stage;
	for (size_t i = 0; i < r->d->stages[stage].n_tasks; i++) {
		const struct run_task *t = &r->tasks[r->first[stage] + i];
		if (coord_stores(r, t) || coord_is_stored(t))
			return r->last_stage;
	}
	return stage;
}

/* The tasks take turns. */
static const struct run_task *candidate(struct run *r)
{
	const size_t stage = result_stage(r), n = r->d->stages[stage].n_tasks;
	const struct run_task *tasks = &r->tasks[r->first[stage]];
	for (size_t i = 0; i < n; i++) {
		const struct run_task *t = &tasks[r->probe_turn++ % n];
		if (t->state == TASK_RUNNING ||
		    data_get_int(t->answer, "bytes", 0) >= RPC_PAGE_BYTES)
			return t;
	}
	return NULL;
}

int coord_streaming_step(struct run *r)
{
	if (r->feed)
		return coord_feed_update(r->feed, r);
	if (!r->job->streaming || r->probe)
		return 0;
	const int64_t now = clock_mono_ms(), age = now - r->began_ms;
	const struct run_task *t = age < FIRST_PROBE_MS || now < r->probe_ms ? NULL : candidate(r);
	if (!t)
		return 0;
	r->probe_ms = now + (age / 4 < PROBE_PAUSE_MAX_MS ? age / 4 : PROBE_PAUSE_MAX_MS);
	struct coord_probe *p = r->probe = xmalloc(sizeof(*p));
	*p = (struct coord_probe){ t, t->attempts, .pages = coord_pages_new(r, t) };
	p->url = coord_pages_url(p->pages, 0);
	p->call = (struct http_call){ .url = p->url,
		                      .bearer = t->call.bearer,
		                      .by = deadline_in(PROBE_MS),
		                      .body_max = RPC_PAGE_BYTES };
	return http_batch_add(r->batch, &p->call, &p->pages->page, p, r->err);
}

static int read_page(void *arg, uint64_t offset, void *to, size_t len, struct err *err)
{
	return coord_pages_copy(arg, offset, to, len) == len
	               ? 0
	               : err_set(err, -E2BIG, "The header exceeds a page");
}

/* False also if the task was just writing its final header. */
static bool read_header(const struct coord_probe *p, struct xchg_header *ret)
{
	const struct http_reply *page = &p->pages->page;
	if (page->status != 200 || page->body.len < RPC_PAGE_BYTES)
		return false;
	const struct xchg_source source = {
		read_page, p->pages,
		coord_output_size(&page->body, p->pages->running ? NULL : p->task->answer)
	};
	return xchg_header_read(&source, ret, &(struct err)ERR_INIT) == 0;
}

int coord_streaming_probed(struct run *r, const struct http_done *done)
{
	_cleanup_(coord_probe_freep) struct coord_probe *p = TAKE_PTR(r->probe);
	_cleanup_(xchg_header_clear) struct xchg_header header = { 0 };
	const struct run_task *t = p->task;
	struct coord_streaming *s = r->job->streaming;
	struct xchg_reader *rows = NULL;
	if (done->rc < 0 || t->state == TASK_WAITING || t->attempts != p->attempts ||
	    t->stage != result_stage(r) || !read_header(p, &header))
		return 0;
	r->probe_ms = INT64_MAX;
	r->feed = coord_feed_new(r, t, &header, &rows);
	if (!r->feed)
		return 0;
	int rc = s->begin(s->arg, rows, r->err);
	s->begun = rc == 0;
	if (s->begun)
		r->last_stage = t->stage;
	else
		(void)coord_feed_end(TAKE_PTR(r->feed), r, rc);
	return rc < 0 ? rc : 0;
}

int coord_streaming_end(struct run *r, int rc)
{
	if (rc > 0)
		rc = err_set(r->err, SQL_ERR(1105),
		             "A node failed after rows were sent; retry the query");
	if (rc == 0)
		rc = coord_feed_update(r->feed, r);
	r->job->streaming->rows = coord_feed_end(TAKE_PTR(r->feed), r, rc);
	return rc;
}
