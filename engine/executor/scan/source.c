#include "engine/executor/scan/source.h"

#include <errno.h>
#include <pthread.h>
#include <strings.h>
#include <unistd.h>

#include "engine/common/rpc.h"
#include "engine/executor/scan/deletes.h"
#include "engine/executor/scan/parquet.h"
#include "lib/base/fd.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

static struct {
	pthread_mutex_t lock;
	struct map *sources;
} registry = { .lock = PTHREAD_MUTEX_INITIALIZER };

struct scan_source *scan_source_new(void)
{
	struct scan_source *s = xcalloc(1, sizeof(*s));
	s->refs = s->column_users = 1;
	fd_random_hex(s->token, SCAN_TOKEN_LEN / 2);
	pthread_mutex_lock(&registry.lock);
	registry.sources = registry.sources ? registry.sources : map_new(NULL);
	map_put(registry.sources, s->token, s);
	pthread_mutex_unlock(&registry.lock);
	return s;
}

struct scan_source *scan_source_find(const char *token)
{
	pthread_mutex_lock(&registry.lock);
	struct scan_source *s = registry.sources ? map_get(registry.sources, token) : NULL;
	if (s)
		s->refs++;
	pthread_mutex_unlock(&registry.lock);
	return s;
}

void scan_progress(const void *task, uint64_t *ret_scanned, uint64_t *ret_rows)
{
	void *value = NULL;
	*ret_scanned = *ret_rows = 0;
	pthread_mutex_lock(&registry.lock);
	for (size_t at = 0; registry.sources && map_next(registry.sources, &at, NULL, &value);) {
		struct scan_source *s = value;
		if (s->task != task)
			continue;
		const uint64_t rows = s->counters[SCAN_ROWS_TOTAL], begun = s->units_begun,
			       planned = s->units_planned;
		*ret_rows += rows;
		if (planned)
			*ret_scanned += begun < planned ? rows * begun / planned : rows;
	}
	pthread_mutex_unlock(&registry.lock);
}

void scan_part_release(struct scan_part *part)
{
	scan_cache_release(TAKE_PTR(part->deletes));
	free(TAKE_PTR(part->derived));
	if (part->file && part->is_temporary) {
		(void)unlink(part->file->path);
		scan_cache_forget(part->file->path);
	}
	if (part->file)
		scan_cache_release(&TAKE_PTR(part->file)->block);
}

static void free_map(struct scan_origin *map, size_t n)
{
	for (size_t i = 0; i < n; i++)
		scan_origin_release(&map[i]);
	free(map);
}

static void free_codes(struct scan_column *c)
{
	for (size_t i = 0; i < c->dictionary.n; i++)
		free((void *)c->dictionary.v[i].p);
	vec_free(&c->dictionary);
}

static void release_columns(struct scan_source *s)
{
	if (--s->column_users)
		return;
	for (size_t i = 0; i < s->columns.n; i++) {
		free(s->columns.v[i].name);
		free(s->columns.v[i].type_name);
		free(s->columns.v[i].of);
		free(s->columns.v[i].of_type);
		scan_path_freep(&s->columns.v[i].path);
		free_codes(&s->columns.v[i]);
	}
	for (size_t i = 0; i < s->schemas.n; i++)
		free_map(s->schemas.v[i].map, s->columns.n);
	vec_free(&s->columns);
	vec_free(&s->schemas);
	free(s);
}

void scan_source_release(struct scan_source *s)
{
	pthread_mutex_lock(&registry.lock);
	bool last = --s->refs == 0 && map_del(registry.sources, s->token);
	pthread_mutex_unlock(&registry.lock);
	if (!last)
		return;
	for (size_t i = 0; i < s->parts.n; i++)
		scan_part_release(&s->parts.v[i]);
	for (size_t i = 0; i < s->units.n; i++)
		free(s->units.v[i].mask);
	for (size_t i = 0; i < s->filters.n; i++)
		scan_predicate_free(s->filters.v[i]);
	for (size_t i = 0; i < s->certain.n; i++)
		scan_predicate_free(s->certain.v[i]);
	vec_free(&s->certain);
	vec_free(&s->parts);
	vec_free(&s->units);
	vec_free(&s->filters);
	struct scan_source *lender = s->lender;
	release_columns(lender ? lender : s);
	if (lender)
		free(s);
}

int scan_source_add_column(struct scan_source *s, const char *name, const char *type,
                           struct err *err)
{
	struct scan_column c = { 0 };
	if (!scan_type_parse(type, &c.type))
		return err_set(err, -EIO, "Cannot scan column '%s' of type %s", name, type);
	c.name = xstrdup(name);
	c.type_name = xstrdup(type);
	vec_push(&s->columns, c);
	return 0;
}

bool scan_source_add_path(struct scan_source *s, const json_t *column, const char *stored_type)
{
	struct scan_column c = { 0 };
	if (scan_type_parse(data_text(column, "type"), &c.type))
		c.path = scan_path_new(json_object_get(column, "path"), stored_type, &c.type);
	if (!c.path)
		return false;
	c.name = xstrdup(data_text(column, "name"));
	c.type_name = xstrdup(data_text(column, "type"));
	c.of = xstrdup(data_text(column, "path.of"));
	c.of_type = xstrdup(stored_type);
	vec_push(&s->columns, c);
	return true;
}

size_t scan_source_column(const struct scan_source *s, const char *name)
{
	size_t i = 0;
	while (i < s->columns.n && strcasecmp(s->columns.v[i].name, name) != 0)
		i++;
	return i;
}

size_t scan_source_stored(const struct scan_source *s, const char *name)
{
	size_t column = scan_source_column(s, name);
	for (size_t i = 0; column < s->columns.n && i < s->schemas.n; i++)
		if (s->schemas.v[i].map[column].kind == SCAN_VIRTUAL)
			return s->columns.n;
	return column;
}

/* Kernels trust the kind of a page, which a footer states apart from the type. */
static bool is_readable(const struct scan_column *c, const struct scan_origin *o,
                        const struct segment *segment)
{
	if (o->column < 0)
		return o->kind == SCAN_CONSTANT ||
		       (o->kind == SCAN_VIRTUAL && c->type.kind == SEGMENT_INT);
	const enum segment_kind kind = segment->columns[o->column].kind;
	if (o->kind == SCAN_PATH || o->kind == SCAN_FROM_TEXT)
		return kind == SEGMENT_BYTES;
	return kind == c->type.kind || (kind == SEGMENT_INT && c->type.kind == SEGMENT_WIDE);
}

const struct scan_origin *scan_source_map(struct scan_source *s, const struct scan_file *file,
                                          scan_origin_fn origin, void *arg)
{
	struct scan_origin *map = xcalloc(s->columns.n + 1, sizeof(*map));
	for (size_t i = 0; i < s->columns.n; i++) {
		if (origin(arg, i, &map[i]) &&
		    is_readable(&s->columns.v[i], &map[i], file->segment))
			continue;
		free_map(map, s->columns.n);
		return NULL;
	}
	vec_push(&s->schemas, (struct scan_schema){ .map = map });
	return map;
}

struct place { /* a column of a part */
	const struct scan_source *source;
	const struct scan_part *part;
	size_t column;
};

static bool origin_by_name(void *arg, size_t column, struct scan_origin *ret)
{
	struct place *p = arg;
	const struct segment *segment = p->part->file->segment;
	const struct scan_column *c = &p->source->columns.v[p->column = column];
	/* A dropped column may have had the name of the row id. */
	const bool row_id = p->part->number && strcmp(c->name, RPC_ROW_ID) == 0;
	ret->column = row_id ? -1 : segment_find(segment, c->path ? c->of : c->name);
	ret->kind = ret->column < 0 ? SCAN_VIRTUAL : c->path ? SCAN_PATH : SCAN_STORED;
	if (ret->column < 0)
		return row_id || strcmp(c->name, SCAN_OP) == 0 ||
		       strcmp(c->name, SCAN_VERSION) == 0;
	return strcmp(segment->columns[ret->column].type, c->path ? c->of_type : c->type_name) == 0;
}

static int map_by_name(struct scan_source *s, struct scan_part *part, struct err *err)
{
	const uint64_t hash = part->file->segment->schema;
	for (size_t i = 0; hash && i < s->schemas.n; i++) {
		part->map = s->schemas.v[i].map;
		if (s->schemas.v[i].hash == hash)
			return 0;
	}
	struct place last = { s, part, 0 };
	part->map = scan_source_map(s, part->file, origin_by_name, &last);
	if (!part->map) {
		const struct scan_column *c = &s->columns.v[last.column];
		return err_set(err, -EIO, "segment %s has no column '%s' of type %s",
		               part->file->path, c->path ? c->of : c->name,
		               c->path ? c->of_type : c->type_name);
	}
	s->schemas.v[s->schemas.n - 1].hash = hash;
	return 0;
}

static struct segment_page_info derived_zone(const void *arg, uint32_t group)
{
	const struct place *p = arg;
	const struct scan_column *c = &p->source->columns.v[p->column];
	const struct scan_origin *o = &p->part->map[p->column];
	const struct segment *segment = p->part->file->segment;
	if (p->part->is_parquet && o->column >= 0) /* scan_parquet_part_zone() knows more */
		return (struct segment_page_info){ .min = INT64_MIN,
			                           .max = INT64_MAX,
			                           .unknown = true };
	return o->kind == SCAN_PATH ? scan_path_zone(c->path, segment, (uint32_t)o->column, group)
	                            : scan_origin_zone(o, c->type.kind, segment, group);
}

static void open_derived(const struct scan_source *s, struct scan_part *part)
{
	for (size_t i = 0; i < s->columns.n; i++) {
		const struct scan_column *c = &s->columns.v[i];
		if (part->map[i].kind < SCAN_PATH)
			continue;
		/* The column's name stands for its path, and for the dictionary of its codes. */
		autofree char *origin = scan_origin_name(&part->map[i], c->type.kind),
			      *key = xasprintf("%s %s", origin, c->name);
		if (!part->derived)
			part->derived = xcalloc(s->columns.n, sizeof(*part->derived));
		part->derived[i] = scan_cache_derived(part->file, key, derived_zone,
		                                      &(struct place){ s, part, i });
	}
}

int scan_source_add_part(struct scan_source *s, struct scan_part *part, struct err *err)
{
	const struct segment *segment = part->file->segment;
	uint32_t number = (uint32_t)s->parts.n;
	part->zones = segment->pages;
	part->is_parquet = part->file->parquet != NULL;
	part->n_groups = segment->n_groups;
	vec_push(&s->parts, *part);
	part->file = NULL;
	part->deletes = NULL;
	int rc = part->map ? 0 : map_by_name(s, &s->parts.v[number], err);
	if (rc < 0)
		return rc;
	open_derived(s, &s->parts.v[number]);
	uint64_t first = 0;
	for (uint32_t g = 0; g < segment->n_groups; first += segment->group_rows[g++])
		vec_push(&s->units, (struct scan_unit){ number, g, segment->group_rows[g],
		                                        segment->group_rows[g], NULL, first });
	s->estimate = s->rows += segment->rows;
	atomic_store_explicit(&s->counters[SCAN_ROWS_TOTAL], s->rows, memory_order_relaxed);
	return 0;
}

struct scan_source *scan_source_excerpt(struct scan_source *from, const uint32_t *parts, size_t n)
{
	struct scan_source *s = scan_source_new();
	s->lender = from->lender ? from->lender : from;
	s->lender->column_users++;
	s->columns = from->columns;
	s->schemas = from->schemas;
	for (size_t i = 0; i < n; i++) {
		struct scan_part part = from->parts.v[parts[i]];
		const struct scan_deletes *d = part.deletes ? part.deletes->data : NULL;
		scan_cache_pin(&part.file->block);
		if (d) /* a block outside the cache cannot be pinned twice */
			part.deletes = scan_cache_put(NULL, memcpy(xmalloc(d->bytes), d, d->bytes),
			                              d->bytes);
		part.derived = NULL;
		part.vectors = NULL;
		(void)scan_source_add_part(s, &part, NULL); /* only a part without a map can fail */
	}
	return s;
}

size_t scan_column_seek(const struct scan_column *c, struct str value)
{
	size_t low = 0, high = c->dictionary.n;
	while (low < high) {
		size_t middle = (low + high) / 2;
		if (segment_compare(c->dictionary.v[middle], value) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* As segment_column's `values`: of the part, or of this group's span in a Parquet file. */
static struct str listed_values(const struct scan_part *part, size_t column, uint32_t group)
{
	const struct segment_page *p = part->map[column].constant;
	if (!p && part->is_parquet) {
		const struct scan_address a = { part->file, (uint32_t)part->map[column].column,
			                        group, NULL };
		const struct segment *cached = scan_parquet_cached(a, &group);
		return cached ? cached->columns->values : (struct str){ 0 };
	}
	if (!p)
		return part->file->segment->columns[part->map[column].column].values;
	const size_t len = strlen(p->bytes);
	return len == p->offsets[1] ? (struct str){ p->bytes, len + !p->valid } : (struct str){ 0 };
}

static void add_code(struct scan_column *c, struct str value)
{
	const size_t at = scan_column_seek(c, value), after = c->dictionary.n - at;
	if (after && str_eq(c->dictionary.v[at], value))
		return;
	(void)vec_more(&c->dictionary);
	memmove(&c->dictionary.v[at + 1], &c->dictionary.v[at], after * sizeof(value));
	c->dictionary.v[at] = (struct str){ xstrndup(value.p, value.len), value.len };
}

/* No footer lists the values of a path, but its pages may be in memory. A longer scan aggregates by itself. */
static bool add_codes_of_page(struct scan_source *s, const struct scan_unit *u, size_t column)
{
	enum { UNITS_MAX = 256 };
	struct scan_block *block =
		scan_cache_get(&scan_part_pages(&s->parts.v[u->part], column).pages[u->group]);
	const struct segment_page *page = block ? block->data : NULL;
	bool listed = page && page->entries <= SEGMENT_VALUES_MAX && s->units.n <= UNITS_MAX;
	for (size_t i = 0; listed && i < page->entries; i++) {
		const struct str value = segment_entry(page, i);
		listed = value.len <= UINT8_MAX && !memchr(value.p, 0, value.len);
		if (listed)
			add_code(&s->columns.v[column], value);
	}
	scan_cache_release(block);
	return listed;
}

static bool add_codes(struct scan_source *s, size_t column)
{
	struct scan_column *c = &s->columns.v[column];
	const char *merged = NULL;
	for (size_t i = 0; i < s->units.n && c->dictionary.n <= SEGMENT_VALUES_MAX;
	     i = c->path ? i + 1 : scan_source_span_end(s, s->units.v, i)) {
		const struct scan_unit *u = &s->units.v[i];
		const struct scan_part *part = &s->parts.v[u->part];
		if (part->map[column].kind == SCAN_PATH) {
			if (!add_codes_of_page(s, u, column))
				return false;
			continue;
		}
		const struct str values = listed_values(part, column, u->group);
		if (!values.p)
			return false;
		for (size_t at = 0; values.p != merged && at < values.len;
		     at += strlen(values.p + at) + 1)
			add_code(c, str_of(values.p + at));
		merged = values.p;
	}
	return c->dictionary.n <= SEGMENT_VALUES_MAX;
}

void scan_source_use_codes(struct scan_source *s, size_t column)
{
	if (s->columns.v[column].type.id == XCHG_VARCHAR && !add_codes(s, column))
		free_codes(&s->columns.v[column]);
}

size_t scan_source_span_end(const struct scan_source *s, const struct scan_unit *units, size_t unit)
{
	const struct scan_unit *u = &units[unit];
	const struct scan_part *part = &s->parts.v[u->part];
	const uint32_t end = part->is_parquet ? scan_parquet_span_end(part->file, u->group) : 0;
	do
		unit++;
	while (unit < s->units.n && units[unit].part == u->part && units[unit].group > u->group &&
	       units[unit].group < end);
	return unit;
}

void scan_source_sample(struct scan_source *s, uint64_t rows, unsigned phase)
{
	size_t n = s->units.n, kept = 0, slots = 2 * (s->rows ? n * rows / s->rows : 0);
	slots = slots < 2 ? 2 : slots;
	slots = slots > n || s->rows <= 2 * rows ? n : slots;
	s->estimate = 0;
	for (size_t slot = phase; slot < slots; slot += 2) {
		size_t i = slot * n / slots;
		s->estimate += s->units.v[i].rows;
		s->units.v[kept++] = s->units.v[i];
	}
	s->units.n = kept;
}
