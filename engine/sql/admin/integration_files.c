#include "engine/sql/admin/integration_files.h"

#include <dirent.h>
#include <errno.h>

#include "engine/catalog/auth/integration.h"
#include "engine/catalog/state/access/secret.h"
#include "engine/catalog/state/external.h"
#include "engine/common/background/background.h"
#include "engine/parser/dialect/seal.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

#define TRUST_STORE "ca.crt"

enum { FILE_MAX = 64 * 1024 };

static const char *root;

void sql_integration_files_configure(const char *dir)
{
	root = dir;
}

static char *path_of(const char *kind, const char *name)
{
	return xasprintf("%s/%s/%s", root,
	                 strcmp(kind, META_INTEGRATION) == 0 ? "integrations" : "group-providers",
	                 name);
}

/* Without hidden files, which the kubelet adds. */
static json_t *list(const char *kind, const char *name)
{
	autofree char *path = root ? path_of(kind, name) : NULL;
	DIR *dir = path ? opendir(path) : NULL;
	if (!dir)
		return NULL;
	json_t *names = json_array();
	for (const struct dirent *e; (e = readdir(dir));)
		if (*e->d_name != '.')
			json_array_append_new(names, json_string(e->d_name));
	(void)closedir(dir);
	return names;
}

bool sql_integration_files_define(const char *kind, const char *name)
{
	_cleanup_json_ json_t *names = list(kind, "");
	return data_has(names, name);
}

static int read_properties(const char *kind, const char *name, json_t *properties, struct err *err)
{
	autofree char *dir = path_of(kind, name);
	_cleanup_json_ json_t *files = list(kind, name);
	DATA_EACH(file, files) {
		autofree char *path = xasprintf("%s/%s", dir, data_str(file).p);
		_cleanup_buf_ struct buf text = BUF_INIT(FILE_MAX);
		if (str_eqs(data_str(file), TRUST_STORE)) {
			json_object_set_new(properties,
			                    strcmp(kind, META_INTEGRATION) == 0
			                            ? AUTH_LDAP_USERS "ssl_conn_trust_store_path"
			                            : AUTH_LDAP_GROUPS "ssl_conn_trust_store_path",
			                    json_string(path));
			continue;
		}
		if (fd_read_file(path, &text, err) < 0)
			return err->code;
		struct str value = str_of(buf_cstr(&text));
		while (str_ends(value, "\n") || str_ends(value, "\r"))
			value.len--;
		if (json_object_set_new(properties, data_str(file).p,
		                        json_stringn(value.p, value.len)) < 0)
			return err_set(err, -EINVAL, "%s is not valid UTF-8", path);
	}
	return 0;
}

static int apply(struct meta *m, const char *kind, const char *name, struct err *err)
{
	_cleanup_json_ json_t *is = json_pack("{s:{}}", "properties"),
			      *d = meta_definition(m, kind, str_of(name));
	json_t *properties = json_object_get(is, "properties");
	if (read_properties(kind, name, properties, err) < 0 ||
	    auth_integration_check(kind, name, properties, err) < 0)
		return err->code;
	if (meta_secret_enabled())
		sql_seal_definition(is);
	if (json_equal(is, json_object_get(d, "is")))
		return 0;
	_cleanup_json_ json_t *stored = data_keys(data_get(d, "is.properties")),
			      *removed = json_array();
	DATA_EACH(key, stored)
		if (!json_object_get(properties, data_str(key).p))
			json_array_append(removed, key);
	if (meta_submit(m, d ? META_REDEFINE : META_DEFINE,
	                json_pack("{s:s, s:s, s:O, s:{s:O}}", "kind", kind, "name", name, "is", is,
	                          "remove", "properties", removed),
	                NULL, err) < 0)
		return err->code;
	log_info("read %s '%s' from roost_security_dir", kind, name);
	return 0;
}

void sql_integration_files_apply(struct meta *m)
{
	static const char *const kinds[] = { META_GROUP_PROVIDER, META_INTEGRATION };
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		_cleanup_json_ json_t *names = list(kinds[i], "");
		DATA_EACH(name, names) {
			struct err err = ERR_INIT;
			background_report(BACKGROUND_DIRECTORY,
			                  apply(m, kinds[i], data_str(name).p, &err) < 0 ? &err
			                                                                 : NULL,
			                  "files of %s %s", kinds[i], data_str(name).p);
		}
	}
}
