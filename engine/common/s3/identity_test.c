/* The profiles of the default credential chain. No case reaches the network. */
#include <errno.h>
#include <pwd.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/common/conf/aws.h"
#include "engine/common/s3/identity.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

static const char config[] = "[default]\nregion = eu-north-1\n"
			     "[profile finance]\nregion = eu-west-1\naws_access_key_id = HIDDEN\n"
			     "s3 =\n  region = nested\n"
			     "[profile sso]\nsso_session = company\n"
			     "[profile both]\nsso_session = company\naws_access_key_id = OLD\n"
			     "aws_secret_access_key = s\n"
			     "[profile role]\nrole_arn = arn\nsource_profile = sso\n";
static const char credentials[] =
	"# a comment\r\n[finance] ; another\r\naws_access_key_id=FINANCE\r\n"
	"aws_secret_access_key = a=b\r\n"
	"[half]\naws_access_key_id = HALF\n";

static char account_home[64] = "/dev/null";

/* This replaces the C library's function, so that no case reads the files of the machine's user. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the header's names are reserved. */
int getpwuid_r(uid_t uid, struct passwd *entry, char *buffer, size_t size, struct passwd **ret)
{
	(void)snprintf(buffer, size, "%s", account_home);
	*entry = (struct passwd){ .pw_uid = uid, .pw_dir = buffer };
	*ret = entry;
	return 0;
}

static void put_file(const char *variable, char *path, const char *text)
{
	struct err err = ERR_INIT;
	_cleanup_(fd_closep) int fd = mkstemp(path);
	assert_int_equal(fd_write_all(fd, text, strlen(text), &err), 0);
	setenv(variable, path, 1);
}

static void profiles(void **state)
{
	static const struct {
		const char *profile, *error;
	} cases[] = {
		{ "absent", "AWS_PROFILE names 'absent'" },
		{ "sso", "uses sso_session" },
		{ "both", "uses sso_session" },
		{ "role", "requires a source_profile with access keys" },
		{ "half", "lack an access key or a secret key" },
		{ "", "AWS_EC2_METADATA_DISABLED" }, /* The default profile has no keys. */
		{ "finance", NULL },
	};
	char config_path[] = "/tmp/roost-aws-XXXXXX", credentials_path[] = "/tmp/roost-aws-XXXXXX";
	_cleanup_json_ json_t *chain = json_pack("{s:s, s:s}", "source", "default", "region", "r");
	autofree struct s3_keys *keys = xcalloc(1, sizeof(*keys));
	(void)state;
	clearenv();
	setenv("AWS_EC2_METADATA_DISABLED", "true", 1);
	put_file("AWS_CONFIG_FILE", config_path, config);
	put_file("AWS_SHARED_CREDENTIALS_FILE", credentials_path, credentials);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct err err = ERR_INIT;
		setenv("AWS_PROFILE", cases[i].profile, 1);
		int rc = s3_keys_get(chain, keys, &err);
		if (cases[i].error ? rc == 0 || !strstr(err.msg, cases[i].error) : rc != 0)
			fail_msg("profile '%s': %s", cases[i].profile, err.msg);
	}
	assert_string_equal(keys->access, "FINANCE");
	assert_string_equal(keys->secret, "a=b");
	assert_string_equal(conf_aws_region(), "eu-west-1");
	unlink(config_path);
	unlink(credentials_path);
}

/* Keys that are overlooked would leave the machine's role in use. */
static void spellings(void **state)
{
	static const char *const files[] = {
		"[default]\nAWS_ACCESS_KEY_ID = KEY\n",
		"[default]\naws_access_key_id: KEY\n",
		"\xEF\xBB\xBF[default]\naws_access_key_id = KEY\n",
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(files); i++) {
		_cleanup_json_ json_t *profile = NULL;
		conf_aws_read_section(str_of(files[i]), "default", &profile);
		assert_string_equal(data_text(profile, "aws_access_key_id"), "KEY");
	}
}

static void check_role(const char *text)
{
	char path[] = "/tmp/roost-aws-XXXXXX";
	_cleanup_json_ json_t *profile = NULL;
	clearenv();
	put_file("AWS_CONFIG_FILE", path, text);
	const int rc = conf_aws_profile("default", &profile, &(struct err)ERR_INIT);
	unlink(path);
	assert_int_equal(rc, 0);
	assert_string_equal(data_text(profile, "role_arn"), "ROLE");
}

static void section_names(void **state)
{
	(void)state;
	check_role("[profile \t default]\nrole_arn = ROLE\n");
	check_role("[profile \"default\"]\nrole_arn = ROLE\n");
}

static void the_prefixed_default_section_wins(void **state)
{
	(void)state;
	check_role("[default]\nrole_arn = OLD\n[profile default]\nrole_arn = ROLE\n");
	check_role("[profile default]\nregion = r\n[default]\nrole_arn = ROLE\n");
}

static void comments_after_values(void **state)
{
	(void)state;
	check_role("[default]\nrole_arn = ROLE # f\xFCr Berichte\n");
	check_role("[default]\nrole_arn = ROLE\t; reports\n");
}

/* Kubernetes and systemd do not expand a tilde in a variable, but the SDKs do. */
static void a_tilde_is_the_home_directory(void **state)
{
	char path[] = "/tmp/roost-aws-XXXXXX";
	_cleanup_json_ json_t *profile = NULL;
	(void)state;
	clearenv();
	put_file("AWS_SHARED_CREDENTIALS_FILE", path, credentials);
	autofree char *short_path = xasprintf("~%s", path + strlen("/tmp"));
	setenv("AWS_SHARED_CREDENTIALS_FILE", short_path, 1);
	setenv("AWS_CONFIG_FILE", "/dev/null", 1);
	setenv("HOME", "/tmp", 1);
	const int rc = conf_aws_profile("finance", &profile, &(struct err)ERR_INIT);
	unlink(path);
	assert_int_equal(rc, 0);
	assert_string_equal(data_text(profile, "aws_access_key_id"), "FINANCE");
}

static void a_named_file_must_be_readable(void **state)
{
	enum { NOBODY = 65534 };
	char path[] = "/tmp/roost-aws-XXXXXX";
	_cleanup_json_ json_t *profile = NULL;
	const uid_t me = geteuid();
	(void)state;
	clearenv();
	put_file("AWS_SHARED_CREDENTIALS_FILE", path, credentials);
	assert_int_equal(chmod(path, 0), 0);
	if (me == 0 && seteuid(NOBODY) < 0)
		skip();
	const int rc = conf_aws_profile("default", &profile, &(struct err)ERR_INIT);
	assert_int_equal(seteuid(me), 0);
	unlink(path);
	assert_int_equal(rc, -EACCES);
}

/* Resolves the default chain with these files. The caller has cleared the environment. */
static int resolve(struct str config_text, const char *credentials_text, struct s3_keys *keys,
                   struct err *err)
{
	static int calls; /* Keys are cached for each identity. */
	char config_path[] = "/tmp/roost-aws-XXXXXX", credentials_path[] = "/tmp/roost-aws-XXXXXX";
	_cleanup_json_ json_t *chain = json_pack("{s:s, s:o}", "source", "default", "region",
	                                         json_sprintf("r%d", ++calls));
	_cleanup_(fd_closep) int fd = mkstemp(config_path);
	assert_int_equal(fd_write_all(fd, config_text.p, config_text.len, err), 0);
	setenv("AWS_CONFIG_FILE", config_path, 1);
	put_file("AWS_SHARED_CREDENTIALS_FILE", credentials_path, credentials_text);
	setenv("AWS_EC2_METADATA_DISABLED", "true", 1);
	setenv("AWS_ENDPOINT_URL_STS", "none:", 1);
	const int rc = s3_keys_get(chain, keys, err);
	unlink(config_path);
	unlink(credentials_path);
	return rc;
}

static void check_rejected(struct str text, const char *words)
{
	autofree struct s3_keys *keys = xcalloc(1, sizeof(*keys));
	struct err err = ERR_INIT;
	clearenv();
	if (resolve(text, "", keys, &err) == 0 || !strstr(err.msg, words))
		fail_msg("'%s' instead of '%s'", err.msg, words);
}

#define KEYS "aws_access_key_id = KEY\naws_secret_access_key = s\n"

static void an_unreadable_line_is_an_error(void **state)
{
	static const char utf16[] = "\xFF\xFE[\0d\0e\0f\0a\0u\0l\0t\0]\0\n\0";
	(void)state;
	check_rejected((struct str){ utf16, sizeof(utf16) - 1 }, "line 1");
	check_rejected(str_of(KEYS), "line 1");
	check_rejected(str_of("[DEFAULT]\n" KEYS), "line 1");
	check_rejected(str_of("[default]\raws_access_key_id = KEY\r"), "line 1");
	check_rejected(str_of("[default]\n" KEYS "role_arn ROLE\n"), "line 4");
	check_rejected(str_of("[default]\n" KEYS "  role_arn = ROLE\n"), "line 4");
	check_rejected(str_of("[default]\nregion = r\nprofile other]\n" KEYS), "line 3");
}

static void an_unused_credential_setting_is_an_error(void **state)
{
	(void)state;
	check_rejected(str_of("[default]\naws_access_key = KEY\naws_secret_access_key = s\n"),
	               "aws_access_key");
	check_rejected(str_of("[default]\nweb_identity_token_file = /t\n"), "web_identity");
	check_rejected(str_of("[default]\nsso_role_name = reader\n"), "sso_role_name");
	check_rejected(str_of("[default]\n" KEYS "role-arn = ROLE\n"), "role-arn");
	check_rejected(str_of("[default]\naws_account_id = 1\nrole_session_name = me\n"),
	               "AWS_EC2_METADATA_DISABLED");
}

static void settings_of_two_identities_are_not_mixed(void **state)
{
	autofree struct s3_keys *keys = xcalloc(1, sizeof(*keys));
	struct err err = ERR_INIT;
	(void)state;
	clearenv();
	assert_int_equal(resolve(str_of("[default]\n" KEYS "aws_session_token = OLD\n"),
	                         "[default]\n" KEYS, keys, &err),
	                 0);
	assert_string_equal(keys->token, "");
	assert_int_equal(resolve(str_of("[default]\nrole_arn = OLD\n[profile default]\n" KEYS), "",
	                         keys, &err),
	                 0);
}

static void the_clis_variable_names_a_profile(void **state)
{
	autofree struct s3_keys *keys = xcalloc(1, sizeof(*keys));
	(void)state;
	clearenv();
	setenv("AWS_DEFAULT_PROFILE", "finance", 1);
	assert_int_equal(
		resolve(str_of("[default]\n" KEYS), credentials, keys, &(struct err)ERR_INIT), 0);
	assert_string_equal(keys->access, "FINANCE");
}

static void an_unexpanded_path_is_an_error(void **state)
{
	json_t *profile = NULL;
	(void)state;
	clearenv();
	setenv("AWS_CONFIG_FILE", "$HOME/profiles", 1);
	assert_int_equal(conf_aws_profile("default", &profile, &(struct err)ERR_INIT), -ENOENT);
}

/* systemd sets no HOME for a service without User=. */
static void without_home_the_accounts_directory_applies(void **state)
{
	char path[] = "/tmp/roost-aws-XXXXXX";
	_cleanup_json_ json_t *profile = NULL;
	(void)state;
	clearenv();
	put_file("AWS_SHARED_CREDENTIALS_FILE", path, credentials);
	autofree char *short_path = xasprintf("~%s", path + strlen("/tmp"));
	setenv("AWS_SHARED_CREDENTIALS_FILE", short_path, 1);
	setenv("AWS_CONFIG_FILE", "/dev/null", 1);
	(void)snprintf(account_home, sizeof(account_home), "/tmp");
	const int rc = conf_aws_profile("finance", &profile, &(struct err)ERR_INIT);
	(void)snprintf(account_home, sizeof(account_home), "/dev/null");
	unlink(path);
	assert_int_equal(rc, 0);
	assert_string_equal(data_text(profile, "aws_access_key_id"), "FINANCE");
}

static void a_role_has_one_source(void **state)
{
	(void)state;
	check_rejected(str_of("[default]\nrole_arn = ROLE\nsource_profile = a\n"
	                      "[profile a]\nsso_session = company\n" KEYS),
	               "sso_session");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(profiles),
		cmocka_unit_test(spellings),
		cmocka_unit_test(section_names),
		cmocka_unit_test(the_prefixed_default_section_wins),
		cmocka_unit_test(comments_after_values),
		cmocka_unit_test(a_tilde_is_the_home_directory),
		cmocka_unit_test(a_named_file_must_be_readable),
		cmocka_unit_test(an_unreadable_line_is_an_error),
		cmocka_unit_test(an_unused_credential_setting_is_an_error),
		cmocka_unit_test(settings_of_two_identities_are_not_mixed),
		cmocka_unit_test(the_clis_variable_names_a_profile),
		cmocka_unit_test(an_unexpanded_path_is_an_error),
		cmocka_unit_test(without_home_the_accounts_directory_applies),
		cmocka_unit_test(a_role_has_one_source),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
