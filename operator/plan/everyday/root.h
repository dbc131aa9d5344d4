/* Root's password in a cluster of Roost's engine whose manifest gives none. A new cluster gets a generated one. An existing one
 * has clients that log in without any, so its owner must choose one before the next image.
 *
 * Thread: one for each reconciliation. */
#ifndef ROOST_OPERATOR_PLAN_EVERYDAY_ROOT_H
#define ROOST_OPERATOR_PLAN_EVERYDAY_ROOT_H

#include "operator/plan/step_priv.h"

/* Sets or removes status.rootPasswordSecret in m. Call it before rendering. */
void step_root_begin(const struct step *s, struct model_cluster *m);
bool step_root_has_password(const struct model_cluster *m);
/* Creates the Secret, before the pods that read it. */
void step_root_secret(struct step *s);
/* Returns true, and reports the reason, if the role keeps its image until root has a password. */
bool step_root_holds(struct step *s, enum model_role role);
/* Returns the message of the condition RootWithoutPassword as a new string, or NULL. */
char *step_root_warning(const struct step *s);

#endif
