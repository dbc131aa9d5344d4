#include "engine/executor/scan/pushdown.h"

#define TYPE(name) DUCKDB_V2_EXPRESSION_TYPE_##name

/* DuckDB finds the i-th child by counting, so a longer list is better left to its hash join. */
enum { CHILDREN_MAX = 2048, DEPTH_MAX = 32 };

typedef duckdb_v2_expression_handle expr;

struct context {
	const struct scan_source *source;
	duckdb_v2_table_function_filter_pushdown_info_handle info;
	bool inexact; /* the predicate passes more rows than the expression */
	bool certain; /* an inexact predicate is to pass too few rows, rather than too many */
};

struct operand { /* a column under lossless casts: stored value * factor, as `type` */
	size_t column;
	struct scan_type type;
	__int128 factor;
};

static DUCKDB_V2_EXPRESSION_TYPE kind_of(expr e)
{
	DUCKDB_V2_EXPRESSION_TYPE kind = TYPE(INVALID);
	(void)duckdb_v2_expression_get_type(e, &kind, NULL);
	return kind;
}

static size_t n_children(expr e)
{
	idx_t n = 0;
	(void)duckdb_v2_expression_get_child_count(e, &n, NULL);
	return n;
}

static expr child(expr e, size_t i)
{
	expr found = NULL;
	(void)duckdb_v2_expression_get_child(e, i, &found, NULL);
	return found;
}

/* An ENUM is a column returned as codes, which are ordered as their strings. */
static bool type_of(expr e, struct scan_type *ret)
{
	duckdb_v2_logical_type_handle type = NULL;
	DUCKDB_V2_LOGICAL_TYPE_ID id = DUCKDB_V2_LOGICAL_TYPE_ID_INVALID;
	char text[64] = "";
	idx_t len = 0;
	(void)duckdb_v2_expression_get_return_type(e, &type, NULL);
	(void)duckdb_v2_logical_type_get_id(type, &id, NULL);
	bool codes = id == DUCKDB_V2_LOGICAL_TYPE_ID_ENUM && kind_of(e) == TYPE(VALUE_CONSTANT);
	bool named = codes ||
	             (!duckdb_v2_logical_type_to_text(type, text, sizeof(text) - 1, &len, NULL) &&
	              len < sizeof(text) - 1);
	(void)duckdb_v2_logical_type_destroy(&type);
	return named && scan_type_parse(codes ? "VARCHAR" : text, ret);
}

static bool operand_of(const struct context *x, expr e, struct operand *ret)
{
	idx_t at = 0;
	struct scan_type to;
	if (kind_of(e) == TYPE(BOUND_COLUMN_REF)) {
		if (duckdb_v2_expression_column_ref_get_index(e, &at, NULL) ||
		    duckdb_v2_table_function_filter_pushdown_get_column_index(x->info, at, &at,
		                                                              NULL) ||
		    at >= x->source->columns.n)
			return false;
		*ret = (struct operand){ at, x->source->columns.v[at].type, 1 };
		return true;
	}
	if (kind_of(e) != TYPE(OPERATOR_CAST) || !operand_of(x, child(e, 0), ret) ||
	    !type_of(e, &to))
		return false;
	const struct scan_type from = ret->type;
	ret->type = to;
	if (from.id == XCHG_DATE && to.id == XCHG_TIMESTAMP) {
		ret->factor = 86400000000;
		return true;
	}
	if (!from.digits || !to.digits)
		return from.id == XCHG_VARCHAR && to.id == XCHG_VARCHAR;
	if (to.scale < from.scale || to.digits - to.scale < from.digits - from.scale ||
	    (from.id == XCHG_DECIMAL && to.id != XCHG_DECIMAL))
		return false;
	for (unsigned i = from.scale; i < to.scale; i++)
		ret->factor *= 10;
	return true;
}

/* A constant of the operand's type that is not NULL; else NULL. */
static duckdb_value constant_of(expr e, const struct operand *o)
{
	duckdb_v2_value_handle handle = NULL;
	struct scan_type type;
	if (kind_of(e) != TYPE(VALUE_CONSTANT) || !type_of(e, &type) || type.id != o->type.id ||
	    type.scale != o->type.scale || type.id == XCHG_NESTED ||
	    duckdb_v2_expression_constant_get_value(e, &handle, NULL))
		return NULL;
	duckdb_value value = (duckdb_value)handle;
	if (duckdb_is_null_value(value))
		duckdb_destroy_value(&value);
	return value;
}

static __int128 number_of(duckdb_value value, const struct scan_type *type)
{
	switch (type->id) {
	case XCHG_DATE:
		return duckdb_get_date(value).days;
	case XCHG_TIMESTAMP:
		return duckdb_get_timestamp(value).micros;
	case XCHG_FLOAT:
		return scan_stored_int(4, true, &(float){ duckdb_get_float(value) }, 0);
	case XCHG_DOUBLE:
		return scan_stored_int(8, true, &(double){ duckdb_get_double(value) }, 0);
	default: {
		duckdb_hugeint n = type->id == XCHG_DECIMAL ? duckdb_get_decimal(value).value
		                                            : duckdb_get_hugeint(value);
		return (__int128)((unsigned __int128)n.upper << 64 | n.lower);
	}
	}
}

/* The stored values that equal a constant: none (low = high + 1), one, or the two zeros of a float. */
static bool equal_range(expr e, const struct operand *o, __int128 *low, __int128 *high)
{
	duckdb_value value = constant_of(e, o);
	if (!value)
		return false;
	__int128 n = number_of(value, &o->type);
	duckdb_destroy_value(&value);
	bool zero = scan_is_float(&o->type) && (n == 0 || n == -1);
	*low = zero ? -1 : n / o->factor + (n % o->factor > 0);
	*high = zero ? 0 : n / o->factor - (n % o->factor < 0);
	return true;
}

static bool add_string(struct scan_predicate *p, expr e, const struct operand *o)
{
	duckdb_value value = constant_of(e, o);
	duckdb_v2_str s = { "", 0 };
	if (!value)
		return false;
	char *label = duckdb_get_type_id(duckdb_get_value_type(value)) == DUCKDB_TYPE_ENUM
	                      ? duckdb_get_varchar(value)
	                      : NULL;
	bool read = label || !(o->type.id == XCHG_BLOB ? duckdb_v2_value_get_blob
	                                               : duckdb_v2_value_get_varchar)(
				     (duckdb_v2_value_handle)value, &s, NULL);
	scan_predicate_add_string(p, label ? str_of(label) : (struct str){ s.ptr, s.len });
	duckdb_free(label);
	duckdb_destroy_value(&value);
	return read;
}

static struct scan_predicate *compare_constant(const struct operand *o, unsigned orders, expr e)
{
	_cleanup_(scan_predicate_freep) struct scan_predicate *p =
		scan_predicate_new(SCAN_RANGE, o->column);
	if (!(o->type.kind == SEGMENT_BYTES ? add_string(p, e, o)
	                                    : equal_range(e, o, &p->low, &p->high)))
		return NULL;
	scan_predicate_finish_comparison(p, orders);
	return TAKE_PTR(p);
}

static struct scan_predicate *compare(const struct context *x, expr left, unsigned orders,
                                      expr right, bool negate)
{
	struct operand a, b;
	bool left_column = operand_of(x, left, &a), right_column = operand_of(x, right, &b);
	orders ^= negate ? SCAN_ANY_ORDER : 0;
	if (!left_column)
		return right_column ? compare_constant(&b,
		                                       (orders & SCAN_EQUAL) | orders >> 2 |
		                                               (orders & SCAN_LESS) << 2,
		                                       left)
		                    : NULL;
	if (!right_column)
		return compare_constant(&a, orders, right);
	if (a.factor != b.factor || a.type.kind != SEGMENT_INT || b.type.kind != SEGMENT_INT ||
	    !scan_types_match(&a.type, &b.type))
		return NULL;
	struct scan_predicate *p = scan_predicate_new(SCAN_COLUMNS, a.column);
	p->other = b.column;
	p->orders = orders;
	return p;
}

static struct scan_predicate *in_list(const struct operand *o, expr e, bool negate)
{
	bool strings = o->type.kind == SEGMENT_BYTES;
	_cleanup_(scan_predicate_freep) struct scan_predicate *p =
		scan_predicate_new(strings ? SCAN_STRING_IN : SCAN_IN, o->column);
	p->negate = negate;
	for (size_t i = 1, n = n_children(e); i < n; i++) {
		__int128 low = 1, high = 0;
		if (!(strings ? add_string(p, child(e, i), o)
		              : equal_range(child(e, i), o, &low, &high)) ||
		    low < INT64_MIN || high > INT64_MAX)
			return NULL;
		for (; low <= high; low++)
			vec_push(&p->numbers, (int64_t)low);
	}
	if (!p->numbers.n && !p->strings.n)
		return NULL;
	scan_predicate_finish_list(p);
	return TAKE_PTR(p);
}

static bool split_pattern(struct scan_predicate *p, struct str pattern, bool escapes)
{
	struct str part;
	if (memchr(pattern.p, '_', pattern.len) ||
	    (escapes && memchr(pattern.p, '\\', pattern.len)))
		return false;
	while (str_split(&pattern, '%', &part))
		if (part.len || !p->strings.n || !pattern.p)
			scan_predicate_add_string(p, part);
	return p->strings.n > 1;
}

static struct scan_predicate *string_function(const struct operand *o, expr e, bool negate)
{
	_cleanup_(scan_predicate_freep) struct scan_predicate *p = scan_predicate_new(SCAN_LIKE,
	                                                                              o->column),
							      *args = scan_predicate_new(SCAN_LIKE,
	                                                                                 0);
	duckdb_v2_str id = { "", 0 };
	(void)duckdb_v2_expression_function_get_name(e, &id, NULL);
	const struct str name = { id.ptr, id.len };
	bool escapes = str_eqs(name, "like_escape") || str_eqs(name, "not_like_escape");
	if (o->type.id != XCHG_VARCHAR || n_children(e) != 2U + escapes ||
	    !add_string(args, child(e, 1), o) ||
	    (escapes && (!add_string(args, child(e, 2), o) || !str_eqs(args->strings.v[1], "\\"))))
		return NULL;
	p->negate = negate != (str_eqs(name, "!~~") || str_eqs(name, "not_like_escape"));
	if (escapes || str_eqs(name, "~~") || str_eqs(name, "!~~"))
		return split_pattern(p, args->strings.v[0], escapes) ? TAKE_PTR(p) : NULL;
	bool contains = str_eqs(name, "contains");
	if (contains || str_eqs(name, "suffix") || str_eqs(name, "ends_with"))
		scan_predicate_add_string(p, STR_LIT(""));
	scan_predicate_add_string(p, args->strings.v[0]);
	if (contains || str_eqs(name, "prefix") || str_eqs(name, "starts_with"))
		scan_predicate_add_string(p, STR_LIT(""));
	return p->strings.n > 1 && args->strings.v[0].len ? TAKE_PTR(p) : NULL;
}

static bool calls(expr e, const char *function)
{
	duckdb_v2_str id = { "", 0 };
	return kind_of(e) == TYPE(BOUND_FUNCTION) &&
	       !duckdb_v2_expression_function_get_name(e, &id, NULL) &&
	       str_eqs((struct str){ id.ptr, id.len }, function);
}

/* Whether it is a replace() that leaves ASCII text unchanged, as Roost's case conversions have. */
static bool spares_ascii(expr e)
{
	_cleanup_(scan_predicate_freep) struct scan_predicate *p = scan_predicate_new(SCAN_LIKE, 0);
	return (calls(e, "replace") || calls(e, "roost_replace")) && n_children(e) == 3 &&
	       kind_of(child(e, 2)) == TYPE(VALUE_CONSTANT) &&
	       add_string(p, child(e, 1), &(struct operand){ .type.id = XCHG_VARCHAR }) &&
	       p->strings.v[0].len && (uint8_t)p->strings.v[0].p[0] > INT8_MAX;
}

/* A pattern for lower(column) or upper(column). DuckDB checks the rows that remain, since only ASCII is converted here. */
static struct scan_predicate *on_recased(struct context *x, expr e, bool negate)
{
	struct operand o;
	bool lower = calls(child(e, 0), "lower");
	expr text = lower || calls(child(e, 0), "upper") ? child(child(e, 0), 0) : NULL;
	if (!text || !operand_of(x, spares_ascii(text) ? child(text, 0) : text, &o))
		return NULL;
	_cleanup_(scan_predicate_freep) struct scan_predicate *p = string_function(&o, e, negate);
	if (!p || p->negate)
		return NULL;
	p->recased = lower ? 'A' : 'a';
	p->ascii_only = x->certain;
	x->inexact = true;
	return TAKE_PTR(p);
}

static struct scan_predicate *on_column(struct context *x, expr e, bool negate)
{
	DUCKDB_V2_EXPRESSION_TYPE kind = kind_of(e);
	struct scan_predicate *p = NULL;
	struct operand o;
	if (kind == TYPE(BOUND_FUNCTION) && n_children(e) && kind_of(child(e, 0)) == kind)
		return on_recased(x, e, negate);
	if (!operand_of(x, n_children(e) ? child(e, 0) : e, &o))
		return NULL;
	if (kind == TYPE(COMPARE_IN) || kind == TYPE(COMPARE_NOT_IN))
		return in_list(&o, e, negate != (kind == TYPE(COMPARE_NOT_IN)));
	if (kind == TYPE(BOUND_FUNCTION))
		return string_function(&o, e, negate);
	if (kind == TYPE(OPERATOR_IS_NULL) || kind == TYPE(OPERATOR_IS_NOT_NULL)) {
		p = scan_predicate_new(SCAN_IS_NULL, o.column);
		p->negate = negate != (kind == TYPE(OPERATOR_IS_NOT_NULL));
	} else if (kind == TYPE(BOUND_COLUMN_REF) && o.type.id == XCHG_BOOLEAN) {
		p = scan_predicate_new(SCAN_RANGE, o.column);
		p->negate = !negate;
	}
	return p;
}

/* ends: SCAN_EQUAL to include them, or 0. */
static struct scan_predicate *between(const struct context *x, expr e, unsigned ends)
{
	_cleanup_(scan_predicate_freep) struct scan_predicate *low =
		compare(x, child(e, 0), SCAN_GREATER | ends, child(e, 1), false);
	_cleanup_(scan_predicate_freep) struct scan_predicate *high =
		compare(x, child(e, 0), SCAN_LESS | ends, child(e, 2), false);
	if (!low || !high)
		return NULL;
	if (scan_predicate_intersect(low, high))
		return TAKE_PTR(low);
	struct scan_predicate *both = scan_predicate_new(SCAN_AND, 0);
	vec_push(&both->children, TAKE_PTR(low));
	vec_push(&both->children, TAKE_PTR(high));
	return both;
}

/* NULL: the scan cannot evaluate it. */
static struct scan_predicate *translate(struct context *x, expr e, bool negate, unsigned depth)
{
	static const unsigned orders[] = {
		SCAN_EQUAL,   SCAN_LESS | SCAN_GREATER, SCAN_LESS,
		SCAN_GREATER, SCAN_LESS | SCAN_EQUAL,   SCAN_GREATER | SCAN_EQUAL
	};
	DUCKDB_V2_EXPRESSION_TYPE kind = kind_of(e);
	size_t n = n_children(e);
	if (n > CHILDREN_MAX || depth > DEPTH_MAX)
		return NULL;
	if (kind >= TYPE(COMPARE_EQUAL) && kind <= TYPE(COMPARE_GREATERTHANOREQUALTO))
		return compare(x, child(e, 0), orders[kind - TYPE(COMPARE_EQUAL)], child(e, 1),
		               negate);
	if (kind == TYPE(COMPARE_BETWEEN)) {
		/* DuckDB also turns a > 1 AND a < 5 into a BETWEEN, and does not report which ends it includes. */
		x->inexact = true;
		return negate ? NULL : between(x, e, x->certain ? 0 : SCAN_EQUAL);
	}
	if (kind == TYPE(OPERATOR_NOT))
		return translate(x, child(e, 0), !negate, depth + 1);
	if (kind != TYPE(CONJUNCTION_AND) && kind != TYPE(CONJUNCTION_OR))
		return on_column(x, e, negate);
	_cleanup_(scan_predicate_freep) struct scan_predicate *p = scan_predicate_new(
		negate != (kind == TYPE(CONJUNCTION_AND)) ? SCAN_AND : SCAN_OR, 0);
	for (size_t i = 0; i < n; i++) {
		struct scan_predicate *one = translate(x, child(e, i), negate, depth + 1);
		if (!one)
			return NULL;
		vec_push(&p->children, one);
	}
	return TAKE_PTR(p);
}

/* Takes over p; returns whether the scan evaluates it. */
static bool add_filter(struct scan_source *s, struct scan_predicate *p)
{
	bool known = false;
	for (size_t i = 0; p && !known && i < s->filters.n; i++)
		known = scan_predicate_equal(p, s->filters.v[i]);
	if (p && !known && s->readers == 1) {
		vec_push(&s->filters, p);
		return true;
	}
	scan_predicate_freep(&p);
	return known;
}

void scan_pushdown(struct scan_source *s, duckdb_v2_table_function_filter_pushdown_info_handle info)
{
	idx_t n = 0;
	(void)duckdb_v2_table_function_filter_pushdown_get_filter_count(info, &n, NULL);
	for (idx_t i = 0; i < n; i++) {
		expr e = NULL;
		(void)duckdb_v2_table_function_filter_pushdown_get_filter(info, i, &e, NULL);
		struct context x = { s, info, false, false };
		bool added = add_filter(s, translate(&x, e, false, 0));
		if (added && !x.inexact) {
			(void)duckdb_v2_table_function_filter_pushdown_accept(info, i, NULL);
			continue;
		}
		*(added ? &s->repeated : &s->residual) = true;
		x.certain = true;
		struct scan_predicate *certain =
			added && s->top.rows ? translate(&x, e, false, 0) : NULL;
		if (certain)
			vec_push(&s->certain, certain);
		else
			s->top.rows = 0;
	}
}
