#include "engine/common/formats/field_merge.h"

#include <errno.h>

#include "engine/common/formats/records.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/fit.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/types.h"
#include "engine/common/types/names.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

enum { DECIMAL_DIGITS = 38, COLUMNS_MAX = 4096 };

/* Digits before the decimal point; -1 unless it is an integer or a DECIMAL. */
static int integer_digits(const char *name)
{
	static const struct {
		const char *name;
		int digits;
	} integers[] = { { "TINYINT", 3 },
		         { "SMALLINT", 5 },
		         { "INTEGER", 10 },
		         { "BIGINT", 19 },
		         { "HUGEINT", 39 } };
	for (size_t i = 0; i < ARRAY_LEN(integers); i++)
		if (strcmp(name, integers[i].name) == 0)
			return integers[i].digits;
	struct types_type t = types_parse(name);
	return t.kind == TYPES_DECIMAL || t.kind == TYPES_DECIMAL256 ? t.precision - t.scale : -1;
}

/* The scan checks the values of a BIGINT column, but not those inside nested ones. */
static bool fits_double(const char *type, bool nested)
{
	int digits = integer_digits(type);
	return types_kind_of(type) == TYPES_FLOAT || types_kind_of(type) == TYPES_DOUBLE ||
	       (!nested && types_kind_of(type) == TYPES_BIGINT) ||
	       (digits >= 0 && digits + types_parse(type).scale <= 15);
}

static char *wider(const char *a, const char *b, bool nested)
{
	if (!*a || !*b || strcmp(a, b) == 0)
		return xstrdup(*a ? a : b);
	struct types_type x = types_parse(a), y = types_parse(b);
	int left = integer_digits(a), right = integer_digits(b),
	    scale = x.scale > y.scale ? x.scale : y.scale;
	int precision = (left > right ? left : right) + scale;
	if (left >= 0 && right >= 0 && (x.kind == TYPES_DECIMAL256 || y.kind == TYPES_DECIMAL256))
		return precision <= TYPES_DECIMAL256_MAX
		               ? types_text(types_decimal256(precision, scale))
		               : xstrdup("VARCHAR");
	if (left >= 0 && right >= 0 && x.kind != TYPES_DECIMAL && y.kind != TYPES_DECIMAL)
		return xstrdup(left > right ? a : b);
	if (left >= 0 && right >= 0 && precision <= DECIMAL_DIGITS)
		return xasprintf("DECIMAL(%d,%d)", precision, scale);
	return xstrdup(fits_double(a, nested) && fits_double(b, nested) ? "DOUBLE"
	               : types_is_time(x) && types_is_time(y)           ? "TIMESTAMP"
	                                                                : "VARCHAR");
}

enum { NESTED = 1, SETTLED = 2 /* the first field is a table's */ };

static const json_t *merge_named(json_t *all, const json_t *more, unsigned how);

static bool is_guess(const json_t *field)
{
	return json_object_get(field, "untyped") || json_object_get(field, "empty");
}

/* A column without values takes the type of the other only if they conflict, so that inferred types stay those of earlier releases. */
static bool yields(const json_t *field, const json_t *other, unsigned how)
{
	if (!is_guess(field) || how & SETTLED)
		return is_guess(field);
	autofree char *type =
		wider(data_text(field, "type"), data_text(other, "type"), how & NESTED);
	return types_kind_of(type) == TYPES_VARCHAR;
}

/* A new field without the ids and conversions of either file; NULL if their shapes differ. */
static json_t *merge_two(const json_t *a, const json_t *b, unsigned how)
{
	struct str name = str_of(data_text(a, "name"));
	if (yields(b, a, how))
		b = a;
	else if (yields(a, b, how))
		a = b;
	const char *kind = data_text(a, "kind");
	if (strcmp(kind, data_text(b, "kind")) != 0)
		return NULL;
	if (!*kind) {
		autofree char *type =
			wider(data_text(a, "type"), data_text(b, "type"), how & NESTED);
		json_t *merged = field_new(name, strcmp(field_stored(a), field_stored(b)) == 0
		                                         ? field_stored(a)
		                                         : type);
		field_mark(merged, "empty", is_guess(a) && is_guess(b));
		return merged;
	}
	_cleanup_json_ json_t *kids = json_array();
	how |= NESTED;
	if (*kind == 's' &&
	    (merge_named(kids, field_kids(a), how) || merge_named(kids, field_kids(b), how)))
		return NULL;
	DATA_EACH(kid, *kind == 's' ? NULL : field_kids(a))
		json_array_append_new(kids,
		                      merge_two(kid, json_array_get(field_kids(b), kid_at), how));
	return field_new_nested(name, kind, TAKE_PTR(kids));
}

/* Returns the field that could not be merged, or NULL. */
static const json_t *merge_named(json_t *all, const json_t *more, unsigned how)
{
	DATA_EACH(field, more) {
		json_t *known = field_by_name(all, data_text(field, "name"));
		json_t *merged = merge_two(known ? known : field, field, how);
		if (!merged)
			return field;
		json_object_clear(known);
		(void)(known ? json_object_update_new(known, merged)
		             : json_array_append_new(all, merged));
	}
	return NULL;
}

int field_merge(json_t *all, const json_t *more, struct err *err)
{
	const json_t *odd = merge_named(all, more, 0);
	const char *name = data_text(odd, "name");
	return odd ? err_set(err, -EINVAL, "column %s is %.150s, but %.150s in another file", name,
	                     data_text(odd, "type"), data_text(field_by_name(all, name), "type"))
	           : 0;
}

void field_settle(json_t *fields)
{
	static const char *const of_file[] = { "id",    "instant",   "julian",    "nanos",
		                               "int96", "unordered", "uncounted", "untyped",
		                               "empty", "wide",      "masked" };
	DATA_EACH(field, fields) {
		for (size_t i = 0; i < ARRAY_LEN(of_file); i++)
			json_object_del(field, of_file[i]);
		field_settle(json_object_get(field, "fields"));
	}
}

bool field_holds(const json_t *wanted, const json_t *stored)
{
	_cleanup_json_ json_t *merged = merge_two(wanted, stored, SETTLED);
	return data_is(merged, "type", data_text(wanted, "type"));
}

static const char *type_of_text(struct str text, const char *so_far)
{
	int64_t integer;
	if (!text.p || !text.len)
		return so_far;
	const char *type = str_caseeqs(text, "true") || str_caseeqs(text, "false") ? "BOOLEAN"
	                   : !types_is_plain_number(text)                          ? "VARCHAR"
	                   : str_to_i64(text, &integer) == 0 ? (text.len > 15 ? "long" : "BIGINT")
	                   : types_is_exact_double(text)     ? "DOUBLE"
	                                                     : "VARCHAR";
	/* "long" is a BIGINT that a DOUBLE may not hold. */
	if (!*so_far || strcmp(type, so_far) == 0)
		return type;
	const char *other = types_kind_of(type) == TYPES_BIGINT     ? so_far
	                    : types_kind_of(so_far) == TYPES_BIGINT ? type
	                                                            : "VARCHAR";
	return types_kind_of(other) == TYPES_BOOLEAN ? "VARCHAR" : other;
}

int field_infer_csv(json_t *all, struct str text, bool cut, const json_t *options, int64_t rows,
                    struct err *err)
{
	autofree struct str *values = xcalloc(COLUMNS_MAX, sizeof(*values));
	autofree const char **types = xcalloc(COLUMNS_MAX, sizeof(*types));
	autofree char *scratch = xmalloc(text.len + 1);
	_cleanup_json_ json_t *fields = json_array();
	struct records r;
	struct str record;
	records_init(&r, false, options, 0);
	if (records_open(&r, text, err) < 0)
		return -EINVAL;
	int rc = 0;
	while (rows-- > 0 && (rc = records_next(&r, &record, err)) == 0 && (r.rest.len || !cut)) {
		size_t n = csv_split(&r.csv, record, scratch, values, COLUMNS_MAX);
		if (n > COLUMNS_MAX)
			return err_set(err, -EINVAL,
			               "line %lld has a misplaced quote or more than %d fields",
			               (long long)r.line, COLUMNS_MAX);
		for (size_t i = 0; i < n; i++)
			types[i] = type_of_text(values[i], str_of(types[i]).p);
	}
	for (size_t i = 0; i < COLUMNS_MAX && types[i]; i++) {
		autofree char *name = xasprintf("$%zu", i + 1);
		json_array_append_new(fields, field_new(str_of(name), strcmp(types[i], "long") == 0
		                                                              ? "BIGINT"
		                                                              : types[i]));
	}
	return rc < 0 && !cut ? rc : field_merge(all, fields, err);
}
