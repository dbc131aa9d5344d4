#include <netdb.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/net/http_probe.h"

/* curl calls it too: the program's symbols come before libc's. */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *req,
                struct addrinfo **pai)
{
	(void)service;
	(void)req;
	(void)pai;
	return strcmp(name, "deleted.test") == 0 ? EAI_NONAME : EAI_AGAIN;
}

static void only_the_resolver_can_say_that_a_host_is_absent(void **state)
{
	(void)state;
	assert_int_equal(http_probe("deleted.test:9010", deadline_in(30000)), HTTP_PROBE_ABSENT);
	assert_int_equal(http_probe("cut-off.test:9010", deadline_in(30000)), HTTP_PROBE_SILENT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_resolver_can_say_that_a_host_is_absent),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
