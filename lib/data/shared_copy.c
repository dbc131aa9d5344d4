#include "lib/data/shared_copy.h"

#include "lib/data/json.h"

json_t *data_copy_changed(json_t *node, json_t *(*change)(const void *arg, json_t *part),
                          const void *arg)
{
	json_t *copy = NULL;
	DATA_EACH(item, node) {
		json_t *fresh = change(arg, item);
		if (fresh) {
			copy = copy ? copy : json_copy(node);
			json_array_set_new(copy, item_at, fresh);
		}
	}
	for (void *at = json_object_iter(node); at; at = json_object_iter_next(node, at)) {
		json_t *fresh = change(arg, json_object_iter_value(at));
		if (fresh) {
			copy = copy ? copy : json_copy(node);
			json_object_set_new(copy, json_object_iter_key(at), fresh);
		}
	}
	return copy;
}
