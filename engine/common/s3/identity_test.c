/* The profiles of the default credential chain. No case reaches the network. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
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

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(profiles) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
