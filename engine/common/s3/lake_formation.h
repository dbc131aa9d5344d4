/* The credentials that AWS Lake Formation vends for a whole table.
 *
 * Their IDENTITY (identity.h) is {lake_formation:{url, region, signer:IDENTITY, request}}. It has no `source`, so that a worker
 * of an earlier release fails instead of using its own keys.
 * Thread: safe. Errors: -EACCES, or the network's. */
#ifndef ROOST_ENGINE_S3_LAKE_FORMATION_H
#define ROOST_ENGINE_S3_LAKE_FORMATION_H

#include "engine/common/s3/identity.h"

#define S3_LAKE_FORMATION "lake_formation"

struct s3_glue_table {
	const char *region, *catalog_id, *db, *name;
};
/* These two functions return a new IDENTITY for reading. */
json_t *s3_lake_formation_table(const char *url, json_t *signer, const struct s3_glue_table *table);
json_t *s3_lake_formation_partition(const json_t *of_table, const json_t *values,
                                    const char *prefix);
/* Adds write access to a Lake Formation IDENTITY, and leaves any other unchanged. */
void s3_lake_formation_allow_writes(json_t *identity);
/* Queries Lake Formation again, so that cached keys do not hide a revoked grant. Succeeds for any other kind of IDENTITY. */
int s3_lake_formation_check(const json_t *identity, struct err *err);
/* *ret is an IDENTITY with keys. */
int s3_lake_formation_fetch(const json_t *identity, json_t **ret, struct err *err);

#endif
