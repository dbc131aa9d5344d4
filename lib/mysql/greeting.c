#include "lib/mysql/greeting.h"

#include <string.h>

enum { HEAD = 4, PROTOCOL = 10, TLS_BIT = 0x08 };
enum {
	TLS_BYTE = 15
}; /* after the version: its terminator, the connection id, the scramble, a filler and 8 capabilities */

enum mysqlc_greeting mysqlc_greeting_of(struct str bytes)
{
	const uint8_t *p = (const uint8_t *)bytes.p;
	if (bytes.len < HEAD)
		return MYSQLC_GREETING_PARTIAL;
	const size_t end = HEAD + (size_t)(p[0] | p[1] << 8 | p[2] << 16);
	if (end > bytes.len)
		return end > MYSQLC_GREETING_MAX ? MYSQLC_GREETING_OTHER : MYSQLC_GREETING_PARTIAL;
	const size_t at = HEAD + strnlen(bytes.p + HEAD, end - HEAD) + TLS_BYTE;
	return at < end && p[HEAD] == PROTOCOL && p[at] & TLS_BIT ? MYSQLC_GREETING_TLS
	                                                          : MYSQLC_GREETING_OTHER;
}
