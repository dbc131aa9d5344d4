#include "engine/sql/jobs/partition_life.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "engine/catalog/state/frontends.h"
#include "engine/sql/jobs/retention.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

#define DYNAMIC "dynamic_partition."

enum unit { HOUR, DAY, WEEK, MONTH, YEAR, UNITS };
static const char *const unit_names[UNITS] = { "HOUR", "DAY", "WEEK", "MONTH", "YEAR" };

enum { NUMBER_MAX = 100000, AHEAD_MAX = 500 };

static const char *property(const json_t *properties, const char *name)
{
	return json_string_value(json_object_get(properties, name));
}

static bool unit_of(struct str text, enum unit *ret)
{
	for (int i = 0; i < UNITS; i++) {
		size_t n = strlen(unit_names[i]);
		if ((text.len == n || (text.len == n + 1 && strchr("sS", text.p[n]))) &&
		    strncasecmp(text.p, unit_names[i], n) == 0) {
			*ret = (enum unit)i;
			return true;
		}
	}
	return false;
}

/* "7 DAY", "interval 1 month" */
static bool ttl_of(const char *text, int64_t *ret_n, enum unit *ret)
{
	struct str rest = str_trim(str_of(text)), word;
	if (rest.len > 9 && strncasecmp(rest.p, "interval ", 9) == 0)
		rest = str_trim((struct str){ rest.p + 9, rest.len - 9 });
	return str_split(&rest, ' ', &word) && str_to_i64(word, ret_n) == 0 && *ret_n > 0 &&
	       *ret_n <= NUMBER_MAX && unit_of(str_trim(rest), ret);
}

static time_t add(time_t at, enum unit unit, int64_t n)
{
	struct tm tm;
	(void)gmtime_r(&at, &tm);
	if (unit == HOUR)
		return at + n * 3600;
	if (unit == MONTH)
		tm.tm_mon += (int)n;
	else if (unit == YEAR)
		tm.tm_year += (int)n;
	else
		tm.tm_mday += (int)(unit == WEEK ? 7 * n : n);
	return timegm(&tm);
}

/* The beginning of its hour, day, …; weeks begin on Monday. */
static time_t floor_of(time_t at, enum unit unit)
{
	struct tm tm;
	(void)gmtime_r(&at, &tm);
	tm.tm_sec = tm.tm_min = 0;
	tm.tm_hour = unit == HOUR ? tm.tm_hour : 0;
	tm.tm_mday = unit >= MONTH  ? 1
	             : unit == WEEK ? tm.tm_mday - (tm.tm_wday + 6) % 7
	                            : tm.tm_mday;
	tm.tm_mon = unit == YEAR ? 0 : tm.tm_mon;
	return timegm(&tm);
}

/* == what is there =========================================================================================== */
static bool time_of(const char *text, time_t *ret)
{
	struct tm tm = { 0 };
	const char *rest = text ? strptime(text, "%Y-%m-%d", &tm) : NULL;
	if (rest && *rest)
		rest = strptime(rest, " %H:%M:%S", &tm);
	*ret = rest ? timegm(&tm) : 0;
	return rest && (!*rest || *rest == '.');
}

struct span {
	time_t from, to;
	const char *name; /* borrowed */
};

/* Of rows that say when: a range with an end, or a value that loads made a partition of. */
static bool span_of(const struct meta_partitions *all, size_t at, struct span *ret)
{
	_cleanup_json_ json_t *values = meta_partition_values(&all->v[at]);
	const json_t *in = json_object_get(values, "in");
	const json_t *columns = json_object_get(all->by, "columns");
	const char *from = data_get_str(values, "from");
	*ret = (struct span){ .name = all->v[at].name };
	if (!in)
		return time_of(data_get_str(values, "to"), &ret->to) &&
		       (!from || time_of(from, &ret->from));
	for (size_t i = 0; i < json_array_size(columns) && json_array_size(in) == 1; i++) {
		const json_t *value = json_array_get(json_array_get(in, 0), i);
		const char *unit = data_get_str(json_array_get(columns, i), "unit");
		enum unit step = DAY;
		if (!time_of(json_string_value(value), &ret->from))
			continue;
		if (unit)
			(void)unit_of(str_of(unit), &step);
		ret->to = add(ret->from, step, 1);
		time_t last = 0; /* of time_slice() and its like */
		if (time_of(data_get_str(meta_partition_bounds(all, at, i), "1"), &last) &&
		    last > ret->to)
			ret->to = last;
		return true;
	}
	return false;
}

static int newest_first(const void *a, const void *b)
{
	const struct span *x = a, *y = b;
	return x->from < y->from ? 1 : x->from > y->from ? -1 : 0;
}

json_t *sql_partitions_old(const struct meta_table *t, time_t now)
{
	const char *ttl = property(t->properties, "partition_ttl");
	const char *live = property(t->properties, "partition_live_number");
	const char *start = property(t->properties, DYNAMIC "start");
	const char *enable = property(t->properties, DYNAMIC "enable");
	const char *step = property(t->properties, DYNAMIC "time_unit");
	json_t *names = json_array();
	VEC(struct span) begun = { 0 };
	int64_t n = 0, most = INT64_MAX;
	enum unit unit = DAY;
	time_t oldest = INT64_MIN;
	if (ttl && ttl_of(ttl, &n, &unit))
		oldest = add(now, unit, -n);
	if (live && str_to_i64(str_of(live), &n) == 0 && n > 0)
		most = n;
	if (start && step && (!enable || strcasecmp(enable, "true") == 0) &&
	    str_to_i64(str_of(start), &n) == 0 && n < 0 && n >= -NUMBER_MAX &&
	    unit_of(str_of(step), &unit)) {
		time_t first = add(floor_of(now, unit), unit, n);
		oldest = first > oldest ? first : oldest;
	}
	bool ends = most < INT64_MAX || oldest > INT64_MIN;
	for (size_t i = 0; ends && t->partitions && i < t->partitions->n; i++) {
		struct span span;
		if (span_of(t->partitions, i, &span) && span.from <= now)
			vec_push(&begun, span);
	}
	if (begun.n)
		qsort(begun.v, begun.n, sizeof(*begun.v), newest_first);
	for (size_t i = 0; i < begun.n; i++) {
		if ((int64_t)i >= most || begun.v[i].to <= oldest)
			json_array_append_new(names, json_string(begun.v[i].name));
	}
	vec_free(&begun);
	return names;
}

/* == what is to come ========================================================================================= */
static void name_of(const char *prefix, enum unit unit, time_t at, char *out, size_t size)
{
	char when[32] = "";
	struct tm tm;
	(void)gmtime_r(&at, &tm);
	if (unit == HOUR)
		(void)strftime(when, sizeof(when), "%Y%m%d%H", &tm);
	else if (unit == DAY)
		(void)strftime(when, sizeof(when), "%Y%m%d", &tm);
	else if (unit == WEEK)
		(void)strftime(when, sizeof(when), "%G_%V", &tm);
	else if (unit == MONTH)
		(void)strftime(when, sizeof(when), "%Y%m", &tm);
	else
		(void)strftime(when, sizeof(when), "%Y", &tm);
	(void)snprintf(out, size, "%s%s", prefix, when);
}

static json_t *bound_of(time_t at, bool timed)
{
	char text[32];
	struct tm tm;
	(void)gmtime_r(&at, &tm);
	if (timed)
		(void)strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S", &tm);
	else
		(void)strftime(text, sizeof(text), "%Y-%m-%d", &tm);
	return json_string(text);
}

/* Whether a partition has rows of that time. */
static bool is_there(const struct meta_partitions *all, time_t from, time_t to)
{
	for (size_t i = all->n; i-- > 0;) { /* the newest are the likeliest */
		_cleanup_json_ json_t *values = meta_partition_values(&all->v[i]);
		const char *end = data_get_str(values, "to"), *start = data_get_str(values, "from");
		time_t first = 0, last = 0;
		bool before = end && time_of(end, &last) && last <= from;
		bool after = start && time_of(start, &first) && first >= to;
		if (!before && !after)
			return true;
	}
	return false;
}

json_t *sql_partitions_new(const struct meta_table *t, time_t now)
{
	const char *enable = property(t->properties, DYNAMIC "enable");
	const char *step = property(t->properties, DYNAMIC "time_unit");
	const char *end = property(t->properties, DYNAMIC "end");
	const char *prefix = property(t->properties, DYNAMIC "prefix");
	json_t *list = json_array();
	int64_t ahead = 0;
	enum unit unit = DAY;
	if (!t->partitions || data_get_bool(t->partitions->by, "auto", false) || !step || !end ||
	    (enable && strcasecmp(enable, "true") != 0) || !unit_of(str_of(step), &unit) ||
	    str_to_i64(str_of(end), &ahead) < 0)
		return list;
	const struct meta_column *column = meta_table_column(
		t, data_get_str(json_array_get(json_object_get(t->partitions->by, "columns"), 0),
	                        "name"));
	const char *type = data_get_str(t->partitions->by, "columns.0.expression.type");
	bool timed = column && strcmp(type ? type : column->type, "TIMESTAMP") == 0;
	for (int64_t i = 0; i <= ahead && i <= AHEAD_MAX; i++) {
		time_t from = add(floor_of(now, unit), unit, i), to = add(from, unit, 1);
		char name[META_NAME_MAX];
		if (is_there(t->partitions, from, to))
			continue;
		name_of(prefix ? prefix : "p", unit, from, name, sizeof(name));
		json_array_append_new(list, json_pack("{s:s, s:{s:o, s:o}}", "name", name, "values",
		                                      "from", bound_of(from, timed), "to",
		                                      bound_of(to, timed)));
	}
	return list;
}

/* == the properties ========================================================================================== */
static int check_number(const json_t *properties, const char *name, int64_t least, int64_t most,
                        struct err *err)
{
	const char *text = property(properties, name);
	int64_t n = 0;
	if (text && (str_to_i64(str_of(text), &n) < 0 || n < least || n > most))
		return err_set(err, SQL_ERR(1064),
		               "%s: '%.100s' must be an integer from %lld to %lld", name, text,
		               (long long)least, (long long)most);
	return 0;
}

int sql_partition_check(const json_t *properties, struct err *err)
{
	const char *ttl = property(properties, "partition_ttl");
	const char *step = property(properties, DYNAMIC "time_unit");
	enum unit unit;
	int64_t n;
	if (ttl && !ttl_of(ttl, &n, &unit))
		return err_set(err, SQL_ERR(1064),
		               "partition_ttl: '%.100s' must be an interval such as '7 DAY'; the "
		               "units are HOUR, DAY, WEEK, MONTH and YEAR",
		               ttl);
	if (step && !unit_of(str_of(step), &unit))
		return err_set(err, SQL_ERR(1064),
		               DYNAMIC "time_unit: must be HOUR, DAY, WEEK, MONTH or YEAR");
	if (check_number(properties, "partition_live_number", 1, NUMBER_MAX, err) < 0 ||
	    check_number(properties, DYNAMIC "start", -NUMBER_MAX, -1, err) < 0 ||
	    check_number(properties, DYNAMIC "end", 1, AHEAD_MAX, err) < 0)
		return err->code;
	return 0;
}

int sql_partition_check_table(const json_t *properties, const json_t *partitions, struct err *err)
{
	const char *enable = property(properties, DYNAMIC "enable");
	bool dynamic = property(properties, DYNAMIC "time_unit") &&
	               (!enable || strcasecmp(enable, "true") == 0);
	bool made = partitions && !data_get_bool(partitions, "by.auto", false);
	if (!partitions && (property(properties, "partition_ttl") ||
	                    property(properties, "partition_live_number")))
		return err_set(
			err, SQL_ERR(1064),
			"partition_ttl and partition_live_number require a partitioned table");
	if (dynamic && !made)
		return err_set(
			err, SQL_ERR(1064),
			"Only support dynamic partition properties on range partition table");
	if (dynamic && !property(properties, DYNAMIC "end"))
		return err_set(err, SQL_ERR(1064), "Must assign " DYNAMIC "end properties");
	return 0;
}

/* == upkeep ================================================================================================== */
static void submit(struct sql_server *server, enum meta_command command, const char *db,
                   const char *name, const char *field, json_t *list /* taken over */)
{
	struct err err = ERR_INIT;
	size_t n = json_array_size(list);
	bool goes = command == META_DROP_PARTITIONS;
	json_t *p = json_pack("{s:s, s:s, s:b, s:b, s:o}", "db", db, "name", name,
	                      goes ? "if_exists" : "if_not_exists", 1, "only_rows", 0, field, list);
	if (meta_submit(server->meta, command, p, NULL, &err) < 0)
		log_warn("table=%s.%s its partitions do not change with time: %s", db, name,
		         err.msg);
	else
		log_info("table=%s.%s %zu partitions %s", db, name, n, goes ? "went" : "came");
}

struct change {
	char *db, *name;
	json_t *old, *new;
};

void sql_partition_upkeep(struct sql_server *server)
{
	VEC(struct change) changes = { 0 };
	time_t now = (time_t)(clock_real_ms() / 1000);
	size_t at = 0;
	if (!meta_leads(server->meta))
		return;
	meta_rdlock(server->meta);
	for (const struct meta_table *t = meta_next_table(server->meta, NULL, &at); t;
	     t = meta_next_table(server->meta, NULL, &at)) {
		if (!t->partitions || !json_object_size(t->properties))
			continue;
		struct change c = { NULL, NULL, sql_partitions_old(t, now),
			            sql_partitions_new(t, now) };
		if (json_array_size(c.old) || json_array_size(c.new)) {
			c.db = xstrdup(t->db);
			c.name = xstrdup(t->name);
			vec_push(&changes, c);
			continue;
		}
		json_decref(c.old);
		json_decref(c.new);
	}
	meta_rdunlock(server->meta);
	for (size_t i = 0; i < changes.n; i++) {
		struct change *c = &changes.v[i];
		if (json_array_size(c->old))
			submit(server, META_DROP_PARTITIONS, c->db, c->name, "names",
			       json_incref(c->old));
		if (json_array_size(c->new))
			submit(server, META_ADD_PARTITIONS, c->db, c->name, "partitions",
			       json_incref(c->new));
		json_decref(c->old);
		json_decref(c->new);
		free(c->db);
		free(c->name);
	}
	vec_free(&changes);
	sql_retention_upkeep(server);
}
