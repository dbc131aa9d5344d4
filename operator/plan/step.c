#include "operator/plan/step.h"

#include <errno.h>
#include <string.h>

#include "lib/data/json.h"
#include "operator/plan/change/config_copy.h"
#include "operator/plan/change/data_volumes.h"
#include "operator/plan/change/level.h"
#include "operator/plan/everyday/lost.h"
#include "operator/plan/everyday/restore.h"
#include "operator/plan/everyday/root.h"
#include "operator/plan/everyday/tls.h"
#include "operator/plan/step_priv.h"

enum { TOKEN_CHECK_MS = 60000 };

/* ---- roles ---- */
static bool rolled_out(const struct step *s, enum model_role role)
{
	const json_t *live = step_live(s, RENDER_ROLE_SET(role));
	int64_t n = data_get_int(live, "spec.replicas", 1);
	return live &&
	       data_get_int(live, "status.observedGeneration", -1) >=
	               data_get_int(live, "metadata.generation", 0) &&
	       data_get_int(live, "status.updatedReplicas", 0) >= n &&
	       data_get_int(live, "status.readyReplicas", 0) >= n;
}

/* BE and CN start after the first FE that serves. */
static bool fe_serves(struct step *s)
{
	size_t i;
	const json_t *pod;
	if (s->m->wait_for_full_rollout)
		return rolled_out(s, MODEL_FE);
	json_array_foreach(json_object_get(s->world, "pods"), i, pod)
	{
		if (step_pod_role(s, pod) == MODEL_FE && step_pod_ready(pod))
			return true;
	}
	return false;
}

/* What already runs is never taken back by this. */
static bool waits_for_fe(const struct step *s, enum model_role role)
{
	const json_t *set = step_live(s, RENDER_ROLE_SET(role));
	if (role == MODEL_FE || s->fe_was_up || s->everyday.hibernating)
		return false;
	return !set || (role == MODEL_BE && step_live_replicas(s, role, 0) == 0);
}

/* The backends' set is made at once, empty, so that what the server has against it is told at once. Not so where it
 * would make pods go that have lost their set, and not for compute nodes, which may still run in upstream's set. */
static void plan_role(struct step *s, enum model_role role)
{
	int64_t (*const replicas[])(struct step *) = { step_fe_replicas, step_be_replicas,
		                                       step_cn_replicas };
	enum render_object first = RENDER_ROLE_FIRST(role);
	bool waits = waits_for_fe(s, role);
	if (waits)
		step_wait(s, "the first FE must be ready before %s starts", MODEL_ROLE_NAME[role]);
	if (waits && (role == MODEL_CN || step_live_replicas(s, role, 0) > 0)) {
		/* What is there, upstream's perhaps, is taken over meanwhile. */
		for (unsigned i = 0; i < 2; i++)
			if (step_live(s, first + i))
				step_want(s, first + i, 0);
		return;
	}
	s->replicas[role] = waits ? 0 : step_rest_replicas(s, role);
	if (s->replicas[role] < 0)
		s->replicas[role] = replicas[role](s);
	if (role == MODEL_FE && s->m->dr.running)
		s->replicas[role] = 1;
	step_want(s, first, 0);
	step_want(s, (enum render_object)(first + 1), 0);
	step_want(s, RENDER_ROLE_SET(role), s->replicas[role]);
}

static void remove_role(struct step *s, enum model_role role)
{
	enum render_object first = RENDER_ROLE_FIRST(role);
	if (!step_live(s, RENDER_ROLE_SET(role)) && !step_live(s, first) &&
	    !step_live(s, (enum render_object)(first + 1)))
		return;
	if (role == MODEL_FE) {
		step_trouble(s, "FeSpecRemoved",
		             "spec.starRocksFeSpec was removed while the cluster lives; the FE is "
		             "kept as it is: put the field back, or delete the cluster");
		return;
	}
	if (role == MODEL_BE && !step_be_removable(s))
		return;
	step_unwanted(s, RENDER_ROLE_SET(role));
	step_unwanted(s, first);
	step_unwanted(s, (enum render_object)(first + 1));
}

/* Upstream ran compute nodes as a StatefulSet of the same name: it goes once the Deployment carries. */
static void retire_cn_set(struct step *s)
{
	autofree char *name = render_object_name(s->m->name, RENDER_CN_SET);
	const json_t *old = step_live_kind(s, "StatefulSet", name);
	const json_t *now = step_live(s, RENDER_CN_SET);
	if (!old || !now || !step_is_ours(s, old) ||
	    data_get_str(old, "metadata.deletionTimestamp"))
		return;
	int64_t ready = data_get_int(now, "status.availableReplicas", 0);
	if (ready >= data_get_int(now, "spec.replicas", 1) &&
	    ready >= data_get_int(old, "status.readyReplicas", 0))
		step_delete(s, "StatefulSet", old);
	else
		step_wait(s, "compute nodes of Deployment %s take over from the StatefulSet", name);
}

/* Roost's engine asks for a token between its nodes. */
static void want_token(struct step *s)
{
	if (!s->m->engine)
		return;
	if (!data_get_bool(s->world, "token", false)) {
		autofree char *name = render_object_name(s->m->name, RENDER_TOKEN);
		json_array_append_new(s->writes, json_pack("{s:s, s:s, s:s}", "verb", "create",
		                                           "kind", "Secret", "name", name));
	}
	step_requeue(s, TOKEN_CHECK_MS);
}

static void plan_roles(struct step *s, enum step_recovery recovery)
{
	for (int r = 0; r < MODEL_ROLES; r++) {
		s->replicas[r] = -1;
		if (recovery == RECOVERY_RUNNING && r != MODEL_FE)
			continue;
		if (s->m->part[r].present && (r == MODEL_FE || s->m->part[MODEL_FE].present))
			plan_role(s, (enum model_role)r);
		else if (!s->m->part[r].present)
			remove_role(s, (enum model_role)r);
	}
	if (!s->m->part[MODEL_FE].present)
		step_trouble(s, "FeSpecMissing",
		             "spec.starRocksFeSpec is missing: a cluster needs an FE");
}

/* Nothing scales a cluster that sleeps; the number in the CR is what it wakes up to. */
static void want_hpa(struct step *s)
{
	if (render_wanted(s->m, RENDER_CN_HPA) && !s->everyday.hibernating)
		step_want(s, RENDER_CN_HPA, 0);
	else
		step_unwanted(s, RENDER_CN_HPA);
}

/* ---- the order ----
 *
 * Writes are carried out, and statements sent, in the order in which they were said; of troubles and of what is waited for the
 * first one is told. So what others need comes first, and what matters less comes later. */

static void plan_objects(struct step *s)
{
	/* Pods of Roost's engine mount both. */
	step_root_secret(s);
	want_token(s);
	/* One FE alone restores a catalog: who else may be there follows from it. */
	enum step_recovery recovery = step_recovery(s);
	if (recovery == RECOVERY_BLOCKED)
		return;
	/* BE and CN read this. */
	s->fe_was_up = fe_serves(s) && recovery == RECOVERY_NONE;
	/* Whose image waits for whose: a set is shaped by it. */
	step_order(s);
	/* FE, BE, CN: nobody starts before whom it registers with. */
	plan_roles(s, recovery);
	/* It scales the set that was just wanted. */
	want_hpa(s);
	/* Machines before KEDA: while one is about to go, KEDA takes nothing away. */
	step_nodes(s);
	step_replace_detached(s);
	step_keda(s);
	/* Upstream's set of compute nodes goes after the Deployment was wanted. */
	if (s->m->part[MODEL_CN].present)
		retire_cn_set(s);
	if (recovery != RECOVERY_NONE)
		return;
	/* They follow an FE that serves. */
	step_observers(s);
	/* Proxy, Ingress and budgets lead to, or guard, what is there by now. */
	step_extras(s);
}

static void run_passes(struct step *s, struct model_cluster *m)
{
	/* What a person switched changes what every later pass wants. */
	step_switches(s);
	if (s->everyday.hibernating)
		m->proxy.replicas = 0;
	/* The model's number of backends, before anything is made of the model. */
	step_scale_backends(s, m);
	step_find_autoscaler(s, m);
	plan_objects(s);
	step_classless_claim(s);
	/* After the sets were written, so that replacements get the new template. */
	step_lost(s);
	/* Dead nodes are forgotten after the statements of those that leave in order. */
	step_ghosts(s);
	/* What waits for another role's image is told only when nothing else is awaited. */
	step_tell_order(s);
	/* A pod goes out of service after its set was written: the set then makes another one of the new template. */
	step_fence(s);
	/* Troubles with asking the FE, after those of its objects: without them there is none to ask. */
	step_password(s);
	step_tls(s);
	step_sql_user(s);
	step_queue(s);
	step_not_built(s);
	step_pause_misdirected(s);
	step_collect_copies(s);
	/* Last of all that writes: it takes away what the others said. */
	step_pause(s);
}

/* Conditions tell of every pass, so they come after all; the parts add to what is there, and what is new in the whole is an
 * Event even while the cluster is paused. */
static json_t *status_of(struct step *s)
{
	json_t *tls = step_tls_next(s);
	json_t *status = step_status(s);
	if (tls)
		json_object_set_new(status, "tls", tls);
	json_t *root = data_get(s->m->cr, "status.rootPasswordSecret");
	if (root)
		json_object_set(status, "rootPasswordSecret", root);
	json_t *level = step_level_status(s);
	if (level)
		json_object_set_new(status, "featureLevel", level);
	step_data_status(s, status);
	step_extras_status(s, status);
	step_members_status(s, status);
	step_rest_status(s, status);
	step_transitions(s, status);
	return status;
}

/* ---- the step ---- */
static json_t *plan_of(struct step *s, json_t *status)
{
	json_t *plan = json_pack("{s:o, s:o, s:o, s:o}", "writes", s->writes, "intents", s->intents,
	                         "events", s->events, "status", status ? status : json_object());
	if (s->requeue_ms)
		json_object_set_new(plan, "requeue_ms", json_integer(s->requeue_ms));
	if (s->ask_ms)
		json_object_set_new(plan, "ask_ms", json_integer(s->ask_ms));
	const struct step_everyday *e = &s->everyday;
	if (s->members.want_replication || s->change.want_health || e->want_queue)
		json_object_set_new(plan, "want",
		                    json_pack("{s:b, s:b, s:b, s:b}", "replication",
		                              s->members.want_replication, "health",
		                              s->change.want_health, "queue", e->want_queue,
		                              "queue_on", e->want_queue_on));
	if (json_object_get(plan, "want") && step_allows_below(s))
		data_set(plan, "want.below", json_true());
	if (s->members.want_tables_on)
		data_set(plan, "want.tables_on", json_integer(s->members.want_tables_on));
	return plan;
}

static void take_conf(struct model_cluster *m, const json_t *world)
{
	for (int r = 0; r < MODEL_ROLES; r++) {
		const char *text = data_get_str(json_object_get(world, "conf"), MODEL_ROLE_NAME[r]);
		if (m->part[r].present)
			model_set_conf(m, (enum model_role)r, str_of(text));
	}
}

void step_cluster_defaults(const json_t *world, struct model_cluster *m)
{
	const struct step s = { .world = world, .m = m };
	step_root_begin(&s, m);
	m->tls = step_tls_wanted(&s);
}

int step_plan(const json_t *world, const struct render_options *options, json_t **ret_plan,
              struct err *err)
{
	_cleanup_(model_cluster_freep) struct model_cluster *m = NULL;
	_cleanup_json_ json_t *present = step_without_past_pods(world);
	struct step s = { .world = present,
		          .options = options,
		          .now_ms = data_get_int(world, "now_ms", 0),
		          .members = { .last_scale = -1 },
		          .change = { .held_by = { MODEL_ROLES, MODEL_ROLES, MODEL_ROLES } },
		          .writes = json_array(),
		          .intents = json_array(),
		          .events = json_array() };
	struct err why = ERR_INIT;
	if (!json_is_object(json_object_get(world, "cr"))) {
		json_decref(s.writes);
		json_decref(s.intents);
		json_decref(s.events);
		return err_set(err, -EINVAL, "the recorded world has no cr");
	}
	if (model_is_warehouse(json_object_get(world, "cr"))) {
		json_t *flat = step_warehouse(&s, &m);
		step_transitions(&s, flat);
		*ret_plan = plan_of(&s, flat);
		return 0;
	}
	if (model_cluster_decode(json_object_get(world, "cr"), &m, &why) < 0) {
		json_t *invalid = step_status_invalid(world, why.msg);
		step_transitions(&s, invalid);
		*ret_plan = plan_of(&s, invalid);
		return 0;
	}
	s.m = m;
	take_conf(m, world);
	if (m->deleting || model_says(m->cr, MODEL_RELEASED)) {
		/* Owner references clean up; the status of what goes, or is another's, is nobody's concern. */
		*ret_plan = plan_of(&s, json_deep_copy(json_object_get(m->cr, "status")));
		return 0;
	}
	step_cluster_defaults(present, m);
	step_tls_begin(&s, m);
	step_restore_begin(&s, m);
	run_passes(&s, m);
	*ret_plan = plan_of(&s, status_of(&s));
	json_t *machines = step_backend_machines(&s);
	if (machines)
		(void)data_set(*ret_plan, "want.zones", machines);
	return 0;
}
