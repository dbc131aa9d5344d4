#include "engine/common/s3/s3.h"

#include <errno.h>

#include "engine/common/s3/folder.h"
#include "engine/common/s3/request.h"

enum { ANSWER_MAX = 8 * 1024 * 1024, IDLE_MS = 20000 };

int s3_client_new(const char *folder, struct s3_client **ret, struct err *err)
{
	_cleanup_(s3_client_freep) struct s3_client *c = xcalloc(1, sizeof(*c));
	c->folder = folder ? xstrdup(folder) : NULL;
	int rc = http_client_new(NULL, &c->http, err);
	if (rc < 0)
		return rc;
	*ret = TAKE_PTR(c);
	return 0;
}

void s3_client_free(struct s3_client *c)
{
	if (!c)
		return;
	http_batch_free(c->batch);
	http_client_free(c->http);
	free(c->folder);
	free(c);
}

static bool stopped(const struct s3_wait *wait)
{
	return wait->should_stop && wait->should_stop(wait->arg);
}

static int pause_for(int64_t ms, const struct s3_wait *wait, struct err *err)
{
	for (; ms > 0 && !stopped(wait); ms -= 250)
		clock_sleep_ms(ms < 250 ? ms : 250);
	return stopped(wait) ? err_set(err, -ECANCELED, "cancelled") : 0;
}

/* One call with retries. The reply is the last one's. */
static int call(struct s3_client *c, const struct s3_target *t, const struct s3_spec *spec,
                const struct s3_wait *wait, struct http_reply *reply, struct err *err)
{
	for (unsigned attempt = 0;; attempt++) {
		struct s3_request request;
		int rc = s3_request_build(t, spec, &request, err);
		if (rc < 0)
			return rc;
		const struct http_call http = { .method = spec->method,
			                        .url = request.url,
			                        .headers = request.list,

			                        .by = wait->by,
			                        .idle_timeout_ms = IDLE_MS,
			                        .body_max = spec->body_max ? spec->body_max
			                                                   : ANSWER_MAX,
			                        .should_stop = wait->should_stop,
			                        .arg = wait->arg };
		http_reply_free(reply);
		*reply = (struct http_reply)HTTP_REPLY_INIT;
		rc = http_call(c->http, &http, reply, err);
		s3_request_free(&request);
		s3_count(wait, S3_GETS, 1);
		int64_t ms = s3_request_pause(attempt, rc, reply, wait->by);
		if (ms < 0)
			return rc < 0 ? s3_request_fail(t, spec->key, rc, 0, str_of(""), err) : 0;
		rc = pause_for(ms, wait, err);
		if (rc < 0)
			return rc;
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
	const struct s3_spec spec = { .method = "HEAD", .key = key, .payload_hash = S3_HASH_EMPTY };
	if (s3_in_folder(t))
		return s3_folder_head(c->folder, t, key, wait, ret, err);
	int rc = call(c, t, &spec, wait, &reply, err);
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
		                      .payload_hash = S3_HASH_EMPTY,
		                      .body_max = out->max - out->len };
	int rc = call(c, t, &spec, wait, &reply, err);
	if (rc < 0 || reply.status != 200)
		return rc < 0 ? rc : refused(t, key, &reply, err);
	return buf_add(out, buf_cstr(&reply.body), reply.body.len);
}

static int list_query(const char *prefix, bool deep, const char *token, struct buf *out,
                      struct err *err)
{
	if (*token) {
		(void)buf_adds(out, "continuation-token=");
		(void)http_url_encode(str_of(token), false, out);
		(void)buf_addc(out, '&');
	}
	(void)buf_adds(out, deep ? "" : "delimiter=%2F&");
	(void)buf_adds(out, "encoding-type=url&list-type=2&prefix=");
	(void)http_url_encode(str_of(prefix), false, out);
	return out->overflow ? err_set(err, -EINVAL, "S3 prefix is too long") : 0;
}

static int list(struct s3_client *c, const struct s3_target *t, const char *prefix, bool deep,
                const struct s3_wait *wait, s3_xml_entry_fn fn, void *arg, struct err *err)
{
	_cleanup_buf_ struct buf token = BUF_INIT(2048);
	if (s3_in_folder(t))
		return s3_folder_list(c->folder, t, prefix, wait, fn, arg, err);
	do {
		_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
		_cleanup_buf_ struct buf query = BUF_INIT(8192);
		int rc = list_query(prefix, deep, buf_cstr(&token), &query, err);
		if (rc < 0)
			return rc;
		const struct s3_spec spec = { .method = "GET",
			                      .key = "",
			                      .query = buf_cstr(&query),
			                      .payload_hash = S3_HASH_EMPTY };
		rc = call(c, t, &spec, wait, &reply, err);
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
	return list(c, t, prefix, true, wait, fn, arg, err);
}

int s3_list_folder(struct s3_client *c, const struct s3_target *t, const char *prefix,
                   const struct s3_wait *wait, s3_xml_entry_fn fn, void *arg, struct err *err)
{
	return list(c, t, prefix, false, wait, fn, arg, err);
}

int s3_delete(struct s3_client *c, const struct s3_target *t, const char *key,
              const struct s3_wait *wait, struct err *err)
{
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	const struct s3_spec spec = { .method = "DELETE",
		                      .key = key,
		                      .payload_hash = S3_HASH_EMPTY };
	if (s3_in_folder(t))
		return s3_folder_delete(c->folder, t, key, err);
	int rc = call(c, t, &spec, wait, &reply, err);
	if (rc < 0)
		return rc;
	if (reply.status != 204 && reply.status != 200 && reply.status != 404)
		return refused(t, key, &reply, err);
	return 0;
}

void s3_delete_some(struct s3_client *c, const struct s3_target *t, char *const *keys, size_t n,
                    const struct s3_wait *wait)
{
	struct err err = ERR_INIT;
	struct http_done done;
	struct s3_request requests[S3_DELETES];
	for (size_t i = 0; s3_in_folder(t) && i < n; i++)
		(void)s3_folder_delete(c->folder, t, keys[i], &err);
	if (s3_in_folder(t) || (!c->batch && http_batch_new(NULL, &c->batch, &err) < 0))
		return;
	autofree struct http_reply *replies = xcalloc(S3_DELETES, sizeof(*replies));
	for (size_t i = 0; i < n; i++) {
		const struct s3_spec spec = { .method = "DELETE",
			                      .key = keys[i],
			                      .payload_hash = S3_HASH_EMPTY };
		if (s3_request_build(t, &spec, &requests[i], &err) < 0)
			continue;
		const struct http_call http = { .method = "DELETE",
			                        .url = requests[i].url,
			                        .headers = requests[i].list,
			                        .by = wait->by,
			                        .should_stop = wait->should_stop,
			                        .arg = wait->arg };
		(void)http_batch_add(c->batch, &http, &replies[i], NULL, &err);
	}
	int rc = 0;
	while (rc == 0)
		rc = http_batch_next(c->batch, wait->by, &done, &err);
	if (rc != HTTP_BATCH_IDLE)
		http_batch_free(TAKE_PTR(c->batch));
	for (size_t i = 0; i < n; i++) {
		s3_request_free(&requests[i]);
		http_reply_free(&replies[i]);
	}
}
