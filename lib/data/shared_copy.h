/* Rewriting a JSON tree so that the result shares all unchanged parts with it. */
#ifndef ROOST_LIB_DATA_SHARED_COPY_H
#define ROOST_LIB_DATA_SHARED_COPY_H

#include <jansson.h>

/* A shallow copy of an array or object, with the parts for which `change` returns a new reference. NULL: it changes none. */
json_t *data_copy_changed(json_t *node, json_t *(*change)(const void *arg, json_t *part),
                          const void *arg);

#endif
