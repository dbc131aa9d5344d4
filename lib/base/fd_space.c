#include "lib/base/fd_space.h"

#include <dirent.h>
#include <errno.h>
#include <fts.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "lib/base/mem.h"

enum { STAT_BLOCK = 512, NAMED_PART = 20 };

struct fd_space fd_space_of(const char *path)
{
	struct statvfs fs;
	if (statvfs(path, &fs) < 0)
		return (struct fd_space){ 0 };
	return (struct fd_space){ (int64_t)((fs.f_blocks - fs.f_bfree + fs.f_bavail) * fs.f_frsize),
		                  (int64_t)(fs.f_bavail * fs.f_frsize) };
}

int64_t fd_space_used(const char *path)
{
	autofree char *root = xstrdup(path);
	char *const roots[] = { root, NULL };
	FTS *walk = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
	int64_t bytes = 0;
	if (!walk)
		return 0;
	for (const FTSENT *e; (e = fts_read(walk));)
		if (e->fts_info == FTS_F)
			bytes += (int64_t)e->fts_statp->st_blocks * STAT_BLOCK;
	(void)fts_close(walk);
	return bytes;
}

struct fd_size fd_size_text(int64_t bytes)
{
	struct fd_size size;
	const bool large = bytes >= 1 << 30;
	(void)snprintf(size.text, sizeof(size.text), "%.1f %s",
	               (double)MAX(bytes, 0) / (large ? 1 << 30 : 1 << 20), large ? "GiB" : "MiB");
	return size;
}

int fd_space_explain(const char *dir, struct err *err)
{
	DIR *d = err->code == -ENOSPC ? opendir(dir) : NULL;
	if (!d)
		return err->code;
	const struct fd_space disk = fd_space_of(dir);
	int64_t others = disk.total - disk.avail;
	(void)err_set(err, -ENOSPC, "%s. Use of its %s:", err->msg, fd_size_text(disk.total).text);
	for (const struct dirent *e; (e = readdir(d));) {
		autofree char *path = xasprintf("%s/%s", dir, e->d_name);
		const int64_t bytes = e->d_name[0] == '.' ? 0 : fd_space_used(path);
		if (bytes <= disk.total / NAMED_PART)
			continue;
		others -= bytes;
		(void)err_set(err, -ENOSPC, "%s %s %s,", err->msg, e->d_name,
		              fd_size_text(bytes).text);
	}
	(void)closedir(d);
	return err_set(err, -ENOSPC, "%s other files %s", err->msg, fd_size_text(others).text);
}
