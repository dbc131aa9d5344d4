#include "engine/common/conf/aws.h"

#include <ctype.h>
#include <errno.h>
#include <pthread.h>
#include <string.h>

#include "lib/base/fd.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

#define BYTE_ORDER_MARK "\xEF\xBB\xBF"

enum { PROFILES_MAX = 4 * 1024 * 1024 };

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

/* As for the AWS CLI, a key has any case and ends at "=" or ":". Returns false for a line without either. */
static bool read_setting(struct str line, json_t *profile)
{
	size_t n = 0;
	while (n < line.len && line.p[n] != '=' && line.p[n] != ':')
		n++;
	if (n == line.len)
		return false;
	autofree char *key = str_dup(str_trim((struct str){ line.p, n }));
	for (char *c = key; *c; c++)
		*c = (char)tolower((unsigned char)*c);
	autofree char *value = str_dup(
		str_trim(without_comment((struct str){ line.p + n + 1, line.len - n - 1 })));
	/* A value that is not UTF-8 stays as an empty one, so that the profile is rejected. */
	(void)json_object_set_new(profile, key, data_json_string(value, ""));
	return true;
}

void conf_aws_read_section(struct str text, const char *section, json_t **profile)
{
	struct str line, head;
	bool inside = false;
	size_t key_indent = SIZE_MAX;
	if (str_starts(text, BYTE_ORDER_MARK))
		text = (struct str){ text.p + strlen(BYTE_ORDER_MARK),
			             text.len - strlen(BYTE_ORDER_MARK) };
	while (str_split(&text, '\n', &line)) {
		struct str rest = str_trim(line);
		if (!rest.len || *rest.p == '#' || *rest.p == ';')
			continue;
		const size_t indent = (size_t)(rest.p - line.p);
		if (*rest.p == '[') {
			(void)str_split(&rest, ']', &head);
			inside = is_section(str_trim((struct str){ head.p + 1, head.len - 1 }),
			                    section);
			key_indent = SIZE_MAX;
			if (inside && !*profile)
				*profile = json_object();
			continue;
		}
		/* Deeper lines are the nested settings of one service. */
		if (inside && indent <= key_indent && read_setting(rest, *profile))
			key_indent = indent;
	}
}

static int read_file(const char *variable, const char *name, const char *section, json_t **profile,
                     struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(PROFILES_MAX);
	const char *home = conf_aws_env("HOME", NULL);
	autofree char *usual = home ? xasprintf("%s/.aws/%s", home, name) : NULL;
	const char *path = conf_aws_env(variable, usual);
	autofree char *expanded =
		home && str_starts(str_of(path), "~/") ? xasprintf("%s%s", home, path + 1) : NULL;
	path = expanded ? expanded : path;
	int rc = path ? fd_read_file(path, &text, err) : 0;
	/* A container's user may have a HOME that it cannot read. */
	if (rc == -ENOENT || rc == -ENOTDIR ||
	    (rc == -EACCES && path == usual && !conf_aws_env("AWS_PROFILE", NULL)))
		return 0;
	if (rc == 0)
		conf_aws_read_section(buf_str(&text), section, profile);
	if (text.p)
		explicit_bzero(text.p, text.len);
	return rc;
}

int conf_aws_profile(const char *name, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *profile = NULL;
	autofree char *section = xasprintf("profile %s", name);
	int rc = 0;
	if (strcmp(name, "default") == 0)
		rc = read_file("AWS_CONFIG_FILE", "config", name, &profile, err);
	if (rc == 0)
		rc = read_file("AWS_CONFIG_FILE", "config", section, &profile, err);
	if (rc == 0)
		rc = read_file("AWS_SHARED_CREDENTIALS_FILE", "credentials", name, &profile, err);
	if (rc == 0)
		*ret = TAKE_PTR(profile);
	return rc;
}

static char default_region[64] = "us-east-1";

static void read_default_region(void)
{
	_cleanup_json_ json_t *profile = NULL;
	struct err err = ERR_INIT;
	const char *name = conf_aws_env("AWS_PROFILE", NULL);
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
