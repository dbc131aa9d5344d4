#include "operator/model/data_paths.h"

#include <string.h>

#include "lib/base/buf.h"
#include "lib/data/json.h"

enum { TEXT_MAX = 16 * 1024 };

char *model_default_data_path(const struct model_part *p, enum model_role role)
{
	return xasprintf("%s/%s", p->root, role == MODEL_FE ? "fe/meta" : "be/storage");
}

const char *model_data_key(enum model_role role)
{
	return role == MODEL_FE ? "meta_dir" : "storage_root_path";
}

/* Returns NULL if only the running pod knows the value. */
static char *variable(const struct model_part *p, enum model_role role, struct str name)
{
	const char *value = NULL;
	if (str_eqs(name, "STARROCKS_HOME") || str_eqs(name, "DORIS_HOME"))
		return xasprintf("%s/%s", p->root, MODEL_ROLE_NAME[role]);
	if (str_eqs(name, "STARROCKS_ROOT"))
		return xstrdup(p->root);
	DATA_EACH(entry, p->env)
		if (str_eqs(name, data_text(entry, "name")))
			value = data_get_str(entry, "value");
	return value ? xstrdup(value) : NULL;
}

static void interpolate(const struct model_part *p, enum model_role role, struct str text,
                        struct buf *out)
{
	for (size_t i = 0; i < text.len; i++) {
		struct str rest = { text.p + i, text.len - i };
		const char *end = str_starts(rest, "${") ? memchr(rest.p, '}', rest.len) : NULL;
		size_t length = end ? (size_t)(end - rest.p) : 0;
		autofree char *value =
			end ? variable(p, role, (struct str){ rest.p + 2, length - 2 }) : NULL;
		(void)(value ? buf_adds(out, value) : buf_addc(out, text.p[i]));
		i += value ? length : 0;
	}
}

json_t *model_data_paths(const struct model_part *p, enum model_role role, struct str conf)
{
	_cleanup_buf_ struct buf text = BUF_INIT(TEXT_MAX);
	json_t *paths = json_array();
	interpolate(p, role, model_conf_exact(conf, model_data_key(role)), &text);
	/* A BE has "path[,attribute…][;path…]". */
	struct str rest = str_of(buf_cstr(&text)), entry, path;
	while (str_split(&rest, role == MODEL_FE ? '\n' : ';', &entry)) {
		path = entry;
		if (role != MODEL_FE)
			(void)str_split(&entry, ',', &path);
		autofree char *one = str_dup(str_trim(path));
		if (*one)
			json_array_append_new(paths, data_json_string(one, "(not UTF-8)"));
	}
	/* Pods read only fe.conf or be.conf, whichever key configMapInfo names. */
	autofree char *file = xasprintf("%s.conf", MODEL_ROLE_NAME[role]);
	if (json_array_size(paths) == 0 || (p->info_key && strcmp(p->info_key, file) != 0)) {
		autofree char *fallback = model_default_data_path(p, role);
		json_array_append_new(paths, json_string(fallback));
	}
	return paths;
}

/* Normalizes a path: "/a//./c/../b" becomes "/a/b/". */
static char *normal_form(const char *path)
{
	char *out = xmalloc(strlen(path) + 3);
	size_t n = 0;
	struct str rest = str_of(path), part;
	out[n++] = '/';
	while (str_split(&rest, '/', &part)) {
		if (str_eqs(part, "..")) {
			n -= n > 1;
			while (out[n - 1] != '/')
				n--;
		} else if (part.len > 0 && !str_eqs(part, ".")) {
			memcpy(out + n, part.p, part.len);
			n += part.len;
			out[n++] = '/';
		}
	}
	out[n] = '\0';
	return out;
}

int model_path_depth(const char *directory, const char *path)
{
	autofree char *parent = normal_form(directory), *child = normal_form(path);
	return *path == '/' && str_starts(str_of(child), parent) ? (int)strlen(parent) : -1;
}

static bool is_mounted_at(const json_t *entry, const char *path)
{
	const char *mount = data_text(entry, "mountPath");
	return model_path_depth(mount, path) >= 0 && model_path_depth(path, mount) >= 0;
}

/* A mount of the file itself hides that of its directory. */
static bool find_file(const struct model_part *p, const char *directory, const char *file,
                      struct model_file *ret)
{
	autofree char *path = xasprintf("%s/%s", directory, file);
	bool found = false;
	for (int secret = 0; secret <= 1; secret++) {
		DATA_EACH(entry, secret ? p->secrets : p->config_maps) {
			const char *sub = data_text(entry, "subPath");
			if (!is_mounted_at(entry, *sub ? path : directory))
				continue;
			*ret = (struct model_file){ secret, data_text(entry, "name"),
				                    *sub ? sub : file };
			if (*sub)
				return true;
			found = true;
		}
	}
	return found;
}

/* The entrypoints prefer the file in CONFIGMAP_MOUNT_PATH, which configMapInfo sets unless the manifest does. */
bool model_mounted_conf(const struct model_part *p, enum model_role role, struct model_file *ret)
{
	static const char *const files[MODEL_ROLES] = { "fe.conf", "be.conf", "cn.conf" };
	const char *file = files[role];
	autofree char *preferred = variable(p, role, str_of("CONFIGMAP_MOUNT_PATH")),
		      *own = xasprintf("%s/%s/conf", p->root, MODEL_ROLE_NAME[role]);
	if (preferred && find_file(p, preferred, file, ret))
		return true;
	return !(p->conf_map && p->info_map) && find_file(p, own, file, ret);
}

bool model_conf_file(const struct model_part *p, enum model_role role, struct model_file *ret)
{
	if (model_mounted_conf(p, role, ret))
		return true;
	*ret = (struct model_file){ .name = p->conf_map, .key = p->conf_key };
	return p->conf_map;
}

bool model_is_conf_map(const struct model_part *p, const struct model_file *file)
{
	return !file->secret && p->conf_map && strcmp(p->conf_map, file->name) == 0 &&
	       strcmp(p->conf_key, file->key) == 0;
}

const char *const MODEL_RELOADED_KEYS[] = { "aws_s3_access_key_file", "aws_s3_secret_key_file",
	                                    "roost_security_dir", NULL };

bool model_is_reloaded(struct str conf, const json_t *mount, const char *key)
{
	autofree char *path = xasprintf("%s/%s", data_text(mount, "mountPath"), key);
	/* The kubelet never updates a file that is mounted by subPath. */
	if (*data_text(mount, "subPath"))
		return false;
	for (const char *const *name = MODEL_RELOADED_KEYS; *name; name++) {
		autofree char *followed = str_dup(model_conf_exact(conf, *name));
		if (*followed == '/' && model_path_depth(followed, path) >= 0)
			return true;
	}
	return false;
}
