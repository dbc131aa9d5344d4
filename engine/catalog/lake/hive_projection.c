/* Athena's partition projection: partitions are computed from table properties instead of being read from the metastore.
 * Source: "Supported types for partition projection" in Athena's user guide. */
#include <ctype.h>

#include "engine/catalog/lake/lake_priv.h"
#include "engine/common/formats/calendar.h"

enum {
	VALUES_MAX = 10 * 1000 * 1000,
	PARTITIONS_MAX = 200 * 1000,
	STEP_MAX = 1000 * 1000,
	DIGITS_MAX = 100
};

struct projection {
	const struct lake_table *t;
	const struct lake_test *test;
	const json_t *field; /* the column at hand, and its index */
	size_t column;
	json_t *values;  /* of the partition at hand */
	json_t *choices; /* by partition column: {text in the path: value} */
	size_t tried;
};

static const struct unit {
	const char *name;
	char letter;
	int64_t months, micros;
} units[] = { { "MILLISECOND", 'S', 0, 1000 },
	      { "MILLI", 'S', 0, 1000 },
	      { "SECOND", 's', 0, CALENDAR_SECOND },
	      { "MINUTE", 'm', 0, 60 * CALENDAR_SECOND },
	      { "HOUR", 'H', 0, 3600 * CALENDAR_SECOND },
	      { "DAY", 'd', 0, CALENDAR_DAY },
	      { "WEEK", 'w', 0, 7 * CALENDAR_DAY },
	      { "MONTH", 'M', 1, 0 },
	      { "YEAR", 'y', 12, 0 } };

static struct str property(const struct projection *p, const char *name)
{
	autofree char *key = xasprintf("projection.%s.%s", data_text(p->field, "name"), name);
	json_t *all = json_object_get(p->t->is, "parameters");
	for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at))
		if (strcasecmp(json_object_iter_key(at), key) == 0)
			return str_trim(data_str(json_object_iter_value(at)));
	return STR_LIT("");
}

static int invalid(const struct projection *p, const char *name, const char *wanted)
{
	return err_set(p->t->m->err, -EINVAL, "property projection.%s.%s must be %s, but is '%.*s'",
	               data_text(p->field, "name"), name, wanted, STR_ARG(property(p, name)));
}

static int too_many(const struct projection *p)
{
	return err_set(p->t->m->err, -E2BIG,
	               "partition projection gives more than %d partitions; filter by the "
	               "partition columns",
	               PARTITIONS_MAX);
}

static bool number(const struct projection *p, const char *name, int64_t most, int64_t *ret)
{
	*ret = 1;
	return !property(p, name).len ||
	       (str_to_i64(property(p, name), ret) == 0 && *ret > 0 && *ret <= most);
}

static int offer(struct projection *p, struct str in_path, struct str value)
{
	size_t at = json_array_size(p->choices) - 1;
	json_t *choices = json_array_get(p->choices, at);
	if (json_array_set_new(p->values, at, json_stringn(value.p, value.len)) == 0 &&
	    lake_hive_may_pass(p->t, p->test, p->values))
		json_object_setn(choices, in_path.p, in_path.len, json_array_get(p->values, at));
	json_array_set(p->values, at, json_false());
	return ++p->tried > VALUES_MAX || json_object_size(choices) > PARTITIONS_MAX ? too_many(p)
	                                                                             : 0;
}

static int enumerated(struct projection *p)
{
	struct str rest = property(p, "values"), one;
	int rc = rest.len ? 0 : invalid(p, "values", "a comma-separated list");
	while (rc == 0 && str_split(&rest, ',', &one))
		rc = offer(p, str_trim(one), str_trim(one));
	return rc;
}

/* Whether the test limits the column to single values. */
static bool is_fixed(const struct lake_test *test, size_t column)
{
	size_t fixed = 0;
	for (size_t i = 0; i < test->kids.n; i++)
		fixed += is_fixed(&test->kids.v[i], column);
	if (test->kind <= LAKE_ANY)
		return test->kind == LAKE_ANY ? fixed == test->kids.n : fixed > 0;
	return test->kind == LAKE_RANGE && test->column == column && test->low.known &&
	       test->high.known && datum_compare(test->low, test->high) == 0;
}

static int injected(struct projection *p, const struct lake_test *test)
{
	_cleanup_buf_ struct buf text = BUF_INIT(S3_KEY_MAX);
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < test->kids.n; i++)
		rc = injected(p, &test->kids.v[i]);
	if (test->kind != LAKE_RANGE || !is_fixed(test, p->column))
		return rc;
	datum_print(lake_type(p->field), test->low, &text);
	/* An empty value or ".." would read directories of other partitions or tables. */
	autofree char *between = xasprintf("/%s/", buf_cstr(&text));
	return strstr(between, "//") || strstr(between, "/../")
	               ? 0
	               : offer(p, buf_str(&text), buf_str(&text));
}

/* The least (sign -1) or greatest number that the test allows, times sign. */
static __int128 reach(const struct lake_test *test, size_t column, int sign)
{
	const __int128 open = (__int128)1 << 64;
	struct datum end = sign < 0 ? test->low : test->high;
	__int128 best = test->kind == LAKE_ANY ? -open
	                : test->kind == LAKE_RANGE && test->column == column && end.known
	                        ? sign * end.number
	                        : open;
	for (size_t i = 0; i < test->kids.n; i++) {
		__int128 kid = reach(&test->kids.v[i], column, sign);
		best = (kid > best) == (test->kind == LAKE_ANY) ? kid : best;
	}
	return best;
}

static int integers(struct projection *p)
{
	struct str high = property(p, "range"), low;
	int64_t first = 0, last = 0, step, digits;
	if (!str_split(&high, ',', &low) || !high.p || str_to_i64(str_trim(low), &first) < 0 ||
	    str_to_i64(str_trim(high), &last) < 0)
		return invalid(p, "range", "two integers with a comma");
	if (!number(p, "interval", INT64_MAX, &step))
		return invalid(p, "interval", "a positive integer");
	if (!number(p, "digits", DIGITS_MAX, &digits))
		return invalid(p, "digits", "an integer from 1 to 100");
	bool is_integer = types_is_integer(lake_type(p->field));
	__int128 least = is_integer ? -reach(p->test, p->column, -1) : first,
		 most = is_integer ? reach(p->test, p->column, 1) : last;
	int rc = 0;
	for (__int128 n = first + (least > first ? (least - first) / step * step : 0);
	     rc == 0 && n <= last && n <= most; n += step) {
		autofree char *text = xasprintf("%0*lld", (int)digits, (long long)n);
		rc = offer(p, str_of(text), str_of(text));
	}
	return rc;
}

/* Without a name, the smallest that the format shows. */
static const struct unit *unit_of(struct str name, struct str format)
{
	name.len -= str_ends(name, "S") || str_ends(name, "s");
	for (size_t i = 0; i < ARRAY_LEN(units); i++)
		if (name.len ? str_caseeqs(name, units[i].name)
		             : calendar_uses(format, units[i].letter))
			return &units[i];
	return NULL;
}

static bool advance(int64_t time, const struct unit *unit, int64_t n, int64_t *ret)
{
	*ret = time + n * unit->micros;
	return unit->months ? calendar_add_months(time, n * unit->months, ret)
	                    : calendar_holds(*ret);
}

/* A date in the format, or NOW[±n UNIT], which is truncated to the format. */
static bool date_bound(struct str text, struct str format, int64_t *ret)
{
	_cleanup_buf_ struct buf out = BUF_INIT(S3_KEY_MAX);
	int64_t time = clock_real_ms() * 1000;
	char *name = NULL;
	for (size_t i = 0; i < text.len; i++)
		(void)buf_add(&out, text.p + i, text.p[i] != ' ');
	if (strncasecmp(buf_cstr(&out), "NOW", 3) != 0)
		return calendar_parse(format, str_trim(text), ret);
	long n = strtol(out.p + 3, &name, 10);
	const struct unit *unit = unit_of(str_of(name), STR_LIT(""));
	if (out.len > 3 &&
	    (!unit || n < -STEP_MAX || n > STEP_MAX || !advance(time, unit, n, &time)))
		return false;
	buf_reset(&out);
	calendar_print(format, time, &out);
	return calendar_parse(format, buf_str(&out), ret);
}

/* Returns whether a later time never prints as a smaller string in this format. */
static bool sorts_as_text(struct str format)
{
	const char *expected = "yyyyMMddHHmmssSSS";
	bool quoted = false;
	for (size_t i = 0; i < format.len; i++) {
		const char c = format.p[i];
		quoted ^= c == '\'';
		if (quoted || !isalpha((unsigned char)c))
			continue;
		const size_t n = strspn(expected, (char[]){ *expected, '\0' });
		if ((c == 'u' ? 'y' : c) != *expected ||
		    strspn(format.p + i, (char[]){ c, '\0' }) != n)
			return false;
		expected += n;
		i += n - 1;
	}
	return true;
}

/* Returns whether printing and parsing a time in this format only truncates it. */
static bool sorts_as_time(struct str format)
{
	bool sorts = memmem(format.p, format.len, "yyyy", 4) && !calendar_uses(format, 'h');
	for (const char *letter = "MdHmsS"; letter[1]; letter++)
		sorts = sorts &&
		        (calendar_uses(format, letter[0]) || !calendar_uses(format, letter[1]));
	return sorts;
}

struct series {
	struct str format, as; /* The date patterns of the path and of the value. */
	const struct unit *unit;
	int64_t first, last, step;
	bool is_time, sorted;
};

/* Returns false, and the end of the range, if the series has fewer dates. */
static bool date_at(const struct series *s, int64_t index, int64_t *ret)
{
	const bool exists = advance(s->first, s->unit, index * s->step, ret) && *ret <= s->last;
	*ret = exists ? *ret : s->last;
	return exists;
}

static json_t *date_value(const struct series *s, int64_t time, struct buf *in_path)
{
	_cleanup_buf_ struct buf value = BUF_INIT(S3_KEY_MAX);
	buf_reset(in_path);
	calendar_print(s->format, time, in_path);
	if (s->is_time)
		(void)calendar_parse(s->format, buf_str(in_path), &time);
	calendar_print(s->as, time, &value);
	return json_string(buf_cstr(&value));
}

static bool dates_may_pass(struct projection *p, const struct series *s, int64_t from, int64_t to)
{
	_cleanup_buf_ struct buf in_path = BUF_INIT(S3_KEY_MAX);
	const size_t at = json_array_size(p->choices) - 1;
	json_array_set_new(
		p->values, at,
		json_pack("[o, o]", date_value(s, from, &in_path), date_value(s, to, &in_path)));
	const bool may = lake_hive_may_pass(p->t, p->test, p->values);
	json_array_set(p->values, at, json_false());
	return may;
}

/* The span that is skipped doubles while the test excludes it, so the cost follows the selected dates. */
static int offer_dates(struct projection *p, const struct series *s)
{
	enum { RUN = 16 };
	_cleanup_buf_ struct buf in_path = BUF_INIT(S3_KEY_MAX);
	int64_t at = 0, span = 1, time = 0, end = 0;
	int rc = 0;
	while (rc == 0 && date_at(s, at, &time)) {
		(void)date_at(s, at + span - 1, &end);
		if (s->sorted && !dates_may_pass(p, s, time, end)) {
			at += span;
			span *= 2;
		} else if (span > 1) {
			span /= 2;
		} else {
			for (int i = 0; rc == 0 && i < RUN && date_at(s, at, &time); i++, at++) {
				_cleanup_json_ json_t *value = date_value(s, time, &in_path);
				rc = offer(p, buf_str(&in_path), data_str(value));
			}
		}
	}
	return rc;
}

static int dates(struct projection *p)
{
	struct str format = property(p, "format"), high = property(p, "range"), low;
	const struct unit *unit = unit_of(property(p, "interval.unit"), format);
	struct types_type type = lake_type(p->field);
	struct str as = type.kind == TYPES_DATE       ? STR_LIT("yyyy-MM-dd")
	                : type.kind == TYPES_DATETIME ? STR_LIT("yyyy-MM-dd HH:mm:ss.SSS")
	                                              : format;
	int64_t first = 0, last = 0, step;
	if (!format.len || !calendar_supports(format))
		return invalid(p, "format", "a date pattern with the letters y M d H h a m s S E");
	if (!str_split(&high, ',', &low) || !high.p || !date_bound(low, format, &first) ||
	    !date_bound(high, format, &last))
		return invalid(
			p, "range",
			"two dates with a comma, each in the column's format or relative to NOW");
	if (!number(p, "interval", STEP_MAX, &step))
		return invalid(p, "interval", "an integer from 1 to 1000000");
	if (!unit)
		return invalid(
			p, "interval.unit",
			"YEARS, MONTHS, WEEKS, DAYS, HOURS, MINUTES, SECONDS or MILLISECONDS");
	const bool is_time = types_is_time(type);
	const bool sorted = sorts_as_text(format) || (is_time && sorts_as_time(format));
	return offer_dates(
		p, &(struct series){ format, as, unit, first, last, step, is_time, sorted });
}

static int add_choices(struct projection *p)
{
	struct str type = property(p, "type");
	json_array_append(p->values, json_false());
	json_array_append_new(p->choices, json_object());
	if (str_caseeqs(type, "injected"))
		return is_fixed(p->test, p->column)
		               ? injected(p, p->test)
		               : err_set(p->t->m->err, -EINVAL,
		                         "the injected partition column %s needs an equality or IN "
		                         "condition in WHERE",
		                         data_text(p->field, "name"));
	return str_caseeqs(type, "enum")      ? enumerated(p)
	       : str_caseeqs(type, "integer") ? integers(p)
	       : str_caseeqs(type, "date")    ? dates(p)
	                                   : invalid(p, "type", "enum, integer, date or injected");
}

static const char *template_of(const struct projection *p)
{
	return data_get_str(p->t->is, "parameters.storage\\.location\\.template");
}

static int location_of(const struct projection *p, const char *const *texts, struct buf *out)
{
	const json_t *columns = json_object_get(p->t->is, "partition_columns");
	const char *template = template_of(p);
	(void)buf_adds(out, template ? template : p->t->location);
	DATA_EACH(column, columns) {
		const char *name = data_text(column, "name");
		autofree char *mark = xasprintf("${%s}", name), *before = buf_take(out);
		const char *rest = before;
		if (template && !strcasestr(template, mark))
			return err_set(p->t->m->err, -EINVAL,
			               "property storage.location.template must contain %s", mark);
		for (const char *at; (at = strcasestr(rest, mark)); rest = at + strlen(mark))
			(void)buf_addf(out, "%.*s%s", (int)(at - rest), rest, texts[column_at]);
		(void)buf_adds(out, rest);
		if (!template)
			(void)buf_addf(out, "%s%s=%s", str_ends(buf_str(out), "/") ? "" : "/", name,
			               texts[column_at]);
		if (out->overflow)
			return err_set(p->t->m->err, -EINVAL, "a projected location is too long");
	}
	return 0;
}

static int combine(struct projection *p, size_t at, const char **texts, json_t *list)
{
	json_t *choices = json_array_get(p->choices, at);
	int rc = 0;
	if (++p->tried > VALUES_MAX || json_array_size(list) > PARTITIONS_MAX)
		return too_many(p);
	if (!lake_hive_may_pass(p->t, p->test, p->values))
		return 0;
	if (!choices) {
		_cleanup_buf_ struct buf location = BUF_INIT((size_t)2 * S3_KEY_MAX);
		json_t *storage = json_copy(json_object_get(p->t->is, "storage"));
		rc = location_of(p, texts, &location);
		json_object_set_new(storage, "location", json_string(buf_cstr(&location)));
		json_array_append_new(list, json_pack("{s:o, s:o}", "values", json_copy(p->values),
		                                      "storage", storage));
	}
	for (void *i = json_object_iter(choices); rc == 0 && i;
	     i = json_object_iter_next(choices, i)) {
		texts[at] = json_object_iter_key(i);
		json_array_set(p->values, at, json_object_iter_value(i));
		rc = combine(p, at + 1, texts, list);
	}
	json_array_set(p->values, at, json_false());
	return rc;
}

int lake_hive_project(const struct lake_table *t, const struct lake_test *test, json_t *list)
{
	_cleanup_json_ json_t *values = json_array(), *choices = json_array();
	struct projection p = { .t = t, .test = test, .values = values, .choices = choices };
	autofree const char **texts = xcalloc(json_array_size(t->fields), sizeof(*texts));
	DATA_EACH(field, t->fields) {
		p.field = field;
		p.column = field_at;
		if (data_get_bool(field, "partition", false) && add_choices(&p) < 0)
			return t->m->err->code;
	}
	return combine(&p, 0, texts, list);
}
