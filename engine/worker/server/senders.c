#include "engine/worker/server/senders.h"

#include <errno.h>
#include <string.h>

enum {
	JUST_NOW_MS = 2500, /* The time of two heartbeats. */
	SENDERS_MAX = 64,
};

static void forget_oldest(json_t *senders)
{
	const char *address, *oldest = NULL;
	json_t *sender;
	int64_t least = INT64_MAX;
	json_object_foreach(senders, address, sender)
	{
		if (data_get_int(sender, "heard_ms", 0) >= least)
			continue;
		least = data_get_int(sender, "heard_ms", 0);
		oldest = address;
	}
	(void)json_object_del(senders, oldest);
}

/* Returns the record of the sender's process: its `from`, with first_ms and heard_ms. Admission adds generation, admitted_ms and led_ms. */
static json_t *record_of(json_t *senders, const json_t *from, int64_t now_ms)
{
	const char *address = data_text(from, "address");
	json_t *known = json_object_get(senders, address);
	if (!known && json_object_size(senders) >= SENDERS_MAX)
		forget_oldest(senders);
	if (!known || data_get_int(known, "start_ts", 0) != data_get_int(from, "start_ts", 0)) {
		known = json_pack("{s:I}", "first_ms", (json_int_t)now_ms);
		json_object_set_new(senders, address, known);
	}
	json_object_update_new(known, json_deep_copy(from));
	json_object_set_new(known, "heard_ms", json_integer(now_ms));
	return known;
}

/* Returns the time of the last heartbeat of `other` in a role that excludes the sender, or 0. */
static int64_t last_conflict(const json_t *other, const json_t *sender, int64_t generation)
{
	if (data_get_int(other, "id", 0) == data_get_int(sender, "id", 0))
		return data_get_int(other, "admitted_ms", 0);
	return generation > data_get_int(other, "generation", 0) ? data_get_int(other, "led_ms", 0)
	                                                         : 0;
}

int node_senders_admit(json_t *senders, const json_t *heartbeat, int64_t now_ms, struct err *err)
{
	const json_t *from = json_object_get(heartbeat, "from");
	const int64_t generation = data_get_int(heartbeat, "generation", 0);
	if (!json_is_object(from))
		return 0;
	json_t *sender = record_of(senders, from, now_ms), *other;
	const char *address;
	json_object_foreach(senders, address, other)
	{
		const int64_t at = other == sender ? 0 : last_conflict(other, sender, generation);
		if (at && (now_ms - at < JUST_NOW_MS ||
		           at - data_get_int(sender, "first_ms", 0) > JUST_NOW_MS))
			return err_set(
				err, -EPERM,
				"this node serves the FE %.255s, of which this FE is a copy; give "
				"the copy its own workers, or stop that FE and restart this one",
				address);
	}
	json_object_set_new(sender, "generation", json_integer(generation));
	json_object_set_new(sender, "admitted_ms", json_integer(now_ms));
	if (data_get_bool(heartbeat, "leads", false))
		json_object_set_new(sender, "led_ms", json_integer(now_ms));
	return 0;
}

int node_senders_voters(json_t *senders, int64_t now_ms)
{
	const char *address;
	json_t *sender;
	int n = 0;
	json_object_foreach(senders, address, sender) n +=
		data_get_bool(sender, "voter", false) && json_object_get(sender, "admitted_ms") &&
		now_ms - data_get_int(sender, "admitted_ms", 0) < JUST_NOW_MS;
	return n;
}
