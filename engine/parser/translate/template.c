#include "engine/parser/translate/template.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "engine/common/sqlerr.h"
#include "engine/common/types/types.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/translate/macro.h"
#include "lib/base/buf.h"
#include "lib/base/mem.h"

enum { TEMPLATE_MAX = 80, MACRO_MAX = 16384, NAME_WIDTH = 9 };

enum shape { DIGITS, FRACTION, WORD, PADDED_WORD };

/* A pattern comes before those that it starts with. */
static const struct pattern {
	const char *name;
	const char *format; /* MySQL's; with `sql`, only for reading */
	const char *sql;    /* its text, of the time t */
	enum shape shape;
} PATTERNS[] = {
	{ "YYYY", "%Y", NULL, DIGITS },
	{ "YY", "%y", NULL, DIGITS },
	{ "IYYY", NULL, "roost_format(t, '%x')", DIGITS },
	{ "IW", NULL, "roost_format(t, '%v')", DIGITS },
	{ "ID", NULL, "replace(roost_format(t, '%w'), '0', '7')", DIGITS },
	{ "WW", NULL, "roost_lpad(CAST((dayofyear(t) + 6) // 7 AS VARCHAR), 2, '0')", DIGITS },
	{ "Q", NULL, "CAST(quarter(t) AS VARCHAR)", DIGITS },
	{ "MONTH", "%M", NULL, PADDED_WORD },
	{ "MON", "%b", NULL, WORD },
	{ "MM", "%m", NULL, DIGITS },
	{ "DAY", "%W", NULL, PADDED_WORD },
	{ "DY", "%a", NULL, WORD },
	{ "DDD", "%j", NULL, DIGITS },
	{ "DD", "%d", NULL, DIGITS },
	{ "D", NULL, "translate(roost_format(t, '%w'), '0123456', '1234567')", DIGITS },
	{ "HH24", "%H", NULL, DIGITS },
	{ "HH12", "%h", NULL, DIGITS },
	{ "HH", "%h", NULL, DIGITS },
	{ "MI", "%i", NULL, DIGITS },
	{ "SS", "%s", NULL, DIGITS },
	{ "MS", "%f", "substring(roost_format(t, '%f'), 1, 3)", FRACTION },
	{ "FF3", "%f", "substring(roost_format(t, '%f'), 1, 3)", FRACTION },
	{ "US", "%f", NULL, FRACTION },
	{ "FF6", "%f", NULL, FRACTION },
	{ "AM", "%p", NULL, WORD },
	{ "PM", "%p", NULL, WORD },
};

struct piece {
	const struct pattern *pattern; /* NULL: literal text */
	struct str text;
	bool unpadded; /* FM */
};

static bool accept(const char **at, const char *word)
{
	const bool found = strncasecmp(*at, word, strlen(word)) == 0;
	*at += found ? strlen(word) : 0;
	return found;
}

/* False, with *at unchanged, at the end and at unknown letters. */
static bool next_piece(const char **at, struct piece *ret)
{
	const char *c = *at, *close = *c == '"' ? strchr(c + 1, '"') : NULL;
	*ret = (struct piece){ .text = { c, 1 } };
	if (close) {
		ret->text = (struct str){ c + 1, (size_t)(close - c - 1) };
		*at = close + 1;
		return true;
	}
	if (*c && !strchr("\"\\", *c) && !isalpha((unsigned char)*c)) {
		++*at;
		return true;
	}
	/* These are not MM or SS twice, and warehouses differ on them. */
	if (accept(&c, "MMM") || accept(&c, "SSS"))
		return false;
	ret->unpadded = accept(&c, "FM");
	for (const struct pattern *p = PATTERNS; p < PATTERNS + ARRAY_LEN(PATTERNS); p++) {
		ret->text = (struct str){ c, strlen(p->name) };
		if (accept(&c, p->name)) {
			ret->pattern = p;
			*at = c;
			return true;
		}
	}
	return false;
}

/* Appends text to a MySQL format inside a string literal. */
static void add_literal(struct buf *out, struct str text)
{
	for (size_t i = 0; i < text.len; i++) {
		if (strchr("%'\\", text.p[i]))
			(void)buf_addc(out, text.p[i]);
		(void)buf_addc(out, text.p[i]);
	}
}

static void add_computed(struct buf *sql, const struct piece *one)
{
	const struct pattern *p = one->pattern;
	autofree char *value =
		p->sql ? xstrdup(p->sql) : xasprintf("roost_format(t, '%s')", p->format);
	const char *letters = "";
	if (p->shape >= WORD && islower((unsigned char)one->text.p[0]))
		letters = "lower";
	else if (p->shape >= WORD && isupper((unsigned char)one->text.p[1]))
		letters = "upper";
	if (p->shape == DIGITS && one->unpadded)
		(void)buf_addf(sql, "CAST(CAST(%s AS INTEGER) AS VARCHAR)", value);
	else if (p->shape == PADDED_WORD && !one->unpadded)
		(void)buf_addf(sql, "roost_rpad(%s(%s), %d, ' ')", letters, value, NAME_WIDTH);
	else
		(void)buf_addf(sql, "%s(%s)", letters, value);
}

/* These three write a macro, and return the part of the template that they do not know. */
static const char *write_time(const char *at, struct buf *sql)
{
	_cleanup_buf_ struct buf format = BUF_INIT(MACRO_MAX);
	const char *joint = "(t) -> ";
	for (struct piece one; next_piece(&at, &one);) {
		if (!one.pattern) {
			add_literal(&format, one.text);
		} else if (!one.pattern->sql && one.pattern->shape < WORD && !one.unpadded) {
			(void)buf_adds(&format, one.pattern->format);
		} else {
			(void)buf_adds(sql, joint);
			joint = " || ";
			if (format.len)
				(void)buf_addf(sql, "roost_format(t, '%s') || ", buf_cstr(&format));
			buf_reset(&format);
			add_computed(sql, &one);
		}
	}
	if (format.len || !sql->len)
		(void)buf_addf(sql, "%sroost_format(t, '%s')", joint, buf_cstr(&format));
	return at;
}

/* Any separator matches any other, and a missing month or day is 1. year: the format of YY, unless digits follow it. */
static const char *add_parser(const char *at, const char *year, struct buf *sql)
{
	(void)buf_adds(sql, "roost_parse_time('1 1 1 ' || nullif(trim(regexp_replace(CAST(s AS "
	                    "VARCHAR), '[^0-9A-Za-z]', ' ', 'g')), ''), '%Y %m %d ");
	for (struct piece one; next_piece(&at, &one);) {
		if (one.pattern && !one.pattern->format)
			return one.text.p;
		if (one.pattern)
			(void)buf_adds(sql,
			               str_caseeqs(one.text, "YY") && !isalnum((unsigned char)*at)
			                       ? year
			                       : one.pattern->format);
		for (size_t i = 0; !one.pattern && i < one.text.len; i++)
			(void)buf_addf(sql, "%c",
			               isalnum((unsigned char)one.text.p[i]) ? one.text.p[i] : ' ');
	}
	(void)buf_adds(sql, "')");
	return at;
}

/* YY also reads a year of four digits. Only as 2000 is 00 a leap year. */
static const char *read_time(const char *at, const char *type, struct buf *sql)
{
	_cleanup_buf_ struct buf two = BUF_INIT(MACRO_MAX), four = BUF_INIT(MACRO_MAX);
	(void)add_parser(at, "%y", &two);
	at = add_parser(at, "%Y", &four);
	if (str_eq(buf_str(&two), buf_str(&four)))
		(void)buf_addf(sql, "(s) -> CAST(%s AS %s)", buf_cstr(&two), type);
	else
		(void)buf_addf(sql,
		               "(s) -> CAST(CASE WHEN year(%s) <= 999 OR year(%s) = 2000 THEN %s "
		               "ELSE %s END AS %s)",
		               buf_cstr(&four), buf_cstr(&two), buf_cstr(&two), buf_cstr(&four),
		               type);
	return at;
}

/* FM9,990.00: the digits are aligned with the template, then those that a 9 hides are removed. */
static const char *write_number(const char *at, struct buf *sql)
{
	_cleanup_buf_ struct buf picture = BUF_INIT(MACRO_MAX), aligned = BUF_INIT(MACRO_MAX);
	const bool unpadded = accept(&at, "FM");
	int whole = 0, scale = 0, leading = 0, trailing = 0;
	bool point = false, zero = false;
	for (;
	     *at && strchr(point ? "09" : "09,Gg.Dd", *at) && whole + scale < TYPES_DECIMAL_MAX - 1;
	     at++) {
		const bool digit = isdigit((unsigned char)*at);
		point |= strchr(".Dd", *at) != NULL;
		zero |= *at == '0';
		leading += !point && !zero;
		trailing = point && *at == '9' ? trailing + 1 : 0;
		scale += digit && point;
		const char *separator = point ? "." : ",";
		(void)buf_adds(&picture, digit ? "#" : separator);
		if (digit && !point)
			(void)buf_addf(&aligned, "substring(d, %d, 1) || ", ++whole);
		else if (!digit)
			(void)buf_addf(&aligned, "'%s' || ", separator);
	}
	leading -= !scale && !zero && leading; /* zero itself has a digit */
	autofree char *text = xasprintf(
		"list_transform([CAST(CAST(x AS DECIMAL(38, %d)) AS VARCHAR)], s -> "
		"CASE WHEN starts_with(s, '-') THEN '-' ELSE '' END || "
		"list_transform([ltrim(replace(s, '.', ''), '-0')], n -> CASE WHEN strlen(n) > %d "
		"THEN '%s' "
		"ELSE list_transform([roost_lpad(n, %d, '0')], d -> regexp_replace(regexp_replace("
		"%ssubstring(d, %d), '^[0,]{0,%d}', ''), '0{0,%d}$', ''))[1] END)[1])[1]",
		scale, whole + scale, buf_cstr(&picture), whole + scale, buf_cstr(&aligned),
		whole + 1, leading, unpadded ? trailing : 0);
	if (unpadded)
		(void)buf_addf(sql, "(x) -> regexp_replace(%s, '^[.]$', '0.')", text);
	else
		(void)buf_addf(sql, "(x) -> roost_lpad(%s, %zu, ' ')", text, picture.len + 1);
	return at;
}

/* D and MI are also patterns for numbers. */
static bool is_for_numbers(const char *at)
{
	bool digits = false;
	for (struct piece one; *at;) {
		digits |= *at == '0' || *at == '9';
		if (!next_piece(&at, &one))
			at++;
		else if (one.pattern && !str_caseeqs(one.text, "D") && !str_caseeqs(one.text, "MI"))
			return false;
	}
	return digits;
}

int sql_rewrite_template(const struct plan_function *f, const json_t *call, json_t **ret,
                         struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(MACRO_MAX);
	const bool writes = strcmp(f->name, "to_char") == 0;
	const char *type = strcmp(f->name, "to_date") == 0 ? "DATE" : "TIMESTAMP";
	const char *template = plan_constant(ast_argument(call, 1), "STRING"), *unknown = "";
	if (ast_arg_count(call) == 1)
		(void)buf_addf(&sql, "(t) -> CAST(t AS %s)", writes ? "VARCHAR" : type);
	else if (!template || strlen(template) > TEMPLATE_MAX)
		return err_set(err, SQL_ERR(1064),
		               "The template of %s must be a string constant of at most %d bytes",
		               f->name, TEMPLATE_MAX);
	else if (writes)
		unknown = (is_for_numbers(template) ? write_number : write_time)(template, &sql);
	else
		unknown = read_time(template, type, &sql);
	if (*unknown)
		return err_set(err, SQL_ERR(1064),
		               "The template '%s' of %s has an unsupported pattern at '%s'",
		               template, f->name, unknown);
	*ret = sql_macro(buf_cstr(&sql), json_pack("[o]", ast_arg(call, 0)));
	return 0;
}
