#include "engine/common/conf/aws.h"

#include <ctype.h>
#include <errno.h>
#include <pthread.h>
#include <pwd.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

#define BYTE_ORDER_MARK "\xEF\xBB\xBF"

enum { PROFILES_MAX = 4 * 1024 * 1024, ACCOUNT_BYTES = 16 * 1024 };

const char *conf_aws_env(const char *name, const char *absent)
{
	const char *value = getenv(name);
	return value && *value ? value : absent;
}

/* As for the AWS SDK for Java, "#" or ";" after a blank starts a comment. */
static struct str without_comment(struct str value)
{
	for (size_t i = 1; i < value.len; i++)
		if ((value.p[i] == '#' || value.p[i] == ';') &&
		    isblank((unsigned char)value.p[i - 1]))
			return (struct str){ value.p, i };
	return value;
}

/* Any blanks may follow the word "profile", and the name after it may be quoted. */
static bool is_section(struct str head, const char *section)
{
	const size_t word = strlen("profile");
	if (!str_starts(str_of(section), "profile "))
		return str_eqs(head, section);
	if (!str_starts(head, "profile") || head.len == word ||
	    !isblank((unsigned char)head.p[word]))
		return false;
	struct str name = str_trim((struct str){ head.p + word, head.len - word });
	if (name.len > 1 && (*name.p == '"' || *name.p == '\'') && name.p[name.len - 1] == *name.p)
		name = (struct str){ name.p + 1, name.len - 2 };
	return str_eqs(name, section + word + 1);
}

struct reader {
	const char *wanted;
	json_t **profile;
	bool has_section, inside;
	size_t key_indent; /* The indentation of the section's last key, or SIZE_MAX. */
	bool nests;        /* That key has no value, so the settings of one service may follow. */
};

static bool read_header(struct reader *r, struct str line)
{
	const char *end = memchr(line.p, ']', line.len);
	if (!end)
		return false;
	const struct str head = str_trim((struct str){ line.p + 1, (size_t)(end - line.p) - 1 });
	r->has_section = true;
	r->inside = is_section(head, r->wanted);
	r->key_indent = SIZE_MAX;
	if (r->inside && !*r->profile)
		*r->profile = json_object();
	/* The AWS CLI adds the keys of this section to every profile, but the SDK for Java does not. */
	return !str_eqs(head, "DEFAULT");
}

/* As for the AWS CLI, a key has any case and ends at "=" or ":". */
static bool read_setting(struct reader *r, struct str line, size_t indent)
{
	size_t n = 0;
	while (n < line.len && line.p[n] != '=' && line.p[n] != ':')
		n++;
	if (n == line.len || !r->has_section)
		return false;
	autofree char *key = str_dup(str_trim((struct str){ line.p, n }));
	for (char *c = key; *c; c++)
		*c = (char)tolower((unsigned char)*c);
	autofree char *value = str_dup(
		str_trim(without_comment((struct str){ line.p + n + 1, line.len - n - 1 })));
	r->key_indent = indent;
	r->nests = !*value;
	/* A value that is not UTF-8 stays as an empty one, so that the profile is rejected. */
	return !r->inside ||
	       json_object_set_new(*r->profile, key, data_json_string(value, "")) == 0;
}

static bool read_line(struct reader *r, struct str line)
{
	const struct str rest = str_trim(line);
	if (!rest.len)
		return true;
	if (memchr(rest.p, '\0', rest.len) || memchr(rest.p, '\r', rest.len))
		return false;
	if (*rest.p == '#' || *rest.p == ';')
		return true;
	const size_t indent = (size_t)(rest.p - line.p);
	/* The SDKs append a deeper line to the value before it, even if it looks like a header. */
	if (indent > r->key_indent)
		return *rest.p != '[' && (r->nests || !r->inside);
	return *rest.p == '[' ? read_header(r, rest) : read_setting(r, rest, indent);
}

size_t conf_aws_read_section(struct str text, const char *section, json_t **profile)
{
	struct reader reader = { .wanted = section, .profile = profile, .key_indent = SIZE_MAX };
	struct str line;
	if (str_starts(text, BYTE_ORDER_MARK))
		text = (struct str){ text.p + strlen(BYTE_ORDER_MARK),
			             text.len - strlen(BYTE_ORDER_MARK) };
	for (size_t number = 1; str_split(&text, '\n', &line); number++)
		if (!read_line(&reader, line))
			return number;
	return 0;
}

/* Returns a new string, or NULL. Without HOME, the SDKs use the account's directory. */
static char *home_directory(void)
{
	const char *home = conf_aws_env("HOME", NULL);
	autofree char *buffer = xmalloc(ACCOUNT_BYTES);
	struct passwd entry, *found = NULL;
	if (!home && getpwuid_r(geteuid(), &entry, buffer, ACCOUNT_BYTES, &found) == 0 && found)
		home = found->pw_dir;
	return home ? xstrdup(home) : NULL;
}

static int read_file(const char *variable, const char *name, const char *section, json_t **profile,
                     struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(PROFILES_MAX);
	autofree char *home = home_directory();
	autofree char *usual = home ? xasprintf("%s/.aws/%s", home, name) : NULL;
	const char *path = conf_aws_env(variable, usual);
	if (!path)
		return 0;
	autofree char *expanded =
		home && str_starts(str_of(path), "~/") ? xasprintf("%s%s", home, path + 1) : NULL;
	path = expanded ? expanded : path;
	int rc = fd_read_file(path, &text, err);
	const bool missing = rc == -ENOENT || rc == -ENOTDIR;
	/* The AWS CLI expands more, so it may find a file there. */
	if (missing && path != usual && (*path == '~' || strchr(path, '$')))
		return err_wrap(err, "%s must be a path without variables", variable);
	/* A container's user may have a HOME that it cannot read. */
	if (missing || (rc == -EACCES && path == usual && !conf_aws_profile_name()))
		return 0;
	const size_t line = rc == 0 ? conf_aws_read_section(buf_str(&text), section, profile) : 0;
	if (line)
		rc = err_set(
			err, -EINVAL,
			"cannot read line %zu of %s; check its syntax and indentation, use UTF-8, "
			"and write [default] in lowercase",
			line, path);
	if (text.p)
		explicit_bzero(text.p, text.len);
	return rc;
}

const char *conf_aws_profile_name(void)
{
	return conf_aws_env("AWS_PROFILE", conf_aws_env("AWS_DEFAULT_PROFILE", NULL));
}

int conf_aws_profile(const char *name, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *profile = NULL, *plain = NULL, *credentials = NULL;
	autofree char *section = xasprintf("profile %s", name);
	int rc = read_file("AWS_CONFIG_FILE", "config", section, &profile, err);
	/* [profile default] replaces [default] only if it has an identity of its own. */
	if (rc == 0 && strcmp(name, "default") == 0 && !data_get(profile, "role_arn") &&
	    !data_get(profile, "aws_access_key_id"))
		rc = read_file("AWS_CONFIG_FILE", "config", name, &plain, err);
	if (rc == 0)
		rc = read_file("AWS_SHARED_CREDENTIALS_FILE", "credentials", name, &credentials,
		               err);
	if (rc < 0)
		return rc;
	if (profile)
		(void)json_object_update_missing(profile, plain);
	else
		profile = TAKE_PTR(plain);
	/* A session token belongs to the keys in its own file. */
	if (data_get(credentials, "aws_access_key_id"))
		(void)json_object_del(profile, "aws_session_token");
	(void)json_object_update_missing(credentials, profile);
	*ret = credentials ? TAKE_PTR(credentials) : TAKE_PTR(profile);
	return 0;
}

static char default_region[64] = "us-east-1";

static void read_default_region(void)
{
	_cleanup_json_ json_t *profile = NULL;
	struct err err = ERR_INIT;
	const char *name = conf_aws_profile_name();
	if (name && conf_aws_profile(name, &profile, &err) == 0 && *data_text(profile, "region"))
		data_get_copy(profile, "region", default_region, sizeof(default_region));
}

const char *conf_aws_region(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	pthread_once(&once, read_default_region);
	return conf_aws_env("AWS_REGION", conf_aws_env("AWS_DEFAULT_REGION", default_region));
}

char *conf_aws_endpoint(const char *service, const char *region)
{
	static const struct {
		const char *prefix, *suffix, *dual_stack;
	} partitions[] = { { "cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn" },
		           { "eusc-", "amazonaws.eu", "api.amazonwebservices.eu" },
		           { "", "amazonaws.com", "api.aws" } };
	bool fips = str_caseeqs(str_of(getenv("AWS_USE_FIPS_ENDPOINT")), "true"),
	     dual = str_caseeqs(str_of(getenv("AWS_USE_DUALSTACK_ENDPOINT")), "true"),
	     s3 = strcmp(service, "s3") == 0;
	size_t i = 0;
	while (!str_starts(str_of(region), partitions[i].prefix))
		i++;
	if (strcmp(service, "sts") == 0 && str_starts(str_of(region), "us-gov-"))
		fips = false; /* GovCloud's only STS endpoint is already FIPS-validated. */
	return xasprintf("https://%s%s%s.%s.%s", service, fips ? "-fips" : "",
	                 dual && s3 ? ".dualstack" : "", region,
	                 dual && !s3 ? partitions[i].dual_stack : partitions[i].suffix);
}
