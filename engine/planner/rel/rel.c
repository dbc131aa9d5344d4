#include "engine/planner/rel/rel.h"
#include "lib/base/sanitizer.h"

#include <stdlib.h>
#include <string.h>

enum { BLOCK_BYTES = 64 * 1024, ALIGN = 16, RED_ZONE = SANITIZER_ADDRESS ? 32 : 0 };

struct rel_block {
	struct rel_block *next;
	_Alignas(ALIGN) char data[];
};

struct rel_query *rel_query_new(void)
{
	return xcalloc(1, sizeof(struct rel_query));
}

void rel_query_free(struct rel_query *q)
{
	if (!q)
		return;
	while (q->blocks) {
		struct rel_block *next = q->blocks->next;
		free(q->blocks);
		q->blocks = next;
	}
	free(q->columns);
	free(q);
}

void *rel_alloc(struct rel_query *q, size_t size)
{
	size_t taken = (size + RED_ZONE + ALIGN - 1) / ALIGN * ALIGN;
	if ((size_t)(q->end - q->at) < taken || !q->at) {
		size_t room = taken > BLOCK_BYTES ? taken : BLOCK_BYTES;
		struct rel_block *b = xcalloc(1, sizeof(*b) + room);
		SANITIZER_FORBID(b->data, room);
		b->next = q->blocks;
		q->blocks = b;
		q->at = b->data;
		q->end = b->data + room;
	}
	void *p = q->at;
	q->at += taken;
	SANITIZER_ALLOW(p, size);
	return p;
}

char *rel_strndup(struct rel_query *q, const char *s, size_t n)
{
	char *copy = rel_alloc(q, n + 1);
	memcpy(copy, s, n);
	return copy;
}

uint32_t rel_column_new(struct rel_query *q, const char *type)
{
	if (q->n_columns == q->columns_cap) {
		q->columns_cap = q->columns_cap ? 2 * q->columns_cap : 64;
		q->columns = xreallocarray(q->columns, q->columns_cap, sizeof(*q->columns));
	}
	q->columns[q->n_columns] = (struct rel_column){ .type = type };
	return q->n_columns++;
}

struct rel *rel_new(struct rel_query *q, enum rel_op op, size_t n_kids)
{
	struct rel *n = rel_alloc(q, sizeof(*n));
	n->op = op;
	n->kids = rel_alloc(q, (n_kids + 1) * sizeof(struct rel *));
	n->n_kids = n_kids;
	n->limit = -1;
	n->rows = -1;
	return n;
}

bool rel_same_leaf(const struct rel *a, const struct rel *b)
{
	return a == b || (a->op == REL_SCAN && a->sources == b->sources);
}

bool rel_is_volatile(const struct rel *n)
{
	bool any = n->order && n->order->is_volatile;
	for (size_t i = 0; i < n->where.n; i++)
		any |= n->where.v[i]->is_volatile;
	for (size_t i = 0; i < n->n_made; i++)
		any |= n->made[i].expr->is_volatile;
	for (size_t i = 0; i < n->n_aggs; i++)
		any |= n->aggs[i].call->is_volatile;
	return any;
}

bool rel_join_returns_right(enum rel_join join)
{
	return join != REL_SEMI && join != REL_ANTI && join != REL_MARK;
}

struct rel_cols rel_cols_new(struct rel_query *q, const uint32_t *v, size_t n, size_t more)
{
	struct rel_cols c = { rel_alloc(q, (n + more) * sizeof(uint32_t)), n, n + more, q };
	if (n)
		memcpy(c.v, v, n * sizeof(uint32_t));
	return c;
}

void rel_cols_push(struct rel_cols *c, uint32_t col)
{
	if (c->n == c->cap)
		*c = rel_cols_new(c->arena, c->v, c->n, c->n + 1);
	c->v[c->n++] = col;
}

void rel_made_push(struct rel_query *q, struct rel *n, uint32_t col, const struct rel_expr *e)
{
	if (n->n_made >= n->made_cap) {
		struct rel_made *before = n->made;
		n->made_cap = 2 * n->n_made + 1;
		n->made = rel_alloc(q, n->made_cap * sizeof(*n->made));
		for (size_t i = 0; i < n->n_made; i++)
			n->made[i] = before[i];
	}
	n->made[n->n_made++] = (struct rel_made){ col, e };
}

bool rel_can_compute(const struct rel *n, const struct rel_expr *e)
{
	bool can = n->op == REL_PROJECT;
	for (size_t i = 0; can && i < n->n_made; i++)
		can = !rel_cols_has(&e->uses, n->made[i].col);
	return can;
}

size_t rel_cols_find(const struct rel_cols *c, uint32_t col)
{
	size_t i = 0;
	while (i < c->n && c->v[i] != col)
		i++;
	return i;
}

bool rel_cols_has(const struct rel_cols *c, uint32_t col)
{
	return rel_cols_find(c, col) < c->n;
}

struct rel *rel_new_projection(struct rel_query *q, struct rel *input)
{
	struct rel *n = rel_new(q, REL_PROJECT, 1);
	n->kids[0] = input;
	n->cols = rel_cols_new(q, input->cols.v, input->cols.n, 1);
	return n;
}

void rel_project(struct rel_query *q, struct rel *projection, uint32_t col,
                 const struct rel_expr *e)
{
	rel_made_push(q, projection, col, e);
	rel_cols_push(&projection->cols, col);
}
