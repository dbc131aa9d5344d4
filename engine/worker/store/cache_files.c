#include <dirent.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <openssl/evp.h>

#include "engine/worker/store/cache_priv.h"
#include "lib/base/str.h"

static const char *const endings[STORE_CACHE_KINDS] = {
	[STORE_CACHE_OBJECT] = ".parquet",
	[STORE_CACHE_ROWSET] = ".rowset",
	[STORE_CACHE_COLUMNS] = ".segment",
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

/* -1 unless the name is one of ours. */
static int64_t bytes_of(const char *name)
{
	struct str s = str_of(name), digits;
	int64_t bytes;
	const char *ending = endings[store_cache_file_kind(name)];
	if (strspn(name, "0123456789abcdef") != DIGEST_HEX || name[DIGEST_HEX] != '-' ||
	    !str_ends(s, ending) || s.len >= NAME_BYTES)
		return -1;
	digits = (struct str){ name + DIGEST_HEX + 1, s.len - DIGEST_HEX - 1 - strlen(ending) };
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
	return st->st_size > STORE_SPARSE_BLOCK && blocks < st->st_size ? blocks : st->st_size;
}

/* Whether what a process left behind can be used by the next. */
static bool lasts(const char *name, const char *path, struct stat *ret)
{
	int64_t bytes = bytes_of(name);
	return bytes >= 0 && lstat(path, ret) == 0 && S_ISREG(ret->st_mode) &&
	       ret->st_size == bytes && !store_sparse_torn(ret);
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
