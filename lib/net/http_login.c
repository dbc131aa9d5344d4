#include "lib/net/http_login.h"

#include <strings.h>

#include "lib/base/mem.h"
#include "lib/net/address.h"
#include "lib/net/http_proxy.h"
#include "lib/net/http_server_priv.h"
#include "lib/net/socket_owner.h"

bool http_req_login(const struct http_req *r, char **ret_user, char **ret_password)
{
	static const char scheme[] = "Bearer ";
	const char *header = http_req_header(r, "Authorization");
	if (!header || strncasecmp(header, scheme, strlen(scheme)) != 0)
		return http_req_basic(r, ret_user, ret_password);
	*ret_user = xstrdup("");
	*ret_password = str_dup(str_trim(str_of(header + strlen(scheme))));
	return true;
}

/* Through DNS rebinding, any site can point its own name at 127.0.0.1, and so use this user's browser. A TLS certificate rules that out. */
static bool may_be_rebound(const struct http_req *r)
{
	const char *host = http_req_header(r, "Host");
	return host && !r->tls && !http_is_loopback(host);
}

bool http_req_is_own_user(const struct http_req *r)
{
	if (!http_is_loopback(r->peer) || http_req_header(r, HTTP_OTHER_USER))
		return false;
	if (r->relayed)
		return true;
	pthread_mutex_t *lock = (pthread_mutex_t *)(uintptr_t)&r->lock;
	(void)pthread_mutex_lock(lock);
	const bool own = !r->cut && !may_be_rebound(r) && http_peer_is_own_user(r->conn->fd);
	(void)pthread_mutex_unlock(lock);
	return own;
}
