#include <errno.h>
#include <fcntl.h>

#include "lib/net/http_client_priv.h"

int http_connect(struct str host_port, struct deadline by, int *ret, struct err *err)
{
	autofree char *url = xasprintf("http://%.*s", STR_ARG(host_port));
	curl_socket_t socket = CURL_SOCKET_BAD;
	http_client_init_once();
	CURL *e = curl_easy_init();
	curl_easy_setopt(e, CURLOPT_URL, url);
	curl_easy_setopt(e, CURLOPT_PROXY, "");
	curl_easy_setopt(e, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(e, CURLOPT_CONNECT_ONLY, 1L);
	curl_easy_setopt(e, CURLOPT_TIMEOUT_MS, (long)deadline_left_ms(by) + 1);
	CURLcode rc = curl_easy_perform(e);
	if (rc == CURLE_OK)
		rc = curl_easy_getinfo(e, CURLINFO_ACTIVESOCKET, &socket);
	int fd = rc == CURLE_OK ? fcntl(socket, F_DUPFD_CLOEXEC, 0) : -1;
	curl_easy_cleanup(e);
	if (fd < 0)
		return err_set(err, -ECONNREFUSED, "%.*s: %s", STR_ARG(host_port),
		               rc ? curl_easy_strerror(rc) : "too many open files");
	*ret = fd;
	return 0;
}
