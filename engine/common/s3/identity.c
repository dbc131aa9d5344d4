#include "engine/common/s3/identity.h"

#include <errno.h>
#include <pthread.h>

#include "engine/common/conf/aws.h"
#include "engine/common/s3/lake_formation.h"
#include "engine/common/s3/request.h"
#include "lib/base/fd.h"
#include "lib/base/map.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"

enum {
	LOCAL_MS = 10 * 1000,
	STS_MS = 40 * 1000,
	IDLE_MS = 3000,
	EARLY_MS = 5 * 60 * 1000,
	AGAIN_MS = 5000,
	TEXT_MAX = 64 * 1024,
	REASON_MAX = 300,
	CACHED_MAX = 1000,
	STACK_BYTES = 1024 * 1024
};

struct ask {
	const json_t *identity;
	bool renewing;
	struct http_reply reply;
	struct s3_keys *keys;
	struct err *err;
};

/* They go into headers. */
static int copy(const char *what, const char *from, char *to, size_t size, struct err *err)
{
	if (strpbrk(from, "\r\n"))
		return err_set(err, -EACCES, "the %s contains a line break", what);
	if ((size_t)snprintf(to, size, "%s", from) >= size)
		return err_set(err, -EACCES, "the %s has %zu bytes; the limit is %zu", what,
		               strlen(from), size - 1);
	return 0;
}

static int set_keys(struct ask *a, const char *access, const char *secret, const char *token,
                    const char *ends)
{
	struct s3_keys *k = a->keys;
	k->ends_ts = ends ? clock_real_ms() + (int64_t)2 * EARLY_MS : INT64_MAX;
	if (ends)
		(void)clock_from_rfc3339(ends, &k->ends_ts);
	if (!*access || !*secret)
		return err_set(a->err, -EACCES,
		               "the credentials lack an access key or a secret key");
	if (copy("access key", access, k->access, sizeof(k->access), a->err) < 0 ||
	    copy("secret key", secret, k->secret, sizeof(k->secret), a->err) < 0)
		return -EACCES;
	return copy("session token", token, k->token, sizeof(k->token), a->err);
}

/* STS answers in XML, ECS in JSON, and the Pod Identity agent in plain text. A statement may choose the STS endpoint, so its raw body is not shown. */
static char *reason_of(struct str body, bool local)
{
	_cleanup_json_ json_t *json = NULL;
	if (!local || str_starts(body, "<"))
		return s3_xml_text(body, "Message");
	if (data_json_parse(body, &json, NULL) == 0)
		return s3_service_reason(json);
	size_t n = 0;
	while (n < body.len && n < REASON_MAX && body.p[n] >= ' ' && body.p[n] <= '~')
		n++;
	return str_dup((struct str){ body.p, n });
}

static int get(struct ask *a, const char *who, const struct s3_service *service,
               struct http_call call)
{
	call.by = deadline_in(service->local ? LOCAL_MS : STS_MS);
	call.idle_timeout_ms = IDLE_MS;
	if (s3_service_call(service, call, &a->reply, a->err) < 0)
		return err_wrap(a->err, "no credentials from %s", who);
	if (a->reply.status == 200)
		return 0;
	autofree char *why = reason_of(str_trim(buf_str(&a->reply.body)), service->local);
	return err_set(a->err, -EACCES, "no credentials from %s: %s (HTTP %d)", who,
	               *why ? why : "it refused", a->reply.status);
}

static int from_sts(struct ask *a, const char *action, const char *role, const char *name,
                    struct str value, const json_t *as)
{
	_cleanup_buf_ struct buf body = BUF_INIT(TEXT_MAX);
	const char *region = data_text(a->identity, "region"),
		   *url = data_text(a->identity, "sts_endpoint");
	autofree char *amazon = conf_aws_endpoint("sts", region),
		      *own = xasprintf("%s%s", strstr(url, "://") ? "" : "https://", url),
		      *who = xasprintf("STS for %s", role);
	(void)buf_addf(&body, "Action=%s&Version=2011-06-15", action);
	http_form_add(&body, "RoleSessionName",
	              str_of(conf_aws_env("AWS_ROLE_SESSION_NAME", "roost")));
	http_form_add(&body, "RoleArn", str_of(role));
	http_form_add(&body, name, value);
	/* The pod's token goes where the pod says, not where a statement does. */
	int rc =
		get(a, who, &(struct s3_service){ .identity = as, .name = "sts", .region = region },
	            (struct http_call){
			    .method = "POST",
			    .url = as && *url ? own : conf_aws_env("AWS_ENDPOINT_URL_STS", amazon),
			    .body = buf_str(&body),
			    .content_type = HTTP_FORM });
	struct str xml = buf_str(&a->reply.body);
	autofree char *access = s3_xml_text(xml, "AccessKeyId"),
		      *secret = s3_xml_text(xml, "SecretAccessKey");
	autofree char *token = s3_xml_text(xml, "SessionToken"),
		      *ends = s3_xml_text(xml, "Expiration");
	return rc < 0 ? rc : set_keys(a, access, secret, token, ends);
}

static int from_web_identity(struct ask *a)
{
	_cleanup_buf_ struct buf token = BUF_INIT(TEXT_MAX);
	if (fd_read_file(conf_aws_env("AWS_WEB_IDENTITY_TOKEN_FILE", ""), &token, a->err) < 0)
		return err_set(a->err, -EACCES, "AWS_WEB_IDENTITY_TOKEN_FILE: %s", a->err->msg);
	return from_sts(a, "AssumeRoleWithWebIdentity", conf_aws_env("AWS_ROLE_ARN", ""),
	                "WebIdentityToken", str_trim(buf_str(&token)), NULL);
}

static int get_plain(struct ask *a, const char *who, const char *method, const char *url,
                     const char *header)
{
	return get(a, who, &(struct s3_service){ .local = true },
	           (struct http_call){ .method = method,
	                               .url = url,
	                               .headers = (const char *[]){ header, NULL } });
}

static int keys_of_reply(struct ask *a)
{
	_cleanup_json_ json_t *j = NULL;
	(void)data_json_parse(buf_str(&a->reply.body), &j, NULL);
	return set_keys(a, data_text(j, "AccessKeyId"), data_text(j, "SecretAccessKey"),
	                data_text(j, "Token"), data_text(j, "Expiration"));
}

static int from_container(struct ask *a, const char *url)
{
	_cleanup_buf_ struct buf header = BUF_INIT(TEXT_MAX);
	const char *file = conf_aws_env("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", NULL);
	(void)buf_addf(&header, "Authorization: %s",
	               file ? "" : conf_aws_env("AWS_CONTAINER_AUTHORIZATION_TOKEN", ""));
	int rc = file ? fd_read_file(file, &header, a->err) : 0;
	autofree char *line = str_dup(str_trim(buf_str(&header)));
	if (rc == 0)
		rc = get_plain(a, "the container's endpoint", "GET", url, line);
	return rc < 0 ? rc : keys_of_reply(a);
}

static int from_instance(struct ask *a)
{
	static const char who[] = "the instance's metadata service";
	struct str base =
		str_of(conf_aws_env("AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://169.254.169.254"));
	base.len -= str_ends(base, "/");
	if (strcasecmp(conf_aws_env("AWS_EC2_METADATA_DISABLED", ""), "true") == 0)
		return err_set(a->err, -EACCES, "no credentials: AWS_EC2_METADATA_DISABLED is set");
	autofree char *login = xasprintf("%.*s/latest/api/token", STR_ARG(base));
	autofree char *roles =
		xasprintf("%.*s/latest/meta-data/iam/security-credentials/", STR_ARG(base));
	int rc = get_plain(a, who, "PUT", login, "X-aws-ec2-metadata-token-ttl-seconds: 60");
	autofree char *token = xasprintf("X-aws-ec2-metadata-token: %s", buf_cstr(&a->reply.body));
	if (rc == 0)
		rc = get_plain(a, who, "GET", roles, token);
	autofree char *role =
		xasprintf("%s%.*s", roles, STR_ARG(str_trim(buf_str(&a->reply.body))));
	if (rc == 0)
		rc = get_plain(a, who, "GET", role, token);
	return rc < 0 ? rc : keys_of_reply(a);
}

static int from_keys(struct ask *a)
{
	_cleanup_json_ json_t *renewed = NULL;
	bool due = a->renewing || data_get_int(a->identity, "ends", INT64_MAX) <= clock_real_ms();
	if (due && json_object_get(a->identity, "renew") &&
	    s3_vended_renew(a->identity, &renewed, a->err) < 0)
		return a->err->code;
	if (json_object_get(a->identity, S3_LAKE_FORMATION) &&
	    s3_lake_formation_fetch(a->identity, &renewed, a->err) < 0)
		return a->err->code;
	const json_t *is = renewed ? renewed : a->identity;
	int rc = set_keys(a, data_text(is, "access_key"), data_text(is, "secret_key"),
	                  data_text(is, "session_token"), NULL);
	a->keys->ends_ts = data_get_int(is, "ends", INT64_MAX);
	return rc;
}

static json_t *keys_of_profile(const json_t *profile, const char *region)
{
	return json_pack("{s:s, s:s, s:s, s:s}", "access_key",
	                 data_text(profile, "aws_access_key_id"), "secret_key",
	                 data_text(profile, "aws_secret_access_key"), "session_token",
	                 data_text(profile, "aws_session_token"), "region", region);
}

/* The SDKs prefer these providers to keys in the same profile. Prefixes also match their future and misspelled settings. */
static int check_providers(const char *name, json_t *profile, struct err *err)
{
	static const char *const prefixes[] = { "sso", "login", "credential_process",
		                                "web_identity", "role" };
	const char *key;
	json_t *value;
	json_object_foreach(profile, key, value)
	{
		if (strcmp(key, "role_arn") == 0 || strcmp(key, "role_session_name") == 0)
			continue;
		for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
			if (str_starts(str_of(key), prefixes[i]))
				return err_set(err, -EACCES,
				               "AWS profile '%s' uses %.64s, which is not "
				               "supported; set the "
				               "variables from `aws configure export-credentials "
				               "--format env`",
				               name, key);
	}
	return 0;
}

/* A profile with a part of its keys is not meant for the machine's role. */
static int check_no_keys(const char *name, json_t *profile, struct err *err)
{
	const char *key;
	json_t *value;
	json_object_foreach(profile, key, value)
	{
		if (strstr(key, "key") || strstr(key, "token"))
			return err_set(err, -EACCES,
			               "AWS profile '%s' has %.32s, but no aws_access_key_id", name,
			               key);
	}
	return 0;
}

static int from_profile_role(struct ask *a, const char *name, const json_t *profile)
{
	_cleanup_json_ json_t *source = NULL;
	if (conf_aws_profile(data_text(profile, "source_profile"), &source, a->err) < 0)
		return err_set(a->err, -EACCES, "AWS profile '%s': %s", name, a->err->msg);
	if (!*data_text(source, "aws_access_key_id") || data_get(profile, "mfa_serial"))
		return err_set(
			a->err, -EACCES,
			"AWS profile '%s': role_arn requires a source_profile with access keys, "
			"and no mfa_serial",
			name);
	if (check_providers(data_text(profile, "source_profile"), source, a->err) < 0)
		return -EACCES;
	/* The statement's STS endpoint is not used for the profile's role. */
	_cleanup_json_ json_t *caller = keys_of_profile(source, data_text(a->identity, "region"));
	struct ask role = { caller, a->renewing, HTTP_REPLY_INIT, a->keys, a->err };
	int rc = from_sts(&role, "AssumeRole", data_text(profile, "role_arn"), "ExternalId",
	                  str_of(data_text(profile, "external_id")), caller);
	http_reply_free(&role.reply);
	return rc;
}

/* A profile that cannot be used is an error, because the next source would be another identity. */
enum { NO_PROFILE_KEYS = 1 };
static int from_profile(struct ask *a)
{
	const char *named = conf_aws_profile_name(), *name = named ? named : "default";
	_cleanup_json_ json_t *profile = NULL;
	if (conf_aws_profile(name, &profile, a->err) < 0)
		return err_set(a->err, -EACCES, "AWS profile '%s': %s", name, a->err->msg);
	if (!profile && strcmp(name, "default") != 0)
		return err_set(a->err, -EACCES,
		               "AWS_PROFILE names '%s', which is in neither ~/.aws/credentials nor "
		               "~/.aws/config",
		               name);
	if (check_providers(name, profile, a->err) < 0)
		return -EACCES;
	if (data_get(profile, "role_arn"))
		return from_profile_role(a, name, profile);
	/* Without a known end the keys are read again after five minutes, so they can rotate. */
	if (data_get(profile, "aws_access_key_id"))
		return set_keys(a, data_text(profile, "aws_access_key_id"),
		                data_text(profile, "aws_secret_access_key"),
		                data_text(profile, "aws_session_token"), "");
	return check_no_keys(name, profile, a->err) < 0 ? -EACCES : NO_PROFILE_KEYS;
}

static int from_source(struct ask *a)
{
	const json_t *is = a->identity;
	bool chain = data_is(is, "source", "default");
	const char *relative = conf_aws_env("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", NULL);
	autofree char *ecs = relative ? xasprintf("http://169.254.170.2%s", relative) : NULL;
	const char *container = conf_aws_env("AWS_CONTAINER_CREDENTIALS_FULL_URI", ecs);
	if (!data_get_str(is, "source"))
		return from_keys(a);
	if (chain && conf_aws_env("AWS_ACCESS_KEY_ID", NULL))
		return set_keys(a, conf_aws_env("AWS_ACCESS_KEY_ID", ""),
		                conf_aws_env("AWS_SECRET_ACCESS_KEY", ""),
		                conf_aws_env("AWS_SESSION_TOKEN", ""), NULL);
	if (data_is(is, "source", "web_identity") ||
	    (chain && conf_aws_env("AWS_WEB_IDENTITY_TOKEN_FILE", NULL)))
		return from_web_identity(a);
	int rc = chain ? from_profile(a) : NO_PROFILE_KEYS;
	if (rc != NO_PROFILE_KEYS)
		return rc;
	return chain && container ? from_container(a, container) : from_instance(a);
}

static int fetch(const json_t *identity, bool renewing, struct s3_keys *ret, struct err *err)
{
	struct ask a = { identity, renewing, HTTP_REPLY_INIT, ret, err };
	const char *role = data_text(identity, "role_arn");
	if (!s3_is_region(data_text(identity, "region"))) /* it becomes part of a host's name */
		return err_set(err, -EACCES,
		               "a region must consist of lowercase letters, digits and dashes");
	_cleanup_json_ json_t *caller = json_deep_copy(identity);
	json_object_del(caller, "role_arn");
	int rc = *role ? from_sts(&a, "AssumeRole", role, "ExternalId",
	                          str_of(data_text(identity, "external_id")), caller)
	               : from_source(&a);
	http_reply_free(&a.reply);
	return rc;
}

struct cached {
	struct s3_keys keys;
	struct deadline again; /* no early refresh before */
	struct err failure;    /* of the last fetch */
	json_t *identity;      /* during an early refresh */
	bool fetching;
	unsigned users;
};
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t fetched = PTHREAD_COND_INITIALIZER;
static struct map *all;

static struct cached *entry_of(const char *name)
{
	const char *key;
	void *value;
	all = all ? all : map_new(free);
	struct cached *k = map_get(all, name);
	for (size_t at = 0;
	     !k && map_count(all) >= CACHED_MAX && map_next(all, &at, &key, &value);) {
		autofree char *unused = ((struct cached *)value)->users ? NULL : xstrdup(key);
		if (unused && map_del(all, unused))
			break;
	}
	if (!k)
		map_put(all, name, k = xcalloc(1, sizeof(*k)));
	return k;
}

/* Releases the lock while it fetches. */
static void refresh(const json_t *identity, struct cached *k)
{
	autofree struct s3_keys *fresh = xcalloc(1, sizeof(*fresh));
	struct err err = ERR_INIT;
	bool renewing = *k->keys.access;
	k->fetching = true;
	pthread_mutex_unlock(&lock);
	int rc = fetch(identity, renewing, fresh, &err);
	pthread_mutex_lock(&lock);
	if (rc == 0)
		k->keys = *fresh;
	k->failure = err;
	k->failure.code = rc;
	k->again = deadline_in(AGAIN_MS);
	k->fetching = false;
	pthread_cond_broadcast(&fetched);
}

static void *refresh_early(void *arg)
{
	struct cached *k = arg;
	pthread_mutex_lock(&lock);
	_cleanup_json_ json_t *identity = TAKE_PTR(k->identity);
	refresh(identity, k);
	k->users--;
	pthread_mutex_unlock(&lock);
	return NULL;
}

/* The keys are still valid, so nobody waits for it. */
static void start_early_refresh(const json_t *identity, struct cached *k)
{
	if (thread_detached(refresh_early, k, STACK_BYTES) < 0)
		return;
	k->identity = json_deep_copy(identity);
	k->fetching = true;
	k->users++;
}

int s3_keys_get(const json_t *identity, struct s3_keys *ret, struct err *err)
{
	autofree char *name = data_json_text(identity);
	int64_t now = clock_real_ms();
	pthread_mutex_lock(&lock);
	struct cached *k = entry_of(name);
	bool expired = k->keys.ends_ts <= now;
	k->users++;
	if (!k->fetching && expired)
		refresh(identity, k);
	else if (!k->fetching && k->keys.ends_ts - now < EARLY_MS && deadline_passed(k->again))
		start_early_refresh(identity, k);
	while (expired && k->fetching)
		pthread_cond_wait(&fetched, &lock);
	int rc = expired && k->failure.code ? err_set(err, k->failure.code, "%s", k->failure.msg)
	                                    : 0;
	*ret = k->keys;
	k->users--;
	pthread_mutex_unlock(&lock);
	return rc;
}

bool s3_keys_expire(const json_t *identity)
{
	if (!data_get(identity, "source") && !data_get(identity, "role_arn") &&
	    !data_get(identity, "renew") && !data_get(identity, S3_LAKE_FORMATION))
		return false;
	autofree char *name = data_json_text(identity);
	pthread_mutex_lock(&lock);
	entry_of(name)->keys.ends_ts = 0;
	pthread_mutex_unlock(&lock);
	return true;
}
