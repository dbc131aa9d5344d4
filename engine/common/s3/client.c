#include "engine/common/s3/s3.h"

#include <errno.h>

#include "engine/common/s3/local.h"
#include "engine/common/s3/request.h"
#include "engine/common/s3/list.h"
#include "lib/data/base64.h"

enum { TOKEN_MAX = 2048 };
enum { ANSWER_MAX = 8 * 1024 * 1024, READ_IDLE_MS = 5000, WRITE_IDLE_MS = 20000 };

int s3_client_new(const char *folder, struct s3_client **ret, struct err *err)
{
	_cleanup_(s3_client_freep) struct s3_client *c = xcalloc(1, sizeof(*c));
	c->folder = folder ? xstrdup(folder) : NULL;
	(void)err;
	*ret = TAKE_PTR(c);
	return 0;
}

void s3_client_free(struct s3_client *c)
{
	if (!c)
		return;
	s3_pool_return(c);
	free(c->folder);
	free(c);
}

static bool stopped(const struct s3_wait *wait)
{
	return wait->should_stop && wait->should_stop(wait->arg);
}

int s3_pause(int64_t ms, const struct s3_wait *wait, struct err *err)
{
	for (; ms > 0 && !stopped(wait); ms -= 250)
		clock_sleep_ms(ms < 250 ? ms : 250);
	return stopped(wait) ? err_set(err, -ECANCELED, "cancelled") : 0;
}

static int skip_entry(void *arg, const struct s3_xml_entry *entry)
{
	(void)arg, (void)entry;
	return 0;
}

/* The usual end of a listing spares parsing it several times. */
static bool may_have_failed_listing(const struct s3_spec *spec, const struct http_reply *reply)
{
	return spec->lists && reply->status == 200 &&
	       !str_ends(str_trim(buf_str(&reply->body)), "</ListBucketResult>");
}

/* This must be known before any entry is passed on, so that another try repeats none. */
static bool is_broken_listing(const struct s3_spec *spec, const struct http_reply *reply)
{
	_cleanup_buf_ struct buf token = BUF_INIT(TOKEN_MAX);
	return may_have_failed_listing(spec, reply) &&
	       s3_xml_list(buf_str(&reply->body), skip_entry, NULL, &token, NULL) < 0;
}

/* A POST or a listing can fail after its status was sent. */
static int status_of(const struct s3_spec *spec, const struct http_reply *reply)
{
	struct s3_xml_error e = { .code = "" };
	if (may_have_failed_listing(spec, reply) ||
	    (reply->status == 200 && strcmp(spec->method, "POST") == 0))
		s3_xml_error(buf_str(&reply->body), &e);
	return !*e.code ? reply->status : strcmp(e.code, "PreconditionFailed") == 0 ? 412 : 500;
}

int s3_call(const struct s3_target *t, struct s3_spec spec, const struct s3_wait *wait,
            struct http_reply *reply, struct err *err)
{
	char sha[S3_HASH_HEX];
	unsigned char digest[S3_MD5_BYTES];
	bool writes = *spec.method == 'P';
	s3_sign_hash(spec.body, sha);
	s3_sign_md5(spec.body, digest);
	autofree char *md5 =
		data_base64_encode((struct str){ (const char *)digest, sizeof(digest) });
	spec.payload_hash = sha;
	spec.md5 = spec.body.len ? md5 : NULL;
	for (unsigned attempt = 0;; attempt++) {
		_cleanup_(s3_request_free) struct s3_request request = { .url = NULL };
		int rc = s3_request_build(t, &spec, &request, err);
		if (rc < 0)
			return rc;
		const struct http_call http = {
			.method = spec.method,
			.url = request.url,
			.headers = request.list,
			.body = spec.body,
			.external = true,
			.watched = true,
			.by = wait->by,
			.idle_timeout_ms =
				s3_idle_ms(writes ? WRITE_IDLE_MS : READ_IDLE_MS, attempt),
			.body_max = spec.body_max ? spec.body_max : ANSWER_MAX,
			.should_stop = wait->should_stop,
			.arg = wait->arg
		};
		rc = s3_pool_call(&http, reply, err);
		reply->status = status_of(&spec, reply);
		s3_count(wait, writes ? S3_PUTS : S3_GETS, 1);
		s3_count(wait, S3_BYTES_WRITTEN, (int64_t)spec.body.len);
		const int outcome = rc == 0 && is_broken_listing(&spec, reply) ? -ECONNRESET : rc;
		int64_t ms = s3_request_retry(t, spec.key, attempt, outcome, reply, wait->by);
		if (ms < 0)
			return rc < 0 ? s3_request_fail(t, spec.key, rc, 0, str_of(""), err) : 0;
		if (s3_pause(ms, wait, err) < 0)
			return -ECANCELED;
	}
}

static int refused(const struct s3_target *t, const char *key, const struct http_reply *reply,
                   struct err *err)
{
	return s3_request_fail(t, key, 0, reply->status,
	                       (struct str){ buf_cstr(&reply->body), reply->body.len }, err);
}

int s3_head(struct s3_client *c, const struct s3_target *t, const char *key,
            const struct s3_wait *wait, struct s3_object *ret, struct err *err)
{
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	const struct s3_spec spec = { .method = "HEAD", .key = key };
	if (s3_in_folder(t))
		return s3_local_head(c->folder, t, key, wait, ret, err);
	int rc = s3_call(t, spec, wait, &reply, err);
	if (rc < 0)
		return rc;
	if (reply.status == 404)
		return S3_NOT_FOUND;
	if (reply.status != 200 || reply.content_length < 0)
		return refused(t, key, &reply, err);
	s3_request_etag(reply.etag, ret->etag);
	ret->bytes = reply.content_length;
	return 0;
}

int s3_get(struct s3_client *c, const struct s3_target *t, const char *key,
           const struct s3_wait *wait, struct buf *out, struct err *err)
{
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	const struct s3_spec spec = { .method = "GET",
		                      .key = key,
		                      .body_max = out->max - out->len };
	(void)c;
	int rc = s3_call(t, spec, wait, &reply, err);
	if (rc < 0 || reply.status != 200)
		return rc < 0 ? rc : refused(t, key, &reply, err);
	return buf_add(out, buf_cstr(&reply.body), reply.body.len);
}

static int list_query(const char *prefix, const char *after, bool deep, const char *token,
                      struct buf *out, struct err *err)
{
	if (*token) {
		(void)buf_adds(out, "continuation-token=");
		(void)http_url_encode(str_of(token), false, out);
		(void)buf_addc(out, '&');
	}
	(void)buf_adds(out, deep ? "" : "delimiter=%2F&");
	(void)buf_adds(out, "encoding-type=url&list-type=2&prefix=");
	(void)http_url_encode(str_of(prefix), false, out);
	if (*after && !*token) {
		(void)buf_adds(out, "&start-after=");
		(void)http_url_encode(str_of(after), false, out);
	}
	return out->overflow ? err_set(err, -EINVAL, "S3 prefix is too long") : 0;
}

static int list(struct s3_client *c, const struct s3_target *t, const char *prefix,
                const char *after, bool deep, const struct s3_wait *wait, s3_xml_entry_fn fn,
                void *arg, struct err *err)
{
	_cleanup_buf_ struct buf token = BUF_INIT(TOKEN_MAX);
	if (s3_in_folder(t))
		return s3_local_list(c->folder, t, prefix, wait, fn, arg, err);
	do {
		_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
		_cleanup_buf_ struct buf query = BUF_INIT(8192);
		int rc = list_query(prefix, after, deep, buf_cstr(&token), &query, err);
		if (rc < 0)
			return rc;
		const struct s3_spec spec = {
			.method = "GET", .key = "", .query = buf_cstr(&query), .lists = true
		};
		rc = s3_call(t, spec, wait, &reply, err);
		if (rc < 0)
			return rc;
		if (reply.status != 200)
			return refused(t, prefix, &reply, err);
		buf_reset(&token);
		rc = s3_xml_list((struct str){ buf_cstr(&reply.body), reply.body.len }, fn, arg,
		                 &token, err);
		if (rc)
			return rc;
	} while (token.len);
	return 0;
}

int s3_list(struct s3_client *c, const struct s3_target *t, const char *prefix,
            const struct s3_wait *wait, s3_xml_entry_fn fn, void *arg, struct err *err)
{
	return list(c, t, prefix, "", true, wait, fn, arg, err);
}

int s3_list_after(struct s3_client *c, const struct s3_target *t, const char *prefix,
                  const char *after, const struct s3_wait *wait, s3_xml_entry_fn fn, void *arg,
                  struct err *err)
{
	return list(c, t, prefix, after, true, wait, fn, arg, err);
}

int s3_list_folder(struct s3_client *c, const struct s3_target *t, const char *prefix,
                   const struct s3_wait *wait, s3_xml_entry_fn fn, void *arg, struct err *err)
{
	return list(c, t, prefix, "", false, wait, fn, arg, err);
}

int s3_delete(struct s3_client *c, const struct s3_target *t, const char *key,
              const struct s3_wait *wait, struct err *err)
{
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	const struct s3_spec spec = { .method = "DELETE", .key = key };
	if (s3_in_folder(t))
		return s3_local_delete(c->folder, t, key, err);
	int rc = s3_call(t, spec, wait, &reply, err);
	if (rc < 0)
		return rc;
	if (reply.status != 204 && reply.status != 200 && reply.status != 404)
		return refused(t, key, &reply, err);
	return 0;
}

/* *ret_done stays false if the store lacks DeleteObjects or reports an error for any key. */
static int delete_batch(const struct s3_target *t, char *const *keys, size_t n,
                        const struct s3_wait *wait, bool *ret_done, struct err *err)
{
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	_cleanup_buf_ struct buf body = BUF_INIT(ANSWER_MAX);
	(void)buf_adds(&body, "<Delete><Quiet>true</Quiet>");
	for (size_t i = 0; i < n; i++) {
		(void)buf_adds(&body, "<Object>");
		s3_xml_add(&body, "Key", keys[i]);
		(void)buf_adds(&body, "</Object>");
	}
	(void)buf_adds(&body, "</Delete>");
	int rc = s3_call(
		t,
		(struct s3_spec){
			.method = "POST", .key = "", .query = "delete=", .body = buf_str(&body) },
		wait, &reply, err);
	autofree char *code = s3_xml_text(buf_str(&reply.body), "Code");
	*ret_done = reply.status == 200 && !*code;
	return rc;
}

int s3_delete_many(struct s3_client *c, const struct s3_target *t, char *const *keys, size_t n,
                   const struct s3_wait *wait, struct err *err)
{
	int rc = 0;
	for (size_t at = 0; rc == 0 && at < n; at += S3_DELETES) {
		size_t some = n - at < S3_DELETES ? n - at : S3_DELETES;
		bool done = false;
		if (some > 1 && !s3_in_folder(t))
			rc = delete_batch(t, keys + at, some, wait, &done, err);
		for (size_t i = 0; rc == 0 && !done && i < some; i++)
			rc = s3_delete(c, t, keys[at + i], wait, err);
	}
	return rc;
}
