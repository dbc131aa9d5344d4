/* Replaces constant paths into JSON and nested columns by path columns, which the scan reads like stored ones. */
#include <ctype.h>
#include <strings.h>

#include "engine/common/formats/field_member.h"
#include "engine/common/types/json.h"
#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/plan/simplify.h"
#include "lib/data/json.h"

enum { TABLE_ROWS_MIN = 128, NAME_BYTES = 240, COLUMNS_MAX = 2048, SQL_BYTES = 1 << 16 };

enum result { AS_IT_IS, AS_JSON, AS_TEXT, AS_BIGINT, AS_DOUBLE };

/* The SQL is what the binder generates, and serves files that are not segments. */
static const struct {
	const char *suffix, *type, *before, *after;
} RESULTS[] = {
	[AS_IT_IS] = { "", NULL, "", "" },
	[AS_JSON] = { ":json", "VARCHAR", "roost_json_query(", ")" },
	[AS_TEXT] = { ":text", "VARCHAR", "roost_json_string(", ")" },
	[AS_BIGINT] = { ":bigint", "BIGINT",
	                "TRY_CAST(roost_whole(roost_json_whole(roost_json_query(",
	                "))) AS BIGINT)" },
	[AS_DOUBLE] = { ":double", "DOUBLE", "roost_real(roost_json_number(roost_json_query(",
	                ")))" },
};

struct rewrite {
	struct plan_query *q;
	json_t *derived; /* alias -> the SELECT of a derived table that can take more columns */
	json_t *grouped; /* the set of paths that are grouping keys; what they contain is not available above */
	bool has_star;
};

struct path {
	const json_t *reference; /* the column that it starts from */
	struct plan_scan *scan;
	size_t column;
	json_t *steps;
	enum result result;
	char *type;
	struct buf before, after; /* SQL around the column, for nested values */
};

static void path_clear(struct path *p)
{
	json_decref(p->steps);
	free(p->type);
	buf_free(&p->before);
	buf_free(&p->after);
}

/* Different texts stay different as identifiers, which ignore case. */
static void add_escaped(struct buf *out, const char *text)
{
	for (const unsigned char *c = (const unsigned char *)text; *c; c++)
		if (isalnum(*c) || *c == '_' || *c > INT8_MAX)
			(void)buf_addf(out, "%s%c", isupper(*c) ? "^" : "", *c);
		else
			(void)buf_addf(out, "%%%02x", *c);
}

/* Caches identify a path column by this name. */
static char *name_of(const char *column, const struct path *p)
{
	struct buf name = BUF_INIT(SQL_BYTES);
	add_escaped(&name, column);
	DATA_EACH(step, p->steps) {
		(void)buf_addc(&name, '/');
		if (json_is_string(step))
			add_escaped(&name, json_string_value(step));
		else
			(void)buf_addf(&name, "#%lld", json_integer_value(step));
	}
	(void)buf_adds(&name, RESULTS[p->result].suffix);
	return buf_take(&name);
}

static char *identity_of(const struct path *p)
{
	autofree char *name = name_of(data_text(p->reference, "column_names.1"), p);
	return xasprintf("%s %s", data_text(p->reference, "column_names.0"), name);
}

static json_t *items_of(const struct rewrite *r, const char *relation)
{
	return r->has_star ? NULL
	                   : json_object_get(json_object_get(r->derived, relation), "select_list");
}

static json_t *item_named(const json_t *items, const char *name)
{
	DATA_EACH(item, items)
		if (data_is(item, "alias", name))
			return item;
	return NULL;
}

static size_t position_of(const struct plan_table *t, const char *name)
{
	size_t i = 0;
	while (i < t->n_columns && strcasecmp(t->columns[i].name, name) != 0)
		i++;
	return i;
}

/* A point lookup parses one document, and its plan can be reused for other keys. */
static bool is_worthwhile(const struct plan_query *q, const struct plan_scan *s)
{
	const struct plan_table *t = s->table;
	if (t->lake)
		return t != q->target && !json_object_get(t->lake, "jdbc") &&
		       !data_get(t->lake, "files.csv") && field_member_any(field_kids(t->lake));
	size_t keys = 0;
	for (size_t i = 0; i < t->n_columns; i++)
		keys += t->columns[i].key;
	return t != q->target && t->rows >= TABLE_ROWS_MIN &&
	       !(t->unique && s->keys && keys == t->n_distribution);
}

static bool match_column(const struct rewrite *r, const json_t *e, struct path *p)
{
	const char *relation, *column;
	if (!ast_column(e, &relation, &column))
		return false;
	p->scan = plan_query_find(r->q, relation);
	if (!p->scan)
		return match_column(r, item_named(items_of(r, relation), column), p);
	const struct plan_table *t = p->scan->table;
	p->column = position_of(t, column);
	if (p->column == t->n_columns || t->columns[p->column].path ||
	    !is_worthwhile(r->q, p->scan) ||
	    types_parse(t->columns[p->column].type).kind == TYPES_DECIMAL256)
		return false;
	p->type = xstrdup(t->columns[p->column].type);
	p->steps = json_array();
	p->before.max = p->after.max = SQL_BYTES;
	return true;
}

static bool is_call(const json_t *e, const char *name)
{
	return strcmp(ast_str(e, "function_name"), name) == 0;
}

static bool is_json_step(const json_t *e)
{
	return is_call(e, "roost_json_query") || is_call(e, "roost_json_string");
}

static bool is_field_step(const json_t *e)
{
	return is_call(e, "struct_extract") || is_call(e, "struct_extract_at");
}

static bool is_subscript(const json_t *e)
{
	return strcmp(ast_type(e), "ARRAY_EXTRACT") == 0 ||
	       strcmp(ast_type(e), "STRUCT_EXTRACT") == 0;
}

static bool match(const struct rewrite *r, const json_t *e, struct path *p);

static bool match_operand(const struct rewrite *r, const json_t *e, struct path *p)
{
	if (!match(r, e, p))
		return false;
	autofree char *identity = identity_of(p);
	return !json_object_get(r->grouped, identity);
}

static bool match_json(const struct rewrite *r, const json_t *e, struct path *p)
{
	const char *text = plan_constant(ast_argument(e, 1), "STRING");
	if (!text || !match_operand(r, ast_argument(e, 0), p) || p->scan->table->lake)
		return false;
	const struct plan_column *c = &p->scan->table->columns[p->column];
	/* In a string column, the first of two calls also validates its result. */
	if (types_parse(c->type).kind != TYPES_VARCHAR ||
	    (p->result != AS_IT_IS && !(p->result == AS_JSON && c->own)))
		return false;
	p->result = is_call(e, "roost_json_query") ? AS_JSON : AS_TEXT;
	return types_json_steps(str_of(text), p->steps);
}

/* In an external table, a path leads through structs, and may end at a scalar in a map. */
static bool lake_reads(const char *type, const struct types_parts *parts)
{
	if (parts->shape != TYPES_MAP)
		return parts->shape == TYPES_STRUCT && types_parse(type).kind != TYPES_DECIMAL256;
	_cleanup_types_parts_ struct types_parts value = types_split(parts->of.v[1].type, NULL);
	return value.shape == TYPES_LEAF;
}

static bool match_nested(const struct rewrite *r, const json_t *operand, const json_t *subscript,
                         struct path *p)
{
	const char *key = plan_constant(subscript, "STRING");
	int64_t at = 0;
	if ((!key && !ast_int(subscript, &at)) || !match_operand(r, operand, p))
		return false;
	_cleanup_types_parts_ struct types_parts parts = types_split(p->type, NULL);
	size_t part = parts.of.n - 1;
	if (p->scan->table->lake && !lake_reads(p->type, &parts))
		return false;
	if (parts.shape == TYPES_STRUCT) {
		part = key ? types_find(&parts, key) : (size_t)at - 1;
		if (part >= parts.of.n)
			return false;
		at = (int64_t)part + 1;
		(void)buf_adds(&p->before, "struct_extract_at(");
		(void)buf_addf(&p->after, ", %lld)", (long long)at);
	} else if (parts.shape == TYPES_ARRAY && at > 0 && at <= INT32_MAX) {
		(void)buf_addf(&p->after, "[%lld]", (long long)at);
	} else if (parts.shape == TYPES_MAP && key &&
	           types_parse(parts.of.v[0].type).kind == TYPES_VARCHAR) {
		if (p->scan->table->lake && !p->before.len) { /* the map may be any expression */
			(void)buf_addc(&p->before, '(');
			(void)buf_addc(&p->after, ')');
		}
		(void)buf_addc(&p->after, '[');
		buf_add_quoted(&p->after, key, '\'');
		(void)buf_addc(&p->after, ']');
	} else {
		return false;
	}
	json_array_append_new(p->steps, at ? json_integer(at) : json_string(key));
	free(p->type);
	p->type = xstrdup(parts.of.v[part].type);
	return true;
}

static bool match(const struct rewrite *r, const json_t *e, struct path *p)
{
	if (is_json_step(e))
		return match_json(r, e, p);
	if (is_field_step(e))
		return match_nested(r, ast_argument(e, 0), ast_argument(e, 1), p);
	if (is_subscript(e))
		return match_nested(r, data_get(e, "children.0"), data_get(e, "children.1"), p);
	p->reference = e;
	return match_column(r, e, p);
}

/* The x of outer(inner(x)), or NULL. */
static const json_t *inside(const json_t *e, const char *outer, const char *inner)
{
	return is_call(e, outer) && is_call(ast_argument(e, 0), inner)
	               ? ast_argument(ast_argument(e, 0), 0)
	               : NULL;
}

static json_t *definition_of(const struct path *p)
{
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_BYTES), after = BUF_INIT(SQL_BYTES);
	(void)buf_addc(&text, '$');
	DATA_EACH(step, p->steps)
		(void)(json_is_string(step) ? buf_addf(&text, ".\"%s\"", json_string_value(step))
		                            : buf_addf(&text, "[%lld]", json_integer_value(step)));
	(void)buf_adds(&after, ", ");
	buf_add_quoted(&after, buf_cstr(&text), '\'');
	(void)buf_adds(&after, RESULTS[p->result].after);
	const bool json = p->result != AS_IT_IS;
	return json_pack("{s:s, s:O, s:b, s:s, s:s}", "of", p->scan->table->columns[p->column].name,
	                 "steps", p->steps, "unquoted", p->result == AS_TEXT, "before",
	                 json ? RESULTS[p->result].before : buf_cstr(&p->before), "after",
	                 buf_cstr(json ? &after : &p->after));
}

static bool add_column(struct plan_query *q, const struct path *p, const char *name)
{
	struct plan_table *t = p->scan->table;
	size_t at = position_of(t, name);
	if (at < t->n_columns)
		return t->columns[at].path != NULL;
	if (at >= COLUMNS_MAX || strlen(name) > NAME_BYTES)
		return false;
	t->columns = xreallocarray(t->columns, ++t->n_columns, sizeof(*t->columns));
	t->columns[at] = (struct plan_column){
		.name = xstrdup(name),
		.type = xstrdup(p->result == AS_IT_IS ? p->type : RESULTS[p->result].type),
		.path = definition_of(p)
	};
	for (struct plan_scan *s = q->scans; s < q->scans + q->n_scans; s++) {
		if (s->table != t)
			continue;
		s->used = xreallocarray(s->used, t->n_columns, sizeof(*s->used));
		s->used[at] = false;
	}
	return true;
}

/* Passes the path column up through the derived tables below the reference. */
static json_t *expose(const struct rewrite *r, const json_t *reference, const struct path *p)
{
	const char *relation = data_text(reference, "column_names.0"),
		   *column = data_text(reference, "column_names.1");
	autofree char *name = name_of(column, p);
	json_t *items = items_of(r, relation);
	if (items && !item_named(items, name))
		json_array_append_new(items,
		                      ast_alias(expose(r, item_named(items, column), p), name));
	return ast_new_column(relation, name);
}

static json_t *replace(void *arg, json_t *e)
{
	const struct rewrite *r = arg;
	_cleanup_(path_clear) struct path p = { 0 };
	_cleanup_buf_ struct buf type = BUF_INIT(SQL_BYTES);
	const json_t *whole =
		inside(json_object_get(e, "child"), "roost_whole", "roost_json_whole");
	const json_t *number = whole ? whole : inside(e, "roost_real", "roost_json_number");
	if (whole &&
	    (!data_get_bool(e, "try_cast", false) ||
	     ast_type_text(json_object_get(e, "type_expr"), &type) < 0 ||
	     !types_is_integer(types_parse(type.p)) || types_parse(type.p).kind == TYPES_LARGEINT))
		return NULL;
	if (!(number ? match_operand(r, number, &p) && p.result == AS_JSON : match(r, e, &p)) ||
	    !json_array_size(p.steps))
		return NULL;
	if (number)
		p.result = whole ? AS_BIGINT : AS_DOUBLE;
	autofree char *name = name_of(p.scan->table->columns[p.column].name, &p);
	if (!add_column(r->q, &p, name))
		return NULL;
	p.scan->used[p.column] = false; /* until another reference is found */
	json_t *column = expose(r, p.reference, &p);
	if (whole && types_parse(type.p).kind != TYPES_BIGINT)
		column = ast_new_try_cast(column, type.p);
	return ast_alias(column, ast_str(e, "alias"));
}

static int stop_at_step(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -(is_json_step(node) || is_field_step(node) || is_subscript(node));
}

static int find_derived(void *arg, json_t *node, struct err *err)
{
	struct rewrite *r = arg;
	json_t *select = *ast_class(node) ? NULL : data_get(node, "subquery.node");
	const char *alias = ast_str(node, "alias");
	(void)err;
	r->has_star |= ast_is(node, "STAR");
	if (!select || plan_query_find(r->q, alias))
		return 0;
	/* A copied subquery repeats its aliases. */
	bool open = !json_object_get(r->derived, alias) && !data_get(node, "column_name_alias.0") &&
	            plan_is_projection(select);
	json_object_set(r->derived, alias, open ? select : json_null());
	return 0;
}

static int find_grouped(void *arg, json_t *node, struct err *err)
{
	const struct rewrite *r = arg;
	(void)err;
	DATA_EACH(key, json_object_get(node, "group_expressions")) {
		_cleanup_(path_clear) struct path p = { 0 };
		autofree char *identity = match(r, key, &p) ? identity_of(&p) : NULL;
		if (identity)
			json_object_set_new(r->grouped, identity, json_true());
	}
	return 0;
}

/* On a copy, because the tree may share nodes with cached ones. A step may be part of the body of a call. */
static void unshare_tree(json_t **tree)
{
	_cleanup_json_ json_t *shared = *tree;
	*tree = ast_expanded(shared);
}

void plan_push_paths(struct plan_query *q)
{
	bool any = false;
	for (size_t i = 0; i < q->n_scans; i++)
		any |= is_worthwhile(q, &q->scans[i]);
	if (!any || ast_walk(q->node, stop_at_step, NULL, NULL) == 0)
		return;
	_cleanup_json_ json_t *derived = json_object(), *grouped = json_object();
	struct rewrite r = { .q = q, .derived = derived, .grouped = grouped };
	unshare_tree(&q->node);
	(void)ast_walk(q->node, find_derived, &r, NULL);
	(void)ast_walk(q->node, find_grouped, &r, NULL);
	ast_replace(q->node, replace, &r);
	for (size_t i = 0; i < q->n_scans; i++) {
		unshare_tree(&q->scans[i].filters);
		ast_replace(q->scans[i].filters, replace, &r);
		plan_mark_used(q, q->scans[i].filters);
	}
	plan_mark_used(q, q->node);
}
