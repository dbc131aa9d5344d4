/* TLS between the nodes of Roost's engine, and with spec.tls.allPorts on every port.
 * Pods are rendered from status.tls, which moves by one mode whenever all pods have the current one. */
#ifndef ROOST_OPERATOR_PLAN_TLS_H
#define ROOST_OPERATOR_PLAN_TLS_H

#include "operator/plan/step_priv.h"

/* What model_cluster.tls is to be; the caller owns it. */
json_t *step_tls_wanted(const struct step *s);
/* Before anything is rendered: gives a model without status.tls the mode that it starts from. */
void step_tls_begin(const struct step *s, struct model_cluster *m);
/* The next status.tls, or NULL for none. Reports what it waits for. */
json_t *step_tls_next(struct step *s);

#endif
