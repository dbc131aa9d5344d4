#include "engine/sql/plancache/results.h"

#include <stdlib.h>

_Atomic uint64_t sql_results_used;

static void clear(struct sql_entry *e)
{
	struct sql_result *r = (struct sql_result *)e;
	for (size_t i = 0; i < r->n_names; i++)
		free(r->names[i]);
	free(r->names);
	free(r->types);
	free(r->cost.tables);
	json_decref(r->cost.dbs);
	json_decref(r->advice);
	free(r->rows);
}

const struct sql_entry_type sql_result_entry = { .size = sizeof(struct sql_result),
	                                         .clear = clear };

void sql_result_drop(struct sql_result *r)
{
	sql_entry_drop((struct sql_entry *)r);
}

struct sql_store *sql_results_new(unsigned scale)
{
	return sql_store_new((size_t)scale * SQL_RESULTS_BYTES, 1, 0);
}

void sql_results_put(struct sql_store *s, const char *key, struct sql_result *r)
{
	size_t bytes = r->len;
	for (size_t i = 0; i < r->n_names; i++)
		bytes += sizeof(char *) + str_of(r->names[i]).len;
	sql_store_put(s, key, &r->entry, bytes);
}
