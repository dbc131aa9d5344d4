#include "engine/parser/dialect/zone.h"

#include <ctype.h>
#include <string.h>

#include "engine/common/exec/exec.h"
#include "engine/common/sqlerr.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"
#include "lib/data/json.h"

enum { NAME_MAX_ = 64 };

bool sql_zone_offset(const char *zone, int *ret)
{
	size_t n = strlen(zone), colon = n == 6 ? 3 : 2;
	*ret = 0;
	if (strcmp(zone, "UTC") == 0)
		return true;
	if ((n != 5 && n != 6) || (*zone != '+' && *zone != '-') || zone[colon] != ':')
		return false;
	for (size_t i = 1; i < n; i++) {
		if (i != colon && !isdigit((unsigned char)zone[i]))
			return false;
	}
	int hours = colon == 3 ? (zone[1] - '0') * 10 + zone[2] - '0' : zone[1] - '0';
	int minutes = (zone[colon + 1] - '0') * 10 + zone[colon + 2] - '0';
	*ret = (hours * 60 + minutes) * 60 * (*zone == '-' ? -1 : 1);
	/* MySQL's range. */
	return minutes < 60 && *ret >= -14 * 3600 && *ret <= 14 * 3600;
}

static int unknown(const char *name, struct err *err)
{
	return err_set(err, SQL_ERR(1298), "Unknown or incorrect time zone: '%.64s'", name);
}

int sql_zone_parse(struct exec *parser, const char *name, char **ret, struct err *err)
{
	static const char *const same[][2] = {
		{ "SYSTEM", "UTC" }, { "UTC", "UTC" },           { "GMT", "UTC" },
		{ "Z", "UTC" },      { "CST", "Asia/Shanghai" }, { "PRC", "Asia/Shanghai" }
	};
	int offset;
	for (size_t i = 0; i < ARRAY_LEN(same); i++) {
		if (str_caseeqs(str_of(name), same[i][0])) {
			*ret = xstrdup(same[i][1]);
			return 0;
		}
	}
	if (sql_zone_offset(name, &offset)) {
		int minutes = (offset < 0 ? -offset : offset) / 60;
		*ret = xasprintf("%c%02d:%02d", *name, minutes / 60, minutes % 60);
		return 0;
	}
	for (const char *p = name; *p; p++) {
		if (!isalnum((unsigned char)*p) && !strchr("/_+-", *p))
			return unknown(name, err);
	}
	if (!isalpha((unsigned char)*name) || strlen(name) > NAME_MAX_)
		return unknown(name, err);
	if (!parser) {
		*ret = xstrdup(name);
		return 0;
	}
	autofree char *sql = xasprintf(
		"SELECT min(name) FROM pg_timezone_names() WHERE lower(name) = lower('%s')", name);
	autofree char *found = NULL;
	_cleanup_json_ json_t *none = json_array();
	int rc = exec_count(parser, none, sql, &found, err);
	if (rc < 0)
		return err_wrap(err, "the time zone could not be looked up");
	if (!*found)
		return unknown(name, err);
	*ret = TAKE_PTR(found);
	return 0;
}
