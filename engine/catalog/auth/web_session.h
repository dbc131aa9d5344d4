/* Sessions of the web UI. A session is a random token whose digest is a definition in the catalog, so that every FE accepts it and
 * a logout holds everywhere. It ends when it expires, or when its user is dropped or gets another password.
 *
 * Thread: safe; not under the read lock. */
#ifndef ROOST_ENGINE_CATALOG_AUTH_WEB_SESSION_H
#define ROOST_ENGINE_CATALOG_AUTH_WEB_SESSION_H

#include "engine/catalog/state/access/login.h"

/* *ret_token: mem_free_secret(). A user's oldest session ends when there are too many. */
int auth_web_session_open(struct meta *m, const char *user, const json_t *groups, int64_t life_ms,
                          char **ret_token, struct err *err);
/* The session's name, which is no secret; malloc'd. NULL if the text is not a session token. */
char *auth_web_session_name(const char *token);
/* The user of a live session, malloc'd; else NULL. *ret_groups: those of its login. */
char *auth_web_session_user(struct meta *m, const char *name, json_t **ret_groups);
int auth_web_session_close(struct meta *m, const char *name, struct err *err);

#endif
