/* Literals and calls. */
#include <float.h>

#include "engine/parser/trino/trino_priv.h"

static const char *interval(struct trino *p)
{
	const char *sign = trino_option(p, "-|+"), *amount = trino_take(p);
	if (!trino_is(p->t, "YEAR MONTH DAY HOUR MINUTE SECOND"))
		return trino_unexpected(p, "a unit");
	bool seconds = trino_at(p, "SECOND");
	return trino_text(p, "trino_interval(duck_to_%ss(%s CAST(%s AS %s)))", trino_take(p), sign,
	                  amount, seconds ? "DOUBLE" : "INT");
}

static const char *number(struct trino *p)
{
	TRINO_LIST(b);
	size_t at = p->t.at;
	for (const char *c = trino_take(p); *c; c++)
		(void)buf_add(&b, c, *c != '_');
	const char *text = trino_keep(p, &b);
	if (text[strspn(text, "0123456789.eE+-")])
		return trino_missing(p, at, trino_text(p, "the number %s", text));
	const bool has_point = p->athena && strchr(text, '.'), has_exponent = strpbrk(text, "eE");
	if (has_point && !has_exponent)
		trino_translated(p, at, "a number with a point, as a DOUBLE");
	if (!has_point && !has_exponent)
		return text;
	/* A long DECIMAL would be rounded twice. */
	return trino_text(p, strlen(text) > DBL_DIG ? "CAST('%s' AS DOUBLE)" : "CAST(%s AS DOUBLE)",
	                  text);
}

static const char *cases(struct trino *p)
{
	TRINO_LIST(b);
	if (!trino_at(p, "WHEN"))
		(void)buf_adds(&b, trino_expression(p));
	for (const char *word; *(word = trino_option(p, "WHEN|THEN|ELSE"));)
		(void)buf_addf(&b, "%s %s", word, trino_expression(p));
	trino_expect(p, "END");
	return trino_text(p, "(CASE %s END)", trino_keep(p, &b));
}

/* == calls =================================================================================================== */
/* The body stands in parentheses: x -> 'a' would be a path into JSON. */
static const char *argument(struct trino *p)
{
	struct sql_token t = p->t;
	bool several = trino_at(p, "(");
	while (several && trino_is(t, t.at == p->t.at ? "(" : ","))
		t = trino_token_after(p->sql, trino_token_after(p->sql, t));
	if (!trino_is(trino_token_after(p->sql, t), "->") || (several && !trino_is(t, ")")))
		return trino_accept(p, "*") ? "*" : trino_expression(p);
	const char *names =
		trino_accept(p, "(") ? trino_closed(p, trino_list(p, trino_take)) : trino_take(p);
	trino_expect(p, "->");
	return trino_text(p, "%s -> (%s)", names, trino_expression(p));
}

static void after_arguments(struct trino *p, struct trino_call *c)
{
	c->order = trino_order(p);
	(void)trino_accept(p, "ON OVERFLOW ERROR");
	trino_expect(p, ")");
	if (trino_accept(p, "WITHIN GROUP (")) {
		c->order = trino_order(p);
		trino_expect(p, ")");
	}
	c->over =
		trino_accept(p, "FILTER ( WHERE")
			? trino_text(p, " FILTER (WHERE %s)", trino_closed(p, trino_expression(p)))
			: "";
	c->order = trino_text(p, "%s%s", c->order, trino_option(p, "IGNORE NULLS|RESPECT NULLS"));
	if (trino_accept(p, "OVER"))
		c->over = trino_text(p, "%s OVER %s", c->over, trino_window(p));
}

static const char *call(struct trino *p)
{
	struct sql_token t = p->t;
	VEC(const char *) args = { 0 };
	struct trino_call c = { .at = t.at, .name = trino_take(p) };
	if (t.kind == SQL_TOK_QUOTED) /* as Athena prints its views */
		c.name = trino_text(p, "%.*s", (int)t.text.len - 2, t.text.p + 1);
	trino_expect(p, "(");
	c.distinct = trino_accept(p, "DISTINCT") ? "DISTINCT " : "";
	(void)trino_accept(p, "ALL");
	if (trino_is(t, "EXTRACT"))
		c.name = trino_take(p);
	if (trino_is(t, "TRIM") && !trino_accept(p, "BOTH"))
		c.name = trino_accept(p, "LEADING")    ? "ltrim"
		         : trino_accept(p, "TRAILING") ? "rtrim"
		                                       : "trim";
	(void)trino_accept(p, "FROM");
	const char *word = "";
	p->tries += trino_is(t, "TRY");
	for (bool more = !trino_at(p, ")"); more;) {
		const char *e = trino_is(t, "POSITION") ? trino_value(p) : argument(p);
		if (trino_is(t, "LENGTH") || (trino_is(t, "CONCAT") && trino_at(p, ",")))
			e = trino_padded(p, e);
		bool turned = strcmp(word, trino_is(t, "TRIM") ? " FROM" : " IN") == 0;
		vec_push(&args, e);
		if (turned) {
			args.v[args.n - 1] = args.v[0];
			args.v[0] = e;
		}
		more = *(word = trino_option(p, trino_is(t, "TRIM SUBSTRING POSITION")
		                                        ? ",|FROM|FOR|IN"
		                                        : ","));
	}
	p->tries -= trino_is(t, "TRY");
	after_arguments(p, &c);
	c.args = args.v;
	c.n = args.n;
	const char *text = trino_function(p, &c);
	vec_free(&args);
	return text;
}

static const char *parenthesis(struct trino *p)
{
	if (trino_at_query(p))
		return trino_closed(p, trino_query(p));
	const char *first = trino_expression(p);
	if (trino_accept(p, ","))
		return trino_closed(
			p, trino_text(p, "%s, %s", first, trino_list(p, trino_expression)));
	const char *e = trino_closed(p, first);
	trino_zoned_as(p, first, e);
	return first == p->timestamp.text ? trino_with_digits(p, e, p->timestamp.digits) : e;
}

const char *trino_primary(struct trino *p)
{
	struct sql_token t = p->t, next = trino_peek(p);
	if (t.kind == SQL_TOK_NUMBER)
		return number(p);
	if (t.kind == SQL_TOK_STRING || t.kind == SQL_TOK_SYSVAR || trino_is(t, "NULL TRUE FALSE"))
		return trino_take(p);
	if (trino_at(p, "?")) /* a translation may repeat it, or change the order */
		return trino_missing(
			p, t.at,
			trino_text(p, "%s (let the driver fill parameters in)", trino_take(p)));
	if (trino_accept(p, "("))
		return parenthesis(p);
	if (trino_accept(p, "EXISTS ("))
		return trino_text(p, "EXISTS %s", parenthesis(p));
	if (trino_accept(p, "CASE"))
		return cases(p);
	if (*trino_option(p, "CAST (|TRY_CAST ("))
		return trino_cast(p, t.at, trino_is(t, "TRY_CAST"));
	if (trino_accept(p, "ARRAY [")) {
		const char *items = trino_at(p, "]") ? "" : trino_list(p, trino_expression);
		trino_expect(p, "]");
		return trino_text(p, "([%s])", items);
	}
	if ((trino_is(next, "- +") ? trino_token_after(p->sql, next) : next).kind ==
	            SQL_TOK_STRING &&
	    trino_accept(p, "INTERVAL"))
		return interval(p);
	if (!trino_at_name(p))
		return trino_unexpected(p, "a value");
	if (next.kind == SQL_TOK_STRING)
		return trino_typed_literal(p);
	if (trino_is(next, "("))
		return call(p);
	if (trino_is(t, "CURRENT_DATE CURRENT_TIME CURRENT_TIMESTAMP LOCALTIME LOCALTIMESTAMP "
	                "CURRENT_USER CURRENT_CATALOG CURRENT_SCHEMA"))
		return trino_function(p, &(struct trino_call){ .at = t.at, .name = trino_take(p) });
	if (str_starts(t.text, "\"$"))
		return trino_missing(p, t.at, trino_text(p, "the hidden column %s", trino_take(p)));
	if (str_starts(t.text, "\""))
		trino_translated(p, t.at, "a name in double quotes");
	return trino_name(p);
}
