#include "engine/executor/scan/deletes.h"

#include <errno.h>

#include "engine/executor/scan/cursor.h"
#include "engine/executor/scan/vectors.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"

enum { BATCH_PAGES = 4096, PARALLEL_ROWS = 256, AHEAD = 16 };
/* Of a slot. The others are bits of the hash, which spare most comparisons of keys. */
#define POSITION_BITS (2U * BATCH_PAGES * SEGMENT_GROUP_ROWS - 1)
enum { FINGERPRINTS = 1 << 16, FINGERPRINTED_ROWS_MIN = 1024, FEW_KEYS = FINGERPRINTS / 8 };

/* 16 bits of the hash of each row's leading key. Without them each small load would hash all older keys again. */
struct fingerprints {
	uint64_t column;
	uint16_t rows[];
};

struct key {
	uint32_t column; /* in the older segment */
	enum segment_kind kind;
	int64_t min, max;
	bool nulls;
};

/* Marks rows of one segment. */
struct marker {
	const struct scan_delete_job *job;
	struct scan_file *file;
	struct scan_reader reader;
	struct key *keys;
	size_t lead; /* the key column with the widest range, which filters before any hashing */
	struct scan_deletes *result;
	/* A batch of newer row groups. */
	VEC(struct scan_block *) pages; /* n_keys for each */
	size_t rows;
	int64_t min, max; /* of the leading column */
	uint32_t *slots;  /* hash table: a row group of the batch and a row in it, plus one */
	size_t n_slots;
	uint16_t *selected; /* rows of one row group */
	uint64_t *hashes;   /* of their keys */
	uint64_t *wanted;   /* a bit for each fingerprint of the batch; NULL: they are not used */
};

static struct segment_page_info zone_of(struct scan_file *file, uint32_t column, uint32_t group)
{
	return file->parquet
	               ? scan_parquet_zone((struct scan_address){ file, column, group, NULL })
	               : file->segment->pages[(size_t)column * file->segment->n_groups + group];
}

/* Starts the downloads of all key columns, which would otherwise wait for each other. */
static void announce(const struct marker *m, struct scan_file *file, const struct key *keys,
                     uint32_t group)
{
	for (size_t k = 0; file->parquet && k < m->job->n_keys; k++)
		if (!__atomic_load_n(
			    &file->pages[(size_t)keys[k].column * file->segment->n_groups + group],
			    __ATOMIC_RELAXED))
			(void)scan_parquet_announce(
				(struct scan_address){ file, keys[k].column, group, NULL }, false);
}

/* Fills `selected` and `hashes`, and returns the number of rows. */
static size_t hash_rows(const struct marker *m, struct scan_block *const *pages,
                        const uint64_t *mask, size_t rows)
{
	const uint16_t *selected = m->selected;
	uint64_t *restrict hashes = m->hashes;
	size_t n = scan_kernels()->select(mask, segment_words(rows), m->selected);
	memset(hashes, 0, (n + AHEAD) * sizeof(*hashes));
	for (size_t k = 0; k < m->job->n_keys; k++) {
		const struct segment_page p = *(const struct segment_page *)pages[k]->data;
		for (size_t i = 0; i < n; i++)
			hashes[i] = hashes[i] * 31 +
			            (segment_is_null(&p, selected[i])
			                     ? 1
			                     : segment_hash(m->keys[k].kind, &p, selected[i]));
	}
	return n;
}

static bool same_key(const struct marker *m, struct scan_block *const *pages, size_t row,
                     uint32_t slot)
{
	size_t group = (slot - 1) / SEGMENT_GROUP_ROWS, other = (slot - 1) % SEGMENT_GROUP_ROWS;
	for (size_t k = 0; k < m->job->n_keys; k++) {
		const struct segment_page *a = pages[k]->data,
					  *b = m->pages.v[group * m->job->n_keys + k]->data;
		bool null = segment_is_null(a, row);
		if (null != segment_is_null(b, other))
			return false;
		if (!null && (m->keys[k].kind == SEGMENT_BYTES
		                      ? !str_eq(segment_string(a, row), segment_string(b, other))
		                      : segment_wide(a, row) != segment_wide(b, other)))
			return false;
	}
	return true;
}

/* The slot with the key of the i-th hashed row, or the empty one where it belongs. */
SEGMENT_INLINE uint32_t *find_slot(const struct marker *m, struct scan_block *const *pages,
                                   size_t i)
{
	uint32_t tag = (uint32_t)m->hashes[i] & ~POSITION_BITS;
	size_t at = m->hashes[i] & (m->n_slots - 1);
	__builtin_prefetch(&m->slots[m->hashes[i + AHEAD] & (m->n_slots - 1)]);
	while (m->slots[at] && ((m->slots[at] & ~POSITION_BITS) != tag ||
	                        !same_key(m, pages, m->selected[i], m->slots[at] & POSITION_BITS)))
		at = (at + 1) & (m->n_slots - 1);
	return &m->slots[at];
}

static void insert_group(struct marker *m, size_t group)
{
	struct scan_block **pages = &m->pages.v[group * m->job->n_keys];
	size_t rows = ((const struct segment_page *)pages[0]->data)->rows;
	uint64_t all[SEGMENT_GROUP_WORDS];
	scan_mask_fill(all, rows);
	for (size_t i = 0, n = hash_rows(m, pages, all, rows); i < n; i++)
		*find_slot(m, pages, i) = ((uint32_t)m->hashes[i] & ~POSITION_BITS) |
		                          (uint32_t)(group * SEGMENT_GROUP_ROWS + i + 1);
}

static void mark_row(struct marker *m, uint32_t group, size_t row)
{
	if (!m->result->rows) {
		free(m->result);
		m->result = scan_deletes_new(scan_layout_of(m->file));
	}
	m->result->rows += !segment_bit(m->result->bits, (size_t)group * SEGMENT_GROUP_ROWS + row);
	segment_set_bit(m->result->bits, (size_t)group * SEGMENT_GROUP_ROWS + row);
}

static void filter_by_fingerprints(struct marker *m, const struct segment_page *p, uint32_t group,
                                   uint64_t *mask)
{
	const struct key *lead = &m->keys[m->lead];
	struct scan_block *block = scan_cache_get(&m->file->fingerprints[group]);
	struct fingerprints *f = block ? block->data : NULL;
	if (!f || f->column != lead->column) {
		size_t bytes = sizeof(*f) + segment_words(p->rows) * 64 * sizeof(*f->rows);
		scan_cache_release(block);
		f = xcalloc(1, bytes);
		f->column = lead->column;
		for (size_t row = 0; row < p->rows; row++)
			f->rows[row] = (uint16_t)segment_hash(lead->kind, p, row);
		block = scan_cache_put(&m->file->fingerprints[group], f, bytes);
	}
	const struct segment_page page = { .rows = p->rows,
		                           .width = sizeof(*f->rows),
		                           .codes = f->rows };
	scan_kernels()->probe(&page, &(struct scan_bitmap){ m->wanted, 0, FINGERPRINTS }, mask);
	scan_cache_release(block);
}

static void mark_group(struct marker *m, const struct scan_keys *lead, uint32_t group)
{
	const struct segment *s = m->file->segment;
	const struct segment_page_info z = zone_of(m->file, m->keys[m->lead].column, group);
	if (!z.nulls && !scan_keys_overlap(lead, z.min, z.max))
		return;
	autofree struct scan_block **pages = xcalloc(m->job->n_keys, sizeof(void *));
	uint64_t mask[SEGMENT_GROUP_WORDS];
	for (size_t k = 0; k < m->job->n_keys; k++)
		pages[k] = scan_reader_page(&m->reader, m->file, m->keys[k].column, group);
	if (!m->reader.err.code) {
		scan_mask_fill(mask, s->group_rows[group]);
		if (!z.nulls && m->wanted)
			filter_by_fingerprints(m, pages[m->lead]->data, group, mask);
		if (!z.nulls)
			scan_keys_filter(lead, pages[m->lead]->data, mask);
		for (size_t i = 0, n = hash_rows(m, pages, mask, s->group_rows[group]); i < n; i++)
			if (*find_slot(m, pages, i))
				mark_row(m, group, m->selected[i]);
	}
	for (size_t k = 0; k < m->job->n_keys; k++)
		scan_cache_release(pages[k]);
}

static void mark_batch(struct marker *m)
{
	struct scan_keys *lead = scan_keys_new(m->keys[m->lead].kind, m->min, m->max, m->rows);
	for (m->n_slots = 4; m->n_slots < 3 * m->rows;)
		m->n_slots *= 2;
	m->slots = xcalloc(m->n_slots, sizeof(*m->slots));
	if (!lead->bitmap.bits && m->rows <= FEW_KEYS &&
	    m->file->segment->rows >= FINGERPRINTED_ROWS_MIN)
		m->wanted = xcalloc(segment_words(FINGERPRINTS + 1), sizeof(*m->wanted));
	for (size_t g = 0; g < m->pages.n / m->job->n_keys; g++) {
		struct scan_block **pages = &m->pages.v[g * m->job->n_keys];
		const struct segment_page *p = pages[m->lead]->data;
		scan_keys_add(lead, p, NULL);
		insert_group(m, g);
		for (size_t row = 0; m->wanted && row < p->rows; row++)
			segment_set_bit(m->wanted, (uint16_t)segment_hash(lead->kind, p, row));
	}
	scan_keys_finish(lead);
	for (uint32_t g = 0; m->file->parquet && g < m->file->segment->n_groups;
	     g = scan_parquet_span_end(m->file, g)) {
		const struct segment_page_info z = zone_of(m->file, m->keys[m->lead].column, g);
		if (scan_keys_overlap(lead, z.min, z.max))
			announce(m, m->file, m->keys, g);
	}
	for (uint32_t g = 0; g < m->file->segment->n_groups && !m->reader.err.code; g++)
		mark_group(m, lead, g);
	free(m->slots);
	free(TAKE_PTR(m->wanted));
	scan_keys_free(lead);
}

static void end_batch(struct marker *m)
{
	if (*m->job->cancelled)
		(void)err_set(&m->reader.err, -ECANCELED, "cancelled");
	if (m->rows && !m->reader.err.code)
		mark_batch(m);
	for (size_t i = 0; i < m->pages.n; i++)
		scan_cache_release(m->pages.v[i]);
	m->pages.n = m->rows = 0;
}

static bool find_keys(struct marker *m, const struct scan_file *file, struct key *keys)
{
	for (size_t k = 0; k < m->job->n_keys; k++) {
		int at = segment_find(file->segment, m->job->keys[k]);
		if (at >= 0)
			keys[k] = (struct key){ (uint32_t)at, file->segment->columns[at].kind,
				                INT64_MAX, INT64_MIN, false };
		if (at < 0 || keys[k].kind != m->keys[k].kind) {
			(void)err_set(&m->reader.err, -EIO, "segment %s lacks key column '%s'",
			              file->path, m->job->keys[k]);
			return false;
		}
	}
	return true;
}

static void add_newer(struct marker *m, struct scan_file *file)
{
	const struct segment *s = file->segment;
	autofree struct key *keys = xcalloc(m->job->n_keys, sizeof(*keys));
	(void)find_keys(m, file, keys);
	for (uint32_t g = 0; g < s->n_groups && !m->reader.err.code; g++) {
		bool overlaps = true;
		for (size_t k = 0; k < m->job->n_keys; k++) {
			const struct segment_page_info z = zone_of(file, keys[k].column, g);
			overlaps &= (z.nulls && m->keys[k].nulls) ||
			            (z.min <= m->keys[k].max && z.max >= m->keys[k].min);
		}
		if (!overlaps)
			continue;
		const struct segment_page_info z = zone_of(file, keys[m->lead].column, g);
		m->min = !m->rows || z.min < m->min ? z.min : m->min;
		m->max = !m->rows || z.max > m->max ? z.max : m->max;
		m->rows += s->group_rows[g];
		announce(m, file, keys, g);
		for (size_t k = 0; k < m->job->n_keys; k++)
			vec_push(&m->pages, scan_reader_page(&m->reader, file, keys[k].column, g));
		if (m->rows >= SCAN_DELETE_BATCH || m->pages.n >= BATCH_PAGES)
			end_batch(m);
	}
}

static void measure_keys(struct marker *m)
{
	const struct segment *s = m->file->segment;
	uint64_t widest = 0;
	for (size_t k = 0; k < m->job->n_keys; k++) {
		struct key *key = &m->keys[k];
		uint64_t entries = 0;
		for (uint32_t g = 0; g < s->n_groups; g++) {
			const struct segment_page_info z = zone_of(m->file, key->column, g);
			key->min = z.min < key->min ? z.min : key->min;
			key->max = z.max > key->max ? z.max : key->max;
			key->nulls |= z.nulls > 0;
			entries += z.entries;
		}
		uint64_t values = entries ? entries : (uint64_t)key->max - (uint64_t)key->min;
		values =
			values < s->rows / 16
				? values
				: s->rows /
					  16; /* among selective ones the first, by which rows are sorted */
		if (values > widest) {
			widest = values;
			m->lead = k;
		}
	}
}

typedef VEC(const struct scan_part *) part_list;

struct stale {
	struct scan_part *part;
	part_list newer;
};

struct update { /* of the parts whose cached delete vector is missing or behind */
	const struct scan_delete_job *job;
	VEC(struct stale) stale;
	atomic_bool failed;
	struct err *err;
};

static uint64_t sum_ids(const part_list *list, size_t n)
{
	uint64_t sum = 0;
	for (size_t i = 0; i < n; i++)
		sum += list->v[i]->file->id;
	return sum;
}

static uint64_t stored_id(const struct scan_part *part)
{
	uint64_t id = part->deleted;
	DATA_EACH(path, part->vectors)
		id += segment_hash_bytes(data_str(path));
	return id;
}

/* What is known of the part: its cached vector, or else its stored ones. */
static struct scan_deletes *start_from(const struct scan_part *part, struct err *err)
{
	const struct scan_deletes *old = part->deletes
	                                         ? part->deletes->data
	                                         : &(struct scan_deletes){ .bytes = sizeof(*old) };
	struct scan_deletes *stored = NULL;
	if (!part->deletes && part->deleted)
		(void)scan_vectors_read(part, scan_layout_of(part->file), &stored, err);
	return stored ? stored : memcpy(xmalloc(old->bytes), old, old->bytes);
}

static void update_part(void *arg, size_t i)
{
	struct update *u = arg;
	const part_list *newer = &u->stale.v[i].newer;
	struct scan_part *part = u->stale.v[i].part;
	autofree struct key *keys = xcalloc(u->job->n_keys + 1, sizeof(*keys));
	autofree uint16_t *selected = xmalloc((SEGMENT_GROUP_ROWS + AHEAD) * sizeof(*selected));
	autofree uint64_t *hashes = xmalloc((SEGMENT_GROUP_ROWS + AHEAD) * sizeof(*hashes));
	struct marker m = { .job = u->job,
		            .selected = selected,
		            .hashes = hashes,
		            .file = part->file,
		            .keys = keys };
	m.result = start_from(part, &m.reader.err);
	if (newer->n && find_keys(&m, m.file, keys))
		measure_keys(&m);
	for (size_t k = m.result->newer; k < newer->n && !m.reader.err.code; k++)
		add_newer(&m, newer->v[k]->file);
	end_batch(&m);
	vec_free(&m.pages);
	scan_reader_close(&m.reader);
	scan_cache_release(TAKE_PTR(part->deletes));
	if (m.reader.err.code) {
		if (!atomic_exchange(&u->failed, true))
			*u->err = m.reader.err;
		free(m.result);
		return;
	}
	m.result->stored = stored_id(part);
	m.result->newer = newer->n;
	m.result->newer_ids = sum_ids(newer, newer->n);
	part->deletes = scan_cache_put(&part->file->deletes, m.result, m.result->bytes);
}

static bool same_partition(const struct scan_part *a, const struct scan_part *b)
{
	return a->tablet == b->tablet && a->partition == b->partition;
}

static int by_version(const void *left, const void *right)
{
	const struct scan_part *a = left, *b = right;
	if (a->tablet != b->tablet)
		return a->tablet < b->tablet ? -1 : 1;
	if (a->partition != b->partition)
		return a->partition < b->partition ? -1 : 1;
	if (a->bucket != b->bucket)
		return a->bucket < b->bucket ? -1 : 1;
	return (a->version > b->version) - (a->version < b->version);
}

void scan_parts_sort(struct scan_part *parts, size_t n)
{
	if (n > 1)
		qsort(parts, n, sizeof(*parts), by_version);
}

bool *scan_parts_overlap(const struct scan_part *parts, size_t n)
{
	bool *overlaps = xcalloc(n + 1, sizeof(*overlaps));
	for (size_t i = 1, first = 0; i < n; i++) {
		if (!same_partition(&parts[first], &parts[i]))
			first = i;
		else if (!parts[first].bucket || parts[i].bucket == parts[i - 1].bucket)
			overlaps[i] = overlaps[i - 1] = true;
	}
	return overlaps;
}

static int oldest_first(const void *left, const void *right)
{
	const struct scan_part *const *a = left, *const *b = right;
	return ((*a)->version > (*b)->version) - ((*a)->version < (*b)->version);
}

static void add_if_newer(part_list *out, const struct scan_part *part,
                         const struct scan_part *other)
{
	if (other->version > part->version && (!part->write || part->write != other->write))
		vec_push(out, other);
}

/* The parts in [first, end), one partition, that may hide rows of `part`. */
static void list_newer(const struct scan_part *first, const struct scan_part *end,
                       const struct scan_part *part, part_list *out)
{
	out->n = 0;
	for (const struct scan_part *p = first; part->bucket && !p->bucket; p++)
		add_if_newer(out, part, p);
	for (const struct scan_part *p = part + 1;
	     p < end && (!part->bucket || p->bucket == part->bucket); p++)
		add_if_newer(out, part, p);
	if (out->n > 1 && !first->bucket && end[-1].bucket)
		qsort((void *)out->v, out->n, sizeof(*out->v), oldest_first);
}

int scan_deletes_attach(const struct scan_delete_job *job, struct scan_part *parts, size_t n,
                        struct err *err)
{
	if (!n) /* parts may be NULL. */
		return 0;
	struct update u = { .job = job, .err = err };
	part_list newer = { 0 };
	uint64_t new_rows = 0;
	for (struct scan_part *p = parts, *first = p, *end = p; p < parts + n; p++) {
		first = p == end ? p : first;
		while (end < parts + n && same_partition(p, end))
			end++;
		if (job->n_keys)
			list_newer(first, end, p, &newer);
		if (!newer.n && !p->deleted)
			continue;
		p->deletes = scan_cache_get(&p->file->deletes);
		const struct scan_deletes *d = p->deletes ? p->deletes->data : NULL;
		bool usable = d && d->stored == stored_id(p) && d->newer <= newer.n &&
		              d->newer_ids == sum_ids(&newer, d->newer);
		if (usable && d->newer == newer.n)
			continue;
		new_rows += newer.n ? newer.v[usable ? d->newer : 0]->file->segment->rows : 1;
		if (!usable)
			scan_cache_release(TAKE_PTR(p->deletes));
		vec_push(&u.stale, (struct stale){ p, newer });
		newer = (part_list){ 0 };
	}
	thread_each(u.stale.n, new_rows > PARALLEL_ROWS ? job->threads : 1, update_part, &u);
	for (size_t i = 0; i < u.stale.n; i++)
		vec_free(&u.stale.v[i].newer);
	vec_free(&u.stale);
	vec_free(&newer);
	return u.failed ? err->code : 0;
}

void scan_deletes_invert(struct scan_part *part)
{
	const struct scan_deletes *old = part->deletes ? part->deletes->data : NULL;
	struct scan_deletes *d = scan_deletes_new(scan_layout_of(part->file));
	for (size_t w = 0; w < (d->bytes - sizeof(*d)) / sizeof(*d->bits); w++)
		d->bits[w] = old && old->rows ? ~old->bits[w] : UINT64_MAX;
	d->rows = part->file->segment->rows - (old ? old->rows : 0);
	scan_cache_release(part->deletes);
	part->deletes = scan_cache_put(NULL, d, d->bytes);
}
