/* A server's first packet (Protocol::HandshakeV10), as far as it tells of TLS. Thread: pure. */
#ifndef ROOST_LIB_MYSQL_GREETING_H
#define ROOST_LIB_MYSQL_GREETING_H

#include "lib/base/str.h"

enum { MYSQLC_GREETING_MAX = 1024 };
enum mysqlc_greeting { MYSQLC_GREETING_PARTIAL, MYSQLC_GREETING_TLS, MYSQLC_GREETING_OTHER };

/* bytes: what has arrived so far. */
enum mysqlc_greeting mysqlc_greeting_of(struct str bytes);

#endif
