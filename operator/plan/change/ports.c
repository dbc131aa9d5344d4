#include "operator/plan/change/ports.h"

#include "lib/data/json.h"
#include "operator/model/live.h"

#define NEXT "-next"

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

static bool has_number(const json_t *ports, int64_t number)
{
	DATA_EACH(port, ports)
		if (data_get_int(port, "port", 0) == number)
			return true;
	return false;
}

/* The API server merges ports by number, so the port would otherwise take the node port of the extra one that it replaces. */
static void keep_node_port(const json_t *live, json_t *port)
{
	autofree char *extra = xasprintf("%s" NEXT, data_text(port, "name"));
	if (!model_service_port(live, extra, 0) || data_get(port, "nodePort"))
		return;
	DATA_EACH(old, data_get(live, "spec.ports"))
		if (data_is(old, "name", data_text(port, "name")) && data_get(old, "nodePort"))
			json_object_set(port, "nodePort", data_get(old, "nodePort"));
}

void step_keep_fe_ports(const struct step *s, const json_t *live, json_t *desired)
{
	json_t *ports = data_get(desired, "spec.ports");
	_cleanup_json_ json_t *extras = json_array();
	DATA_EACH(port, ports) {
		const char *name = data_text(port, "name");
		autofree char *in_pod = xasprintf("%s-port", name);
		const int kept = model_service_port(live, name, 0);
		if (!kept || !any_fe_differs(s, in_pod, (int)data_get_int(port, "targetPort", 0))) {
			keep_node_port(live, port);
			continue;
		}
		json_object_set_new(port, "targetPort", json_string(in_pod));
		json_t *extra = json_copy(port);
		json_object_set_new(extra, "name", json_sprintf("%s" NEXT, name));
		json_object_del(extra, "nodePort");
		json_array_append_new(extras, extra);
		json_object_set_new(port, "port", json_integer(kept));
	}
	DATA_EACH(extra, extras)
		if (!has_number(ports, data_get_int(extra, "port", 0)))
			json_array_append(ports, extra);
}
