#include "engine/worker/node/replicate.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/thread.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { THREADS = 32, LANES = 2 /* connections to a peer */, PASSES = 4, IDLE_MS = 15000 };
/* Once there is a quorum, slower replicas get this long, plus as long as the quorum took. */
enum { STRAGGLER_MS = 1000 };

struct peer {
	const char *address;
	bool self, down, failed /* in this pass */, hopeless;
	int timeouts;
	size_t next; /* of all copies */
	struct err err;
};

struct copy {
	size_t rowset, peer;
	json_t *node;
	bool stored;
};

struct replication {
	struct node_ctx *ctx;
	const struct node_new_rowset *rowsets;
	pthread_mutex_t lock; /* for what the lanes change below */
	VEC(struct peer) peers;
	VEC(struct copy) copies;
	int64_t *needed; /* by rowset: copies until its quorum */
	size_t n_short;  /* rowsets without one */
	unsigned pass;
	int64_t began_ms;
	_Atomic int64_t until_ms;
};

static void set_stored(struct replication *r, struct copy *copy)
{
	copy->stored = true;
	if (--r->needed[copy->rowset] == 0 && --r->n_short == 0)
		atomic_store(&r->until_ms, 2 * clock_mono_ms() - r->began_ms + STRAGGLER_MS);
}

static void add_copies(struct replication *r, size_t rowset)
{
	const json_t *target = r->rowsets[rowset].target;
	const json_t *up = json_object_get(target, "replicas"),
		     *down = json_object_get(target, "down");
	size_t n_up = json_array_size(up);
	r->needed[rowset] = data_get_int(target, "quorum", (int64_t)n_up);
	r->n_short -= r->needed[rowset] <= 0;
	for (size_t i = 0; i < n_up + json_array_size(down) && i < NODE_PEERS_MAX; i++) {
		const char *address =
			data_str(i < n_up ? json_array_get(up, i) : json_array_get(down, i - n_up))
				.p;
		size_t at = 0;
		if (!node_address_valid(address))
			continue;
		while (at < r->peers.n && strcmp(r->peers.v[at].address, address) != 0)
			at++;
		if (at == r->peers.n)
			vec_push(&r->peers,
			         (struct peer){ .address = address,
			                        .self = node_is_self(r->ctx->node, address),
			                        .down = i >= n_up });
		vec_push(&r->copies,
		         (struct copy){ rowset, at,
		                        json_array_get(json_object_get(target, "nodes"), i),
		                        false });
		if (r->peers.v[at].self) /* unless install_own() fails */
			set_stored(r, &r->copies.v[r->copies.n - 1]);
	}
}

static bool should_stop(void *arg)
{
	struct replication *r = arg;
	return clock_mono_ms() > atomic_load(&r->until_ms) || node_ctx_should_stop(r->ctx);
}

/* The PUT is idempotent: the same bytes twice are success. */
static int put(struct replication *r, const struct node_new_rowset *made, const char *to,
               bool *ret_final, struct err *err)
{
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	char crc[STORE_CRC_MAX], header[64], table[64];
	store_crc_text(made->rowset.crc, crc);
	(void)snprintf(header, sizeof(header), "X-Roost-Crc: %s", crc);
	(void)snprintf(table, sizeof(table), "X-Roost-Table: %" PRId64, made->table);
	const char *const headers[] = { header, table, NULL };
	autofree char *url = xasprintf("http://%s/rpc/v1/tablets/%" PRId64 "/%s", to,
	                               made->rowset.tablet, made->rowset.id);
	const struct http_call call = { .method = "PUT",
		                        .url = url,
		                        .headers = headers,
		                        .body_file = made->path,
		                        .by = r->ctx->by,
		                        .idle_timeout_ms = IDLE_MS,
		                        .watched = true,
		                        .should_stop = should_stop,
		                        .arg = r };
	int rc = node_call(r->ctx->node, &call, &reply, err);
	if (rc == 0 && reply.status == 200) {
		atomic_fetch_add(&r->ctx->node->count.replicas_sent, 1);
		return 0;
	}
	*ret_final = http_retry_class(rc, &reply) == HTTP_RETRY_NO;
	return rc < 0 ? rc
	              : err_set(err, -EIO, "HTTP %d: %.200s", reply.status, buf_cstr(&reply.body));
}

/* A lane serves one peer, so a peer that hangs delays no other. */
static void run_lane(void *arg, size_t lane)
{
	struct replication *r = arg;
	size_t at = lane % r->peers.n;
	struct peer *p = &r->peers.v[at];
	pthread_mutex_lock(&r->lock);
	while (!p->failed && p->next < r->copies.n) {
		struct copy *copy = &r->copies.v[p->next++];
		struct err err = ERR_INIT;
		bool final = false;
		if (copy->peer != at || copy->stored)
			continue;
		pthread_mutex_unlock(&r->lock);
		int rc = should_stop(r)
		                 ? err_set(&err, -ECANCELED, "cancelled")
		                 : put(r, &r->rowsets[copy->rowset], p->address, &final, &err);
		pthread_mutex_lock(&r->lock);
		if (rc == 0) {
			set_stored(r, copy);
		} else if (!p->failed) {
			p->failed = true;
			p->hopeless = final || (rc == -ETIMEDOUT && p->timeouts++);
			p->err = err;
		}
	}
	pthread_mutex_unlock(&r->lock);
}

static void send_to_peers(struct replication *r, size_t n)
{
	for (; r->pass == 0 || (r->pass < PASSES && r->n_short && !should_stop(r)); r->pass++) {
		size_t active = 0;
		for (size_t i = 0; i < r->peers.n; i++) {
			struct peer *p = &r->peers.v[i];
			p->next = 0;
			p->failed = p->self || p->hopeless || (p->down && r->pass == 0);
			active += !p->failed;
		}
		if (active && r->pass)
			clock_sleep_ms(http_backoff_ms(r->pass, 100, 2000));
		size_t lanes = n > 1 ? LANES : 1, threads = active * lanes;
		if (active)
			thread_each(r->peers.n * lanes,
			            threads < THREADS ? (unsigned)threads : THREADS, run_lane, r);
	}
}

static int install_own(struct replication *r)
{
	VEC(struct store_new_file) files = { 0 };
	for (size_t i = 0; i < r->copies.n && !node_ctx_failed(r->ctx); i++) {
		const struct node_new_rowset *made = &r->rowsets[r->copies.v[i].rowset];
		if (r->peers.v[r->copies.v[i].peer].self)
			vec_push(&files, (struct store_new_file){ .path = made->path,
			                                          .rowset = made->rowset });
	}
	store_install_all(r->ctx->node->store, files.v, files.n);
	for (size_t i = 0, k = 0; k < files.n; i++) {
		struct copy *copy = &r->copies.v[i];
		if (!r->peers.v[copy->peer].self)
			continue;
		const struct store_new_file *file = &files.v[k++];
		copy->stored = file->rc >= 0;
		if (!copy->stored && ++r->needed[copy->rowset] > 0)
			(void)node_ctx_fail_err(r->ctx, &file->err);
	}
	vec_free(&files);
	return node_ctx_failed(r->ctx) ? -1 : 0;
}

static int fail_short(struct replication *r)
{
	_cleanup_buf_ struct buf why = BUF_INIT(ERR_MSG_MAX);
	size_t at = 0;
	if (should_stop(r))
		return node_ctx_fail(r->ctx, RPC_E_CANCELLED, false, "cancelled");
	while (r->needed[at] <= 0)
		at++;
	for (size_t i = 0; i < r->copies.n; i++) {
		const struct peer *p = &r->peers.v[r->copies.v[i].peer];
		if (r->copies.v[i].rowset == at && !r->copies.v[i].stored)
			(void)buf_addf(&why, "; replica at %s: %.200s", p->address, p->err.msg);
	}
	return node_ctx_fail(r->ctx, RPC_E_INTERNAL, true,
	                     "tablet %" PRId64 " has no write quorum%s",
	                     r->rowsets[at].rowset.tablet, buf_cstr(&why));
}

static void report(const struct replication *r)
{
	for (size_t i = 0; i < r->copies.n; i++) {
		const struct copy *copy = &r->copies.v[i];
		json_t *answer = r->rowsets[copy->rowset].answer;
		if (!copy->stored || !copy->node)
			continue;
		if (!json_object_get(answer, "stored_on"))
			json_object_set_new(answer, "stored_on", json_array());
		json_array_append_new(json_object_get(answer, "stored_on"), json_copy(copy->node));
	}
	for (size_t i = 0; i < r->peers.n; i++)
		if (r->peers.v[i].err.code)
			log_info("replica=%s did not store a write: %s", r->peers.v[i].address,
			         r->peers.v[i].err.msg);
}

int node_replicate(struct node_ctx *c, const struct node_new_rowset *rowsets, size_t n)
{
	autofree int64_t *needed = xcalloc(n + 1, sizeof(*needed));
	struct replication r = { .ctx = c,
		                 .rowsets = rowsets,
		                 .lock = PTHREAD_MUTEX_INITIALIZER,
		                 .needed = needed,
		                 .n_short = n,
		                 .began_ms = clock_mono_ms(),
		                 .until_ms = INT64_MAX };
	for (size_t i = 0; i < n; i++)
		add_copies(&r, i);
	send_to_peers(&r, n);
	int rc = r.n_short ? fail_short(&r) : install_own(&r);
	if (rc == 0)
		report(&r);
	vec_free(&r.peers);
	vec_free(&r.copies);
	return rc;
}
