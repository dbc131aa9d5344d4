#include "lib/net/address.h"

#include <string.h>

bool http_is_localhost(const char *address)
{
	return strcmp(address, "127.0.0.1") == 0 || strcmp(address, "::1") == 0;
}
