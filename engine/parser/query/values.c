/* VALUES lists. A long one is packed while it is parsed (ast/packed.h). */
#include <string.h>

#include "engine/common/types/types.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/date_literal.h"
#include "engine/parser/ast/packed.h"
#include "engine/parser/functions/functions.h"
#include "engine/parser/query/parse_priv.h"
#include "engine/parser/ast/untyped.h"
#include "lib/base/map.h"

enum { ROWS_MIN = 16, TEMPLATES_MAX = 256 /* of a column */, TYPE_NAME = 32 };

struct slot { /* a literal that may differ between the cells of a template */
	json_t *constant;
	bool varies, untyped;
};
typedef VEC(struct slot) slots;

struct cell_template {
	size_t number;
	json_t *cell; /* the first with this shape, which owns the slots' constants */
	slots slots;
};

struct column {
	struct map *templates; /* by shape */
	struct buf cells;
};

/* A cell, split into its slots and everything else. */
struct split {
	struct buf shape;
	slots slots;
	bool aggregates;
	bool meets; /* the literals at hand may take the type of other values */
};

/* False: the literal would mean something else as the value of a column. */
static bool slot_type(const json_t *constant, char out[TYPE_NAME])
{
	const json_t *literal = json_object_get(constant, "literal");
	const struct str kind = str_of(ast_str(literal, "kind"));
	const char *text = ast_str(literal, "text");
	struct types_type type = types_of(str_eqs(kind, "HEX") ? TYPES_VARBINARY : TYPES_VARCHAR);
	if (str_eqs(kind, "INTEGER") || str_eqs(kind, "NUMERIC")) {
		bool negative_zero = *text == '-' && !strpbrk(text, "123456789");
		if (strlen(text) > TYPES_DECIMAL_MAX || negative_zero ||
		    str_ends(str_of(text), "."))
			return false;
		type = types_number(text);
	} else if (!str_eqs(kind, "STRING") && !str_eqs(kind, "HEX")) {
		return false;
	}
	types_print(type, out, TYPE_NAME);
	return true;
}

static bool is_listed(const char *name, const char *names)
{
	const struct sql_token word = { .kind = SQL_TOK_WORD, .text = str_of(name) };
	return *name && qp_is(&word, names);
}

/* Whether an argument is data. Others are options, such as a format or a scale, which the binder or DuckDB reads. */
static bool is_data(const json_t *call, size_t i)
{
	const char *name = ast_str(call, "function_name");
	if (is_listed(name, "RAND RANDOM TYPEOF FIELD GREATEST LEAST"))
		return false;
	if (is_listed(name, "NAMED_STRUCT"))
		return i % 2;
	if (is_listed(name, "DATE_TRUNC DATE_PART DATE_DIFF TIMESTAMPADD TIMESTAMPDIFF DATEADD "
	                    "STANDARD_DATEDIFF"))
		return i > 0;
	if (i == 0 || data_get_bool(call, "is_operator", false) ||
	    is_listed(name, "CONCAT CONCAT_WS COALESCE IF IFNULL NULLIF REPLACE LIST_VALUE MAP ROW "
	                    "STRUCT JSON_OBJECT JSON_ARRAY DATEDIFF TIMEDIFF"))
		return true;
	return !plan_constant(ast_argument(call, i), "STRING") &&
	       !is_listed(name, "ROUND DROUND TRUNC TRUNCATE TIME_SLICE DATE_SLICE REGEXP_EXTRACT "
	                        "REGEXP_EXTRACT_ALL STRUCT_EXTRACT ELEMENT_AT STRFTIME");
}

/* Other cells, such as arrays of strings, must not get a template for each combination of types. */
static bool may_meet(const json_t *e)
{
	const char *name = ast_str(e, "function_name");
	if (ast_is(e, "CAST"))
		return is_listed(data_text(e, "type_expr.type_name"), "BOOL BOOLEAN TIME");
	if (!is_listed(name, "LIST_VALUE"))
		return !*name || is_listed(name, "+ - * / % & | ^ << >> COALESCE IF IFNULL NULLIF");
	for (size_t i = 0; i < ast_arg_count(e); i++)
		if (!plan_constant(ast_argument(e, i), "STRING"))
			return true;
	return false;
}

/* Literals share a slot only if they convert to the same types. False: it may be a boolean, which only the binder reads. */
static bool add_conversions(struct split *s, const json_t *constant)
{
	static const enum types_kind kinds[] = { TYPES_BOOLEAN, TYPES_BIGINT, TYPES_DECIMAL,
		                                 TYPES_DOUBLE,  TYPES_DATE,   TYPES_TIME };
	if (!s->meets || !json_object_get(constant, AST_UNTYPED))
		return true;
	const char *text = plan_constant(constant, "STRING");
	(void)buf_adds(&s->shape, ast_untyped_lacks_seconds(text) ? ":" : "");
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		struct types_type type;
		_cleanup_json_ json_t *value = ast_untyped_as(text, types_of(kinds[i]), &type);
		if (value && type.kind == TYPES_BOOLEAN)
			return false;
		if (value)
			(void)buf_addf(&s->shape, "%d,%d,%d;", (int)type.kind, type.precision,
			               type.scale);
	}
	return true;
}

static void split(struct split *s, json_t *v, bool data);

static void split_member(struct split *s, json_t *node, const char *key, bool data)
{
	json_t *value = json_object_get(node, key);
	if (str_starts(str_of(key), "query_"))
		return;
	(void)buf_adds(&s->shape, key);
	if (strcmp(key, "arguments") != 0) {
		bool option = strcmp(key, "type_expr") == 0 || strstr(ast_type(node), "_EXTRACT");
		/* A string constant takes the type of what it is compared with. */
		option |= str_starts(str_of(ast_type(node)), "COMPARE_") &&
		          (json_is_array(value) || plan_constant(value, "STRING"));
		split(s, value, data && !option);
		return;
	}
	DATA_EACH(argument, value)
		split(s, argument, data && is_data(node, argument_at));
	(void)buf_addc(&s->shape, ')');
}

static void split(struct split *s, json_t *v, bool data)
{
	char type[TYPE_NAME];
	const char *key = NULL;
	json_t *value = NULL;
	if (data && ast_is(v, "CONSTANT") && slot_type(v, type) && add_conversions(s, v)) {
		vec_push(&s->slots,
		         (struct slot){ .constant = v,
		                        .untyped = s->meets && json_object_get(v, AST_UNTYPED) });
		(void)buf_addf(&s->shape, "?%s;", type);
		return;
	}
	if (json_is_string(v)) {
		data_json_add_string(&s->shape, data_str(v));
		return;
	}
	const struct plan_function *f =
		ast_is(v, "FUNCTION") ? plan_function(ast_str(v, "function_name")) : NULL;
	s->aggregates |= ast_is(v, "WINDOW") || (f && f->flags & PLAN_FN_AGGREGATE);
	(void)buf_addf(&s->shape, "(%d,%lld", (int)json_typeof(v),
	               (long long)json_integer_value(v));
	DATA_EACH(item, v)
		split(s, item, data);
	const bool outer = s->meets;
	s->meets = *ast_class(v) ? may_meet(v) : outer;
	json_object_foreach(v, key, value) split_member(s, v, key, data);
	s->meets = outer;
	(void)buf_addc(&s->shape, ')');
}

static void template_free(void *p)
{
	struct cell_template *t = p;
	json_decref(t->cell);
	vec_free(&t->slots);
	free(t);
}

static json_t *text_of(const struct slot *slot)
{
	return json_object_get(json_object_get(slot->constant, "literal"), "text");
}

static bool has_invalid_date(const struct split *s)
{
	for (size_t i = 0; i < s->slots.n; i++)
		if (ast_invalid_date(s->slots.v[i].constant))
			return true;
	return false;
}

/* The binder rejects a comparison with an invalid date, but reads only templates. So the first such cell of a shape gets another
 * shape, in which its literals stay constants. */
static void set_invalid_date_apart(const struct column *c, struct split *s)
{
	if (!has_invalid_date(s))
		return;
	autofree char *apart = xasprintf("%s!", buf_cstr(&s->shape));
	if (!map_get(c->templates, apart))
		(void)buf_addc(&s->shape, '!');
}

static bool add_cell(const struct qp *p, struct column *c, json_t *cell, struct split *s)
{
	buf_reset(&s->shape);
	s->slots.n = 0;
	s->meets = true;
	split(s, cell, true);
	if (!p->options->defaults) /* A write checks each conversion when it runs. */
		set_invalid_date_apart(c, s);
	struct cell_template *t = map_get(c->templates, buf_cstr(&s->shape));
	if (s->aggregates || s->shape.overflow || (!t && map_count(c->templates) == TEMPLATES_MAX))
		return false;
	if (!t) {
		t = xcalloc(1, sizeof(*t));
		*t = (struct cell_template){ .number = map_count(c->templates),
			                     .cell = json_incref(cell) };
		for (size_t i = 0; i < s->slots.n; i++)
			vec_push(&t->slots, s->slots.v[i]);
		map_put(c->templates, buf_cstr(&s->shape), t);
	}
	(void)buf_addf(&c->cells, "%c[%zu", c->cells.len ? ',' : '[', t->number);
	for (size_t i = 0; i < s->slots.n; i++) {
		const json_t *text = text_of(&s->slots.v[i]);
		t->slots.v[i].varies |= !json_equal(text, text_of(&t->slots.v[i]));
		(void)buf_addc(&c->cells, ',');
		data_json_add_string(&c->cells, data_str(text));
	}
	return buf_addc(&c->cells, ']') == 0;
}

static json_t *with_slots(struct cell_template *t)
{
	char type[TYPE_NAME];
	for (size_t i = 0; i < t->slots.n; i++)
		if (t->slots.v[i].varies && slot_type(t->slots.v[i].constant, type))
			plan_become(
				t->slots.v[i].constant,
				json_pack("{s:s, s:s, s:I, s:s, s:O*}", "class", "SLOT", "type",
			                  "VALUE_SLOT", "identifier", (json_int_t)i, "value_type",
			                  type, AST_UNTYPED,
			                  t->slots.v[i].untyped ? text_of(&t->slots.v[i]) : NULL));
	return json_incref(t->cell);
}

static json_t *packed_list(struct column *columns, size_t width)
{
	json_t *rows = json_array(), *packed = json_array();
	for (size_t i = 0; i < width; i++) {
		struct column *c = &columns[i];
		const char *shape = NULL;
		void *value = NULL;
		while (json_array_size(rows) < map_count(c->templates)) {
			json_t *row = json_array();
			while (json_array_size(row) < width)
				json_array_append_new(row, ast_new_null());
			json_array_append_new(rows, row);
		}
		for (size_t at = 0; map_next(c->templates, &at, &shape, &value);) {
			struct cell_template *t = value;
			json_array_set_new(json_array_get(rows, t->number), i, with_slots(t));
		}
		(void)buf_addc(&c->cells, ']');
		json_array_append_new(packed,
		                      json_pack("[I,o]", (json_int_t)map_count(c->templates),
		                                json_stringn_nocheck(c->cells.p, c->cells.len)));
	}
	json_t *query = ast_new_values(rows);
	json_object_set_new(json_object_get(query, "from_table"), AST_PACKED, packed);
	return query;
}

static json_t *cell(struct qp *p)
{
	if (!qp_is(qp_peek(p, 1), ", )") || !qp_accept(p, "DEFAULT"))
		return qp_expression(p);
	qp_count(p, 1);
	return json_pack("{s:s, s:s}", "class", QP_DEFAULT, "type", "VALUE_DEFAULT");
}

static json_t *row(struct qp *p)
{
	qp_expect(p, "(");
	if (!p->options->defaults || qp_at(p, ")"))
		return qp_list(p, ")");
	json_t *cells = json_array();
	do
		json_array_append_new(cells, cell(p));
	while (qp_comma(p));
	qp_expect(p, ")");
	return cells;
}

static bool has_next_row(struct qp *p)
{
	return !qp_is_name(qp_peek(p, 1)) && qp_comma(p);
}

/* NULL: the list has an error, or its cells have too little in common. */
static json_t *pack(struct qp *p)
{
	VEC(struct column) columns = { 0 };
	struct split s = { .shape = BUF_INIT(SQL_TEXT_MAX) };
	bool good = true;
	do {
		_cleanup_json_ json_t *cells = row(p);
		for (size_t i = columns.n ? 0 : json_array_size(cells); i > 0; i--)
			vec_push(&columns,
			         ((struct column){ map_new(template_free), BUF_INIT(INT32_MAX) }));
		good = !p->rc && columns.n && json_array_size(cells) == columns.n;
		for (size_t i = 0; good && i < columns.n; i++)
			good = add_cell(p, &columns.v[i], json_array_get(cells, i), &s);
	} while (good && has_next_row(p));
	json_t *query = good ? packed_list(columns.v, columns.n) : NULL;
	for (size_t i = 0; i < columns.n; i++) {
		map_free(columns.v[i].templates);
		buf_free(&columns.v[i].cells);
	}
	vec_free(&columns);
	vec_free(&s.slots);
	buf_free(&s.shape);
	return query;
}

/* Without subqueries, which could hold lists of their own: each level would be parsed twice. */
static bool is_long(const struct sql_token *t)
{
	size_t rows = 0;
	for (int depth = 0; t->kind != SQL_TOK_END && (depth > 0 || qp_is(t, "( ,")); t++) {
		bool opens = qp_is(t, "(");
		if (opens && qp_begins_query(t + 1))
			return false;
		rows += opens && depth == 0;
		depth += opens - qp_is(t, ")");
	}
	return rows >= ROWS_MIN;
}

json_t *qp_values(struct qp *p)
{
	const struct sql_token *first = p->t;
	const size_t nodes = p->nodes;
	json_t *packed = is_long(first) ? pack(p) : NULL;
	if (packed)
		return packed;
	if (!p->rc) {
		p->t = first;
		p->nodes = nodes;
	}
	json_t *rows = json_array();
	do
		json_array_append_new(rows, row(p));
	while (has_next_row(p));
	return ast_new_values(rows);
}
