#include "engine/worker/server/reach.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "engine/common/rpc.h"
#include "engine/worker/node/fail.h"
#include "engine/worker/node/task.h"
#include "lib/base/log.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"
#include "lib/net/http_probe.h"

enum {
	PROBE_MS = 3500, /* three SYN packets */
	PAUSE_MS = 1000,
	ASKED_MS = 10 * 1000,
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct target {
	char address[NODE_ADDR_MAX]; /* "": unused. Constant while its thread runs */
	bool storage, known, ok;
	int64_t stalled_ms; /* monotonic; 0: no transfer has stalled since the last good probe */
	int64_t asked_ms;
} targets[RPC_PROBES_MAX];

/* With the lock. */
static bool is_wanted(const struct target *t)
{
	int64_t now = clock_mono_ms();
	return (t->stalled_ms && now - t->stalled_ms < RPC_STALL_RECENT_MS) ||
	       (t->asked_ms && now - t->asked_ms < ASKED_MS);
}

static void *probe(void *arg)
{
	struct target *t = arg;
	pthread_mutex_lock(&lock);
	while (is_wanted(t)) {
		pthread_mutex_unlock(&lock);
		bool ok = http_probe(t->address, deadline_in(PROBE_MS)) == HTTP_PROBE_OPEN;
		pthread_mutex_lock(&lock);
		if (t->known ? ok != t->ok : !ok)
			log_warn("address=%s event=%s", t->address,
			         ok ? "reachable" : "unreachable");
		t->known = true;
		t->ok = ok;
		if (ok)
			t->stalled_ms = 0;
		pthread_mutex_unlock(&lock);
		clock_sleep_ms(PAUSE_MS);
		pthread_mutex_lock(&lock);
	}
	*t = (struct target){ 0 };
	pthread_mutex_unlock(&lock);
	return NULL;
}

/* With the lock. NULL: there is no room. */
static struct target *target_of(const char *address)
{
	struct target *unused = NULL;
	if (!node_address_valid(address) || strlen(address) >= NODE_ADDR_MAX)
		return NULL;
	for (struct target *t = targets; t < targets + RPC_PROBES_MAX; t++) {
		if (strcmp(t->address, address) == 0)
			return t;
		unused = t->address[0] ? unused : t;
	}
	if (!unused || thread_detached(probe, unused, 0) < 0)
		return NULL;
	(void)snprintf(unused->address, sizeof(unused->address), "%s", address);
	return unused;
}

void node_reach_stalled(const char *address, bool storage)
{
	pthread_mutex_lock(&lock);
	struct target *t = target_of(address);
	if (t) {
		t->storage = storage;
		t->stalled_ms = clock_mono_ms();
	}
	pthread_mutex_unlock(&lock);
}

void node_reach_ask(const json_t *addresses)
{
	pthread_mutex_lock(&lock);
	DATA_EACH(address, addresses) {
		struct target *t = target_of(data_str(address).p);
		if (t)
			t->asked_ms = clock_mono_ms();
	}
	pthread_mutex_unlock(&lock);
}

json_t *node_reach_report(void)
{
	_cleanup_json_ json_t *all = json_object();
	pthread_mutex_lock(&lock);
	for (const struct target *t = targets; t < targets + RPC_PROBES_MAX; t++) {
		if (!t->known)
			continue;
		json_t *result = json_pack("{s:b}", "ok", t->ok);
		if (!t->ok && t->stalled_ms) {
			json_object_set_new(result, "stalled_ms",
			                    json_integer(clock_mono_ms() - t->stalled_ms));
			json_object_set_new(result, "storage", json_boolean(t->storage));
		}
		json_object_set_new(all, t->address, result);
	}
	pthread_mutex_unlock(&lock);
	return json_object_size(all) ? TAKE_PTR(all) : NULL;
}
