#include "engine/common/formats/field.h"

#include <errno.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"

const json_t *field_kids(const json_t *field)
{
	return json_object_get(field, "fields");
}

static const char *seen(const json_t *field)
{
	return data_text(field, "type");
}

const char *field_stored(const json_t *field)
{
	return data_text(field, json_object_get(field, "stored") ? "stored" : "type");
}

static json_t *make(struct str name, const char *type, const char *stored)
{
	if (memchr(name.p, '\0', name.len))
		return NULL;
	return json_pack("{s:s%, s:s, s:s*}", "name", name.p, name.len, "type", type, "stored",
	                 strcmp(type, stored) != 0 ? stored : NULL);
}

json_t *field_new(struct str name, const char *stored_type)
{
	bool text = strcmp(stored_type, "UUID") == 0 || strcmp(stored_type, "TIME") == 0;
	bool zoned = strcmp(stored_type, "TIMESTAMPTZ") == 0;
	return make(name, text ? "VARCHAR" : zoned ? "TIMESTAMP" : stored_type, stored_type);
}

static char *nested_type(char kind, const json_t *fields, const char *(*type_of)(const json_t *))
{
	_cleanup_buf_ struct buf b = BUF_INIT(FIELD_TYPE_MAX);
	(void)buf_adds(&b, kind == 's' ? "STRUCT(" : kind == 'm' ? "MAP(" : "");
	DATA_EACH(f, fields) {
		(void)buf_adds(&b, f_at ? ", " : "");
		if (kind == 's') {
			buf_add_quoted(&b, data_text(f, "name"), '"');
			(void)buf_addc(&b, ' ');
		}
		(void)buf_adds(&b, type_of(f));
	}
	(void)buf_adds(&b, kind == 'l' ? "[]" : ")");
	return b.overflow ? NULL : buf_take(&b);
}

json_t *field_new_nested(struct str name, const char *kind, json_t *fields)
{
	size_t n = json_array_size(fields);
	autofree char *type = nested_type(*kind, fields, seen),
		      *stored = nested_type(*kind, fields, field_stored);
	bool suits = *kind == 's' ? n > 0 : n == (*kind == 'm' ? 2 : 1);
	json_t *field = suits && type && stored ? make(name, type, stored) : NULL;
	json_object_set_new(field, "kind", json_string(kind));
	json_object_set_new(field, "fields", fields);
	return field;
}

static bool take(const char **at, char sign)
{
	*at += strspn(*at, " \t\n");
	if (**at != sign)
		return false;
	++*at;
	return true;
}

static struct str word(const char **at)
{
	bool quoted = take(at, '`');
	struct str w = { *at, strcspn(*at, quoted ? "`" : " \t\n<>()[],:") };
	*at += w.len;
	(void)take(at, '`');
	return w;
}

/* Hive does not quote a member's name, even if it has spaces. */
static struct str member_name(const char **at)
{
	struct str name = { *at, strcspn(*at, ":<>,`") };
	if (name.p[name.len] != ':')
		return word(at);
	*at += name.len;
	return str_trim(name);
}

void field_mark(json_t *field, const char *flag, bool set)
{
	if (set)
		json_object_set(field, flag, json_true());
}

bool field_has_mark(const json_t *field, const char *flag)
{
	bool any = json_object_get(field, flag) != NULL;
	DATA_EACH(kid, field_kids(field))
		any = any || field_has_mark(kid, flag);
	return any;
}

static json_t *parse_plain(const char **at, struct str name, struct str type)
{
	static const char *const types[][2] = {
		{ "boolean", "BOOLEAN" },
		{ "tinyint", "TINYINT" },
		{ "smallint", "SMALLINT" },
		{ "int", "INTEGER" },
		{ "integer", "INTEGER" },
		{ "bigint", "BIGINT" },
		{ "long", "BIGINT" },
		{ "float", "FLOAT" },
		{ "double", "DOUBLE" },
		{ "date", "DATE" },
		{ "time", "TIME" },
		{ "timestamp", "TIMESTAMP" },
		{ "datetime", "TIMESTAMP" },
		{ "timestamptz", "TIMESTAMPTZ" },
		{ "string", "VARCHAR" },
		{ "varchar", "VARCHAR" },
		{ "char", "VARCHAR" },
		{ "uuid", "UUID" },
		{ "binary", "BLOB" },
		{ "varbinary", "BLOB" },
		{ "fixed", "BLOB" },
		{ "unknown", "VARCHAR" },
		{ "void", "VARCHAR" },
		{ "timestamp_ns", "TIMESTAMP" },
		{ "timestamptz_ns", "TIMESTAMPTZ" },
	};
	uint64_t size = 10, scale = 0;
	bool sized = take(at, '(') || take(at, '[');
	if (sized && (str_to_u64(word(at), &size) < 0 ||
	              (take(at, ',') && str_to_u64(word(at), &scale) < 0) ||
	              !(take(at, ')') || take(at, ']'))))
		return NULL;
	for (size_t i = 0; i < ARRAY_LEN(types); i++) {
		if (!str_caseeqs(type, types[i][0]))
			continue;
		json_t *field = field_new(name, types[i][1]);
		field_mark(field, "padded", str_caseeqs(type, "char"));
		field_mark(field, "nanos", str_ends(type, "_ns"));
		if (sized && strstr(types[i][0], "char") && size <= INT32_MAX)
			json_object_set_new(field, "length", json_integer((json_int_t)size));
		return field;
	}
	autofree char *decimal = xasprintf("DECIMAL(%d,%d)", (int)size, (int)scale);
	return str_caseeqs(type, "decimal") && size && size <= 38 && scale <= size
	               ? field_new(name, decimal)
	               : NULL;
}

static json_t *parse(const char **at, struct str name, int depth)
{
	struct str type = word(at);
	const char *kind = str_caseeqs(type, "array")    ? "list"
	                   : str_caseeqs(type, "map")    ? "map"
	                   : str_caseeqs(type, "struct") ? "struct"
	                                                 : NULL;
	if (!kind)
		return parse_plain(at, name, type);
	_cleanup_json_ json_t *fields = json_array();
	if (depth == FIELD_DEPTH_MAX || !take(at, '<'))
		return NULL;
	do {
		struct str kid = *kind == 's' ? member_name(at)
		                              : str_of(*kind == 'l'              ? "element"
		                                       : json_array_size(fields) ? "value"
		                                                                 : "key");
		(void)take(at, ':');
		if (json_array_append_new(fields, parse(at, kid, depth + 1)) < 0)
			return NULL;
	} while (take(at, ','));
	return take(at, '>') ? field_new_nested(name, kind, TAKE_PTR(fields)) : NULL;
}

int field_parse(struct str name, const char *type, json_t **ret, struct err *err)
{
	const char *at = type;
	_cleanup_json_ json_t *field = parse(&at, name, 0);
	if (!field || !take(&at, '\0'))
		return err_set(err, -EINVAL,
		               "column %.*s has the type %.100s, which is not supported",
		               STR_ARG(name), type);
	*ret = TAKE_PTR(field);
	return 0;
}

json_t *field_declared(struct str name, const char *type)
{
	json_t *field = NULL;
	if (field_parse(name, type, &field, NULL) < 0) {
		field = field_new(name, "VARCHAR");
		json_object_set_new(field, "unsupported", data_json_string(type, "?"));
	}
	return field;
}

/* The numbers usually ascend, so a binary search comes first. */
static json_t *find_numbered(const json_t *fields, const char *key, int64_t number)
{
	size_t low = 0, high = json_array_size(fields);
	while (low < high) {
		const size_t middle = low + (high - low) / 2;
		if (json_integer_value(json_object_get(json_array_get(fields, middle), key)) <
		    number)
			low = middle + 1;
		else
			high = middle;
	}
	json_t *field = json_array_get(fields, low);
	const json_t *found = json_object_get(field, key);
	return json_is_integer(found) && json_integer_value(found) == number
	               ? field
	               : data_find_int(fields, key, number);
}

json_t *field_by_id(const json_t *fields, int64_t id)
{
	return find_numbered(fields, "id", id);
}

json_t *field_by_name(const json_t *fields, const char *name)
{
	DATA_EACH(f, fields)
		if (str_caseeq(str_of(json_string_value(json_object_get(f, "name"))), str_of(name)))
			return f;
	return NULL;
}

json_t *field_match(const json_t *of_file, const json_t *wanted)
{
	const json_t *first = json_array_get(of_file, 0), *id = json_object_get(wanted, "id");
	const json_t *names = json_object_get(wanted, "names");
	if (json_object_get(first, "read_as"))
		return find_numbered(of_file, "read_as", data_get_int(wanted, "at", -1));
	if (id && json_object_get(first, "id"))
		return field_by_id(of_file, json_integer_value(id));
	DATA_EACH(name, names)
		if (field_by_name(of_file, json_string_value(name)))
			return field_by_name(of_file, json_string_value(name));
	bool unnamed = data_is(first, "name", "_col0"); /* as Hive 1 wrote them */
	if (json_object_get(wanted, "at") && (unnamed || json_object_get(wanted, "positional")))
		return json_array_get(of_file, (size_t)data_get_int(wanted, "at", 0));
	return names ? NULL : field_by_name(of_file, data_text(wanted, "name"));
}
