/* Internals of the reader of DuckDB's plans.
 *
 * Thread: one, while a plan is read. Every function gives 0, or REL_UNKNOWN with the reason in the reader. */
#ifndef ROOST_ENGINE_REL_REL_PRIV_H
#define ROOST_ENGINE_REL_REL_PRIV_H

#include <string.h>

#include <jansson.h>

#include "engine/planner/rel/rel.h"
#include "lib/base/vec.h"

struct rel_cte { /* a WITH entry that was read */
	int64_t index;
	struct rel *node;
	struct rel_cols cols; /* by position */
};

struct rel_reader {
	struct rel_query *q;
	char *why;
	size_t why_size;
	VEC(struct rel_cte) ctes;
	struct rel_exprs lambda; /* inside one: what its references count */
	size_t n_parameters;
	bool recursing;
};

struct rel_view { /* an operator with what its parent's references count */
	struct rel *node;
	struct rel_cols cols;
};

int rel_unknown(struct rel_reader *r, const char *what, const char *name);

static inline const json_t *rel_key(const json_t *o, const char *key)
{
	return json_object_get(o, key);
}

static inline const char *rel_key_text(const json_t *o, const char *key)
{
	const char *s = json_string_value(json_object_get(o, key));
	return s ? s : "";
}

static inline bool rel_is(const json_t *o, const char *key, const char *value)
{
	return strcmp(rel_key_text(o, key), value) == 0;
}

/* The last part of an object's qname; "" when there is none. */
const char *rel_function_name(const json_t *o);
/* DuckDB's name of a type, in the query's memory; NULL: one that no text names. JSON is exchanged as VARCHAR, and named so. */
const char *rel_type_name(struct rel_reader *r, const json_t *type);
bool rel_is_json(const json_t *type);
/* Of a list or map, or of field i of a struct. */
const json_t *rel_item_type(const json_t *type, size_t i, const char **ret_name);
/* The type of an expression over cols; NULL as above. */
const char *rel_type_of(struct rel_reader *r, const json_t *e, const struct rel_cols *cols);
int rel_literal(struct rel_reader *r, const json_t *value, const struct rel_expr **ret);
/* cols: what its references count. */
int rel_expression(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
                   const struct rel_expr **ret);
/* These three append to out. */
int rel_expressions(struct rel_reader *r, const json_t *list, const struct rel_cols *cols,
                    struct rel_exprs *out);
int rel_arguments(struct rel_reader *r, const json_t *call, const struct rel_cols *cols,
                  struct rel_exprs *out);
int rel_orders(struct rel_reader *r, const json_t *orders, const struct rel_cols *cols,
               struct rel_exprs *out);
/* Sets the kind, name, flags and arguments. */
int rel_window(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
               struct rel_expr *out);
/* DuckDB's comparison of that name; REL_NO_COMPARISON: none. */
enum rel_compare rel_comparison(const char *type);
/* A filter that was pushed into a scan, of its columns cols. *ret is NULL if it always holds. */
int rel_table_filter(struct rel_reader *r, const json_t *f, const struct rel_cols *cols,
                     const struct rel_expr **ret);

/* The i-th input of an operator. */
int rel_read_kid(struct rel_reader *r, const json_t *o, size_t i, struct rel_view *ret);
/* The columns at these positions; an absent or empty map means all. */
int rel_read_map(struct rel_reader *r, const json_t *map, const struct rel_cols *from,
                 struct rel_cols *ret);
/* rel_expression() for a value that is only passed on or compared: a JSON column needs no cast. */
int rel_over(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
             const struct rel_expr **ret);
/* A column that holds e: its own when it is one, else a computed one over v, which gets a projection for it. */
int rel_as_column(struct rel_reader *r, const json_t *e, struct rel_view *v, uint32_t *ret);

/* Refuses an operator or expression that is not known, or that sets a field which its reader would ignore. */
int rel_check_fields(struct rel_reader *r, const json_t *node);
/* For a SINGLE join whose right input is not provably unique: groups that input by the join's keys. *ret_check becomes the
 * operators that fail for a group of several rows; rel_check_matches() places them above the finished join. */
int rel_group_matches(struct rel_reader *r, const struct rel *join, struct rel_view *right,
                      struct rel **ret_check);
struct rel *rel_check_matches(struct rel_query *q, struct rel *join, struct rel *check);

int rel_read_join(struct rel_reader *r, const json_t *o, struct rel_view *ret);
int rel_read_setop(struct rel_reader *r, const json_t *o, struct rel_view *ret);
int rel_read_sort(struct rel_reader *r, const json_t *o, struct rel_view *ret);
int rel_read_values(struct rel_reader *r, const json_t *o, struct rel_view *ret);
int rel_read_cte(struct rel_reader *r, const json_t *o, struct rel_view *ret);
int rel_read_recursive(struct rel_reader *r, const json_t *o, struct rel_view *ret);
int rel_read_series(struct rel_reader *r, const json_t *o, struct rel_view *ret);
int rel_read_ref(struct rel_reader *r, const json_t *o, struct rel_view *ret);

#endif
