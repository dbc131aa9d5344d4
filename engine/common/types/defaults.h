/* Column defaults that are computed for each row, as the catalog stores them. */
#ifndef ROOST_ENGINE_COMMON_TYPES_DEFAULTS_H
#define ROOST_ENGINE_COMMON_TYPES_DEFAULTS_H

#include "lib/base/str.h"

#define TYPES_DEFAULT_UUID "(uuid())"
#define TYPES_DEFAULT_UUID_NUMERIC "(uuid_numeric())"

static inline bool types_default_is_uuid(const char *text /* may be NULL */)
{
	return str_eqs(str_of(text), TYPES_DEFAULT_UUID) ||
	       str_eqs(str_of(text), TYPES_DEFAULT_UUID_NUMERIC);
}

#endif
