#include "engine/worker/node/stub.h"

#include <pthread.h>
#include <stdatomic.h>

#include "engine/common/exec/stream.h"
#include "lib/base/str.h"

enum { SCHEMAS = 32, USE_MS = 10000 };

struct memo {
	/* A column has two bits of each mask. Two uses protect its pieces, so further ones are skipped for USE_MS. */
	_Atomic uint64_t cold, used_once, used_twice;
	_Atomic int64_t period;
	/* Under the lock. */
	json_t *fields;
	struct err *failure;
	int64_t failed_ms;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
/* The files of a table share one list of fields. */
static json_t *schemas[SCHEMAS];
static size_t next_schema;

static void memo_free(void *arg)
{
	struct memo *m = arg;
	json_decref(m->fields);
	free(m->failure);
	free(m);
}

static struct memo *memo_of(struct store_cached *stub)
{
	return store_cached_memo(stub, sizeof(struct memo), memo_free);
}

json_t *node_stub_fields(struct store_cached *stub)
{
	pthread_mutex_lock(&lock);
	json_t *fields = json_incref(memo_of(stub)->fields);
	pthread_mutex_unlock(&lock);
	return fields;
}

static json_t *intern(json_t *fields)
{
	for (size_t i = 0; i < SCHEMAS; i++)
		if (json_equal(schemas[i], fields))
			return schemas[i];
	json_t **slot = &schemas[next_schema++ % SCHEMAS];
	json_decref(*slot);
	*slot = json_incref(fields);
	return fields;
}

void node_stub_set_fields(struct store_cached *stub, json_t *fields)
{
	struct memo *m = memo_of(stub);
	pthread_mutex_lock(&lock);
	if (!m->fields)
		m->fields = json_incref(intern(fields));
	pthread_mutex_unlock(&lock);
}

void node_stub_set_failure(struct store_cached *stub, const struct err *err)
{
	struct memo *m = memo_of(stub);
	pthread_mutex_lock(&lock);
	m->failure = m->failure ? m->failure : xmalloc(sizeof(*m->failure));
	*m->failure = *err;
	m->failed_ms = clock_mono_ms();
	pthread_mutex_unlock(&lock);
}

bool node_stub_failed_since(struct store_cached *stub, int64_t mono_ms, struct err *ret)
{
	const struct memo *m = memo_of(stub);
	pthread_mutex_lock(&lock);
	const bool failed = m->failure && m->failed_ms >= mono_ms;
	if (failed)
		*ret = *m->failure;
	pthread_mutex_unlock(&lock);
	return failed;
}

char *node_stub_column_prefix(const char *stub_file, const char *column)
{
	char suffix[18] = ".";
	uint64_t hash = exec_column_hash(column);
	for (size_t i = 16; i > 0; i--, hash >>= 4)
		suffix[i] = "0123456789abcdef"[hash & 15];
	return exec_object_file(stub_file, suffix);
}

static uint64_t bits_of(const char *column, int64_t seed)
{
	const uint64_t hash = str_hash(str_of(column), (uint64_t)seed) * 0x9e3779b97f4a7c15;
	return 1ULL << (hash >> 58) | 1ULL << (hash >> 52 & 63);
}

bool node_stub_use_column(struct store_cache *cache, struct store_cached *stub, const char *column,
                          const char *query)
{
	struct memo *m = memo_of(stub);
	const int64_t period = clock_mono_ms() / USE_MS;
	const uint64_t bits = bits_of(column, period);
	if (atomic_exchange(&m->period, period) != period)
		m->used_once = m->used_twice = 0;
	if ((m->used_twice & bits) == bits)
		return true;
	autofree char *prefix = node_stub_column_prefix(store_cached_file(stub), column);
	store_pins pieces = { 0 };
	store_cache_find_all(cache, prefix, &pieces);
	if (!pieces.n)
		return false;
	for (size_t i = 0; i < pieces.n; i++)
		store_cached_read_by(pieces.v[i], query);
	store_cache_release_all(cache, &pieces);
	m->used_twice |= atomic_fetch_or(&m->used_once, bits) & bits;
	return true;
}

bool node_stub_is_cold(struct store_cached *stub, const char *column)
{
	const uint64_t bits = bits_of(column, 0);
	return (memo_of(stub)->cold & bits) == bits;
}

void node_stub_set_cold(struct store_cached *stub, const char *column)
{
	memo_of(stub)->cold |= bits_of(column, 0);
}
