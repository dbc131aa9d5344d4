/* Maps the text files of a load into memory. A compressed one is first decompressed into an unlinked temporary file. */
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/executor/load/load_priv.h"
#include "lib/base/fd.h"
#include "lib/data/unpack.h"

enum { READ_BYTES = 256 * 1024 };
#define DECOMPRESSED_MAX ((int64_t)100 << 30)

static int write_out(void *fd, const char *data, size_t len, struct err *err)
{
	return fd_write_all(*(int *)fd, data, len, err);
}

static int decompress(struct duck_session *s, enum data_unpack kind, int *fd, struct err *err)
{
	autofree char *dir = NULL, *chunk = xmalloc(READ_BYTES);
	if (duck_value(s, "SELECT current_setting('temp_directory')", &dir, err) < 0)
		return err->code;
	_cleanup_(fd_closep) int from = *fd;
	(void)mkdir(dir, 0700);
	*fd = fd_temp_file(dir, err);
	if (*fd < 0)
		return err->code;
	_cleanup_(data_unpack_freep) struct data_unpacker *u =
		data_unpack_new(kind, DECOMPRESSED_MAX, write_out, fd);
	int rc = 0;
	for (ssize_t n; rc == 0 && !s->cancelled && (n = read(from, chunk, READ_BYTES));)
		rc = n < 0 ? err_errno(err, "could not read the file")
		           : data_unpack_add(u, chunk, (size_t)n, err);
	rc = rc < 0 ? rc : data_unpack_end(u, err);
	return rc == -EBADMSG || rc == -E2BIG ? (err->code = -EINVAL) : rc;
}

int duck_load_map(struct duck_session *s, const char *path, const char *name, struct str *ret,
                  struct err *err)
{
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	const char *dot = strrchr(name, '.');
	enum data_unpack kind;
	struct stat st;
	if (fd >= 0 && dot && data_unpack_kind_of(dot + 1, &kind) &&
	    decompress(s, kind, &fd, err) < 0)
		return err_wrap(err, "%s", name);
	if (fd < 0 || fstat(fd, &st) < 0)
		return err_errno(err, "could not open the file to load");
	size_t len = (size_t)st.st_size;
	void *p = len ? mmap(NULL, len, PROT_READ, MAP_PRIVATE, fd, 0) : NULL;
	if (p == MAP_FAILED)
		return err_errno(err, "could not map the file to load");
	*ret = (struct str){ p, len };
	return 0;
}
