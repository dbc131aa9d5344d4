/* Values that are written in another order than DuckDB wants: literals with a type before them, IGNORE NULLS. */
#include "engine/parser/dialect/nested.h"
#include "engine/parser/dialect/normalise_priv.h"

int sql_norm_type(struct sql_norm *n)
{
	const struct sql_ahead at = { &n->lx, &n->last, &n->next };
	_cleanup_buf_ struct buf type = BUF_INIT(SQL_TEXT_MAX);
	int rc = sql_nested_type(&at, &type, n->err);
	bool map = sql_norm_op(&n->next, "{");
	if (rc < 0 || (!map && !sql_norm_op(&n->next, "[")))
		return rc < 0 ? rc : buf_adds(n->out, buf_cstr(&type));
	vec_push(&n->literals, (struct sql_literal){ buf_take(&type), n->depth });
	n->braces += map;
	return buf_adds(n->out, map ? "CAST(MAP" : "CAST(");
}

int sql_norm_bracket(struct sql_norm *n, const struct sql_token *t)
{
	bool closes = sql_norm_op(t, "]") || sql_norm_op(t, "}");
	int rc = buf_add(n->out, t->text.p, t->text.len);
	n->depth += closes ? -1 : 1;
	if (rc < 0 || !closes || !n->literals.n ||
	    n->literals.v[n->literals.n - 1].depth != n->depth)
		return rc;
	autofree char *type = n->literals.v[--n->literals.n].type;
	return buf_addf(n->out, " AS %s)", type);
}

int sql_norm_ignore_nulls(struct sql_norm *n)
{
	struct sql_token nulls;
	int rc = sql_norm_advance(n, &nulls);
	if (rc < 0 || !sql_norm_word(&n->next, "OVER") || !sql_norm_op(&n->back[0], ")")) {
		n->frames.v[n->frames.n - 1].ignore_nulls = true;
		return rc;
	}
	n->out->len = n->back_at;
	return buf_adds(n->out, " IGNORE NULLS)");
}
