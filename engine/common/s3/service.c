/* A call of Glue, STS or a REST catalog. */
#include <errno.h>

#include "engine/common/s3/identity.h"
#include "engine/common/s3/request.h"

enum { URL_MAX = 16 * 1024, TRIES_UNREACHED = 3 };

static int sign(const struct s3_service *s, const struct http_call *call, struct s3_request *ret,
                struct err *err)
{
	_cleanup_buf_ struct buf path = BUF_INIT(URL_MAX);
	const char *at = strstr(call->url, "://"), *query = strchr(call->url, '?');
	if (!at)
		return err_set(err, -EINVAL, "%.200s is no address of http:// or https://",
		               call->url);
	autofree char *host = xstrndup(at + 3, strcspn(at + 3, "/?"));
	at += 3 + strlen(host);
	/* All services but S3 encode it a second time. */
	(void)http_url_encode(*at == '/' ? (struct str){ at, strcspn(at, "?") } : STR_LIT("/"),
	                      true, &path);
	char date[S3_DATE_MAX], hash[S3_HASH_HEX];
	s3_sign_date(clock_real_ms(), date);
	s3_sign_hash(call->body.p ? call->body : STR_LIT(""), hash);
	struct s3_sign_header headers[5] = { { "host", host },
		                             { "x-amz-content-sha256", hash },
		                             { "x-amz-date", date } };
	size_t n = 3;
	if (*s->keys->token)
		headers[n++] = (struct s3_sign_header){ "x-amz-security-token", s->keys->token };
	if (s->target)
		headers[n++] = (struct s3_sign_header){ "x-amz-target", s->target };
	int rc = s3_request_sign(&(struct s3_sign){ call->method, buf_cstr(&path),
	                                            query ? query + 1 : "", headers, n, hash, date,
	                                            s->region, s->name, s->keys->access,
	                                            s->keys->secret },
	                         ret, err);
	ret->list[n + 1] = call->headers ? call->headers[0] : NULL;
	return rc;
}

int s3_service_call(struct http_client *c, const struct s3_service *service, struct http_call call,
                    struct http_reply *ret, struct err *err)
{
	__attribute__((cleanup(s3_request_free))) struct s3_request request = { .url = NULL };
	int rc = service->keys ? sign(service, &call, &request, err) : 0;
	if (rc < 0)
		return rc;
	call.headers = service->keys ? request.list : call.headers;
	for (unsigned attempt = 0;; attempt++) {
		http_reply_free(ret);
		*ret = (struct http_reply)HTTP_REPLY_INIT;
		rc = http_call(c, &call, ret, err);
		if (ret->status == 400 && strstr(buf_cstr(&ret->body), "Throttling"))
			ret->status = 429;
		int64_t ms = s3_request_pause(attempt, rc, ret, call.by);
		if (ms < 0 || ret->status == 409 || (service->once && ret->status != 429) ||
		    (rc < 0 && attempt + 1 >= TRIES_UNREACHED))
			return rc;
		clock_sleep_ms(ms);
	}
}
