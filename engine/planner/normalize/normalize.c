#include "engine/planner/normalize/normalize.h"

#include "engine/common/types/mismatch.h"
#include "engine/parser/ast/parameter.h"
#include "engine/planner/normalize/normalize_priv.h"
#include "engine/planner/query/rename.h"
#include "engine/planner/query/rules.h"
#include "lib/base/invariant.h"

/* This limit counts JSON objects and arrays. */
enum { NODES_MAX = 1 << 18 };

struct census {
	size_t nodes;
	json_t *marks;
	bool shared;    /* A node is in two places, or belongs to another tree too. */
	bool mergeable; /* A derived table or CTE may be a plain SELECT. */
};

/* Returns whether a node reads columns without naming their relation and their name. */
static bool is_opaque(const json_t *node, const char *class, bool in_lambda)
{
	if (strcmp(class, "COLUMN_REF") == 0)
		return !in_lambda && json_array_size(json_object_get(node, "column_names")) != 2;
	if (*class)
		return strcmp(class, "STAR") == 0 || strcmp(class, "POSITIONAL_REFERENCE") == 0;
	return json_array_size(json_object_get(node, "using_columns")) ||
	       strcmp(ast_str(node, "ref_type"), "NATURAL") == 0 ||
	       (json_array_size(json_object_get(node, "column_name_alias")) &&
	        !json_object_get(node, "function"));
}

/* Returns false if the tree must stay as it is. NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static bool take_census(struct census *c, json_t *node, bool in_lambda)
{
	if (!json_is_object(node) && !json_is_array(node))
		return true;
	c->shared |= node->refcount > 1;
	bool known = ++c->nodes <= NODES_MAX;
	for (size_t i = 0; known && i < json_array_size(node); i++)
		known = take_census(c, json_array_get(node, i), in_lambda);
	if (!known || json_is_array(node))
		return known;
	const char *class = ast_class(node);
	known = !is_opaque(node, class, in_lambda);
	if (!*class) {
		const json_t *query = json_object_get(node, "query_node");
		query = query ? query : json_object_get(json_object_get(node, "subquery"), "node");
		c->mergeable |= query && normalize_is_plain(query);
	} else if (json_object_get(node, AST_PARAMETER) || json_object_get(node, AST_CANDIDATE)) {
		json_array_append_new(c->marks, json_deep_copy(node));
	}
	in_lambda |= strcmp(class, "LAMBDA") == 0;
	for (void *at = json_object_iter(node); known && at; at = json_object_iter_next(node, at))
		known = take_census(c, json_object_iter_value(at), in_lambda);
	return known;
}

static void verify(const struct plan_query *q, json_t *root)
{
	(void)INVARIANT_HOLDS(!types_are_checked() || normalize_verify(q, root));
}

static void drop(struct plan_query *q, bool shared)
{
	if (shared) {
		_cleanup_json_ json_t *old = q->node;
		q->node = json_deep_copy(old);
	}
	if (normalize_drop(q))
		plan_renumber_scans(q);
	verify(q, q->node);
}

static void merge(struct plan_query *q, bool streams)
{
	_cleanup_json_ json_t *root = json_deep_copy(q->node);
	if (!normalize_merge(q, root, streams))
		return;
	verify(q, root);
	json_decref(q->unmerged);
	q->unmerged = q->node;
	q->node = TAKE_PTR(root);
}

void normalize_query(struct plan_query *q, struct normalize_options options)
{
	_cleanup_json_ json_t *marks = json_array();
	struct census c = { .marks = marks };
	if (!q->n_scans || !take_census(&c, q->node, false))
		return;
	if (!q->marks && json_array_size(marks))
		q->marks = TAKE_PTR(marks);
	if (!(options.disabled_rules & PLAN_RULE_DROP))
		drop(q, c.shared);
	if (c.mergeable && !(options.disabled_rules & PLAN_RULE_MERGE))
		merge(q, options.streams);
}
