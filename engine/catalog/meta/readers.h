/* Who still reads files that it has found in the catalog: queries, clones, backups and fetches of statistics, on all FEs.
 *
 * Thread: safe, and only narrow and end may run under meta_rdlock(); a reader belongs to one thread and must not move while it is registered. */
#ifndef ROOST_ENGINE_META_READERS_H
#define ROOST_ENGINE_META_READERS_H

#include "engine/catalog/state/meta.h"

enum { META_READER_TABLES = 32 };

struct meta_reader {       /* starts zeroed */
	struct meta *meta; /* NULL: not registered */
	struct meta_reader *next, **link;
	int64_t index, tables[META_READER_TABLES];
	size_t n_tables; /* more than fit: all */
};

/* Call before reading the catalog: keeps the files that it has from now on. Called again, it releases the older ones. */
void meta_reader_begin(struct meta *m, struct meta_reader *r);
/* Releases the files of all other tables. */
void meta_reader_narrow(struct meta_reader *r, const int64_t *tables, size_t n);
void meta_reader_end(struct meta_reader *r); /* also if it is not registered */

/* Asks all FEs. NULL: one did not answer. */
json_t *meta_readers_horizon(struct meta *m);
/* Nobody reads the table, or ever will, as it was before the index that this returns. */
int64_t meta_horizon_of(const json_t *horizon, int64_t table);
/* Whether an FE that answers has a reader that began before that index. */
bool meta_readers_before(struct meta *m, int64_t index);

int meta_readers_report(struct meta *m, const json_t *p, json_t **ret_r,
                        struct err *err); /* for forward.c */

#endif
