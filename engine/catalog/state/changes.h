/* The log index of the last command that may have changed a part of the catalog. Cached statements are validated with these.
 *
 * The indexes are not stored. A command whose effect changes.c does not know changes all parts, and names may share an index.
 * Loads change none: a table's version covers its rows. Accounts and grants change none: privileges are checked at each use.
 * Thread: safe, with or without the catalog's lock. Read an index before the state that it covers. */
#pragma once

#include "engine/catalog/state/meta.h"

enum meta_part {
	META_PART_GLOBAL, /* policies, functions, catalogs, volumes, global variables and so on */
	META_PART_TABLES, /* also the definitions of all tables and views */
	META_PART_PLACEMENT, /* also the nodes and replicas */
	META_PARTS,
};
int64_t meta_part_changed(struct meta *m, enum meta_part part);
/* Returns the log index of the last change to the named table or view, its policies, or the set of materialized views that read it. The index
 * does not cover an external table's metadata. */
int64_t meta_name_changed(struct meta *m, const char *db, const char *name);
/* Returns the log index for an external table's name, ignoring commands that change all parts. ALTER TABLE and TRUNCATE raise it on every FE. */
int64_t meta_external_changed(struct meta *m, const char *db, const char *name);

struct meta_changes {
	_Atomic int64_t parts[META_PARTS];
	_Atomic int64_t names[1 << 16]; /* The log indexes, selected by the hash of a name. */
};
/* Records the command that has just been applied, or with NULL a new state. The caller holds the write lock. */
void meta_changes_note(struct meta *m, const json_t *command);
