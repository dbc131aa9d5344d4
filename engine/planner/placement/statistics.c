#include "engine/planner/placement/statistics.h"

#include <math.h>
#include <string.h>

const struct stats_table *plan_table_statistics(struct stats *stats, const struct plan_table *table,
                                                bool fetches)
{
	const int64_t id = table->lake ? stats_external_id(table->id, table->schema) : table->id;
	const struct stats_table *known = fetches && !table->lake
	                                          ? stats_get(stats, id, table->version)
	                                          : stats_peek(stats, id);
	if (!known || known->schema == table->schema)
		return known;
	stats_put(stats, known);
	return NULL;
}

double plan_column_values(const struct stats_table *known, const struct plan_table *table,
                          const char *column)
{
	for (size_t i = 0; column && i < table->n_columns; i++) {
		if (strcmp(table->columns[i].name, column) != 0)
			continue;
		const double counted =
				     known && i < known->n_columns ? known->columns[i].distinct : 0,
			     bound = table->columns[i].distinct;
		return counted > 0 && bound > 0 ? fmin(counted, bound) : fmax(counted, bound);
	}
	return 0;
}
