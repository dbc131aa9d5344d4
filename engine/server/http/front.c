#include "engine/server/http/register.h"
#include "engine/server/http/front.h"

#include "engine/server/http/workbench.h"
#include "engine/catalog/meta/txn.h"
#include "engine/common/rpc.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"
#include "lib/net/node_tls.h"

/* Whether only the leader can answer it. */
static bool is_shared(const struct http_route *r)
{
	static const http_handler all[] = {
		front_load_document, front_drain,      front_ui,          front_profile,
		front_sql,           front_load_begin, front_load_commit, front_load_abort,
		front_node_draining, front_ui_history, front_label_state, front_load_prepare,
		front_load_resume,   front_scan_check, front_register
	};
	for (size_t i = 0; i < ARRAY_LEN(all); i++)
		if (r->handler == all[i])
			return true;
	return false;
}

static void set_route(struct front *f, struct http_route *to, const struct http_route *from,
                      bool rpc)
{
	*to = *from;
	to->arg = f;
	if (!is_shared(from))
		return;
	struct front_shared *s = &f->shared[f->n_shared++];
	*s = (struct front_shared){ f, from->handler, rpc };
	to->handler = front_at_leader;
	to->arg = s;
}

static void set_routes(struct front *f)
{
	const struct http_route http[] = {
		{ .method = "GET", .path = "/api/health", .handler = front_health },
		{ .method = "GET", .path = "/api/bootstrap", .handler = front_bootstrap },
		{ .method = "GET", .path = "/api/v2/feature", .handler = front_features },
		{ .method = "GET", .path = "/api/query_cache/stat", .handler = front_cache_stat },
		{ .method = "PUT",
		  .path = "/api/query_cache/invalidate_all",
		  .handler = front_cache_invalidate },
		{ .method = "POST", .path = "/api/mv/event", .handler = front_event },
		{ .method = "GET", .path = "/metrics", .handler = front_metrics },
		{ .method = "GET",
		  .path = "/api/roost/load",
		  .handler = front_load_document,
		  .token = f->config.load_needs_token },
		{ .method = "POST",
		  .path = "/api/roost/drain",
		  .handler = front_drain,
		  .token = true },
		{ .method = "POST",
		  .path = "/api/roost/register",
		  .handler = front_register,
		  .token = true },
		{ .method = "GET", .path = "/api/roost/ui", .handler = front_ui },
		{ .method = "POST", .path = "/api/roost/session", .handler = front_session_open },
		{ .method = "DELETE",
		  .path = "/api/roost/session",
		  .handler = front_session_close },
		{ .method = "GET", .path = "/api/roost/saved", .handler = front_saved_list },
		{ .method = "PUT", .path = "/api/roost/saved", .handler = front_saved_put },
		{ .method = "GET", .path = "/api/roost/profile", .handler = front_profile },
		{ .method = "GET", .path = "/api/roost/live", .handler = front_live },
		{ .method = "GET", .path = "/api/roost/history", .handler = front_ui_history },
		{ .method = "PUT",
		  .path = "/api/roost/import",
		  .body = HTTP_BODY_STREAM,
		  .stream = &front_import },
		{ .method = "POST", .path = "/api/v1/catalogs/*", .handler = front_sql },
		{ .method = "GET", .path = "/", .handler = front_page },
		{ .method = "GET", .path = "/web/*", .handler = front_page },
		{ .method = "GET",
		  .path = "/api/_load_error_log",
		  .body = HTTP_BODY_STREAM,
		  .stream = &front_error_log },
		{ .method = "GET", .path = "/api/*", .handler = front_label_state },
		{ .path = "/api/transaction/*",
		  .body = HTTP_BODY_STREAM,
		  .stream = &front_transaction },
		{ .method = "POST", .path = "/api/*", .handler = front_query_plan },
		{ .method = "PUT",
		  .path = "/api/*",
		  .body = HTTP_BODY_STREAM,
		  .stream = &front_stream_load },
	};
	_Static_assert(ARRAY_LEN(http) <= FRONT_ROUTES_MAX, "too many routes");
	for (size_t i = 0; i < ARRAY_LEN(http); i++)
		set_route(f, &f->http_routes[i], &http[i], false);
}

static void set_rpc_routes(struct front *f)
{
	const struct http_route rpc[] = {
		{ .method = "POST", .path = "/rpc/v1/load/begin", .handler = front_load_begin },
		{ .method = "POST", .path = "/rpc/v1/load/commit", .handler = front_load_commit },
		{ .method = "POST", .path = "/rpc/v1/load/prepare", .handler = front_load_prepare },
		{ .method = "POST", .path = "/rpc/v1/load/resume", .handler = front_load_resume },
		{ .method = "POST", .path = "/rpc/v1/load/abort", .handler = front_load_abort },
		{ .method = "POST", .path = "/rpc/v1/scan/check", .handler = front_scan_check },
		{ .method = "POST",
		  .path = "/rpc/v1/node/draining",
		  .handler = front_node_draining },
		{ .method = "GET", .path = "/rpc/v1/mysql", .handler = front_mysql },
	};
	for (size_t i = 0; i < ARRAY_LEN(rpc); i++) {
		set_route(f, &f->rpc_routes[i], &rpc[i], true);
		f->rpc_routes[i].token = true;
	}
}

static int start_https(struct front *f, struct http_server_config config, struct err *err)
{
	const char *location = f->config.tls_location;
	autofree char *cert = xasprintf("%s/tls.crt", location),
		      *key = xasprintf("%s/tls.key", location);
	config.tls_cert = fd_exists(cert) ? cert : location;
	config.tls_key = fd_exists(cert) ? key : location;
	config.tls_password = f->config.tls_password;
	return http_server_start(&config, &f->https, err) < 0 ? err_wrap(err, "https_port") : 0;
}

static int start_server(struct front *f, int port, const struct http_route *routes,
                        struct http_server **ret, struct err *err)
{
	const char *address = f->config.listen_address;
	bool v6 = strchr(address, ':') != NULL;
	autofree char *listen = xasprintf("%s%s%s:%d", v6 ? "[" : "", address, v6 ? "]" : "", port);
	size_t n = 0;
	while (n < FRONT_ROUTES_MAX && routes[n].path)
		n++;
	struct http_server_config config = {
		.listen = listen,
		.routes = routes,
		.n_routes = n,
		.limits = { .threads = f->config.threads ? f->config.threads : 2,
		            .connections = 4096,
		            .body_bytes = routes == f->rpc_routes ? RPC_BODY_MAX : 0 },
		.token_file = f->config.token_file,
	};
	if (ret == &f->https)
		return start_https(f, config, err);
	http_node_server(&config, ret == &f->http);
	return http_server_start(&config, ret, err);
}

int front_start(const struct front_config *config, struct front **ret, struct err *err)
{
	struct front *f = xcalloc(1, sizeof(*f));
	f->config = *config;
	pthread_mutex_init(&f->decisions_lock, NULL);
	pthread_mutex_init(&f->runs_lock, NULL);
	f->decisions = json_array();
	f->pools = json_object();
	f->start_ts = clock_real_ms();
	set_routes(f);
	set_rpc_routes(f);
	int rc = front_live_start(f, err);
	if (rc == 0)
		rc = front_history_start(f, err);
	if (rc == 0) {
		rc = start_server(f, config->http_port, f->http_routes, &f->http, err);
		if (rc < 0)
			(void)err_wrap(err, "http_port");
	}
	if (rc == 0) {
		rc = start_server(f, config->rpc_port, f->rpc_routes, &f->rpc, err);
		if (rc < 0)
			(void)err_wrap(err, "rpc_port");
	}
	if (rc == 0 && config->https_port)
		rc = start_server(f, config->https_port, f->http_routes, &f->https, err);
	if (rc < 0) {
		front_stop(f, 0);
		return rc;
	}
	*ret = f;
	return 0;
}

void front_set_draining(struct front *f)
{
	atomic_store(&f->draining, true);
}

void front_stop(struct front *f, int64_t grace_ms)
{
	if (!f)
		return;
	http_push_stop(f->push);
	if (f->http)
		http_server_stop(f->http, grace_ms);
	http_server_stop(f->https, grace_ms);
	if (f->rpc)
		http_server_stop(f->rpc, grace_ms);
	http_proxy_join(deadline_in(grace_ms));
	http_push_free(f->push);
	front_history_stop(f->history);
	pthread_mutex_destroy(&f->keys.lock);
	json_decref(f->decisions);
	vec_free(&f->runs);
	json_decref(f->pools);
	free(f);
}

int front_http_port(const struct front *f)
{
	return http_server_port(f->http);
}

int front_rpc_port(const struct front *f)
{
	return http_server_port(f->rpc);
}

struct front_stats front_get_stats(struct front *f)
{
	struct front_stats stats = { 0 };
	if (f->config.stats)
		f->config.stats(f->config.arg, &stats);
	return stats;
}

void front_answer(struct http_req *r, int status, json_t *j)
{
	autofree char *text = data_json_text(j);
	json_decref(j);
	http_answer_json(r, status, text);
}
