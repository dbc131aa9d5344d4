/* A seeded, single-threaded simulation of a cluster with disks, independent clocks and an unreliable network.
 *
 * Each step checks for two leaders in a term, different entries at a committed index, a new leader that lacks a committed entry,
 * and a change acknowledged while another node holds the lease. */
#ifndef ROOST_ENGINE_RAFT_SIM_TEST_H
#define ROOST_ENGINE_RAFT_SIM_TEST_H

#include "engine/catalog/raft/raft.h"
#include "lib/base/buf.h"
#include "lib/base/map.h"
#include "lib/base/vec.h"

enum { SIM_NODES = 8, SIM_STEP_MS = 5, SIM_ELECTION_MS = 500, SIM_HEARTBEAT_MS = 100 };

struct sim_node {
	struct sim *sim;
	uint64_t id;
	struct raft *raft; /* NULL: down */
	int64_t up_at;
	int dies_in; /* calls that write; 0: not planned */
	bool disk_full;
	double rate; /* of its clock */
	int64_t offset;
	uint64_t applied;
	/* The disk. */
	uint64_t term, vote, base, base_term;
	struct raft_members members;
	VEC(struct raft_entry) log;
};

struct sim_packet {
	int64_t at;
	struct raft_message m;
	struct raft_entry *entries;
};

struct sim {
	uint64_t random, value;
	int64_t now;
	struct sim_node nodes[SIM_NODES];
	bool cut[SIM_NODES][SIM_NODES];
	int loss; /* of 100 packets */
	VEC(struct sim_packet) packets;
	VEC(struct raft_entry) committed; /* [i]: of index i + 1 */
	VEC(uint64_t) leaders;            /* [term]: who led it */
	const char *broken;               /* what must not be and was */
	size_t elections, changes, snapshots;
};

static uint64_t sim_random(struct sim *s, uint64_t below)
{
	s->random = s->random * 6364136223846793005ULL + 1442695040888963407ULL;
	return (s->random >> 33) % below;
}

static int64_t sim_clock(const struct sim_node *n)
{
	return (int64_t)((double)n->sim->now * n->rate) + n->offset;
}

static struct str sim_copy(struct str s)
{
	char *p = xmalloc(s.len + 1);
	memcpy(p, s.p, s.len);
	return (struct str){ p, s.len };
}

static void sim_drop(struct raft_entry *e)
{
	free((char *)(uintptr_t)e->bytes.p);
}

/* ---- what a machine does for raft ---- */

static void sim_kill(struct sim_node *n);

/* Counts down to a death in the middle of a call; true: dead, or its disk is full. */
static bool sim_fails(struct sim_node *n)
{
	n->dies_in -= n->dies_in > 0;
	if (n->dies_in == 1)
		n->up_at = -1; /* taken down once raft's call has returned */
	return n->up_at == -1 || n->disk_full;
}

static int sim_save(void *arg, uint64_t term, uint64_t vote)
{
	struct sim_node *n = arg;
	if (sim_fails(n))
		return -1;
	n->term = term;
	n->vote = vote;
	return 0;
}

static int sim_store(void *arg, const struct raft_entry *entries, size_t count)
{
	struct sim_node *n = arg;
	if (sim_fails(n))
		return -1;
	while (n->log.n && n->log.v[n->log.n - 1].index >= entries[0].index)
		sim_drop(&n->log.v[--n->log.n]);
	for (size_t i = 0; i < count; i++)
		vec_push(&n->log, (struct raft_entry){ entries[i].index, entries[i].term,
		                                       sim_copy(entries[i].bytes) });
	return 0;
}

static void sim_send(void *arg, const struct raft_message *m)
{
	struct sim_node *n = arg;
	struct sim *s = n->sim;
	if (n->up_at == -1 || s->cut[n->id - 1][m->to - 1])
		return;
	for (int copies = sim_random(s, 50) == 0 ? 2 : 1; copies; copies--) {
		if ((int)sim_random(s, 100) < s->loss)
			continue;
		struct sim_packet p = { .at = s->now + 1 + (int64_t)sim_random(s, 10), .m = *m };
		if (sim_random(s, 100) == 0)
			p.at += (int64_t)sim_random(s, 3000);
		/* As if it had been sent in pieces of which this is the first. */
		if (m->n_entries && sim_random(s, 4) == 0)
			p.m.n_entries = sim_random(s, m->n_entries);
		p.entries = xcalloc(m->n_entries + 1, sizeof(*p.entries));
		for (size_t i = 0; i < p.m.n_entries; i++) {
			p.entries[i] = m->entries[i];
			p.entries[i].bytes = sim_copy(m->entries[i].bytes);
		}
		vec_push(&s->packets, p);
	}
}

static void sim_commit(void *arg, uint64_t index)
{
	struct sim_node *n = arg;
	struct sim *s = n->sim;
	for (; n->applied < index; n->applied++) {
		const struct raft_entry *e = raft_entry_at(n->raft, n->applied + 1);
		if (!e) {
			s->broken = "a committed entry is not there";
			return;
		}
		if (n->applied == s->committed.n) {
			vec_push(&s->committed,
			         (struct raft_entry){ e->index, e->term, sim_copy(e->bytes) });
			for (size_t i = 0; i < SIM_NODES; i++) {
				const struct sim_node *o = &s->nodes[i];
				if (o != n && o->raft && o->up_at != -1 &&
				    raft_term(o->raft) < e->term &&
				    raft_lease_ms(o->raft) > sim_clock(o))
					s->broken = "a change while an older leader has the lease";
			}
		}
		const struct raft_entry *is = &s->committed.v[n->applied];
		if (is->term != e->term || !str_eq(is->bytes, e->bytes))
			s->broken = "two machines disagree on a committed entry";
	}
}

static bool sim_members(void *arg, struct str bytes, struct raft_members *ret)
{
	(void)arg;
	if (bytes.len != sizeof(*ret))
		return false;
	memcpy(ret, bytes.p, sizeof(*ret));
	return true;
}

static struct str sim_opening(void *arg, uint64_t term, const struct raft_members *m)
{
	struct sim_node *n = arg;
	struct sim *s = n->sim;
	while (s->leaders.n <= term)
		vec_push(&s->leaders, 0);
	if (s->leaders.v[term] && s->leaders.v[term] != n->id)
		s->broken = "two leaders in one term";
	s->leaders.v[term] = n->id;
	s->elections++;
	/* An entry is committed once a majority has it, so one who wins a majority has it as well (3.6.1). */
	for (size_t i = 0; i < s->committed.n; i++) {
		const struct raft_entry *e = raft_entry_at(n->raft, i + 1);
		if (i + 1 > raft_base(n->raft) && (!e || e->term != s->committed.v[i].term))
			s->broken = "a new leader lacks a committed entry";
	}
	return sim_copy((struct str){ (const char *)m, sizeof(*m) });
}

/* At once and whole, as it is elsewhere tested how files travel. */
static void sim_fetch(void *arg, uint64_t from, uint64_t index)
{
	struct sim_node *n = arg;
	const struct sim_node *f = &n->sim->nodes[from - 1];
	if (!f->raft || f->base < index || f->base <= n->applied || n->disk_full ||
	    n->sim->cut[from - 1][n->id - 1])
		return;
	while (n->log.n && n->log.v[0].index <= f->base) {
		sim_drop(&n->log.v[0]);
		memmove(n->log.v, n->log.v + 1, --n->log.n * sizeof(*n->log.v));
	}
	/* What follows the snapshot on this disk stays only when raft keeps it. */
	const struct raft_entry *e = raft_entry_at(n->raft, f->base);
	if (!e || e->term != f->base_term)
		while (n->log.n)
			sim_drop(&n->log.v[--n->log.n]);
	n->base = n->applied = f->base;
	n->base_term = f->base_term;
	n->members = f->members;
	n->sim->snapshots++;
	raft_installed(n->raft, f->base, f->base_term, &f->members, sim_clock(n));
}

/* ---- machines and network ---- */

static void sim_boot(struct sim_node *n)
{
	struct raft_config c = { .id = n->id,
		                 .election_ms = SIM_ELECTION_MS,
		                 .heartbeat_ms = SIM_HEARTBEAT_MS,
		                 .seed = sim_random(n->sim, 1u << 30),
		                 .io = { sim_save, sim_store, sim_send, sim_commit, sim_members,
		                         sim_opening, sim_fetch, n },
		                 .term = n->term,
		                 .vote = n->vote,
		                 .base = n->base,
		                 .base_term = n->base_term,
		                 .members = n->members,
		                 .entries = n->log.v,
		                 .n_entries = n->log.n };
	n->up_at = 0;
	n->dies_in = 0;
	n->applied = n->base;
	n->offset += 100000;
	n->raft = raft_new(&c, sim_clock(n));
}

static void sim_kill(struct sim_node *n)
{
	raft_free(n->raft);
	n->raft = NULL;
	n->up_at = n->sim->now + (int64_t)sim_random(n->sim, 3000);
}

static void sim_free_packet(struct sim_packet *p)
{
	for (size_t i = 0; i < p->m.n_entries; i++)
		sim_drop(&p->entries[i]);
	free(p->entries);
}

static void sim_deliver(struct sim *s)
{
	for (size_t i = 0; i < s->packets.n;) {
		struct sim_packet p = s->packets.v[i];
		if (p.at > s->now) {
			i++;
			continue;
		}
		s->packets.v[i] = s->packets.v[--s->packets.n];
		struct sim_node *to = &s->nodes[p.m.to - 1];
		p.m.entries = p.entries;
		if (to->raft && to->up_at != -1)
			raft_step(to->raft, &p.m, sim_clock(to));
		sim_free_packet(&p);
	}
}

static struct sim_node *sim_leader(struct sim *s)
{
	struct sim_node *best = NULL;
	for (size_t i = 0; i < SIM_NODES; i++) {
		struct sim_node *n = &s->nodes[i];
		if (n->raft && raft_role(n->raft) == RAFT_LEADER &&
		    (!best || raft_term(n->raft) > raft_term(best->raft)))
			best = n;
	}
	return best;
}

static void sim_step(struct sim *s)
{
	s->now += SIM_STEP_MS;
	sim_deliver(s);
	for (size_t i = 0; i < SIM_NODES; i++) {
		struct sim_node *n = &s->nodes[i];
		if (n->raft && n->up_at != -1 && sim_clock(n) >= raft_due_ms(n->raft))
			raft_tick(n->raft, sim_clock(n));
		if (n->raft && n->up_at == -1)
			sim_kill(n);
		else if (!n->raft && n->up_at > 0 && s->now >= n->up_at)
			sim_boot(n);
	}
}

static struct sim *sim_new(uint64_t seed, size_t voters)
{
	struct sim *s = xcalloc(1, sizeof(*s));
	s->random = seed * 2654435761U + 12345;
	struct raft_members m = { .n = voters };
	for (size_t i = 0; i < voters; i++)
		m.v[i] = (struct raft_member){ i + 1, true };
	for (size_t i = 0; i < SIM_NODES; i++) {
		struct sim_node *n = &s->nodes[i];
		n->sim = s;
		n->id = i + 1;
		n->rate = 0.97 + (double)sim_random(s, 60) / 1000;
		n->offset = (int64_t)sim_random(s, 1000000);
		if (i < voters)
			n->members = m;
		sim_boot(n);
	}
	return s;
}

static void sim_free(struct sim *s)
{
	for (size_t i = 0; i < SIM_NODES; i++) {
		raft_free(s->nodes[i].raft);
		while (s->nodes[i].log.n)
			sim_drop(&s->nodes[i].log.v[--s->nodes[i].log.n]);
		vec_free(&s->nodes[i].log);
	}
	for (size_t i = 0; i < s->packets.n; i++)
		sim_free_packet(&s->packets.v[i]);
	vec_free(&s->packets);
	while (s->committed.n)
		sim_drop(&s->committed.v[--s->committed.n]);
	vec_free(&s->committed);
	vec_free(&s->leaders);
	free(s);
}

/* A change through whoever leads; false: nobody takes it. */
static bool sim_propose(struct sim *s, struct sim_node *n, struct str bytes)
{
	uint64_t index = 0;
	char value[24];
	if (!bytes.p) {
		(void)snprintf(value, sizeof(value), "%llu", (unsigned long long)++s->value);
		bytes = str_of(value);
	}
	if (!n || !n->raft || n->up_at == -1)
		return false;
	int rc = raft_propose(n->raft, bytes, sim_clock(n), &index);
	s->changes += rc == 0;
	return rc == 0;
}

#endif
