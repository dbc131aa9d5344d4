#include "engine/planner/rel/rel.h"

#include <stdlib.h>
#include <string.h>

enum { BLOCK_BYTES = 64 * 1024, ALIGN = 16 };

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
	size = (size + ALIGN - 1) / ALIGN * ALIGN;
	if ((size_t)(q->end - q->at) < size || !q->at) {
		size_t room = size > BLOCK_BYTES ? size : BLOCK_BYTES;
		struct rel_block *b = xcalloc(1, sizeof(*b) + room);
		b->next = q->blocks;
		q->blocks = b;
		q->at = b->data;
		q->end = b->data + room;
	}
	void *p = q->at;
	q->at += size;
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

struct rel_cols rel_cols_new(struct rel_query *q, const uint32_t *v, size_t n, size_t more)
{
	struct rel_cols c = { rel_alloc(q, (n + more + 1) * sizeof(uint32_t)), n };
	if (n)
		memcpy(c.v, v, n * sizeof(uint32_t));
	return c;
}

void rel_cols_push(struct rel_cols *c, uint32_t col)
{
	c->v[c->n++] = col;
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

void rel_text_free(struct rel_text *t)
{
	buf_free(&t->sql);
	free(t->holes);
	t->holes = NULL;
	t->n = t->cap = 0;
}

void rel_text_add(struct rel_text *t, const char *sql)
{
	(void)buf_adds(&t->sql, sql);
}

void rel_text_col(struct rel_text *t, uint32_t col)
{
	if (t->n == t->cap) {
		t->cap = t->cap ? 2 * t->cap : 8;
		t->holes = xreallocarray(t->holes, t->cap, sizeof(*t->holes));
	}
	t->holes[t->n++] = (struct rel_hole){ (uint32_t)t->sql.len, col };
}

void rel_text_expr(struct rel_text *t, const struct rel_expr *e)
{
	uint32_t at = 0;
	t->is_volatile |= e->is_volatile;
	for (uint32_t i = 0; i < e->n_holes; i++) {
		(void)buf_add(&t->sql, e->text + at, e->holes[i].at - at);
		at = e->holes[i].at;
		rel_text_col(t, e->holes[i].col);
	}
	(void)buf_add(&t->sql, e->text + at, e->len - at);
}

void rel_text_quote(struct rel_text *t, const char *s, size_t len)
{
	(void)buf_addc(&t->sql, '\'');
	while (len) {
		const char *quote = memchr(s, '\'', len);
		size_t n = quote ? (size_t)(quote - s) + 1 : len;
		(void)buf_add(&t->sql, s, n);
		if (quote)
			(void)buf_addc(&t->sql, '\'');
		s += n;
		len -= n;
	}
	(void)buf_addc(&t->sql, '\'');
}

const struct rel_expr *rel_text_take(struct rel_text *t, struct rel_query *q)
{
	struct rel_expr *e = NULL;
	if (!t->sql.overflow) {
		struct rel_hole *holes = rel_alloc(q, t->n * sizeof(*holes));
		if (t->n)
			memcpy(holes, t->holes, t->n * sizeof(*holes));
		e = rel_alloc(q, sizeof(*e));
		*e = (struct rel_expr){ .text = rel_strndup(q, buf_cstr(&t->sql), t->sql.len),
			                .len = (uint32_t)t->sql.len,
			                .n_holes = (uint32_t)t->n,
			                .holes = holes,
			                .is_volatile = t->is_volatile };
	}
	buf_reset(&t->sql);
	t->n = 0;
	t->is_volatile = false;
	return e;
}

bool rel_expr_column(const struct rel_expr *e, uint32_t *ret)
{
	if (e->len || e->n_holes != 1)
		return false;
	*ret = e->holes[0].col;
	return true;
}

bool rel_expr_same(const struct rel_expr *a, const struct rel_expr *b)
{
	if (a->len != b->len || a->n_holes != b->n_holes || memcmp(a->text, b->text, a->len) != 0)
		return false;
	for (uint32_t i = 0; i < a->n_holes; i++) {
		if (a->holes[i].at != b->holes[i].at || a->holes[i].col != b->holes[i].col)
			return false;
	}
	return true;
}

bool rel_expr_within(const struct rel_expr *e, const struct rel_cols *c)
{
	for (uint32_t i = 0; i < e->n_holes; i++) {
		if (!rel_cols_has(c, e->holes[i].col))
			return false;
	}
	return true;
}

void rel_exprs_push(struct rel_query *q, struct rel_exprs *list, const struct rel_expr *e)
{
	const struct rel_expr **v = rel_alloc(q, (list->n + 1) * sizeof(*v));
	if (list->n)
		memcpy(v, list->v, list->n * sizeof(*v));
	v[list->n] = e;
	list->v = v;
	list->n++;
}
