/* What normalise.c and its parts share: the tokens around the one that is written, and the open parentheses.
 *
 * Thread: one. For engine/parser/dialect/normalise*.c alone. */
#ifndef ROOST_ENGINE_DIALECT_NORMALISE_PRIV_H
#define ROOST_ENGINE_DIALECT_NORMALISE_PRIV_H

#include "engine/parser/dialect/lex.h"
#include "lib/base/vec.h"

enum { SQL_NORM_JOINS = 16 }; /* that wait for their ON at once; a plain chain has one */

struct sql_join {
	size_t at; /* of JOIN, INNER or CROSS in the output */
	enum { SQL_JOIN_PLAIN, SQL_JOIN_INNER, SQL_JOIN_CROSS, SQL_JOIN_OUTER } kind;
};

struct sql_frame { /* of one open parenthesis */
	bool cast, concat;
	bool convert;      /* CONVERT(x, type): a CAST whose AS is a comma */
	bool type;         /* after the AS of a CAST */
	bool interval;     /* after INTERVAL: a unit comes */
	unsigned nots;     /* "(NOT" of ! that end with the operand */
	unsigned cases;    /* CASE without its END */
	size_t order_at;   /* where ORDER BY begins in the output, of a GROUP_CONCAT; 0: nowhere */
	size_t limit_at;   /* where the first number of LIMIT begins; 0: nowhere */
	bool from;         /* in a FROM clause */
	bool tables;       /* all of it is a list of tables: FROM a, (b, c) */
	bool comma;        /* with a comma in it */
	bool ignore_nulls; /* said of an argument: DuckDB wants it behind the last */
	const char *semi;  /* "SEMI" or "ANTI", of a RIGHT join until its ON */
	bool unseen;       /* TABLE(f(x)) is f(x) */
	bool amount;       /* of INTERVAL f(x) DAY: parentheses around all of it end here */
	struct sql_join joins[SQL_NORM_JOINS];
	size_t n_joins;
};

struct sql_literal { /* ARRAY<INT>[1, 2]: it is cast where its bracket closes */
	char *type;
	int depth;
};

struct sql_norm {
	VEC(struct sql_literal) literals;
	int depth; /* of [ and { */
	struct str sql;
	unsigned modes;
	struct sql_lexer lx;
	struct buf *out;
	struct err *err;
	struct sql_token back[2]; /* back[0] is the token before this one */
	struct sql_token last;    /* the one that was read last */
	struct sql_token next;    /* the one after it */
	size_t back_at;           /* where back[0] begins in the output */
	unsigned braces;          /* that are open: MAP{…} */
	bool amount;              /* the next parenthesis is that of INTERVAL f(x) DAY */
	VEC(struct sql_frame) frames;
};

static inline bool sql_norm_word(const struct sql_token *t, const char *word)
{
	return t->kind == SQL_TOK_WORD && str_caseeqs(t->text, word);
}

static inline bool sql_norm_op(const struct sql_token *t, const char *op)
{
	return t->kind == SQL_TOK_OP && str_eqs(t->text, op);
}

int sql_norm_refuse(struct sql_norm *n, const struct sql_token *t, const char *what);
int sql_norm_advance(struct sql_norm *n, struct sql_token *ret);
/* Puts text into the middle of the output. */
int sql_norm_insert(struct sql_norm *n, size_t at, const char *text, size_t len);

/* == normalise_from.c ======================================================================================== */
/* Before each token: whether a FROM clause, or a part of it, begins or ends. */
int sql_norm_follow_from(struct sql_norm *n, const struct sql_token *t);
/* At JOIN, and at its ON or USING. */
void sql_norm_join(struct sql_norm *n, struct sql_frame *f);
void sql_norm_condition(struct sql_norm *n, struct sql_frame *f);
int sql_norm_end_joins(struct sql_norm *n, struct sql_frame *f);
/* At FILES(: what follows becomes one text, its options as JSON. */
int sql_norm_files(struct sql_norm *n);
/* t [FOR] VERSION|TIMESTAMP AS OF x becomes one name: t, META_IN, V or T, x. */
int sql_norm_as_of(struct sql_norm *n, const struct sql_token *t, bool *ret_done);
/* Likewise t PARTITION (a, b): t, META_IN, P, the names with META_IN between. And RIGHT SEMI JOIN, RIGHT ANTI JOIN. */
int sql_norm_from_word(struct sql_norm *n, const struct sql_token *t, bool *ret_done);
/* ( after FROM, a comma or JOIN: a list of tables unless it is a query. */
bool sql_norm_begins_tables(const struct sql_norm *n, const struct sql_frame *f);

/* == normalise_values.c: at ARRAY, MAP or STRUCT before a <; at one of []{}; at IGNORE before NULLS ========== */
int sql_norm_type(struct sql_norm *n);
int sql_norm_bracket(struct sql_norm *n, const struct sql_token *t);
int sql_norm_ignore_nulls(struct sql_norm *n);

#endif
