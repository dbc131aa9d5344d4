/* Records what a query depends on, and answers the same questions for the session that wants a cached entry.
 * plancache/dependencies.h has the rules.
 *
 * Thread: the session's. */
#pragma once

#include "engine/catalog/state/changes.h"
#include "engine/sql/query/query_priv.h"

/* Returns whether the context's queries may use and create cached plans and results. */
bool sql_may_cache(const struct sql_query_context *cx);
/* Returns the malloc'd key of an entry: its kind, the settings that binding and planning read, and the text. */
char *sql_cache_key(const struct sql_query_context *cx, const char *kind, const char *text);

/* These functions add to cx->dependencies, unless that is NULL. A name, a part or the catalog must be recorded before it is read. */
void sql_depend(const struct sql_query_context *cx, struct sql_dependency question);
void sql_depend_on_name(const struct sql_query_context *cx, const char *db, const char *name);
void sql_depend_on_part(const struct sql_query_context *cx, enum meta_part part);
void sql_depend_on_date(const struct sql_query_context *cx, const char *zone, int64_t now_ms);
/* The query has read something for which there is no dependency, so nothing of it is cached. */
void sql_depend_on_unknown(struct sql_query *q, enum profile_miss why);
void sql_depend_on_rows(struct sql_dependencies *all, const struct coord_version *v, size_t n);
/* These functions record and return the roles (as in struct sql_allow_context) or the result of sql_may_read(). */
char *sql_depend_on_roles(const struct sql_query_context *cx);
json_t *sql_depend_on_all_roles(const struct sql_query_context *cx);
bool sql_depend_on_may_read(const struct sql_query_context *cx, const char *db, const char *name);

/* Records that a policy or view has resolved to `tree` for this session, with the dependencies `own`. The query depends only on that tree, so
 * that accounts with equal entitlements share its entries. */
void sql_depend_on_tree(const struct sql_query_context *cx, struct sql_dependency question,
                        const json_t *tree, const struct sql_dependencies *own);
/* Returns and records the tree that this attachment has become for the session, or NULL if it must be resolved again. */
json_t *sql_depend_on_known_policy(const struct sql_query_context *cx, const char *attachment);

/* Turns the dependencies of a generic plan into those of this session's run: each shape becomes the whole policy. Returns the values of
 * the policies as {attachment: texts}, or NULL if one has changed meanwhile. */
json_t *sql_depend_on_values(struct sql_query *q, const struct sql_dependencies *of_plan,
                             struct sql_dependencies *ret);
/* Copies the query's dependencies with each policy replaced by its shape, to recognize a query that recurs among accounts. */
void sql_depend_on_shapes(const struct sql_query_context *cx, struct sql_dependencies *ret);

/* The resolver may look up entitlements, so the catalog must not be locked while it runs. */
struct sql_resolver sql_query_resolver(struct sql_query *q);
/* For an external table, this function may ask the metastore. */
bool sql_rows_are_current(const struct sql_query_context *cx, struct coord_version v);
