/* Types, casts, and literals that begin with a type. */
#include <stdlib.h>

#include "engine/common/types/java_time.h"
#include "engine/parser/trino/trino_priv.h"

/* Roost stores this many fractional digits of a second. */
enum { STORED_DIGITS = 6 };

struct type {
	struct sql_token name;
	const char *text; /* The type in StarRocks' syntax. */
	const char *size; /* The size that was given in parentheses, or "". */
	bool zoned;
};

static const char *type_text(struct trino *p);

static const char *field(struct trino *p)
{
	if (trino_is(trino_peek(p), ", ) ("))
		(void)trino_missing(p, p->t.at, "a ROW type without names");
	const char *name = trino_is(trino_peek(p), ", ) (") ? "" : trino_name(p);
	return trino_text(p, "%s %s", name, type_text(p));
}

static const char *scalar_text(struct trino *p, const struct type *t, const char *name)
{
	if (trino_is(t->name, "DECIMAL"))
		return trino_text(p, "DECIMAL%s", *t->size ? t->size : "(38, 0)");
	if (trino_is(t->name, "VARCHAR CHAR UUID"))
		return trino_text(p, "VARCHAR%s", t->size);
	if (!trino_is(t->name, "BOOLEAN TINYINT SMALLINT INT INTEGER BIGINT REAL DOUBLE DATE "
	                       "TIMESTAMP VARBINARY JSON"))
		return trino_missing(p, t->name.at, trino_text(p, "the type %s", name));
	return trino_is(t->name, "REAL")        ? "FLOAT"
	       : trino_is(t->name, "TIMESTAMP") ? "DATETIME"
	                                        : name;
}

static struct type type(struct trino *p)
{
	struct type t = { .name = p->t, .size = "" };
	const char *name =
		p->t.kind == SQL_TOK_WORD ? trino_take(p) : trino_unexpected(p, "a type");
	if (trino_is(t.name, "ARRAY MAP ROW")) {
		bool row = trino_is(t.name, "ROW"), angles = trino_accept(p, "<");
		if (!angles)
			trino_expect(p, "(");
		const char *inside = trino_list(p, row ? field : type_text);
		trino_expect(p, angles ? ">" : ")");
		t.text = trino_text(p, "%s<%s >", row ? "STRUCT" : name, inside);
		return t;
	}
	if (trino_accept(p, "("))
		t.size = trino_closed(p, trino_list(p, trino_value));
	t.zoned = trino_accept(p, "WITH TIME ZONE");
	(void)trino_option(p, "PRECISION|WITHOUT TIME ZONE");
	t.text = scalar_text(p, &t, name);
	return t;
}

static const char *inner_type(struct trino *p)
{
	return type(p).text;
}

static const char *type_text(struct trino *p)
{
	return trino_deeper(p, inner_type);
}

/* == casts =================================================================================================== */
/* Returns e, prepared for StarRocks' cast to that type (planner/bind/typed_trino_cast.c). */
static const char *prepared(struct trino *p, const char *e, const struct type *to)
{
	return strcmp(e, "NULL") != 0
	               ? trino_text(p, "trino_for(%s, CAST(NULL AS %s), '%s', %s)", e, to->text,
	                            p->tries ? "try" : "", to->zoned ? "current_timezone()" : "''")
	               : e;
}

const char *trino_as_text(struct trino *p, const char *e)
{
	enum { SECONDS_END = sizeof("2024-02-29 01:02:03") - 1 };
	if (e == p->timestamp.text)
		return trino_text(p, "left(date_format(%s, '%%Y-%%m-%%d %%T.%%f000000'), %d)", e,
		                  SECONDS_END + (p->timestamp.digits > 0) + p->timestamp.digits);
	return trino_text(p, "trino_text(%s)", prepared(p, e, &(struct type){ .text = "VARCHAR" }));
}

/* Without its padding, a CHAR compares as in Trino. */
static const char *as_char(struct trino *p, const char *text, const char *operand, const char *size)
{
	text = trino_text(p, "rtrim(left(%s, %s), ' ')", text, size);
	p->character.operand = operand;
	p->character.size = size;
	return p->character.text = trino_text(p, TRINO_DIFFERS("%s", "char"), text);
}

/* Trino casts only strings to CHAR, and MySQL's clients expect other values without spaces. */
const char *trino_padded(struct trino *p, const char *e)
{
	return e == p->character.text ? trino_text(p, "trino_if(%s, 'text', rpad(%s, %s, ' '), %s)",
	                                           p->character.operand, e, p->character.size, e)
	                              : e;
}

static const char *to_text(struct trino *p, size_t at, const char *e, const struct type *to)
{
	e = trino_padded(p, e);
	const char *text = trino_as_text(p, e);
	trino_translated(p, at, "CAST to text");
	if (trino_is(to->name, "UUID"))
		return trino_text(p, "lower(%s)", text);
	if (trino_is(to->name, "CHAR") && *to->size)
		return as_char(p, text, e, to->size);
	if (e != p->timestamp.text && (*to->size || trino_is(to->name, "CHAR"))) {
		text = trino_as_text(p, trino_text(p, "trino_noted(%s)", e));
		return *to->size ? trino_text(p, "trino_cut(%s, %s)", text, to->size)
		                 : trino_text(p, "trino_char(%s)", text);
	}
	return *to->size ? trino_text(p, "left(%s, %s)", text, to->size) : text;
}

/* Returns the number of digits after the decimal point. */
static int digits_of(const char *timestamp)
{
	const char *point = strchr(timestamp, '.');
	return point ? (int)strspn(point + 1, "0123456789") : 0;
}

/* Returns true if e is a string literal that StarRocks reads as the same time. Plain casts of such literals prune best. */
static bool is_plain_time(const char *e, bool with_clock)
{
	struct types_java_time t;
	const size_t n = strlen(e);
	return n > 2 && *e == '\'' && e[n - 1] == '\'' && strspn(e + 1, "0123456789") == 4 &&
	       types_java_parse_sql((struct str){ e + 1, n - 2 }, with_clock, &t) && !t.has_zone;
}

const char *trino_with_digits(struct trino *p, const char *e, long digits)
{
	enum { DIGITS_MAX = 12 };
	p->timestamp.digits = (int)(digits < 0 ? 0 : digits > DIGITS_MAX ? DIGITS_MAX : digits);
	return p->timestamp.text = e;
}

static const char *to_timestamp(struct trino *p, const char *e, const struct type *to)
{
	const long digits = *to->size ? strtol(to->size + 1, NULL, 10) : TRINO_USUAL_DIGITS;
	if ((!is_plain_time(e, true) || digits_of(e) > digits)) {
		e = prepared(p, e, to);
		if (digits < STORED_DIGITS)
			e = trino_text(p, "trino_rounded(%s, %ld)", e, digits);
	}
	return trino_with_digits(p, trino_text(p, "CAST(%s AS DATETIME)", e), digits);
}

const char *trino_as_date(struct trino *p, const char *e)
{
	const struct type date = { .text = "DATE" };
	return trino_text(p, "CAST(%s AS DATE)",
	                  is_plain_time(e, false) ? e : prepared(p, e, &date));
}

static const char *converted(struct trino *p, size_t at, const char *e, const struct type *to)
{
	if (trino_is(to->name, "VARCHAR CHAR UUID"))
		return to_text(p, at, e, to);
	if (trino_is(to->name, "JSON")) {
		p->json.operand = e;
		return p->json.text = TRINO_CALL(p, at, "CAST to JSON", e);
	}
	if (trino_is(to->name, "TIMESTAMP"))
		return to_timestamp(p, e, to);
	if (trino_is(to->name, "DATE"))
		return trino_as_date(p, e);
	const char *ready = prepared(p, e, to);
	if (trino_is(to->name, "TINYINT SMALLINT INT INTEGER BIGINT"))
		return TRINO_CALL(p, at, "CAST to a whole number", ready, to->text);
	if (!trino_is(to->name, "ARRAY MAP"))
		return trino_text(p, "CAST(%s AS %s)", ready, to->text);
	const char *cast = TRINO_CALL(p, at, "CAST to a container", ready, to->text);
	return p->tries && trino_is(to->name, "ARRAY")
	               ? TRINO_CALL(p, at, "TRY_CAST to an array", e, cast)
	               : cast;
}

static const char *to_zoned(struct trino *p, size_t at, const char *e, const struct type *to)
{
	struct type local = *to;
	local.zoned = false;
	const char *clock = converted(p, at, trino_clock(p, e), &local),
		   *instant = converted(p, at, e, to);
	return trino_with_digits(
		p, trino_zoned(p, (struct trino_zoned){ .instant = instant, .clock = clock }),
		p->timestamp.digits);
}

const char *trino_cast(struct trino *p, size_t at, bool tried)
{
	const char *e = trino_expression(p);
	trino_expect(p, "AS");
	const struct type to = type(p);
	trino_expect(p, ")");
	p->tries += tried;
	if (to.zoned)
		e = to_zoned(p, at, e, &to);
	else
		e = converted(p, at, trino_is(to.name, "DATE TIMESTAMP") ? trino_clock(p, e) : e,
		              &to);
	p->tries -= tried;
	return e;
}

/* == literals ================================================================================================ */
/* TIMESTAMP '2024-02-29 01:02 Europe/Berlin' is that moment in the session's zone. */
static const char *timestamp(struct trino *p, const char *text)
{
	int day = (int)strcspn(text, " "), clock = day + (int)strspn(text + day, " 0123456789:.");
	if (!text[clock] || text[clock] == '\'')
		return trino_text(p, "CAST(%s AS DATETIME)", text);
	return trino_zoned(p,
	                   (struct trino_zoned){
				   .clock = trino_text(p, "CAST(%.*s' AS DATETIME)", clock, text),
				   .zone = trino_text(p, "'%s", text + clock) });
}

const char *trino_typed_literal(struct trino *p)
{
	if (trino_accept(p, "X"))
		return trino_text(p, "unhex(replace(%s, ' ', ''))", trino_take(p));
	const struct type t = type(p);
	const char *text = trino_take(p);
	int len = (int)strlen(text) - 2;
	trino_translated(p, t.name.at, "a literal with its type");
	const int sign = len > 0 && strchr("-+", text[1]);
	if (trino_is(t.name, "DECIMAL") && len > 0 &&
	    (int)strspn(text + 1 + sign, "0123456789.") + sign == len)
		return trino_text(p, "(%.*s)", len, text + 1);
	if (trino_is(t.name, "TIMESTAMP"))
		return trino_with_digits(p, timestamp(p, text), digits_of(text));
	if (trino_is(t.name, "JSON"))
		return trino_text(p, "coalesce(%s, CAST(%s AS JSON))",
		                  TRINO_CALL(p, t.name.at, "json_parse", text), text);
	if (trino_is(t.name, "UUID"))
		return trino_text(p, "lower(%s)", text);
	if (trino_is(t.name, "CHAR") && str_ends(str_of(text), " '"))
		return trino_text(p, TRINO_DIFFERS("CAST(%s AS VARCHAR)", "char"), text);
	const bool is_word =
		trino_is(t.name, "BOOLEAN DOUBLE REAL") && !strpbrk(text, "0123456789");
	return trino_text(p, "CAST(%s AS %s)", is_word ? prepared(p, text, &t) : text, t.text);
}
