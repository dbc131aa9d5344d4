/* Trino's functions of strings, bytes and URLs, where StarRocks' give other results. */
#include <ctype.h>
#include <openssl/evp.h>

#include "engine/common/formats/lines.h"
#include "engine/common/types/java_text.h"
#include "engine/executor/functions/values.h"
#include "lib/base/mem.h"

enum { UTF8_MASK = 0xc0, UTF8_CONTINUATION = 0x80, BYTES_MAX = 16 << 20 };

typedef const struct duck_vector *vectors;

/* == characters ============================================================================================== */
static struct str take_first(struct str *s)
{
	struct str c = { s->p, s->len > 0 };
	while (c.len < s->len && (s->p[c.len] & UTF8_MASK) == UTF8_CONTINUATION)
		c.len++;
	*s = (struct str){ s->p + c.len, s->len - c.len };
	return c;
}

static struct str take_last(struct str *s)
{
	const size_t end = s->len;
	s->len -= s->len > 0;
	while (s->len && (s->p[s->len] & UTF8_MASK) == UTF8_CONTINUATION)
		s->len--;
	return (struct str){ s->p + s->len, end - s->len };
}

/* Matches Java's Character.isWhitespace(). */
static bool is_whitespace(struct str c)
{
	static const char narrow[] = " \t\n\v\f\r\x1c\x1d\x1e\x1f",
			  wide[] = "\u1680\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2008\u2009"
				   "\u200a\u2028\u2029\u205f\u3000";
	return c.len == 1 ? memchr(narrow, *c.p, sizeof(narrow) - 1) != NULL
	                  : c.len && memmem(wide, sizeof(wide) - 1, c.p, c.len);
}

/* The other arguments tell whether to trim the start and the end. */
static bool trim(vectors v, idx_t at, vectors out)
{
	struct str text = duck_text_at(v, at);
	for (struct str rest = text; DUCK_AT(bool, &v[1], at) && is_whitespace(take_first(&rest));)
		text = rest;
	for (struct str rest = text; DUCK_AT(bool, &v[2], at) && is_whitespace(take_last(&rest));)
		text = rest;
	return duck_put_text(out, at, text);
}

static bool reverse(vectors v, idx_t at, vectors out)
{
	struct buf *reversed = duck_scratch(out);
	for (struct str rest = duck_text_at(v, at); rest.len;) {
		const struct str c = take_last(&rest);
		(void)buf_add(reversed, c.p, c.len);
	}
	return duck_put_buf(out, at, reversed);
}

/* Implements replace() with an empty search string. */
static bool intersperse(vectors v, idx_t at, vectors out)
{
	struct buf *text = duck_scratch(out);
	const struct str between = duck_text_at(&v[1], at);
	for (struct str rest = duck_text_at(v, at), c = { "", 1 }; c.len && !text->overflow;) {
		c = take_first(&rest);
		(void)buf_add(text, between.p, between.len);
		(void)buf_add(text, c.p, c.len);
	}
	return duck_put_buf(out, at, text);
}

static bool hamming(vectors v, idx_t at, vectors out)
{
	struct str a = duck_text_at(v, at), b = duck_text_at(&v[1], at);
	for (DUCK_AT(int64_t, out, at) = 0; a.len && b.len;)
		DUCK_AT(int64_t, out, at) += !str_eq(take_first(&a), take_first(&b));
	return !a.len && !b.len;
}

static bool levenshtein(vectors v, idx_t at, vectors out)
{
	const struct str a = duck_text_at(v, at), b = duck_text_at(&v[1], at);
	/* row[n] is the distance from the first n characters of b. */
	autofree int64_t *row = xcalloc(b.len + 1, sizeof(*row));
	size_t n = 0;
	for (struct str rest = b; take_first(&rest).len; n++)
		row[n + 1] = row[n] + 1;
	for (struct str rest = a; rest.len;) {
		const struct str c = take_first(&rest);
		struct str other = b;
		int64_t diagonal = row[0]++;
		for (size_t i = 1; i <= n; i++) {
			const int64_t changed = diagonal + !str_eq(c, take_first(&other)),
				      moved = (row[i] < row[i - 1] ? row[i] : row[i - 1]) + 1;
			diagonal = row[i];
			row[i] = changed < moved ? changed : moved;
		}
	}
	DUCK_AT(int64_t, out, at) = row[n];
	return true;
}

static bool format(vectors v, idx_t at, vectors out)
{
	const duckdb_list_entry list = DUCK_AT(duckdb_list_entry, &v[1], at);
	autofree struct str *arguments = xcalloc(list.length + 1, sizeof(*arguments));
	struct buf *text = duck_scratch(out);
	for (idx_t i = 0; i < list.length; i++)
		if (duck_is_valid(v[1].items, list.offset + i))
			arguments[i] = duck_text_at(v[1].items, list.offset + i);
	return types_java_format(duck_text_at(v, at), arguments, list.length, text)
	               ? duck_put_buf(out, at, text)
	               : duck_refuse("The format string does not match the number or the types of "
	                             "the arguments of format()");
}

/* Converts Java's replacement string to RE2's syntax. */
static bool replacement(vectors v, idx_t at, vectors out)
{
	struct buf *text = duck_scratch(out);
	for (struct str rest = duck_text_at(v, at); rest.len;) {
		struct str c = take_first(&rest);
		const bool is_group = *c.p == '$' && rest.len && isdigit((unsigned char)*rest.p);
		if (is_group || (*c.p == '\\' && rest.len))
			c = take_first(&rest);
		(void)buf_adds(text, is_group || *c.p == '\\' ? "\\" : "");
		(void)buf_add(text, c.p, c.len);
	}
	return duck_put_buf(out, at, text);
}

/* == bytes =================================================================================================== */
static bool put_utf8(vectors out, idx_t at, struct str bytes)
{
	return duck_put_text(out, at, lines_decode(bytes, LINES_UTF8, duck_scratch(out)));
}

static bool from_utf8(vectors v, idx_t at, vectors out)
{
	return put_utf8(out, at, duck_text_at(v, at));
}

/* With a character for each byte, the functions of strings work on bytes. */
static bool bytes_as_characters(vectors v, idx_t at, vectors out)
{
	return duck_put_text(out, at,
	                     lines_decode(duck_text_at(v, at), LINES_LATIN1, duck_scratch(out)));
}

static bool characters_as_bytes(vectors v, idx_t at, vectors out)
{
	enum { LOW_BITS = 6 };
	struct buf *bytes = duck_scratch(out);
	for (struct str rest = duck_text_at(v, at); rest.len;) {
		const struct str c = take_first(&rest);
		const unsigned first = (unsigned char)c.p[0];
		(void)buf_addc(bytes,
		               (char)(c.len == 1 ? first
		                                 : first << LOW_BITS | ((unsigned char)c.p[1] -
		                                                        UTF8_CONTINUATION)));
	}
	return duck_put_buf(out, at, bytes);
}

static bool sha512(vectors v, idx_t at, vectors out)
{
	const struct str bytes = duck_text_at(v, at);
	unsigned char digest[EVP_MAX_MD_SIZE];
	unsigned n = 0;
	return EVP_Digest(bytes.p, bytes.len, digest, &n, EVP_sha512(), NULL) &&
	       duck_put_text(out, at, (struct str){ (const char *)digest, n });
}

/* == URLs ==================================================================================================== */
static bool put_decoded(vectors out, idx_t at, struct str text, bool form)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(BYTES_MAX);
	return types_java_uri_decode(text, form, &bytes) && !bytes.overflow &&
	       put_utf8(out, at, buf_str(&bytes));
}

static bool url_part(vectors v, idx_t at, vectors out)
{
	struct types_java_uri uri;
	if (!types_java_uri_of(duck_text_at(v, at), &uri))
		return false;
	const struct {
		const char *name;
		struct str text;
	} parts[] = { { "protocol", uri.scheme }, { "host", uri.host },
		      { "port", uri.port },       { "path", uri.path },
		      { "query", uri.query },     { "fragment", uri.fragment } };
	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		if (str_eqs(duck_text_at(&v[1], at), parts[i].name))
			return put_decoded(out, at, parts[i].text, false);
	return false;
}

static bool url_parameter(vectors v, idx_t at, vectors out)
{
	struct types_java_uri uri;
	if (!types_java_uri_of(duck_text_at(v, at), &uri))
		return false;
	for (struct str pair, name; str_split(&uri.query, '&', &pair);)
		if (str_split(&pair, '=', &name) && str_eq(name, duck_text_at(&v[1], at)))
			return put_decoded(out, at, pair, true);
	return false;
}

static bool url_decode(vectors v, idx_t at, vectors out)
{
	return put_decoded(out, at, duck_text_at(v, at), true);
}

static bool url_encode(vectors v, idx_t at, vectors out)
{
	struct buf *text = duck_scratch(out);
	types_java_uri_encode(duck_text_at(v, at), text);
	return duck_put_buf(out, at, text);
}

duckdb_state duck_trino_strings_register(duckdb_connection con)
{
	enum {
		TEXT = DUCKDB_TYPE_VARCHAR,
		BYTES = DUCKDB_TYPE_BLOB,
		BIGINT = DUCKDB_TYPE_BIGINT,
		BOOLEAN = DUCKDB_TYPE_BOOLEAN,
	};
	static const struct duck_function functions[] = {
		{ "roost_trino_trim", trim, TEXT, { TEXT, BOOLEAN, BOOLEAN } },
		{ "roost_trino_reverse", reverse, TEXT, { TEXT } },
		{ "roost_trino_intersperse", intersperse, TEXT, { TEXT, TEXT } },
		{ "roost_trino_hamming", hamming, BIGINT, { TEXT, TEXT } },
		{ "roost_trino_levenshtein", levenshtein, BIGINT, { TEXT, TEXT } },
		{ "roost_trino_format", format, TEXT, { TEXT, DUCK_ARRAY | TEXT } },
		{ "roost_trino_replacement", replacement, TEXT, { TEXT } },
		{ "roost_trino_from_utf8", from_utf8, TEXT, { BYTES } },
		{ "roost_trino_characters", bytes_as_characters, TEXT, { BYTES } },
		{ "roost_trino_bytes", characters_as_bytes, BYTES, { TEXT } },
		{ "roost_trino_sha512", sha512, BYTES, { BYTES } },
		{ "roost_trino_url_part", url_part, TEXT, { TEXT, TEXT } },
		{ "roost_trino_url_parameter", url_parameter, TEXT, { TEXT, TEXT } },
		{ "roost_trino_url_decode", url_decode, TEXT, { TEXT } },
		{ "roost_trino_url_encode", url_encode, TEXT, { TEXT } },
	};
	return duck_functions_add(con, functions, ARRAY_LEN(functions));
}
