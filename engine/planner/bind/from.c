/* FROM: tables, WITH entries, joins, derived tables, VALUES and table functions become relations of a scope. */
#include <string.h>
#include <strings.h>

#include "engine/planner/bind/scope.h"
#include "engine/catalog/state/hidden.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/query/parse.h"
#include "engine/common/sqlerr.h"
#include "engine/parser/ast/blame.h"
#include "engine/planner/query/correlated.h"
#include "engine/planner/bind/scan_columns.h"
#include "lib/base/buf.h"
#include "lib/data/json.h"

struct from {
	struct bind *b;
	const struct bind_cte *ctes;
	struct bind_scope *s;
};

static void set_str(json_t *o, const char *key, const char *value)
{
	json_object_set_new(o, key, json_string(value));
}

/* t(a, b): the user's names instead; the list then goes. */
static int rename_columns(struct from *f, json_t *ref, struct bind_names *names)
{
	json_t *wanted = json_object_get(ref, "column_name_alias");
	if (json_array_size(wanted) > names->n)
		return err_set(f->b->err, SQL_ERR(1353),
		               "'%.200s' has %zu columns, but its column list has %zu",
		               ast_str(ref, "alias"), names->n, json_array_size(wanted));
	size_t i;
	json_t *name;
	json_array_foreach(wanted, i, name)
	{
		free(names->v[i]);
		names->v[i] = xstrdup(json_is_string(name) ? json_string_value(name) : "");
	}
	if (wanted)
		json_array_clear(wanted);
	return 0;
}

/* Gives ref a relation name of ours and makes its columns visible. */
static int add_derived(struct from *f, json_t *ref, const char *alias, struct bind_names *names,
                       bool numbered)
{
	char relation[24];
	snprintf(relation, sizeof(relation), "__q%zu", f->b->relations++);
	autofree char *shown = xstrdup(alias);
	int rc = rename_columns(f, ref, names);
	if (rc == 0)
		rc = bind_add_relation(f->b, f->s, shown, data_get_str(ref, BIND_QUALIFIER),
		                       relation, names, numbered);
	(void)json_object_del(ref, BIND_QUALIFIER);
	set_str(ref, "alias", relation);
	return rc;
}

static int from_cte(struct from *f, json_t *ref, const struct bind_cte *cte)
{
	struct bind_names names = { 0 };
	for (size_t i = 0; i < cte->names.n; i++)
		vec_push(&names, xstrdup(cte->names.v[i]));
	set_str(ref, "table_name", cte->unique);
	const char *alias = ast_str(ref, "alias");
	int rc = add_derived(f, ref, *alias ? alias : cte->name, &names, true);
	bind_names_free(&names);
	return rc;
}

static void add_table(struct plan_query *q, struct plan_table *t /* taken over */)
{
	q->tables = xreallocarray(q->tables, q->n_tables + 1, sizeof(struct plan_table *));
	q->tables[q->n_tables++] = t;
}

static int find_partitions(struct bind *b, const char *db, const char *name,
                           struct plan_table **ret)
{
	const struct bind_catalog *c = b->catalog;
	autofree char *table = xstrndup(name, strcspn(name, META_IN));
	if (!c->partitions || meta_is_external(db))
		return err_set(b->err, SQL_ERR(1235),
		               "The PARTITION clause is not supported for this table or view; use "
		               "a WHERE condition");
	if (c->may && !b->owner && c->may(c->may_arg, db, table, b->err) < 0)
		return b->err->code;
	return c->partitions(c->files_arg, db, name, ret, b->err);
}

/* *ret is the query's; a view is the caller's. */
static int find_table(struct from *f, const char *db, const char *name, bool target,
                      struct plan_table **ret)
{
	struct plan_query *q = f->b->query;
	if (!*meta_db_name(db))
		return err_set(f->b->err, SQL_ERR(1046), "No database selected");
	const struct bind_catalog *catalog = f->b->catalog;
	bool external = meta_is_external(db);
	if (external && !catalog->external)
		return err_set(f->b->err, SQL_ERR(1064), "Unknown catalog '%.*s'",
		               STR_ARG(meta_catalog_name(db)));
	if (strstr(name, META_IN "P") == name + strcspn(name, META_IN))
		return find_partitions(f->b, db, name, ret);
	if (!external && strstr(name, META_IN))
		return err_set(f->b->err, SQL_ERR(1235),
		               "FOR VERSION AS OF and FOR TIMESTAMP AS OF are supported only for "
		               "Iceberg tables");
	if (catalog->may && !f->b->owner && catalog->may(catalog->may_arg, db, name, f->b->err) < 0)
		return f->b->err->code;
	for (size_t i = 0; !target && !f->b->in_policy && i < q->n_tables; i++) {
		if (q->tables[i] != q->target && strcmp(q->tables[i]->db, db) == 0 &&
		    strcmp(q->tables[i]->name, name) == 0 &&
		    data_get_bool(q->tables[i]->lake, "lower_keys", bind_in_athena(f->b)) ==
		            bind_in_athena(f->b)) {
			*ret = q->tables[i];
			return 0;
		}
	}
	int rc = bind_copy_table(f->b, db, name, target, ret);
	if (rc < 0 || (*ret)->view)
		return rc;
	add_table(q, *ret);
	q->target = target ? *ret : q->target;
	return 0;
}

static int from_view(struct from *f, json_t *ref, struct plan_table *view)
{
	_cleanup_(plan_table_freep) struct plan_table *owned = view;
	bool is_named = *ast_str(ref, "alias");
	autofree char *alias = xstrdup(is_named ? ast_str(ref, "alias") : view->name);
	_cleanup_json_ json_t *renamed = json_incref(json_object_get(ref, "column_name_alias"));
	struct bind_names names = { 0 };
	int rc = bind_view(f->b, ref, owned, &names);
	if (renamed)
		json_object_set(ref, "column_name_alias", renamed);
	if (rc == 0)
		rc = add_derived(f, ref, alias, &names, true);
	if (rc == 0 && !is_named)
		f->s->relations.v[f->s->relations.n - 1].db = xstrdup(view->db);
	bind_names_free(&names);
	return rc;
}

/* A reference to a base table; in_db: its columns may be called db.table.column. */
static int add_scan(struct from *f, json_t *ref, struct plan_table *t, const char *called,
                    bool in_db)
{
	autofree char *shown_as = xstrdup(called); /* it lies in ref */
	struct plan_scan *scan = plan_query_scan(f->b->query, t);
	struct bind_names names = { 0 }, shown = { 0 };
	for (size_t i = 0, n = bind_visible_columns(f->b, t); i < n; i++) {
		vec_push(&names, xstrdup(t->columns[i].name));
		vec_push(&shown, xstrdup(t->columns[i].name));
	}
	size_t first = f->s->columns.n;
	int rc = bind_add_relation(f->b, f->s, shown_as, in_db ? t->db : NULL, scan->name, &names,
	                           false);
	bind_scan_in_policy(f->b, t, f->s, first);
	if (rc == 0)
		rc = rename_columns(f, ref, &shown);
	for (size_t i = 0; rc == 0 && i < shown.n; i++) {
		free(f->s->columns.v[first + i].name);
		f->s->columns.v[first + i].name = xstrdup(shown.v[i]);
	}
	bind_names_free(&names);
	bind_names_free(&shown);
	if (rc == 0) {
		set_str(ref, "table_name", scan->name);
		set_str(ref, "schema_name", "");
		set_str(ref, "catalog_name", "");
		set_str(ref, "alias", "");
	}
	return rc;
}

static int from_table(struct from *f, json_t *ref)
{
	const char *name = ast_str(ref, "table_name"), *db = ast_str(ref, "schema_name");
	const char *catalog = ast_str(ref, "catalog_name"), *alias = ast_str(ref, "alias");
	for (const struct bind_cte *c = f->ctes; c && !*db; c = c->outer) {
		if (strcasecmp(c->name, name) == 0)
			return from_cte(f, ref, c);
	}
	autofree char *in = meta_db_in(catalog, db, f->b->db),
		      *called = xstrndup(name, strcspn(name, META_IN));
	if (f->b->query->n_scans >= BIND_TABLES_MAX)
		return err_set(f->b->err, SQL_ERR(1116), "Too many tables: at most %d in a query",
		               BIND_TABLES_MAX);
	struct plan_table *t;
	const struct bind_catalog *c = f->b->catalog;
	autofree char *hidden = c->temporary && !f->b->deep
	                                ? c->temporary(c->may_arg, *db ? in : f->b->db, called)
	                                : NULL;
	autofree char *qualified = hidden ? xasprintf("%s%s", hidden, name + strlen(called)) : NULL;
	name = qualified ? qualified : name;
	if (hidden && !*alias && strlen(name) > strlen(hidden))
		set_str(ref, "alias", called);
	alias = ast_str(ref, "alias");
	bool owner = f->b->owner;
	f->b->owner |= json_object_del(ref, BIND_TRUSTED) == 0;
	int rc = find_table(f, *db ? in : f->b->db, name, json_object_del(ref, QP_TARGET) == 0, &t);
	f->b->owner = owner;
	if (rc < 0 || t->view)
		return rc < 0 ? rc : from_view(f, ref, t);
	/* A temporary table's alias may stand for the name that the user wrote. */
	return add_scan(f, ref, t, *alias ? alias : called, !*alias || meta_is_temporary(t->name));
}

static int from_subquery(struct from *f, json_t *ref)
{
	struct bind_names names = { 0 };
	json_t *node = json_object_get(json_object_get(ref, "subquery"), "node");
	int rc = bind_node(f->b, f->ctes, f->s->parent, node, &names);
	if (rc == 0)
		rc = add_derived(f, ref, ast_str(ref, "alias"), &names, true);
	bind_names_free(&names);
	return rc;
}

/* Arguments and VALUES see the queries around, those of unnest() also the tables before it. */
static int bind_outer(struct from *f, json_t *ref, const char *key)
{
	bool before = strcmp(ast_str(ref, "function_name"), "unnest") == 0;
	struct bind_context cx = { .b = f->b,
		                   .scope = before ? f->s : f->s->parent,
		                   .ctes = f->ctes,
		                   .clause = "from clause" };
	return bind_key(&cx, ref, key);
}

static int from_files(struct from *f, json_t *ref, const json_t *call)
{
	const struct bind_catalog *catalog = f->b->catalog;
	struct plan_table *t = NULL;
	const json_t *first = json_array_get(json_object_get(call, "arguments"), 0);
	const char *text =
		ast_str(json_object_get(json_object_get(first, "expression"), "literal"), "text");
	autofree char *alias = xstrdup(*ast_str(ref, "alias") ? ast_str(ref, "alias") : "files");
	if (!catalog->files)
		return err_set(f->b->err, SQL_ERR(1235),
		               "FILES() is not allowed in this statement; load the files into a "
		               "table first");
	int rc = catalog->files(catalog->files_arg, text, &t, f->b->err);
	if (rc < 0)
		return rc;
	add_table(f->b->query, t);
	_cleanup_json_ json_t *renamed = json_incref(json_object_get(ref, "column_name_alias"));
	json_t *table = ast_new_table("");
	json_object_clear(ref);
	json_object_update(ref, table);
	json_decref(table);
	if (renamed)
		json_object_set(ref, "column_name_alias", renamed);
	return add_scan(f, ref, t, alias, false);
}

static int is_column(void *arg, json_t *node, struct err *err)
{
	(void)err;
	*(bool *)arg |= ast_is(node, "COLUMN_REF");
	return 0;
}

static void refuse_standstill(json_t *argument)
{
	json_t *step = json_object_get(argument, "expression");
	json_t *error = ast_new_call1("error", ast_new_string("step size cannot equal zero"));
	json_object_set_new(
		argument, "expression",
		ast_new_case(ast_new_compare("COMPARE_EQUAL", json_deep_copy(step), ast_new_int(0)),
	                     error, json_incref(step)));
}

/* generate_series(t.a, t.b) is another list for each row of the tables before it: unnest() of that list. */
static void of_each_row(json_t *call)
{
	bool columns = false;
	const char *name = ast_str(call, "function_name");
	json_t *arguments = json_object_get(call, "arguments");
	if (strcmp(name, "unnest_bitmap") == 0 || strcmp(name, "subdivide_bitmap") == 0) {
		json_t *items = ast_arg_count(call) == 1
		                        ? ast_arg(call, 0)
		                        : ast_new_call2("roost_bitmap_parts", ast_arg(call, 0),
		                                        ast_arg(call, 1));
		json_object_update_new(call, ast_new_call1("unnest", items));
		return;
	}
	if (strcmp(name, "generate_series") != 0 && strcmp(name, "range") != 0)
		return;
	(void)ast_walk(arguments, is_column, &columns, NULL);
	if (!columns)
		return;
	if (json_array_size(arguments) == 3)
		refuse_standstill(json_array_get(arguments, 2));
	json_t *list = json_copy(call);
	json_object_set_new(call, "function_name", json_string("unnest"));
	json_object_set_new(call, "arguments",
	                    json_pack("[{s:s, s:o}]", "name", "", "expression", list));
}

/* Several arrays are unnested side by side: rows of one column that has all of them. */
static size_t side_by_side(json_t *call)
{
	json_t *arguments = json_object_get(call, "arguments");
	size_t n = json_array_size(arguments);
	if (strcmp(ast_str(call, "function_name"), "unnest") != 0 || n < 2)
		return 1;
	json_t *zipped = ast_new_function("list_zip", json_array());
	json_object_set(zipped, "arguments", arguments);
	json_object_set_new(call, "arguments",
	                    json_pack("[{s:s, s:o}]", "name", "", "expression", zipped));
	return n;
}

static json_t *as_json(const json_t *e)
{
	return ast_new_cast(ast_new_call1("roost_json", json_deep_copy(e)), "JSON");
}

/* json_each(j) is unnest() of keys and values: of an object's members, of an array's places. Each is empty for the other. */
static void keys_and_values(json_t *call)
{
	_cleanup_json_ json_t *j = ast_arg(call, 0);
	json_t *places = ast_new_call1(
		"range", ast_new_cast(ast_new_call1("json_array_length", as_json(j)), "BIGINT"));
	json_t *keys = ast_new_call2("list_concat", ast_new_call1("json_keys", as_json(j)),
	                             ast_new_cast(places, "VARCHAR[]"));
	json_t *values = ast_new_call2(
		"list_concat", ast_new_call2("json_extract", as_json(j), ast_new_string("$.*")),
		ast_new_call2("json_extract", as_json(j), ast_new_string("$[*]")));
	json_object_update_new(call, ast_new_call2("unnest", keys, values));
}

/* The last n columns are parts of c0. */
static void take_apart(struct bind_scope *s, size_t n)
{
	struct bind_column *all = &s->columns.v[s->columns.n - n];
	_cleanup_json_ json_t *whole = json_incref(all->expr);
	for (size_t i = 0; i < n; i++) {
		json_decref(all[i].expr);
		all[i].expr = ast_new_call2("struct_extract", json_deep_copy(whole),
		                            ast_new_int((int64_t)i + 1));
	}
}

static int from_function(struct from *f, json_t *ref)
{
	struct bind_names names = { 0 };
	json_t *call = json_object_get(ref, "function");
	const char *alias = ast_str(ref, "alias");
	if (strcmp(ast_str(call, "function_name"), "files") == 0)
		return from_files(f, ref, call);
	bool each = strcmp(ast_str(call, "function_name"), "json_each") == 0;
	if (each)
		keys_and_values(call);
	size_t n = side_by_side(call);
	for (size_t i = 0; i < n; i++)
		vec_push(&names, xstrdup(!each ? ast_str(call, "function_name")
		                         : i   ? "value"
		                               : "key"));
	of_each_row(call);
	int rc = bind_outer(f, call, "arguments");
	if (rc == 0)
		rc = add_derived(f, ref,
		                 *alias ? alias
		                 : each ? "json_each"
		                        : names.v[0],
		                 &names, true);
	if (rc == 0 && n > 1)
		take_apart(f->s, n);
	if (rc == 0 && each) {
		struct bind_column *c = &f->s->columns.v[f->s->columns.n - 2];
		c[0].expr = ast_new_cast(c[0].expr, "VARCHAR");
		c[1].expr = ast_new_call1("roost_json", ast_new_cast(c[1].expr, "VARCHAR"));
	}
	bind_names_free(&names);
	if (rc < 0)
		return rc;
	json_object_set_new(ref, "column_name_alias", json_pack("[s]", "c0"));
	return rc;
}

static int from_values(struct from *f, json_t *ref)
{
	struct bind_names names = { 0 };
	const json_t *rows = json_object_get(ref, "values");
	size_t width = json_array_size(json_array_get(rows, 0)), i;
	json_t *row;
	json_array_foreach(rows, i, row)
	{
		if (json_array_size(row) != width || width == 0)
			return err_set(f->b->err, SQL_ERR(1136),
			               "Column count doesn't match value count at row %zu", i + 1);
	}
	int rc = bind_outer(f, ref, "values");
	if (rc < 0)
		return rc;
	size_t first = f->s->columns.n;
	for (i = 0; i < width; i++)
		vec_push(&names, xasprintf("col%zu", i)); /* DuckDB's own */
	json_object_set_new(ref, "column_name_alias", json_array());
	rc = add_derived(f, ref, ast_str(ref, "alias"), &names, false);
	bind_names_free(&names);
	for (i = 0; rc == 0 && i < width; i++) {
		free(f->s->columns.v[first + i].name);
		f->s->columns.v[first + i].name = xasprintf("column_%zu", i);
	}
	return rc;
}

static int from_pivot(struct from *f, json_t *ref)
{
	struct bind_names names = { 0 };
	autofree char *alias = xstrdup(ast_str(ref, "alias"));
	int rc = bind_pivot(f->b, f->ctes, f->s->parent, ref, &names);
	if (rc == 0)
		rc = add_derived(f, ref, alias, &names, true);
	bind_names_free(&names);
	return rc;
}

static struct bind_column *find_column(struct bind_scope *s, size_t from, size_t to,
                                       const char *name, size_t *ret_n)
{
	struct bind_column *found = NULL;
	*ret_n = 0;
	for (size_t i = from; i < to; i++) {
		struct bind_column *c = &s->columns.v[i];
		if (!c->hidden && strcasecmp(c->name, name) == 0 && !(*ret_n)++)
			found = c;
	}
	return found;
}

/* One column of USING: an equality, and one column that both sides show as one. */
static int merge_column(struct from *f, json_t *ref, size_t left, size_t right, const char *name,
                        json_t *conjuncts)
{
	size_t n_left, n_right;
	const char *type = ast_str(ref, "join_type");
	struct bind_column *l = find_column(f->s, left, right, name, &n_left);
	struct bind_column *r = find_column(f->s, right, f->s->columns.n, name, &n_right);
	if (n_left > 1 || n_right > 1)
		return err_set(f->b->err, SQL_ERR(1052),
		               "Column '%.200s' in from clause is ambiguous", name);
	if (!l || !r)
		return err_set(f->b->err, SQL_ERR(1054), "Unknown column '%.200s' in 'from clause'",
		               name);
	json_array_append_new(conjuncts,
	                      ast_new_compare("COMPARE_EQUAL", json_deep_copy(bind_bare(l)),
	                                      json_deep_copy(bind_bare(r))));
	r->hidden = true;
	if (strcmp(type, "RIGHT") == 0 || strcmp(type, "FULL") == 0) {
		json_t *both = ast_new_coalesce(json_deep_copy(bind_bare(l)),
		                                json_deep_copy(bind_bare(r)));
		json_decref(l->both);
		l->both = both;
	}
	return 0;
}

/* USING and NATURAL become ON. */
static int join_using(struct from *f, json_t *ref, size_t left, size_t right)
{
	_cleanup_json_ json_t *names = json_incref(json_object_get(ref, "using_columns"));
	if (strcmp(ast_str(ref, "ref_type"), "NATURAL") == 0) {
		json_decref(names);
		names = json_array();
		for (size_t i = left; i < right; i++) {
			size_t n;
			const struct bind_column *l = &f->s->columns.v[i];
			if (!l->hidden && find_column(f->s, right, f->s->columns.n, l->name, &n))
				json_array_append_new(names, json_string(l->name));
		}
	}
	size_t i;
	json_t *name;
	_cleanup_json_ json_t *conjuncts = json_array();
	json_array_foreach(names, i, name)
	{
		if (!json_is_string(name))
			return err_set(f->b->err, SQL_ERR(1064), "USING takes names of columns");
		int rc = merge_column(f, ref, left, right, json_string_value(name), conjuncts);
		if (rc < 0)
			return rc;
	}
	bool asof = strcmp(ast_str(ref, "ref_type"), "ASOF") == 0;
	if (asof && json_array_size(conjuncts)) /* the last column is the inequality */
		set_str(json_array_get(conjuncts, json_array_size(conjuncts) - 1), "type",
		        "COMPARE_GREATERTHANOREQUALTO");
	json_t *condition = ast_and(conjuncts);
	if (condition)
		json_object_set_new(ref, "condition", condition);
	if (!asof && (condition || strcmp(ast_str(ref, "ref_type"), "NATURAL") == 0))
		set_str(ref, "ref_type", condition ? "REGULAR" : "CROSS");
	json_object_set_new(ref, "using_columns", json_array());
	return 0;
}

static int from_ref(struct from *f, json_t *ref);

static bool is_true(const json_t *e)
{
	const char *text = e ? plan_constant(e, "BOOLEAN") : NULL;
	return text && strcmp(text, "true") == 0;
}

/* Of a row without items there is one row, whatever ON says: StarRocks has that for unnest() ON TRUE alone. */
static int check_lateral(const struct from *f, const json_t *ref)
{
	const json_t *right = json_object_get(ref, "right");
	const json_t *on = json_object_get(ref, "condition");
	if (strcmp(ast_type(right), "TABLE_FUNCTION") != 0 ||
	    strcmp(ast_str(ref, "join_type"), "LEFT") != 0)
		return 0;
	const char *name = ast_str(json_object_get(right, "function"), "function_name");
	const char *why = strcmp(name, "files") == 0 ? NULL
	                  : strncmp(name, "unnest", 6) != 0
	                          ? "Not support lateral join except inner or cross."
	                  : is_true(on) ? NULL
	                                : "left join unnest only support on true.";
	return why ? err_set(f->b->err, SQL_ERR(1064),
	                     "Getting analyzing error. Detail message: %s", why)
	           : 0;
}

static int from_join(struct from *f, json_t *ref)
{
	size_t relations = f->s->relations.n, left = f->s->columns.n;
	if (*ast_str(ref, "alias"))
		return err_set(f->b->err, SQL_ERR(1064),
		               "Cannot give a join the alias '%.200s'; use a subquery",
		               ast_str(ref, "alias"));
	int rc = check_lateral(f, ref);
	if (rc == 0)
		rc = from_ref(f, json_object_get(ref, "left"));
	size_t right = f->s->columns.n;
	if (rc == 0)
		rc = from_ref(f, json_object_get(ref, "right"));
	if (rc < 0)
		return rc;
	/* DuckDB 2.0.0 would pick the nearest row among those of all outer rows. */
	if (data_is(ref, "ref_type", "ASOF") && plan_is_correlated(json_object_get(ref, "right")))
		return err_set(f->b->err, SQL_ERR(1064),
		               "The right side of an ASOF JOIN cannot read an outer query");
	struct bind_context cx = { .b = f->b,
		                   .scope = f->s,
		                   .ctes = f->ctes,
		                   .clause = "on clause",
		                   .from_relation = relations };
	const char *type = ast_str(ref, "join_type");
	if (!json_is_null(json_object_get(ref, "condition")))
		rc = bind_key(&cx, ref, "condition");
	if (rc == 0)
		rc = join_using(f, ref, left, right);
	if (strcmp(type, "SEMI") == 0 || strcmp(type, "ANTI") == 0) {
		for (size_t i = right; i < f->s->columns.n; i++) {
			free(f->s->columns.v[i].name);
			json_decref(f->s->columns.v[i].expr);
			json_decref(f->s->columns.v[i].both);
		}
		f->s->columns.n = right;
	}
	return rc;
}

static int from_ref(struct from *f, json_t *ref)
{
	static const struct {
		const char *type;
		int (*fn)(struct from *f, json_t *ref);
	} kinds[] = {
		{ "BASE_TABLE", from_table },       { "JOIN", from_join },
		{ "SUBQUERY", from_subquery },      { "TABLE_FUNCTION", from_function },
		{ "EXPRESSION_LIST", from_values }, { "PIVOT", from_pivot },
	};
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		if (strcmp(ast_type(ref), kinds[i].type) != 0)
			continue;
		const int rc = kinds[i].fn(f, ref); /* a remote failure is 1064, and no mistake */
		return rc == SQL_ERR(1064) ? rc : ast_blame(ref, f->b->err, rc);
	}
	if (strcmp(ast_type(ref), "EMPTY") == 0)
		return 0;
	return err_set(f->b->err, SQL_ERR(1064), "%.100s is not supported in the FROM clause",
	               ast_type(ref));
}

int bind_from(struct bind *b, const struct bind_cte *ctes, struct bind_scope *s, json_t *ref)
{
	struct from f = { b, ctes, s };
	return from_ref(&f, ref);
}
