/* Translates timestamps with a time zone. A DATETIME has none, so such a value has two translations: its time in the session's zone, which stands
 * for the instant, and its wall-clock time in its own zone. The operation that reads the value chooses one. */
#include "engine/parser/trino/trino_priv.h"

#define FIELDS                                                                                     \
	"date year quarter month week week_of_year year_of_week yow day day_of_month day_of_week " \
	"dow day_of_year doy hour minute "                                                         \
	"date_format format_datetime last_day_of_month"

static struct trino_zoned *find(const struct trino *p, const char *e)
{
	for (size_t i = p->zoned.n; i > 0; i--)
		if (p->zoned.v[i - 1].text == e)
			return &p->zoned.v[i - 1];
	return NULL;
}

const char *trino_zoned(struct trino *p, struct trino_zoned z)
{
	if (!z.instant)
		z.instant =
			trino_text(p, "convert_tz(%s, %s, current_timezone())", z.clock, z.zone);
	if (!z.clock)
		z.clock =
			trino_text(p, "convert_tz(%s, current_timezone(), %s)", z.instant, z.zone);
	z.text = trino_text(p, "%s", z.instant);
	vec_push(&p->zoned, z);
	return z.text;
}

const char *trino_instant(struct trino *p, const char *e)
{
	struct trino_zoned *z = find(p, e);
	if (z)
		z->awaits_reader = false;
	return e;
}

const char *trino_clock(struct trino *p, const char *e)
{
	const struct trino_zoned *z = find(p, trino_instant(p, e));
	if (!z)
		return e;
	return e == p->timestamp.text ? trino_with_digits(p, z->clock, p->timestamp.digits)
	                              : z->clock;
}

void trino_zoned_as(struct trino *p, const char *e, const char *same)
{
	struct trino_zoned *z = find(p, e);
	if (z)
		z->text = same;
}

/* Returns the time to compute with: the value's wall-clock time, or else UTC, which has no daylight saving time. */
static const char *operand_of(struct trino *p, struct trino_zoned z, bool on_clock)
{
	return on_clock ? z.clock
	                : trino_text(p, "convert_tz(%s, current_timezone(), 'UTC')", z.instant);
}

/* Returns a value in the zone of `from` for a time that was computed from operand_of(). */
static const char *derived(struct trino *p, struct trino_zoned from, const char *time,
                           bool on_clock)
{
	(void)trino_instant(p, from.text);
	from.clock = on_clock ? time : trino_text(p, "convert_tz(%s, 'UTC', %s)", time, from.zone);
	from.instant =
		on_clock ? NULL : trino_text(p, "convert_tz(%s, 'UTC', current_timezone())", time);
	return trino_zoned(p, from);
}

const char *trino_zoned_sum(struct trino *p, const char *e, const char *function,
                            const char *interval, bool of_months)
{
	const struct trino_zoned *z = find(p, e);
	if (!z || !z->zone)
		return NULL;
	return derived(
		p, *z,
		trino_text(p, "%s(%s, %s)", function, operand_of(p, *z, of_months), interval),
		of_months);
}

static bool is_calendar_unit(const char *unit)
{
	return trino_is((struct sql_token){ .text = str_of(unit) },
	                "'day' 'week' 'month' 'quarter' 'year'");
}

/* Translates the call with another text for one argument. */
static const char *with_argument(struct trino *p, const struct trino_call *c, size_t at,
                                 const char *e)
{
	const char *args[3];
	for (size_t i = 0; i < c->n; i++)
		args[i] = i == at ? e : c->args[i];
	struct trino_call changed = *c;
	changed.args = args;
	return trino_function(p, &changed);
}

/* Translates the calls that give a value its zone. Returns NULL for any other. */
static const char *source(struct trino *p, const struct trino_call *c)
{
	struct trino_zoned z = { .at = c->at };
	if (c->n == 2 && trino_is_called(c, "at_timezone from_unixtime")) {
		z.instant = trino_is_called(c, "at_timezone")
		                    ? trino_instant(p, c->args[0])
		                    : TRINO_CALL(p, c->at, "from_unixtime", c->args[0]);
		z.clock = trino_listed_function(p, c);
		z.zone = c->args[1];
		z.awaits_reader = true;
		return trino_zoned(p, z);
	}
	if (c->n == 2 && trino_is_called(c, "with_timezone")) {
		z.clock = c->args[0];
		z.zone = c->args[1];
	} else if (c->n == 2 && trino_is_called(c, "parse_datetime")) {
		z.clock =
			TRINO_CALL(p, c->at, "parse_datetime on its clock", c->args[0], c->args[1]);
	} else if (c->n == 1 &&
	           trino_is_called(c, "from_iso8601_timestamp from_iso8601_timestamp_nanos")) {
		z.clock = TRINO_CALL(p, c->at, "from_iso8601_timestamp on its clock", c->args[0]);
	} else {
		return NULL;
	}
	z.instant = trino_listed_function(p, c);
	return trino_zoned(p, z);
}

const char *trino_zoned_call(struct trino *p, const struct trino_call *c)
{
	if (c->n == 0 || c->n > 3)
		return NULL;
	const bool keeps_zone = trino_is_called(c, "date_trunc date_add");
	const size_t at = keeps_zone ? c->n - 1 : 0;
	const struct trino_zoned *found = find(p, c->args[at]);
	if (found && trino_is_called(c, FIELDS))
		return with_argument(p, c, at, trino_clock(p, c->args[at]));
	if (found && trino_is_called(c, "to_unixtime second millisecond"))
		(void)trino_instant(p, c->args[at]);
	if (!found || !found->zone || !keeps_zone)
		return source(p, c);
	const struct trino_zoned z = *found;
	const bool on_clock = trino_is_called(c, "date_trunc") || is_calendar_unit(c->args[0]);
	return derived(p, z, with_argument(p, c, at, operand_of(p, z, on_clock)), on_clock);
}

void trino_zoned_finish(struct trino *p)
{
	for (size_t i = 0; i < p->zoned.n; i++)
		if (p->zoned.v[i].awaits_reader)
			(void)trino_missing(p, p->zoned.v[i].at,
			                    "passing on a timestamp in another time zone; for its "
			                    "local time, write CAST(… AS timestamp)");
	vec_free(&p->zoned);
}
