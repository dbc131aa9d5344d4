/* Shared by the files that read an external table. */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_LAKE_PRIV_H
#define ROOST_ENGINE_EXECUTOR_INPUT_LAKE_PRIV_H

#include "engine/executor/input/parts.h"
#include "engine/executor/lake/lake.h"

struct duck_lake_group { /* files that one SELECT reads, since they have the same columns */
	const struct duck_table *table;
	struct scan_part
		*parts; /* of all the table's files; one that the scan cannot open has no file */
	const json_t *members; /* positions among those */
};

/* lake_sql.c. Adds a file to its list of members in `groups`. */
void duck_lake_group_add(json_t *groups, const struct duck_table *table,
                         const struct scan_part *parts, size_t file);
/* Appends a SELECT of the input's columns, and takes over the parts. */
int duck_lake_group_rows(const struct duck_lake_group *g, struct buf *sql, struct err *err);
/* Appends a SELECT of all rows with the columns `member`, `pos`, and these FIELDs in UTC as c0, c1 and so on.
 * Those with `nanos` are nanoseconds since 1970. */
int duck_lake_group_keys(const struct duck_lake_group *g, const json_t *fields, struct buf *sql,
                         struct err *err);
/* Whether DuckDB is to read this stored FIELD: of a whole struct, it downloads only the members that the statement uses. */
bool duck_lake_is_pruned(const json_t *stored);
/* Returns the time zone in which a FIELD shows its instants, or NULL for UTC. */
const json_t *duck_lake_zone(const json_t *lake, const json_t *field);
/* The SQL of a field that has one value in the whole file, malloc'd; else NULL. */
char *duck_lake_constant(const json_t *lake, const struct exec_file *file, const json_t *field);
/* The SQL of the value at a PATH in `whole`, which it takes over. Either may be NULL. */
char *duck_lake_at(const json_t *path, char *whole);

/* lake_deletes.c: sets `deletes` of the parts whose files have delete files. */
int duck_lake_attach_deletes(const struct duck_table *table, struct scan_part *parts,
                             struct err *err);

#endif
