#include "engine/executor/preagg/key.h"

#include <errno.h>
#include <math.h>
#include <sys/param.h>

#include "engine/common/types/divisor.h"
#include "engine/executor/preagg/expr.h"
#include "engine/executor/preagg/selected.h"
#include "engine/executor/scan/elements.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

enum {
	DENSE_CODES_MIN = 4096, /* so many are cheap, however few the rows */
	DENSE_CODES_MAX = 1 << 22,
	DENSE_ROWS_PER_CODE = 4,
	DENSE_CODES_PER_VALUE = 4,
	SPARSE_ROWS = 16, /* for each selected one: only those are converted */
	AHEAD = 16,
	SAMPLED_GROUPS = 3,
	SELECTED_SHARE =
		512, /* The codes of a key's selected rows get this fraction of the memory. */
	ZONE_CODES_MAX = 128, /* are compared, to spare a page */
};

#define MINUTE_US 60000000LL
#define HOUR_US (60 * MINUTE_US)
#define DAY_US PREAGG_DAY_US

static int open_truncated(struct preagg_key *k, struct preagg_zone z, int64_t seconds,
                          struct err *err)
{
	if (z.min > z.max)
		z.min = z.max = 0;
	if (__builtin_mul_overflow(seconds, 1000000, &k->unit) || k->unit <= 0 ||
	    k->unit % MINUTE_US || DAY_US % k->unit || z.min < INT64_MIN / 4 ||
	    z.max > INT64_MAX / 4 || (z.max - z.min) / k->unit >= DENSE_CODES_MAX ||
	    (z.max - z.min) / MINUTE_US >= INT32_MAX - DAY_US / MINUTE_US)
		return err_set(err, -E2BIG, "'%s' spans too many periods", k->about->name);
	k->min = z.min - (z.min % k->unit + k->unit) % k->unit;
	k->max_code = (uint32_t)((z.max - k->min) / k->unit) + 1;
	return 0;
}

/* Returns true if all cuts near the zone are multiples of the unit. */
static bool is_aligned(const struct preagg_component *period, struct preagg_zone z, int64_t unit)
{
	for (size_t i = 0; i < period->cuts.n; i++) {
		const __int128 cut = period->cuts.v[i];
		if (cut + unit > z.min && cut - unit < z.max && period->cuts.v[i] % unit)
			return false;
	}
	return true;
}

int preagg_key_open_instants(struct preagg_key *k, const struct preagg_job *job, struct err *err)
{
	static const int64_t units[] = { DAY_US, HOUR_US };
	const struct preagg_component *period = preagg_key_component(k);
	const struct preagg_zone z = preagg_zone_of(job->source, k->column);
	for (size_t i = 0; i < ARRAY_LEN(units); i++) {
		k->by_cuts = !is_aligned(period, z, units[i]) ||
		             open_truncated(k, z, units[i] / 1000000, &(struct err)ERR_INIT) < 0;
		if (!k->by_cuts)
			return 0;
	}
	k->nulls = true;
	k->max_code = period->n_classes - 1;
	return preagg_key_classify(k, job, err);
}

static int open_dictionary(struct preagg_key *k, const struct preagg_job *job, struct err *err)
{
	k->dictionary = preagg_dictionary_open(data_get_int(job->scan, "table", 0), k->about,
	                                       (size_t)job->memory_limit / PREAGG_DICTIONARY_SHARE);
	return k->dictionary ? 0
	                     : err_set(err, -E2BIG, "the dictionary of '%s' exceeds its memory",
	                               k->about->name);
}

static int open_elements(struct preagg_key *k, const struct preagg_job *job, struct err *err)
{
	k->unnests = k->nulls = true;
	k->computed.name = k->about->name;
	k->computed.type_name = scan_element_type(k->about->type_name, &k->computed.type);
	k->about = &k->computed;
	return k->computed.type_name ? open_dictionary(k, job, err)
	                             : err_set(err, -EINVAL, "the elements of '%s' cannot be a key",
	                                       k->about->name);
}

/* Whether integers are their own codes. A task that reads a part of a table may have few rows for each key of a join. If the keys fill
 * their range, a dictionary would then be as large as that range, and cost a hash for each row. */
static bool is_dense(const json_t *key, uint64_t span, uint64_t rows)
{
	const uint64_t values = (uint64_t)data_get_int(key, "values", 0);
	const bool fills_range = span / DENSE_CODES_PER_VALUE < MIN(values, rows);
	return span < DENSE_CODES_MAX &&
	       (span < DENSE_CODES_MIN + rows / DENSE_ROWS_PER_CODE || fills_range);
}

int preagg_key_open(struct preagg_key *k, const struct preagg_job *job, const json_t *json,
                    struct err *err)
{
	struct scan_source *s = job->source;
	k->json = json;
	k->unit = 1;
	k->step =
		json_object_get(json, "column") ? SIZE_MAX : (size_t)data_get_int(json, "step", -1);
	k->is_compound = json_object_get(json, "match");
	if (k->is_compound) {
		k->computed.type_name = (char *)"INTEGER";
		k->about = &k->computed;
		return 0;
	}
	if (preagg_key_is_computed(k)) {
		const json_t *step = json_array_get(json_object_get(job->scan, "steps"), k->step);
		k->computed = (struct scan_column){ .name = (char *)"an expression",
			                            .type_name = (char *)data_text(step, "type") };
		k->about = &k->computed;
		return 0;
	}
	k->column = scan_source_stored(s, data_text(json, "column"));
	k->about = k->column < s->columns.n ? &s->columns.v[k->column] : NULL;
	if (k->about && data_get_bool(json, "unnests", false))
		return open_elements(k, job, err);
	if (!k->about || scan_is_float(&k->about->type) || k->about->type.id == XCHG_NESTED)
		return err_set(err, -EINVAL, "'%s' cannot be a key", data_text(json, "column"));
	struct preagg_zone z = preagg_zone_of(s, k->column);
	uint64_t span = z.min <= z.max ? (uint64_t)z.max - (uint64_t)z.min : 0;
	k->nulls = z.nulls;
	k->by_cuts = k->about->type.id == XCHG_TIMESTAMP && data_is(json, "component", "period");
	if (k->by_cuts)
		return 0;
	if (k->about->type.id == XCHG_TIMESTAMP && data_get_int(json, "seconds", 0))
		return open_truncated(k, z, data_get_int(json, "seconds", 0), err);
	if (k->about->type.kind == SEGMENT_INT && is_dense(json, span, s->rows)) {
		k->min = z.min;
		k->max_code = z.min <= z.max ? (uint32_t)span + 1 : 0;
		return 0;
	}
	return open_dictionary(k, job, err);
}

double preagg_key_matching_groups(const struct preagg_key *k, struct scan_source *s)
{
	double matches = (double)data_get_int(k->json, "matches", 0),
	       values = (double)data_get_int(k->json, "values", 0);
	if (!k->dictionary || matches <= 0 || values <= 0 || s->units.n <= SAMPLED_GROUPS)
		return 1;
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = scan_cursor_new(s);
	const struct preagg_zone all = preagg_zone_of(s, k->column);
	double share = 0; /* of the values, in a row group */
	for (size_t i = 1; i <= SAMPLED_GROUPS; i++) {
		scan_cursor_move(c, &s->units.v[i * s->units.n / (SAMPLED_GROUPS + 1)]);
		const struct segment_page_info z = scan_cursor_zone(c, k->column);
		const struct segment_page *page = k->about->type.kind == SEGMENT_BYTES
		                                          ? scan_cursor_page(c, k->column)
		                                          : NULL;
		const uint32_t entries = !page ? 0
		                         : page->shared
		                                 ? segment_page_zone(SEGMENT_BYTES, page).entries
		                                 : page->entries;
		share += page ? (double)entries / values
		              : ((double)z.max - (double)z.min + 1) /
		                         ((double)all.max - (double)all.min + 1);
	}
	return share > 0 ? 1 - pow(fmax(1 - share / (double)SAMPLED_GROUPS, 0), matches) : 1;
}

void preagg_key_close(struct preagg_key *k)
{
	preagg_dictionary_close(k->dictionary);
	scan_cache_release(k->block);
	preagg_selected_free(k->selected);
	free((void *)k->used);
	for (size_t i = 0; i < k->links.n; i++)
		free(k->links.v[i].offsets);
	vec_free(&k->links);
	if (k->unnests)
		free(k->computed.type_name);
}

/* Returns the greatest code. */
SEGMENT_INLINE uint32_t widen_selected(unsigned width, struct segment_page p, const uint16_t *rows,
                                       size_t n, uint32_t offset, uint32_t *restrict out)
{
	uint32_t most = 0;
	for (size_t i = 0; i < n; i++) {
		const uint32_t code = (offset + (uint32_t)segment_load(p.codes, width, rows[i])) &
		                      -(uint32_t)!segment_is_null(&p, rows[i]);
		out[rows[i]] = code;
		most = code > most ? code : most;
	}
	return most;
}

SEGMENT_INLINE void widen(unsigned width, const struct segment_page *p, uint32_t offset,
                          uint32_t *restrict out)
{
	const struct segment_page page = *p;
	for (size_t row = 0; row < page.rows; row++)
		out[row] = offset + (uint32_t)segment_load(page.codes, width, row);
	preagg_clear_nulls(p, out);
}

SEGMENT_INLINE void divide_rows(unsigned width, const struct segment_page *p, int64_t min,
                                uint64_t unit, uint32_t *restrict out)
{
	const struct segment_page page = *p;
	uint64_t offset = (uint64_t)page.base - (uint64_t)min + unit;
	for (size_t row = 0; row < page.rows; row++)
		out[row] = (uint32_t)((offset + segment_load(page.codes, width, row)) / unit);
}

/* From the codes of minutes to those of longer periods. The product is exact below 2^31. */
static void divide_minutes(uint32_t minutes, size_t n, uint32_t *codes)
{
	const double share = 1.0 / minutes;
	for (size_t row = 0; row < n; row++)
		codes[row] = (uint32_t)(int32_t)(((double)((codes[row] - 1) & INT32_MAX) + 0.5) *
		                                 share) +
		             1;
}

/* A constant divisor becomes a multiplication. */
static void truncate_rows(const struct preagg_key *k, const struct segment_page *p, uint32_t *out)
{
	if (k->unit == DAY_US)
		SEGMENT_BY_WIDTH(p->width, divide_rows, p, k->min, DAY_US, out);
	else if (k->unit == HOUR_US)
		SEGMENT_BY_WIDTH(p->width, divide_rows, p, k->min, HOUR_US, out);
	else
		SEGMENT_BY_WIDTH(p->width, divide_rows, p, k->min, MINUTE_US, out);
	if (k->unit != DAY_US && k->unit != HOUR_US && k->unit != MINUTE_US)
		divide_minutes((uint32_t)(k->unit / MINUTE_US), p->rows, out);
	preagg_clear_nulls(p, out);
}

/* Returns the greatest code. */
static uint64_t truncate_selected(const struct preagg_key *k, const struct segment_page *p,
                                  const uint16_t *rows, size_t n, uint32_t *restrict out)
{
	const struct types_divisor unit = types_divisor_of((uint64_t)k->unit);
	uint64_t most = 0;
	for (size_t i = 0; i < n; i++) {
		const uint64_t since = (uint64_t)segment_int(p, rows[i]) - (uint64_t)k->min,
			       code = segment_is_null(p, rows[i])
		                              ? 0
		                              : types_divide64(since & INT64_MAX, unit) + 1;
		out[rows[i]] = (uint32_t)code;
		most = code > most ? code : most;
	}
	return most;
}

/* Codes index arrays, and a damaged page may have some beyond its zone map. */
SEGMENT_INLINE bool is_within(unsigned width, struct preagg_view v, size_t rows, uint32_t max_code)
{
	uint32_t beyond = v.offset > max_code, most = max_code - v.offset;
	uint16_t narrow = 0;
	for (size_t row = 0; width <= sizeof(narrow) && row < rows; row++) {
		uint16_t code = (uint16_t)segment_load(v.stored, width, row);
		narrow = code > narrow ? code : narrow;
	}
	for (size_t row = 0; width > sizeof(narrow) && row < rows; row++)
		beyond |= (uint32_t)segment_load(v.stored, width, row) > most;
	return !beyond && narrow <= most;
}

/* Returns whether the codes are within the key's. */
static bool view_numbers(const struct preagg_key *k, const struct segment_page *p,
                         const uint16_t *rows, size_t n, uint32_t *scratch, struct preagg_view *ret)
{
	uint32_t offset = (uint32_t)((uint64_t)p->base - (uint64_t)k->min) + 1;
	const bool sparse = rows && n < p->rows / SPARSE_ROWS;
	if (sparse && k->unit == 1)
		return SEGMENT_BY_WIDTH(p->width, widen_selected, *p, rows, n, offset, scratch) <=
		       k->max_code;
	if (sparse)
		return truncate_selected(k, p, rows, n, scratch) <= k->max_code;
	if (k->unit > 1)
		truncate_rows(k, p, scratch);
	else if (p->valid)
		SEGMENT_BY_WIDTH(p->width, widen, p, offset, scratch);
	else
		*ret = (struct preagg_view){ p->codes, p->width, offset, NULL };
	return SEGMENT_BY_WIDTH(ret->width, is_within, *ret, p->rows, k->max_code);
}

/* Only the cuts within the page's zone are searched. */
static void view_instants(const struct preagg_key *k, const struct segment_page *p,
                          struct segment_page_info z, const uint16_t *rows, size_t n,
                          uint32_t *restrict out)
{
	const struct preagg_component *period = preagg_key_component(k);
	const bool known = !z.unknown && z.min <= z.max;
	const uint32_t first = known ? preagg_period_class(period, z.min) : 1,
		       last = preagg_period_class(period, known ? z.max : INT64_MAX);
	const int64_t *cuts = first < last ? period->cuts.v + first - 1 : NULL;
	for (size_t i = 0; i < (rows ? n : p->rows); i++) {
		const size_t row = rows ? rows[i] : i;
		out[row] = first +
		           (cuts ? preagg_count_up_to(cuts, last - first, segment_int(p, row)) : 0);
	}
	preagg_clear_nulls(p, out);
}

static void raise_max_code(struct preagg_key *k, uint32_t max)
{
	uint32_t known = k->max_code;
	while (known < max && !atomic_compare_exchange_weak(&k->max_code, &known, max))
		continue;
}

void preagg_key_by_row(struct preagg_key *k, const struct preagg_job *job)
{
	preagg_dictionary_close(k->dictionary);
	k->dictionary =
		preagg_dictionary_private((size_t)job->memory_limit / PREAGG_DICTIONARY_SHARE);
	k->by_row = true;
	preagg_selected_free(k->selected);
	k->selected = preagg_selected_new(job->source, (size_t)job->memory_limit / SELECTED_SHARE);
}

void preagg_key_cover(struct preagg_key *k, struct scan_source *s)
{
	const uint32_t max = k->dictionary && !k->by_row && !k->unnests
	                             ? preagg_dictionary_max_of_all(k->dictionary, s, k->column)
	                             : 0;
	raise_max_code(k, max);
	k->covered = max > 0;
}

static void encode_selected(struct preagg_key *k, struct scan_cursor *c)
{
	autofree uint32_t *codes = xmalloc(SEGMENT_GROUP_ROWS * sizeof(*codes));
	autofree uint16_t *rows = xmalloc((SEGMENT_GROUP_ROWS + 8) * sizeof(*rows));
	const size_t n = scan_kernels()->select(c->mask, segment_words(c->rows), rows);
	raise_max_code(k, preagg_dictionary_rows(k->dictionary, c, k->column, rows, n, codes));
	if (!c->reader.err.code)
		preagg_selected_add(k->selected, c, rows, n, codes);
}

void preagg_key_encode(struct preagg_key *k, struct scan_cursor *c)
{
	struct preagg_view view;
	if (k->by_row)
		encode_selected(k, c);
	if (k->by_row || k->covered)
		return;
	const uint32_t max = preagg_dictionary_max(k->dictionary, c, k->column);
	if (max)
		raise_max_code(k, max);
	else if (preagg_key_view(k, c, NULL, 0, NULL, &view))
		scan_cache_release(view.block);
}

bool preagg_key_view(struct preagg_key *k, struct scan_cursor *c, const uint16_t *rows, size_t n,
                     uint32_t *scratch, struct preagg_view *ret)
{
	if (k->by_row && rows) {
		*ret = (struct preagg_view){ scratch, sizeof(*scratch), 0, NULL };
		if (preagg_selected_get(k->selected, c, scratch))
			return true;
		const uint32_t max =
			preagg_dictionary_rows(k->dictionary, c, k->column, rows, n, scratch);
		if (!INVARIANT_HOLDS(max <= k->max_code))
			(void)err_set(&c->reader.err, -EINVAL, "a row was not encoded");
		return !c->reader.err.code;
	}
	if (k->dictionary) {
		struct scan_block *block =
			k->unnests ? preagg_dictionary_elements(k->dictionary, c, k->column,
		                                                k->about->type.width)
				   : preagg_dictionary_page(k->dictionary, c, k->column);
		if (!block)
			return false;
		const struct preagg_codes *page = block->data;
		raise_max_code(k, page->max);
		*ret = (struct preagg_view){ k->unnests ? (void *)scratch : page->codes,
			                     page->width, 0, block };
		return true;
	}
	*ret = (struct preagg_view){ scratch, sizeof(*scratch), 0, NULL };
	if (preagg_key_is_computed(k) || k->is_compound)
		return true;
	const struct segment_page *p = scan_cursor_page(c, k->column);
	if (!p)
		return false;
	if (k->by_cuts)
		view_instants(k, p, scan_cursor_zone(c, k->column), rows, n, scratch);
	if (k->by_cuts || view_numbers(k, p, rows, n, scratch, ret))
		return true;
	(void)err_set(&c->reader.err, -EIO, "a value is outside its zone map");
	return false;
}

bool preagg_key_view_zone(const struct preagg_key *k, const struct scan_cursor *c,
                          struct preagg_view *ret)
{
	static const uint8_t zeros[SEGMENT_GROUP_ROWS];
	if (k->dictionary || preagg_key_is_computed(k) || k->is_compound || k->by_cuts)
		return false;
	const struct segment_page_info z = scan_cursor_zone(c, k->column);
	const uint64_t first = ((uint64_t)z.min - (uint64_t)k->min) / (uint64_t)k->unit,
		       last = ((uint64_t)z.max - (uint64_t)k->min) / (uint64_t)k->unit;
	if (z.unknown || z.nulls || first > last || last >= k->max_code ||
	    last - first > ZONE_CODES_MAX)
		return false;
	const int32_t *map = k->classes && !k->classes->operands.n ? k->classes->map : NULL;
	for (uint64_t at = first; at < last; at++)
		if (!map || map[at + 1] != map[at + 2])
			return false;
	*ret = (struct preagg_view){ zeros, sizeof(*zeros), (uint32_t)first + 1, NULL };
	return true;
}

void preagg_key_filter(const struct preagg_key *k, struct preagg_view v, struct scan_cursor *c)
{
	scan_kernels()->probe(
		&(struct segment_page){ .rows = c->rows, .width = v.width, .codes = v.stored },
		&(struct scan_bitmap){ k->classes->kept, 0, k->classes->max_code + 1 }, c->mask);
}

static const uint32_t *elements_of(struct preagg_view v)
{
	return (const void *)((const struct preagg_codes *)v.block->data)->codes;
}

size_t preagg_key_element(struct preagg_view v, uint32_t position, uint16_t *restrict rows,
                          size_t n, uint32_t *restrict scratch)
{
	const uint32_t *codes = elements_of(v);
	size_t kept = 0;
	for (size_t i = 0; i < n; i++) {
		const size_t row = rows[kept] = rows[i], at = (size_t)codes[row] + position;
		const bool has = at < codes[row + 1];
		scratch[row] = codes[has ? at : 0];
		kept += has;
	}
	return kept;
}

SEGMENT_INLINE void mark_rows(unsigned width, struct preagg_view v, const uint16_t *rows, size_t n,
                              atomic_uchar *used)
{
	for (size_t i = 0; i < n; i++) {
		atomic_uchar *one = &used[preagg_code(width, v, rows[i])];
		if (!atomic_load_explicit(one, memory_order_relaxed))
			atomic_store_explicit(one, 1, memory_order_relaxed);
	}
}

void preagg_key_mark(struct preagg_key *k, struct scan_cursor *c)
{
	uint32_t scratch[SEGMENT_GROUP_ROWS];
	uint16_t rows[SEGMENT_GROUP_ROWS + 8];
	const size_t n = scan_kernels()->select(c->mask, segment_words(c->rows), rows);
	struct preagg_view v;
	if (!preagg_key_view(k, c, rows, n, scratch, &v))
		return;
	const uint32_t *codes = k->unnests ? elements_of(v) : NULL;
	for (size_t i = c->rows + 1; codes && i < codes[c->rows]; i++)
		atomic_store_explicit(&k->used[codes[i]], 1, memory_order_relaxed);
	if (!codes)
		SEGMENT_BY_WIDTH(v.width, mark_rows, v, rows, n, k->used);
	scan_cache_release(v.block);
}

size_t preagg_key_count(const struct preagg_key *k)
{
	const unsigned char *used = (const unsigned char *)k->used;
	size_t n = 0, end = (size_t)k->max_code + 1;
	for (size_t code = 0; used && code < end; code++)
		n += used[code];
	return used ? n : end - !k->nulls;
}

SEGMENT_INLINE struct str value_of(const struct preagg_key *k, const struct preagg_values *values,
                                   uint32_t code, __int128 *number)
{
	*number = (__int128)k->min + (__int128)((int64_t)code - 1) * k->unit;
	return !code    ? (struct str){ 0 }
	       : values ? preagg_values_get(values, code)
	                : (struct str){ (const char *)number, sizeof(*number) };
}

struct str preagg_key_value(const struct preagg_key *k, uint32_t code, __int128 *number)
{
	return value_of(k, k->dictionary ? preagg_dictionary_values(k->dictionary) : NULL, code,
	                number);
}

void preagg_key_values(const struct preagg_key *k, const uint32_t *codes, size_t n,
                       struct preagg_output *o)
{
	const struct preagg_values *values =
		k->dictionary ? preagg_dictionary_values(k->dictionary) : NULL;
	for (size_t i = 0; i < n; i++) {
		if (values && i + AHEAD < n)
			preagg_values_expect(values, codes[i + AHEAD / 2], codes[i + AHEAD]);
		__int128 number;
		preagg_output_put(o, i, value_of(k, values, codes[i], &number));
	}
}
