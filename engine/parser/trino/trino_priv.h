/* The translator's state. Strings live until it ends. A syntax error sticks: from then on the token is the end. */
#ifndef ROOST_ENGINE_TRINO_TRINO_PRIV_H
#define ROOST_ENGINE_TRINO_TRINO_PRIV_H

#include "engine/parser/trino/trino.h"
#include "lib/base/vec.h"

/* A timestamp with a time zone (zoned.c). */
struct trino_zoned {
	const char *text;    /* Its translation so far, which the address identifies. */
	const char *instant; /* Its time in the session's zone. */
	const char *clock;   /* Its time in its own zone. */
	const char *zone;    /* NULL if it is part of a string. */
	size_t at;
	bool awaits_reader; /* It is an error unless an operation chooses one of the two times. */
};

struct trino {
	struct str sql;
	struct sql_token t; /* SQL_TOK_QUOTED: "name" or `name` */
	VEC(char *) texts;
	size_t bytes;
	int depth, rc;
	bool updates; /* SET is no alias */
	int tries;    /* The number of enclosing TRY and TRY_CAST calls. */
	struct {      /* the latest expression whose type is written as a TIMESTAMP */
		const char *text;
		int digits; /* The number of fractional digits of a second. */
	} timestamp;
	struct { /* the latest cast to CHAR, whose text is not padded */
		const char *text, *operand, *size;
	} character;
	struct { /* the latest cast to JSON */
		const char *text, *operand;
	} json;
	VEC(struct trino_zoned) zoned;
	bool athena;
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
/* Translates a CAST or TRY_CAST whose opening parenthesis has been read. */
const char *trino_cast(struct trino *p, size_t at, bool tried);
const char *trino_typed_literal(struct trino *p);
const char *trino_as_text(struct trino *p, const char *e);
const char *trino_as_date(struct trino *p, const char *e);
/* Records that e is a TIMESTAMP with the given number of fractional digits, and returns e. */
const char *trino_with_digits(struct trino *p, const char *e, long digits);
enum { TRINO_USUAL_DIGITS = 3 };
/* Returns e, padded with spaces if it is the latest cast to CHAR. */
const char *trino_padded(struct trino *p, const char *e);

struct trino_call {
	size_t at;
	const char *name;
	const char *const *args;
	size_t n;
	const char *distinct, *order, *over /* with FILTER */; /* may be NULL */
};

enum { TRINO_ANY = -1 };
/* `becomes` is a name, for the same call of that function, or a text. There $1… are the arguments and $* all; $d is DISTINCT, $o ORDER BY,
 * $w FILTER and OVER, $t the values of format(), and $n whether an argument is NULL.
 * duck_f() is DuckDB's f(); trino_if(x, 'date', a, b) is a when x is a DATE. NULL: StarRocks' is another function. */
struct trino_row {
	const char *names;
	int n; /* The number of arguments, or TRINO_ANY. */
	const char *becomes;
};
/* Returns the row that matches the call, or NULL. The table ends with an empty row. */
const struct trino_row *trino_find_row(const struct trino_row *table, const struct trino_call *c);
/* Returns the row of functions_exact.c that applies to the call, or NULL. */
const struct trino_row *trino_exact_row(const struct trino_call *c);
#define TRINO_JSON_PARSE(text) "parse_json(CAST(duck_json(trino_json(" text ")) AS VARCHAR))"
#define TRINO_TO_JSON(e) "parse_json(CAST(duck_to_json(" e ") AS VARCHAR))"
#define TRINO_WITHOUT_NULLS(e) "if(duck_list_count($1) = cardinality($1), " e ", NULL)"
/* Wraps e so that the binder calls bind_trino_warn() for the topic. Earlier releases read the result as e. */
#define TRINO_DIFFERS(e, topic) "trino_like(" e ", '" topic "')"
#define TRINO_SHIFT "bit_shift_left(CAST($1 AS BIGINT), $2)"

bool trino_is_called(const struct trino_call *c, const char *names);
const char *trino_function(struct trino *p, const struct trino_call *c);
/* Translates a call by the translation tables alone, without the special cases of trino_function(). */
const char *trino_listed_function(struct trino *p, const struct trino_call *c);
/* Marks an operation whose NULL result may be an error, unless it is under TRY (planner/bind/typed_trino_checks.c). */
const char *trino_checked(struct trino *p, const char *operand, const char *class, const char *name,
                          const char *operation);

/* zoned.c: records the value and returns its translation. With a zone, either time may be NULL. */
const char *trino_zoned(struct trino *p, struct trino_zoned z);
/* These choose a time of e, if it has a zone. Otherwise they return e. */
const char *trino_instant(struct trino *p, const char *e);
const char *trino_clock(struct trino *p, const char *e);
/* Records that `same` takes the place of e. */
void trino_zoned_as(struct trino *p, const char *e, const char *same);
/* These translate the addition or subtraction of an interval, and a call. They return NULL if no zone matters. */
const char *trino_zoned_sum(struct trino *p, const char *e, const char *function,
                            const char *interval, bool of_months);
const char *trino_zoned_call(struct trino *p, const struct trino_call *c);
/* Rejects the values that still await a reader, and frees the records. */
void trino_zoned_finish(struct trino *p);

/* regexp.c: translates a call of a regular expression function. Returns NULL for any other call. */
const char *trino_regexp(struct trino *p, const struct trino_call *c);
#define TRINO_CALL(p, place, called, ...)                                                      \
	trino_function(p, &(struct trino_call){ .at = (place),                                 \
	                                        .name = (called),                              \
	                                        .args = (const char *[]){ __VA_ARGS__ },       \
	                                        .n = sizeof((const char *[]){ __VA_ARGS__ }) / \
	                                             sizeof(char *) })

#endif
