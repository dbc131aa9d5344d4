/* Matches attachments (catalog/state/access/policy.h) with the columns that a table has now.
 *
 * Thread: plain values; a meta_table needs the catalog's lock. */
#ifndef ROOST_ENGINE_SQL_QUERY_POLICY_FIT_H
#define ROOST_ENGINE_SQL_QUERY_POLICY_FIT_H

#include "engine/catalog/state/meta.h"

/* This key of a resolved attachment has the reason why it cannot be applied. */
#define SQL_POLICY_MISFIT "misfit"

/* Returns whether two attachments have the same policy. */
bool sql_policy_is_same(const json_t *a, const json_t *b);
/* Fails with the reason unless the policy `is` can take its arguments from the columns: [{name, type}…]. */
int sql_policy_fit(const json_t *attachment, const json_t *is, const json_t *columns,
                   struct err *err);
/* These functions mark the resolved attachments that do not fit the columns. */
void sql_policies_fit_table(json_t *policies, const struct meta_table *t);
/* If Iceberg metadata is given, this function also adds an attachment for each renamed column that a policy follows. */
void sql_policies_fit_external(json_t *policies, const json_t *fields, const json_t *metadata);
/* Records the field IDs of an attachment's arguments, unless it already has those of this Iceberg table. */
void sql_policy_note_field_ids(json_t *attachment, const json_t *fields, const json_t *metadata);
/* Gives an attachment the current names of its renamed columns, unless one of its names has also belonged to another column. */
void sql_policy_follow_renames(json_t *attachment, const json_t *fields, const json_t *metadata);

#endif
