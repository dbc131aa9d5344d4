/* Errors that may quote stored values. Operators read profiles without SELECT, so only the query's user, root and db_admin see such a message. */
#pragma once

#include "engine/scheduler/profile/profile.h"

/* Like profile_end(), but profile_text() will not have end->error. */
void profile_end_private(struct profiles *p, struct profile_run *r, struct profile_end *end);
/* Like profile_text(), with the whole error. */
char *profile_private_text(struct profiles *p, const char *query_id);
