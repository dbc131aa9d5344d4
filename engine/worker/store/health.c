/* Checks that the volumes are writable. A thread probes them, so a hanging disk blocks no caller. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "engine/worker/store/store_priv.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"

enum { PROBE_EVERY_MS = 2000, HUNG_MS = 10 * 1000, RESERVE_PART = 100, RESERVE_MAX = 128 << 20 };

static int probe(const struct store_volume *v, struct err *err)
{
	autofree char *path = xasprintf("%s/data/.probe", v->root);
	_cleanup_(fd_closep) int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0 || unlink(path) < 0 || write(fd, "", 1) < 0 || fdatasync(fd) < 0)
		return err_errno(err, "%s", v->root);
	return 0;
}

/* Only the first volume must have room: it holds the scratch files, and rowsets go to the least full one. */
static struct err probe_all(const struct store *s)
{
	for (size_t i = 0; i < s->n_volumes; i++) {
		struct err err = ERR_INIT;
		if (probe(&s->volumes[i], &err) < 0 && (i == 0 || err.code != -ENOSPC))
			return err;
	}
	return (struct err)ERR_INIT;
}

static void *run(void *arg)
{
	struct store *s = arg;
	struct store_health *h = &s->health;
	(void)pthread_mutex_lock(&h->lock);
	for (;;) {
		struct timespec until = clock_timespec(clock_mono_ms() + PROBE_EVERY_MS);
		if (!h->stop)
			(void)pthread_cond_clockwait(&h->wake, &h->lock, CLOCK_MONOTONIC, &until);
		if (h->stop)
			break;
		h->began_ms = clock_mono_ms();
		(void)pthread_mutex_unlock(&h->lock);
		struct err err = probe_all(s);
		(void)pthread_mutex_lock(&h->lock);
		if (err.code && !h->failure.code)
			log_error("the disk does not take writes: %s", err.msg);
		else if (!err.code && h->failure.code)
			log_info("the disk takes writes again");
		h->failure = err;
		h->began_ms = 0;
	}
	(void)pthread_mutex_unlock(&h->lock);
	return NULL;
}

int store_health_start(struct store *s, struct err *err)
{
	s->health.runs = pthread_create(&s->health.thread, NULL, run, s) == 0;
	return s->health.runs ? 0 : err_set(err, -EAGAIN, "could not start the disk probe");
}

void store_health_stop(struct store *s)
{
	struct store_health *h = &s->health;
	if (!h->runs)
		return;
	(void)pthread_mutex_lock(&h->lock);
	h->stop = true;
	(void)pthread_cond_signal(&h->wake);
	(void)pthread_mutex_unlock(&h->lock);
	(void)pthread_join(h->thread, NULL);
}

int store_check_writable(struct store *s, struct err *err)
{
	struct store_health *h = &s->health;
	struct store_usage u = { 0 };
	const char *root = store_volume(s, 0, &u);
	if (u.disk_avail < u.disk_total / RESERVE_PART && u.disk_avail < RESERVE_MAX)
		return err_set(err, -ENOSPC, "%s is full", root);
	(void)pthread_mutex_lock(&h->lock);
	int rc = h->failure.code ? err_set(err, h->failure.code, "%s", h->failure.msg) : 0;
	if (h->began_ms && clock_mono_ms() - h->began_ms > HUNG_MS)
		rc = err_set(err, -ETIMEDOUT, "a write has taken more than %d s", HUNG_MS / 1000);
	(void)pthread_mutex_unlock(&h->lock);
	return rc;
}
