/* For tests only: the planner in a loop with a model of the StatefulSet controller, the kubelet and the FE.
 *
 * A pod fails if its image or the configuration file that it mounts contains WRONG. It reads the file at each start. With UNHEARD in
 * the file, a BE's pod is ready, but the FE has no heartbeat from it.
 * Thread: a test's own. */
#ifndef ROOST_OPERATOR_PLAN_CHANGE_CLUSTER_FOR_TESTS_H
#define ROOST_OPERATOR_PLAN_CHANGE_CLUSTER_FOR_TESTS_H

#include "operator/plan/testworld.h"

#define WRONG "wrong"
#define UNHEARD "unheard"
/* The operator notices a BE without heartbeats within this time. */
enum { NOTICED_MS = 120000 };
enum { PODS = 3, ROLES = 2, TICK_MS = 10000, TICKS_MAX = 200 };
enum pod_state { POD_MISSING, POD_STARTING, POD_RUNNING, POD_UNHEARD, POD_FAILING, POD_LEAVING };

struct sim_pod {
	enum pod_state state;
	char revision[17], conf[64];
	int64_t since_ms;
};

struct sim_role {
	/* The user's declared state. conf is NULL while its object is deleted; key is an object storage key. */
	const char *image, *conf, *key;
	const char *right_image, *right_conf;
	char current[17], update[17];
	struct sim_pod pod[PODS];
};

struct sim_start {
	const char *fe_conf, *be_conf;
	bool in_secret; /* The files come from Secrets. */
};

struct sim {
	json_t *world;
	json_t *revisions; /* The pod templates, by revision */
	json_t *secrets;   /* The files in the operator's Secrets, by name */
	struct sim_role role[ROLES];
	bool in_secret, traces;
	int leader, changes;
	uint64_t dice;
	int64_t now_ms;
	const char *violation;
};

static const char *const sim_sets[ROLES] = { "StatefulSet/c-fe", "StatefulSet/c-be" };
static const char *const sim_sources[ROLES] = { "fe-conf", "be-conf" };
static const char *const sim_files[ROLES] = { "fe.conf", "be.conf" };

static inline int sim_roll(struct sim *sim, int sides)
{
	sim->dice =
		(sim->dice ^ (sim->dice >> 31)) * 6364136223846793005ULL + 1442695040888963407ULL;
	return (int)((sim->dice >> 33) % (uint64_t)sides);
}

static inline json_t *sim_object(const struct sim *sim, const char *key)
{
	return json_object_get(json_object_get(sim->world, "objects"), key);
}

static inline void sim_become(struct sim *sim, struct sim_pod *pod, enum pod_state state)
{
	sim->changes += pod->state != state;
	pod->since_ms = pod->state == state ? pod->since_ms : sim->now_ms;
	pod->state = state;
}

static inline void sim_delete(struct sim *sim, int role, int ordinal)
{
	if (sim->role[role].pod[ordinal].state != POD_MISSING)
		sim_become(sim, &sim->role[role].pod[ordinal], POD_LEAVING);
}

static inline int sim_running(const struct sim *sim, int role)
{
	int n = 0;
	for (int i = 0; i < PODS; i++)
		n += sim->role[role].pod[i].state == POD_RUNNING;
	return n;
}

/* Counts the pods that run the declared image and configuration. */
static inline int sim_current(const struct sim *sim, int role)
{
	const struct sim_role *r = &sim->role[role];
	int n = 0;
	for (int i = 0; i < PODS; i++)
		n += r->pod[i].state == POD_RUNNING && strcmp(r->pod[i].conf, r->conf) == 0 &&
		     data_is(json_object_get(sim->revisions, r->pod[i].revision),
		             "spec.containers.0.image", r->image);
	return n;
}

/* ---- the kubelet ---- */
/* Returns the role's file in a volume or in a source of a projected volume, or NULL. */
static inline const char *sim_file_in(const struct sim *sim, int role, const json_t *source)
{
	const char *map = data_text(source, "configMap.name");
	const char *secret = data_text(source, "secret.name");
	if (data_is(source, "secret.secretName", sim_sources[role]) ||
	    strcmp(*map ? map : secret, sim_sources[role]) == 0)
		return sim->role[role].conf;
	if (*secret)
		return json_string_value(json_object_get(sim->secrets, secret));
	autofree char *key = xasprintf("ConfigMap/%s", map);
	return json_string_value(
		json_object_get(data_get(sim_object(sim, key), "data"), sim_files[role]));
}

static inline void sim_start(struct sim *sim, int role, struct sim_pod *pod)
{
	const json_t *spec = data_get(json_object_get(sim->revisions, pod->revision), "spec");
	const char *conf = NULL;
	DATA_EACH(volume, data_get(spec, "volumes")) {
		conf = conf ? conf : sim_file_in(sim, role, volume);
		DATA_EACH(source, data_get(volume, "projected.sources"))
			if (sim_file_in(sim, role, source))
				conf = sim_file_in(sim, role, source);
	}
	bool fails = !conf || strstr(conf, WRONG) ||
	             strstr(data_text(spec, "containers.0.image"), WRONG);
	snprintf(pod->conf, sizeof(pod->conf), "%s", fails ? "" : conf);
	if (fails)
		sim_become(sim, pod, POD_FAILING);
	else
		sim_become(sim, pod, strstr(conf, UNHEARD) ? POD_UNHEARD : POD_RUNNING);
}

static inline void sim_kubelet(struct sim *sim, int role)
{
	for (struct sim_pod *pod = sim->role[role].pod; pod < sim->role[role].pod + PODS; pod++) {
		bool passing = pod->state == POD_LEAVING || pod->state == POD_STARTING;
		sim->changes += passing;
		sim->changes +=
			pod->state == POD_UNHEARD && sim->now_ms - pod->since_ms < NOTICED_MS;
		if (passing && !sim_roll(sim, 4))
			continue;
		if (pod->state == POD_LEAVING)
			sim_become(sim, pod, POD_MISSING);
		else if (pod->state == POD_STARTING || pod->state == POD_FAILING)
			sim_start(sim, role, pod);
	}
}

/* ---- the StatefulSet controller, with the Parallel policy ---- */
static inline void sim_controller(struct sim *sim, int role)
{
	struct sim_role *r = &sim->role[role];
	json_t *set = sim_object(sim, sim_sets[role]);
	if (!set)
		return;
	const int replicas = (int)data_get_int(set, "spec.replicas", 0);
	const bool rolls = data_is(set, "spec.updateStrategy.type", "RollingUpdate");
	const int64_t partition =
		data_get_int(set, "spec.updateStrategy.rollingUpdate.partition", 0);
	int updated = 0, ready = 0;
	step_desired_digest(data_get(set, "spec.template"), r->update);
	json_object_set(sim->revisions, r->update, data_get(set, "spec.template"));
	if (!*r->current)
		memcpy(r->current, r->update, sizeof(r->current));
	for (int i = 0; i < PODS; i++) {
		if (i >= replicas) {
			sim_delete(sim, role, i);
			continue;
		}
		if (r->pod[i].state == POD_MISSING) {
			memcpy(r->pod[i].revision, i < partition ? r->current : r->update, 17);
			sim_become(sim, &r->pod[i], POD_STARTING);
		}
		ready += r->pod[i].state == POD_RUNNING || r->pod[i].state == POD_UNHEARD;
		updated += strcmp(r->pod[i].revision, r->update) == 0;
	}
	for (int i = replicas - 1; rolls && i >= partition; i--) {
		if (strcmp(r->pod[i].revision, r->update) != 0)
			sim_delete(sim, role, i);
		if (r->pod[i].state != POD_RUNNING)
			break;
	}
	if (rolls && updated == replicas && ready == replicas)
		memcpy(r->current, r->update, sizeof(r->current));
	json_object_set_new(set, "status",
	                    json_pack("{s:O, s:i, s:i, s:i, s:s, s:s}", "observedGeneration",
	                              data_get(set, "metadata.generation"), "replicas", replicas,
	                              "updatedReplicas", updated, "readyReplicas", ready,
	                              "currentRevision", r->current, "updateRevision", r->update));
}

/* ---- the observed state ---- */
/* An FE is ready only with a quorum. */
static inline bool sim_is_ready(const struct sim *sim, int role, int ordinal)
{
	return sim->role[role].pod[ordinal].state == POD_RUNNING &&
	       (role != MODEL_FE || sim_running(sim, role) > PODS / 2);
}

static inline void sim_show_pod(struct sim *sim, int role, int ordinal, const char *name)
{
	const struct sim_pod *p = &sim->role[role].pod[ordinal];
	add_pod(sim->world, MODEL_ROLE_NAME[role], name, name,
	        sim_is_ready(sim, role, ordinal) || p->state == POD_UNHEARD);
	json_t *pod = pod_of(sim->world, name);
	json_object_set(pod, "spec",
	                data_get(json_object_get(sim->revisions, p->revision), "spec"));
	json_object_set_new(pod, "seen_ms", json_integer(p->since_ms));
	data_set(pod, "metadata.labels.controller-revision-hash", json_string(p->revision));
	if (p->state == POD_FAILING)
		data_set(pod, "status.containerStatuses",
		         parse("[{\"state\":{\"waiting\":{\"reason\":\"CrashLoopBackOff\"}}}]"));
	if (p->state == POD_LEAVING)
		data_set(pod, "metadata.deletionTimestamp", json_string("2027-01-15T08:00:00Z"));
}

static inline void sim_show_nodes(struct sim *sim, int role)
{
	json_t *rows = json_array();
	for (int i = 0; i < PODS; i++) {
		autofree char *name = xasprintf("c-%s-%d", MODEL_ROLE_NAME[role], i);
		if (sim->role[role].pod[i].state != POD_MISSING)
			sim_show_pod(sim, role, i, name);
		json_array_append_new(rows, json_pack("{s:s, s:b, s:s}", "host", name, "alive",
		                                      sim_is_ready(sim, role, i), "role",
		                                      i == sim->leader ? "LEADER" : "FOLLOWER"));
	}
	data_set(sim->world, role == MODEL_FE ? "fe.frontends" : "fe.backends", rows);
}

static inline void sim_note(struct sim *sim, const char *field, int role, json_t *value)
{
	autofree char *path = xasprintf("%s.%s", field, MODEL_ROLE_NAME[role]);
	data_set(sim->world, path, value);
}

/* Adds the declared configuration to the observed state, as operator/act does. */
static inline void sim_show_declared(struct sim *sim, int role)
{
	const struct sim_role *r = &sim->role[role];
	const char *conf = r->conf ? r->conf : "";
	_cleanup_json_ json_t *text = json_string(conf);
	char digest[17];
	step_digest(text, digest);
	data_set(sim->world,
	         role == MODEL_FE ? "cr.spec.starRocksFeSpec.image"
	                          : "cr.spec.starRocksBeSpec.image",
	         json_string(r->image));
	if (!r->conf)
		sim_note(sim, "conf_missing", role, json_string(sim_sources[role]));
	else if (sim->in_secret)
		sim_note(sim, "conf_file", role, json_pack("{s:s}", "digest", digest));
	else if (!*conf)
		sim_note(sim, "conf_file", role, json_pack("{s:s}", "text", conf));
	if (!sim->in_secret)
		sim_note(sim, "conf", role, json_incref(text));
	const char *file = sim->in_secret ? digest : "";
	sim_note(sim, "mounts", role, json_sprintf("%s %s", file, r->key));
	sim_note(sim, "lasting_mounts", role,
	         json_sprintf("%s %s", file, role == MODEL_FE ? "" : r->key));
}

static inline void sim_observe(struct sim *sim)
{
	json_t *w = sim->world;
	while (sim_running(sim, MODEL_FE) &&
	       sim->role[MODEL_FE].pod[sim->leader].state != POD_RUNNING)
		sim->leader = sim_roll(sim, PODS);
	json_array_clear(json_object_get(w, "pods"));
	json_object_del(w, "conf_missing");
	json_object_del(w, "conf_file");
	data_set(w, "now_ms", json_integer(sim->now_ms));
	data_set(w, "fe",
	         json_pack("{s:b, s:I, s:I, s:i}", "ok", sim_running(sim, MODEL_FE) > PODS / 2,
	                   "at_ms", (json_int_t)sim->now_ms, "since_ms", NOW_MS, "unhealthy",
	                   sim_running(sim, MODEL_BE) < PODS));
	for (int role = 0; role < ROLES; role++) {
		sim_show_nodes(sim, role);
		sim_show_declared(sim, role);
	}
}

/* ---- the API server ---- */
static inline void sim_apply(struct sim *sim, const char *key, json_t *object)
{
	const json_t *old = sim_object(sim, key);
	char desired[17], live[17];
	if (data_get_bool(old, "immutable", false) &&
	    !json_equal(data_get(old, "data"), data_get(object, "data")))
		sim->violation = "an immutable ConfigMap is changed";
	if (sim->in_secret && data_get(object, "data.fe\\.conf"))
		sim->violation = "a file of a Secret is in a ConfigMap";
	step_desired_digest(object, desired);
	step_live_digest(object, object, live);
	data_set(object, "metadata.generation",
	         json_integer(data_get_int(old, "metadata.generation", 0) + 1));
	json_object_set(object, "status", json_object_get(old, "status"));
	json_object_set(json_object_get(sim->world, "objects"), key, object);
	json_object_set_new(json_object_get(sim->world, "applied"), key,
	                    json_pack("{s:s, s:s}", "desired", desired, "live", live));
}

static inline void sim_write(struct sim *sim, const json_t *write)
{
	const char *name = data_text(write, "name");
	const int role = str_starts(str_of(name), "c-fe") ? MODEL_FE : MODEL_BE;
	autofree char *key = xasprintf("%s/%s", data_text(write, "kind"), name);
	/* A claim's size is requested again until its StatefulSet is recreated, which changes nothing. */
	sim->changes += !data_is(write, "verb", "grow");
	if (sim->traces)
		print_message("  %s %s\n", data_text(write, "verb"), key);
	if (data_is(write, "verb", "apply")) {
		sim_apply(sim, key, json_object_get(write, "object"));
	} else if (data_is(write, "verb", "copy_secret")) {
		json_object_set_new(sim->secrets, name, json_string(sim->role[role].conf));
		json_object_set_new(json_object_get(sim->world, "applied"), key, json_object());
	} else if (data_is(write, "verb", "orphan")) {
		json_object_del(json_object_get(sim->world, "objects"), key);
		*sim->role[role].current = '\0';
	} else if (data_is(write, "verb", "delete") && data_is(write, "kind", "Pod")) {
		const int ordinal = name[strlen(name) - 1] - '0';
		if (sim_is_ready(sim, role, ordinal) && sim_running(sim, role) < PODS)
			sim->violation = "a ready pod is deleted while another is down";
		sim_delete(sim, role, ordinal);
	}
}

static inline void sim_operator(struct sim *sim)
{
	sim_observe(sim);
	_cleanup_json_ json_t *plan = plan_of(sim->world);
	DATA_EACH(write, json_object_get(plan, "writes"))
		sim_write(sim, write);
	DATA_EACH(intent, json_object_get(plan, "intents")) {
		if (!data_is(intent, "do", STEP_TRANSFER))
			continue;
		const char *host = data_text(intent, "host");
		sim->leader = host[strlen(host) - 1] - '0';
		sim->changes++;
	}
	json_object_set(json_object_get(sim->world, "cr"), "status",
	                json_object_get(plan, "status"));
}

/* ---- time ---- */
static inline void sim_trace(const struct sim *sim, int role)
{
	static const char *const states[] = { "missing", "starting", "running",
		                              "unheard", "failing",  "leaving" };
	const struct sim_role *r = &sim->role[role];
	print_message("%s current %.4s update %.4s:", MODEL_ROLE_NAME[role], r->current, r->update);
	for (int i = 0; i < PODS; i++)
		print_message(" %.4s %s", r->pod[i].revision, states[r->pod[i].state]);
	print_message("\n");
}

/* The operator misses some ticks, as when it restarts. */
static inline void sim_tick(struct sim *sim)
{
	for (int role = 0; role < ROLES; role++) {
		sim_kubelet(sim, role);
		sim_controller(sim, role);
		if (sim->traces)
			sim_trace(sim, role);
	}
	sim->now_ms += TICK_MS;
	if (sim_roll(sim, 8))
		sim_operator(sim);
	else
		sim->changes++;
}

static inline void sim_settle(struct sim *sim)
{
	for (int i = 0; i < TICKS_MAX; i++) {
		sim->changes = 0;
		sim_tick(sim);
		if (!sim->changes)
			return;
	}
	sim->violation = "the cluster does not come to rest";
}

static inline json_t *sim_spec(int role, bool in_secret)
{
	json_t *spec = json_pack(
		"{s:i, s:[{s:s, s:s, s:o}]}", "replicas", PODS, "storageVolumes", "name", "data",
		"storageSize", "1Gi", "mountPath",
		json_sprintf("/opt/starrocks/%s", role == MODEL_FE ? "fe/meta" : "be/storage"));
	if (in_secret)
		data_set(spec, "secrets",
		         json_pack("[{s:s, s:o}]", "name", sim_sources[role], "mountPath",
		                   json_sprintf("/opt/starrocks/%s/conf", MODEL_ROLE_NAME[role])));
	else
		data_set(spec, "configMapInfo",
		         json_pack("{s:s, s:s}", "configMapName", sim_sources[role], "resolveKey",
		                   sim_files[role]));
	return spec;
}

static inline struct sim *sim_install(const struct sim_start *start)
{
	struct sim *sim = xcalloc(1, sizeof(*sim));
	*sim = (struct sim){ .world = world(PODS, PODS, -1),
		             .revisions = json_object(),
		             .secrets = json_object(),
		             .in_secret = start->in_secret,
		             .now_ms = NOW_MS };
	data_set(sim->world, "cr.metadata.annotations.roost\\.io/engine", json_string("true"));
	data_set(sim->world, "cr.spec.starRocksFeSpec", sim_spec(MODEL_FE, start->in_secret));
	data_set(sim->world, "cr.spec.starRocksBeSpec", sim_spec(MODEL_BE, start->in_secret));
	for (int role = 0; role < ROLES; role++) {
		struct sim_role *r = &sim->role[role];
		r->image = r->right_image = "i:1.0.0";
		r->conf = r->right_conf = role == MODEL_FE ? start->fe_conf : start->be_conf;
		r->key = "right";
	}
	sim_settle(sim);
	assert_null(sim->violation);
	assert_int_equal(sim_current(sim, MODEL_FE) + sim_current(sim, MODEL_BE), ROLES * PODS);
	return sim;
}

static inline struct sim *sim_clone(const struct sim *from)
{
	struct sim *sim = xmalloc(sizeof(*sim));
	*sim = *from;
	sim->world = json_deep_copy(from->world);
	sim->revisions = json_deep_copy(from->revisions);
	sim->secrets = json_deep_copy(from->secrets);
	return sim;
}

static inline void sim_free(struct sim *sim)
{
	json_decref(sim->world);
	json_decref(sim->revisions);
	json_decref(sim->secrets);
	free(sim);
}

#endif
