#include "lib/net/address.h"

#include <string.h>

#include "lib/base/str.h"

bool http_is_localhost(const char *address)
{
	return strcmp(address, "127.0.0.1") == 0 || strcmp(address, "::1") == 0;
}

bool http_is_loopback(const char *host)
{
	const struct str name = { host, strcspn(host, ":") };
	return str_caseeqs(name, "localhost") || strcmp(host, "::1") == 0 ||
	       str_starts(str_of(host), "[::1]") ||
	       (str_starts(name, "127.") && strspn(host, "0123456789.") == name.len);
}
