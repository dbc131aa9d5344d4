#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/sql/session/audit.h"
#include "lib/base/buf.h"
#include "lib/base/fd.h"

static void old_files_go(void **state)
{
	(void)state;
	enum { FILE_BYTES = 2000, KEPT = 3, LINES = 100 };
	char dir[] = "/tmp/roost-audit-XXXXXX";
	struct err err = ERR_INIT;
	struct sql_server server = { .fe_host = "here" };
	assert_non_null(mkdtemp(dir));
	const struct sql_audit_config config = {
		dir, "here", .limits = { .file_bytes = FILE_BYTES, .files = KEPT }
	};
	assert_int_equal(sql_audit_open(&config, &server.audit, &err), 0);
	for (int i = 0; i < LINES; i++) {
		char user[24];
		(void)snprintf(user, sizeof(user), "user%d", i);
		sql_audit_refused(&server, user, "127.0.0.1:5");
	}
	sql_audit_close(server.audit);
	for (int i = 0; i <= KEPT; i++) {
		autofree char *path = i ? xasprintf("%s/fe.audit.log.%d", dir, i)
		                        : xasprintf("%s/fe.audit.log", dir);
		_cleanup_buf_ struct buf bytes = BUF_INIT(FILE_BYTES);
		assert_int_equal(fd_exists(path), i < KEPT);
		if (i == KEPT)
			break;
		assert_int_equal(fd_read_file(path, &bytes, &err), 0); /* none is larger */
		assert_int_equal(bytes.p[bytes.len - 1], '\n');
		if (i == 0)
			assert_non_null(strstr(buf_cstr(&bytes), "\"User\":\"user99\""));
	}
	assert_int_equal(fd_rm_rf(dir, &err), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(old_files_go) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
