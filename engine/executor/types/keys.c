#include "engine/executor/types/keys.h"

#include <assert.h>

#include "engine/common/segment/value.h"

enum { SLOTS = 2 * XCHG_BLOCK_ROWS };

void duck_vector_type(duckdb_vector v, struct xchg_column *ret)
{
	duckdb_logical_type type = duckdb_vector_get_column_type(v);
	(void)duck_type_of(type, ret);
	duckdb_destroy_logical_type(&type);
}

static struct datum value_at(void *data, size_t width, size_t row)
{
	if (!width) {
		duckdb_string_t *s = (duckdb_string_t *)data + row;
		return (struct datum){ .text = { duckdb_string_t_data(s), s->value.inlined.length },
			               .known = true };
	}
	const char *p = (const char *)data + row * width;
	return (struct datum){ .number = width == sizeof(__int128)
		                                 ? segment_wide_of((struct str){ p, width })
		                                 : SEGMENT_BY_WIDTH(width, segment_load_signed, p),
		               .known = true };
}

void duck_keys_read(struct duck_keys *k, duckdb_data_chunk args)
{
	k->rows = duckdb_data_chunk_get_size(args);
	k->n_columns = duckdb_data_chunk_get_column_count(args) - 1;
	k->types = xcalloc(k->n_columns + 1, sizeof(*k->types));
	k->values = xmalloc((k->n_columns * k->rows + 1) * sizeof(*k->values));
	assert(k->rows <= XCHG_BLOCK_ROWS);
	for (size_t c = 0; c < k->n_columns; c++) {
		duckdb_vector v = duckdb_data_chunk_get_vector(args, c + 1);
		duck_vector_type(v, &k->types[c]);
		void *data = duckdb_vector_get_data(v);
		const uint64_t *valid = duckdb_vector_get_validity(v);
		const size_t width = xchg_width(&k->types[c]);
		for (size_t i = 0; i < k->rows; i++)
			*duck_keys_at(k, c, i) = !valid || segment_bit(valid, i)
			                                 ? value_at(data, width, i)
			                                 : (struct datum){ .known = false };
	}
}

void duck_keys_release(struct duck_keys *k)
{
	free(k->types);
	free(k->values);
}

SEGMENT_INLINE bool are_equal(const struct duck_keys *k, size_t left, size_t right)
{
	for (size_t c = 0; c < k->n_columns; c++) {
		const struct datum *a = duck_keys_at(k, c, left), *b = duck_keys_at(k, c, right);
		if (a->known != b->known || a->number != b->number ||
		    !segment_equal(a->text, b->text))
			return false;
	}
	return true;
}

static uint64_t hash_of(const struct duck_keys *k, size_t row)
{
	uint64_t hash = 0;
	for (size_t c = 0; c < k->n_columns; c++) {
		const struct datum *d = duck_keys_at(k, c, row);
		hash = segment_hash_int((int64_t)hash) ^
		       (d->text.len ? segment_hash_bytes(d->text) : segment_hash_wide(d->number));
	}
	return hash;
}

void duck_keys_match(struct duck_keys *k)
{
	uint16_t slots[SLOTS] = { 0 }; /* A slot holds a row's index plus 1. */
	for (size_t i = 0; i < k->rows; i++) {
		if (i && are_equal(k, i - 1, i)) {
			k->first[i] = k->first[i - 1];
			continue;
		}
		size_t at = hash_of(k, i) % SLOTS;
		while (slots[at] && !are_equal(k, slots[at] - 1U, i))
			at = (at + 1) % SLOTS;
		if (!slots[at])
			slots[at] = (uint16_t)(i + 1);
		k->first[i] = (uint16_t)(slots[at] - 1);
	}
}

duckdb_state duck_variadic_register(duckdb_connection con, const char *name, duckdb_type returns,
                                    duckdb_scalar_function_bind_t bind,
                                    duckdb_scalar_function_t run)
{
	duckdb_scalar_function f = duckdb_create_scalar_function();
	duckdb_logical_type text = duckdb_create_logical_type(DUCKDB_TYPE_VARCHAR);
	duckdb_logical_type any = duckdb_create_logical_type(DUCKDB_TYPE_ANY);
	duckdb_logical_type result = duckdb_create_logical_type(returns);
	duckdb_scalar_function_set_name(f, name);
	duckdb_scalar_function_add_parameter(f, text);
	duckdb_scalar_function_set_varargs(f, any);
	duckdb_scalar_function_set_return_type(f, result);
	duckdb_scalar_function_set_volatile(f);
	duckdb_scalar_function_set_special_handling(f);
	if (bind)
		duckdb_scalar_function_set_bind(f, bind);
	duckdb_scalar_function_set_function(f, run);
	const duckdb_state state = duckdb_register_scalar_function(con, f);
	duckdb_destroy_logical_type(&text);
	duckdb_destroy_logical_type(&any);
	duckdb_destroy_logical_type(&result);
	duckdb_destroy_scalar_function(&f);
	return state;
}
