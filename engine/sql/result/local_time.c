#include "engine/sql/result/local_time.h"

#include <stdlib.h>
#include <time.h>

static _Thread_local struct data_zone zone;

struct data_zone sql_local_time_begin(char *name)
{
	const struct data_zone previous = zone;
	if (!data_zone_find(str_of(name), &zone))
		zone = (struct data_zone){ 0 };
	free(name);
	return previous;
}

void sql_local_time_end(const struct data_zone *previous)
{
	zone = *previous;
}

void sql_local_time_text(int64_t ts, char out[static CLOCK_RFC3339_MAX])
{
	*out = '\0';
	if (ts)
		clock_sql(ts + 1000LL * data_zone_offset(&zone, ts / 1000), out);
}

int64_t sql_local_time_parse_utc(const char *text)
{
	struct tm tm = { 0 };
	return strptime(text, "%F %T", &tm) ? 1000LL * timegm(&tm) : 0;
}
