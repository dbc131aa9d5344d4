/* The leader's side and the followers' side of a growing log; transfer; the lease. */
#include "engine/catalog/raft/raft_priv.h"

/* ---- a leader ---- */

static void send_to(struct raft *r, struct raft_peer *p, int64_t now_ms)
{
	struct raft_message m = { .kind = RAFT_APPEND,
		                  .to = p->id,
		                  .term = r->term,
		                  .commit = r->commit,
		                  .clock_ms = now_ms };
	if (p->next <= r->base) {
		m.kind = RAFT_SNAPSHOT;
		m.index = r->base;
		m.log_term = r->base_term;
		raft_send(r, m);
		return;
	}
	m.index = p->next - 1;
	m.log_term = raft_term_at(r, m.index);
	m.entries = raft_entry_at(r, p->next);
	size_t bytes = 0;
	while (p->next <= raft_last(r) && m.n_entries < RAFT_BATCH_MAX) {
		bytes += raft_entry_at(r, p->next)->bytes.len;
		if (m.n_entries && bytes > RAFT_BATCH_BYTES)
			break;
		m.n_entries++;
		p->next++; /* when it is lost, the next heartbeat does not fit, and the answer says where to go on */
	}
	raft_send(r, m);
}

void raft_heartbeat(struct raft *r, int64_t now_ms)
{
	r->due_ms = now_ms + r->heartbeat_ms;
	for (size_t i = 0; i < r->peers.n; i++)
		send_to(r, &r->peers.v[i], now_ms);
}

static int by_value(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;
	return *x < *y ? 1 : *x > *y ? -1 : 0;
}

/* The largest value that a majority of the voters has reached. */
static uint64_t majority(const struct raft *r, uint64_t own,
                         uint64_t (*of)(const struct raft_peer *p))
{
	const struct raft_members *m = raft_members(r);
	uint64_t values[RAFT_MEMBERS_MAX];
	size_t n = 0;
	if (raft_is_voter(m, r->id))
		values[n++] = own;
	for (size_t i = 0; i < r->peers.n; i++)
		if (raft_is_voter(m, r->peers.v[i].id))
			values[n++] = of(&r->peers.v[i]);
	if (n == 0)
		return 0;
	qsort(values, n, sizeof(*values), by_value);
	return values[n / 2];
}

static uint64_t match_of(const struct raft_peer *p)
{
	return p->match;
}

static uint64_t asked_of(const struct raft_peer *p)
{
	return (uint64_t)p->asked_ms;
}

int64_t raft_quorum_ms(const struct raft *r, int64_t now_ms)
{
	int64_t at = (int64_t)majority(r, (uint64_t)now_ms, asked_of);
	return at > r->led_since_ms ? at : r->led_since_ms;
}

int64_t raft_lease_ms(const struct raft *r)
{
	if (r->role != RAFT_LEADER || r->heir || r->commit < r->opening)
		return 0;
	int64_t at = (int64_t)majority(r, INT64_MAX / 2, asked_of);
	return at + r->election_ms - r->election_ms / 8; /* clocks may differ by that much */
}

/* An entry of an older term counts only with one of this term after it, since another could still take its place (3.6.2). */
static void advance(struct raft *r, int64_t now_ms)
{
	uint64_t index = majority(r, r->stored, match_of);
	if (index <= r->commit || raft_term_at(r, index) != r->term)
		return;
	raft_committed(r, index);
	if (index == raft_last(r))
		raft_heartbeat(
			r,
			now_ms); /* who waits at a follower for it need not wait for the next one */
	if (!raft_is_voter(raft_members(r), r->id) &&
	    r->bundles.v[r->bundles.n - 1].index <= r->commit) {
		raft_heartbeat(r, now_ms); /* the others learn that it is so */
		raft_follow(r, 0, now_ms);
	}
}

static int flush(struct raft *r, int64_t now_ms)
{
	uint64_t from = r->stored + 1, index = raft_last(r), term = r->term;
	if (from > index)
		return 0;
	raft_heartbeat(r, now_ms); /* on its way while this disk writes */
	if (r->io.store(r->io.arg, raft_entry_at(r, from), index - r->stored) != 0) {
		raft_log_cut(r, from);
		raft_follow(r, 0, now_ms);
		return RAFT_FAILED;
	}
	r->stored = index;
	if (r->role == RAFT_LEADER && r->term == term)
		advance(r, now_ms);
	return 0;
}

static int add(struct raft *r, struct str bytes, int64_t now_ms)
{
	raft_log_add(r, r->term, bytes);
	if (r->bundles.v[r->bundles.n - 1].index == raft_last(r))
		raft_reset_peers(r);
	return r->batching && bytes.len < RAFT_BATCH_BYTES ? 0 : flush(r, now_ms);
}

void raft_begin_batch(struct raft *r)
{
	r->batching = true;
}

void raft_end_batch(struct raft *r, int64_t now_ms)
{
	r->batching = false;
	(void)flush(r, now_ms);
}

void raft_lead(struct raft *r, int64_t now_ms)
{
	r->role = RAFT_LEADER;
	r->leader = r->id;
	r->led_since_ms = now_ms;
	r->campaigns = 0;
	r->heir = 0;
	r->heir_notified = false;
	r->peers.n = 0;
	raft_reset_peers(r);
	r->opening = raft_last(r) + 1;
	struct str bytes = r->io.opening(r->io.arg, r->term, raft_members(r));
	(void)add(r, bytes, now_ms);
	free((char *)(uintptr_t)bytes.p);
}

/* Two bundles that differ in one voter have a voter in common in any two majorities (4.1). */
static bool is_next_bundle(const struct raft_members *a, const struct raft_members *b)
{
	size_t differ = 0, voters = 0;
	for (size_t i = 0; i < a->n; i++)
		differ += a->v[i].voter && !raft_is_voter(b, a->v[i].id);
	for (size_t i = 0; i < b->n; i++) {
		voters += b->v[i].voter;
		differ += b->v[i].voter && !raft_is_voter(a, b->v[i].id);
	}
	return differ <= 1 && voters;
}

int raft_propose(struct raft *r, struct str bytes, int64_t now_ms, uint64_t *ret_index)
{
	struct raft_members m;
	if (r->role != RAFT_LEADER)
		return RAFT_NOT_LEADER;
	/* This term's first entry is a bundle: none comes after it before it is committed (a later correction of 4.1). */
	if (r->heir || (r->io.members(r->io.arg, bytes, &m) &&
	                (r->bundles.v[r->bundles.n - 1].index > r->commit ||
	                 !is_next_bundle(raft_members(r), &m))))
		return RAFT_BUSY;
	*ret_index = raft_last(r) + 1;
	return add(r, bytes, now_ms);
}

static void hand_over(struct raft *r)
{
	const struct raft_peer *p = r->heir ? raft_peer(r, r->heir) : NULL;
	if (!p || p->match != raft_last(r))
		return;
	r->heir_notified = true;
	raft_send(r,
	          (struct raft_message){ .kind = RAFT_TIMEOUT_NOW, .to = p->id, .term = r->term });
}

int raft_transfer(struct raft *r, uint64_t to, int64_t now_ms)
{
	const struct raft_peer *best = NULL;
	if (r->role != RAFT_LEADER)
		return RAFT_NOT_LEADER;
	for (size_t i = 0; i < r->peers.n; i++) {
		const struct raft_peer *p = &r->peers.v[i];
		if (raft_is_voter(raft_members(r), p->id) && (!to || p->id == to) &&
		    now_ms - p->heard_ms < r->election_ms && (!best || p->match > best->match))
			best = p;
	}
	if (r->heir || !best)
		return RAFT_BUSY;
	r->heir = best->id;
	r->heir_until_ms = now_ms + r->election_ms;
	hand_over(r);
	return 0;
}

void raft_on_append_answer(struct raft *r, const struct raft_message *m, int64_t now_ms)
{
	if (m->term > r->term) {
		if (raft_enter_term(r, m->term, 0))
			raft_follow(r, 0, now_ms);
		return;
	}
	struct raft_peer *p = raft_peer(r, m->from);
	if (r->role != RAFT_LEADER || m->term != r->term || !p)
		return;
	p->heard_ms = now_ms;
	if (m->clock_ms > p->asked_ms)
		p->asked_ms = m->clock_ms;
	if (m->ok && m->index > p->match && m->index <= raft_last(r))
		p->match = m->index;
	/* It was restored from an older copy of its disk. If the answer is merely late, entries are sent twice. */
	if (!m->ok && m->index < p->match)
		p->match = m->index;
	if (!m->ok && m->index + 1 < p->next)
		p->next = m->index + 1;
	if (p->next <= p->match)
		p->next = p->match + 1;
	advance(r, now_ms);
	if (r->role != RAFT_LEADER)
		return;
	hand_over(r);
	if (p->next <= raft_last(r) && (!m->ok || p->next > r->base))
		send_to(r, p, now_ms);
}

bool raft_progress(const struct raft *r, uint64_t id, uint64_t *ret_match, int64_t *ret_heard_ms)
{
	for (size_t i = 0; i < r->peers.n; i++) {
		if (r->peers.v[i].id != id)
			continue;
		*ret_match = r->peers.v[i].match;
		*ret_heard_ms = r->peers.v[i].heard_ms;
		return true;
	}
	return false;
}

/* ---- a follower ---- */

static void answer(struct raft *r, const struct raft_message *m, bool ok, uint64_t index)
{
	raft_send(r, (struct raft_message){ .kind = RAFT_APPEND_ANSWER,
	                                    .to = m->from,
	                                    .term = r->term,
	                                    .index = index,
	                                    .clock_ms = m->clock_ms,
	                                    .ok = ok });
}

/* Before the first entry of the term that does not fit: one step for each such term, not for each entry (3.5). */
static uint64_t where_to_try(const struct raft *r, uint64_t index)
{
	if (index > raft_last(r))
		return raft_last(r);
	uint64_t term = raft_term_at(r, index);
	while (index > r->commit && raft_term_at(r, index) == term)
		index--;
	return index;
}

/* Puts the leader's entries after index in the log; false: the disk does not take them. What is there and the same stays, as the
 * message may be an old one (3.5). */
static bool take_entries(struct raft *r, const struct raft_message *m)
{
	size_t i = 0;
	while (i < m->n_entries && (m->entries[i].index <= r->base ||
	                            (m->entries[i].index <= raft_last(r) &&
	                             raft_term_at(r, m->entries[i].index) == m->entries[i].term)))
		i++;
	if (i == m->n_entries)
		return true;
	/* What is committed is the same everywhere. */
	if (m->entries[i].index <= r->commit ||
	    r->io.store(r->io.arg, m->entries + i, m->n_entries - i) != 0)
		return false;
	raft_log_cut(r, m->entries[i].index);
	for (; i < m->n_entries; i++)
		raft_log_add(r, m->entries[i].term, m->entries[i].bytes);
	r->stored = raft_last(r);
	return true;
}

void raft_on_append(struct raft *r, const struct raft_message *m, int64_t now_ms)
{
	if (m->term < r->term) {
		answer(r, m, false, raft_last(r)); /* it leads no longer */
		return;
	}
	if (m->term == r->term && r->role == RAFT_LEADER)
		return; /* a term has one leader: nobody of this cluster sent that */
	if (m->term > r->term && !raft_enter_term(r, m->term, 0))
		return;
	raft_follow(r, m->from, now_ms);
	r->campaigns = 0;
	r->heard_ms = now_ms;
	raft_set_timeout(r, now_ms);
	if (m->kind == RAFT_SNAPSHOT) {
		answer(r, m, true, 0);
		if (m->index > r->commit)
			r->io.fetch(r->io.arg, m->from, m->index);
		else
			answer(r, m, true, r->commit);
		return;
	}
	if (m->index > raft_last(r) ||
	    (m->index >= r->base && raft_term_at(r, m->index) != m->log_term)) {
		answer(r, m, false, where_to_try(r, m->index));
		return;
	}
	if (!take_entries(r, m))
		return;
	uint64_t match = m->index + m->n_entries;
	answer(r, m, true, match > r->commit ? match : r->commit);
	raft_committed(r, m->commit < match ? m->commit : match);
}

bool raft_join(struct raft_message *to, struct raft_entry *entries, const struct raft_message *m)
{
	size_t n = to->n_entries;
	if (!n || m->kind != RAFT_APPEND || m->from != to->from || m->term != to->term ||
	    m->index != to->index + n || m->log_term != entries[n - 1].term ||
	    n + m->n_entries > RAFT_BATCH_MAX)
		return false;
	for (size_t i = 0; i < m->n_entries; i++)
		entries[to->n_entries++] = m->entries[i];
	to->commit = m->commit;
	to->clock_ms = m->clock_ms;
	return true;
}

/* ---- while the disk writes ---- */

/* An empty append at index 0 fits every log. */
void raft_pulse(struct raft *r, int64_t now_ms)
{
	for (size_t i = 0; r->role == RAFT_LEADER && i < r->peers.n; i++)
		raft_send(r, (struct raft_message){ .kind = RAFT_APPEND,
		                                    .to = r->peers.v[i].id,
		                                    .term = r->term,
		                                    .clock_ms = now_ms });
}

void raft_pulse_step(struct raft *r, const struct raft_message *m, int64_t now_ms)
{
	struct raft_peer *p = raft_peer(r, m->from);
	if (m->to != r->id || m->term != r->term)
		return;
	if (r->role == RAFT_LEADER && m->kind == RAFT_APPEND_ANSWER && p) {
		p->heard_ms = now_ms;
		if (m->clock_ms > p->asked_ms)
			p->asked_ms = m->clock_ms;
	} else if (r->role == RAFT_FOLLOWER && m->kind == RAFT_APPEND && m->from == r->leader) {
		r->heard_ms = now_ms;
		raft_set_timeout(r, now_ms);
		answer(r, m, true, 0);
	}
}
