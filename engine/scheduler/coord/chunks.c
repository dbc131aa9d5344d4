#include "engine/scheduler/coord/chunks.h"

#include <pthread.h>
#include <sys/param.h>

#include <openssl/evp.h>

#include "engine/common/exec/chunks.h"
#include "engine/common/rpc.h"
#include "lib/base/lru.h"

enum { WORKERS_MAX = 1024, LEAST_BYTES = 512 };

struct worker {
	struct lru *chunks;
	size_t capacity;
};

struct coord_chunks {
	pthread_mutex_t lock;
	struct lru *workers;
	EVP_MD *sha256;
};

static void keep(void *value)
{
	(void)value;
}

static void worker_free(void *arg)
{
	struct worker *w = arg;
	lru_free(w->chunks);
	free(w);
}

struct coord_chunks *coord_chunks_new(void)
{
	struct coord_chunks *c = xmalloc(sizeof(*c));
	*c = (struct coord_chunks){ PTHREAD_MUTEX_INITIALIZER, lru_new(WORKERS_MAX, worker_free),
		                    EVP_MD_fetch(NULL, "SHA256", NULL) };
	return c;
}

void coord_chunks_free(struct coord_chunks *c)
{
	if (!c)
		return;
	lru_free(c->workers);
	EVP_MD_free(c->sha256);
	free(c);
}

void coord_chunked_release(struct coord_chunked *request)
{
	for (size_t i = 0; i < request->added.n; i++)
		free(request->added.v[i].key);
	vec_free(&request->added);
	request->bytes = 0;
}

static size_t capacity_of(struct coord_chunks *c, const char *worker)
{
	pthread_mutex_lock(&c->lock);
	lru_expire(c->workers, EXEC_CHUNK_IDLE_MS);
	const struct worker *w = lru_get(c->workers, worker);
	const size_t capacity = w ? w->capacity : 0;
	if (w)
		lru_expire(w->chunks, EXEC_CHUNK_IDLE_MS / 2);
	pthread_mutex_unlock(&c->lock);
	return capacity;
}

static bool has_chunk(struct coord_chunks *c, const char *worker, const struct coord_chunk *chunk)
{
	pthread_mutex_lock(&c->lock);
	const struct worker *w = lru_get(c->workers, worker);
	const bool has = w && lru_get(w->chunks, chunk->key);
	pthread_mutex_unlock(&c->lock);
	return has;
}

/* A table's writer chooses the text, so the hash must resist collisions. */
static void set_id(const struct coord_chunks *c, struct str text, char *key)
{
	unsigned char digest[EVP_MAX_MD_SIZE];
	if (EVP_Digest(text.p, text.len, digest, NULL, c->sha256, NULL) != 1)
		abort();
	for (size_t i = 0; i < EXEC_CHUNK_ID_LEN; i++)
		key[i] = "0123456789abcdef"[digest[i / 2] >> (i % 2 * 4) & 15];
}

bool coord_chunks_dump(struct coord_chunks *c, const char *worker, json_t *input,
                       struct coord_chunked *request, struct buf *out)
{
	struct str list = data_str(json_object_get(input, "objects")), text;
	if (list.len < LEAST_BYTES || data_get(input, "lake.files") ||
	    data_get(input, "lake.jdbc") || request->bytes + list.len > capacity_of(c, worker))
		return false;
	_cleanup_json_ json_t *rest = json_copy(input);
	(void)json_object_del(rest, "objects");
	if (data_json_dump(rest, out) < 0)
		return false;
	out->len--; /* its brace */
	(void)buf_adds(out, ",\"" EXEC_CHUNKS "\":");
	request->bytes += list.len;
	autofree char *key = exec_chunk_key(input);
	for (list.len--; str_split(&list, EXEC_CHUNK_END, &text);) {
		(void)buf_addc(out, *text.p++); /* a bracket or a comma */
		text.len--;
		set_id(c, text, key);
		if (has_chunk(c, worker, &(struct coord_chunk){ key, text.len })) {
			data_json_add_string(out, (struct str){ key, EXEC_CHUNK_ID_LEN });
			continue;
		}
		(void)buf_addf(out, "{\"id\":\"%.*s\",\"bytes\":%zu,\"objects\":[%.*s]}",
		               EXEC_CHUNK_ID_LEN, key, text.len, STR_ARG(text));
		vec_push(&request->added, (struct coord_chunk){ xstrdup(key), text.len });
	}
	(void)buf_adds(out, "]}");
	return true;
}

void coord_chunks_answered(struct coord_chunks *c, const char *worker,
                           const struct coord_chunked *request, const json_t *answer)
{
	const int64_t offered = data_get_int(answer, EXEC_CHUNK_CACHE, 0);
	if (offered <= 0)
		return;
	pthread_mutex_lock(&c->lock);
	struct worker *w = lru_get(c->workers, worker);
	if (!w) {
		w = xmalloc(sizeof(*w));
		/* The rest is for other FEs, and for tasks that failed. */
		w->capacity = (size_t)MIN(offered, RPC_BODY_MAX) / 4 * 3;
		w->chunks = lru_new(w->capacity, keep);
		lru_put(c->workers, worker, w, 1);
	}
	for (size_t i = 0; i < request->added.n; i++)
		lru_put(w->chunks, request->added.v[i].key, w, request->added.v[i].bytes);
	pthread_mutex_unlock(&c->lock);
}

void coord_chunks_forget(struct coord_chunks *c, const char *worker)
{
	pthread_mutex_lock(&c->lock);
	lru_del(c->workers, worker);
	pthread_mutex_unlock(&c->lock);
}
