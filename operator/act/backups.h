/* The controller of RoostBackup, RoostScheduledBackup and RoostRestore. It lists them every few seconds; all state is in their status.
 * Thread: its own, and one for each running statement. The configuration is copied, and what it points to is borrowed. */
#ifndef ROOST_OPERATOR_ACT_BACKUPS_H
#define ROOST_OPERATOR_ACT_BACKUPS_H

#include "operator/act/run.h"

struct act_backups;
/* n == 0: all namespaces. */
int act_backups_start(const struct act_config *config, const char *const *namespaces, size_t n,
                      struct act_backups **ret, struct err *err);
void act_backups_free(struct act_backups *b); /* running jobs are resumed by the next leader */
void act_backups_metrics(struct act_backups *b, struct buf *out);

#endif
