#include "engine/executor/load/load_value.h"

#include <ctype.h>
#include <math.h>

#include "engine/common/formats/literal.h"
#include "engine/common/formats/typed.h"
#include "engine/common/types/calendar.h"
#include "engine/common/types/json.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/exchange/wide_type.h"
#include "engine/executor/types/sketch.h"
#include "engine/common/types/names.h"
#include "lib/base/map.h"

#define DAY_US 86400000000LL

static int init_nested(struct duck_target *t, struct err *err)
{
	size_t n = t->parts.of.n;
	autofree duckdb_logical_type *types = xcalloc(n, sizeof(duckdb_logical_type));
	autofree const char **names = xcalloc(n, sizeof(char *));
	t->children = xcalloc(n, sizeof(*t->children));
	for (size_t i = 0; i < n; i++) {
		const struct types_part *part = &t->parts.of.v[i];
		if (duck_target_init(&t->children[i], part->type, part->declared, err) < 0)
			return err->code;
		types[i] = t->children[i].logical;
		names[i] = part->name;
	}
	t->logical = t->parts.shape == TYPES_ARRAY ? duckdb_create_list_type(types[0])
	             : t->parts.shape == TYPES_MAP ? duckdb_create_map_type(types[0], types[1])
	                                           : duckdb_create_struct_type(types, names, n);
	return 0;
}

int duck_target_init(struct duck_target *t, const char *type, const char *declared, struct err *err)
{
	struct xchg_column c = { 0 };
	if (xchg_type_parse(type, &c, err) < 0)
		return err->code;
	*t = (struct duck_target){ .type = c.type,
		                   .scale = c.scale,
		                   .width = xchg_width(&c),
		                   .json = types_kind_declared(declared) == TYPES_JSON,
		                   .sketch = types_sketch_stored(type, declared),
		                   .parts = types_split(type, declared) };
	if (xchg_is_decimal256(&c)) {
		t->wide_precision = c.precision;
		t->parts.shape = TYPES_STRUCT;
		vec_push(&t->parts.of,
		         (struct types_part){ .name = xasprintf(TYPES_DECIMAL256_FIELD "%d_%d",
		                                                c.precision, c.scale),
		                              .type = xstrdup("VARCHAR") });
	}
	if (c.type == XCHG_NESTED)
		return init_nested(t, err);
	t->logical = duck_type_new(&c);
	if (c.type == XCHG_DECIMAL) {
		for (int i = 0; i < c.precision; i++)
			t->max = t->max * 10 + 9;
		t->min = -t->max;
	} else if (t->width) {
		bool is_signed = c.type < XCHG_UTINYINT;
		t->max = (__int128)(~(unsigned __int128)0 >> (128 - 8 * t->width + is_signed));
		t->min = is_signed ? -t->max - 1 : 0;
	}
	return 0;
}

void duck_target_release(struct duck_target *t)
{
	for (size_t i = 0; t->children && i < t->parts.of.n; i++)
		duck_target_release(&t->children[i]);
	free(t->children);
	types_parts_clear(&t->parts);
	duckdb_destroy_logical_type(&t->logical);
}

void duck_load_set_valid(const struct duck_target *t, duckdb_vector vector, idx_t row, bool valid)
{
	duckdb_vector_ensure_validity_writable(vector);
	duckdb_validity_set_row_validity(duckdb_vector_get_validity(vector), row, valid);
	for (size_t i = 0; t->parts.shape == TYPES_STRUCT && i < t->parts.of.n; i++)
		duck_load_set_valid(&t->children[i], duckdb_struct_vector_get_child(vector, i), row,
		                    valid);
}

/* == scalars ================================================================================================= */
static enum types_fit place_time(const struct duck_conversion *c, bool date,
                                 struct types_timestamp time, __int128 *ret)
{
	if (time.zoned && (!date || c->instants)) {
		time.micros -= time.offset * 1000000LL;
		if (!data_zone_convert(&(struct data_zone){ 0 }, &c->zone, &time.micros) ||
		    !types_is_moment(time.micros))
			return TYPES_INVALID;
	}
	*ret = date ? time.micros / DAY_US - (time.micros % DAY_US < 0) : time.micros;
	return date && time.micros % DAY_US ? TYPES_TRUNCATED : TYPES_EXACT;
}

static enum types_fit parse_time(const struct duck_conversion *c, bool date, struct str text,
                                 __int128 *ret)
{
	int64_t days, micros;
	if (c->epoch_numbers && str_to_i64(text, &days) == 0) {
		*ret = days;
		return date && !__builtin_mul_overflow(days, DAY_US, &micros) &&
		                       types_is_moment(micros)
		               ? TYPES_EXACT
		               : TYPES_INVALID;
	}
	struct types_timestamp time;
	enum types_fit fit = types_fit_timestamp(text, &time);
	if (fit == TYPES_INVALID)
		return fit;
	const enum types_fit placed = place_time(c, date, time, ret);
	return placed > fit ? placed : fit;
}

static enum types_fit put_number(const struct duck_target *t, void *to, __int128 number,
                                 enum types_fit fit)
{
	if (t->width == 8)
		*(int64_t *)to = (int64_t)number;
	else if (t->width == 4)
		*(int32_t *)to = (int32_t)number;
	else
		memcpy(to, &number, t->width);
	return number < t->min || number > t->max ? TYPES_INVALID : fit;
}

static enum types_fit put_fixed(struct duck_conversion *c, const struct duck_target *t, void *to,
                                struct str text)
{
	__int128 number = 0;
	double real = 0;
	enum types_fit fit;
	switch (t->type) {
	case XCHG_BOOLEAN:
		return types_fit_bool(text, to);
	case XCHG_DOUBLE:
		return types_fit_double(text, to);
	case XCHG_FLOAT:
		fit = types_fit_double(text, &real);
		*(float *)to = (float)real;
		return isinf((float)real) ? TYPES_INVALID : fit;
	case XCHG_DATE:
	case XCHG_TIMESTAMP:
		fit = parse_time(c, t->type == XCHG_DATE, text, &number);
		break;
	default:
		fit = types_fit_scaled(text, t->scale, true, &number);
	}
	return put_number(t, to, number, fit);
}

/* A value of another kind than the column's, or one that it cannot hold exactly, is cast like its text. */
static enum types_fit put_typed_fixed(struct duck_conversion *c, const struct duck_target *t,
                                      void *to, struct str value)
{
	const enum typed_kind kind = typed_kind(value);
	const struct str content = typed_content(value);
	struct types_timestamp time = { .zoned = kind == TYPED_INSTANT };
	__int128 number = 0;
	switch (t->type) {
	case XCHG_BOOLEAN:
		if (kind != TYPED_BOOLEAN)
			break;
		*(bool *)to = *content.p != 0;
		return TYPES_EXACT;
	case XCHG_DOUBLE:
	case XCHG_FLOAT:
		if (kind != TYPED_REAL || content.len != t->width || !isfinite(typed_real(value)))
			break;
		memcpy(to, content.p, t->width);
		return TYPES_EXACT;
	case XCHG_DATE:
	case XCHG_TIMESTAMP: {
		if (!typed_micros(value, &time.micros) || !types_is_moment(time.micros))
			break;
		const enum types_fit fit = place_time(c, t->type == XCHG_DATE, time, &number);
		return put_number(t, to, number, fit);
	}
	default:
		if (typed_scaled(value, t->scale, &number))
			return put_number(t, to, number, TYPES_EXACT);
	}
	return put_fixed(c, t, to, typed_text(value, &c->text));
}

bool duck_is_utf8(struct str text)
{
	uint64_t bits = 0, word;
	size_t i = 0;
	for (; i + 8 <= text.len; i += 8) {
		memcpy(&word, text.p + i, 8);
		bits |= word;
	}
	for (; i < text.len; i++)
		bits |= (uint8_t)text.p[i];
	duckdb_error_data error =
		bits & 0x8080808080808080 ? duckdb_valid_utf8_check(text.p, text.len) : NULL;
	if (!error)
		return true;
	duckdb_destroy_error_data(&error);
	return false;
}

static enum types_fit put_string(struct duck_conversion *c, const struct duck_target *t,
                                 const struct duck_slot *slot, struct str text)
{
	duckdb_string_t *to = (duckdb_string_t *)(void *)slot->data + slot->row;
	if (t->max_bytes && text.len > t->max_bytes) {
		c->exceeded = t->max_bytes;
		return TYPES_INVALID;
	}
	if (t->type == XCHG_VARCHAR && !duck_is_utf8(text)) {
		c->not_utf8 = true;
		return TYPES_INVALID;
	}
	if (text.len > sizeof(to->value.inlined.inlined)) {
		duckdb_unsafe_vector_assign_string_element_len(slot->vector, slot->row, text.p,
		                                               text.len);
		return TYPES_EXACT;
	}
	*to = (duckdb_string_t){ .value.inlined = { .length = (uint32_t)text.len } };
	memcpy(to->value.inlined.inlined, text.p, text.len);
	return TYPES_EXACT;
}

static bool is_hex(struct str text)
{
	for (size_t i = 0; i < text.len; i++)
		if (!isxdigit((uint8_t)text.p[i]))
			return false;
	return text.len % 2 == 0;
}

/* Decodes a hexadecimal CSV field, and \xHH in any other text. */
static struct str binary_of(struct str text, bool csv, struct buf *out)
{
	bool hex = csv && is_hex(text);
	buf_reset(out);
	for (const char *p = text.p, *end = p + text.len; p < end;) {
		bool escape = end - p >= 4 && *p == '\\' && p[1] == 'x' &&
		              is_hex((struct str){ p + 2, 2 });
		p += escape ? 4 : hex ? 2 : 1;
		(void)buf_addc(
			out, (char)(escape || hex ? strtol((char[]){ p[-2], p[-1], '\0' }, NULL, 16)
		                                  : p[-1]));
	}
	return buf_str(out);
}

/* Connectors send documents as JSON strings. Any other string stays one, even if it looks like a number. */
static enum types_fit put_json(struct duck_conversion *c, const struct duck_target *t,
                               const struct duck_slot *slot, struct str value, struct str text)
{
	buf_reset(&c->json);
	if (!(str_starts(text, "{") || str_starts(text, "[")) ||
	    !types_json_normal(text, &c->json)) {
		buf_reset(&c->json);
		if (!types_json_parse(value, &c->json))
			return TYPES_INVALID;
	}
	return put_string(c, t, slot, buf_str(&c->json));
}

static enum types_fit put_sketch(struct duck_conversion *c, const struct duck_target *t,
                                 const struct duck_slot *slot, struct str given)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(DUCK_SKETCH_MAX);
	c->bad_sketch = !duck_sketch_import(t->sketch, given, &bytes);
	return c->bad_sketch ? TYPES_INVALID : put_string(c, t, slot, buf_str(&bytes));
}

/* == arrays, maps and structs ================================================================================ */
struct items {
	struct str rest;
	enum duck_encoding encoding; /* DUCK_LITERAL or DUCK_TYPED */
};

static bool open_items(struct items *all, bool array)
{
	if (all->encoding == DUCK_LITERAL)
		return literal_open(all->rest, array ? "[]" : "{}", &all->rest);
	const enum typed_kind kind = typed_kind(all->rest);
	all->rest = typed_content(all->rest);
	return kind == (array ? TYPED_ARRAY : TYPED_RECORD);
}

static inline bool next_item(struct items *all, struct str *key, struct str *value)
{
	return all->encoding == DUCK_TYPED ? typed_next(&all->rest, key, value)
	                                   : literal_next(&all->rest, key, value);
}

static bool put_child(struct duck_conversion *c, const struct duck_target *t, duckdb_vector vector,
                      idx_t row, struct str value, enum duck_encoding encoding)
{
	const struct duck_slot slot = {
		vector, t->parts.shape == TYPES_STRUCT ? NULL : duckdb_vector_get_data(vector), row
	};
	return duck_load_put(c, t, &slot, value, encoding);
}

static enum types_fit put_struct(struct duck_conversion *c, const struct duck_target *t,
                                 const struct duck_slot *slot, struct items all)
{
	size_t n = t->parts.of.n;
	autofree struct str *values = xcalloc(n, sizeof(*values));
	enum types_fit fit = TYPES_EXACT;
	struct str key, value;
	while (next_item(&all, &key, &value)) {
		size_t i = 0;
		key = all.encoding == DUCK_TYPED ? typed_content(key) : literal_text(key, &c->text);
		while (i < n && !str_caseeqs(key, t->parts.of.v[i].name))
			i++;
		if (i < n && !values[i].p)
			values[i] = value;
		else
			fit = TYPES_TRUNCATED;
	}
	for (size_t i = 0; i < n; i++)
		(void)put_child(c, &t->children[i], duckdb_struct_vector_get_child(slot->vector, i),
		                slot->row, values[i], all.encoding);
	return all.rest.len ? TYPES_INVALID : fit;
}

/* Keys are compared after conversion: "1" and "01" are the same integer. */
static char *key_identity(const struct duck_target *t, duckdb_vector keys, idx_t row)
{
	void *data = duckdb_vector_get_data(keys);
	struct str bytes = { (char *)data + row * t->width, t->width };
	if (!t->width) {
		duckdb_string_t *s = (duckdb_string_t *)data + row;
		bytes = (struct str){ duckdb_string_t_data(s), duckdb_string_t_length(*s) };
	}
	char *name = xcalloc(bytes.len + 1, 2);
	for (size_t i = 0; i < 2 * bytes.len; i++)
		name[i] = (char)('a' + ((uint8_t)bytes.p[i / 2] >> i % 2 * 4 & 15));
	return name;
}

/* Returns the number of entries. NULL keys are dropped, and the last value of a repeated key wins. */
static idx_t put_entries(struct duck_conversion *c, const struct duck_target *t,
                         duckdb_vector entries, duckdb_list_entry room, struct items all)
{
	duckdb_vector keys = duckdb_struct_vector_get_child(entries, 0);
	_cleanup_(map_freep) struct map *seen = map_new(NULL);
	autofree struct str *values = xcalloc(room.length + 1, sizeof(*values));
	struct str key, value;
	idx_t n = 0;
	while (t->children->type != XCHG_NESTED && next_item(&all, &key, &value)) {
		if (!put_child(c, t->children, keys, room.offset + n, key, all.encoding)) {
			duck_load_set_valid(t->children, keys, room.offset + n, true);
			continue;
		}
		autofree char *name = key_identity(t->children, keys, room.offset + n);
		struct str *place = map_get(seen, name);
		if (!place)
			map_put(seen, name, place = &values[n++]);
		*place = value;
	}
	for (idx_t i = 0; i < n; i++)
		(void)put_child(c, &t->children[1], duckdb_struct_vector_get_child(entries, 1),
		                room.offset + i, values[i], all.encoding);
	return n;
}

static enum types_fit put_nested(struct duck_conversion *c, const struct duck_target *t,
                                 const struct duck_slot *slot, struct str whole,
                                 enum duck_encoding encoding)
{
	bool array = t->parts.shape == TYPES_ARRAY;
	struct items items = { whole, encoding }, counted;
	struct str key, value;
	if (!open_items(&items, array))
		return TYPES_INVALID;
	if (t->parts.shape == TYPES_STRUCT)
		return put_struct(c, t, slot, items);
	duckdb_list_entry list = { duckdb_list_vector_get_size(slot->vector), 0 };
	for (counted = items; next_item(&counted, array ? NULL : &key, &value);)
		list.length++;
	idx_t given = list.length;
	if (counted.rest.len ||
	    duckdb_list_vector_reserve(slot->vector, list.offset + given) == DuckDBError)
		return TYPES_INVALID;
	duckdb_vector child = duckdb_list_vector_get_child(slot->vector);
	for (idx_t i = 0; array && next_item(&items, NULL, &value); i++)
		(void)put_child(c, t->children, child, list.offset + i, value, encoding);
	if (!array)
		list.length = put_entries(c, t, child, list, items);
	(void)duckdb_list_vector_set_size(slot->vector, list.offset + list.length);
	((duckdb_list_entry *)(void *)slot->data)[slot->row] = list;
	return list.length < given ? TYPES_TRUNCATED : TYPES_EXACT;
}

static enum types_fit put_decimal256(struct duck_conversion *c, const struct duck_target *t,
                                     const struct duck_slot *slot, struct str text)
{
	struct types_big v;
	char own[TYPES_BIG_TEXT];
	enum types_fit fit = types_big_fit(text, t->wide_precision, t->scale, &v);
	if (fit != TYPES_INVALID)
		(void)put_nested(c, t, slot, types_big_pack(&v, t->wide_precision, own),
		                 DUCK_LITERAL);
	return fit;
}

/* == any value =============================================================================================== */
static enum types_fit put_other(struct duck_conversion *c, const struct duck_target *t,
                                const struct duck_slot *slot, struct str value, struct str text,
                                enum duck_encoding encoding)
{
	if (t->wide_precision)
		return put_decimal256(c, t, slot, text);
	if (t->json)
		return put_json(c, t, slot, value, text);
	if (t->type == XCHG_BLOB)
		return (t->sketch ? put_sketch : put_string)(
			c, t, slot,
			encoding == DUCK_BYTES ? text
					       : binary_of(text, encoding == DUCK_CSV, &c->json));
	if (t->type != XCHG_NESTED)
		return TYPES_INVALID;
	if (!literal_is_quoted(value))
		return put_nested(c, t, slot, value, DUCK_LITERAL);
	_cleanup_buf_ struct buf own = BUF_INIT(c->text.max); /* the items reuse c->text */
	return put_nested(c, t, slot, literal_text(value, &own), DUCK_LITERAL);
}

static enum types_fit put_typed(struct duck_conversion *c, const struct duck_target *t,
                                const struct duck_slot *slot, struct str value)
{
	const enum typed_kind kind = typed_kind(value);
	const bool nested = kind == TYPED_ARRAY || kind == TYPED_RECORD;
	if (t->width)
		return put_typed_fixed(c, t, slot->data + slot->row * t->width, value);
	if (nested && t->type == XCHG_NESTED && !t->wide_precision)
		return put_nested(c, t, slot, value, DUCK_TYPED);
	_cleanup_buf_ struct buf own = BUF_INIT(c->text.max);
	const struct str text = typed_text(value, &c->text);
	if (t->json && !nested && kind != TYPED_DOCUMENT)
		typed_add_json(&own, value);
	else if (t->escapes && kind == TYPED_BYTES && !duck_is_utf8(text))
		typed_add_escaped(&own, text);
	value = own.len ? buf_str(&own) : text;
	return t->type == XCHG_VARCHAR && !t->json
	               ? put_string(c, t, slot, value)
	               : put_other(c, t, slot, value, text,
	                           kind == TYPED_BYTES ? DUCK_BYTES : DUCK_TEXT);
}

/* For a value that did not convert. */
static bool is_decimal_overflow(const struct duck_target *t, struct str text)
{
	double number;
	return (t->type == XCHG_DECIMAL || t->wide_precision) &&
	       str_to_double(str_trim(text), &number) == 0;
}

bool duck_load_put(struct duck_conversion *c, const struct duck_target *t,
                   const struct duck_slot *slot, struct str value, enum duck_encoding encoding)
{
	/* Normalization removes a document's white space anyway. */
	bool document = t->json && value.len && *value.p == '{';
	struct str text = value.p && encoding == DUCK_LITERAL && !document
	                          ? literal_text(value, &c->text)
	                          : value;
	enum types_fit fit = TYPES_EXACT;
	if (encoding == DUCK_TYPED) {
		if (typed_kind(value) != TYPED_NULL)
			fit = put_typed(c, t, slot, value);
		if (typed_kind(value) == TYPED_NULL || fit == TYPES_INVALID)
			text = typed_text(value, &c->text);
	} else if (text.p && encoding == DUCK_NATIVE)
		memcpy(slot->data + slot->row * t->width, text.p, t->width);
	else if (text.p)
		fit = t->width ? put_fixed(c, t, slot->data + slot->row * t->width, text)
		      : t->type == XCHG_VARCHAR && !t->json
		              ? put_string(c, t, slot, text)
		              : put_other(c, t, slot, value, text, encoding);
	if (fit > c->fit)
		c->fit = fit;
	if (text.p && fit != TYPES_INVALID)
		return true;
	c->decimal_overflow |= text.p && is_decimal_overflow(t, text);
	duck_load_set_valid(t, slot->vector, slot->row, false);
	return false;
}

void duck_load_put_zero(struct duck_conversion *c, const struct duck_target *t,
                        const struct duck_slot *slot)
{
	static const char zeros[16];
	const char *empty = t->wide_precision               ? "0"
	                    : t->parts.shape == TYPES_ARRAY ? "[]"
	                    : t->type == XCHG_NESTED        ? "{}"
	                                                    : zeros;
	duck_load_set_valid(t, slot->vector, slot->row, true);
	(void)duck_load_put(c, t, slot, str_of(empty), t->width ? DUCK_NATIVE : DUCK_TEXT);
}
