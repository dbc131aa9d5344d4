/* Raises the feature level (state/level.h).
 *
 * Thread: any, without the catalog's lock. */
#ifndef ROOST_ENGINE_META_UPGRADE_H
#define ROOST_ENGINE_META_UPGRADE_H

#include "engine/catalog/state/meta.h"
#include "lib/base/buf.h"

/* The key of fe.conf and of ADMIN SET FRONTEND CONFIG. */
#define META_LEVEL_HOLD "roost_feature_level_hold"

int meta_upgrade_configured_hold(const struct meta *m);
/* The highest level that this FE supports and no hold forbids. */
int meta_upgrade_limit(struct meta *m);
/* Whether this FE's hold keeps the level below what it supports. */
bool meta_upgrade_is_held(struct meta *m);

struct meta_upgrade_survey {
	int limit;     /* the lowest of the FEs that answered */
	bool complete; /* all did */
	bool silent;   /* an FE that is running did not */
	bool older;    /* one of a release before 0.5.0 did */
};
/* Asks the other FEs. Those that do not answer are listed in `waiting_for`, which may be NULL. */
struct meta_upgrade_survey meta_upgrade_survey(struct meta *m, struct buf *waiting_for);
/* At the leader: asks the other FEs, and raises the level as far as they and the workers allow. */
int meta_upgrade(struct meta *m, int workers_level, struct err *err);
/* For forward.c. */
int meta_upgrade_report(struct meta *m, const json_t *p, json_t **ret_r, struct err *err);

/* Fails if a hold forbids the lowest level at which this release runs. */
int meta_upgrade_check_hold(int limit, struct err *err);
/* Raises the level without asking any node. */
int meta_upgrade_to(struct meta *m, int level, struct err *err);

#endif
