#include "engine/catalog/auth/jwt.h"
#include "lib/data/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct str in = { (const char *)data, size };
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *settings = json_pack("{s:s}", "jwks_url", "/dev/null"),
			      *parsed = NULL, *groups = NULL;
	json_decref(auth_jwt_peek(in));
	(void)auth_jwt_settings(in, &parsed, &err);
	if (auth_jwt_verify(settings, in, false, &groups, &err) == 0)
		abort();
	return 0;
}
