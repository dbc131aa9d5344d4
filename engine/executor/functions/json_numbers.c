/* DuckDB's json_set and json_remove read every fraction as a DOUBLE, so numbers pass through them as strings. The first letter of
 * each string value then tells what it was. Keys stay as they are. */
#include <ctype.h>

#include "engine/executor/functions/json_build.h"
#include "engine/executor/functions/values.h"
#include "lib/base/mem.h"

enum { NUMBER = 'n', STRING = 's' };

/* The end of the string, number or other byte at p. */
static const char *token_end(const char *p, const char *end)
{
	if (*p == '"') {
		for (p++; p < end && *p != '"'; p++)
			p += *p == '\\' && p + 1 < end;
		return p + (p < end);
	}
	if (!isdigit((unsigned char)p[*p == '-' && p + 1 < end]))
		return p + 1;
	while (p < end && *p && strchr("0123456789+-.eE", *p))
		p++;
	return p;
}

static bool is_string_value(const char *token, const char *next, const char *end)
{
	if (*token != '"')
		return false;
	while (next < end && isspace((unsigned char)*next))
		next++;
	return next == end || *next != ':';
}

static bool quote_numbers(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	const struct str text = duck_text_at(args, at);
	struct buf *b = duck_scratch(out);
	for (const char *p = text.p, *end = p + text.len, *next; p < end; p = next) {
		next = token_end(p, end);
		if (is_string_value(p, next, end))
			(void)buf_addf(b, "\"%c%.*s", STRING, (int)(next - p - 1), p + 1);
		else if (isdigit((unsigned char)next[-1]))
			(void)buf_addf(b, "\"%c%.*s\"", NUMBER, (int)(next - p), p);
		else
			(void)buf_add(b, p, (size_t)(next - p));
	}
	return duck_put_buf(out, at, b);
}

static bool unquote_numbers(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	const struct str text = duck_text_at(args, at);
	struct buf *b = duck_scratch(out);
	for (const char *p = text.p, *end = p + text.len, *next; p < end; p = next) {
		next = token_end(p, end);
		if (next - p < 3 || !is_string_value(p, next, end))
			(void)buf_add(b, p, (size_t)(next - p));
		else if (p[1] == NUMBER)
			(void)buf_add(b, p + 2, (size_t)(next - p - 3));
		else
			(void)buf_addf(b, "\"%.*s", (int)(next - p - 2), p + 2);
	}
	return duck_put_buf(out, at, b);
}

duckdb_state duck_json_numbers_register(duckdb_connection con)
{
	static const struct duck_function functions[] = {
		{ "roost_json_quote", quote_numbers, DUCKDB_TYPE_VARCHAR, { DUCKDB_TYPE_VARCHAR } },
		{ "roost_json_unquote",
		  unquote_numbers,
		  DUCKDB_TYPE_VARCHAR,
		  { DUCKDB_TYPE_VARCHAR } },
	};
	return duck_functions_add(con, functions, ARRAY_LEN(functions));
}
