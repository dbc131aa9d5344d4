#include "engine/sql/query/literal_value.h"

#include <float.h>
#include <limits.h>
#include <math.h>

#include "engine/common/types/fit.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/sketch.h"
#include "engine/common/types/types.h"
#include "lib/data/json.h"

enum { RADIX = 10, ASCII_END = 0x80 };
#define DAY_US 86400000000LL

static bool is_plain_type(const char *type, const char *declared)
{
	autofree char *marked = types_marked(type, declared);
	const struct types_type t = types_parse(marked);
	return !types_sketch_stored(type, declared) && t.kind != TYPES_DECIMAL256 &&
	       (types_is_numeric(t) || types_is_time(t) || t.kind == TYPES_BOOLEAN ||
	        t.kind == TYPES_VARCHAR);
}

void sql_literal_target_init(struct sql_literal_target *t, const char *type, const char *declared)
{
	struct xchg_column *c = &t->column;
	*t = (struct sql_literal_target){ .max_bytes = (size_t)xchg_text_max(declared) };
	if (!is_plain_type(type, declared) || xchg_type_parse(type, c, &(struct err)ERR_INIT) < 0 ||
	    c->type > XCHG_VARCHAR)
		*c = (struct xchg_column){ .type = XCHG_NULL };
	t->width = xchg_width(c);
	if (c->type == XCHG_DECIMAL) {
		for (int i = 0; i < c->precision; i++)
			t->max = t->max * RADIX + RADIX - 1;
		t->min = -t->max;
	} else if (t->width) {
		t->max = (__int128)(((unsigned __int128)1 << (CHAR_BIT * t->width - 1)) - 1);
		t->min = -t->max - 1;
	}
}

struct number {
	size_t digits; /* The number of digits before the exponent. */
	bool has_point, has_exponent, is_zero;
};

/* Accepts -12 and 12.5, and for a number literal also 1.25e1. A negative zero must be a DOUBLE, as drivers write it. */
static bool is_number(struct qp_cell cell, struct number *ret)
{
	const struct str s = cell.text;
	const bool negative = s.len && *s.p == '-';
	*ret = (struct number){ .is_zero = true };
	if (cell.kind > QP_CELL_STRING || s.len > TYPES_DECIMAL_MAX)
		return false;
	for (size_t i = negative; i < s.len && !ret->has_exponent; i++) {
		if (s.p[i] >= '0' && s.p[i] <= '9') {
			ret->digits++;
			ret->is_zero &= s.p[i] == '0';
		} else if (s.p[i] == '.' && !ret->has_point && ret->digits && i + 1 < s.len) {
			ret->has_point = true;
		} else if ((s.p[i] == 'e' || s.p[i] == 'E') && cell.kind == QP_CELL_NUMBER) {
			ret->has_exponent = true;
		} else {
			return false;
		}
	}
	return ret->digits && !(negative && ret->is_zero && !str_ends(s, "e0"));
}

/* Drivers append e0 to each float. Without it, a short number needs no strtod(), but the parser would drop the sign of a zero. */
static bool read_double(struct str text, double *ret)
{
	const struct str plain = { text.p, text.len - (str_ends(text, "e0") ? strlen("e0") : 0) };
	return (types_fit_double(plain, ret) == TYPES_EXACT && *ret != 0) ||
	       types_fit_double(text, ret) == TYPES_EXACT;
}

/* Such a literal may be a DOUBLE, which identifies a decimal number of up to DBL_DIG digits. One that ends with e0 always is, and is
 * rounded as DuckDB's cast does it. */
static enum types_fit scale_real(struct str text, int scale, __int128 *ret)
{
	static const double limit = 1e15;
	double value = 0, factor = 1;
	if (scale > DBL_DIG || !read_double(text, &value))
		return TYPES_INVALID;
	for (int i = 0; i < scale; i++)
		factor *= (double)RADIX;
	const double scaled = round(value * factor);
	if (!(fabs(scaled) < limit))
		return TYPES_INVALID;
	*ret = (int64_t)scaled;
	if (scaled / factor == value)
		return TYPES_EXACT;
	return str_ends(text, "e0") ? TYPES_TRUNCATED : TYPES_INVALID;
}

static bool put_exact(struct sql_literal_target *t, struct qp_cell cell, struct buf *out)
{
	struct number n;
	__int128 value = 0;
	if (!is_number(cell, &n) ||
	    (cell.kind == QP_CELL_STRING && n.has_point && t->column.type != XCHG_DECIMAL))
		return false;
	const enum types_fit fit =
		n.has_exponent ? scale_real(cell.text, t->column.scale, &value)
			       : types_fit_scaled(cell.text, t->column.scale, true, &value);
	t->rounded += fit == TYPES_TRUNCATED;
	return fit != TYPES_INVALID && value >= t->min && value <= t->max &&
	       buf_add(out, &value, t->width) == 0;
}

/* Longer literals may be rounded twice by the binder's conversion, or be rejected for a FLOAT (float_literals.h). */
static bool put_real(const struct sql_literal_target *t, struct qp_cell cell, struct buf *out)
{
	struct number n;
	double value = 0;
	if (!is_number(cell, &n) || !read_double(cell.text, &value) ||
	    (!isnormal(value) && !n.is_zero))
		return false;
	if (t->column.type == XCHG_DOUBLE)
		return (n.has_exponent || n.digits <= DBL_DIG) &&
		       buf_add(out, &value, sizeof(value)) == 0;
	const float single = (float)value;
	return n.digits <= FLT_DIG && (!n.has_exponent || str_ends(cell.text, "e0")) &&
	       buf_add(out, &single, sizeof(single)) == 0;
}

static bool put_boolean(struct qp_cell cell, struct buf *out)
{
	const bool truth = str_eqs(cell.text, "1") || str_caseeqs(cell.text, "true");
	return cell.kind <= QP_CELL_STRING &&
	       (truth || str_eqs(cell.text, "0") || str_caseeqs(cell.text, "false")) &&
	       buf_add(out, &truth, sizeof(truth)) == 0;
}

/* Returns whether the text is a prefix of the pattern that ends with the day, the second or a digit of the fraction. */
static bool is_iso_time(struct str text, bool has_clock)
{
	static const char pattern[] = "0000-00-00 00:00:00.000000";
	const size_t day = strlen("0000-00-00"), second = strlen("0000-00-00 00:00:00");
	if (text.len != day && !(has_clock && text.len >= second && text.len != second + 1 &&
	                         text.len < sizeof(pattern)))
		return false;
	for (size_t i = 0; i < text.len; i++)
		if (pattern[i] == '0' ? text.p[i] < '0' || text.p[i] > '9'
		                      : text.p[i] != pattern[i])
			return false;
	return true;
}

static bool put_time(const struct sql_literal_target *t, struct qp_cell cell, struct buf *out)
{
	struct types_timestamp time;
	if (cell.kind < QP_CELL_STRING || !is_iso_time(cell.text, cell.kind != QP_CELL_DATE) ||
	    types_fit_timestamp(cell.text, &time) != TYPES_EXACT)
		return false;
	if (t->column.type == XCHG_TIMESTAMP)
		return buf_add(out, &time.micros, sizeof(time.micros)) == 0;
	const int32_t day = (int32_t)(time.micros / DAY_US);
	return time.micros % DAY_US == 0 && buf_add(out, &day, sizeof(day)) == 0;
}

/* The parser reads any other string as binary data. */
static bool is_text(struct str s)
{
	bool is_ascii = true;
	for (size_t i = 0; i < s.len; i++) {
		if (!s.p[i])
			return false;
		is_ascii &= (unsigned char)s.p[i] < ASCII_END;
	}
	_cleanup_json_ json_t *valid = is_ascii ? NULL : json_stringn(s.p, s.len);
	return is_ascii || valid;
}

/* A string column stores a number in its printed form, so the literal must have that form. */
static bool prints_as_written(struct qp_cell cell)
{
	struct number n;
	const size_t sign = str_starts(cell.text, "-");
	return is_number(cell, &n) && !n.has_point && !n.has_exponent &&
	       (n.digits == 1 || cell.text.p[sign] != '0');
}

static bool put_string(const struct sql_literal_target *t, struct qp_cell cell, struct buf *out)
{
	return (!t->max_bytes || cell.text.len <= t->max_bytes) &&
	       (cell.kind == QP_CELL_STRING ? is_text(cell.text) : prints_as_written(cell)) &&
	       buf_add(out, cell.text.p, cell.text.len) == 0;
}

bool sql_literal_put(struct sql_literal_target *t, struct qp_cell cell, struct buf *out)
{
	switch (t->column.type) {
	case XCHG_BOOLEAN:
		return put_boolean(cell, out);
	case XCHG_TINYINT ... XCHG_HUGEINT:
	case XCHG_DECIMAL:
		return put_exact(t, cell, out);
	case XCHG_FLOAT:
	case XCHG_DOUBLE:
		return put_real(t, cell, out);
	case XCHG_DATE:
	case XCHG_TIMESTAMP:
		return put_time(t, cell, out);
	case XCHG_VARCHAR:
		return put_string(t, cell, out);
	default:
		return false;
	}
}
