#include "engine/common/types/mismatch.h"

#include <stdlib.h>

#include "lib/base/log.h"
#include "lib/base/str.h"

bool types_are_checked(void)
{
	return str_eqs(str_of(getenv("ROOST_CHECK_TYPES")), "1");
}

void types_log_mismatch(const char *column, const char *bound, const char *computed)
{
	log_warn("%sevent=type_mismatch column=\"%.200s\" bound=\"%s\" computed=\"%s\"",
	         types_are_checked() ? "invariant violated: " : "", column, bound, computed);
}
