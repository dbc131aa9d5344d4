/* Tier: not in make test-quick. */
/* The planner's invariants, on generated states of a rollout. ROOST_SEED picks other states. */
#include <stdlib.h>

#include "operator/plan/testworld.h"

enum { STATES = 250, STATES_SOAK = 5000, PODS_MAX = 5 };
enum { OLD, NEW, FAULTY, IMAGES }; /* a pod of the last never starts */
static const char *const images[IMAGES] = { "i:1.0.0", "i:1.1.0", "i:1.2.0" };
enum fate { READY, RESTARTING, BROKEN, LEAVING, LOST, MISSING, ENDED };

struct state {
	const char *role;
	int n, applied, wanted; /* the last two are images */
	int image[PODS_MAX];
	enum fate fate[PODS_MAX], cn;
	bool window_closed, refused, unhealthy;
	int cn_replicas;
};

static uint64_t dice;

static int roll(int sides)
{
	dice = dice * 6364136223846793005ULL + 1442695040888963407ULL;
	return (int)((dice >> 33) % (uint64_t)sides);
}

static struct state generate(void)
{
	static const enum fate faults[] = { RESTARTING, RESTARTING, LEAVING, LOST, MISSING };
	static const enum fate cn[] = { READY, LOST, ENDED };
	struct state s = { .role = roll(2) ? "fe" : "be" };
	s.n = 2 + roll(PODS_MAX - 1);
	s.applied = roll(IMAGES);
	s.wanted = roll(3) ? s.applied : roll(IMAGES);
	for (int i = 0; i < s.n; i++) {
		s.image[i] = roll(2) ? OLD : roll(2) ? s.applied : roll(IMAGES);
		s.fate[i] = roll(6) ? READY : faults[roll(ARRAY_LEN(faults))];
		if (s.image[i] == FAULTY && s.fate[i] <= RESTARTING)
			s.fate[i] = BROKEN;
	}
	s.window_closed = !roll(3);
	s.refused = !roll(4);
	s.unhealthy = !roll(4);
	s.cn = cn[roll(ARRAY_LEN(cn))];
	s.cn_replicas = 1 + roll(2);
	return s;
}

static void add_fated(json_t *w, const char *role, const char *name, int image, enum fate fate)
{
	add_pod(w, role, name, name, fate == READY);
	json_t *pod = pod_of(w, name);
	data_set(pod, "metadata.labels.controller-revision-hash", json_string(images[image]));
	autofree char *set =
		xasprintf("%s/c-%s", strcmp(role, "cn") ? "StatefulSet" : "Deployment", role);
	data_set(pod, "spec", json_deep_copy(data_get(object_of(w, set), "spec.template.spec")));
	data_set(pod, "spec.containers.0.image", json_string(images[image]));
	json_array_insert_new(data_get(pod, "spec.containers"), 0,
	                      parse("{\"name\":\"mesh-proxy\",\"image\":\"proxy\"}"));
	if (fate == BROKEN)
		data_set(pod, "status.containerStatuses",
		         parse("[{\"state\":{\"waiting\":{\"reason\":\"ErrImageNeverPull\"}}}]"));
	if (fate == LEAVING)
		data_set(pod, "metadata.deletionTimestamp", json_string("2027-01-15T08:00:00Z"));
	if (fate == LOST)
		data_set(pod, "spec.nodeName", json_string("gone"));
	if (fate == ENDED)
		data_set(pod, "status.phase", json_string("Failed"));
}

static void add_rollout(json_t *w, const struct state *s)
{
	autofree char *key = xasprintf("StatefulSet/c-%s", s->role);
	json_t *set = object_of(w, key), *rows = json_array();
	int ready = 0;
	for (int i = 0; i < s->n; i++) {
		autofree char *name = xasprintf("c-%s-%d", s->role, i);
		bool alive = s->fate[i] == READY;
		ready += alive;
		if (s->fate[i] != MISSING)
			add_fated(w, s->role, name, s->image[i], s->fate[i]);
		json_array_append_new(rows, json_pack("{s:s, s:b, s:s}", "host", name, "alive",
		                                      alive, "role",
		                                      alive && ready == 1 ? "LEADER" : "FOLLOWER"));
	}
	settle_set(w, key, s->n);
	data_set(set, "status.readyReplicas", json_integer(ready));
	data_set(set, "status.updateRevision", json_string(images[s->applied]));
	data_set(set, "spec.updateStrategy", parse("{\"type\":\"OnDelete\"}"));
	set_fe(w, 100, "{\"leader_stays\":\"no\"}");
	data_set(w, *s->role == 'f' ? "fe.frontends" : "fe.backends", rows);
	data_set(w, "fe.unhealthy", json_integer(s->unhealthy));
}

static json_t *world_of(const struct state *s)
{
	bool fe = *s->role == 'f';
	const char *image = fe ? "cr.spec.starRocksFeSpec.image" : "cr.spec.starRocksBeSpec.image";
	json_t *w = world(fe ? s->n : 1, fe ? 1 : s->n, 1);
	data_set(w, image, json_string(images[s->applied]));
	add_pod(w, "fe", "c-fe-0", "10.0.0.1", true);
	_cleanup_json_ json_t *first = plan_of(w);
	accept_plan(w, first);
	json_array_clear(json_object_get(w, "pods"));
	json_object_clear(json_object_get(w, "applied"));
	settle_set(w, fe ? "StatefulSet/c-be" : "StatefulSet/c-fe", 1);
	settle_set(w, "Deployment/c-cn", 1);
	add_fated(w, fe ? "be" : "fe", fe ? "c-be-0" : "c-fe-0", OLD, READY);
	add_fated(w, "cn", "c-cn-x", OLD, s->cn);
	add_rollout(w, s);
	data_set(w, image, json_string(images[s->wanted]));
	data_set(w, "cr.spec.starRocksCnSpec.replicas", json_integer(s->cn_replicas));
	data_set(w, "lost_nodes.gone.zone", json_string("zone-b"));
	if (s->cn != READY)
		data_set(object_of(w, "Deployment/c-cn"), "status.availableReplicas",
		         json_integer(0));
	if (s->window_closed)
		data_set(w, "cr.spec.maintenanceWindow",
		         parse("{\"start\":\"01:00\",\"durationMinutes\":60}"));
	if (s->refused) {
		data_set(w, "cr.spec.starRocksCnSpec.requests.memory", json_string("9Gi"));
		data_set(w, "problem", parse("{\"reason\":\"Refused\",\"message\":\"too much\"}"));
	}
	return w;
}

struct outcome {
	int deleted, deletions;
	const json_t *apply;
};

static struct outcome outcome_of(const struct state *s, const json_t *plan)
{
	autofree char *set = xasprintf("c-%s", s->role);
	struct outcome o = { .deleted = -1,
		             .apply = write_like(plan, "apply", "StatefulSet", set) };
	for (int i = 0; i < s->n; i++) {
		autofree char *name = xasprintf("%s-%d", set, i);
		if (write_of(plan, "delete", name) || write_of(plan, "drain", name)) {
			o.deleted = i;
			o.deletions++;
		}
	}
	return o;
}

/* image -1: any. */
static int count(const struct state *s, enum fate fate, int image)
{
	int n = 0;
	for (int i = 0; i < s->n; i++)
		n += s->fate[i] == fate && (image < 0 || s->image[i] == image);
	return n;
}

static const char *harm(const struct state *s, const struct outcome *o)
{
	if (o->apply && s->wanted != s->applied &&
	    !data_is(o->apply, "object.spec.updateStrategy.type", "OnDelete"))
		return "a new template is left to Kubernetes' rolling update";
	if (o->deletions != 1)
		return o->deletions ? "several pods are deleted at once" : NULL;
	enum fate fate = s->fate[o->deleted];
	if (s->image[o->deleted] == s->applied || fate == LOST || fate == LEAVING)
		return "a pod is deleted for nothing";
	if (fate == BROKEN)
		return NULL;
	if (s->window_closed && count(s, READY, -1))
		return "a pod that is not broken restarts outside the window";
	if (fate == READY && (count(s, READY, -1) < s->n || (*s->role == 'b' && s->unhealthy)))
		return "a working pod is deleted although the quorum or a replica needs it";
	for (int i = 0; i < s->n; i++)
		if (s->fate[i] == MISSING || s->fate[i] == LEAVING ||
		    (s->image[i] == s->applied && s->fate[i] != READY))
			return "an old pod loses its template while a replacement is not ready";
	return NULL;
}

static const char *neglect(const struct state *s, const struct outcome *o, const json_t *plan)
{
	int ready = count(s, READY, -1);
	bool undone = count(s, BROKEN, -1) && ready && ready == count(s, READY, s->wanted);
	if (undone && s->applied != s->wanted &&
	    !data_is(o->apply, "object.spec.template.spec.containers.0.image", images[s->wanted]))
		return "the template that repairs a pod is withheld";
	if (undone && s->applied == s->wanted && (o->deleted < 0 || s->fate[o->deleted] != BROKEN))
		return "a broken pod is not replaced";
	if (ready == s->n && s->applied == s->wanted && count(s, READY, s->wanted) < s->n &&
	    !s->window_closed && !s->unhealthy && !o->deletions)
		return "a safe rollout does not go on";
	int64_t scaled = data_get_int(write_of(plan, "scale", "c-cn"), "replicas", 1);
	if (scaled == 1 && !s->refused)
		scaled = data_get_int(write_like(plan, "apply", "Deployment", "c-cn"),
		                      "object.spec.replicas", 1);
	if (scaled != s->cn_replicas)
		return "the replica count does not reach the Deployment";
	if ((s->cn == LOST) != (write_of(plan, "drain", "c-cn-x") != NULL))
		return "a lost CN is kept, or another is deleted before it is replaced";
	if ((count(s, LOST, -1) || s->cn == LOST) &&
	    !strstr(condition(plan, "Degraded", "message"), "Node gone in zone zone-b"))
		return "Degraded does not name the lost Node";
	return NULL;
}

static void no_plan_harms_or_neglects(void **unused)
{
	int64_t seed = 1;
	int deletions = 0, states = getenv("ROOST_SOAK") ? STATES_SOAK : STATES;
	(void)unused;
	(void)str_to_i64(str_of(getenv("ROOST_SEED")), &seed);
	dice = (uint64_t)seed;
	for (int i = 0; i < states; i++) {
		const struct state s = generate();
		_cleanup_json_ json_t *w = world_of(&s), *plan = plan_of(w);
		const struct outcome o = outcome_of(&s, plan);
		const char *violation = harm(&s, &o) ? harm(&s, &o) : neglect(&s, &o, plan);
		deletions += o.deletions;
		for (int k = 0; violation && k < s.n; k++)
			print_error("%s-%d: image %d, fate %d\n", s.role, k, s.image[k], s.fate[k]);
		if (violation)
			fail_msg("state %d (applied %d, wanted %d, window closed %d): %s", i,
			         s.applied, s.wanted, s.window_closed, violation);
	}
	assert_true(deletions > states / 20);
}

static void pods_that_were_replaced_leave_the_cluster_ready(void **unused)
{
	(void)unused;
	_cleanup_json_ json_t *w = settled(1, 1);
	add_fated(w, "cn", "c-cn-evicted", OLD, ENDED);
	add_fated(w, "cn", "c-cn-lost", OLD, LEAVING);
	data_set(pod_of(w, "c-cn-lost"), "spec.nodeName", json_string("gone"));
	data_set(w, "lost_nodes.gone", json_object());
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_string_equal(condition(plan, "Ready", "status"), "True");
	assert_non_null(write_of(plan, "drain", "c-cn-evicted"));
	assert_non_null(event(plan, "PodEnded"));
}

static void a_pod_that_contradicts_the_loss_of_its_node_stays(void **unused)
{
	(void)unused;
	_cleanup_json_ json_t *w = settled(1, 1);
	add_fated(w, "cn", "c-cn-ready", OLD, READY);
	add_fated(w, "cn", "c-cn-starting", OLD, LOST);
	add_fated(w, "cn", "c-cn-abandoned", OLD, LOST);
	data_set(pod_of(w, "c-cn-ready"), "spec.nodeName", json_string("gone"));
	data_set(pod_of(w, "c-cn-abandoned"), "status.conditions",
	         parse("[{\"type\":\"Ready\",\"status\":\"False\"},"
	               "{\"type\":\"ContainersReady\",\"status\":\"True\"}]"));
	for (int inferred = 0; inferred < 2; inferred++) {
		data_set(w, "lost_nodes.gone.inferred", json_boolean(inferred));
		_cleanup_json_ json_t *plan = plan_of(w);
		assert_null(write_of(plan, "drain", "c-cn-ready"));
		assert_int_equal(write_of(plan, "drain", "c-cn-starting") == NULL, inferred);
		assert_non_null(write_of(plan, "drain", "c-cn-abandoned"));
	}
}

static void a_restart_is_requested_once(void **unused)
{
	static const char path[] = "object.spec.template.metadata.annotations.roost\\.io/restart";
	(void)unused;
	_cleanup_json_ json_t *w = settled(1, 1);
	data_set(w, "cr.metadata.annotations.roost\\.io/restart", json_string("monday"));
	_cleanup_json_ json_t *plan = plan_of(w);
	assert_true(data_is(write_of(plan, "apply", "c-fe"), path, "monday"));
	assert_true(data_is(write_of(plan, "apply", "c-be"), path, "monday"));
	assert_true(data_is(write_like(plan, "apply", "Deployment", "c-cn"), path, "monday"));
	accept_plan(w, plan);
	json_object_clear(data_get(w, "cr.metadata.annotations"));
	_cleanup_json_ json_t *next = plan_of(w);
	assert_null(write_of(next, "apply", "c-be"));
	/* A volume expansion creates the StatefulSet again around its pods. */
	json_object_del(json_object_get(w, "objects"), "StatefulSet/c-be");
	data_set(pod_of(w, "c-be-0"), "metadata.annotations.roost\\.io/restart",
	         json_string("monday"));
	_cleanup_json_ json_t *again = plan_of(w);
	assert_true(data_is(write_of(again, "apply", "c-be"), path, "monday"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_plan_harms_or_neglects),
		cmocka_unit_test(pods_that_were_replaced_leave_the_cluster_ready),
		cmocka_unit_test(a_pod_that_contradicts_the_loss_of_its_node_stays),
		cmocka_unit_test(a_restart_is_requested_once),
	};
	return cmocka_run_group_tests(tests, setup, NULL);
}
