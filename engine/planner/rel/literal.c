/* Constants of a plan as SQL. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/common/exchange/format.h"
#include "engine/planner/rel/rel_priv.h"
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
	double real = json_number_value(value);
	float single = (float)real;
	if (c->type == XCHG_DOUBLE || c->type == XCHG_FLOAT) {
		memcpy(out, c->type == XCHG_FLOAT ? (void *)&single : (void *)&real, xchg_width(c));
		return json_is_number(value);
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

static void interval(const json_t *v, struct rel_text *out)
{
	char text[96];
	(void)snprintf(text, sizeof(text), "'%lld months %lld days %lld microseconds'::INTERVAL",
	               (long long)json_integer_value(rel_key(v, "months")),
	               (long long)json_integer_value(rel_key(v, "days")),
	               (long long)json_integer_value(rel_key(v, "micros")));
	rel_text_add(out, text);
}

static int exchanged(struct rel_reader *r, const json_t *value, const char *type,
                     struct rel_text *out)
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
	rel_text_quote(out, buf_cstr(&text), text.len);
	rel_text_add(out, "::");
	rel_text_add(out, type);
	return 0;
}

static int typed(struct rel_reader *r, const json_t *value, const json_t *of, struct rel_text *out);

/* A map is a list of entries. */
static int nested(struct rel_reader *r, const json_t *items, const json_t *of, struct rel_text *out)
{
	bool fields = rel_is(of, "id", "STRUCT"), entries = rel_is(of, "id", "MAP");
	const char *name;
	int rc = 0;
	rel_text_add(out, fields ? "{" : entries ? "map_from_entries([" : "[");
	for (size_t i = 0; rc == 0 && i < json_array_size(items); i++) {
		const json_t *type = rel_item_type(of, i, &name);
		rel_text_add(out, i ? ", " : "");
		if (fields) {
			rel_text_quote(out, name, strlen(name));
			rel_text_add(out, ": ");
		}
		rc = typed(r, json_array_get(items, i), type, out);
	}
	if (entries) {
		rel_text_add(out, "]::");
		rel_text_add(out, rel_type_name(r, rel_item_type(of, 0, &name)));
	}
	rel_text_add(out, fields ? "}::" : entries ? "[])::" : "]::");
	rel_text_add(out, rel_type_name(r, of));
	return rc;
}

static int typed(struct rel_reader *r, const json_t *value, const json_t *of, struct rel_text *out)
{
	const char *type = rel_is_json(of) ? "JSON" : rel_type_name(r, of);
	const json_t *v = rel_key(value, "value");
	if (!type)
		return rel_unknown(r, "a constant of type", rel_key_text(of, "id"));
	if (json_is_true(rel_key(value, "is_null"))) {
		rel_text_add(out, "NULL::");
		rel_text_add(out, type);
		return 0;
	}
	if (rel_is(of, "id", "LIST") || rel_is(of, "id", "MAP") || rel_is(of, "id", "STRUCT"))
		return nested(r, rel_key(v, "children"), of, out);
	if ((rel_is(of, "id", "VARCHAR") || rel_is(of, "id", "BLOB")) && json_is_string(v)) {
		rel_text_quote(out, json_string_value(v), json_string_length(v));
		if (strcmp(type, "VARCHAR") != 0)
			(void)buf_addf(&out->sql, "::%s", type);
		return 0;
	}
	if (strcmp(type, "BOOLEAN") == 0) {
		rel_text_add(out, json_is_true(v) ? "TRUE" : "FALSE");
		return 0;
	}
	if (strcmp(type, "INTERVAL") == 0 && json_is_object(v)) {
		interval(v, out);
		return 0;
	}
	return exchanged(r, v, type, out);
}

int rel_literal(struct rel_reader *r, const json_t *value, struct rel_text *out)
{
	return typed(r, value, rel_key(value, "type"), out);
}
