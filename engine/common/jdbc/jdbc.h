/* Queries on the PostgreSQL or MySQL server of a JDBC catalog, through their C client libraries.
 *
 * SOURCE: {jdbc_uri, user, password, as_is?}. Each query has its own connection, in UTF-8. With as_is, the session keeps the server's time zone
 * and SQL modes, which its views depend on; without, it is in UTC, as FEs of release 375d6c57 expect. Messages contain neither the password nor
 * the URI. Thread: safe. Limits: JDBC_CONNECT_MS to connect; one row in memory. */
#ifndef ROOST_ENGINE_JDBC_JDBC_H
#define ROOST_ENGINE_JDBC_JDBC_H

#include <jansson.h>

#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/str.h"

enum { JDBC_CONNECT_MS = 10000, JDBC_NAME_MAX = 256 };

struct jdbc_uri {
	bool postgres;
	char host[JDBC_NAME_MAX], database[JDBC_NAME_MAX];
	int port;
	enum jdbc_tls {
		JDBC_DISABLE,
		JDBC_PREFER,
		JDBC_REQUIRE,
		JDBC_VERIFY_CA,
		JDBC_VERIFY_FULL
	} tls;
	char ca_file[JDBC_NAME_MAX];
};
/* Appends the names of parameters without effect to `ignored`, which may be NULL. -EINVAL. */
int jdbc_uri_parse(struct str text, struct jdbc_uri *ret, json_t *ignored, struct err *err);

struct jdbc_query {
	const json_t *source;
	const char *sql;
	size_t columns;
	int (*row)(void *arg, const struct str *cells,
	           struct err *err); /* C strings; p NULL: NULL */
	void *arg;
	struct deadline by;
	bool (*should_stop)(void *arg); /* may be NULL */
	void *stop_arg;
};
int jdbc_run(const struct jdbc_query *q, struct err *err);
/* Appends a string literal that no setting of the session can change. */
void jdbc_add_literal(struct buf *out, bool postgres, const char *text);
/* Its two halves. A query that fails or is cancelled here is cancelled on the server. */
int jdbc_run_postgres(const struct jdbc_query *q, const struct jdbc_uri *uri, struct err *err);
int jdbc_run_mysql(const struct jdbc_query *q, const struct jdbc_uri *uri, struct err *err);

#endif
