/* Kinds that RBAC forbids the operator to read, as under upstream's roles, are neither created nor deleted. A requested object is
 * reported as missing; for an automatic one, a condition reports the omission. */
#include <stdio.h>
#include <string.h>

#include "lib/data/json.h"
#include "operator/plan/step_priv.h"

bool step_refused(struct step *s, const char *kind)
{
	const char *why = data_get_str(json_object_get(s->world, "refused"), kind);
	size_t used = strlen(s->without);
	if (!why)
		return false;
	if (strcmp(kind, KUBE_INGRESS.kind) == 0 || strcmp(kind, KUBE_HPA.kind) == 0)
		step_trouble(s, "Forbidden", "%s is asked for and cannot be made: %s", kind, why);
	else if (!strstr(s->without, kind))
		snprintf(s->without + used, sizeof(s->without) - used, "%s%s is not made: %s",
		         used ? "; " : "", kind, why);
	return true;
}
