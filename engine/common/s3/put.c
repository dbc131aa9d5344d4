/* Writing an object: again after a failure, and beside a request that is late by one of hedge.h's clocks. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <openssl/evp.h>

#include "engine/common/s3/local.h"
#include "engine/common/s3/request.h"
#include "engine/common/s3/conditional.h"
#include "lib/base/fd.h"
#include "lib/data/base64.h"

enum { IDLE_MS = 20000, AT_ONCE = 3, TICK_MS = 20, GO_ON = 100 };

struct copy {
	struct s3_request request;
	struct http_reply reply;
	int64_t began_ms;
	bool under_way;
	bool late[S3_CLOCKS];
};

struct put {
	struct s3_client *client;
	const struct s3_target *target;
	struct s3_spec spec;
	const char *path;
	const struct s3_wait *wait;
	struct s3_object object;
	struct copy *copies; /* one for each try */
	char *md5;
	unsigned sent, under_way;
	int64_t not_before_ms;
};

static int file_hash(const char *path, const EVP_MD *md, char out[S3_HASH_HEX], int64_t *ret_bytes,
                     struct err *err)
{
	enum { CHUNK = 64 * 1024 };
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	autofree unsigned char *chunk = xmalloc(CHUNK);
	unsigned char digest[EVP_MAX_MD_SIZE];
	unsigned len = 0;
	ssize_t n = -1;
	EVP_MD_CTX *ctx = EVP_MD_CTX_new();
	if (!ctx || EVP_DigestInit_ex(ctx, md, NULL) != 1)
		abort();
	*ret_bytes = 0;
	while (fd >= 0 && (n = read(fd, chunk, CHUNK)) > 0) {
		*ret_bytes += n;
		(void)EVP_DigestUpdate(ctx, chunk, (size_t)n);
	}
	int rc = n < 0 ? err_errno(err, "%s", path) : 0;
	(void)EVP_DigestFinal_ex(ctx, digest, &len);
	EVP_MD_CTX_free(ctx);
	for (size_t i = 0; i < len; i++)
		(void)snprintf(out + 2 * i, 3, "%02x", digest[i]);
	return rc;
}

/* The etag of a plain PUT. */
static int own_etag(struct put *p, struct err *err)
{
	return file_hash(p->path, EVP_md5(), p->object.etag, &p->object.bytes, err);
}

/* Under a KMS key an etag is no MD5: only the bytes tell. */
static int compare_bytes(struct put *p, const struct s3_object *there, struct err *err)
{
	_cleanup_(s3_client_freep) struct s3_client *client = NULL; /* ours has calls under way */
	_cleanup_(fd_closep) int fd = memfd_create("object", MFD_CLOEXEC);
	autofree char *path = xasprintf("/proc/self/fd/%d", fd);
	struct s3_object read = { .bytes = 0 };
	int rc = s3_client_new(NULL, &client, err);
	if (rc == 0)
		rc = s3_get_file(client, p->target, p->spec.key, there, fd, p->wait, err);
	if (rc == 0)
		rc = file_hash(path, EVP_md5(), read.etag, &read.bytes, err);
	return rc < 0 || strcmp(read.etag, p->object.etag) == 0 ? rc : S3_EXISTS;
}

/* A request whose answer was lost, or is late, has left the same bytes there. */
static int taken(struct put *p, struct err *err)
{
	enum { COMPARED_MAX = 64 * 1024 * 1024 };
	struct s3_object there = { .bytes = -1 };
	int rc = own_etag(p, err);
	if (rc == 0)
		rc = s3_head(p->client, p->target, p->spec.key, p->wait, &there, err);
	if (rc < 0 || there.bytes != p->object.bytes)
		return rc < 0 ? rc : S3_EXISTS;
	if (strcmp(there.etag, p->object.etag) != 0)
		rc = there.bytes <= COMPARED_MAX ? compare_bytes(p, &there, err) : S3_EXISTS;
	p->object = there;
	return rc;
}

static void set_under_way(struct put *p, struct copy *c, bool now)
{
	c->under_way = now;
	p->under_way = now ? p->under_way + 1 : p->under_way - 1;
	if (p->wait->link)
		p->wait->link->writes += now ? 1 : -1;
}

static int send_copy(struct put *p, struct err *err)
{
	struct copy *c = &p->copies[p->sent++];
	*c = (struct copy){ .reply = HTTP_REPLY_INIT, .began_ms = clock_mono_ms() };
	int rc = s3_request_build(p->target, &p->spec, &c->request, err);
	const struct http_call call = { .method = "PUT",
		                        .url = c->request.url,
		                        .headers = c->request.list,
		                        .body_file = p->path,
		                        .by = p->wait->by,
		                        .external = true,
		                        .watched = true,
		                        .idle_timeout_ms = IDLE_MS };
	if (rc == 0)
		rc = http_batch_add(p->client->batch, &call, &c->reply, c, err);
	if (rc < 0)
		return rc;
	s3_count(p->wait, S3_PUTS, 1);
	s3_count(p->wait, S3_HEDGED, p->under_way > 0);
	s3_count(p->wait, S3_BYTES_WRITTEN, p->object.bytes);
	set_under_way(p, c, true);
	return 0;
}

static bool is_due(struct put *p)
{
	int64_t now = clock_mono_ms();
	if (!p->under_way)
		return now >= p->not_before_ms;
	struct copy *last = &p->copies[p->sent - 1];
	/* Without only_new, one that lands later might change the etag. */
	if (!p->wait->link || !p->spec.only_new || !last->under_way || p->sent >= AT_ONCE)
		return false;
	enum s3_clock clock = last->reply.sent_ms ? S3_ANSWER : S3_SEND;
	int64_t since = clock == S3_ANSWER ? last->reply.sent_ms : last->began_ms;
	last->late[clock] = now - since > s3_link_allowed_ms(p->wait->link, clock, p->object.bytes);
	return last->late[clock];
}

/* Only buckets with Object Lock require it, so others are spared the second hash. */
static int add_md5(struct put *p, struct err *err)
{
	unsigned char digest[S3_MD5_BYTES] = { 0 };
	int rc = own_etag(p, err);
	(void)OPENSSL_hexstr2buf_ex(digest, sizeof(digest), NULL, p->object.etag, '\0');
	p->spec.md5 = p->md5 =
		data_base64_encode((struct str){ (const char *)digest, sizeof(digest) });
	return rc < 0 ? rc : GO_ON;
}

static int copy_done(struct put *p, struct copy *c, const struct http_done *done, struct err *err)
{
	int status = done->rc < 0 ? 0 : c->reply.status;
	set_under_way(p, c, false);
	s3_count(p->wait, S3_PUTS, c->reply.resent);
	if (status == 200) {
		for (enum s3_clock k = S3_SEND; p->wait->link && k < S3_CLOCKS; k++)
			s3_link_learn(p->wait->link, k, c->late[k]);
		s3_request_etag(c->reply.etag, p->object.etag);
		return *p->object.etag ? 0 : own_etag(p, err);
	}
	if (status == 412 && p->spec.only_new) {
		int rc = p->sent > 1 || c->reply.resent ? taken(p, err) : S3_EXISTS;
		return rc != 0 && p->under_way ? GO_ON : rc;
	}
	if (status == 400 && !p->md5 && strcasestr(buf_cstr(&c->reply.body), "MD5"))
		return add_md5(p, err);
	int64_t pause = s3_request_retry(p->target, p->spec.key, p->sent - 1, done->rc, &c->reply,
	                                 p->wait->by);
	p->not_before_ms = clock_mono_ms() + pause;
	if (pause >= 0 || p->under_way)
		return GO_ON;
	if (done->rc < 0)
		(void)err_set(err, done->rc, "%s", done->err.msg);
	return s3_request_fail(p->target, p->spec.key, done->rc, status,
	                       (struct str){ buf_cstr(&c->reply.body), c->reply.body.len }, err);
}

static int step(struct put *p, struct err *err)
{
	struct http_done done;
	if (p->wait->should_stop && p->wait->should_stop(p->wait->arg))
		return err_set(err, -ECANCELED, "cancelled");
	int rc = is_due(p) ? send_copy(p, err) : 0;
	if (rc == 0)
		rc = http_batch_next(p->client->batch, deadline_in(TICK_MS), &done, err);
	if (rc == 0)
		return copy_done(p, done.tag, &done, err);
	if (rc == HTTP_BATCH_IDLE)
		clock_sleep_ms(TICK_MS);
	return rc < 0 ? rc : GO_ON;
}

static int put(struct put *p, struct err *err)
{
	autofree struct copy *copies = xmalloc((S3_THROTTLED_TRIES + 1) * sizeof(*copies));
	int rc = GO_ON;
	p->copies = copies;
	while (rc == GO_ON)
		rc = step(p, err);
	if (p->under_way)
		http_batch_free(TAKE_PTR(p->client->batch));
	for (struct copy *c = p->copies; c < p->copies + p->sent; c++) {
		if (c->under_way)
			set_under_way(p, c, false);
		s3_request_free(&c->request);
		http_reply_free(&c->reply);
	}
	free(p->md5);
	return rc;
}

static int put_object(struct s3_client *c, const struct s3_target *t, struct s3_spec spec,
                      const char *path, const struct s3_wait *wait, struct s3_object *ret,
                      struct err *err)
{
	char sha[S3_HASH_HEX];
	struct stat st;
	/* Only a single PUT can be hedged. */
	if (stat(path, &st) == 0 && st.st_size > (wait->link ? S3_PUT_MAX : 2 * t->part_bytes))
		return s3_multipart_put(t, spec, path, (size_t)st.st_size, wait, ret, err);
	spec.creates = true;
	spec.method = "PUT";
	spec.payload_hash = sha;
	struct put p = { .client = c, .target = t, .path = path, .wait = wait, .spec = spec };
	int rc = file_hash(path, EVP_sha256(), sha, &p.object.bytes, err);
	if (rc == 0)
		rc = s3_pool_take(c, err);
	if (rc == 0)
		rc = put(&p, err);
	if (rc == 0)
		*ret = p.object;
	return rc;
}

int s3_put_file(struct s3_client *c, const struct s3_target *t, const char *key, const char *path,
                bool only_new, const struct s3_wait *wait, struct s3_object *ret, struct err *err)
{
	if (s3_in_folder(t))
		return s3_local_put(c->folder, t, key, path, only_new, wait, ret, err);
	struct s3_spec spec = { .key = key, .only_new = only_new && !s3_rejects_conditions(t) };
	int rc = put_object(c, t, spec, path, wait, ret, err);
	if (rc != -ENOSYS || !spec.only_new)
		return rc;
	spec.only_new = false;
	rc = put_object(c, t, spec, path, wait, ret, err);
	if (rc == 0)
		s3_note_rejected_condition(t);
	return rc;
}
