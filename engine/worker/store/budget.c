#include "engine/worker/store/budget.h"

#include <sys/param.h>

enum { HEADROOM_PART = 8, LOW_PART = 20, RELIEVED_PART = 10, CROWDED_PART = 4 };
enum { RESERVE_MAX = 1 << 30 };

int64_t store_budget_reserve(int64_t total)
{
	return MIN(total / LOW_PART, RESERVE_MAX);
}

int64_t store_budget_cache(int64_t total, int64_t room)
{
	/* A large disk that is nearly full, such as a laptop's, still has space for a useful cache. */
	const int64_t least = MAX(room - store_budget_reserve(total), 0) / CROWDED_PART;
	return MAX(room - total / HEADROOM_PART, least);
}

int64_t store_budget_lack(int64_t total, int64_t room)
{
	return MAX(total / LOW_PART - room, 0);
}

int64_t store_budget_shortage(int64_t total, int64_t room)
{
	return store_budget_lack(total, room) ? total / RELIEVED_PART - room : 0;
}

int64_t store_budget_refused(int64_t total, int64_t room, int64_t had)
{
	const int64_t wanted = had + MAX(had, total / LOW_PART);
	return MAX(wanted - room, 0);
}
