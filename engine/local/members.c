#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/local/local_priv.h"
#include "lib/base/str.h"
#include "lib/mysql/client.h"

enum { POLL_MS = 20, ASK_MS = 5000 };

struct join {
	const char *dir;
	const struct local_part *parts;
	size_t n;
	struct deadline by;
	struct mysqlc *sql;
};

static int all_run(const struct join *j, struct err *err)
{
	for (size_t i = 0; i < j->n; i++) {
		int rc = j->parts[i].leaves ? 0 : local_still_runs(j->dir, &j->parts[i], err);
		if (rc < 0)
			return rc;
	}
	return deadline_passed(j->by)
	               ? err_set(err, -ETIMEDOUT,
	                         "the engine was not ready in time; see the logs in %s/log", j->dir)
	               : 0;
}

/* Until it answers, or a process has ended. */
static int log_in(struct join *j, struct err *err)
{
	const struct mysqlc_address a = { .host = "127.0.0.1",
		                          .port = local_port_of(&j->parts[0], "query_port"),
		                          .user = "root",
		                          .password = getenv("MYSQL_PWD") };
	for (;;) {
		struct err why = ERR_INIT;
		int rc = mysqlc_open(&a, deadline_min(j->by, deadline_in(ASK_MS)), &j->sql, &why);
		if (rc == 0)
			return 0;
		if (rc == -EACCES)
			return err_set(
				err, rc,
				"root has a password; set the environment variable MYSQL_PWD");
		rc = all_run(j, err);
		if (rc < 0)
			return rc == -ETIMEDOUT ? err_set(err, rc, "%s", why.msg) : rc;
		clock_sleep_ms(POLL_MS);
	}
}

static int ask(struct join *j, const char *sql, struct mysqlc_result *ret, struct err *err)
{
	int rc = mysqlc_query(j->sql, sql, j->by, ret, err);
	return rc == MYSQLC_REFUSED ? err_set(err, -EPROTO, "%s: %s", sql, err->msg) : rc;
}

static bool is_cn(const struct local_part *p)
{
	return p->name[0] == 'c';
}

static int report(struct join *j, const char *verb, const struct local_part *p, struct err *err)
{
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	autofree char *sql = xasprintf("ALTER SYSTEM %s %s \"127.0.0.1:%d\"", verb,
	                               is_cn(p) ? "COMPUTE NODE" : "BACKEND",
	                               local_port_of(p, "heartbeat_service_port"));
	return ask(j, sql, &r, err);
}

static const struct local_part *part_at(const struct join *j, bool cn, const char *port)
{
	int64_t number = 0;
	(void)str_to_i64(str_of(port), &number);
	for (size_t i = 1; i < j->n; i++)
		if (is_cn(&j->parts[i]) == cn &&
		    local_port_of(&j->parts[i], "heartbeat_service_port") == number)
			return &j->parts[i];
	return NULL;
}

/* One look at the nodes of a kind: 0 when each part of it is as it shall be, 1 when not yet. */
static int look(struct join *j, bool cn, struct err *err)
{
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	bool there[LOCAL_PARTS_MAX] = { false };
	int rc = ask(j, cn ? "SHOW COMPUTE NODES" : "SHOW BACKENDS", &r, err), missing = 0;
	for (size_t i = 0; rc == 0 && i < r.n_rows; i++) {
		const char *host = mysqlc_cell(&r, i, "IP"), *alive = mysqlc_cell(&r, i, "Alive");
		const struct local_part *p = part_at(j, cn, mysqlc_cell(&r, i, "HeartbeatPort"));
		if (!p || !host || strcmp(host, "127.0.0.1") != 0)
			continue; /* one that somebody added */
		there[p - j->parts] = true;
		if (p->leaves)
			rc = report(j, "DROP", p, err);
		missing += p->leaves || !alive || strcmp(alive, "true") != 0;
	}
	for (size_t i = 1; rc == 0 && i < j->n; i++) {
		const struct local_part *p = &j->parts[i];
		if (is_cn(p) != cn || there[i] || p->leaves)
			continue;
		missing++;
		rc = report(j, "ADD", p, err);
	}
	return rc < 0 ? rc : missing > 0;
}

int local_join(const char *dir, const struct local_part *parts, size_t n, struct deadline by,
               struct err *err)
{
	struct join j = { dir, parts, n, by, NULL };
	int rc = log_in(&j, err);
	while (rc == 0) {
		int be = look(&j, false, err), cn = be < 0 ? be : look(&j, true, err);
		if (cn < 0 || be + cn == 0) {
			rc = cn;
			break;
		}
		rc = all_run(&j, err);
		clock_sleep_ms(POLL_MS);
	}
	mysqlc_close(j.sql);
	return rc;
}
