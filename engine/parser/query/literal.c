#include "engine/parser/query/parse_priv.h"
#include "engine/common/types/types.h"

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

/* Adjacent strings are one. Drivers send binary values in quotes too, so what is not UTF-8 is VARBINARY. */
static json_t *string(struct qp *p, bool binary)
{
	_cleanup_buf_ struct buf value = BUF_INIT(SQL_TEXT_MAX);
	while (p->t->kind == SQL_TOK_STRING)
		(void)sql_token_bytes(qp_next(p), &value);
	const struct str text = { buf_cstr(&value), value.len };
	json_t *e = binary ? NULL : qp_constant("STRING", text);
	if (!e)
		return binary_of(text);
	if (strlen(text.p) == text.len)
		return e;
	json_decref(e); /* the tree's strings end at a zero byte */
	return ast_new_cast(binary_of(text), "VARCHAR");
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

static json_t *number(struct str text)
{
	if (text.len > 2 && (text.p[1] == 'x' || text.p[1] == 'X')) {
		autofree char *digits =
			xasprintf("%s%.*s", text.len % 2 ? "0" : "", (int)text.len - 2, text.p + 2);
		return qp_constant("HEX", str_of(digits));
	}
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

/* x'4a', _binary 'a', N'a', DATE '2024-01-31' */
static json_t *prefixed(struct qp *p)
{
	if (qp_at(p, "X N") && qp_peek(p, 1)->at == p->t->at + 1)
		return qp_is(qp_next(p), "X") ? hexadecimal(p) : string(p, false);
	if (qp_at(p, "_BINARY _UTF8 _UTF8MB3 _UTF8MB4"))
		return string(p, qp_is(qp_next(p), "_BINARY"));
	if (!qp_at(p, "DATE DATETIME TIMESTAMP TIME JSON DECIMAL NUMERIC DOUBLE FLOAT REAL BOOL "
	              "BOOLEAN TINYINT SMALLINT INT INTEGER BIGINT LARGEINT CHAR VARCHAR STRING "
	              "TEXT BINARY VARBINARY BLOB"))
		return NULL;
	json_t *type = qp_type(p);
	return qp_cast(string(p, false), type);
}

json_t *qp_literal(struct qp *p)
{
	const struct sql_token *first = p->t;
	json_t *e = NULL;
	if (first->kind == SQL_TOK_NUMBER)
		e = number(qp_next(p)->text);
	else if (first->kind == SQL_TOK_STRING)
		e = string(p, false);
	else if (qp_accept(p, "NULL"))
		e = ast_new_null();
	else if (qp_at(p, "TRUE FALSE"))
		e = qp_constant("BOOLEAN", str_of(qp_is(qp_next(p), "TRUE") ? "true" : "false"));
	else if (qp_peek(p, 1)->kind == SQL_TOK_STRING)
		e = prefixed(p);
	return e ? qp_locate(p, e, first) : NULL;
}
