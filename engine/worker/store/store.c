#include "engine/worker/store/store.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/worker/store/store_priv.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/str.h"

bool store_id_valid(const char *id)
{
	size_t n = strspn(id, "0123456789abcdef");
	return n == RPC_ID_LEN && !id[n];
}

void store_crc_text(uint32_t crc, char out[STORE_CRC_MAX])
{
	(void)snprintf(out, STORE_CRC_MAX, "%08" PRIx32, crc);
}

int store_crc_parse(const char *text, uint32_t *ret)
{
	if (!text || strspn(text, "0123456789abcdefABCDEF") != 8 || text[8])
		return -EINVAL;
	*ret = (uint32_t)strtoul(text, NULL, 16);
	return 0;
}

char *store_key(int64_t tablet, const char *rowset)
{
	char digits[24] = "", *p = digits + sizeof(digits) - 1,
	     *key = xmalloc(sizeof(digits) + strlen(rowset));
	uint64_t rest = (uint64_t)tablet;
	*--p = '/';
	do /* without printf: a scan pins thousands of rowsets */
		*--p = (char)('0' + rest % 10);
	while (rest /= 10);
	(void)stpcpy(stpcpy(key, p), rowset);
	return key;
}

char *store_file(const struct store_volume *v, int64_t tablet, const char *rowset,
                 const char *ending)
{
	autofree char *key = store_key(tablet, rowset);
	char *path = xmalloc(strlen(v->root) + sizeof("/data/.") + strlen(key) + strlen(ending));
	(void)stpcpy(stpcpy(stpcpy(stpcpy(stpcpy(path, v->root), "/data/"), key), "."), ending);
	return path;
}

/* Under the lock. */
void store_index_add(struct store *s, struct store_volume *v, const struct store_rowset *rowset,
                     int64_t installed_ms)
{
	struct store_entry *e = xcalloc(1, sizeof(*e));
	autofree char *key = store_key(rowset->tablet, rowset->id);
	char tablet[24];
	(void)snprintf(tablet, sizeof(tablet), "%" PRId64, rowset->tablet);
	e->volume = v;
	e->rowset = *rowset;
	e->installed_ms = installed_ms;
	map_put(s->rowsets, key, e);
	size_t *count = map_get(s->tablets, tablet);
	if (!count) {
		count = xcalloc(1, sizeof(*count));
		map_put(s->tablets, tablet, count);
	}
	++*count;
	v->bytes += rowset->bytes;
}

static void index_drop(struct store *s, const struct store_entry *e)
{
	autofree char *key = store_key(e->rowset.tablet, e->rowset.id);
	char tablet[24];
	(void)snprintf(tablet, sizeof(tablet), "%" PRId64, e->rowset.tablet);
	size_t *count = map_get(s->tablets, tablet);
	if (count && --*count == 0)
		(void)map_del(s->tablets, tablet);
	e->volume->bytes -= e->rowset.bytes;
	(void)map_del(s->rowsets, key);
}

int store_open(const char *roots, struct store **ret, struct err *err)
{
	_cleanup_(store_closep) struct store *s = xcalloc(1, sizeof(*s));
	s->scrub_ms = clock_real_ms();
	(void)pthread_mutex_init(&s->lock, NULL);
	(void)pthread_mutex_init(&s->candidates_lock, NULL);
	(void)pthread_mutex_init(&s->health.lock, NULL);
	(void)pthread_cond_init(&s->health.wake, NULL);
	s->candidates = map_new(free);
	s->rowsets = map_new(free);
	s->tablets = map_new(free);
	for (struct str rest = str_of(roots), root; str_split(&rest, ';', &root);) {
		int rc = store_volume_add(s, root, err);
		if (rc < 0)
			return rc;
	}
	s->has_candidates = map_count(s->candidates) > 0;
	if (store_health_start(s, err) < 0)
		return -EAGAIN;
	*ret = TAKE_PTR(s);
	return 0;
}

void store_close(struct store *s)
{
	if (!s)
		return;
	store_health_stop(s);
	map_free(s->candidates);
	map_free(s->rowsets);
	map_free(s->tablets);
	for (size_t i = 0; i < s->n_volumes; i++) {
		for (size_t k = 0; k < s->volumes[i].n_lingering; k++)
			(void)close(s->volumes[i].lingering[k].fd);
		level_lock_release(&s->volumes[i].lock);
		free(s->volumes[i].root);
	}
	(void)pthread_cond_destroy(&s->health.wake);
	(void)pthread_mutex_destroy(&s->health.lock);
	(void)pthread_mutex_destroy(&s->candidates_lock);
	(void)pthread_mutex_destroy(&s->lock);
	free(s);
}

static struct store_entry *find(struct store *s, int64_t tablet, const char *rowset)
{
	autofree char *key = store_key(tablet, rowset);
	return map_get(s->rowsets, key);
}

static bool same(const struct store_entry *e, const struct store_rowset *rowset)
{
	return e && e->rowset.bytes == rowset->bytes && e->rowset.crc == rowset->crc;
}

/* Under the lock, which it may release meanwhile. */
static struct store_entry *find_or_recover(struct store *s, const struct store_rowset *rowset)
{
	struct store_entry *e = find(s, rowset->tablet, rowset->id);
	if (e || !s->has_candidates)
		return e;
	(void)pthread_mutex_unlock(&s->lock);
	store_quarantine_recover(s, rowset);
	(void)pthread_mutex_lock(&s->lock);
	return find(s, rowset->tablet, rowset->id);
}

struct store_entry *store_pin(struct store *s, const struct store_rowset *rowset, char **ret_path)
{
	(void)pthread_mutex_lock(&s->lock);
	struct store_entry *e = find_or_recover(s, rowset);
	bool found = same(e, rowset);
	if (found)
		e->pins++;
	(void)pthread_mutex_unlock(&s->lock);
	if (!found)
		return NULL;
	*ret_path = store_file(e->volume, rowset->tablet, rowset->id, STORE_DATA(rowset->id));
	return e;
}

void store_unpin(struct store *s, struct store_entry *e)
{
	(void)pthread_mutex_lock(&s->lock);
	if (!--e->pins && e->retired && store_remove_files(e->volume, &e->rowset))
		index_drop(s, e);
	(void)pthread_mutex_unlock(&s->lock);
}

bool store_has(struct store *s, const struct store_rowset *rowset)
{
	(void)pthread_mutex_lock(&s->lock);
	const struct store_entry *e = find_or_recover(s, rowset);
	bool found = same(e, rowset) && !e->damaged;
	(void)pthread_mutex_unlock(&s->lock);
	return found;
}

bool store_has_id(struct store *s, int64_t tablet, const char *rowset)
{
	(void)pthread_mutex_lock(&s->lock);
	const struct store_entry *e = find(s, tablet, rowset);
	bool found = e && !e->damaged;
	(void)pthread_mutex_unlock(&s->lock);
	return found;
}

int store_read(struct store *s, int64_t tablet, const char *rowset, int *ret_fd,
               struct store_rowset *ret, struct err *err)
{
	if (!store_id_valid(rowset))
		return STORE_ABSENT;
	(void)pthread_mutex_lock(&s->lock);
	const struct store_entry *e = find(s, tablet, rowset);
	int fd = -1, rc = STORE_ABSENT;
	if (e) {
		autofree char *path = store_file(e->volume, tablet, rowset, STORE_DATA(rowset));
		fd = open(path, O_RDONLY | O_CLOEXEC);
		rc = fd < 0 ? err_errno(err, "%s", path) : 0;
		*ret = e->rowset;
	}
	(void)pthread_mutex_unlock(&s->lock);
	if (rc == 0)
		*ret_fd = fd;
	return rc;
}

/* The file goes first: a sum without a file is swept at start, a file without a sum is taken for torn. */
bool store_remove_files(struct store_volume *v, const struct store_rowset *rowset)
{
	autofree char *data = store_file(v, rowset->tablet, rowset->id, STORE_DATA(rowset->id));
	autofree char *sum = store_file(v, rowset->tablet, rowset->id, STORE_SUM);
	const int fd = open(data, O_RDONLY | O_CLOEXEC);
	const int failure = unlink(data) < 0 ? errno : 0;
	store_watch_deleted(v, fd);
	if (failure && failure != ENOENT) {
		log_warn("file=%s cannot be deleted: %s", data, strerror(failure));
		return false;
	}
	(void)unlink(sum);
	autofree char *dir = xasprintf("%s/data/%" PRId64, v->root, rowset->tablet);
	(void)rmdir(dir); /* if this was the tablet's last rowset */
	return true;
}

/* Under the lock for one at a time: heartbeats and queries must not wait for thousands. */
static bool remove_unpinned(struct store *s, const struct store_rowset *rowset, bool retired)
{
	(void)pthread_mutex_lock(&s->lock);
	struct store_entry *e = find(s, rowset->tablet, rowset->id);
	if (e && retired)
		e->retired = true;
	bool gone = e && !e->pins && store_remove_files(e->volume, rowset);
	if (gone)
		index_drop(s, e);
	(void)pthread_mutex_unlock(&s->lock);
	(void)sched_yield();
	return gone;
}

bool store_remove(struct store *s, const struct store_rowset *rowset)
{
	return remove_unpinned(s, rowset, true);
}

size_t store_keep(struct store *s, store_keep_fn keep, void *arg, int64_t grace_ms)
{
	int64_t before = clock_real_ms() - grace_ms;
	size_t deleted = 0, at = 0, n = 0;
	void *value;
	(void)pthread_mutex_lock(&s->lock);
	autofree struct store_rowset *go = xcalloc(map_count(s->rowsets) + 1, sizeof(*go));
	while (map_next(s->rowsets, &at, NULL, &value)) {
		const struct store_entry *e = value;
		if (e->installed_ms <= before && !keep(arg, e->rowset.tablet, e->rowset.id))
			go[n++] = e->rowset;
	}
	(void)pthread_mutex_unlock(&s->lock);
	for (size_t i = 0; i < n; i++)
		deleted += remove_unpinned(s, &go[i], false); /* a clone may bring it back */
	return deleted;
}

void store_usage(struct store *s, struct store_usage *ret)
{
	struct store_usage one;
	*ret = (struct store_usage){ .bytes = 0 };
	(void)pthread_mutex_lock(&s->lock);
	ret->tablets = map_count(s->tablets);
	ret->rowsets = map_count(s->rowsets);
	ret->damaged = s->damaged;
	ret->quarantined = s->quarantined;
	(void)pthread_mutex_unlock(&s->lock);
	for (size_t i = 0; store_volume(s, i, &one); i++) {
		bool counted = false;
		for (size_t k = 0; k < i; k++)
			counted |= s->volumes[k].device == s->volumes[i].device;
		ret->bytes += one.bytes;
		ret->disk_total += counted ? 0 : one.disk_total;
		ret->disk_avail += counted ? 0 : one.disk_avail;
	}
}
