#include "operator/model/data_paths.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct model_ports p;
	for (int r = 0; r < MODEL_ROLES; r++)
		model_ports_from_conf((enum model_role)r, (struct str){ (const char *)data, size },
		                      &p);
	const struct model_part part = { .root = "/opt/starrocks" };
	json_t *paths = model_data_paths(&part, MODEL_BE, (struct str){ (const char *)data, size });
	const char *first = json_string_value(json_array_get(paths, 0));
	(void)model_path_depth(first, first);
	json_decref(paths);
	return 0;
}
