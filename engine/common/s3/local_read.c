/* Object storage in a local directory: ETag checks and reads. */
#include "engine/common/s3/local.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <openssl/evp.h>

#include "lib/base/fd.h"

enum { CHUNK = 1024 * 1024, TICK_MS = 20, KNOWN = 4096 };

int s3_local_may_go_on(const struct s3_wait *wait, struct err *err)
{
	if (wait->should_stop && wait->should_stop(wait->arg))
		return err_set(err, -ECANCELED, "cancelled");
	return deadline_passed(wait->by) ? err_set(err, -ETIMEDOUT, "out of time") : 0;
}

int s3_local_open(const char *path, struct stat *ret_st, int *ret_fd, struct err *err)
{
	/* Opening a pipe would else wait for its writer. */
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0 || fstat(fd, ret_st) < 0)
		return err_errno(err, "%s", path);
	if (!S_ISREG(ret_st->st_mode))
		return err_set(err, -ENOENT, "%s: is no file", path);
	*ret_fd = TAKE_FD(fd);
	return 0;
}

static int64_t ns(struct timespec t)
{
	return (int64_t)t.tv_sec * 1000000000 + t.tv_nsec;
}

int s3_local_state(int fd, const char *path, struct stat *ret_st, char out[S3_ETAG_MAX],
                   struct err *err)
{
	for (int i = 0; i < 2; i++) {
		if ((fd >= 0 ? fstat(fd, ret_st) : stat(path, ret_st)) < 0)
			return err_errno(err, "%s", path);
		int64_t age = clock_real_ms() - ns(ret_st->st_ctim) / 1000000;
		if (i || age < 0 || age > TICK_MS)
			break;
		clock_sleep_ms(TICK_MS);
	}
	(void)snprintf(out, S3_ETAG_MAX, "file-%" PRIx64 "-%" PRIx64 "-%" PRIx64 "-%" PRIx64,
	               (uint64_t)ret_st->st_ino, (uint64_t)ret_st->st_size,
	               (uint64_t)ns(ret_st->st_mtim), (uint64_t)ns(ret_st->st_ctim));
	return 0;
}

static struct str size_and_time(const char *etag)
{
	const char *from = str_starts(str_of(etag), "file-") ? strchr(etag + 5, '-') : NULL;
	return from ? (struct str){ from, (size_t)(strrchr(etag, '-') - from) } : STR_LIT("");
}

bool s3_local_is_copy(const char *a, const char *b)
{
	return size_and_time(a).len && str_eq(size_and_time(a), size_and_time(b));
}

static int write_all(int fd, const char *data, ssize_t len, struct err *err)
{
	return fd < 0 ? 0 : fd_write_all(fd, data, (size_t)len, err);
}

int s3_local_copy(int from, int to, const struct s3_wait *wait, char md5[S3_MD5_HEX],
                  int64_t *ret_bytes, struct err *err)
{
	autofree char *chunk = xmalloc(CHUNK);
	unsigned char digest[EVP_MAX_MD_SIZE];
	unsigned len = 0;
	ssize_t n = 0;
	int rc = 0;
	EVP_MD_CTX *ctx = EVP_MD_CTX_new();
	if (!ctx || EVP_DigestInit_ex(ctx, EVP_md5(), NULL) != 1)
		abort();
	*ret_bytes = 0;
	while (rc == 0 && (n = read(from, chunk, CHUNK)) > 0) {
		(void)EVP_DigestUpdate(ctx, chunk, (size_t)n);
		*ret_bytes += n;
		rc = write_all(to, chunk, n, err);
		if (rc == 0)
			rc = s3_local_may_go_on(wait, err);
	}
	if (rc == 0 && n < 0)
		rc = err_errno(err, "reading");
	(void)EVP_DigestFinal_ex(ctx, digest, &len);
	EVP_MD_CTX_free(ctx);
	for (unsigned i = 0; i < len; i++)
		(void)snprintf(md5 + (size_t)2 * i, 3, "%02x", digest[i]);
	return rc;
}

/* What was read of late: the state of a file and the MD5 that its content had. One place for each hash. */
struct sum {
	char state[S3_ETAG_MAX], md5[S3_MD5_HEX];
};
static struct sum sums[KNOWN];
static pthread_mutex_t sums_lock = PTHREAD_MUTEX_INITIALIZER;

static bool sum_known(const char *state, char md5[S3_MD5_HEX])
{
	const struct sum *s = &sums[str_hash(str_of(state), 0) % KNOWN];
	(void)pthread_mutex_lock(&sums_lock);
	bool known = strcmp(s->state, state) == 0;
	if (known)
		memcpy(md5, s->md5, S3_MD5_HEX);
	(void)pthread_mutex_unlock(&sums_lock);
	return known;
}

static void sum_keep(const char *state, const char md5[S3_MD5_HEX])
{
	struct sum *s = &sums[str_hash(str_of(state), 0) % KNOWN];
	(void)pthread_mutex_lock(&sums_lock);
	(void)snprintf(s->state, sizeof(s->state), "%s", state);
	memcpy(s->md5, md5, S3_MD5_HEX);
	(void)pthread_mutex_unlock(&sums_lock);
}

/* The MD5 of the file, and the state in which it has it. */
static int content(int fd, const char *path, const struct s3_wait *wait, char state[S3_ETAG_MAX],
                   char md5[S3_MD5_HEX], struct err *err)
{
	struct stat st;
	int64_t bytes = 0;
	char after[S3_ETAG_MAX];
	int rc = s3_local_state(fd, path, &st, state, err);
	if (rc < 0 || sum_known(state, md5))
		return rc;
	if (lseek(fd, 0, SEEK_SET) < 0)
		return err_errno(err, "%s", path);
	rc = s3_local_copy(fd, -1, wait, md5, &bytes, err);
	if (rc == 0)
		rc = s3_local_state(fd, path, &st, after, err);
	if (rc == 0 && strcmp(state, after) != 0)
		return err_set(err, -ESTALE, "%s: somebody writes into it", path);
	if (rc == 0)
		sum_keep(state, md5);
	return rc;
}

static int locate(const char *root, const struct s3_target *t, const char *key, struct buf *path,
                  struct stat *st, int *ret_fd, struct err *err)
{
	int rc = s3_local_path(root, t->bucket, key, false, path, err);
	if (rc == 0)
		rc = s3_local_open(buf_cstr(path), st, ret_fd, err);
	return rc == -ENOTDIR ? -ENOENT : rc;
}

int s3_local_head(const char *root, const struct s3_target *t, const char *key,
                  const struct s3_wait *wait, struct s3_object *ret, struct err *err)
{
	_cleanup_buf_ struct buf path = BUF_INIT(PATH_MAX);
	_cleanup_(fd_closep) int fd = -1;
	char state[S3_ETAG_MAX];
	struct stat st;
	int rc = locate(root, t, key, &path, &st, &fd, err);
	if (rc == -ENOENT && root)
		return S3_NOT_FOUND;
	if (rc == 0)
		rc = content(fd, buf_cstr(&path), wait, state, ret->etag, err);
	ret->bytes = rc == 0 ? st.st_size : 0;
	return rc;
}

static int copy_range(int from, int to, struct s3_range r, const struct s3_wait *wait,
                      struct err *err)
{
	autofree char *chunk = xmalloc(CHUNK);
	while (r.at < r.end) {
		int64_t want = r.end - r.at < CHUNK ? r.end - r.at : CHUNK;
		ssize_t n = pread(from, chunk, (size_t)want, r.at);
		if (n <= 0)
			return n < 0 ? err_errno(err, "reading")
			             : err_set(err, -ESTALE, "is shorter than the catalog says");
		for (ssize_t done = 0; done < n;) {
			ssize_t w = pwrite(to, chunk + done, (size_t)(n - done), r.at + done);
			if (w < 0)
				return err_errno(err, "writing to disk");
			done += w;
		}
		r.at += n;
		int rc = s3_local_may_go_on(wait, err);
		if (rc < 0)
			return rc;
	}
	return 0;
}

/* *ret_state: that of the file while it is what the etag names; -ESTALE when it is not. */
static int unchanged(int fd, const char *path, const struct s3_object *known,
                     const struct s3_wait *wait, char ret_state[S3_ETAG_MAX], struct err *err)
{
	char md5[S3_MD5_HEX] = "";
	struct stat st;
	bool by_state = strncmp(known->etag, "file-", 5) == 0 || !*known->etag;
	int rc = by_state ? s3_local_state(fd, path, &st, ret_state, err)
	                  : content(fd, path, wait, ret_state, md5, err);
	const char *is = by_state ? ret_state : md5;
	if (rc == 0 && *known->etag && strcmp(is, known->etag) != 0)
		return err_set(err, -ESTALE, "was changed since it was noted");
	return rc;
}

int s3_local_get(const char *root, const struct s3_target *t, const char *key,
                 const struct s3_object *known, const struct s3_range *ranges, size_t n, int fd,
                 const struct s3_wait *wait, struct err *err)
{
	_cleanup_buf_ struct buf path = BUF_INIT(PATH_MAX);
	_cleanup_(fd_closep) int from = -1;
	char before[S3_ETAG_MAX], after[S3_ETAG_MAX];
	struct stat st;
	int rc = locate(root, t, key, &path, &st, &from, err);
	if (rc == 0 && st.st_size != known->bytes)
		rc = err_set(err, -ESTALE, "has %lld bytes, not %lld as the catalog says",
		             (long long)st.st_size, (long long)known->bytes);
	if (rc == 0)
		rc = s3_local_may_go_on(wait, err);
	if (rc == 0)
		rc = unchanged(from, buf_cstr(&path), known, wait, before, err);
	for (size_t i = 0; rc == 0 && i < n; i++)
		rc = copy_range(from, fd, ranges[i], wait, err);
	if (rc == 0)
		rc = s3_local_state(from, buf_cstr(&path), &st, after, err);
	if (rc == 0 && strcmp(before, after) != 0)
		rc = err_set(err, -ESTALE, "was changed while it was read");
	return rc < 0 ? err_wrap(err, "s3://%s/%s", t->bucket, key) : 0;
}
