/* Registers scalar and aggregate functions with DuckDB, and runs them over its vectors. */
#include <stdarg.h>
#include <stdio.h>

#include "engine/executor/functions/values.h"
#include "lib/base/mem.h"

enum { ARRAY_ITEMS_MAX = 1 << 27 }; /* in all rows of a vector */

enum { SCRATCH_MAX = 16 << 20 };

static _Thread_local char refusal[256];

bool duck_refuse(const char *format, ...)
{
	va_list args;
	va_start(args, format);
	(void)vsnprintf(refusal, sizeof(refusal), format, args);
	va_end(args);
	return false;
}

struct duck_vector duck_vector_of(duckdb_vector v)
{
	return (struct duck_vector){ .vector = v,
		                     .data = duckdb_vector_get_data(v),
		                     .valid = duckdb_vector_get_validity(v) };
}

/* The unused rest of a string in the result's heap. Rows take their bytes from it, which saves a call of DuckDB for each. */
struct duck_string_block {
	char *p;
	size_t left;
	idx_t rows; /* of the vector */
};

enum { BLOCK_BYTES = 4096, BLOCK_STRING_MAX = 256 };

static void put_in_block(const struct duck_vector *out, idx_t at, struct str text)
{
	static const char zeros[BLOCK_BYTES];
	struct duck_string_block *b = out->block;
	duckdb_string_t *s = &DUCK_AT(duckdb_string_t, out, at);
	if (b->left < text.len) {
		size_t expected = text.len * (b->rows - at);
		b->left = expected < BLOCK_BYTES ? expected : BLOCK_BYTES;
		duckdb_unsafe_vector_assign_string_element_len(out->vector, at, zeros, b->left);
		b->p = s->value.pointer.ptr;
	}
	s->value.pointer.length = (uint32_t)text.len;
	s->value.pointer.ptr = memcpy(b->p, text.p, text.len);
	memcpy(s->value.pointer.prefix, text.p, sizeof(s->value.pointer.prefix));
	b->p += text.len;
	b->left -= text.len;
}

bool duck_put_text(const struct duck_vector *out, idx_t at, struct str text)
{
	duckdb_string_t inlined = { .value.inlined = { .length = (uint32_t)text.len } };
	const char *bytes = text.p ? text.p : "";
	if (out->data && text.len <= sizeof(inlined.value.inlined.inlined)) {
		DUCK_AT(duckdb_string_t, out, at) = inlined;
		memcpy(DUCK_AT(duckdb_string_t, out, at).value.inlined.inlined, bytes, text.len);
	} else if (out->data && out->block && text.len <= BLOCK_STRING_MAX) {
		put_in_block(out, at, (struct str){ bytes, text.len });
	} else {
		duckdb_unsafe_vector_assign_string_element_len(out->vector, at, bytes, text.len);
	}
	return true;
}

struct buf *duck_scratch(const struct duck_vector *out)
{
	buf_reset(out->scratch);
	return out->scratch;
}

bool duck_put_buf(const struct duck_vector *out, idx_t at, const struct buf *b)
{
	return b->overflow ? duck_refuse("A function's result exceeds %zu bytes", b->max)
	                   : duck_put_text(out, at, buf_str(b));
}

bool duck_put_array(const struct duck_vector *out, idx_t at, uint64_t n,
                    struct duck_vector *ret_items, idx_t *ret_first)
{
	idx_t first = duckdb_list_vector_get_size(out->vector);
	if (n > ARRAY_ITEMS_MAX || first + n > ARRAY_ITEMS_MAX ||
	    duckdb_list_vector_reserve(out->vector, first + n) != DuckDBSuccess)
		return duck_refuse("Arrays exceed the available memory or %d elements",
		                   ARRAY_ITEMS_MAX);
	(void)duckdb_list_vector_set_size(out->vector, first + n);
	DUCK_AT(duckdb_list_entry, out, at) = (duckdb_list_entry){ first, n };
	*ret_items = duck_vector_of(duckdb_list_vector_get_child(out->vector));
	*ret_first = first;
	return true;
}

static void forget(const struct duck_decoded *d)
{
	if (d->value)
		d->release(d->value);
}

void *duck_decode(const struct duck_vector *v, idx_t at, void *(*decode)(struct str bytes),
                  void (*release)(void *value))
{
	const struct str bytes = duck_text_at(v, at);
	struct duck_decoded *d = v->decoded;
	if (!d->value || bytes.len != d->bytes.len ||
	    (bytes.p != d->bytes.p && !str_eq(bytes, d->bytes))) {
		forget(d);
		*d = (struct duck_decoded){ bytes, decode(bytes), release };
	}
	return d->value;
}

struct arguments {
	struct duck_vector v[DUCK_ARGS_MAX], items[DUCK_ARGS_MAX];
	struct duck_decoded decoded[DUCK_ARGS_MAX];
	const struct duck_vector *checked[DUCK_ARGS_MAX]; /* a NULL in one of them skips the row */
	size_t n_checked;
};

static void open_arguments(struct arguments *a, duckdb_data_chunk input, const unsigned *types)
{
	*a = (struct arguments){ 0 };
	for (size_t i = 0; i < DUCK_ARGS_MAX && types[i]; i++) {
		a->v[i] = duck_vector_of(duckdb_data_chunk_get_vector(input, i));
		a->v[i].items = &a->items[i];
		a->v[i].decoded = &a->decoded[i];
		if (types[i] & DUCK_ARRAY)
			a->items[i] = duck_vector_of(duckdb_list_vector_get_child(a->v[i].vector));
		if (a->v[i].valid && !(types[i] & DUCK_NULLABLE))
			a->checked[a->n_checked++] = &a->v[i];
	}
	refusal[0] = '\0';
}

static bool is_complete(const struct arguments *a, idx_t at)
{
	for (size_t i = 0; i < a->n_checked; i++)
		if (!duck_is_valid(a->checked[i], at))
			return false;
	return true;
}

static duckdb_logical_type type_new(unsigned type)
{
	duckdb_logical_type item = duckdb_create_logical_type((duckdb_type)(type % DUCK_ARRAY));
	if (!(type & DUCK_ARRAY))
		return item;
	duckdb_logical_type array = duckdb_create_list_type(item);
	duckdb_destroy_logical_type(&item);
	return array;
}

static void run(duckdb_function_info info, duckdb_data_chunk input, duckdb_vector output)
{
	const struct duck_function *f = duckdb_scalar_function_get_extra_info(info);
	struct arguments a;
	open_arguments(&a, input, f->args);
	duckdb_vector_ensure_validity_writable(output);
	_cleanup_buf_ struct buf scratch = BUF_INIT(SCRATCH_MAX);
	struct duck_vector out = duck_vector_of(output);
	const idx_t n = duckdb_data_chunk_get_size(input);
	out.scratch = &scratch;
	out.block = &(struct duck_string_block){ .rows = n };
	for (size_t i = 0; i < a.n_checked; i++)
		for (idx_t word = 0; word * 64 < n; word++)
			out.valid[word] &= a.checked[i]->valid[word] |
			                   (n - word * 64 < 64 ? UINT64_MAX << n % 64 : 0);
	if (f->result & DUCK_VECTOR)
		(void)f->row(a.v, n, &out);
	else
		for (idx_t at = 0; at < n && !refusal[0]; at++)
			if (duck_is_valid(&out, at) && !f->row(a.v, at, &out))
				duckdb_validity_set_row_invalid(out.valid, at);
	for (size_t i = 0; i < DUCK_ARGS_MAX; i++)
		forget(&a.decoded[i]);
	if (refusal[0])
		duckdb_scalar_function_set_error(info, refusal);
}

duckdb_state duck_functions_add(duckdb_connection con, const struct duck_function *list, size_t n)
{
	duckdb_state state = DuckDBSuccess;
	for (const struct duck_function *def = list; def < list + n && state == DuckDBSuccess;
	     def++) {
		duckdb_scalar_function f = duckdb_create_scalar_function();
		duckdb_scalar_function_set_name(f, def->name);
		for (size_t i = 0; i < DUCK_ARGS_MAX && def->args[i]; i++) {
			_cleanup_(duckdb_destroy_logical_type) duckdb_logical_type type =
				type_new(def->args[i]);
			duckdb_scalar_function_add_parameter(f, type);
			if (def->args[i] & DUCK_NULLABLE)
				duckdb_scalar_function_set_special_handling(f);
		}
		_cleanup_(duckdb_destroy_logical_type) duckdb_logical_type result =
			type_new(def->result);
		duckdb_scalar_function_set_return_type(f, result);
		duckdb_scalar_function_set_extra_info(f, (void *)def, NULL);
		duckdb_scalar_function_set_function(f, run);
		state = duckdb_register_scalar_function(con, f);
		duckdb_destroy_scalar_function(&f);
	}
	return state;
}

enum { PREFETCH_ROWS = 16 };

struct state {
	const struct duck_aggregate *of; /* NULL: it has no rows */
	uint64_t own[];
};

static idx_t state_size(duckdb_function_info info)
{
	const struct duck_aggregate *f = duckdb_aggregate_function_get_extra_info(info);
	return sizeof(struct state) + (f->size + 7) / 8 * 8;
}

static void state_init(duckdb_function_info info, duckdb_aggregate_state state)
{
	memset(state, 0, state_size(info));
}

static void states_release(duckdb_aggregate_state *states, idx_t n)
{
	for (idx_t i = 0; i < n; i++) {
		struct state *s = (void *)states[i];
		if (s->of)
			s->of->release(s->own);
		s->of = NULL;
	}
}

static void report(duckdb_function_info info)
{
	if (refusal[0])
		duckdb_aggregate_function_set_error(info, refusal);
}

static bool is_one_state(const duckdb_aggregate_state *states, idx_t n)
{
	return n && memcmp((const void *)states, (const void *)(states + 1),
	                   (n - 1) * sizeof(duckdb_aggregate_state)) == 0;
}

static void update(duckdb_function_info info, duckdb_data_chunk input,
                   duckdb_aggregate_state *states)
{
	const struct duck_aggregate *f = duckdb_aggregate_function_get_extra_info(info);
	struct arguments a;
	open_arguments(&a, input, f->args);
	const idx_t n = duckdb_data_chunk_get_size(input);
	const bool at_once = f->add_all && is_one_state(states, n);
	if (at_once) {
		struct state *s = (void *)states[0];
		s->of = f;
		f->add_all(s->own, a.v, n);
	}
	for (idx_t at = 0; !at_once && at < n && !refusal[0]; at++) {
		struct state *s = (void *)states[at];
		if (at + PREFETCH_ROWS < n)
			__builtin_prefetch(
				((struct state *)(void *)states[at + PREFETCH_ROWS])->own, 1);
		if (!is_complete(&a, at))
			continue;
		s->of = f;
		f->add(s->own, a.v, at);
	}
	report(info);
}

static void combine(duckdb_function_info info, duckdb_aggregate_state *source,
                    duckdb_aggregate_state *target, idx_t n)
{
	refusal[0] = '\0';
	for (idx_t i = 0; i < n; i++) {
		struct state *from = (void *)source[i], *to = (void *)target[i];
		if (!from->of)
			continue;
		to->of = from->of;
		to->of->merge(to->own, from->own);
	}
	report(info);
}

static void finalize(duckdb_function_info info, duckdb_aggregate_state *states,
                     duckdb_vector result, idx_t n, idx_t offset)
{
	duckdb_vector_ensure_validity_writable(result);
	const struct duck_vector out = duck_vector_of(result);
	refusal[0] = '\0';
	for (idx_t i = 0; i < n; i++) {
		const struct state *s = (void *)states[i];
		duckdb_validity_set_row_validity(out.valid, offset + i,
		                                 s->of && s->of->finish(s->own, &out, offset + i));
	}
	report(info);
}

static duckdb_aggregate_function aggregate_new(const struct duck_aggregate *def)
{
	duckdb_aggregate_function f = duckdb_create_aggregate_function();
	duckdb_aggregate_function_set_name(f, def->name);
	for (size_t i = 0; i < DUCK_ARGS_MAX && def->args[i]; i++) {
		_cleanup_(duckdb_destroy_logical_type) duckdb_logical_type type =
			type_new(def->args[i]);
		duckdb_aggregate_function_add_parameter(f, type);
	}
	_cleanup_(duckdb_destroy_logical_type) duckdb_logical_type result = type_new(def->result);
	duckdb_aggregate_function_set_return_type(f, result);
	duckdb_aggregate_function_set_extra_info(f, (void *)def, NULL);
	duckdb_aggregate_function_set_functions(f, state_size, state_init, update, combine,
	                                        finalize);
	/* Otherwise a correlated subquery drops the outer rows that have no match. */
	duckdb_aggregate_function_set_special_handling(f);
	if (def->release)
		duckdb_aggregate_function_set_destructor(f, states_release);
	return f;
}

duckdb_state duck_aggregates_add(duckdb_connection con, const struct duck_aggregate *list, size_t n)
{
	for (size_t first = 0, at = 0; first < n; first = at) {
		_cleanup_(duckdb_destroy_aggregate_function_set) duckdb_aggregate_function_set set =
			duckdb_create_aggregate_function_set(list[first].name);
		for (; at < n && strcmp(list[at].name, list[first].name) == 0; at++) {
			_cleanup_(duckdb_destroy_aggregate_function) duckdb_aggregate_function f =
				aggregate_new(&list[at]);
			if (duckdb_add_aggregate_function_to_set(set, f) != DuckDBSuccess)
				return DuckDBError;
		}
		if (duckdb_register_aggregate_function_set(con, set) != DuckDBSuccess)
			return DuckDBError;
	}
	return DuckDBSuccess;
}
