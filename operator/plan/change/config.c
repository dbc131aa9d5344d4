/* Restarting pods whose configuration changed: a digest of what needs a restart becomes an annotation of the pod
 * template, but only once it differs from the one that the set was first seen with. So taking a set over, or a
 * new version of this program, restarts nobody. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/vec.h"
#include "lib/data/json.h"
#include "operator/plan/change/config_keys.h"
#include "operator/plan/step_priv.h"

#define FIRST "metadata.annotations.roost\\.io/config-first"
#define LATE "metadata.annotations.roost\\.io/config-late"
#define ENGINE_FIRST "metadata.annotations.roost\\.io/config-engine-first"
#define IN_TEMPLATE "spec.template.metadata.annotations.roost\\.io/config"

bool step_restarts_on_change(const struct model_cluster *m, enum model_role role)
{
	const char *policy = data_get_str(m->part[role].spec, "configRestartPolicy");
	return policy ? strcmp(policy, "OnChange") == 0 : m->engine;
}

/* ---- the digest ---- */
typedef VEC(char *) lines_t;

static int by_text(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

/* late: those keys alone, or all others, that need a restart. */
static void key_lines(enum model_role role, struct str text, bool late, lines_t *out)
{
	struct str rest = text, line;
	while (str_split(&rest, '\n', &line)) {
		line = str_trim(line);
		size_t n = 0;
		while (n < line.len && line.p[n] != '=' && line.p[n] != ':')
			n++;
		if (line.len == 0 || line.p[0] == '#' || n == line.len)
			continue;
		char *key = str_dup(str_trim((struct str){ line.p, n }));
		if (!step_key_is_dynamic(role, key) && step_key_came_late(role, key) == late) {
			struct str value = model_conf_value(text, key);
			vec_push(out, xasprintf("%s=%.*s", key, (int)value.len, value.p));
		}
		free(key);
	}
}

/* Order, comments and what takes effect without a restart do not count; the last of a key does. */
static json_t *keys_of(enum model_role role, struct str conf, bool late)
{
	lines_t lines = { 0 };
	json_t *list = json_array();
	key_lines(role, conf, late, &lines);
	if (lines.n > 0)
		qsort(lines.v, lines.n, sizeof(*lines.v), by_text);
	for (size_t i = 0; i < lines.n; i++) {
		if (i == 0 || strcmp(lines.v[i], lines.v[i - 1]) != 0)
			json_array_append_new(list, json_string(lines.v[i]));
	}
	for (size_t i = 0; i < lines.n; i++)
		free(lines.v[i]);
	vec_free(&lines);
	return list;
}

/* Keys that came late count once they differ from what the set was first seen with: knowing them restarts nobody. */
static void digest_of(enum model_role role, struct str conf, const char *late_first,
                      const char *mounts, char out[17])
{
	_cleanup_json_ json_t *list = keys_of(role, conf, false);
	_cleanup_json_ json_t *late = keys_of(role, conf, true);
	char late_now[17];
	step_digest(late, late_now);
	if (strcmp(late_now, late_first) != 0)
		json_array_append(list, late);
	if (mounts)
		json_array_append_new(list, json_string(mounts));
	step_digest(list, out);
}

static const char *mounts_of(const struct step *s, enum model_role role, const char *field)
{
	return data_get_str(json_object_get(s->world, field), MODEL_ROLE_NAME[role]);
}

/* Without the files that the engine reloads. */
static const char *lasting_mounts(const struct step *s, enum model_role role)
{
	const char *lasting = mounts_of(s, role, "lasting_mounts");
	return lasting ? lasting : mounts_of(s, role, "mounts");
}

static json_t *engine_values(enum model_role role, struct str conf)
{
	json_t *values = json_array();
	for (const char *const *key = step_engine_keys(role); *key; key++) {
		autofree char *value = str_dup(model_conf_value(conf, *key));
		json_array_append_new(values, json_string(value));
	}
	return values;
}

static json_t *settings_of(const struct step *s, enum model_role role, struct str conf)
{
	return json_pack("[o, o, o*]", keys_of(role, conf, false), keys_of(role, conf, true),
	                 s->m->engine ? engine_values(role, conf) : NULL);
}

bool step_same_settings(const struct step *s, enum model_role role, struct str a, struct str b)
{
	_cleanup_json_ json_t *of_a = settings_of(s, role, a), *of_b = settings_of(s, role, b);
	return json_equal(of_a, of_b);
}

/* ---- the annotations ---- */
/* What the pods carry at this path of the template: the template's, or, where the set was just made anew, a pod's. */
static const char *carried(const struct step *s, enum model_role role, const json_t *live,
                           const char *path)
{
	size_t i;
	const json_t *pod;
	const char *in_pod = path + strlen("spec.template.");
	if (live)
		return data_get_str(live, path);
	json_array_foreach(json_object_get(s->world, "pods"), i, pod)
	{
		const char *has = step_pod_role(s, pod) == role ? data_get_str(pod, in_pod) : NULL;
		if (has)
			return has;
	}
	return NULL;
}

/* What the late keys were first; of a set that is made anew around pods that carry them, nothing. */
static void late_first(const struct step *s, enum model_role role, struct str conf,
                       const json_t *live, const char *has, char out[17])
{
	const char *first = data_get_str(live, LATE);
	char with[17], lasting[17];
	if (!live && has) {
		digest_of(role, conf, "", mounts_of(s, role, "mounts"), with);
		digest_of(role, conf, "", lasting_mounts(s, role), lasting);
		first = strcmp(with, has) == 0 || strcmp(lasting, has) == 0 ? "none" : NULL;
	}
	_cleanup_json_ json_t *late = keys_of(role, conf, true);
	step_digest(late, out);
	if (first)
		snprintf(out, 17, "%s", first);
}

/* The last request stays in the template, so that removing the annotation restarts nothing. */
static void carry_restart(const struct step *s, enum model_role role, const json_t *live,
                          json_t *desired)
{
	const char *asked = data_get_str(s->world, "cr.metadata.annotations.roost\\.io/restart");
	asked = asked && *asked ? asked : carried(s, role, live, STEP_RESTART);
	if (asked)
		data_set(desired, STEP_RESTART, json_string(asked));
}

/* Records the first digest, and puts the current one into the pod template once they differ. A NULL `now` keeps both as they are. */
static void track_digest(const char *now, const char *has, const char *first_path,
                         const char *template_path, const json_t *live, json_t *desired)
{
	const char *first = data_get_str(live, first_path);
	if (!first)
		first = now;
	if (now && (has || strcmp(first, now) != 0))
		has = now;
	if (first)
		data_set(desired, first_path, json_string(first));
	if (has)
		data_set(desired, template_path, json_string(has));
}

/* These keys have a digest of their own, because adding them to the other would restart pods when the operator is upgraded. */
static void track_engine_keys(const struct step *s, enum model_role role, const char *conf,
                              bool restarts, const json_t *live, json_t *desired)
{
	const char *has = carried(s, role, live, STEP_ENGINE_CONFIG);
	const bool tracked = restarts && s->m->engine;
	char now[17];
	if (tracked) {
		_cleanup_json_ json_t *values = engine_values(role, str_of(conf ? conf : ""));
		step_digest(values, now);
	}
	track_digest(tracked ? now : NULL, has, ENGINE_FIRST, STEP_ENGINE_CONFIG, live, desired);
}

/* Earlier operators counted the files that the engine reloads. A set keeps such a digest until something else changes, which
 * STEP_LASTING shows. */
static void track_file(const struct step *s, enum model_role role, struct str conf, const char *has,
                       const json_t *live, json_t *desired)
{
	char late[17], all[17], lasting[17];
	late_first(s, role, conf, live, has, late);
	digest_of(role, conf, late, mounts_of(s, role, "mounts"), all);
	digest_of(role, conf, late, lasting_mounts(s, role), lasting);
	data_set(desired, LATE, json_string(late));
	bool unchanged = false;
	if (strcmp(all, lasting) != 0) {
		unchanged = strcmp(has ? has : data_text(live, FIRST), all) == 0 ||
		            data_is(live, STEP_LASTING_PATH, lasting);
		data_set(desired, STEP_LASTING_PATH, json_string(lasting));
	}
	track_digest(unchanged ? NULL : lasting, has, FIRST, IN_TEMPLATE, live, desired);
}

void step_config(struct step *s, enum model_role role, const json_t *live, json_t *desired)
{
	carry_restart(s, role, live, desired);
	const char *conf = data_get_str(json_object_get(s->world, "conf"), MODEL_ROLE_NAME[role]);
	const char *has = carried(s, role, live, IN_TEMPLATE);
	/* Without the ConfigMap nothing is known: pods that run are not restarted into that. */
	bool known = !s->m->part[role].conf_map || (conf && *conf);
	const bool restarts = step_restarts_on_change(s->m, role) && known;
	track_engine_keys(s, role, conf, restarts, live, desired);
	if (restarts) {
		track_file(s, role, str_of(conf ? conf : ""), has, live, desired);
		return;
	}
	track_digest(NULL, has, FIRST, IN_TEMPLATE, live, desired);
	if (data_get_str(live, LATE))
		data_set(desired, LATE, json_string(data_get_str(live, LATE)));
	if (data_get_str(live, STEP_LASTING_PATH))
		data_set(desired, STEP_LASTING_PATH,
		         json_string(data_get_str(live, STEP_LASTING_PATH)));
}
