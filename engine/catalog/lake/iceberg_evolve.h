/* The next schema and properties of an Iceberg table, by "Schema Evolution" in Iceberg's specification.
 *
 * Thread: the statement's. Errors are in t->m->err. */
#pragma once

#include "engine/catalog/lake/lake.h"

struct lake_evolution {
	const struct lake_table *t;  /* with the metadata that is changed */
	const json_t *pinned;        /* iceberg_alter.h */
	json_t *schema, *properties; /* These are copies, which the steps change. */
	int last_id;
	bool read_snapshot; /* set: the result is valid only for the current snapshot */
};
/* iceberg_columns.c: a step that has a column. */
int lake_evolve_column(struct lake_evolution *e, const json_t *step);

/* iceberg_properties.c */
int lake_evolve_properties(struct lake_evolution *e, json_t *set);
/* These keep the name mapping and the properties of single columns in step. */
void lake_properties_add_column(json_t *properties, const json_t *field /* with IDs */);
void lake_properties_rename_column(json_t *properties, int64_t id, const char *from,
                                   const char *to /* NULL: it is dropped */);
