/* Passes fe.conf's settings for logins to the catalog. */
#include "engine/catalog/auth/authenticate.h"
#include "engine/catalog/auth/jwt.h"
#include "engine/server/fe/fe.h"
#include "engine/catalog/auth/integration.h"
#include "engine/sql/admin/integration_files.h"
#include "lib/net/address.h"

/* In a pod, workers and the operator log in as root from other pods, until the operator gives root a password. */
static bool opens_root(const struct fe *fe)
{
	const char *setting = getenv("ROOST_OPEN_ROOT");
	return setting ? strcmp(setting, "true") == 0
	               : getenv("KUBERNETES_SERVICE_HOST") &&
	                         !http_is_loopback(fe->conf.bind_address);
}

void fe_configure_access(const struct fe *fe)
{
	const struct conf_jwt *c = &fe->conf.jwt;
	auth_jwt_configure(json_pack("{s:s*, s:s*, s:s*, s:s*, s:s*}", "jwks_url", c->jwks_url,
	                             "principal_field", c->principal_field, "required_issuer",
	                             c->issuer, "required_audience", c->audience, "groups_field",
	                             c->groups_field),
	                   fe->conf.dir);
	if (opens_root(fe))
		auth_open_root();
	auth_chain_configure(fe->conf.authentication_chain);
	sql_integration_files_configure(fe->conf.security_dir);
}
