/* Queries that UPDATE and DELETE run over chosen files, past all caches. Thread: the statement's. */
#ifndef ROOST_ENGINE_SQL_PROBE_H
#define ROOST_ENGINE_SQL_PROBE_H

#include "engine/sql/query/subset.h"

struct sql_probe {
	struct str query;
	const struct sql_subset *subset; /* or NULL */
	const struct sql_insert *loaded; /* whose uncommitted files are SQL_LOADED; or NULL */
	void (*row)(void *arg, const struct sql_cell *cells, size_t n);
	void *arg;
};
int sql_probe_run(const struct sql_query_context *cx, const struct sql_probe *p, struct err *err);

/* NULL unless the query reads the table exactly once. */
const struct plan_scan *sql_only_scan(const struct plan_query *q, int64_t table);

/* Finds files of a Duplicate Key table in which `count`, a SELECT count(*) that gave `matches`, finds no row. They become keys of
 * `unmatched`; others may have none either. */
int sql_probe_unmatched(const struct sql_query_context *cx, struct str count, int64_t table,
                        int64_t matches, json_t *unmatched, struct err *err);

#endif
