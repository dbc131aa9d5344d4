/* Finds a second registration of an Iceberg table. Both share their files, so expiring the snapshots of one damages the other.
 *
 * Thread: the statement's. Limits: in a catalog of over LAKE_TWIN_SEARCH_MAX tables, the search covers only the table's own database and
 * its name in other databases. Tables that the catalog's login cannot read do not count. */
#pragma once

#include "engine/catalog/lake/lake.h"

enum { LAKE_TWIN_SEARCH_MAX = 1000 };

/* Fails with -EINVAL, and names the other table, if the table is registered twice. */
int lake_check_no_twin(const struct lake_table *t);
/* Does the same, and also fails if any other table is in the table's location. */
int lake_check_alone(const struct lake_table *t);
