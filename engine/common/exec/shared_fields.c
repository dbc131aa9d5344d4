#include "engine/common/exec/shared_fields.h"

#include "lib/data/json.h"

void exec_share_fields(const json_t *files)
{
	const json_t *last = NULL;
	DATA_EACH(file, files) {
		const json_t *fields = json_object_get(file, "fields");
		if (fields && json_equal(fields, last))
			json_object_set_new_nocheck(file, "fields", json_true());
		else if (fields)
			last = fields;
	}
}

void exec_restore_fields(const json_t *files)
{
	json_t *last = NULL;
	DATA_EACH(file, files) {
		json_t *fields = json_object_get(file, "fields");
		if (json_is_true(fields) && last)
			json_object_set_nocheck(file, "fields", last);
		else if (fields)
			last = fields;
	}
}
