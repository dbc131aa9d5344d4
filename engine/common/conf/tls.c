#include "engine/common/conf/tls.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

int conf_tls_load(const struct conf *c, struct tls_node *ret, struct err *err)
{
	const char *dir = conf_str(c, "roost_tls_dir", getenv("ROOST_TLS_DIR"));
	const char *name = conf_str(c, "roost_tls_server_name", getenv("ROOST_TLS_SERVER_NAME"));
	const char *mode = conf_str(c, "roost_tls_mode", getenv("ROOST_TLS_MODE"));
	if (!mode)
		mode = dir ? "required" : "off";
	ret->mode = tls_mode_named(mode);
	if (strcmp(mode, tls_mode_name(ret->mode)) != 0)
		return err_set(
			err, -EINVAL,
			"roost_tls_mode = %.32s: must be off, allowed, preferred or required",
			mode);
	if (ret->mode == TLS_OFF)
		return 0;
	if (!dir || !name || strlen(dir) >= TLS_DIR_MAX ||
	    snprintf(ret->name, TLS_NAME_MAX, "%s", name) >= TLS_NAME_MAX)
		return err_set(err, -EINVAL,
		               "TLS requires roost_tls_dir (under %d bytes) and "
		               "roost_tls_server_name (under %d)",
		               TLS_DIR_MAX, TLS_NAME_MAX);
	(void)snprintf(ret->cert, TLS_FILE_MAX, "%.*s/tls.crt", TLS_DIR_MAX, dir);
	(void)snprintf(ret->key, TLS_FILE_MAX, "%.*s/tls.key", TLS_DIR_MAX, dir);
	(void)snprintf(ret->ca, TLS_FILE_MAX, "%.*s/ca.crt", TLS_DIR_MAX, dir);
	ret->dir = dir;
	ret->internal_required = ret->mode >= TLS_PREFERRED &&
	                         str_eqs(str_of(getenv("ROOST_TLS_INTERNAL_REQUIRED")), "true");
	return access(ret->ca, R_OK) < 0 ? err_errno(err, "roost_tls_dir: %s", ret->ca) : 0;
}
