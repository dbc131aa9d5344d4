#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "engine/common/types/types.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/names.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"

static const struct {
	char letter;
	const char *duck, *name;
} kinds[TYPES_N] = {
#define X(kind, letter, duck, name) [TYPES_##kind] = { letter, duck, name },
	TYPES_KINDS(X)
#undef X
};

enum types_kind types_letter(char letter)
{
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		if (kinds[i].letter == letter)
			return (enum types_kind)i;
	}
	return TYPES_UNKNOWN;
}

struct types_type types_decimal(int precision, int scale)
{
	return (struct types_type){ .kind = TYPES_DECIMAL, .precision = precision, .scale = scale };
}

struct types_type types_parse(const char *duck)
{
	int precision = 10, scale = 0;
	struct types_type wide;
	for (size_t i = TYPES_NULL; i < TYPES_DECIMAL256; i++)
		if (*kinds[i].duck == *duck && i != TYPES_DECIMAL &&
		    strcmp(kinds[i].duck, duck) == 0)
			return types_of((enum types_kind)i);
	if (types_is_nested(duck))
		return (struct types_type){ .kind = TYPES_UNKNOWN, .nested = duck };
	if (types_decimal256_parse(str_of(duck), &wide))
		return wide;
	if (strcmp(duck, TYPES_JSON_LEAF) == 0)
		return types_of(TYPES_JSON);
	if (strcmp(duck, TYPES_TIME_LEAF) == 0)
		return types_of(TYPES_TIME);
	if (strcmp(duck, TYPES_NULL_LEAF) == 0)
		return types_of(TYPES_NULL);
	if (strncmp(duck, "DECIMAL", 7) == 0) {
		struct str rest = str_of(duck + 7), part;
		int64_t n;
		if (rest.len > 2 && rest.p[0] == '(') {
			rest = (struct str){ rest.p + 1, rest.len - 2 };
			if (str_split(&rest, ',', &part) && str_to_i64(str_trim(part), &n) == 0)
				precision = (int)n;
			if (str_split(&rest, ',', &part) && str_to_i64(str_trim(part), &n) == 0)
				scale = (int)n;
		}
		return types_decimal(precision, scale);
	}
	return types_of(TYPES_UNKNOWN);
}

enum types_kind types_kind_of(const char *duck)
{
	return duck ? types_parse(duck).kind : TYPES_UNKNOWN;
}

enum types_kind types_kind_declared(const char *declared)
{
	for (size_t i = TYPES_JSON; declared && i < TYPES_N; i++)
		if (strcmp(kinds[i].name, declared) == 0)
			return (enum types_kind)i;
	return TYPES_UNKNOWN;
}

void types_print(struct types_type t, char *out, size_t size)
{
	if (t.kind == TYPES_DECIMAL)
		(void)snprintf(out, size, "DECIMAL(%d,%d)", t.precision, t.scale);
	else if (t.kind == TYPES_DECIMAL256)
		(void)snprintf(out, size, "STRUCT(\"" TYPES_DECIMAL256_FIELD "%d_%d\" VARCHAR)",
		               t.precision, t.scale);
	else
		(void)snprintf(out, size, "%s", kinds[t.kind].duck);
}

void types_show(struct types_type t, char *out, size_t size)
{
	int bits = t.precision <= 9          ? 32
	           : t.precision <= 18       ? 64
	           : t.kind == TYPES_DECIMAL ? 128
	                                     : 256;
	if (t.kind == TYPES_DECIMAL || t.kind == TYPES_DECIMAL256)
		(void)snprintf(out, size, "decimal%d(%d, %d)", bits, t.precision, t.scale);
	else
		(void)snprintf(out, size, "%s", kinds[t.kind].name);
}

struct types_type types_number(const char *text)
{
	static const struct {
		enum types_kind kind;
		int64_t least, greatest;
	} whole[] = { { TYPES_TINYINT, INT8_MIN, INT8_MAX },
		      { TYPES_SMALLINT, INT16_MIN, INT16_MAX },
		      { TYPES_INT, INT32_MIN, INT32_MAX },
		      { TYPES_BIGINT, INT64_MIN, INT64_MAX } };
	const char *digits = text + (*text == '-' || *text == '+');
	const char *dot = strchr(text, '.');
	int64_t v = 0;
	size_t n = strlen(digits);
	if (strpbrk(text, "eE"))
		return types_of(TYPES_DOUBLE);
	if (dot && n <= TYPES_DECIMAL_MAX + 1) {
		int scale = (int)strlen(dot + 1), before = (int)(dot - digits);
		before -= before == 1 && *digits == '0';
		return types_decimal(before + scale > 0 ? before + scale : 1, scale);
	}
	if (dot)
		return types_of(TYPES_DOUBLE);
	if (str_to_i64(str_of(text), &v) < 0)
		return types_of(n <= TYPES_DECIMAL_MAX + 1 ? TYPES_LARGEINT : TYPES_DOUBLE);
	for (size_t i = 0; i < ARRAY_LEN(whole); i++) {
		if (v >= whole[i].least && v <= whole[i].greatest)
			return types_of(whole[i].kind);
	}
	return types_of(TYPES_BIGINT);
}

bool types_is_integer(struct types_type t)
{
	return t.kind >= TYPES_TINYINT && t.kind <= TYPES_LARGEINT;
}

bool types_is_exact(struct types_type t)
{
	return types_is_integer(t) || t.kind == TYPES_DECIMAL;
}

bool types_is_numeric(struct types_type t)
{
	return t.kind >= TYPES_TINYINT && t.kind <= TYPES_DECIMAL;
}

bool types_is_decimal(struct types_type t)
{
	return t.kind == TYPES_DECIMAL || t.kind == TYPES_DECIMAL256;
}

struct types_type types_stored(struct types_type t)
{
	return types_sketch(t)        ? types_of(TYPES_VARBINARY)
	       : t.kind == TYPES_TIME ? types_of(TYPES_BIGINT)
	       : types_is_text(t)     ? types_of(TYPES_VARCHAR)
	                              : t;
}

bool types_is_text(struct types_type t)
{
	return t.kind == TYPES_VARCHAR || t.kind == TYPES_JSON || t.kind == TYPES_TIME_STRING;
}

bool types_is_time(struct types_type t)
{
	return t.kind == TYPES_DATE || t.kind == TYPES_DATETIME;
}

bool types_equal(struct types_type a, struct types_type b)
{
	if (a.nested || b.nested)
		return a.nested && b.nested && strcmp(a.nested, b.nested) == 0;
	return a.kind == b.kind && ((a.kind != TYPES_DECIMAL && a.kind != TYPES_DECIMAL256) ||
	                            (a.precision == b.precision && a.scale == b.scale));
}
