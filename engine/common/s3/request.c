#include "engine/common/s3/request.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "engine/common/s3/local.h"
#include "engine/common/s3/identity.h"
#include "engine/common/s3/sealed.h"
#include "lib/data/json.h"

enum { URL_MAX = 16 * 1024, BACKOFF_MS = 100, BACKOFF_CAP_MS = 5000 };
enum { UPLOAD_PART_MIN = 5 * 1024 * 1024, UPLOAD_PART_BYTES = 64 * 1024 * 1024, CORRECTIONS = 4 };

void s3_target_free(struct s3_target *t)
{
	free(t->endpoint);
	free(t->region);
	free(t->bucket);
	free(t->access_key);
	free(t->sse_type);
	free(t->sse_key);
	mem_free_secret(t->secret_key);
	json_decref(t->identity);
	*t = (struct s3_target){ .endpoint = NULL };
}

static bool only_of(const char *text, const char *more)
{
	for (; *text; text++) {
		bool plain = (*text >= 'a' && *text <= 'z') || (*text >= 'A' && *text <= 'Z') ||
		             (*text >= '0' && *text <= '9');
		if (!plain && !strchr(more, *text))
			return false;
	}
	return true;
}

static const char *after_scheme(const char *endpoint)
{
	if (strncmp(endpoint, "http://", 7) == 0)
		return endpoint + 7;
	return strncmp(endpoint, "https://", 8) == 0 ? endpoint + 8 : NULL;
}

/* The header's value; "": none; NULL: the type is unknown. */
static const char *encryption(const struct s3_target *t)
{
	static const char *const types[][2] = { { "none", "" },
		                                { "s3", "AES256" },
		                                { "kms", "aws:kms" },
		                                { "dsse-kms", "aws:kms:dsse" } };
	for (size_t i = 0; i < ARRAY_LEN(types); i++)
		if (strcasecmp(t->sse_type  ? t->sse_type
		               : t->sse_key ? "kms"
		                            : "none",
		               types[i][0]) == 0)
			return types[i][1];
	return NULL;
}

static int target_check(const struct s3_target *t, struct err *err)
{
	const char *host = after_scheme(t->endpoint);
	size_t len = strlen(t->bucket);
	bool folder = s3_in_folder(t);
	if (!folder && (!host || !*host || strlen(host) > 255 || !only_of(host, ".-_:[]")))
		return err_set(err, -EINVAL,
		               "s3.endpoint: must be http://HOST[:PORT] or https://HOST[:PORT]");
	if (len < 3 || len > 63 || !only_of(t->bucket, ".-_"))
		return err_set(err, -EINVAL,
		               "s3.bucket: must be 3 to 63 letters, digits, dots and dashes");
	if (folder)
		return 0;
	if (!*t->region || strlen(t->region) > 64 || !only_of(t->region, "-_"))
		return err_set(err, -EINVAL, "s3.region: must be letters, digits and dashes");
	if (!encryption(t))
		return err_set(err, -EINVAL, "s3.sse.type: must be none, s3, kms or dsse-kms");
	if (t->sse_key && (!strstr(encryption(t), "kms") || !only_of(t->sse_key, "-_:/")))
		return err_set(err, -EINVAL,
		               "s3.sse.key: must be a KMS key's ID, ARN or alias, with the type "
		               "kms or dsse-kms");
	if (t->part_bytes < UPLOAD_PART_MIN || t->part_bytes > S3_PUT_MAX / 2)
		return err_set(err, -EINVAL,
		               "s3.multipart.part_size: must be from %d to %lld bytes",
		               UPLOAD_PART_MIN, (long long)S3_PUT_MAX / 2);
	if (str_starts(str_of(t->identity ? data_text(t->identity, "secret_key") : t->secret_key),
	               S3_SEALED) ||
	    str_starts(str_of(data_text(t->identity, "external_id")), S3_SEALED) ||
	    str_starts(str_of(t->sse_key), S3_SEALED))
		return err_set(err, -EINVAL, S3_SEALED_ERROR);
	if (t->identity)
		return 0;
	if (!*t->access_key || strlen(t->access_key) > 256 || !only_of(t->access_key, "-_.+=@"))
		return err_set(err, -EINVAL, "s3.access_key: must be letters and digits");
	if (!*t->secret_key || strlen(t->secret_key) > 1024)
		return err_set(err, -EINVAL, "s3.secret_key: must be 1 to 1024 characters");
	return 0;
}

int s3_target_decode(const json_t *from, struct s3_target *ret, struct err *err)
{
	static const struct data_field table[] = {
		{ "endpoint", DATA_STR, offsetof(struct s3_target, endpoint), true },
		{ "region", DATA_STR, offsetof(struct s3_target, region), true },
		{ "bucket", DATA_STR, offsetof(struct s3_target, bucket), true },
		{ "path_style", DATA_BOOL, offsetof(struct s3_target, path_style), false },
		{ "access_key", DATA_STR, offsetof(struct s3_target, access_key), true },
		{ "secret_key", DATA_STR, offsetof(struct s3_target, secret_key), true },
		{ "sse_type", DATA_STR, offsetof(struct s3_target, sse_type), false },
		{ "sse_key", DATA_STR, offsetof(struct s3_target, sse_key), false },
		{ "requester_pays", DATA_BOOL, offsetof(struct s3_target, requester_pays), false },
		{ "part_bytes", DATA_INT, offsetof(struct s3_target, part_bytes), false },
	};
	_cleanup_s3_target_ struct s3_target t = { .part_bytes = UPLOAD_PART_BYTES };
	int rc = data_decode(from, table, ARRAY_LEN(table), &t, err);
	if (rc < 0)
		return err_wrap(err, "s3");
	size_t len = strlen(t.endpoint);
	if (len && t.endpoint[len - 1] == '/')
		t.endpoint[len - 1] = '\0';
	t.identity = json_deep_copy(json_object_get(from, "identity"));
	/* A wildcard certificate covers one label only. */
	t.path_style |= strchr(t.bucket, '.') && str_starts(str_of(t.endpoint), "https:");
	rc = target_check(&t, err);
	if (rc < 0)
		return rc;
	*ret = t;
	t = (struct s3_target){ .endpoint = NULL };
	return 0;
}

int s3_target_in(const json_t *from, struct str bucket, struct s3_target *ret, struct err *err)
{
	_cleanup_json_ json_t *s3 = json_deep_copy(from);
	json_object_set_new(s3, "bucket", json_stringn_nocheck(bucket.p, bucket.len));
	return s3_target_decode(s3, ret, err);
}

/* The host as curl sends it: a scheme's default port is left out. */
static void host_header(const struct s3_target *t, struct buf *out)
{
	const char *host = after_scheme(t->endpoint);
	const char *usual = strncmp(t->endpoint, "https:", 6) == 0 ? ":443" : ":80";
	struct str s = str_of(host);
	if (str_ends(s, usual))
		s.len -= strlen(usual);
	if (!t->path_style)
		(void)buf_addf(out, "%s.", t->bucket);
	(void)buf_add(out, s.p, s.len);
}

static int url_parts(const struct s3_target *t, const struct s3_spec *spec, struct buf *path,
                     struct buf *url, struct err *err)
{
	if (strlen(spec->key) > S3_KEY_MAX)
		return err_set(err, -EINVAL, "S3 key of %zu bytes: at most %d", strlen(spec->key),
		               S3_KEY_MAX);
	(void)buf_addc(path, '/');
	if (t->path_style)
		(void)buf_addf(path, "%s%s", t->bucket, *spec->key ? "/" : "");
	if (http_url_encode(str_of(spec->key), true, path) < 0)
		return err_set(err, -EINVAL, "S3 key is too long when encoded");
	const char *host = after_scheme(t->endpoint);
	(void)buf_add(url, t->endpoint, (size_t)(host - t->endpoint));
	if (!t->path_style)
		(void)buf_addf(url, "%s.", t->bucket);
	(void)buf_addf(url, "%s%s", host, buf_cstr(path));
	if (spec->query)
		(void)buf_addf(url, "?%s", spec->query);
	return path->overflow || url->overflow ? err_set(err, -EINVAL, "S3 URL is too long") : 0;
}

static const json_t *identity_for(const struct s3_target *t, const char *key)
{
	const json_t *others = json_object_get(t->identity, "others");
	autofree char *path = others ? xasprintf("s3://%s/%s", t->bucket, key) : NULL;
	const json_t *best = others ? s3_longest_prefix(others, path) : NULL;
	return best ? best : t->identity;
}

static int build(const struct s3_target *t, const struct s3_spec *spec, int64_t now,
                 struct s3_request *ret, struct err *err)
{
	_cleanup_buf_ struct buf path = BUF_INIT(URL_MAX);
	_cleanup_buf_ struct buf url = BUF_INIT(URL_MAX);
	_cleanup_buf_ struct buf host = BUF_INIT(512);
	autofree struct s3_keys *keys = t->identity ? xmalloc(sizeof(*keys)) : NULL;
	char date[S3_DATE_MAX], match[S3_ETAG_MAX + 2];
	struct s3_sign_header headers[S3_REQUEST_HEADERS];
	size_t n = 0;
	*ret = (struct s3_request){ .url = NULL };
	int rc = url_parts(t, spec, &path, &url, err);
	if (rc == 0 && keys)
		rc = s3_keys_get(identity_for(t, spec->key), keys, err);
	if (rc < 0)
		return rc;
	host_header(t, &host);
	s3_sign_date(now, date);
	/* In the order that the signature asks for: by name. */
	(void)snprintf(match, sizeof(match), "\"%s\"", str_of(spec->if_match).p);
	const struct s3_sign_header possible[] = {
		{ "content-md5", spec->md5 },
		{ "host", buf_cstr(&host) },
		{ "if-match", str_of(spec->if_match).len ? match : NULL },
		{ "if-none-match", spec->only_new ? "*" : NULL },
		{ "range", spec->range },
		{ "x-amz-content-sha256", spec->payload_hash },
		{ "x-amz-date", date },
		{ "x-amz-request-payer", t->requester_pays ? "requester" : NULL },
		{ "x-amz-security-token", keys ? keys->token : NULL },
		{ "x-amz-server-side-encryption", spec->creates ? encryption(t) : NULL },
		{ "x-amz-server-side-encryption-aws-kms-key-id",
		  spec->creates ? t->sse_key : NULL },
	};
	for (size_t i = 0; i < ARRAY_LEN(possible); i++)
		if (possible[i].value && *possible[i].value)
			headers[n++] = possible[i];
	const struct s3_sign sign = { spec->method,
		                      buf_cstr(&path),
		                      spec->query ? spec->query : "",
		                      headers,
		                      n,
		                      spec->payload_hash,
		                      date,
		                      t->region,
		                      "s3",
		                      keys ? keys->access : t->access_key,
		                      keys ? keys->secret : t->secret_key };
	rc = s3_request_sign(&sign, ret, err);
	ret->url = rc == 0 ? buf_take(&url) : NULL;
	return rc;
}

int s3_request_build(const struct s3_target *t, const struct s3_spec *spec, struct s3_request *ret,
                     struct err *err)
{
	struct s3_target there = *t;
	s3_region_find(t, &there.region, &there.endpoint);
	int rc = build(&there, spec, s3_skew_now(t->endpoint), ret, err);
	free(there.region);
	free(there.endpoint);
	return rc;
}

int s3_request_sign(const struct s3_sign *sign, struct s3_request *r, struct err *err)
{
	_cleanup_buf_ struct buf auth = BUF_INIT(2048);
	size_t n = sign->n_headers;
	int rc = s3_sign(sign, &auth, err);
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < n; i++)
		r->list[i] = r->header[i] =
			xasprintf("%s: %s", sign->headers[i].name, sign->headers[i].value);
	r->list[n] = r->header[n] = xasprintf("Authorization: %s", buf_cstr(&auth));
	return 0;
}

void s3_request_free(struct s3_request *r)
{
	free(r->url);
	for (size_t i = 0; i < S3_REQUEST_HEADERS; i++)
		free(r->header[i]);
	*r = (struct s3_request){ .url = NULL };
}

char *s3_error_code(const struct http_reply *reply)
{
	_cleanup_json_ json_t *json = NULL;
	if (*reply->error_type)
		return xstrdup(reply->error_type);
	return data_json_parse(buf_str(&reply->body), &json, NULL) == 0
	               ? xasprintf("%s%s", data_text(json, "__type"), data_text(json, "error.type"))
	               : s3_xml_text(buf_str(&reply->body), "Code");
}

static int code_of(const char *name, int status)
{
	static const struct {
		const char *name;
		int code;
	} known[] = {
		{ "NoSuchKey", -ENOENT },
		{ "NoSuchBucket", -ENOENT },
		{ "AccessDenied", -EACCES },
		{ "InvalidAccessKeyId", -EACCES },
		{ "SignatureDoesNotMatch", -EACCES },
		{ "ExpiredToken", -EACCES },
		{ "RequestTimeTooSkewed", -EACCES },
		{ "PreconditionFailed", -ESTALE },
		{ "SlowDown", -EAGAIN },
		{ "Throttling", -EAGAIN },
		{ "ThrottlingException", -EAGAIN },
		{ "KMS.ThrottlingException", -EAGAIN },
		{ "ServiceUnavailable", -EAGAIN },
		{ "RequestTimeout", -ETIMEDOUT },
	};
	for (size_t i = 0; i < ARRAY_LEN(known); i++)
		if (strcmp(known[i].name, name) == 0)
			return known[i].code;
	switch (status) {
	case 401:
	case 403:
		return -EACCES;
	case 404:
		return -ENOENT;
	case 412:
		return -ESTALE;
	case 501:
		return -ENOSYS;
	case 429:
	case 503:
		return -EAGAIN;
	default:
		return -EIO;
	}
}

int s3_request_fail(const struct s3_target *t, const char *key, int rc, int status, struct str body,
                    struct err *err)
{
	if (rc < 0)
		return err_wrap(err, "s3://%s/%s", t->bucket, key);
	struct s3_xml_error e;
	s3_xml_error(body, &e);
	if (status == 416)
		return err_set(err, -ESTALE, "s3://%s/%s: is smaller than the catalog says",
		               t->bucket, key);
	if (status == 301 || status == 307 || strcmp(e.code, "AuthorizationHeaderMalformed") == 0) {
		autofree char *right = s3_xml_text(body, status == 400 ? "Region" : "Endpoint");
		return err_set(
			err, -EINVAL,
			"s3://%s/%s: the bucket is not in the region %s%s%.200s (%s, HTTP %d)",
			t->bucket, key, t->region, *right ? ", but at " : "", right, e.code,
			status);
	}
	return err_set(err, code_of(e.code, status), "s3://%s/%s: %s%s%s (HTTP %d)", t->bucket, key,
	               *e.code ? e.code : "the server refused", *e.message ? ": " : "", e.message,
	               status);
}

int64_t s3_request_pause(unsigned attempt, int rc, const struct http_reply *reply,
                         struct deadline by)
{
	autofree char *name = rc == 0 && reply->status == 400 ? s3_error_code(reply) : NULL;
	const int code = rc == 0 ? code_of(str_of(name).p, reply->status) : 0;
	/* 409: two conditional writes of one key have met, and S3 asks for another try. */
	bool again = reply->status == 409 || (name && (code == -ETIMEDOUT || code == -EAGAIN));
	enum http_retry class = rc == 0 && again ? HTTP_RETRY_YES : http_retry_class(rc, reply);
	/* Tries come in rounds, and only a round that ends throttled is followed by another. */
	bool throttled = code == -EAGAIN;
	if (class == HTTP_RETRY_NO || (rc == 0 && reply->status == 501) ||
	    attempt + 1 >= S3_THROTTLED_TRIES || (!throttled && (attempt + 1) % S3_TRIES == 0))
		return -1;
	int64_t pause = http_backoff_ms(attempt, BACKOFF_MS, BACKOFF_CAP_MS);
	int64_t asked = class == HTTP_RETRY_AFTER ? reply->retry_after_ms : 0;
	if (asked > pause)
		pause = asked < BACKOFF_CAP_MS ? asked : BACKOFF_CAP_MS;
	return pause < deadline_left_ms(by) ? pause : -1;
}

static bool has_expired(const struct http_reply *reply)
{
	struct s3_xml_error e;
	if (reply->status != 400 && reply->status != 403)
		return false;
	s3_xml_error(buf_str(&reply->body), &e);
	return strstr(e.code, "Token") || strcmp(e.code, "InvalidAccessKeyId") == 0 ||
	       (reply->status == 400 && !reply->body.len /* of a HEAD */);
}

int64_t s3_request_retry(const struct s3_target *t, const char *key, unsigned attempt, int rc,
                         const struct http_reply *reply, struct deadline by)
{
	bool moved = rc == 0 && s3_region_learn(t, reply),
	     renewed = rc == 0 && has_expired(reply) && s3_keys_expire(identity_for(t, key));
	bool skewed = rc == 0 && s3_skew_learn(t->endpoint, reply);
	return (moved || renewed || skewed) && attempt < CORRECTIONS
	               ? 0
	               : s3_request_pause(attempt, rc, reply, by);
}

int64_t s3_idle_ms(int64_t first_ms, unsigned attempt)
{
	return first_ms * (attempt < 5 ? attempt + 1 : 6);
}

void s3_request_etag(const char *from, char out[S3_ETAG_MAX])
{
	struct str s = str_trim(str_of(from));
	if (str_starts(s, "W/")) {
		s.p += 2;
		s.len -= 2;
	}
	if (s.len >= 2 && s.p[0] == '"' && s.p[s.len - 1] == '"') {
		s.p++;
		s.len -= 2;
	}
	(void)snprintf(out, S3_ETAG_MAX, "%.*s", STR_ARG(s));
}

const char *const s3_count_names[S3_COUNTS] = { "gets", "puts", "hedged", "bytes_read",
	                                        "bytes_written" };

void s3_count(const struct s3_wait *wait, enum s3_count what, int64_t n)
{
	if (wait->usage)
		wait->usage->of[what] += n;
}
