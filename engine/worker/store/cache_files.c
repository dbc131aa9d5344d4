#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <openssl/evp.h>

#include "engine/common/exec/blocks.h"
#include "engine/common/exec/stream.h"
#include "engine/worker/store/cache_priv.h"
#include "lib/base/fd.h"
#include "lib/base/str.h"

static const char *const endings[STORE_CACHE_KINDS] = {
	[STORE_CACHE_OBJECT] = EXEC_DATA_SUFFIX,
	[STORE_CACHE_ROWSET] = ".rowset",
	[STORE_CACHE_PIECE] = EXEC_PIECE_SUFFIX,
	[STORE_CACHE_STUB] = EXEC_STUB_SUFFIX,
};

static EVP_MD *sha256;

/* With EVP_sha256(), each digest looks up its implementation under a process-wide lock. */
static void fetch_sha256(void)
{
	sha256 = EVP_MD_fetch(NULL, "SHA256", NULL);
}

void store_cache_file_name(enum store_cache_kind kind, const char *name, int64_t bytes,
                           char out[NAME_BYTES])
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	unsigned char digest[EVP_MAX_MD_SIZE];
	unsigned len = 0;
	(void)pthread_once(&once, fetch_sha256);
	if (!sha256 || EVP_Digest(name, strlen(name), digest, &len, sha256, NULL) != 1)
		abort();
	(void)snprintf(out, NAME_BYTES, "%016" PRIx64,
	               str_hash((struct str){ name, strcspn(name, "\n") }, 0));
	for (unsigned i = SOURCE_HEX; i < 2 * len; i++)
		out[i] = "0123456789abcdef"[digest[i / 2] >> (i % 2 ? 0 : 4) & 15];
	(void)snprintf(out + DIGEST_HEX, NAME_BYTES - DIGEST_HEX, "-%" PRId64 "%s", bytes,
	               endings[kind]);
}

enum store_cache_kind store_cache_file_kind(const char *file)
{
	size_t kind = 0;
	while (kind + 1 < STORE_CACHE_KINDS && !str_ends(str_of(file), endings[kind]))
		kind++;
	return (enum store_cache_kind)kind;
}

bool store_cache_file_is_summary(const char *file)
{
	enum { ID_HEX = 16 };
	const size_t len = strlen(file), from_id = ID_HEX + strlen(EXEC_PIECE_SUFFIX);
	if (store_cache_file_kind(file) != STORE_CACHE_PIECE || len < from_id)
		return false;
	const char tag[] = { file[len - from_id], file[len - from_id + 1], 0 };
	return (strtoul(tag, NULL, 16) & EXEC_SUMMARY_TAG) != 0;
}

uint64_t store_cache_file_column(const char *file)
{
	char hex[2 * sizeof(uint64_t) + 1] = "";
	if (store_cache_file_kind(file) == STORE_CACHE_PIECE)
		(void)snprintf(hex, sizeof(hex), "%s", file + strcspn(file, ".") + 1);
	return strtoull(hex, NULL, 16);
}

int64_t store_cache_file_bytes(const char *file)
{
	struct str s = str_of(file), digits;
	int64_t bytes;
	const char *ending = endings[store_cache_file_kind(file)];
	if (strspn(file, "0123456789abcdef") != DIGEST_HEX || file[DIGEST_HEX] != '-' ||
	    !str_ends(s, ending) || s.len >= NAME_BYTES)
		return -1;
	digits = (struct str){ file + DIGEST_HEX + 1, strcspn(file + DIGEST_HEX + 1, ".") };
	return str_to_i64(digits, &bytes) < 0 ? -1 : bytes;
}

static int by_use(const void *a, const void *b)
{
	const struct store_cache_file *x = a, *y = b;
	return x->used_ms < y->used_ms ? -1 : x->used_ms > y->used_ms;
}

int64_t store_cache_file_space(const struct stat *st)
{
	int64_t blocks = (int64_t)st->st_blocks * 512;
	return (st->st_size > EXEC_BLOCK || (st->st_mode & ALLPERMS) == EXEC_STUB_MODE) &&
	                       blocks < st->st_size
	               ? blocks
	               : st->st_size;
}

static bool has_sibling(const char *path, const char *suffix)
{
	autofree char *sibling = exec_object_file(path, suffix);
	return fd_exists(sibling);
}

/* Whether what a process left behind can be used by the next. */
static bool lasts(const char *name, const char *path, struct stat *ret)
{
	const enum store_cache_kind kind = store_cache_file_kind(name);
	const int64_t bytes = store_cache_file_bytes(name);
	if (bytes < 0 || lstat(path, ret) < 0 || !S_ISREG(ret->st_mode))
		return false;
	/* Kubernetes changes the modes in a volume for fsGroup. */
	if (kind == STORE_CACHE_STUB && (ret->st_mode & ALLPERMS) != EXEC_STUB_MODE &&
	    chmod(path, EXEC_STUB_MODE) < 0)
		return false;
	return kind == STORE_CACHE_PIECE ||
	       (ret->st_size == bytes &&
	        (kind != STORE_CACHE_OBJECT || has_sibling(path, EXEC_SUMS_SUFFIX)));
}

int store_cache_scan(const char *dir, store_cache_file_list *out, struct err *err)
{
	DIR *d = opendir(dir);
	if (!d)
		return err_errno(err, "%s", dir);
	for (const struct dirent *e; (e = readdir(d)) != NULL;) {
		struct stat st;
		if (e->d_name[0] == '.')
			continue;
		autofree char *path = xasprintf("%s/%s", dir, e->d_name);
		if (str_ends(str_of(path), EXEC_SUMS_SUFFIX) && has_sibling(path, EXEC_DATA_SUFFIX))
			continue;
		if (!lasts(e->d_name, path, &st)) {
			(void)unlink(path);
			continue;
		}
		struct store_cache_file f = { .bytes = store_cache_file_space(&st),
			                      .used_ms = (int64_t)st.st_atim.tv_sec * 1000 +
			                                 st.st_atim.tv_nsec / 1000000 };
		(void)snprintf(f.name, NAME_BYTES, "%.*s", NAME_BYTES - 1, e->d_name);
		vec_push(out, f);
	}
	(void)closedir(d);
	if (out->n)
		qsort(out->v, out->n, sizeof(*out->v), by_use);
	return 0;
}

int store_cache_file_load(const struct store_cache_ask *ask, const char *tmp,
                          const struct store_cached *o, int64_t *ret_room, struct err *err)
{
	struct stat st = { 0 };
	_cleanup_(fd_closep) int fd = open(tmp, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC,
	                                   o->kind == STORE_CACHE_STUB ? EXEC_STUB_MODE : 0600);
	if (fd < 0)
		return err_errno(err, "%s", tmp);
	int rc = ask->load ? ask->load(ask->arg, fd, err) : 0;
	if (!ask->load && ftruncate(fd, ask->bytes) < 0)
		rc = err_errno(err, "%s", tmp);
	if (rc == 0 && fstat(fd, &st) < 0)
		rc = err_errno(err, "%s", tmp);
	if (rc == 0 && st.st_size != ask->bytes)
		rc = err_set(err, -EIO, "object cache: %" PRId64 " bytes came, not %" PRId64,
		             (int64_t)st.st_size, ask->bytes);
	if (rc == 0 && o->kind == STORE_CACHE_ROWSET && fdatasync(fd) < 0)
		rc = err_errno(err, "%s", tmp);
	if (rc == 0 && rename(tmp, o->path) < 0)
		rc = err_errno(err, "%s", o->path);
	if (rc < 0)
		(void)unlink(tmp);
	autofree char *sums = exec_object_file(o->path, EXEC_SUMS_SUFFIX);
	if (rc == 0 && o->kind == STORE_CACHE_OBJECT)
		fd_closep(&(int){ open(sums, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600) });
	*ret_room = store_cache_file_space(&st);
	return rc;
}

bool store_cache_has_holes(const char *dir)
{
	enum { BYTES = 1024 * 1024 };
	autofree char *path = xasprintf("%s/holes", dir);
	_cleanup_(fd_closep) int fd =
		open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, EXEC_STUB_MODE);
	struct stat st;
	bool works = fd >= 0 && ftruncate(fd, BYTES) == 0 && fstat(fd, &st) == 0 &&
	             (st.st_mode & ALLPERMS) == EXEC_STUB_MODE &&
	             store_cache_file_space(&st) < BYTES && lseek(fd, 0, SEEK_DATA) < 0;
	(void)unlink(path);
	return works;
}

static bool writer_is_dead(const char *draft)
{
	const pid_t pid = (pid_t)(strtoull(draft + strlen(EXEC_DRAFT_PREFIX), NULL, 16) >> 32);
	return pid > 0 && kill(pid, 0) < 0 && errno == ESRCH;
}

void store_cache_sweep_drafts(const char *making, int64_t idle_ms)
{
	DIR *d = opendir(making);
	const int64_t before_s = (clock_real_ms() - idle_ms) / 1000;
	struct stat st;
	if (!d)
		return;
	for (const struct dirent *e; (e = readdir(d)) != NULL;) {
		autofree char *path = xasprintf("%s/%s", making, e->d_name);
		if (str_starts(str_of(e->d_name), EXEC_DRAFT_PREFIX) && lstat(path, &st) == 0 &&
		    (st.st_mtime <= before_s || writer_is_dead(e->d_name)))
			(void)unlink(path);
	}
	(void)closedir(d);
}
