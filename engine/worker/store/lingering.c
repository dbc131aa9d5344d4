/* A deleted rowset keeps its space while any process has it open, as a backup tool may. Linux grants a write lease only on a file that
 * nobody else has open or mapped (fcntl(2)), which proves when the space returns. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/worker/store/store_priv.h"

static bool is_open_elsewhere(int fd)
{
	/* Breaking a lease raises a signal, and this one is ignored by default. */
	return fcntl(fd, F_SETSIG, SIGURG) == 0 && fcntl(fd, F_SETLEASE, F_WRLCK) < 0 &&
	       errno == EAGAIN;
}

void store_watch_deleted(struct store_volume *v, int fd)
{
	struct stat st;
	if (fd < 0)
		return;
	if (fstat(fd, &st) == 0 && st.st_nlink == 0 && is_open_elsewhere(fd)) {
		if (v->n_lingering < STORE_LINGERING_MAX) {
			v->lingering[v->n_lingering++] = (struct store_lingering){ fd, st.st_size };
			return;
		}
		v->lingering[v->n_lingering - 1].bytes += st.st_size; /* descriptors are limited */
	}
	(void)close(fd);
}

int64_t store_lingering_bytes(struct store *s, const dev_t *device)
{
	int64_t bytes = 0;
	(void)pthread_mutex_lock(&s->lock);
	for (struct store_volume *v = s->volumes; v < s->volumes + s->n_volumes; v++) {
		for (size_t i = !device || *device == v->device ? v->n_lingering : 0; i-- > 0;) {
			bytes += v->lingering[i].bytes;
			if (is_open_elsewhere(v->lingering[i].fd))
				continue;
			(void)close(v->lingering[i].fd);
			v->lingering[i] = v->lingering[--v->n_lingering];
		}
	}
	(void)pthread_mutex_unlock(&s->lock);
	return bytes;
}
