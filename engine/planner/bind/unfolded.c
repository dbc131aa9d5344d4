#include "engine/planner/bind/unfolded.h"

#include "engine/catalog/state/state.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/parameter.h"
#include "engine/parser/functions/functions.h"
#include "lib/data/json.h"

/* Marks a literal with the place of its expression in q->folded, since the binder may copy it. */
#define POSITION "folded_from"

enum { FOLDED_MAX = 256 }; /* different expressions of a query */

static const json_t *partition_columns(const struct plan_table *t)
{
	return t->partitions ? json_object_get(t->partitions->by, "columns") : NULL;
}

bool bind_has_partition_expression(const struct plan_query *q)
{
	for (size_t i = 0; i < q->n_scans; i++)
		DATA_EACH(c, partition_columns(q->scans[i].table))
			if (json_object_get(c, "expression"))
				return true;
	return false;
}

void bind_replace_folded(struct plan_query *q, json_t *e, json_t *literal)
{
	size_t at = 0;
	while (at < json_array_size(q->folded) && !json_equal(json_array_get(q->folded, at), e))
		at++; /* equal expressions stay equal */
	if (at < FOLDED_MAX && bind_has_partition_expression(q)) {
		q->folded = q->folded ? q->folded : json_array();
		if (at == json_array_size(q->folded))
			json_array_append_new(q->folded, json_copy(e));
		json_object_set_new(literal, POSITION, json_integer((json_int_t)at));
	}
	plan_become(e, literal);
}

static int drop_position(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	(void)json_object_del(node, POSITION);
	return 0;
}

static int unmark(void *arg, json_t *node, struct err *err)
{
	(void)drop_position(arg, node, err);
	(void)json_object_del(node, AST_CANDIDATE);
	(void)json_object_del(node, AST_FOLDED_CANDIDATE);
	(void)json_object_del(node, AST_PARAMETER);
	(void)json_object_del(node, PLAN_ARGUMENT_OF); /* the binder left it in what it replaced */
	return 0;
}

static int64_t digest_of(const struct plan_scan *s, const json_t *e)
{
	_cleanup_json_ json_t *copy = json_deep_copy(e);
	(void)ast_walk(copy, unmark, NULL, NULL);
	return plan_row_digest(s, copy);
}

static void match(struct plan_query *q, const json_t *folded, const json_t *written)
{
	for (const struct plan_scan *s = q->scans; s < q->scans + q->n_scans; s++)
		DATA_EACH(c, partition_columns(s->table))
			if (c_at < ARRAY_LEN(s->table->folded_digests) &&
			    json_object_get(c, "expression") &&
			    data_get_int(c, "expression.digest", -1) == digest_of(s, written))
				s->table->folded_digests[c_at] = digest_of(s, folded);
}

/* The tree as it was written, which shares its other nodes; NULL if nothing in it was folded. */
/* NOLINTNEXTLINE(misc-no-recursion): bounded by ast_check_depth() */
static json_t *unfolded(struct plan_query *q, json_t *tree, bool in_body)
{
	json_t *copy = NULL, *value = NULL;
	const char *key = NULL;
	if (json_is_integer(json_object_get(tree, POSITION)))
		return json_incref(
			json_array_get(q->folded, (size_t)data_get_int(tree, POSITION, 0)));
	DATA_EACH(item, tree) {
		json_t *written = unfolded(q, item, in_body);
		copy = written && !copy ? json_copy(tree) : copy;
		if (written)
			json_array_set_new(copy, item_at, written);
	}
	json_object_foreach(tree, key, value)
	{
		json_t *written = unfolded(q, value, in_body || strcmp(key, AST_CALL_BODY) == 0);
		copy = written && !copy ? json_copy(tree) : copy;
		if (written)
			json_object_set_new(copy, key, written);
	}
	if (copy && !in_body && *ast_class(tree) && !ast_is(tree, "SUBQUERY"))
		match(q, tree, copy);
	return copy;
}

void bind_match_unfolded(struct plan_query *q)
{
	if (!q->folded)
		return;
	json_decref(unfolded(q, q->node, false));
	(void)ast_walk(q->node, drop_position, NULL, NULL);
}
