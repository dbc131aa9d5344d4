/* Checks that normalization is idempotent, and that every path yields a part of the value or nothing.
 * Quoting must be reversible, and the tokenizer must agree with Jansson. */
#include <stdlib.h>
#include <string.h>

#include "engine/common/types/json.h"
#include "lib/data/json.h"

enum { SIZE = 1024 * 1024 };

static void require(bool condition)
{
	if (!condition)
		abort();
}

static json_t *parse(struct str text)
{
	return json_loadb(text.p, text.len,
	                  JSON_DECODE_ANY | JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES, NULL);
}

/* The nesting depth; *numbers counts those of the value. */
static int inspect(json_t *value, size_t *numbers)
{
	_cleanup_json_ json_t *parts = json_array();
	int deepest = 0;
	(void)json_array_extend(parts, value);
	for (void *at = json_object_iter(value); at; at = json_object_iter_next(value, at))
		json_array_append(parts, json_object_iter_value(at));
	DATA_EACH(part, parts) {
		int depth = inspect(part, numbers);
		deepest = depth > deepest ? depth : deepest;
	}
	*numbers += json_is_number(value);
	return deepest + 1;
}

/* The byte ranges from which columnar JSON cuts its fields. */
static void check_members(struct str rest, const json_t *expected)
{
	_cleanup_buf_ struct buf scratch = BUF_INIT(SIZE);
	struct str key;
	size_t n = 0;
	require(types_json_enter(&rest) == json_is_object(expected));
	for (; json_is_object(expected) && types_json_next_key(&rest, !n, &scratch, &key) > 0;
	     n++) {
		const char *start = rest.p;
		require(types_json_skip(&rest));
		const struct str text = { start, (size_t)(rest.p - start) };
		_cleanup_json_ json_t *member = parse(text);
		require(json_equal(member, json_object_getn(expected, key.p, key.len)));
		check_members(text, member);
	}
	require(n == json_object_size(expected));
}

static void check_document(struct str text)
{
	_cleanup_buf_ struct buf quoted = BUF_INIT(TYPES_JSON_QUOTE_GROWTH * text.len),
				 back = BUF_INIT(SIZE), normal = BUF_INIT(SIZE);
	size_t numbers = 0, unquoted = 0;
	require(types_json_unquote(text, &back) && types_json_quote(text, &quoted));
	buf_reset(&back);
	const bool valid = types_json_normal(text, &normal);
	require(!valid ||
	        (types_json_unquote(buf_str(&quoted), &back) && str_eq(buf_str(&back), text)));
	_cleanup_json_ json_t *expected = parse(text), *got = parse(buf_str(&normal)),
			      *strings = parse(buf_str(&quoted));
	/* Jansson skips a NUL byte after a number or word. */
	if (!expected || memchr(text.p, 0, text.len))
		return;
	const int depth = inspect(expected, &numbers);
	require(valid == (depth <= TYPES_JSON_LEVELS));
	require(!valid || json_equal(got, expected));
	require(strings && inspect(strings, &unquoted) == depth && !unquoted);
	check_members(text, expected);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_buf_ struct buf once = BUF_INIT(SIZE), twice = BUF_INIT(SIZE);
	_cleanup_buf_ struct buf text = BUF_INIT(SIZE);
	const char *line = size ? memchr(data, '\n', size) : NULL;
	size_t n = line ? (size_t)(line - (const char *)data) : 0;
	struct str path = { (const char *)data, n }, value = { (const char *)data + n, size - n };
	struct str found;
	if (types_json_find(value, path, &found) &&
	    (found.p < value.p || found.p + found.len > value.p + value.len))
		abort();
	(void)types_json_find_each(value, path, &text);
	if (size && size < SIZE / 8)
		check_document(value);
	(void)types_json_length(value);
	(void)types_json_keys(value, &text);
	buf_reset(&text);
	(void)types_json_text(value, &text);
	buf_reset(&text);
	(void)types_json_bigint(value, &text, &(int64_t){ 0 });
	if (!types_json_normal(value, &once))
		return 0;
	if (!types_json_normal((struct str){ once.p, once.len }, &twice) ||
	    strcmp(buf_cstr(&once), buf_cstr(&twice)) != 0)
		abort();
	return 0;
}
