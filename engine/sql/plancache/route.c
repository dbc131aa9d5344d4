#include "engine/sql/plancache/route.h"

#include <stdlib.h>
#include <string.h>

#include "engine/common/exchange/bucket.h"
#include "lib/base/vec.h"

enum { COLUMNS_MAX = 8 };

struct key { /* the distribution columns of one scan */
	size_t tablets, n;
	struct {
		char *type;
		size_t literal;
	} columns[COLUMNS_MAX];
};

struct sql_route {
	VEC(struct key) keys;
};

void sql_route_free(struct sql_route *r)
{
	for (size_t i = 0; r && i < r->keys.n; i++) {
		for (size_t k = 0; k < r->keys.v[i].n; k++)
			free(r->keys.v[i].columns[k].type);
	}
	if (r)
		vec_free(&r->keys);
	free(r);
}

/* The literals that are the scan's key; no column when it is the same for the whole shape. */
static bool key_of(const struct sql_shape *s, const struct plan_scan *scan, struct key *ret)
{
	size_t n = json_array_size(scan->keys);
	*ret = (struct key){ .tablets = scan->table->n_tablets };
	for (size_t i = 0; i < n; i++) {
		const json_t *texts = json_array_get(scan->keys, i);
		int literal = -1;
		for (size_t k = 0; k < json_array_size(texts) && literal < 0; k++)
			literal = sql_shape_marked(s, json_string_value(json_array_get(texts, k)));
		if (literal < 0)
			continue;
		if (json_array_size(texts) != 1 || ret->n == COLUMNS_MAX)
			return false;
		ret->columns[ret->n].type =
			xstrdup(plan_column_type(scan->table, scan->table->distribution[i]));
		ret->columns[ret->n++].literal = (size_t)literal;
	}
	return ret->n == 0 || ret->n == n;
}

bool sql_route_make(const struct sql_shape *s, const struct plan_query *marked,
                    struct sql_route **ret)
{
	_cleanup_(sql_route_freep) struct sql_route *r = xcalloc(1, sizeof(*r));
	bool good = true;
	for (size_t i = 0; good && i < marked->n_scans; i++) {
		struct key key;
		good = key_of(s, &marked->scans[i], &key);
		if (key.n)
			vec_push(&r->keys, key);
	}
	*ret = good && r->keys.n ? TAKE_PTR(r) : NULL;
	return good;
}

static bool take(const struct sql_route *r, struct sql_shape *s)
{
	_cleanup_buf_ struct buf values = BUF_INIT((size_t)2 * SQL_KEPT_TEXT);
	for (size_t i = 0; i < r->keys.n; i++) {
		const struct key *key = &r->keys.v[i];
		size_t ends[COLUMNS_MAX + 1] = { 0 };
		struct str texts[COLUMNS_MAX];
		buf_reset(&values);
		for (size_t k = 0; k < key->n; k++) {
			sql_literal_value(&s->literals[key->columns[k].literal], &values);
			ends[k + 1] = values.len;
		}
		for (size_t k = 0; k < key->n; k++) {
			texts[k] =
				(struct str){ buf_cstr(&values) + ends[k], ends[k + 1] - ends[k] };
			if (!plan_key_text(key->columns[k].type, texts[k]))
				return false;
		}
		(void)buf_addf(&s->key, "\n%zu",
		               (size_t)(xchg_bucket_hash(texts, key->n) % key->tablets));
	}
	return !s->key.overflow;
}

bool sql_route_take(const struct sql_route *r, struct sql_shape *s)
{
	s->routed = true;
	s->lost = !take(r, s);
	return !s->lost;
}
