#include <errno.h>
#include <pthread.h>
#include <unistd.h>

#include "engine/executor/memtable/spill.h"
#include "engine/executor/scan/cache.h"
#include "engine/executor/scan/nested.h"
#include "lib/base/fd.h"
#include "lib/base/thread.h"

enum {
	FLUSH_BYTES_MIN = 2 << 20,
	RUN_BYTES_EACH =
		128
		<< 10, /* for each target and earlier run, so that blocks stay large and runs few */
};

struct target {
	struct memtable_file file;
	struct segment_writer *writer;
	uint64_t hash;
	size_t partition_len;
	memtable_refs refs;
	memtable_blocks blocks; /* of its spilled runs */
};

struct group { /* a row group, or a block of a run */
	const struct target *target;
	const uint32_t *refs;
	size_t number, first, n;
};

struct flush {
	struct memtable *memtable;
	struct memtable_rows rows;
	bool spills;
	VEC(struct group) groups;
};

struct memtable {
	struct memtable_config config;
	pthread_mutex_t
		lock; /* held during a flush, which has threads of its own and so holds back the producers */
	VEC(struct memtable_batch *) batches;
	VEC(struct target *) targets;
	struct target **slots; /* hash table of the targets */
	size_t n_slots, bytes;
	struct memtable_spill spill;
	size_t runs, largest_run, rows;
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
		                .n_slots = 4,
		                .spill.fd = -1 };
	return m;
}

static void drop_rows(struct memtable *m)
{
	for (size_t i = 0; i < m->batches.n; i++)
		memtable_batch_free(m->batches.v[i], m->config.n_columns);
	for (size_t i = 0; i < m->targets.n; i++)
		vec_free(&m->targets.v[i]->refs);
	vec_free(&m->batches);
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
		for (size_t k = 0; k < t->blocks.n; k++)
			free(t->blocks.v[k].key);
		vec_free(&t->blocks);
		free(t->file.partition);
		free(t->file.path);
		free(t);
	}
	vec_free(&m->targets);
	fd_closep(&m->spill.fd);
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
	if (m->config.shares)
		segment_writer_share(t->writer, m->config.budget / 2);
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
	return memtable_gather(&g->rows, column, g->group->refs, g->group->n, g->scratch);
}

static void fail(struct memtable *m, const struct err *err)
{
	if (!atomic_exchange(&m->failed, true))
		m->err = *err;
}

static void write_group(void *arg, size_t i)
{
	const struct flush *f = arg;
	const struct group *g = &f->groups.v[i];
	struct memtable *m = f->memtable;
	struct err err = { .code = -ECANCELED, .msg = "cancelled" };
	autofree void *scratch = f->spills ? NULL : xmalloc(g->n * MEMTABLE_GATHER_BYTES);
	if (m->failed || *m->config.cancelled ||
	    (f->spills ? memtable_spill_write(&m->spill, &f->rows, g->refs,
	                                      &g->target->blocks.v[g->number], &err)
	               : segment_writer_group(g->target->writer, g->number, gather_column,
	                                      &(struct gather){ f->rows, g, scratch }, &err)) < 0)
		fail(m, &err);
}

/* Row groups at the same position of different targets tend to share batches, and so CPU cache lines. */
static int by_position(const void *left, const void *right)
{
	const struct group *a = left, *b = right;
	return (a->first > b->first) - (a->first < b->first);
}

/* Takes the groups that end within the first `ready` rows, and returns their number of rows. */
static size_t add_groups(struct flush *f, struct target *t, const memtable_refs *refs, size_t ready)
{
	size_t first = 0;
	for (size_t n; first < ready; first += n) {
		n = (f->spills ? memtable_block_rows
		               : memtable_group_rows)(&f->rows, refs->v + first, refs->n - first);
		if (first + n > ready)
			break;
		size_t number =
			f->spills ? t->blocks.n : segment_writer_reserve(t->writer, (uint32_t)n);
		if (f->spills)
			vec_push(&t->blocks,
			         (struct memtable_block){ .position = number, .rows = n });
		vec_push(&f->groups, (struct group){ t, refs->v + first, number, first, n });
	}
	return first;
}

static void write_groups(struct flush *f, unsigned threads)
{
	if (f->groups.n)
		qsort(f->groups.v, f->groups.n, sizeof(*f->groups.v), by_position);
	thread_each(f->groups.n, threads, write_group, f);
	vec_free(&f->groups);
}

static int outcome(const struct memtable *m, struct err *err)
{
	if (m->failed)
		*err = m->err;
	return m->failed ? err->code : 0;
}

static int flush(struct memtable *m, bool spills, struct err *err)
{
	struct flush f = { m, { &m->config, m->batches.v }, .spills = spills };
	unsigned threads = m->bytes < FLUSH_BYTES_MIN / 8 ? 1 : m->config.threads;
	if (spills && !m->runs++ && memtable_spill_open(&m->spill, m->config.path_prefix, err) < 0)
		fail(m, err);
	thread_each(m->targets.n, threads, sort_target, m);
	for (size_t i = 0; i < m->targets.n; i++) {
		struct target *t = m->targets.v[i];
		t->file.rows += add_groups(&f, t, &t->refs, t->refs.n);
	}
	write_groups(&f, threads);
	m->largest_run = m->bytes > m->largest_run ? m->bytes : m->largest_run;
	drop_rows(m);
	if (spills && m->config.spilled)
		m->config.spilled();
	return outcome(m, err);
}

/* Targets are merged side by side, and share the threads and the memory by their sizes. */
static void merge_target(void *arg, size_t i)
{
	struct memtable *m = arg;
	struct target *t = m->targets.v[i];
	struct err err = ERR_INIT;
	size_t all = m->config.threads, threads = (all * t->file.rows + m->rows - 1) / m->rows;
	_cleanup_(memtable_merge_release) struct memtable_merge merge = {
		&m->config, &m->spill, &t->blocks, .step_bytes = m->largest_run / 4 * threads / all,
		.max_bytes = m->config.budget / 2 * threads / all
	};
	while (!m->failed && merge.next < t->blocks.n) {
		if (memtable_merge_read(&merge, &err) < 0) {
			fail(m, &err);
			return;
		}
		struct flush f = { m, .rows = { &m->config, merge.batches.v } };
		size_t rows = add_groups(&f, t, &merge.refs, merge.ready);
		write_groups(&f, (unsigned)threads);
		memtable_merge_drop(&merge, rows);
	}
	if (!m->failed && segment_writer_flush(t->writer, &err) < 0)
		fail(m, &err);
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
	size_t bytes = b->bytes + n * MEMTABLE_ROW_OVERHEAD;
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
	m->rows += n;
	bool full = (process_bytes += bytes) > m->config.budget && m->bytes > FLUSH_BYTES_MIN;
	full |= m->config.run_bytes && m->bytes > m->config.run_bytes &&
	        m->bytes > RUN_BYTES_EACH * (m->targets.n + m->runs);
	if (full || m->batches.n == MEMTABLE_BATCHES_MAX)
		rc = flush(m, m->config.n_sort || m->targets.n > 1, err);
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
	if (flush(m, m->runs > 0, err) == 0 && m->runs)
		thread_each(m->targets.n, m->config.threads, merge_target, m);
	int rc = outcome(m, err);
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
