#include "operator/plan/change/defaults.h"

#include <string.h>

#include "lib/data/json.h"
#include "operator/plan/change/level.h"

/* The pod spec of the role's set or, while that is being recreated, of one of its pods. NULL: the role is new. */
static const json_t *running_spec(const struct step *s, enum model_role role)
{
	const json_t *live = step_live(s, RENDER_ROLE_SET(role));
	if (live)
		return data_get(live, "spec.template.spec");
	DATA_EACH(pod, json_object_get(s->world, "pods"))
		if (step_ordinal(s, role, pod) >= 0 && data_get(pod, "spec.containers"))
			return data_get(pod, "spec");
	return NULL;
}

static bool image_changes(const struct step *s, enum model_role role)
{
	const char *image = step_live_image(s, role);
	return image && s->m->part[role].present && strcmp(image, s->m->part[role].image) != 0;
}

static bool spreads(const struct step *s, enum model_role role)
{
	const json_t *spec = s->m->part[role].spec, *running = running_spec(s, role);
	if (role == MODEL_CN || data_get(spec, "affinity.podAntiAffinity") ||
	    data_get(spec, "topologySpreadConstraints"))
		return false;
	_cleanup_json_ json_t *own = render_spread(s->m, role);
	return !running || image_changes(s, role) ||
	       json_equal(data_get(running, "affinity.podAntiAffinity"), own);
}

void step_pod_defaults(const struct step *s, enum model_role role, struct model_cluster *m)
{
	m->part[role].spread = spreads(s, role);
}
