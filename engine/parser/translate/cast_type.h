/* The target types of CAST. */
#ifndef ROOST_ENGINE_TRANSLATE_CAST_TYPE_H
#define ROOST_ENGINE_TRANSLATE_CAST_TYPE_H

#include <jansson.h>

/* Replaces the type and its parts with DuckDB's. Returns NULL, or the name of an unsupported type, which is valid as long as t. */
const char *sql_translate_cast_type(json_t *t);

#endif
