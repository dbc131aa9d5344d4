#include "engine/common/exec/delete_lists.h"

#include <errno.h>

static json_t *files_of(const json_t *lists, const char *name)
{
	return json_object_get(json_object_get(lists, name), "files");
}

static void append_last(json_t *to, const json_t *files, json_int_t n)
{
	for (size_t i = json_array_size(files) - (size_t)n; i < json_array_size(files); i++)
		json_array_append(to, json_array_get(files, i));
}

size_t exec_deletes_count(json_t *lists)
{
	size_t n = 0;
	for (void *at = json_object_iter(lists); at; at = json_object_iter_next(lists, at))
		n += json_array_size(json_object_get(json_object_iter_value(at), "files"));
	return n;
}

void exec_deletes_need(json_t *needed, const json_t *lake)
{
	const char *name;
	json_t *deletes = json_object_get(lake, "deletes"), *n;
	json_object_foreach(deletes, name, n)
	{
		if (json_integer_value(n) > json_integer_value(json_object_get(needed, name)))
			json_object_set_nocheck(needed, name, n);
	}
}

json_t *exec_deletes_select(const json_t *lists, json_t *needed)
{
	const char *name;
	json_t *selected = json_object_size(needed) ? json_object() : NULL, *n;
	json_object_foreach(needed, name, n)
	{
		json_t *list = json_copy(json_object_get(lists, name)), *files = json_array();
		append_last(files, files_of(lists, name), json_integer_value(n));
		json_object_set_new(list, "files", files);
		(void)json_object_del(list, "ranks");
		json_object_set_new_nocheck(selected, name, list);
	}
	return selected;
}

int exec_deletes_check(const json_t *lists, const json_t *lake, struct err *err)
{
	const char *name;
	json_t *deletes = json_object_get(lake, "deletes"), *n;
	if (deletes && !json_is_object(deletes))
		return err_set(err, -EINVAL, "deletes: must be an object");
	json_object_foreach(deletes, name, n)
	{
		if (json_integer_value(n) < 1 ||
		    (size_t)json_integer_value(n) > json_array_size(files_of(lists, name)))
			return err_set(err, -EINVAL, "deletes: list '%s' lacks these files", name);
	}
	return 0;
}

json_t *exec_deletes_with_fields(const json_t *list)
{
	json_t *files = json_deep_copy(json_object_get(list, "files"));
	DATA_EACH(file, files)
		(void)json_object_set(json_object_get(file, "lake"), "fields",
		                      json_object_get(list, "fields"));
	return files;
}
