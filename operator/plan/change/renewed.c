/* A new operator version may render a different pod template from the same CR. That alone restarts no pod: the StatefulSet keeps
 * its template until one of the template's inputs changes.
 *
 * Each StatefulSet carries a digest of the inputs and one of the template. The first must be stable across versions. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/data/json.h"
#include "operator/model/live.h"
#include "operator/plan/step_priv.h"

#define MADE "metadata.annotations.roost\\.io/made"
#define CONFIG "spec.template.metadata.annotations.roost\\.io/config"
enum { DIGEST = 16 };

/* Numbers and switches that are in no template; what is missing here restarts pods with the next new version, no more. */
static json_t *without_numbers(const json_t *spec)
{
	static const char *const numbers[] = {
		"replicas",     "roostAutoscaling", "autoScalingPolicy",   "podDisruptionBudget",
		"decommission", "service",          "configRestartPolicy", "updateStrategy",
		"observers"
	};
	json_t *copy = json_copy((json_t *)(uintptr_t)spec);
	for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
		json_object_del(copy, numbers[i]);
	return copy;
}

/* The cluster's own fields, as far as they may be in a template. */
static json_t *without_switches(const json_t *spec, const char *also)
{
	static const char *const switches[] = { "starRocksFeSpec", "starRocksBeSpec",
		                                "starRocksCnSpec", "starRocksFeProxySpec",
		                                "hibernate",       "maintenanceWindow",
		                                "fence",           "warehouseNamespaces",
		                                "ingress",         "tls",
		                                "sqlUser" };
	json_t *copy = json_copy((json_t *)(uintptr_t)spec);
	for (size_t i = 0; i < ARRAY_LEN(switches); i++)
		json_object_del(copy, switches[i]);
	json_object_del(copy, also);
	return copy;
}

/* What a role's pods are made of besides its own spec. */
static json_t *common(const struct model_cluster *m, const struct render_options *options,
                      const char *without)
{
	json_t *list = json_pack("[b, b, s, s, s, b, s]", m->engine, m->dr.running,
	                         m->warehouse ? m->warehouse : "", m->fe_name ? m->fe_name : "",
	                         m->fe_ns ? m->fe_ns : "", options->volume_hash,
	                         options->unsupported_envs ? options->unsupported_envs : "");
	for (int r = 0; r < MODEL_ROLES; r++) {
		const struct model_ports *p = &m->part[r].ports;
		json_array_append_new(list, json_pack("[i, i, i, i, i, i, i, i]", p->http, p->rpc,
		                                      p->query, p->thrift, p->web, p->heartbeat,
		                                      p->brpc, p->arrow_flight));
	}
	json_array_append_new(list, without_switches(data_get(m->cr, "spec"), without));
	if (data_get(m->cr, "status.tls"))
		json_array_append(list, data_get(m->cr, "status.tls"));
	if (m->awaits_named_restore)
		json_array_append_new(list, json_true());
	return list;
}

/* Whatever the order of its keys. */
static void digest(const json_t *value, char out[17])
{
	char *text = json_dumps(value, JSON_SORT_KEYS | JSON_COMPACT | JSON_ENCODE_ANY);
	snprintf(out, 17, "%016llx",
	         (unsigned long long)str_hash(str_of(text ? text : ""), 0x726f6f7374ULL));
	free(text);
}

/* without: a field of the cluster's spec to leave out, or NULL. */
static void digests(const struct step *s, enum model_role role, const json_t *desired,
                    const char *without, char made[34])
{
	char from[17], template[17];
	_cleanup_json_ json_t *spec = without_numbers(s->m->part[role].spec);
	_cleanup_json_ json_t *more = common(s->m, s->options, without);
	_cleanup_json_ json_t *all = json_pack(
		"[O, O, s*, s*, s*]", spec, more, data_get_str(desired, CONFIG),
		data_get_str(desired, STEP_RESTART), data_get_str(desired, STEP_ENGINE_CONFIG));
	digest(all, from);
	digest(data_get(desired, "spec.template"), template);
	snprintf(made, 34, "%s.%s", from, template);
}

static const json_t *password_variable(const json_t *set, enum model_role role)
{
	return model_variable(data_get(set, "spec.template.spec"), MODEL_ROLE_NAME[role],
	                      "MYSQL_PWD");
}

/* Adding rootPasswordSecret is no change to pods that already read that Secret, or need none. A chart upgrade does this. */
static bool only_names_password(const struct step *s, enum model_role role, const json_t *live,
                                const json_t *desired)
{
	char made[34];
	const json_t *has = password_variable(live, role), *gets = password_variable(desired, role);
	if ((has || gets) && !json_equal(has, gets))
		return false;
	digests(s, role, desired, "rootPasswordSecret", made);
	return strncmp(data_text(live, MADE), made, DIGEST) == 0;
}

/* The digests also show removed fields, and ignore what a webhook adds. An adopted set has none yet. */
bool step_rendering_changes(const json_t *desired, const json_t *live)
{
	const char *was = data_text(live, MADE), *now = data_text(desired, MADE);
	if (strlen(was) != strlen(now) || strlen(now) < DIGEST)
		return step_template_differs(desired, live);
	return strcmp(was + DIGEST, now + DIGEST) != 0;
}

bool step_template_changes(const json_t *desired, const json_t *live)
{
	return step_rendering_changes(desired, live) ||
	       !str_eq(str_of(step_copy_in(data_get(desired, "spec.template.spec"))),
	               str_of(step_copy_in(data_get(live, "spec.template.spec"))));
}

bool step_only_renewed(struct step *s, enum model_role role, const json_t *live, json_t *desired)
{
	const char *was = data_get_str(live, MADE);
	int64_t n = data_get_int(desired, "spec.replicas", 0);
	char made[34];
	digests(s, role, desired, NULL, made);
	/* Pods that are being replaced anyway get the newest. */
	bool changing = step_is_rolling(s, role, live);
	if (!was || strlen(was) != strlen(made) || changing ||
	    strcmp(was + DIGEST, made + DIGEST) == 0 ||
	    (strncmp(was, made, DIGEST) != 0 && !only_names_password(s, role, live, desired))) {
		data_set(desired, MADE, json_string(made));
		return false;
	}
	step_scale(s, live, n);
	return true;
}
