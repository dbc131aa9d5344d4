/* Arrays, maps and structs: their types, functions of their items, and two arrays side by side, for which DuckDB wants items of one
 * type where StarRocks makes one of two. */
#include <string.h>

#include "engine/planner/bind/fold.h"
#include "engine/planner/bind/typed.h"
#include "engine/planner/bind/typed_zone.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/sketch.h"
#include "lib/data/json.h"

enum { PARAMETERS = 2, TYPE_TEXT = 64 * 1024 };

struct types_type bind_typed_keep(struct typed *t, char *text)
{
	autofree char *owned = text;
	if (text && !map_get(t->q->texts, text))
		map_put(t->q->texts, text, xstrdup(text));
	return types_parse(text ? map_get(t->q->texts, text) : "");
}

static bool is_known(struct types_type type)
{
	return type.nested || type.kind != TYPES_UNKNOWN;
}

/* names: of a struct's fields; NULL for each that has its number. */
static struct types_type holding(struct typed *t, int shape, const struct types_type *types,
                                 const char *const *names, size_t n)
{
	_cleanup_types_parts_ struct types_parts p = { .shape = (__typeof__(p.shape))shape };
	for (size_t i = 0; i < n; i++) {
		if (!is_known(types[i]))
			return types_of(TYPES_UNKNOWN);
		char *name = shape != TYPES_STRUCT ? NULL
		             : names && names[i]   ? xstrdup(names[i])
		                                   : xasprintf("col%zu", i + 1);
		vec_push(&p.of, (struct types_part){ .name = name, .type = types_text(types[i]) });
	}
	return bind_typed_keep(t, types_join(&p));
}

struct types_type bind_typed_array(struct typed *t, struct types_type item)
{
	struct types_type array = holding(t, TYPES_ARRAY, &item, NULL, 1);
	array.origin = item.origin;
	return array;
}

static struct types_parts parts_of(struct types_type type)
{
	return types_split(type.nested ? type.nested : "", NULL);
}

int bind_typed_shape(struct types_type type)
{
	_cleanup_types_parts_ struct types_parts p = parts_of(type);
	return (int)p.shape;
}

static struct types_type part_of(struct typed *t, struct types_type of, size_t at)
{
	_cleanup_types_parts_ struct types_parts p = parts_of(of);
	return bind_typed_keep(t, at < p.of.n ? xstrdup(p.of.v[at].type) : NULL);
}

struct types_type bind_typed_narrowed(struct typed *t, struct types_type type)
{
	if (!types_has_decimal256(type))
		return type;
	autofree char *text = types_text(type);
	if (t->decimal256)
		return bind_typed_keep(t, types_narrowed(text));
	if (!type.nested)
		return types_of(TYPES_DOUBLE);
	_cleanup_types_parts_ struct types_parts p = parts_of(type);
	for (size_t i = 0; i < p.of.n; i++)
		types_part_set(&p.of.v[i],
		               types_text(bind_typed_narrowed(t, types_parse(p.of.v[i].type))));
	return bind_typed_keep(t, types_join(&p));
}

struct types_type bind_typed_item(struct typed *t, struct types_type array)
{
	_cleanup_types_parts_ struct types_parts p = parts_of(array);
	struct types_type item = part_of(t, array, p.shape == TYPES_STRUCT ? p.of.n : p.of.n - 1);
	item.origin = array.origin;
	return item;
}

void bind_typed_note_fields(const struct typed_call *c, struct types_type row)
{
	for (size_t i = 0; row.nested && i < c->n; i++) {
		autofree char *key = xasprintf("%s.%zu", row.nested, i + 1);
		struct types_type *field = xmalloc(sizeof(*field));
		*field = c->types[i];
		map_put(c->t->columns, key, field);
	}
}

struct types_origin bind_typed_field_origin(const struct typed_call *c,
                                            struct types_origin inherited)
{
	int64_t place = 0;
	if (json_array_size(json_object_get(c->args[0], "column_names")) != 1 ||
	    !c->types[0].nested || !ast_int(c->args[1], &place))
		return inherited;
	autofree char *key = xasprintf("%s.%zu", c->types[0].nested, (size_t)place);
	const struct types_type *field = map_get(c->t->columns, key);
	return field ? field->origin : inherited;
}

struct types_type bind_typed_field(struct typed *t, struct types_type of, const json_t *name)
{
	_cleanup_types_parts_ struct types_parts p = parts_of(of);
	const char *text = plan_constant(name, "STRING");
	int64_t place = 0;
	if (p.shape != TYPES_STRUCT || (!text && !ast_int(name, &place)))
		return types_of(TYPES_UNKNOWN);
	const size_t at = text ? types_find(&p, text) : (size_t)place - 1;
	return bind_zone_of_member(t, of, at < p.of.n ? p.of.v[at].name : NULL, part_of(t, of, at));
}

void bind_typed_by_place(json_t *e, json_t *const *args, struct types_type of)
{
	_cleanup_types_parts_ struct types_parts p = parts_of(of);
	const char *name = plan_constant(args[1], "STRING");
	size_t at = name && strncasecmp(name, "col", 3) == 0 ? types_find(&p, name) : p.of.n;
	if (at < p.of.n)
		plan_become(e, ast_new_call2("struct_extract_at", json_incref(args[0]),
		                             ast_new_int((int64_t)at + 1)));
}

/* A sketch meets anything but NULL, VARBINARY and its like as an array. */
static bool meet_sketch(struct typed *t, enum types_use use, const struct types_type *types,
                        size_t n, struct types_type *sketch)
{
	autofree struct types_type *arrays = xcalloc(n, sizeof(*arrays));
	bool alike = true;
	for (size_t i = 0; i < n; i++) {
		alike &= types_sketch(types[i]) == sketch->kind || types[i].kind == TYPES_NULL ||
		         types_equal(types[i], types_of(TYPES_VARBINARY));
		arrays[i] = types_sketch(types[i]) ? types_sketch_array(types_sketch(types[i]))
		                                   : types[i];
	}
	return alike || bind_typed_common(t, use, arrays, n, sketch);
}

bool bind_typed_common(struct typed *t, enum types_use use, const struct types_type *types,
                       size_t n, struct types_type *ret)
{
	bool nested = false;
	for (size_t i = 0; i < n; i++) {
		nested = nested || types[i].nested;
		if (types_sketch(types[i])) {
			*ret = types[i];
			return meet_sketch(t, use, types, n, ret);
		}
	}
	*ret = types[0];
	if (!nested && !types_unify_all(use, types, n, ret))
		return false;
	if (use == TYPES_ONE_COLUMN)
		*ret = bind_typed_ordinary(t, *ret);
	bool literal = false; /* of a wide type, unless t->decimal256 is set already */
	for (size_t i = 0; i < n; i++)
		literal |= types_has_decimal256(types[i]);
	for (size_t i = 1; nested && i < n; i++) {
		if (types_equal(*ret, types[i]))
			continue;
		autofree char *a = types_text(*ret), *b = types_text(types[i]);
		*ret = bind_typed_keep(
			t, is_known(*ret) && is_known(types[i]) ? types_unify_nested(a, b) : NULL);
	}
	t->decimal256 |= !literal && use == TYPES_ONE_COLUMN && types_has_decimal256(*ret);
	return true;
}

struct types_type bind_typed_written(struct typed *t, const json_t *type)
{
	_cleanup_buf_ struct buf text = BUF_INIT(TYPE_TEXT);
	return ast_type_text(type, &text) < 0 ? types_of(TYPES_UNKNOWN)
	                                      : bind_typed_keep(t, buf_take(&text));
}

static struct types_type of_map(struct typed *t, const char *name, struct types_type map)
{
	const struct types_type pair[] = { part_of(t, map, 0), part_of(t, map, 1) };
	return bind_typed_array(
		t, strcmp(name, "map_keys") == 0 ? pair[0]
		   : strcmp(name, "map_values") == 0
			   ? pair[1]
			   : holding(t, TYPES_STRUCT, pair, (const char *[]){ "key", "value" }, 2));
}

bool bind_is_one_of(const char *name, const char *names)
{
	struct str rest = str_of(names), one;
	while (str_split(&rest, ' ', &one))
		if (str_eqs(one, name))
			return true;
	return false;
}

struct types_type bind_typed_made(struct typed *t, const json_t *call,
                                  const struct types_type *args, size_t n)
{
	const char *name = ast_str(call, "function_name");
	if (bind_is_one_of(name, "string_split regexp_split_to_array regexp_extract_all"))
		return bind_typed_array(t, types_of(TYPES_VARCHAR));
	if (n && types_is_integer(args[0]) && strcmp(name, "generate_series") == 0)
		return bind_typed_array(t, types_of(TYPES_BIGINT));
	if (n == 1 && bind_is_one_of(name, "map_keys map_values map_entries"))
		return of_map(t, name, args[0]);
	if (n == 1 && strcmp(name, "map_from_entries") == 0) {
		struct types_type entry = bind_typed_item(t, args[0]);
		return holding(t, TYPES_MAP,
		               (struct types_type[]){ part_of(t, entry, 0), part_of(t, entry, 1) },
		               NULL, 2);
	}
	bool map = strcmp(name, "map") == 0 && n == 2, zip = strcmp(name, "list_zip") == 0;
	if (!map && !zip && !bind_is_one_of(name, "row struct_pack"))
		return types_of(TYPES_UNKNOWN);
	autofree struct types_type *parts = xcalloc(n + 1, sizeof(*parts));
	autofree const char **names = (const char **)xcalloc(n + 1, sizeof(char *));
	DATA_EACH(arg, json_object_get(call, "arguments")) {
		parts[arg_at] = map || zip ? bind_typed_item(t, args[arg_at]) : args[arg_at];
		names[arg_at] = *ast_str(arg, "name") ? ast_str(arg, "name") : NULL;
	}
	struct types_type made = holding(t, map ? TYPES_MAP : TYPES_STRUCT, parts, names, n);
	return zip ? bind_typed_array(t, made) : made;
}

static bool show_leaf(const char *duck, struct buf *out)
{
	char shown[32];
	struct types_type type = types_parse(duck);
	types_show(type, shown, sizeof(shown));
	return type.kind != TYPES_UNKNOWN && buf_adds(out, shown) == 0;
}

char *bind_typed_shown(struct types_type type)
{
	_cleanup_buf_ struct buf out = BUF_INIT(TYPE_TEXT);
	char shown[32];
	types_show(type, shown, sizeof(shown));
	return xstrdup(type.nested && types_show_nested(type.nested, show_leaf, &out)
	                       ? buf_cstr(&out)
	                       : shown);
}

char *bind_typed_name(const struct typed *t, const json_t *e, struct types_type type)
{
	const char *relation, *column;
	const struct plan_scan *s =
		ast_column(e, &relation, &column) ? plan_query_find(t->q, relation) : NULL;
	for (size_t i = 0; s && i < s->table->n_columns; i++) {
		const struct plan_column *c = &s->table->columns[i];
		if (c->own && !types_is_nested(c->own) && strcmp(c->name, column) == 0)
			return xstrdup(c->own);
	}
	if (type.kind == TYPES_DECIMAL && type.origin.declared)
		type = types_decimal256(type.origin.declared, type.scale);
	return is_known(type) ? bind_typed_shown(type) : NULL;
}

/* == casts of text =========================================================================================== */
static bool has_struct(const json_t *type)
{
	size_t i;
	json_t *part;
	bool has = strcmp(ast_str(type, "type_name"), "STRUCT") == 0;
	json_array_foreach(json_object_get(type, "children"), i, part) has =
		has || has_struct(part);
	return has;
}

/* What roost_json_fields() has to know of a type: {"fields":[["name",shape]…]}, {"items":shape}, null. */
static json_t *shape_of(const json_t *type)
{
	const json_t *parts = json_object_get(type, "children");
	size_t i;
	json_t *part;
	if (strcasecmp(ast_str(type, "type_name"), "list") == 0)
		return json_pack("{s:o}", "items", shape_of(json_array_get(parts, 0)));
	if (strcmp(ast_str(type, "type_name"), "STRUCT") != 0)
		return json_null();
	json_t *fields = json_array();
	json_array_foreach((json_t *)(uintptr_t)parts, i, part) json_array_append_new(
		fields, json_pack("[s,o]", ast_str(part, "alias"), shape_of(part)));
	return json_pack("{s:o}", "fields", fields);
}

/* A text is JSON, whose members go into a struct by name, and items by their places. */
bool bind_typed_take_members(json_t *e)
{
	if (!has_struct(json_object_get(e, "type_expr")))
		return false;
	_cleanup_json_ json_t *shape = shape_of(json_object_get(e, "type_expr"));
	autofree char *shape_text = json_dumps(shape, JSON_COMPACT);
	json_object_set_new(e, "child",
	                    ast_new_call2("roost_json_fields",
	                                  json_incref(json_object_get(e, "child")),
	                                  ast_new_string(shape_text ? shape_text : "null")));
	return true;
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
	const struct types_type item = bind_typed_item(t, list);
	if (types_is_integer(item) && item.kind != TYPES_LARGEINT)
		json_object_set_new(lambda, PLAN_OF_INTEGERS, json_true());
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
/* A string literal that is sought in an array is compared with its items. */
static void compare_with_items(struct typed *t, json_t *e, struct types_type *type,
                               struct types_type item)
{
	const enum typed_place place = t->place;
	bind_zone_read(t, e, *type, item);
	if (!plan_constant(e, "STRING") || place == TYPED_FROM_COLUMN)
		return;
	t->place = TYPED_COMPARED;
	bind_typed_warn(t, e, *type, item);
	t->place = place;
	if (types_is_time(item) || item.kind == TYPES_BOOLEAN)
		bind_take_type(e, type, item);
	if (types_is_time(*type))
		plan_convert(e, types_of(TYPES_VARCHAR), *type);
}

void bind_typed_unify_items(struct typed *t, const char *function, json_t *const *args,
                            struct types_type *types)
{
	bool item = bind_is_one_of(function, "list_contains list_position");
	if (!types[0].nested ||
	    (!item && !bind_is_one_of(function, "list_has_any list_has_all list_intersect ||")))
		return;
	if (item)
		compare_with_items(t, args[1], &types[1], bind_typed_item(t, types[0]));
	struct types_type common,
		pair[] = { types[0], item ? bind_typed_array(t, types[1]) : types[1] };
	(void)bind_typed_common(t, TYPES_ONE_COLUMN, pair, 2, &common);
	if (!common.nested)
		return;
	const struct types_type to[] = { common, item ? bind_typed_item(t, common) : common };
	for (size_t i = 0; i < 2; i++) {
		if (!types_is_numeric(types[i]) || !types_is_numeric(to[i]) ||
		    bind_typed_needs_cast(types[i], to[i]))
			bind_typed_merge(args[i], TYPES_ONE_COLUMN, types[i], to[i]);
		types[i] = to[i];
	}
}
