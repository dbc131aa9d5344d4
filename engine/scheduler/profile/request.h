/* A user's request for a profile, which any FE may hold. Thread: safe. */
#pragma once

#include "engine/scheduler/profile/profile.h"

#define PROFILE_REQUEST "profile"

/* The request is {query_id, user, is_operator, reads_all}. Returns {text}, or {} if this FE has no such profile for the user. */
json_t *profile_answer(struct profiles *p, const json_t *request);
