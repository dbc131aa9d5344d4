#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>

#include "engine/sql/session/session.h"
#include "engine/common/sqlerr.h"
#include "engine/sql/session/settings.h"

void sql_password_hash(const char *password, char out[SQL_PASSWORD_HASH_MAX])
{
	unsigned char one[SHA_DIGEST_LENGTH], two[SHA_DIGEST_LENGTH];
	out[0] = '\0';
	if (!password[0])
		return;
	SHA1((const unsigned char *)password, strlen(password), one);
	SHA1(one, sizeof(one), two);
	out[0] = '*';
	for (size_t i = 0; i < sizeof(two); i++)
		(void)snprintf(out + 1 + 2 * i, 3, "%02X", two[i]);
}

int sql_password_check(struct sql_server *server, const char *user, const char *password,
                       struct err *err)
{
	char before[SQL_PASSWORD_HASH_MAX], now[SQL_PASSWORD_HASH_MAX];
	if (sql_setting(server, SQL_VALIDATE_PASSWORD) && strlen(password) < 8)
		return err_set(err, SQL_ERR(1819), "password is too short! It needs 8 characters");
	if (sql_setting(server, SQL_VALIDATE_PASSWORD) &&
	    !(strpbrk(password, "0123456789") && strpbrk(password, "abcdefghijklmnopqrstuvwxyz") &&
	      strpbrk(password, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")))
		return err_set(err, SQL_ERR(1819),
		               "password should contain at least one digit, one lowercase letter "
		               "and one uppercase letter!");
	sql_password_hash(password, now);
	if (!sql_setting(server, SQL_PASSWORD_REUSE) && sql_server_password(server, user, before) &&
	    strcasecmp(before, now) == 0)
		return err_set(err, SQL_ERR(1819),
		               "password should not be the same as the previous one!");
	return 0;
}
