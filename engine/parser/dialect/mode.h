/* sql_mode: which of MySQL's modes change something here.
 *
 * Thread: any. PIPES_AS_CONCAT, GROUP_CONCAT_LEGACY and ERROR_IF_OVERFLOW are done; the modes that forbid what is never done here, or ask for what always is, are
 * taken; those that would give a statement another meaning than it gets are refused by name. */
#ifndef ROOST_ENGINE_DIALECT_MODE_H
#define ROOST_ENGINE_DIALECT_MODE_H

#include "lib/base/err.h"

enum {
	SQL_MODE_PIPES_AS_CONCAT = 1,
	SQL_MODE_WRAPS =
		2, /* no user's: whole numbers begin again from below where they overflow */
	SQL_MODE_GROUP_CONCAT_LEGACY = 4, /* of StarRocks before 2.5 */
	SQL_MODE_ERROR_IF_OVERFLOW = 8,   /* of a number that becomes a DECIMAL: else NULL */
};

/* value: names with commas between them, or MySQL's number. *ret: SQL_MODE_… bits; SQL_ERR(1231) names what is not known. */
int sql_mode_parse(const char *value, unsigned *ret, struct err *err);

#endif
