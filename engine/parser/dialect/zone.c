#include "engine/parser/dialect/zone.h"

#include "engine/common/sqlerr.h"
#include "lib/data/zone.h"

static int find(const char *name, struct data_zone *ret, struct err *err)
{
	if (data_zone_find(str_of(name), ret))
		return 0;
	return err_set(err, SQL_ERR(1298), "Unknown or incorrect time zone: '%.64s'", name);
}

int sql_zone_parse(const char *name, char **ret, struct err *err)
{
	struct data_zone zone = { 0 };
	int rc = find(name, &zone, err);
	if (rc == 0)
		*ret = data_zone_name(&zone);
	return rc;
}

bool sql_zone_offset(const char *zone, int *ret)
{
	struct data_zone found = { 0 };
	bool fixed = !*zone || (data_zone_find(str_of(zone), &found) && !found.history);
	*ret = found.offset;
	return fixed;
}

int sql_zone_offset_at(const char *zone, int64_t at, int *ret, struct err *err)
{
	struct data_zone found = { 0 };
	int rc = *zone ? find(zone, &found, err) : 0;
	if (rc == 0)
		*ret = data_zone_offset(&found, at);
	return rc;
}
