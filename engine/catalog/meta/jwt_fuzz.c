#include "engine/catalog/meta/jwt.h"
#include "lib/data/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct str in = { (const char *)data, size };
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *settings = json_pack("{s:s}", "jwks_url", "/dev/null"),
			      *parsed = NULL, *groups = NULL;
	json_decref(meta_jwt_peek(in));
	(void)meta_jwt_settings(in, &parsed, &err);
	if (meta_jwt_verify(settings, in, false, &groups, &err) == 0)
		abort();
	return 0;
}
