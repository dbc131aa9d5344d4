/* The parser of queries and expressions in StarRocks' dialect. It builds the tree that ast/ast.h describes.
 *
 * Thread: any. Errors: SQL_ERR(1064) with line and column. Limits: those of dialect/lex.h, QP_NODES_MAX operands, and a tree
 * that fits in a message to a worker. Names and functions are not checked here (translate/allow.h, planner/bind).
 * Constants, select items and WHERE conditions carry their position in the text. A select item whose name differs from its text
 * carries "query_name". */
#ifndef ROOST_ENGINE_PARSER_QUERY_PARSE_H
#define ROOST_ENGINE_PARSER_QUERY_PARSE_H

#include <jansson.h>

#include "engine/parser/dialect/lex.h"

enum { QP_NODES_MAX = 500000 };

struct qp_options {
	unsigned modes; /* SQL_MODE_… */
	/* The value of @x or @@x as a literal (malloc'd), which is parsed by itself. NULL: variables are not allowed. */
	int (*variable)(void *arg, const struct sql_token *name, char **ret, struct err *err);
	void *arg;
	bool metadata; /* accept any COLLATE and @x := …, which drivers use in queries on information_schema */
	bool defaults; /* accept DEFAULT in a row of VALUES, as a node of the class QP_DEFAULT */
	bool offsets;  /* operands and tables get AST_OFFSET */
	bool stored;   /* a definition, which STANDARD_SQL checked when it was created */
};
#define QP_DEFAULT "DEFAULT"

int qp_parse(struct str sql, const struct qp_options *options, json_t **ret, struct err *err);

/* An expression or a lambda, without positions. */
int qp_parse_macro(struct str sql, const struct qp_options *options, json_t **ret, struct err *err);

/* UPDATE, DELETE or MERGE as {kind:"UPDATE"|"DELETE"|"MERGE", with:[WITH entry…], from, where?, clauses:[CLAUSE…], partitions:[name…]?, temporary}.
 * `from` has all tables, and exactly one of them carries QP_TARGET. That of a MERGE is the join of its source and its target.
 * CLAUSE is {action:"UPDATE"|"DELETE"|"INSERT", when?, columns:[name…], values:[expression, or null for DEFAULT…]}; a plain
 * statement has one. `databases` are those by which SET names the target, and `unqualified` the columns that must be only the target's.
 * head: stops as soon as the target is known. */
#define QP_TARGET "target"
int qp_parse_change(struct str sql, const struct qp_options *options, bool head, json_t **ret,
                    struct err *err);
json_t *qp_change_target(const json_t *from); /* borrowed */

/* Appends an equivalent statement without comments and with uniform spacing and quotes: the key of the caches. */
int qp_canonical(struct str sql, struct buf *out, struct err *err);
/* The name of the result column of a select item that was parsed from sql; malloc'd. */
char *qp_column_name(const json_t *item, struct str sql);

#endif
