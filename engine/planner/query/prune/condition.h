/* A conjunct of a bound query, with the facts about it that pruning needs. Thread: one owner. */
#pragma once

#include <stdbool.h>

#include <jansson.h>

#include "lib/base/mem.h"
#include "lib/base/vec.h"

struct plan_condition {
	json_t *e; /* The expression, which may share nodes with the query. */
	/* The relations that the condition reads, apart from those of its subqueries. */
	VEC(const char *) relations;
	/* True if the value is not a known function of the columns that the condition names. */
	bool opaque;
	bool nested; /* True if the condition has a subquery. */
	/* True if a barrier stopped the condition, so that it does not hold and only serves EXPLAIN. */
	bool stopped;
};

/* Creates a condition, and takes ownership of e. */
struct plan_condition *plan_condition_new(json_t *e);
void plan_condition_free(struct plan_condition *c);
DEFINE_CLEANUP(struct plan_condition, plan_condition_free)

bool plan_condition_reads(const struct plan_condition *c, const char *relation);
/* Returns true if the condition reads a relation of the table reference. */
bool plan_condition_reads_from(const struct plan_condition *c, const json_t *ref);
/* Returns true if the condition holds and depends only on the relation's row. If `relation` is NULL, the condition must be constant. */
bool plan_condition_is_of(const struct plan_condition *c, const char *relation);
/* Returns true if e cannot be true when all columns of the table reference are NULL. */
bool plan_rejects_nulls(const json_t *ref, const json_t *e);

/* Returns the borrowed replacement of a column, or NULL if it has none. */
typedef const json_t *(*plan_replacement)(void *arg, const char *column);
/* Returns e with the relation's columns replaced, sharing its other nodes. Returns NULL if a column has no replacement. */
json_t *plan_substitute(json_t *e, const char *relation, plan_replacement replace, void *arg);
/* Returns a new array of the distinct names of the relation's columns in e. */
json_t *plan_columns_in(json_t *e, const char *relation);
/* Returns true if e is small and shallow enough to be copied and printed, even with its calls expanded. */
bool plan_is_light(const json_t *e);

/* These two functions take ownership of the array and share its elements. An empty AND is TRUE, and an empty OR is FALSE. */
json_t *plan_all_of(json_t *operands);
json_t *plan_any_of(json_t *operands);
