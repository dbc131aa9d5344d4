#include "lib/net/node_tls.h"

struct tls_node http_node_settings;

const struct http_tls *http_node_tls(void)
{
	static const struct http_tls client = { .ca_file = http_node_settings.ca,
		                                .server_name = http_node_settings.name };
	return http_node_settings.mode >= TLS_PREFERRED ? &client : NULL;
}

void http_node_server(struct http_server_config *config, bool for_users)
{
	static const char *const unauthenticated[] = { "/api/health", "/metrics", NULL };
	if (http_node_settings.mode == TLS_OFF)
		return;
	config->tls_cert = http_node_settings.cert;
	config->tls_key = http_node_settings.key;
	config->plain_too = for_users || (http_node_settings.mode != TLS_REQUIRED &&
	                                  !http_node_settings.internal_required);
	config->plain_paths = http_node_settings.mode == TLS_REQUIRED ? unauthenticated : NULL;
}

const char *http_node_scheme(const struct http_req *r)
{
	return http_req_tls(r) && http_node_settings.mode != TLS_OFF ? "https://" : "http://";
}
