#include "operator/plan/change/ports.h"

#include "lib/data/json.h"
#include "operator/model/live.h"

static bool any_fe_differs(const struct step *s, const char *name, int number)
{
	DATA_EACH(pod, json_object_get(s->world, "pods")) {
		const json_t *fe =
			model_container(data_get(pod, "spec"), MODEL_ROLE_NAME[MODEL_FE]);
		if (step_pod_role(s, pod) == MODEL_FE && step_pod_ready(pod) &&
		    model_container_port(fe, name, number) != number)
			return true;
	}
	return false;
}

void step_keep_fe_ports(const struct step *s, const json_t *live, json_t *desired)
{
	DATA_EACH(port, data_get(desired, "spec.ports")) {
		const char *name = data_text(port, "name");
		autofree char *in_pod = xasprintf("%s-port", name);
		const int kept = model_service_port(live, name, 0);
		if (!kept || !any_fe_differs(s, in_pod, (int)data_get_int(port, "targetPort", 0)))
			continue;
		json_object_set_new(port, "port", json_integer(kept));
		json_object_set_new(port, "targetPort", json_string(in_pod));
	}
}
