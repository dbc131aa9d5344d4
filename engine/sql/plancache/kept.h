/* Fragments of small queries, kept for the next that differs only in the values that it compares with.
 *
 * A statement of one SELECT has a shape: its text without the literals that stand behind =, < or >. The second time a shape
 * comes, and one backend answers it alone, its fragment is kept with holes where these literals go; from then on neither the
 * parser nor the planner is asked. The fragment is planned twice for that, with the user's values and with others, and kept
 * only when both plans are the same but for the values and read every rowset of their tables.
 * A text that came as it was planned (sql_query_known()) is not even normalised again.
 * Where rows lie by a key that is among the values, each tablet has a plan of its own (route.h).
 * What else a plan depends on ends it: new rows in its tables, any command of the catalog but loads, a backend that is not there. Statements that read the clock
 * or the session are never kept.
 * Thread: safe. Limits: SQL_KEPT_MAX shapes, SQL_KEPT_TEXT bytes and SQL_KEPT_LITERALS literals of each. */
#ifndef ROOST_ENGINE_SQL_KEPT_H
#define ROOST_ENGINE_SQL_KEPT_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "engine/scheduler/coord/dag.h"
#include "lib/base/buf.h"
#include "lib/base/str.h"

enum { SQL_KEPT_MAX = 4096, SQL_KEPT_TEXT = 16 * 1024, SQL_KEPT_LITERALS = 64 };

struct sql_shape {
	struct buf key;
	struct sql_literal {
		size_t at;       /* in the text */
		struct str text; /* as it stands there, a string with its quotes */
	} literals[SQL_KEPT_LITERALS];
	size_t n;
	bool routed; /* the key tells which tablets are read */
	bool lost;   /* it cannot: nothing is kept of it */
};
/* text: normalised, borrowed. False when such a text is not kept. */
bool sql_shape_of(const char *db, unsigned modes, const char *text, struct sql_shape *ret);
void sql_shape_clear(struct sql_shape *s);

/* The value of a literal, without quotes, appended to out. */
void sql_literal_value(const struct sql_literal *l, struct buf *out);
json_t *sql_shape_values(const struct sql_shape *s); /* of all, as integers and strings */

/* Puts a value of its own in the place of each literal that a comparison of the WHERE clause has; false when one is not
 * found there. ast: the statement's tree as the parser gave it. */
bool sql_shape_mark(const struct sql_shape *s, json_t *ast);
/* The other way round, in any tree that was made of a marked one. */
void sql_shape_unmark(const struct sql_shape *s, json_t *ast);
/* The literal whose mark this text is; -1: none. */
int sql_shape_marked(const struct sql_shape *s, const char *text);

/* What is kept of a plan; all but `sql` as in its one stage (coord/dag.h). Shared: nobody changes one that was put. */
struct sql_kept_plan {
	atomic_int users;
	char *sql;  /* with the marks */
	bool plain; /* it reads one table and joins nothing */
	bool raw;   /* users' texts of this shape are normalised as they come */
	struct coord_node *nodes;
	size_t n_nodes;                 /* any of them can run it */
	struct coord_version *versions; /* of its tables */
	size_t n_versions;
	json_t *inputs, *output, *reads;
	struct coord_cost cost;
	char *fixed;
	json_t *lookup;      /* of point.h, or NULL */
	atomic_int declines; /* consecutive lookups that the executor left to an ordinary query */
	char **names;
	bool *large;
	size_t n_names;
};
struct sql_kept_plan *sql_kept_plan_new(void); /* with one user */
void sql_kept_plan_drop(struct sql_kept_plan *p);
/* Its one task on that node, still without a statement and inputs. */
struct coord_dag *sql_kept_dag(const struct sql_kept_plan *p, const struct coord_node *node);
/* Its statement with the values of s; as an object with ? in their places ("kept" of rpc.h), NULL when it is not plain. */
char *sql_kept_text(const struct sql_kept_plan *p, const struct sql_shape *s);
json_t *sql_kept_holes(const struct sql_kept_plan *p, const struct sql_shape *s);

struct sql_kept;
struct sql_kept *sql_kept_new(void);
void sql_kept_free(struct sql_kept *k);
/* Where the shape has a route, its key becomes that of the tablets that it means. SQL_KEPT_YES: the caller is a user of *ret. SQL_KEPT_MAKE: it came before; sql_kept_put() what is planned now. SQL_KEPT_NEVER: that was tried, and did not do. */
enum sql_kept_state { SQL_KEPT_NO, SQL_KEPT_NEVER, SQL_KEPT_MAKE, SQL_KEPT_YES };
enum sql_kept_state sql_kept_get(struct sql_kept *k, struct sql_shape *s, int64_t applied,
                                 struct sql_kept_plan **ret);
/* The same without counting it as having come; NULL: not SQL_KEPT_YES. */
struct sql_kept_plan *sql_kept_peek(struct sql_kept *k, struct sql_shape *s, int64_t applied);
/* plan is taken over; NULL: this shape is not to be tried again while the catalog is as it is. route: taken over, NULL when all
 * its values read the same. */
struct sql_route;
void sql_kept_put(struct sql_kept *k, struct sql_shape *s, int64_t applied,
                  struct sql_kept_plan *plan, struct sql_route *route);

#include "lib/base/mem.h"
DEFINE_CLEANUP(struct sql_kept, sql_kept_free)
DEFINE_CLEANUP(struct sql_kept_plan, sql_kept_plan_drop)

#endif
