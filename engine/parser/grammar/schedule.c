/* The schedules of materialized views and tasks. */
#include "engine/parser/grammar/schedule.h"

#include "engine/parser/grammar/statement.h"
#include "lib/data/json.h"

static const struct {
	const char *unit;
	int64_t seconds;
} units[] = { { "SECOND", 1 }, { "MINUTE", 60 }, { "HOUR", 3600 }, { "DAY", 86400 } };

const char *sql_schedule_unit(const char *declared, int64_t *count)
{
	size_t i = 0;
	while (strcmp(units[i].unit, declared) != 0 && i + 1 < ARRAY_LEN(units) &&
	       *count % units[i + 1].seconds == 0)
		i++;
	*count /= units[i].seconds;
	return units[i].unit;
}

/* (INTERVAL n HOUR), as seconds. */
static int parse_every(struct sql_parser *p, json_t *properties, int64_t *ret)
{
	int64_t n = 0;
	(void)sql_expect(p, "( INTERVAL");
	(void)sql_expect_integer(p, "a number", 1, INT32_MAX, &n);
	for (size_t i = 0; i < ARRAY_LEN(units); i++) {
		if (!sql_accept(p, units[i].unit))
			continue;
		*ret = n * units[i].seconds;
		json_object_set_new(properties, SQL_SCHEDULE_UNIT, json_string(units[i].unit));
		return sql_expect(p, ")");
	}
	return sql_unexpected(p, "SECOND, MINUTE, HOUR or DAY");
}

int sql_parse_schedule(struct sql_parser *p, struct sql_create_table *c)
{
	int64_t every = 0;
	autofree char *time = NULL;
	c->deferred = sql_accept(p, "DEFERRED");
	(void)sql_accept(p, "IMMEDIATE");
	free(c->refresh);
	c->refresh = xstrdup(sql_at(p, "MANUAL") ? "MANUAL" : "ASYNC");
	if (!sql_accept(p, "MANUAL") && !sql_accept(p, "ASYNC") && !sql_accept(p, "SCHEDULE"))
		return sql_unexpected(p, "MANUAL or ASYNC");
	if (sql_accept(p, "START")) {
		(void)sql_expect(p, "(");
		(void)sql_expect_string(p, "a time", &time);
		(void)sql_expect(p, ")");
	}
	if (p->rc == 0 && sql_accept(p, "EVERY") && parse_every(p, c->properties, &every) == 0) {
		free(c->refresh);
		c->refresh = xasprintf("EVERY %lld", (long long)every);
	}
	if (time && !every)
		return sql_unexpected(p, "EVERY after START");
	if (time)
		json_object_set_new(c->properties, SQL_SCHEDULE_START, data_json_string(time, "?"));
	return p->rc;
}
