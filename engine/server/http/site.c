/* Statements and imports need a JSON body or PUT, which browsers send across sites only after a CORS preflight that is never granted.
 * These checks also cover a proxy that grants it, and DNS rebinding. */
#include "engine/server/http/workbench.h"

static bool is_loopback(const char *host)
{
	struct str name = { host, strcspn(host, ":") };
	return str_caseeqs(name, "localhost") || strcmp(host, "::1") == 0 ||
	       str_starts(str_of(host), "[::1]") ||
	       (str_starts(name, "127.") && strspn(host, "0123456789.") == name.len);
}

/* Any site can point its own name at 127.0.0.1, and then log in to an account without a password. */
static bool is_rebound(const struct front *f, const struct http_req *r)
{
	autofree char *user = NULL;
	char *password = NULL;
	bool rebound = http_req_header(r, "Origin") && is_loopback(f->config.listen_address) &&
	               !is_loopback(str_of(http_req_header(r, "Host")).p) &&
	               http_req_basic(r, &user, &password) && !*password;
	mem_free_secret(password);
	return rebound;
}

bool front_rejects_site(const struct front *f, struct http_req *r)
{
	if (str_ends(str_of(http_req_header(r, "Sec-Fetch-Site")), "-site"))
		http_answer_error(r, 403, "requests from other sites are not allowed");
	else if (is_rebound(f, r))
		http_answer_error(r, 403,
		                  "a user without a password must open the web UI at localhost");
	else
		return false;
	return true;
}
