/* Replaces a reader's references to the columns of a derived table with their expressions. The expressions are typed already, so
 * the conversions around a reference stay right. */
#include "engine/parser/ast/convert.h"
#include "engine/parser/translate/macro.h"
#include "engine/planner/normalize/normalize_priv.h"

enum { EVALUATIONS_MAX = 4 }; /* DuckDB does not share an expression among conditions or CASEs. */

/* The places in which a column reference can occur. */
enum {
	/* The reference is a whole select item, grouping key, or operand that needs no constant. */
	WHOLE = 1,
	NESTED = 2,    /* The reference is in a subquery, a lambda function or a table function. */
	KEY = 4,       /* The reference is in GROUP BY. */
	CONDITION = 8, /* The reference is in WHERE, ON, HAVING or QUALIFY. */
	BRANCH = 16,   /* Only the rows that a WHEN selects reach the reference. */
};

struct use {
	size_t references, evaluations;
	unsigned any, all; /* The union and the intersection of the references' places. */
};

struct usage {
	const struct normalize_source *source;
	struct use *uses; /* The use of each select item, in order. */
	size_t visits;
	bool unknown; /* A reference names none of the items. */
};

static bool refers_to(const json_t *node, const char *name)
{
	const char *relation, *column;
	return ast_column(node, &relation, &column) && strcmp(relation, name) == 0;
}

static void note(struct usage *u, const json_t *reference, unsigned place)
{
	const size_t at = normalize_position(reference);
	if (!data_is(json_array_get(u->source->items, at), "alias",
	             data_text(reference, "column_names.1"))) {
		u->unknown = true;
		return;
	}
	struct use *use = &u->uses[at];
	use->all = use->references++ ? use->all & place : place;
	use->any |= place;
	use->evaluations += !(place & (KEY | BRANCH));
}

static bool takes_whole_operands(const json_t *e)
{
	return str_starts(str_of(ast_type(e)), "COMPARE_") ||
	       (ast_arg_count(e) == 1 && normalize_is_aggregate(e) &&
	        !data_get(e, "order_bys.orders.0"));
}

/* NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static void count(struct usage *u, json_t *node, unsigned place)
{
	DATA_EACH(item, node)
		count(u, item, place);
	if (!json_is_object(node))
		return;
	u->visits++;
	if (ast_is(node, "COLUMN_REF")) {
		if (refers_to(node, u->source->relation))
			note(u, node, place);
		return;
	}
	if (*ast_class(node))
		place = takes_whole_operands(node) ? place | WHOLE : place & ~(unsigned)WHOLE;
	if (ast_is(node, "LAMBDA") || json_object_get(node, "node"))
		place |= NESTED;
	for (void *at = json_object_iter(node); at; at = json_object_iter_next(node, at))
		count(u, json_object_iter_value(at),
		      strcmp(json_object_iter_key(at), "then_expr") == 0 ? place | BRANCH : place);
}

static void count_uses(struct usage *u)
{
	json_t *reader = u->source->reader;
	_cleanup_json_ json_t *conditions = normalize_conditions(reader),
			      *tables = normalize_tables(reader);
	count(u, json_object_get(reader, "select_list"), WHOLE);
	count(u, json_object_get(reader, "group_expressions"), WHOLE | KEY);
	count(u, json_object_get(reader, "modifiers"), 0);
	count(u, json_object_get(reader, "having"), CONDITION);
	count(u, json_object_get(reader, "qualify"), CONDITION);
	count(u, conditions, CONDITION);
	DATA_EACH(table, tables)
		count(u, json_object_get(table, "function"), NESTED);
}

static bool is_cheap(const json_t *e)
{
	return ast_is(e, "CAST") && ast_is(json_object_get(e, "child"), "COLUMN_REF");
}

/* DuckDB's parser regroups AND, OR and NOT, and would then miss a grouping key inside them. */
static bool is_predicate(const json_t *e)
{
	return ast_is(e, "CONJUNCTION") || str_starts(str_of(ast_type(e)), "COMPARE_");
}

static bool accepts_computed(const struct normalize_source *s, json_t *item, const struct use *use,
                             struct normalize_cost *cost)
{
	const unsigned contents = normalize_contents(NULL, item);
	const size_t weight = normalize_weight(item);
	if (s->only_bare || use->any & NESTED || weight == NORMALIZE_WEIGHT_MAX ||
	    (s->nullable && !normalize_is_strict(item)))
		return false;
	cost->weight += weight * use->references;
	cost->may_fail |= use->any & CONDITION && normalize_may_fail(item);
	/* DuckDB chooses other types and functions for constant arguments, and has no type for NULL. */
	if (!(contents & NORMALIZE_COLUMN))
		return use->all & WHOLE && (ast_is(item, "CAST") || !(contents & NORMALIZE_NULL));
	/* The body of a call may repeat an argument that was small when it was bound. */
	if (weight >= SQL_WEIGHT_MAX || (use->any & KEY && is_predicate(item)))
		return use->all & WHOLE && use->evaluations <= EVALUATIONS_MAX;
	return use->evaluations <= EVALUATIONS_MAX || is_cheap(item);
}

/* A grouping set could have one of two equal columns, and not the other. */
static bool are_distinct_columns(const struct usage *u)
{
	_cleanup_json_ json_t *seen = json_object();
	DATA_EACH(item, u->source->items) {
		const char *relation, *column;
		if (!u->uses[item_at].references)
			continue;
		if (!ast_column(item, &relation, &column))
			return false;
		autofree char *name = xasprintf("%s.%s", relation, column);
		if (json_object_get(seen, name))
			return false;
		json_object_set_new_nocheck(seen, name, json_true());
	}
	return true;
}

bool normalize_can_substitute(const struct normalize_source *s, struct normalize_cost *ret)
{
	autofree struct use *uses = xcalloc(json_array_size(s->items) + 1, sizeof(*uses));
	struct usage u = { .source = s, .uses = uses };
	count_uses(&u);
	*ret = (struct normalize_cost){ .visits = u.visits };
	if (u.unknown || (data_get(s->reader, "group_sets.1") && !are_distinct_columns(&u)))
		return false;
	DATA_EACH(item, s->items)
		if (uses[item_at].references && !ast_is(item, "COLUMN_REF") &&
		    !accepts_computed(s, item, &uses[item_at], ret))
			return false;
	return true;
}

static int replace(void *source, json_t *node, struct err *err)
{
	const struct normalize_source *s = source;
	(void)err;
	if (!refers_to(node, s->relation))
		return 0;
	json_t *e =
		ast_alias(json_deep_copy(json_array_get(s->items, normalize_position(node))), "");
	/* A bare literal takes its type from its context, and an integer may mean a position. */
	if (!ast_is(e, "COLUMN_REF") && !(normalize_contents(NULL, e) & NORMALIZE_COLUMN))
		e = ast_new_coalesce(e, json_deep_copy(e));
	plan_become(node, e);
	return AST_SKIP;
}

void normalize_substitute(const struct normalize_source *s)
{
	struct normalize_source source = *s;
	_cleanup_json_ json_t *trees = normalize_expressions(s->reader);
	(void)ast_walk(trees, replace, &source, NULL);
}
