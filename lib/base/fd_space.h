/* Disk space, in bytes. Thread: safe. */
#ifndef ROOST_BASE_FD_SPACE_H
#define ROOST_BASE_FD_SPACE_H

#include <stdint.h>

#include "lib/base/err.h"

struct fd_space {
	int64_t total; /* without the blocks reserved for root; 0: not known */
	int64_t avail;
};
struct fd_space fd_space_of(const char *path);
/* Of all files below the path; 0 if it does not exist. */
int64_t fd_space_used(const char *path);

struct fd_size {
	char text[24];
};
struct fd_size fd_size_text(int64_t bytes);
/* If err is -ENOSPC, appends the largest entries of the directory to its message. Returns its code. */
int fd_space_explain(const char *dir, struct err *err);

/* How often this process has set -ENOSPC. An error's code is lost on its way through a library's callbacks. */
uint64_t err_disk_full_count(void);

#endif
