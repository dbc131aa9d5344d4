/* A view in FROM: its query is parsed and bound where it was written, and stands there as a derived table. */
#include <string.h>
#include <strings.h>

#include "engine/planner/bind/scope.h"
#include "engine/planner/bind/typed_view.h"
#include "engine/parser/ast/ast.h"
#include "engine/common/sqlerr.h"
#include "lib/base/buf.h"
#include "engine/parser/ast/depth.h"
#include "engine/parser/ast/blame.h"
#include "engine/parser/dialect/mode.h"

static int check(struct bind *b, const struct plan_table *view)
{
	if (!b->catalog->view)
		return err_set(b->err, SQL_ERR(1235),
		               "'%s.%s' is a view, but this statement requires a table", view->db,
		               view->name);
	if (b->deep >= BIND_VIEWS_DEEP)
		return err_set(b->err, SQL_ERR(1462),
		               "`%s`.`%s` contains view recursion, or views more than %d deep",
		               view->db, view->name, BIND_VIEWS_DEEP);
	if (++b->views > BIND_VIEWS_MAX)
		return err_set(b->err, SQL_ERR(1116), "Too many views: at most %d in a query",
		               BIND_VIEWS_MAX);
	return 0;
}

/* The text of an external view may have a *, whose columns can change places. Other names may be aliases. */
static int check_order(struct bind *b, const struct plan_table *view,
                       const struct bind_names *names)
{
	for (size_t i = 0; names->n == view->n_columns && i < names->n; i++) {
		const char *stored = view->columns[i].name;
		for (size_t k = 0; strcasecmp(names->v[i], stored) != 0 && k < names->n; k++)
			if (strcasecmp(names->v[k], stored) == 0 &&
			    strcasecmp(names->v[k], view->columns[k].name) != 0)
				return err_set(b->err, SQL_ERR(1356),
				               "View '%s.%s' has '%.200s' as column %zu, but its "
				               "query now "
				               "returns it as column %zu; recreate the view",
				               view->db, view->name, stored, i + 1, k + 1);
	}
	return 0;
}

/* Its columns are called as when it was made, whatever its query would call them now. */
static int name_columns(struct bind *b, const struct plan_table *view, struct bind_names *names)
{
	if (names->n != view->n_columns)
		return err_set(b->err, SQL_ERR(1356),
		               "View '%s.%s' has %zu columns, but its query now returns %zu; "
		               "recreate the view",
		               view->db, view->name, view->n_columns, names->n);
	for (size_t i = 0; i < names->n; i++) {
		free(names->v[i]);
		names->v[i] = xstrdup(view->columns[i].name);
	}
	return 0;
}

/* Tables under a view may have got other columns: those that it had are found by their names. */
static int choose_columns(struct bind *b, const struct plan_table *view, json_t **node,
                          struct bind_names *names)
{
	json_t *list = json_array();
	bool same = names->n == view->n_columns;
	for (size_t i = 0; i < view->n_columns; i++) {
		size_t at = 0;
		char from[24], to[24];
		while (at < names->n && strcasecmp(names->v[at], view->columns[i].name) != 0)
			at++;
		/* Earlier versions spelled the names of some expressions differently. */
		if (at == names->n && names->n == view->n_columns &&
		    strpbrk(names->v[i], " ('[!|&<>+-*/"))
			at = i;
		if (at == names->n) {
			json_decref(list);
			return err_set(b->err, SQL_ERR(1356),
			               "View '%s.%s' has a column '%.200s' that its query no "
			               "longer returns; recreate the view",
			               view->db, view->name, view->columns[i].name);
		}
		(void)snprintf(from, sizeof(from), "c%zu", at);
		(void)snprintf(to, sizeof(to), "c%zu", i);
		json_array_append_new(list, ast_alias(ast_new_column("__view", from), to));
		same = same && at == i;
	}
	if (same) {
		json_decref(list);
		return 0;
	}
	*node = ast_new_select(list, ast_new_subquery(*node, "__view"), NULL);
	for (size_t i = 0; i < names->n; i++)
		free(names->v[i]);
	names->n = 0;
	for (size_t i = 0; i < view->n_columns; i++)
		vec_push(names, xstrdup(view->columns[i].name));
	return 0;
}

static json_t *stored_types(const struct plan_table *view)
{
	json_t *types = json_array();
	for (size_t i = 0; i < view->n_columns; i++)
		json_array_append_new(types, json_string(view->columns[i].type));
	return types;
}

static bool is_missing(int rc)
{
	return rc == SQL_ERR(1146) || rc == SQL_ERR(1054) || rc == SQL_ERR(1049);
}

int bind_view(struct bind *b, json_t *ref, const struct plan_table *view, struct bind_names *ret)
{
	json_t *node = NULL;
	autofree char *text = NULL;
	int rc = check(b, view);
	if (rc == 0)
		rc = b->catalog->view(b->catalog->view_arg, view->view, &node, &text, b->err);
	if (rc < 0)
		return rc;
	const struct bind around = *b;
	b->db = view->view->db;
	b->text = text;
	b->text_len = strlen(text);
	b->deep++;
	/* Whoever edits an external view must not gain the privileges of a view that reads it. */
	b->owner = view->lake ? around.in_policy : around.owner || !view->view->invoker;
	b->athenas_view = view->view->mode & SQL_MODE_ATHENA;
	rc = ast_count_copy(node, &b->copied, b->err);
	if (rc == 0)
		rc = bind_node(b, NULL, NULL, node, ret);
	b->db = around.db;
	b->text = around.text;
	b->text_len = around.text_len;
	b->deep--;
	b->owner = around.owner;
	b->athenas_view = around.athenas_view;
	if (is_missing(rc)) {
		autofree char *why = xstrdup(b->err->msg);
		rc = err_set(b->err, SQL_ERR(1356),
		             "View '%s.%s' references a missing table or column: %.300s", view->db,
		             view->name, why);
	}
	if (rc == 0)
		rc = ast_check_depth(node, b->err);
	if (rc == 0 && view->view->own_names)
		rc = choose_columns(b, view, &node, ret);
	if (rc == 0 && view->lake)
		rc = check_order(b, view, ret);
	if (rc == 0)
		rc = name_columns(b, view, ret);
	json_t *derived = ast_new_subquery(node, "");
	(void)json_object_set(derived, AST_OFFSET, json_object_get(ref, AST_OFFSET));
	json_object_clear(ref);
	json_object_update(ref, derived);
	json_decref(derived);
	json_object_set_new(ref, BIND_STORED_TYPES, stored_types(view));
	(void)json_object_set_new(ref, BIND_VIEW_FIELDS,
	                          json_deep_copy(json_object_get(view->lake, "fields")));
	return rc;
}
