#include "engine/sql/session/session.h"

#include "engine/catalog/meta/forward.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/session/connections.h"
#include "engine/sql/session/driver.h"
#include "engine/sql/session/authorize.h"
#include "engine/parser/dialect/mode.h"
#include "engine/sql/session/query.h"
#include "engine/sql/session/resume.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/scope_priv.h"
#include "engine/sql/session/stop.h"
#include "engine/parser/trino/trino.h"
#include "engine/sql/session/temporary.h"
#include "engine/parser/trino/quoting.h"
#include "engine/sql/session/escapes.h"
#include "engine/sql/session/background.h"
#include "engine/catalog/state/access/secret.h"
#include "engine/parser/dialect/seal.h"
#include "engine/catalog/state/access/account_status.h"
#include "engine/parser/grammar/standard.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

static int64_t made_of(const struct sql_session *s, const char *user)
{
	if (strcmp(user, "root") == 0 || !s->server->meta)
		return 0;
	meta_rdlock(s->server->meta);
	const struct meta_account *a = meta_account(s->server->meta, user, false);
	int64_t made = a ? a->made : -1;
	meta_rdunlock(s->server->meta);
	return made;
}

void sql_session_become(struct sql_session *s, const char *user)
{
	(void)snprintf(s->user, sizeof(s->user), "%s", user);
	s->made = made_of(s, s->user);
}

static int check_account(const struct sql_session *s, const char *user, int64_t made,
                         struct err *err)
{
	if (made_of(s, user) != made)
		return err_set(err, SQL_ERR(1045), "Access denied; user " META_USER " was dropped",
		               META_USER_ARG(user));
	return strcmp(user, "root") == 0 || !s->server->meta
	               ? 0
	               : meta_check_unlocked(s->server->meta, user, err);
}

int sql_session_check_user(struct sql_session *s, struct err *err)
{
	int rc = check_account(s, s->user, s->made, err);
	if (rc == 0 && s->impersonated_by_role)
		rc = meta_check_no_administrator(s->server->meta, s->user, err);
	return rc == 0 && *s->impersonator
	               ? check_account(s, s->impersonator, s->impersonator_made, err)
	               : rc;
}

struct sql_session *sql_background_session(struct sql_server *server, const char *user,
                                           const char *peer)
{
	struct sql_session *s = xcalloc(1, sizeof(*s));
	s->server = server;
	sql_session_become(s, user);
	(void)snprintf(s->peer, sizeof(s->peer), "%s", peer);
	s->variables = map_new(free);
	s->user_variables = map_new(free);
	s->prepared = map_new(free);
	s->changed = map_new(NULL);
	sql_var_note_login(s);
	pthread_mutex_init(&s->lock, NULL);
	return s;
}

static void copy_texts(const struct map *from, struct map *to)
{
	const char *name;
	void *text;
	for (size_t at = 0; map_next(from, &at, &name, &text);)
		map_put(to, name, xstrdup(text));
}

struct sql_session *sql_background_copy(const struct sql_session *from, const char *peer)
{
	struct sql_session *s = sql_background_session(from->server, from->user, peer);
	s->made = from->made;
	memcpy(s->impersonator, from->impersonator, sizeof(s->impersonator));
	s->impersonator_made = from->impersonator_made;
	s->impersonated_by_role = from->impersonated_by_role;
	s->roles = json_deep_copy(from->roles);
	s->groups = json_deep_copy(from->groups);
	memcpy(s->db, from->db, sizeof(s->db));
	copy_texts(from->variables, s->variables);
	copy_texts(from->user_variables, s->user_variables);
	return s;
}

int sql_session_new(struct sql_server *server, uint32_t connection_id, const char *user,
                    const char *peer, struct sql_session **ret, struct err *err)
{
	(void)err;
	struct sql_session *s = sql_background_session(server, user, peer);
	s->id = connection_id;
	if (server->connections)
		sql_connections_add(server->connections, s->id, s, user, peer);
	*ret = s;
	return 0;
}

void sql_session_set_groups(struct sql_session *s, const json_t *groups)
{
	json_decref(s->groups);
	s->groups = json_deep_copy(groups);
}

static void roll_back(struct sql_session *s, const char *why)
{
	sql_driver_abandoned += s->txn.parts.n > 0;
	s->autocommitted = 0;
	sql_audit_rollback(s, why);
	sql_txn_drop(&s->txn, s->server->meta, why);
}

void sql_session_free(struct sql_session *s)
{
	if (!s)
		return;
	if (s->server->connections)
		sql_connections_del(s->server->connections, s->id, s);
	roll_back(s, "the connection ended");
	sql_temporary_drop_all(s);
	map_free(s->variables);
	map_free(s->user_variables);
	map_free(s->prepared);
	map_free(s->changed);
	json_decref(s->roles);
	json_decref(s->groups);
	json_decref(s->warnings);
	pthread_mutex_destroy(&s->lock);
	free(s);
}

void sql_session_reset(struct sql_session *s)
{
	roll_back(s, "the connection was reset");
	s->next_access = SQL_ACCESS_DEFAULT;
	s->last_insert_id = 0;
	sql_temporary_drop_all(s);
	map_free(s->variables);
	map_free(s->user_variables);
	map_free(s->prepared);
	s->prepared = map_new(free);
	s->variables = map_new(free);
	s->user_variables = map_new(free);
	sql_var_note_login(s);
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

void sql_session_resume(struct sql_session *s)
{
	s->killed = s->killed_connection;
}

bool sql_session_killed(struct sql_session *s, bool connection)
{
	return connection ? s->killed_connection : s->killed;
}

bool sql_session_should_stop(void *session)
{
	return sql_session_killed(session, false);
}

const char *sql_session_db(const struct sql_session *s)
{
	return s->db;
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
		return err_set(err, SQL_ERR(1064), "An index name or comment is not valid UTF-8");
	if (json_object_get(payload, "is") && meta_secret_enabled()) {
		json_object_set_new(payload, "is", json_deep_copy(json_object_get(payload, "is")));
		sql_seal_definition(json_object_get(payload, "is"));
	}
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

bool sql_session_rewrites(struct sql_session *s)
{
	autofree char *mode = NULL;
	(void)sql_var_get(s, "materialized_view_rewrite_mode", SQL_SCOPE_SESSION, &mode, NULL,
	                  NULL);
	return sql_session_bool(s, "enable_materialized_view_rewrite") &&
	       !(mode && strcasecmp(mode, "disable") == 0);
}

/* A first run that reads fewer rows would notice the cache's extra stage. */
enum { CACHE_SCAN_ROWS = 5000000 };

static void use_caches(struct sql_session *s, struct sql_query_context *cx)
{
	autofree char *mode = sql_session_text(s, "enable_query_cache");
	if (strcmp(mode, "false") == 0)
		return;
	const int64_t rows = sql_session_int(s, "roost_query_cache_rows", -1); /* -1 is auto. */
	const bool asked = strcmp(mode, "true") == 0, sized = rows >= 0;
	cx->cached = true;
	cx->cache = (struct coord_cache){
		.store = s->server->cache,
		.least_rows = sized ? rows : SQL_CACHE_LEAST_ROWS,
		.entry_rows = sql_session_int(s, "query_cache_entry_max_rows", 0),
		.entry_bytes = sql_session_int(s, "query_cache_entry_max_bytes", 0),
		.scan_rows = asked || sized ? 0 : CACHE_SCAN_ROWS,
		.adaptive = !sized,
	};
	cx->cache.defers = !sized && s->server->refiner && !*s->temporary;
	cx->keep_results = sql_session_bool(s, "roost_enable_result_cache");
}

static void copy_variable(struct sql_session *s, const char *name, char *to, size_t size)
{
	autofree char *value = NULL;
	(void)sql_var_get(s, name, SQL_SCOPE_SESSION, &value, NULL, NULL);
	(void)snprintf(to, size, "%s", value ? value : "");
}

struct sql_query_context sql_session_settings(struct sql_session *s)
{
	struct sql_query_context cx = {
		.server = s->server,
		.session = s,
		.db = s->db,
		.user = s->user,
		.query_id = s->query_id,
		.began_us = clock_mono_us(),
		.query_timeout_ms = 1000 * sql_session_int(s, "query_timeout", 300),
		.preagg_rows = sql_session_int(s, "roost_scan_aggregation_rows", 0),
		.summaries = summaries(s),
		.disabled_rules = disabled_rules(s),
		.plan_seed = (uint64_t)sql_session_int(s, "roost_plan_seed", 0),
		.pending_timeout_ms =
			1000 * sql_session_int(s, "query_queue_pending_timeout_second", 300),
		.mem_limit = sql_session_int(s, "query_mem_limit", 0),
		.connection_id = s->id,
		.txn = s->txn.open ? &s->txn : NULL,
		.binding = s->binding,
		.modes = modes(s),
		.keep_profile = sql_session_bool(s, "enable_profile"),

		.big_query_ms = sql_session_ms(s, "big_query_profile_threshold"),
	};
	copy_variable(s, "time_zone", cx.zone, sizeof(cx.zone));
	copy_variable(s, "resource_group", cx.group, sizeof(cx.group));
	copy_variable(s, "warehouse", cx.warehouse, sizeof(cx.warehouse));
	use_caches(s, &cx);
	return cx;
}

void sql_session_new_query(struct sql_session *s, struct sql_query_context *cx)
{
	pthread_mutex_lock(&s->lock);
	fd_random_hex(s->query_id, 16);
	pthread_mutex_unlock(&s->lock);
	const uint64_t one_in = (uint64_t)sql_session_int(s, "roost_query_cache_verify", 0);
	if (cx->cached && one_in && str_hash(str_of(s->query_id), 0) % one_in == 0) {
		cx->cache.verify = true;
		cx->cache.defers = cx->keep_results = false;
	}
}

struct sql_query_context sql_session_context(struct sql_session *s)
{
	struct sql_query_context cx = sql_session_settings(s);
	sql_session_new_query(s, &cx);
	return cx;
}

struct sql_query_context sql_session_write_context(struct sql_session *s)
{
	struct sql_query_context cx = sql_session_context(s);
	cx.query_timeout_ms = 1000 * sql_session_int(s, "insert_timeout", 14400);
	return cx;
}

bool sql_session_speaks_trino(struct sql_session *s)
{
	return s && s->dialect != SQL_DIALECT_STARROCKS;
}

bool sql_session_autocommits(struct sql_session *s)
{
	/* Only the session's own value counts: a global one would also hold for jobs, which never commit. */
	return !s || !str_eqs(str_of(map_get(s->variables, "autocommit")), "false");
}

bool sql_session_in_transaction(const struct sql_session *s)
{
	return s && s->txn.open;
}

int sql_session_check_quoting(const struct sql_session *s, struct str sql, struct err *err)
{
	const bool trino = s->dialect != SQL_DIALECT_STARROCKS;
	return trino || s->told_no_escapes ? trino_check_quoting(sql, !trino, err) : 0;
}

int sql_session_split(struct sql_session *s, struct str *rest, struct str *ret, struct err *err)
{
	if (sql_session_check_quoting(s, *rest, err) < 0)
		return SQL_ERR(1064);
	if (sql_session_speaks_trino(s))
		return trino_split(rest, ret);
	const int rc = sql_split(rest, ret, err);
	if (rc <= 0)
		return rc;
	/* The statement loses the comments at its end. */
	const struct str whole = { ret->p, (size_t)(rest->p - ret->p) };
	if (memchr(ret->p + ret->len, '#', whole.len - ret->len) && modes(s) & SQL_MODE_STANDARD &&
	    sql_standard_check_comments(whole, err) < 0)
		return SQL_ERR(1064);
	return rc;
}

int sql_run_nothing(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                    struct err *err)
{
	(void)s;
	(void)st;
	return sink->ok(sink, 0, NULL, err);
}

static bool note_killed(void *outcome, const json_t *answer)
{
	const bool done = data_get_bool(answer, "done", false);
	return done && json_object_update_new(outcome, json_deep_copy(answer)) == 0;
}

/* An FE answers quickly, so it is asked again for as long as the killed statement's commit runs. */
static bool kill_query(const struct sql_server *server, const char *query_id, const char *user)
{
	const struct deadline by = deadline_in(SQL_COMMIT_WAIT_MS);
	_cleanup_json_ json_t *question =
		json_pack("{s:s, s:o*}", "query_id", query_id, "user", json_string(user));
	const bool can_ask = question && (!user || json_object_get(question, "user"));
	for (bool again = false;; again = true) {
		_cleanup_json_ json_t *outcome =
			sql_connections_kill_query(server->connections, query_id, user);
		if (can_ask && !data_get_bool(outcome, "done", false))
			meta_ask_others(server->meta, SQL_KILL_QUERY, question,
			                deadline_in(META_ASK_MS), note_killed, outcome);
		if (!data_get_bool(outcome, "committing", false) || deadline_passed(by))
			return again || data_get_bool(outcome, "done", false);
	}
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
		return c && kill_query(server, st->name, all ? NULL : s->user)
		               ? sink->ok(sink, 0, NULL, err)
		               : err_set(err, SQL_ERR(1094),
		                         "Unknown query id: %.40s (it has ended, or its FE did not "
		                         "answer)",
		                         st->name);
	if ((!may || !sql_connections_kill(c, id, !st->kill_query)) &&
	    (!server->kill_elsewhere ||
	     !server->kill_elsewhere(server->kill_arg, id, !st->kill_query, all ? NULL : s->user)))
		return err_set(err, SQL_ERR(1094), "Unknown thread id: %lld",
		               (long long)st->number);
	if (may)
		(void)sql_connections_await_commit(c, id, SQL_COMMIT_WAIT_MS);
	return sink->ok(sink, 0, NULL, err);
}
