/* Generates a release's random values once: `roost-scaler secrets NAMESPACE/NAME/KEY…`, run by a Job of the chart.
 *
 * Thread: one caller. The Secrets must exist. An existing value is never overwritten, even by concurrent runs, and no value is
 * printed. */
#ifndef ROOST_SCALER_SERVE_SECRETS_H
#define ROOST_SCALER_SERVE_SECRETS_H

#include <stddef.h>

#include "lib/kube/client.h"

/* Each as above. A Secret that is not there yet, and a server that is busy, are waited for until `by`. */
int serve_secrets(const struct kube_config *kube, const char *const *which, size_t n,
                  struct deadline by, struct err *err);

#endif
