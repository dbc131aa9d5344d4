/* Who sends a request: a user, from which address, or a node of the cluster. */
#include <errno.h>

#include "engine/server/http/front_priv.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/access/login.h"
#include "engine/cluster/nodes/standing.h"
#include "engine/sql/session/offline.h"
#include "engine/common/sqlerr.h"
#include "engine/catalog/auth/authenticate.h"
#include "engine/catalog/auth/chain.h"
#include "engine/catalog/auth/jwt.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"
#include "lib/net/address.h"
#include "lib/net/http_login.h"
#include "lib/net/node_tls.h"

char *front_token(const struct front *f)
{
	_cleanup_buf_ struct buf text = BUF_INIT((size_t)64 * 1024);
	(void)fd_read_file(f->config.token_file, &text, NULL);
	return str_dup(str_trim((struct str){ buf_cstr(&text), strcspn(buf_cstr(&text), "\n") }));
}

bool front_has_token(const struct front *f, const struct http_req *r)
{
	const char *given = http_req_header(r, "Authorization");
	char *token = front_token(f);
	bool has = *token && str_starts(str_of(given), "Bearer ") &&
	           str_eq_secret(str_of(given + 7), str_of(token));
	mem_free_secret(token);
	return has;
}

int front_authenticate(struct front *f, const struct auth_credentials *c, char out[META_USER_MAX],
                       json_t **ret_groups, struct err *err)
{
	int rc = auth_verify_login(f->config.meta, c, out, ret_groups, err);
	if (rc < 0 && f->config.audit)
		f->config.audit(f->config.arg, c->name, c->address, "", "(login)", SQL_ERR(1045));
	return rc;
}

bool front_rejects_relay(struct front *f, struct http_req *r)
{
	autofree char *name = NULL;
	char *password = NULL;
	if ((http_req_tls(r) && http_node_tls()) || http_is_localhost(http_req_peer(r)) ||
	    !http_req_basic(r, &name, &password))
		return false;
	_cleanup_json_ json_t *token = auth_jwt_peek(str_of(password));
	mem_free_secret(password);
	if (token || auth_chain_method(f->config.meta, name, false) != AUTH_CHAIN_INSECURE)
		return false;
	if (f->config.audit)
		f->config.audit(f->config.arg, name, http_req_peer(r), "", "(login)",
		                SQL_ERR(1045));
	front_challenge(r);
	http_answer_error(r, 401, AUTH_CHAIN_NEEDS_TLS);
	return true;
}

static int log_in(struct front *f, struct http_req *r, bool encrypted, char **ret_user,
                  json_t **ret_groups, struct err *err)
{
	char *password = NULL, user[META_USER_MAX];
	autofree char *name = NULL;
	if (cluster_check_current(f->config.cluster, err) < 0)
		return 503;
	_cleanup_json_ json_t *groups = NULL;
	const bool present = http_req_login(r, &name, &password);
	const struct auth_credentials given = { name,
		                                password,
		                                http_req_peer(r),
		                                encrypted || http_is_localhost(http_req_peer(r)),
		                                false,
		                                present && !*password && http_req_is_own_user(r) };
	int rc =
		present ? front_authenticate(f, &given, user, &groups, err)
			: err_set(err, -EACCES, "Access denied: HTTP Basic credentials are needed");
	mem_free_secret(password);
	if (rc == 0) {
		*ret_user = xstrdup(user);
		if (ret_groups)
			*ret_groups = TAKE_PTR(groups);
		return 0;
	}
	if (rc == -EAGAIN || rc == -EBUSY) {
		http_answer_header(r, "Retry-After", "1");
		return rc == -EBUSY ? 503 : 429;
	}
	front_challenge(r);
	return 401;
}

int front_login(struct front *f, struct http_req *r, char **ret_user, json_t **ret_groups,
                struct err *err)
{
	if (!meta_unfit(f->config.meta))
		return log_in(f, r, http_req_tls(r), ret_user, ret_groups, err);
	(void)err_set(err, -EAGAIN, "This FE lags behind the leader; connect to another FE");
	return 503;
}

/* A lagging FE still routes loads, which the leader authorizes again. Their passwords also travel to a worker. */
int front_login_online(struct front *f, struct http_req *r, char **ret_user, json_t **ret_groups,
                       struct err *err)
{
	return sql_check_online(f->config.meta, NULL, err) < 0
	               ? 503
	               : log_in(f, r, http_req_tls(r) && http_node_tls(), ret_user, ret_groups,
	                        err);
}

void front_challenge(struct http_req *r)
{
	http_answer_header(r, "WWW-Authenticate",
	                   http_req_header(r, "X-Requested-With") ? "Bearer realm=\"roost\""
	                                                          : "Basic realm=\"roost\"");
}
