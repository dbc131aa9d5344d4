/* Tier: not in make test-quick. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "engine/catalog/raft/sim_test.h"

enum { CLUSTERS = 1000, CLUSTERS_SOAK = 100000, BAD_MS = 20000, GOOD_MS = 30000 };

/* ---- what goes wrong, by chance ---- */

static void change_members(struct sim *s)
{
	struct sim_node *leader = sim_leader(s);
	if (!leader)
		return;
	struct raft_members m = *raft_members(leader->raft);
	uint64_t id = 1 + sim_random(s, SIM_NODES);
	size_t at = 0, voters = 0;
	for (size_t i = 0; i < m.n; i++)
		voters += m.v[i].voter;
	while (at < m.n && m.v[at].id != id)
		at++;
	if (at == m.n)
		m.v[m.n++] = (struct raft_member){ id, sim_random(s, 2) };
	else if (!m.v[at].voter)
		m.v[at].voter = true;
	else if (voters > 2)
		m.v[at] = m.v[--m.n];
	else
		return;
	if (sim_random(s, 4) == 0) /* two at once are refused, or they could lead apart */
		m.v[0] = m.v[--m.n];
	(void)sim_propose(s, leader, (struct str){ (const char *)&m, sizeof(m) });
}

/* A snapshot as of the last applied entry; members: as of there. */
static void compact(struct sim_node *n)
{
	uint64_t to = n->applied;
	if (!n->raft || to <= n->base || raft_base(n->raft) > n->base)
		return;
	struct raft_members m = n->members;
	for (uint64_t i = n->base + 1; i <= to; i++)
		(void)sim_members(NULL, n->sim->committed.v[i - 1].bytes, &m);
	n->members = m;
	n->base_term = n->sim->committed.v[to - 1].term;
	while (n->log.n && n->log.v[0].index <= to) {
		sim_drop(&n->log.v[0]);
		memmove(n->log.v, n->log.v + 1, --n->log.n * sizeof(*n->log.v));
	}
	n->base = to;
	raft_compact(n->raft, to);
}

static void cut_some(struct sim *s)
{
	uint64_t side = sim_random(s, 1u << SIM_NODES);
	bool one_way = sim_random(s, 4) == 0;
	for (size_t a = 0; a < SIM_NODES; a++)
		for (size_t b = 0; b < SIM_NODES; b++)
			s->cut[a][b] = one_way ? (side >> a & 1) && !(side >> b & 1)
			                       : (side >> a & 1) != (side >> b & 1);
}

static void go_wrong(struct sim *s)
{
	struct sim_node *n = &s->nodes[sim_random(s, SIM_NODES)], *leader = sim_leader(s);
	if (leader && sim_random(s, 3) == 0)
		n = leader;
	switch (sim_random(s, 10)) {
	case 0:
	case 1:
		if (n->raft)
			n->dies_in = 2 + (int)sim_random(s, 4);
		break;
	case 2:
		if (n->raft)
			sim_kill(n);
		break;
	case 3:
		cut_some(s);
		break;
	case 4:
		memset(s->cut, 0, sizeof(s->cut));
		s->loss = (int)sim_random(s, 30);
		break;
	case 5:
	case 6:
		change_members(s);
		break;
	case 7:
		n->disk_full = !n->disk_full;
		break;
	case 8:
		if (leader)
			(void)raft_transfer(leader->raft, 0, sim_clock(leader));
		break;
	default:
		compact(n);
	}
}

/* ---- and then all is well again ---- */

static void heal(struct sim *s)
{
	memset(s->cut, 0, sizeof(s->cut));
	s->loss = 0;
	for (size_t i = 0; i < SIM_NODES; i++) {
		s->nodes[i].disk_full = false;
		s->nodes[i].dies_in = 0;
	}
}

/* Whether all members have all that is committed, and this entry with it. */
static bool have_all(struct sim *s, uint64_t value_at)
{
	const struct sim_node *leader = sim_leader(s);
	if (!leader || s->committed.n < value_at)
		return false;
	const struct raft_members *m = raft_members(leader->raft);
	for (size_t i = 0; i < m->n; i++)
		if (s->nodes[m->v[i].id - 1].applied < s->committed.n)
			return false;
	return true;
}

static struct {
	size_t elections, changes, snapshots;
} seen;

static void run_one(uint64_t seed)
{
	struct sim *s = sim_new(seed, 1 + 2 * (seed % 3));
	while (s->now < BAD_MS && !s->broken) {
		sim_step(s);
		if (sim_random(s, 3) == 0)
			(void)sim_propose(s, sim_leader(s), (struct str){ 0 });
		if (sim_random(s, 40) == 0)
			go_wrong(s);
	}
	heal(s);
	size_t before = s->committed.n;
	bool whole = false;
	while (s->now < BAD_MS + GOOD_MS && !s->broken && !whole) {
		sim_step(s);
		if (sim_random(s, 20) == 0)
			(void)sim_propose(s, sim_leader(s), (struct str){ 0 });
		whole = have_all(s, before + 3);
	}
	if (s->broken || !whole)
		print_error("seed %llu at %lld ms: %s\n", (unsigned long long)seed,
		            (long long)s->now,
		            s->broken ? s->broken : "the cluster does not get well");
	assert_null(s->broken);
	assert_true(whole);
	seen.elections += s->elections;
	seen.changes += s->committed.n;
	seen.snapshots += s->snapshots;
	sim_free(s);
}

static void nothing_is_lost_whatever_happens(void **state)
{
	(void)state;
	const char *first = getenv("ROOST_RAFT_SEED");
	uint64_t from = first ? strtoull(first, NULL, 10) : 1;
	uint64_t n = first ? 1 : getenv("ROOST_SOAK") ? CLUSTERS_SOAK : CLUSTERS;
	for (uint64_t i = from; i < from + n; i++)
		run_one(i);
	print_message("%llu clusters: %zu leaders, %zu changes, %zu snapshots sent\n",
	              (unsigned long long)n, seen.elections, seen.changes, seen.snapshots);
}

static void run_ms(struct sim *s, int64_t ms)
{
	for (int64_t end = s->now + ms; s->now < end;)
		sim_step(s);
}

/* Leaders that die again and again: how long until the next one takes a change. */
static void a_new_leader_comes_within_a_second(void **state)
{
	(void)state;
	enum { KILLS = 300 };
	int64_t sum = 0, worst = 0;
	struct sim *s = sim_new(7, 3);
	run_ms(s, 3000);
	for (int i = 0; i < KILLS; i++) {
		struct sim_node *leader = sim_leader(s);
		assert_non_null(leader);
		sim_kill(leader);
		leader->up_at = s->now + 2500;
		int64_t at = s->now;
		size_t before = s->committed.n;
		while (s->committed.n < before + 2) {
			sim_step(s);
			(void)sim_propose(s, sim_leader(s), (struct str){ 0 });
		}
		sum += s->now - at;
		worst = s->now - at > worst ? s->now - at : worst;
		run_ms(s, 4000);
	}
	assert_null(s->broken);
	print_message("%d leaders killed: %lld ms on average, %lld at worst\n", KILLS,
	              (long long)(sum / KILLS), (long long)worst);
	assert_true(sum / KILLS < 1000);
	sim_free(s);
}

/* A member that was cut off comes back and does not bring the others' leader down. */
static void who_comes_back_disturbs_nobody(void **state)
{
	(void)state;
	struct sim *s = sim_new(3, 3);
	run_ms(s, 3000);
	struct sim_node *leader = sim_leader(s);
	assert_non_null(leader);
	uint64_t term = raft_term(leader->raft);
	size_t other = leader->id % 3;
	for (size_t i = 0; i < SIM_NODES; i++)
		s->cut[other][i] = s->cut[i][other] = true;
	run_ms(s, 10000);
	memset(s->cut, 0, sizeof(s->cut));
	run_ms(s, 3000);
	assert_ptr_equal(sim_leader(s), leader);
	assert_int_equal(raft_term(leader->raft), term);
	assert_int_equal(s->nodes[other].applied, s->committed.n);
	sim_free(s);
}

/* Leadership goes to the one that is asked for, without a pause that clients would see. */
static void leadership_is_handed_over(void **state)
{
	(void)state;
	struct sim *s = sim_new(5, 3);
	run_ms(s, 3000);
	struct sim_node *leader = sim_leader(s);
	assert_non_null(leader);
	uint64_t to = leader->id % 3 + 1;
	assert_int_equal(raft_transfer(leader->raft, to, sim_clock(leader)), 0);
	assert_int_equal(raft_lease_ms(leader->raft), 0);
	assert_false(sim_propose(s, leader, (struct str){ 0 }));
	run_ms(s, 100);
	assert_int_equal(sim_leader(s)->id, to);
	assert_true(sim_propose(s, sim_leader(s), (struct str){ 0 }));
	sim_free(s);
}

/* One who cannot reach the others says so: neither lease nor leadership stay. */
static void without_a_majority_nobody_leads(void **state)
{
	(void)state;
	struct sim *s = sim_new(9, 3);
	run_ms(s, 3000);
	const struct sim_node *leader = sim_leader(s);
	assert_non_null(leader);
	assert_true(raft_lease_ms(leader->raft) > sim_clock(leader));
	for (size_t i = 0; i < SIM_NODES; i++)
		if (&s->nodes[i] != leader) {
			sim_kill(&s->nodes[i]);
			s->nodes[i].up_at = 0;
		}
	run_ms(s, SIM_ELECTION_MS + 100);
	assert_true(raft_lease_ms(leader->raft) < sim_clock(leader));
	run_ms(s, (int64_t)2 * SIM_ELECTION_MS);
	assert_int_not_equal(raft_role(leader->raft), RAFT_LEADER);
	assert_int_equal(raft_leader(leader->raft), 0);
	sim_free(s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(nothing_is_lost_whatever_happens),
		cmocka_unit_test(a_new_leader_comes_within_a_second),
		cmocka_unit_test(who_comes_back_disturbs_nobody),
		cmocka_unit_test(leadership_is_handed_over),
		cmocka_unit_test(without_a_majority_nobody_leads),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
