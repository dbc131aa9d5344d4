/* Functions of JSON values (engine/common/types/json.h), row by row. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "engine/executor/functions/values.h"
#include "engine/common/types/json.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

enum { VALUE_MAX = 16 * 1024 * 1024, QUOTED_MAX = TYPES_JSON_QUOTE_GROWTH * VALUE_MAX };

typedef const struct duck_vector *vectors;

static bool put(vectors out, idx_t at, bool good, const struct buf *b)
{
	return good && !b->overflow && duck_put_text(out, at, (struct str){ buf_cstr(b), b->len });
}

static bool parse(vectors v, idx_t at, vectors out)
{
	struct buf *text = duck_scratch(out);
	bool good = types_json_parse(duck_text_at(&v[0], at), text);
	return put(out, at, good, text);
}

static bool parse_or_quote(vectors v, idx_t at, vectors out)
{
	struct buf *text = duck_scratch(out);
	if (parse(v, at, out))
		return true;
	buf_reset(text);
	data_json_add_string(text, duck_text_at(&v[0], at));
	return put(out, at, true, text);
}

/* *ret lies in the row's text, or in made. */
static bool find(vectors v, idx_t at, struct buf *made, struct str *ret)
{
	struct str text = duck_text_at(&v[0], at), path = duck_text_at(&v[1], at);
	if (types_json_find(text, path, ret))
		return true;
	bool found = types_json_find_each(text, path, made);
	*ret = (struct str){ made->p, made->len };
	return found;
}

static bool number(vectors v, idx_t at, vectors out)
{
	struct str text;
	return types_json_number(duck_text_at(v, at), false, duck_scratch(out), &text) &&
	       duck_put_text(out, at, text);
}

static bool whole(vectors v, idx_t at, vectors out)
{
	struct str text;
	return types_json_number(duck_text_at(v, at), true, duck_scratch(out), &text) &&
	       duck_put_text(out, at, text);
}

static bool query(vectors v, idx_t at, vectors out)
{
	struct buf *text = duck_scratch(out);
	_cleanup_buf_ struct buf made = BUF_INIT(VALUE_MAX);
	struct str value;
	bool good = find(v, at, &made, &value) && types_json_normal(value, text);
	return put(out, at, good, text);
}

static bool string(vectors v, idx_t at, vectors out)
{
	struct buf *text = duck_scratch(out);
	_cleanup_buf_ struct buf made = BUF_INIT(VALUE_MAX);
	struct str value;
	bool good = find(v, at, &made, &value) && types_json_text(value, text);
	return put(out, at, good, text);
}

static bool keys(vectors v, idx_t at, vectors out)
{
	struct buf *text = duck_scratch(out);
	_cleanup_buf_ struct buf made = BUF_INIT(VALUE_MAX);
	struct str value;
	bool good = find(v, at, &made, &value) && types_json_keys(value, text);
	return put(out, at, good, text);
}

static bool quote(vectors v, idx_t at, vectors out)
{
	struct buf *text = duck_scratch(out);
	text->max = QUOTED_MAX;
	(void)types_json_quote(duck_text_at(v, at), text);
	return duck_put_buf(out, at, text);
}

static bool unquote(vectors v, idx_t at, vectors out)
{
	struct buf *text = duck_scratch(out);
	(void)types_json_unquote(duck_text_at(v, at), text);
	return duck_put_buf(out, at, text);
}

/* v as a struct of that shape wants it; *changed: an array stood where a struct goes. */
static json_t *shaped(json_t *v, const json_t *shape, bool *changed)
{
	const json_t *fields = json_object_get(shape, "fields");
	const json_t *items = json_object_get(shape, "items");
	json_t *made, *part;
	size_t i;
	if (items && json_is_array(v)) {
		made = json_array();
		json_array_foreach(v, i, part)
			json_array_append_new(made, shaped(part, items, changed));
		return made;
	}
	if (!fields || !(json_is_array(v) || json_is_object(v)))
		return json_incref(v);
	*changed = *changed || json_is_array(v);
	made = json_object();
	json_array_foreach((json_t *)(uintptr_t)fields, i, part)
	{
		const char *name = json_string_value(json_array_get(part, 0));
		json_t *member = json_is_array(v) ? json_array_get(v, i) : json_object_get(v, name);
		if (member)
			json_object_set_new(made, name,
			                    shaped(member, json_array_get(part, 1), changed));
	}
	return made;
}

static bool fields(vectors v, idx_t at, vectors out)
{
	struct str text = duck_text_at(&v[0], at), shape_text = duck_text_at(&v[1], at);
	bool changed = false;
	struct buf *b = duck_scratch(out);
	b->max = QUOTED_MAX;
	_cleanup_json_ json_t *value =
		types_json_quote(text, b) ? json_loadb(b->p, b->len, JSON_DECODE_ANY, NULL) : NULL;
	_cleanup_json_ json_t *shape =
		json_loadb(shape_text.p, shape_text.len, JSON_DECODE_ANY, NULL);
	_cleanup_json_ json_t *made = value ? shaped(value, shape, &changed) : NULL;
	autofree char *fresh = changed ? json_dumps(made, JSON_ENCODE_ANY) : NULL;
	if (!fresh)
		return duck_put_text(out, at, text);
	buf_reset(b);
	(void)types_json_unquote(str_of(fresh), b);
	return duck_put_buf(out, at, b);
}

static bool exists(vectors v, idx_t at, vectors out)
{
	_cleanup_buf_ struct buf made = BUF_INIT(VALUE_MAX);
	struct str value;
	const struct str text = duck_text_at(&v[0], at), path = duck_text_at(&v[1], at);
	((bool *)out->data)[at] =
		types_json_locate(text, path, &value) || types_json_find_each(text, path, &made);
	return true;
}

static bool length(vectors v, idx_t at, vectors out)
{
	_cleanup_buf_ struct buf made = BUF_INIT(VALUE_MAX);
	struct str value;
	((int64_t *)out->data)[at] = find(v, at, &made, &value) ? types_json_length(value) : 0;
	return true;
}

#define TEXT DUCKDB_TYPE_VARCHAR

duckdb_state duck_json_register(duckdb_connection con)
{
	static const struct duck_function functions[] = {
		{ "roost_json", parse, TEXT, { TEXT } },
		{ "roost_json_text", parse, TEXT, { TEXT } },
		{ "roost_json_or_string", parse_or_quote, TEXT, { TEXT } },
		{ "roost_json_number", number, TEXT, { TEXT } },
		{ "roost_json_whole", whole, TEXT, { TEXT } },
		{ "roost_json_quote", quote, TEXT, { TEXT } },
		{ "roost_json_unquote", unquote, TEXT, { TEXT } },
		{ "roost_json_query", query, TEXT, { TEXT, TEXT } },
		{ "roost_json_string", string, TEXT, { TEXT, TEXT } },
		{ "roost_json_fields", fields, TEXT, { TEXT, TEXT } },
		{ "roost_json_keys", keys, TEXT, { TEXT, TEXT } },
		{ "roost_json_exists", exists, DUCKDB_TYPE_BOOLEAN, { TEXT, TEXT } },
		{ "roost_json_length", length, DUCKDB_TYPE_BIGINT, { TEXT, TEXT } },
	};
	return duck_functions_add(con, functions, ARRAY_LEN(functions)) == DuckDBSuccess
	               ? duck_map_text_register(con)
	               : DuckDBError;
}
