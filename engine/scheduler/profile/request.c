#include "engine/scheduler/profile/request.h"

#include "engine/scheduler/profile/private.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

json_t *profile_answer(struct profiles *p, const json_t *request)
{
	const char *id = data_text(request, "query_id");
	const bool is_operator = data_get_bool(request, "is_operator", false);
	autofree char *text = NULL;
	if ((is_operator && data_get_bool(request, "reads_all", false)) ||
	    profile_is_of(p, id, data_text(request, "user")))
		text = profile_private_text(p, id);
	else if (is_operator)
		text = profile_text(p, id);
	return json_pack("{s:s*}", "text", text);
}
