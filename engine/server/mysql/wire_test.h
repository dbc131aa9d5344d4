/* What the tests of the protocol share: sessions that stand in for sql/. */
#ifndef ROOST_ENGINE_WIRE_WIRE_TEST_H
#define ROOST_ENGINE_WIRE_WIRE_TEST_H

#include <stdatomic.h>
#include <stdio.h>

#include "engine/sql/session/settings.h"
#include "engine/parser/dialect/lex.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/session/driver.h"
#include "engine/sql/session/charset.h"
#include "engine/sql/session/connections.h"
#include "engine/sql/session/resume.h"
#include "engine/sql/session/session.h"
#include "lib/base/clock.h"
#include "lib/base/mem.h"

/* Sessions of canned answers stand in for sql/: the protocol alone is under test. */
struct sql_session {
	uint32_t id;
	struct sql_server *server;
	char db[64];
	atomic_bool killed, gone;
	bool changed;
	void (*on_kill)(void *arg);
	void *arg;
};
static char root_hash[SQL_PASSWORD_HASH_MAX];
static atomic_int wait_timeout = 600, sleeping;

int sql_session_new(struct sql_server *server, uint32_t id, const char *user, const char *peer,
                    struct sql_session **ret, struct err *err)
{
	(void)err;
	struct sql_session *s = xcalloc(1, sizeof(*s));
	s->id = id;
	s->server = server;
	sql_connections_add(server->connections, id, s, user, peer);
	*ret = s;
	return 0;
}

void sql_session_set_groups(struct sql_session *s, const json_t *groups)
{
	(void)s, (void)groups;
}

void sql_audit_comment(struct sql_session *s, const char *from, struct str statement)
{
	(void)s, (void)from, (void)statement;
}

char *sql_audit_take_comment(struct sql_session *s)
{
	(void)s;
	return NULL;
}

void sql_audit_restore_comment(struct sql_session *s, const char *comment)
{
	(void)s, (void)comment;
}

void sql_audit_refused(struct sql_server *server, const char *user, const char *peer)
{
	(void)server, (void)user, (void)peer;
}

void sql_session_free(struct sql_session *s)
{
	if (!s)
		return;
	sql_connections_del(s->server->connections, s->id, s);
	free(s);
}

int sql_session_use(struct sql_session *s, const char *db, struct err *err)
{
	if (strcmp(db, "none") == 0)
		return err_set(err, SQL_ERR(1049), "Unknown database 'none'");
	(void)snprintf(s->db, sizeof(s->db), "%s", db);
	return 0;
}

void sql_session_kill(struct sql_session *s, bool connection)
{
	if (connection)
		s->gone = true;
	s->killed = true;
	if (connection)
		s->on_kill(s->arg);
}

int sql_session_check_user(struct sql_session *s, struct err *err)
{
	(void)s;
	(void)err;
	return 0;
}

void sql_session_resume(struct sql_session *s)
{
	s->killed = s->gone;
}

bool sql_session_killed(struct sql_session *s, bool connection)
{
	return connection ? s->gone : s->killed;
}

void sql_session_on_kill(struct sql_session *s, void (*fn)(void *arg), void *arg)
{
	s->on_kill = fn;
	s->arg = arg;
}

void sql_session_reset(struct sql_session *s)
{
	s->killed = false;
}

bool sql_session_changes(struct sql_session *s, sql_change_fn told, void *arg)
{
	if (!s->changed)
		return false;
	told(arg, NULL, "new");
	told(arg, "autocommit", "OFF");
	s->changed = false;
	return true;
}

int64_t sql_setting(const struct sql_server *server, enum sql_setting which)
{
	(void)server;
	return which == SQL_PASSWORD_REUSE;
}

int64_t sql_session_int(struct sql_session *s, const char *variable, int64_t absent)
{
	(void)s;
	return strcmp(variable, "wait_timeout") == 0 ? wait_timeout : absent;
}

bool sql_server_password(struct sql_server *server, const char *user,
                         char out[SQL_PASSWORD_HASH_MAX])
{
	(void)server;
	memcpy(out, root_hash, sizeof(root_hash));
	return strcmp(user, "root") == 0;
}

static int one_text(struct sql_sink *sink, const char *name, struct sql_cell cell, struct err *err)
{
	struct sql_column column = { .name = name, .type = SQL_TYPE_VARCHAR };
	int rc = sink->columns(sink, &column, 1, err);
	if (rc == 0)
		rc = sink->row(sink, &cell, 1, err);
	return rc < 0 ? rc : sink->done(sink, err);
}

static const struct sql_column columns[] = {
	{ "b", SQL_TYPE_BOOL, 0, 0, false, 0, 0 },
	{ "i", SQL_TYPE_INT, 0, 0, false, 0, 0 },
	{ "l", SQL_TYPE_BIGINT, 0, 0, false, 0, 0 },
	{ "h", SQL_TYPE_LARGEINT, 0, 0, false, 0, 0 },
	{ "d", SQL_TYPE_DOUBLE, 0, 0, false, 0, 0 },
	{ "e", SQL_TYPE_DECIMAL, 10, 2, false, 0, 0 },
	{ "t", SQL_TYPE_DATE, 0, 0, false, 0, 0 },
	{ "m", SQL_TYPE_DATETIME, 0, 0, false, 0, 0 },
	{ "v", SQL_TYPE_VARCHAR, 0, 0, false, 0, 0 },
	{ "n", SQL_TYPE_VARCHAR, 0, 0, false, 0, 0 },
	{ "y", SQL_TYPE_VARBINARY, 0, 0, false, 0, 0 },
};

static int all_types(struct sql_sink *sink, struct err *err)
{
	static const char *const texts[] = { "1",
		                             "-7",
		                             "9223372036854775807",
		                             "170141183460469231731687303715884105727",
		                             "0.5",
		                             "12.50",
		                             "2024-02-29",
		                             "2024-02-29 12:00:01",
		                             "h\xc3\xa9",
		                             NULL,
		                             "raw" };
	struct sql_cell cells[ARRAY_LEN(texts)];
	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		cells[i] = (struct sql_cell){ texts[i], texts[i] ? strlen(texts[i]) : 0 };
	int rc = sink->columns(sink, columns, ARRAY_LEN(columns), err);
	if (rc == 0)
		rc = sink->row(sink, cells, ARRAY_LEN(cells), err);
	return rc < 0 ? rc : sink->done(sink, err);
}

static int many_rows(struct sql_sink *sink, int n, struct err *err)
{
	struct sql_column column = { "n", SQL_TYPE_INT, 0, 0, false, 0, 0 };
	int rc = sink->columns(sink, &column, 1, err);
	for (int i = 0; rc == 0 && i < n; i++) {
		char text[16];
		struct sql_cell cell = { text, (size_t)snprintf(text, sizeof(text), "%d", i) };
		rc = sink->row(sink, &cell, 1, err);
	}
	return rc < 0 ? rc : sink->done(sink, err);
}

static int sleep_until_killed(struct sql_sink *sink, struct err *err)
{
	atomic_store(&sleeping, 1);
	for (int i = 0; i < 1000; i++) {
		if (sink->cancelled(sink))
			return err_set(err, SQL_ERR(1317), "Query execution was interrupted");
		clock_sleep_ms(10);
	}
	return sink->ok(sink, 0, NULL, err);
}

void sql_session_columns(struct sql_session *s, struct str sql, struct sql_sink *to)
{
	struct sql_column column = { .name = "sql", .type = SQL_TYPE_VARCHAR };
	(void)s;
	if (str_eqs(sql, "types"))
		(void)to->columns(to, columns, ARRAY_LEN(columns), NULL);
	else if (str_eqs(sql, "a  NULL  b  NULL "))
		(void)to->columns(to, &column, 1, NULL);
}

bool sql_session_uses_latin1(struct sql_session *s, const char *variable)
{
	(void)s;
	(void)variable;
	return false;
}

bool sql_session_has_declared_charset(struct sql_session *s)
{
	(void)s;
	return false;
}

bool sql_session_autocommits(struct sql_session *s)
{
	(void)s;
	return true;
}

bool sql_driver_has_committed(const struct sql_session *s)
{
	(void)s;
	return false;
}

void sql_driver_note_request(struct sql_session *s, struct str request)
{
	(void)s, (void)request;
}

bool sql_session_in_transaction(const struct sql_session *s)
{
	(void)s;
	return false;
}

bool sql_session_speaks_trino(struct sql_session *s)
{
	(void)s;
	return false;
}

int sql_session_split(struct sql_session *s, struct str *rest, struct str *ret, struct err *err)
{
	(void)s;
	return sql_split(rest, ret, err);
}

int sql_session_translate(struct sql_session *s, struct str *sql, struct buf *to, struct err *err)
{
	(void)s, (void)sql, (void)to, (void)err;
	return 0;
}

int sql_session_run_said(struct sql_session *s, struct str sql, struct sql_sink *sink,
                         struct err *err)
{
	return sql_session_run(s, sql, sink, err);
}

int sql_session_run(struct sql_session *s, struct str sql, struct sql_sink *sink, struct err *err)
{
	s->killed = false;
	if (str_eqs(sql, "types"))
		return all_types(sink, err);
	if (str_eqs(sql, "many"))
		return many_rows(sink, 100000, err);
	if (str_eqs(sql, "sleep"))
		return sleep_until_killed(sink, err);
	if (str_eqs(sql, "ok"))
		return sink->ok(sink, 3, "info", err);
	if (str_eqs(sql, "change")) {
		s->changed = true;
		return sink->ok(sink, 0, NULL, err);
	}
	if (str_eqs(sql, "nothing"))
		return 0;
	if (str_eqs(sql, "late")) {
		struct sql_column column = { "n", SQL_TYPE_INT, 0, 0, false, 0, 0 };
		int rc = sink->columns(sink, &column, 1, err);
		return rc < 0 ? rc : err_set(err, SQL_ERR(1105), "a worker was lost");
	}
	if (str_starts(sql, "error"))
		return err_set(err, SQL_ERR(1146), "Unknown table 'x'");
	if (str_starts(sql, "KILL ")) {
		int64_t id = 0;
		(void)str_to_i64((struct str){ sql.p + 5, sql.len - 5 }, &id);
		if (!sql_connections_kill(s->server->connections, (uint32_t)id, true))
			return err_set(err, SQL_ERR(1094), "Unknown thread id: %d", (int)id);
		return sink->ok(sink, 0, NULL, err);
	}
	if (str_starts(sql, "length")) {
		char text[32];
		return one_text(sink, "length",
		                (struct sql_cell){ text, (size_t)snprintf(text, sizeof(text), "%zu",
		                                                          sql.len) },
		                err);
	}
	if (str_eqs(sql, "big")) {
		autofree char *big = xmalloc(20u << 20);
		memset(big, 'x', 20u << 20);
		return one_text(sink, "big", (struct sql_cell){ big, 20u << 20 }, err);
	}
	if (str_eqs(sql, "db"))
		return one_text(sink, "db", (struct sql_cell){ s->db, strlen(s->db) }, err);
	return one_text(sink, "sql", (struct sql_cell){ sql.p, sql.len }, err);
}

#endif
