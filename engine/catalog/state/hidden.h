/* Hidden tables are ordinary tables under reserved names, which no listing or backup includes:
 *   #roost#t<FE>.<session>#<name>   a session's temporary table
 *   #roost#p<table id>              the temporary partitions of a table */
#ifndef ROOST_ENGINE_CATALOG_STATE_HIDDEN_H
#define ROOST_ENGINE_CATALOG_STATE_HIDDEN_H

#include "engine/catalog/state/meta.h"
#include "lib/base/mem.h"

#define META_HIDDEN "#roost#"
#define META_HIDDEN_TEMPORARY META_HIDDEN "t"
#define META_HIDDEN_PARTITIONS META_HIDDEN "p"

static inline bool meta_is_hidden(const char *name /* may be NULL */)
{
	return str_starts(str_of(name), META_HIDDEN);
}

static inline bool meta_is_temporary(const char *name /* may be NULL */)
{
	return str_starts(str_of(name), META_HIDDEN_TEMPORARY);
}

static inline char *meta_staging_name(int64_t table)
{
	return xasprintf(META_HIDDEN_PARTITIONS "%lld", (long long)table);
}

/* Under the read lock. The table that holds t's temporary partitions, and the reverse; else NULL. */
const struct meta_table *meta_staging(struct meta *m, const struct meta_table *t);
const struct meta_table *meta_staging_owner(struct meta *m, const struct meta_table *staging);
bool meta_has_temporary_partitions(struct meta *m, const struct meta_table *t);
int64_t meta_staging_owner_id(const struct meta_table *staging); /* or 0 */
/* Whether files of staging, which may be NULL, can become t's. */
bool meta_staging_fits(const struct meta_table *t, const struct meta_table *staging);
bool meta_is_being_loaded(struct meta *m, int64_t table);

#endif
