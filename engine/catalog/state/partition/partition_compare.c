/* Partition values as strings, and the evaluation of comparisons against them. */
#include <time.h>

#include "engine/catalog/state/state.h"
#include "engine/catalog/state/partition/partition_unit.h"
#include "engine/common/types/names.h"
#include "lib/data/json.h"

enum { DATE_LEN = 10, DATETIME_LEN = 19, DAY = 86400 };

bool meta_value_is_integer(const char *type)
{
	const enum types_kind kind = types_kind_of(type);
	return kind == TYPES_BOOLEAN || types_kind_is_machine_integer(kind);
}

static bool is_date(const char *text, size_t len)
{
	static const char form[] = "0000-00-00 00:00:00";
	for (size_t i = 0; i < len; i++) {
		if (form[i] == '0' ? text[i] < '0' || text[i] > '9' : text[i] != form[i])
			return false;
	}
	return true;
}

/* The text as values of the type are compared; false: it is none, or one that lies between two of them. */
bool meta_value_normal(const char *type, const char *text, char out[META_VALUE_MAX])
{
	static const char midnight[] = " 00:00:00";
	int64_t number = 0;
	size_t len = strlen(text);
	const enum types_kind kind = types_kind_of(type);
	const bool date = kind == TYPES_DATE, time = kind == TYPES_DATETIME;
	if (kind == TYPES_BOOLEAN || types_kind_is_machine_integer(kind)) {
		if (str_to_i64(str_of(text), &number) < 0 ||
		    ((uint64_t)number > 1 && kind == TYPES_BOOLEAN))
			return false;
		(void)snprintf(out, META_VALUE_MAX, "%lld", (long long)number);
		return true;
	}
	if (!date && !time) {
		memcpy(out, text, len < META_VALUE_MAX ? len + 1 : 0);
		return len < META_VALUE_MAX && kind == TYPES_VARCHAR;
	}
	if ((len != DATE_LEN && len != DATETIME_LEN) || !is_date(text, len) ||
	    (date && len == DATETIME_LEN && strcmp(text + DATE_LEN, midnight) != 0))
		return false;
	memcpy(out, text, DATE_LEN);
	memcpy(out + DATE_LEN, len == DATE_LEN ? midnight : text + DATE_LEN, sizeof(midnight));
	out[date ? DATE_LEN : DATETIME_LEN] = '\0';
	return true;
}

int meta_value_compare(const char *type, const char *a, const char *b)
{
	int64_t x = 0, y = 0;
	if (!meta_value_is_integer(type))
		return strcmp(a, b);
	(void)str_to_i64(str_of(a), &x);
	(void)str_to_i64(str_of(b), &y);
	return (x > y) - (x < y);
}

/* Overwrites a normal value. False, without a change, outside the years 0 to 9999. strftime() would not pad the year. */
static bool set_time(char text[META_VALUE_MAX], time_t at)
{
	struct tm tm;
	char shown[META_VALUE_MAX];
	if (!gmtime_r(&at, &tm) || tm.tm_year < -1900 ||
	    snprintf(shown, sizeof(shown), "%04d-%02d-%02d %02d:%02d:%02d", tm.tm_year + 1900,
	             tm.tm_mon + 1, tm.tm_mday, tm.tm_hour, tm.tm_min, tm.tm_sec) != DATETIME_LEN)
		return false;
	memcpy(text, shown, strlen(text));
	return true;
}

/* The beginning of the unit that a normal date lies in. */
void meta_value_truncate(const char *unit, char text[META_VALUE_MAX])
{
	static const char first[] = "0000-01-01 00:00:00";
	static const struct {
		const char *unit;
		size_t keeps;
	} units[] = {
		{ "year", 4 }, { "month", 7 }, { "day", 10 }, { "hour", 13 }, { "minute", 16 }
	};
	size_t len = strlen(text);
	if (strcmp(unit, "quarter") == 0) {
		int month = (text[5] - '0') * 10 + text[6] - '0';
		month = (month - 1) / 3 * 3 + 1;
		text[5] = (char)('0' + month / 10);
		text[6] = (char)('0' + month % 10);
		memcpy(text + 7, first + 7, len - 7);
	} else if (strcmp(unit, "week") == 0) {
		struct tm tm = { 0 };
		(void)strptime(text, "%Y-%m-%d", &tm);
		time_t midnight = timegm(&tm);
		/* The first week of the year 0 begins before every date. */
		if (!set_time(text, midnight - (time_t)((tm.tm_wday + 6) % 7) * DAY))
			memcpy(text, "0000-00-00 00:00:00", len);
	}
	for (size_t i = 0; i < ARRAY_LEN(units); i++) {
		if (strcmp(unit, units[i].unit) == 0 && units[i].keeps < len)
			memcpy(text + units[i].keeps, first + units[i].keeps, len - units[i].keeps);
	}
}

bool meta_partition_unit(const char *unit)
{
	static const char *const known[] = { "year", "quarter", "month", "week",
		                             "day",  "hour",    "minute" };
	for (size_t i = 0; i < ARRAY_LEN(known); i++) {
		if (strcmp(known[i], unit) == 0)
			return true;
	}
	return false;
}

static bool is_time(const char *type)
{
	return types_is_time(types_parse(type));
}

/* False: it would leave the years of four digits. */
static bool shift(char text[META_VALUE_MAX], time_t seconds)
{
	struct tm tm = { 0 };
	size_t len = strlen(text);
	const char *form = len == DATE_LEN ? "%Y-%m-%d" : "%Y-%m-%d %H:%M:%S";
	return strptime(text, form, &tm) && set_time(text, timegm(&tm) + seconds);
}

/* From the beginning of a unit to that of the next. */
static bool next_unit(const char *unit, char text[META_VALUE_MAX])
{
	static const struct {
		const char *unit;
		int longest;
	} units[] = { { "year", 366 * DAY }, { "quarter", 92 * DAY }, { "month", 31 * DAY },
		      { "week", 7 * DAY },   { "hour", 3600 },        { "minute", 60 } };
	int seconds = DAY;
	for (size_t i = 0; i < ARRAY_LEN(units); i++)
		if (strcmp(unit, units[i].unit) == 0 &&
		    (units[i].longest > DAY || strlen(text) > DATE_LEN))
			seconds = units[i].longest;
	bool known = shift(text, seconds);
	meta_value_truncate(unit, text);
	return known;
}

bool meta_range_to_unit(const struct meta_table *t, json_t *values)
{
	const char *types[META_PARTITION_COLUMNS_MAX],
		*unit = data_get_str(t->partitions->by, "columns.0.unit");
	char from[META_VALUE_MAX], to[META_VALUE_MAX], at[META_VALUE_MAX];
	if (!unit || meta_partition_types(t, types) != 1 ||
	    !meta_value_normal(types[0], data_text(values, "from"), from) ||
	    !meta_value_normal(types[0], data_text(values, "to"), to))
		return false;
	memcpy(at, from, sizeof(at));
	meta_value_truncate(unit, at);
	if (strcmp(at, from) != 0 || !next_unit(unit, at) || strcmp(at, to) != 0)
		return false;
	json_object_clear(values);
	json_object_set_new(values, "in", json_pack("[[s]]", from));
	return true;
}

/* An expression may be any, so a comparison of its column says nothing of its value. But what a partition has had in that column is
 * known: by.bounds is {id:[for each of by.columns [least, greatest], or null]}. */
const json_t *meta_partition_bounds(const struct meta_partitions *p, size_t partition,
                                    size_t column)
{
	char key[24];
	(void)snprintf(key, sizeof(key), "%lld", (long long)p->v[partition].id);
	const json_t *pair =
		json_array_get(json_object_get(json_object_get(p->by, "bounds"), key), column);
	return json_is_array(pair) ? pair : NULL;
}

static json_t *widened(const char *type, const json_t *old, const json_t *more)
{
	char low[META_VALUE_MAX], high[META_VALUE_MAX];
	if (json_is_null(old) || !data_get_str(more, "0") || !data_get_str(more, "1") ||
	    !meta_value_normal(type, data_text(more, "0"), low) ||
	    !meta_value_normal(type, data_text(more, "1"), high))
		return json_null();
	const char *least = old ? data_text(old, "0") : low,
		   *greatest = old ? data_text(old, "1") : high;
	return json_pack("[s, s]", meta_value_compare(type, low, least) < 0 ? low : least,
	                 meta_value_compare(type, high, greatest) > 0 ? high : greatest);
}

void meta_partition_widen(struct meta_table *t, int64_t id, const json_t *bounds)
{
	json_t *by = t->partitions ? t->partitions->by : NULL;
	_cleanup_json_ json_t *now = json_array();
	autofree char *key = xasprintf("%lld", (long long)id);
	const json_t *old = json_object_get(json_object_get(by, "bounds"), key);
	bool any = false;
	DATA_EACH(c, json_object_get(by, "columns")) {
		any |= json_object_get(c, "expression") != NULL;
		json_array_append_new(now, widened(meta_table_column(t, data_text(c, "name"))->type,
		                                   json_array_get(old, c_at),
		                                   json_array_get(bounds, c_at)));
	}
	if (!any || json_equal(old, now))
		return;
	by = meta_partitions_own(&t->partitions)->by;
	if (!json_object_get(by, "bounds"))
		json_object_set_new(by, "bounds", json_object());
	json_object_set(json_object_get(by, "bounds"), key, now);
}

void meta_partition_emptied(struct meta_partitions *p, int64_t id)
{
	autofree char *key = xasprintf("%lld", (long long)id);
	(void)json_object_del(json_object_get(p->by, "bounds"), key);
}

struct span { /* of values */
	char low[META_VALUE_MAX], high[META_VALUE_MAX];
	bool has_low, has_high, open; /* open: high is not among them */
};

/* Where there is a last value before an open end: of numbers, dates, and what is truncated. */
static void close_end(struct span *s, const struct meta_condition *c)
{
	int64_t number = 0;
	if (meta_value_is_integer(c->type) && str_to_i64(str_of(s->high), &number) == 0 &&
	    number > INT64_MIN) {
		(void)snprintf(s->high, sizeof(s->high), "%lld", (long long)number - 1);
		s->open = false;
	} else if (c->unit || types_kind_of(c->type) == TYPES_DATE) {
		(void)shift(s->high, -1);
		s->open = false;
	}
}

static enum meta_rows classify_span(struct span *s, const struct meta_condition *c,
                                    const char *value)
{
	if (s->has_high && s->open)
		close_end(s, c);
	if (c->unit && s->has_low)
		meta_value_truncate(c->unit, s->low);
	if (c->unit && s->has_high)
		meta_value_truncate(c->unit, s->high);
	int low = s->has_low ? meta_value_compare(c->type, s->low, value) : -1;
	int high = s->has_high ? meta_value_compare(c->type, s->high, value) : 1;
	/* Bits: whether it has values below, at and above that one; and for which of them the comparison is true. */
	static const int true_for[] = { [META_LESS] = 1,
		                        [META_AT_MOST] = 3,
		                        [META_EQUAL] = 2,
		                        [META_AT_LEAST] = 6,
		                        [META_MORE] = 4 };
	int has = (low < 0) | (low <= 0 && (s->open ? high > 0 : high >= 0)) << 1 | (high > 0) << 2;
	if (!(has & true_for[c->op]))
		return META_NO_ROW;
	/* NULL lies in the range that has no beginning. */
	return has & ~true_for[c->op] || !s->has_low ? META_SOME_ROWS : META_ALL_ROWS;
}

enum meta_rows meta_partition_judge(const struct meta_partitions *p, size_t partition,
                                    const struct meta_condition *c)
{
	char value[META_VALUE_MAX];
	size_t columns = 0;
	struct span s;
	const char *end = NULL, *at = meta_partition_packed(&p->v[partition], &columns, &end);
	const char *unit =
		data_get_str(json_array_get(json_object_get(p->by, "columns"), c->column), "unit");
	if (!c->text || !meta_value_normal(c->type, c->text, value) ||
	    (c->unit && !is_time(c->type)))
		return META_SOME_ROWS;
	if (c->source) {
		const json_t *bounds = meta_partition_bounds(p, partition, c->column);
		s.has_low = s.has_high =
			bounds && meta_value_normal(c->type, data_text(bounds, "0"), s.low) &&
			meta_value_normal(c->type, data_text(bounds, "1"), s.high);
		s.open = false;
		return classify_span(&s, c, value) == META_NO_ROW
		               ? META_NO_ROW
		               : META_SOME_ROWS; /* NULLs are not counted */
	}
	if (columns == 0) {
		const char *from = meta_partition_next(&at), *to = meta_partition_next(&at);
		s.has_low = from && meta_value_normal(c->type, from, s.low);
		s.has_high = to && meta_value_normal(c->type, to, s.high);
		s.open = true;
		return classify_span(&s, c, value);
	}
	bool any = false, all = true;
	if (unit && strcmp(unit, "day") == 0 && types_kind_of(c->type) == TYPES_DATE)
		unit = NULL; /* a single value, which needs no calendar arithmetic */
	for (size_t i = 0; at < end; i = (i + 1) % columns) {
		const char *one = meta_partition_next(&at);
		if (i != c->column)
			continue;
		s.has_low = one && meta_value_normal(c->type, one, s.low) &&
		            meta_value_normal(c->type, one, s.high);
		s.has_high = s.has_low && (!unit || next_unit(unit, s.high));
		s.open = unit != NULL;
		enum meta_rows rows = one ? classify_span(&s, c, value)
		                          : META_NO_ROW; /* NULL matches no comparison */
		any |= rows != META_NO_ROW;
		all &= rows == META_ALL_ROWS;
	}
	if (!any)
		return META_NO_ROW;
	return all ? META_ALL_ROWS : META_SOME_ROWS;
}
