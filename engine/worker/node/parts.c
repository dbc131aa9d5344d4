#include "engine/worker/node/parts.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { FETCH_IDLE_MS = 15000, FETCH_TRIES = 3, INBOX_SHARE = 16 /* of mem_limit */ };

static int lost(struct node_ctx *c, const struct node_part *f, const char *why)
{
	const char *addr = data_get_str(f->from, "addr");
	(void)pthread_mutex_lock(c->fail_lock);
	if (!c->fail->code) {
		c->fail->stage = (int)data_get_int(f->from, "stage", 0);
		c->fail->task = (int)data_get_int(f->from, "task", 0);
		(void)snprintf(c->fail->node, sizeof(c->fail->node), "%s", addr);
	}
	(void)node_fail(c->fail, RPC_E_INPUT_LOST, true,
	                "output of stage %" PRId64 " task %" PRId64 " at %s: %s",
	                data_get_int(f->from, "stage", 0), data_get_int(f->from, "task", 0), addr,
	                why);
	(void)pthread_mutex_unlock(c->fail_lock);
	return -1;
}

static struct store_attempt producer(const struct node_ctx *c, const struct node_part *f)
{
	struct store_attempt a = { .stage = (int)data_get_int(f->from, "stage", 0),
		                   .task = (int)data_get_int(f->from, "task", 0),
		                   .attempt = (int)data_get_int(f->from, "attempt", 0) };
	memcpy(a.query, c->id.query, sizeof(a.query));
	return a;
}

/* A link keeps the bytes for this task when the query's files are dropped meanwhile. */
static int link_part(struct node_ctx *c, struct node_part *f)
{
	struct store_attempt a = producer(c, f);
	autofree char *from = NULL;
	struct err err = { .msg = "not here" };
	if (store_spill_find(c->node->spill, &a, &from) == STORE_ABSENT &&
	    (!json_object_get(f->from, "stored") ||
	     node_bucket_get(c, &a, f->from, &from, &err) < 0))
		return lost(c, f, err.msg);
	if (link(from, f->path) < 0)
		return lost(c, f, strerror(errno));
	return 0;
}

struct part_fetch {
	struct node_ctx *ctx;
	struct node_part *part;
	int fd;         /* negative while the part is in memory */
	struct err err; /* of the local write */
	struct buf refusal;
	int64_t bytes;
};

static int move_to_file(struct part_fetch *p)
{
	p->fd = exec_inbox_save(&p->part->inbox, p->part->path, &p->err);
	exec_inbox_free(&p->part->inbox);
	return p->fd;
}

static int part_body(void *arg, int status, const char *data, size_t len)
{
	struct part_fetch *p = arg;
	if (status != 200) {
		(void)buf_add(&p->refusal, data, len);
		return 0;
	}
	p->bytes += (int64_t)len;
	int64_t capacity = p->ctx->node->config.mem_limit / INBOX_SHARE;
	if (p->fd < 0 && exec_inbox_add(&p->part->inbox, data, len, capacity))
		return 0;
	return (p->fd < 0 && move_to_file(p) < 0) || fd_write_all(p->fd, data, len, &p->err) < 0;
}

static bool part_stop(void *arg)
{
	return node_ctx_should_stop(((struct part_fetch *)arg)->ctx);
}

static int part_call(struct node_ctx *c, const struct node_part *f, struct part_fetch *p,
                     struct http_reply *reply, struct err *err)
{
	struct store_attempt a = producer(c, f);
	autofree char *url =
		xasprintf("http://%s/rpc/v1/exchange/%s/%d/%d/%d?from=%" PRId64 "&to=%" PRId64,
	                  data_get_str(f->from, "addr"), a.query, a.stage, a.task, a.attempt,
	                  data_get_int(f->from, "from", 0), data_get_int(f->from, "to", 0));
	const struct http_call call = { .url = url,
		                        .by = c->by,
		                        .idle_timeout_ms = FETCH_IDLE_MS,
		                        .watched = true,
		                        .on_body = part_body,
		                        .should_stop = part_stop,
		                        .arg = p };
	return node_call(c->node, &call, reply, err);
}

/* One try: 0, -1 failed for good (ctx filled), 1 try again (err says why). */
static int part_try(struct node_ctx *c, struct node_part *f, struct err *err)
{
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	struct part_fetch p = { c, f, -1, ERR_INIT, BUF_INIT(16384), 0 };
	exec_inbox_free(&f->inbox);
	int rc = part_call(c, f, &p, &reply, err);
	fd_closep(&p.fd);
	_cleanup_buf_ struct buf refusal = p.refusal;
	if (p.err.code)
		return node_ctx_fail_err(c, &p.err);
	if (rc == -ECANCELED || rc == -ETIMEDOUT) {
		if (part_stop(&p) || deadline_passed(c->by))
			return node_ctx_fail_err(c, err);
		return 1;
	}
	if (rc < 0)
		return 1;
	if (reply.status == 200) {
		atomic_fetch_add(&c->node->count.exchange_bytes_fetched, (uint64_t)p.bytes);
		if (f->inbox.bytes)
			free(TAKE_PTR(f->path));
		return 0;
	}
	(void)err_set(err, -EIO, "HTTP %d", reply.status);
	return reply.status == 404 ? lost(c, f, "the node does not have it any more") : 1;
}

int node_part_fetch(struct node_ctx *c, size_t number, struct node_part *f)
{
	const char *addr = data_get_str(f->from, "addr");
	struct err err = ERR_INIT;
	if (data_get_str(f->from, "data")) /* it came with its task, and needs no file */
		return 0;
	f->path = xasprintf("%s/in-%zu.rx", c->scratch, number);
	f->first = 0;
	f->end = data_get_int(f->from, "to", 0) - data_get_int(f->from, "from", 0);
	if (json_object_get(f->from, "stored") || node_is_self(c->node, addr)) {
		f->first = data_get_int(f->from, "from", 0);
		f->end = data_get_int(f->from, "to", 0);
		return link_part(c, f);
	}
	for (unsigned attempt = 0; attempt < FETCH_TRIES; attempt++) {
		if (attempt)
			clock_sleep_ms(http_backoff_ms(attempt, 50, 500));
		int rc = part_try(c, f, &err);
		if (rc <= 0)
			return rc;
	}
	return lost(c, f, err.msg);
}
