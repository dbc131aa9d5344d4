/* Objects in a bucket: signed calls with retries, for AWS S3 and what speaks its protocol (MinIO, SeaweedFS); or a local
 * folder in its place (local.h), for whoever has no object store.
 *
 * Thread: a struct s3_client is one thread's (it keeps connections); a struct s3_target is plain data.
 * Limits: keys S3_KEY_MAX bytes, objects S3_OBJECT_MAX bytes (multipart above twice the target's
 * part size), S3_PART_BYTES a range, S3_PARALLEL ranges at once.
 * Retries: throttling (SlowDown, 503), 5xx and broken connections are tried again with backoff until the
 * deadline, at most S3_TRIES times (S3_THROTTLED_TRIES while throttled) and at most 5 s apart. Expired
 * credentials are renewed and a bucket is followed to its region; everything else fails at once.
 * Errors: the message names object, S3's own code and HTTP status. -EACCES (AccessDenied, a bad key or
 * signature), -ENOENT (NoSuchKey, NoSuchBucket), -ESTALE (the object changed since its etag was noted),
 * -EAGAIN (still throttled at the end), -ETIMEDOUT, -ECANCELED, others -EIO. No message holds a secret. */
#ifndef ROOST_ENGINE_S3_S3_H
#define ROOST_ENGINE_S3_S3_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "engine/common/s3/hedge.h"
#include "engine/common/s3/xml.h"
#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/mem.h"

/* A target names no path: which folder it is says the node itself, so that no statement reaches another one. Region and keys
 * are not looked at. */
#define S3_FOLDER_ENDPOINT "file:"

enum {
	S3_KEY_MAX = 1024,
	S3_ETAG_MAX = 128,
	S3_TRIES = 8,
	S3_THROTTLED_TRIES = 32,
	S3_PARALLEL = 8
};
#define S3_PART_BYTES ((int64_t)8 * 1024 * 1024)
#define S3_OBJECT_MAX ((int64_t)5 << 40)
#define S3_PUT_MAX ((int64_t)5 * 1024 * 1024 * 1024)

struct s3_target { /* where, and as whom */
	char *endpoint; /* "http://host:port", "https://s3.eu-west-1.amazonaws.com"; or S3_FOLDER_ENDPOINT */
	char *region, *bucket;
	char *access_key, *secret_key;
	bool path_style;  /* http://host/bucket/key, not http://bucket.host/key */
	json_t *identity; /* in the place of the keys (identity.h), or NULL */
	char *sse_type,
		*sse_key; /* server-side encryption: none, s3, kms or dsse-kms; both may be NULL */
	bool requester_pays;
	int64_t part_bytes; /* of a multipart upload */
};
/* From the S3 object of engine/common/rpc.h; the message names the wrong field. */
int s3_target_decode(const json_t *from, struct s3_target *ret, struct err *err);
int s3_target_in(const json_t *from, struct str bucket, struct s3_target *ret,
                 struct err *err);        /* another than it names */
void s3_target_free(struct s3_target *t); /* clears the secret; also for the cleanup attribute */
#define _cleanup_s3_target_ __attribute__((cleanup(s3_target_free)))

struct s3_client;
/* folder: where the buckets of S3_FOLDER_ENDPOINT lie; NULL: nowhere, and they are refused. */
int s3_client_new(const char *folder, struct s3_client **ret, struct err *err);
void s3_client_free(struct s3_client *c);
DEFINE_CLEANUP(struct s3_client, s3_client_free)

/* What a store charges for; a folder counts nothing. S3_HEDGED: of the requests, those beside a slow one. */
enum s3_count { S3_GETS, S3_PUTS, S3_HEDGED, S3_BYTES_READ, S3_BYTES_WRITTEN, S3_COUNTS };
extern const char *const s3_count_names[S3_COUNTS];
struct s3_usage {
	_Atomic int64_t of[S3_COUNTS];
};

/* How long a call may take, who may end it, and how it asks. */
struct s3_wait {
	struct deadline by;
	bool (*should_stop)(void *arg); /* may be NULL; asked about once a second */
	void *arg;
	struct s3_usage *usage; /* may be NULL */
	struct s3_link *
		link; /* not NULL: slow reads of a known etag and slow writes of a new key are sent again */
	bool serial;  /* one range at a time */
	bool unsplit; /* a range is one request, however long */
};

struct s3_object {
	char etag[S3_ETAG_MAX]; /* without quotes */
	int64_t bytes;
};

/* An etag as headers carry it, without quotes or a W/ prefix. */
void s3_request_etag(const char *from, char out[S3_ETAG_MAX]);

enum { S3_NOT_FOUND = 1, S3_EXISTS = 2 };

/* 0 or S3_NOT_FOUND. */
int s3_head(struct s3_client *c, const struct s3_target *t, const char *key,
            const struct s3_wait *wait, struct s3_object *ret, struct err *err);
/* The whole object, of a size and etag known before, into fd from offset 0; large ones in parallel ranges.
 * etag "" accepts any. */
int s3_get_file(struct s3_client *c, const struct s3_target *t, const char *key,
                const struct s3_object *known, int fd, const struct s3_wait *wait, struct err *err);
/* The same for some ranges of it, in order, all parallel: each byte to its own offset in fd. */
struct s3_range {
	int64_t at, end;
};
int s3_get_ranges(struct s3_client *c, const struct s3_target *t, const char *key,
                  const struct s3_object *known, const struct s3_range *ranges, size_t n, int fd,
                  const struct s3_wait *wait, struct err *err);
/* Uploads a file. only_new: S3_EXISTS when the key is taken by other bytes; a repeat of our own PUT whose
 * answer was lost counts as success. A store without conditional writes overwrites the key: see conditional.h. */
int s3_put_file(struct s3_client *c, const struct s3_target *t, const char *key, const char *path,
                bool only_new, const struct s3_wait *wait, struct s3_object *ret, struct err *err);
/* Every object under the prefix, page by page; fn's non-zero result ends it and is returned. */
int s3_list(struct s3_client *c, const struct s3_target *t, const char *prefix,
            const struct s3_wait *wait, s3_xml_entry_fn fn, void *arg, struct err *err);
/* Not of S3_FOLDER_ENDPOINT: what lies right under a prefix, folders with "/" at their end; and a whole object, up to out's maximum. */
int s3_list_folder(struct s3_client *c, const struct s3_target *t, const char *prefix,
                   const struct s3_wait *wait, s3_xml_entry_fn fn, void *arg, struct err *err);
int s3_get(struct s3_client *c, const struct s3_target *t, const char *key,
           const struct s3_wait *wait, struct buf *out, struct err *err);
/* Success when it was not there. */
int s3_delete(struct s3_client *c, const struct s3_target *t, const char *key,
              const struct s3_wait *wait, struct err *err);

/* Any number of keys, S3_DELETES in each request. */
enum { S3_DELETES = 1000 };
int s3_delete_many(struct s3_client *c, const struct s3_target *t, char *const *keys, size_t n,
                   const struct s3_wait *wait, struct err *err);

#endif
