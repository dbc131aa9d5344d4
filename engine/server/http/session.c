/* POST and DELETE /api/roost/session: the web UI's login and logout. */
#include "engine/catalog/auth/web_session.h"
#include "engine/server/http/workbench.h"
#include "lib/data/json.h"
#include "lib/net/http_login.h"

char *front_session_of(const struct http_req *r)
{
	autofree char *user = NULL;
	char *token = NULL, *name = http_req_login(r, &user, &token) && !*user
	                                    ? auth_web_session_name(token)
	                                    : NULL;
	mem_free_secret(token);
	return name;
}

void front_session_open(void *front, struct http_req *r)
{
	struct front *f = front;
	struct err err = ERR_INIT;
	autofree char *user = NULL, *current = front_session_of(r);
	_cleanup_json_ json_t *groups = NULL;
	char *token = NULL;
	if (front_rejects_site(r))
		return;
	int denied = front_login(f, r, &user, &groups, &err);
	http_answer_header(r, "Cache-Control", "no-store");
	if (denied)
		http_answer_error(r, denied, "%s", err.msg);
	else if (current)
		http_answer_error(r, 403, "A session cannot be extended; sign in again");
	else if (auth_web_session_open(f->config.meta, user, groups, 1000 * f->config.session_s,
	                               &token, &err) < 0)
		http_answer_error(r, 503, "Could not start a session: %s", err.msg);
	else
		front_answer(r, 200,
		             json_pack("{s:s, s:s, s:I}", "token", token, "user", user,
		                       "expires_in", (json_int_t)f->config.session_s));
	mem_free_secret(token);
}

void front_session_close(void *front, struct http_req *r)
{
	struct front *f = front;
	struct err err = ERR_INIT;
	autofree char *name = front_session_of(r);
	if (!name)
		http_answer_error(r, 400, "The session's token is required, as a bearer token");
	else if (auth_web_session_close(f->config.meta, name, &err) < 0)
		http_answer_error(r, 503, "Could not end the session: %s", err.msg);
	else
		front_answer(r, 200, json_object());
}
