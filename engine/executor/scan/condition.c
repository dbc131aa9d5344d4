#include "engine/executor/scan/condition.h"

#include <ctype.h>
#include <time.h>

enum { DEPTH_MAX = 32, DIGITS_MAX = 38, DAY_SECONDS = 86400, MICRO_DIGITS = 6 };

struct reader {
	const struct scan_source *source;
	struct str aliases, rest;
};

#define autopredicate _cleanup_(scan_predicate_freep) struct scan_predicate *

static struct str advance(struct str *s, size_t n)
{
	struct str head = { s->p, n };
	*s = (struct str){ s->p + n, s->len - n };
	return head;
}

static bool take(struct str *s, const char *text)
{
	return str_starts(*s, text) && advance(s, strlen(text)).p;
}

/* Appends decimal digits to *n, and returns how many. */
static size_t take_digits(struct str *s, size_t most, __int128 *n)
{
	size_t len = 0;
	for (; len < s->len && len < most && isdigit((unsigned char)s->p[len]); len++)
		*n = *n * 10 + (s->p[len] - '0');
	return advance(s, len).len;
}

static void take_fraction(struct str *s, size_t scale, __int128 *n)
{
	for (size_t i = take(s, ".") ? take_digits(s, scale, n) : 0; i < scale; i++)
		*n *= 10;
}

static bool take_time(struct str *s, bool date, __int128 *ret)
{
	static const char *const before[] = { "", "-", "-", " ", ":", ":" };
	__int128 f[ARRAY_LEN(before)] = { 0 };
	for (size_t i = 0; i < (date ? 3 : ARRAY_LEN(f)); i++)
		if (!take(s, before[i]) || !take_digits(s, 4, &f[i]))
			return false;
	*ret = timegm(&(struct tm){ .tm_year = (int)f[0] - 1900,
	                            .tm_mon = (int)f[1] - 1,
	                            .tm_mday = (int)f[2],
	                            .tm_hour = (int)f[3],
	                            .tm_min = (int)f[4],
	                            .tm_sec = (int)f[5] });
	if (date)
		*ret /= DAY_SECONDS;
	else
		take_fraction(s, MICRO_DIGITS, ret);
	return true;
}

/* 'text'::TYPE, as the column stores it. */
static bool take_number(struct str *s, const struct scan_column *c, __int128 *ret)
{
	*ret = 0;
	if (!take(s, "'"))
		return false;
	if (c->type.digits) {
		bool negative = take(s, "-");
		(void)take_digits(s, DIGITS_MAX - c->type.scale, ret);
		take_fraction(s, c->type.scale, ret);
		*ret = negative ? -*ret : *ret;
	} else if ((c->type.id != XCHG_DATE && c->type.id != XCHG_TIMESTAMP) ||
	           !take_time(s, c->type.id == XCHG_DATE, ret)) {
		return false;
	}
	return take(s, "'::") && take(s, c->type_name);
}

static bool take_string(struct str *s, struct scan_predicate *p)
{
	_cleanup_buf_ struct buf text = BUF_INIT(s->len + 1);
	size_t runs = 0;
	for (; take(s, "'"); runs++) {
		const char *end = memchr(s->p, '\'', s->len);
		if (!end)
			return false;
		struct str run = advance(s, (size_t)(end - s->p) + 1);
		(void)buf_add(&text, run.p, run.len - !str_starts(*s, "'"));
	}
	scan_predicate_add_string(p, buf_str(&text));
	return runs > 0;
}

size_t scan_alias_position(struct str aliases, struct str name)
{
	struct str one;
	for (size_t at = 0; str_split(&aliases, ',', &one); at++)
		if (str_eq(str_trim(one), name))
			return at;
	return SIZE_MAX;
}

static bool take_column(struct reader *r, size_t *ret)
{
	size_t len = 0;
	while (len < r->rest.len && isalnum((unsigned char)r->rest.p[len]))
		len++;
	*ret = scan_alias_position(r->aliases, advance(&r->rest, len));
	if (*ret >= r->source->columns.n)
		return false;
	return !take(&r->rest, "::VARCHAR") || r->source->columns.v[*ret].type.id == XCHG_VARCHAR;
}

static struct scan_predicate *in_list(struct reader *r, size_t column, bool negate)
{
	const struct scan_column *c = &r->source->columns.v[column];
	bool strings = c->type.id == XCHG_VARCHAR;
	autopredicate p = scan_predicate_new(strings ? SCAN_STRING_IN : SCAN_IN, column);
	p->negate = negate;
	do {
		__int128 n = 0;
		if (!(strings ? take_string(&r->rest, p) : take_number(&r->rest, c, &n)) ||
		    n != (int64_t)n)
			return NULL;
		if (!strings)
			vec_push(&p->numbers, (int64_t)n);
	} while (take(&r->rest, ", "));
	scan_predicate_finish_list(p);
	return take(&r->rest, ")") ? TAKE_PTR(p) : NULL;
}

static struct scan_predicate *comparison(struct reader *r, size_t column, unsigned orders)
{
	const struct scan_column *c = &r->source->columns.v[column];
	autopredicate p = scan_predicate_new(SCAN_RANGE, column);
	__int128 n = 0;
	if (str_starts(r->rest, "c")) {
		p->op = SCAN_COLUMNS;
		p->orders = orders;
		bool alike = take_column(r, &p->other) &&
		             strcmp(c->type_name, r->source->columns.v[p->other].type_name) == 0;
		return alike && c->type.kind == SEGMENT_INT && !scan_is_float(&c->type)
		               ? TAKE_PTR(p)
		               : NULL;
	}
	if (!(c->type.id == XCHG_VARCHAR ? take_string(&r->rest, p) : take_number(&r->rest, c, &n)))
		return NULL;
	p->low = p->high = n;
	scan_predicate_finish_comparison(p, orders);
	return TAKE_PTR(p);
}

/* Takes over both. */
static struct scan_predicate *combine(enum scan_op op, struct scan_predicate *a,
                                      struct scan_predicate *b)
{
	if (!b) {
		scan_predicate_free(a);
		return NULL;
	}
	if (op == SCAN_AND && scan_predicate_intersect(a, b)) {
		scan_predicate_free(b);
		return a;
	}
	struct scan_predicate *all = a->op == op ? a : scan_predicate_new(op, 0);
	if (all != a)
		vec_push(&all->children, a);
	vec_push(&all->children, b);
	return all;
}

static struct scan_predicate *on_column(struct reader *r)
{
	static const char *const signs[] = {
		[SCAN_LESS] = " < ",
		[SCAN_EQUAL] = " = ",
		[SCAN_GREATER] = " > ",
		[SCAN_LESS | SCAN_EQUAL] = " <= ",
		[SCAN_GREATER | SCAN_EQUAL] = " >= ",
		[SCAN_LESS | SCAN_GREATER] = " <> ",
	};
	size_t column = 0;
	if (!take_column(r, &column))
		return NULL;
	for (unsigned orders = 1; orders < ARRAY_LEN(signs); orders++)
		if (take(&r->rest, signs[orders]))
			return comparison(r, column, orders);
	if (take(&r->rest, " BETWEEN ")) {
		autopredicate low = comparison(r, column, SCAN_GREATER | SCAN_EQUAL);
		if (!low || !take(&r->rest, " AND "))
			return NULL;
		return combine(SCAN_AND, TAKE_PTR(low),
		               comparison(r, column, SCAN_LESS | SCAN_EQUAL));
	}
	bool is = take(&r->rest, " IS"), negate = take(&r->rest, " NOT");
	if (!take(&r->rest, is ? " NULL" : " IN ("))
		return NULL;
	if (!is)
		return in_list(r, column, negate);
	struct scan_predicate *p = scan_predicate_new(SCAN_IS_NULL, column);
	p->negate = negate;
	return p;
}

static struct scan_predicate *operand(struct reader *r, unsigned depth)
{
	if (!take(&r->rest, "("))
		return on_column(r);
	autopredicate p = depth < DEPTH_MAX ? operand(r, depth + 1) : NULL;
	enum scan_op op = str_starts(r->rest, " OR ") ? SCAN_OR : SCAN_AND;
	while (p && take(&r->rest, op == SCAN_OR ? " OR " : " AND "))
		p = combine(op, p, operand(r, depth + 1));
	return take(&r->rest, ")") ? TAKE_PTR(p) : NULL;
}

/* Separate filters are ordered by cost and selectivity. */
static void add_filter(struct scan_source *s, struct scan_predicate *p)
{
	bool added = p->op == SCAN_AND;
	while (added && p->children.n)
		add_filter(s, p->children.v[--p->children.n]);
	for (size_t i = s->judged; !added && i < s->filters.n; i++)
		added = scan_predicate_intersect(s->filters.v[i], p);
	if (added)
		scan_predicate_free(p);
	else
		vec_push(&s->filters, p);
}

bool scan_add_condition(struct scan_source *s, struct str aliases, struct str condition)
{
	struct reader r = { s, aliases, condition };
	autopredicate p = operand(&r, 0);
	if (!p || r.rest.len)
		return false;
	add_filter(s, TAKE_PTR(p));
	return true;
}
