#include "engine/common/exec/file.h"

#include <errno.h>
#include <stddef.h>

#include "engine/common/exec/shared_files.h"
#include "engine/common/segment/segment.h"

/* clang-format off */
#define FIELD(key, member, type) { key, offsetof(struct exec_file, member), JSON_##type }
static const struct field { const char *key; size_t offset; json_type type; } fields[] = {
	FIELD("path", path, STRING),
	FIELD("native", is_segment, TRUE),
	FIELD("group", tablet, INTEGER),
	FIELD("partition", partition, INTEGER),
	FIELD("write", write, INTEGER),
	FIELD("bucket", bucket, INTEGER),
	FIELD("rows", rows, INTEGER),
	FIELD("form", form, STRING),
	FIELD("number", number, INTEGER),
	FIELD("deletes", has_tombstones, TRUE),
	FIELD("vectors", vectors, ARRAY),
	FIELD("deleted", deleted, INTEGER),
	FIELD("keep", keep, ARRAY),
	FIELD("stored", stored, ARRAY),
	FIELD("shown", shown, STRING),
	FIELD("uri", uri, STRING),
	FIELD("format", format, OBJECT),
	FIELD("fields", fields, ARRAY),
	FIELD("values", values, OBJECT),
	FIELD("records", records, ARRAY),
	FIELD("delete_files", delete_files, ARRAY),
	FIELD("delete_lists", delete_lists, OBJECT),
	FIELD("offset", offset, INTEGER),
};
/* clang-format on */

static const struct exec_file initial = EXEC_FILE_INIT;

/* NULL for the initial value. */
static json_t *encode_field(const struct exec_file *file, const struct field *f)
{
	const void *value = (const char *)file + f->offset,
		   *unset = (const char *)&initial + f->offset;
	switch (f->type) {
	case JSON_STRING:
		return json_string_nocheck(*(const char *const *)value);
	case JSON_TRUE:
		return *(const bool *)value ? json_true() : NULL;
	case JSON_INTEGER:
		return *(const int64_t *)value == *(const int64_t *)unset
		               ? NULL
		               : json_integer(*(const int64_t *)value);
	default:
		return json_incref(*(json_t *const *)value);
	}
}

json_t *exec_file_encode(const struct exec_file *file)
{
	json_t *object = NULL, *path = encode_field(file, &fields[0]);
	for (size_t i = 1; i < ARRAY_LEN(fields); i++) {
		json_t *value = encode_field(file, &fields[i]);
		if (!value)
			continue;
		object = object ? object : json_object();
		json_object_set_new_nocheck(object, fields[i].key, value);
	}
	if (object)
		json_object_set_new_nocheck(object, fields[0].key, path);
	return object ? object : path;
}

static bool decode_field(const struct field *f, json_t *json, struct exec_file *file)
{
	void *value = (char *)file + f->offset;
	if (f->type == JSON_STRING)
		*(const char **)value = json_string_value(json);
	else if (f->type == JSON_TRUE)
		*(bool *)value = json_is_true(json);
	else if (f->type == JSON_INTEGER)
		*(int64_t *)value = json_integer_value(json);
	else
		*(json_t **)value = json;
	return (json_is_false(json) ? JSON_TRUE : json_typeof(json)) == f->type;
}

int exec_file_decode(json_t *json, struct exec_file *ret, struct err *err)
{
	struct exec_file file = initial;
	file.path = json_string_value(json);
	for (void *at = json_object_iter(json); at; at = json_object_iter_next(json, at)) {
		const char *key = json_object_iter_key(at);
		if (strcmp(key, EXEC_SERIAL) == 0)
			continue;
		const struct field *f = fields, *end = fields + ARRAY_LEN(fields);
		while (f < end && (*f->key != *key || strcmp(f->key, key) != 0))
			f++;
		if (f == end || !decode_field(f, json_object_iter_value(at), &file))
			return err_set(err, -EINVAL, "'%s' is unknown or has the wrong type", key);
	}
	if (!file.path && !file.records)
		return err_set(err, -EINVAL, "a path is needed");
	if (file.number < 0 || file.number > INT32_MAX)
		return err_set(err, -EINVAL, "the number is out of range");
	file.is_segment |= str_ends(str_of(file.path), SEGMENT_SUFFIX);
	*ret = file;
	return 0;
}
