/* A task's output, from the worker that holds it to a reader here. The reader fetches a page when it needs one, so a slow client
 * costs the FE one page, and the worker a file but no slot, thread or connection. */
#include <errno.h>
#include <inttypes.h>

#include "engine/scheduler/coord/fetch.h"
#include "engine/common/exchange/block.h"
#include "engine/common/rpc.h"
#include "engine/common/sqlerr.h"
#include "engine/common/exchange/retain.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"

enum { PAGE_MS = 60000, PAGE_TRIES = 3, PAGE_PAUSE_MS = 200, TOKEN_MAX = 4096 };

struct coord_pages *coord_pages_new(const struct run *r, const struct run_task *t)
{
	struct coord_pages *s = xmalloc(sizeof(*s));
	*s = (struct coord_pages){ .c = r->c,
		                   .node = r->d->nodes[t->node],
		                   .query_id = xstrdup(r->job->query_id),
		                   .running = t->state == TASK_RUNNING,
		                   .page = HTTP_REPLY_INIT };
	s->url = xasprintf("http://%s/rpc/v1/exchange/%s/%zu/%zu/%d", s->node.rpc, s->query_id,
	                   t->stage, t->task, t->attempts - 1);
	return s;
}

char *coord_pages_url(const struct coord_pages *s, uint64_t offset)
{
	return xasprintf("%s?%s=%" PRIu64, s->url, s->running ? "running" : "from=0&to=1&offset",
	                 offset);
}

size_t coord_pages_copy(const struct coord_pages *s, uint64_t offset, void *to, size_t len)
{
	if (offset < s->offset || offset - s->offset >= s->page.body.len)
		return 0;
	const size_t left = s->page.body.len - (offset - s->offset), n = left < len ? left : len;
	memcpy(to, s->page.body.p + (offset - s->offset), n);
	return n;
}

void coord_pages_drop_files(struct coord_pages *s)
{
	if (s->owns_files)
		coord_forget(s->c, s->query_id,
		             &(struct coord_dag){ .nodes = &s->node, .n_nodes = 1 },
		             &s->owns_files);
	s->owns_files = false;
}

void coord_pages_free(void *arg)
{
	struct coord_pages *s = arg;
	if (!s)
		return;
	coord_pages_drop_files(s);
	http_reply_free(&s->page);
	free(s->query_id);
	free(s->url);
	free(s);
}

static void stream_detach(void *arg)
{
	((struct coord_pages *)arg)->cancelled = NULL;
}

static int await_page(struct coord_pages *s, struct http_batch *batch, struct err *err)
{
	struct http_done done = { 0 };
	int rc = 0;
	while ((rc = http_batch_next(batch, deadline_in(COORD_TICK_MS), &done, err)) ==
	       HTTP_BATCH_WAIT) {
		if (s->cancelled && s->cancelled(s->arg))
			return err_set(err, SQL_ERR(1317), "Query execution was interrupted");
		if (coord_is_silent(s->c, &s->node))
			return err_set(err, -ETIMEDOUT, "it is not responding");
	}
	if (rc < 0)
		return rc;
	if (done.rc < 0)
		return err_set(err, done.rc, "%s", done.err.msg);
	return s->page.status == 200 && (s->page.body.len || s->running)
	               ? 0
	               : err_set(err, -EIO, "it returned HTTP status %d", s->page.status);
}

static int fetch_page(struct coord_pages *s, uint64_t offset, struct err *err)
{
	_cleanup_buf_ struct buf token = BUF_INIT(TOKEN_MAX);
	autofree char *url = coord_pages_url(s, offset);
	int rc = coord_token(s->c, &token, err);
	const struct http_call call = { .url = url,
		                        .bearer = token.len ? buf_cstr(&token) : NULL,
		                        .by = deadline_in(PAGE_MS),
		                        .body_max = offset ? RPC_PAGE_BYTES : RPC_BODY_MAX };
	_cleanup_(http_batch_freep) struct http_batch *batch = NULL;
	http_reply_free(&s->page);
	s->page = (struct http_reply)HTTP_REPLY_INIT;
	s->offset = offset;
	if (rc == 0)
		rc = coord_take_batch(s->c, &batch, err);
	if (rc == 0)
		rc = http_batch_add(batch, &call, &s->page, s, err);
	if (rc == 0)
		rc = await_page(s, batch, err);
	if (rc == 0)
		coord_give_batch(s->c, TAKE_PTR(batch));
	else
		buf_reset(&s->page.body);
	return rc == 0 || rc == SQL_ERR(1317)
	               ? rc
	               : err_wrap(err, "Could not fetch the result from node %s", s->node.rpc);
}

/* The task cannot be repeated any more, but a broken connection can be replaced. */
int coord_pages_turn(struct coord_pages *s, uint64_t offset, struct err *err)
{
	struct err why = ERR_INIT;
	int rc = fetch_page(s, offset, &why);
	for (int i = 1; rc < 0 && rc != SQL_ERR(1317) && !s->running && i < PAGE_TRIES; i++) {
		clock_sleep_ms(PAGE_PAUSE_MS);
		rc = fetch_page(s, offset, &why);
	}
	return rc == 0 ? 0 : err_set(err, rc == SQL_ERR(1317) ? rc : SQL_ERR(1105), "%s", why.msg);
}

static int stream_read(void *arg, uint64_t offset, void *to, size_t len, struct err *err)
{
	struct coord_pages *s = arg;
	for (size_t done = 0; done < len;) {
		size_t n = coord_pages_copy(s, offset + done, (char *)to + done, len - done);
		int rc = n ? 0 : coord_pages_turn(s, offset + done, err);
		if (rc < 0)
			return rc;
		done += n;
	}
	return 0;
}

uint64_t coord_output_size(const struct buf *page, const json_t *answer)
{
	if (page->len != RPC_PAGE_BYTES)
		return page->len;
	return XCHG_FILE_HEAD + xchg_get_le((const uint8_t *)page->p + XCHG_FILE_HEAD - 4, 4) +
	       (uint64_t)data_get_int(answer, "bytes", 0);
}

/* The rows that came in the answer. */
static int from_answer(struct run *r, const char *data, struct xchg_reader **ret)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(RPC_INLINE_MAX);
	int rc = data_base64_decode(str_of(data), &bytes);
	if (rc < 0)
		return err_set(r->err, rc, "The worker returned a corrupt result; retry the query");
	size_t len = bytes.len;
	return xchg_reader_open_taken(buf_take(&bytes), len, ret, r->err);
}

int coord_fetch(struct run *r, const struct run_task *t, struct xchg_reader **ret, bool *ret_again)
{
	*ret_again = false;
	const char *data = data_get_str(t->answer, "data");
	if (data) {
		int bad = from_answer(r, data, ret);
		*ret_again = bad < 0;
		return bad < 0 ? -EBADMSG : 0;
	}
	_cleanup_(coord_pages_freep) struct coord_pages *s = coord_pages_new(r, t);
	s->cancelled = r->job->cancelled;
	s->arg = r->job->arg;
	int rc = fetch_page(s, 0, r->err);
	const struct xchg_source source = { stream_read, s,
		                            coord_output_size(&s->page.body, t->answer) };
	if (rc == 0)
		rc = xchg_reader_new(&source, coord_pages_free, ret, r->err);
	*ret_again = rc < 0 && rc != SQL_ERR(1317) && rc != -E2BIG;
	if (rc < 0)
		return rc;
	xchg_reader_on_retain(*ret, stream_detach);
	s->owns_files = t->stage + 1 == r->d->n_stages && source.size > s->page.body.len;
	r->used[t->node] &= !s->owns_files;
	(void)TAKE_PTR(s);
	return 0;
}
