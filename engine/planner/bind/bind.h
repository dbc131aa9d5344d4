/* Names to things: resolves tables, columns, stars, aliases and WITH against the catalog.
 *
 * Works on a tree that translate/allow.c let through and rewrites it as planner/query/query.h says. Visibility is MySQL's: aliases in
 * GROUP BY (columns win), HAVING and ORDER BY (aliases win, but not inside an aggregate), outer queries from inside
 * subqueries, never a sibling of FROM; NULLs sort first ascending and last descending.
 * Thread: any; the catalog's read lock is held only while a table is copied.
 * A view becomes its query, bound in the database where it was written.
 * Errors: SQL_ERR 1046 (no database), 1146 (table), 1054 (column), 1052 (ambiguous), 1066 (alias twice), 1222 (columns
 * of a UNION), 1096 (* without FROM), 1356 (a view's tables are gone), 1462 (views in a circle), 1064. */
#ifndef ROOST_ENGINE_BIND_BIND_H
#define ROOST_ENGINE_BIND_BIND_H

#include <jansson.h>

#include "engine/planner/bind/fitting.h"
#include "engine/catalog/state/external.h"
#include "engine/planner/query/query.h"
#include "lib/base/err.h"

enum {
	BIND_TABLES_MAX = 256,
	BIND_VIEWS_DEEP = 32,   /* a view of a view … */
	BIND_POLICIES_DEEP = 4, /* a policy reads a table that has a policy … */
	BIND_VIEWS_MAX = 1024   /* opened by one query: each may name others twice */
};

/* Key of a table reference that Roost added to a statement: reading it needs no privilege. */
#define BIND_TRUSTED "trusted"
/* Key of a derived table or WITH entry that stands for a table: the database with which its columns may be qualified. */
#define BIND_QUALIFIER "qualifier"
/* Key of an entry of WITH RECURSIVE, until it is typed: for each column, whether its first part is an explicit CAST. */
#define BIND_CASTS "casts"
/* Marks a condition whose literals were read from a column, so that one which does not convert is NULL. */
#define BIND_FROM_COLUMN "from_column"
/* Key of the root of a write's query: the name of the column that each item is stored in, or null. Errors of strict.h use them. */
#define BIND_TARGETS "target_names"
#define BIND_PROBED "__probed"
/* Key of a masking policy whose column the query must not read. */
#define BIND_UNREADABLE "unreadable"
enum { BIND_HAS_POLICIES = 1 };
#define BIND_POLICY_CYCLE \
	"Access denied: the policies of table '%.200s' read that table, or are nested too deeply"

/* What replaces the checks of arithmetic, once a statement has overflowed. */
enum {
	/* Integers wrap around. Only for the stored expressions of tables, which reads of older files evaluate. Writes check them. */
	BIND_WRAPS = 1,
	BIND_WIDENS_INTEGERS = 2, /* abs() of a BIGINT and arithmetic on floor() get 128 bits */
	BIND_WIDENS_DECIMALS = 4, /* narrowed decimals get their full precision */
	BIND_UNCHECKED = BIND_WIDENS_INTEGERS | BIND_WIDENS_DECIMALS,
	/* For recursive columns that keep the type of their first part: */
	BIND_WIDENS_CASTS = 8,   /* numbers get more integer digits, which changes no value */
	BIND_IGNORES_CASTS = 16, /* the common type, as in a UNION */
	/* After any error of a query that has checked conversions: only the rows that it admits can fail them. */
	BIND_GUARDS_CHECKS = 32,
};

struct bind_catalog { /* where tables come from */
	/* A copy of db.name, owned by the caller; or SQL_ERR(1146). */
	int (*table)(void *arg, const char *db, const char *name, struct plan_table **ret,
	             struct err *err);
	/* The same for the reference that carries QP_TARGET, whose copy no other reference shares. NULL: `table` is used. */
	int (*target)(void *arg, const char *db, const char *name, struct plan_table **ret,
	              struct err *err);
	void *arg;
	/* The root of a view's query, owned by the caller, and the text it was parsed from (malloc'd). */
	int (*view)(void *arg, const struct meta_view *v, json_t **ret_node, char **ret_text,
	            struct err *err);
	/* The attachments that restrict the reader (catalog/state/access/policy.h), each with a parsed "body"; owned by the caller. */
	int (*policies)(void *arg, const struct plan_table *t, bool target, json_t **ret,
	                struct err *err);
	/* Returns BIND_HAS_POLICIES or 0 for a table that was just copied. A materialized view becomes an ordinary one if the policies
	 * of its tables restrict the reader. NULL: the query reads no stored rows. */
	int (*protect)(void *arg, struct plan_table *t, struct err *err);
	/* This optional callback receives the name of each table or view before the binder copies it. */
	void (*depends)(void *arg, const char *db, const char *name);
	void *view_arg; /* The argument of view(), policies(), protect() and depends(). */
	/* Adapts a copy of this struct to the subqueries of a policy. */
	void (*for_policy)(struct bind_catalog *copy);
	bool barriers; /* no expression that can fail is evaluated for a hidden row */
	/* Whether the query may name db.name itself; what a view reads is not asked about. NULL: it may. */
	int (*may)(void *arg, const char *db, const char *name, struct err *err);
	/* The catalog name of a temporary table that hides db.name, malloc'd, or NULL. May be NULL. */
	char *(*temporary)(void *arg, const char *db, const char *name);
	void *may_arg; /* of these two */
	/* The table that FILES() is: text has its options as JSON. Owned by the caller. NULL: there is none. */
	int (*files)(void *arg, const char *text, struct plan_table **ret, struct err *err);
	/* As table, of an external catalog, without its objects; name may say AS OF (parser/query/from.c). NULL: there is none. */
	int (*external)(void *arg, const char *db, const char *name, struct plan_table **ret,
	                struct err *err);
	/* A view of some partitions of a table, which name says as well. NULL: there is none. */
	int (*partitions)(void *arg, const char *db, const char *name, struct plan_table **ret,
	                  struct err *err);
	/* The start of the session's day, on which a TIME becomes a DATETIME, in microseconds. NULL: 1970-01-01. */
	int (*today)(void *arg, int64_t *ret, struct err *err);
	/* The text of a bound constant expression, malloc'd; NULL if it is NULL or fails. For warnings; may be NULL. */
	char *(*compute)(void *arg, json_t *constant);
	/* For tests; may be NULL. Gets [{expression, type}…], over a relation BIND_PROBED whose columns are named after their types. */
	void (*check_types)(void *arg, const json_t *probes);
	void *files_arg; /* of these six */
	json_t *stars; /* not NULL: gets {at, length, table, column} for each column that a * in the text stands for */
	/* If not NULL, this array gets the column references that seem neither grouped nor aggregated. */
	json_t *ungrouped;
	unsigned overflow;           /* BIND_WRAPS and the like */
	struct bind_fitting fitting; /* exempt from BIND_WIDENS_DECIMALS */
	unsigned disabled_rules;     /* The bound query inherits this mask of enum plan_rule. */
	/* The workers may lack roost_local_text(). The binder leaves it out, so that the digest of a materialized view changes with its result. */
	bool is_before_21;
	bool normalizes; /* Views are merged into their readers, and unread columns are dropped. */
	bool streams;    /* The query cannot run again once it has sent rows. */
	bool is_row; /* a stored or load expression, which has all of those although nothing has overflowed */
	bool raises;       /* SQL_MODE_ERROR_IF_OVERFLOW */
	bool strict;       /* SQL_MODE_STRICT: a conversion that fails is an error (strict.h) */
	bool shows_values; /* that error may quote the value, if the user may read its table */
	bool *has_checks;  /* if not NULL, gets whether the query can raise that error */
	bool athena;       /* True if the session has SQL_MODE_ATHENA. */
	bool sketches;     /* results keep the binary form of BITMAP, HLL and PERCENTILE */
};
/* The catalog of engine/catalog; who asks for views sets view. */
struct bind_catalog bind_meta(struct meta *m);

/* node: the root query node, stolen, also on failure. text: what it was parsed from, for the names of columns. */
int bind_query(const struct bind_catalog *catalog, const char *db, const char *text, json_t *node,
               struct plan_query **ret, struct err *err);

/* Turns err into a denial that names the policy. */
int bind_policy_failed(const json_t *policy, struct err *err);

/* If that column of the result is a sketch, it gets its array form. */
void bind_sketch_as_array(struct plan_query *q, size_t column);

#endif
