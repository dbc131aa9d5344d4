/* Reads the rows of a compound key's lookup, and searches the finished index. */
#include <stdatomic.h>

#include "engine/executor/preagg/expr.h"
#include "engine/executor/preagg/index_priv.h"
#include "lib/data/json.h"

static struct preagg_bound bound_of(const json_t *json)
{
	return (struct preagg_bound){ .is_open = data_get_bool(json, "open", false),
		                      .is_optional = data_get_bool(json, "optional", false) };
}

struct preagg_index *preagg_index_new(const json_t *match, int64_t least)
{
	static _Atomic uint64_t last_id;
	const json_t *components = json_object_get(match, "components");
	const size_t n = json_array_size(components);
	if (!n || n > PREAGG_COMPONENTS_MAX)
		return NULL;
	struct preagg_index *x = xcalloc(1, sizeof(*x));
	x->has_period = json_object_get(match, "lower");
	x->is_semi = data_get_bool(match, "semi", false);
	x->n_equalities = n - x->has_period;
	x->lower = bound_of(json_object_get(match, "lower"));
	x->upper = bound_of(json_object_get(match, "upper"));
	x->least = least;
	DATA_EACH(json, components) {
		struct preagg_component *c = &x->components[json_at];
		c->id = ++last_id;
		c->matches_null = data_get_bool(json, "nulls", false);
		if (json_at < x->n_equalities)
			c->values = preagg_values_new(PREAGG_CODES_USUAL);
		if (xchg_type_parse(data_text(json, "type"), &c->type, NULL) < 0) {
			preagg_index_free(x);
			return NULL;
		}
	}
	return x;
}

void preagg_index_free(struct preagg_index *x)
{
	if (!x)
		return;
	for (size_t i = 0; i <= x->n_equalities; i++) {
		preagg_values_freep(&x->components[i].values);
		free(x->components[i].classes);
		vec_free(&x->components[i].cuts);
	}
	vec_free(&x->entries);
	vec_free(&x->span_starts);
	vec_free(&x->span_codes);
	free(x->table);
	free(x->runs.cells);
	free(x);
}

size_t preagg_index_bytes(const struct preagg_index *x)
{
	size_t bytes = sizeof(*x) + x->entries.n * sizeof(*x->entries.v) +
	               x->table_size * sizeof(*x->table) +
	               x->runs.capacity * x->runs.width * sizeof(*x->runs.cells) +
	               x->span_starts.cap * (sizeof(int64_t) + sizeof(uint32_t)) +
	               x->components[x->n_equalities].cuts.cap * sizeof(int64_t);
	for (size_t i = 0; i < x->n_equalities; i++) {
		const struct preagg_values *values = x->components[i].values;
		bytes += values->bytes + values->n * sizeof(uint32_t);
	}
	return bytes;
}

size_t preagg_index_columns(const struct preagg_index *x)
{
	return x->n_equalities + (x->has_period ? 2 : 0);
}

bool preagg_component_has_type(const struct preagg_component *c, const struct xchg_column *type)
{
	return c->type.type == type->type && c->type.precision == type->precision &&
	       c->type.scale == type->scale;
}

static bool can_bound(const struct preagg_component *period, const struct xchg_column *type)
{
	return exec_is_period_type(type->type) &&
	       (preagg_component_has_type(period, type) ||
	        (period->type.type == XCHG_DATE && type->type == XCHG_TIMESTAMP));
}

bool preagg_index_set_types(struct preagg_index *x, const struct xchg_column *types)
{
	const size_t n = x->n_equalities;
	for (size_t i = 0; i < n; i++)
		if (!preagg_component_has_type(&x->components[i], &types[i]))
			return false;
	if (!x->has_period)
		return true;
	x->lower.type.type = types[n].type;
	x->upper.type.type = types[n + 1].type;
	return can_bound(&x->components[n], &types[n]) &&
	       can_bound(&x->components[n], &types[n + 1]);
}

static struct str value_at(const struct xchg_vector *v, size_t width, uint32_t row)
{
	if (width)
		return (struct str){ (const char *)v->data + row * width, width };
	const size_t len = v->offsets[row + 1] - v->offsets[row];
	return (struct str){ len ? (const char *)v->data + v->offsets[row] : "", len };
}

/* Narrows *value to the outermost value that passes the bound. Returns false if none does. */
static bool apply_bound(const struct preagg_index *x, const struct preagg_bound *bound,
                        const struct xchg_vector *v, uint32_t row, int64_t *value)
{
	const int inward = bound == &x->lower ? 1 : -1;
	const size_t width = xchg_width(&bound->type);
	if (!xchg_bit(v->validity, row))
		return bound->is_optional;
	*value = segment_load_signed((unsigned)width, value_at(v, width, row).p);
	if (bound->is_open && __builtin_add_overflow(*value, inward, value))
		return false;
	if (bound->type.type != x->components[x->n_equalities].type.type) /* a time bounds a date */
		*value =
			*value / PREAGG_DAY_US + (*value % PREAGG_DAY_US * inward > 0 ? inward : 0);
	return true;
}

static bool read_period(const struct preagg_index *x, const struct xchg_vector *bounds,
                        uint32_t row, struct preagg_entry *e)
{
	e->first = INT64_MIN;
	e->last = INT64_MAX;
	e->is_unbounded = !xchg_bit(bounds[0].validity, row) && !xchg_bit(bounds[1].validity, row);
	return apply_bound(x, &x->lower, &bounds[0], row, &e->first) &&
	       apply_bound(x, &x->upper, &bounds[1], row, &e->last) && e->first <= e->last &&
	       e->last >= x->least;
}

bool preagg_index_add(struct preagg_index *x, const struct xchg_vector *columns, uint32_t row,
                      uint32_t code)
{
	struct preagg_entry e = { .code = code };
	if (x->has_period && !read_period(x, columns + x->n_equalities, row, &e))
		return false;
	for (size_t i = 0; i < x->n_equalities; i++)
		if (!x->components[i].matches_null && !xchg_bit(columns[i].validity, row))
			return false;
	for (size_t i = 0; i < x->n_equalities; i++) {
		const struct preagg_component *c = &x->components[i];
		if (!xchg_bit(columns[i].validity, row))
			continue;
		const struct str value = value_at(&columns[i], xchg_width(&c->type), row);
		e.ids[i] = preagg_values_add(c->values, value, segment_hash_bytes(value));
	}
	vec_push(&x->entries, e);
	return true;
}

const struct preagg_component *preagg_index_component(const struct preagg_index *x, size_t i)
{
	return &x->components[i];
}

uint32_t preagg_component_class(const struct preagg_component *c, struct str value)
{
	const size_t width = xchg_width(&c->type);
	if (!value.p)
		return c->values ? c->classes[0] : 0;
	if (!c->values)
		return preagg_period_class(c, segment_load_signed((unsigned)width, value.p));
	value.len = width ? width : value.len;
	const uint32_t id = preagg_values_find(c->values, value, segment_hash_bytes(value));
	return id ? c->classes[id] : 0;
}

/* Finds the codes of the n listed cells. Separate loops let their cache misses overlap. */
static void search_spans(const struct preagg_index *x, const uint64_t *cells,
                         const uint16_t *listed, size_t n, uint32_t *codes)
{
	uint64_t runs[PREAGG_BATCH];
	for (size_t i = 0; i < n; i++) {
		runs[i] = *preagg_hash_find(&x->runs, cells[listed[i]] >> x->period_bits);
		__builtin_prefetch(x->span_starts.v + (runs[i] >> 32));
		__builtin_prefetch(x->span_codes.v + (runs[i] >> 32));
	}
	for (size_t i = 0; i < n; i++) {
		const uint64_t start = runs[i] >> 32;
		const int64_t class = (int64_t)(cells[listed[i]] & ((1ULL << x->period_bits) - 1));
		const uint32_t begun =
			preagg_count_up_to(x->span_starts.v + start, (uint32_t)runs[i], class);
		codes[listed[i]] = begun ? x->span_codes.v[start + begun - 1] : 0;
	}
}

/* Lists the cells whose codes the table lacks, and returns their number. */
static size_t read_buckets(const struct preagg_index *x, const uint64_t *cells, size_t n,
                           uint32_t *codes, uint16_t *missing)
{
	const uint32_t *table = x->table, stride = (uint32_t)x->n_combinations;
	const unsigned period_bits = x->period_bits, bucket_bits = x->bucket_bits;
	const uint32_t mask = (1U << period_bits) - 1;
	size_t n_missing = 0;
	for (size_t i = 0; i < n; i++)
		codes[i] = preagg_bucket_of(bucket_bits, (uint32_t)cells[i] & mask) * stride +
		           (uint32_t)(cells[i] >> period_bits);
#pragma GCC unroll 4
	for (size_t i = 0; i < n; i++) {
		codes[i] = table[codes[i]];
		missing[n_missing] = (uint16_t)i;
		n_missing += codes[i] == PREAGG_CODE_VARIES;
	}
	return n_missing;
}

void preagg_index_find(const struct preagg_index *x, const uint64_t *cells, size_t n,
                       uint32_t *codes)
{
	const uint32_t *table = x->table;
	uint16_t missing[PREAGG_BATCH];
	if (!table) {
		for (size_t i = 0; i < n; i++)
			missing[i] = (uint16_t)i;
		search_spans(x, cells, missing, n, codes);
	} else if (x->bucket_bits) {
		search_spans(x, cells, missing, read_buckets(x, cells, n, codes, missing), codes);
	} else {
		for (size_t i = 0; i < n; i++)
			codes[i] = table[cells[i]];
	}
}
