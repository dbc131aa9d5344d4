#include "engine/executor/input/lake_keys.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>

#include "engine/common/formats/field.h"
#include "engine/common/formats/parquet.h"
#include "engine/common/segment/value.h"
#include "engine/common/types/names.h"
#include "engine/executor/scan/cursor.h"
#include "engine/executor/scan/object.h"
#include "lib/base/fd.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

enum {
	COLUMNS_MAX = 16,
	/* An index of more row groups would be too large a block for a small cache. */
	CHUNK_GROUPS = 32,
	POSITION_BITS = 19,
	POSITION_MASK = (1 << POSITION_BITS) - 1,
	BUCKET_ROWS = 8,
	INDEXED_ROWS_MIN = 1024,
	/* With fewer rows per key, reading all rows costs no more than the lookups. */
	ROWS_PER_KEY = 8,
};
static_assert(CHUNK_GROUPS * SEGMENT_GROUP_ROWS <= 1 << POSITION_BITS,
              "a position must fit an entry");

struct key {
	uint64_t hash;
	uint32_t group, row,
		newest; /* The group is a position in `pages`, divided by the columns. */
};

struct key_column {
	enum segment_kind kind;
	int64_t min, max; /* The bounds of the column's segment_order_key(). */
	bool nulls;
};

struct duck_keys {
	const json_t *fields;
	size_t n_columns;
	struct key_column columns[COLUMNS_MAX];
	VEC(struct scan_file *) files;
	VEC(struct scan_block *) pages;
	VEC(struct key) keys; /* The distinct keys. */
	uint32_t *slots;      /* Each slot has a position in `keys` plus 1, or 0. */
	size_t n_slots;
};

/* The entries are ordered by bucket. Each has a row's position, and above it further bits of its hash. */
struct index {
	uint32_t n_buckets;
	/* The start of each bucket, then the end of the last bucket, and then the entries. */
	uint32_t starts[];
};

/* Returns the stored column whose values equal the field's without a conversion, or -1. */
static int plain_column(const json_t *field, struct duck_keyed_file f)
{
	static const char *const marks[] = { "kind", "nanos",  "int96",  "julian",  "zone",
		                             "wide", "masked", "padded", "untyped", "unsupported" };
	const json_t *stored = field_match(f.fields, field);
	for (size_t i = 0; i < ARRAY_LEN(marks); i++)
		if (json_object_get(field, marks[i]) || json_object_get(stored, marks[i]))
			return -1;
	const int at = stored ? segment_find(f.file->segment, data_text(stored, "name")) : -1;
	const char *type = at < 0 ? "" : f.file->segment->columns[at].type;
	const enum types_kind kind = types_kind_of(data_text(field, "type"));
	if (!*type || kind == TYPES_FLOAT || kind == TYPES_DOUBLE)
		return -1;
	if (kind == TYPES_BIGINT && types_kind_of(type) == TYPES_INT)
		return at;
	const char *meaning =
		json_object_get(stored, "instant") ? "TIMESTAMPTZ" : field_stored(stored);
	return strcmp(field_stored(field), meaning) == 0 && strcmp(field_stored(stored), type) == 0
	               ? at
	               : -1;
}

/* The first delete file decides the kinds of the columns. */
static bool find_columns(const struct duck_keys *k, struct duck_keyed_file f, uint32_t *ret)
{
	DATA_EACH(field, k->fields) {
		const int at = plain_column(field, f);
		if (at < 0 ||
		    (k->pages.n && f.file->segment->columns[at].kind != k->columns[field_at].kind))
			return false;
		ret[field_at] = (uint32_t)at;
	}
	return true;
}

bool duck_keys_suit(const struct duck_keys *k, struct duck_keyed_file f)
{
	uint32_t columns[COLUMNS_MAX];
	return f.file && f.file->parquet && find_columns(k, f, columns);
}

static uint64_t hash_row(const struct duck_keys *k, struct scan_block *const *pages, size_t row)
{
	uint64_t hash = 0;
	for (size_t c = 0; c < k->n_columns; c++) {
		const struct segment_page *p = pages[c]->data;
		hash = hash * 31 +
		       (segment_is_null(p, row) ? 1 : segment_hash(k->columns[c].kind, p, row));
	}
	return hash;
}

static bool has_key(const struct duck_keys *k, struct scan_block *const *pages, size_t row,
                    const struct key *key)
{
	for (size_t c = 0; c < k->n_columns; c++) {
		const struct segment_page *a = pages[c]->data,
					  *b = k->pages.v[key->group * k->n_columns + c]->data;
		const bool null = segment_is_null(a, row);
		if (null != segment_is_null(b, key->row))
			return false;
		if (!null && (k->columns[c].kind == SEGMENT_BYTES
		                      ? !str_eq(segment_string(a, row), segment_string(b, key->row))
		                      : segment_wide(a, row) != segment_wide(b, key->row)))
			return false;
	}
	return true;
}

/* Returns the slot with the row's key, or the empty one where that belongs. */
static uint32_t *find_slot(const struct duck_keys *k, struct scan_block *const *pages, size_t row,
                           uint64_t hash)
{
	size_t at = hash & (k->n_slots - 1);
	while (k->slots[at] && (k->keys.v[k->slots[at] - 1].hash != hash ||
	                        !has_key(k, pages, row, &k->keys.v[k->slots[at] - 1])))
		at = (at + 1) & (k->n_slots - 1);
	return &k->slots[at];
}

static void release_pages(struct scan_block *const *pages, size_t n)
{
	for (size_t i = 0; i < n; i++)
		scan_cache_release(pages[i]);
}

struct reading {
	const struct duck_keys *keys;
	struct scan_file *file;
	uint32_t columns[COLUMNS_MAX];
	struct scan_reader reader;
};

static void reading_end(struct reading *r)
{
	scan_reader_close(&r->reader);
}

static bool read_pages(struct reading *r, uint32_t group, struct scan_block **ret)
{
	for (size_t c = 0; c < r->keys->n_columns; c++) {
		ret[c] = scan_reader_page(&r->reader, r->file, r->columns[c], group);
		if (!ret[c]) {
			release_pages(ret, c);
			return false;
		}
	}
	return true;
}

static void announce(const struct reading *r, uint32_t group)
{
	const uint32_t groups = r->file->segment->n_groups;
	for (size_t c = 0; group < groups && c < r->keys->n_columns; c++)
		if (!__atomic_load_n(&r->file->pages[(size_t)r->columns[c] * groups + group],
		                     __ATOMIC_RELAXED))
			scan_parquet_announce(
				(struct scan_address){ r->file, r->columns[c], group, NULL },
				false);
}

static void add_group(struct duck_keys *k, struct scan_block *const *pages, uint32_t file)
{
	const uint32_t group = (uint32_t)(k->pages.n / k->n_columns),
		       rows = ((const struct segment_page *)pages[0]->data)->rows;
	for (size_t c = 0; c < k->n_columns; c++) {
		struct key_column *column = &k->columns[c];
		const struct segment_page_info zone =
			segment_page_zone(column->kind, pages[c]->data);
		column->nulls |= zone.nulls > 0;
		column->min = zone.nulls < rows ? MIN(column->min, zone.min) : column->min;
		column->max = zone.nulls < rows ? MAX(column->max, zone.max) : column->max;
		vec_push(&k->pages, pages[c]);
	}
	for (uint32_t row = 0; row < rows; row++) {
		const uint64_t hash = hash_row(k, pages, row);
		uint32_t *slot = find_slot(k, pages, row, hash);
		if (!*slot) {
			vec_push(&k->keys, (struct key){ hash, group, row, file });
			*slot = (uint32_t)k->keys.n;
		}
		k->keys.v[*slot - 1].newest = file;
	}
}

static json_t *fields_of(const struct scan_file *file)
{
	_cleanup_(fd_closep) int fd = open(file->path, O_RDONLY | O_CLOEXEC);
	_cleanup_buf_ struct buf footer = { 0 };
	struct err err = ERR_INIT;
	json_t *fields = NULL;
	if (fd >= 0 && parquet_footer_read(fd, (int64_t)file->segment->bytes, &footer, &err) == 0)
		(void)parquet_fields(buf_str(&footer), &fields, &err);
	return fields;
}

static bool add_file(struct duck_keys *k, uint32_t at)
{
	_cleanup_(reading_end) struct reading r = { .keys = k, .file = k->files.v[at] };
	_cleanup_json_ json_t *fields = fields_of(r.file);
	if (!data_get(fields, "0.id") ||
	    !find_columns(k, (struct duck_keyed_file){ r.file, fields }, r.columns))
		return false;
	for (size_t c = 0; !k->pages.n && c < k->n_columns; c++)
		k->columns[c] = (struct key_column){ r.file->segment->columns[r.columns[c]].kind,
			                             INT64_MAX, INT64_MIN, false };
	r.reader.once = true;
	for (uint32_t g = 0; g < r.file->segment->n_groups; g++) {
		struct scan_block *pages[COLUMNS_MAX] = { 0 };
		if (!read_pages(&r, g, pages))
			return false;
		add_group(k, pages, at);
	}
	return true;
}

struct duck_keys *duck_keys_open(const json_t *fields, const char *const *paths, size_t n)
{
	_cleanup_(duck_keys_closep) struct duck_keys *k = xcalloc(1, sizeof(*k));
	uint64_t rows = 0;
	k->fields = fields;
	k->n_columns = json_array_size(fields);
	if (n > DUCK_KEYS_FILES_MAX || !k->n_columns || k->n_columns > COLUMNS_MAX)
		return NULL;
	for (size_t i = 0; i < n; i++) {
		struct scan_file *file = NULL;
		if (scan_cache_open(paths[i], &file, &(struct err)ERR_INIT) < 0)
			return NULL;
		vec_push(&k->files, file);
		rows += file->segment->rows;
		if (!file->parquet || rows > DUCK_KEYS_MAX)
			return NULL;
		scan_object_prefetch(file->path, 0, (int64_t)file->segment->bytes);
	}
	for (k->n_slots = 4; k->n_slots < 4 * rows;)
		k->n_slots *= 2;
	k->slots = xcalloc(k->n_slots, sizeof(*k->slots));
	for (uint32_t i = 0; i < n; i++)
		if (!add_file(k, i))
			return NULL;
	return TAKE_PTR(k);
}

void duck_keys_close(struct duck_keys *k)
{
	if (!k)
		return;
	release_pages(k->pages.v, k->pages.n);
	for (size_t i = 0; i < k->files.n; i++)
		scan_cache_release(&k->files.v[i]->block);
	vec_free(&k->pages);
	vec_free(&k->files);
	vec_free(&k->keys);
	free(k->slots);
	free(k);
}

static bool may_have_keys(const struct reading *r, uint32_t group)
{
	for (size_t c = 0; c < r->keys->n_columns; c++) {
		const struct key_column *column = &r->keys->columns[c];
		const struct segment_page_info z = scan_parquet_zone(
			(struct scan_address){ r->file, r->columns[c], group, NULL });
		if (!z.unknown && !(z.nulls && column->nulls) &&
		    (z.min > column->max || z.max < column->min))
			return false;
	}
	return true;
}

void duck_keys_announce(const struct duck_keys *k, struct duck_keyed_file f)
{
	struct reading r = { .keys = k, .file = f.file };
	if (find_columns(k, f, r.columns) && f.file->segment->n_groups && may_have_keys(&r, 0))
		announce(&r, 0);
}

/* A chunk is up to CHUNK_GROUPS row groups. A position in it is a group's times SEGMENT_GROUP_ROWS, plus a row. */
struct chunk {
	struct reading *reading;
	struct duck_key_search *search;
	uint32_t first, n;
	uint64_t starts[CHUNK_GROUPS + 1]; /* The positions of the row groups in the file. */
};

static bool read_group(const struct chunk *c, uint32_t g, struct scan_block **ret)
{
	if (c->search->cancelled && *c->search->cancelled)
		return err_set(&c->reading->reader.err, -ECANCELED, "cancelled") == 0;
	return read_pages(c->reading, c->first + g, ret);
}

static void check_row(const struct chunk *c, struct scan_block *const *pages, uint32_t g,
                      size_t row)
{
	const struct duck_keys *k = c->reading->keys;
	const uint32_t slot = *find_slot(k, pages, row, hash_row(k, pages, row));
	c->search->hashed++;
	if (slot)
		c->search->found(c->search->arg, c->starts[g] + row, k->keys.v[slot - 1].newest);
}

static void check_all(const struct chunk *c)
{
	struct scan_block *pages[COLUMNS_MAX] = { 0 };
	for (uint32_t g = 0; g < c->n; g++) {
		if (!may_have_keys(c->reading, c->first + g))
			continue;
		if (!read_group(c, g, pages))
			return;
		for (size_t row = 0; row < c->starts[g + 1] - c->starts[g]; row++)
			check_row(c, pages, g, row);
		release_pages(pages, c->reading->keys->n_columns);
	}
}

/* The low bits of the result select the bucket, and the entry stores the high bits. */
static uint32_t short_hash(uint64_t hash)
{
	return (uint32_t)(hash >> 32);
}

static uint32_t *hash_chunk(const struct chunk *c)
{
	const struct duck_keys *k = c->reading->keys;
	autofree uint32_t *hashes = xcalloc(c->starts[c->n] - c->starts[0], sizeof(*hashes));
	struct scan_block *pages[COLUMNS_MAX] = { 0 };
	size_t n = 0;
	for (uint32_t g = c->first; g < c->first + c->n;
	     g = scan_parquet_span_end(c->reading->file, g))
		announce(c->reading, g);
	for (uint32_t g = 0; g < c->n; g++) {
		if (!read_group(c, g, pages))
			return NULL;
		for (size_t row = 0; row < c->starts[g + 1] - c->starts[g]; row++)
			hashes[n++] = short_hash(hash_row(k, pages, row));
		release_pages(pages, k->n_columns);
	}
	c->search->hashed += n;
	return TAKE_PTR(hashes);
}

static struct scan_block *build_index(const struct chunk *c, struct scan_block **slot)
{
	const size_t rows = c->starts[c->n] - c->starts[0];
	autofree uint32_t *hashes = hash_chunk(c);
	uint32_t n_buckets = 1;
	if (!hashes)
		return NULL;
	while ((size_t)n_buckets * BUCKET_ROWS < rows)
		n_buckets *= 2;
	const size_t bytes = sizeof(struct index) + (n_buckets + 1 + rows) * sizeof(uint32_t);
	struct index *x = xcalloc(1, bytes);
	uint32_t *entries = x->starts + n_buckets + 1;
	x->n_buckets = n_buckets;
	for (size_t i = 0; i < rows; i++)
		x->starts[hashes[i] & (n_buckets - 1)]++;
	for (uint32_t b = 0; b < n_buckets; b++)
		x->starts[b + 1] += x->starts[b];
	/* Each bucket is filled from its end, which leaves its start. */
	const uint32_t *hash = hashes;
	for (uint32_t g = 0; g < c->n; g++)
		for (uint32_t row = 0; row < c->starts[g + 1] - c->starts[g]; row++, hash++)
			entries[--x->starts[*hash & (n_buckets - 1)]] =
				(*hash & ~(uint32_t)POSITION_MASK) | (g * SEGMENT_GROUP_ROWS + row);
	return scan_cache_put_as(scan_cache_priority(bytes, 1 + c->search->all_rows / rows), slot,
	                         x, bytes);
}

static int by_position(const void *left, const void *right)
{
	const uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;
	return (a > b) - (a < b);
}

/* Keys with equal hashes name a row twice, so at most as many are collected as a plain check would read. */
static void check_candidates(const struct chunk *c, const struct index *x)
{
	const struct duck_keys *k = c->reading->keys;
	const uint32_t *entries = x->starts + x->n_buckets + 1;
	VEC(uint32_t) found = { 0 };
	size_t visited = 0;
	for (size_t i = 0; i < k->keys.n && visited <= x->starts[x->n_buckets]; i++) {
		const uint32_t hash = short_hash(k->keys.v[i].hash),
			       *start = &x->starts[hash & (x->n_buckets - 1)];
		visited += start[1] - start[0];
		for (uint32_t e = start[0]; e < start[1]; e++)
			if ((entries[e] ^ hash) <= POSITION_MASK)
				vec_push(&found, entries[e] & POSITION_MASK);
	}
	if (visited > x->starts[x->n_buckets]) {
		found.n = 0;
		check_all(c);
	}
	if (found.n)
		qsort(found.v, found.n, sizeof(*found.v), by_position);
	struct scan_block *pages[COLUMNS_MAX] = { 0 };
	for (size_t i = 0; i < found.n && read_group(c, found.v[i] / SEGMENT_GROUP_ROWS, pages);) {
		const uint32_t g = found.v[i] / SEGMENT_GROUP_ROWS;
		for (; i < found.n && found.v[i] / SEGMENT_GROUP_ROWS == g; i++)
			check_row(c, pages, g, found.v[i] % SEGMENT_GROUP_ROWS);
		release_pages(pages, k->n_columns);
	}
	vec_free(&found);
}

static struct segment_page_info no_zone(const void *arg, uint32_t group)
{
	(void)arg, (void)group;
	return (struct segment_page_info){ .unknown = true };
}

/* The indexes of a file take the slots of a derived column. */
static struct scan_block **slots_of(const struct reading *r)
{
	_cleanup_buf_ struct buf name = BUF_INIT(256);
	(void)buf_adds(&name, "\001keys");
	for (size_t c = 0; c < r->keys->n_columns; c++)
		(void)buf_addf(&name, " %u", r->columns[c]);
	return scan_cache_derived(r->file, buf_cstr(&name), no_zone, NULL).pages;
}

static void search_chunk(const struct chunk *c)
{
	const uint64_t rows = c->starts[c->n] - c->starts[0];
	if (rows < INDEXED_ROWS_MIN || rows < ROWS_PER_KEY * c->reading->keys->keys.n) {
		check_all(c);
		return;
	}
	struct scan_block **slot = &slots_of(c->reading)[c->first], *index = scan_cache_get(slot);
	for (uint32_t g = 0; !index && !c->reading->reader.err.code && g < c->n; g++)
		if (may_have_keys(c->reading, c->first + g))
			index = build_index(c, slot);
	if (index)
		check_candidates(c, index->data);
	scan_cache_release(index);
}

int duck_keys_search(const struct duck_keys *k, struct duck_keyed_file f, struct duck_key_search *s,
                     struct err *err)
{
	const struct segment *segment = f.file->segment;
	_cleanup_(reading_end) struct reading r = { .keys = k, .file = f.file };
	INVARIANT(find_columns(k, f, r.columns), err);
	r.reader.groups = s->all_rows / SEGMENT_GROUP_ROWS;
	struct chunk c = { .reading = &r, .search = s };
	for (; k->keys.n && !r.reader.err.code && c.first < segment->n_groups; c.first += c.n) {
		c.starts[0] = c.starts[c.n];
		c.n = MIN(segment->n_groups - c.first, CHUNK_GROUPS);
		for (uint32_t g = 0; g < c.n; g++)
			c.starts[g + 1] = c.starts[g] + segment->group_rows[c.first + g];
		search_chunk(&c);
	}
	return r.reader.err.code ? err_set(err, r.reader.err.code, "%s", r.reader.err.msg) : 0;
}
