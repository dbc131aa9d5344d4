/* `kubectl roost report`. No Secret is written. Free text that users put into manifests is removed unless it is plainly harmless,
 * and removed values that look like credentials are also masked in logs and events. */
#include <errno.h>
#include <sys/stat.h>

#include "engine/local/plugin.h"
#include "lib/base/fd.h"

#define REMOVED "******"

struct report {
	struct local_plugin *p;
	json_t *files;   /* {name: bytes} */
	json_t *secrets; /* {value: true} */
};

static bool is_harmless(struct report *r, const char *name, struct str value)
{
	static const char *const words[] = {
		"pass", "pwd", "secret", "key", "token", "credential"
	};
	size_t digits = 0;
	for (size_t i = 0; value.len && i < ARRAY_LEN(words); i++) {
		if (!strcasestr(name, words[i]))
			continue;
		if (value.len > 3 && !strcasestr(name, "file") && !str_eqs(value, "true") &&
		    !str_eqs(value, "false"))
			json_object_setn_new(r->secrets, value.p, value.len, json_true());
		return false;
	}
	while (digits < value.len && strchr("0123456789.%KMGTB", value.p[digits]))
		digits++;
	return digits == value.len || str_eqs(value, "true") || str_eqs(value, "false");
}

static void scrub(struct report *r, json_t *node)
{
	static const char *const free_text[] = { "annotations", "args", "command",
		                                 "volumeAttributes" };
	const json_t *value = json_object_get(node, "value");
	if (value && data_get(node, "name") &&
	    !is_harmless(r, data_text(node, "name"), data_str(value)))
		json_object_set_new(node, "value", json_string(REMOVED));
	for (size_t i = 0; i < ARRAY_LEN(free_text); i++)
		if (json_object_get(node, free_text[i]))
			json_object_set_new(node, free_text[i], json_string(REMOVED));
	DATA_EACH(item, node)
		scrub(r, item);
	for (void *at = json_object_iter(node); at; at = json_object_iter_next(node, at))
		scrub(r, json_object_iter_value(at));
}

static void add_file(struct report *r, const char *name, const char *ending, struct str text)
{
	autofree char *file = xasprintf("%s%s", name, ending);
	json_object_set_new(r->files, file, json_stringn_nocheck(text.p, text.len));
}

/* kubectl's default is the first container, which can be a mesh's proxy. */
static const char *main_container(const json_t *pod)
{
	static const char *const names[] = { "fe", "be", "cn", "nginx" };
	DATA_EACH(container, data_get(pod, "spec.containers"))
		for (size_t i = 0; i < ARRAY_LEN(names); i++)
			if (data_is(container, "name", names[i]))
				return names[i];
	return "";
}

static void add_logs(struct report *r, const json_t *object)
{
	const char *pod = data_text(object, "metadata.name"), *container = main_container(object);
	_cleanup_buf_ struct buf log = BUF_INIT(LOCAL_OUTPUT_MAX);
	struct err err = ERR_INIT;
	int rc = local_kubectl(r->p, LOCAL_ARGS("logs", "--tail=5000", pod, "-c", container), NULL,
	                       &log, &err);
	add_file(r, pod, ".log", rc < 0 ? str_of(err.msg) : buf_str(&log));
	if (local_kubectl(r->p,
	                  LOCAL_ARGS("logs", "--tail=5000", "--previous", pod, "-c", container),
	                  NULL, &log, &err) == 0)
		add_file(r, pod, ".previous.log", buf_str(&log));
}

static bool belongs(const struct report *r, const json_t *object)
{
	const char *name =
		data_text(object, data_get(object, "involvedObject") ? "involvedObject.name"
	                                                             : "metadata.name");
	static const char *const roles[] = { "fe", "be", "cn" };
	for (size_t i = 0; i < ARRAY_LEN(roles); i++) {
		autofree char *part = xasprintf("-%s-%s", r->p->name, roles[i]);
		if (str_starts(str_of(name), part + 1) ||
		    (data_is(object, "kind", "PersistentVolumeClaim") && strstr(name, part)))
			return true;
	}
	return strcmp(name, r->p->name) == 0 || data_is(object, "spec.cluster", r->p->name) ||
	       data_is(object, "spec.starRocksCluster", r->p->name);
}

static void add_objects(struct report *r, const char *kind)
{
	_cleanup_json_ json_t *list = NULL, *ours = json_array();
	struct err err = ERR_INIT;
	if (local_kubectl_get(r->p, kind, NULL, &list, &err) < 0) {
		add_file(r, kind, ".error", str_of(err.msg));
		return;
	}
	DATA_EACH(object, data_get(list, "items"))
		if (belongs(r, object) && json_array_append(ours, object) == 0 &&
		    strcmp(kind, "pods") == 0)
			add_logs(r, object);
	scrub(r, ours);
	autofree char *text = json_dumps(ours, JSON_INDENT(2));
	add_file(r, kind, ".json", str_of(text));
}

static void add_conf(struct report *r, const char *role, const char *path)
{
	const json_t *info = data_get(r->p->cluster, path);
	_cleanup_json_ json_t *map = NULL;
	_cleanup_buf_ struct buf out = BUF_INIT(LOCAL_OUTPUT_MAX);
	if (!info || local_kubectl_get(r->p, "configmap", data_text(info, "configMapName"), &map,
	                               &(struct err)ERR_INIT) < 0)
		return;
	struct str rest = data_str(
			   json_object_get(data_get(map, "data"), data_text(info, "resolveKey"))),
		   line, key;
	while (str_split(&rest, '\n', &line)) {
		if (str_starts(str_trim(line), "#") || !str_split(&line, '=', &key) || !line.p)
			continue;
		autofree char *name = str_dup(str_trim(key));
		line = is_harmless(r, name, str_trim(line)) ? str_trim(line) : STR_LIT(REMOVED);
		(void)buf_addf(&out, "%s = %.*s\n", name, STR_ARG(line));
	}
	add_file(r, role, ".conf", buf_str(&out));
}

static void add_status(struct report *r)
{
	autofree char *text = NULL;
	size_t len = 0;
	struct err err = ERR_INIT;
	FILE *out = open_memstream(&text, &len);
	if (!out)
		abort();
	if (local_plugin_status(r->p, out, &err) < 0)
		fprintf(out, "\n%s\n", err.msg);
	(void)fclose(out);
	add_file(r, "status", ".txt", (struct str){ text, len });
	(void)is_harmless(r, "password", str_of(getenv("MYSQL_PWD")));
}

static int write_file(const struct report *r, const char *path, struct str text, struct err *err)
{
	_cleanup_buf_ struct buf out = BUF_INIT(text.len + 1);
	_cleanup_json_ json_t *secrets = data_keys(r->secrets);
	(void)buf_add(&out, text.p, text.len);
	DATA_EACH(one, secrets) {
		struct str secret = data_str(one);
		for (const char *at = text.p;
		     (at = memmem(at, text.len - (size_t)(at - text.p), secret.p, secret.len));
		     at++)
			memset(out.p + (at - text.p), '*', secret.len);
	}
	return fd_write_file(path, buf_cstr(&out), out.len, 0600, err);
}

int local_plugin_report(struct local_plugin *p, const char *dir, struct err *err)
{
	static const char *const kinds[] = { "starrocksclusters",
		                             "starrockswarehouses",
		                             "statefulsets",
		                             "deployments",
		                             "pods",
		                             "services",
		                             "persistentvolumeclaims",
		                             "events",
		                             "roostbackups",
		                             "roostscheduledbackups",
		                             "roostrestores" };
	_cleanup_json_ json_t *files = json_object(), *secrets = json_object();
	struct report r = { p, files, secrets };
	if (mkdir(dir, 0700) < 0)
		return err_errno(err, "could not create %s", dir);
	add_status(&r);
	add_conf(&r, "fe", "spec.starRocksFeSpec.configMapInfo");
	add_conf(&r, "be", "spec.starRocksBeSpec.configMapInfo");
	add_conf(&r, "cn", "spec.starRocksCnSpec.configMapInfo");
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		add_objects(&r, kinds[i]);
	for (void *at = json_object_iter(files); at; at = json_object_iter_next(files, at)) {
		autofree char *path = xasprintf("%s/%s", dir, json_object_iter_key(at));
		if (write_file(&r, path, data_str(json_object_iter_value(at)), err) < 0)
			return err->code;
	}
	printf("Wrote %zu files to %s. Logs can contain table names and data; review them before "
	       "sharing.\n",
	       json_object_size(files), dir);
	return 0;
}
