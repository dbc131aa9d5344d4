/* KILL for calls that poll a callback, such as those to external catalogs. Thread: safe. */
#pragma once

#include <stdbool.h>

/* Returns whether the running statement of a struct sql_session was killed. */
bool sql_session_should_stop(void *session);
