/* Finds audit logs on disk, and decompresses them. */
#include <dirent.h>
#include <errno.h>
#include <sys/stat.h>

#include "lib/data/unpack.h"
#include "scaler/evaluate/audit.h"

enum { CHUNK = 1 << 16, DEPTH_MAX = 8 };

static int add_bytes(void *audit, const char *data, size_t len, struct err *err)
{
	return evaluate_audit_add(audit, (struct str){ data, len }, err);
}

/* The content decides the compression format, because log rotation appends a number to some file names. */
static struct data_unpacker *unpacker_for(struct evaluate_audit *a, struct str head)
{
	static const struct {
		const char *magic;
		enum data_unpack kind;
	} formats[] = { { "\x1f\x8b", DATA_GZIP },
		        { "\x28\xb5\x2f\xfd", DATA_ZSTD },
		        { "\x04\x22\x4d\x18", DATA_LZ4 },
		        { "BZh", DATA_BZIP2 } };
	for (size_t i = 0; i < ARRAY_LEN(formats); i++)
		if (str_starts(head, formats[i].magic))
			return data_unpack_new(formats[i].kind, INT64_MAX, add_bytes, a);
	return NULL;
}

static int read_stream(struct evaluate_audit *a, FILE *in, struct err *err)
{
	_cleanup_(data_unpack_freep) struct data_unpacker *unpacker = NULL;
	autofree char *chunk = xmalloc(CHUNK);
	int rc = 0;
	for (bool first = true; rc == 0 && !feof(in); first = false) {
		const size_t n = fread(chunk, 1, CHUNK, in);
		if (ferror(in))
			return err_errno(err, "could not read");
		if (first)
			unpacker = unpacker_for(a, (struct str){ chunk, n });
		rc = unpacker ? data_unpack_add(unpacker, chunk, n, err)
		              : add_bytes(a, chunk, n, err);
		if (evaluate_progress_is_due(&a->progress))
			fprintf(stderr, "Reading file %zu: %zu queries so far\n", a->files,
			        a->queries.n);
	}
	if (rc == 0 && unpacker)
		rc = data_unpack_end(unpacker, err);
	return rc < 0 ? rc : evaluate_audit_end(a, err);
}

static int read_file(struct evaluate_audit *a, const char *path, struct err *err)
{
	const bool standard = strcmp(path, "-") == 0;
	FILE *in = standard ? stdin : fopen(path, "rbe");
	if (!in)
		return err_errno(err, "could not open %s", path);
	evaluate_audit_begin(a, path);
	const int rc = read_stream(a, in, err);
	if (!standard)
		(void)fclose(in);
	return rc < 0 ? err_wrap(err, "%s", path) : 0;
}

// NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX limits it.
static int read_directory(struct evaluate_audit *a, const char *path, int depth, struct err *err)
{
	struct dirent **entries = NULL;
	if (depth > DEPTH_MAX)
		return err_set(err, -ELOOP, "cannot read %s: it is over %d directories deep", path,
		               DEPTH_MAX);
	const int n = scandir(path, &entries, NULL, alphasort);
	int rc = n < 0 ? err_errno(err, "could not list %s", path) : 0;
	for (int i = 0; i < n; i++) {
		autofree struct dirent *entry = entries[i];
		autofree char *child = xasprintf("%s/%s", path, entry->d_name);
		struct stat st;
		if (rc < 0 || entry->d_name[0] == '.')
			continue;
		if (stat(child, &st) == 0 && S_ISDIR(st.st_mode))
			rc = read_directory(a, child, depth + 1, err);
		else if (strstr(entry->d_name, "audit"))
			rc = read_file(a, child, err);
	}
	free((void *)entries);
	return rc;
}

int evaluate_audit_read(struct evaluate_audit *a, const char *path, struct err *err)
{
	const size_t before = a->files;
	struct stat st;
	if (stat(path, &st) < 0 || !S_ISDIR(st.st_mode))
		return read_file(a, path, err);
	const int rc = read_directory(a, path, 0, err);
	if (rc == 0 && a->files == before)
		return err_set(err, -ENOENT, "%s has no file with \"audit\" in its name", path);
	return rc;
}
