/* Converts values of the kube-starrocks chart. Each converted value is removed from the input, and what remains is reported. */
#include <errno.h>

#include "engine/local/plugin.h"
#include "lib/base/fd.h"
#include "lib/data/yaml.h"

enum { VOLUMES_MAX = 32 };

/* "from" or "from>to", separated by spaces. */
static const char role_fields[] =
	"replicas imagePullPolicy annotations runAsNonRoot readOnlyRootFilesystem capabilities "
	"sysctls imagePullSecrets serviceAccount nodeSelector podLabels hostAliases schedulerName "
	"affinity tolerations topologySpreadConstraints persistentVolumeClaimRetentionPolicy "
	"secrets configMaps terminationGracePeriodSeconds startupProbeFailureSeconds "
	"livenessProbeFailureSeconds readinessProbeFailureSeconds minReadySeconds "
	"podManagementPolicy lifecycle sidecars initContainers shareProcessNamespace feEnvVars "
	"beEnvVars cnEnvVars autoScalingPolicy resolver resources.requests>requests "
	"resources.limits>limits service.type service.annotations service.labels service.ports "
	"service.loadBalancerSourceRanges service.externalTrafficPolicy "
	"service.loadbalancerIP>service.loadBalancerIP "
	"maxUnavailablePods>updateStrategy.rollingUpdate.maxUnavailable";
static const char cluster_fields[] =
	"nameOverride>cluster.name starrocksCluster.name>cluster.name "
	"starrocksCluster.annotations>cluster.annotations "
	"starrocksCluster.enabledBe>cluster.be.enabled "
	"starrocksCluster.enabledCn>cluster.cn.enabled "
	"starrocksCluster.waitForFullRollout>cluster.spec.waitForFullRollout "
	"initPassword.passwordSecret>cluster.rootPasswordSecret "
	"metrics.serviceMonitor.enabled>monitoring.enabled "
	"metrics.serviceMonitor.labels>monitoring.labels resources>extraObjects";
static const char operator_fields[] =
	"replicaCount>operator.replicas resources>operator.resources "
	"nodeSelector>operator.nodeSelector affinity>operator.affinity "
	"tolerations>operator.tolerations denyList>operator.denyList env>operator.env "
	"dnsDomainSuffix>operator.dnsDomainSuffix volumeNameWithHash>operator.volumeNameWithHash "
	"feSslMode>operator.feSslMode annotations>podAnnotations "
	"imagePullSecrets>image.pullSecrets";

static bool is_unset(const json_t *v)
{
	return !json_is_boolean(v) && !json_is_number(v) && !json_string_length(v) &&
	       !json_array_size(v) && !json_object_size(v);
}

/* Removes and returns the value; NULL if it is unset. */
static json_t *take(json_t *from, const char *path)
{
	json_t *value = is_unset(data_get(from, path)) ? NULL : json_incref(data_get(from, path));
	if (value)
		(void)data_set(from, path, json_null());
	return value;
}

static char *text_of(const json_t *v)
{
	return json_is_string(v) ? str_dup(data_str(v))
	                         : json_dumps(v, JSON_ENCODE_ANY | JSON_REAL_PRECISION(15));
}

static char *take_text(json_t *from, const char *path, const char *fallback)
{
	_cleanup_json_ json_t *value = take(from, path);
	return value ? text_of(value) : xstrdup(fallback);
}

static void move(json_t *from, const char *fields, json_t *to)
{
	for (struct str rest = str_of(fields), pair, first;
	     str_split(&rest, ' ', &pair) && str_split(&pair, '>', &first);) {
		autofree char *source = str_dup(first), *target = str_dup(pair.p ? pair : first);
		json_t *value = take(from, source);
		if (value)
			(void)data_set(to, target, value);
	}
}

static void append(json_t *to, const char *key, json_t *item)
{
	if (!json_object_get(to, key))
		json_object_set_new(to, key, json_array());
	json_array_append_new(json_object_get(to, key), item);
}

static void add_claim(json_t *spec, json_t *name, json_t *path, const char *size, const char *class)
{
	append(spec, "storageVolumes",
	       json_pack("{s:o, s:o, s:s, s:s*}", "name", name, "mountPath", path, "storageSize",
	                 size, "storageClassName", *class ? class : NULL));
}

static void convert_claims(json_t *storage, const char *role, json_t *spec, struct buf *conf)
{
	bool fe = strcmp(role, "fe") == 0;
	int64_t count = data_get_int(storage, "storageCount", 1);
	autofree char *data = xasprintf("/opt/starrocks/%s/%s", role, fe ? "meta" : "storage"),
		      *log = xasprintf("/opt/starrocks/%s/log", role);
	autofree char *name = take_text(storage, "name", role),
		      *class = take_text(storage, "storageClassName", ""),
		      *size = take_text(storage, "storageSize", fe ? "10Gi" : "1Ti"),
		      *path = take_text(storage, "storageMountPath", data);
	if (count >= 1 && count <= VOLUMES_MAX)
		json_decref(take(storage, "storageCount"));
	else
		count = 1;
	(void)buf_addf(conf, "%s = ", fe ? "meta_dir" : "storage_root_path");
	for (int i = 0; i < count; i++) {
		autofree char *n = count > 1 ? xasprintf("%d", i) : xstrdup("");
		add_claim(spec, json_sprintf("%s%s-%s", name, n, fe ? "meta" : "data"),
		          json_sprintf("%s%s", path, n), size, class);
		(void)buf_addf(conf, "%s%s%c", path, n, i + 1 < count ? ';' : '\n');
	}
	autofree char *log_class = take_text(storage, "logStorageClassName", class),
		      *log_size = take_text(storage, "logStorageSize", fe ? "5Gi" : "20Gi"),
		      *log_path = take_text(storage, "logMountPath", log);
	add_claim(spec, json_sprintf("%s-log", name), json_string(log_path), log_size, log_class);
}

static void convert_volumes(json_t *from, const char *key, const char *class, json_t *spec)
{
	_cleanup_json_ json_t *volumes = take(from, key);
	DATA_EACH(volume, volumes) {
		json_object_set_new(volume, "storageClassName", json_string(class));
		append(spec, "storageVolumes", json_incref(volume));
	}
}

static json_t *convert_role(json_t *from, const char *role, const json_t *shared, json_t *values)
{
	json_t *spec = json_deep_copy(shared), *storage = data_get(from, "storageSpec");
	_cleanup_buf_ struct buf conf = BUF_INIT(LOCAL_OUTPUT_MAX);
	_cleanup_json_ json_t *pairs = take(from, "configyaml"), *text = take(from, "config");
	bool cn = strcmp(role, "cn") == 0;
	move(from, role_fields, spec);
	/* FEs and BEs always get a persistent volume. */
	if (*data_text(storage, "name") || (!cn && (!is_unset(data_get(from, "emptyDirs")) ||
	                                            !is_unset(data_get(from, "hostPaths")))))
		convert_claims(storage, role, spec, &conf);
	convert_volumes(from, "emptyDirs", "emptyDir", spec);
	convert_volumes(from, "hostPaths", "hostPath", spec);
	(void)buf_addf(&conf, "%.*s\n", STR_ARG(data_str(text)));
	for (void *at = json_object_iter(pairs); at; at = json_object_iter_next(pairs, at)) {
		autofree char *value = text_of(json_object_iter_value(at));
		(void)buf_addf(&conf, "%s = %s\n", json_object_iter_key(at), value);
	}
	json_object_set_new(values, "conf",
	                    json_sprintf("%.*s", STR_ARG(str_trim(buf_str(&conf)))));
	if (cn && (data_get(spec, "replicas") || data_get(spec, "autoScalingPolicy")))
		json_object_set_new(spec, "roostAutoscaling", json_null());
	return spec;
}

static void convert_objects(json_t *from, const char *key, const char *kind, const char *field,
                            json_t *out)
{
	_cleanup_json_ json_t *all = take(from, key);
	DATA_EACH(one, all)
		append(out, "extraObjects",
		       json_pack("{s:s, s:s, s:{s:s}, s:O*}", "apiVersion", "v1", "kind", kind,
		                 "metadata", "name", data_text(one, "name"), field,
		                 data_get(one, "data")));
}

static void convert_cluster(json_t *from, json_t *out)
{
	static const char *const roles[][3] = { { "fe", "starrocksFESpec", "spec.starRocksFeSpec" },
		                                { "be", "starrocksBeSpec", "spec.starRocksBeSpec" },
		                                { "cn", "starrocksCnSpec",
		                                  "spec.starRocksCnSpec" } };
	_cleanup_json_ json_t *shared = json_object();
	json_t *cluster = data_get(out, "cluster"), *proxy = data_get(from, "starrocksFeProxySpec");
	move(from, cluster_fields, out);
	json_decref(take(from, "initPassword.enabled")); /* root always has a password */
	autofree char *password = data_get(cluster, "rootPasswordSecret")
	                                  ? NULL
	                                  : take_text(from, "initPassword.password", "");
	if (password && *password)
		json_object_set_new(cluster, "rootPassword", json_string(password));
	move(data_get(from, "starrocksCluster.componentValues"), role_fields, shared);
	for (size_t i = 0; i < ARRAY_LEN(roles); i++) {
		json_t *values = data_get(cluster, roles[i][0]);
		if (data_get_bool(values, "enabled", true))
			(void)data_set(cluster, roles[i][2],
			               convert_role(data_get(from, roles[i][1]), roles[i][0],
			                            shared, values));
		else
			json_object_del(from, roles[i][1]);
	}
	if (data_get_bool(proxy, "enabled", false) && json_object_del(proxy, "enabled") == 0) {
		json_t *spec = json_object();
		move(proxy, role_fields, spec);
		(void)data_set(cluster, "spec.starRocksFeProxySpec", spec);
	} else {
		json_object_clear(proxy);
	}
	convert_objects(from, "secrets", "Secret", "stringData", out);
	convert_objects(from, "configMaps", "ConfigMap", "data", out);
}

static void report(json_t *rest, const char *path)
{
	if (!json_is_object(rest) && !is_unset(rest))
		fprintf(stderr, "not converted: %s%s\n", path + 1,
		        strstr(path, ".image.") ? " (set image.engine and image.operator)" : "");
	for (void *at = json_object_iter(rest); at; at = json_object_iter_next(rest, at)) {
		autofree char *inner = xasprintf("%s.%s", path, json_object_iter_key(at));
		report(json_object_iter_value(at), inner);
	}
}

int local_convert_values(const char *file, struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(LOCAL_OUTPUT_MAX);
	_cleanup_json_ json_t *in = NULL;
	if (fd_read_file(file, &text, err) < 0 || data_yaml_parse(buf_str(&text), &in, err) < 0)
		return err->code;
	if (!json_is_object(in))
		return err_set(err, -EINVAL, "%s is not a Helm values file", file);
	_cleanup_json_ json_t *out =
		json_pack("{s:{s:b, s:s, s:{}, s:{}, s:{s:b}}}", "cluster", "enabled", true, "name",
	                  "kube-starrocks", "fe", "be", "cn", "enabled", false);
	/* Of the parent chart, or of either subchart. */
	json_t *controller = data_get(in, data_get(in, "operator") ? "operator.starrocksOperator"
	                                                           : "starrocksOperator"),
	       *watched = take(controller, "watchNamespace");
	convert_cluster(data_get(in, "starrocks") ? data_get(in, "starrocks") : in, out);
	move(controller, operator_fields, out);
	if (watched)
		append(out, "watchNamespaces", watched);
	report(in, "");
	return json_dumpf(out, stdout, JSON_INDENT(2) | JSON_REAL_PRECISION(15)) < 0 ||
	                       puts("") < 0 || fflush(stdout) != 0
	               ? err_errno(err, "could not write the values")
	               : 0;
}
