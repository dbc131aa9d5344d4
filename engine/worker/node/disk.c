#include "engine/worker/node/disk.h"

#include <errno.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "engine/worker/store/budget.h"
#include "lib/base/fd.h"
#include "lib/base/fd_space.h"

enum {
	FILL_BYTES_PER_MS = 4 << 20, /* no disk fills faster */
	BUSY_MS = 5,
	IDLE_MS = 50,
	SURVEY_MS = 500,
	SURVEYS = 3,      /* must agree on a shortage, because files come and go during one */
	CROWDED_PART = 4, /* with more of a disk free, temporary files are not measured */
	DEMAND_MS = 10 * 1000,
};

struct shortage { /* disk.h's SHORTAGE; limit INT64_MAX: there is none */
	int64_t limit, capacity, lacks;
};

struct file_system {
	const char *path;
	dev_t device;
	bool data, cache, spill;
	int64_t temporary[SURVEYS];
};

struct node_disk {
	struct node *node;
	bool cache_with_spill, cache_with_data; /* on one file system */
	char boot[FD_UUID]; /* of the kernel, within which device numbers are unique; or "" */
	VEC(struct file_system) systems; /* for the surveys alone */
	int64_t stored[SURVEYS];         /* likewise */
	pthread_t thread;
	_Atomic int64_t temporary; /* bytes of spill and scratch files, when last measured */
	pthread_mutex_t lock;
	pthread_cond_t wake;
	bool stop;
	VEC(const char *) writes; /* scratch directories */
	json_t *measured;         /* stored and disks of the last survey */
	struct shortage shortages[SURVEYS];
	size_t surveys, short_for_writes; /* the second: surveys in a row */
	struct {
		int64_t ts, bytes, room;
		struct shortage shortage;
		struct deadline until;
	} demand;
};

void node_disk_write_begin(const struct node_ctx *c)
{
	struct node_disk *d = c->node->disk;
	if (!c->writes_rowsets || !c->scratch)
		return;
	pthread_mutex_lock(&d->lock);
	vec_push(&d->writes, c->scratch);
	pthread_mutex_unlock(&d->lock);
}

void node_disk_write_end(const struct node_ctx *c)
{
	struct node_disk *d = c->node->disk;
	if (!c->writes_rowsets || !c->scratch)
		return;
	pthread_mutex_lock(&d->lock);
	size_t at = 0;
	while (d->writes.v[at] != c->scratch)
		at++;
	d->writes.v[at] = d->writes.v[--d->writes.n];
	pthread_mutex_unlock(&d->lock);
}

/* Heartbeats take the lock, so it is not held while a directory is read. */
static int64_t bytes_of_writes(struct node_disk *d)
{
	int64_t bytes = 0;
	for (size_t i = 0;; i++) {
		pthread_mutex_lock(&d->lock);
		autofree char *path = i < d->writes.n ? xstrdup(d->writes.v[i]) : NULL;
		pthread_mutex_unlock(&d->lock);
		if (!path)
			return bytes;
		bytes += fd_space_used(path);
	}
}

static struct store_cache_stats cache_of(const struct node_disk *d)
{
	struct store_cache_stats cache;
	store_cache_stats(d->node->cache, &cache);
	return cache;
}

/* Returns the free space of the cache's disk. */
static int64_t resize_cache(struct node_disk *d)
{
	const struct node_config *c = &d->node->config;
	const int64_t used = cache_of(d).used;
	const struct fd_space disk = fd_space_of(c->cache_path);
	const int64_t room = disk.avail + used, budget = store_budget_cache(disk.total, room);
	const int64_t wanted =
		c->cache_share > 0 ? (int64_t)(c->cache_share * (double)room) : c->cache_bytes;
	if (!disk.total)
		return INT64_MAX;
	store_cache_resize(d->node->cache, MIN(wanted, budget));
	return disk.avail;
}

/* Returns the free space of the first volume. */
static int64_t limit_spill(struct node_disk *d)
{
	const struct store_cache_stats cache = cache_of(d);
	const struct fd_space disk = fd_space_of(d->node->config.storage_path);
	/* A cache above its capacity has only pinned files. */
	const int64_t evictable =
		d->cache_with_spill && cache.used <= cache.capacity ? cache.used : 0;
	const int64_t reserve = store_budget_reserve(disk.total), room = disk.avail + evictable;
	if (!disk.total)
		return INT64_MAX;
	node_executors_limit_spill(d->node->executors, MAX(room - reserve, 0), reserve / 4);
	if (room < reserve / 2) /* exchange files have no limit of their own */
		node_tasks_cancel_largest(d->node->tasks, reserve / 2);
	return disk.avail;
}

/* The bytes that would be free without the cache, temporary files and deleted rowsets. */
static int64_t measure_room(struct node_disk *d, struct store_usage *u)
{
	const struct node *n = d->node;
	const int64_t drafts = fd_space_used(store_cache_making(n->cache));
	const int64_t cached = d->cache_with_data ? cache_of(d).used + drafts : 0;
	const int64_t temporary = fd_space_used(store_spill_root(n->spill));
	d->temporary = temporary;
	store_usage(n->store, u);
	return u->disk_avail + cached + temporary + store_lingering_bytes(n->store, NULL);
}

/* The most of the last surveys, because deleted files take a moment to free their space. */
static int64_t recent_peak(const struct node_disk *d, int64_t history[SURVEYS], int64_t bytes)
{
	history[d->surveys % SURVEYS] = bytes;
	for (size_t i = 0; i < SURVEYS; i++)
		bytes = MAX(bytes, history[i]);
	return bytes;
}

static json_t *measure_system(const struct node_disk *d, struct file_system *fs)
{
	const struct fd_space before = fd_space_of(fs->path);
	const bool crowded = before.avail < before.total / CROWDED_PART;
	int64_t temporary = fs->cache ? cache_of(d).used : 0;
	if (crowded && fs->cache)
		temporary += fd_space_used(store_cache_making(d->node->cache));
	if (crowded && fs->spill)
		temporary += fd_space_used(store_spill_root(d->node->spill));
	temporary += store_lingering_bytes(d->node->store, &fs->device);
	temporary = recent_peak(d, fs->temporary, temporary);
	const struct fd_space after = fd_space_of(fs->path);
	return json_pack("{s:o, s:b, s:I, s:I}", "id",
	                 json_sprintf("%s/%llx", d->boot, (unsigned long long)fs->device), "data",
	                 fs->data, "avail", (json_int_t)MAX(before.avail, after.avail), "temporary",
	                 (json_int_t)temporary);
}

static struct shortage shortage_of(const struct store_usage *u, int64_t bytes, int64_t room,
                                   int64_t lacks)
{
	return (struct shortage){ bytes ? u->bytes - bytes : INT64_MAX, u->bytes + room, lacks };
}

/* Under the lock. One at a time, because a write's retries ask for the same space. */
static void demand(struct node_disk *d, const struct store_usage *u, int64_t bytes, int64_t room,
                   int64_t lacks)
{
	if (!bytes || !deadline_passed(d->demand.until))
		return;
	d->demand.ts = clock_real_ms();
	d->demand.bytes = bytes;
	d->demand.room = room;
	d->demand.shortage = shortage_of(u, bytes, room, lacks);
	d->demand.until = deadline_in(DEMAND_MS);
}

static void survey(struct node_disk *d)
{
	struct store_usage u;
	int64_t shortage = 0, with_writes = 0, room = 0, writes = 0;
	json_t *disks = json_array();
	for (size_t i = 0; *d->boot && i < d->systems.n; i++)
		json_array_append_new(disks, measure_system(d, &d->systems.v[i]));
	(void)store_lingering_bytes(d->node->store, NULL); /* releases the closed ones */
	store_usage(d->node->store, &u);
	if (store_budget_shortage(u.disk_total, u.disk_avail)) {
		writes = bytes_of_writes(d);
		room = measure_room(d, &u);
		shortage = store_budget_shortage(u.disk_total, room);
		with_writes = store_budget_shortage(u.disk_total, room - writes);
	}
	pthread_mutex_lock(&d->lock);
	json_decref(d->measured);
	d->measured = json_pack("{s:I, s:o}", "stored",
	                        (json_int_t)recent_peak(d, d->stored, u.bytes), "disks", disks);
	d->shortages[d->surveys++ % SURVEYS] =
		shortage_of(&u, shortage, room, store_budget_lack(u.disk_total, room));
	d->short_for_writes = with_writes > shortage ? d->short_for_writes + 1 : 0;
	if (d->short_for_writes >= SURVEYS)
		demand(d, &u, with_writes, room, store_budget_lack(u.disk_total, room - writes));
	pthread_mutex_unlock(&d->lock);
}

static json_t *with_shortage(json_t *j, struct shortage s)
{
	if (s.limit < INT64_MAX)
		json_object_update_new(j, json_pack("{s:I, s:I, s:I}", "limit", (json_int_t)s.limit,
		                                    "capacity", (json_int_t)s.capacity, "lacks",
		                                    (json_int_t)s.lacks));
	return j;
}

json_t *node_disk_report(struct node_disk *d)
{
	pthread_mutex_lock(&d->lock);
	struct shortage mildest = d->shortages[0];
	for (size_t i = 1; i < SURVEYS; i++)
		if (d->shortages[i].limit > mildest.limit)
			mildest = d->shortages[i];
	json_t *report = with_shortage(json_deep_copy(d->measured), mildest);
	if (!deadline_passed(d->demand.until)) {
		json_t *asked =
			json_pack("{s:I, s:I, s:I}", "ts", (json_int_t)d->demand.ts, "bytes",
		                  (json_int_t)d->demand.bytes, "room", (json_int_t)d->demand.room);
		json_object_set_new(report, "demand", with_shortage(asked, d->demand.shortage));
	}
	pthread_mutex_unlock(&d->lock);
	return report;
}

void node_disk_describe(struct node_disk *d, char message[ERR_MSG_MAX])
{
	struct store_usage u;
	store_usage(d->node->store, &u);
	const int64_t cached = d->cache_with_data ? cache_of(d).used : 0, temporary = d->temporary;
	autofree char *cause = xstrdup(message);
	(void)snprintf(
		message, ERR_MSG_MAX,
		"%.230s. Disk use: tables and recycle bin %s, data cache %s, temporary files "
		"%s, other files %s, free %s",
		cause, fd_size_text(u.bytes).text, fd_size_text(cached).text,
		fd_size_text(temporary).text,
		fd_size_text(u.disk_total - u.disk_avail - u.bytes - cached - temporary).text,
		fd_size_text(u.disk_avail).text);
}

void node_disk_refused(struct node_disk *d, bool rowsets, char message[ERR_MSG_MAX])
{
	struct store_usage u;
	const int64_t writes = bytes_of_writes(d), room = measure_room(d, &u);
	const int64_t avail = fd_space_of(d->node->config.storage_path).avail;
	const int64_t shortage = store_budget_refused(u.disk_total, room, avail + writes);
	node_disk_describe(d, message);
	pthread_mutex_lock(&d->lock);
	if (rowsets)
		demand(d, &u, shortage, room, shortage);
	pthread_cond_signal(&d->wake);
	pthread_mutex_unlock(&d->lock);
}

/* Returns the milliseconds until the next call. */
static int64_t balance(struct node_disk *d)
{
	const int64_t beside_cache = resize_cache(d), beside_spill = limit_spill(d);
	const int64_t fills_ms = MIN(beside_cache, beside_spill) / FILL_BYTES_PER_MS;
	const int64_t least =
		node_tasks_running(d->node->tasks) || d->node->loads ? BUSY_MS : IDLE_MS;
	return fills_ms < least ? least : MIN(fills_ms, SURVEY_MS);
}

static void *run(void *arg)
{
	struct node_disk *d = arg;
	struct deadline due = deadline_in(SURVEY_MS);
	for (bool stop = false; !stop;) {
		if (deadline_passed(due)) {
			survey(d);
			due = deadline_in(SURVEY_MS);
		}
		const int64_t pause_ms = balance(d);
		const struct timespec until = clock_timespec(clock_mono_ms() + pause_ms);
		pthread_mutex_lock(&d->lock);
		if (!d->stop)
			(void)pthread_cond_clockwait(&d->wake, &d->lock, CLOCK_MONOTONIC, &until);
		stop = d->stop;
		pthread_mutex_unlock(&d->lock);
	}
	return NULL;
}

/* Valid until the next call. */
static struct file_system *system_of(struct node_disk *d, const char *path)
{
	struct stat st;
	const dev_t device = stat(path, &st) == 0 ? st.st_dev : 0;
	for (size_t i = 0; i < d->systems.n; i++)
		if (d->systems.v[i].device == device)
			return &d->systems.v[i];
	vec_push(&d->systems, (struct file_system){ .path = path, .device = device });
	return &d->systems.v[d->systems.n - 1];
}

static void find_systems(struct node_disk *d)
{
	const struct node *n = d->node;
	_cleanup_buf_ struct buf boot = BUF_INIT(2 * sizeof(d->boot));
	if (fd_read_file("/proc/sys/kernel/random/boot_id", &boot, NULL) == 0)
		(void)snprintf(d->boot, sizeof(d->boot), "%.*s", STR_ARG(str_trim(buf_str(&boot))));
	for (size_t i = 0; store_volume(n->store, i, NULL); i++)
		system_of(d, store_volume(n->store, i, NULL))->data = true;
	system_of(d, n->config.storage_path)->spill = true;
	struct file_system *of_cache = system_of(d, n->config.cache_path);
	of_cache->cache = true;
	d->cache_with_spill = of_cache->spill;
	d->cache_with_data = of_cache->data;
}

static void release(struct node_disk *d)
{
	pthread_cond_destroy(&d->wake);
	pthread_mutex_destroy(&d->lock);
	vec_free(&d->writes);
	vec_free(&d->systems);
	json_decref(d->measured);
	free(d);
}

int node_disk_start(struct node *n, struct node_disk **ret, struct err *err)
{
	struct node_disk *d = xcalloc(1, sizeof(*d));
	d->node = n;
	d->demand.until = deadline_in(0);
	find_systems(d);
	for (size_t i = 0; i < SURVEYS; i++)
		d->shortages[i].limit = INT64_MAX;
	pthread_mutex_init(&d->lock, NULL);
	pthread_cond_init(&d->wake, NULL);
	(void)balance(d);
	survey(d);
	if (pthread_create(&d->thread, NULL, run, d) != 0) {
		release(d);
		return err_set(err, -EAGAIN, "could not start the disk monitor");
	}
	*ret = d;
	return 0;
}

void node_disk_stop(struct node_disk *d)
{
	if (!d)
		return;
	pthread_mutex_lock(&d->lock);
	d->stop = true;
	pthread_cond_signal(&d->wake);
	pthread_mutex_unlock(&d->lock);
	pthread_join(d->thread, NULL);
	release(d);
}
