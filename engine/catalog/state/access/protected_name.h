/* The policies of names that have lost their table, from feature level 19.
 *
 * Such a name is a definition (external.h) with is: {database, table, table_id, policies}. The next table, view or materialized view
 * of that name takes the attachments over, and the definition ends. They are then `inherited` (policy.h).
 * A dropped external table keeps its definition of external policies instead, with `dropped`.
 *
 * Thread: under the catalog's lock. */
#ifndef ROOST_ENGINE_CATALOG_STATE_PROTECTED_NAME_H
#define ROOST_ENGINE_CATALOG_STATE_PROTECTED_NAME_H

#include "engine/catalog/state/access/policy.h"

#define META_PROTECTED_NAME "protected name"

/* Returns the malloc'd name of the definition. The call needs no lock. */
char *meta_protected_name_key(const char *db, const char *name);
/* Makes a copy of a model's attachment that of one of dbt's temporary tables. The call needs no lock. */
void meta_attachment_lend(json_t *attachment, const char *temporary, const char *model);
/* Returns a new array of the attachments that t would inherit with this name, or NULL. */
json_t *meta_name_heritage(struct meta *m, const struct meta_table *t, const char *name);
/* Returns a new array of the attachments that any table would inherit with this name or, if that is NULL, with one in the database.
 * It is NULL or empty if there are none. */
json_t *meta_names_heritage(struct meta *m, const char *db, const char *name);

/* Commands call the following functions. This one protects a name, and must run before its table loses it. A NULL name means all names in the
 * database. */
void meta_name_vacate(struct meta_state *s, const char *db, const char *name);
/* Moves a protected name's attachments to the table that has taken the name. It cannot fail: an attachment that does not fit denies access. */
void meta_name_occupy(struct meta_state *s, struct meta_table *t);
/* Vacates a database's names, and protects those without a table under both database names. The call must precede the rename. */
void meta_names_rename_db(struct meta_state *s, const char *from, const char *to);
/* Marks the attachments in `next` that the name of `with` gains through a SWAP with t. */
void meta_name_note_swap(const struct meta_table *t, const struct meta_table *with, json_t *next);
/* Detaches a policy that is dropped from all names without a table. */
void meta_names_forget_policy(struct meta_state *s, const json_t *reference);
/* Protects the names of the tables in the recycle bin when the feature level rises to 19. */
void meta_names_migrate(struct meta_state *s);

#endif
