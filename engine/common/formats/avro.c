#include "engine/common/formats/avro.h"

#include <errno.h>

#include "engine/common/formats/logical.h"
#include "engine/common/formats/typed.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { SYNC = 16, CRC = 4, DEPTH_MAX = 32, TYPES_MAX = 10000 };

struct avro_type {
	enum kind { NOTHING, BOOLEAN, NUMBER, FIXED, TEXT, RECORD, ARRAY, MAP, UNION, ROWS } kind;
	int64_t id; /* as a field */
	size_t n;   /* kids; bytes of FIXED */
	struct avro_type *kids;
	/* Only after avro_open_schema(); they point into its JSON: */
	enum { PLAIN, STRING, DOCUMENT, REAL, SYMBOL, DECIMAL, VARIABLE_DECIMAL } meaning;
	const json_t *schema, *field_name;
	const struct logical_time *time;
};

struct avro {
	struct avro_type root;
	struct buf data;
	uint64_t rows;
	size_t types;
	json_t *schema;
};

static void type_clear(struct avro_type *t)
{
	for (size_t i = 0; t->kids && i < t->n; i++)
		type_clear(&t->kids[i]);
	free(t->kids);
}

void avro_close(struct avro *a)
{
	if (!a)
		return;
	type_clear(&a->root);
	buf_free(&a->data);
	json_decref(a->schema);
	free(a);
}

void avro_drop_rows(struct avro *a)
{
	buf_free(&a->data);
	a->rows = 0;
}

size_t avro_bytes(const struct avro *a)
{
	return sizeof(*a) + a->data.cap + 2 * a->types * sizeof(a->root);
}

/* == the schema ============================================================================================== */
struct compiler {
	json_t *named;
	size_t types;
	struct str space; /* the enclosing namespace */
	bool annotates;
};

static char *full_name(struct str space, const char *name)
{
	return space.len && !strchr(name, '.') ? xasprintf("%.*s.%s", STR_ARG(space), name)
	                                       : xstrdup(name);
}

static struct str namespace_of(const char *name, struct str enclosing)
{
	const char *dot = strrchr(name, '.');
	return dot ? (struct str){ name, (size_t)(dot - name) } : enclosing;
}

/* Registers a named type and enters its namespace. */
static void define(struct compiler *c, json_t *schema)
{
	const char *name = data_get_str(schema, "name"), *space = data_get_str(schema, "namespace");
	if (!name)
		return;
	c->space = namespace_of(name, space ? str_of(space) : c->space);
	autofree char *full = full_name(c->space, name);
	json_object_set(c->named, full, schema);
}

static void annotate(struct avro_type *t, const json_t *schema, struct str type)
{
	const char *connect = data_text(schema, "connect\\.name"),
		   *logical = data_text(schema, "logicalType");
	t->schema = schema;
	t->time = logical_time_named(logical_time_named(connect) ? connect : logical);
	if (str_eqs(type, "string"))
		t->meaning = strcmp(connect, LOGICAL_JSON) == 0 ? DOCUMENT : STRING;
	else if (str_eqs(type, "float") || str_eqs(type, "double"))
		t->meaning = REAL;
	else if (str_eqs(type, "enum"))
		t->meaning = SYMBOL;
	else if (strcmp(logical, "decimal") == 0)
		t->meaning = DECIMAL;
	else if (strcmp(connect, LOGICAL_VARIABLE_DECIMAL) == 0)
		t->meaning = VARIABLE_DECIMAL;
}

static bool compile(struct compiler *c, json_t *schema, int depth, struct avro_type *t);

static bool compile_kids(struct compiler *c, json_t *kids, int depth, struct avro_type *t)
{
	const struct str space = c->space;
	bool several = t->kind == RECORD || t->kind == UNION;
	t->n = several ? json_array_size(kids) : 1;
	t->kids = xcalloc(t->n + 1, sizeof(*t->kids));
	for (size_t i = 0; i < t->n; i++) {
		json_t *kid = several ? json_array_get(kids, i) : kids;
		t->kids[i].id = data_get_int(kid, "field-id", -1);
		t->kids[i].field_name = c->annotates ? json_object_get(kid, "name") : NULL;
		c->space = space;
		if (!compile(c, t->kind == RECORD ? json_object_get(kid, "type") : kid, depth + 1,
		             &t->kids[i]))
			return false;
	}
	return true;
}

static bool compile(struct compiler *c, json_t *schema, int depth, struct avro_type *t)
{
	static const struct {
		const char *name;
		enum kind kind;
		int bytes;
		const char *kids;
	} kinds[] = {
		{ "null", NOTHING, 0, NULL },      { "boolean", BOOLEAN, 1, NULL },
		{ "int", NUMBER, 0, NULL },        { "long", NUMBER, 0, NULL },
		{ "enum", NUMBER, 0, NULL },       { "float", FIXED, 4, NULL },
		{ "double", FIXED, 8, NULL },      { "fixed", FIXED, 0, NULL },
		{ "bytes", TEXT, 0, NULL },        { "string", TEXT, 0, NULL },
		{ "record", RECORD, 0, "fields" }, { "array", ARRAY, 0, "items" },
		{ "map", MAP, 0, "values" },
	};
	if (!schema || depth > DEPTH_MAX || ++c->types > TYPES_MAX)
		return false;
	if (json_is_array(schema)) {
		t->kind = UNION;
		return compile_kids(c, schema, depth, t);
	}
	const char *name =
		json_is_string(schema) ? json_string_value(schema) : data_text(schema, "type");
	define(c, schema);
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		if (strcmp(name, kinds[i].name) != 0)
			continue;
		if (c->annotates)
			annotate(t, schema, str_of(name));
		t->kind = kinds[i].kind;
		t->n = (size_t)(kinds[i].bytes ? kinds[i].bytes : data_get_int(schema, "size", 0));
		return !kinds[i].kids ||
		       compile_kids(c, json_object_get(schema, kinds[i].kids), depth, t);
	}
	autofree char *full = full_name(c->space, name);
	json_t *near = json_object_get(c->named, full);
	c->space = namespace_of(name, near ? c->space : STR_LIT(""));
	return compile(c, near ? near : json_object_get(c->named, name), depth + 1, t);
}

/* == values ================================================================================================== */
static struct str text(struct bytes *in)
{
	return bytes_take(in, (uint64_t)bytes_zigzag(in));
}

/* The items of the next block of an array or a map. */
static uint64_t block(struct bytes *in)
{
	int64_t n = bytes_zigzag(in);
	if (n < 0)
		(void)bytes_zigzag(in); /* their size */
	return n < 0 ? -(uint64_t)n : (uint64_t)n;
}

static const struct avro_type *branch(const struct avro_type *t, struct bytes *in)
{
	static const struct avro_type nothing = { .kind = NOTHING };
	while (t->kind == UNION) {
		uint64_t i = (uint64_t)bytes_zigzag(in);
		if (i >= t->n)
			(void)bytes_fail(in);
		t = in->bad ? &nothing : &t->kids[i];
	}
	return t;
}

static void skip(const struct avro_type *t, struct bytes *in);

/* Key-value records make up nearly all of a wide table's manifest. */
static bool is_pair(const struct avro_type *t)
{
	return t->kind == RECORD && t->n == 2 && t->kids[0].kind == NUMBER &&
	       (t->kids[1].kind == NUMBER || t->kids[1].kind == TEXT);
}

static void skip_pairs(bool texts, uint64_t n, struct bytes *in)
{
	for (; n && !in->bad; n--) {
		(void)bytes_varint(in);
		const int64_t length = bytes_zigzag(in);
		if (texts)
			(void)bytes_take(in, (uint64_t)length);
	}
}

static void skip_items(const struct avro_type *t, uint64_t n, struct bytes *in)
{
	if (t->kind == ARRAY && is_pair(t->kids)) {
		skip_pairs(t->kids->kids[1].kind == TEXT, n, in);
		return;
	}
	for (; n && !in->bad; n--) {
		const uint8_t *before = in->p;
		if (t->kind == MAP)
			(void)text(in);
		skip(t->kids, in);
		if (in->p == before) /* any number of them would fit */
			(void)bytes_fail(in);
	}
}

static void skip(const struct avro_type *t, struct bytes *in)
{
	t = branch(t, in);
	if (t->kind == NUMBER)
		(void)bytes_varint(in);
	else if (t->kind == TEXT)
		(void)text(in);
	else if (t->kind == FIXED || t->kind == BOOLEAN)
		(void)bytes_take(in, t->n);
	else if (t->kind == RECORD)
		for (size_t i = 0; i < t->n; i++)
			skip(&t->kids[i], in);
	else if (t->kind != NOTHING)
		for (uint64_t n = block(in); n; n = block(in))
			skip_items(t, n, in);
}

static bool is(struct avro_value v, enum kind kind)
{
	return v.type && v.type->kind == kind;
}

struct avro_items avro_rows(const struct avro *a)
{
	return (struct avro_items){ &a->root, bytes_of(buf_str(&a->data)), a->rows };
}

struct avro_items avro_items(struct avro_value v)
{
	return (struct avro_items){ v.type, bytes_of(v.bytes), is(v, RECORD) ? v.type->n : 0 };
}

bool avro_next(struct avro_items *all, struct avro_value *ret)
{
	const struct avro_type *t = all->of;
	if (t && t->kind == ARRAY && !all->left)
		all->left = block(&all->rest);
	if (!all->left)
		return false;
	t = branch(&t->kids[t->kind == RECORD ? t->n - all->left : 0], &all->rest);
	const uint8_t *from = all->rest.p;
	if (--all->left || all->of->kind != RECORD)
		skip(t, &all->rest);
	else
		all->rest.p = all->rest.end;
	*ret = (struct avro_value){ t->kind == NOTHING ? NULL : t,
		                    { (const char *)from, (size_t)(all->rest.p - from) } };
	return true;
}

bool avro_next_pair(struct avro_items *all, int64_t *ret_key, struct avro_value *ret)
{
	struct avro_value pair, key;
	if (all->left && all->of->kind == ARRAY && is_pair(all->of->kids)) {
		const struct avro_type *t = &all->of->kids->kids[1];
		*ret_key = bytes_zigzag(&all->rest);
		const uint8_t *from = all->rest.p;
		const int64_t length = bytes_zigzag(&all->rest);
		if (t->kind == TEXT)
			(void)bytes_take(&all->rest, (uint64_t)length);
		*ret = (struct avro_value){ t,
			                    { (const char *)from, (size_t)(all->rest.p - from) } };
		all->left--;
		return true;
	}
	if (!avro_next(all, &pair))
		return false;
	struct avro_items both = avro_items(pair);
	*ret = (struct avro_value){ .type = NULL };
	*ret_key = avro_next(&both, &key) && avro_next(&both, ret) ? avro_int(key, -1) : -1;
	return true;
}

void avro_fields(struct avro_value record, const int *ids, size_t n, struct avro_value *ret)
{
	struct avro_items all = avro_items(record);
	struct avro_value v;
	memset(ret, 0, n * sizeof(*ret));
	for (size_t at = 0, found = 0; found < n && is(record, RECORD) && avro_next(&all, &v); at++)
		for (size_t i = 0; i < n; i++)
			if (record.type->kids[at].id == ids[i]) {
				ret[i] = v;
				found++;
			}
}

int64_t avro_int(struct avro_value v, int64_t absent)
{
	struct bytes in = bytes_of(v.bytes);
	return is(v, NUMBER) ? bytes_zigzag(&in) : is(v, BOOLEAN) ? bytes_one(&in) != 0 : absent;
}

struct str avro_text(struct avro_value v)
{
	struct bytes in = bytes_of(v.bytes);
	return is(v, TEXT) ? text(&in) : is(v, FIXED) ? v.bytes : (struct str){ NULL, 0 };
}

json_t *avro_json(struct avro_value v)
{
	struct avro_items all = avro_items(v);
	struct avro_value item;
	struct str bytes = avro_text(v);
	if (bytes.p)
		return json_stringn_nocheck(bytes.p, bytes.len);
	if (is(v, NUMBER) || is(v, BOOLEAN))
		return json_integer(avro_int(v, 0));
	json_t *j = is(v, RECORD) ? json_object() : is(v, ARRAY) ? json_array() : json_null();
	for (size_t i = 0; avro_next(&all, &item); i++) {
		autofree char *id =
			is(v, RECORD) ? xasprintf("%lld", (long long)v.type->kids[i].id) : NULL;
		(void)(id ? json_object_set_new(j, id, avro_json(item))
		          : json_array_append_new(j, avro_json(item)));
	}
	return j;
}

/* == single records ========================================================================================== */
struct avro *avro_open_schema(struct str schema)
{
	_cleanup_(avro_closep) struct avro *a = xcalloc(1, sizeof(*a));
	_cleanup_json_ json_t *named = json_object();
	/* The default of a decimal can contain zero bytes. */
	a->schema = json_loadb(schema.p, schema.len, JSON_ALLOW_NUL | JSON_DECODE_ANY, NULL);
	return compile(&(struct compiler){ .named = named, .annotates = true }, a->schema, 0,
	               &a->root)
	               ? TAKE_PTR(a)
	               : NULL;
}

static bool decode_bytes(const struct avro_type *t, struct str bytes, struct buf *out)
{
	if (t->meaning == DECIMAL)
		return typed_add_decimal(out, bytes, data_get_int(t->schema, "scale", 0));
	typed_add(out,
	          t->meaning == STRING     ? TYPED_STRING
	          : t->meaning == DOCUMENT ? TYPED_DOCUMENT
	          : t->meaning == REAL     ? TYPED_REAL
	                                   : TYPED_BYTES,
	          bytes);
	return true;
}

static bool decode_number(const struct avro_type *t, int64_t n, struct buf *out)
{
	if (t->meaning == SYMBOL) {
		const json_t *symbol =
			json_array_get(json_object_get(t->schema, "symbols"), (size_t)n);
		typed_add(out, TYPED_STRING, data_str(symbol));
		return symbol != NULL;
	}
	if (t->time)
		logical_add_time(out, t->time, n);
	else
		typed_add_count(out, TYPED_INTEGER, n, 1);
	return true;
}

static bool decode(const struct avro_type *t, struct bytes *in, struct buf *out);

/* NOLINTNEXTLINE(misc-no-recursion): at most DEPTH_MAX levels */
static bool decode_items(const struct avro_type *t, struct bytes *in, struct buf *out)
{
	const bool record = t->kind == RECORD;
	const size_t begun = typed_begin(out, t->kind == ARRAY ? TYPED_ARRAY : TYPED_RECORD);
	for (uint64_t i = 0, left = record ? t->n : block(in); left; i++) {
		const struct avro_type *item = &t->kids[record ? i : 0];
		if (t->kind != ARRAY)
			typed_add(out, TYPED_STRING,
			          record ? data_str(item->field_name) : text(in));
		if (!decode(item, in, out) || in->bad || out->overflow)
			return false;
		if (!--left && !record)
			left = block(in);
	}
	typed_end(out, begun);
	return true;
}

/* NOLINTNEXTLINE(misc-no-recursion): at most DEPTH_MAX levels */
static bool decode(const struct avro_type *t, struct bytes *in, struct buf *out)
{
	t = branch(t, in);
	if (t->meaning == VARIABLE_DECIMAL) {
		int64_t scale = bytes_zigzag(in);
		return typed_add_decimal(out, text(in), scale);
	}
	if (t->kind == NOTHING || t->kind == BOOLEAN) {
		typed_add(out, t->kind == NOTHING ? TYPED_NULL : TYPED_BOOLEAN,
		          bytes_take(in, t->kind == BOOLEAN));
		return true;
	}
	if (t->kind == NUMBER)
		return decode_number(t, bytes_zigzag(in), out);
	if (t->kind == TEXT || t->kind == FIXED)
		return decode_bytes(t, t->kind == TEXT ? text(in) : bytes_take(in, t->n), out);
	return decode_items(t, in, out);
}

bool avro_decode(const struct avro *schema, struct str record, struct buf *out)
{
	struct bytes in = bytes_of(record);
	return decode(&schema->root, &in, out) && !in.bad && !bytes_left(&in) && !out->overflow;
}

/* == the file ================================================================================================ */
static int read_head(struct bytes *in, struct avro *a, enum bytes_codec *ret, struct err *err)
{
	static const char *const codecs[] = { [BYTES_PLAIN] = "null",
		                              [BYTES_DEFLATE] = "deflate",
		                              [BYTES_SNAPPY] = "snappy",
		                              [BYTES_ZSTD] = "zstandard" };
	struct str schema = STR_LIT(""), codec = STR_LIT("null");
	_cleanup_json_ json_t *tree = NULL, *named = json_object();
	if (!str_eqs(bytes_take(in, 4), "Obj\001"))
		return err_set(err, -EBADMSG, "it is not an Avro file");
	for (uint64_t n = block(in); n && !in->bad; n = n > 1 ? n - 1 : block(in)) {
		struct str key = text(in), value = text(in);
		schema = str_eqs(key, "avro.schema") ? value : schema;
		codec = str_eqs(key, "avro.codec") ? value : codec;
	}
	struct compiler c = { .named = named };
	if (in->bad || data_json_parse(schema, &tree, NULL) < 0 ||
	    !compile_kids(&c, tree, 0, &a->root))
		return err_set(err, -EBADMSG, "the head of the Avro file is damaged or cut");
	a->types = c.types;
	for (*ret = 0; *ret < ARRAY_LEN(codecs); ++*ret)
		if (str_eqs(codec, codecs[*ret]))
			return 0;
	return err_set(err, -EBADMSG, "the Avro codec %.*s is not supported", STR_ARG(codec));
}

int avro_open(struct str file, struct avro **ret, struct err *err)
{
	_cleanup_(avro_closep) struct avro *a = xcalloc(1, sizeof(*a));
	*a = (struct avro){ .root.kind = ROWS, .data = BUF_INIT(AVRO_BYTES_MAX) };
	struct bytes in = bytes_of(file);
	enum bytes_codec codec = BYTES_PLAIN;
	int rc = read_head(&in, a, &codec, err);
	struct str sync = bytes_take(&in, SYNC);
	while (rc == 0 && bytes_left(&in)) {
		a->rows += (uint64_t)bytes_zigzag(&in);
		struct str packed = text(&in);
		packed.len -= codec == BYTES_SNAPPY && packed.len >= CRC ? CRC : 0;
		if (str_eq(bytes_take(&in, SYNC), sync))
			rc = bytes_unpack(codec, packed, AVRO_BYTES_MAX, &a->data, err);
		else
			(void)bytes_fail(&in);
	}
	if (rc < 0)
		return rc;
	struct bytes rows = bytes_of(buf_str(&a->data));
	skip_items(&a->root, a->rows, &rows);
	if (in.bad || rows.bad || bytes_left(&rows))
		return err_set(err, -EBADMSG, "the Avro file is damaged or cut");
	*ret = TAKE_PTR(a);
	return 0;
}

static const char *type_name(const struct avro_type *t)
{
	if (t->kind == NUMBER && t->meaning != SYMBOL)
		return t->time ? logical_time_type(t->time) : "BIGINT";
	if (t->kind == BOOLEAN || t->meaning == REAL)
		return t->kind == BOOLEAN ? "BOOLEAN" : "DOUBLE";
	if (data_is(t->schema, "connect\\.name", LOGICAL_ZONED))
		return "TIMESTAMP";
	return (t->kind == TEXT || t->kind == FIXED) && t->meaning == PLAIN ? "BLOB" : "VARCHAR";
}

/* NOLINTNEXTLINE(misc-no-recursion): at most DEPTH_MAX levels */
static void note_types(const struct avro_type *t, const char *path, json_t *types)
{
	if (t->kind == UNION) {
		for (size_t i = 0; i < t->n; i++)
			note_types(&t->kids[i], path, types);
	} else if (t->kind == RECORD && t->meaning == PLAIN) {
		for (size_t i = 0; i < t->n; i++) {
			autofree char *inner = xasprintf("%s%s%s", path, *path ? "." : "",
			                                 data_str(t->kids[i].field_name).p);
			note_types(&t->kids[i], inner, types);
		}
	} else if (t->kind == ARRAY) {
		autofree char *item = xasprintf("%s[]", path);
		logical_note_type(types, path, "VARCHAR");
		note_types(t->kids, item, types);
	} else if (t->meaning == DECIMAL) {
		logical_note_decimal(types, path, data_get_int(t->schema, "precision", 0),
		                     data_get_int(t->schema, "scale", 0));
	} else if (t->kind != NOTHING) {
		logical_note_type(types, path, type_name(t));
	}
}

void avro_note_types(const struct avro *schema, const char *member, json_t *types)
{
	if (!member)
		note_types(&schema->root, "", types);
	for (size_t i = 0; member && schema->root.kind == RECORD && i < schema->root.n; i++)
		if (str_eqs(data_str(schema->root.kids[i].field_name), member))
			note_types(&schema->root.kids[i], "", types);
}
