/* Verifies the checksums of rowsets. A damaged rowset stays until it is replaced, because most of it is still readable. */
#include <fcntl.h>
#include <unistd.h>

#include "engine/worker/store/store_priv.h"
#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/vec.h"

enum { CHUNK = 256 * 1024, AGAIN_MS = 24 * 3600 * 1000 };

int store_file_sum(const char *path, struct store_rowset *ret, struct err *err)
{
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	autofree char *chunk = xmalloc(CHUNK);
	ssize_t n = -1;
	ret->crc = 0;
	ret->bytes = 0;
	while (fd >= 0 && (n = read(fd, chunk, CHUNK)) > 0) {
		ret->crc = crc32c(ret->crc, chunk, (size_t)n);
		ret->bytes += n;
	}
	return n < 0 ? err_errno(err, "%s", path) : 0;
}

bool store_file_is(const char *path, const struct store_rowset *rowset)
{
	struct store_rowset is;
	struct err err = ERR_INIT;
	return store_file_sum(path, &is, &err) == 0 && is.bytes == rowset->bytes &&
	       is.crc == rowset->crc;
}

bool store_verify(struct store *s, const struct store_rowset *rowset)
{
	autofree char *path = store_file(store_volume_for(s, rowset->tablet, rowset->id),
	                                 rowset->tablet, rowset->id, STORE_DATA(rowset->id)),
		      *key = store_key(rowset->tablet, rowset->id);
	bool whole = store_file_is(path, rowset);
	(void)pthread_mutex_lock(&s->lock);
	struct store_entry *e = map_get(s->rowsets, key);
	if (e && !whole && !e->damaged) {
		log_error("file=%s is damaged", path);
		s->damaged++;
	}
	if (e) {
		e->damaged = !whole;
		e->verified_ms = clock_real_ms();
	}
	(void)pthread_mutex_unlock(&s->lock);
	return whole;
}

int64_t store_scrub(struct store *s, int64_t bytes)
{
	VEC(struct store_rowset) due = { 0 };
	int64_t taken = 0;
	size_t at = 0;
	void *value;
	(void)pthread_mutex_lock(&s->lock);
	while (taken < bytes && map_next(s->rowsets, &at, NULL, &value)) {
		const struct store_entry *e = value;
		if (e->verified_ms >= s->scrub_ms)
			continue;
		vec_push(&due, e->rowset);
		taken += e->rowset.bytes;
	}
	if (bytes > 0 && !due.n && clock_real_ms() - s->scrub_ms > AGAIN_MS)
		s->scrub_ms = clock_real_ms();
	(void)pthread_mutex_unlock(&s->lock);
	for (size_t i = 0; i < due.n; i++)
		(void)store_verify(s, &due.v[i]);
	vec_free(&due);
	return taken;
}
