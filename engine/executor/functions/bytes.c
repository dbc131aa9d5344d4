/* Functions on the bytes of a string, and sort keys of JSON values. */
#include <math.h>

#include "engine/executor/functions/values.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

typedef const struct duck_vector *vectors;

static bool first_byte(vectors v, idx_t at, vectors out)
{
	const struct str text = duck_text_at(v, at);
	((int32_t *)out->data)[at] = text.len ? (unsigned char)*text.p : 0;
	return true;
}

/* Strings are UTF-8, so in other data the bytes above 127 become \xHH. */
static bool bytes_text(vectors v, idx_t at, vectors out)
{
	const struct str bytes = duck_text_at(v, at);
	_cleanup_json_ json_t *valid = json_stringn(bytes.p, bytes.len);
	_cleanup_buf_ struct buf text = BUF_INIT(4 * bytes.len + 1);
	for (size_t i = 0; !valid && i < bytes.len; i++)
		(void)(bytes.p[i] & 0x80 ? buf_addf(&text, "\\x%02X", (unsigned char)bytes.p[i])
		                         : buf_addc(&text, bytes.p[i]));
	return duck_put_text(out, at, valid ? bytes : buf_str(&text));
}

/* A backslash at the end of a pattern stands for itself. */
static bool like_pattern(vectors v, idx_t at, vectors out)
{
	const struct str pattern = duck_text_at(v, at);
	size_t n = 0;
	while (n < pattern.len && pattern.p[pattern.len - 1 - n] == '\\')
		n++;
	autofree char *closed = n % 2 ? xasprintf("%.*s\\", STR_ARG(pattern)) : NULL;
	return duck_put_text(out, at, closed ? str_of(closed) : pattern);
}

/* Of a decimal's text with two places. */
static bool thousands(vectors v, idx_t at, vectors out)
{
	const struct str number = duck_text_at(v, at);
	_cleanup_buf_ struct buf text = BUF_INIT(2 * number.len + 1);
	for (size_t i = 0, left = number.len; left; i++, left--) {
		if (i && number.p[i - 1] != '-' && left > 3 && left % 3 == 0)
			(void)buf_addc(&text, ',');
		(void)buf_addc(&text, number.p[i]);
	}
	return duck_put_text(out, at, buf_str(&text));
}

/* Sorts as null < boolean < array < object < number < string. Arrays and objects sort by their text. */
static bool json_key(vectors v, idx_t at, vectors out)
{
	static const char ranks[] = "nft[{0\"";
	enum { EXPONENT_BIAS = 0x8000 };
	const struct str json = duck_text_at(v, at);
	autofree char *text = str_dup(json), *key = NULL;
	const char *rank = *text == '0' ? NULL : strchr(ranks, *text);
	int exponent = 0;
	if (rank) {
		key = xasprintf("%d%.*s", (int)(rank - ranks), (int)json.len - (*text == '"'),
		                text);
	} else {
		long double fraction = frexpl(strtold(text, NULL), &exponent);
		uint64_t flip = fraction < 0 ? UINT64_MAX : 0;
		uint64_t digits =
			isfinite(fraction) ? (uint64_t)ldexpl(fabsl(fraction), 64) : UINT64_MAX;
		key = xasprintf("5%d%04x%016llx", (fraction >= 0) + (fraction > 0),
		                (uint16_t)((unsigned)(exponent + EXPONENT_BIAS) ^ flip),
		                (unsigned long long)(digits ^ flip));
	}
	return duck_put_text(out, at, str_of(key));
}

#define TEXT DUCKDB_TYPE_VARCHAR
duckdb_state duck_bytes_register(duckdb_connection con)
{
	static const struct duck_function functions[] = {
		{ "roost_first_byte", first_byte, DUCKDB_TYPE_INTEGER, { TEXT } },
		{ "roost_bytes_text", bytes_text, TEXT, { DUCKDB_TYPE_BLOB } },
		{ "roost_like_pattern", like_pattern, TEXT, { TEXT } },
		{ "roost_thousands", thousands, TEXT, { TEXT } },
		{ "roost_json_key", json_key, TEXT, { TEXT } },
	};
	return duck_functions_add(con, functions, ARRAY_LEN(functions));
}
