/* The state of a script's session that a client of the HTTP SQL API can pass to its next request.
 *
 * Thread: the session's. Limits: 32 KiB of user variables are returned. */
#pragma once

#include <jansson.h>

#include "lib/base/err.h"

struct sql_session;

/* Returns a new {database, variables, userVariables, discarded}. `discarded` names the state that ends with the session. */
json_t *wire_http_state(const struct sql_session *s);
/* Applies the request's sessionVariables and userVariables. */
int wire_http_restore(struct sql_session *s, const json_t *request, struct err *err);
