/* Internal: a local directory in place of object storage. <root>/<bucket>/<key> is a plain file, so users can add and remove
 * objects.
 *
 * Thread: safe, also between processes. Limits: the bucket's directory must exist; each part of a key is a file name of at most
 * 255 bytes, other than "", "." and ".."; no object has the name of a directory.
 * Crash: an object is written in S3_LOCAL_STAGING, synced and given its name atomically. Leftovers there can be deleted while no
 * write runs.
 * ETags: PUT and HEAD return the content's MD5, which survives a copy of the directory. A listing must not read the data, so its
 * ETag comes from file metadata, which each write changes. Reads accept both. */
#ifndef ROOST_ENGINE_COMMON_S3_LOCAL_H
#define ROOST_ENGINE_COMMON_S3_LOCAL_H

#include <sys/stat.h>

#include "engine/common/s3/s3.h"

#define S3_LOCAL_STAGING ".aside"
enum { S3_MD5_HEX = 33 };

/* Whether two listed ETags have the same size and time of modification, as after `cp -a`. */
bool s3_local_is_copy(const char *a, const char *b);
/* Whether the target is one; target->endpoint is S3_FOLDER_ENDPOINT then. */
bool s3_in_folder(const struct s3_target *t);
/* <root>/<bucket>/<key>. A prefix may end in the middle of a name, or be empty. */
int s3_local_path(const char *root, const char *bucket, const char *key, bool prefix,
                  struct buf *out, struct err *err);

/* As in s3.h; root may be NULL, which is refused. */
int s3_local_head(const char *root, const struct s3_target *t, const char *key,
                  const struct s3_wait *wait, struct s3_object *ret, struct err *err);
int s3_local_get(const char *root, const struct s3_target *t, const char *key,
                 const struct s3_object *known, const struct s3_range *ranges, size_t n, int fd,
                 const struct s3_wait *wait, struct err *err);
int s3_local_put(const char *root, const struct s3_target *t, const char *key, const char *path,
                 bool only_new, const struct s3_wait *wait, struct s3_object *ret, struct err *err);
int s3_local_list(const char *root, const struct s3_target *t, const char *prefix,
                  const struct s3_wait *wait, s3_xml_entry_fn fn, void *arg, struct err *err);
int s3_local_delete(const char *root, const struct s3_target *t, const char *key, struct err *err);

/* Opens a file that is no folder, pipe or device. */
int s3_local_open(const char *path, struct stat *ret_st, int *ret_fd, struct err *err);
/* The state of a file as an etag. A file that was written a moment ago is waited for: two writes within one tick of the file
 * system's clock would else look the same. */
int s3_local_state(int fd, const char *path, struct stat *ret_st, char out[S3_ETAG_MAX],
                   struct err *err);
/* Reads from to its end, into to unless that is negative. */
int s3_local_copy(int from, int to, const struct s3_wait *wait, char md5[S3_MD5_HEX],
                  int64_t *ret_bytes, struct err *err);
/* -ECANCELED, -ETIMEDOUT or 0. */
int s3_local_may_go_on(const struct s3_wait *wait, struct err *err);

#endif
