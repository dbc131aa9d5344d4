#include "operator/plan/change/defaults.h"

#include <string.h>

#include "lib/data/json.h"
#include "lib/kube/login.h"
#include "operator/model/live.h"
#include "operator/plan/change/level.h"
#include "operator/plan/everyday/root.h"

const json_t *step_running_spec(const struct step *s, enum model_role role)
{
	const json_t *live = step_live(s, RENDER_ROLE_SET(role));
	if (live)
		return data_get(live, "spec.template.spec");
	DATA_EACH(pod, json_object_get(s->world, "pods"))
		if (step_ordinal(s, role, pod) >= 0 && data_get(pod, "spec.containers"))
			return data_get(pod, "spec");
	return NULL;
}

bool step_image_changes(const struct step *s, enum model_role role)
{
	const char *image = step_live_image(s, role);
	return image && s->m->part[role].present && strcmp(image, s->m->part[role].image) != 0;
}

const json_t *step_running_variable(const struct step *s, enum model_role role, const char *name)
{
	return model_variable(step_running_spec(s, role), MODEL_ROLE_NAME[role], name);
}

/* An earlier operator may have begun the rollout of the new image, during `helm upgrade`. Such pods catch up when TLS begins. */
static bool restarts_anyway(const struct step *s, enum model_role role)
{
	return step_image_changes(s, role) ||
	       (step_running_variable(s, MODEL_FE, "ROOST_OPEN_ROOT") &&
	        kube_login_tls_mode(s->m->cr) != TLS_OFF &&
	        !step_running_variable(s, role, "ROOST_TLS_DIR"));
}

static bool gets_variable(const struct step *s, enum model_role role, const char *name)
{
	return !step_running_spec(s, role) || restarts_anyway(s, role) ||
	       step_running_variable(s, role, name);
}

static bool registers_by_token(const struct step *s, enum model_role role)
{
	return s->m->engine && role != MODEL_FE &&
	       (data_is(s->m->cr, "spec.workerRegistration", "Token") ||
	        gets_variable(s, role, "ROOST_FE_HTTP_PORT"));
}

static bool has_spreading(const json_t *spec)
{
	return data_get(spec, "affinity.podAntiAffinity") ||
	       data_get(spec, "topologySpreadConstraints");
}

/* Running pods that are spread have the default already, or restart anyway because the manifest has dropped its own rule. */
static bool spreads(const struct step *s, enum model_role role)
{
	const json_t *running = step_running_spec(s, role);
	return role != MODEL_CN && !has_spreading(s->m->part[role].spec) &&
	       (!running || restarts_anyway(s, role) || has_spreading(running));
}

/* FEs also restart when they are first given the password, which may be after the new image. Default TLS follows from this. */
static bool closes_root(const struct step *s)
{
	return s->m->engine && step_root_has_password(s->m) &&
	       (gets_variable(s, MODEL_FE, "ROOST_OPEN_ROOT") ||
	        !step_running_variable(s, MODEL_FE, "MYSQL_PWD"));
}

void step_pod_defaults(const struct step *s, enum model_role role, struct model_cluster *m)
{
	m->part[role].spread = spreads(s, role);
	m->part[role].by_token = registers_by_token(s, role);
	m->part[role].closes_root = role == MODEL_FE && closes_root(s);
}
