#include "engine/executor/runtime/meter.h"

#include <errno.h>

#include "engine/executor/runtime/memory.h"
#include "lib/base/clock.h"

/* Without what is only kept, and goes when room is needed. */
static const char operators_memory[] =
	"SELECT sum(memory_usage_bytes + temporary_storage_bytes)::BIGINT FROM duckdb_memory() "
	"WHERE tag NOT IN "
	"('BASE_TABLE', 'METADATA', 'OVERFLOW_STRINGS', 'EXTERNAL_FILE_CACHE', 'OBJECT_CACHE')";

struct duck_meter {
	struct duck_session session;
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t wake;
	bool stop, asleep;
	struct duck_usage *running;
	int64_t n, cpu_us, bytes; /* the last two: of the process, when it was last looked at */
};

static void share_out(struct duck_meter *m)
{
	struct timespec used = { 0 };
	(void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
	int64_t now = (int64_t)used.tv_sec * 1000000 + used.tv_nsec / 1000;
	for (struct duck_usage *u = m->running; u; u = u->next)
		u->cpu_us += (now - m->cpu_us) / m->n;
	m->cpu_us = now;
}

/* Lets go of the lock meanwhile. */
static void look(struct duck_meter *m)
{
	struct err err = ERR_INIT;
	duckdb_result result;
	int64_t bytes = m->bytes;
	pthread_mutex_unlock(&m->lock);
	if (duck_select(&m->session, operators_memory, &result, &err) == 0) {
		bytes = duckdb_value_int64(&result, 0, 0);
		duckdb_destroy_result(&result);
	}
	pthread_mutex_lock(&m->lock);
	m->bytes = bytes;
	share_out(m);
	for (struct duck_usage *u = m->running; u; u = u->next) {
		u->least_bytes = bytes < u->least_bytes ? bytes : u->least_bytes;
		if (bytes - u->least_bytes > u->bytes)
			u->bytes = bytes - u->least_bytes;
		if (u->cpu_limit_us && u->cpu_us > u->cpu_limit_us)
			u->over(u->arg);
	}
}

static void *watch(void *arg)
{
	struct duck_meter *m = arg;
	pthread_mutex_lock(&m->lock);
	while (!m->stop) {
		int64_t from = clock_mono_ms();
		bool old = false;
		do {
			struct timespec at = clock_timespec(clock_mono_ms() + DUCK_MEMORY_MS);
			(void)pthread_cond_clockwait(&m->wake, &m->lock, CLOCK_MONOTONIC, &at);
			pthread_mutex_unlock(&m->lock);
			duck_memory_balance(m->session.duck->memory_limit);
			pthread_mutex_lock(&m->lock);
		} while (!m->stop && clock_mono_ms() < from + DUCK_METER_MS);
		for (const struct duck_usage *u = m->running; u; u = u->next)
			old |= u->began_ms <= from;
		if (old)
			look(m);
		m->asleep = !m->running && !m->stop;
		if (m->asleep)
			pthread_cond_wait(&m->wake, &m->lock);
		m->asleep = false;
	}
	pthread_mutex_unlock(&m->lock);
	return NULL;
}

int duck_meter_start(struct duck *d, struct duck_meter **ret, struct err *err)
{
	autofree struct duck_meter *m = xcalloc(1, sizeof(*m));
	m->session.duck = d;
	pthread_mutex_init(&m->lock, NULL);
	pthread_cond_init(&m->wake, NULL);
	if (pthread_create(&m->thread, NULL, watch, m) != 0)
		return err_set(err, -EAGAIN, "cannot start a thread");
	*ret = TAKE_PTR(m);
	return 0;
}

void duck_meter_stop(struct duck_meter *m)
{
	if (!m)
		return;
	pthread_mutex_lock(&m->lock);
	m->stop = true;
	pthread_cond_signal(&m->wake);
	pthread_mutex_unlock(&m->lock);
	pthread_join(m->thread, NULL);
	duck_session_close(&m->session);
	free(m);
}

void duck_meter_begin(struct duck_meter *m, struct duck_usage *u)
{
	if (!m)
		return;
	pthread_mutex_lock(&m->lock);
	share_out(m);
	if (m->n++ == 0)
		m->bytes = 0;
	u->began_ms = clock_mono_ms();
	u->least_bytes = m->bytes;
	u->next = m->running;
	m->running = u;
	if (m->asleep)
		pthread_cond_signal(&m->wake);
	pthread_mutex_unlock(&m->lock);
}

void duck_meter_end(struct duck_meter *m, struct duck_usage *u)
{
	if (!m)
		return;
	pthread_mutex_lock(&m->lock);
	share_out(m);
	struct duck_usage **at = &m->running;
	while (*at != u)
		at = &(*at)->next;
	*at = u->next;
	m->n--;
	pthread_mutex_unlock(&m->lock);
}

unsigned duck_meter_running(struct duck_meter *m)
{
	unsigned n = 0;
	if (!m)
		return 0;
	pthread_mutex_lock(&m->lock);
	for (const struct duck_usage *u = m->running; u; u = u->next)
		n++;
	pthread_mutex_unlock(&m->lock);
	return n;
}
