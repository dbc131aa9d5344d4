#include "lib/net/http_probe.h"

#include <errno.h>
#include <stdatomic.h>

#include "lib/net/http_client_priv.h"
#include "lib/net/resolve.h"

static _Atomic(http_stall_fn) on_stall;

/* curl has one error for an unknown name and for a resolver that cannot be reached. */
static bool is_unknown(const char *host_port, struct deadline by)
{
	struct http_addresses found;
	const char *colon = strrchr(host_port, ':');
	autofree char *host = str_dup(
		(struct str){ host_port, colon ? (size_t)(colon - host_port) : strlen(host_port) });
	return http_resolve(host, by, NULL, NULL, &found, NULL) == -ENOENT;
}

enum http_probe http_probe(const char *host_port, struct deadline by)
{
	autofree char *url = xasprintf("http://%s", host_port);
	long reason = 0;
	http_client_init_once();
	CURL *e = curl_easy_init();
	curl_easy_setopt(e, CURLOPT_URL, url);
	curl_easy_setopt(e, CURLOPT_PROXY, "");
	curl_easy_setopt(e, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(e, CURLOPT_QUICK_EXIT, 1L); /* does not wait for the resolver */
	curl_easy_setopt(e, CURLOPT_CONNECT_ONLY, 1L);
	curl_easy_setopt(e, CURLOPT_TIMEOUT_MS, (long)deadline_left_ms(by) + 1);
	CURLcode rc = curl_easy_perform(e);
	curl_easy_getinfo(e, CURLINFO_OS_ERRNO, &reason);
	curl_easy_cleanup(e);
	if (rc == CURLE_OK)
		return HTTP_PROBE_OPEN;
	bool absent = rc == CURLE_COULDNT_RESOLVE_HOST ? is_unknown(host_port, by)
	                                               : reason == ECONNREFUSED;
	return absent ? HTTP_PROBE_ABSENT : HTTP_PROBE_SILENT;
}

void http_on_stall(http_stall_fn fn)
{
	atomic_store(&on_stall, fn);
}

static bool has_proxy(void)
{
	static const char *const names[] = { "https_proxy", "HTTPS_PROXY", "http_proxy",
		                             "all_proxy", "ALL_PROXY" };
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (str_of(getenv(names[i])).len)
			return true;
	return false;
}

void http_report_stall(const struct http_call *call)
{
	http_stall_fn fn = atomic_load(&on_stall);
	char *host = NULL, *port = NULL;
	if (!fn || !call->watched || (call->external && has_proxy()))
		return;
	CURLU *url = curl_url();
	if (curl_url_set(url, CURLUPART_URL, call->url, 0) == CURLUE_OK &&
	    curl_url_get(url, CURLUPART_HOST, &host, 0) == CURLUE_OK &&
	    curl_url_get(url, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) == CURLUE_OK) {
		autofree char *address = xasprintf("%s:%s", host, port);
		fn(address, call->external);
	}
	curl_free(host);
	curl_free(port);
	curl_url_cleanup(url);
}
