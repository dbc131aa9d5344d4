/* Elections. Pre-vote (9.6) keeps a partitioned node from deposing a healthy leader. */
#include "engine/catalog/raft/raft_priv.h"

static bool is_up_to_date(const struct raft *r, const struct raft_message *m)
{
	uint64_t last = raft_last(r), term = raft_term_at(r, last);
	return m->log_term > term || (m->log_term == term && m->index >= last);
}

static bool hears_a_leader(const struct raft *r, int64_t now_ms)
{
	int64_t at = r->role == RAFT_LEADER ? raft_quorum_ms(r, now_ms) : r->heard_ms;
	return now_ms - at < r->election_ms;
}

static bool has_won(const struct raft *r)
{
	const struct raft_members *m = raft_members(r);
	size_t voters = 0, granted = 0;
	for (size_t i = 0; i < m->n; i++) {
		if (!m->v[i].voter)
			continue;
		voters++;
		granted += m->v[i].id == r->id;
		for (size_t k = 0; k < r->peers.n; k++)
			granted += r->peers.v[k].id == m->v[i].id && r->peers.v[k].granted;
	}
	return 2 * granted > voters;
}

static void next_round(struct raft *r, int64_t now_ms)
{
	if (!has_won(r))
		return;
	if (r->role == RAFT_PRECANDIDATE)
		raft_campaign(r, RAFT_CANDIDATE, false, now_ms);
	else
		raft_lead(r, now_ms);
}

void raft_campaign(struct raft *r, enum raft_role as, bool forced, int64_t now_ms)
{
	uint64_t term = r->term + 1;
	if (as == RAFT_CANDIDATE && !raft_enter_term(r, term, r->id))
		return;
	r->role = as;
	r->leader = 0;
	raft_set_timeout(r, now_ms);
	/* An answer takes no longer than a heartbeat may; two who asked each other at once do it again apart. */
	r->due_ms = now_ms + r->heartbeat_ms + (r->due_ms - now_ms - r->election_ms) / 2;
	/* Votes are synced to disk, which may be slow: it waits 1, 4, then 16 timeouts longer. */
	if (as == RAFT_CANDIDATE && r->campaigns++)
		r->due_ms += r->election_ms << (r->campaigns < 4 ? 2 * (r->campaigns - 2) : 4);
	r->peers.n = 0;
	raft_reset_peers(r);
	for (size_t i = 0; i < r->peers.n; i++)
		if (raft_is_voter(raft_members(r), r->peers.v[i].id))
			raft_send(r,
			          (struct raft_message){
					  .kind = as == RAFT_CANDIDATE ? RAFT_VOTE : RAFT_PREVOTE,
					  .to = r->peers.v[i].id,
					  .term = term,
					  .index = raft_last(r),
					  .log_term = raft_term_at(r, raft_last(r)),
					  .forced = forced });
	next_round(r, now_ms);
}

void raft_on_vote(struct raft *r, const struct raft_message *m, int64_t now_ms)
{
	bool real = m->kind == RAFT_VOTE;
	if (!m->forced && hears_a_leader(r, now_ms))
		return; /* it has that leader's word that nobody else leads meanwhile (4.2.3) */
	bool ok = is_up_to_date(r, m) && m->term >= r->term;
	if (real && m->term > r->term) {
		if (!raft_enter_term(r, m->term, ok ? m->from : 0))
			return;
		raft_follow(r, 0, now_ms);
	} else if (real && ok) {
		ok = r->vote == m->from || (r->vote == 0 && raft_enter_term(r, r->term, m->from));
	} else if (!real) {
		ok = ok && m->term > r->term;
	}
	if (real && ok)
		raft_set_timeout(r, now_ms);
	raft_send(r, (struct raft_message){ .kind = real ? RAFT_VOTE_ANSWER : RAFT_PREVOTE_ANSWER,
	                                    .to = m->from,
	                                    .term = ok ? m->term : r->term,
	                                    .ok = ok });
}

void raft_on_vote_answer(struct raft *r, const struct raft_message *m, int64_t now_ms)
{
	bool real = m->kind == RAFT_VOTE_ANSWER;
	if (!m->ok && m->term > r->term) {
		if (raft_enter_term(r, m->term, 0))
			raft_follow(r, 0, now_ms);
		return;
	}
	struct raft_peer *p = raft_peer(r, m->from);
	if (!m->ok || !p || r->role != (real ? RAFT_CANDIDATE : RAFT_PRECANDIDATE) ||
	    m->term != r->term + !real)
		return;
	p->granted = true;
	next_round(r, now_ms);
}
