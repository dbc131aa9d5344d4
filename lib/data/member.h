/* Building nested JSON objects. */
#ifndef ROOST_LIB_DATA_MEMBER_H
#define ROOST_LIB_DATA_MEMBER_H

#include <jansson.h>

/* Borrowed. A member that is missing, or has another type, is first set to an empty one. type: JSON_OBJECT or JSON_ARRAY. */
static inline json_t *data_member(json_t *object, const char *key, json_type type)
{
	const json_t *old = json_object_get(object, key);
	if (!old || json_typeof(old) != type)
		json_object_set_new(object, key, type == JSON_ARRAY ? json_array() : json_object());
	return json_object_get(object, key);
}

#endif
