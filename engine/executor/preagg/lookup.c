/* Runs the lookup of a key, and reads its rows into classes and operands. */
#include <errno.h>
#include <pthread.h>

#include "engine/executor/preagg/key.h"
#include "lib/data/json.h"

enum { TUPLES_SHARE = 16, TUPLE_MAX = 1 << 20, LIST_MAX = 1024 };
#define KEEPS_MOST 0.99 /* An inner join on a compound key drops an unknown share of the rows. */

struct classing {
	const struct preagg_key *key;
	struct preagg_classes *classes;
	size_t max_bytes, kept, n_attributes;
	size_t first_attribute; /* The columns before this one identify the row. */
	size_t room;            /* The capacity of the map and the operands, in codes. */
	struct preagg_table table;
	struct preagg_reader reader;
	pthread_mutex_t lock;
	VEC(uint64_t) further; /* a code, and a class besides that in the map */
	bool refused;          /* a row */
};

static void fill_dictionary(void *arg, size_t first, size_t n, duckdb_data_chunk chunk)
{
	const struct classing *x = arg;
	struct preagg_output values = preagg_output_of(&x->table, chunk, 0);
	preagg_key_values(x->key, x->classes->codes.v + first, n, &values);
	memcpy(preagg_output_of(&x->table, chunk, 1).data, x->classes->codes.v + first,
	       n * sizeof(uint32_t));
}

/* For each attribute: its length plus one, or 0 for NULL, in 32 bits; then its bytes. */
static void write_tuple(const struct classing *x, const struct xchg_block *b, uint32_t row,
                        struct buf *out)
{
	buf_reset(out);
	for (size_t i = x->first_attribute; i < x->first_attribute + x->n_attributes; i++) {
		const struct xchg_vector *v = &b->columns[i];
		size_t width = xchg_width(&x->reader.columns.v[i]);
		bool valid = xchg_bit(v->validity, row);
		uint32_t size = !valid  ? 0
		                : width ? (uint32_t)width + 1
		                        : v->offsets[row + 1] - v->offsets[row] + 1;
		(void)buf_add(out, &size, sizeof(size));
		if (size > 1)
			(void)buf_add(out, v->data + (width ? row * width : v->offsets[row]),
			              size - 1);
	}
}

static void read_tuples(struct preagg_classes *c)
{
	struct str *out = c->values = xcalloc(c->n * c->attributes.n + 1, sizeof(*out));
	for (uint32_t code = 1; code <= c->n; code++) {
		const char *at = preagg_values_get(c->tuples, code).p;
		for (size_t i = 0; i < c->attributes.n; i++, out++) {
			uint32_t size;
			memcpy(&size, at, sizeof(size));
			at += sizeof(size);
			*out = size ? (struct str){ at, size - 1 } : (struct str){ 0 };
			at += out->len;
		}
	}
}

static bool accept_columns(const struct classing *x)
{
	const struct duck_columns *columns = &x->reader.columns;
	bool plain = columns->n == x->first_attribute + x->n_attributes + x->classes->operands.n &&
	             columns->v[0].type == XCHG_INTEGER;
	for (size_t i = 1; plain && i < columns->n; i++)
		plain = columns->v[i].type < XCHG_NULL;
	return plain &&
	       (!x->classes->index || preagg_index_set_types(x->classes->index, columns->v + 1));
}

static int out_of_memory(const struct classing *x, struct err *err)
{
	return err_set(err, -E2BIG, "the attributes of '%s' exceed their memory",
	               x->key->about->name);
}

static int too_many_rows(const struct classing *x, struct err *err)
{
	return err_set(err, -E2BIG, "a value of '%s' joins too many rows", x->key->about->name);
}

/* `member` is the code of a tuple, or 0 if there was no room for the tuple. */
static int add_class(struct classing *x, uint32_t code, uint32_t member, struct err *err)
{
	const struct preagg_key *k = x->key;
	struct preagg_classes *c = x->classes;
	if (code > c->max_code)
		return err_set(err, -EINVAL, "the lookup of '%s' has unknown codes",
		               k->about->name);
	if (!member || c->tuples->bytes + x->further.n * 2 * sizeof(uint64_t) > x->max_bytes)
		return out_of_memory(x, err);
	if (c->map[code] != PREAGG_DROPPED && c->operands.n)
		return err_set(err, -EINVAL, "a value of '%s' joins several rows", k->about->name);
	if (k->most_repeats && x->further.n >= k->most_repeats)
		return too_many_rows(x, err);
	if (c->map[code] != PREAGG_DROPPED) {
		vec_push(&x->further, (uint64_t)code << 32 | (member - 1));
		return 0;
	}
	c->map[code] = (int32_t)member - 1;
	x->kept++;
	return 0;
}

size_t preagg_operand_bytes(const struct preagg_classes *c)
{
	size_t bytes = 0;
	for (size_t i = 0; i < c->operands.n; i++) {
		const struct preagg_operand *o = &c->operands.v[i];
		bytes += sizeof(*o->values) + sizeof(*o->valid) + (o->high ? sizeof(*o->high) : 0);
	}
	return bytes;
}

/* A compound key gets a code for each row of its lookup. Returns that, or a negative error. */
static int add_code(struct classing *x, struct err *err)
{
	struct preagg_classes *c = x->classes;
	const size_t operand_bytes = x->room * preagg_operand_bytes(c);
	if (c->max_code + 2 >= PREAGG_CODES_USUAL ||
	    preagg_index_bytes(c->index) + operand_bytes > x->max_bytes)
		return out_of_memory(x, err);
	if (++c->max_code == x->room) {
		x->room *= 2;
		c->map = xreallocarray(c->map, x->room, sizeof(*c->map));
		for (size_t i = 0; i < c->operands.n; i++) {
			struct preagg_operand *o = &c->operands.v[i];
			o->values = xreallocarray(o->values, x->room, sizeof(*o->values));
			o->high =
				o->high ? xreallocarray(o->high, x->room, sizeof(*o->high)) : NULL;
			o->valid = xreallocarray(o->valid, x->room, sizeof(*o->valid));
		}
	}
	c->map[c->max_code] = PREAGG_DROPPED;
	return (int)c->max_code;
}

/* The least class goes first, so that equal lists have equal bytes. */
static int unite_rows(void *arg, const uint32_t *codes, size_t n, struct err *err)
{
	struct classing *x = arg;
	if (n > LIST_MAX) /* The lists of nested periods grow quadratically. */
		return too_many_rows(x, err);
	const int code = add_code(x, err);
	const int32_t *map = x->classes->map;
	size_t least = 0;
	for (size_t i = 1; i < n; i++)
		least = map[codes[i]] < map[codes[least]] ? i : least;
	for (size_t i = 0; code >= 0 && i < n; i++)
		if (add_class(x, (uint32_t)code, (uint32_t)map[codes[(least + i) % n]] + 1, err) <
		    0)
			return err->code;
	return code;
}

static int finish_index(struct preagg_classes *c, struct err *err)
{
	c->keeps = c->map[0] == PREAGG_DROPPED ? KEEPS_MOST : 1;
	if (c->operands.n)
		return preagg_index_finish(c->index, NULL, err);
	autofree uint32_t *first = xcalloc(c->n + 1UL, sizeof(*first));
	autofree uint32_t *alike = xcalloc(c->max_code + 1UL, sizeof(*alike));
	for (uint32_t code = 1; code <= c->max_code; code++) {
		if (!first[c->map[code]])
			first[c->map[code]] = code;
		alike[code] = first[c->map[code]];
	}
	return preagg_index_finish(c->index, alike, err);
}

static int by_number(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
	return (x > y) - (x < y);
}

static int list_classes(struct classing *x, struct err *err)
{
	struct preagg_classes *c = x->classes;
	autofree int32_t *list = xmalloc((x->further.n + 1) * sizeof(*list));
	qsort(x->further.v, x->further.n, sizeof(*x->further.v), by_number);
	c->lists = preagg_values_new(PREAGG_CODES_USUAL);
	for (size_t at = 0; at < x->further.n;) {
		uint32_t code = (uint32_t)(x->further.v[at] >> 32);
		size_t n = 0;
		list[n++] = c->map[code];
		for (; at < x->further.n && x->further.v[at] >> 32 == code; at++)
			list[n++] = (int32_t)(uint32_t)x->further.v[at];
		const struct str bytes = { (const char *)list, n * sizeof(*list) };
		uint32_t member = preagg_values_add(c->lists, bytes, segment_hash_bytes(bytes));
		if (!member || n > LIST_MAX)
			return too_many_rows(x, err);
		c->map[code] = (int32_t)(c->tuples->n + member - 1);
	}
	c->n += c->lists->n;
	return 0;
}

/* The steps that read the operand check its type and bound. */
static void take_operand(struct preagg_operand *o, size_t room, uint32_t code,
                         const struct xchg_column *type, const struct xchg_vector *v, uint32_t row)
{
	unsigned width = (unsigned)xchg_width(type);
	__int128 value = 0;
	o->valid[code] = width && xchg_bit(v->validity, row);
	o->nulls |= !o->valid[code];
	if (o->valid[code] && width == sizeof(value))
		memcpy(&value, v->data + (size_t)row * width, sizeof(value));
	else if (o->valid[code])
		value = scan_stored_int(width, type->type == XCHG_DOUBLE, v->data, row);
	o->values[code] = (int64_t)value;
	if (width == sizeof(value)) {
		o->high = o->high ? o->high : xcalloc(room, sizeof(*o->high));
		o->high[code] = (int64_t)(value >> 64);
	}
	/* The least LARGEINT cannot be negated. */
	value = type->type == XCHG_DECIMAL ? value : segment_clamp(value);
	const __int128 size = value < 0 ? -value : value;
	o->bound = size > o->bound ? size : o->bound;
}

static int take_row(struct classing *x, const struct xchg_block *b, uint32_t row, struct buf *tuple,
                    struct err *err)
{
	struct preagg_classes *c = x->classes;
	uint32_t code = 0;
	if (!c->index) {
		memcpy(&code, b->columns[0].data + row * sizeof(code), sizeof(code));
	} else if (xchg_bit(b->columns[0].validity, row)) {
		code = c->max_code + 1;
		if (!preagg_index_add(c->index, b->columns + 1, row, code))
			return 0;
		if (add_code(x, err) < 0)
			return err->code;
	}
	write_tuple(x, b, row, tuple);
	const struct str bytes = { tuple->len ? tuple->p : "", tuple->len };
	const uint32_t member =
		tuple->overflow ? 0
				: preagg_values_add(c->tuples, bytes, segment_hash_bytes(bytes));
	if (add_class(x, code, member, err) < 0)
		return err->code;
	for (size_t i = 0, at = x->first_attribute + x->n_attributes; i < c->operands.n; i++, at++)
		take_operand(&c->operands.v[i], x->room, code, &x->reader.columns.v[at],
		             &b->columns[at], row);
	return 0;
}

static int take_rows(void *arg, const struct xchg_block *b, struct err *err)
{
	struct classing *x = arg;
	_cleanup_buf_ struct buf tuple = BUF_INIT(TUPLE_MAX);
	pthread_mutex_lock(&x->lock);
	int rc = accept_columns(x) ? 0 : err_set(err, -EINVAL, "an attribute is not supported");
	for (uint32_t row = 0; rc == 0 && row < b->rows; row++)
		rc = take_row(x, b, row, &tuple, err);
	x->refused |= rc < 0;
	pthread_mutex_unlock(&x->lock);
	return rc;
}

int preagg_key_select(const struct preagg_key *k, struct preagg_classes *c,
                      const struct preagg_job *job, const struct xchg_column *own, struct err *err)
{
	if (k->is_compound)
		c->index = preagg_index_new(json_object_get(k->json, "match"), k->min);
	if (k->is_compound && !c->index)
		return err_set(err, -EINVAL, "a join is not supported");
	struct classing x = { .key = k,
		              .classes = c,
		              .first_attribute =
		                      1 + (c->index ? preagg_index_columns(c->index) : 0),
		              .room = c->max_code + 1UL,
		              .n_attributes = (size_t)data_get_int(k->json, "attributes", 0),
		              .max_bytes = (size_t)job->memory_limit / TUPLES_SHARE,
		              .table = { .rows = c->codes.n, .fill = fill_dictionary, .arg = &x },
		              .reader = { .take = take_rows, .arg = &x },
		              .lock = PTHREAD_MUTEX_INITIALIZER };
	vec_push(&x.table.columns, *own);
	vec_push(&x.table.columns, (struct xchg_column){ .type = XCHG_INTEGER });
	const char *table = preagg_table_open(&x.table);
	c->tuples = preagg_values_new(PREAGG_CODES_USUAL);
	while (c->operands.n < (size_t)data_get_int(k->json, "operands", 0))
		vec_push(&c->operands,
		         (struct preagg_operand){
				 .values = xcalloc(c->max_code + 1UL, sizeof(int64_t)),
				 .valid = xcalloc(c->max_code + 1UL, 1) });
	int rc = job->select(job->arg, k->json, table, &x.reader, err);
	/* DuckDB's message may quote a value that the query does not select. */
	if (rc < 0 && !x.refused)
		rc = err_set(err, rc, "the lookup of '%s' failed", k->about->name);
	if (rc == 0 && !accept_columns(&x))
		rc = err_set(err, -EINVAL, "an attribute is not supported");
	for (size_t i = 0; rc == 0 && i < c->operands.n; i++)
		if (!scan_type_of(&x.reader.columns.v[x.first_attribute + x.n_attributes + i],
		                  &c->operands.v[i].type))
			rc = err_set(err, -EINVAL, "an attribute is not supported");
	for (size_t i = 0; rc == 0 && i < x.n_attributes; i++) {
		vec_push(&c->attributes, x.reader.columns.v[x.first_attribute + i]);
		c->attributes.v[i].name = NULL;
	}
	preagg_table_close(&x.table);
	duck_columns_clear(&x.reader.columns);
	c->n = c->tuples->n;
	c->keeps = x.kept >= c->codes.n ? 1 : (double)x.kept / (double)c->codes.n;
	read_tuples(c);
	if (rc == 0 && c->index)
		rc = preagg_index_separate(c->index, unite_rows, &x, err);
	if (rc == 0 && x.further.n)
		rc = list_classes(&x, err);
	vec_free(&x.further);
	return rc == 0 && c->index ? finish_index(c, err) : rc;
}
