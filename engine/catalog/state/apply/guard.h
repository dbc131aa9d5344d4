/* Guards keep a command from changing another table, or another definition, than the one that it was prepared for.
 *
 * From feature level 16, every DDL raises the definition version of the tables that it names, and a payload may have
 *   guard:{id, definition?}   error 1213 unless that table has the payload's name, if there is one, and this version
 *   bookkeeping:true          it only records state in internal properties, and leaves the version
 * From level 21, it may also have
 *   unwritten:[{id, definition, version}…]   error 1213 unless these tables have these versions, and no transaction writes them
 * Thread: under the catalog's lock. */
#ifndef ROOST_ENGINE_CATALOG_STATE_GUARD_H
#define ROOST_ENGINE_CATALOG_STATE_GUARD_H

#include "engine/catalog/state/meta.h"

enum { META_ANY_DEFINITION = -1 };
json_t *meta_guard(int64_t table, int64_t definition);
/* An entry of `unwritten` for the table as it is now. */
json_t *meta_guard_unwritten(const struct meta_table *t);
/* The payload of an alter_table that records one internal property of t. */
json_t *meta_guarded_note(const struct meta_table *t, const char *property, const char *value);

/* For meta_apply(): before a command, and after its success. */
struct meta_state;
int meta_guard_check(struct meta_state *s, const json_t *payload, struct err *err);
void meta_guard_raise(struct meta_state *s, enum meta_command command, const json_t *payload);

#endif
