/* Literals, casts and calls. */
#include "engine/parser/trino/trino_priv.h"

static const char *type(struct trino *p);

static const char *field(struct trino *p)
{
	if (trino_is(trino_peek(p), ", ) ("))
		(void)trino_missing(p, p->t.at, "a ROW type without names");
	const char *name = trino_is(trino_peek(p), ", ) (") ? "" : trino_name(p);
	return trino_text(p, "%s %s", name, type(p));
}

static const char *any_type(struct trino *p)
{
	struct sql_token t = p->t;
	const char *name = t.kind == SQL_TOK_WORD ? trino_take(p) : trino_unexpected(p, "a type");
	if (trino_is(t, "ARRAY MAP ROW")) {
		bool row = trino_is(t, "ROW"), angles = trino_accept(p, "<");
		if (!angles)
			trino_expect(p, "(");
		const char *inside = trino_list(p, row ? field : type);
		trino_expect(p, angles ? ">" : ")");
		return trino_text(p, "%s<%s >", row ? "STRUCT" : name, inside);
	}
	const char *size = trino_accept(p, "(") ? trino_closed(p, trino_list(p, trino_value)) : "";
	(void)trino_option(p, "PRECISION|WITH TIME ZONE|WITHOUT TIME ZONE");
	if (trino_is(t, "DECIMAL"))
		return trino_text(p, "DECIMAL%s", *size ? size : "(38, 0)");
	if (trino_is(t, "VARCHAR CHAR UUID"))
		return trino_text(p, "VARCHAR%s", size);
	if (!trino_is(t, "BOOLEAN TINYINT SMALLINT INT INTEGER BIGINT REAL DOUBLE DATE TIMESTAMP "
	                 "VARBINARY JSON"))
		return trino_missing(p, t.at, trino_text(p, "the type %s", name));
	return trino_is(t, "REAL") ? "FLOAT" : trino_is(t, "TIMESTAMP") ? "DATETIME" : name;
}

static const char *type(struct trino *p)
{
	return trino_deeper(p, any_type);
}

static const char *cast(struct trino *p, size_t at)
{
	const char *e = trino_expression(p);
	trino_expect(p, "AS");
	struct sql_token t = p->t;
	const char *to = type(p), *size = strchr(to, '(');
	trino_expect(p, ")");
	if (trino_is(t, "TINYINT SMALLINT INT INTEGER BIGINT"))
		return TRINO_CALL(p, at, "CAST to a whole number", e, to);
	if (trino_is(t, "VARCHAR CHAR"))
		return size ? trino_text(p, "left(%s, %s)", TRINO_CALL(p, at, "CAST to text", e),
		                         size)
		            : TRINO_CALL(p, at, "CAST to text", e);
	if (trino_is(t, "ARRAY MAP"))
		return TRINO_CALL(p, at, "CAST to a container", e, to);
	return trino_is(t, "JSON") ? TRINO_CALL(p, at, "CAST to JSON", e)
	                           : trino_text(p, "CAST(%s AS %s)", e, to);
}

/* TIMESTAMP '2024-02-29 01:02 Europe/Berlin' is that moment in the session's zone. */
static const char *timestamp(struct trino *p, const char *text)
{
	int day = (int)strcspn(text, " "), clock = day + (int)strspn(text + day, " 0123456789:.");
	if (!text[clock] || text[clock] == '\'')
		return trino_text(p, "CAST(%s AS DATETIME)", text);
	return trino_text(p, "convert_tz(CAST(%.*s' AS DATETIME), '%s, current_timezone())", clock,
	                  text, text + clock);
}

static const char *typed_literal(struct trino *p)
{
	struct sql_token t = p->t;
	if (trino_accept(p, "X"))
		return trino_text(p, "unhex(replace(%s, ' ', ''))", trino_take(p));
	const char *to = type(p), *text = trino_take(p);
	int len = (int)strlen(text) - 2;
	trino_translated(p, t.at, "a literal with its type");
	if (trino_is(t, "DECIMAL") && len > 0 &&
	    (int)strspn(text + 1 + (text[1] == '-'), "0123456789.") + (text[1] == '-') == len)
		return trino_text(p, "(%.*s)", len, text + 1);
	return trino_is(t, "TIMESTAMP") ? timestamp(p, text)
	                                : trino_text(p, "CAST(%s AS %s)", text, to);
}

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
	return strpbrk(text, "eE") ? trino_text(p, "CAST(%s AS DOUBLE)", text) : text;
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
	for (bool more = !trino_at(p, ")"); more;) {
		const char *e = trino_is(t, "POSITION") ? trino_value(p) : argument(p);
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
	after_arguments(p, &c);
	c.args = args.v;
	c.n = args.n;
	const char *text = trino_function(p, &c);
	vec_free(&args);
	return text;
}

static const char *parenthesis(struct trino *p)
{
	return trino_closed(p,
	                    trino_at_query(p) ? trino_query(p) : trino_list(p, trino_expression));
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
		return cast(p, t.at);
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
		return typed_literal(p);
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
