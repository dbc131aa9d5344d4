/* Applies committed entries to the catalog, and fetches the state that a new FE lacks. */
#include "engine/catalog/meta/quorum_priv.h"

#include <errno.h>

#include "engine/catalog/log/log.h"
#include "engine/catalog/log/log_format.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { FETCH_AGAIN_MS = 500, RECORDS_BACK = 1024 };

void meta_quorum_answer(struct meta_quorum *q, struct waiter *w, int rc)
{
	for (size_t i = 0; i < q->waiters.n; i++)
		if (q->waiters.v[i] == w)
			q->waiters.v[i] = q->waiters.v[--q->waiters.n];
	w->applying = false;
	w->done = true;
	w->rc = rc;
	pthread_cond_broadcast(&q->answered);
}

/* Who waits for this record; those whose place another's record took are told that theirs is not made. */
static struct waiter *find_waiter(struct meta_quorum *q, const struct quorum_record *r)
{
	struct waiter *found = NULL;
	for (size_t i = 0; i < q->waiters.n;) {
		struct waiter *w = q->waiters.v[i];
		if (w->index == r->index && w->term == r->term && !r->state)
			found = w;
		else if (w->index == r->index && !r->state)
			meta_quorum_answer(q, w, -EAGAIN);
		else if (w->index <= r->index)
			meta_quorum_answer(q, w, -ETIMEDOUT); /* a snapshot went over it */
		if (i < q->waiters.n && q->waiters.v[i] == w)
			i++;
	}
	if (found)
		found->applying = true;
	return found;
}

/* False: the log goes on with what this version does not know, so nothing after it can be applied here. */
static bool apply(struct meta_quorum *q, struct quorum_record *r, struct waiter *w)
{
	struct err err = ERR_INIT;
	if (r->state) {
		meta_take_state(q->meta, r->state);
		log_info("took a snapshot of the catalog, index=%llu",
		         (unsigned long long)r->index);
		return true;
	}
	int rc = meta_take_record(q->meta, r->index, r->bytes, w ? w->own : NULL, &err);
	if (rc < 0)
		log_error("this front end's catalog stays as it was before change %llu, which a "
		          "newer "
		          "version made: %s",
		          (unsigned long long)r->index, err.msg);
	free((char *)(uintptr_t)r->bytes.p);
	return rc == 0;
}

void *meta_quorum_apply_main(void *arg)
{
	struct meta_quorum *q = arg;
	pthread_mutex_lock(&q->lock);
	while (!q->stop) {
		if (q->next && (q->next == q->records.n || q->next == RECORDS_BACK)) {
			q->records.n -= q->next;
			memmove(q->records.v, q->records.v + q->next,
			        q->records.n * sizeof(*q->records.v));
			q->next = 0;
		}
		if (q->records.n == 0 || q->too_old) {
			(void)pthread_cond_wait(&q->some, &q->lock);
			continue;
		}
		struct quorum_record r = q->records.v[q->next++];
		struct waiter *w = find_waiter(q, &r);
		pthread_mutex_unlock(&q->lock);
		bool applied = apply(q, &r, w);
		pthread_mutex_lock(&q->lock);
		q->too_old = !applied;
		if (applied)
			q->applied = r.index;
		if (w)
			meta_quorum_answer(q, w, w->own->rc);
		else if (q->catching)
			pthread_cond_broadcast(&q->answered);
	}
	pthread_mutex_unlock(&q->lock);
	return NULL;
}

void meta_quorum_snapshot_made(struct meta_quorum *q, uint64_t index)
{
	pthread_mutex_lock(&q->lock);
	uint64_t before = q->snapshot;
	q->snapshot = index;
	pthread_mutex_unlock(&q->lock);
	meta_quorum_push(q, (struct quorum_item){ .task = QUORUM_COMPACT, .index = before });
}

/* ---- a snapshot from the leader ---- */

static int fetch(struct meta_quorum *q, const char *address, struct err *err)
{
	_cleanup_buf_ struct buf file = BUF_INIT(META_LOG_SNAPSHOT_MAX);
	struct str bytes = { 0 };
	uint64_t index = 0;
	int rc = meta_peers_fetch(q->peers, address, &file, err);
	if (rc == 0)
		rc = meta_log_snapshot_index((struct str){ buf_cstr(&file), file.len }, &index,
		                             err);
	if (rc == 0)
		rc = meta_log_snapshot_check((struct str){ buf_cstr(&file), file.len }, index,
		                             &bytes, err);
	if (rc < 0)
		return rc;
	struct meta_state *state = xcalloc(1, sizeof(*state));
	meta_state_init(state);
	rc = meta_snapshot_decode(bytes, state, err);
	if (rc == 0 && !state->quorum)
		rc = err_set(err, -EBADMSG, "a snapshot without front ends");
	if (rc == 0)
		rc = meta_log_receive(q->meta->log, (struct str){ file.p, file.len }, index, err);
	if (rc < 0) {
		meta_state_free(state);
		free(state);
		return rc;
	}
	meta_quorum_push(
		q, (struct quorum_item){ .task = QUORUM_INSTALL, .state = state, .index = index });
	return 0;
}

void *meta_quorum_fetch_main(void *arg)
{
	struct meta_quorum *q = arg;
	pthread_mutex_lock(&q->lock);
	while (!q->stop) {
		if (!q->fetch_from[0]) {
			(void)pthread_cond_wait(&q->look_after, &q->lock);
			continue;
		}
		char address[META_ADDRESS_MAX];
		struct err err = ERR_INIT;
		memcpy(address, q->fetch_from, sizeof(address));
		q->fetch_from[0] = '\0';
		q->fetching = true;
		pthread_mutex_unlock(&q->lock);
		if (fetch(q, address, &err) < 0) {
			log_warn("the catalog's snapshot: %s", err.msg);
			clock_sleep_ms(FETCH_AGAIN_MS);
		}
		pthread_mutex_lock(&q->lock);
		q->fetching = false;
	}
	pthread_mutex_unlock(&q->lock);
	return NULL;
}
