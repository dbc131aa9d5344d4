/* A cache of parsed statements, by their text. Parsing is about 40% of what DuckDB spends on a statement before it runs.
 *
 * The text of a task repeats for each split, and for other literals, since the scan has taken its conditions out. A parsed statement
 * is not bound, so it depends on no input or session.
 * Thread: safe. Ownership: a statement leaves the cache while it is used. */
#ifndef ROOST_ENGINE_DUCK_PARSED_H
#define ROOST_ENGINE_DUCK_PARSED_H

#include "engine/executor/types/api.h"

struct duck_parsed;
struct duck_parsed *duck_parsed_new(size_t text_max); /* of all statements together */
void duck_parsed_free(struct duck_parsed *p);
/* NULL if it is not cached. */
duckdb_v2_sql_statement_handle duck_parsed_take(struct duck_parsed *p, const char *sql);
/* Takes over the statement, and evicts the least recently used ones. */
void duck_parsed_put(struct duck_parsed *p, const char *sql,
                     duckdb_v2_sql_statement_handle statement);

#endif
