/* Keeps the catalog and the tables on volumes that outlive their pods. A new StatefulSet gets a default PVC, or is not created. An existing one
 * cannot get PVCs, so its pods are not restarted or stopped while that would delete their data.
 *
 * Thread: one for each reconciliation. */
#ifndef ROOST_OPERATOR_PLAN_CHANGE_DATA_VOLUMES_H
#define ROOST_OPERATOR_PLAN_CHANGE_DATA_VOLUMES_H

#include "operator/plan/step_priv.h"

/* Returns a new array of the storageVolumes of an FE or BE, with the default PVC if it applies. `live` may be NULL. */
json_t *step_data_volumes(const struct step *s, enum model_role role, const json_t *live);
/* Returns true, and reports the reason, if `desired` must not be written. It may change the update strategy. `live` may be NULL. */
bool step_data_holds(struct step *s, enum model_role role, const json_t *live, json_t *desired);
/* Returns true, and reports the reason, if the role's pods must keep running despite spec.hibernate. */
bool step_data_stays_awake(struct step *s, enum model_role role);
/* Returns the message of the condition EphemeralData as a new string, or NULL. */
char *step_ephemeral_data(const struct step *s);
/* Adds status.dataPaths: the paths that the running pods use. */
void step_data_status(const struct step *s, json_t *status);
/* Reports a PVC that cannot be bound because there is no default StorageClass. */
void step_classless_claim(struct step *s);

#endif
