/* Rejects commands that an FE of an older release would apply differently.
 *
 * Thread: any, without the catalog's lock. It may ask the other FEs. */
#ifndef ROOST_ENGINE_META_UPGRADE_H
#define ROOST_ENGINE_META_UPGRADE_H

#include "engine/catalog/state/meta.h"

int meta_upgrade_check(struct meta *m, enum meta_command command, const json_t *payload,
                       struct err *err);

#endif
