/* Snapshots for transactions: the files of all tables as of one index of the log, and what has been committed since.
 *
 * A view costs nothing until a command changes a table's rows. The table's file list is then copied once for all views that lack it.
 * Compaction changes no rows, so a view follows it until the first such command. Names and definitions are not part of a view.
 * Views exist only in this FE's memory, and keep their files from garbage collection.
 * Thread: a view belongs to one thread. Calls marked "locked" need meta_rdlock(), the others must run without it. */
#ifndef ROOST_ENGINE_CATALOG_META_READ_VIEW_H
#define ROOST_ENGINE_CATALOG_META_READ_VIEW_H

#include "engine/catalog/state/files/files.h"

enum {
	META_VIEW_IDLE_MS = 3600 * 1000, /* between two statements */
	META_VIEW_AGE_MS = 24 * 3600 * 1000,
	META_JOURNAL_MAX = 200000, /* files; a transaction that needs older entries conflicts */
};

struct meta_read_view;
struct meta_read_view *meta_read_view_open(struct meta *m);
void meta_read_view_close(struct meta_read_view *v);
/* A view expires only while it is idle. */
void meta_read_view_idle(struct meta_read_view *v, bool idle);
/* Releases the files of all other tables to garbage collection. */
void meta_read_view_narrow(struct meta_read_view *v, const int64_t *tables, size_t n);

/* Locked. Appends the files that t had, and shares the partitions that they belong to. Returns META_VIEW_CURRENT, and does neither,
 * if t still has the same rows. Error 1412: the view has expired, or cannot show this table. */
enum { META_VIEW_CURRENT = 1 };
int meta_read_view_files(const struct meta_read_view *v, const struct meta_table *t,
                         meta_files *out, struct meta_partitions **ret_partitions, struct err *err);

/* Locked. Calls fn for each entry of the table's commits after the view and after index `since`, compactions excepted. Returns false
 * if those are not known, or if DDL has added or removed rows. */
bool meta_read_view_since(const struct meta_read_view *v, int64_t table, int64_t since,
                          void (*fn)(void *arg, const struct meta_written *w), void *arg);
int64_t meta_read_view_now(const struct meta_read_view *v); /* locked: the last applied index */

/* For engine/catalog, under the write lock: around each command, and when the whole state is replaced. */
struct meta_read_views *meta_read_views_new(void);
void meta_read_views_free(struct meta_read_views *all);
void meta_read_views_before(struct meta *m, const json_t *command);
void meta_read_views_after(struct meta *m, const json_t *command, bool applied);
void meta_read_views_expire(struct meta *m);

#endif
