#include "operator/plan/change/config_copy.h"

#include <string.h>

#include "lib/data/json.h"
#include "operator/model/data_paths.h"
#include "operator/plan/change/repair.h"

#define INFIX "-conf-"
#define POD_SPEC "spec.template.spec"

struct conf {
	struct model_file file;
	bool copied; /* False with configRestartPolicy: Never */
	/* The text of a ConfigMap's file, or the digest of a Secret's. NULL: the file does not exist, or is not copied. */
	const char *content;
};

/* Returns false if the role has no configuration file. */
static bool conf_of(const struct step *s, enum model_role role, struct conf *ret)
{
	const struct model_part *p = &s->m->part[role];
	const json_t *seen =
		json_object_get(data_get(s->world, "conf_file"), MODEL_ROLE_NAME[role]);
	const char *text = data_text(data_get(s->world, "conf"), MODEL_ROLE_NAME[role]);
	*ret = (struct conf){ .copied = step_restarts_on_change(s->m, role) };
	if (!model_conf_file(p, role, &ret->file))
		return false;
	if (!ret->copied)
		return true;
	ret->content = data_get_str(seen, ret->file.secret ? "digest" : "text");
	if (!ret->content && *text && model_is_conf_map(p, &ret->file))
		ret->content = text;
	return true;
}

/* A change of StarRocks' dynamic settings restarts no pod, yet a pod that restarts must find it. So its copy is mutable. */
static bool is_immutable(const struct step *s, const struct conf *c)
{
	return s->m->engine || c->file.secret;
}

static char *name_for(const struct step *s, const struct conf *c, const json_t *set)
{
	char digest[17];
	_cleanup_json_ json_t *all =
		json_pack("[b, b, s, s, s]", c->file.secret, is_immutable(s, c), c->file.name,
	                  c->file.key, c->content);
	step_digest(all, digest);
	return xasprintf("%s" INFIX "%s", data_text(set, "metadata.name"), digest);
}

/* ---- the volume ---- */
static const char *source_name(const json_t *source, bool secret)
{
	return data_text(source, secret ? "secret.name" : "configMap.name");
}

static const json_t *volume_with_copy(const json_t *pod_spec)
{
	DATA_EACH(volume, data_get(pod_spec, "volumes")) {
		const json_t *copy = data_get(volume, "projected.sources.1");
		const json_t *own = data_get(volume, "projected.sources.0");
		if ((data_get(own, "configMap.optional") || data_get(own, "secret.optional")) &&
		    strstr(source_name(copy, data_get(copy, "secret")), INFIX))
			return volume;
	}
	return NULL;
}

const char *step_copy_in(const json_t *pod_spec)
{
	const json_t *copy = data_get(volume_with_copy(pod_spec), "projected.sources.1");
	return copy ? source_name(copy, data_get(copy, "secret")) : NULL;
}

/* Returns the name of the pod's copy of this file, or NULL. */
static const char *copy_of(const struct conf *c, const json_t *pod_spec)
{
	const json_t *source = data_get(volume_with_copy(pod_spec), "projected.sources.0");
	return strcmp(source_name(source, c->file.secret), c->file.name) == 0
	               ? step_copy_in(pod_spec)
	               : NULL;
}

/* A later source hides a file of an earlier one. Both are optional, so pods start with either of them. */
static void mount_copy(const struct conf *c, const char *copy, json_t *set)
{
	const char *kind = c->file.secret ? "secret" : "configMap";
	DATA_EACH(volume, data_get(set, POD_SPEC ".volumes")) {
		const json_t *source = json_object_get(volume, kind);
		if (!data_is(source, c->file.secret ? "secretName" : "name", c->file.name))
			continue;
		json_object_set_new(volume, "projected",
		                    json_pack("{s:[{s:{s:s, s:b}}, {s:{s:s, s:b}}], s:O*}",
		                              "sources", kind, "name", c->file.name, "optional",
		                              true, kind, "name", copy, "optional", true,
		                              "defaultMode", data_get(source, "defaultMode")));
		json_object_del(volume, kind);
	}
}

/* ---- which copy ---- */
static bool is_proven(const struct step *s, const char *copy)
{
	DATA_EACH(pod, json_object_get(s->world, "pods"))
		if (step_pod_ready(pod) &&
		    str_eqs(str_of(step_copy_in(data_get(pod, "spec"))), copy))
			return true;
	return false;
}

/* Returns whether a restart with the current file instead of the copy would change nothing. */
static bool is_valid(const struct step *s, enum model_role role, const struct conf *c,
                     const json_t *set, const char *copy)
{
	const json_t *map = step_live_kind(s, "ConfigMap", copy);
	autofree char *exact = c->content ? name_for(s, c, set) : NULL;
	if (!exact || strcmp(exact, copy) == 0)
		return true;
	if (c->file.secret)
		return false;
	const char *text = json_string_value(json_object_get(data_get(map, "data"), c->file.key));
	/* A line that is not a setting can also keep a pod from starting. */
	if (!text || (data_get_bool(map, "immutable", false) && step_has_broken_pod(s, role) &&
	              !is_proven(s, copy)))
		return false;
	return step_same_settings(s, role, str_of(text), str_of(c->content));
}

/* A StatefulSet that is recreated around its pods keeps the copy that they mount. */
static char *copy_for_new_set(const struct step *s, enum model_role role, const struct conf *c,
                              const json_t *set)
{
	bool direct = false;
	DATA_EACH(pod, json_object_get(s->world, "pods")) {
		if (role == MODEL_CN || data_get(pod, "metadata.deletionTimestamp") ||
		    !data_is(pod, "metadata.labels.app\\.starrocks\\.ownerreference/name",
		             data_text(set, "metadata.name")))
			continue;
		const char *copy = copy_of(c, data_get(pod, "spec"));
		if (copy && is_valid(s, role, c, set, copy))
			return xstrdup(copy);
		direct |= !copy;
	}
	return direct || !c->content ? NULL : name_for(s, c, set);
}

/* STEP_LASTING is recorded even in a StatefulSet that is otherwise unchanged. */
static void note_lasting(struct step *s, const json_t *live, const json_t *desired)
{
	const char *digest = data_get_str(desired, STEP_LASTING_PATH);
	if (!digest || data_is(live, STEP_LASTING_PATH, digest))
		return;
	json_array_append_new(s->writes, json_pack("{s:s, s:s, s:s, s:s, s:s, s:s}", "verb",
	                                           "annotate", "kind", data_text(live, "kind"),
	                                           "name", data_text(live, "metadata.name"), "uid",
	                                           data_text(live, "metadata.uid"), "key",
	                                           STEP_LASTING, "value", digest));
}

/* A template gets its first copy only when it changes anyway, so adoption and an operator upgrade restart nothing. */
bool step_configure(struct step *s, enum model_role role, const json_t *live, json_t *desired,
                    bool renew)
{
	struct conf c;
	const bool has_file = conf_of(s, role, &c);
	const json_t *running = data_get(live, POD_SPEC);
	const char *kept = has_file ? copy_of(&c, running) : NULL;
	const bool outdated =
		step_copy_in(running) && !(kept && is_valid(s, role, &c, desired, kept));
	step_config(s, role, live, desired);
	if (step_only_renewed(s, role, renew || outdated ? NULL : live, desired)) {
		note_lasting(s, live, desired);
		return false;
	}
	if (!has_file)
		return true;
	autofree char *copy = NULL;
	if (!live)
		copy = copy_for_new_set(s, role, &c, desired);
	else if (c.content && (outdated || step_rendering_changes(desired, live)))
		copy = name_for(s, &c, desired);
	else if (kept && (c.copied || !step_rendering_changes(desired, live)))
		copy = xstrdup(kept);
	if (copy)
		mount_copy(&c, copy, desired);
	return true;
}

/* ---- the objects ---- */
static json_t *config_map(const struct step *s, const struct conf *c, const char *name,
                          const json_t *set)
{
	json_t *map = json_pack("{s:s, s:s, s:{s:s, s:s, s:{s:s, s:s}, s:o}, s:b}", "apiVersion",
	                        "v1", "kind", "ConfigMap", "metadata", "name", name, "namespace",
	                        s->m->ns, "labels", "app.starrocks.ownerreference/name", s->m->name,
	                        STEP_COPY_LABEL, data_text(set, "metadata.name"), "ownerReferences",
	                        json_deep_copy(data_get(set, "metadata.ownerReferences")),
	                        "immutable", is_immutable(s, c));
	if (map && !c->file.secret)
		json_object_set_new(map, "data", json_pack("{s:s}", c->file.key, c->content));
	return map;
}

static json_t *add_write(struct step *s, const char *verb, const char *kind, const char *name,
                         const json_t *set)
{
	json_t *write = json_pack(
		"{s:s, s:s, s:s, s:o}", "verb", verb, "kind", kind, "name", name, "for",
		json_sprintf("%s/%s", data_text(set, "kind"), data_text(set, "metadata.name")));
	json_array_append_new(s->writes, write);
	return write;
}

/* The copy of a Secret's file is a Secret. An empty ConfigMap of the same name owns it, because the operator may neither watch nor
 * delete Secrets. */
void step_want_copy(struct step *s, enum model_role role, const json_t *set)
{
	struct conf c;
	const char *name = conf_of(s, role, &c) ? copy_of(&c, data_get(set, POD_SPEC)) : NULL;
	const json_t *live = name ? step_live_kind(s, "ConfigMap", name) : NULL;
	/* A role that is switched to Never keeps its template. Without the copy, its pods see the user's file. */
	if (live && !c.copied && step_is_ours(s, live))
		step_delete(s, "ConfigMap", live);
	if (!name || !c.content || !is_valid(s, role, &c, set, name))
		return;
	_cleanup_json_ json_t *map = config_map(s, &c, name, set);
	if (!map)
		return;
	if (!live || (!data_get_bool(live, "immutable", false) &&
	              !json_equal(data_get(live, "data"), data_get(map, "data"))))
		json_object_update_new(add_write(s, "apply", "ConfigMap", name, set),
		                       json_pack("{s:O, s:b}", "object", map, "new", !live));
	autofree char *secret = xasprintf("Secret/%s", name);
	if (c.file.secret && (!live || !json_object_get(data_get(s->world, "applied"), secret)))
		json_object_update_new(add_write(s, "copy_secret", "Secret", name, set),
		                       json_pack("{s:s, s:s, s:s}", "source", c.file.name, "key",
		                                 c.file.key, "digest", c.content));
}

static bool is_needed(const struct step *s, const char *name)
{
	DATA_EACH(write, s->writes) {
		const char *copy = step_copy_in(data_get(write, "object." POD_SPEC));
		if (copy && strcmp(copy, name) == 0)
			return true;
	}
	return false;
}

void step_collect_copies(struct step *s)
{
	DATA_EACH(name, json_object_get(s->world, "unused_copies")) {
		const json_t *live = step_live_kind(s, "ConfigMap", data_str(name).p);
		if (live && step_is_ours(s, live) && !is_needed(s, data_str(name).p))
			step_delete(s, "ConfigMap", live);
	}
}
