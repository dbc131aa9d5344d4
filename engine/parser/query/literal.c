#include "engine/common/types/decimal256.h"
#include "engine/parser/ast/exact.h"
#include "engine/parser/ast/parameter.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/query/parse_priv.h"
#include "engine/common/types/types.h"
#include "engine/parser/ast/untyped.h"

json_t *qp_constant(const char *kind, struct str text)
{
	return json_pack("{s:s, s:s, s:s, s:{s:s, s:s%}}", "class", "CONSTANT", "type",
	                 "VALUE_CONSTANT", "alias", "", "literal", "kind", kind, "text", text.p,
	                 text.len);
}

static json_t *binary_of(struct str bytes)
{
	_cleanup_buf_ struct buf hex = BUF_INIT((size_t)2 * SQL_TEXT_MAX);
	for (size_t i = 0; i < bytes.len; i++)
		(void)buf_addf(&hex, "%02x", (unsigned char)bytes.p[i]);
	return qp_constant("HEX", str_of(buf_cstr(&hex)));
}

static json_t *untyped(const struct qp *p, json_t *e)
{
	if (qp_is_standard(p) && data_is(e, "literal.kind", "STRING"))
		json_object_set_new(e, AST_UNTYPED, json_true());
	return e;
}

/* Adjacent strings are one. Drivers send binary values in quotes too, so what is not UTF-8 is VARBINARY. */
static json_t *string(struct qp *p, bool binary)
{
	_cleanup_buf_ struct buf value = BUF_INIT(SQL_TEXT_MAX);
	const struct sql_token *first = p->t - binary;
	while (p->t->kind == SQL_TOK_STRING)
		(void)sql_token_bytes(qp_next(p), &value);
	const struct str text = { buf_cstr(&value), value.len };
	json_t *e = binary ? NULL : qp_constant("STRING", text);
	bool cut = e && strlen(text.p) < text.len; /* the tree's strings end at a zero byte */
	if (!e || cut) {
		json_decref(e);
		e = binary_of(text);
	}
	qp_spell_constant(p, first, e);
	return cut ? ast_new_cast(e, "VARCHAR") : untyped(p, e);
}

static json_t *hexadecimal(struct qp *p)
{
	autofree char *digits = sql_token_value(p->t);
	if (digits[strspn(digits, "0123456789abcdefABCDEF")] || strlen(digits) % 2)
		return qp_fail(p,
		               "Binary literal must contain an even number of hexadecimal digits");
	(void)qp_next(p);
	return qp_constant("HEX", str_of(digits));
}

/* 1e6 is a DECIMAL, as in StarRocks. Beyond these limits it stays a DOUBLE, which a DECIMAL might not convert back to. So does
 * 1.5e0, which is how drivers write a floating-point number. */
static json_t *without_exponent(struct str text)
{
	enum { MANTISSA_DIGITS = 15, DIGITS = 19, PLACES = 18 };
	struct types_big v;
	char plain[TYPES_BIG_TEXT];
	size_t digits = 0, i = 0;
	for (; i < text.len && text.p[i] != 'e' && text.p[i] != 'E'; i++)
		digits += text.p[i] != '.';
	if (i == text.len || (i + 2 == text.len && text.p[i + 1] == '0') ||
	    digits > MANTISSA_DIGITS || !types_big_parse(text, &v) || v.scale > PLACES ||
	    (v.scale < 0 && types_big_rescale(&v, 0, TYPES_DOWN) == TYPES_INVALID) || v.n > DIGITS)
		return NULL;
	autofree char *written = xasprintf("%s%s", types_big_text(&v, plain).p, v.scale ? "" : ".");
	json_t *e = qp_constant("NUMERIC", str_of(written));
	json_object_set_new(e, PLAN_HAS_EXPONENT, json_true());
	return e;
}

static json_t *number(struct str text, unsigned modes)
{
	if (text.len > 2 && (text.p[1] == 'x' || text.p[1] == 'X')) {
		autofree char *digits =
			xasprintf("%s%.*s", text.len % 2 ? "0" : "", (int)text.len - 2, text.p + 2);
		return qp_constant("HEX", str_of(digits));
	}
	json_t *exact = modes & SQL_MODE_DOUBLE_EXPONENTS ? NULL : without_exponent(text);
	if (exact)
		return exact;
	bool integer = true;
	for (size_t i = 0; i < text.len; i++)
		integer &= text.p[i] >= '0' && text.p[i] <= '9';
	while (text.len > 1 && text.p[0] == '0' && text.p[1] >= '0' && text.p[1] <= '9')
		text = (struct str){ text.p + 1, text.len - 1 };
	/* DuckDB counts the zero before the point, and reads more than 38 digits as a DOUBLE. */
	if (text.len == TYPES_DECIMAL_MAX + 2 && str_starts(text, "0."))
		text = (struct str){ text.p + 1, text.len - 1 };
	autofree char *padded = *text.p == '.' && text.len <= TYPES_DECIMAL_MAX
	                                ? xasprintf("0%.*s", STR_ARG(text))
	                                : NULL;
	return qp_constant(integer ? "INTEGER" : "NUMERIC", padded ? str_of(padded) : text);
}

/* E'a\\n' has a second level of escapes. */
static json_t *escaped(struct qp *p)
{
	_cleanup_buf_ struct buf quoted = BUF_INIT(SQL_TEXT_MAX);
	autofree char *once = sql_token_value(qp_next(p));
	struct sql_lexer lx;
	struct sql_token t;
	buf_add_quoted(&quoted, once, '\'');
	sql_lex_init(&lx, buf_str(&quoted));
	autofree char *twice = sql_lex_next(&lx, &t, NULL) == 0 && lx.at == quoted.len
	                               ? sql_token_value(&t)
	                               : NULL;
	json_t *e = twice ? qp_constant("STRING", str_of(twice)) : NULL;
	return e ? untyped(p, e) : qp_fail(p, "E'…' contains an invalid escape sequence");
}

/* $tag$text$tag$; NULL: the word is a name. */
static json_t *dollar_quoted(struct qp *p)
{
	const char *from = p->t->text.p, *second = memchr(from + 1, '$', p->t->text.len - 1);
	if (!second)
		return NULL;
	size_t tag = (size_t)(second + 1 - from);
	while (p->t->kind != SQL_TOK_END) {
		const struct sql_token *t = qp_next(p);
		const struct str all = { from, (size_t)(t->text.p + t->text.len - from) };
		if (all.len < 2 * tag || t->text.len < tag ||
		    memcmp(from + all.len - tag, from, tag) != 0)
			continue;
		_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
		json_t *e = qp_canonical(all, &text, NULL) == 0 && strlen(text.p) == text.len
		                    ? qp_constant("STRING",
		                                  (struct str){ text.p + tag, text.len - 2 * tag })
		                    : NULL;
		return e ? untyped(p, e)
		         : qp_fail(p, "a string in dollar quotes must be UTF-8 without zero bytes");
	}
	return qp_unexpected(p, "the closing dollar quote");
}

static json_t *prepared_date(struct qp *p)
{
	const char *type = qp_is(qp_next(p), AST_PREPARED_DATE) ? "DATE" : "DATETIME";
	json_t *cast = ast_new_cast(string(p, false), type);
	(void)json_object_set_new(cast, AST_PREPARED, json_true());
	return cast;
}

/* x'4a', _binary 'a', N'a', DATE '2024-01-31' */
static json_t *prefixed(struct qp *p)
{
	const struct sql_token *text = p->t + 1;
	while (qp_is(text, "PRECISION VARYING CHAR CHARACTER WITHOUT TIME ZONE") ||
	       (qp_is(text, "[") && qp_is(text + 1, "]")))
		text += 1 + qp_is(text, "[");
	if (text->kind != SQL_TOK_STRING)
		return NULL;
	if (text->at == p->t->at + 1) {
		if (qp_accept(p, "X"))
			return hexadecimal(p);
		if (qp_accept(p, "E"))
			return escaped(p);
		if (qp_accept(p, "N"))
			return ast_new_cast(string(p, false), "VARCHAR");
	}
	if (qp_at(p, "_BINARY _UTF8 _UTF8MB3 _UTF8MB4"))
		return string(p, qp_is(qp_next(p), "_BINARY"));
	if (qp_at(p, AST_PREPARED_DATE " " AST_PREPARED_DATETIME))
		return prepared_date(p);
	if (!qp_at(p, "DATE DATETIME TIMESTAMP TIME JSON DECIMAL NUMERIC DOUBLE FLOAT REAL BOOL "
	              "BOOLEAN TINYINT SMALLINT INT INTEGER BIGINT LARGEINT CHAR VARCHAR STRING "
	              "TEXT BINARY VARBINARY BLOB BYTEA HUGEINT SIGNED UNSIGNED DEC DECIMALV2 "
	              "DECIMALV3 DECIMAL32 DECIMAL64 DECIMAL128 CHARACTER NCHAR NATIONAL"))
		return NULL;
	json_t *type = qp_type(p);
	return qp_cast(string(p, false), type);
}

json_t *qp_literal(struct qp *p)
{
	const struct sql_token *first = p->t;
	json_t *e = NULL;
	if (first->kind == SQL_TOK_NUMBER)
		e = number(qp_next(p)->text, p->options->modes);
	else if (first->kind == SQL_TOK_STRING)
		e = string(p, false);
	else if (qp_accept(p, "NULL"))
		e = ast_new_null();
	else if (qp_at(p, "TRUE FALSE"))
		e = qp_constant("BOOLEAN", str_of(qp_is(qp_next(p), "TRUE") ? "true" : "false"));
	else if (first->kind == SQL_TOK_WORD)
		e = *first->text.p == '$' ? dollar_quoted(p) : prefixed(p);
	if (p->items && first->kind == SQL_TOK_NUMBER && data_is(e, "literal.kind", "HEX"))
		qp_spell_constant(p, first, e);
	return e ? qp_locate(p, e, first) : NULL;
}
