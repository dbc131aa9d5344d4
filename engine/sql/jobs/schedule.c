#include "engine/sql/jobs/schedule.h"

#include "engine/parser/dialect/zone.h"
#include "engine/common/sqlerr.h"
#include "engine/common/types/fit.h"

enum { DAY_S = 86400 };

int64_t sql_schedule_every(const char *text)
{
	int64_t every = 0;
	const char *space = strchr(text, ' ');
	return space && str_to_i64(str_of(space + 1), &every) == 0 ? every : 0;
}

int sql_schedule_start(const char *text, time_t now, struct sql_schedule *s, struct err *err)
{
	struct types_timestamp time = { 0 };
	int offset = 0;
	if (!*text && sql_zone_offset_at(s->zone, now, &offset, err) < 0)
		return err->code;
	if (*text && (types_fit_timestamp(str_of(text), &time) != TYPES_EXACT || time.zoned))
		return err_set(err, SQL_ERR(1064),
		               "Invalid START time '%.64s'; use the form '2026-01-31 03:00:00'",
		               text);
	s->start = *text ? time.micros / 1000000 : now + offset;
	return 0;
}

int sql_schedule_slot(const struct sql_schedule *s, time_t now, int64_t *ret, struct err *err)
{
	int offset = 0;
	int rc = sql_zone_offset_at(s->zone, s->every % DAY_S ? s->start : now, &offset, err);
	if (rc == 0 && s->every % DAY_S) /* the first lookup read the start as UTC */
		rc = sql_zone_offset_at(s->zone, s->start - offset, &offset, err);
	if (rc == 0)
		*ret = now + offset < s->start ? -1 : (now + offset - s->start) / s->every;
	return rc;
}
