/* Sends a load to its node: with a redirect, or by relaying it if the client could not follow one. */
#include "engine/server/http/front_priv.h"
#include "lib/data/json.h"
#include "lib/net/node_tls.h"

enum { URL_MAX = 64 * 1024, LOAD_MS = 3 * 24 * 3600 * 1000 /* the largest `timeout` */ };

#define ERROR_LOG "/api/_load_error_log"

/* Proxies and some clients ask for the redirect without sending the data. Relaying that would commit an empty load. */
static bool is_probe(const struct http_req *r)
{
	const char *length = http_req_header(r, "Content-Length");
	return str_ends(http_req_path(r), "load") && !http_req_header(r, "Transfer-Encoding") &&
	       (!length || strcmp(length, "0") == 0);
}

/* Only clients inside Kubernetes can resolve the names of the FE's Services. */
static bool names_service(const char *host)
{
	struct str name = { host, strcspn(host, ":") }, label;
	for (size_t i = 0; str_split(&name, '.', &label); i++)
		if (str_ends(label, "-fe-service") || str_ends(label, "-fe-search") ||
		    (i >= 2 && str_eqs(label, "svc")))
			return true;
	return false;
}

static bool is_ip_address(const char *host)
{
	return strchr(host, ':') || !host[strspn(host, "0123456789.")];
}

static bool needs_relay(const struct front *f, const struct http_req *r, const char *host)
{
	if (!f->config.relay_external || is_probe(r))
		return false;
	if (f->config.relay_internal)
		return true;
	if (http_req_header(r, "X-Real-IP")) /* the FE proxy, which follows the redirect itself */
		return false;
	/* The certificate does not name the IP addresses of CNs. */
	return !names_service(str_of(http_req_header(r, "Host")).p) ||
	       (http_req_tls(r) && is_ip_address(host));
}

/* error_log: the start of the node's ErrorURL at this FE; empty if the node is an FE. */
static void finish(const char *error_log, const struct err *failure, struct http_reply *reply)
{
	_cleanup_json_ json_t *body = NULL;
	if (failure) {
		autofree char *message = xasprintf("Could not relay the request, so its outcome is "
		                                   "unknown; retry with the same label: %s",
		                                   failure->msg);
		body = json_pack("{s:s, s:o}", "Status", "Fail", "Message",
		                 data_json_string(message, "?"));
		reply->status = 502;
		(void)snprintf(reply->content_type, sizeof(reply->content_type),
		               "application/json");
	} else {
		(void)data_json_parse(buf_str(&reply->body), &body, NULL);
		const char *query = strchr(data_text(body, "ErrorURL"), '?');
		if (!query || !*error_log)
			return;
		json_object_set_new(body, "ErrorURL", json_sprintf("%s&%s", error_log, query + 1));
	}
	buf_reset(&reply->body);
	(void)data_json_dump(body, &reply->body);
}

static void relay(struct front *f, struct http_req *r, const char *url, int64_t worker,
                  void **state)
{
	bool https = http_req_tls(r) ||
	             str_eqs(str_of(http_req_header(r, "X-Forwarded-Proto")), "https");
	autofree char *error_log =
		xasprintf("http%s://%s" ERROR_LOG "?node=%lld", https ? "s" : "",
	                  str_of(http_req_header(r, "Host")).p, (long long)worker);
	char *token = front_token(f);
	const struct http_proxy_config config = { .url = url,
		                                  .token = token,
		                                  .context = worker ? error_log : "",
		                                  .tls = http_node_tls(),
		                                  .by = deadline_in(LOAD_MS),
		                                  .finish = finish };
	if (!http_proxy_start(r, &config, state)) {
		http_answer_header(r, "Retry-After", "1");
		front_answer(r, 503,
		             json_pack("{s:s, s:s}", "Status", "Fail", "Message",
		                       "The FE is relaying too many loads; try again later"));
	}
	mem_free_secret(token);
}

static struct buf url_at(const char *scheme, const char *host, int port, const struct http_req *r)
{
	struct buf url = BUF_INIT(URL_MAX);
	(void)buf_adds(&url, scheme);
	(void)http_host_port(host, port, &url);
	(void)http_url_encode(http_req_path(r), true, &url);
	return url;
}

void front_route_load(struct front *f, struct http_req *r, const char *host, int port,
                      int64_t worker, void **state)
{
	bool relayed = needs_relay(f, r, host);
	_cleanup_buf_ struct buf url =
		url_at(relayed ? "http://" : http_node_scheme(r), host, port, r);
	if (relayed) {
		relay(f, r, buf_cstr(&url), worker, state);
		return;
	}
	http_answer_header(r, "Location", buf_cstr(&url));
	http_answer(r, 307, "text/plain", STR_LIT(""));
}

/* As on the worker, the random file name is the credential. */
static void error_log_head(void *arg, struct http_req *r, void **state)
{
	struct front *f = arg;
	struct cluster_node node;
	int64_t id = 0;
	if (str_to_i64(str_of(http_req_query(r, "node")), &id) < 0 ||
	    !cluster_node(f->config.cluster, id, &node) || !node.alive) {
		http_answer_error(r, 404, "the node that has this error log is not alive");
		return;
	}
	_cleanup_buf_ struct buf url = url_at("http://", node.host, node.http_port, r);
	(void)buf_adds(&url, "?file=");
	(void)http_url_encode(str_of(http_req_query(r, "file")), false, &url);
	relay(f, r, buf_cstr(&url), 0, state);
}

const struct http_stream front_error_log = { error_log_head, http_proxy_piece, http_proxy_end,
	                                     http_proxy_free };
