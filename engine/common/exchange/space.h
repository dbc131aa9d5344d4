/* The reserve of a volume that holds exchange files. Thread: safe. */
#ifndef ROOST_ENGINE_EXCHANGE_SPACE_H
#define ROOST_ENGINE_EXCHANGE_SPACE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/vfs.h>

/* Results must leave space for loads and, on a single machine, for the catalog. The recycle bin may take half of that reserve for a
 * day, so a small result may go down to a quarter. */
static inline bool xchg_has_space(int fd)
{
	enum { RESERVE_SHARE = 10, RESERVE_MAX = 2000 * 1000 * 1000, SMALL_MAX = 4 << 20 };
	struct statfs volume;
	struct stat file;
	if (fstatfs(fd, &volume) < 0)
		return true;
	const uint64_t unit = (uint64_t)volume.f_frsize, avail = volume.f_bavail * unit;
	const uint64_t reserve = MIN(volume.f_blocks / RESERVE_SHARE * unit, (uint64_t)RESERVE_MAX);
	return avail >= reserve ||
	       (avail >= reserve / 4 && fstat(fd, &file) == 0 &&
	        (uint64_t)file.st_blocks * DEV_BSIZE <= MIN(avail / 2, (uint64_t)SMALL_MAX));
}

#endif
