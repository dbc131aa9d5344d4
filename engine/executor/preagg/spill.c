#include "engine/executor/preagg/spill.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "lib/base/fd_space.h"

enum { MAPPING_MIN = 8 << 20, ALIGNMENT = 16, LIMIT_SHARE = 4, FREE_PART = 12 };

static char *directory;
static size_t max_bytes;
static _Atomic size_t all_bytes;
static bool (*_Atomic reclaim_one)(void);

void preagg_spill_configure(const char *dir, int64_t spill_limit)
{
	free(directory);
	directory = dir ? xstrdup(dir) : NULL;
	max_bytes = dir && spill_limit > 0 ? (size_t)spill_limit / LIMIT_SHARE : 0;
}

void preagg_spill_set_reclaim(bool (*reclaim)(void))
{
	reclaim_one = reclaim;
}

/* The blocks are allocated first, or a full disk would be a SIGBUS. */
static void *map_file(size_t bytes)
{
	/* The worker cannot see these files, and must not take them for a lasting shortage. */
	const struct fd_space disk = fd_space_of(directory);
	if (disk.total && disk.avail - (int64_t)bytes < disk.total / FREE_PART)
		return NULL;
	_cleanup_(fd_closep) int fd = fd_temp_file(directory, NULL);
	if (fd < 0 || fallocate(fd, 0, 0, (off_t)bytes) < 0)
		return NULL;
	void *p = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	return p == MAP_FAILED ? NULL : p;
}

static void *map_within_limit(size_t bytes)
{
	do {
		void *p = (all_bytes += bytes) <= max_bytes ? map_file(bytes) : NULL;
		if (p)
			return p;
		all_bytes -= bytes;
	} while (bytes <= max_bytes && reclaim_one && reclaim_one());
	return NULL;
}

void *preagg_spill_alloc(struct preagg_spill *s, size_t bytes)
{
	bytes += ALIGNMENT - bytes % ALIGNMENT;
	if (bytes > s->room) {
		const size_t size = bytes > MAPPING_MIN ? bytes : MAPPING_MIN;
		const char *p = map_within_limit(size);
		if (!p)
			return NULL;
		vec_push(&s->mappings, (struct str){ p, size });
		s->bytes += s->room = size;
	}
	const struct str last = s->mappings.v[s->mappings.n - 1];
	s->room -= bytes;
	return (char *)last.p + last.len - s->room - bytes;
}

void preagg_spill_release(struct preagg_spill *s)
{
	for (size_t i = 0; i < s->mappings.n; i++)
		(void)munmap((void *)s->mappings.v[i].p, s->mappings.v[i].len);
	all_bytes -= s->bytes;
	vec_free(&s->mappings);
}
