/* Deletes replaced and dropped files as soon as no reader, backup or catalog copy needs them.
 *
 * The sweeps (nodes/keep.c, garbage.c) find what it misses.
 * Thread: one timer for rowsets and one for objects, so that slow object storage fills no disk. */
#ifndef ROOST_ENGINE_BACKUP_RECLAIM_H
#define ROOST_ENGINE_BACKUP_RECLAIM_H

#include "engine/cluster/backup/backup.h"
#include "engine/cluster/nodes/cluster.h"

enum { BACKUP_GARBAGE_S = 3600 }; /* a longer roost_bucket_garbage_second asks to retain objects */

struct backup_reclaim;
/* copies: NULL without object storage. place: without s3_json no object is deleted. All are borrowed. */
struct backup_reclaim *backup_reclaim_start(struct meta *m, struct cluster *cluster,
                                            struct backup *copies, struct backup_place place);
void backup_reclaim_stop(struct backup_reclaim *r); /* NULL is allowed */

#endif
