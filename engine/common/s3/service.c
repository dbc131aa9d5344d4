/* A call of Glue, STS or a REST catalog. */
#include <errno.h>

#include "engine/common/s3/identity.h"
#include "engine/common/s3/request.h"
#include "lib/data/json.h"

enum {
	URL_MAX = 16 * 1024,
	TRIES_UNREACHED = 3,
	TRIES_SKEWED = 3,
	IDLE_MS = 10 * 1000,
	ONCE_IDLE_MS = 60 * 1000
};

static int sign(const struct s3_service *s, const struct http_call *call, struct s3_request *ret,
                struct err *err)
{
	_cleanup_buf_ struct buf path = BUF_INIT(URL_MAX);
	const char *at = strstr(call->url, "://"), *query = strchr(call->url, '?');
	autofree struct s3_keys *keys = xmalloc(sizeof(*keys));
	if (s3_keys_get(s->identity, keys, err) < 0)
		return err->code;
	if (!at)
		return err_set(err, -EINVAL, "%.200s is not an http:// or https:// URL", call->url);
	autofree char *host = xstrndup(at + 3, strcspn(at + 3, "/?"));
	at += 3 + strlen(host);
	/* All services but S3 encode it a second time. */
	(void)http_url_encode(*at == '/' ? (struct str){ at, strcspn(at, "?") } : STR_LIT("/"),
	                      true, &path);
	char date[S3_DATE_MAX], hash[S3_HASH_HEX];
	s3_sign_date(s3_skew_now(call->url), date);
	s3_sign_hash(call->body.p ? call->body : STR_LIT(""), hash);
	struct s3_sign_header headers[5] = { { "host", host },
		                             { "x-amz-content-sha256", hash },
		                             { "x-amz-date", date } };
	size_t n = 3;
	if (*keys->token)
		headers[n++] = (struct s3_sign_header){ "x-amz-security-token", keys->token };
	if (s->target)
		headers[n++] = (struct s3_sign_header){ "x-amz-target", s->target };
	return s3_request_sign(&(struct s3_sign){ call->method, buf_cstr(&path),
	                                          query ? query + 1 : "", headers, n, hash, date,
	                                          s->region, s->name, keys->access, keys->secret },
	                       ret, err);
}

static bool has_header(const char *const *lines, const char *line)
{
	for (; *lines; lines++)
		if (strncasecmp(*lines, line, strcspn(line, ":") + 1) == 0)
			return true;
	return false;
}

/* The array is malloc'd, and its lines are borrowed. */
static const char **all_headers(const struct s3_request *r, const json_t *custom,
                                const char *of_call)
{
	const char **all = (const char **)xcalloc(S3_REQUEST_HEADERS + json_array_size(custom) + 2,
	                                          sizeof(*all));
	size_t n = 0;
	for (; r->list[n]; n++)
		all[n] = r->list[n];
	DATA_EACH(line, custom)
		all[n++] = data_str(line).p;
	if (of_call && !has_header(all, of_call))
		all[n] = of_call;
	return all;
}

/* AWS reports many transient errors with status 400. Returns the status that they stand for (botocore's retry rules). */
static int status_of(const struct http_reply *reply)
{
	static const struct {
		const char *code;
		int status;
	} known[] = { { "Throttl", 429 },
		      { "TooManyRequests", 429 },
		      { "ThroughputExceeded", 429 },
		      { "RequestLimitExceeded", 429 },
		      { "BandwidthLimitExceeded", 429 },
		      { "SlowDown", 429 },
		      { "PriorRequestNotComplete", 429 },
		      { "TransactionInProgress", 429 },
		      { "Timeout", 504 },
		      { "IDPCommunicationError", 502 },
		      { "InternalService", 500 },
		      { "Retryable", 500 },
		      { "ExpiredToken", 401 } };
	if (reply->status != 400 && reply->status != 403)
		return reply->status;
	autofree char *code = s3_error_code(reply);
	for (size_t i = 0; i < ARRAY_LEN(known); i++)
		if (strstr(code, known[i].code))
			return known[i].status;
	return strcmp(code, "LimitExceededException") == 0 ? 429 : reply->status;
}

int s3_service_call(const struct s3_service *service, struct http_call call, struct http_reply *ret,
                    struct err *err)
{
	const struct s3_wait wait = { .by = call.by,
		                      .should_stop = call.should_stop,
		                      .arg = call.arg };
	for (unsigned attempt = 0;; attempt++) {
		_cleanup_(s3_request_free) struct s3_request request = { .url = NULL };
		struct http_call one = call;
		int rc = service->identity ? sign(service, &call, &request, err) : 0;
		if (rc < 0)
			return rc;
		autofree const char **headers = all_headers(&request, service->headers,
		                                            call.headers ? *call.headers : NULL);
		one.headers = headers;
		one.bearer = service->identity ? NULL : call.bearer;
		one.external = !service->local;
		/* curl sends a request again if a reused connection closes without an answer. */
		one.fresh = call.fresh || service->once;
		one.idle_timeout_ms =
			service->once
				? ONCE_IDLE_MS
				: s3_idle_ms(call.idle_timeout_ms ? call.idle_timeout_ms : IDLE_MS,
		                             attempt);
		rc = s3_pool_call(&one, ret, err);
		ret->status = status_of(ret);
		if (ret->status == 401 && !attempt && s3_keys_expire(service->identity))
			continue;
		if (rc == 0 && service->identity && s3_skew_learn(call.url, ret) &&
		    attempt < TRIES_SKEWED)
			continue;
		bool unreached = rc == -ECONNREFUSED || rc == -EHOSTUNREACH;
		int64_t ms = s3_request_pause(attempt, rc, ret, call.by);
		if (ms < 0 || ret->status == 409 ||
		    (unreached ? attempt + 1 >= TRIES_UNREACHED
		               : service->once && ret->status != 429))
			return rc;
		if (s3_pause(ms, &wait, err) < 0)
			return -ECANCELED;
	}
}

char *s3_service_reason(const json_t *answer)
{
	static const char *const fields[] = { "error.message", "error", "error_description",
		                              "message", "Message" };
	_cleanup_buf_ struct buf text = BUF_INIT(URL_MAX);
	for (size_t i = 0; i < ARRAY_LEN(fields); i++)
		if (*data_text(answer, fields[i]))
			(void)buf_addf(&text, "%s%.*s", text.len ? ": " : "", ERR_MSG_MAX,
			               data_text(answer, fields[i]));
	return xstrdup(buf_cstr(&text));
}
