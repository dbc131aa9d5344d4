/* Computes chains of aliases once. A reference to an alias is a copy of its select item, so `m1 + m1 * g AS m2` doubles with each item.
 * An item that already contains many copies therefore becomes a column of a derived table:
 *
 *     SELECT … m4, m4 + m4 * g AS m5 FROM t   →   SELECT … m4, m4 + m4 * g FROM (SELECT …, <m4> FROM (SELECT m0, g FROM t))
 *
 * The innermost block keeps FROM, WHERE and the aggregation, and returns the inputs: columns, group keys, aggregates, subqueries,
 * and windows that read no chain. Within an input or a group key, an alias remains a copy. Thread: the binder's. */
#pragma once

#include "engine/planner/bind/scope.h"

struct bind_chains {
	VEC(size_t) copies; /* The number of copies of other items within each bound item. */
	size_t current;     /* The number of copies within the item that is being bound. */
	bool groups_by_all, has_references;
	/* bind_split_chains() takes these parts from the SELECT. They are NULL if it needs no derived table. */
	json_t *items, *modifiers, *filters, *shared;
};
void bind_chains_clear(struct bind_chains *c);

/* Returns a copy of the bound item, or a reference to it that only bind_split_chains() understands. */
int bind_use_alias(struct bind_context *cx, size_t item, json_t **ret);
/* Returns whether the tree has such a reference. */
bool bind_reads_chain(json_t *tree);
/* Reduces a SELECT whose clauses are bound to its innermost block. */
int bind_split_chains(struct bind *b, struct bind_chains *c, json_t *node);
/* Puts the other blocks around the finished innermost one. */
void bind_join_chains(struct bind *b, struct bind_chains *c, json_t *node);
/* Gives the items of a select list their bound names. */
void bind_number_items(json_t *items);
