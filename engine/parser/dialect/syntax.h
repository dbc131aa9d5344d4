/* A cursor over tokens for the recursive descent of statements: look, accept, expect.
 *
 * Thread: plain values; copying the struct saves the place. Errors stick: after the first one `rc` is set, the current
 * token is SQL_TOK_END and everything else fails or says no, so a parser may look once at the end of a rule. */
#ifndef ROOST_ENGINE_DIALECT_SYNTAX_H
#define ROOST_ENGINE_DIALECT_SYNTAX_H

#include <stdbool.h>

#include "engine/parser/dialect/lex.h"
#include "engine/catalog/state/external.h"
#include "engine/common/sqlerr.h"

enum sql_role { SQL_ROLE_UNKNOWN, SQL_ROLE_NAME, SQL_ROLE_STRING, SQL_ROLE_TYPE };

struct sql_parser {
	struct str sql;
	struct sql_lexer lx;
	struct sql_token t; /* the current one */
	size_t last_end;    /* where the token before ended */
	struct err *err;
	int rc;
	const char *ignored; /* names a clause that was accepted without effect; else NULL */
	const char *db;      /* the session's, whose catalog names are in; may be NULL */
	/* NULL, or what the grammar took each token for, by its offset. Double quotes may then enclose a name. */
	uint8_t *roles;
};

void sql_parser_init(struct sql_parser *p, struct str sql, struct err *err);
void sql_advance(struct sql_parser *p);
void sql_note_role(struct sql_parser *p, enum sql_role role); /* of the current token */
/* A copy that is one token further and tells no error. */
struct sql_parser sql_ahead(const struct sql_parser *p);

/* The current token is this keyword or operator (keywords in any case). */
bool sql_at(const struct sql_parser *p, const char *word);
/* The current token and those after it are these words and operators, separated by blanks. */
bool sql_at_all(const struct sql_parser *p, const char *words);
/* The same, and moves past them. */
bool sql_accept(struct sql_parser *p, const char *words);
/* The same, or the error "expected …". */
int sql_expect(struct sql_parser *p, const char *words);
/* Nothing is left. */
int sql_expect_end(struct sql_parser *p);

/* A name (plain or quoted); what: "a database" for the message. *ret is malloc'd. */
int sql_expect_name(struct sql_parser *p, const char *what, char **ret);
/* [[catalog.]database.]name; *ret_db, as catalog/state/external.h has it, is NULL when there is none. */
int sql_expect_qualified(struct sql_parser *p, const char *what, char **ret_db, char **ret_name);
int sql_expect_database(struct sql_parser *p, char **ret); /* [catalog.]database */
int sql_expect_catalog(struct sql_parser *p, char **ret);  /* as its database "" */
int sql_expect_string(struct sql_parser *p, const char *what, char **ret);
int sql_expect_integer(struct sql_parser *p, const char *what, int64_t min, int64_t max,
                       int64_t *ret);
/* What is left, which must begin like a query; a semicolon and blanks at its end are cut. */
int sql_expect_query(struct sql_parser *p, struct str *ret);
/* Its text: up to one of `ends` ("a|b c", or NULL) outside of brackets, a bracket that it did not open, or the end. */
int sql_expect_expression(struct sql_parser *p, const char *ends, struct str *ret);
/* Appends `before`, then the name in backticks. */
void sql_add_name(struct buf *b, const char *before, const char *name);
/* The error at the current token; wanted: what is allowed there. */
int sql_unexpected(struct sql_parser *p, const char *wanted);
/* The error 1235 for something known that is not built; at the current token. */
int sql_not_built(struct sql_parser *p, const char *what);

#endif
