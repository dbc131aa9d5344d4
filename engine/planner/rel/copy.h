/* Copies of the subtrees of a query that has no exchanges yet.
 *
 * A copy has columns and WITH entries of its own, and no estimates. Its scans keep their numbers.
 * Thread: one. Ownership: the query's arena. */
#pragma once

#include "engine/planner/rel/rel.h"

struct rel_copier {
	struct rel_query *q;
	/* These arrays map each original number to its number in the copy plus 1, or to 0 if it has none yet. */
	uint32_t *columns, *ctes;
	/* The subtree for which `replacement` is used instead of a copy, or NULL. */
	const struct rel *replaced;
	struct rel *replacement;
};

/* Returns a copier for the columns and WITH entries that exist now. */
struct rel_copier rel_copier_new(struct rel_query *q);
/* Chooses a column's counterpart, which is otherwise a new column. */
void rel_copy_as(struct rel_copier *c, uint32_t col, uint32_t as);
uint32_t rel_copy_column(struct rel_copier *c, uint32_t col);
struct rel_cols rel_copy_columns(struct rel_copier *c, const struct rel_cols *cols);
const struct rel_expr *rel_copy_expr(struct rel_copier *c, const struct rel_expr *e);
struct rel *rel_copy(struct rel_copier *c, const struct rel *n);
/* Returns the same operator with its own list of inputs. Everything else is shared. */
struct rel *rel_copy_node(struct rel_query *q, const struct rel *n);
