/* USE and COM_INIT_DB. */
#include "engine/sql/query/external/lake.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/connections.h"
#include "engine/sql/session/run.h"
#include "lib/data/json.h"

static bool database_exists(struct sql_session *s, const char *db)
{
	if (str_caseeqs(str_of(db), "information_schema"))
		return true;
	meta_rdlock(s->server->meta);
	bool there = meta_has_db(s->server->meta, db) && sql_sees_db(s, db);
	meta_rdunlock(s->server->meta);
	return there;
}

/* Naming the catalog that it is in leaves it in its database. */
static int enter(struct sql_session *s, const char *db, struct err *err)
{
	bool external = meta_is_external(db);
	if (external && sql_lake_check_db(s, db, err) < 0)
		return err_set(err, err->code, "%s", meta_shown(err->msg));
	if (strlen(db) >= sizeof(s->db) || (!external && *db && !database_exists(s, db)))
		return err_set(err, SQL_ERR(1049), "Unknown database '%s'", meta_db_name(db));
	if (*meta_db_name(db) || !str_eq(meta_catalog_name(db), meta_catalog_name(s->db)))
		(void)snprintf(s->db, sizeof(s->db), "%s", db);
	if (s->server->connections)
		sql_connections_doing(s->server->connections, s->id, (struct str){ NULL, 0 },
		                      meta_db_name(s->db));
	return 0;
}

int sql_session_use(struct sql_session *s, const char *db, struct err *err)
{
	/* COM_INIT_DB and USE also change catalog and warehouse in StarRocks. */
	if (strncasecmp(db, "warehouse ", 10) == 0)
		return sql_var_set(s, "warehouse", SQL_SCOPE_SESSION, db + 10, err);
	const char *dot = strchr(db, '.');
	autofree char *first = xstrndup(db, strcspn(db, "."));
	_cleanup_json_ json_t *catalog =
		dot && !database_exists(s, db)
			? meta_definition(s->server->meta, META_CATALOG, str_of(first))
			: NULL;
	autofree char *in = strncasecmp(db, "catalog ", 8) == 0 ? meta_db_in(db + 8, "", NULL)
	                    : catalog || (dot && strcmp(first, META_DEFAULT_CATALOG) == 0)
	                            ? meta_db_in(first, dot + 1, NULL)
	                            : meta_db_in(NULL, db, s->db);
	return *db ? enter(s, in, err) : err_set(err, SQL_ERR(1049), "Unknown database ''");
}

int sql_run_use(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                struct err *err)
{
	int rc = st->db ? enter(s, st->db, err) : sql_session_use(s, st->name, err);
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}
