/* Helpers for the passes of a reconciliation: reading the observed state, reporting, and adding or removing desired objects. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/data/json.h"
#include "lib/kube/kinds.h"
#include "operator/plan/change/config_copy.h"
#include "operator/plan/change/data_volumes.h"
#include "operator/plan/change/defaults.h"
#include "operator/plan/change/ports.h"

enum { FE_FRESH_MS = 30000 };

/* ---- reading the world ---- */
const json_t *step_live_kind(const struct step *s, const char *kind, const char *name)
{
	autofree char *key = xasprintf("%s/%s", kind, name);
	return json_object_get(json_object_get(s->world, "objects"), key);
}

const json_t *step_live(const struct step *s, enum render_object what)
{
	autofree char *name = render_object_name(s->m->name, what);
	return step_live_kind(s, render_object_kind(what)->kind, name);
}

int64_t step_live_replicas(const struct step *s, enum model_role role, int64_t absent)
{
	const json_t *live = step_live(s, RENDER_ROLE_SET(role));
	int64_t n = 0;
	size_t i;
	const json_t *pod;
	if (live)
		return data_get_int(live, "spec.replicas", 1);
	json_array_foreach(json_object_get(s->world, "pods"), i, pod)
	{
		int64_t ordinal = role == MODEL_CN ? -1 : step_ordinal(s, role, pod);
		n = ordinal >= n ? ordinal + 1 : n;
	}
	return n > 0 ? n : absent;
}

bool step_is_ours(const struct step *s, const json_t *live)
{
	size_t i;
	const json_t *o;
	json_array_foreach(data_get(live, "metadata.ownerReferences"), i, o)
	{
		const char *uid = data_get_str(o, "uid");
		if (uid && strcmp(uid, s->m->uid) == 0)
			return true;
	}
	return false;
}

enum model_role step_pod_role(const struct step *s, const json_t *pod)
{
	const char *component =
		data_get_str(pod, "metadata.labels.app\\.kubernetes\\.io/component");
	for (int r = 0; component && r < MODEL_ROLES; r++)
		if (strcmp(component, MODEL_ROLE_NAME[r]) == 0)
			return (enum model_role)r;
	(void)s;
	return MODEL_ROLES;
}

bool step_pod_ready(const json_t *pod)
{
	size_t i;
	const json_t *c;
	if (data_get_str(pod, "metadata.deletionTimestamp"))
		return false;
	json_array_foreach(data_get(pod, "status.conditions"), i, c)
	{
		const char *type = data_get_str(c, "type");
		const char *status = data_get_str(c, "status");
		if (type && status && strcmp(type, "Ready") == 0)
			return strcmp(status, "True") == 0;
	}
	return false;
}

const json_t *step_fe(const struct step *s)
{
	const json_t *fe = json_object_get(s->world, "fe");
	if (!data_get_bool(fe, "ok", false) ||
	    s->now_ms - data_get_int(fe, "at_ms", 0) > FE_FRESH_MS)
		return NULL;
	return fe;
}

/* ---- saying things ---- */
void step_trouble(struct step *s, const char *reason, const char *fmt, ...)
{
	va_list ap;
	if (s->reason[0])
		return;
	snprintf(s->reason, sizeof(s->reason), "%s", reason);
	va_start(ap, fmt);
	vsnprintf(s->message, sizeof(s->message), fmt, ap);
	va_end(ap);
}

void step_wait(struct step *s, const char *fmt, ...)
{
	va_list ap;
	if (s->waiting[0])
		return;
	va_start(ap, fmt);
	vsnprintf(s->waiting, sizeof(s->waiting), fmt, ap);
	va_end(ap);
}

void step_requeue(struct step *s, int64_t ms)
{
	if (s->requeue_ms == 0 || ms < s->requeue_ms)
		s->requeue_ms = ms;
}

void step_ask(struct step *s, int64_t ms)
{
	if (s->ask_ms == 0 || ms < s->ask_ms)
		s->ask_ms = ms;
}

void step_delete(struct step *s, const char *kind, const json_t *live)
{
	/* KEDA writes a ScaledObject's status at every poll, so its version is often out of date. */
	const char *version = str_eqs(str_of(kind), KUBE_SCALED_OBJECT.kind)
	                              ? NULL
	                              : data_get_str(live, "metadata.resourceVersion");
	json_array_append_new(s->writes,
	                      json_pack("{s:s, s:s, s:s*, s:s*, s:s*}", "verb", "delete", "kind",
	                                kind, "name", data_get_str(live, "metadata.name"), "uid",
	                                data_get_str(live, "metadata.uid"), "version", version));
}

/* ---- objects ---- */
bool step_up_to_date(const struct step *s, const json_t *desired, const json_t *live)
{
	char digest[17], live_digest[17];
	autofree char *key = xasprintf("%s/%s", data_get_str(desired, "kind"),
	                               data_get_str(desired, "metadata.name"));
	const json_t *applied = json_object_get(json_object_get(s->world, "applied"), key);
	const char *was = data_get_str(applied, "desired");
	const char *was_live = data_get_str(applied, "live");
	if (!live || !was || !was_live)
		return false;
	step_desired_digest(desired, digest);
	if (strcmp(digest, was) != 0)
		return false;
	step_live_digest(desired, live, live_digest);
	return strcmp(live_digest, was_live) == 0;
}

static bool ignored(const json_t *live)
{
	const char *v = data_get_str(live, "metadata.annotations.starrocks\\.com/ignored");
	return v && strcmp(v, "true") == 0;
}

static enum model_role set_role(enum render_object what)
{
	for (int r = 0; r < MODEL_ROLES; r++)
		if (what == RENDER_ROLE_SET(r))
			return (enum model_role)r;
	return MODEL_ROLES;
}

/* A StatefulSet that exists is rendered from the storage that it can have. */
static int render_possible(struct step *s, enum render_object what, const json_t *live,
                           const struct render_values *values, json_t **ret, struct err *err)
{
	struct model_cluster m = *s->m;
	enum model_role role = what == RENDER_OBSERVER_SET ? MODEL_FE : set_role(what);
	_cleanup_json_ json_t *wanted = NULL, *possible = NULL;
	if (role == MODEL_FE || role == MODEL_BE) {
		wanted = step_data_volumes(s, role, live);
		possible = live ? step_storage(s, role, live, wanted) : json_incref(wanted);
		m.part[role].volumes = possible;
	}
	if (set_role(what) != MODEL_ROLES)
		step_pod_defaults(s, role, &m);
	return render_object(&m, what, values, s->options, ret, err);
}

void step_want_as(struct step *s, enum render_object what, const struct render_values *values)
{
	struct err err = ERR_INIT;
	const json_t *live = step_live(s, what);
	_cleanup_json_ json_t *desired = NULL;
	if (step_refused(s, render_object_kind(what)->kind))
		return;
	if (live && data_get_str(live, "metadata.deletionTimestamp")) {
		step_wait(s, "%s %s is being deleted", render_object_kind(what)->kind,
		          data_get_str(live, "metadata.name"));
		return;
	}
	if (render_possible(s, what, live, values, &desired, &err) < 0) {
		step_trouble(s, "InvalidSpec", "%s", err.msg);
		if (live && set_role(what) != MODEL_ROLES && step_is_ours(s, live) &&
		    !ignored(live))
			step_scale(s, live, values->replicas);
		return;
	}
	const char *kind = render_object_kind(what)->kind;
	const char *name = data_get_str(desired, "metadata.name");
	if (live && !step_is_ours(s, live)) {
		step_trouble(s, "NameTaken",
		             "%s %s exists and is not owned by this cluster; delete or rename it",
		             kind, name);
		return;
	}
	bool upstreams = data_get_bool(live, "upstream", false);
	enum model_role role = set_role(what);
	if (ignored(live))
		return;
	if (what == RENDER_FE_SERVICE)
		step_keep_fe_ports(s, live, desired);
	bool held = (what == RENDER_OBSERVER_SET && !step_shape_observers(s, live, desired)) ||
	            (role != MODEL_ROLES && !step_shape_set(s, role, live, desired));
	if (role != MODEL_ROLES || what == RENDER_OBSERVER_SET)
		step_want_copy(s, role == MODEL_ROLES ? MODEL_FE : role, held ? live : desired);
	/* Fields that upstream's operator signed become ours first: what the apply leaves out then goes. That
	 * restarts nothing and waits for nothing. */
	if (upstreams)
		json_array_append_new(s->writes, json_pack("{s:s, s:s, s:s, s:s*}", "verb", "adopt",
		                                           "kind", kind, "name", name, "uid",
		                                           data_get_str(live, "metadata.uid")));
	if (held || (!upstreams && step_up_to_date(s, desired, live)))
		return;
	json_t *write = json_pack("{s:s, s:s, s:s}", "verb", "apply", "kind", kind, "name", name);
	json_object_set_new(write, "object", TAKE_PTR(desired));
	if (live)
		json_object_set_new(
			write, "seen",
			json_pack("{s:s*, s:I}", "uid", data_get_str(live, "metadata.uid"),
		                  "generation",
		                  (json_int_t)data_get_int(live, "metadata.generation", 0)));
	else
		json_object_set_new(write, "new", json_true());
	json_array_append_new(s->writes, write);
	/* The template may be what the API server rejects. */
	if (live && role != MODEL_ROLES && json_object_get(s->world, "problem") &&
	    step_template_differs(json_object_get(write, "object"), live))
		step_scale(s, live, values->replicas);
}

void step_want(struct step *s, enum render_object what, int64_t replicas)
{
	step_want_as(s, what, &(struct render_values){ .replicas = replicas });
}

void step_unwanted(struct step *s, enum render_object what)
{
	const json_t *live = step_live(s, what);
	if (live && step_is_ours(s, live) && !ignored(live) &&
	    !data_get_str(live, "metadata.deletionTimestamp"))
		step_delete(s, render_object_kind(what)->kind, live);
}
