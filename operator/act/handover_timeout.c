/* Times out a leadership transfer that the leader accepts but does not complete. */
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "operator/act/run_priv.h"
#include "operator/plan/step.h"

void act_note_handover(struct record *rec, const json_t *plan)
{
	size_t i;
	const json_t *intent;
	bool asked = false;
	json_array_foreach(json_object_get(plan, "intents"), i, intent)
	{
		const char *act = data_get_str(intent, "do");
		asked = asked || (act && strcmp(act, STEP_TRANSFER) == 0);
	}
	if (!asked)
		rec->handover_at_ms = 0;
	else if (!rec->handover_at_ms)
		rec->handover_at_ms = clock_mono_ms();
}

void act_add_handover(const struct record *rec, json_t *world)
{
	if (rec->handover_at_ms)
		json_object_set_new(world, "handover_ms",
		                    json_integer(clock_mono_ms() - rec->handover_at_ms));
}
