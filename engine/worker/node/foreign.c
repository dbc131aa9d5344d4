/* Fetches and caches rowsets of which this node has no replica. Rowsets are immutable, so the cached copy stays valid; it is not
 * served to other nodes. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "engine/worker/node/node_priv.h"
#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"

enum { PEER_IDLE_MS = 15000, PEER_ROUNDS = 2 };

struct foreign {
	struct node_ctx *ctx;
	const struct store_rowset *rowset;
	const json_t *peers;
};

struct copy { /* what one peer sends */
	struct foreign *of;
	int fd;
	int64_t bytes;
	uint32_t crc;
	struct err err; /* of the local write */
};

static bool foreign_stop(void *arg)
{
	return node_ctx_should_stop(((struct foreign *)arg)->ctx);
}

static bool copy_stop(void *arg)
{
	return foreign_stop(((struct copy *)arg)->of);
}

static int copy_body(void *arg, int status, const char *data, size_t len)
{
	struct copy *p = arg;
	if (status != 200)
		return 0;
	p->bytes += (int64_t)len;
	if (p->bytes > p->of->rowset->bytes)
		return err_set(&p->err, -EBADMSG, "more than %" PRId64 " bytes came",
		               p->of->rowset->bytes);
	p->crc = crc32c(p->crc, data, len);
	return fd_write_all(p->fd, data, len, &p->err);
}

static int copy_call(struct copy *p, const char *peer, struct http_reply *reply, struct err *err)
{
	struct node_ctx *c = p->of->ctx;
	autofree char *url = xasprintf("http://%s/rpc/v1/tablets/%" PRId64 "/%s", peer,
	                               p->of->rowset->tablet, p->of->rowset->id);
	const struct http_call call = { .url = url,
		                        .by = c->by,
		                        .idle_timeout_ms = PEER_IDLE_MS,
		                        .watched = true,
		                        .on_body = copy_body,
		                        .should_stop = copy_stop,
		                        .arg = p };
	return node_call(c->node, &call, reply, err);
}

/* 0, -ECANCELED (nobody waits any more), -ETIMEDOUT (of the task), else another peer may do better. */
static int copy_from(struct foreign *f, const char *peer, int fd, struct err *err)
{
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	struct copy p = { .of = f, .fd = fd, .err = ERR_INIT };
	if (ftruncate(fd, 0) < 0 || lseek(fd, 0, SEEK_SET) < 0)
		return err_errno(err, "the copy of rowset %s", f->rowset->id);
	int rc = copy_call(&p, peer, &reply, err);
	if (p.err.code) {
		*err = p.err;
		return p.err.code == -ENOSPC ? -ENOSPC : -EIO;
	}
	if (rc < 0) {
		bool ends = deadline_passed(f->ctx->by) || foreign_stop(f);
		return ends && (rc == -ETIMEDOUT || rc == -ECANCELED) ? rc : -EIO;
	}
	if (reply.status != 200)
		return err_set(err, -EIO, "HTTP %d", reply.status);
	if (p.bytes != f->rowset->bytes || p.crc != f->rowset->crc)
		return err_set(err, -EIO, "%" PRId64 " bytes came, with another checksum", p.bytes);
	return 0;
}

static int foreign_load(void *arg, int fd, struct err *err)
{
	struct foreign *f = arg;
	struct node *n = f->ctx->node;
	size_t peers = json_array_size(f->peers);
	/* Not all nodes ask the same peer first. */
	size_t first = atomic_fetch_add(&n->count.foreign_asked, 1);
	const char *peer = "";
	int rc = err_set(err, -EIO, "no other node is named");
	for (size_t i = 0; i < PEER_ROUNDS * peers; i++) {
		if (i && i % peers == 0)
			clock_sleep_ms(http_backoff_ms((unsigned)(i / peers), 100, 1000));
		const char *next = json_string_value(json_array_get(f->peers, (first + i) % peers));
		if (node_is_self(n, next))
			continue;
		peer = next;
		rc = copy_from(f, peer, fd, err);
		if (rc != -EIO)
			break;
		log_debug("rowset=%s peer=%s not taken: %s", f->rowset->id, peer, err->msg);
	}
	if (rc == 0)
		atomic_fetch_add(&n->count.foreign_bytes, (uint64_t)f->rowset->bytes);
	else
		(void)err_wrap(err, "rowset %s of tablet %" PRId64 " from %s", f->rowset->id,
		               f->rowset->tablet, *peer ? peer : "elsewhere");
	return rc;
}

char *node_foreign_name(const struct store_rowset *rowset)
{
	return xasprintf("%" PRId64 "/%s\n%08x", rowset->tablet, rowset->id, rowset->crc);
}

int node_foreign_get(struct node_ctx *c, const struct store_rowset *rowset, const json_t *peers,
                     struct store_cached **ret)
{
	struct err err = ERR_INIT;
	struct foreign f = { c, rowset, peers };
	autofree char *name = node_foreign_name(rowset);
	const struct store_cache_ask ask = { .kind = STORE_CACHE_ROWSET,
		                             .name = name,
		                             .bytes = rowset->bytes,
		                             .load = foreign_load,
		                             .should_stop = foreign_stop,
		                             .arg = &f,
		                             .by = c->by };
	if (store_cache_get(c->node->cache, &ask, ret, &err) < 0)
		return node_ctx_fail_err(c, &err);
	store_cached_read_by(*ret, c->id.query);
	return 0;
}
