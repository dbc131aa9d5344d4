/* Receives messages from other FEs and queues them for the Raft thread. */
#include "engine/catalog/meta/quorum_priv.h"

#include "engine/catalog/log/log.h"
#include "engine/catalog/raft/wire.h"
#include "lib/base/log.h"

int64_t meta_quorum_cluster_id(void *arg)
{
	return meta_cluster_id(((struct meta_quorum *)arg)->meta);
}

int meta_quorum_messages(void *arg, struct str body, const char *from)
{
	struct meta_quorum *q = arg;
	struct meta_quorum_view v;
	struct raft_entry *entries = xcalloc(RAFT_BATCH_MAX, sizeof(*entries));
	struct raft_message first = { 0 };
	struct str rest = body;
	int rc = raft_decode(&rest, entries, &first, NULL);
	free(entries);
	meta_quorum_look(q, &v);
	bool known = rc != 0 || !v.leads;
	for (size_t i = 0; i < v.n; i++)
		known = known || v.members[i].id == first.from;
	uint64_t theirs = meta_generation_of(first.term), ours = meta_generation_of(v.term);
	pthread_mutex_lock(&q->lock);
	bool past = q->past;
	pthread_mutex_unlock(&q->lock);
	if (rc == 0 && (theirs < ours || (past && theirs == ours)))
		return 412;
	if (rc == 0 && theirs > ours)
		meta_quorum_refused(q, 412);
	if (!known)
		return 410;
	meta_quorum_heartbeat(q, body);
	struct quorum_item item = { .task = QUORUM_MESSAGES };
	char *copy = xmalloc(body.len + 1);
	memcpy(copy, body.p, body.len);
	item.bytes = (struct str){ copy, body.len };
	(void)snprintf(item.from, sizeof(item.from), "%s", from);
	meta_quorum_push(q, item);
	return 200;
}

/* An empty disk that joins has no catalog of the past, whatever its term. */
static void is_past(struct meta_quorum *q)
{
	if (meta_cluster_id(q->meta) == 0)
		return;
	pthread_mutex_lock(&q->lock);
	bool first = !q->past;
	q->past = q->view.dropped = true;
	pthread_mutex_unlock(&q->lock);
	if (!first)
		return;
	log_error(META_PAST, q->meta->config.dir);
	meta_quorum_push(q, (struct quorum_item){ .task = QUORUM_PAST });
}

void meta_quorum_refused(void *arg, int status)
{
	struct meta_quorum *q = arg;
	if (status == 412) {
		is_past(q);
		return;
	}
	pthread_mutex_lock(&q->lock);
	if (!q->view.dropped && !q->view.leader) {
		log_error(
			"this front end was dropped from its cluster: it serves nobody until ALTER "
			"SYSTEM ADD FOLLOWER names it again");
		q->view.dropped = true;
	}
	pthread_mutex_unlock(&q->lock);
}

int meta_quorum_open_snapshot(void *arg, int *ret_fd, uint64_t *ret_len, struct err *err)
{
	return meta_log_open_snapshot(((struct meta_quorum *)arg)->meta->log, ret_fd, ret_len, err);
}
