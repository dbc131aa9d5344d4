#include "engine/common/conf/fe.h"

#include <errno.h>
#include <unistd.h>

#include "engine/common/conf/log.h"
#include "engine/common/conf/tls.h"
#include "engine/common/conf/machine.h"
#include "engine/common/conf/aws.h"
#include "engine/common/conf/s3_keys.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { HOST_NAME_MAX_LEN = 256 };

struct conf_sizes conf_fe_sizes(const struct conf_fe *c)
{
	return conf_sizes_for(c->cores ? c->cores : conf_machine_cores(), conf_machine_memory());
}

void conf_fe_free(struct conf_fe *c)
{
	conf_free(c->raw);
	free(c->fe_host);
	conf_s3_unfollow(c->s3_json);
	mem_free_secret(c->s3_json);
	free(c->s3_path);
	free(c->dir);
	memset(c, 0, sizeof(*c));
}

static int read_numbers(struct conf_fe *c, struct err *err)
{
	int64_t hold = 0;
	const char *text = getenv("ROOST_FEATURE_LEVEL_HOLD");
	if (text && (str_to_i64(str_of(text), &hold) < 0 || hold < 0 || hold > INT16_MAX))
		return err_set(err, -EINVAL, "ROOST_FEATURE_LEVEL_HOLD must be a feature level");
	const struct {
		const char *key;
		int64_t fallback, min, max;
		int64_t *ret;
	} numbers[] = {
		{ "http_port", 8030, 0, 65535, &c->http_port },
		{ "rpc_port", 9020, 0, 65535, &c->rpc_port },
		{ "query_port", 9030, 0, 65535, &c->query_port },
		{ "edit_log_port", 9010, 0, 65535, &c->edit_log_port },
		{ "arrow_flight_port", -1, -1, 65535, &c->flight_port },
		{ "num_cores", 0, 0, CONF_CORES_MAX, &c->cores },
		{ "qe_max_connection", 4096, 1, 100000, &c->max_connections },
		{ "task_runs_concurrency", 0, 0, 10000, &c->tasks },
		{ "profile_info_reserved_num", 500, 0, 1000000, &c->profiles },
		{ "query_timeout", 0, 1, 259200, &c->query_timeout_s },
		{ "query_queue_pending_timeout_second", 0, 1, 259200, &c->pending_timeout_s },
		{ "min_graceful_exit_time_second", 15, 0, 3600, &c->min_grace_s },
		{ "max_graceful_exit_time_second", 60, 0, 86400, &c->max_grace_s },
		{ "meta_delay_toleration_second", -1, 0, INT32_MAX, &c->stale_s },
		{ "query_cache_capacity", 512 << 20, 0, INT64_MAX, &c->query_cache_bytes },
		{ "catalog_trash_expire_second", 86400, 0, INT32_MAX, &c->trash_s },
		{ "roost_election_timeout_ms", 3000, 400, 10000, &c->election_timeout_ms },
		{ "roost_feature_level_hold", hold, 0, INT16_MAX, &c->level_hold },
		{ "label_keep_max_second", 259200, 1, INT32_MAX, &c->label_keep_s },
		{ "roost_label_keep_max_num", 1000000, 1, 4000000, &c->labels_max },
		{ "prepared_transaction_default_timeout_second", 86400, 1, INT32_MAX,
		  &c->prepared_timeout_s },
		{ "roost_catalog_copy_second", 60, 0, 86400, &c->copy_s },
		{ "tablet_sched_be_down_tolerate_time_s", 900, 0, INT32_MAX, &c->lost_s },
		{ "roost_balance_after_second", 300, 0, INT32_MAX, &c->balance_s },
		{ "roost_bucket_garbage_second", 3600, 0, INT32_MAX, &c->garbage_s },
		{ "roost_exchange_sweep_second", 300, 1, 86400, &c->sweep_s },
		{ "roost_web_session_second", 28800, 1, 2592000, &c->session_s },
		{ "roost_everywhere_rows", 1000000, 1, 1000000000, &c->everywhere_rows },
		{ "roost_delete_vector_rows", 262144, 0, INT64_MAX, &c->delete_vector_rows },
	};
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(numbers); i++)
		rc = conf_int(c->raw, numbers[i].key, numbers[i].fallback, numbers[i].min,
		              numbers[i].max, numbers[i].ret, err);
	if (rc < 0)
		return rc;
	if (c->max_grace_s < c->min_grace_s)
		return err_set(err, -EINVAL,
		               "max_graceful_exit_time_second = %lld: not below "
		               "min_graceful_exit_time_second (%lld)",
		               (long long)c->max_grace_s, (long long)c->min_grace_s);
	for (size_t i = 0; i < 4; i++)
		for (size_t k = 0; k < i; k++)
			if (*numbers[i].ret && *numbers[i].ret == *numbers[k].ret)
				return err_set(err, -EINVAL, "%s and %s are both %lld",
				               numbers[k].key, numbers[i].key,
				               (long long)*numbers[i].ret);
	return 0;
}

static bool is_loopback(const char *address)
{
	return strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0 ||
	       strcmp(address, "localhost") == 0;
}

static int read_https(struct conf_fe *c, struct err *err)
{
	bool enabled = false;
	int rc = conf_bool(c->raw, "enable_https", false, &enabled, err);
	if (rc < 0 || !enabled)
		return rc;
	return c->tls_location ? conf_int(c->raw, "https_port", 8443, 1, 65535, &c->https_port, err)
	                       : err_set(err, -EINVAL,
	                                 "enable_https = true requires a certificate: set "
	                                 "ssl_keystore_location");
}

static int read_scans(struct conf_fe *c, struct err *err)
{
	bool allowed = false;
	if (conf_bool(c->raw, "roost_clear_text_scans", false, &allowed, err) < 0)
		return err->code;
	if (!conf_str(c->raw, "roost_clear_text_scans", NULL))
		allowed = str_eqs(str_of(getenv("ROOST_CLEAR_TEXT_SCANS")), "true");
	c->scans_refused = c->tls.mode == TLS_REQUIRED ||
	                   (!allowed && (c->tls.mode != TLS_OFF || c->tls_location));
	return 0;
}

static int read_trust(struct conf_fe *c, struct err *err)
{
	c->bind_address = conf_str(c->raw, "roost_bind_address", "::");
	c->token_file = conf_str(c->raw, "roost_token_file", NULL);
	if (!c->token_file)
		c->token_file = getenv("ROOST_TOKEN_FILE");
	if (c->token_file && !*c->token_file)
		c->token_file = NULL;
	if (!c->token_file && !is_loopback(c->bind_address))
		return err_set(err, -EINVAL,
		               "no node-to-node token: set roost_token_file (or the environment's "
		               "ROOST_TOKEN_FILE), or bind to loopback with roost_bind_address = "
		               "127.0.0.1");
	const char *tls = conf_str(c->raw, "roost_fe_tls", "preferred");
	if (conf_bool(c->raw, "enable_validate_password", false, &c->validate_password, err) < 0 ||
	    conf_bool(c->raw, "enable_password_reuse", true, &c->password_reuse, err) < 0)
		return err->code;
	if (conf_bool(c->raw, "ssl_force_secure_transport", false, &c->tls_forced, err) < 0)
		return err->code;
	if (c->tls_forced && !c->tls_location)
		return err_set(err, -EINVAL,
		               "ssl_force_secure_transport = true requires a certificate: set "
		               "ssl_keystore_location");
	/* FEs always use TLS with each other, so both values mean the same. */
	if (strcmp(tls, "required") != 0 && strcmp(tls, "preferred") != 0)
		return err_set(err, -EINVAL, "roost_fe_tls = %.32s: preferred or required", tls);
	if (c->tls.mode == TLS_REQUIRED)
		c->tls_forced = true;
	if (read_https(c, err) < 0 || read_scans(c, err) < 0)
		return err->code;
	return conf_bool(c->raw, "roost_load_needs_token", false, &c->load_needs_token, err);
}

static int read_relay(struct conf_fe *c, struct err *err)
{
	bool in_pod = getenv("KUBERNETES_SERVICE_HOST") && !is_loopback(c->bind_address);
	const char *fallback = in_pod ? "external" : "never";
	const char *mode = conf_str(c->raw, "roost_stream_load_relay", fallback);
	c->relay_internal = strcmp(mode, "always") == 0;
	c->relay_external = c->relay_internal || strcmp(mode, "external") == 0;
	if (!c->relay_external && strcmp(mode, "never") != 0)
		return err_set(err, -EINVAL,
		               "roost_stream_load_relay = %.32s: external, always or never", mode);
	return 0;
}

/* A directory that the administrator chose has no age limit by default. */
static int read_audit(struct conf_fe *c, struct err *err)
{
	static const char units[] = "smhd";
	static const int64_t seconds[] = { 1, 60, 3600, 86400 };
	c->audit_dir = conf_str(c->raw, "audit_log_dir", NULL);
	const char *age = conf_str(c->raw, "audit_log_delete_age", c->audit_dir ? "0d" : "30d");
	const struct str number = { age, strlen(age) - 1 };
	const char *unit = strchr(units, age[number.len] | ' ');
	int64_t n = 0;
	if (unit && str_to_i64(number, &n) == 0 && n >= 0 && n <= INT32_MAX)
		c->audit_age_s = n * seconds[unit - units];
	else
		log_warn("audit_log_delete_age = %.32s is ignored: use a form such as 30d or 12h",
		         age);
	int rc = conf_int(c->raw, "audit_log_roll_num", c->audit_age_s ? 90 : 8, 1, 1000,
	                  &c->audit_kept, err);
	return rc < 0 ? rc : conf_bool(c->raw, "roost_audit_log", true, &c->audits, err);
}

static void read_texts(struct conf_fe *c)
{
	const char *restore =
		conf_str(c->raw, "roost_catalog_restore", getenv("RESTORE_CLUSTER_SNAPSHOT"));
	c->restore = restore && *restore && strcmp(restore, "false") != 0 ? restore : NULL;
	c->bucket_folder = conf_str(c->raw, "roost_bucket_path", NULL);
	c->jwt = (struct conf_jwt){ conf_str(c->raw, "jwt_jwks_url", NULL),
		                    conf_str(c->raw, "jwt_principal_field", NULL),
		                    conf_str(c->raw, "jwt_required_issuer", NULL),
		                    conf_str(c->raw, "jwt_required_audience", NULL),
		                    conf_str(c->raw, "roost_jwt_groups_field", NULL) };
	c->authentication_chain = conf_str(c->raw, "authentication_chain", "native");
	c->security_dir = conf_str(c->raw, "roost_security_dir", NULL);
	c->key_file = conf_str(c->raw, "roost_catalog_key_file", getenv("ROOST_CATALOG_KEY_FILE"));
	c->tls_authorities = conf_str(c->raw, "roost_client_ca_file", NULL);
	c->tls_location = conf_str(c->raw, "ssl_keystore_location", c->tls.dir);
	c->tls_password = conf_str(c->raw, "ssl_keystore_password",
	                           conf_str(c->raw, "ssl_key_password", NULL));
}

static int read_host(struct conf_fe *c, const char *host_type, struct err *err)
{
	const char *type = host_type ? host_type : getenv("HOST_TYPE");
	const char *pod_ip = getenv("POD_IP");
	const char *host = conf_str(c->raw, "roost_fe_host", conf_str(c->raw, "self_host", NULL));
	if (type && *type && strcmp(type, "FQDN") != 0 && strcmp(type, "IP") != 0)
		return err_set(err, -EINVAL, "host type %.32s: FQDN or IP", type);
	bool by_name = type && strcmp(type, "FQDN") == 0;
	if (!host && !by_name && pod_ip && *pod_ip)
		host = pod_ip;
	if (!host && is_loopback(c->bind_address))
		host = c->bind_address;
	char name[HOST_NAME_MAX_LEN] = "";
	if (!host && gethostname(name, sizeof(name) - 1) == 0)
		host = name;
	if (!host || !*host || strlen(host) >= HOST_NAME_MAX_LEN)
		return err_set(err, -EINVAL,
		               "roost_fe_host: 1 to %d bytes: the name that workers use for this "
		               "front end",
		               HOST_NAME_MAX_LEN - 1);
	c->fe_host = xstrdup(host);
	return 0;
}

/* "s3://bucket/prefix/", "bucket/prefix" or "bucket". */
static int split_path(const char *path, char **ret_bucket, char **ret_prefix, struct err *err)
{
	struct str rest = str_of(path), bucket;
	if (str_starts(rest, "s3://"))
		rest = (struct str){ rest.p + 5, rest.len - 5 };
	while (rest.len && rest.p[rest.len - 1] == '/')
		rest.len--;
	if (!str_split(&rest, '/', &bucket) || bucket.len < 3 || bucket.len > 63)
		return err_set(err, -EINVAL,
		               "aws_s3_path = %.64s: bucket or bucket/prefix, the bucket with 3 to "
		               "63 characters",
		               path);
	*ret_bucket = str_dup(bucket);
	*ret_prefix = str_dup(rest.p ? rest : (struct str){ "", 0 });
	return 0;
}

/* Which folder it is the workers know: engine/common/s3. */
static int read_folder(struct conf_fe *c, struct err *err)
{
	const char *path = conf_str(c->raw, "aws_s3_path", NULL);
	autofree char *bucket = NULL;
	if (!path || conf_str(c->raw, "aws_s3_endpoint", NULL))
		return err_set(err, -EINVAL,
		               "roost_bucket_path: requires aws_s3_path, the subdirectory for "
		               "tables, and cannot be combined with aws_s3_endpoint");
	int rc = split_path(path, &bucket, &c->s3_path, err);
	if (rc < 0)
		return rc;
	_cleanup_json_ json_t *j =
		json_pack("{s:s, s:s, s:s, s:s, s:s}", "endpoint", "file:", "region", "", "bucket",
	                  bucket, "access_key", "", "secret_key", "");
	c->s3_json = j ? data_json_text(j) : NULL;
	return j ? 0 : err_set(err, -EINVAL, "aws_s3_path: is not UTF-8");
}

/* engine/common/s3/identity.h's; NULL where the keys are all. */
static int read_identity(struct conf_fe *c, const char *access, const char *secret,
                         const char *region, json_t **ret, struct err *err)
{
	static const char *const sources[][2] = {
		{ "aws_s3_use_aws_sdk_default_behavior", "default" },
		{ "aws_s3_use_instance_profile", "instance" },
		{ "aws_s3_use_web_identity_token_file", "web_identity" }
	};
	const char *source = NULL, *role = conf_str(c->raw, "aws_s3_iam_role_arn", NULL);
	for (size_t i = 0; !(access && secret) && !source; i++) {
		bool on = false;
		if (i == ARRAY_LEN(sources))
			return err_set(err, -EINVAL,
			               "aws_s3_path needs aws_s3_access_key(_file) and "
			               "aws_s3_secret_key(_file), or %s = true",
			               sources[0][0]);
		if (conf_bool(c->raw, sources[i][0], false, &on, err) < 0)
			return -EINVAL;
		source = on ? sources[i][1] : NULL;
	}
	if (source || role)
		*ret = json_pack("{s:s*, s:s*, s:s*, s:s*, s:s*, s:s}", "source", source,
		                 "access_key", access, "secret_key", secret, "role_arn", role,
		                 "external_id", conf_str(c->raw, "aws_s3_external_id", NULL),
		                 "region", region);
	return 0;
}

static int read_s3(struct conf_fe *c, struct err *err)
{
	const char *path = conf_str(c->raw, "aws_s3_path", NULL);
	const char *region = conf_str(c->raw, "aws_s3_region", conf_aws_region());
	const char *endpoint = conf_str(c->raw, "aws_s3_endpoint", NULL);
	bool path_style = false;
	json_t *identity = NULL;
	int rc = conf_bool(c->raw, "aws_s3_path_style", endpoint != NULL, &path_style, err);
	if (rc < 0 || !path)
		return rc;
	autofree char *bucket = NULL;
	char *access = NULL, *secret = NULL;
	rc = split_path(path, &bucket, &c->s3_path, err);
	if (rc == 0)
		rc = conf_secret(c->raw, "aws_s3_access_key", &access, err);
	if (rc == 0)
		rc = conf_secret(c->raw, "aws_s3_secret_key", &secret, err);
	if (rc == 0)
		rc = read_identity(c, access, secret, region, &identity, err);
	if (rc == 0) {
		autofree char *url = !endpoint                 ? conf_aws_endpoint("s3", region)
		                     : strstr(endpoint, "://") ? xstrdup(endpoint)
		                                               : xasprintf("https://%s", endpoint);
		_cleanup_json_ json_t *j =
			json_pack("{s:s, s:s, s:s, s:b, s:s, s:s, s:o*}", "endpoint", url, "region",
		                  region, "bucket", bucket, "path_style", path_style, "access_key",
		                  identity ? "" : access, "secret_key", identity ? "" : secret,
		                  "identity", identity);
		json_object_set_new(j, "sse_type",
		                    json_string(conf_str(c->raw, "aws_s3_sse_type", NULL)));
		json_object_set_new(j, "sse_key",
		                    json_string(conf_str(c->raw, "aws_s3_sse_key", NULL)));
		c->s3_json = j ? data_json_text(j) : NULL;
		conf_s3_follow(c->raw, c->s3_json);
		if (!j)
			rc = err_set(err, -EINVAL, "aws_s3_*: a value is not UTF-8");
	}
	mem_free_secret(access);
	mem_free_secret(secret);
	return rc;
}

static int read_all(struct conf_fe *c, const char *host_type, struct err *err)
{
	const char *mode = conf_str(c->raw, "run_mode", "shared_nothing");
	c->shared_data = strcmp(mode, "shared_data") == 0;
	c->meta_dir = conf_str(c->raw, "meta_dir", NULL);
	c->cluster_name = conf_str(c->raw, "roost_cluster_name", NULL);
	if (!c->meta_dir)
		return err_set(err, -EINVAL,
		               "meta_dir is not set: specify the catalog's directory");
	if (strcmp(mode, "shared_nothing") != 0 && strcmp(mode, "shared_data") != 0)
		return err_set(err, -EINVAL, "run_mode = %.32s: shared_nothing or shared_data",
		               mode);
	if (conf_tls_load(c->raw, &c->tls, err) < 0)
		return err->code;
	read_texts(c);
	int rc = read_numbers(c, err);
	if (rc == 0)
		rc = read_trust(c, err);
	if (rc == 0)
		rc = read_audit(c, err);
	if (rc == 0)
		rc = read_relay(c, err);
	if (rc == 0)
		rc = read_host(c, host_type, err);
	if (rc == 0)
		rc = conf_str(c->raw, "roost_bucket_path", NULL) ? read_folder(c, err)
		                                                 : read_s3(c, err);
	if (rc == 0) {
		conf_log_rotation(c->raw);
		conf_log_unknown(c->raw);
	}
	return rc;
}

static int finish(struct conf *raw, const char *host_type, struct conf_fe *ret, struct err *err)
{
	struct conf_fe c = { .raw = raw };
	int rc = read_all(&c, host_type, err);
	if (rc < 0)
		conf_fe_free(&c);
	else
		*ret = c;
	return rc;
}

int conf_fe_parse(struct str text, const char *name, const char *host_type, struct conf_fe *ret,
                  struct err *err)
{
	struct conf *raw = NULL;
	int rc = conf_parse(text, name, &raw, err);
	return rc < 0 ? rc : finish(raw, host_type, ret, err);
}

int conf_fe_load(const char *path, const char *host_type, struct conf_fe *ret, struct err *err)
{
	struct conf *raw = NULL;
	const char *slash = strrchr(path, '/');
	int rc = conf_load(path, &raw, err);
	if (rc == 0)
		rc = finish(raw, host_type, ret, err);
	if (rc == 0)
		ret->dir = slash ? xstrndup(path, (size_t)(slash - path)) : xstrdup(".");
	return rc;
}

/* Later it is read for each use, since a Secret rotates; here so that a wrong path is one clear line. */
static int check_token(const char *path, struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(64 * 1024);
	int rc = fd_read_file(path, &text, err);
	if (rc == 0 && str_trim((struct str){ text.p, text.len }).len == 0)
		rc = err_set(err, -EINVAL, "%s is empty", path);
	if (text.p)
		explicit_bzero(text.p, text.len);
	return rc < 0 ? err_wrap(err, "roost_token_file") : 0;
}

int conf_fe_token(const struct conf_fe *c, char **ret_file, struct err *err)
{
	enum { TOKEN_BYTES = 32 };
	char token[2 * TOKEN_BYTES + 2];
	if (c->token_file) {
		*ret_file = xstrdup(c->token_file);
		return check_token(*ret_file, err);
	}
	*ret_file = xasprintf("%s/token", c->meta_dir);
	if (fd_exists(*ret_file))
		return 0;
	fd_random_hex(token, TOKEN_BYTES);
	memcpy(token + (size_t)2 * TOKEN_BYTES, "\n", 2);
	int rc = fd_mkdir_p(c->meta_dir, 0700, err);
	return rc < 0 ? rc : fd_write_file(*ret_file, token, strlen(token), 0600, err);
}
