#include "engine/executor/db/meter.h"

#include <errno.h>
#include <string.h>

#include "engine/executor/db/memory.h"
#include "lib/base/clock.h"
#include "lib/base/str.h"

enum {
	RESIDENT_PERCENT = 92, /* of rss_limit; the smallest block cache takes another 3 */
	GROWTH_SHARE = 32,     /* of the limit: so much growth prompts a look */
	SETTLE_MS = 2000,      /* allocators return free memory after a second */
	LOOK_CPU_US = 40000,
	LOOK_AT_LATEST_MS = 1000,
};

/* Excludes caches, which DuckDB evicts on demand. NOT IN would become a hash join, which leaves dead entries in DuckDB's eviction
 * queue on every poll. */
static const char operators_memory[] =
	"SELECT sum(memory_usage_bytes + temporary_storage_bytes) || ' ' || "
	"sum(temporary_storage_bytes) || ' ' || "
	"sum(if(tag = 'ALLOCATOR', memory_usage_bytes, 0)) FROM duckdb_memory() "
	"WHERE tag <> 'BASE_TABLE' AND tag <> 'METADATA' AND tag <> 'OVERFLOW_STRINGS' "
	"AND tag <> 'EXTERNAL_FILE_CACHE' AND tag <> 'OBJECT_CACHE'";

struct duck_meter {
	struct duck_session session;
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t wake;
	bool stop, asleep;
	struct deadline settled, next_look;
	int64_t looked_cpu_us;
	struct duck_usage *running;            /* youngest first */
	int64_t n, cpu_us, bytes[DUCK_GAUGES]; /* the last two: of the process, at the last look */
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

/* A task cannot hold memory that was allocated before it began. Of those that saw most of the growth, the youngest is the
 * likeliest cause and the cheapest to repeat. */
static void evict(struct duck_meter *m, enum duck_gauge gauge)
{
	int64_t most = 0, now = m->bytes[gauge];
	if (!deadline_passed(m->settled))
		return;
	for (const struct duck_usage *u = m->running; u; u = u->next) {
		if (u->evicted)
			return;
		if (now - u->least[gauge] > most)
			most = now - u->least[gauge];
	}
	for (struct duck_usage *u = m->running; u && most > now / 4; u = u->next) {
		u->evicted = now - u->least[gauge] >= most / 4 * 3;
		if (u->evicted)
			return;
	}
}

/* Lets go of the lock meanwhile. */
static void measure(struct duck_meter *m)
{
	struct err err = ERR_INIT;
	struct duck *d = m->session.duck;
	autofree char *text = NULL;
	int64_t bytes = m->bytes[DUCK_OPERATORS], unspillable = m->bytes[DUCK_UNSPILLABLE];
	int64_t spilled = m->bytes[DUCK_SPILLED];
	pthread_mutex_unlock(&m->lock);
	if (duck_value(&m->session, operators_memory, &text, &err) == 0 && text) {
		struct str rest = str_of(text), first = { 0 };
		(void)str_split(&rest, ' ', &first);
		(void)str_to_i64(first, &bytes);
		(void)str_split(&rest, ' ', &first);
		(void)str_to_i64(first, &spilled);
		(void)str_to_i64(rest, &unspillable);
	}
	(void)duck_set_headroom(d, unspillable > d->memory_limit / 3 * 2, &err);
	pthread_mutex_lock(&m->lock);
	m->bytes[DUCK_OPERATORS] = bytes;
	m->bytes[DUCK_SPILLED] = spilled;
	m->bytes[DUCK_UNSPILLABLE] = unspillable;
}

static void look(struct duck_meter *m, int64_t resident)
{
	const struct duck *d = m->session.duck;
	m->bytes[DUCK_RESIDENT] = resident;
	measure(m);
	share_out(m);
	m->looked_cpu_us = m->cpu_us;
	m->next_look = deadline_in(LOOK_AT_LATEST_MS);
	if (m->bytes[DUCK_UNSPILLABLE] > d->memory_limit)
		evict(m, DUCK_UNSPILLABLE);
	else if (m->n > 1 && d->rss_limit && resident > d->rss_limit / 100 * RESIDENT_PERCENT)
		evict(m, DUCK_RESIDENT);
	for (struct duck_usage *u = m->running; u; u = u->next) {
		for (size_t i = 0; i < DUCK_GAUGES; i++)
			u->least[i] = m->bytes[i] < u->least[i] ? m->bytes[i] : u->least[i];
		if (m->bytes[DUCK_OPERATORS] - u->least[DUCK_OPERATORS] > u->bytes)
			u->bytes = m->bytes[DUCK_OPERATORS] - u->least[DUCK_OPERATORS];
		if (m->bytes[DUCK_SPILLED] - u->least[DUCK_SPILLED] > u->spill_bytes)
			u->spill_bytes = m->bytes[DUCK_SPILLED] - u->least[DUCK_SPILLED];
		if (u->evicted || (u->cpu_limit_us && u->cpu_us > u->cpu_limit_us))
			u->over(u->arg);
	}
}

static bool is_pressed(const struct duck_meter *m, int64_t resident)
{
	int64_t limit = m->session.duck->memory_limit;
	return m->bytes[DUCK_UNSPILLABLE] > limit / 2 ||
	       resident - m->bytes[DUCK_RESIDENT] > limit / GROWTH_SHARE;
}

/* A look runs a query. Tasks that are throttled or wait for downloads change little, and would lose much of their CPU time to it. */
static bool has_progressed(struct duck_meter *m)
{
	share_out(m);
	return m->cpu_us - m->looked_cpu_us >= LOOK_CPU_US || deadline_passed(m->next_look);
}

static void *watch(void *arg)
{
	struct duck_meter *m = arg;
	pthread_mutex_lock(&m->lock);
	while (!m->stop) {
		int64_t from = clock_mono_ms(), resident = 0;
		bool due = false;
		do {
			struct timespec at = clock_timespec(clock_mono_ms() + DUCK_MEMORY_MS);
			(void)pthread_cond_clockwait(&m->wake, &m->lock, CLOCK_MONOTONIC, &at);
			pthread_mutex_unlock(&m->lock);
			resident = duck_memory_balance(m->session.duck->memory_limit);
			pthread_mutex_lock(&m->lock);
			if (resident < m->bytes[DUCK_RESIDENT])
				m->bytes[DUCK_RESIDENT] = resident;
			due = is_pressed(m, resident) || m->session.duck->headroom;
		} while (!m->stop && !due && clock_mono_ms() < from + DUCK_METER_MS);
		const bool progressed = has_progressed(m);
		for (const struct duck_usage *u = m->running; u; u = u->next)
			due |= progressed && u->began_ms <= from;
		if (due)
			look(m, resident);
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
		m->bytes[DUCK_OPERATORS] = m->bytes[DUCK_SPILLED] = m->bytes[DUCK_UNSPILLABLE] = 0;
	u->began_ms = clock_mono_ms();
	memcpy(u->least, m->bytes, sizeof(u->least));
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
	/* Its memory is released with a delay, and must not be blamed on the others meanwhile. */
	if (u->evicted)
		m->settled = deadline_in(SETTLE_MS);
	pthread_mutex_unlock(&m->lock);
}

json_t *duck_meter_report(struct duck_meter *m, const void *arg)
{
	json_t *stats = NULL;
	if (!m)
		return NULL;
	pthread_mutex_lock(&m->lock);
	for (const struct duck_usage *u = m->running; u && !stats; u = u->next)
		if (u->arg == arg && u->cpu_us)
			stats = json_pack("{s:I, s:I, s:I, s:I}", "cpu_ms",
			                  (json_int_t)(u->cpu_us / 1000), "mem",
			                  (json_int_t)u->bytes, "spill_bytes",
			                  (json_int_t)u->spill_bytes, "input_bytes",
			                  (json_int_t)u->input_bytes);
	pthread_mutex_unlock(&m->lock);
	return stats;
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
