/* Finds the expressions of a query that are instants, and their values in UTC. instants.h has the rules.
 *
 * Thread: the binder's. Recursions follow the query's tree, whose depth has been checked. */
#pragma once

#include "engine/planner/query/query.h"

enum instant_kind {
	INSTANT_NEVER, /* The value may not even be a time. */
	INSTANT_LOCAL, /* The value is a time without a zone, or NULL. */
	INSTANT_PARTLY, /* In some rows the value is an instant. In the others its UTC form is NULL. */
	INSTANT_ALWAYS,
};

struct instant_value {
	enum instant_kind kind;
	const json_t *nested; /* The FIELD of an array, map or struct with instants; else NULL. */
};

struct instants {
	struct plan_query *q;
	const char *zone;
	/* In a zone with a fixed offset, local times stand for UTC, and are this many seconds ahead of it. */
	int east;
	/* In a value that is written to an instant, a time that was converted from another zone is an instant too. */
	bool is_written;
	struct map *relations; /* This map owns the derived tables and WITH entries, by name. */
	json_t *aliases;       /* The name of the WITH entry that each alias stands for. */
	struct err *err;       /* It is set if a literal beside an instant has an unknown zone. */
};
void bind_instants_init(struct instants *in, struct plan_query *q, const char *zone);
void bind_instants_release(struct instants *in);

/* Records a derived table, a VALUES list, or a WITH entry with its list of column names. Its query must have been rewritten. */
void bind_instant_add_relation(struct instants *in, const char *name, json_t *node, json_t *names);
/* Records a recursive WITH entry, whose first part decides which columns are instants. That part gets all their UTC forms at once. Returns a new
 * array of their positions. */
json_t *bind_instant_add_recursion(struct instants *in, const char *name, json_t *first,
                                   json_t *names);

/* Units of a fixed length count elapsed time. Days and longer units follow the calendar. */
bool bind_is_fixed_unit(struct str unit);

struct instant_value bind_instant_of(const struct instants *in, const json_t *e);
struct instant_value bind_instant_of_column(const struct instants *in, const json_t *node,
                                            size_t i);
static inline bool bind_is_instant(struct instant_value v)
{
	return v.kind == INSTANT_ALWAYS && !v.nested;
}

/* Returns a new expression with the value in UTC. Derived tables get the columns that it needs. */
json_t *bind_instant_utc(struct instants *in, const json_t *e);
/* Appends column i in UTC to a query, or NULL if i is SIZE_MAX. Returns its position. */
size_t bind_instant_append_utc(struct instants *in, json_t *node, size_t i);
/* Returns the instant whose value in UTC is `utc`, which is stolen. */
json_t *bind_instant_from_utc(const struct instants *in, json_t *utc);

/* These functions read any query node. The parts of a set operation are a new array. */
size_t bind_instant_width(const json_t *node);
json_t *bind_instant_parts(const json_t *node);
bool bind_instant_is_distinct(const json_t *node);
