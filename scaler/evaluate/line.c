#include "scaler/evaluate/line.h"

#include <stdio.h>
#include <sys/param.h>
#include <time.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"

#define EARLIEST_MS INT64_C(1420070400000) /* 2015 */
#define LATEST_MS INT64_C(4102444800000)   /* 2100 */
enum { TOOK_MAX_MS = 7 * 86400000, FAILED_WORK_MS = 1000, NUMBER_MAX = 24 };

enum field {
	TIMESTAMP,
	TIME,
	CPU,
	WAIT,
	SCAN_BYTES,
	STATE,
	IS_QUERY,
	ID,
	FE,
	WAREHOUSE,
	STMT,
	FIELDS
};
static const char *const names[FIELDS] = { "Timestamp", "Time",      "CpuCostNs", "PendingTimeMs",
	                                   "ScanBytes", "State",     "IsQuery",   "QueryId",
	                                   "feIp",      "Warehouse", "Stmt" };
/* StarRocks writes this field directly after the statement. */
static const char after_statement[] = "|Digest=";

struct fields {
	struct str of[FIELDS]; /* A missing field has a NULL pointer. */
	char numbers[FIELDS][NUMBER_MAX];
	bool continued;
};

static struct str from(struct str s, size_t at)
{
	return (struct str){ s.p + at, s.len - at };
}

/* ---- times ------------------------------------------------------------------------------------ */

/* Takes one of the separators, if any are given, and so many digits. Returns -1 and takes nothing if they are not there. */
static int take_digits(struct str *s, const char *separators, size_t digits)
{
	const size_t at = *separators ? 1 : 0;
	int n = 0;
	if (s->len < at + digits || (at && !(s->p[0] && strchr(separators, s->p[0]))))
		return -1;
	for (size_t i = at; i < at + digits; i++) {
		if (s->p[i] < '0' || s->p[i] > '9')
			return -1;
		n = (n * 10) + (s->p[i] - '0');
	}
	*s = from(*s, at + digits);
	return n;
}

bool evaluate_time_parse(struct str text, const struct data_zone *zone, int64_t *ret_ms)
{
	const int year = take_digits(&text, "", 4), month = take_digits(&text, "-", 2),
		  day = take_digits(&text, "-", 2), hour = take_digits(&text, " T", 2),
		  minute = take_digits(&text, ":", 2), second = take_digits(&text, ":", 2),
		  milli = take_digits(&text, ".,", 3);
	struct tm date = { .tm_year = year - 1900, .tm_mon = month - 1, .tm_mday = day };
	if (year < 1970 || day < 0 || hour > 23 || minute > 59 || second > 60 ||
	    (hour < 0 && text.len))
		return false;
	const int64_t local = timegm(&date) + (MAX(hour, 0) * INT64_C(3600)) +
	                      (MAX(minute, 0) * INT64_C(60)) + MAX(second, 0);
	if (date.tm_mon != month - 1)
		return false;
	const int64_t sign = str_starts(text, "-") ? -1 : 1;
	const bool utc = str_starts(text, "Z");
	const int hours = take_digits(&text, "+-", 2), minutes = take_digits(&text, ":", 2);
	int64_t seconds = utc ? local : data_zone_to_utc(zone, local);
	if (hours >= 0)
		seconds = local - (sign * 60 * ((hours * 60) + MAX(minutes, 0)));
	*ret_ms = (seconds * 1000) + MAX(milli, 0);
	return true;
}

/* ---- fields ----------------------------------------------------------------------------------- */

/* Reads |Name=value pairs up to the statement, which can contain anything. */
static void take_pairs(struct str rest, struct fields *f)
{
	struct str pair;
	const char *end = rest.p + rest.len;
	while (str_split(&rest, '|', &pair)) {
		const char *equals = pair.len ? memchr(pair.p, '=', pair.len) : NULL;
		if (!equals)
			continue;
		const struct str name = { pair.p, (size_t)(equals - pair.p) };
		int i = 0;
		while (i < FIELDS && !str_eqs(name, names[i]))
			i++;
		if (i == FIELDS || f->of[i].p)
			continue;
		f->of[i] = from(pair, name.len + 1);
		if (i == STMT) {
			f->of[i].len = (size_t)(end - f->of[i].p);
			return;
		}
	}
}

static bool take_trailer(struct str statement, struct fields *f)
{
	struct str last = { 0 };
	for (const char *p = NULL;
	     statement.len &&
	     (p = memmem(statement.p, statement.len, after_statement, strlen(after_statement)));) {
		statement = from(statement, (size_t)(p - statement.p) + 1);
		last = statement;
	}
	if (last.p)
		take_pairs(last, f);
	return last.p != NULL;
}

static void take_members(const json_t *object, struct fields *f)
{
	for (int i = 0; i < FIELDS; i++) {
		const json_t *value = json_object_get(object, names[i]);
		if (json_is_string(value)) {
			f->of[i] = data_str(value);
		} else if (json_is_boolean(value)) {
			f->of[i] = str_of(json_is_true(value) ? "true" : "false");
		} else if (json_is_integer(value)) {
			(void)snprintf(f->numbers[i], NUMBER_MAX, "%lld",
			               (long long)json_integer_value(value));
			f->of[i] = str_of(f->numbers[i]);
		}
	}
}

static int64_t number_of(const struct fields *f, enum field i)
{
	int64_t n = 0;
	return f->of[i].len && str_to_i64(f->of[i], &n) == 0 ? n : -1;
}

static int32_t wait_of(const struct fields *f, int32_t took_ms)
{
	return (int32_t)MIN(MAX(number_of(f, WAIT), 0), took_ms);
}

/* ---- their meaning ---------------------------------------------------------------------------- */

/* StarRocks logs the start in ms. Roost logs the second of the end, so the ID spreads its statements over that second. */
static bool take_start(const struct fields *f, struct str text, const struct data_zone *zone,
                       struct evaluate_line *l)
{
	static const struct data_zone utc;
	struct evaluate_query *q = &l->query;
	q->start_ms = number_of(f, TIMESTAMP);
	if (q->start_ms >= 0)
		return true;
	l->roost = f->of[TIMESTAMP].p != NULL;
	if (!evaluate_time_parse(l->roost ? f->of[TIMESTAMP] : text, l->roost ? &utc : zone,
	                         &q->start_ms))
		return false;
	q->start_ms += (l->roost ? (int64_t)(q->id % 1000) : 0) - q->took_ms;
	return true;
}

static const char *interpret(const struct fields *f, struct str text, const struct data_zone *zone,
                             struct evaluate_line *ret)
{
	const int64_t took_ms = f->of[TIME].p ? number_of(f, TIME) : 0, cpu_ns = number_of(f, CPU);
	struct evaluate_line l = { .continued = f->continued, .fe = str_hash(f->of[FE], 0) };
	struct evaluate_query *q = &l.query;
	if (!f->of[STMT].p || !f->of[STATE].p)
		return "it is not a complete audit record";
	if (took_ms < 0 || took_ms > TOOK_MAX_MS || (!f->of[TIME].p && cpu_ns > 0))
		return "its Time is invalid";
	const uint64_t id = str_hash(f->of[f->of[ID].len ? ID : STMT], 0);
	q->id = (uint32_t)(id ^ (id >> 32));
	q->took_ms = (int32_t)took_ms;
	q->wait_ms = wait_of(f, q->took_ms);
	if (!take_start(f, text, zone, &l) || q->start_ms < EARLIEST_MS || q->start_ms > LATEST_MS)
		return "its Timestamp is invalid";
	/* StarRocks logs no figures for a query that timed out or was killed. */
	const bool failed = str_eqs(f->of[STATE], "ERR") && str_eqs(f->of[IS_QUERY], "true") &&
	                    q->took_ms - q->wait_ms >= FAILED_WORK_MS;
	const bool known = cpu_ns >= (l.roost ? 0 : 1) && cpu_ns / 1000000 < INT32_MAX;
	q->cpu_ms = known ? (int32_t)((cpu_ns + 500000) / 1000000) : EVALUATE_CPU_UNKNOWN;
	l.work = known || (f->of[CPU].p && cpu_ns != 0 && cpu_ns != -1) ||
	         number_of(f, SCAN_BYTES) > 0 || failed;
	if (f->of[WAREHOUSE].len)
		memcpy(l.warehouse, f->of[WAREHOUSE].p,
		       MIN(f->of[WAREHOUSE].len, sizeof(l.warehouse) - 1));
	*ret = l;
	return NULL;
}

/* The logger's prefix can name its thread as (name|number). */
static bool starts_record(struct str s)
{
	return s.p[0] == '{' || (s.p[0] == '|' && s.len > 1 && (s.p[1] < '0' || s.p[1] > '9'));
}

/* Either format can follow the logger's prefix. *ret_json owns the fields of a JSON record. */
static void take_record(struct str text, struct fields *f, json_t **ret_json)
{
	size_t at = 0;
	while (at < text.len && !starts_record(from(text, at)))
		at++;
	if (at == text.len)
		return;
	if (text.p[at] == '|') {
		take_pairs(from(text, at), f);
		f->continued = !take_trailer(f->of[STMT], f);
	} else if (data_json_parse(from(text, at), ret_json, NULL) == 0) {
		take_members(*ret_json, f);
	}
}

const char *evaluate_line_parse(struct str text, const struct data_zone *zone,
                                struct evaluate_line *ret)
{
	_cleanup_json_ json_t *outer = NULL, *inner = NULL;
	struct fields f = { 0 };
	take_record(text, &f, &outer);
	/* sys_log_format = json wraps the record. */
	const json_t *message = json_object_get(outer, "message");
	if (!f.of[STMT].p && json_is_string(message))
		take_record(data_str(message), &f, &inner);
	return interpret(&f, text, zone, ret);
}

bool evaluate_line_ends(struct str text, struct evaluate_query *query)
{
	struct fields f = { 0 };
	if (!take_trailer(text, &f))
		return false;
	query->wait_ms = wait_of(&f, query->took_ms);
	return true;
}
