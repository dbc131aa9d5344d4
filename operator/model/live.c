#include "operator/model/live.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"

static const json_t *named(const json_t *list, const char *name)
{
	DATA_EACH(item, list)
		if (data_is(item, "name", name))
			return item;
	return NULL;
}

const json_t *model_container(const json_t *pod_spec, const char *name)
{
	return named(data_get(pod_spec, "containers"), name);
}

const json_t *model_variable(const json_t *pod_spec, const char *container, const char *name)
{
	return named(data_get(model_container(pod_spec, container), "env"), name);
}

const char *model_set_image(const json_t *set, const char *container)
{
	return data_get_str(model_container(data_get(set, "spec.template.spec"), container),
	                    "image");
}

int model_container_port(const json_t *container, const char *name, int absent)
{
	return (int)data_get_int(named(data_get(container, "ports"), name), "containerPort",
	                         absent);
}

int model_service_port(const json_t *service, const char *name, int absent)
{
	return (int)data_get_int(named(data_get(service, "spec.ports"), name), "port", absent);
}

bool model_pod_claims(const json_t *pod, const char *host, int64_t now_ms)
{
	const char *ip = data_get_str(pod, "status.podIP");
	const char *name = data_get_str(pod, "metadata.name");
	const char *phase = data_get_str(pod, "status.phase");
	const char *gone = data_get_str(pod, "metadata.deletionTimestamp");
	size_t n = name ? strlen(name) : 0;
	int64_t by = 0;
	/* An evicted pod keeps its address for ever, one on a node that is gone until somebody removes it. */
	if (phase && (strcmp(phase, "Failed") == 0 || strcmp(phase, "Succeeded") == 0))
		return false;
	if (gone && clock_from_rfc3339(gone, &by) == 0 && by < now_ms)
		return false;
	/* A pod on its node whose address is not told yet may have registered already. */
	return (!ip && data_get_str(pod, "spec.nodeName")) || (ip && strcmp(ip, host) == 0) ||
	       (n > 0 && strncmp(host, name, n) == 0 && (host[n] == '.' || host[n] == '\0'));
}

json_t *model_taints_left(const json_t *taints)
{
	json_t *left = json_array();
	size_t i;
	json_t *t;
	json_array_foreach((json_t *)(uintptr_t)taints, i, t)
	{
		const char *key = data_get_str(t, "key");
		if (!key || strcmp(key, MODEL_STARTUP_TAINT) != 0)
			json_array_append(left, t);
	}
	if (json_array_size(left) < json_array_size(taints))
		return left;
	json_decref(left);
	return NULL;
}
