#include <errno.h>
#include <pthread.h>
#include <unistd.h>

#include "engine/executor/memtable/batch.h"
#include "engine/executor/scan/cache.h"
#include "engine/executor/scan/nested.h"
#include "lib/base/thread.h"
#include "lib/base/vec.h"

enum {
	ROW_OVERHEAD = 32, /* its reference, and the sort's copies of that */
	FLUSH_BYTES_MIN = 2 << 20,
	BATCHES_MAX = UINT32_MAX / XCHG_BLOCK_ROWS,
};

struct target {
	struct memtable_file file;
	struct segment_writer *writer;
	uint64_t hash;
	size_t partition_len;
	VEC(uint32_t) refs;
};

struct group {
	const struct target *target;
	size_t number, first, n;
};

struct memtable {
	struct memtable_config config;
	pthread_mutex_t
		lock; /* held during a flush, which has threads of its own and so holds back the producers */
	VEC(struct memtable_batch *) batches;
	VEC(struct target *) targets;
	struct target **slots; /* hash table of the targets */
	size_t n_slots, bytes;
	VEC(struct group) groups; /* of the running flush */
	atomic_bool failed;
	struct err err;
	bool finished;
};

static atomic_size_t process_bytes;

struct memtable *memtable_new(const struct memtable_config *config)
{
	struct memtable *m = xmalloc(sizeof(*m));
	*m = (struct memtable){ .config = *config,
		                .lock = PTHREAD_MUTEX_INITIALIZER,
		                .slots = xcalloc(4, sizeof(void *)),
		                .n_slots = 4 };
	return m;
}

static void drop_rows(struct memtable *m)
{
	for (size_t i = 0; i < m->batches.n; i++)
		memtable_batch_free(m->batches.v[i], m->config.n_columns);
	for (size_t i = 0; i < m->targets.n; i++)
		vec_free(&m->targets.v[i]->refs);
	vec_free(&m->batches);
	vec_free(&m->groups);
	process_bytes -= m->bytes;
	m->bytes = 0;
}

void memtable_free(struct memtable *m)
{
	drop_rows(m);
	for (size_t i = 0; i < m->targets.n; i++) {
		struct target *t = m->targets.v[i];
		if (!m->finished)
			(void)unlink(t->file.path);
		segment_writer_free(t->writer);
		free(t->file.partition);
		free(t->file.path);
		free(t);
	}
	vec_free(&m->targets);
	free(m->slots);
	free(m);
}

static void grow_slots(struct memtable *m)
{
	free(m->slots);
	m->n_slots *= 4;
	m->slots = xcalloc(m->n_slots, sizeof(void *));
	for (size_t i = 0; i < m->targets.n; i++) {
		size_t at = m->targets.v[i]->hash;
		while (m->slots[at &= m->n_slots - 1])
			at++;
		m->slots[at] = m->targets.v[i];
	}
}

static struct target *target_of(struct memtable *m, uint32_t bucket, struct str partition)
{
	uint64_t hash = bucket + (partition.len ? segment_hash_bytes(partition) : 0);
	size_t at = hash;
	for (struct target *t; (t = m->slots[at &= m->n_slots - 1]); at++)
		if (t->hash == hash &&
		    segment_compare((struct str){ t->file.partition, t->partition_len },
		                    partition) == 0)
			return t;
	struct target *t = m->slots[at] = xmalloc(sizeof(*t));
	*t = (struct target){ .file = { .bucket = bucket,
		                        .partition = str_dup(partition),
		                        .path = xasprintf("%s%zu" SEGMENT_SUFFIX,
		                                          m->config.path_prefix, m->targets.n) },
		              .hash = hash,
		              .partition_len = partition.len };
	scan_cache_forget(t->file.path);
	t->writer = segment_writer_new(t->file.path, m->config.columns, m->config.n_columns);
	vec_push(&m->targets, t);
	if (2 * m->targets.n > m->n_slots)
		grow_slots(m);
	return t;
}

static void sort_target(void *arg, size_t i)
{
	struct memtable *m = arg;
	if (!*m->config.cancelled)
		memtable_sort(&(struct memtable_rows){ &m->config, m->batches.v },
		              m->targets.v[i]->refs.v, m->targets.v[i]->refs.n);
}

struct gather {
	struct memtable_rows rows;
	const struct group *group;
	void *scratch;
};

static struct segment_values gather_column(void *arg, size_t column)
{
	const struct gather *g = arg;
	return memtable_gather(&g->rows, column, g->group->target->refs.v + g->group->first,
	                       g->group->n, g->scratch);
}

static void write_group(void *arg, size_t i)
{
	struct memtable *m = arg;
	struct err err = { .code = -ECANCELED, .msg = "cancelled" };
	autofree void *scratch = xmalloc(m->groups.v[i].n * MEMTABLE_GATHER_BYTES);
	struct gather g = { { &m->config, m->batches.v }, &m->groups.v[i], scratch };
	if ((m->failed || *m->config.cancelled ||
	     segment_writer_group(g.group->target->writer, g.group->number, gather_column, &g,
	                          &err) < 0) &&
	    !atomic_exchange(&m->failed, true))
		m->err = err;
}

/* Row groups at the same position of different targets tend to share batches, and so CPU cache lines. */
static int by_position(const void *left, const void *right)
{
	const struct group *a = left, *b = right;
	return (a->first > b->first) - (a->first < b->first);
}

static int flush(struct memtable *m, struct err *err)
{
	unsigned threads = m->bytes < FLUSH_BYTES_MIN / 8 ? 1 : m->config.threads;
	thread_each(m->targets.n, threads, sort_target, m);
	for (size_t i = 0; i < m->targets.n; i++) {
		struct target *t = m->targets.v[i];
		for (size_t first = 0, n; first < t->refs.n; first += n) {
			n = memtable_group_rows(&(struct memtable_rows){ &m->config, m->batches.v },
			                        t->refs.v + first, t->refs.n - first);
			vec_push(&m->groups,
			         (struct group){ t, segment_writer_reserve(t->writer, (uint32_t)n),
			                         first, n });
		}
		t->file.rows += t->refs.n;
	}
	if (m->groups.n)
		qsort(m->groups.v, m->groups.n, sizeof(*m->groups.v), by_position);
	thread_each(m->groups.n, threads, write_group, m);
	drop_rows(m);
	if (m->failed)
		*err = m->err;
	return m->failed ? err->code : 0;
}

int memtable_add(struct memtable *m, duckdb_vector rows, size_t n, struct err *err)
{
	struct memtable_batch *b = NULL;
	int rc = n ? memtable_batch_new(&m->config, rows, n, &b, err) : 0;
	if (!b)
		return rc;
	const uint32_t *buckets =
		duckdb_vector_get_data(duckdb_struct_vector_get_child(rows, m->config.n_columns));
	duckdb_vector partition = duckdb_struct_vector_get_child(rows, m->config.n_columns + 1);
	const duckdb_string_t *partitions = duckdb_vector_get_data(partition);
	const uint64_t *valid = duckdb_vector_get_validity(partition);
	size_t bytes = b->bytes + n * ROW_OVERHEAD;
	pthread_mutex_lock(&m->lock);
	for (size_t i = 0; i < n; i++) {
		struct target *t = target_of(m, buckets[i],
		                             !valid || segment_bit(valid, i)
		                                     ? scan_vector_string(&partitions[i])
		                                     : STR_LIT(""));
		vec_push(&t->refs, (uint32_t)(m->batches.n * XCHG_BLOCK_ROWS + i));
	}
	vec_push(&m->batches, b);
	m->bytes += bytes;
	bool full = (process_bytes += bytes) > m->config.budget && m->bytes > FLUSH_BYTES_MIN;
	full |= m->config.file_budget && m->bytes > m->config.file_budget * m->targets.n;
	if (full || m->batches.n == BATCHES_MAX)
		rc = flush(m, err);
	pthread_mutex_unlock(&m->lock);
	return rc;
}

static int by_bucket(const void *left, const void *right)
{
	const struct memtable_file *a = &(*(struct target *const *)left)->file,
				   *b = &(*(struct target *const *)right)->file;
	return a->bucket != b->bucket ? (a->bucket > b->bucket) - (a->bucket < b->bucket)
	                              : strcmp(a->partition, b->partition);
}

int memtable_finish(struct memtable *m, struct err *err)
{
	if (m->targets.n)
		qsort(m->targets.v, m->targets.n, sizeof(void *), by_bucket);
	int rc = flush(m, err);
	for (size_t i = 0; rc == 0 && i < m->targets.n; i++) {
		struct target *t = m->targets.v[i];
		rc = segment_writer_finish(t->writer, &t->file.bytes, &t->file.crc, err);
	}
	m->finished = rc == 0;
	return rc;
}

const struct memtable_file *memtable_file(const struct memtable *m, size_t i)
{
	return i < m->targets.n ? &m->targets.v[i]->file : NULL;
}
