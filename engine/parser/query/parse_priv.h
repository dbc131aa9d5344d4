/* The token cursor and the grammar's rules.
 *
 * Errors are sticky: after the first, the cursor is at the end and each rule returns JSON null or a partial node. A rule therefore always
 * returns a new reference, and steals the nodes that it is given. */
#ifndef ROOST_ENGINE_PARSER_QUERY_PARSE_PRIV_H
#define ROOST_ENGINE_PARSER_QUERY_PARSE_PRIV_H

#include "engine/parser/ast/ast.h"
#include "engine/parser/query/parse.h"
#include "lib/base/mem.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

#define QP_TUPLE "tuple" /* while parsing, marks (a, b) as opposed to row(a, b) */

enum { QP_NODE_BYTES = 256 }; /* text of this length counts as a node */

struct qp {
	struct str sql;
	const struct qp_options *options;
	VEC(struct sql_token) tokens; /* the last is SQL_TOK_END */
	const struct sql_token *t;
	int depth, height; /* of the current rule, and of the deepest node below it */
	size_t nodes;
	int copied_cases;              /* the most simple CASEs that are operands of each other */
	int items;                     /* the number of select items around the cursor */
	struct qp_spelling *spellings; /* one for each token, or NULL */
	const struct sql_token *not_first, *not_end; /* the last ! with its operand */
	bool may_alias_subquery;                     /* a select item so far has one */
	bool unlocated;     /* the text is a variable's value, not the statement */
	bool named_windows; /* a call has referred to one */
	bool changes;       /* the statement is an UPDATE, so SET is no alias */
	bool head;          /* qp_parse_change()'s */
	json_t *assigned;   /* @name := …, to the select item that contains it */
	struct err *err;
	int rc;
};

/* parse.c. `words` are keywords and operators with blanks between them: alternatives in qp_is() and qp_at(), else a sequence. */
const struct sql_token *qp_peek(const struct qp *p, size_t ahead);
const struct sql_token *qp_next(struct qp *p);
bool qp_is(const struct sql_token *t, const char *words);
bool qp_at(const struct qp *p, const char *words);
bool qp_accept(struct qp *p, const char *words);
void qp_expect(struct qp *p, const char *words);
bool qp_comma(struct qp *p); /* a comma that another item follows */
json_t *qp_fail(struct qp *p, const char *format, ...) __attribute__((format(printf, 2, 3)));
json_t *qp_unexpected(struct qp *p, const char *wanted);
void qp_unsupported(struct qp *p, const char *what, const char *instead);
bool qp_is_name(const struct sql_token *t); /* quoted, or not reserved */
json_t *qp_name(struct qp *p);              /* any word, quoted name or string, as a JSON string */
json_t *qp_names(struct qp *p);             /* (a, b) */
json_t *qp_locate(struct qp *p, json_t *node, const struct sql_token *first);
json_t *qp_offset(const struct qp *p, json_t *node, const struct sql_token *first);
bool qp_is_standard(const struct qp *p); /* the mode is STANDARD_SQL */
bool qp_is_variable(const struct sql_token *t);
json_t *qp_variable(struct qp *p);
/* Limits. qp_enter() and qp_leave() surround a recursive rule; qp_grow() counts levels put above what it has parsed. */
int qp_enter(struct qp *p);
void qp_leave(struct qp *p, int entered);
void qp_grow(struct qp *p, size_t levels);
void qp_count(struct qp *p, size_t nodes);
json_t *qp_copy(struct qp *p, json_t *borrowed);

/* expression.c */
json_t *qp_expression(struct qp *p);
json_t *qp_expressions(struct qp *p);             /* a, b */
json_t *qp_value(struct qp *p);                   /* without comparisons and logical operators */
json_t *qp_list(struct qp *p, const char *close); /* after its opening bracket; may be empty */
json_t *qp_operator(const char *type, json_t *children);
json_t *qp_not(json_t *e);
json_t *qp_conjunction(const char *type, json_t *children);
/* predicate.c: NULL, with left untouched, when no such operator follows. */
json_t *qp_predicate(struct qp *p, json_t *left);
json_t *qp_comparison(struct qp *p, json_t *left, json_t *(*operand)(struct qp *p));
/* primary.c, literal.c, type.c */
json_t *qp_primary(struct qp *p);
json_t *qp_subquery(struct qp *p, const char *kind, json_t *left, const char *comparison);
json_t *qp_constant(const char *kind, struct str text);
json_t *qp_literal(struct qp *p); /* NULL: there is none */
json_t *qp_type(struct qp *p);
json_t *qp_cast(json_t *e, json_t *type);
/* Parses the type. Its location distinguishes the cast from a typed literal. */
json_t *qp_explicit_cast(struct qp *p, json_t *e);
/* call.c, window.c */
json_t *qp_call(struct qp *p);
json_t *qp_method(struct qp *p, json_t *receiver); /* x.f(y) is f(x, y) */
json_t *qp_interval(struct qp *p);
json_t *qp_lambda(struct qp *p); /* NULL: there is none */
json_t *qp_over(struct qp *p, json_t *call, const struct sql_token *nulls);
json_t *qp_window_clause(struct qp *p);
void qp_resolve_windows(struct qp *p, json_t *node, const json_t *named); /* both borrowed */
/* standard_call.c */
bool qp_accept_mark(struct qp *p);
void qp_standard_call(struct qp *p, json_t *call, bool marked); /* call is borrowed */
/* select.c, values.c, group.c, from.c */
bool qp_begins_query(const struct sql_token *t);
bool qp_at_subquery(const struct qp *p);
json_t *qp_query(struct qp *p);
json_t *qp_values(struct qp *p);
json_t *qp_orders(struct qp *p);      /* an optional ORDER BY */
bool qp_at_alias(const struct qp *p); /* one without AS */
json_t *qp_aliased(struct qp *p, json_t *e);
void qp_group_by(struct qp *p, json_t *select);
json_t *qp_with(struct qp *p); /* after WITH */
json_t *qp_from(struct qp *p);
json_t *qp_nested_from(struct qp *p); /* one that becomes an operand of a join */
json_t *qp_table(struct qp *p);       /* a named one, with its alias */
json_t *qp_change(struct qp *p);      /* change.c */
json_t *qp_pivot_query(struct qp *p);
void qp_skip_hint(struct qp *p);
/* unpivot.c */
bool qp_at_unpivot(const struct qp *p);
json_t *qp_unpivot(struct qp *p, json_t *source);

/* name.c: how tokens appear in column names. Ranges exclude `end`; without one they end at the cursor. */
void qp_spell(struct qp *p, const struct sql_token *first, const struct sql_token *end,
              const char *text);
void qp_spell_around(struct qp *p, const char *before, const struct sql_token *t,
                     const char *after);
void qp_spell_joined(struct qp *p, const struct sql_token *first, const struct sql_token *end);
bool qp_accept_as(struct qp *p, const char *words, const char *spelling);
void qp_spell_name(struct qp *p, const struct sql_token *t);
void qp_spell_constant(struct qp *p, const struct sql_token *first, const json_t *constant);
void qp_spell_not(struct qp *p, const struct sql_token *sign);
void qp_spell_interval(struct qp *p, const struct sql_token *amount);
void qp_spell_parameters(struct qp *p, const struct sql_token *first, const json_t *names);
void qp_spell_separator(struct qp *p, const struct sql_token *keyword,
                        const struct sql_token *order);
void qp_spell_type(struct qp *p, const struct sql_token *first, const json_t *type);
void qp_spell_typed(struct qp *p, const struct sql_token *type, const struct sql_token *bracket);
void qp_spell_limit(struct qp *p, const struct sql_token *offset, const struct sql_token *comma);
char *qp_spelled(struct qp *p, const struct sql_token *first,
                 const struct sql_token *end); /* malloc'd */
void qp_name_item(struct qp *p, json_t *item, const struct sql_token *first);
void qp_spellings_free(struct qp *p);

#endif
