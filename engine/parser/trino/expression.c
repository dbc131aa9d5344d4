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

const char *trino_checked(struct trino *p, const char *operand, const char *class, const char *name,
                          const char *operation)
{
	return p->tries ? operation
	                : trino_text(p, "trino_if(%s, '%s', '%s', %s)", operand, class, name,
	                             operation);
}

/* In StarRocks a negative subscript counts from the end. */
static const char *subscript(struct trino *p, const char *e, const char *index)
{
	if (is_number(index) || *index == '\'')
		return trino_checked(p, "0", "subscript", "subscript",
		                     trino_text(p, "%s[%s]", e, index));
	const char *element = trino_text(p, "%s[%s]", e, index);
	return trino_text(p, "trino_if(%s, 'array', %s, %s)", e,
	                  trino_checked(p, "0", "subscript", "subscript",
	                                trino_text(p, "%s[greatest(%s, 0)]", e, index)),
	                  trino_checked(p, "0", "subscript", "subscript", element));
}

static const char *postfix(struct trino *p)
{
	for (const char *e = trino_primary(p);;) {
		size_t at = p->t.at;
		if (trino_accept(p, "[")) {
			e = subscript(p, e, trino_expression(p));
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

static bool is_nonzero_literal(const struct trino *p)
{
	const struct str text = p->t.text;
	for (size_t i = 0; p->t.kind == SQL_TOK_NUMBER && i < text.len && !strchr("eE", text.p[i]);
	     i++)
		if (text.p[i] >= '1' && text.p[i] <= '9')
			return true;
	return false;
}

static const char *product(struct trino *p)
{
	const char *e = with_sign(p);
	while (trino_is(p->t, "* / %")) {
		size_t at = p->t.at;
		const char *op = trino_take(p);
		const bool is_nonzero = is_nonzero_literal(p);
		const char *right = with_sign(p);
		if (*op == '/')
			trino_translated(p, at, "/ of whole numbers and decimals");
		if (*op == '*' && (is_interval(e) || is_interval(right)))
			e = trino_text(p, "trino_interval(duck_multiply(%s, %s))", e, right);
		else
			e = *op == '/' ? trino_text(p, "trino_divide(%s, %s)", e, right)
			               : trino_text(p, "%s %s %s", e, op, right);
		if (*op != '*' && !is_nonzero)
			e = trino_checked(p, "0", "divides", "divisor", e);
	}
	return e;
}

static bool has_months(const char *interval)
{
	return strcasestr(interval, "duck_to_months(") || strcasestr(interval, "duck_to_years(");
}

/* An interval of days or less has milliseconds. */
static int digits_after_adding(const char *interval, int digits)
{
	return has_months(interval) || digits > TRINO_USUAL_DIGITS ? digits : TRINO_USUAL_DIGITS;
}

static const char *sum(struct trino *p)
{
	const char *e = product(p);
	while (trino_is(p->t, "+ -")) {
		const int digits = e == p->timestamp.text ? p->timestamp.digits : -1;
		const char *op = trino_take(p), *right = product(p);
		const char *zoned =
			is_interval(right)
				? trino_zoned_sum(p, e, *op == '+' ? "trino_plus" : "trino_minus",
		                                  right, has_months(right))
				: NULL;
		if (*op == '-' && !zoned && !is_interval(right)) {
			e = trino_instant(p, e);
			right = trino_instant(p, right);
		}
		if (zoned)
			e = zoned;
		else if (is_interval(e) || is_interval(right) ||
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
		return trino_text(p, "%s%s%s %s", trino_instant(p, e), op, some,
		                  trino_instant(p, trino_value(p)));
	}
	if (*(op = trino_option(p, "BETWEEN|NOT BETWEEN"))) {
		const char *low = trino_instant(p, trino_value(p));
		trino_expect(p, "AND");
		return trino_text(p, "%s%s %s AND %s", trino_instant(p, e), op, low,
		                  trino_instant(p, trino_value(p)));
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
	return *op ? trino_text(p, "%s%s", trino_instant(p, e), op) : e;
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
