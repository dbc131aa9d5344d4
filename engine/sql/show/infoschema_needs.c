#include "engine/sql/show/infoschema_needs.h"

#include <ctype.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "lib/data/json.h"

enum { DEPTH_MAX = 128 };
enum role { DATABASE, TABLE, ROLES };

struct reference {
	json_t *conjuncts;
	/* The column_names of the columns that equal the database name or the table name. */
	json_t *columns[ROLES];
};

struct sql_needs {
	VEC(struct reference) references;
	const char *table;
	/* The number of references to the table, including those outside FROM clauses. */
	size_t seen;
};

void sql_needs_free(struct sql_needs *n)
{
	for (size_t i = 0; n && i < n->references.n; i++) {
		json_decref(n->references.v[i].conjuncts);
		for (enum role role = DATABASE; role < ROLES; role++)
			json_decref(n->references.v[i].columns[role]);
	}
	if (n)
		vec_free(&n->references);
	free(n);
}

static struct str last_name(const json_t *names)
{
	return data_str(json_array_get(names, json_array_size(names) - 1));
}

static enum role role_by_name(struct str name)
{
	if (str_caseeqs(name, "table_schema") || str_caseeqs(name, "schema_name"))
		return DATABASE;
	return str_caseeqs(name, "table_name") ? TABLE : ROLES;
}

/* Returns the qualifier of a column name, or an empty string if it has none. */
static struct str relation_name(const json_t *names)
{
	return data_str(json_array_get(names, json_array_size(names) - 2));
}

static enum role role_of(const struct reference *r, const json_t *e)
{
	const json_t *names = ast_is(e, "COLUMN_REF") ? json_object_get(e, "column_names") : NULL;
	const enum role role = role_by_name(last_name(names));
	DATA_EACH(known, role < ROLES ? r->columns[role] : NULL)
		if (str_caseeq(last_name(known), last_name(names)) &&
		    str_eq(relation_name(known), relation_name(names)))
			return role;
	return ROLES;
}

static const char *alias_of(const json_t *ref)
{
	return ast_str(ref, *ast_str(ref, "alias") ? "alias" : "table_name");
}

/* Names are strings in information_schema. Elsewhere a column may equal a name and have another text, as 7 equals '007'. */
static bool has_string_names(const json_t *ref)
{
	return data_is(ref, "type", "BASE_TABLE") && !data_get(ref, "column_name_alias.0") &&
	       str_caseeqs(str_of(ast_str(ref, "schema_name")), "information_schema");
}

/* NOLINTNEXTLINE(misc-no-recursion): at most DEPTH_MAX levels */
static const json_t *find_relation(const json_t *from, struct str alias, int depth)
{
	if (!data_is(from, "type", "JOIN") || depth > DEPTH_MAX)
		return alias.len && str_eqs(alias, alias_of(from)) ? from : NULL;
	const json_t *left = find_relation(json_object_get(from, "left"), alias, depth + 1);
	return left ? left : find_relation(json_object_get(from, "right"), alias, depth + 1);
}

static void add_equal_columns(const struct reference *r, const json_t *from)
{
	static const char *const sides[] = { "left", "right" };
	DATA_EACH(e, r->conjuncts) {
		for (size_t i = 0; data_is(e, "type", "COMPARE_EQUAL") && i < ARRAY_LEN(sides);
		     i++) {
			const enum role role = role_of(r, json_object_get(e, sides[i]));
			json_t *other =
				json_object_get(json_object_get(e, sides[!i]), "column_names");
			if (role < ROLES && role_by_name(last_name(other)) == role &&
			    has_string_names(find_relation(from, relation_name(other), 0)))
				json_array_append(r->columns[role], other);
		}
	}
}

static bool is_reference(const struct sql_needs *n, const json_t *node)
{
	return data_is(node, "type", "BASE_TABLE") &&
	       str_caseeqs(str_of(ast_str(node, "table_name")), n->table);
}

struct place {
	const json_t *from; /* The whole FROM clause. */
	json_t *conjuncts;  /* Rows that fail one of these do not affect the result. */
	bool owns_names;    /* An unqualified name that the table has can mean nothing else. */
	int depth;
};

static void add_reference(struct sql_needs *n, const json_t *ref, struct place at)
{
	const bool schemata = str_caseeqs(str_of(n->table), "schemata");
	const char *const names[ROLES] = { schemata ? "schema_name" : "table_schema",
		                           schemata ? NULL : "table_name" };
	const char *alias = alias_of(ref);
	struct reference r = { json_copy(at.conjuncts), { json_array(), json_array() } };
	for (enum role role = DATABASE; role < ROLES && names[role]; role++) {
		json_array_append_new(r.columns[role], json_pack("[s, s]", alias, names[role]));
		if (at.owns_names)
			json_array_append_new(r.columns[role], json_pack("[s]", names[role]));
	}
	add_equal_columns(&r, at.from);
	vec_push(&n->references, r);
}

/* All conditions that are understood reject NULL, so they also apply to the side that an outer join may lack. */
/* NOLINTNEXTLINE(misc-no-recursion): at most DEPTH_MAX levels */
static void search_from(struct sql_needs *n, const json_t *ref, struct place at)
{
	static const struct {
		const char *member, *outer_type;
	} sides[] = { { "left", "RIGHT" }, { "right", "LEFT" } };
	if (at.depth > DEPTH_MAX || json_is_object(json_object_get(ref, "sample")) ||
	    data_get(ref, "column_name_alias.0"))
		return;
	if (is_reference(n, ref))
		add_reference(n, ref, at);
	if (!data_is(ref, "ref_type", "REGULAR") && !data_is(ref, "ref_type", "CROSS"))
		return;
	const char *type = ast_str(ref, "join_type");
	const bool inner = strcmp(type, "INNER") == 0,
		   plain = inner || strcmp(type, "LEFT") == 0 || strcmp(type, "RIGHT") == 0;
	for (size_t i = 0; plain && i < ARRAY_LEN(sides); i++) {
		_cleanup_json_ json_t *conjuncts = json_copy(at.conjuncts);
		json_t *on = json_object_get(ref, "condition");
		if (json_is_object(on) && (inner || strcmp(type, sides[i].outer_type) == 0))
			ast_conjuncts(on, conjuncts);
		/* A column of an inner join's USING has the value of the left side. */
		const bool keeps_names =
			!data_get(ref, "using_columns.0") ||
			(inner && (i == 0 || has_string_names(json_object_get(ref, "left"))));
		search_from(n, json_object_get(ref, sides[i].member),
		            (struct place){ at.from, conjuncts, at.owns_names && keeps_names,
		                            at.depth + 1 });
	}
}

static int search_node(void *arg, json_t *node, struct err *err)
{
	struct sql_needs *n = arg;
	(void)err;
	n->seen += is_reference(n, node);
	if (!data_is(node, "type", "SELECT_NODE") ||
	    json_is_object(json_object_get(node, "sample")))
		return 0;
	_cleanup_json_ json_t *conjuncts = json_array();
	json_t *where = json_object_get(node, "where_clause");
	if (json_is_object(where))
		ast_conjuncts(where, conjuncts);
	const json_t *from = json_object_get(node, "from_table");
	search_from(n, from, (struct place){ from, conjuncts, true, 0 });
	return 0;
}

struct sql_needs *sql_needs_of(json_t *query, const char *table)
{
	_cleanup_(sql_needs_freep) struct sql_needs *n = xcalloc(1, sizeof(*n));
	n->table = table;
	(void)ast_walk(query, search_node, n, NULL);
	return n->seen && n->seen == n->references.n ? TAKE_PTR(n) : NULL;
}

struct candidate {
	const struct reference *reference;
	const char *names[ROLES];
};

static bool is_ascii(const char *text)
{
	while (*text && isascii(*text))
		text++;
	return !*text;
}

static const json_t *without_case(const json_t *e)
{
	return strcmp(ast_call_name(e), "lower") == 0 || strcmp(ast_call_name(e), "upper") == 0
	               ? ast_argument(e, 0)
	               : e;
}

/* Returns the ASCII text of a name or a constant, or NULL. Unless it must be exact, its case may differ. */
static const char *text_of(const struct candidate *c, const json_t *e, bool exact)
{
	e = exact ? e : without_case(e);
	const enum role role = role_of(c->reference, e);
	const char *text = role < ROLES ? c->names[role] : plan_constant(e, "STRING");
	return text && is_ascii(text) ? text : NULL;
}

static bool may_equal(const struct candidate *c, const json_t *left, const json_t *right)
{
	const char *a = text_of(c, left, false), *b = text_of(c, right, false);
	return !a || !b || str_caseeqs(str_of(a), b);
}

static bool is_equal(const struct candidate *c, const json_t *left, const json_t *right)
{
	const char *a = text_of(c, left, true), *b = text_of(c, right, true);
	return a && b && strcmp(a, b) == 0;
}

/* Applies `test` to an equality or to each value of IN, and returns `otherwise` for any other condition. */
static bool any_pair(const struct candidate *c, const json_t *e,
                     bool (*test)(const struct candidate *c, const json_t *left,
                                  const json_t *right),
                     bool otherwise)
{
	const json_t *kids = json_object_get(e, "children");
	if (data_is(e, "type", "COMPARE_EQUAL") || data_is(e, "type", "COMPARE_NOTEQUAL"))
		return test(c, json_object_get(e, "left"), json_object_get(e, "right"));
	if (!data_is(e, "type", "COMPARE_IN") && !data_is(e, "type", "COMPARE_NOT_IN"))
		return otherwise;
	DATA_EACH(kid, kids)
		if (kid_at && test(c, json_array_get(kids, 0), kid))
			return true;
	return false;
}

static bool may_be_like(const struct candidate *c, const json_t *e)
{
	const bool plain = data_is(e, "function_name", "~~") || data_is(e, "function_name", "~~*"),
		   escapes = (data_is(e, "function_name", "like_escape") ||
	                      data_is(e, "function_name", "ilike_escape")) &&
	                     str_eqs(str_of(plan_constant(ast_argument(e, 2), "STRING")), "\\");
	const char *text = plain || escapes ? text_of(c, ast_argument(e, 0), false) : NULL,
		   *pattern = text ? text_of(c, ast_argument(e, 1), false) : NULL;
	return !pattern || (plain && strchr(pattern, '\\')) ||
	       sql_like(str_of(text), str_of(pattern));
}

static bool is_negative(const json_t *e)
{
	return data_is(e, "type", "COMPARE_NOTEQUAL") || data_is(e, "type", "COMPARE_NOT_IN");
}

/* NOLINTNEXTLINE(misc-no-recursion): at most DEPTH_MAX levels */
static bool may_hold(const struct candidate *c, const json_t *e, int depth)
{
	const json_t *first = data_get(e, "children.0");
	if (data_is(e, "type", "OPERATOR_NOT"))
		return is_negative(first) || !any_pair(c, first, is_equal, false);
	if (is_negative(e))
		return !any_pair(c, e, is_equal, false);
	if (!ast_is(e, "CONJUNCTION") || depth > DEPTH_MAX)
		return any_pair(c, e, may_equal, true) && may_be_like(c, e);
	const bool any = data_is(e, "type", "CONJUNCTION_OR");
	DATA_EACH(kid, json_object_get(e, "children"))
		if (may_hold(c, kid, depth + 1) == any)
			return any;
	return !any;
}

bool sql_needs_include(const struct sql_needs *n, const char *db, const char *table)
{
	bool needed = !n;
	for (size_t i = 0; !needed && i < n->references.n; i++) {
		const struct candidate c = { &n->references.v[i], { db, table } };
		needed = true;
		DATA_EACH(e, c.reference->conjuncts)
			needed = needed && may_hold(&c, e, 0);
	}
	return needed;
}

/* Returns whether the condition allows only the table names that it has added to the set. */
static bool add_listed(const struct reference *r, const json_t *e, json_t *set)
{
	_cleanup_json_ json_t *found = json_object(),
			      *operands = data_is(e, "type", "COMPARE_IN")
	                                          ? json_incref(json_object_get(e, "children"))
	                                  : data_is(e, "type", "COMPARE_EQUAL")
	                                          ? json_pack("[O, O]", json_object_get(e, "left"),
	                                                      json_object_get(e, "right"))
	                                          : NULL;
	if (role_of(r, json_array_get(operands, 0)) != TABLE)
		return false;
	for (size_t i = 1; i < json_array_size(operands); i++) {
		const char *name = plan_constant(json_array_get(operands, i), "STRING");
		if (!name || json_object_set_new(found, name, json_true()) < 0)
			return false;
	}
	return json_object_update(set, found) == 0;
}

json_t *sql_needs_listed(const struct sql_needs *n)
{
	_cleanup_json_ json_t *set = json_object();
	bool listed = n != NULL;
	for (size_t i = 0; listed && i < n->references.n; i++) {
		listed = false;
		DATA_EACH(e, n->references.v[i].conjuncts)
			listed = listed || add_listed(&n->references.v[i], e, set);
	}
	return listed ? data_keys(set) : NULL;
}
