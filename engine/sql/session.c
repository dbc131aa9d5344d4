#include "engine/sql/auto_ids.h"
#include "engine/sql/defaults.h"
#include "engine/sql/hints.h"
#include "engine/sql/lake.h"
#include "engine/sql/materialized.h"
#include "engine/sql/session.h"

#include "engine/sql/audit.h"
#include "engine/sql/connections.h"
#include "engine/sql/infoschema.h"
#include "engine/sql/may.h"
#include "engine/dialect/mode.h"
#include "engine/sql/query.h"
#include "engine/sql/run.h"
#include "engine/sql/variables.h"
#include "engine/trino/trino.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

static int64_t made_of(const struct sql_session *s)
{
	if (strcmp(s->user, "root") == 0 || !s->server->meta)
		return 0;
	meta_rdlock(s->server->meta);
	const struct meta_account *a = meta_account(s->server->meta, s->user, false);
	int64_t made = a ? a->made : -1;
	meta_rdunlock(s->server->meta);
	return made;
}

void sql_session_become(struct sql_session *s, const char *user)
{
	(void)snprintf(s->user, sizeof(s->user), "%s", user);
	s->made = made_of(s);
}

int sql_session_check_user(struct sql_session *s, struct err *err)
{
	return made_of(s) == s->made ? 0
	                             : err_set(err, SQL_ERR(1045),
	                                       "Access denied; user " META_USER " was dropped",
	                                       META_USER_ARG(s->user));
}

int sql_session_new(struct sql_server *server, uint32_t connection_id, const char *user,
                    const char *peer, struct sql_session **ret, struct err *err)
{
	(void)err;
	struct sql_session *s = xcalloc(1, sizeof(*s));
	s->server = server;
	s->id = connection_id;
	sql_session_become(s, user);
	(void)snprintf(s->peer, sizeof(s->peer), "%s", peer);
	s->variables = map_new(free);
	s->user_variables = map_new(free);
	s->prepared = map_new(free);
	s->changed = map_new(NULL);
	sql_var_note_dialect(s);
	pthread_mutex_init(&s->lock, NULL);
	if (server->connections)
		sql_connections_add(server->connections, s->id, s, user, peer);
	*ret = s;
	return 0;
}

void sql_session_free(struct sql_session *s)
{
	if (!s)
		return;
	if (s->server->connections)
		sql_connections_del(s->server->connections, s->id, s);
	sql_txn_drop(&s->txn, s->server->meta, "the connection ended");
	map_free(s->variables);
	map_free(s->user_variables);
	map_free(s->prepared);
	map_free(s->changed);
	json_decref(s->roles);
	pthread_mutex_destroy(&s->lock);
	free(s);
}

void sql_session_reset(struct sql_session *s)
{
	sql_txn_drop(&s->txn, s->server->meta, "the connection was reset");
	map_free(s->variables);
	map_free(s->user_variables);
	map_free(s->prepared);
	s->prepared = map_new(free);
	s->variables = map_new(free);
	s->user_variables = map_new(free);
	sql_var_note_dialect(s);
	sql_connections_warehouse(s->server->connections, s->id, NULL);
}

void sql_session_on_kill(struct sql_session *s, void (*fn)(void *arg), void *arg)
{
	pthread_mutex_lock(&s->lock);
	s->on_kill = fn;
	s->on_kill_arg = arg;
	pthread_mutex_unlock(&s->lock);
}

void sql_session_kill(struct sql_session *s, bool connection)
{
	/* The larger first: who sees the statement killed must also see that the connection is. */
	if (connection)
		s->killed_connection = true;
	s->killed = true;
	if (!connection)
		return;
	pthread_mutex_lock(&s->lock);
	if (s->on_kill)
		s->on_kill(s->on_kill_arg);
	pthread_mutex_unlock(&s->lock);
}

bool sql_session_killed(struct sql_session *s, bool connection)
{
	return connection ? s->killed_connection : s->killed;
}

const char *sql_session_db(const struct sql_session *s)
{
	return s->db;
}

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

int sql_session_resolve(struct sql_session *s, const char *db, const char **ret, struct err *err)
{
	*ret = db && db[0] ? db : s->db;
	if (!*meta_db_name(*ret))
		return err_set(err, SQL_ERR(1046), "No database selected");
	return 0;
}

int sql_session_submit(struct sql_session *s, enum meta_command command, json_t *payload,
                       struct err *err)
{
	if (!payload)
		return err_set(err, SQL_ERR(1064), "a name or a text is not UTF-8");
	return meta_submit(s->server->meta, command, payload, NULL, err);
}

bool sql_server_password(struct sql_server *server, const char *user,
                         char out[SQL_PASSWORD_HASH_MAX])
{
	meta_rdlock(server->meta);
	const char *hash = meta_password_hash(server->meta, user);
	if (hash)
		(void)snprintf(out, SQL_PASSWORD_HASH_MAX, "%s", hash);
	meta_rdunlock(server->meta);
	return hash != NULL;
}

static int run(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
               struct err *err)
{
	int rc = sql_lake_run(s, st, sink, err);
	if (rc != SQL_NOT_MINE)
		return rc;
	switch (st->kind) {
#define X(NAME, name)              \
	case SQL_STATEMENT_##NAME: \
		return sql_run_##name(s, st, sink, err);
		SQL_STATEMENTS(X)
#undef X
	}
	return err_set(err, SQL_ERR(1105), "a statement of unknown kind");
}

/* Definitions take effect at once, and what was written before them with them, as in MySQL. */
static bool ends_transaction(const struct sql_statement *st)
{
	static const enum sql_statement_kind kinds[] = {
		SQL_STATEMENT_BEGIN,          SQL_STATEMENT_CREATE_DATABASE,
		SQL_STATEMENT_DROP_DATABASE,  SQL_STATEMENT_CREATE_TABLE,
		SQL_STATEMENT_DROP_TABLE,     SQL_STATEMENT_CREATE_VIEW,
		SQL_STATEMENT_DROP_VIEW,      SQL_STATEMENT_ALTER_TABLE,
		SQL_STATEMENT_TRUNCATE_TABLE, SQL_STATEMENT_RECOVER,
		SQL_STATEMENT_RESTORE,
	};
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		if (st->kind == kinds[i])
			return true;
	}
	return false;
}

/* What others may read of a statement in SHOW PROCESSLIST: never a password. */
static struct str shown(const struct sql_statement *st, struct str sql)
{
	if (st->rights && st->rights->password)
		return STR_LIT("CREATE OR ALTER USER ***");
	for (size_t i = 0; i < st->sets.n; i++) {
		if (st->sets.v[i].kind == SQL_SET_PASSWORD)
			return STR_LIT("SET PASSWORD = ***");
	}
	return sql_without_secrets(sql);
}

static unsigned modes(struct sql_session *s)
{
	autofree char *value = NULL;
	unsigned ret = 0;
	if (sql_var_get(s, "sql_mode", SQL_SCOPE_SESSION, &value, NULL, NULL) == 0)
		(void)sql_mode_parse(value, &ret,
		                     NULL); /* one of an older version: as if not set */
	return ret;
}

bool sql_session_rewrites(struct sql_session *s)
{
	autofree char *mode = NULL;
	(void)sql_var_get(s, "materialized_view_rewrite_mode", SQL_SCOPE_SESSION, &mode, NULL,
	                  NULL);
	return sql_session_bool(s, "enable_materialized_view_rewrite") &&
	       !(mode && strcasecmp(mode, "disable") == 0);
}

/* root's plans are of the database alone; another's are his own, and those that an UPDATE was allowed are no SELECT's. */
static const char *scope(struct sql_session *s)
{
	bool cached = sql_session_bool(s, "enable_query_cache"); /* which plans otherwise */
	bool plain = !sql_session_rewrites(s);
	if (!cached && !plain && strcmp(s->user, "root") == 0)
		return s->db;
	autofree char *roles = s->roles ? json_dumps(s->roles, JSON_COMPACT) : NULL;
	(void)snprintf(s->scope, sizeof(s->scope), "%s\001%s\001%016llx%d%s", s->db, s->user,
	               (unsigned long long)(roles ? str_hash(str_of(roles), 0) : 0),
	               cached + 2 * plain, s->changes_table ? "\001" : "");
	return s->scope;
}

static void use_caches(struct sql_session *s, struct sql_query_context *cx)
{
	uint64_t one_in = (uint64_t)sql_session_int(s, "roost_query_cache_verify", 0);
	cx->cached = true;
	cx->cache = (struct coord_cache){
		.store = s->server->cache,
		.least_rows = sql_session_int(s, "roost_query_cache_rows", 0),
		.entry_rows = sql_session_int(s, "query_cache_entry_max_rows", 0),
		.entry_bytes = sql_session_int(s, "query_cache_entry_max_bytes", 0),
		.verify = one_in && str_hash(str_of(s->query_id), 0) % one_in == 0
	};
	cx->keep_results = !cx->cache.verify && sql_session_bool(s, "roost_enable_result_cache");
}

static void copy_variable(struct sql_session *s, const char *name, char *to, size_t size)
{
	autofree char *value = NULL;
	(void)sql_var_get(s, name, SQL_SCOPE_SESSION, &value, NULL, NULL);
	(void)snprintf(to, size, "%s", value ? value : "");
}

struct sql_query_context sql_session_context(struct sql_session *s)
{
	pthread_mutex_lock(&s->lock);
	fd_random_hex(s->query_id, 16);
	pthread_mutex_unlock(&s->lock);
	struct sql_query_context cx = {
		.server = s->server,
		.session = s,
		.db = s->db,
		.user = s->user,
		.scope = scope(s),
		.query_id = s->query_id,
		.query_timeout_ms = 1000 * sql_session_int(s, "query_timeout", 300),
		.plan_seed = (uint64_t)sql_session_int(s, "roost_plan_seed", 0),
		.pending_timeout_ms =
			1000 * sql_session_int(s, "query_queue_pending_timeout_second", 300),
		.mem_limit = sql_session_int(s, "query_mem_limit", 0),
		.connection_id = s->id,
		.modes = modes(s),
		.keep_profile = sql_session_bool(s, "enable_profile"),

		.big_query_ms = sql_session_ms(s, "big_query_profile_threshold"),
	};
	copy_variable(s, "time_zone", cx.zone, sizeof(cx.zone));
	copy_variable(s, "resource_group", cx.group, sizeof(cx.group));
	copy_variable(s, "warehouse", cx.warehouse, sizeof(cx.warehouse));
	if (sql_session_bool(s, "enable_query_cache"))
		use_caches(s, &cx);
	return cx;
}

struct sql_query_context sql_session_write_context(struct sql_session *s)
{
	enum { UNSET = 14400 }; /* then query_timeout holds for writes, too */
	struct sql_query_context cx = sql_session_context(s);
	int64_t seconds = sql_session_int(s, "insert_timeout", UNSET);
	if (seconds != UNSET || map_get(s->variables, "insert_timeout"))
		cx.query_timeout_ms = 1000 * seconds;
	return cx;
}

static void begins(struct sql_session *s, struct str sql)
{
	s->said = sql;
	if (s->server->connections)
		sql_connections_doing(s->server->connections, s->id, sql, meta_db_name(s->db));
}

/* SQL_NOT_MINE: it has to be read. */
static int run_known(struct sql_session *s, struct str sql, struct sql_sink *sink, struct err *err)
{
	struct sql_known known;
	if (map_get(s->variables, "sql_select_limit") ||
	    !sql_query_known(s->server, scope(s), modes(s), sql, &known))
		return SQL_NOT_MINE;
	struct sql_query_context cx = sql_session_context(s);
	begins(s, sql);
	if (!cx.plan_seed)
		return sql_query_run_known(&cx, sql, &known, sink, err);
	sql_known_clear(&known);
	return SQL_NOT_MINE;
}

static void ended(struct sql_session *s, bool query, int rc, int64_t from)
{
	struct sql_connections *c = s->server->connections;
	if (!c)
		return;
	sql_connections_doing(c, s->id, (struct str){ NULL, 0 }, meta_db_name(s->db));
	sql_connections_count(c, query, rc < 0, (double)(clock_mono_us() - from) / 1e6);
}

static int run_text(struct sql_session *s, struct str sql, struct sql_sink *sink, struct err *err)
{
	_cleanup_(sql_statement_freep) struct sql_statement *st = NULL;
	struct sql_hints hints = { 0 };
	int64_t from = clock_mono_us();
	s->killed = s->killed_connection;
	int rc = sql_has_hints(sql) ? SQL_NOT_MINE : run_known(s, sql, sink, err);
	if (rc != SQL_NOT_MINE) {
		ended(s, true, rc, from);
		return rc;
	}
	rc = sql_statement_parse(sql, s->db[0] ? s->db : NULL, &st, err);
	if (rc < 0)
		return rc;
	begins(s, shown(st, sql));
	bool trino = s->trino;
	rc = sql_may_run(s, st, err);
	if (rc == 0 && s->txn.open && ends_transaction(st))
		rc = sql_txn_commit(&s->txn, s->server->meta, err);
	if (rc == 0)
		rc = sql_hints_begin(s, sql, &hints, err);
	if (rc == 0)
		rc = run(s, st, sink, err);
	sql_hints_end(s, &hints);
	if (rc < 0 || st->kind != SQL_STATEMENT_SET) /* only an OK tells the client */
		s->trino = trino;
	s->changes_db = s->changes_table = NULL;
	ended(s,
	      st->kind == SQL_STATEMENT_QUERY || st->kind == SQL_STATEMENT_INSERT ||
	              st->kind == SQL_STATEMENT_EXECUTE,
	      rc, from);
	return rc;
}

static int run_audited(struct sql_session *s, struct str sql, typeof(run_text) *how,
                       struct sql_sink *sink, struct err *err)
{
	struct sql_sink *outer = s->client;
	s->client = sink;
	int rc = s->server->audit ? sql_audit_run(s, sql, sink, how, err) : how(s, sql, sink, err);
	s->client = outer;
	if (rc < 0)
		(void)meta_shown(err->msg);
	return rc;
}

int sql_session_run(struct sql_session *s, struct str sql, struct sql_sink *sink, struct err *err)
{
	return run_audited(s, sql, run_text, sink, err);
}

bool sql_session_speaks_trino(struct sql_session *s)
{
	return s && s->trino;
}

int sql_session_split(struct sql_session *s, struct str *rest, struct str *ret, struct err *err)
{
	return s->trino ? trino_split(rest, ret) : sql_split(rest, ret, err);
}

int sql_session_translate(struct sql_session *s, struct str *sql, struct buf *to, struct err *err)
{
	int rc = s->trino ? trino_translate(*sql, NULL, to, err) : 0;
	*sql = s->trino ? buf_str(to) : *sql;
	return rc;
}

static int run_said(struct sql_session *s, struct str sql, struct sql_sink *sink, struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	struct str ours = sql;
	int rc = sql_session_translate(s, &ours, &text, err);
	if (rc == 0)
		rc = run_text(s, ours, sink, err);
	if (text.p && s->said.p == text.p)
		s->said = sql_without_secrets(sql);
	return rc;
}

int sql_session_run_said(struct sql_session *s, struct str sql, struct sql_sink *sink,
                         struct err *err)
{
	return run_audited(s, sql, run_said, sink, err);
}

int sql_run_query(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                  struct err *err)
{
	_cleanup_buf_ struct buf rewritten = BUF_INIT(SQL_TEXT_MAX),
				 limited = BUF_INIT(SQL_TEXT_MAX);
	struct str text = st->query;
	if (sql_variables_limit(s, text, &limited))
		text = (struct str){ buf_cstr(&limited), limited.len };
	int rc = sql_literal_select(s, text, sink, err);
	if (rc == SQL_NOT_MINE)
		rc = sql_infoschema_select(s, text, sink, err);
	if (rc == SQL_INFOSCHEMA_REWRITE) {
		rc = sql_infoschema_rewrite(s, text, &rewritten, err);
		text = (struct str){ buf_cstr(&rewritten), rewritten.len };
		if (rc == 0)
			rc = SQL_NOT_MINE;
	}
	if (rc != SQL_NOT_MINE)
		return rc;
	struct sql_query_context cx = sql_session_context(s);
	cx.rewrites = sql_session_rewrites(s);
	return sql_query_run(&cx, text, SQL_QUERY_SELECT, sink, err);
}

int sql_run_explain(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                    struct err *err)
{
	struct sql_query_context cx = sql_session_context(s);
	cx.rewrites = sql_session_rewrites(s);
	return sql_query_run(&cx, st->query, st->analyze ? SQL_QUERY_ANALYZE : SQL_QUERY_EXPLAIN,
	                     sink, err);
}

int sql_run_insert(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                   struct err *err)
{
	const char *db = NULL;
	if (st->files)
		return sql_unload(s, st, sink, err);
	int rc = sql_session_resolve(s, st->db, &db, err);
	if (rc < 0)
		return rc;
	rc = sql_check_materialized(s->server, db, st->name, false, err);
	if (rc < 0)
		return rc;
	struct sql_query_context cx = sql_session_write_context(s);
	uint64_t rows = 0;
	cx.rewrites = sql_session_rewrites(s) && !st->overwrite;
	if (st->number)
		cx.query_timeout_ms = 1000 * st->number;
	autofree char *label = st->label   ? xstrdup(st->label)
	                       : *s->label ? xstrdup(s->label)
	                                   : xasprintf("insert_%s", cx.query_id);
	struct sql_insert insert = {
		.db = db,
		.table = st->name,
		.columns = (const char *const *)st->names.v,
		.n = st->names.n,
		.query = st->query,
		.label = label,
		.replace = st->overwrite,
		.by_name = st->by_name,
		.lenient =
			st->lenient || !(st->strict || sql_session_bool(s, "enable_insert_strict")),
		.partitions = st->partitions,
		.dynamic = st->overwrite && sql_session_bool(s, "dynamic_overwrite"),
		.within = s->txn.open ? &s->txn : NULL
	};
	_cleanup_buf_ struct buf counted = BUF_INIT(SQL_TEXT_MAX), filled = BUF_INIT(SQL_TEXT_MAX);
	autofree const char **names = xcalloc(st->names.n + 1, sizeof(char *));
	autofree char *column = NULL;
	rc = sql_insert_defaults(s->server, &insert, &filled, err);
	if (rc == 0)
		rc = sql_insert_ids(s->server, &insert, &counted, names, &column, err);
	if (rc == 0)
		rc = sql_query_insert(&cx, &insert, &rows, err);
	if (rc < 0)
		return rc;
	autofree char *info = xasprintf("{'label':'%s', 'status':'%s'}", label,
	                                s->txn.open ? "PREPARED" : "VISIBLE");
	return sink->ok(sink, rows, info, err);
}

int sql_run_nothing(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                    struct err *err)
{
	(void)s;
	(void)st;
	return sink->ok(sink, 0, NULL, err);
}

int sql_run_use(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                struct err *err)
{
	int rc = st->db ? enter(s, st->db, err) : sql_session_use(s, st->name, err);
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}

int sql_run_kill(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                 struct err *err)
{
	const struct sql_server *server = s->server;
	struct sql_connections *c = server->connections;
	uint32_t id = (uint32_t)st->number;
	/* Another's is as good as none to who may not. */
	bool all = sql_is_operator(s), may = c && (all || sql_connections_is_of(c, id, s->user));
	if (st->name)
		return c && sql_connections_kill_query(c, st->name, all ? NULL : s->user)
		               ? sink->ok(sink, 0, NULL, err)
		               : err_set(err, SQL_ERR(1094),
		                         "Unknown query id: %.40s (it has ended, or runs at "
		                         "another FE)",
		                         st->name);
	if ((!may || !sql_connections_kill(c, id, !st->kill_query)) &&
	    (!server->kill_elsewhere ||
	     !server->kill_elsewhere(server->kill_arg, id, !st->kill_query, all ? NULL : s->user)))
		return err_set(err, SQL_ERR(1094), "Unknown thread id: %lld",
		               (long long)st->number);
	return sink->ok(sink, 0, NULL, err);
}
