#include "engine/common/formats/field_index.h"

#include "lib/base/mem.h"
#include "lib/data/json.h"

static char *key_of(const char *name)
{
	char *key = xstrdup(name);
	for (char *c = key; *c; c++)
		if (*c >= 'A' && *c <= 'Z')
			*c += 'a' - 'A';
	return key;
}

json_t *field_index_new(const json_t *fields)
{
	json_t *index = json_object();
	DATA_EACH(field, fields)
		(void)field_index_add(index, field);
	return index;
}

bool field_index_add(json_t *index, json_t *field)
{
	autofree char *key = key_of(data_text(field, "name"));
	return !json_object_get(index, key) && json_object_set_nocheck(index, key, field) == 0;
}

json_t *field_index_get(const json_t *index, const char *name)
{
	autofree char *key = key_of(name);
	return json_object_get(index, key);
}
