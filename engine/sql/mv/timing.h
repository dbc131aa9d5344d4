/* When a materialized view is due, and how its last refresh ended. Both are properties of the view, so they survive a failover.
 *
 * Thread: any, without the catalog's lock unless stated. */
#ifndef ROOST_ENGINE_SQL_MV_TIMING_H
#define ROOST_ENGINE_SQL_MV_TIMING_H

#include "engine/parser/grammar/schedule.h"
#include "engine/sql/session/query.h"

#define SQL_MV_SCHEDULE "roost.mv_schedule" /* "start zone", as in jobs/schedule.h */
#define SQL_MV_SLOT "roost.mv_slot"         /* the last scheduled refresh that was completed */
#define SQL_MV_ERROR_CODE "roost.mv_error_code"

/* For CREATE and ALTER … REFRESH: adds the schedule to properties. immediate: a refresh is due at once. */
int sql_mv_schedule(const struct sql_query_context *cx, json_t *properties, bool immediate,
                    struct err *err);
/* The slot that is due now. schedule: SQL_MV_SCHEDULE, or "" for a view of an older version. */
int sql_mv_slot(const char *schedule, int64_t every, int64_t *ret, struct err *err);
/* Under the lock: changes whenever a table changes whose loads trigger a refresh. Never 0. */
uint64_t sql_mv_trigger_state(struct meta *m, const char *db, const json_t *properties);
/* These write to the catalog only if they have to; a failure to do so is logged. failure: NULL after a success. */
void sql_mv_record_slot(struct meta *m, int64_t view, int64_t slot);
void sql_mv_record_outcome(struct meta *m, int64_t view, const struct err *failure);
void sql_mv_record_stop(struct meta *m, int64_t view, bool stopped);
/* The number of views whose last refresh failed. */
size_t sql_mv_count_failed(struct meta *m);

#endif
