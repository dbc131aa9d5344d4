/* Operators, loosest last. Those that mean the same are written as they came, without more parentheses. */
#include <ctype.h>

#include "engine/parser/trino/trino_priv.h"

static bool is_interval(const char *e)
{
	return str_starts(str_of(e + strspn(e, "(- ")), "trino_interval");
}

static bool is_number(const char *e)
{
	return isdigit((unsigned char)*e) && !strchr(e, ' ');
}

static const char *postfix(struct trino *p)
{
	for (const char *e = trino_primary(p);;) {
		size_t at = p->t.at;
		if (trino_accept(p, "[")) {
			e = trino_text(p, "%s[%s]", e, trino_expression(p));
			trino_expect(p, "]");
		} else if (trino_accept(p, ".")) {
			e = trino_text(p,
			               *e == '`' && !str_ends(str_of(e), "]") ? "%s.%s" : "(%s).%s",
			               e, trino_accept(p, "*") ? "*" : trino_name(p));
		} else if (trino_accept(p, "AT TIME ZONE")) {
			const char *zone = trino_primary(p);
			e = TRINO_CALL(p, at, "at_timezone", e, zone);
		} else {
			return e;
		}
	}
}

static const char *with_sign(struct trino *p)
{
	const char *sign = trino_option(p, "-|+");
	return *sign ? trino_text(p, "(%s%s)", sign, trino_deeper(p, with_sign)) : postfix(p);
}

static const char *product(struct trino *p)
{
	const char *e = with_sign(p);
	while (trino_is(p->t, "* / %")) {
		size_t at = p->t.at;
		const char *op = trino_take(p), *right = with_sign(p);
		if (*op == '/')
			trino_translated(p, at, "/ of whole numbers and decimals");
		if (*op == '*' && (is_interval(e) || is_interval(right)))
			e = trino_text(p, "trino_interval(duck_multiply(%s, %s))", e, right);
		else
			e = *op == '/' ? trino_text(p, "trino_divide(%s, %s)", e, right)
			               : trino_text(p, "%s %s %s", e, op, right);
	}
	return e;
}

/* An interval of days or less has milliseconds. */
static int digits_after_adding(const char *interval, int digits)
{
	const bool of_months =
		strcasestr(interval, "duck_to_months(") || strcasestr(interval, "duck_to_years(");
	return of_months || digits > TRINO_USUAL_DIGITS ? digits : TRINO_USUAL_DIGITS;
}

static const char *sum(struct trino *p)
{
	const char *e = product(p);
	while (trino_is(p->t, "+ -")) {
		const int digits = e == p->timestamp.text ? p->timestamp.digits : -1;
		const char *op = trino_take(p), *right = product(p);
		if (is_interval(e) || is_interval(right) ||
		    (*op == '-' && !is_number(e) && !is_number(right)))
			e = trino_text(p, "trino_%s(%s, %s)", *op == '+' ? "plus" : "minus", e,
			               right);
		else
			e = trino_text(p, "%s %s %s", e, op, right);
		if (digits >= 0 && is_interval(right))
			e = trino_with_digits(p, e, digits_after_adding(right, digits));
	}
	return e;
}

static const char *concatenation(struct trino *p)
{
	const char *e = sum(p);
	if (trino_at(p, "||"))
		trino_translated(p, p->t.at, "||");
	for (const char *last = e, *before = NULL; trino_accept(p, "||");) {
		last = trino_padded(p, last);
		before = before ? trino_text(p, "trino_concat(%s, %s)", before, last) : last;
		last = sum(p);
		if (!trino_at(p, "||"))
			e = trino_text(p, "trino_concat(%s, %s)", before, last);
	}
	return e;
}

const char *trino_value(struct trino *p)
{
	return trino_deeper(p, concatenation);
}

static const char *predicate(struct trino *p)
{
	const char *e = trino_value(p), *op;
	if (*(op = trino_option(p, "=|<>|!=|<|<=|>|>=|IS DISTINCT FROM|IS NOT DISTINCT FROM"))) {
		const char *some =
			trino_is(trino_peek(p), "(") ? trino_option(p, "ALL|ANY|SOME") : "";
		return trino_text(p, "%s%s%s %s", e, op, some, trino_value(p));
	}
	if (*(op = trino_option(p, "BETWEEN|NOT BETWEEN"))) {
		const char *low = trino_value(p);
		trino_expect(p, "AND");
		return trino_text(p, "%s%s %s AND %s", e, op, low, trino_value(p));
	}
	if (*(op = trino_option(p, "IN|NOT IN"))) {
		trino_expect(p, "(");
		return trino_text(p, "%s%s %s", e, op,
		                  trino_closed(p, trino_at_query(p)
		                                          ? trino_query(p)
		                                          : trino_list(p, trino_expression)));
	}
	if (*(op = trino_option(
		      p, "LIKE|NOT LIKE"))) { /* in parentheses a backslash escapes nothing */
		e = trino_padded(p, e);
		const char *pattern = trino_value(p);
		e = trino_text(p,
		               strchr(pattern, '\\') || *pattern != '\'' ? "%s%s (%s)" : "%s%s %s",
		               e, op, pattern);
		return trino_accept(p, "ESCAPE") ? trino_text(p, "%s ESCAPE %s", e, trino_value(p))
		                                 : e;
	}
	op = trino_option(p, "IS NULL|IS NOT NULL");
	return *op ? trino_text(p, "%s%s", e, op) : e;
}

static const char *logic(struct trino *p)
{
	TRINO_LIST(b);
	for (const char *op = "";;) {
		while (trino_accept(p, "NOT"))
			(void)buf_adds(&b, "NOT ");
		const char *e = predicate(p);
		op = trino_option(p, "AND|OR");
		if (!*op && !b.len)
			return e;
		(void)buf_addf(&b, "%s%s ", e, op);
		if (!*op)
			return trino_keep(p, &b);
	}
}

const char *trino_expression(struct trino *p)
{
	return trino_deeper(p, logic);
}
