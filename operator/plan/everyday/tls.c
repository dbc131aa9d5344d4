#include "operator/plan/everyday/tls.h"

#include "lib/data/json.h"
#include "lib/kube/login.h"
#include "operator/plan/change/defaults.h"

#define SECRET_SUFFIX "-roost-tls"

/* From this feature level on, the engine serves connectors and enforces the mode internal. */
enum { ASK_MS = 5000, FIRST_LEVEL = 21 };

/* Only a running operator renews the default certificate, so it has the longest lifetime that Apple's clients accept. */
enum { DEFAULT_DAYS = 825 };

/* The values of status.tls.mode. Nodes in adjacent modes can connect to each other, and so can nodes in any of the last three. */
enum stage { OFF, ALLOWED, PREFERRED, INTERNAL, REQUIRED };
static const char *const stage_names[] = { "off", "allowed", "preferred", KUBE_TLS_INTERNAL,
	                                   "required" };

static enum stage stage_named(const json_t *name)
{
	for (enum stage stage = ALLOWED; stage <= REQUIRED; stage++)
		if (str_eqs(data_str(name), stage_names[stage]))
			return stage;
	return OFF;
}

/* ---- the desired state ---- */
static bool configures_itself(const struct step *s)
{
	struct str conf = str_of(data_text(s->world, "conf.fe"));
	DATA_EACH(variable, s->m->part[MODEL_FE].env)
		if (data_is(variable, "name", "ROOST_TLS_MODE") ||
		    data_is(variable, "name", "ROOST_TLS_DIR"))
			return true;
	return model_conf_exact(conf, "roost_tls_mode").p ||
	       model_conf_exact(conf, "roost_tls_dir").p;
}

/* An existing cluster gets default TLS once all its nodes run an image that this operator has rolled out. */
static bool has_default(const struct step *s)
{
	if (!s->m->engine || !s->m->part[MODEL_FE].present || configures_itself(s))
		return false;
	return !step_running_spec(s, MODEL_FE) ||
	       step_running_variable(s, MODEL_FE, RENDER_CLEAR_TEXT_SCANS) ||
	       (step_running_variable(s, MODEL_FE, "ROOST_OPEN_ROOT") &&
	        data_get_int(s->m->cr, "status.featureLevel.level", 0) >= FIRST_LEVEL);
}

json_t *step_tls_wanted(const struct step *s)
{
	const json_t *given = data_get(s->m->cr, "spec.tls");
	if (data_get_bool(given, "allPorts", false) || data_get(given, "issue"))
		return s->m->engine ? json_deep_copy(given) : NULL;
	if (!has_default(s))
		return NULL;
	if (data_get(given, "secretName") && !s->m->part[MODEL_FE].ports.keystore)
		return json_deep_copy(given);
	return json_pack("{s:s+, s:{s:i}}", "secretName", s->m->name, SECRET_SUFFIX, "issue",
	                 "durationDays", DEFAULT_DAYS);
}

static enum stage goal_of(const struct step *s)
{
	return !s->m->tls ? OFF : data_get_bool(s->m->tls, "allPorts", false) ? REQUIRED : INTERNAL;
}

static json_t *settings(const struct step *s)
{
	const char *suffix = s->options->dns_suffix ? s->options->dns_suffix : "svc.cluster.local";
	autofree char *service = xasprintf("%s-fe-service.%s.%s", s->m->name, s->m->ns, suffix);
	return kube_login_certificate(s->m->tls, service);
}

/* ---- the pods' state ---- */
struct modes {
	size_t pods;
	enum stage least, most;
	bool ready;        /* Every FE and BE is ready. */
	bool other_secret; /* A pod mounts a different certificate than status.tls names. */
};

static void count_pods(const struct step *s, const json_t *pods, struct modes *all)
{
	DATA_EACH(pod, pods) {
		if (data_is(pod, "status.phase", "Failed") ||
		    data_is(pod, "status.phase", "Succeeded"))
			continue;
		const json_t *labels = data_get(pod, "metadata.labels");
		if (data_is(labels, "app\\.kubernetes\\.io/component", "fe-proxy"))
			continue;
		enum stage stage = stage_named(json_object_get(labels, RENDER_TLS_LABEL));
		all->pods++;
		all->least = stage < all->least ? stage : all->least;
		all->most = stage > all->most ? stage : all->most;
		all->ready &= step_pod_role(s, pod) == MODEL_CN || step_pod_ready(pod);
		DATA_EACH(volume, data_get(pod, "spec.volumes"))
			all->other_secret |= data_is(volume, "name", RENDER_TLS_VOLUME) &&
			                     !data_is(volume, "projected.sources.0.secret.name",
			                              data_text(s->m->cr, "status.tls.secretName"));
	}
}

static struct modes modes_of_pods(const struct step *s)
{
	struct modes all = { .least = REQUIRED, .ready = true };
	count_pods(s, json_object_get(s->world, "pods"), &all);
	count_pods(s, json_object_get(s->world, "warehouse_pods"), &all);
	return all;
}

/* ---- from one mode to the next ---- */
/* `tls` is stolen. */
static json_t *in_mode(json_t *tls, enum stage stage)
{
	json_object_set_new(tls, "mode", json_string(stage_names[stage]));
	if (stage != OFF)
		return tls;
	json_decref(tls);
	return NULL;
}

void step_tls_begin(const struct step *s, struct model_cluster *m)
{
	if (!m->tls || data_get(m->cr, "status.tls"))
		return;
	struct modes pods = modes_of_pods(s);
	json_t *tls = in_mode(settings(s), pods.pods ? pods.most : goal_of(s));
	if (tls)
		(void)data_set(m->cr, "status.tls", tls);
}

/* No running pod is restarted for a certificate that it could not use. */
static bool is_verified(struct step *s, const json_t *wanted)
{
	const json_t *check = data_get(s->world, "fe.certificate");
	bool current = json_equal(data_get(check, "of"), wanted);
	if (current && !data_get(check, "error"))
		return true;
	if (current)
		step_trouble(s, "TlsRefused", "spec.tls: %s", data_text(check, "error"));
	step_ask(s, ASK_MS);
	return false;
}

static bool any_fe_ready(const struct step *s)
{
	DATA_EACH(pod, json_object_get(s->world, "pods"))
		if (step_pod_role(s, pod) == MODEL_FE && step_pod_ready(pod))
			return true;
	return false;
}

static enum stage toward(enum stage stage, enum stage goal)
{
	if (stage >= PREFERRED && goal >= PREFERRED)
		return goal;
	if (stage > PREFERRED)
		return PREFERRED;
	return stage < goal ? stage + 1 : stage > goal ? stage - 1 : stage;
}

/* Nobody can add the user's CA to the operator's default Secret, so such certificates are exchanged while no node verifies one. */
static bool changes_authority(const struct step *s, const json_t *now, const json_t *wanted)
{
	autofree char *own = xasprintf("%s" SECRET_SUFFIX, s->m->name);
	return now && wanted &&
	       data_is(now, "secretName", own) != data_is(wanted, "secretName", own);
}

json_t *step_tls_next(struct step *s)
{
	const json_t *now = data_get(s->m->cr, "status.tls");
	if (data_get(s->world, "unissued"))
		step_trouble(s, "TlsRefused", "could not issue the nodes' certificate: %s",
		             data_text(s->world, "unissued"));
	if (s->everyday.paused || (!now && !s->m->tls))
		return json_deep_copy(now);
	enum stage stage = stage_named(data_get(now, "mode")), goal = goal_of(s);
	_cleanup_json_ json_t *wanted = settings(s);
	struct modes pods = modes_of_pods(s);
	/* A cluster that cannot start, perhaps because of a misspelled Secret, accepts a correction without verification. */
	bool serves = any_fe_ready(s), usable = wanted && (!serves || is_verified(s, wanted));
	bool rolled_out =
		!pods.pods || (pods.least == stage && pods.most == stage && !pods.other_secret);
	bool exchanges =
		changes_authority(s, now, wanted) && step_live(s, RENDER_FE_FOUNDED) && pods.pods;
	if (stage != goal || !rolled_out || exchanges) {
		step_wait(s, "TLS is being switched %s: the mode is %s", wanted ? "on" : "off",
		          stage_names[stage]);
		/* A warehouse's pods trigger no reconciliation of their cluster. */
		step_requeue(s, ASK_MS);
	}
	bool takes = usable && (!exchanges || (rolled_out && stage == ALLOWED));
	if (exchanges)
		goal = usable ? ALLOWED : stage;
	if (rolled_out && (stage > goal || (usable && pods.ready && serves)))
		stage = toward(stage, goal);
	if (!pods.pods && s->everyday.asleep)
		stage = goal;
	json_t *next = in_mode(json_deep_copy(takes ? wanted : now), stage);
	if ((next || now) && !json_equal(next, now))
		step_requeue(s, STEP_NOTED_MS);
	return next;
}
