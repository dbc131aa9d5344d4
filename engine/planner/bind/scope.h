/* What is visible where while a query is bound; bind/'s own.
 *
 * Thread: one. Ownership: a scope owns its relations and columns; expressions handed out are new references. */
#ifndef ROOST_ENGINE_BIND_SCOPE_H
#define ROOST_ENGINE_BIND_SCOPE_H

#include "engine/planner/bind/bind.h"
#include "lib/base/vec.h"

struct bind_names {
	char **v;
	size_t n, cap;
};
void bind_names_free(struct bind_names *n);

struct bind_column {
	char *name;
	json_t *expr; /* what relation.name means */
	json_t *both; /* what the bare name means after a RIGHT or FULL JOIN USING: either side's; else NULL */
	bool hidden; /* merged away by USING: only relation.name finds it */
	size_t relation;
};

struct bind_relation {
	char *alias, *db; /* db: of a base table, else NULL */
};

struct bind_scope {
	const struct bind_scope *parent; /* of the query around */
	VEC(struct bind_relation) relations;
	VEC(struct bind_column) columns;
};
void bind_scope_free(struct bind_scope *s);
/* What a column means without its relation's name. */
const json_t *bind_bare(const struct bind_column *c);

struct bind_cte { /* a WITH entry in sight; a list on the stack, innermost first */
	const struct bind_cte *outer;
	const char *name;
	char unique[24];
	struct bind_names names;
};

struct bind {
	const struct bind_catalog *catalog;
	const char *db, *text;
	size_t text_len;
	struct plan_query *query;
	size_t relations, ctes; /* numbers given so far */
	size_t copied;          /* operands, for ast_count_copy() */
	bool owner;             /* what a view reads is bound, by its owner's rights */
	bool athenas_view;      /* True if the view being bound has SQL_MODE_ATHENA. */
	VEC(const struct plan_table *) protected_tables;
	bool in_policy;          /* its tables are not those of the query's snapshot */
	const char *policy_zone; /* The zone of the policy that is being bound, or NULL. */
	size_t views, deep;      /* opened so far; around what is bound now */
	struct err *err;
};

/* Returns true if the statement or view being bound is in Athena's dialect. */
static inline bool bind_in_athena(const struct bind *b)
{
	return b->deep ? b->athenas_view : b->catalog->athena;
}

enum bind_aliases { BIND_NO_ALIASES, BIND_COLUMNS_FIRST, BIND_ALIASES_FIRST };

struct bind_lambda { /* x -> …: its parameters hide columns; a list on the stack, innermost first */
	const struct bind_lambda *outer;
	const json_t *parameters; /* x, or row(x, y) */
};

struct bind_context { /* where an expression stands */
	struct bind *b;
	const struct bind_scope *scope;
	const struct bind_cte *ctes;
	const char *clause;   /* "field list", "where clause"…: of messages */
	size_t from_relation; /* an ON sees only the relations of its own join */
	enum bind_aliases aliases;
	bool in_select_list; /* aliases are the earlier items', and follow the columns of outer queries */
	const struct bind_names *alias_names; /* "" where an item has no alias of its own */
	json_t *items;                        /* the bound select list */
	struct bind_chains *chains; /* NULL if each use of an alias must be a copy (aliases.h). */
	const json_t *groups;       /* in HAVING: a grouped column hides an alias of its name */
	int in_aggregate;
	const struct bind_lambda *lambda;
};

/* A relation with these column names; columns are [relation, name] with name c<i> when `numbered`, else its own. */
int bind_add_relation(struct bind *b, struct bind_scope *s, const char *alias, const char *db,
                      const char *relation, const struct bind_names *names, bool numbered);
/* *ret: a new expression for a COLUMN_REF; 1054 and 1052 name it as written. */
int bind_resolve(struct bind_context *cx, const json_t *column_ref, json_t **ret);
/* The bound select item of that alias, or -1. */
int bind_alias(const struct bind_context *cx, const char *name);
/* A copy of a bound item, within AST_EXPANDED_MAX. */
int bind_copy_item(struct bind_context *cx, size_t item, json_t **ret);
/* Binds everything below v; *ret_new takes v's place when not NULL. */
int bind_expression(struct bind_context *cx, json_t *v, json_t **ret_new);
/* The same for a key of an object. */
int bind_key(struct bind_context *cx, json_t *holder, const char *key);

int bind_node(struct bind *b, const struct bind_cte *ctes, const struct bind_scope *parent,
              json_t *node, struct bind_names *ret);
/* pivot.c: ref becomes the query that it stands for, bound; *ret: its columns' names. */
int bind_pivot(struct bind *b, const struct bind_cte *ctes, const struct bind_scope *parent,
               json_t *ref, struct bind_names *ret);
/* view.c: ref becomes the view's query, bound; *ret: its columns' names. */
int bind_view(struct bind *b, json_t *ref, const struct plan_table *view, struct bind_names *ret);
/* policy.c: filters and masks the scans of the whole query. */
int bind_policies(struct bind *b);
/* A table or view of the catalog, owned by the caller. Notes whether it has policies. */
int bind_copy_table(struct bind *b, const char *db, const char *name, bool target,
                    struct plan_table **ret);
/* grouping.c, for a SELECT whose expressions are bound. The keys become the items that have columns but no aggregates or windows. */
void bind_group_by_all(const struct bind_scope *scope, json_t *node);
/* Returns whether the node is an aggregate or one of the group keys. */
bool bind_is_grouped(const json_t *keys, json_t *node);
/* Not counting those of subqueries. */
bool bind_has_aggregate(json_t *e);
/* If it aggregates, the columns that are neither grouped nor aggregated become calls of any_value. */
void bind_ungrouped(const struct bind_scope *scope, json_t *node);
/* Appends {name, bound_name, offset} for each column that is neither grouped nor aggregated. Columns in views have no offset. */
void bind_list_ungrouped(const struct bind_scope *scope, json_t *node, json_t *columns);
/* Without any aggregation HAVING filters rows, as in MySQL. */
void bind_having_as_where(const struct bind_scope *scope, json_t *node);
/* Corrects DuckDB's grand totals in a SELECT with several grouping sets. */
int bind_totals(const struct bind_scope *scope, const struct bind_cte *ctes, json_t *node,
                struct err *err);
/* shuffle.c: windows of a bound SELECT whose order is one of chance. */
void bind_shuffle(struct bind *b, const struct bind_scope *scope, json_t *node);
/* ties.c: rewrites FETCH FIRST … WITH TIES of a bound query that has so many columns. */
int bind_ties(struct bind *b, json_t *node, size_t n_columns);
/* FROM: fills scope and rewrites ref (or gives what replaces it). */
int bind_from(struct bind *b, const struct bind_cte *ctes, struct bind_scope *s, json_t *ref);
/* The name a user sees over a select item, malloc'd; before the item is bound. */
char *bind_item_name(const struct bind *b, json_t *item);

#endif
