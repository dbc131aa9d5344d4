/* The volumes of a store: one for each path of storage_root_path. */
#include <errno.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "engine/worker/store/store_priv.h"
#include "lib/base/fd.h"

static int lock_root(struct store_volume *v, struct err *err)
{
	int rc = level_lock_take(&v->lock, v->root, "roost.lock", err);
	if (rc == -EBUSY)
		return err_set(err, -EBUSY,
		               "%s: another process uses this storage path, or it is listed twice",
		               v->root);
	return rc;
}

void store_seal(struct store *s, int level)
{
	for (size_t i = 0; i < s->n_volumes; i++)
		level_lock_seal(&s->volumes[i].lock, level);
}

static int create_directories(struct store_volume *v, struct err *err)
{
	static const char *const names[] = { "data", "tmp", "quarantine" };
	autofree char *tmp = xasprintf("%s/tmp", v->root);
	int rc = fd_rm_rf(tmp, err);
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(names); i++) {
		autofree char *path = xasprintf("%s/%s", v->root, names[i]);
		rc = fd_mkdir_p(path, 0700, err);
	}
	return rc;
}

int store_volume_add(struct store *s, struct str root, struct err *err)
{
	struct stat st;
	if (root.len > STORE_PATH_MAX || s->n_volumes == STORE_VOLUMES_MAX)
		return err_set(err, -EINVAL,
		               "storage_root_path: at most %d characters per path, and %d paths",
		               STORE_PATH_MAX, STORE_VOLUMES_MAX);
	struct store_volume *v = &s->volumes[s->n_volumes++];
	*v = (struct store_volume){ .root = str_dup(root) };
	int rc = fd_mkdir_p(v->root, 0700, err);
	if (rc == 0)
		rc = lock_root(v, err);
	if (rc == 0)
		rc = create_directories(v, err);
	if (rc == 0 && fstat(v->lock.fd, &st) == 0)
		v->device = st.st_dev;
	if (rc == 0)
		store_quarantine_scan(s, v);
	return rc < 0 ? rc : store_scan(s, v, err);
}

const char *store_volume(struct store *s, size_t i, struct store_usage *ret)
{
	struct statvfs fs = { 0 };
	if (i >= s->n_volumes)
		return NULL;
	if (ret) {
		(void)statvfs(s->volumes[i].root, &fs);
		(void)pthread_mutex_lock(&s->lock);
		*ret = (struct store_usage){ .bytes = s->volumes[i].bytes,
			                     .disk_total = (int64_t)(fs.f_blocks * fs.f_frsize),
			                     .disk_avail = (int64_t)(fs.f_bavail * fs.f_frsize) };
		(void)pthread_mutex_unlock(&s->lock);
	}
	return s->volumes[i].root;
}

struct store_volume *store_volume_for(struct store *s, int64_t tablet, const char *rowset)
{
	if (s->n_volumes == 1)
		return s->volumes;
	autofree char *key = store_key(tablet, rowset);
	(void)pthread_mutex_lock(&s->lock);
	const struct store_entry *e = map_get(s->rowsets, key);
	struct store_volume *best = e ? e->volume : NULL;
	(void)pthread_mutex_unlock(&s->lock);
	if (best)
		return best;
	double most = -1;
	struct store_usage u;
	for (size_t i = 0; store_volume(s, i, &u); i++) {
		double room = (double)u.disk_avail / (double)(u.bytes + 1);
		if (room > most) {
			most = room;
			best = &s->volumes[i];
		}
	}
	return best;
}
