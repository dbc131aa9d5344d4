/* Copies pieces of cached columns from other CNs. One request to each CN finds the pieces of many objects. Small pieces travel in
 * batches: new CNs come while the others are saturated, and each request then waits for CPU time. */
#include <errno.h>
#include <sys/param.h>

#include "engine/common/donors.h"
#include "engine/common/exec/stream.h"
#include "engine/worker/node/donor.h"
#include "engine/worker/node/stub.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"

enum {
	LEAST_BYTES = 64 * 1024, /* a smaller object is decoded as quickly */
	IDLE_MS = 2000,
	PAUSE_MS = 60 * 1000, /* after a failure */
	COPY_MS = 5000,       /* a selective query must not wait for all of a large table */
	COPY_THREADS = 4,
	CHUNK_BYTES = 512 * 1024, /* for each read and write */
	SMALL_BYTES =
		512 * 1024, /* a larger piece is sent alone, which saves copying it in memory */
	CAPACITY_SHARE = 2,
	LIST_BYTES_MAX = 16 << 20,
};

struct piece {
	struct search *search;
	const char *donor;
	char *file;
	int64_t left; /* bytes */
	int fd;
	uint64_t column;
	size_t batch;     /* of the first piece of a batch: how many it has */
	bool has_arrived; /* likewise */
};

struct search {
	struct node_ctx *ctx;
	struct deadline by;
	int64_t room;
	const json_t *donors;
	VEC(const struct node_wanted *) wanted;
	char *question;
	json_t *answers[RPC_DONORS_MAX];
	VEC(struct piece) pieces;
	VEC(struct piece *) batches;
};

static bool is_paused(const struct search *s)
{
	return clock_mono_ms() < s->ctx->node->donors_resume_ms || deadline_passed(s->by) ||
	       node_ctx_should_stop(s->ctx);
}

static int post(const struct search *s, const char *donor, struct http_call call,
                struct http_reply *reply, struct err *err)
{
	autofree char *url = xasprintf("http://%s" NODE_SEGMENT_PATH, donor);
	call.method = "POST";
	call.url = url;
	call.content_type = "application/json";
	call.by = s->by;
	call.idle_timeout_ms = IDLE_MS;
	int rc = node_call(s->ctx->node, &call, reply, err);
	if (rc < 0 && !(call.chunk && is_paused(s))) {
		log_info("could not copy cached columns from %s: %s", donor, err->msg);
		if (rc != -ECONNREFUSED) /* a CN that has just left costs no time */
			s->ctx->node->donors_resume_ms = clock_mono_ms() + PAUSE_MS;
	}
	return rc < 0 || reply->status == 200 ? rc : err_set(err, -ENOENT, "not cached");
}

static const char *donor_at(const struct search *s, size_t i)
{
	return json_string_value(json_array_get(s->donors, i));
}

static size_t count_donors(const struct search *s)
{
	return MIN(json_array_size(s->donors), RPC_DONORS_MAX);
}

static void ask(void *arg, size_t i)
{
	struct search *s = arg;
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	struct err err = ERR_INIT;
	const char *donor = donor_at(s, i);
	const struct http_call call = { .body = str_of(s->question), .body_max = LIST_BYTES_MAX };
	if (donor && node_address_valid(donor) && post(s, donor, call, &reply, &err) == 0)
		(void)data_json_parse(buf_str(&reply.body), &s->answers[i], &err);
}

static int take_body(void *arg, int status, const char *data, size_t len)
{
	struct piece *p = arg;
	if (status != 200)
		return 0;
	p->left -= (int64_t)len;
	return p->left < 0 ? -E2BIG : fd_write_all(p->fd, data, len, NULL);
}

static int write_bytes(void *arg, int fd, struct err *err)
{
	const struct str *bytes = arg;
	return fd_write_all(fd, bytes->p, bytes->len, err);
}

static void store(const struct search *s, const struct store_cache_ask *request)
{
	struct store_cached *cached = NULL;
	if (store_cache_get(s->ctx->node->cache, request, &cached, &(struct err)ERR_INIT) == 0) {
		store_cached_read_by(cached, s->ctx->id.query);
		store_cache_release(s->ctx->node->cache, cached);
	}
}

/* Stores the first piece last, so that a task that waits for it finds the others too. It waits for none, which could deadlock. */
static int load_batch(const struct piece *first, int fd, struct err *err)
{
	const struct search *s = first->search;
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	json_t *batch = json_array();
	_cleanup_json_ json_t *message = json_pack("{s:i, s:o}", "v", RPC_VERSION, "batch", batch);
	size_t end = 0;
	for (const struct piece *p = first; p < first + first->batch; p++) {
		json_array_append_new(batch, json_pack("{s:s, s:I}", "piece", p->file, "bytes",
		                                       (json_int_t)p->left));
		end += (size_t)p->left;
	}
	autofree char *text = data_json_text(message);
	const struct http_call call = { .body = str_of(text),
		                        .body_max = NODE_DONOR_BATCH_BYTES + 1,
		                        .chunk = CHUNK_BYTES };
	const int rc = post(s, first->donor, call, &reply, err);
	if (rc < 0 || reply.body.len != end)
		return rc < 0 ? rc : err_set(err, -ENOENT, "not cached");
	s->ctx->node->count.foreign_bytes += end;
	for (const struct piece *p = first + first->batch - 1; p > first; p--) {
		end -= (size_t)p->left;
		struct str bytes = { reply.body.p + end, (size_t)p->left };
		store(s, &(struct store_cache_ask){ .file = p->file,
		                                    .bytes = p->left,
		                                    .load = write_bytes,
		                                    .arg = &bytes,
		                                    .by = deadline_in(0) });
	}
	return fd_write_all(fd, reply.body.p, end, err);
}

static int load_one(struct piece *p, int fd, struct err *err)
{
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	autofree char *text = xasprintf("{\"v\":%d,\"piece\":\"%s\"}", RPC_VERSION, p->file);
	const int64_t bytes = p->left;
	p->fd = fd;
	int rc = post(p->search, p->donor,
	              (struct http_call){ .body = str_of(text),
	                                  .on_body = take_body,
	                                  .arg = p,
	                                  .chunk = CHUNK_BYTES },
	              &reply, err);
	p->search->ctx->node->count.foreign_bytes += rc == 0 ? (uint64_t)bytes : 0;
	return rc;
}

static int load(void *arg, int fd, struct err *err)
{
	struct piece *p = arg;
	const int rc = p->batch > 1 ? load_batch(p, fd, err) : -ENOENT;
	p->has_arrived = rc == 0;
	return rc == -ENOENT ? load_one(p, fd, err) : rc;
}

static void copy(void *arg, size_t i)
{
	const struct search *s = arg;
	struct piece *first = s->batches.v[i];
	for (struct piece *p = first;
	     p < first + first->batch && !first->has_arrived && !is_paused(s); p++)
		store(s, &(struct store_cache_ask){ .file = p->file,
		                                    .bytes = p->left,
		                                    .load = load,
		                                    .arg = p,
		                                    .by = s->by });
}

/* Equal for the pieces that may share a batch. With one column in each, concurrent tasks form the same batches. */
static int compare_kinds(const struct piece *p, const struct piece *q)
{
	if ((p->left > SMALL_BYTES) != (q->left > SMALL_BYTES))
		return p->left > SMALL_BYTES ? 1 : -1;
	if (p->column != q->column)
		return p->column > q->column ? 1 : -1;
	return strcmp(p->donor, q->donor);
}

static int compare_pieces(const void *a, const void *b)
{
	const struct piece *p = a, *q = b;
	const int order = compare_kinds(p, q);
	return order ? order : strcmp(p->file, q->file);
}

static void form_batches(struct search *s)
{
	struct piece *first = NULL;
	int64_t bytes = 0;
	if (s->pieces.n)
		qsort(s->pieces.v, s->pieces.n, sizeof(*s->pieces.v), compare_pieces);
	for (size_t i = 0; i < s->pieces.n; i++) {
		struct piece *p = &s->pieces.v[i];
		if (!first || p->left > SMALL_BYTES || compare_kinds(first, p) != 0 ||
		    first->batch == NODE_DONOR_BATCH_PIECES ||
		    bytes + p->left > NODE_DONOR_BATCH_BYTES) {
			first = p;
			bytes = 0;
			vec_push(&s->batches, p);
		}
		first->batch++;
		bytes += p->left;
	}
}

/* Takes a column from the node that has most of it. New CNs choose differently among equals. */
static void choose_pieces(struct search *s, size_t at)
{
	const struct node_wanted *w = s->wanted.v[at];
	const json_t *most = NULL;
	size_t donor = 0;
	const size_t n = count_donors(s),
		     start = str_hash(str_of(w->column), (uint64_t)s->ctx->node->start_ms) % n;
	for (size_t k = 0; k < n; k++) {
		const size_t i = (start + k) % n;
		const json_t *pieces = json_array_get(json_object_get(s->answers[i], "pieces"), at);
		if (json_array_size(pieces) > json_array_size(most)) {
			most = pieces;
			donor = i;
		}
	}
	if (!most)
		node_stub_set_cold(w->stub, w->column);
	DATA_EACH(piece, most) {
		const struct exec_piece name = { exec_column_hash(w->column),
			                         strtoull(data_text(piece, "id"), NULL, 16) };
		const int64_t bytes = data_get_int(piece, "bytes", 0);
		if (bytes <= 0 || bytes > s->room)
			continue;
		s->room -= bytes;
		vec_push(&s->pieces,
		         (struct piece){ s, donor_at(s, donor),
		                         exec_piece_file(store_cached_file(w->stub), name), bytes,
		                         -1, .column = name.column });
	}
}

static void copy_wanted(struct search *s)
{
	json_t *prefixes = json_array();
	_cleanup_json_ json_t *message =
		json_pack("{s:i, s:o}", "v", RPC_VERSION, "prefixes", prefixes);
	for (size_t i = 0; i < s->wanted.n; i++) {
		autofree char *prefix = node_stub_column_prefix(
			store_cached_file(s->wanted.v[i]->stub), s->wanted.v[i]->column);
		json_array_append_new(prefixes, json_string(prefix));
	}
	s->question = data_json_text(message);
	thread_each(count_donors(s), RPC_DONORS_MAX, ask, s);
	for (size_t i = 0; i < s->wanted.n; i++)
		choose_pieces(s, i);
	form_batches(s);
	thread_each(s->batches.n, COPY_THREADS, copy, s);
	for (size_t i = 0; i < s->pieces.n; i++)
		free(s->pieces.v[i].file);
	vec_free(&s->batches);
	for (size_t i = 0; i < RPC_DONORS_MAX; i++)
		json_decref(TAKE_PTR(s->answers[i]));
	free(s->question);
	vec_free(&s->pieces);
	vec_free(&s->wanted);
}

void node_donor_copy(struct node_ctx *c, const struct node_wanted *wanted, size_t n)
{
	const int64_t left_ms = deadline_left_ms(c->by);
	struct search s = { c, deadline_in(MIN(left_ms, COPY_MS)),
		            .donors = json_object_get(c->bucket, "donors") };
	struct store_cache_stats cache;
	store_cache_stats(c->node->cache, &cache);
	s.room = cache.capacity / CAPACITY_SHARE;
	for (size_t i = 0; json_array_size(s.donors) && i < n && !is_paused(&s);) {
		for (; i < n && s.wanted.n < NODE_DONOR_PREFIXES_MAX; i++)
			if (wanted[i].bytes >= LEAST_BYTES &&
			    !node_stub_is_cold(wanted[i].stub, wanted[i].column))
				vec_push(&s.wanted, &wanted[i]);
		if (s.wanted.n)
			copy_wanted(&s);
	}
}
