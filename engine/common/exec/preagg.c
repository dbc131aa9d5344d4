#include "engine/common/exec/preagg.h"

#include "lib/base/str.h"

int exec_summaries_named(const char *text)
{
	static const char *const names[] = { [PREAGG_SUMMARIES_OFF] = "off",
		                             [PREAGG_SUMMARIES_AUTO] = "auto",
		                             [PREAGG_SUMMARIES_FORCE] = "force" };
	int mode = PREAGG_SUMMARIES_FORCE;
	while (mode >= 0 && !str_caseeqs(str_of(text), names[mode]))
		mode--;
	return mode;
}

bool exec_is_period_type(enum xchg_type type)
{
	return (type >= XCHG_TINYINT && type <= XCHG_BIGINT) || type == XCHG_DATE ||
	       type == XCHG_TIMESTAMP;
}
