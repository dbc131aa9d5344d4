/* Samples the queue and the CN counts, so that the web UI can chart the time before it was opened. */
#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>

#include "engine/scheduler/admit/limiter.h"
#include "engine/server/http/workbench.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { INTERVAL_MS = 5000, SAMPLES = 720 };

struct front_history {
	struct front *front;
	pthread_t thread;
	int stop_fd;
	pthread_mutex_t lock;
	json_t *samples;
};

static json_t *planning_waits(struct admit_limiter *planning)
{
	int64_t longest_ms = 0;
	const unsigned n = planning ? admit_limiter_waiting(planning, &longest_ms) : 0;
	if (!n)
		return json_object();
	return json_pack("{s:{s:I, s:I}}", admit_wait_name(ADMIT_WAIT_PLANNING), "queries",
	                 (json_int_t)n, "longest_ms", (json_int_t)longest_ms);
}

json_t *front_waits(struct front *f)
{
	struct admit_load load;
	admit_get_load(f->config.admit, &load);
	const size_t max = load.pending ? (size_t)load.pending + (size_t)load.running : 0;
	autofree struct admit_query *all = xcalloc(max + 1, sizeof(*all));
	const size_t n = max ? admit_queries(f->config.admit, all, max) : 0;
	const int64_t now = clock_real_ms();
	json_t *waits = planning_waits(f->config.planning);
	for (const struct admit_query *q = all; q < all + n; q++) {
		if (!q->pending)
			continue;
		const char *reason = admit_wait_name(q->wait);
		const json_t *known = json_object_get(waits, reason);
		const json_int_t longest = data_get_int(known, "longest_ms", 0),
				 ms = now - q->since_ts;
		json_object_set_new(waits, reason,
		                    json_pack("{s:I, s:I}", "queries",
		                              (json_int_t)data_get_int(known, "queries", 0) + 1,
		                              "longest_ms", ms > longest ? ms : longest));
	}
	return waits;
}

/* null unless a scaler reports. */
static json_t *desired_cns(struct front *f)
{
	_cleanup_json_ json_t *pools = front_pools(f);
	json_int_t desired = 0;
	bool known = false;
	DATA_EACH(pool, pools) {
		if (data_get_bool(pool, "stale", true) || !data_is(pool, "role", "CN"))
			continue;
		known = true;
		desired += (int32_t)data_get_int(pool, "desired", 0);
	}
	return known ? json_integer(desired) : json_null();
}

static json_t *sample(struct front *f)
{
	struct admit_load load;
	size_t n = 0;
	int alive = 0;
	autofree struct cluster_node *nodes = cluster_list(f->config.cluster, 1U << META_CN, &n);
	for (size_t i = 0; i < n; i++)
		alive += nodes[i].alive;
	admit_get_load(f->config.admit, &load);
	return json_pack("[Iiiioo]", (json_int_t)clock_real_ms(), load.running, load.pending, alive,
	                 desired_cns(f), front_waits(f));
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
