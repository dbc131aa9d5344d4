/* Internals of materialized views. Thread: any. */
#ifndef ROOST_ENGINE_SQL_MV_PRIV_H
#define ROOST_ENGINE_SQL_MV_PRIV_H

#include <errno.h>

#include "engine/planner/rewrite/rewrite.h"
#include "engine/sql/query/views/materialized.h"
#include "engine/sql/query/query_priv.h"
#include "engine/catalog/state/access/policy.h"

/* Properties, beside META_MATERIALIZED and SQL_MV_REFRESH; all are texts. */
#define SQL_MV_READS META_MV_READS
#define SQL_MV_DB "roost.mv_db" /* these three: of the session that made it */
#define SQL_MV_MODE "roost.mv_mode"
#define SQL_MV_ZONE "roost.mv_zone"
#define SQL_MV_TYPES "roost.mv_types"     /* of the columns that it read then */
#define SQL_MV_ALL_FRESH "roost.mv_whole" /* ms: when all of it was fresh last */
#define SQL_MV_PLACES "roost.mv_places"   /* "bucket/folder" of external tables, one a line */

#define SQL_MV_INLINED "roost.mv_inlined" /* sql_query.inlined when its query last fitted */
#define SQL_MV_ROUNDS "roost.mv_rounds"   /* not "": an upgrade changed the type of a result */
#define SQL_MV_EXPIRED "roost.mv_expired" /* the end of its newest expired partition, or "" */
#define SQL_MV_MISMATCH \
	"roost.mv_mismatch"           /* why its query no longer fits its columns; "": it does */
#define SQL_MV_ERROR "roost.mv_error" /* The error of the last refresh; "": it succeeded. */
#define SQL_MV_ERROR_TS "roost.mv_error_ts" /* ms */
#define SQL_MV_STOPPED \
	"roost.mv_stopped" /* It is set while automatic refreshes fail permanently. */

/* Compares the view with the current definitions of what it reads, and records its tables or SQL_MV_MISMATCH (1356). */
int sql_mv_follow(struct sql_server *server, int64_t id, struct err *err);
/* Call after binding for SQL_MV_TYPES. Fails with 1213 unless the query still gives `columns`: new input types beside old columns
 * would later pass for an upgrade, and the view would round. */
int sql_mv_check_unchanged(const struct sql_query_context *cx, struct str query, const char *db,
                           const char *name, const json_t *columns, struct err *err);
const struct meta_table *sql_mv_table_called(struct meta *m,
                                             struct str name); /* "db.table", or NULL */
char *sql_mv_reads(const json_t *tables);                      /* as SQL_MV_READS; malloc'd */
/* Under meta's lock: changes with the schemas of its tables. */
uint64_t sql_mv_schemas(struct meta *m, const struct meta_table *view);
json_t *sql_mv_types(const struct plan_query *def);
json_t *sql_mv_inlined(uint64_t hash);                             /* the value of SQL_MV_INLINED */
int64_t sql_mv_number(const json_t *properties, const char *name); /* 0: none */
/* Under meta's lock. Why it is not refreshed, or NULL. */
const char *sql_mv_inactive(struct meta *m, const struct meta_table *view);
/* Under meta's lock. Whether a view db.name with these properties would read itself through other views. */
bool sql_mv_reads_itself(struct meta *m, const char *db, const char *name,
                         const json_t *properties);
bool sql_mv_is_automatic(const struct meta_table *t);
/* Under meta's lock. The resource group of its refreshes: META_MV_GROUP unless it names one that exists. */
void sql_mv_group(struct meta *m, const json_t *properties, struct meta_group *ret);
/* As its query is read and refreshed; borrows from properties. */
struct sql_query_context sql_mv_context(struct sql_server *server, const json_t *properties);
/* The view against its tables; properties has SQL_MV_PLACES as they are now. overflow: as the context's.
 * uncached: the metadata of external tables is read again. Clear *ret also after a failure. */
int sql_mv_open(struct sql_server *server, int64_t id, unsigned overflow, bool uncached,
                struct rewrite_view *ret, struct err *err);
/* Opens a materialized view for a query, so that both use the same responses of metastores. */
int sql_mv_open_for(const struct sql_query_context *cx, int64_t id, unsigned overflow,
                    struct rewrite_view *ret, struct err *err);
/* Opens a materialized view without merging its subqueries and views, for a refresh whose merged query has failed. */
int sql_mv_open_unmerged(struct sql_server *server, int64_t id, unsigned overflow,
                         struct rewrite_view *ret, struct err *err);
/* Returns whether the definition has a subquery, a view or a CTE. */
bool sql_mv_is_nested(const struct plan_query *def);

struct sql_refresh {
	struct sql_server *server;
	int64_t view;
	bool force; /* also what is fresh */
	bool quiet; /* it is no run when there is nothing to do, and waits for no other (-EBUSY) */

	bool (*cancelled)(void *arg);
	void *arg;
	const json_t *range;         /* of the partitions to refresh (mv/range.h); NULL: all */
	struct sql_session *session; /* that gets warnings about the range */
};
int sql_mv_refresh(const struct sql_refresh *r, struct err *err);

struct sql_mv_step {
	const struct sql_refresh *r;
	uint64_t run;
	const char *key; /* of its first unit */
	json_t *pending; /* {key: true} of the units that are left; the commit removes its own */
	bool (*is_background)(const struct sql_mv_step *s); /* no statement waits for it */
	size_t most;                                        /* units */
	/* As it was planned last: */
	struct rewrite_view v;
	int64_t version, ts;
	bool last;
};

#endif
