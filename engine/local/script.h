/* Splits SQL into statements, line by line. A statement ends with ; or \G outside quotes and comments. Thread: one owner. */
#ifndef ROOST_ENGINE_LOCAL_SCRIPT_H
#define ROOST_ENGINE_LOCAL_SCRIPT_H

#include "lib/base/buf.h"

enum { LOCAL_STATEMENT_MAX = 16 << 20 };

struct local_script {
	struct buf
		statement; /* without leading comments and the terminator; the caller resets it */
	char inside;       /* the open quote, '*' in a block comment, or 0 */
	bool vertical;     /* it ended with \G */
	bool literal_backslash; /* as in the Trino dialect */
};

/* Consumes *line up to the end of a statement and returns true, or consumes all of it. */
bool local_script_feed(struct local_script *s, struct str *line);

#endif
