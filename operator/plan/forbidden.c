/* Objects of kinds that the operator may not read, as under the RBAC of upstream's operator, are neither made nor taken away.
 * Whoever asked for one is told that it is missing, and of what comes by itself a condition says that it does not. */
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
