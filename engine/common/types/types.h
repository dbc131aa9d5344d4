/* StarRocks' types of values: what two of them become, and what a cast does.
 *
 * Two tables hold the rules, each with the place in StarRocks' source that it follows: common_type.c says what two types become
 * where they are compared, put into one column or reckoned with; cast.c says by which means a value of one type becomes one
 * of another. bind/ writes conversions into a query from them, so that DuckDB never chooses.
 * Thread: constant data and plain values. */
#ifndef ROOST_ENGINE_TYPES_TYPES_H
#define ROOST_ENGINE_TYPES_TYPES_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/base/buf.h"

/* Kind, its letter in the tables, DuckDB's name, StarRocks' name. */
#define TYPES_KINDS(X)                                                                            \
	X(UNKNOWN, '?', "", "unknown")                                                            \
	X(NULL, '0', "\"NULL\"", "null_type")                                                     \
	X(BOOLEAN, 'b', "BOOLEAN", "boolean")                                                     \
	X(TINYINT, '1', "TINYINT", "tinyint")                                                     \
	X(SMALLINT, '2', "SMALLINT", "smallint")                                                  \
	X(INT, '4', "INTEGER", "int")                                                             \
	X(BIGINT, '8', "BIGINT", "bigint")                                                        \
	X(LARGEINT, 'h', "HUGEINT", "largeint")                                                   \
	X(FLOAT, 'f', "FLOAT", "float")                                                           \
	X(DOUBLE, 'r', "DOUBLE", "double")                                                        \
	X(DECIMAL, 'c', "DECIMAL", "decimal")                                                     \
	X(DATE, 'd', "DATE", "date")                                                              \
	X(DATETIME, 't', "TIMESTAMP", "datetime")                                                 \
	X(VARCHAR, 's', "VARCHAR", "varchar")                                                     \
	X(VARBINARY, 'x', "BLOB", "varbinary")                                                    \
	X(INTERVAL, 'v', "INTERVAL", "interval")                                                  \
	X(DECIMAL256, 'C', "", "decimal") /* decimal256.h; not numeric to DuckDB */               \
	/* DuckDB knows the following only by types_stored(). */                                  \
	X(JSON, 'j', "VARCHAR", "json")        /* its text (json.h) */                            \
	X(TIME, 'T', "BIGINT", "time")         /* a duration or a time of day, in microseconds */ \
	X(TIME_STRING, 'S', "VARCHAR", "time") /* in results and external tables: -120:00:00 */   \
	X(BITMAP, 'B', "BLOB", "bitmap")       /* sketch.h */                                     \
	X(HLL, 'H', "BLOB", "hll")                                                                \
	X(PERCENTILE, 'P', "BLOB", "percentile")

enum types_kind {
#define X(kind, letter, duck, name) TYPES_##kind,
	TYPES_KINDS(X)
#undef X
		TYPES_N
};

enum { TYPES_DECIMAL_MAX = 38, TYPES_ORDINARY_DIGITS = 16 /* before the point of an amount */ };
#define TYPES_JSON_LEAF "JSON_TEXT" /* parts.h */
#define TYPES_TIME_LEAF "TIME_MICROS"
#define TYPES_NULL_LEAF "NULL_TYPE"

/* What its expression tells about a computed number. It is all zero for a column or a cast, and types_equal() ignores it. */
struct types_origin {
	unsigned digits : 8;   /* integer digits that ordinary values need; 0: all of the type's */
	unsigned bound : 8;    /* integer digits that no value exceeds; 0: those of the type */
	unsigned declared : 8; /* the precision that a view stores for it, if above 38; else 0 */
	unsigned places : 8;   /* the scale before rounding, which a quotient continues from */
	unsigned exponent : 8; /* the places that a division by it adds, as for 1e9 */
	bool narrowed : 1;     /* it has 38 digits, although extreme values need more */
	bool extended : 1;     /* `places` or `exponent` took integer digits from it */
	bool floored : 1;      /* of floor() or ceil() of an integer, which must not wrap around */
	bool rounded : 1;      /* of a decimal quotient that may have lost places */
	bool timestamp : 1;    /* a DATE from date_trunc(), which is a timestamp in PostgreSQL */
	bool as_double : 1;    /* a BIGINT that is computed as a DOUBLE, such as the field epoch */
	bool elapsed : 1;      /* a difference of TIMEs, which is an INTERVAL in PostgreSQL */
	bool quoted : 1;       /* computed from a quoted number, so an overflow widens it */
	bool untyped : 1;      /* of a quoted literal (parser/ast/untyped.h) */
	bool time_text : 1;    /* a VARCHAR that has only times, in the zone below */
	unsigned zone : 15;    /* of a value that shows an instant (bind/typed_zone.h); else 0 */
};

struct types_type {
	enum types_kind kind; /* UNKNOWN: nothing is converted and DuckDB's rules hold */
	int precision, scale; /* DECIMAL */
	struct types_origin origin;
	const char *
		nested; /* UNKNOWN: DuckDB's text of an array, a map or a struct, borrowed; NULL: none */
};

static inline struct types_type types_of(enum types_kind kind)
{
	return (struct types_type){ .kind = kind };
}
/* The kind of a BITMAP, HLL or PERCENTILE; otherwise TYPES_UNKNOWN. */
static inline enum types_kind types_sketch(struct types_type t)
{
	return t.kind >= TYPES_BITMAP ? t.kind : TYPES_UNKNOWN;
}
/* The type in which DuckDB holds it. */
struct types_type types_stored(struct types_type t);
struct types_type types_decimal(int precision, int scale);
int types_integer_digits(struct types_type t); /* of an exact number; otherwise 0 */

enum types_kind types_letter(char letter); /* UNKNOWN: none of the table's */
/* DuckDB's "DECIMAL(10,2)" and back; what is not in the table is UNKNOWN. Of "INTEGER[]" the text stays borrowed. */
struct types_type types_parse(const char *duck);
void types_print(struct types_type t, char *out, size_t size);
/* As StarRocks says it: "decimal64(10, 2)". */
void types_show(struct types_type t, char *out, size_t size);
/* Of a number as it stands in a statement: the narrowest (IntLiteral, LargeIntLiteral, DecimalLiteral, FloatLiteral). */
struct types_type types_number(const char *text);

bool types_is_integer(struct types_type t); /* TINYINT to LARGEINT */
bool types_is_exact(struct types_type t);   /* these and DECIMAL */
bool types_is_numeric(struct types_type t); /* these, FLOAT and DOUBLE */
bool types_is_decimal(struct types_type t); /* of any precision */
bool types_is_text(struct types_type t);    /* stored as VARCHAR */
bool types_is_time(struct types_type t);    /* DATE and DATETIME */
bool types_equal(struct types_type a, struct types_type b);

/* == nested.c ================================================================================================ */
bool types_is_nested(const char *duck);
/* "array<int>"; leaf writes a type that holds no other. False: it does not know one. */
typedef bool (*types_leaf)(const char *duck, struct buf *out);
bool types_show_nested(const char *duck, types_leaf leaf, struct buf *out);

/* == common_type.c ================================================================================================== */
enum types_use {
	TYPES_ONE_COLUMN, /* CASE, IF, COALESCE, UNION, VALUES */
	TYPES_EQUAL,      /* = <> <=> */
	TYPES_ORDER,      /* < <= > >= */
	TYPES_BETWEEN,
	TYPES_IN,
};
/* False: StarRocks refuses the pair. An unknown type makes the result unknown. */
bool types_unify(enum types_use use, struct types_type a, struct types_type b,
                 struct types_type *ret);
/* The same of all of t, in order. */
bool types_unify_all(enum types_use use, const struct types_type *t, size_t n,
                     struct types_type *ret);

/* Result of a op b ("+", "-", "*", "/", "%", "//", "&", "|", "<<", ">>"); *ret_left and *ret_right: what the operands become.
 * Its `/` of decimals is exact, of others DOUBLE. */
struct types_type types_arithmetic(const char *op, struct types_type a, struct types_type b,
                                   struct types_type *ret_left, struct types_type *ret_right);
/* A decimal above 38 digits gets 38 if ordinary values fit; any other type stays. A larger value must then fail with an overflow,
 * after which the statement is bound again without this step. */
struct types_type types_ordinary(struct types_type t);
/* sum() and avg() of a column. */
struct types_type types_sum(struct types_type t);
struct types_type types_avg(struct types_type t);
/* round() or truncate() of a decimal to a constant number of places. */
struct types_type types_round(struct types_type t, long long places);

/* == cast.c ================================================================================================== */
enum types_way {
	TYPES_AS_IT_IS,
	TYPES_WIDER,        /* a plain cast, which cannot fail */
	TYPES_TRY,          /* NULL where the value does not fit */
	TYPES_CUT,          /* the same after the fraction is gone */
	TYPES_BOOL_TEXT,    /* 1 and 0 */
	TYPES_TEXT_INTEGER, /* blanks, a sign, digits; anything else is NULL */
	TYPES_TEXT_REAL,
	TYPES_TEXT_BOOL,
	TYPES_TEXT_TIME,   /* value.h */
	TYPES_NUMBER_TIME, /* 20240131, 20240131120000 */
	TYPES_TIME_NUMBER,
	TYPES_TO_TEXT, /* as a client is shown the value */
	TYPES_NEVER,   /* StarRocks refuses the cast */
};
enum types_way types_cast(struct types_type from, struct types_type to);

#endif
