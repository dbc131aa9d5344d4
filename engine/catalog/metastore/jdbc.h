/* A PostgreSQL or MySQL server as a metastore. A PostgreSQL schema is a database. m->s3 holds the SOURCE of common/jdbc/jdbc.h.
 *
 * TABLE: {db, name, from (its quoted name), estimate (of its rows), fields}. A FIELD also has `read`, the expression that selects it,
 * and the flags `base64` and `zero_dates` (which are read as NULL). For conditions: `key` (the expression to compare, if not `read`),
 * `margin` (units by which it may differ from the value), `collate` (the end of a CONVERT of literals), `postgres`, `uuid` and `utc`. */
#ifndef ROOST_ENGINE_METASTORE_JDBC_H
#define ROOST_ENGINE_METASTORE_JDBC_H

#include "engine/catalog/metastore/metastore.h"

extern const struct metastore_kind metastore_jdbc;
int metastore_jdbc_open(struct metastore *m);

#endif
