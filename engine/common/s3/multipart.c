/* Multipart upload. A failure repeats one part instead of the object, and an upload that fails is aborted. */
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>

#include <openssl/crypto.h>

#include "engine/common/s3/request.h"
#include "lib/base/fd.h"

enum { PARTS_MAX = 10000, ID_MAX = 4096, LIST_MAX = 4 * 1024 * 1024, ABORT_MS = 10000 };

struct upload {
	const struct s3_target *target;
	struct s3_spec spec;
	const struct s3_wait *wait;
	struct http_reply reply;
	struct buf id, list, digests;
	int parts;
};

static int send_ok(struct upload *u, struct s3_spec spec, struct err *err)
{
	spec.key = u->spec.key;
	int rc = s3_call(u->target, spec, u->wait, &u->reply, err);
	return rc < 0 || u->reply.status == 200
	               ? rc
	               : s3_request_fail(u->target, spec.key, 0, u->reply.status,
	                                 buf_str(&u->reply.body), err);
}

static int begin(struct upload *u, struct err *err)
{
	int rc = send_ok(
		u, (struct s3_spec){ .method = "POST", .query = "uploads=", .creates = true }, err);
	autofree char *id = s3_xml_text(buf_str(&u->reply.body), "UploadId");
	if (rc == 0 && (!*id || buf_adds(&u->id, "uploadId=") < 0 ||
	                http_url_encode(str_of(id), false, &u->id) < 0))
		return err_set(err, -EIO, "s3://%s/%s: the response has no valid UploadId",
		               u->target->bucket, u->spec.key);
	(void)buf_adds(&u->list, "<CompleteMultipartUpload>");
	return rc;
}

static int send_part(struct upload *u, struct str bytes, struct err *err)
{
	autofree char *query = xasprintf("partNumber=%d&%s", ++u->parts, buf_cstr(&u->id));
	char etag[S3_ETAG_MAX];
	unsigned char digest[S3_ETAG_MAX];
	size_t len = 0;
	int rc =
		send_ok(u, (struct s3_spec){ .method = "PUT", .query = query, .body = bytes }, err);
	s3_request_etag(u->reply.etag, etag);
	if (OPENSSL_hexstr2buf_ex(digest, sizeof(digest), &len, etag, '\0'))
		(void)buf_add(&u->digests, digest, len);
	(void)buf_addf(&u->list, "<Part><PartNumber>%d</PartNumber>", u->parts);
	s3_xml_add(&u->list, "ETag", u->reply.etag);
	(void)buf_adds(&u->list, "</Part>");
	return rc;
}

/* After a lost response the upload is gone, but the object's ETag follows from those of its parts. */
static bool is_complete(struct upload *u, char etag[S3_ETAG_MAX])
{
	_cleanup_buf_ struct buf want = BUF_INIT(S3_ETAG_MAX);
	unsigned char digest[S3_MD5_BYTES];
	s3_sign_md5(buf_str(&u->digests), digest);
	for (size_t i = 0; i < sizeof(digest); i++)
		(void)buf_addf(&want, "%02x", digest[i]);
	(void)buf_addf(&want, "-%d", u->parts);
	int rc = send_ok(u, (struct s3_spec){ .method = "HEAD" }, &(struct err)ERR_INIT);
	s3_request_etag(u->reply.etag, etag);
	return rc == 0 && strcmp(etag, buf_cstr(&want)) == 0;
}

static int complete(struct upload *u, struct s3_object *ret, struct err *err)
{
	(void)buf_adds(&u->list, "</CompleteMultipartUpload>");
	int rc = send_ok(u,
	                 (struct s3_spec){ .method = "POST",
	                                   .query = buf_cstr(&u->id),
	                                   .body = buf_str(&u->list),
	                                   .only_new = u->spec.only_new },
	                 err);
	autofree char *etag = s3_xml_text(buf_str(&u->reply.body), "ETag");
	s3_request_etag(etag, ret->etag);
	if (rc == 0 && !*etag)
		rc = err_set(err, -EIO, "s3://%s/%s: the upload was not confirmed",
		             u->target->bucket, u->spec.key);
	return rc == 0 || is_complete(u, ret->etag) ? 0 : rc == -ESTALE ? S3_EXISTS : rc;
}

int s3_multipart_put(const struct s3_target *t, struct s3_spec spec, const char *path, size_t bytes,
                     const struct s3_wait *wait, struct s3_object *ret, struct err *err)
{
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	char *file = fd < 0 ? MAP_FAILED : mmap(NULL, bytes, PROT_READ, MAP_PRIVATE, fd, 0);
	if (file == MAP_FAILED)
		return err_errno(err, "%s", path);
	struct upload u = { t,
		            spec,
		            wait,
		            HTTP_REPLY_INIT,
		            BUF_INIT(ID_MAX),
		            BUF_INIT(LIST_MAX),
		            BUF_INIT(LIST_MAX),
		            0 };
	size_t part = bytes / PARTS_MAX < (size_t)t->part_bytes ? (size_t)t->part_bytes
	                                                        : bytes / PARTS_MAX + 1;
	int rc = begin(&u, err);
	for (size_t at = 0; rc == 0 && at < bytes; at += part) {
		rc = send_part(&u, (struct str){ file + at, bytes - at < part ? bytes - at : part },
		               err);
		(void)madvise(file, bytes, MADV_DONTNEED);
	}
	ret->bytes = (int64_t)bytes;
	if (rc == 0)
		rc = complete(&u, ret, err);
	u.wait = &(struct s3_wait){ .by = deadline_in(ABORT_MS) };
	if (rc != 0 && u.id.len)
		(void)send_ok(&u, (struct s3_spec){ .method = "DELETE", .query = buf_cstr(&u.id) },
		              &(struct err)ERR_INIT);
	(void)munmap(file, bytes);
	http_reply_free(&u.reply);
	buf_free(&u.id);
	buf_free(&u.list);
	buf_free(&u.digests);
	return rc;
}
