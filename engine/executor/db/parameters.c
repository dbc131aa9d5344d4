#include "engine/executor/db/parameters.h"

#include "lib/base/mem.h"
#include "lib/base/str.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { DIGITS_MAX = 18 };

static _Thread_local VEC(duckdb_value) values;

static size_t add(duckdb_value value)
{
	if (!value)
		return 0;
	vec_push(&values, value);
	return values.n;
}

static duckdb_value integer_of(struct str text)
{
	uint64_t n = 0;
	if (text.len > DIGITS_MAX || str_to_u64(text, &n) < 0)
		return NULL;
	return n <= INT32_MAX ? duckdb_create_int32((int32_t)n) : duckdb_create_int64((int64_t)n);
}

/* Each digit counts toward the precision, even a leading zero. */
static duckdb_value decimal_of(struct str text)
{
	struct str fraction = text;
	struct str whole;
	(void)str_split(&fraction, '.', &whole);
	if (!whole.len || !fraction.len || whole.len + fraction.len > DIGITS_MAX)
		return NULL;
	autofree char *digits = xasprintf("%.*s%.*s", STR_ARG(whole), STR_ARG(fraction));
	uint64_t unscaled = 0;
	if (str_to_u64(str_of(digits), &unscaled) < 0)
		return NULL;
	return duckdb_create_decimal((duckdb_decimal){ .width = (uint8_t)(whole.len + fraction.len),
	                                               .scale = (uint8_t)fraction.len,
	                                               .value.lower = unscaled });
}

size_t duck_parameters_add_literal(const json_t *literal)
{
	const struct str text = data_str(json_object_get(literal, "text"));
	if (data_is(literal, "kind", "INTEGER"))
		return add(integer_of(text));
	if (data_is(literal, "kind", "NUMERIC"))
		return add(decimal_of(text));
	return data_is(literal, "kind", "STRING") ? duck_parameters_add_string(text.p) : 0;
}

size_t duck_parameters_add_string(const char *text)
{
	return add(duckdb_create_varchar(text));
}

const duckdb_value *duck_parameters_get(size_t *ret_n)
{
	*ret_n = values.n;
	return values.v;
}

void duck_parameters_clear(void)
{
	for (size_t i = 0; i < values.n; i++)
		duckdb_destroy_value(&values.v[i]);
	vec_free(&values);
}
