#include "engine/planner/bind/aliases.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/depth.h"
#include "engine/parser/functions/functions.h"
#include "lib/data/json.h"

/* With fewer copies, copying costs less than a derived table, and other passes see the whole expression. */
enum { COPIES_MAX = 12 };
/* The relations of references to a select item, and to a column of the block below. */
#define ITEM "__item"
#define INPUT "__input"

static json_t *new_reference(const char *relation, size_t at)
{
	autofree char *name = xasprintf("c%zu", at);
	return ast_new_column(relation, name);
}

static bool is_reference(const json_t *node, const char *to, uint64_t *ret_at)
{
	const char *relation = NULL, *column = NULL;
	return ast_column(node, &relation, &column) && strcmp(relation, to) == 0 &&
	       str_to_u64(str_of(column + 1), ret_at) == 0;
}

/* The new node takes the place of `old` among the arguments of a call. */
static json_t *in_place_of(const json_t *old, json_t *node)
{
	(void)json_object_set(node, PLAN_ARGUMENT_OF, json_object_get(old, PLAN_ARGUMENT_OF));
	return node;
}

void bind_chains_clear(struct bind_chains *c)
{
	vec_free(&c->copies);
	json_decref(c->items);
	json_decref(c->modifiers);
	json_decref(c->filters);
	json_decref(c->shared);
}

void bind_number_items(json_t *items)
{
	DATA_EACH(item, items) {
		char name[24];
		(void)snprintf(name, sizeof(name), "c%zu", item_at);
		(void)ast_alias(item, name);
	}
}

static int stop_at_item(void *arg, json_t *node, struct err *err)
{
	(void)arg, (void)err;
	return is_reference(node, ITEM, &(uint64_t){ 0 }) ? -1 : 0;
}

bool bind_reads_chain(json_t *tree)
{
	return ast_walk(tree, stop_at_item, NULL, NULL) < 0;
}

static bool may_share(const struct bind_chains *c, size_t at, json_t *item)
{
	/* GROUP BY ALL must see the columns of each item that may become a key. */
	return c->copies.v[at] >= COPIES_MAX &&
	       (!c->groups_by_all || bind_has_aggregate(item) || bind_reads_chain(item));
}

int bind_use_alias(struct bind_context *cx, size_t item, json_t **ret)
{
	struct bind_chains *c = cx->chains;
	if (c && may_share(c, item, json_array_get(cx->items, item))) {
		c->has_references = true;
		*ret = new_reference(ITEM, item);
		return 0;
	}
	if (c)
		c->current += 1 + c->copies.v[item];
	return bind_copy_item(cx, item, ret);
}

/* == the innermost block ===================================================================================== */
struct split {
	struct bind_context cx; /* Its items are those that the binder has left. */
	const json_t *keys;
	bool has_qualify;
	json_t *inputs, *positions; /* `positions` maps the text of each input to its index. */
	size_t *columns; /* For each item that has references, its column, or 1 before it has one. */
};

static int stop_at_window(void *arg, json_t *node, struct err *err)
{
	(void)arg, (void)err;
	return ast_is(node, "WINDOW") ? -1 : 0;
}

/* The walk continues in the copy, and so reaches the references within it. */
static int copy_item(void *context, json_t *node, struct err *err)
{
	uint64_t at = 0;
	json_t *copy = NULL;
	if (!is_reference(node, ITEM, &at))
		return 0;
	if (ast_check_stack(err) < 0 || bind_copy_item(context, at, &copy) < 0)
		return err->code;
	plan_become(node, in_place_of(node, copy));
	return 0;
}

static int copy_items(struct split *s, json_t *tree)
{
	struct err *err = s->cx.b->err;
	return ast_walk(tree, copy_item, &s->cx, err) < 0 ? err->code : ast_check_depth(tree, err);
}

static size_t add_input(struct split *s, json_t *e)
{
	_cleanup_json_ json_t *canonical = json_deep_copy(e);
	ast_canonical(canonical);
	(void)json_object_del(canonical, PLAN_ARGUMENT_OF);
	autofree char *text = data_json_text(canonical);
	const json_t *known = json_object_get(s->positions, text);
	if (known && !plan_tree_is_volatile(e))
		return (size_t)json_integer_value(known);
	const size_t at = json_array_size(s->inputs);
	json_object_set_new_nocheck(s->positions, text, json_integer((json_int_t)at));
	json_array_append(s->inputs, e);
	return at;
}

/* A window over a chain can follow it, unless QUALIFY has removed rows by then. A random order needs bind_shuffle(). */
static bool is_inner_window(const struct split *s, json_t *node)
{
	return ast_is(node, "WINDOW") &&
	       (s->has_qualify || !bind_reads_chain(node) || plan_tree_is_volatile(node));
}

/* Other expressions stay outside, so that a CASE still guards its branches. */
static json_t *take_input(void *split, json_t *node)
{
	struct split *s = split;
	const char *relation = NULL, *column = NULL;
	uint64_t at = 0;
	if (is_reference(node, ITEM, &at)) {
		s->columns[at] = 1;
		return NULL;
	}
	if (!ast_column(node, &relation, &column) && !is_inner_window(s, node) &&
	    !ast_is(node, "SUBQUERY") && !bind_is_grouped(s->keys, node))
		return NULL;
	return in_place_of(node, new_reference(INPUT, add_input(s, node)));
}

static json_t *item_as_input(void *split, json_t *node)
{
	const struct split *s = split;
	uint64_t at = 0;
	return is_reference(node, ITEM, &at)
	               ? in_place_of(node, new_reference(INPUT, s->columns[at]))
	               : NULL;
}

/* Moves the conditions of HAVING that read a chain outside, unless a window would then see the rows that they reject. */
static json_t *take_filters(json_t *node)
{
	_cleanup_json_ json_t *all = json_array(), *kept = json_array();
	json_t *taken = json_array();
	static const char *const windowed[] = { "select_list", "qualify", "modifiers" };
	for (size_t i = 0; i < ARRAY_LEN(windowed); i++)
		if (ast_walk(json_object_get(node, windowed[i]), stop_at_window, NULL, NULL) < 0)
			return taken;
	ast_conjuncts(json_object_get(node, "having"), all);
	DATA_EACH(e, all)
		json_array_append(bind_reads_chain(e) ? taken : kept, e);
	json_object_set_new(node, "having", json_array_size(kept) ? ast_and(kept) : json_null());
	return taken;
}

/* LIMIT reads no row. */
static void replace_outside(struct split *s, const struct bind_chains *c, ast_map replace)
{
	ast_replace(c->items, replace, s);
	ast_replace(c->filters, replace, s);
	DATA_EACH(modifier, c->modifiers) {
		ast_replace(json_object_get(modifier, "orders"), replace, s);
		ast_replace(json_object_get(modifier, "distinct_on_targets"), replace, s);
	}
}

/* The shared items become the columns that follow the inputs. */
static void share_items(struct split *s, struct bind_chains *c)
{
	c->shared = json_array();
	DATA_EACH(item, c->items) {
		if (!s->columns[item_at])
			continue;
		s->columns[item_at] = json_array_size(s->inputs) + json_array_size(c->shared);
		json_array_append(c->shared, item);
		json_array_set_new(c->items, item_at, new_reference(ITEM, item_at));
	}
	ast_replace(c->shared, item_as_input, s);
	replace_outside(s, c, item_as_input);
}

int bind_split_chains(struct bind *b, struct bind_chains *c, json_t *node)
{
	if (!c->has_references)
		return 0;
	_cleanup_json_ json_t *bound = json_deep_copy(json_object_get(node, "select_list")),
			      *positions = json_object();
	autofree size_t *columns = xcalloc(json_array_size(bound), sizeof(*columns));
	struct split s = { .cx = { .b = b, .items = bound },
		           .keys = json_object_get(node, "group_expressions"),
		           .has_qualify = json_is_object(json_object_get(node, "qualify")),
		           .positions = positions,
		           .columns = columns };
	/* The items must remain recognizable as group keys. */
	if (bind_reads_chain((json_t *)s.keys))
		return copy_items(&s, node);
	c->filters = take_filters(node);
	c->items = json_incref(json_object_get(node, "select_list"));
	c->modifiers = json_incref(json_object_get(node, "modifiers"));
	s.inputs = json_array();
	json_object_update_new(node,
	                       json_pack("{s:o, s:[]}", "select_list", s.inputs, "modifiers"));
	replace_outside(&s, c, take_input);
	if (!json_array_size(s.inputs))
		json_array_append_new(s.inputs, ast_new_int(1));
	share_items(&s, c);
	return copy_items(&s, node);
}

/* == the blocks around it ==================================================================================== */
static int stop_at_later_input(void *width, json_t *node, struct err *err)
{
	uint64_t at = 0;
	(void)err;
	return is_reference(node, INPUT, &at) && at >= *(const size_t *)width ? -1 : 0;
}

static json_t *name_input(void *relation, json_t *node)
{
	uint64_t at = 0;
	return is_reference(node, INPUT, &at) ? in_place_of(node, new_reference(relation, at))
	                                      : NULL;
}

/* Makes `query`, which is stolen, the input of a SELECT that has no FROM yet. Returns that SELECT. */
static json_t *select_from(struct bind *b, json_t *select, json_t *query)
{
	autofree char *relation = xasprintf("__q%zu", b->relations++);
	ast_replace(select, name_input, relation);
	bind_number_items(json_object_get(select, "select_list"));
	json_object_set_new(select, "from_table", ast_new_subquery(query, relation));
	return select;
}

/* Returns a block with the columns of `query`, and then the shared items from `*next` on that read only those. */
static json_t *add_block(struct bind *b, json_t *query, const json_t *shared, size_t *next)
{
	size_t width = json_array_size(json_object_get(query, "select_list"));
	json_t *items = json_array();
	for (size_t i = 0; i < width; i++)
		json_array_append_new(items, new_reference(INPUT, i));
	do
		json_array_append(items, json_array_get(shared, (*next)++));
	while (*next < json_array_size(shared) &&
	       ast_walk(json_array_get(shared, *next), stop_at_later_input, &width, NULL) == 0);
	return select_from(b, ast_new_select(items, NULL, NULL), query);
}

void bind_join_chains(struct bind *b, struct bind_chains *c, json_t *node)
{
	if (!c->items)
		return;
	json_t *query = json_copy(node);
	json_object_set_new(query, "cte_map", json_pack("{s:[]}", "map"));
	for (size_t next = 0; next < json_array_size(c->shared);)
		query = add_block(b, query, c->shared, &next);
	json_t *outer = ast_new_select(TAKE_PTR(c->items), NULL, ast_and(c->filters));
	json_object_set(outer, "modifiers", c->modifiers);
	(void)select_from(b, outer, query);
	json_object_set(outer, "cte_map", json_object_get(node, "cte_map"));
	json_object_clear(node);
	json_object_update_new(node, outer);
}
