/* Shared by print.c (queries and tables) and print_expr.c (expressions). */
#ifndef ROOST_ENGINE_EXEC_PRINT_PRIV_H
#define ROOST_ENGINE_EXEC_PRINT_PRIV_H

#include <string.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"

struct exec_printer {
	struct buf out;
	const json_t *tables;
	const char *key;
	json_t *parts;
	json_t *literals;     /* The LITERALs so far, or NULL if they are not wanted. */
	const json_t *parent; /* The expression whose operands are being printed, or NULL. */
	bool declined;
};
typedef void exec_print_fn(struct exec_printer *p, const json_t *node);

struct exec_spelling { /* a list ends with a NULL name */
	const char *name, *sql;
};

exec_print_fn exec_print_query, exec_print_expr, exec_print_name, exec_print_order;
/* With commas between the items. An empty list prints nothing at all. */
void exec_print_list(struct exec_printer *p, const char *open, const json_t *items,
                     exec_print_fn *print, const char *close);
/* Prints nothing unless e is an expression. */
void exec_print_clause(struct exec_printer *p, const char *open, const json_t *e,
                       const char *close);
void exec_print_word(struct exec_printer *p, const struct exec_spelling *list, const char *name);
/* Declines unless the member is absent, null, false or empty. */
void exec_print_without(struct exec_printer *p, const json_t *node, const char *key);

static inline void put(struct exec_printer *p, const char *text)
{
	(void)buf_adds(&p->out, text);
}

static inline const json_t *get(const json_t *node, const char *key)
{
	return json_object_get(node, key);
}

static inline const char *text_of(const json_t *node, const char *key)
{
	return data_str(get(node, key)).p;
}

static inline bool is(const json_t *node, const char *key, const char *text)
{
	return strcmp(text_of(node, key), text) == 0;
}

#endif
