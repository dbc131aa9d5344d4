/* For tests: snapshots of a small pool, and steps in virtual time. */
#ifndef ROOST_SCALER_POLICY_POLICY_FIXTURE_H
#define ROOST_SCALER_POLICY_POLICY_FIXTURE_H

#include "scaler/policy/policy.h"

/* A pool of nodes with two slots each, as the FE would describe it. */
static inline struct source_snapshot snap(int64_t nodes, int64_t running_slots,
                                          int64_t waiting_slots, double wait_s, double service_s)
{
	int64_t busy = (running_slots + 1) / 2;
	return (struct source_snapshot){
		.epoch = 1,
		.pending = waiting_slots,
		.running = running_slots,
		.slots_asked = running_slots + waiting_slots,
		.oldest_wait_s = wait_s,
		.service_p50_s = service_s,
		.nodes = nodes,
		.idle_nodes = nodes > busy ? nodes - busy : 0,
		.tasks = running_slots,
		.slots = 2 * nodes,
		.slots_of_a_node = nodes ? 2 : 0,
	};
}

static const struct source_limits limits = { .min = 0,
	                                     .max = 10,
	                                     .slots_per_node = 2,
	                                     .wait_target_s = 4,
	                                     .scale_in_window_ms = 15000,
	                                     .replicas = -1 };

struct run {
	struct policy_state s;
	struct policy_decision d;
	int64_t now;
	struct source_limits l;
};

static inline void step(struct run *r, struct source_snapshot one, int64_t ms)
{
	for (int64_t until = r->now + ms; r->now < until; r->now += 500)
		policy_step(&r->l, &one, r->now, &r->s, &r->d);
}

#endif
