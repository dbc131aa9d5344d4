/* The translator's state. Strings live until it ends. A syntax error sticks: from then on the token is the end. */
#ifndef ROOST_ENGINE_TRINO_TRINO_PRIV_H
#define ROOST_ENGINE_TRINO_TRINO_PRIV_H

#include "engine/parser/trino/trino.h"
#include "lib/base/vec.h"

struct trino {
	struct str sql;
	struct sql_token t; /* SQL_TOK_QUOTED: "name" or `name` */
	VEC(char *) texts;
	size_t bytes;
	int depth, rc;
	bool updates; /* SET is no alias */
	const struct trino_notes *notes;
	struct err *err;
};
#define TRINO_LIST(name) _cleanup_buf_ struct buf name = BUF_INIT(SQL_TEXT_MAX)

struct sql_token trino_token_after(struct str sql, struct sql_token t);
struct sql_token trino_peek(const struct trino *p);
const char *trino_take(struct trino *p);                 /* the token, as we write it */
bool trino_is(struct sql_token t, const char *words);    /* one of them */
bool trino_at(const struct trino *p, const char *words); /* all of them, in order */
bool trino_accept(struct trino *p, const char *words);
/* " A B" of the first that is there of "A B|C", or "". */
const char *trino_option(struct trino *p, const char *choices);
void trino_expect(struct trino *p, const char *words);
bool trino_at_name(const struct trino *p);
const char *trino_name(struct trino *p);
const char *trino_text(struct trino *p, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
const char *trino_keep(struct trino *p, struct buf *b);
const char *trino_list(struct trino *p, const char *(*item)(struct trino *p));
const char *trino_closed(struct trino *p, const char *inside); /* expects ")" */
const char *trino_deeper(struct trino *p, const char *(*rule)(struct trino *p));
void trino_translated(struct trino *p, size_t at, const char *what);
const char *trino_missing(struct trino *p, size_t at, const char *what); /* and goes on */
const char *trino_unexpected(struct trino *p, const char *wanted);

bool trino_at_query(const struct trino *p);
const char *trino_query(struct trino *p);
const char *trino_relation(struct trino *p);
const char *trino_joins(struct trino *p); /* what follows its first table */
const char *trino_order(struct trino *p); /* " ORDER BY …" or "" */
const char *trino_window(struct trino *p);
const char *trino_expression(struct trino *p);
const char *trino_value(struct trino *p); /* without comparisons and what binds looser */
const char *trino_primary(struct trino *p);

struct trino_call {
	size_t at;
	const char *name;
	const char *const *args;
	size_t n;
	const char *distinct, *order, *over /* with FILTER */; /* may be NULL */
};
const char *trino_function(struct trino *p, const struct trino_call *c);
#define TRINO_CALL(p, place, called, ...)                                                      \
	trino_function(p, &(struct trino_call){ .at = (place),                                 \
	                                        .name = (called),                              \
	                                        .args = (const char *[]){ __VA_ARGS__ },       \
	                                        .n = sizeof((const char *[]){ __VA_ARGS__ }) / \
	                                             sizeof(char *) })

#endif
