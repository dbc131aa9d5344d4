/* Types of a bound query, and conversions written into it; bind/'s own.
 *
 * Every expression gets the type that StarRocks gives it (engine/common/types), from the catalog's columns, the constants and the
 * functions' table. Where two types meet, their common one is written into the tree, so that DuckDB has nothing to choose.
 * What is not known stays unknown, and DuckDB's rules hold there.
 * Thread: one. Errors: SQL_ERR(1064) for types that do not go together. */
#ifndef ROOST_ENGINE_BIND_TYPED_H
#define ROOST_ENGINE_BIND_TYPED_H

#include "engine/planner/query/query.h"
#include "engine/common/types/types.h"
#include "lib/base/map.h"

/* Changes q->node and fills q->types. Returns BIND_HAS_CHECKS if the tree has checks (strict.h). */
enum { BIND_HAS_CHECKS = 1 };
struct bind_catalog;
int bind_types(struct plan_query *q, const struct bind_catalog *catalog, struct err *err);

struct typed_row { /* of a query or a relation */
	struct types_type *v;
	size_t n;
};

/* The place of an expression decides what becomes of a constant in it that cannot be converted. */
enum typed_place {
	TYPED_ELSEWHERE,   /* The constant is NULL, with a warning. */
	TYPED_COMPARED,    /* The statement fails. */
	TYPED_FROM_COLUMN, /* The constant was read from a column, so it is NULL. */
};

/* The state of typed_quotient.h. */
struct typed_quotients {
	enum { TYPED_ONCE, TYPED_FOR_TYPE, TYPED_FOR_VALUE } pass;
	int least_places;         /* of the rounded quotients that this pass has scaled; 0: none */
	json_t *keys;             /* of the SELECT at hand, if they divide */
	const json_t *latest_key; /* the last expression that was one of them */
};

/* The binder does not check the constant text of these parsers, as in to_date(text, template), where it meets them. */
#define TYPED_UNCHECKED_PARSERS "roost_parse_time roost_to_tera_timestamp"

struct typed {
	struct plan_query *q;
	const struct bind_catalog *catalog;
	struct map *
		columns; /* "relation.column", ".parameter" of a function, to its struct types_type */
	struct map *ctes;                                     /* name to struct typed_row */
	bool wraps, widens_integers, widens_decimals, raises; /* of struct bind_catalog */
	bool strict; /* the conversions of the expression at hand are checked (strict.h) */
	bool has_checks;
	bool checks_cast; /* `strict` is set only for the cast at hand, which is of STANDARD_SQL */
	bool is_tried;    /* the expression at hand is inside TRY */
	bool is_copy;     /* the expression at hand is only an operand of a check */
	struct typed_quotients quotients;
	bool decimal256;               /* more than a literal has that type */
	bool widened_row;              /* a row expression got it only in case of an overflow */
	bool keeps_constants;          /* bind_has_nullable_constant() of the SELECT at hand */
	const json_t *ordinary_keys;   /* of GROUP BY, inside a widened column (fitting.h) */
	const json_t *widened;         /* the latest cast, if it is of an integer below BIGINT */
	const struct typed_call *call; /* whose body is being bound */
	size_t calls;                  /* that got a body so far */
	size_t computed;               /* constants that the catalog has computed so far */
	size_t wrapped;                /* names given to queries that were put into others */
	size_t trials;                 /* bindings of recursive parts so far */
	/* The argument type recorded for the enclosing trino_same(). */
	struct types_type noted;
	/* computes_nan is true if the statement may compute NaN. It is valid once has_sought_nan is set. */
	bool has_sought_nan, computes_nan;
	bool has_unchecked_date; /* One of TYPED_UNCHECKED_PARSERS, a packed VALUES list or a string with an invalid date has been bound. */
	enum typed_place place;
	bool has_invalid_operand; /* err is set, and the expression at hand must fail. */
	bool defers_failure; /* Another operand of an AND, OR, CASE or if() may decide the result. */
	const json_t *choice; /* the innermost CASE or if() around the expression at hand */
	json_t *zones;        /* the entries that origin.zone counts from 1 (typed_zone.h) */
	json_t *probes;       /* for the catalog's check_types, or NULL */
	struct err *err;
};

typedef int (*bind_typed_step)(struct typed *t, json_t *e, struct types_type *ret);
/* typed_dialect.c: binds an expression with `bind`, and adds what STANDARD_SQL and Trino's dialect require around that. */
int bind_typed_dialect(struct typed *t, json_t *e, struct types_type *ret, bind_typed_step bind);

/* typed.c: a query; its row is the caller's to free. */
int bind_typed_node(struct typed *t, json_t *node, struct typed_row *ret);
/* The columns of node, of types `have`, become those of `want`. */
void bind_typed_convert_part(struct typed *t, enum types_use use, json_t *node,
                             const struct typed_row *have, const struct typed_row *want);
/* A select list whose items can be converted without changing the query's rows, which may need a SELECT around it. Borrowed. */
json_t *bind_typed_outputs(struct typed *t, json_t *node, size_t width);
/* The query becomes a derived table, of which node selects all columns. */
void bind_typed_wrap(struct typed *t, json_t *node, size_t width);
/* typed_recursive.c: an entry of WITH RECURSIVE. */
int bind_typed_recursive(struct typed *t, json_t *node, struct typed_row *ret);
/* typed_subquery.c: a subquery that is an expression. */
int bind_typed_subquery(struct typed *t, json_t *e, struct types_type *ret);
/* typed_probe.c: adds a bound expression to t->probes; the same for the values that share a column. */
void bind_typed_probe(struct typed *t, json_t *e, struct types_type type);
void bind_typed_probe_column(struct typed *t, json_t *const *items, size_t n,
                             struct types_type type);
/* typed_values.c: a VALUES list that is packed (ast/packed.h) becomes a subquery. Its templates have their types. */
void bind_typed_unpack(json_t *ref);
/* Returns a new expression over a template and `cell`, the array of its literals; or NULL to skip the template. */
typedef json_t *(*bind_typed_cell_probe)(const json_t *template, json_t *cell);
/* If e is a column of such a list, returns a new subquery for the least value that a probe has in any row. Else returns NULL. */
json_t *bind_typed_search_packed(const struct typed *t, const json_t *e,
                                 bind_typed_cell_probe probe);
/* typed_cast.c: a cast and its operand. */
int bind_typed_cast(struct typed *t, json_t *e, struct types_type *ret);
/* typed_expr.c: e and all below it. */
int bind_typed_expr(struct typed *t, json_t *e, struct types_type *ret);
/* Of a column or a lambda's parameter; NULL: it is not in scope yet. */
const struct types_type *bind_typed_column(const struct typed *t, const json_t *e);
enum types_use bind_typed_use(const char *comparison);
/* Like bind_typed_expr(), but a sketch keeps its binary form instead of becoming an array. */
int bind_typed_value(struct typed *t, json_t *e, struct types_type *ret);
/* Expressions of which nobody needs the type, also inside of orders; v may be an object, an array or null. */
int bind_typed_all(struct typed *t, json_t *v);
/* The items become one type, which is returned. */
int bind_typed_unify(struct typed *t, enum types_use use, json_t *const *items, size_t n,
                     struct types_type *ret);
/* Returns a = b for bound operands of comparable types, which are stolen. An operand that cannot be converted is NULL, even in a write. */
json_t *bind_typed_equality(struct typed *t, json_t *a, struct types_type x, json_t *b,
                            struct types_type y);
/* An expression that is true or not. */
int bind_typed_condition(struct typed *t, json_t *e);
/* typed_merge.c: plan_convert() to a common type. A decimal that does not fit is an error instead of NULL. */
void bind_typed_merge(json_t *e, enum types_use use, struct types_type type,
                      struct types_type common);
/* A cast, as under ERROR_IF_OVERFLOW. False: it is left as it is. */
bool bind_typed_cast_or_fail(json_t *e, struct types_type from, struct types_type to);
/* For exact operands whose common type has more than 38 digits. comparison: its type, for two operands; else NULL.
 * True: they now have a form that DuckDB compares exactly, and faster than in that type. */
bool bind_typed_compare_exactly(enum types_use use, const char *comparison, json_t *const *items,
                                const struct types_type *types, size_t n);
/* For each operand of a comparison, once it has the common type. */
void bind_typed_make_comparable(json_t *e, enum types_use use, struct types_type type);
/* Whether a number needs a cast to the common type of a column, because DuckDB's own choice would drop decimal places. */
bool bind_typed_needs_cast(struct types_type type, struct types_type common);
/* Whether only literals that a FLOAT holds exactly made `common` a DOUBLE, in which the FLOAT 0.1 would no longer equal 0.1. */
bool bind_typed_stays_float(json_t *const *items, const struct types_type *types, size_t n,
                            struct types_type common);
/* typed_items.c: types_unify_all(), also of arrays, maps and structs. */
bool bind_typed_common(struct typed *t, enum types_use use, const struct types_type *types,
                       size_t n, struct types_type *ret);
/* The type that is written so; text is taken over, and may be NULL. */
struct types_type bind_typed_keep(struct typed *t, char *text);
bool bind_is_one_of(const char *name, const char *names /* with blanks between */);
/* TYPES_LEAF, TYPES_ARRAY… of parts.h. */
int bind_typed_shape(struct types_type type);
/* As StarRocks says it; malloc'd. */
char *bind_typed_shown(struct types_type type);
/* The type without a DECIMAL above 38 digits. Long literals become DOUBLE. */
struct types_type bind_typed_narrowed(struct typed *t, struct types_type type);
/* The array of such items, and of an array or a map its items; UNKNOWN where nobody knows. */
struct types_type bind_typed_array(struct typed *t, struct types_type item);
struct types_type bind_typed_item(struct typed *t, struct types_type array);
struct types_type bind_typed_field(struct typed *t, struct types_type of, const json_t *name);
/* e is args[0].args[1]: the fields of row(…) have no names to DuckDB. */
void bind_typed_by_place(json_t *e, json_t *const *args, struct types_type of);
/* If the cast e converts a string to a type that contains a struct, converts its operand to JSON and returns true. */
bool bind_typed_take_members(json_t *e);
/* What a cast says; what map(), map_keys(), row() and their like make of such arguments. */
struct types_type bind_typed_written(struct typed *t, const json_t *type);
struct types_type bind_typed_made(struct typed *t, const json_t *call,
                                  const struct types_type *args, size_t n);
/* What typeof(e) says, malloc'd; NULL: DuckDB is asked. */
char *bind_typed_name(const struct typed *t, const json_t *e, struct types_type type);
/* x -> … over a list; reduces: (x, y) -> … has two items. *ret: of what it gives. */
int bind_typed_lambda(struct typed *t, json_t *lambda, struct types_type list, bool reduces,
                      struct types_type *ret);
/* The two arrays, or the array and the item, of a function that compares them; types may change. */
void bind_typed_unify_items(struct typed *t, const char *function, json_t *const *args,
                            struct types_type *types);
/* typed_call.c: a function or a window, whose arguments it looks at. */
int bind_typed_call(struct typed *t, json_t *e, struct types_type *ret);

/* Makes the divisor e NULL where it is 0. */
void bind_typed_divide_by(json_t *e);
/* An operator whose two operands have been looked at. */
struct types_type bind_typed_arithmetic(struct typed *t, json_t *e, struct types_type *types);
int bind_typed_trino(struct typed *t, json_t *e, struct types_type *ret);

struct typed_call { /* whose arguments have their types */
	struct typed *t;
	json_t *e;
	json_t **args;
	struct types_type *types;
	size_t n;
};

/* typed_items.c: a macro passes large arguments to a lambda in a row(), whose type has no room for their origins. So the call of row()
 * notes them for the struct_extract() of the lambda's parameter. */
void bind_typed_note_fields(const struct typed_call *c, struct types_type row);
struct types_origin bind_typed_field_origin(const struct typed_call *c,
                                            struct types_origin inherited);
/* typed_body.c: a CALL, and an ARGUMENT in its body. */
int bind_typed_body(struct typed *t, json_t *e, struct types_type *ret);
struct types_type bind_typed_argument(const struct typed *t, const json_t *e);
/* typed_defined.c: converts the arguments as the function's signature says. */
struct plan_defined;
int bind_typed_defined(const struct typed_call *c, const struct plan_defined *f,
                       struct types_type *ret);
/* typed_check.c: refuses arguments of a kind that the function does not take. */
int bind_typed_check(const struct typed_call *c, const char *name);
/* Adds a warning to the query if e is a constant, of type `from`, that is no value of the type `to`. */
void bind_typed_warn(struct typed *t, json_t *e, struct types_type from, struct types_type to);
/* Does the same for the times that a subquery of IN selects. Their definitions are appended to `items`. */
void bind_typed_warn_times(struct typed *t, json_t *items, struct types_type to);
void bind_typed_warn_value(struct typed *t, const char *text, struct types_type to);
/* Inside a comparison, these reject an operand of arithmetic that is no number, and the finished cast e of a literal if it is NULL. */
void bind_typed_compared_number(struct typed *t, json_t *e, struct types_type from);
void bind_typed_compared_cast(struct typed *t, json_t *e, const json_t *literal,
                              struct types_type from, struct types_type to);
/* Withdraws the error of has_invalid_operand if a constant operand decides the result of the bound AND or OR. */
void bind_typed_excuse(struct typed *t, const json_t *conjunction);
/* The same if constant conditions rule out this bound operand of t->choice. */
void bind_typed_excuse_branch(struct typed *t, json_t *operand);
enum typed_place bind_typed_place(json_t *e, enum typed_place outer);
void bind_typed_add_warning(struct typed *t, const char *message);
/* Whether the form of the bound string e shows that it is a date with a four-digit year. */
bool bind_typed_formats_date(const json_t *e);
/* A copy of the call, of another function. */
json_t *bind_typed_renamed(const json_t *e, const char *name);
/* typed_decimal.c: the type of a numeric literal, which is converted if DuckDB would round it. */
struct types_type bind_typed_number(json_t *e);
/* On the derived table of a view, until it is typed: the types of its columns in the catalog. */
#define BIND_STORED_TYPES "stored_types"

/* types_ordinary(), unless the statement is bound again after an overflow. */
struct types_type bind_typed_ordinary(const struct typed *t, struct types_type type);
/* 1: the call has its final form and type. 0: the other rules apply. */
int bind_typed_decimal(const struct typed_call *c, const char *name, struct types_type *ret);
/* e gets the type of bind_typed_narrowed(), which is returned. A value that does not fit is an error. */
struct types_type bind_typed_narrow(struct typed *t, json_t *e, struct types_type type);
/* The call, of a binary operator with a decimal result, gets its final form. Returns that type. */
struct types_type bind_typed_decimal_operator(const struct typed_call *c, const char *op,
                                              struct types_type result);
/* typed_kinds.c: the type of a table's column. */
struct types_type bind_typed_stored(const struct plan_column *c);
/* typed_nullif.c: returns true if the call is nullif() of a string and a number, BOOLEAN or date, and is now bound. */
bool bind_typed_nullif(const struct typed_call *c, const char *name, struct types_type *ret);
/* typed_kinds.c: like the next two, for a sketch, which DuckDB would treat as its bytes. */
bool bind_typed_by_kind(const struct typed_call *c, const char *name, struct types_type *ret);
/* The type that a cast names. */
struct types_type bind_typed_cast_type(struct typed *typed, const json_t *cast);
/* Binds the entries of an ORDER BY. */
int bind_typed_orders(struct typed *t, json_t *orders);
/* A sum of integers is a BIGINT that has 128 bits in DuckDB. e gets 64 if it may be one. */
void bind_typed_shorten_sum(const struct typed *t, json_t *e, struct types_type type);
/* typed_edges.c: like the next, for arguments at the edge of a function's domain. */
bool bind_typed_edges(const struct typed_call *c, const char *name, struct types_type *ret);
/* typed_overload.c: what is one function to StarRocks and several to DuckDB. False: the table of functions says the rest. */
bool bind_typed_overloaded(const struct typed_call *c, const char *name, struct types_type *ret);

#endif
