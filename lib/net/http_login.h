/* The credentials of a request. Thread: the request's. */
#ifndef ROOST_NET_HTTP_LOGIN_H
#define ROOST_NET_HTTP_LOGIN_H

#include "lib/net/http_server.h"

/* As http_req_basic(), but a bearer token counts as the password of the user "". */
bool http_req_login(const struct http_req *r, char **ret_user, char **ret_password);
/* Returns whether the client is a process of this system user on loopback. For a relayed request, the first server has decided that. */
bool http_req_is_own_user(const struct http_req *r);

#endif
