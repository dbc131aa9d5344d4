/* The files at the locations of a Hive table and its partitions. Thread and errors: as in lake.h. */
#ifndef ROOST_ENGINE_LAKE_HIVE_LOCATIONS_H
#define ROOST_ENGINE_LAKE_HIVE_LOCATIONS_H

#include "engine/catalog/lake/lake.h"

struct lake_location {
	const char *path;
	size_t levels; /* The number of levels of partition directories. */
	bool may_be_file;
};
/* Fills the empty list as metastore_files() does. A location without files is tried in the spellings that writers give it. */
int lake_list_location(struct metastore *m, struct lake_location at, json_t *files);

/* Appends a job of lake_hive_list() for each PARTITION. */
int lake_location_jobs(const struct lake_table *t, const json_t *partitions, bool projected,
                       json_t *jobs);
int lake_list_job(struct metastore *m, const json_t *job, json_t *files);
/* Adds the credentials of the listing jobs to the table's credentials, for the workers. */
void lake_add_partition_keys(const struct lake_table *t, const json_t *jobs);
/* Gives all projected PARTITIONs their "files" if one listing of their common directory is cheaper, or else none. */
int lake_list_together(const struct lake_table *t, json_t *partitions);

#endif
