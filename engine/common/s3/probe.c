#include "engine/common/s3/probe.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "engine/common/s3/identity.h"
#include "engine/common/s3/local.h"
#include "engine/common/s3/request.h"

enum { QUERY_MAX = 8192, CODE_MAX = 40 };

static struct s3_probe failure(enum s3_access access, const char *cause)
{
	struct s3_probe probe = { .access = access };
	(void)snprintf(probe.cause, sizeof(probe.cause), "%s", cause);
	return probe;
}

static struct s3_probe rejection(const struct s3_target *t, const char *prefix,
                                 const struct http_reply *reply, struct err *err)
{
	struct s3_xml_error e;
	s3_xml_error(buf_str(&reply->body), &e);
	const int rc = s3_request_fail(t, prefix, 0, reply->status, buf_str(&reply->body), err);
	int letters = 0;
	while (letters < CODE_MAX && isalpha((unsigned char)e.code[letters]))
		letters++;
	autofree char *cause =
		xasprintf("%.*s%sHTTP %d", letters, e.code, letters ? ", " : "", reply->status);
	return failure(rc == -EACCES ? S3_REFUSED : S3_UNREACHABLE, cause);
}

static bool obtains_keys(const struct s3_target *t, struct err *err)
{
	autofree struct s3_keys *keys = xmalloc(sizeof(*keys));
	const int rc = t->identity ? s3_keys_get(t->identity, keys, err) : 0;
	explicit_bzero(keys, sizeof(*keys));
	return rc >= 0;
}

struct s3_probe s3_probe(const struct s3_target *t, const char *prefix, const struct s3_wait *wait,
                         struct err *err)
{
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	_cleanup_buf_ struct buf query = BUF_INIT(QUERY_MAX);
	if (s3_in_folder(t))
		return (struct s3_probe){ .access = S3_ACCESSIBLE };
	if (!obtains_keys(t, err))
		return failure(S3_REFUSED, "no credentials could be obtained");
	/* Unlike a HEAD, a listing returns an error code. No key has this prefix, so the listing is cheap. */
	(void)buf_adds(&query, "list-type=2&max-keys=1&prefix=");
	(void)http_url_encode(str_of(prefix), false, &query);
	(void)buf_adds(&query, "roost-probe");
	const struct s3_spec spec = {
		.method = "GET", .key = "", .query = buf_cstr(&query), .lists = true
	};
	const int rc = s3_call(t, spec, wait, &reply, err);
	if (rc < 0)
		return failure(S3_UNREACHABLE, strerror(-rc));
	return reply.status == 200 ? (struct s3_probe){ .access = S3_ACCESSIBLE }
	                           : rejection(t, prefix, &reply, err);
}
