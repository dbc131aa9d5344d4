/* Stored queries name their columns, so that a later schema change does not alter what a * stands for. */
#ifndef ROOST_ENGINE_SQL_QUERY_STARS_H
#define ROOST_ENGINE_SQL_QUERY_STARS_H

#include "engine/sql/session/query.h"

/* The query with each * replaced by its columns, malloc'd; unchanged when it is invalid or the columns have no unique names. */
char *sql_stars_expand(const struct sql_query_context *cx, struct str query);

#endif
