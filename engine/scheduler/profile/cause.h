/* The likely cause of a query's duration, from the measurements in its profile. Thread: a pure function. */
#ifndef ROOST_ENGINE_PROFILE_CAUSE_H
#define ROOST_ENGINE_PROFILE_CAUSE_H

#include <jansson.h>

/* One sentence, malloc'd; NULL if the measurements do not explain the duration. */
char *profile_cause(const json_t *profile);

#endif
