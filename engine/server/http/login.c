/* Who sends a request: a user, from which address, or a node of the cluster. */
#include <errno.h>

#include "engine/server/http/front_priv.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/access/login.h"
#include "engine/cluster/nodes/standing.h"
#include "engine/sql/session/offline.h"
#include "engine/common/sqlerr.h"
#include "engine/catalog/meta/authenticate.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"
#include "lib/net/http_login.h"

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

int front_authenticate(struct front *f, const char *name, const char *password, const char *peer,
                       char out[META_USER_MAX], json_t **ret_groups, struct err *err)
{
	int rc = meta_authenticate(f->config.meta, name, password, peer, out, ret_groups, err);
	if (rc < 0 && f->config.audit)
		f->config.audit(f->config.arg, name, peer, "", "(login)", SQL_ERR(1045));
	return rc;
}

static int log_in(struct front *f, struct http_req *r, char **ret_user, json_t **ret_groups,
                  struct err *err)
{
	char *password = NULL, user[META_USER_MAX];
	autofree char *name = NULL;
	if (cluster_check_current(f->config.cluster, err) < 0)
		return 503;
	_cleanup_json_ json_t *groups = NULL;
	int rc =
		http_req_login(r, &name, &password)
			? front_authenticate(f, name, password, http_req_peer(r), user, &groups,
	                                     err)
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
		return log_in(f, r, ret_user, ret_groups, err);
	(void)err_set(err, -EAGAIN, "This FE lags behind the leader; connect to another FE");
	return 503;
}

/* A lagging FE still routes loads, which the leader authorizes again. */
int front_login_online(struct front *f, struct http_req *r, char **ret_user, json_t **ret_groups,
                       struct err *err)
{
	return sql_check_online(f->config.meta, NULL, err) < 0
	               ? 503
	               : log_in(f, r, ret_user, ret_groups, err);
}

void front_challenge(struct http_req *r)
{
	http_answer_header(r, "WWW-Authenticate",
	                   http_req_header(r, "X-Requested-With") ? "Bearer realm=\"roost\""
	                                                          : "Basic realm=\"roost\"");
}
