#include "engine/sql/admin/startup.h"

#include "engine/catalog/state/frontends.h"
#include "engine/parser/dialect/zone.h"
#include "engine/sql/session/session.h"
#include "lib/base/log.h"

/* What fe.conf says of a global variable holds from each start on, as if it
 * were SET GLOBAL. */
static int set_variable(struct meta *m, const char *name, int64_t value, struct err *err)
{
	autofree char *text = xasprintf("%lld", (long long)value);
	if (value == 0)
		return 0;
	meta_rdlock(m);
	const char *now = meta_variable(m, name);
	bool same = now && strcmp(now, text) == 0;
	meta_rdunlock(m);
	if (same)
		return 0;
	return meta_submit(m, META_SET_VARIABLE,
	                   json_pack("{s:s, s:s}", "name", name, "value", text), NULL, err);
}

static int protect_root(struct meta *m, struct err *err)
{
	const char *password = getenv("ROOST_INITIAL_ROOT_PASSWORD");
	char hash[SQL_PASSWORD_HASH_MAX] = "";
	struct sql_server server = { .meta = m };
	if (!password || !*password || (sql_server_password(&server, "root", hash) && *hash))
		return 0;
	sql_password_hash(password, hash);
	return meta_submit(m, META_SET_PASSWORD,
	                   json_pack("{s:s, s:s}", "user", "root", "hash", hash), NULL, err);
}

int sql_startup_apply(struct meta *m, const struct conf_fe *conf, struct err *err)
{
	if (protect_root(m, err) < 0 ||
	    set_variable(m, "query_timeout", conf->query_timeout_s, err) < 0)
		return err->code;
	return set_variable(m, "query_queue_pending_timeout_second", conf->pending_timeout_s, err);
}

void sql_startup_zone(struct meta *m)
{
	const char *tz = getenv("TZ");
	autofree char *zone = NULL;
	struct err err = ERR_INIT;
	if (!tz || !*tz || !meta_leads(m))
		return;
	tz += *tz == ':';
	if (sql_zone_parse(strcmp(tz, "Etc/UTC") == 0 ? "UTC" : tz, &zone, &err) < 0) {
		log_warn("TZ has no effect: %s", err.msg);
		return;
	}
	meta_rdlock(m);
	const char *stored = meta_variable(m, "time_zone");
	bool is_new = !stored && !meta_next_db(m, &(size_t){ 0 });
	autofree char *current = xstrdup(stored ? stored : "UTC");
	meta_rdunlock(m);
	if (strcmp(zone, current) == 0)
		return;
	if (!is_new)
		log_warn("TZ is %s, but this cluster keeps its time zone %s; change it with SET "
		         "GLOBAL time_zone",
		         zone, current);
	else if (meta_submit(m, META_SET_VARIABLE,
	                     json_pack("{s:s, s:s}", "name", "time_zone", "value", zone), NULL,
	                     &err) < 0)
		log_warn("could not set time_zone from TZ: %s", err.msg);
}
