/* Arrays, maps and structs: their types, functions of their items, and two arrays side by side, for which DuckDB wants items of one
 * type where StarRocks makes one of two. */
#include <string.h>

#include "engine/bind/typed.h"
#include "engine/plan/ast.h"
#include "engine/plan/convert.h"
#include "lib/base/mem.h"

enum { PARAMETERS = 2, TYPE_TEXT = 64 * 1024 };

/* The type that DuckDB writes so; text is taken over. */
static struct types_type keep(struct typed *t, char *text)
{
	const char *kept = map_get(t->texts, text);
	if (!kept)
		map_put(t->texts, text, xstrdup(text));
	struct types_type type = types_parse(kept ? kept : map_get(t->texts, text));
	free(text);
	return type;
}

static bool is_known(struct types_type type)
{
	return type.nested || (type.kind != TYPES_UNKNOWN && type.kind != TYPES_NULL);
}

/* False: nobody knows it. */
static bool put_type(struct types_type type, struct buf *out)
{
	char name[32];
	types_print(type, name, sizeof(name));
	return is_known(type) && buf_adds(out, type.nested ? type.nested : name) == 0;
}

struct types_type bind_typed_array(struct typed *t, struct types_type item)
{
	_cleanup_buf_ struct buf text = BUF_INIT(TYPE_TEXT);
	if (!put_type(item, &text) || buf_adds(&text, "[]") < 0)
		return types_of(TYPES_UNKNOWN);
	return keep(t, buf_take(&text));
}

struct types_type bind_typed_item(struct typed *t, struct types_type array)
{
	char *item = array.nested ? types_item(array.nested) : NULL;
	return item ? keep(t, item) : types_of(TYPES_UNKNOWN);
}

struct types_type bind_typed_field(struct typed *t, struct types_type of, const json_t *name)
{
	const char *place = plan_constant(name, "INTEGER");
	autofree char *numbered = place ? xasprintf("col%s", place) : NULL;
	const char *text = place ? numbered : plan_constant(name, "STRING");

	char *field = of.nested && text ? types_field(of.nested, text) : NULL;
	return field ? keep(t, field) : types_of(TYPES_UNKNOWN);
}

struct types_type bind_typed_written(struct typed *t, const json_t *type)
{
	_cleanup_buf_ struct buf text = BUF_INIT(TYPE_TEXT);
	return ast_type_text(type, &text) < 0 ? types_of(TYPES_UNKNOWN) : keep(t, buf_take(&text));
}

struct types_type bind_typed_made(struct typed *t, const json_t *call,
                                  const struct types_type *args, size_t n)
{
	const char *name = ast_str(call, "function_name");
	bool map = strcmp(name, "map") == 0 && n == 2;
	bool zip = strcmp(name, "list_zip") == 0;
	bool row = zip || strcmp(name, "row") == 0, pack = strcmp(name, "struct_pack") == 0;
	_cleanup_buf_ struct buf text = BUF_INIT(TYPE_TEXT);
	if (!map && !row && !pack)
		return types_of(TYPES_UNKNOWN);
	(void)buf_adds(&text, map ? "MAP(" : "STRUCT(");
	for (size_t i = 0; i < n; i++) {
		const json_t *arg = json_array_get(json_object_get(call, "arguments"), i);
		(void)buf_adds(&text, i ? ", " : "");
		if (row)
			(void)buf_addf(&text, "\"col%zu\" ", i + 1);
		if (pack)
			(void)buf_addf(&text, "\"%s\" ", ast_str(arg, "name"));
		if (!put_type(map || zip ? bind_typed_item(t, args[i]) : args[i], &text))
			return types_of(TYPES_UNKNOWN);
	}
	return buf_adds(&text, zip ? ")[]" : ")") < 0 ? types_of(TYPES_UNKNOWN)
	                                              : keep(t, buf_take(&text));
}

static bool show_leaf(const char *duck, struct buf *out)
{
	char shown[32];
	struct types_type type = types_parse(duck);
	types_show(type, shown, sizeof(shown));
	return type.kind != TYPES_UNKNOWN && buf_adds(out, shown) == 0;
}

char *bind_typed_name(const struct typed *t, const json_t *e, struct types_type type)
{
	_cleanup_buf_ struct buf out = BUF_INIT(TYPE_TEXT);
	const char *relation, *column;
	char shown[32];
	const struct plan_scan *s =
		ast_column(e, &relation, &column) ? plan_query_find(t->q, relation) : NULL;
	for (size_t i = 0; s && i < s->table->n_columns; i++) {
		const struct plan_column *c = &s->table->columns[i];
		if (c->own && strcmp(c->name, column) == 0)
			return xstrdup(c->own);
	}
	if (type.json)
		return xstrdup("json");
	types_show(type, shown, sizeof(shown));
	if (type.nested)
		return types_show_nested(type.nested, show_leaf, &out) ? buf_take(&out) : NULL;
	return type.kind == TYPES_UNKNOWN ? NULL : xstrdup(shown);
}

/* == functions of items ====================================================================================== */
int bind_typed_lambda(struct typed *t, json_t *lambda, struct types_type list, bool reduces,
                      struct types_type *ret)
{
	const json_t *lhs = json_object_get(lambda, "lhs"),
		     *many = json_object_get(lhs, "arguments");
	struct {
		char *key;
		struct types_type *hidden; /* another parameter of that name, around this one */
	} names[PARAMETERS] = { 0 };
	for (size_t i = 0; i < PARAMETERS && i < (many ? json_array_size(many) : 1); i++) {
		const json_t *e =
			many ? json_object_get(json_array_get(many, i), "expression") : lhs;
		const char *name =
			json_string_value(json_array_get(json_object_get(e, "column_names"), 0));
		struct types_type *type = xcalloc(1, sizeof(*type));
		*type = i == 0 || reduces ? bind_typed_item(t, list) : types_of(TYPES_BIGINT);
		names[i].key = xasprintf(".%s", name ? name : "");
		names[i].hidden = map_take(t->columns, names[i].key);
		map_put(t->columns, names[i].key, type);
	}
	int rc = bind_typed_expr(t, json_object_get(lambda, "expr"), ret);
	for (size_t i = PARAMETERS; i-- > 0;) {
		if (names[i].hidden)
			map_put(t->columns, names[i].key, names[i].hidden);
		else if (names[i].key)
			(void)map_del(t->columns, names[i].key);
		free(names[i].key);
	}
	return rc;
}

/* == two arrays ============================================================================================== */
/* What is at the bottom of so many levels of arrays. */
static struct types_type bottom(struct typed *t, struct types_type array, int *ret_levels)
{
	for (*ret_levels = 0; array.nested; ++*ret_levels) {
		size_t len = strlen(array.nested);
		if (len < 2 || strcmp(array.nested + len - 2, "[]") != 0)
			return types_of(TYPES_UNKNOWN);
		array = bind_typed_item(t, array);
	}
	return array;
}

static void become(json_t *e, struct types_type from, struct types_type to, int levels)
{
	char name[32];
	_cleanup_buf_ struct buf array = BUF_INIT(TYPE_TEXT);
	if (types_equal(from, to) || from.kind == TYPES_NULL)
		return;
	json_t *inside = ast_alias(json_copy(e), "");
	if (levels == 1 && to.kind == TYPES_VARCHAR) { /* 1 is '1', not '1.0' */
		json_t *item = ast_new_parameter("__item");
		plan_convert(item, from, to);
		plan_become(
			e, ast_new_call2("list_transform", inside, ast_new_lambda("__item", item)));
		return;
	}
	types_print(to, name, sizeof(name));
	(void)buf_adds(&array, name);
	for (int i = 0; i < levels; i++)
		(void)buf_adds(&array, "[]");
	plan_become(e, ast_new_cast(inside, buf_cstr(&array)));
}

void bind_typed_meet_items(struct typed *t, const char *function, json_t *const *args,
                           struct types_type *types)
{
	static const char *const functions[] = { "list_has_any", "list_has_all", "list_intersect",
		                                 "||" };
	struct types_type common;
	int levels, other;
	bool meets = false;
	for (size_t i = 0; i < ARRAY_LEN(functions); i++)
		meets = meets || strcmp(function, functions[i]) == 0;
	if (!meets)
		return;
	struct types_type x = bottom(t, types[0], &levels), y = bottom(t, types[1], &other);
	if (x.kind == TYPES_UNKNOWN || y.kind == TYPES_UNKNOWN || levels != other || !levels ||
	    !types_meet(TYPES_ONE_COLUMN, x, y, &common) ||
	    (types_is_numeric(x) && types_is_numeric(y) && common.kind != TYPES_DOUBLE))
		return;
	become(args[0], x, common, levels);
	become(args[1], y, common, levels);
	for (int i = 0; i < levels; i++)
		common = bind_typed_array(t, common);
	types[0] = types[1] = common;
}
