/* Why a query waits. docs/history.md explains the names, which FEs also exchange. */
#pragma once

#define ADMIT_WAIT_LIST(X)                        \
	X(NONE, "")                               \
	X(PLANNING, "planning")                   \
	X(NO_CN, "no_cn")                         \
	X(NO_BE, "no_be")                         \
	X(GROUP_CONCURRENCY, "group_concurrency") \
	X(CONCURRENCY_LIMIT, "concurrency_limit") \
	X(BACKGROUND_SHARE, "background_share")   \
	X(CN_SLOTS, "cn_slots")                   \
	X(BE_SLOTS, "be_slots")                   \
	X(MEMORY, "memory")                       \
	X(GROUP_CAPACITY, "group_capacity")       \
	X(EARLIER_QUERIES, "earlier_queries")     \
	X(SAME_QUERY, "same_query")               \
	X(LEADER, "leader")

enum admit_wait {
#define X(id, name) ADMIT_WAIT_##id,
	ADMIT_WAIT_LIST(X)
#undef X
};

const char *admit_wait_name(enum admit_wait wait);
enum admit_wait admit_wait_named(const char *name); /* unknown: ADMIT_WAIT_NONE */
