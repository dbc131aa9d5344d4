/* Translates a statement of the modes ANSI_QUOTES and STANDARD_SQL into text that means the same in every mode:
 *
 *     "a" || CAST(b AS NUMERIC)    becomes    `a` OPERATOR(||) CAST(b AS DECIMAL(38, 9))
 *     c::INT                       becomes    c::STANDARD INT
 *     stddev(d)                    becomes    stddev(d USING STANDARD)
 *
 * Translating again changes nothing. Quoted literals and predicates depend on the mode that the query parser is given instead.
 * Double quotes still enclose a string where no name can stand, as in properties and comments, because SHOW CREATE and
 * StarRocks' tools write them so. Thread: any. Limits: those of dialect/lex.h. Errors: those of sql_statement_parse(). */
#ifndef ROOST_ENGINE_PARSER_GRAMMAR_STANDARD_H
#define ROOST_ENGINE_PARSER_GRAMMAR_STANDARD_H

#include "engine/parser/dialect/lex.h"

/* modes: SQL_MODE_…. *sql may then lie in `to`, which must be empty. */
int sql_standard_translate(struct str *sql, unsigned modes, struct buf *to, struct err *err);
/* Rejects PostgreSQL's JSON operators that start with #, which the lexer skips as comments. */
int sql_standard_check_comments(struct str sql, struct err *err);

enum { SQL_TRAP_PIPES = 1, SQL_TRAP_NUMERIC = 2, SQL_TRAP_FLOAT = 4 };
/* What STANDARD_SQL would read differently, apart from quotes and STANDARD casts: SQL_TRAP_… bits. */
unsigned sql_standard_traps(struct str sql);

enum { SQL_TRAP_HASH = 8, SQL_TRAP_BACKSLASH = 16 };
/* The forms that PostgreSQL reads differently even from STANDARD_SQL: a # b and '\d'. */
unsigned sql_standard_lexical_traps(struct str sql);

#endif
