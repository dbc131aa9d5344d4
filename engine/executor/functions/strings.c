/* Functions of texts that say something else: addresses, sizes, times, digests, places. */
#include <ctype.h>
#include <math.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "engine/executor/functions/values.h"
#include "engine/common/types/address.h"
#include "engine/common/types/calendar.h"
#include "engine/common/types/text.h"
#include "lib/base/mem.h"

enum { VALUE_MAX = 16 * 1024 * 1024 };

typedef const struct duck_vector *vectors;

static int64_t *number(vectors v, idx_t at)
{
	return &((int64_t *)v->data)[at];
}

static bool put(vectors out, idx_t at, const struct buf *b)
{
	return !b->overflow && duck_put_text(out, at, (struct str){ buf_cstr(b), b->len });
}

static bool url_parameter(vectors v, idx_t at, vectors out)
{
	_cleanup_buf_ struct buf text = BUF_INIT(VALUE_MAX);
	return types_url_parameter(duck_text_at(&v[0], at), duck_text_at(&v[1], at), &text) &&
	       put(out, at, &text);
}

static bool url_part(vectors v, idx_t at, vectors out)
{
	struct str part;
	return types_url_part(duck_text_at(&v[0], at), duck_text_at(&v[1], at), &part) &&
	       duck_put_text(out, at, part);
}

static bool inet_aton_(vectors v, idx_t at, vectors out)
{
	return types_inet_aton(duck_text_at(&v[0], at), number(out, at));
}

static bool initcap(vectors v, idx_t at, vectors out)
{
	_cleanup_buf_ struct buf text = BUF_INIT(VALUE_MAX);
	types_initcap(duck_text_at(&v[0], at), &text);
	return put(out, at, &text);
}

static bool joda(vectors v, idx_t at, vectors out)
{
	_cleanup_buf_ struct buf format = BUF_INIT(VALUE_MAX);
	char unknown = types_joda(duck_text_at(&v[0], at), &format);
	return unknown ? duck_refuse("'%c' is not supported in a pattern of dates", unknown)
	               : put(out, at, &format);
}

static bool format_bytes(vectors v, idx_t at, vectors out)
{
	_cleanup_buf_ struct buf text = BUF_INIT(VALUE_MAX);
	types_format_bytes(*number(&v[0], at), &text);
	return put(out, at, &text);
}

static bool time_seconds(vectors v, idx_t at, vectors out)
{
	return types_time_seconds(duck_text_at(&v[0], at), number(out, at));
}

static bool shift_left(vectors v, idx_t at, vectors out)
{
	uint64_t by = (uint64_t)*number(&v[1], at);
	*number(out, at) = by < 64 ? (int64_t)((uint64_t)*number(&v[0], at) << by) : 0;
	return true;
}

static bool shift_logical(vectors v, idx_t at, vectors out)
{
	uint64_t by = (uint64_t)*number(&v[1], at), unused = 64 - (uint64_t)*number(&v[2], at);
	uint64_t bits = (uint64_t)*number(&v[0], at) << unused % 64 >> unused % 64;
	*number(out, at) = !by ? *number(&v[0], at) : by < 64 ? (int64_t)(bits >> by) : 0;
	return true;
}

static bool percentile_place(vectors v, idx_t at, vectors out)
{
	double part = ((double *)v[1].data)[at];
	if (!(part >= 0 && part <= 1))
		return duck_refuse(
			"percentile_disc second parameter'value should be between 0 and 1");
	*number(out, at) = 1 + (int64_t)ceil((double)(*number(&v[0], at) - 1) * part);
	return true;
}

/* == bytes written as text =================================================================================== */
static int digit(char c)
{
	return c >= '0' && c <= '9'                     ? c - '0'
	       : (c | 0x20) >= 'a' && (c | 0x20) <= 'f' ? (c | 0x20) - 'a' + 10
	                                                : -1;
}

/* What is none gives no bytes. */
static bool unhex(vectors v, idx_t at, vectors out)
{
	struct str text = duck_text_at(&v[0], at);
	autofree char *bytes = xmalloc(text.len / 2 + 1);
	size_t n = 0;
	for (; text.len % 2 == 0 && n < text.len / 2; n++) {
		int high = digit(text.p[2 * n]), low = digit(text.p[2 * n + 1]);
		if (high < 0 || low < 0)
			return duck_put_text(out, at, STR_LIT(""));
		bytes[n] = (char)(high << 4 | low);
	}
	return duck_put_text(out, at, (struct str){ bytes, n });
}

/* Padding is optional, and white space is skipped. */
static bool unbase64(vectors v, idx_t at, vectors out)
{
	const struct str text = duck_text_at(&v[0], at);
	if (text.len > VALUE_MAX)
		return false;
	autofree unsigned char *digits = xmalloc(text.len + 3), *bytes = xmalloc(text.len + 3);
	size_t n = 0;
	for (size_t i = 0; i < text.len; i++)
		if (text.p[i] != '=' && !isspace((unsigned char)text.p[i]))
			digits[n++] = (unsigned char)text.p[i];
	const size_t len = n * 3 / 4;
	while (n % 4)
		digits[n++] = 'A';
	return len && EVP_DecodeBlock(bytes, digits, (int)n) == (int)(n / 4 * 3) &&
	       duck_put_text(out, at, (struct str){ (char *)bytes, len });
}

/* The same of to_binary(), for which what is none says nothing. */
static bool bytes64(vectors v, idx_t at, vectors out)
{
	return unbase64(v, at, out) ||
	       (duck_text_at(&v[0], at).len && duck_put_text(out, at, STR_LIT("")));
}

/* == digests and ciphers ===================================================================================== */
static bool sha2(vectors v, idx_t at, vectors out)
{
	const struct str text = duck_text_at(&v[0], at);
	unsigned char digest[EVP_MAX_MD_SIZE];
	unsigned n = 0;
	const EVP_MD *how = NULL;
	switch (*number(&v[1], at)) {
	case 3:
		how = EVP_sm3();
		break;
	case 224:
		how = EVP_sha224();
		break;
	case 0:
	case 256:
		how = EVP_sha256();
		break;
	case 384:
		how = EVP_sha384();
		break;
	case 512:
		how = EVP_sha512();
		break;
	default:
		return false;
	}
	_cleanup_buf_ struct buf hex = BUF_INIT(2 * sizeof(digest));
	if (!EVP_Digest(text.p, text.len, digest, &n, how, NULL))
		return false;
	for (unsigned i = 0; i < n; i++)
		(void)buf_addf(&hex, "%02x", digest[i]);
	return put(out, at, &hex);
}

static bool xx3(vectors v, idx_t at, vectors out)
{
	struct str text = duck_text_at(&v[0], at);
	((uint64_t *)out->data)[at] = XXH3_64bits(text.p, text.len);
	return true;
}

static bool xx3_seeded(vectors v, idx_t at, vectors out)
{
	struct str text = duck_text_at(&v[0], at);
	((uint64_t *)out->data)[at] =
		XXH3_64bits_withSeed(text.p, text.len, (uint64_t)*number(&v[1], at));
	return true;
}

static bool md5_number(vectors v, idx_t at, vectors out)
{
	const struct str text = duck_text_at(&v[0], at);
	unsigned char digest[EVP_MAX_MD_SIZE];
	unsigned __int128 n = 0;
	if (!EVP_Digest(text.p, text.len, digest, NULL, EVP_md5(), NULL))
		return false;
	for (size_t i = 0; i < sizeof(n); i++)
		n = n << 8 | digest[i];
	memcpy((char *)out->data + at * sizeof(n), &n, sizeof(n));
	return true;
}

static bool xx3_large(vectors v, idx_t at, vectors out)
{
	struct str text = duck_text_at(&v[0], at);
	XXH128_hash_t h = XXH3_128bits(text.p, text.len);
	((unsigned __int128 *)out->data)[at] = (unsigned __int128)h.high64 << 64 | h.low64;
	return true;
}

static bool is_place(double x, double y)
{
	return fabs(x) <= 180 && fabs(y) <= 90;
}

static bool point(vectors v, idx_t at, vectors out)
{
	char text[64];
	double x = ((double *)v[0].data)[at], y = ((double *)v[1].data)[at];
	if (!is_place(x, y))
		return false;
	int len = snprintf(text, sizeof(text), "POINT (%.15g %.15g)", x, y);
	return duck_put_text(out, at, (struct str){ text, (size_t)len });
}

/* Metres between two places on a ball of the radius that S2 gives the Earth. */
static bool sphere(vectors v, idx_t at, vectors out)
{
	const double radius = 6371010, degree = M_PI / 180;
	double p[4];
	for (size_t i = 0; i < ARRAY_LEN(p); i++)
		p[i] = ((double *)v[i].data)[at];
	if (!is_place(p[0], p[1]) || !is_place(p[2], p[3]))
		return false;
	double across = sin((p[2] - p[0]) * degree / 2), up = sin((p[3] - p[1]) * degree / 2);
	double h = up * up + cos(p[1] * degree) * cos(p[3] * degree) * across * across;
	((double *)out->data)[at] = 2 * radius * asin(sqrt(h < 1 ? h : 1));
	return true;
}

#define TEXT DUCKDB_TYPE_VARCHAR
#define REAL DUCKDB_TYPE_DOUBLE
#define BIGINT DUCKDB_TYPE_BIGINT
#define BYTES DUCKDB_TYPE_BLOB

duckdb_state duck_words_register(duckdb_connection con)
{
	static const struct duck_function functions[] = {
		{ "roost_url_parameter", url_parameter, TEXT, { TEXT, TEXT } },
		{ "roost_xx3", xx3, BIGINT, { TEXT } },
		{ "roost_xx3_large", xx3_large, DUCKDB_TYPE_HUGEINT, { TEXT } },
		{ "roost_xx3_seeded", xx3_seeded, BIGINT, { TEXT, BIGINT } },
		{ "roost_md5_number", md5_number, DUCKDB_TYPE_HUGEINT, { TEXT } },
		{ "roost_shift_left", shift_left, BIGINT, { BIGINT, BIGINT } },
		{ "roost_shift_logical", shift_logical, BIGINT, { BIGINT, BIGINT, BIGINT } },
		{ "roost_percentile_place", percentile_place, BIGINT, { BIGINT, REAL } },
		{ "roost_point", point, TEXT, { REAL, REAL } },
		{ "roost_sphere", sphere, REAL, { REAL, REAL, REAL, REAL } },
		{ "roost_url_part", url_part, TEXT, { TEXT, TEXT } },
		{ "roost_inet_aton", inet_aton_, BIGINT, { TEXT } },
		{ "roost_joda", joda, TEXT, { TEXT } },
		{ "roost_initcap", initcap, TEXT, { TEXT } },
		{ "roost_format_bytes", format_bytes, TEXT, { BIGINT } },
		{ "roost_time_seconds", time_seconds, BIGINT, { TEXT } },
		{ "roost_unhex", unhex, BYTES, { TEXT } },
		{ "roost_unbase64", unbase64, BYTES, { TEXT } },
		{ "roost_bytes64", bytes64, BYTES, { TEXT } },
		{ "roost_sha2", sha2, TEXT, { TEXT, BIGINT } },
	};
	return duck_functions_add(con, functions, ARRAY_LEN(functions));
}
