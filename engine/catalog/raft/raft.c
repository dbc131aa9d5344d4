#include "engine/catalog/raft/raft.h"

#include "engine/catalog/raft/raft_priv.h"

static uint64_t next_random(struct raft *r)
{
	r->random ^= r->random << 13;
	r->random ^= r->random >> 7;
	r->random ^= r->random << 17;
	return r->random;
}

void raft_set_timeout(struct raft *r, int64_t now_ms)
{
	r->due_ms = now_ms + r->election_ms + (int64_t)(next_random(r) % (uint64_t)r->election_ms);
}

/* ---- the log ---- */

uint64_t raft_last(const struct raft *r)
{
	return r->base + r->log.n;
}

uint64_t raft_base(const struct raft *r)
{
	return r->base;
}

const struct raft_entry *raft_entry_at(const struct raft *r, uint64_t index)
{
	return index > r->base && index <= raft_last(r) ? &r->log.v[index - r->base - 1] : NULL;
}

uint64_t raft_term_at(const struct raft *r, uint64_t index)
{
	const struct raft_entry *e = raft_entry_at(r, index);
	return e ? e->term : index == r->base ? r->base_term : 0;
}

void raft_log_add(struct raft *r, uint64_t term, struct str bytes)
{
	struct raft_bundle b = { .index = raft_last(r) + 1 };
	vec_push(&r->log, (struct raft_entry){ b.index, term, { str_dup(bytes), bytes.len } });
	if (r->io.members(r->io.arg, bytes, &b.members))
		vec_push(&r->bundles, b);
}

void raft_log_cut(struct raft *r, uint64_t from)
{
	while (raft_last(r) >= from && r->log.n)
		free((char *)(uintptr_t)r->log.v[--r->log.n].bytes.p);
	while (r->bundles.n > 1 && r->bundles.v[r->bundles.n - 1].index >= from)
		r->bundles.n--;
	if (r->stored > raft_last(r))
		r->stored = raft_last(r);
}

const struct raft_members *raft_members(const struct raft *r)
{
	return &r->bundles.v[r->bundles.n - 1].members;
}

uint64_t raft_members_at(const struct raft *r)
{
	return r->bundles.v[r->bundles.n - 1].index;
}

bool raft_is_voter(const struct raft_members *m, uint64_t id)
{
	for (size_t i = 0; i < m->n; i++)
		if (m->v[i].id == id)
			return m->v[i].voter;
	return false;
}

/* Forgets the bundles that a newer one up to index has replaced. */
static void drop_bundles(struct raft *r, uint64_t index)
{
	size_t first = 0;
	while (first + 1 < r->bundles.n && r->bundles.v[first + 1].index <= index)
		first++;
	r->bundles.n -= first;
	memmove(r->bundles.v, r->bundles.v + first, r->bundles.n * sizeof(*r->bundles.v));
}

void raft_compact(struct raft *r, uint64_t index)
{
	if (index <= r->base || index > r->commit)
		return;
	size_t n = (size_t)(index - r->base);
	r->base_term = raft_term_at(r, index);
	for (size_t i = 0; i < n; i++)
		free((char *)(uintptr_t)r->log.v[i].bytes.p);
	r->log.n -= n;
	memmove(r->log.v, r->log.v + n, r->log.n * sizeof(*r->log.v));
	r->base = index;
	drop_bundles(r, index);
}

void raft_installed(struct raft *r, uint64_t index, uint64_t term, const struct raft_members *m,
                    int64_t now_ms)
{
	if (index <= r->commit)
		return;
	if (raft_term_at(r, index) == term && raft_entry_at(r, index)) {
		r->commit = index;
		raft_compact(r, index);
	} else {
		raft_log_cut(r, r->base + 1);
		r->base = r->commit = r->stored = index;
		r->base_term = term;
		r->bundles.n = 0;
		vec_push(&r->bundles, (struct raft_bundle){ index, *m });
	}
	if (r->leader && r->leader != r->id)
		raft_send(r, (struct raft_message){ .kind = RAFT_APPEND_ANSWER,
		                                    .to = r->leader,
		                                    .term = r->term,
		                                    .index = index,
		                                    .ok = true });
	r->heard_ms = now_ms;
	raft_set_timeout(r, now_ms);
}

/* ---- terms and roles ---- */

bool raft_enter_term(struct raft *r, uint64_t term, uint64_t vote)
{
	if (r->io.save(r->io.arg, term, vote) != 0)
		return false;
	r->term = term;
	r->vote = vote;
	return true;
}

void raft_follow(struct raft *r, uint64_t leader, int64_t now_ms)
{
	/* It may have been a leader that others still hear: they vote only when it has been silent for as long. */
	if (r->role != RAFT_FOLLOWER)
		raft_set_timeout(r, now_ms);
	r->role = RAFT_FOLLOWER;
	r->leader = leader;
	r->heir = 0;
	r->heir_notified = false;
}

void raft_reset_peers(struct raft *r)
{
	const struct raft_members *m = raft_members(r);
	VEC(struct raft_peer) now = { 0 };
	for (size_t i = 0; i < m->n; i++) {
		const struct raft_peer *before = raft_peer(r, m->v[i].id);
		if (m->v[i].id == r->id)
			continue;
		if (before)
			vec_push(&now, *before);
		else
			vec_push(&now,
			         (struct raft_peer){ .id = m->v[i].id, .next = raft_last(r) + 1 });
	}
	vec_free(&r->peers);
	r->peers.v = now.v;
	r->peers.n = now.n;
	r->peers.cap = now.cap;
}

struct raft_peer *raft_peer(struct raft *r, uint64_t id)
{
	for (size_t i = 0; i < r->peers.n; i++)
		if (r->peers.v[i].id == id)
			return &r->peers.v[i];
	return NULL;
}

void raft_send(struct raft *r, struct raft_message m)
{
	m.from = r->id;
	r->io.send(r->io.arg, &m);
}

void raft_committed(struct raft *r, uint64_t index)
{
	if (index <= r->commit)
		return;
	r->commit = index;
	r->io.commit(r->io.arg, index);
}

/* Also one whom the last bundles leave out, until those are committed: nobody else may have the entries to be elected with
 * (4.2.2). */
static bool may_lead(const struct raft *r)
{
	for (size_t i = r->bundles.n; i > 0; i--) {
		if (raft_is_voter(&r->bundles.v[i - 1].members, r->id))
			return true;
		if (r->bundles.v[i - 1].index <= r->commit)
			return false;
	}
	return false;
}

/* ---- from outside ---- */

struct raft *raft_new(const struct raft_config *c, int64_t now_ms)
{
	struct raft *r = xcalloc(1, sizeof(*r));
	r->id = c->id;
	r->election_ms = c->election_ms;
	r->heartbeat_ms = c->heartbeat_ms;
	r->patience_ms = c->patience_ms;
	r->random = c->seed * 0x9e3779b97f4a7c15ULL + c->id + 1;
	r->io = c->io;
	r->term = c->term;
	r->vote = c->vote;
	r->base = r->commit = c->base;
	r->base_term = c->base_term;
	vec_push(&r->bundles, (struct raft_bundle){ c->base, c->members });
	for (size_t i = 0; i < c->n_entries; i++)
		raft_log_add(r, c->entries[i].term, c->entries[i].bytes);
	r->stored = raft_last(r);
	if (c->commit > r->commit)
		r->commit = c->commit < r->stored ? c->commit : r->stored;
	/* What it promised to a leader before it was restarted is not known any more (6.4.1). */
	r->heard_ms = now_ms;
	raft_set_timeout(r, now_ms);
	const struct raft_members *m = raft_members(r);
	size_t voters = 0;
	for (size_t i = 0; i < m->n; i++)
		voters += m->v[i].voter;
	if (voters == 1 && raft_is_voter(m, r->id))
		r->due_ms = now_ms; /* there is nobody to wait for */
	return r;
}

void raft_free(struct raft *r)
{
	if (!r)
		return;
	for (size_t i = 0; i < r->log.n; i++)
		free((char *)(uintptr_t)r->log.v[i].bytes.p);
	vec_free(&r->log);
	vec_free(&r->bundles);
	vec_free(&r->peers);
	free(r);
}

void raft_tick(struct raft *r, int64_t now_ms)
{
	if (r->role == RAFT_LEADER) {
		/* Who cannot reach a majority must say so to clients, not hold them (6.2). */
		bool late = r->heir && now_ms > r->heir_until_ms;
		if (late && !r->heir_notified)
			r->heir = 0;
		/* An heir that was told may still call an election, so this one cannot promise any more that it leads. */
		int64_t unheard = now_ms - raft_quorum_ms(r, now_ms);
		if ((unheard > 2 * r->election_ms && unheard > r->patience_ms) || (late && r->heir))
			raft_follow(r, 0, now_ms);
		else if (now_ms >= r->due_ms)
			raft_heartbeat(r, now_ms);
		return;
	}
	if (now_ms < r->due_ms)
		return;
	raft_set_timeout(r, now_ms);
	if (r->leader && now_ms - r->heard_ms < r->patience_ms)
		return;
	r->leader = 0;
	if (may_lead(r))
		raft_campaign(r, RAFT_PRECANDIDATE, false, now_ms);
}

void raft_leader_gone(struct raft *r, uint64_t leader)
{
	if (r->role == RAFT_FOLLOWER && r->leader == leader)
		r->leader = 0;
}

int64_t raft_unresponsive_ms(const struct raft *r, int64_t now_ms)
{
	return r->role == RAFT_FOLLOWER && r->leader ? now_ms - r->heard_ms : 0;
}

int64_t raft_due_ms(const struct raft *r)
{
	return r->due_ms;
}

void raft_step(struct raft *r, const struct raft_message *m, int64_t now_ms)
{
	if (m->to != r->id)
		return;
	switch (m->kind) {
	case RAFT_PREVOTE:
	case RAFT_VOTE:
		if (r->patience_ms) /* a leader that campaigns has restarted or resigned */
			raft_leader_gone(r, m->from);
		raft_on_vote(r, m, now_ms);
		return;
	case RAFT_PREVOTE_ANSWER:
	case RAFT_VOTE_ANSWER:
		raft_on_vote_answer(r, m, now_ms);
		return;
	case RAFT_APPEND:
	case RAFT_SNAPSHOT:
		raft_on_append(r, m, now_ms);
		return;
	case RAFT_APPEND_ANSWER:
		raft_on_append_answer(r, m, now_ms);
		return;
	case RAFT_TIMEOUT_NOW:
		if (m->term == r->term && m->from == r->leader && r->role == RAFT_FOLLOWER &&
		    may_lead(r))
			raft_campaign(r, RAFT_CANDIDATE, true, now_ms);
		return;
	default:
		return;
	}
}

enum raft_role raft_role(const struct raft *r)
{
	return r->role;
}

uint64_t raft_term(const struct raft *r)
{
	return r->term;
}

uint64_t raft_leader(const struct raft *r)
{
	return r->leader;
}

uint64_t raft_commit(const struct raft *r)
{
	return r->commit;
}
