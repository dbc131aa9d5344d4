/* Checks whether this FE can reach its storage volumes.
 *
 * A volume is probed only on request, and in the background, so an outage delays no caller. Thread: safe; the state is global. */
#pragma once

#include "engine/cluster/backup/backup.h"

/* Returns a new [{name, location, endpoint, state, error}…] for the built-in volume and the first enabled ones. state is OK, REFUSED, UNREACHABLE,
 * or UNKNOWN while there is no recent result. */
json_t *backup_volume_health(struct meta *m, const struct backup_place *builtin);
/* Ends the running probes. */
void backup_volume_health_stop(void);
