#include "engine/catalog/lake/metrics.h"

#include <stdatomic.h>
#include <zstd.h>

#include "engine/common/formats/compact_write.h"
#include "lib/base/vec.h"

enum { COMPRESSED_FROM = 256 };

/* A column is a sequence of records. Each is a varint with the distance from the previous record's entry and the metric, and then a varint
 * with the count of NULLs or the length of the bound that follows. */
struct column {
	int64_t id;
	size_t at, stored, plain; /* The column is compressed if `stored` and `plain` differ. */
	struct lake_bounds *_Atomic decoded;
};

struct draft {
	int64_t id;
	size_t entry;
	struct buf records;
};

struct lake_metrics {
	size_t n_entries, n_columns;
	VEC(struct draft) drafts; /* The drafts and the columns are sorted by ID. */
	struct column *columns;
	char *stored;
	atomic_size_t bytes;
};

struct lake_metrics *lake_metrics_new(void)
{
	return xcalloc(1, sizeof(struct lake_metrics));
}

static void free_drafts(struct lake_metrics *m)
{
	for (size_t i = 0; i < m->drafts.n; i++)
		buf_free(&m->drafts.v[i].records);
	vec_free(&m->drafts);
}

void lake_metrics_free(struct lake_metrics *m)
{
	if (!m)
		return;
	free_drafts(m);
	for (size_t i = 0; i < m->n_columns; i++)
		free(m->columns[i].decoded);
	free(m->columns);
	free(m->stored);
	free(m);
}

size_t lake_metrics_bytes(const struct lake_metrics *m)
{
	return m ? m->bytes : 0;
}

/* Writers mostly list the columns in order, so *next is tried first. */
static struct draft *draft_of(struct lake_metrics *m, int64_t id, size_t *next)
{
	size_t at = *next;
	if (at >= m->drafts.n || m->drafts.v[at].id != id) {
		at = 0;
		for (size_t end = m->drafts.n; at < end;) {
			const size_t middle = (at + end) / 2;
			if (m->drafts.v[middle].id < id)
				at = middle + 1;
			else
				end = middle;
		}
	}
	if (at == m->drafts.n || m->drafts.v[at].id != id) {
		if (m->drafts.n == LAKE_METRICS_COLUMNS_MAX)
			return NULL;
		(void)vec_more(&m->drafts);
		memmove(m->drafts.v + at + 1, m->drafts.v + at,
		        (m->drafts.n - 1 - at) * sizeof(*m->drafts.v));
		m->drafts.v[at] = (struct draft){ .id = id, .records = BUF_INIT(INT32_MAX) };
	}
	*next = at + 1;
	return &m->drafts.v[at];
}

static void add_record(struct draft *d, size_t entry, enum lake_metric metric, struct avro_value v)
{
	const bool counts = metric == LAKE_METRIC_NULLS;
	const struct str bound = counts ? (struct str){ "", 0 } : avro_text(v);
	const int64_t number = counts ? avro_int(v, -1) : (int64_t)bound.len;
	char *to = bound.p && number >= 0
	                   ? buf_reserve(&d->records, (size_t)2 * COMPACT_VARINT_MAX + bound.len)
	                   : NULL;
	if (!to)
		return;
	to = compact_store_varint(to, (entry - d->entry) * LAKE_METRICS + metric);
	to = compact_store_varint(to, (uint64_t)number);
	memcpy(to, bound.p, bound.len);
	d->records.len = (size_t)(to - d->records.p) + bound.len;
	d->entry = entry;
}

void lake_metrics_add(struct lake_metrics *m, const struct avro_value maps[LAKE_METRICS])
{
	for (enum lake_metric metric = LAKE_METRIC_NULLS; metric < LAKE_METRICS; metric++) {
		struct avro_items pairs = avro_items(maps[metric]);
		struct avro_value v;
		size_t next = 0;
		for (int64_t id = 0; avro_next_pair(&pairs, &id, &v);) {
			struct draft *d = id < 0 ? NULL : draft_of(m, id, &next);
			if (d)
				add_record(d, m->n_entries, metric, v);
		}
	}
	m->n_entries++;
}

/* Returns the number of bytes written, which is at most plain.len. */
static size_t store(ZSTD_CCtx **context, struct str plain, char *to)
{
	if (plain.len >= COMPRESSED_FROM && !*context)
		*context = ZSTD_createCCtx();
	if (plain.len >= COMPRESSED_FROM && *context) {
		const size_t n =
			ZSTD_compressCCtx(*context, to, plain.len - 1, plain.p, plain.len, 1);
		if (!ZSTD_isError(n))
			return n;
	}
	memcpy(to, plain.p, plain.len);
	return plain.len;
}

void lake_metrics_finish(struct lake_metrics *m)
{
	ZSTD_CCtx *context = NULL;
	size_t most = 0, at = 0;
	for (size_t i = 0; i < m->drafts.n; i++)
		most += m->drafts.v[i].records.len;
	autofree char *all = xmalloc(most + 1);
	m->columns = xcalloc(m->drafts.n + 1, sizeof(*m->columns));
	for (; m->n_columns < m->drafts.n; m->n_columns++) {
		const struct draft *d = &m->drafts.v[m->n_columns];
		const size_t stored = store(&context, buf_str(&d->records), all + at);
		m->columns[m->n_columns] =
			(struct column){ d->id, at, stored, d->records.len, NULL };
		at += stored;
	}
	(void)ZSTD_freeCCtx(context);
	free_drafts(m);
	m->stored = memcpy(xmalloc(at + 1), all, at);
	m->bytes = sizeof(*m) + at + m->n_columns * sizeof(*m->columns);
}

static size_t decoded_bytes(const struct lake_metrics *m, const struct column *c)
{
	return m->n_entries * sizeof(struct lake_bounds) + (c->stored < c->plain ? c->plain : 0);
}

static struct lake_bounds *decode(const struct lake_metrics *m, const struct column *c)
{
	struct lake_bounds *all = xmalloc(decoded_bytes(m, c));
	struct str plain = { m->stored + c->at, c->stored };
	for (size_t i = 0; i < m->n_entries; i++)
		all[i] = (struct lake_bounds){ .nulls = -1 };
	if (c->stored < c->plain) {
		char *to = (char *)(all + m->n_entries);
		const size_t n = ZSTD_decompress(to, c->plain, plain.p, plain.len);
		plain = (struct str){ to, ZSTD_isError(n) ? 0 : n };
	}
	struct lake_bounds *entry = all;
	for (struct bytes in = bytes_of(plain); bytes_left(&in);) {
		const uint64_t head = bytes_varint(&in), number = bytes_varint(&in);
		entry += head / LAKE_METRICS;
		if (head % LAKE_METRICS == LAKE_METRIC_NULLS)
			entry->nulls = (int64_t)number;
		else if (head % LAKE_METRICS == LAKE_METRIC_LOWER)
			entry->lower = bytes_take(&in, number);
		else
			entry->upper = bytes_take(&in, number);
	}
	return all;
}

static int by_id(const void *key, const void *column)
{
	const int64_t a = *(const int64_t *)key, b = ((const struct column *)column)->id;
	return (a > b) - (a < b);
}

const struct lake_bounds *lake_metrics_column(struct lake_metrics *m, int64_t id)
{
	struct column *c = m ? bsearch(&id, m->columns, m->n_columns, sizeof(*c), by_id) : NULL;
	struct lake_bounds *known = c ? c->decoded : NULL;
	if (!c || known)
		return known;
	autofree struct lake_bounds *fresh = decode(m, c);
	if (!atomic_compare_exchange_strong(&c->decoded, &known, fresh))
		return known;
	m->bytes += decoded_bytes(m, c);
	return TAKE_PTR(fresh);
}
