#include "engine/sql/jobs/expiry.h"

#include <strings.h>

#include "engine/catalog/state/partition/detached.h"
#include "engine/catalog/state/external.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/apply/guard.h"
#include "engine/parser/dialect/zone.h"
#include "engine/sql/jobs/partition_lineage.h"
#include "engine/sql/jobs/partition_ttl.h"
#include "engine/sql/jobs/retention.h"
#include "engine/sql/jobs/schedule.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/settings.h"
#include "engine/common/types/types.h"
#include "engine/common/types/value.h"
#include "engine/sql/query/insert_mode.h"
#include "engine/sql/query/views/mv_priv.h"
#include "engine/sql/write/writer_zones.h"
#include "engine/sql/session/warnings.h"
#include "engine/parser/ast/ast.h"
#include "engine/sql/session/temporary.h"
#include "engine/common/background/background.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

#define NAMED_ZONE "roost.dynamic_zone" /* dynamic_partition.time_zone in its canonical form */

static const char *const by_age[] = { "partition_ttl", "partition_live_number",
	                              "partition_ttl_number", "dynamic_partition.time_unit",
	                              "dynamic_partition.start" };

static const char *age_property(const json_t *properties)
{
	for (size_t i = 0; i < ARRAY_LEN(by_age); i++)
		if (data_str(json_object_get(properties, by_age[i])).len)
			return by_age[i];
	return NULL;
}

static bool depends_on_time(const json_t *properties)
{
	return age_property(properties) || *data_text(properties, SQL_RETENTION_CONDITION);
}

void sql_expiry_reset_view(json_t *properties)
{
	for (size_t i = 0; i < ARRAY_LEN(by_age); i++)
		if (json_object_get(properties, by_age[i]))
			json_object_set_new(properties, SQL_MV_EXPIRED, json_string(""));
}

static bool is_dated(struct meta *m, const struct meta_table *t, const json_t *element)
{
	const struct meta_column *c = meta_table_column(t, data_text(element, "name"));
	const char *type = data_get_str(element, "expression.type");
	const struct sql_lineage lineage = sql_partition_lineage(m, t, element);
	if (lineage.derived || (type && lineage.known))
		return lineage.known;
	return c && types_is_time(types_parse(c->type)) &&
	       (!type || types_is_time(types_parse(type)));
}

/* Why dynamic partitioning cannot create partitions of t, or NULL. */
static const char *dynamic_obstacle(const struct meta_table *t, const json_t *properties)
{
	const struct meta_partitions *all = t->partitions;
	_cleanup_json_ json_t *first = all && all->n ? meta_partition_values(all->v) : NULL;
	const char *unit = json_string_value(json_object_get(properties, SQL_DYNAMIC "time_unit"));
	if (!all || data_get_bool(all->by, "auto", false) || json_object_get(first, "in"))
		return "the table is not partitioned by RANGE";
	if (!unit || !json_object_get(properties, SQL_DYNAMIC "end"))
		return "it needs the properties time_unit and end";
	const struct meta_column *c = meta_table_column(t, data_text(all->by, "columns.0.name"));
	const char *type = data_get_str(all->by, "columns.0.expression.type");
	if (c && types_parse(type ? type : c->type).kind == TYPES_DATE &&
	    strncasecmp(unit, "HOUR", strlen("HOUR")) == 0)
		return "the time_unit HOUR needs a DATETIME column";
	return NULL;
}

/* Warnings, since earlier releases accepted these statements. */
static void warn_dynamic(struct sql_session *s, const char *db, const char *name,
                         const json_t *properties)
{
	_cleanup_json_ json_t *names = data_keys((json_t *)(uintptr_t)properties);
	bool named = false;
	DATA_EACH(key, names)
		named |= str_starts(data_str(key), SQL_DYNAMIC);
	if (!named)
		return;
	meta_rdlock(s->server->meta);
	const struct meta_table *t = meta_table(s->server->meta, db, name);
	_cleanup_json_ json_t *all = t ? json_deep_copy(t->properties) : json_object();
	json_object_update_new(all, json_deep_copy(properties));
	const char *obstacle = t ? dynamic_obstacle(t, all) : NULL;
	meta_rdunlock(s->server->meta);
	const char *enable = json_string_value(json_object_get(all, SQL_DYNAMIC "enable"));
	if (!enable || strcasecmp(enable, "true") == 0) {
		if (obstacle)
			sql_warn(s, 1618, "dynamic_partition creates no partitions of '%s': %s",
			         sql_temporary_shown(name), obstacle);
	} else if (strcasecmp(enable, "false") != 0) {
		sql_warn(s, 1618,
		         "Property '" SQL_DYNAMIC "enable' is '%.40s', which counts as 'false'; "
		         "write 'true' to enable it",
		         enable);
	}
}

void sql_expiry_warn(struct sql_session *s, const char *db, const char *name,
                     const json_t *properties)
{
	if (properties)
		warn_dynamic(s, db, name, properties);
	if (!depends_on_time(properties))
		return;
	meta_rdlock(s->server->meta);
	const struct meta_table *t = meta_table(s->server->meta, db, name);
	_cleanup_json_ json_t *all = t ? json_deep_copy(t->properties) : json_object();
	bool dated = !t;
	DATA_EACH(by, t && t->partitions ? json_object_get(t->partitions->by, "columns") : NULL)
		dated |= is_dated(s->server->meta, t, by);
	meta_rdunlock(s->server->meta);
	if (!dated && age_property(properties))
		sql_warn(s, 1618,
		         "Property '%s' applies only to partitions with values such as "
		         "'2026-01-31', and '%s' is not partitioned by DATE or DATETIME, or by a "
		         "known rounding of a time; a computed column must be such a rounding",
		         age_property(properties), sql_temporary_shown(name));
	json_object_update_new(all, json_deep_copy(properties));
	const char *rule = sql_partition_rule(all);
	(void)json_object_del(all, rule);
	if (*sql_partition_rule(all))
		sql_warn(s, 1618, "Property '%s' has no effect while '%s' is set",
		         sql_partition_rule(all), rule);
}

void sql_expiry_pause(struct sql_session *s, const json_t *tables)
{
	DATA_EACH(t, tables) {
		json_t *properties = data_get(t, "def.properties");
		if (!*sql_partition_rule(properties) &&
		    !json_object_get(properties, SQL_DYNAMIC "start"))
			continue;
		json_object_set_new(properties, SQL_EXPIRY_PAUSED, json_string("true"));
		sql_warn(s, 1105,
		         "Partitions of the restored table %s.%s do not expire until you set its "
		         "retention property again with ALTER TABLE",
		         data_text(t, "def.db"), data_text(t, "def.name"));
	}
}

int sql_expiry_prepare(struct sql_session *s, json_t *properties, struct err *err)
{
	const char *named = json_string_value(json_object_get(properties, SQL_DYNAMIC "time_zone"));
	autofree char *zone = NULL, *own = sql_session_text(s, "time_zone");
	if (named && sql_zone_parse(named, &zone, err) < 0)
		return err->code;
	if (zone)
		json_object_set_new(properties, NAMED_ZONE, json_string(zone));
	if (*sql_partition_rule(properties) || json_object_get(properties, SQL_DYNAMIC "start"))
		json_object_set_new(properties, SQL_EXPIRY_PAUSED, json_string(""));
	/* A dump does not say in which zones its rows were written. */
	if (!depends_on_time(properties) || sql_restores_dump(s))
		return 0;
	autofree char *writer = xasprintf(SQL_WRITER_ZONE "%s", own);
	json_object_set_new(properties, SQL_EXPIRY_ZONE, json_string(own));
	json_object_set_new(properties, writer, json_string(""));
	return 0;
}

static void add_zone(json_t *zones, const char *zone)
{
	if (zone && !data_has(zones, zone))
		json_array_append_new(zones, json_string(zone));
}

/* What can be decided without the lock: {id, db, name, properties, zones, unrecorded, paused}. The first zone leads. */
static json_t *describe(struct meta *m, const struct meta_table *t)
{
	const char *named = json_string_value(json_object_get(t->properties, NAMED_ZONE)),
		   *session = json_string_value(json_object_get(t->properties, SQL_EXPIRY_ZONE)),
		   *global = meta_variable(m, "time_zone");
	json_t *zones = json_array(), *properties = json_object(), *value;
	const char *name;
	add_zone(zones, named ? named : global ? global : "UTC");
	add_zone(zones, named ? NULL : session);
	DATA_EACH(c, json_object_get(t->partitions->by, "columns")) {
		const struct meta_column *column = meta_table_column(t, data_text(c, "name"));
		add_zone(zones, data_get_str(c, "expression.zone"));
		add_zone(zones, column ? data_get_str(column->generated, "zone") : NULL);
	}
	json_object_foreach(t->properties, name, value)
	{
		if (!named && str_starts(str_of(name), SQL_WRITER_ZONE))
			add_zone(zones, name + strlen(SQL_WRITER_ZONE));
		if (!str_starts(str_of(name), "roost.") &&
		    !(json_object_get(t->properties, META_MATERIALIZED) &&
		      strcmp(name, SQL_RETENTION_CONDITION) == 0))
			json_object_set_new(properties, name, json_deep_copy(value));
	}
	return json_pack("{s:I, s:s, s:s, s:o, s:o, s:b, s:b}", "id", (json_int_t)t->id, "db",
	                 t->db, "name", t->name, "properties", properties, "zones", zones,
	                 "unrecorded", !named && !session, "paused",
	                 *ast_str(t->properties, SQL_EXPIRY_PAUSED) != 0);
}

static time_t earlier(time_t a, time_t b)
{
	return a < b ? a : b;
}

static int read_clock(const json_t *table, time_t now, struct sql_partition_clock *ret,
                      struct err *err)
{
	const json_t *properties = json_object_get(table, "properties");
	time_t written = sql_partition_ttl_before(properties, now);
	*ret = (struct sql_partition_clock){ .earliest = INT64_MAX, .safe = INT64_MAX };
	DATA_EACH(name, json_object_get(table, "zones")) {
		const char *zone = json_string_value(name);
		int offset = 0, then = 0;
		/* The hour that daylight saving time skips has not passed. */
		if (sql_zone_offset_at(zone, now, &offset, err) < 0 ||
		    sql_zone_offset_at(zone, written > 0 ? written : now, &then, err) < 0)
			return err->code;
		ret->now = name_at ? ret->now : now + offset;
		ret->earliest = earlier(ret->earliest, now + offset);
		ret->safe = earlier(ret->safe, now + earlier(offset, then));
	}
	int west = 0;
	if (data_get_bool(table, "unrecorded", false) && sql_zone_offset(SQL_WESTERNMOST, &west))
		ret->safe = earlier(ret->safe, now + west);
	return 0;
}

static size_t bin_capacity(struct meta *m)
{
	size_t room = META_DEFINITIONS_MAX;
	meta_rdlock(m);
	for (void *at = NULL; room && meta_next_dropped(m, &at);)
		room--;
	meta_rdunlock(m);
	return room;
}

/* The payload names the table and its partitions. DDL since the decision may have changed what the names mean, or the rule. */
static json_t *guarded(const json_t *table, int64_t definition, json_t *payload)
{
	json_object_set_new(payload, "guard", meta_guard(data_get_int(table, "id", 0), definition));
	return payload;
}

/* Partitions that the recycle bin cannot take yet stay in the table. again: a refresh has recomputed partitions of a view that
 * had expired; their copies would fill the bin. */
static int drop(struct sql_server *server, const json_t *table, int64_t definition, json_t *names,
                bool again, struct err *err)
{
	bool bin = !again && sql_setting(server, SQL_TRASH_SECONDS) != 0;
	if (!json_array_size(names))
		return 0;
	size_t room = bin ? bin_capacity(server->meta) : SIZE_MAX;
	_cleanup_json_ json_t *oldest = json_array();
	for (size_t i = json_array_size(names); i-- > 0 && json_array_size(oldest) < room;)
		json_array_append(oldest, json_array_get(names, i));
	if (!json_array_size(oldest))
		return 0;
	int rc = meta_submit(
		server->meta, META_DROP_PARTITIONS,
		guarded(table, definition,
	                json_pack("{s:s, s:s, s:b, s:O, s:I}", "db", data_text(table, "db"), "name",
	                          data_text(table, "name"), "if_exists", 1, "names", oldest, "ts",
	                          (json_int_t)(bin ? clock_real_ms() : 0))),
		NULL, err);
	if (rc == 0)
		log_info("table=%s.%s dropped %zu expired partitions", data_text(table, "db"),
		         data_text(table, "name"), json_array_size(oldest));
	return rc;
}

static int add(struct sql_server *server, const json_t *table, json_t *list, struct err *err)
{
	if (!json_array_size(list))
		return 0;
	return meta_submit(server->meta, META_ADD_PARTITIONS,
	                   guarded(table, META_ANY_DEFINITION,
	                           json_pack("{s:s, s:s, s:b, s:O}", "db", data_text(table, "db"),
	                                     "name", data_text(table, "name"), "if_not_exists", 1,
	                                     "partitions", list)),
	                   NULL, err);
}

/* Under the lock. NULL if a statement has changed its name, rules or zones since describe(). */
static const struct meta_table *unchanged(struct meta *m, const json_t *table)
{
	const struct meta_table *t = meta_table_by_id(m, data_get_int(table, "id", 0));
	_cleanup_json_ json_t *now = t && !t->discarded_ts ? describe(m, t) : NULL;
	return json_equal(now, table) ? t : NULL;
}

static int mark_expired(struct sql_server *server, const json_t *view, int64_t definition,
                        const char *until, struct err *err)
{
	return meta_submit(server->meta, META_ALTER_TABLE,
	                   guarded(view, definition,
	                           json_pack("{s:s, s:s, s:I, s:[{s:s, s:{s:s}}]}", "db",
	                                     data_text(view, "db"), "name", data_text(view, "name"),
	                                     "ts", (json_int_t)clock_real_ms(), "steps", "do",
	                                     "set", "properties", SQL_MV_EXPIRED, until)),
	                   NULL, err);
}

static int apply_condition(struct sql_server *server, const json_t *table, struct err *err)
{
	_cleanup_json_ json_t *zones = json_copy(json_object_get(table, "zones")), *excluded = NULL;
	add_zone(zones, data_get_bool(table, "unrecorded", false) ? SQL_WESTERNMOST : NULL);
	meta_rdlock(server->meta);
	const struct meta_table *t = meta_table_by_id(server->meta, data_get_int(table, "id", 0));
	int64_t definition = t ? t->definition : 0;
	meta_rdunlock(server->meta);
	if (sql_retention_excluded(server, table, zones, &excluded, err) < 0)
		return err->code;
	meta_rdlock(server->meta);
	bool due = json_array_size(excluded) && unchanged(server->meta, table);
	meta_rdunlock(server->meta);
	return due ? drop(server, table, definition, excluded, false, err) : 0;
}

static int maintain(struct sql_server *server, const json_t *table, struct err *err)
{
	struct sql_partition_clock clock;
	char until[TYPES_TIME_TEXT] = "";
	if (read_clock(table, (time_t)(clock_real_ms() / 1000), &clock, err) < 0)
		return err->code;
	meta_rdlock(server->meta);
	const struct meta_table *t = unchanged(server->meta, table);
	int64_t definition = t ? t->definition : 0;
	bool paused = data_get_bool(table, "paused", false);
	_cleanup_json_ json_t *old = t && !paused ? sql_partitions_old(server->meta, t, &clock)
	                                          : NULL,
			      *missing = t ? sql_partitions_new(t, &clock) : NULL;
	bool view = t && sql_is_materialized(t) && json_array_size(old);
	if (view)
		types_time_text(sql_partition_end(server->meta, t, data_text(old, "0")) * 1000000,
		                false, until);
	bool again = view && strcmp(until, ast_str(t->properties, SQL_MV_EXPIRED)) <= 0;
	meta_rdunlock(server->meta);
	if (!t)
		return 0;
	if (view && !again) {
		if (mark_expired(server, table, definition, until, err) < 0)
			return err->code;
		definition++; /* the mark is DDL too */
	}
	if (drop(server, table, definition, old, again, err) < 0 ||
	    add(server, table, missing, err) < 0)
		return err->code;
	return paused ? 0 : apply_condition(server, table, err);
}

void sql_maintain_partitions(struct sql_server *server)
{
	_cleanup_json_ json_t *tables = json_array();
	size_t at = 0;
	if (!meta_leads(server->meta))
		return;
	meta_rdlock(server->meta);
	for (const struct meta_table *t; (t = meta_next_table(server->meta, NULL, &at));)
		if (t->partitions && depends_on_time(t->properties))
			json_array_append_new(tables, describe(server->meta, t));
	meta_rdunlock(server->meta);
	DATA_EACH(table, tables) {
		struct err err = ERR_INIT;
		background_report(BACKGROUND_PARTITIONS,
		                  maintain(server, table, &err) < 0 ? &err : NULL, "%s.%s",
		                  data_text(table, "db"), data_text(table, "name"));
	}
}
