/* Where Trino's rules depend on types: the calls that engine/parser/trino leaves to be decided here. */
#include "engine/common/types/parts.h"
#include "engine/planner/bind/typed.h"
#include "engine/planner/bind/typed_time.h"
#include "engine/common/types/decimal256.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "lib/data/json.h"

struct call {
	struct typed *t;
	json_t *a, *b; /* a rule takes them over */
	struct types_type x, y, result;
};

static bool is_array(struct types_type t)
{
	return bind_typed_shape(t) == TYPES_ARRAY;
}

static bool is_of(struct types_type t, struct str class)
{
	return str_eqs(class, "array") ? is_array(t)
	       : str_eqs(class, "map") ? bind_typed_shape(t) == TYPES_MAP
	       : str_eqs(class, "fraction")
	               ? (types_is_numeric(t) || types_is_decimal(t)) && !types_is_integer(t)
	       : str_eqs(class, "json")
	               ? t.kind == TYPES_JSON
	               : t.kind == (str_eqs(class, "date") ? TYPES_DATE : TYPES_VARBINARY);
}

static json_t *cast_to(struct call *c, json_t *e, struct types_type to)
{
	char name[32];
	types_print(c->result = to, name, sizeof(name));
	return ast_new_cast(e, name);
}

static json_t *tried(json_t *e, const char *type)
{
	json_t *cast = ast_new_cast(e, type);
	json_object_set_new(cast, "try_cast", json_true());
	return cast;
}

static json_t *arithmetic_call(struct call *c, const char *op)
{
	json_t *e = ast_new_operator(op, c->a, c->b);
	c->result = bind_typed_arithmetic(c->t, e, (struct types_type[]){ c->x, c->y });
	return e;
}

/* DuckDB's // is Trino's / for what is no decimal. */
static json_t *divide(struct call *c)
{
	bool integers = types_is_integer(c->x) && types_is_integer(c->y);
	if (c->x.kind == TYPES_UNKNOWN || c->y.kind == TYPES_UNKNOWN)
		return ast_new_operator("//", c->a, ast_new_call2("nullif", c->b, ast_new_int(0)));
	json_t *e = arithmetic_call(c, integers ? "//" : "/");
	const struct types_type quotient = c->result;
	const int scale = c->x.scale > c->y.scale ? c->x.scale : c->y.scale;
	if (quotient.kind == TYPES_DECIMAL256) {
		c->result = types_decimal256(quotient.precision, scale);
		plan_convert(e, quotient, c->result);
	}
	bool decimal =
		quotient.kind == TYPES_DECIMAL && types_is_exact(c->x) && types_is_exact(c->y);
	return decimal ? cast_to(c, e, types_decimal(TYPES_DECIMAL_MAX, scale)) : e;
}

static json_t *shift(struct call *c, const char *op)
{
	if (types_is_time(c->x) && types_is_time(c->y)) {
		c->result = types_of(TYPES_INTERVAL);
		return ast_new_operator(op, ast_new_cast(c->a, "TIMESTAMP"),
		                        ast_new_cast(c->b, "TIMESTAMP"));
	}
	json_t *e = arithmetic_call(c, op);
	bool day = (c->x.kind == TYPES_DATE || c->y.kind == TYPES_DATE) &&
	           c->result.kind == TYPES_DATETIME;
	return day ? cast_to(c, e, types_of(TYPES_DATE)) : e;
}

static json_t *plus(struct call *c)
{
	return shift(c, "+");
}

static json_t *minus(struct call *c)
{
	return shift(c, "-");
}

static json_t *as_array(json_t *e, struct types_type own, struct types_type other)
{
	bool item = is_array(other) && own.kind != TYPES_UNKNOWN && own.kind != TYPES_NULL;
	return item ? ast_new_call1("list_pack", e) : e;
}

static json_t *concat(struct call *c)
{
	c->result = is_array(c->y) || c->x.kind <= TYPES_NULL ? c->y : c->x;
	c->result = is_array(c->x) ? c->x : c->result;
	return ast_new_operator("||", as_array(c->a, c->x, c->y), as_array(c->b, c->y, c->x));
}

/* a, with the type that Trino takes from b. */
static json_t *like(struct call *c)
{
	json_decref(c->b);
	c->result = c->x;
	return c->y.kind == TYPES_DATE || c->y.kind == TYPES_DOUBLE || types_is_integer(c->y)
	               ? cast_to(c, c->a, c->y)
	               : c->a;
}

static json_t *scaled(struct call *c)
{
	json_decref(c->b);
	c->result = c->x;
	return c->y.kind == TYPES_DECIMAL ? cast_to(c, c->a, c->y) : c->a;
}

static json_t *text(struct call *c)
{
	c->result = types_of(TYPES_VARCHAR);
	if (c->x.kind == TYPES_DECIMAL256)
		plan_convert(c->a, c->x, c->result);
	else if (types_has_decimal256(c->x))
		(void)bind_typed_narrow(c->t, c->a, c->x);
	if (c->x.kind == TYPES_DATETIME)
		return ast_new_call2("strftime", c->a, ast_new_string("%Y-%m-%d %H:%M:%S.%g"));
	return c->x.kind == TYPES_JSON
	               ? ast_new_call2("json_extract_string", c->a, ast_new_string("$"))
	               : ast_new_cast(c->a, "VARCHAR");
}

static json_t *json(struct call *c)
{
	if (types_has_decimal256(c->x))
		(void)bind_typed_narrow(c->t, c->a, c->x);
	return tried(c->a, "JSON");
}

static json_t *utc(struct call *c)
{
	return cast_to(c, tried(c->a, "TIMESTAMPTZ"), types_of(TYPES_DATETIME));
}

static json_t *interval(struct call *c)
{
	return cast_to(c, c->a, types_of(TYPES_INTERVAL));
}

/* The state has another type than the items, so its function is left to DuckDB. */
static int reduce(struct typed *t, json_t *e)
{
	struct types_type type;
	int rc = bind_typed_expr(t, ast_argument(e, 0), &type);
	if (rc == 0 && ast_is(ast_argument(e, 1), "LAMBDA"))
		rc = bind_typed_lambda(t, ast_argument(e, 1), types_of(TYPES_UNKNOWN), true, &type);
	json_object_set_new(e, "function_name", json_string("list_reduce"));
	return rc < 0 ? rc : bind_typed_expr(t, ast_argument(e, 2), &type);
}

int bind_typed_trino(struct typed *t, json_t *e, struct types_type *ret)
{
	static const struct {
		const char *name;
		json_t *(*rule)(struct call *c);
	} rules[] = { { "trino_divide", divide }, { "trino_plus", plus },
		      { "trino_minus", minus },   { "trino_concat", concat },
		      { "trino_like", like },     { "trino_scaled", scaled },
		      { "trino_text", text },     { "trino_json", json },
		      { "trino_utc", utc },       { "trino_interval", interval } };
	struct call c = { .t = t, .a = ast_argument(e, 0), .b = ast_argument(e, 1) };
	if (data_is(e, "function_name", "trino_reduce"))
		return reduce(t, e);
	int rc = bind_typed_expr(t, c.a, &c.x);
	if (rc == 0 && c.b)
		rc = bind_typed_expr(t, c.b, &c.y);
	if (rc < 0)
		return rc;
	c.x = bind_time_as_text(t, c.a, c.x);
	c.y = bind_time_as_text(t, c.b, c.y);
	for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
		if (!data_is(e, "function_name", rules[i].name))
			continue;
		json_incref(c.a);
		json_incref(c.b);
		plan_become(e, rules[i].rule(&c));
		*ret = c.result;
		return 0;
	}
	plan_become(e, ast_arg(e, is_of(c.x, str_of(plan_constant(c.b, "STRING")))
	                                  ? 2
	                                  : 3)); /* trino_if */
	return bind_typed_expr(t, e, ret);
}
