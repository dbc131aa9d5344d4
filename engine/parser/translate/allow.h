/* The second wall: nothing passes but the kinds of nodes, types and functions that are listed here.
 *
 * Works on the tree of query/parse.h: every object must be of a known kind, every key that says something must
 * be known for that kind, every function must be in parser/functions/functions.c. On the way synonyms get one
 * spelling, and what depends on the session or the clock becomes a constant (translate/rewrite.c).
 * Thread: any. Refusals: SQL_ERR(1064), naming the thing. */
#ifndef ROOST_ENGINE_PARSER_TRANSLATE_ALLOW_H
#define ROOST_ENGINE_PARSER_TRANSLATE_ALLOW_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "lib/base/err.h"

/* The values of the clock and the session that a query has read. */
enum {
	SQL_READS_ZONE = 1,
	SQL_READS_DATE = 2, /* The query read the date in the session's time zone. */
	SQL_READS_USER = 4,
	SQL_READS_ROLES = 8,
	SQL_READS_OTHER = 16,
};

struct sql_allow_context { /* what constants are made of */
	const char *db, *user, *version;
	uint32_t connection_id;
	int64_t last_insert_id;
	int64_t now_ms; /* since 1970, UTC */
	/* Each constant adds its SQL_READS_… bit to this mask. The pointer may be NULL. */
	unsigned *reads;
	const char *zone;      /* as dialect/zone.h keeps it */
	const char *warehouse; /* NULL or "": default_warehouse */
	/* The active roles, "a, b", malloc'd; NULL: there is no session. */
	char *(*roles)(void *arg);
	json_t *(*all_roles)(void *arg); /* likewise, with those that they inherit: {name: true} */
	void *roles_arg;
	unsigned modes; /* SQL_MODE_… */
};

/* root: the query's node; changed in place. */
int sql_allow(const struct sql_allow_context *cx, json_t *root, struct err *err);

/* One call whose arguments are allowed already: *ret_new takes its place when not NULL. For allow.c alone. */
struct plan_function;
int sql_rewrite(const struct sql_allow_context *cx, const struct plan_function *f, json_t *call,
                json_t **ret_new, struct err *err);
/* Those of them that need the clock, the zone or words (rewrite_time.c). */
int sql_rewrite_time(const struct sql_allow_context *cx, const struct plan_function *f,
                     json_t *call, json_t **ret_new, struct err *err);
/* Those with arrays, structs and JSON (rewrite_nested.c). */
int sql_rewrite_nested(const struct plan_function *f, json_t *call, json_t **ret_new,
                       struct err *err);
/* Aggregates of sets (rewrite_sets.c). */
int sql_rewrite_sets(const struct plan_function *f, const json_t *call, json_t **ret_new,
                     struct err *err);
void sql_note_read(const struct sql_allow_context *cx, unsigned what);

#endif
