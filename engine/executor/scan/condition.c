#include "engine/executor/scan/condition.h"

#include <ctype.h>
#include <time.h>

#include "engine/executor/scan/elements.h"
#include "lib/data/json.h"

enum { DEPTH_MAX = 32, DIGITS_MAX = 38, DAY_SECONDS = 86400, MICRO_DIGITS = 6 };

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

bool scan_constant(const struct scan_type *type, const char *text, __int128 *ret)
{
	struct str s = str_of(text);
	*ret = 0;
	if (!s.len)
		return false;
	if (type->digits) {
		bool negative = take(&s, "-");
		(void)take_digits(&s, DIGITS_MAX - type->scale, ret);
		take_fraction(&s, type->scale, ret);
		*ret = negative ? -*ret : *ret;
	} else if ((type->id != XCHG_DATE && type->id != XCHG_TIMESTAMP) ||
	           !take_time(&s, type->id == XCHG_DATE, ret)) {
		return false;
	}
	return !s.len;
}

static const struct scan_column *column_at(const struct scan_source *s, const json_t *f,
                                           const char *key, size_t *ret)
{
	*ret = (size_t)data_get_int(f, key, -1);
	return *ret < s->columns.n ? &s->columns.v[*ret] : NULL;
}

/* A string goes into the predicate, a number into *ret. */
static bool take_value(const struct scan_column *c, const json_t *value, struct scan_predicate *p,
                       __int128 *ret)
{
	if (!json_is_string(value))
		return false;
	if (c->type.id != XCHG_VARCHAR)
		return scan_constant(&c->type, json_string_value(value), ret);
	scan_predicate_add_string(p, data_str(value));
	return true;
}

static struct scan_predicate *in_list(const struct scan_column *c, size_t column, const json_t *f)
{
	bool strings = c->type.id == XCHG_VARCHAR;
	autopredicate p = scan_predicate_new(strings ? SCAN_STRING_IN : SCAN_IN, column);
	p->negate = data_is(f, "op", "not in");
	if (!data_get(f, "values.0"))
		return NULL;
	DATA_EACH(value, json_object_get(f, "values")) {
		__int128 n = 0;
		if (!take_value(c, value, p, &n) || n != (int64_t)n)
			return NULL;
		if (!strings)
			vec_push(&p->numbers, (int64_t)n);
	}
	scan_predicate_finish_list(p);
	return TAKE_PTR(p);
}

static struct scan_predicate *like(size_t column, const json_t *f)
{
	const json_t *parts = json_object_get(f, "parts");
	autopredicate p = scan_predicate_new(SCAN_LIKE, column);
	p->negate = data_is(f, "op", "not like");
	DATA_EACH(part, parts) {
		bool inner = part_at && part_at + 1 < json_array_size(parts);
		if (!json_is_string(part) || (inner && !json_string_length(part)))
			return NULL;
		scan_predicate_add_string(p, data_str(part));
	}
	return p->strings.n > 1 ? TAKE_PTR(p) : NULL;
}

static struct scan_predicate *has_element(const struct scan_column *c, size_t column,
                                          const json_t *f)
{
	struct scan_type type;
	autofree char *name = scan_element_type(c->type_name, &type);
	const json_t *value = json_object_get(f, "value");
	__int128 n = 0;
	if (!name || !data_is(f, "type", name) || !json_is_string(value) ||
	    (type.width && !scan_constant(&type, json_string_value(value), &n)))
		return NULL;
	struct scan_predicate *p = scan_predicate_new(SCAN_ELEMENT, column);
	p->low = type.width;
	scan_predicate_add_string(p, type.width ? (struct str){ (const char *)&n, type.width }
	                                        : data_str(value));
	return p;
}

static struct scan_predicate *comparison(const struct scan_source *s, size_t column,
                                         const json_t *f, unsigned orders)
{
	const struct scan_column *c = &s->columns.v[column];
	autopredicate p = scan_predicate_new(SCAN_RANGE, column);
	__int128 n = 0;
	if (json_object_get(f, "other")) {
		const struct scan_column *other = column_at(s, f, "other", &p->other);
		p->op = SCAN_COLUMNS;
		p->orders = orders;
		bool alike = other && strcmp(c->type_name, other->type_name) == 0;
		return alike && c->type.kind == SEGMENT_INT && !scan_is_float(&c->type)
		               ? TAKE_PTR(p)
		               : NULL;
	}
	if (!data_is(f, "type", c->type_name) || !take_value(c, json_object_get(f, "value"), p, &n))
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

static struct scan_predicate *on_column(const struct scan_source *s, const json_t *f)
{
	static const char *const signs[] = {
		[SCAN_LESS] = "<",
		[SCAN_EQUAL] = "=",
		[SCAN_GREATER] = ">",
		[SCAN_LESS | SCAN_EQUAL] = "<=",
		[SCAN_GREATER | SCAN_EQUAL] = ">=",
		[SCAN_LESS | SCAN_GREATER] = "<>",
	};
	size_t column = 0;
	const struct scan_column *c = column_at(s, f, "column", &column);
	if (!c)
		return NULL;
	for (unsigned orders = 1; orders < ARRAY_LEN(signs); orders++)
		if (data_is(f, "op", signs[orders]))
			return comparison(s, column, f, orders);
	if (data_is(f, "op", "in") || data_is(f, "op", "not in"))
		return data_is(f, "type", c->type_name) ? in_list(c, column, f) : NULL;
	if (data_is(f, "op", "like") || data_is(f, "op", "not like"))
		return c->type.id == XCHG_VARCHAR ? like(column, f) : NULL;
	if (data_is(f, "op", "has"))
		return has_element(c, column, f);
	bool negate = data_is(f, "op", "not null");
	if (!negate && !data_is(f, "op", "null"))
		return NULL;
	struct scan_predicate *p = scan_predicate_new(SCAN_IS_NULL, column);
	p->negate = negate;
	return p;
}

static struct scan_predicate *predicate(const struct scan_source *s, const json_t *f,
                                        unsigned depth)
{
	bool any = data_is(f, "op", "or");
	if (!any && !data_is(f, "op", "and"))
		return on_column(s, f);
	const json_t *args = json_object_get(f, "args");
	struct scan_predicate *p =
		depth < DEPTH_MAX ? predicate(s, json_array_get(args, 0), depth + 1) : NULL;
	for (size_t i = 1; p && i < json_array_size(args); i++)
		p = combine(any ? SCAN_OR : SCAN_AND, p,
		            predicate(s, json_array_get(args, i), depth + 1));
	return p;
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

bool scan_add_condition(struct scan_source *s, const json_t *filter)
{
	struct scan_predicate *p = predicate(s, filter, 0);
	bool accepted = p != NULL;
	if (accepted)
		add_filter(s, p);
	return accepted;
}
