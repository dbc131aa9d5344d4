#include "engine/worker/node/donor.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "engine/common/donors.h"
#include "engine/worker/node/transcode.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum {
	EXPANSION_MAX = 64, /* of a segment, relative to its object */
	MISSES_MAX = 16,
	COLD_PAUSE_MS = 2000,
};

struct copy {
	struct node_ctx *ctx;
	int fd;
	int64_t bytes, max_bytes;
};

static int take_body(void *arg, int status, const char *data, size_t len)
{
	struct copy *p = arg;
	if (status != 200)
		return 0;
	p->bytes += (int64_t)len;
	return p->bytes > p->max_bytes ? -E2BIG : fd_write_all(p->fd, data, len, NULL);
}

static bool is_stopped(void *arg)
{
	return node_ctx_should_stop(((struct copy *)arg)->ctx);
}

/* 1: that node lacks the columns. */
static int ask(struct copy *p, const char *donor, const char *message, struct err *err)
{
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	autofree char *url = xasprintf("http://%s" NODE_SEGMENT_PATH, donor);
	const struct http_call call = { .method = "POST",
		                        .url = url,
		                        .body = str_of(message),
		                        .content_type = "application/json",
		                        .by = p->ctx->by,
		                        .idle_timeout_ms = NODE_DONOR_IDLE_MS,
		                        .on_body = take_body,
		                        .should_stop = is_stopped,
		                        .arg = p };
	int rc = node_call(p->ctx->node, &call, &reply, err);
	return rc < 0 ? rc : reply.status != 200;
}

static int ask_all(struct copy *p, const json_t *donors, const char *message, struct err *err)
{
	struct node_donors *state = &p->ctx->node->donors;
	size_t n = json_array_size(donors), first = state->last;
	int rc = 1;
	for (size_t i = 0; rc == 1 && i < n && i < RPC_DONORS_MAX; i++) {
		const char *donor = json_string_value(json_array_get(donors, (first + i) % n));
		if (donor && node_address_valid(donor))
			rc = ask(p, donor, message, err);
		if (rc == 0)
			state->last = (unsigned)((first + i) % n);
	}
	return rc;
}

struct store_cached *node_donor_fetch(struct node_ctx *c, const char *name, int64_t bytes,
                                      const json_t *columns)
{
	struct store_cache *cache = c->node->cache;
	struct node_donors *state = &c->node->donors;
	const json_t *donors = json_object_get(c->bucket, "donors");
	if (!json_array_size(donors) || bytes < NODE_DONOR_LEAST_BYTES ||
	    clock_mono_ms() < state->resume_ms)
		return NULL;
	/* Its own segment may have columns that the other's lacks. */
	struct store_cached *own = store_cache_segment(cache, name);
	if (own) {
		store_cache_release(cache, own);
		return NULL;
	}
	struct err err = ERR_INIT;
	autofree char *path = xasprintf("%s/XXXXXX", store_cache_making(cache));
	_cleanup_(fd_closep) int fd = mkostemp(path, O_CLOEXEC);
	if (fd < 0)
		return NULL;
	_cleanup_json_ json_t *message = json_pack("{s:i, s:s, s:o}", "v", RPC_VERSION, "name",
	                                           name, "columns", json_deep_copy(columns));
	autofree char *text = data_json_text(message);
	struct copy p = { c, fd, .max_bytes = EXPANSION_MAX * bytes };
	int rc = ask_all(&p, donors, text, &err);
	if (rc == 0)
		rc = store_cache_add_segment(cache, name, path, p.bytes, &err) == 0 ? 0 : -ENOSPC;
	(void)unlink(path);
	if (rc < 0 && !node_ctx_should_stop(c)) {
		log_info("could not copy cached columns from another node: %s", err.msg);
		state->resume_ms = clock_mono_ms() + NODE_DONOR_PAUSE_MS;
	} else if (rc > 0 && ++state->misses % MISSES_MAX == 0) {
		state->resume_ms = clock_mono_ms() + COLD_PAUSE_MS;
	} else if (rc == 0) {
		state->misses = 0;
		c->node->count.foreign_bytes += (uint64_t)p.bytes;
	}
	return rc == 0 ? node_transcoded(c->node->transcoder, name, columns) : NULL;
}
