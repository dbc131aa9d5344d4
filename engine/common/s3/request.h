/* Inside the room: one signed request, and what its answer means.
 *
 * Thread: one owner. Ownership: a request owns its URL and headers; they live until s3_request_free(). */
#ifndef ROOST_ENGINE_S3_REQUEST_H
#define ROOST_ENGINE_S3_REQUEST_H

#include "engine/common/s3/s3.h"
#include "engine/common/s3/sign.h"
#include "lib/net/http_client.h"

enum { S3_REQUEST_HEADERS = 12 };

struct s3_client {
	char *folder;             /* may be NULL */
	struct http_batch *batch; /* made on first use; dropped when calls were broken off */
};

struct s3_spec { /* what to ask; all borrowed */
	const char *method, *key /* "" = the bucket */;
	const char *query; /* encoded and sorted; NULL = none */
	const char *payload_hash;
	const char *range, *if_match /* etag without quotes */;
	const char *md5; /* Content-MD5, or NULL */
	struct str body; /* of s3_call(), which sets both checksums */
	bool only_new, creates /* an object, so it names the encryption */;
	bool lists;
	size_t body_max; /* of the answer; 0: of a list's */
};

struct s3_request {
	char *url;
	char *header[S3_REQUEST_HEADERS];
	const char *list[S3_REQUEST_HEADERS + 1]; /* the same, NULL-terminated, for http_call */
};
/* Signed with the present time: build again for each try. */
int s3_request_build(const struct s3_target *t, const struct s3_spec *spec, struct s3_request *ret,
                     struct err *err);
int s3_request_sign(const struct s3_sign *sign, struct s3_request *r,
                    struct err *err); /* its headers alone */
void s3_request_free(struct s3_request *r);

/* Returns the AWS error code from a header or an XML or JSON body, or "". The caller frees it. */
char *s3_error_code(const struct http_reply *reply);
/* The error for an answer that is not the wanted one; rc, reply: as http_call() gave them. */
int s3_request_fail(const struct s3_target *t, const char *key, int rc, int status, struct str body,
                    struct err *err);
/* Milliseconds to wait before try number `attempt` + 1, at most 5,000 whatever Retry-After asks for (a MinIO that starts
 * asks for a minute and is ready in a second); negative: no further try. */
int64_t s3_request_pause(unsigned attempt, int rc, const struct http_reply *reply,
                         struct deadline by);
/* The same for S3, which also follows a redirect, corrects the clock and renews expired credentials. */
int64_t s3_request_retry(const struct s3_target *t, const char *key, unsigned attempt, int rc,
                         const struct http_reply *reply, struct deadline by);
/* How long a try may be silent. It grows, so that a slow service is heard in the end. */
int64_t s3_idle_ms(int64_t first_ms, unsigned attempt);
int s3_pause(int64_t ms, const struct s3_wait *wait, struct err *err); /* -ECANCELED */
void s3_count(const struct s3_wait *wait, enum s3_count what, int64_t n);

/* One request with retries. The reply is the last one's, of any status. */
int s3_call(const struct s3_target *t, struct s3_spec spec, const struct s3_wait *wait,
            struct http_reply *reply, struct err *err);
int s3_multipart_put(const struct s3_target *t, struct s3_spec spec, const char *path, size_t bytes,
                     const struct s3_wait *wait, struct s3_object *ret, struct err *err);

/* pool.c: http_call() on a pooled connection; a client's batch. */
int s3_pool_call(const struct http_call *call, struct http_reply *reply, struct err *err);
int s3_pool_take(struct s3_client *c, struct err *err);
void s3_pool_return(struct s3_client *c);

/* region.c. s3_region_learn(): whether the reply redirects to another region. The results of s3_region_find() are malloc'd. */
bool s3_is_region(const char *name);
bool s3_region_learn(const struct s3_target *t, const struct http_reply *reply);
void s3_region_find(const struct s3_target *t, char **ret_region, char **ret_endpoint);

/* skew.c. s3_skew_learn(): whether a signature with another time may succeed. s3_skew_now(): the time to sign with. */
bool s3_skew_learn(const char *url, const struct http_reply *reply);
int64_t s3_skew_now(const char *url);

#endif
