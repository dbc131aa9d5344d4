#include "engine/catalog/meta/quorum.h"

#include <errno.h>

#include "engine/catalog/meta/forward.h"
#include "engine/catalog/log/log.h"
#include "engine/catalog/log/log_format.h"
#include "engine/catalog/meta/quorum_priv.h"
#include "engine/catalog/raft/wire.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/data/json.h"
#include "lib/net/http_client.h"

enum { PROMISE_EVERY_MS = 1000, LATE_MS = 50, PLACE_MS = 50 };

/* ---- what raft wants done ---- */

bool meta_quorum_is_members(struct str bytes)
{
	return str_starts(bytes, "{\"c\":\"quorum\",");
}

/* The members of a list of front ends; where they are is remembered. */
static void read_members(struct meta_quorum *q, const json_t *quorum, struct raft_members *ret)
{
	struct meta_frontend *f = xcalloc(META_FRONTENDS_MAX, sizeof(*f));
	size_t n = meta_frontends_decode(quorum, f);
	ret->n = 0;
	for (size_t i = 0; i < n; i++) {
		char address[META_ADDRESS_MAX];
		if (!f[i].id)
			continue;
		ret->v[ret->n++] = (struct raft_member){ (uint64_t)f[i].id, f[i].voter };
		meta_frontend_address(&f[i], address);
		meta_quorum_remember(q, (uint64_t)f[i].id, address);
	}
	free(f);
}

static bool on_members(void *arg, struct str bytes, struct raft_members *ret)
{
	_cleanup_json_ json_t *j = NULL;
	if (!meta_quorum_is_members(bytes) || data_json_parse(bytes, &j, NULL) < 0)
		return false;
	read_members(arg, json_object_get(j, "p"), ret);
	return true;
}

static int on_save(void *arg, uint64_t term, uint64_t vote)
{
	struct meta_quorum *q = arg;
	struct err err = ERR_INIT;
	struct meta_raft_state p = { q->promise.id, term, vote, q->promise.commit,
		                     q->promise.past };
	if (q->raft && raft_commit(q->raft) > p.commit)
		p.commit = raft_commit(q->raft);
	int rc = meta_raft_state_write(q->meta->config.dir, &p, &err);
	if (rc < 0 && !q->word_failed)
		log_error("this front end cannot keep its word to others: %s", err.msg);
	q->word_failed = rc < 0;
	if (rc == 0)
		q->promise = p;
	return rc;
}

static int on_store(void *arg, const struct raft_entry *entries, size_t n)
{
	struct meta_quorum *q = arg;
	struct err err = ERR_INIT;
	struct meta_log_record *r = xcalloc(n, sizeof(*r));
	for (size_t i = 0; i < n; i++)
		r[i] = (struct meta_log_record){ entries[i].index, entries[i].term,
			                         entries[i].bytes };
	meta_quorum_set_storing(q, true);
	int rc = meta_log_store(q->meta->log, r, n, &err);
	meta_quorum_set_storing(q, false);
	free(r);
	if (rc < 0 && !q->disk_failed)
		log_error("this front end cannot keep changes: %s", err.msg);
	else if (rc == 0 && q->disk_failed)
		log_info("this front end keeps changes again");
	q->disk_failed = rc < 0;
	return rc;
}

static void on_send(void *arg, const struct raft_message *m)
{
	struct meta_quorum *q = arg;
	_cleanup_buf_ struct buf out = BUF_INIT(RAFT_BODY_MAX);
	if (q->promise.past) /* nobody shall take it for a leader, nor count its vote */
		return;
	/* A vote, or a word to an heir, lets another lead at once: before show() would tell that this one does not. */
	if (!raft_lease_ms(q->raft)) {
		pthread_mutex_lock(&q->lock);
		q->lease_ms = 0;
		pthread_mutex_unlock(&q->lock);
	}
	raft_encode(m, &out);
	for (size_t i = 0; i < q->book.n; i++)
		if (q->book.v[i].id == m->to)
			meta_peers_send(q->peers, m->to, q->book.v[i].text,
			                (struct str){ out.p, out.len });
}

static void on_commit(void *arg, uint64_t index)
{
	struct meta_quorum *q = arg;
	pthread_mutex_lock(&q->lock);
	for (; q->handed < index; q->handed++) {
		const struct raft_entry *e = raft_entry_at(q->raft, q->handed + 1);
		char *copy = xmalloc(e->bytes.len + 1);
		memcpy(copy, e->bytes.p, e->bytes.len);
		copy[e->bytes.len] = '\0';
		vec_push(&q->records, (struct quorum_record){ .index = e->index,
		                                              .term = e->term,
		                                              .bytes = { copy, e->bytes.len } });
	}
	pthread_cond_signal(&q->some);
	pthread_mutex_unlock(&q->lock);
}

/* The members in force once more, with the term, and with how this FE is reached since its start. */
static struct str on_opening(void *arg, uint64_t term, const struct raft_members *members)
{
	struct meta_quorum *q = arg;
	const struct meta_config *own = &q->meta->config;
	const struct raft_entry *e = raft_entry_at(q->raft, raft_members_at(q->raft));
	_cleanup_json_ json_t *j = NULL;
	struct meta_frontend *f = xcalloc(META_FRONTENDS_MAX, sizeof(*f));
	(void)members;
	if (e)
		(void)data_json_parse(e->bytes, &j, NULL);
	size_t n = meta_frontends_decode(e ? json_object_get(j, "p") : q->base_quorum, f);
	for (size_t i = 0; i < n; i++) {
		if ((uint64_t)f[i].id != q->promise.id)
			continue;
		f[i].http_port = own->http_port;
		f[i].query_port = own->query_port;
		f[i].rpc_port = own->rpc_port;
		f[i].start_ts = own->start_ts;
		(void)snprintf(f[i].version, sizeof(f[i].version), "%s", own->version);
	}
	_cleanup_json_ json_t *command =
		json_pack("{s:s, s:o}", "c", "quorum", "p", meta_frontends_encode(term, f, n));
	free(f);
	char *text = data_json_text(command);
	return str_of(text);
}

static void on_fetch(void *arg, uint64_t from, uint64_t index)
{
	struct meta_quorum *q = arg;
	(void)index;
	pthread_mutex_lock(&q->lock);
	for (size_t i = 0; !q->fetching && i < q->book.n; i++)
		if (q->book.v[i].id == from)
			memcpy(q->fetch_from, q->book.v[i].text, sizeof(q->fetch_from));
	pthread_cond_broadcast(&q->look_after);
	pthread_mutex_unlock(&q->lock);
}

/* ---- raft's thread ---- */

void meta_quorum_push(struct meta_quorum *q, struct quorum_item item)
{
	pthread_mutex_lock(&q->lock);
	vec_push(&q->items, item);
	pthread_cond_signal(&q->wake);
	pthread_mutex_unlock(&q->lock);
}

static void propose(struct meta_quorum *q, struct waiter *w)
{
	/* Known before it is proposed: alone, it is applied at once. */
	pthread_mutex_lock(&q->lock);
	w->index = raft_last(q->raft) + 1;
	w->term = raft_term(q->raft);
	vec_push(&q->waiters, w);
	pthread_mutex_unlock(&q->lock);
	uint64_t index = 0;
	bool late = w->own->term && w->own->term != w->term;
	int rc = late ? RAFT_NOT_LEADER : raft_propose(q->raft, w->bytes, clock_mono_ms(), &index);
	if (rc == 0 || rc == RAFT_FAILED) /* others may have it: its place will tell */
		return;
	pthread_mutex_lock(&q->lock);
	meta_quorum_answer(q, w, rc == RAFT_BUSY ? -EBUSY : -EAGAIN);
	pthread_mutex_unlock(&q->lock);
}

static void install(struct meta_quorum *q, struct quorum_item *item)
{
	struct err err = ERR_INIT;
	uint64_t term = (uint64_t)data_get_int(item->state->quorum, "term", 0);
	const struct raft_entry *e = raft_entry_at(q->raft, item->index);
	struct raft_members members = { 0 };
	if (item->index <= raft_commit(q->raft))
		return;
	if (meta_log_rebase(q->meta->log, item->index, e && e->term == term, &err) < 0) {
		log_error("the leader's snapshot: %s", err.msg);
		return;
	}
	read_members(q, item->state->quorum, &members);
	json_decref(q->base_quorum);
	q->base_quorum = json_deep_copy(item->state->quorum);
	pthread_mutex_lock(&q->lock);
	q->handed = item->index;
	vec_push(&q->records, (struct quorum_record){ .index = item->index,
	                                              .term = term,
	                                              .state = TAKE_PTR(item->state) });
	pthread_cond_signal(&q->some);
	pthread_mutex_unlock(&q->lock);
	raft_installed(q->raft, item->index, term, &members, clock_mono_ms());
}

/* Entries up to there go; the members that are in force may have been one of them. */
static void compact(struct meta_quorum *q, uint64_t index)
{
	const struct raft_entry *e = raft_entry_at(q->raft, raft_members_at(q->raft));
	if (e && e->index <= index) {
		_cleanup_json_ json_t *j = NULL;
		(void)data_json_parse(e->bytes, &j, NULL);
		json_decref(q->base_quorum);
		q->base_quorum = json_incref(json_object_get(j, "p"));
	}
	raft_compact(q->raft, index);
}

static void work(struct meta_quorum *q, struct quorum_item *item)
{
	if (item->task != QUORUM_MESSAGES && item->task != QUORUM_PROPOSE)
		meta_quorum_step_append(q);
	switch (item->task) {
	case QUORUM_MESSAGES:
		meta_quorum_take_messages(q, item);
		break;
	case QUORUM_PROPOSE: /* together, after the other items */
		break;
	case QUORUM_HAND_OVER:
		(void)raft_transfer(q->raft, item->heir, clock_mono_ms());
		break;
	case QUORUM_LEADER_GONE:
		raft_leader_gone(q->raft, item->leader);
		break;
	case QUORUM_INSTALL:
		install(q, item);
		break;
	case QUORUM_PAST:
		q->promise.past = true;
		(void)on_save(q, q->promise.term, q->promise.vote);
		break;
	default:
		compact(q, item->index);
	}
	if (item->state) {
		meta_state_free(item->state);
		free(item->state);
	}
}

static void work_all(struct meta_quorum *q, struct quorum_item *items, size_t n)
{
	for (size_t i = 0; i < n; i++)
		work(q, &items[i]);
	meta_quorum_step_append(q);
	raft_begin_batch(q->raft);
	for (size_t i = 0; i < n; i++) {
		if (items[i].task == QUORUM_PROPOSE)
			propose(q, items[i].waiter);
		free((char *)(uintptr_t)items[i].bytes.p);
	}
	raft_end_batch(q->raft, clock_mono_ms());
}

/* What others may know, as of now. */
static void show(struct meta_quorum *q, int64_t now_ms)
{
	struct meta_quorum_view v = { .id = q->promise.id,
		                      .leader = raft_leader(q->raft),
		                      .term = raft_term(q->raft),
		                      .commit = raft_commit(q->raft),
		                      .last = raft_last(q->raft) };
	int64_t lease = raft_lease_ms(q->raft);
	if (lease && q->lead_term != v.term) {
		q->lead_term = v.term;
		q->lead_from = v.commit;
	}
	const struct raft_members *m = raft_members(q->raft);
	v.votes = raft_is_voter(m, v.id);
	for (size_t i = 0; i < m->n && v.n < META_FRONTENDS_MAX; i++) {
		int64_t heard = 0;
		v.members[v.n].id = m->v[i].id;
		if (raft_role(q->raft) == RAFT_LEADER)
			(void)raft_progress(q->raft, m->v[i].id, &v.members[v.n].match, &heard);
		v.members[v.n].lags =
			meta_quorum_lags(&q->lags[v.n], heard ? m->v[i].id : 0,
		                         v.members[v.n].match, heard ? v.commit : 0, now_ms);
		v.members[v.n++].heard_ms = heard ? now_ms - heard : -1;
	}
	pthread_mutex_lock(&q->lock);
	if (v.leader != q->view.leader || v.term != q->view.term) {
		if (v.leader == v.id)
			log_info("role=LEADER term=%llu", (unsigned long long)v.term);
		else if (v.leader)
			log_info("role=FOLLOWER term=%llu leader=%llu", (unsigned long long)v.term,
			         (unsigned long long)v.leader);
		pthread_cond_broadcast(&q->look_after);
	}
	v.disk_failed = q->disk_failed;
	v.fetching = q->fetching;
	uint64_t known = v.commit > q->leader_commit ? v.commit : q->leader_commit;
	v.behind = q->applied < known;
	v.lags = meta_quorum_lags(&q->own_lag, v.id, q->applied, known, now_ms);
	v.dropped = q->past || (q->view.dropped && !v.leader);
	if (q->view.leader)
		q->leader_missed_ms = now_ms;
	q->view = v;
	q->lease_ms = lease;
	q->lead_from_seen = q->lead_from;
	if (v.leader)
		q->leader_heard_ms = now_ms - raft_unresponsive_ms(q->raft, now_ms);
	pthread_mutex_unlock(&q->lock);
}

/* Also what is committed is written down now and then: as much is there at once after a restart without the others. */
static void save_raft_state(struct meta_quorum *q, int64_t now_ms, bool last)
{
	struct meta_raft_state p = q->promise;
	p.commit = raft_commit(q->raft);
	if (p.commit <= q->promise.commit || (!last && now_ms - q->promised_ms <= PROMISE_EVERY_MS))
		return;
	if (!last && meta_raft_state_note_commit(q->meta->config.dir, &p))
		q->promise = p;
	else
		(void)on_save(q, p.term, p.vote);
	q->promised_ms = now_ms;
}

static void *raft_main(void *arg)
{
	struct meta_quorum *q = arg;
	pthread_mutex_lock(&q->lock);
	while (!q->stop) {
		int64_t due = raft_due_ms(q->raft);
		struct timespec until = clock_timespec(due);
		if (q->items.n == 0 && clock_mono_ms() < due)
			(void)pthread_cond_timedwait(&q->wake, &q->lock, &until);
		struct quorum_item *items = q->items.v;
		size_t n = q->items.n;
		q->items.v = NULL;
		q->items.n = q->items.cap = 0;
		pthread_mutex_unlock(&q->lock);
		/* What came while a disk was slow comes before the question of who was silent. */
		work_all(q, items, n);
		free(items);
		int64_t now = clock_mono_ms();
		if (now >= raft_due_ms(q->raft) && (n == 0 || now > due + LATE_MS))
			raft_tick(q->raft, now);
		save_raft_state(q, now, false);
		show(q, now);
		pthread_mutex_lock(&q->lock);
	}
	bool past = q->past;
	pthread_mutex_unlock(&q->lock);
	if (past) /* perhaps heard a moment ago: the next start has to know */
		work(q, &(struct quorum_item){ .task = QUORUM_PAST });
	save_raft_state(q, clock_mono_ms(), true);
	return NULL;
}

/* ---- for others ---- */

void meta_quorum_look(struct meta_quorum *q, struct meta_quorum_view *ret)
{
	int64_t now = clock_mono_ms();
	pthread_mutex_lock(&q->lock);
	*ret = q->view;
	ret->leads = meta_quorum_in_office(q, now);
	ret->leader_heard_ms = now - q->leader_heard_ms;
	ret->leader_missed_ms = now - q->leader_missed_ms;
	ret->unled_ms =
		!ret->leads && q->asked.unled_from_ms && now - q->asked.unled_ms <= META_PATIENCE_MS
			? now - q->asked.unled_from_ms
			: 0;
	pthread_mutex_unlock(&q->lock);
}

int meta_quorum_submit(struct meta_quorum *q, struct str bytes, struct meta_own *own,
                       struct err *err)
{
	struct waiter w = { .bytes = bytes, .own = own };
	/* Without a majority, "not made" is a better answer than "unknown". */
	bool lapsed = meta_leads(q->meta) &&
	              meta_quorum_confirm(q, deadline_in(META_QUORUM_COMMIT_MS)) < 0;
	int64_t end = clock_mono_ms() + META_QUORUM_COMMIT_MS;
	pthread_mutex_lock(&q->lock);
	if (q->stop || lapsed)
		w.done = true, w.rc = -EAGAIN;
	else
		vec_push(&q->items, (struct quorum_item){ .task = QUORUM_PROPOSE, .waiter = &w });
	pthread_cond_signal(&q->wake);
	for (int64_t now = clock_mono_ms(); !w.done && (w.applying || !w.index || now < end);
	     now = clock_mono_ms()) {
		/* Nobody says when it has got its place. */
		int64_t at = now < end ? end : now + PLACE_MS;
		struct timespec until = clock_timespec(at);
		(void)pthread_cond_timedwait(&q->answered, &q->lock, &until);
	}
	if (!w.done)
		meta_quorum_answer(q, &w, -ETIMEDOUT);
	pthread_mutex_unlock(&q->lock);
	if (w.rc == -EAGAIN)
		return err_set(err, w.rc, "the change is not made: %s",
		               meta_leaderless_ms(q->meta) == 0
		                       ? "another front end leads: connect again"
		                       : "no front end leads, for which most of them must run");
	if (w.rc == -EBUSY)
		return err_set(err, w.rc, "the change is not made: front ends are changing");
	if (w.rc == -ETIMEDOUT)
		return err_set(
			err, w.rc,
			"it is not known whether the change is made: most front ends did not "
			"answer for %d s",
			META_QUORUM_COMMIT_MS / 1000);
	return w.rc;
}

void meta_quorum_hand_over(struct meta_quorum *q)
{
	meta_quorum_push(q, (struct quorum_item){ .task = QUORUM_HAND_OVER });
}

static void init_locks(struct meta_quorum *q)
{
	pthread_condattr_t attr;
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_mutex_init(&q->lock, NULL);
	pthread_mutex_init(&q->heartbeat_lock, NULL);
	pthread_cond_init(&q->wake, &attr);
	pthread_cond_init(&q->some, &attr);
	pthread_cond_init(&q->answered, &attr);
	pthread_cond_init(&q->look_after, &attr);
	pthread_condattr_destroy(&attr);
}

static void start_raft(struct meta_quorum *q, const struct meta_quorum_config *c)
{
	struct raft_config raft = {
		.id = c->promise.id,
		.election_ms = META_QUORUM_ELECTION_MS,
		.heartbeat_ms = META_QUORUM_HEARTBEAT_MS,
		.patience_ms = c->meta->config.election_timeout_ms,
		.seed = meta_raft_state_new_id(),
		.io = { on_save, on_store, on_send, on_commit, on_members, on_opening, on_fetch,
		        q },
		.term = c->promise.term,
		.vote = c->promise.vote,
		.commit = c->promise.commit,
		.base = c->base,
		.base_term = c->base_term,
		.entries = c->entries,
		.n_entries = c->n_entries,
	};
	read_members(q, c->base_quorum, &raft.members);
	q->raft = raft_new(&raft, clock_mono_ms());
	q->handed = q->applied = raft_commit(q->raft);
	q->snapshot = c->base;
}

int meta_quorum_start(const struct meta_quorum_config *c, struct err *err)
{
	static void *(*const mains[])(void *) = { raft_main, meta_quorum_apply_main,
		                                  meta_quorum_fetch_main, meta_frontends_main,
		                                  meta_quorum_heartbeat_main };
	struct meta_quorum *q = xcalloc(1, sizeof(*q));
	const struct meta_config *own = &c->meta->config;
	_cleanup_buf_ struct buf self = BUF_INIT(META_ADDRESS_MAX - 1);
	q->meta = c->meta;
	q->promise = c->promise;
	q->leader_heard_ms = q->leader_missed_ms = clock_mono_ms();
	q->base_quorum = json_deep_copy(c->base_quorum); /* counts of references are one thread's */
	init_locks(q);
	start_raft(q, c);
	show(q, clock_mono_ms());
	(void)http_host_port(own->host, own->edit_log_port, &self);
	const struct meta_peers_config peers = { .listen_address = own->listen_address,
		                                 .port = own->edit_log_port,
		                                 .token_file = own->token_file,
		                                 .dir = own->dir,
		                                 .self = buf_cstr(&self),
		                                 .cluster_id = meta_quorum_cluster_id,
		                                 .on_messages = meta_quorum_messages,
		                                 .on_refused = meta_quorum_refused,
		                                 .open_snapshot = meta_quorum_open_snapshot,
		                                 .committed = meta_ask_committed,
		                                 .on_hello = meta_frontends_hello,
		                                 .on_ask = meta_ask_answer,
		                                 .arg = q };
	int rc = meta_peers_start(&peers, &q->peers, err);
	if (rc == 0)
		atomic_store(&c->meta->quorum, q);
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(mains); i++) {
		rc = -pthread_create(&q->threads[i], NULL, mains[i], q);
		q->n_threads += rc == 0;
		if (rc < 0)
			(void)err_set(err, rc, "no thread for the catalog's log");
	}
	if (rc < 0) {
		atomic_store(&c->meta->quorum, NULL);
		meta_quorum_stop(q);
	}
	return rc;
}

void meta_quorum_stop(struct meta_quorum *q)
{
	if (!q)
		return;
	pthread_mutex_lock(&q->lock);
	q->stop = true;
	pthread_cond_broadcast(&q->wake);
	pthread_cond_broadcast(&q->some);
	pthread_cond_broadcast(&q->look_after);
	pthread_mutex_unlock(&q->lock);
	for (size_t i = 0; i < q->n_threads; i++)
		(void)pthread_join(q->threads[i], NULL);
	pthread_mutex_lock(&q->lock);
	for (size_t i = 0; i < q->items.n; i++)
		if (q->items.v[i].waiter)
			meta_quorum_answer(q, q->items.v[i].waiter, -EAGAIN);
	while (q->waiters.n)
		meta_quorum_answer(q, q->waiters.v[0], -ETIMEDOUT);
	pthread_mutex_unlock(&q->lock);
	meta_peers_stop(q->peers);
	for (size_t i = 0; i < q->items.n; i++)
		free((char *)(uintptr_t)q->items.v[i].bytes.p);
	for (size_t i = q->next; i < q->records.n; i++)
		free((char *)(uintptr_t)q->records.v[i].bytes.p);
	vec_free(&q->items);
	vec_free(&q->records);
	vec_free(&q->waiters);
	vec_free(&q->book);
	raft_free(q->raft);
	json_decref(q->base_quorum);
	pthread_cond_destroy(&q->wake);
	pthread_cond_destroy(&q->some);
	pthread_cond_destroy(&q->answered);
	pthread_cond_destroy(&q->look_after);
	pthread_mutex_destroy(&q->lock);
	pthread_mutex_destroy(&q->heartbeat_lock);
	free(q);
}
