/* Samples the queue depth and the CN count, so that the web UI can chart the time before it was opened. */
#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>

#include "engine/server/http/workbench.h"
#include "lib/base/fd.h"

enum { INTERVAL_MS = 5000, SAMPLES = 720 };

struct front_history {
	struct front *front;
	pthread_t thread;
	int stop_fd;
	pthread_mutex_t lock;
	json_t *samples;
};

static json_t *sample(struct front *f)
{
	struct admit_load load;
	size_t n = 0;
	int alive = 0;
	autofree struct cluster_node *nodes = cluster_list(f->config.cluster, 1U << META_CN, &n);
	for (size_t i = 0; i < n; i++)
		alive += nodes[i].alive;
	admit_get_load(f->config.admit, &load);
	return json_pack("[Iiii]", (json_int_t)clock_real_ms(), load.running, load.pending, alive);
}

static void *run(void *arg)
{
	struct front_history *h = arg;
	while (poll(&(struct pollfd){ .fd = h->stop_fd, .events = POLLIN }, 1, INTERVAL_MS) <= 0) {
		json_t *now = sample(h->front);
		pthread_mutex_lock(&h->lock);
		json_array_append_new(h->samples, now);
		if (json_array_size(h->samples) > SAMPLES)
			json_array_remove(h->samples, 0);
		pthread_mutex_unlock(&h->lock);
	}
	return NULL;
}

static void release(struct front_history *h)
{
	fd_closep(&h->stop_fd);
	json_decref(h->samples);
	free(h);
}

int front_history_start(struct front *f, struct err *err)
{
	struct front_history *h = xcalloc(1, sizeof(*h));
	*h = (struct front_history){ .front = f,
		                     .stop_fd = eventfd(0, EFD_CLOEXEC),
		                     .lock = PTHREAD_MUTEX_INITIALIZER,
		                     .samples = json_array() };
	if (h->stop_fd < 0 || pthread_create(&h->thread, NULL, run, h) != 0) {
		release(h);
		return err_set(err, -EAGAIN, "could not start the web UI's sampling thread");
	}
	f->history = h;
	return 0;
}

void front_history_stop(struct front_history *h)
{
	if (!h)
		return;
	(void)eventfd_write(h->stop_fd, 1);
	pthread_join(h->thread, NULL);
	release(h);
}

json_t *front_history_samples(struct front_history *h)
{
	pthread_mutex_lock(&h->lock);
	json_t *copy = json_deep_copy(h->samples);
	pthread_mutex_unlock(&h->lock);
	json_array_append_new(copy, sample(h->front));
	return copy;
}
