/* Row access policies and masking policies, from feature level 18.
 *
 * A policy is a definition (external.h) in a database, with
 *   is: {name, db_id, parameters:[{name, type, declared}…], returns:{type, declared}, body, mode, comment?, pinned?}
 *   pinned: {source, parameters, body}, of sql/query/policy/pin.h
 * An ATTACHMENT is {kind, db, name, columns:[argument…], column?}; column is the masked one. It refers to its policy by name, so that
 * it stays valid in a backup. A table stores its own attachments. Those of an external table are a definition.
 * From level 19 an attachment may also have:
 *   inherited   It came with the table's name (protected_name.h). It need not fit the columns, and a view can have it.
 *   orphaned    Its policy was missing when the name lost its table.
 *   moved       Its policy was in the name's database, and left when that was renamed. A new one of the same name there replaces it.
 *   swap        [name, other]: that name got it through a SWAP with the other table.
 *   iceberg     {uuid, schema, ids:[field ID of each argument…]}, as they were when it was attached.
 *
 * Thread: under the catalog's lock. */
#ifndef ROOST_ENGINE_CATALOG_STATE_POLICY_H
#define ROOST_ENGINE_CATALOG_STATE_POLICY_H

#include "engine/catalog/state/external.h"

#define META_ROW_POLICY "row access policy"
#define META_MASKING_POLICY "masking policy"
#define META_EXTERNAL_POLICIES "external policies" /* is: {database, table, policies, dropped?} */

/* A reference is {kind, db, name}, as in an attachment. These show one in a message. */
#define META_POLICY "%s %.100s.%.100s"
#define META_POLICY_ARG(r) data_text(r, "kind"), data_text(r, "db"), data_text(r, "name")
const json_t *meta_policy(struct meta *m, const json_t *reference); /* its "is", or NULL */

/* [ATTACHMENT…], or NULL if there is none. Temporary partitions have those of their table. */
const json_t *meta_table_policies(struct meta *m, const struct meta_table *t);
/* The same by name. For an external table, case, a version and a suffix such as $files are ignored. */
const json_t *meta_policies_on(struct meta *m, const char *db, const char *name);
/* Appends copies of those that protect the rows of a materialized view, which may be NULL. */
#define META_MV_READS "roost.mv_reads" /* its property: "db.table", one a line */
#define META_MV_POLICIES \
	"roost.mv_policies" /* another: the attachments of former sources, as JSON */
void meta_policies_of_sources(struct meta *m, const struct meta_table *view, json_t *all);
/* Appends the attachments of the name itself, and those that meta_policies_of_sources() finds for it. */
void meta_policies_of_rows(struct meta *m, const char *db, const char *name, json_t *all);
/* Returns whether the materialized view reads the table. A NULL name matches any table of the database. */
bool meta_view_reads(const struct meta_table *view, const char *db, const char *name);
/* Whether it may store rows of a protected table that it no longer reads. */
bool meta_keeps_policies(struct meta *m, const struct meta_table *view);
/* A copy in which each attachment has its policy's "is"; NULL for NULL. Error 1142 if a policy is missing. */
int meta_policies_resolve(struct meta *m, const json_t *attachments, json_t **ret, struct err *err);
/* The name of a table with a matching attachment, malloc'd, or NULL. */
enum meta_policy_search {
	META_LIVE_TABLES,
	META_NOT_INHERITED, /* The search covers live tables, and skips inherited attachments. */
	META_OTHER_DATABASES,
	META_DROPPED_TOO
};
char *meta_policy_find_table(struct meta *m, const json_t *pattern, enum meta_policy_search among);
/* For messages that may quote any table: root, and db_admin while no table has a policy. */
struct meta_who;
bool meta_reads_every_value(struct meta *m, const struct meta_who *who);

/* These need no lock. The names of the definitions are malloc'd. */
char *meta_policy_key(int64_t db, const char *name);
char *meta_external_policies_key(const char *db, const char *name);
bool meta_is_policy_kind(const char *kind);
bool meta_policy_same_types(const json_t *a, const json_t *b); /* of the parameters */
/* Whether two DuckDB types are equal, or both numbers, or both dates. */
bool meta_policy_types_fit(const char *a, const char *b);
bool meta_attachment_is_inherited(const json_t *attachment);
/* Returns the first attachment with the same policy on the same columns, or NULL. */
json_t *meta_attachment_find(const json_t *attachments, const json_t *wanted);
/* Appends copies of the attachments that `all` lacks. */
void meta_policies_add(json_t *all, const json_t *attachments);
/* Changes the attachment's column names to the table's letter case. */
void meta_attachment_spell(const struct meta_table *t, json_t *attachment);
/* A pattern has any of kind, db, name and column. */
bool meta_policy_matches(const json_t *attachment, const json_t *pattern);
const json_t *meta_mask_of(const json_t *attachments, const char *column);
/* Validates the attachments that are not inherited, and rejects duplicates among them. */
int meta_policies_check(const json_t *attachments, struct err *err);

/* For commands. The first two return a checked value for t->policies; the second adds those of a table whose name t takes. */
struct meta_state;
const json_t *meta_state_policy(struct meta_state *s, const json_t *reference);
int meta_policies_decode(const struct meta_table *t, const json_t *attachments, json_t **ret,
                         struct err *err);
int meta_policies_inherit(const struct meta_table *t, const struct meta_table *from, json_t **ret,
                          struct err *err);
/* Before a policy's "is" becomes next, or with NULL before it is dropped. */
int meta_policy_redefine(struct meta_state *s, const json_t *definition, const json_t *next,
                         struct err *err);
/* Before a table, or with NULL a database, loses its name: the materialized views that store its rows keep its policies. */
void meta_policies_keep(struct meta_state *s, const char *db, const char *name);
void meta_policies_rename_db(struct meta_state *s, const char *from, const char *to);
void meta_policies_restore(struct meta_state *s, const json_t *policies /* references with "is" */);

#endif
