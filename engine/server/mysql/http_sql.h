/* One statement as StarRocks' HTTP SQL API has it: JSON in, lines of JSON out. engine/server/http brings the request here.
 *
 * Thread: any; the caller waits for as long as the statement runs. Only SELECT, SHOW, EXPLAIN and KILL, unless the request has
 * "script": true (docs/clients.md). Limits: WIRE_JSON_MAX bytes of a result. */
#ifndef ROOST_ENGINE_WIRE_HTTP_SQL_H
#define ROOST_ENGINE_WIRE_HTTP_SQL_H

#include <jansson.h>

#include "engine/server/mysql/wire.h"
#include "lib/base/buf.h"

enum { WIRE_JSON_MAX = 64 * 1024 * 1024 };

struct wire_http_sql {
	const char *user, *peer; /* who has proved his password */
	const json_t *groups;
	const char *db;          /* "": none */
	const json_t *request;   /* {query, sessionVariables?:{name: value}} */
	bool (*gone)(void *arg); /* whether he still waits */
	void *arg;
	json_t *failure; /* gets the position of a script's error, and its session */
};
/* out: connectionId, meta, data…, statistics, a line each. SQL_ERR codes; -E2BIG for a larger result. */
int wire_http_sql(struct wire *w, const struct wire_http_sql *q, struct buf *out,
                  char ret_query_id[33], struct err *err);

#endif
