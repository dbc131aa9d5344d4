#include "engine/common/s3/identity.h"

#include <errno.h>
#include <pthread.h>

#include "lib/base/fd.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

enum {
	ASK_MS = 10 * 1000,
	EARLY_MS = 5 * 60 * 1000,
	AGAIN_MS = 5000,
	TEXT_MAX = 64 * 1024,
	KEPT_MAX = 1000
};

struct ask {
	const json_t *identity;
	struct http_client *http;
	struct http_reply reply;
	struct s3_keys *keys;
	struct err *err;
};

static const char *env(const char *name, const char *absent)
{
	const char *value = getenv(name);
	return value && *value ? value : absent;
}

/* They go into headers. */
static bool copy(const char *from, char *to, size_t size)
{
	return !strpbrk(from, "\r\n") && (size_t)snprintf(to, size, "%s", from) < size;
}

static int set_keys(struct ask *a, const char *access, const char *secret, const char *token,
                    const char *ends)
{
	struct s3_keys *k = a->keys;
	k->ends_ts = ends ? clock_real_ms() + (int64_t)2 * EARLY_MS : INT64_MAX;
	if (ends)
		(void)clock_from_rfc3339(ends, &k->ends_ts);
	if (*access && *secret && copy(access, k->access, sizeof(k->access)) &&
	    copy(secret, k->secret, sizeof(k->secret)) && copy(token, k->token, sizeof(k->token)))
		return 0;
	return err_set(a->err, -EACCES,
	               "an access key and a secret key are wanted, each of one line");
}

static int get(struct ask *a, const char *who, const struct s3_service *service,
               struct http_call call)
{
	call.by = deadline_in(ASK_MS);
	if (s3_service_call(a->http, service, call, &a->reply, a->err) < 0)
		return err_wrap(a->err, "no credentials from %s", who);
	if (a->reply.status == 200)
		return 0;
	autofree char *why = s3_xml_text(buf_str(&a->reply.body), "Message");
	return err_set(a->err, -EACCES, "no credentials from %s: %s (HTTP %d)", who,
	               *why ? why : "it refused", a->reply.status);
}

static int from_sts(struct ask *a, const char *action, const char *role, const char *name,
                    struct str value, const struct s3_keys *as)
{
	_cleanup_buf_ struct buf body = BUF_INIT(TEXT_MAX);
	const char *region = data_text(a->identity, "region"),
		   *url = data_text(a->identity, "sts_endpoint");
	autofree char *amazon = xasprintf("https://sts.%s.amazonaws.com", region),
		      *who = xasprintf("STS for %s", role);
	(void)buf_addf(&body, "Action=%s&Version=2011-06-15&RoleSessionName=roost", action);
	http_form_add(&body, "RoleArn", str_of(role));
	http_form_add(&body, name, value);
	/* The pod's token goes where the pod says, not where a statement does. */
	int rc = get(
		a, who, &(struct s3_service){ .keys = as, .name = "sts", .region = region },
		(struct http_call){ .method = "POST",
	                            .url = as && *url ? url : env("AWS_ENDPOINT_URL_STS", amazon),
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
	if (fd_read_file(env("AWS_WEB_IDENTITY_TOKEN_FILE", ""), &token, a->err) < 0)
		return err_set(a->err, -EACCES, "AWS_WEB_IDENTITY_TOKEN_FILE: %s", a->err->msg);
	return from_sts(a, "AssumeRoleWithWebIdentity", env("AWS_ROLE_ARN", ""), "WebIdentityToken",
	                str_trim(buf_str(&token)), NULL);
}

static int get_plain(struct ask *a, const char *who, const char *method, const char *url,
                     const char *header)
{
	return get(a, who, &(struct s3_service){ 0 },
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
	const char *file = env("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", NULL);
	(void)buf_addf(&header, "Authorization: %s",
	               file ? "" : env("AWS_CONTAINER_AUTHORIZATION_TOKEN", ""));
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
		str_of(env("AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://169.254.169.254"));
	base.len -= str_ends(base, "/");
	if (strcasecmp(env("AWS_EC2_METADATA_DISABLED", ""), "true") == 0)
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

static int from_source(struct ask *a)
{
	const json_t *is = a->identity;
	bool chain = data_is(is, "source", "default");
	const char *relative = env("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", NULL);
	autofree char *ecs = relative ? xasprintf("http://169.254.170.2%s", relative) : NULL;
	const char *container = env("AWS_CONTAINER_CREDENTIALS_FULL_URI", ecs);
	if (!data_get_str(is, "source"))
		return set_keys(a, data_text(is, "access_key"), data_text(is, "secret_key"),
		                data_text(is, "session_token"), NULL);
	if (chain && env("AWS_ACCESS_KEY_ID", NULL))
		return set_keys(a, env("AWS_ACCESS_KEY_ID", ""), env("AWS_SECRET_ACCESS_KEY", ""),
		                env("AWS_SESSION_TOKEN", ""), NULL);
	if (data_is(is, "source", "web_identity") ||
	    (chain && env("AWS_WEB_IDENTITY_TOKEN_FILE", NULL)))
		return from_web_identity(a);
	return chain && container ? from_container(a, container) : from_instance(a);
}

static int fetch(const json_t *identity, struct s3_keys *ret, struct err *err)
{
	struct ask a = { .identity = identity, .reply = HTTP_REPLY_INIT, .keys = ret, .err = err };
	const char *role = data_text(identity, "role_arn"), *region = data_text(identity, "region");
	if (region[strspn(
		    region,
		    "abcdefghijklmnopqrstuvwxyz0123456789-")]) /* it becomes part of a host's name */
		return err_set(err, -EACCES,
		               "a region is made of small letters, digits and dashes");
	int rc = http_client_new(NULL, &a.http, err);
	if (rc == 0)
		rc = from_source(&a);
	if (rc == 0 && *role)
		rc = from_sts(&a, "AssumeRole", role, "ExternalId",
		              str_of(data_text(identity, "external_id")), ret);
	http_reply_free(&a.reply);
	http_client_free(a.http);
	return rc;
}

struct kept {
	struct s3_keys keys;
	struct deadline again; /* until then the others go on with these */
};
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct map *all;

static void keep(const char *name, const struct s3_keys *keys)
{
	struct kept *k = xmalloc(sizeof(*k));
	*k = (struct kept){ *keys, deadline_in(AGAIN_MS) };
	pthread_mutex_lock(&lock);
	if (!all || map_count(all) >= KEPT_MAX) {
		map_free(all);
		all = map_new(free);
	}
	map_put(all, name, k);
	pthread_mutex_unlock(&lock);
}

int s3_keys_get(const json_t *identity, struct s3_keys *ret, struct err *err)
{
	autofree char *name = data_json_text(identity);
	pthread_mutex_lock(&lock);
	struct kept *k = all ? map_get(all, name) : NULL;
	int64_t left = k ? k->keys.ends_ts - clock_real_ms() : 0;
	bool due = left <= 0 || (left < EARLY_MS && deadline_passed(k->again));
	if (k)
		*ret = k->keys;
	if (k && due)
		k->again = deadline_in(AGAIN_MS);
	pthread_mutex_unlock(&lock);
	if (!due)
		return 0;
	autofree struct s3_keys *fresh = xcalloc(1, sizeof(*fresh));
	int rc = fetch(identity, fresh, err);
	if (rc < 0)
		return left > 0 ? 0 : rc;
	keep(name, fresh);
	*ret = *fresh;
	return 0;
}
