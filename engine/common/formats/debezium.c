#include "engine/common/formats/debezium.h"

#include <errno.h>

#include "engine/common/formats/literal.h"
#include "engine/common/formats/logical.h"
#include "engine/common/formats/typed.h"
#include "lib/base/mem.h"
#include "lib/data/base64.h"

#define UNAVAILABLE "__debezium_unavailable_value"
#define UNAVAILABLE_UUID "b68a35a7-17ad-35b3-af2a-ae46edb4545a" /* named after it */

void debezium_release(struct debezium *d)
{
	free(d->text);
	json_decref(d->schema);
	*d = (struct debezium){ 0 };
}

/* Empty if absent. */
static struct str member(struct str object, const char *name)
{
	struct str rest = STR_LIT(""), key, value;
	(void)literal_open(object, "{}", &rest);
	while (literal_next(&rest, &key, &value))
		if (key.len >= 2 && str_eqs((struct str){ key.p + 1, key.len - 2 }, name))
			return value;
	return STR_LIT("");
}

/* Members usually come in the schema's order, so the search begins at their position. */
static const json_t *field_schema(const json_t *schema, struct str key, size_t position)
{
	_cleanup_buf_ struct buf scratch = BUF_INIT(JSON_TEXT_MAX);
	const struct str name = literal_text(key, &scratch);
	const json_t *fields = json_object_get(schema, "fields");
	for (size_t i = 0, n = json_array_size(fields); name.p && i < n; i++) {
		const json_t *field = json_array_get(fields, (position + i) % n);
		if (str_eq(data_str(json_object_get(field, "field")), name))
			return field;
	}
	return json_object_get(schema, "values"); /* of a map */
}

/* With a scale, the bytes are a decimal. */
static bool add_base64(struct str value, const struct str *scale, struct buf *out)
{
	_cleanup_buf_ struct buf scratch = BUF_INIT(JSON_TEXT_MAX), bytes = BUF_INIT(JSON_TEXT_MAX);
	int64_t places;
	if (!str_starts(value, "\"") ||
	    data_base64_decode(literal_text(value, &scratch), &bytes) < 0)
		return false;
	if (scale)
		return str_to_i64(*scale, &places) == 0 &&
		       typed_add_decimal(out, buf_str(&bytes), places);
	typed_add(out, TYPED_BYTES, buf_str(&bytes));
	return true;
}

static void add_scalar(struct str value, enum typed_kind if_string, struct buf *out)
{
	_cleanup_buf_ struct buf scratch = BUF_INIT(out->max);
	if (str_starts(value, "\""))
		typed_add(out, if_string, literal_text(value, &scratch));
	else if (str_eqs(value, "true") || str_eqs(value, "false"))
		typed_add(out, TYPED_BOOLEAN, (struct str){ *value.p == 't' ? "\1" : "", 1 });
	else if (!value.len || str_eqs(value, "null"))
		typed_add(out, TYPED_NULL, STR_LIT(""));
	else
		typed_add(out, TYPED_NUMBER, value);
	out->overflow |= scratch.overflow;
}

/* NOLINTNEXTLINE(misc-no-recursion): literal_json() has limited the value's depth */
static bool add_value(const json_t *schema, struct str value, struct buf *out)
{
	const char *name = data_text(schema, "name");
	const struct logical_time *time = logical_time_named(name);
	bool object = str_starts(value, "{");
	struct str rest, key, item;
	int64_t number;
	if (time && str_to_i64(value, &number) == 0) {
		logical_add_time(out, time, number);
		return true;
	}
	if (object && strcmp(name, LOGICAL_VARIABLE_DECIMAL) == 0) {
		const struct str scale = member(value, "scale");
		return add_base64(member(value, "value"), &scale, out);
	}
	if (str_starts(value, "\"") && data_is(schema, "type", "bytes")) {
		const struct str scale = str_of(data_text(schema, "parameters.scale"));
		return add_base64(
			value,
			strcmp(name, "org.apache.kafka.connect.data.Decimal") == 0 ? &scale : NULL,
			out);
	}
	if (!literal_open(value, object ? "{}" : "[]", &rest)) {
		add_scalar(value, strcmp(name, LOGICAL_JSON) == 0 ? TYPED_DOCUMENT : TYPED_STRING,
		           out);
		return true;
	}
	const size_t begun = typed_begin(out, object ? TYPED_RECORD : TYPED_ARRAY);
	for (size_t i = 0; literal_next(&rest, object ? &key : NULL, &item); i++) {
		if (object)
			add_scalar(key, TYPED_STRING, out);
		if (!add_value(object ? field_schema(schema, key, i)
		                      : json_object_get(schema, "items"),
		               item, out))
			return false;
	}
	typed_end(out, begun);
	return true;
}

int debezium_decode(struct debezium *d, struct str message, struct buf *out, struct err *err)
{
	static const char *const members[] = { "op", "before", "after" };
	struct str rest = str_trim(message), event;
	if (!literal_json(&rest, &event) || rest.len)
		return err_set(err, -EBADMSG, "the change event is not one JSON value");
	const struct str payload = member(event, "payload"),
			 schema = payload.len ? member(event, "schema") : payload;
	event = payload.len ? payload : event;
	if (str_eqs(event, "null")) {
		typed_add(out, TYPED_NULL, STR_LIT(""));
		return 0;
	}
	if (!str_eq(schema, str_of(d->text))) {
		debezium_release(d);
		d->text = str_dup(schema);
		d->schema =
			json_loadb(schema.p, schema.len, JSON_ALLOW_NUL | JSON_DECODE_ANY, NULL);
	}
	if (schema.len && !d->schema)
		return err_set(err, -EBADMSG, "the schema of the change event is invalid");
	const size_t begun = typed_begin(out, TYPED_RECORD);
	for (size_t i = 0; i < ARRAY_LEN(members); i++) {
		typed_add(out, TYPED_STRING, str_of(members[i]));
		if (!add_value(field_schema(d->schema, str_of(members[i]), 0),
		               member(event, members[i]), out))
			return err_set(err, -EBADMSG, "the row in '%s' does not match its schema",
			               members[i]);
	}
	typed_end(out, begun);
	return out->overflow ? err_set(err, -EBADMSG, "the row is too large") : 0;
}

static bool is_placeholder(struct str value)
{
	static const char *const forms[] = {
		UNAVAILABLE,
		"{\"" UNAVAILABLE "\":\"" UNAVAILABLE "\"}",
		/* Binary values that stay encoded: base64 with and without padding, and hexadecimal. */
		"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==",
		"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ",
		"5f5f646562657a69756d5f756e617661696c61626c655f76616c7565",
	};
	const struct str content = typed_content(value);
	for (size_t i = 0; content.len >= strlen(UNAVAILABLE) && i < ARRAY_LEN(forms); i++)
		if (str_eqs(content, forms[i]))
			return true;
	return false;
}

/* An array of numbers has the placeholder's character codes. */
static bool spells_placeholder(struct str items)
{
	_cleanup_buf_ struct buf scratch = BUF_INIT(JSON_TEXT_MAX);
	struct str item;
	double code = 0;
	for (const char *p = UNAVAILABLE; *p; p++)
		if (!typed_next(&items, NULL, &item) || typed_kind(item) == TYPED_NULL ||
		    str_to_double(typed_text(item, &scratch), &code) < 0 || code != *p)
			return false;
	return !items.len;
}

/* PostgreSQL's connector adapts the placeholder of an unchanged TOAST value to the column's type. */
static bool is_unavailable(struct str value)
{
	struct str rest = typed_content(value), key, item;
	if (typed_kind(value) == TYPED_RECORD)
		return typed_next(&rest, &key, &item) && !rest.len && is_placeholder(key) &&
		       is_placeholder(item);
	if (typed_kind(value) != TYPED_ARRAY)
		return is_placeholder(value);
	if (typed_next(&rest, NULL, &item) && !rest.len)
		return is_placeholder(item) || str_eqs(typed_content(item), UNAVAILABLE_UUID);
	return spells_placeholder(typed_content(value));
}

static int add_row(struct str event, bool deletes, struct buf *out, struct err *err)
{
	const char *name = deletes ? "before" : "after";
	const struct str image = typed_member(event, str_of(name), false),
			 members = typed_content(image);
	struct str rest = members, key, value;
	if (typed_kind(image) != TYPED_RECORD)
		return err_set(err, -EBADMSG, "the change event has no row in '%s'", name);
	for (size_t i = 0; !deletes && typed_next(&rest, &key, &value); i++)
		if (is_unavailable(value))
			return err_set(err, -EBADMSG,
			               "the change event omits the value of field %zu; set REPLICA "
			               "IDENTITY FULL on the source table",
			               i + 1);
	const size_t begun = typed_begin(out, TYPED_RECORD);
	typed_add(out, TYPED_STRING, STR_LIT("__op"));
	typed_add_count(out, TYPED_INTEGER, deletes, 1);
	(void)buf_add(out, members.p, members.len);
	typed_end(out, begun);
	return out->overflow ? err_set(err, -EBADMSG, "the row is too large") : 0;
}

/* Zero unless it is one letter. */
static char op_of(struct str event)
{
	const struct str op = typed_member(event, STR_LIT("op"), false);
	return (char)(typed_kind(op) == TYPED_STRING && typed_content(op).len == 1
	                      ? *typed_content(op).p
	                      : 0);
}

int debezium_row(struct str event, struct buf *out, struct err *err)
{
	const char op = op_of(event);
	if (typed_kind(event) == TYPED_NULL)
		return DEBEZIUM_TOMBSTONE;
	if (op == 't')
		return err_set(err, -EBADMSG,
		               "the source table was truncated, which a load cannot apply");
	if (!op || !strchr("crud", op))
		return err_set(
			err, -EBADMSG,
			"the message is not a Debezium change event: 'op' must be c, r, u or d");
	return add_row(event, op == 'd', out, err);
}

bool debezium_former_row(struct str event, const json_t *key_fields, struct buf *out)
{
	struct err ignored;
	if (op_of(event) != 'u')
		return false;
	const struct str before = typed_member(event, STR_LIT("before"), false),
			 after = typed_member(event, STR_LIT("after"), false);
	DATA_EACH(name, key_fields) {
		const struct str old = typed_member(before, data_str(name), true);
		/* An expression such as coalesce() can make a key of NULL. If the NULL only means that the source did not log the field,
		 * the delete is harmless: the rest of its key identifies the same source row, and the load skips an invalid key. */
		if (old.p && !str_eq(old, typed_member(after, data_str(name), true)))
			return add_row(event, true, out, &ignored) == 0;
	}
	return false;
}

static const char *primitive_type(const char *type)
{
	if (strcmp(type, "float") == 0 || strcmp(type, "double") == 0)
		return "DOUBLE";
	return str_starts(str_of(type), "int") ? "BIGINT"
	       : strcmp(type, "boolean") == 0  ? "BOOLEAN"
	       : strcmp(type, "bytes") == 0    ? "BLOB"
	                                       : "VARCHAR";
}

static int64_t parameter(const json_t *schema, const char *name)
{
	int64_t n = 0;
	(void)str_to_i64(data_str(json_object_get(json_object_get(schema, "parameters"), name)),
	                 &n);
	return n;
}

/* NOLINTNEXTLINE(misc-no-recursion): the JSON parser limits the schema's depth */
static void note_types(const json_t *record, const char *path, json_t *types)
{
	DATA_EACH(field, json_object_get(record, "fields")) {
		autofree char *inner =
			xasprintf("%s%s%s", path, *path ? "." : "", data_text(field, "field"));
		const char *name = data_text(field, "name"), *type = data_text(field, "type");
		const struct logical_time *time = logical_time_named(name);
		if (strcmp(name, "org.apache.kafka.connect.data.Decimal") == 0)
			logical_note_decimal(types, inner,
			                     parameter(field, "connect.decimal.precision"),
			                     parameter(field, "scale"));
		else if (strcmp(type, "struct") == 0 && strcmp(name, LOGICAL_VARIABLE_DECIMAL) != 0)
			note_types(field, inner, types);
		else if (time || strcmp(name, LOGICAL_ZONED) == 0)
			logical_note_type(types, inner,
			                  time ? logical_time_type(time) : "TIMESTAMP");
		else
			logical_note_type(types, inner, primitive_type(type));
	}
}

void debezium_note_types(struct debezium *d, json_t *types)
{
	if (!d->noted)
		note_types(field_schema(d->schema, STR_LIT("after"), 0), "", types);
	d->noted = true;
}
