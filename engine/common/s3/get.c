/* Reading an object in parallel ranges, each with its own retries; what arrived is not asked for again. A part that is
 * late by link.h gets a twin, which writes the same bytes to the same place; the first that is whole ends both. */
#include "engine/common/s3/s3.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "engine/common/s3/local.h"
#include "engine/common/s3/request.h"

enum { IDLE_MS = 10000, REFUSAL_MAX = 4096, TICK_MS = 10 };

struct part {
	struct get *get;
	int64_t at, end; /* what is still missing: [at, end) */
	unsigned attempt;
	int64_t not_before_ms;
	struct part *twin;
	int64_t sent_ms, asked,
		allowed_ms;    /* of its request: when, how many bytes, how long it may take */
	bool second, hedged;   /* it is the twin; its twin was sent */
	bool under_way, whole; /* whole: asked for without a range */
	int io_error;          /* errno of the local write */
	struct s3_request request;
	struct http_reply reply;
	struct buf refusal; /* the body of an answer that is not data */
	char range[64];
};

struct get {
	struct s3_client *client;
	const struct s3_target *target;
	const char *key;
	const struct s3_object *known;
	const struct s3_wait *wait;
	int fd;
	const struct s3_range *ranges;
	size_t n_ranges, at_range;
	int64_t next; /* of that range: the first byte that no part covers yet */
	struct part parts[2 * S3_PARALLEL]; /* the second half are twins */
};

static int on_body(void *arg, int status, const char *data, size_t len)
{
	struct part *p = arg;
	if (status != 206 && !(status == 200 && p->whole)) {
		(void)buf_add(&p->refusal, data, len);
		return 0;
	}
	while (len) {
		if ((int64_t)len > p->end - p->at)
			return 1; /* more than was asked for */
		ssize_t n = pwrite(p->get->fd, data, len, p->at);
		if (n < 0) {
			p->io_error = errno;
			return 1;
		}
		p->at += n;
		s3_count(p->get->wait, S3_BYTES_READ, n);
		data += n;
		len -= (size_t)n;
	}
	return 0;
}

static bool should_stop(void *arg)
{
	const struct s3_wait *wait = ((struct part *)arg)->get->wait;
	return wait->should_stop && wait->should_stop(wait->arg);
}

static void set_under_way(struct part *p, bool now)
{
	if (p->get->wait->link)
		p->get->wait->link->reads += now - p->under_way;
	p->under_way = now;
}

static int part_send(struct part *p, struct err *err)
{
	struct get *g = p->get;
	p->whole = p->at == 0 && p->end == g->known->bytes;
	(void)snprintf(p->range, sizeof(p->range), "bytes=%lld-%lld", (long long)p->at,
	               (long long)p->end - 1);
	const struct s3_spec spec = { .method = "GET",
		                      .key = g->key,
		                      .payload_hash = S3_HASH_EMPTY,
		                      .range = p->whole ? NULL : p->range,
		                      .if_match = g->known->etag };
	int rc = s3_request_build(g->target, &spec, &p->request, err);
	if (rc < 0)
		return rc;
	http_reply_free(&p->reply);
	p->reply = (struct http_reply)HTTP_REPLY_INIT;
	buf_reset(&p->refusal);
	const struct http_call call = { .method = "GET",
		                        .url = p->request.url,
		                        .headers = p->request.list,
		                        .by = g->wait->by,
		                        .idle_timeout_ms = IDLE_MS,
		                        .external = true,
		                        .watched = true,
		                        .on_body = on_body,
		                        .should_stop = should_stop,
		                        .arg = p };
	rc = http_batch_add(g->client->batch, &call, &p->reply, p, err);
	set_under_way(p, rc == 0);
	s3_count(g->wait, S3_GETS, 1);
	s3_count(g->wait, S3_HEDGED, p->second);
	p->sent_ms = clock_mono_ms();
	p->asked = p->end - p->at;
	p->allowed_ms = 0;
	return rc;
}

/* The next bytes for a free part; false when every one is asked for. */
static bool part_claim(struct get *g, struct part *p)
{
	while (g->at_range < g->n_ranges && g->next >= g->ranges[g->at_range].end)
		if (++g->at_range < g->n_ranges)
			g->next = g->ranges[g->at_range].at;
	if (g->at_range == g->n_ranges)
		return false;
	int64_t end = g->ranges[g->at_range].end;
	p->at = g->next;
	p->hedged = false;
	p->end = !g->wait->unsplit && g->next + S3_PART_BYTES < end ? g->next + S3_PART_BYTES : end;
	p->attempt = 0;
	p->not_before_ms = 0;
	g->next = p->end;
	return true;
}

static int part_hedge(struct part *p, int64_t now, struct err *err)
{
	struct s3_link *link = p->get->wait->link;
	if (!link || p->hedged || p->at == p->end || !*p->get->known->etag)
		return 0;
	int64_t allowed = s3_link_allowed_ms(link, S3_READ, p->asked);
	if (allowed > p->allowed_ms) /* by the most requests that it has shared the link with */
		p->allowed_ms = allowed;
	if (now - p->sent_ms <= p->allowed_ms)
		return 0;
	p->hedged = true;
	p->twin->at = p->at;
	p->twin->end = p->end;
	return part_send(p->twin, err);
}

static void part_won(struct part *p)
{
	if (p->get->wait->link)
		s3_link_learn(p->get->wait->link, S3_READ, p->hedged);
	p->twin->at = p->twin->end;
	if (p->twin->under_way)
		http_batch_cancel(p->get->client->batch, p->twin);
}

static int part_done(struct part *p, const struct http_done *done, struct err *err)
{
	struct get *g = p->get;
	int status = done->reply->status, rc = done->rc;
	bool data = status == 206 || status == 200;
	set_under_way(p, false);
	s3_request_free(&p->request);
	if (p->io_error)
		return err_set(err, -p->io_error, "writing s3://%s/%s to disk: %s",
		               g->target->bucket, g->key, strerror(p->io_error));
	if (p->at == p->end && rc != -ECANCELED)
		part_won(p);
	if (p->at == p->end || p->second)
		return 0;
	if (data && rc == -ECANCELED && !should_stop(p))
		return err_set(err, -ESTALE, "s3://%s/%s: is larger than the catalog says",
		               g->target->bucket, g->key);
	if (data && rc == 0)
		rc = err_set(err, -ECONNRESET, "the answer ended early");
	else if (rc < 0)
		*err = done->err;
	struct http_reply whole = *done->reply;
	whole.body = p->refusal;
	int64_t pause = s3_request_retry(g->target, g->key, p->attempt, rc, &whole, g->wait->by);
	if (pause < 0)
		return s3_request_fail(g->target, g->key, rc, status,
		                       (struct str){ buf_cstr(&p->refusal), p->refusal.len }, err);
	p->attempt++;
	p->not_before_ms = clock_mono_ms() + pause;
	return 0;
}

/* Sends what can be sent; *ret_open: whether anything is missing still. */
static int get_fill(struct get *g, bool *ret_open, struct err *err)
{
	int64_t now = clock_mono_ms();
	*ret_open = false;
	for (size_t i = 0; i < (g->wait->serial ? 1 : S3_PARALLEL); i++) {
		struct part *p = &g->parts[i];
		if (!p->under_way && !p->twin->under_way && p->at == p->end && !part_claim(g, p))
			continue;
		*ret_open = true;
		int rc = 0;
		if (p->under_way)
			rc = part_hedge(p, now, err);
		else if (p->at < p->end && p->not_before_ms <= now)
			rc = part_send(p, err);
		if (rc < 0)
			return rc;
	}
	return 0;
}

static int get_run(struct get *g, struct err *err)
{
	for (;;) {
		bool open;
		struct http_done done;
		int rc = get_fill(g, &open, err);
		if (rc < 0 || !open)
			return rc;
		if (should_stop(&g->parts[0]))
			return err_set(err, -ECANCELED, "cancelled");
		if (deadline_passed(g->wait->by))
			return err_set(err, -ETIMEDOUT, "s3://%s/%s: out of time",
			               g->target->bucket, g->key);
		rc = http_batch_next(g->client->batch, deadline_in(TICK_MS), &done, err);
		if (rc < 0)
			return rc;
		if (rc == HTTP_BATCH_IDLE)
			clock_sleep_ms(TICK_MS); /* every part waits for its next try */
		if (rc == 0)
			rc = part_done(done.tag, &done, err);
		if (rc < 0)
			return rc;
	}
}

int s3_get_file(struct s3_client *c, const struct s3_target *t, const char *key,
                const struct s3_object *known, int fd, const struct s3_wait *wait, struct err *err)
{
	const struct s3_range whole = { 0, known->bytes };
	return s3_get_ranges(c, t, key, known, &whole, 1, fd, wait, err);
}

int s3_get_ranges(struct s3_client *c, const struct s3_target *t, const char *key,
                  const struct s3_object *known, const struct s3_range *ranges, size_t n, int fd,
                  const struct s3_wait *wait, struct err *err)
{
	struct get g = { .client = c,
		         .target = t,
		         .key = key,
		         .known = known,
		         .wait = wait,
		         .fd = fd,
		         .ranges = ranges,
		         .n_ranges = n,
		         .next = n ? ranges[0].at : 0 };
	if (s3_in_folder(t))
		return s3_local_get(c->folder, t, key, known, ranges, n, fd, wait, err);
	int rc = s3_pool_take(c, err);
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < ARRAY_LEN(g.parts); i++) {
		g.parts[i].get = &g;
		g.parts[i].second = i >= S3_PARALLEL;
		g.parts[i].twin = &g.parts[(i + S3_PARALLEL) % ARRAY_LEN(g.parts)];
		g.parts[i].reply = (struct http_reply)HTTP_REPLY_INIT;
		g.parts[i].refusal = (struct buf)BUF_INIT(REFUSAL_MAX);
	}
	rc = get_run(&g, err);
	if (rc < 0) { /* calls may be under way that write into g */
		http_batch_free(c->batch);
		c->batch = NULL;
	}
	for (size_t i = 0; i < ARRAY_LEN(g.parts); i++) {
		set_under_way(&g.parts[i], false);
		s3_request_free(&g.parts[i].request);
		http_reply_free(&g.parts[i].reply);
		buf_free(&g.parts[i].refusal);
	}
	return rc;
}
