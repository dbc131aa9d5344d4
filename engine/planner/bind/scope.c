#include "engine/planner/bind/scope.h"

#include <string.h>
#include <strings.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/depth.h"
#include "engine/parser/functions/functions.h"
#include "engine/common/sqlerr.h"
#include "engine/parser/query/parse.h"
#include "engine/parser/ast/blame.h"
#include "engine/parser/ast/nearest.h"
#include "engine/planner/bind/aliases.h"
#include "lib/base/buf.h"
#include "lib/base/str.h"
#include "lib/data/json.h"

enum { NAME_SHOWN_MAX = 200, BIND_FIELDS_MAX = 32 };

void bind_names_free(struct bind_names *n)
{
	for (size_t i = 0; i < n->n; i++)
		free(n->v[i]);
	vec_free(n);
}

void bind_scope_free(struct bind_scope *s)
{
	for (size_t i = 0; i < s->relations.n; i++) {
		free(s->relations.v[i].alias);
		free(s->relations.v[i].db);
	}
	for (size_t i = 0; i < s->columns.n; i++) {
		free(s->columns.v[i].name);
		json_decref(s->columns.v[i].expr);
		json_decref(s->columns.v[i].both);
	}
	vec_free(&s->relations);
	vec_free(&s->columns);
}

int bind_add_relation(struct bind *b, struct bind_scope *s, const char *alias, const char *db,
                      const char *relation, const struct bind_names *names, bool numbered)
{
	for (size_t i = 0; i < s->relations.n; i++) {
		const struct bind_relation *r = &s->relations.v[i];
		if (strcasecmp(r->alias, alias) == 0 && (!db || !r->db || strcmp(r->db, db) == 0) &&
		    *alias)
			return err_set(b->err, SQL_ERR(1066), "Not unique table/alias: '%.200s'",
			               alias);
	}
	size_t at = s->relations.n;
	vec_push(&s->relations, (struct bind_relation){ xstrdup(alias), db ? xstrdup(db) : NULL });
	for (size_t i = 0; i < names->n; i++) {
		char number[24];
		snprintf(number, sizeof(number), "c%zu", i);
		vec_push(&s->columns,
		         (struct bind_column){
				 .name = xstrdup(names->v[i]),
				 .expr = ast_new_column(relation, numbered ? number : names->v[i]),
				 .relation = at });
	}
	return 0;
}

const json_t *bind_bare(const struct bind_column *c)
{
	return c->both ? c->both : c->expr;
}

/* Looks in one scope: how many columns answer; the first of them in *ret. */
/* said has its catalog only where that was written, and then also default_catalog. */
static bool is_in(const char *db, const char *said)
{
	return strcmp(meta_db_name(db), meta_db_name(said)) == 0 &&
	       (!meta_is_external(said) || str_eq(meta_catalog_name(db), meta_catalog_name(said)));
}

static size_t look(const struct bind_context *cx, const struct bind_scope *s, const char *db,
                   const char *table, const char *name, const json_t *column_ref,
                   const struct bind_column **ret)
{
	size_t found = 0;
	for (size_t i = 0; i < s->columns.n; i++) {
		const struct bind_column *c = &s->columns.v[i];
		const struct bind_relation *r = &s->relations.v[c->relation];
		if (strcasecmp(c->name, name) != 0)
			continue;
		if (s == cx->scope && c->relation < cx->from_relation)
			continue;
		/* The target of a MERGE is the last relation of the outermost query. */
		if (!s->parent &&
		    json_object_get(column_ref,
		                    c->relation + 1 == s->relations.n ? "of_source" : "of_target"))
			continue;
		if (table ? strcasecmp(r->alias, table) != 0 : c->hidden)
			continue;
		if (db && (!r->db || !is_in(r->db, db)))
			continue;
		if (!found++)
			*ret = c;
	}
	return found;
}

int bind_alias(const struct bind_context *cx, const char *name)
{
	if (cx->aliases == BIND_NO_ALIASES || (cx->in_aggregate > 0 && !cx->in_select_list))
		return -1;
	for (size_t i = 0; i < cx->alias_names->n; i++) {
		if (*cx->alias_names->v[i] && strcasecmp(cx->alias_names->v[i], name) == 0)
			return (int)i;
	}
	return -1;
}

int bind_copy_item(struct bind_context *cx, size_t item, json_t **ret)
{
	json_t *e = json_array_get(cx->items, item);
	if (ast_count_copy(e, &cx->b->copied, cx->b->err) < 0)
		return cx->b->err->code;
	*ret = json_deep_copy(e);
	return 0;
}

static int copy_alias(struct bind_context *cx, size_t item, json_t **ret)
{
	const char *name = cx->alias_names->v[item];
	for (size_t i = item + 1; cx->in_select_list && i < cx->alias_names->n; i++)
		if (strcasecmp(cx->alias_names->v[i], name) == 0)
			return err_set(cx->b->err, SQL_ERR(1052),
			               "Column '%.*s' in %s is ambiguous", NAME_SHOWN_MAX, name,
			               cx->clause);
	if (cx->in_select_list && plan_tree_is_volatile(json_array_get(cx->items, item)))
		return err_set(
			cx->b->err, SQL_ERR(1064),
			"Another select item cannot use the alias '%.*s', because its expression "
			"is not deterministic; compute it in a subquery",
			NAME_SHOWN_MAX, name);
	return bind_use_alias(cx, item, ret);
}

static bool is_grouped(const struct bind_context *cx, const char *name)
{
	const struct bind_column *c = NULL;
	if (!cx->groups || look(cx, cx->scope, NULL, NULL, name, NULL, &c) != 1)
		return false;
	DATA_EACH(group, cx->groups)
		if (json_equal(group, bind_bare(c)))
			return true;
	return false;
}

static int resolve(struct bind_context *cx, const json_t *column_ref, json_t **ret)
{
	const json_t *names = json_object_get(column_ref, "column_names");
	size_t n = json_array_size(names);
	const char *name = json_string_value(json_array_get(names, n - 1));
	const char *table = n > 1 ? json_string_value(json_array_get(names, n - 2)) : NULL;
	const char *db = n > 2 ? json_string_value(json_array_get(names, n - 3)) : NULL;
	const char *catalog = n > 3 ? json_string_value(json_array_get(names, 0)) : NULL;
	autofree char *in = catalog && db ? xasprintf("%s" META_IN "%s", catalog, db) : NULL;
	if (!name || n > 4 || (n > 3 && !in) || (n > 1 && !table) || (n > 2 && !db))
		return err_set(cx->b->err, SQL_ERR(1064),
		               "Invalid column reference; expected [[[catalog.]db.]table.]column");
	int alias = table ? -1 : bind_alias(cx, name);
	if (alias >= 0 && cx->aliases == BIND_ALIASES_FIRST && !is_grouped(cx, name))
		return copy_alias(cx, (size_t)alias, ret);
	for (const struct bind_scope *s = cx->scope; s; s = s->parent) {
		const struct bind_column *c = NULL;
		size_t found = look(cx, s, in ? in : db, table, name, column_ref, &c);
		if (found > 1)
			return err_set(cx->b->err, SQL_ERR(1052),
			               "Column '%.*s' in %s is ambiguous", NAME_SHOWN_MAX, name,
			               cx->clause);
		if (found == 1) {
			*ret = json_deep_copy(table ? c->expr : bind_bare(c));
			return 0;
		}
		if (alias >= 0 && (!cx->in_select_list || !s->parent))
			return copy_alias(cx, (size_t)alias, ret);
	}
	return err_set(cx->b->err, SQL_ERR(1054), "Unknown column '%.*s%s%.*s' in '%s'",
	               NAME_SHOWN_MAX, table ? table : "", table ? "." : "", NAME_SHOWN_MAX, name,
	               cx->clause);
}

/* == structs and functions of items ========================================================================== */
static bool is_parameter(const struct bind_context *cx, const char *name)
{
	for (const struct bind_lambda *l = cx->lambda; l; l = l->outer) {
		const json_t *many = json_object_get(l->parameters, "arguments");
		size_t n = many ? json_array_size(many) : 1;
		for (size_t i = 0; i < n; i++) {
			const json_t *p =
				many ? json_object_get(json_array_get(many, i), "expression")
				     : l->parameters;
			const json_t *names = json_object_get(p, "column_names");
			if (strcasecmp(json_string_value(json_array_get(names, 0)), name) == 0)
				return true;
		}
	}
	return false;
}

/* e.name for names from `from` on. */
static json_t *fields_of(json_t *e, const json_t *names, size_t from)
{
	for (size_t i = from; i < json_array_size(names); i++)
		e = ast_new_function(
			"struct_extract",
			json_pack("[o,o]", e,
		                  ast_new_string(json_string_value(json_array_get(names, i)))));
	return e;
}

/* The first names of a reference as one of its own. */
static json_t *first_names(const json_t *column_ref, size_t n)
{
	json_t *e = json_deep_copy(column_ref), *names = json_object_get(e, "column_names");
	while (json_array_size(names) > n)
		json_array_remove(names, json_array_size(names) - 1);
	return e;
}

int bind_resolve(struct bind_context *cx, const json_t *column_ref, json_t **ret)
{
	const json_t *names = json_object_get(column_ref, "column_names");
	const char *first = json_string_value(json_array_get(names, 0));
	size_t n = json_array_size(names);
	if (first && cx->lambda && is_parameter(cx, first)) {
		*ret = fields_of(first_names(column_ref, 1), names, 1);
		return 0;
	}
	int rc = resolve(cx, column_ref, ret);
	struct err said = *cx->b->err;
	/* column.field, or table.column.field */
	for (size_t k = n - 1; rc < 0 && k > 0 && n <= BIND_FIELDS_MAX; k--) {
		_cleanup_json_ json_t *shorter = first_names(column_ref, k);
		rc = resolve(cx, shorter, ret);
		if (rc == 0)
			*ret = fields_of(*ret, names, k);
	}
	if (n > 1)
		*cx->b->err = said;
	return rc;
}

/* Its parameters are names already; what it says may have columns as well. */
static int bind_lambda(struct bind_context *cx, json_t *e)
{
	const struct bind_lambda own = { cx->lambda, json_object_get(e, "lhs") };
	cx->lambda = &own;
	int rc = bind_key(cx, e, "expr");
	cx->lambda = own.outer;
	return rc;
}

/* EXISTS (SELECT * …) needs no column. Otherwise a scan would list them all, and a CN would cache them all. */
static void drop_star(json_t *select)
{
	static const char *const clauses[] = { "select_list.1",
		                               "select_list.0.exclude_list.0",
		                               "select_list.0.replace_list.0",
		                               "group_expressions.0",
		                               "modifiers.0",
		                               "having.class",
		                               "qualify.class" };
	bool plain = data_is(select, "select_list.0.class", "STAR") &&
	             !*data_text(select, "select_list.0.relation_name") &&
	             data_is(select, "aggregate_handling", "STANDARD_HANDLING") &&
	             !data_is(select, "from_table.type", "EMPTY");
	for (size_t i = 0; plain && i < ARRAY_LEN(clauses); i++)
		plain = !data_get(select, clauses[i]);
	if (plain)
		json_object_set_new(select, "select_list", json_pack("[o]", ast_new_int(1)));
}

static int bind_subquery(struct bind_context *cx, json_t *e)
{
	struct bind_names names = { 0 };
	json_t *node = json_object_get(json_object_get(e, "subquery"), "node");
	if (data_is(e, "subquery_type", "EXISTS"))
		drop_star(node);
	int rc = bind_node(cx->b, cx->ctes, cx->scope, node, &names);
	bool one = strcmp(ast_str(e, "subquery_type"), "SCALAR") == 0 && names.n != 1;
	bind_names_free(&names);
	if (rc == 0 && one)
		rc = ast_blame(
			e, cx->b->err,
			err_set(cx->b->err, SQL_ERR(1241), "Operand should contain 1 column(s)"));
	return rc < 0 ? rc : bind_key(cx, e, "child");
}

int bind_key(struct bind_context *cx, json_t *holder, const char *key)
{
	json_t *fresh = NULL;
	int rc = bind_expression(cx, json_object_get(holder, key), &fresh);
	if (rc == 0 && fresh)
		json_object_set_new(holder, key, fresh);
	return rc;
}

/* For a diagnosis: the nearest visible name, with its table if the reference has one. */
static void suggest_column(const struct bind_context *cx, json_t *ref)
{
	const json_t *names = json_object_get(ref, "column_names");
	const size_t n = json_array_size(names);
	const char *table = n > 1 ? json_string_value(json_array_get(names, n - 2)) : NULL;
	struct ast_nearest own = { .given = json_string_value(json_array_get(names, n - 1)) };
	const char *elsewhere = NULL;
	for (const struct bind_scope *s = cx->scope; s; s = s->parent)
		for (size_t i = 0; i < s->columns.n; i++) {
			const struct bind_column *c = &s->columns.v[i];
			const char *alias = s->relations.v[c->relation].alias;
			if (s == cx->scope && c->relation < cx->from_relation)
				continue;
			if (!table || strcasecmp(alias, table) == 0)
				ast_nearest_offer(&own, c->name);
			else if (!elsewhere && *alias && strcasecmp(c->name, own.given) == 0)
				elsewhere = alias;
		}
	for (size_t i = 0; !table && cx->aliases != BIND_NO_ALIASES && i < cx->alias_names->n; i++)
		if (bind_alias(cx, cx->alias_names->v[i]) >= 0)
			ast_nearest_offer(&own, cx->alias_names->v[i]);
	if (elsewhere)
		json_object_set_new(ref, AST_SUGGESTION,
		                    json_sprintf("%s.%s", elsewhere, own.given));
	else if (own.edits)
		json_object_set_new(ref, AST_SUGGESTION,
		                    table ? json_sprintf("%s.%s", table, own.best)
		                          : json_string(own.best));
}

static int bind_object(struct bind_context *cx, json_t *e, json_t **ret_new)
{
	if (ast_is(e, "COLUMN_REF")) {
		int rc = bind_resolve(cx, e, ret_new);
		if (rc == 0 && cx->b->catalog->ungrouped)
			(void)json_object_set(*ret_new, AST_OFFSET, json_object_get(e, AST_OFFSET));
		if (rc == 0)
			(void)json_object_set(*ret_new, PLAN_ARGUMENT_OF,
			                      json_object_get(e, PLAN_ARGUMENT_OF));
		else if (cx->b->err->code == SQL_ERR(1054) && json_object_get(e, AST_OFFSET))
			suggest_column(cx, e);
		return ast_blame(e, cx->b->err, rc);
	}
	if (ast_is(e, "SUBQUERY"))
		return bind_subquery(cx, e);
	if (ast_is(e, "LAMBDA"))
		return bind_lambda(cx, e);
	if (ast_is(e, "STAR"))
		return err_set(cx->b->err, SQL_ERR(1064),
		               "* is allowed only in a select list or in COUNT(*)");
	bool aggregate = false;
	if (ast_is(e, "FUNCTION")) {
		const struct plan_function *f = plan_function_called(ast_str(e, "function_name"));
		aggregate = f && (f->flags & PLAN_FN_AGGREGATE);
	}
	cx->in_aggregate += aggregate;
	const char *key;
	json_t *value;
	int rc = 0;
	json_object_foreach(e, key, value)
	{
		json_t *fresh = NULL;
		rc = bind_expression(cx, value, &fresh);
		if (rc < 0)
			break;
		if (fresh)
			json_object_set_new(e, key, fresh); /* an existing key: safe in the loop */
	}
	cx->in_aggregate -= aggregate;
	return rc;
}

int bind_expression(struct bind_context *cx, json_t *v, json_t **ret_new)
{
	if (json_is_object(v))
		return bind_object(cx, v, ret_new);
	for (size_t i = 0; i < json_array_size(v); i++) {
		json_t *fresh = NULL;
		int rc = bind_expression(cx, json_array_get(v, i), &fresh);
		if (rc < 0)
			return rc;
		if (fresh)
			json_array_set_new(v, i, fresh);
	}
	return 0;
}

char *bind_item_name(const struct bind *b, json_t *item)
{
	return qp_column_name(item, (struct str){ b->text, b->text_len });
}
