/* What a cached statement depends on: the questions that parsing and binding asked about the catalog and the session, with their answers.
 *
 * The rules:
 * 1. An entry serves a session only if that session gets the same answer to each question. sql_dependencies_hold() decides this.
 * 2. A version is recorded before the state that it covers is read. Any other answer is recorded from the value that was used.
 * 3. Whatever has no kind here makes the dependencies `unknown`, and so does a question that got two answers. These never hold.
 * Thread: plain values. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/str.h"
#include "lib/base/vec.h"

enum sql_dependency_kind {
	SQL_ON_NAME,      /* meta_name_changed() of db.text */
	SQL_ON_PART,      /* meta_part_changed() of id */
	SQL_ON_CATALOG,   /* meta_ddl_index() */
	SQL_ON_ROWS,      /* the version of table id */
	SQL_ON_PRIVILEGE, /* that the session may read db.text */
	/* For the following kinds, each answer has its own variant of an entry. */
	SQL_ON_MAY_READ,  /* whether the session may read db.text */
	SQL_ON_DATE,      /* today in the time zone text */
	SQL_ON_USER,      /* the account's name */
	SQL_ON_ROLES,     /* the active roles */
	SQL_ON_ALL_ROLES, /* also those that they inherit */
	SQL_ON_POLICY,    /* the body of the attachment text, with the session's entitlements */
	SQL_ON_VIEW,      /* likewise, the query text of a view, written in db under the mode id */
	SQL_ON_SHAPE, /* SQL_ON_POLICY without the values that a generic plan takes as parameters (computed.h) */
};

struct sql_answer { /* An answer is a digest, or a number in the first word. */
	uint64_t words[4];
};
struct sql_answer sql_answer_number(int64_t number);
struct sql_answer sql_answer_digest(struct str text);

struct sql_dependency {
	enum sql_dependency_kind kind;
	const char *db, *text; /* Either string may be NULL. */
	int64_t id;
	struct sql_answer answer;
};
static inline bool sql_dependency_varies(const struct sql_dependency *d)
{
	return d->kind >= SQL_ON_MAY_READ;
}

struct sql_dependencies { /* A zeroed struct is an empty list. */
	VEC(struct sql_dependency) list;
	bool unknown;
};
void sql_dependencies_clear(struct sql_dependencies *all);
/* These functions copy the dependencies that they add, and do nothing if `all` is NULL. */
void sql_dependencies_add(struct sql_dependencies *all, struct sql_dependency d);
void sql_dependencies_merge(struct sql_dependencies *all, const struct sql_dependencies *more);
/* Returns the same question with its answer, or NULL. */
const struct sql_dependency *sql_dependencies_find(const struct sql_dependencies *all,
                                                   const struct sql_dependency *question);
size_t sql_dependencies_bytes(const struct sql_dependencies *all);

struct sql_resolver {
	/* Gives the present answer for a session, or returns false if there is none. */
	bool (*answer)(void *arg, const struct sql_dependency *question, struct sql_answer *ret);
	void *arg;
};
/* Returns whether each question still has its recorded answer. `answered` has answers that the resolver has just given, or is NULL. */
bool sql_dependencies_hold(const struct sql_dependencies *all, struct sql_resolver resolver,
                           const struct sql_dependencies *answered);
