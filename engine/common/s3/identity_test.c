/* The profiles of the default credential chain. No case reaches the network. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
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
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
