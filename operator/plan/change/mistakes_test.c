/* Histories of wrong edits, pod deletions and the undoing of the edits, on a simulated cluster of three FEs and three BEs.
 * ROOST_SEED picks other histories, ROOST_HISTORIES sets their number, and ROOST_HISTORY traces one. */
#include <stdlib.h>

#include "operator/plan/change/cluster_for_tests.h"

enum { HISTORIES = 30, HISTORIES_SOAK = 10000, QUORUM = 2 };
enum mistake {
	WRONG_VALUE,
	WRONG_LINE,
	WRONG_IMAGE,
	LOST_FILE,
	WRONG_KEY,
	WRONG_NETWORK,
	MISTAKES
};

static const char right_conf[] = "mem_limit = 80%\n";

static void edit(struct sim *sim, enum mistake mistake, int role, bool wrong)
{
	struct sim_role *r = &sim->role[role];
	switch (mistake) {
	case WRONG_VALUE:
		r->conf = wrong ? "mem_limit = " WRONG "\n" : r->right_conf;
		break;
	case WRONG_LINE:
		r->conf = wrong ? "mem_limit = 70%\n" WRONG "\n" : r->right_conf;
		break;
	case WRONG_IMAGE:
		r->image = wrong ? "i:1.2.0-" WRONG : r->right_image;
		break;
	case WRONG_NETWORK:
		r->conf = wrong ? "priority_networks = " UNHEARD "\n" : r->right_conf;
		break;
	case LOST_FILE:
		r->conf = wrong ? NULL : r->right_conf;
		break;
	default:
		r->key = wrong ? WRONG : "right";
	}
}

static void run_for(struct sim *sim, int ticks)
{
	for (int i = 0; i < ticks; i++)
		sim_tick(sim);
}

/* One pod at a time, at any moment: also while the operator is replacing another. */
static void delete_pods(struct sim *sim, int role)
{
	for (int n = 1 + sim_roll(sim, 3); n > 0; n--) {
		run_for(sim, sim_roll(sim, 6));
		sim_delete(sim, sim_roll(sim, 4) ? role : 1 - role, sim_roll(sim, PODS));
		run_for(sim, 1);
	}
}

/* A tablet has a replica on each BE, and needs a majority as the FEs do. */
static const char *outage(const struct sim *sim)
{
	if (sim_running(sim, MODEL_FE) < QUORUM)
		return "the quorum does not return";
	return sim_running(sim, MODEL_BE) < QUORUM ? "a tablet does not return" : NULL;
}

/* The right edits before a mistake leave other revisions behind than a new cluster has, and may still be rolling out. */
static void edit_rightly(struct sim *sim, int role)
{
	struct sim_role *r = &sim->role[role];
	if (sim_roll(sim, 2))
		r->conf = r->right_conf = "mem_limit = 60%\n";
	else
		r->image = r->right_image = "i:1.1.0";
	run_for(sim, sim_roll(sim, 25));
}

static void grow_volumes(struct sim *sim, int role)
{
	const char *spec = role == MODEL_FE ? "cr.spec.starRocksFeSpec" : "cr.spec.starRocksBeSpec";
	data_set(data_get(data_get(sim->world, spec), "storageVolumes.0"), "storageSize",
	         json_string("2Gi"));
}

static const char *history(struct sim *sim)
{
	const enum mistake mistake = (enum mistake)sim_roll(sim, MISTAKES);
	const int role = mistake == WRONG_NETWORK ? MODEL_BE : sim_roll(sim, 2);
	const bool both = mistake == WRONG_IMAGE && sim_roll(sim, 2);
	if (!sim_roll(sim, 2))
		edit_rightly(sim, role);
	if (!sim_roll(sim, 4))
		grow_volumes(sim, role);
	edit(sim, mistake, role, true);
	if (both)
		edit(sim, mistake, 1 - role, true);
	for (int round = 1 + sim_roll(sim, 2); round > 0; round--) {
		delete_pods(sim, role);
		sim_settle(sim);
		if (outage(sim))
			return outage(sim);
	}
	/* A correction may leave the first mistake's value and drop only its line. */
	if (mistake == WRONG_LINE && sim_roll(sim, 2))
		sim->role[role].right_conf = "mem_limit = 70%\n";
	edit(sim, mistake, role, false);
	if (both)
		edit(sim, mistake, 1 - role, false);
	if (sim_roll(sim, 2))
		delete_pods(sim, role);
	sim_settle(sim);
	if (sim_current(sim, MODEL_FE) + sim_current(sim, MODEL_BE) < 2 * PODS)
		return "undoing the edit does not repair the cluster";
	return sim->violation;
}

static void no_mistake_takes_the_cluster_down(void **unused)
{
	/* The chart's BEs have an empty file. */
	static const struct sim_start starts[] = { { right_conf, right_conf, false },
		                                   { right_conf, "", false },
		                                   { right_conf, right_conf, true } };
	struct sim *installed[ARRAY_LEN(starts)];
	int64_t seed = 1, first = 0, failures = 0;
	int64_t n = getenv("ROOST_SOAK") ? HISTORIES_SOAK : HISTORIES;
	(void)unused;
	(void)str_to_i64(str_of(getenv("ROOST_SEED")), &seed);
	if (str_to_i64(str_of(getenv("ROOST_HISTORY")), &first) == 0)
		n = 1;
	(void)str_to_i64(str_of(getenv("ROOST_HISTORIES")), &n);
	for (size_t i = 0; i < ARRAY_LEN(starts); i++)
		installed[i] = sim_install(&starts[i]);
	for (int64_t i = first; i < first + n; i++) {
		struct sim *sim = sim_clone(installed[i % (int64_t)ARRAY_LEN(starts)]);
		sim->dice = (uint64_t)(seed * HISTORIES_SOAK + i);
		sim->traces = n == 1;
		const char *failure = history(sim);
		if (failure)
			print_error("history %lld: %s\n", (long long)i, failure);
		failures += failure != NULL;
		sim_free(sim);
	}
	for (size_t i = 0; i < ARRAY_LEN(starts); i++)
		sim_free(installed[i]);
	print_message("%lld of %lld histories failed\n", (long long)failures, (long long)n);
	assert_int_equal(failures, 0);
}

static struct sim *halted_by(enum mistake mistake, int role)
{
	struct sim *sim = sim_install(&(struct sim_start){ right_conf, right_conf, false });
	edit(sim, mistake, role, true);
	run_for(sim, 30);
	assert_int_equal(sim_running(sim, role), QUORUM);
	return sim;
}

static void a_lost_backend_is_repaired_outside_the_maintenance_window(void **unused)
{
	(void)unused;
	struct sim *sim = halted_by(WRONG_NETWORK, MODEL_BE);
	data_set(sim->world, "cr.spec.maintenanceWindow",
	         parse("{\"start\":\"01:00\",\"durationMinutes\":60}"));
	edit(sim, WRONG_NETWORK, MODEL_BE, false);
	run_for(sim, 30);
	assert_int_equal(sim_running(sim, MODEL_BE), PODS);
	assert_null(sim->violation);
	sim_free(sim);
}

static void a_halted_rollout_does_not_hibernate(void **unused)
{
	(void)unused;
	struct sim *sim = halted_by(WRONG_VALUE, MODEL_BE);
	data_set(sim->world, "cr.spec.hibernate", json_true());
	run_for(sim, 10);
	assert_int_equal(data_get_int(sim_object(sim, sim_sets[MODEL_BE]), "spec.replicas", 0),
	                 PODS);
	edit(sim, WRONG_VALUE, MODEL_BE, false);
	run_for(sim, 30);
	assert_int_equal(data_get_int(sim_object(sim, sim_sets[MODEL_BE]), "spec.replicas", 1), 0);
	sim_free(sim);
}

static void assert_restarts_keep_the_quorum(struct sim *sim)
{
	run_for(sim, 30);
	for (int i = 0; i < PODS; i++) {
		sim_delete(sim, MODEL_FE, i);
		run_for(sim, 20);
		assert_null(outage(sim));
	}
}

static void grow_volumes_with(enum mistake mistake)
{
	struct sim *sim = sim_install(&(struct sim_start){ right_conf, right_conf, false });
	grow_volumes(sim, MODEL_FE);
	edit(sim, mistake, MODEL_FE, true);
	assert_restarts_keep_the_quorum(sim);
	edit(sim, mistake, MODEL_FE, false);
	sim_settle(sim);
	assert_int_equal(sim_current(sim, MODEL_FE), PODS);
	assert_string_equal(
		data_text(sim_object(sim, sim_sets[MODEL_FE]),
	                  "spec.volumeClaimTemplates.0.spec.resources.requests.storage"),
		"2Gi");
	assert_null(sim->violation);
	sim_free(sim);
}

static void a_mistake_that_comes_with_larger_volumes_halts_too(void **unused)
{
	(void)unused;
	grow_volumes_with(WRONG_VALUE);
	grow_volumes_with(LOST_FILE);
}

static void a_mistake_at_the_end_of_a_rollout_halts_too(void **unused)
{
	(void)unused;
	struct sim *sim = sim_install(&(struct sim_start){ right_conf, right_conf, false });
	sim->role[MODEL_FE].conf = "mem_limit = 60%\n";
	for (int i = 0; i < TICKS_MAX; i++) {
		sim_tick(sim);
		if (data_get_int(sim_object(sim, sim_sets[MODEL_FE]), "status.updatedReplicas",
		                 0) == PODS &&
		    sim_running(sim, MODEL_FE) < PODS)
			break;
	}
	assert_int_equal(sim_current(sim, MODEL_FE), PODS - 1);
	sim_operator(sim);
	sim_controller(sim, MODEL_FE);
	edit(sim, WRONG_VALUE, MODEL_FE, true);
	sim_operator(sim);
	assert_restarts_keep_the_quorum(sim);
	sim_free(sim);
}

static void a_mistake_after_a_restart_at_the_end_of_a_rollout_halts_too(void **unused)
{
	(void)unused;
	struct sim *sim = sim_install(&(struct sim_start){ right_conf, right_conf, false });
	sim->role[MODEL_FE].conf = "mem_limit = 60%\n";
	for (int i = 0; i < TICKS_MAX && sim_current(sim, MODEL_FE) < PODS; i++)
		sim_tick(sim);
	sim_operator(sim);
	sim_delete(sim, MODEL_FE, PODS - 1);
	sim_controller(sim, MODEL_FE);
	assert_string_not_equal(sim->role[MODEL_FE].current, sim->role[MODEL_FE].update);
	edit(sim, WRONG_VALUE, MODEL_FE, true);
	sim_operator(sim);
	assert_restarts_keep_the_quorum(sim);
	sim_free(sim);
}

static void a_mistake_while_a_majority_restarts_halts_too(void **unused)
{
	(void)unused;
	struct sim *sim = sim_install(&(struct sim_start){ right_conf, right_conf, false });
	sim_delete(sim, MODEL_FE, 1);
	sim_delete(sim, MODEL_FE, 2);
	edit(sim, WRONG_IMAGE, MODEL_FE, true);
	sim_operator(sim);
	sim_settle(sim);
	assert_null(outage(sim));
	sim_free(sim);
}

static void hibernate(struct sim *sim, bool on)
{
	data_set(sim->world, "cr.spec.hibernate", json_boolean(on));
	run_for(sim, 30);
}

static void undoing_repairs_an_edit_made_during_hibernation(void **unused)
{
	(void)unused;
	struct sim *asleep = sim_install(&(struct sim_start){ right_conf, right_conf, false });
	hibernate(asleep, true);
	assert_int_equal(sim_running(asleep, MODEL_FE), 0);
	for (enum mistake mistake = 0; mistake < MISTAKES; mistake++) {
		for (int role = mistake == WRONG_NETWORK ? MODEL_BE : MODEL_FE; role < ROLES;
		     role++) {
			struct sim *sim = sim_clone(asleep);
			edit(sim, mistake, role, true);
			run_for(sim, 3);
			hibernate(sim, false);
			edit(sim, mistake, role, false);
			sim_settle(sim);
			if (sim_current(sim, MODEL_FE) + sim_current(sim, MODEL_BE) < ROLES * PODS)
				fail_msg("mistake %d of role %d is not repaired", (int)mistake,
				         role);
			assert_null(sim->violation);
			sim_free(sim);
		}
	}
	sim_free(asleep);
}

static void a_crash_does_not_roll_out_a_comment(void **unused)
{
	(void)unused;
	struct sim *sim = sim_install(&(struct sim_start){ right_conf, right_conf, false });
	const struct sim_role before = sim->role[MODEL_BE];
	sim->role[MODEL_BE].conf = "# A comment\nmem_limit = 80%\n";
	sim_become(sim, &sim->role[MODEL_BE].pod[0], POD_FAILING);
	sim_operator(sim);
	sim_settle(sim);
	assert_string_equal(sim->role[MODEL_BE].update, before.update);
	sim_free(sim);
}

static void assert_query_port(const struct sim *sim, int port, const char *target)
{
	const json_t *query = data_get(sim_object(sim, "Service/c-fe-service"), "spec.ports.2");
	autofree char *text = json_dumps(data_get(query, "targetPort"), JSON_ENCODE_ANY);
	assert_int_equal(data_get_int(query, "port", 0), port);
	assert_string_equal(text, target);
	assert_int_equal(data_get_int(sim->world, "cr.status.starRocksFeStatus.queryPort", 9030),
	                 port);
}

static const json_t *service_port(const struct sim *sim, int number)
{
	DATA_EACH(port, data_get(sim_object(sim, "Service/c-fe-service"), "spec.ports"))
		if (data_get_int(port, "port", 0) == number)
			return port;
	return NULL;
}

static void the_service_keeps_its_port_until_all_pods_have_the_new_one(void **unused)
{
	(void)unused;
	struct sim *sim = sim_install(&(struct sim_start){ right_conf, right_conf, false });
	sim->role[MODEL_FE].conf = "query_port = 9031\nmem_limit = " WRONG "\n";
	run_for(sim, 30);
	assert_query_port(sim, 9030, "\"query-port\"");
	data_set(data_get(sim_object(sim, "Service/c-fe-service"), "spec.ports.2"), "nodePort",
	         json_integer(30930));
	_cleanup_json_ json_t *halted = json_deep_copy(sim_object(sim, "Service/c-fe-service"));
	/* New workers already have the new port. */
	assert_string_equal(data_text(service_port(sim, 9031), "targetPort"), "query-port");
	sim->role[MODEL_FE].conf = "query_port = 9031\n";
	sim_settle(sim);
	assert_query_port(sim, 9031, "9031");
	assert_null(service_port(sim, 9030));
	json_object_set(json_object_get(sim->world, "objects"), "Service/c-fe-service", halted);
	sim_operator(sim);
	assert_int_equal(data_get_int(service_port(sim, 9031), "nodePort", 0), 30930);
	sim_free(sim);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_mistake_takes_the_cluster_down),
		cmocka_unit_test(a_lost_backend_is_repaired_outside_the_maintenance_window),
		cmocka_unit_test(a_halted_rollout_does_not_hibernate),
		cmocka_unit_test(undoing_repairs_an_edit_made_during_hibernation),
		cmocka_unit_test(a_mistake_that_comes_with_larger_volumes_halts_too),
		cmocka_unit_test(a_mistake_at_the_end_of_a_rollout_halts_too),
		cmocka_unit_test(a_mistake_while_a_majority_restarts_halts_too),
		cmocka_unit_test(a_mistake_after_a_restart_at_the_end_of_a_rollout_halts_too),
		cmocka_unit_test(a_crash_does_not_roll_out_a_comment),
		cmocka_unit_test(the_service_keeps_its_port_until_all_pods_have_the_new_one),
	};
	return cmocka_run_group_tests(tests, setup, NULL);
}
