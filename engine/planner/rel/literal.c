/* Reads the constants of a plan. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/common/exchange/format.h"
#include "engine/planner/rel/rel_priv.h"
#include "engine/common/types/names.h"
#include "lib/base/str.h"

int rel_unknown(struct rel_reader *r, const char *what, const char *name)
{
	(void)snprintf(r->why, r->why_size, "%s %s", what, name);
	return REL_UNKNOWN;
}

/* A half of a 128-bit value: text where it does not fit int64. */
static uint64_t half(const json_t *value, const char *key)
{
	const json_t *j = rel_key(value, key);
	return json_is_string(j) ? strtoull(json_string_value(j), NULL, 10)
	                         : (uint64_t)json_integer_value(j);
}

/* The bytes of the value as the exchange format has them, whose text form then serves. */
static bool bytes_of(const json_t *value, const struct xchg_column *c, uint8_t out[16])
{
	double real = json_is_string(value)
	                      ? strtod(json_string_value(value), NULL) /* Infinity, NaN */
	                      : json_number_value(value);
	float single = (float)real;
	if (c->type == XCHG_DOUBLE || c->type == XCHG_FLOAT) {
		memcpy(out, c->type == XCHG_FLOAT ? (void *)&single : (void *)&real, xchg_width(c));
		return json_is_number(value) || json_is_string(value);
	}
	uint64_t low = (uint64_t)json_integer_value(value);
	uint64_t high = json_integer_value(value) < 0 ? UINT64_MAX : 0;
	if (json_is_object(value)) {
		low = half(value, "lower");
		high = half(value, "upper");
	} else if (json_is_string(value)) { /* a UBIGINT beyond int64 */
		low = strtoull(json_string_value(value), NULL, 10);
	}
	memcpy(out, &low, sizeof(low));
	memcpy(out + 8, &high, sizeof(high));
	return !json_is_real(value);
}

static const struct rel_expr *interval(struct rel_query *q, const json_t *v)
{
	char text[112];
	(void)snprintf(text, sizeof(text), "%lld months %lld days %lld microseconds",
	               (long long)json_integer_value(rel_key(v, "months")),
	               (long long)json_integer_value(rel_key(v, "days")),
	               (long long)json_integer_value(rel_key(v, "micros")));
	return rel_new_constant(q, "INTERVAL", text);
}

static int exchanged(struct rel_reader *r, const json_t *value, const char *type,
                     const struct rel_expr **ret)
{
	_cleanup_buf_ struct buf text = BUF_INIT(256);
	struct xchg_column c = { 0 };
	struct err err = ERR_INIT;
	uint8_t bytes[16];
	if (xchg_type_parse(type, &c, &err) < 0 || xchg_width(&c) == 0 ||
	    !bytes_of(value, &c, bytes))
		return rel_unknown(r, "a constant of type", type);
	const struct xchg_vector v = { .data = bytes };
	(void)xchg_cell_text(&c, &v, 0, &text);
	/* DuckDB writes years before 1 in another way. */
	bool dated = c.type == XCHG_DATE || c.type == XCHG_TIMESTAMP;
	if (dated && (buf_cstr(&text)[0] == '-' || strncmp(buf_cstr(&text), "0000", 4) == 0))
		return rel_unknown(r, "a date", "before the year 1");
	*ret = rel_new_constant(r->q, type, buf_cstr(&text));
	return 0;
}

static int typed(struct rel_reader *r, const json_t *value, const json_t *of,
                 const struct rel_expr **ret);

/* A map is a list of entries. */
static int nested(struct rel_reader *r, const json_t *items, const json_t *of,
                  const struct rel_expr **ret)
{
	struct rel_query *q = r->q;
	bool fields = rel_is(of, "id", "STRUCT");
	struct rel_exprs all = { 0 };
	const char *name;
	for (size_t i = 0; i < json_array_size(items); i++) {
		const struct rel_expr *item = NULL;
		int rc = typed(r, json_array_get(items, i), rel_item_type(of, i, &name), &item);
		if (rc != 0)
			return rc;
		if (fields)
			item = rel_expr_new(q, (struct rel_expr){ .kind = REL_EXPR_FIELD,
			                                          .name = name,
			                                          .args = REL_ARGS(item) });
		rel_exprs_push(q, &all, item);
	}
	const struct rel_expr *e = rel_new_list(q, fields ? REL_EXPR_STRUCT : REL_EXPR_LIST, all);
	if (rel_is(of, "id", "MAP")) {
		autofree char *list =
			xasprintf("%s[]", rel_type_name(r, rel_item_type(of, 0, &name)));
		e = rel_new_cast(q, e, rel_strndup(q, list, strlen(list)), REL_POSTFIX);
		e = rel_new_call(q, "map_from_entries", REL_ARGS(e));
	}
	*ret = rel_new_cast(q, e, rel_type_name(r, of), REL_POSTFIX);
	return 0;
}

static int typed(struct rel_reader *r, const json_t *value, const json_t *of,
                 const struct rel_expr **ret)
{
	const char *type = rel_is_json(of) ? "JSON" : rel_type_name(r, of);
	const json_t *v = rel_key(value, "value");
	if (!type)
		return rel_unknown(r, "a constant of type", rel_key_text(of, "id"));
	if (json_is_true(rel_key(value, "is_null"))) {
		*ret = rel_new_constant(r->q, type, NULL);
	} else if (rel_is(of, "id", "LIST") || rel_is(of, "id", "MAP") ||
	           rel_is(of, "id", "STRUCT")) {
		return nested(r, rel_key(v, "children"), of, ret);
	} else if ((rel_is(of, "id", "VARCHAR") || rel_is(of, "id", "BLOB")) && json_is_string(v)) {
		if (strlen(json_string_value(v)) != json_string_length(v))
			return rel_unknown(r, "a string", "with a NUL character");
		*ret = rel_new_constant(r->q, type, json_string_value(v));
	} else if (types_kind_of(type) == TYPES_BOOLEAN) {
		*ret = rel_new_constant(r->q, type, json_is_true(v) ? "TRUE" : "FALSE");
	} else if (strcmp(type, "INTERVAL") == 0 && json_is_object(v)) {
		*ret = interval(r->q, v);
	} else {
		return exchanged(r, v, type, ret);
	}
	return 0;
}

int rel_literal(struct rel_reader *r, const json_t *value, const struct rel_expr **ret)
{
	return typed(r, value, rel_key(value, "type"), ret);
}
