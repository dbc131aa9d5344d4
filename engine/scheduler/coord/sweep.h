/* The keys of exchange objects, and the thread that deletes them.
 *
 * PREFIX/_exchange/QUERY-END-STAGE-TASK-ATTEMPT-COPY. END is the query's deadline in seconds since 1970, so any FE can clean up
 * after a failed one: every `every_ms` it deletes objects that expired more than `every_ms` ago.
 * Thread: safe. */
#ifndef ROOST_ENGINE_COORD_SWEEP_H
#define ROOST_ENGINE_COORD_SWEEP_H

#include <jansson.h>

#include "lib/base/clock.h"
#include "lib/base/err.h"

struct coord_sweep;
struct coord_bucket {
	const char *s3_json;       /* rpc.h's S3; NULL: there is none */
	const char *path, *folder; /* PREFIX; where buckets are folders, or NULL */
	int64_t every_ms;
};
int coord_sweep_start(const struct coord_bucket *bucket, struct coord_sweep **ret, struct err *err);
void coord_sweep_stop(struct coord_sweep *s);        /* may be NULL */
json_t *coord_sweep_s3(const struct coord_sweep *s); /* a copy */
/* What the keys of a query begin with; malloc'd. */
char *coord_sweep_prefix(const struct coord_sweep *s, const char *query_id, struct deadline by);
void coord_sweep_delete(struct coord_sweep *s, const char *key); /* soon */

#endif
