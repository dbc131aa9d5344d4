/* Conversions between StarRocks' types: the rules of engine/common/types/cast.c as expressions for DuckDB.
 *
 * Thread: values of one thread. */
#ifndef ROOST_ENGINE_PLAN_CONVERT_H
#define ROOST_ENGINE_PLAN_CONVERT_H

#include <jansson.h>

#include "engine/common/types/types.h"

/* Key of a bound lambda whose parameter is an integer of up to 64 bits. */
#define PLAN_OF_INTEGERS "of_integers"
/* A call in the conversion of a TIME to a DATETIME, which the binder replaces by bind_catalog's `today`. */
#define PLAN_TODAY "roost_today"

/* e, of type from, becomes its value as a `to`, in place (its alias stays outside). A constant is converted here where its
 * text allows it, so that it can be compared in a scan. Nothing happens where no cast is possible, nor for unknown types,
 * except that a TIME becomes its text. */
void plan_convert(json_t *e, struct types_type from, struct types_type to);
/* The same where a cast was written: one is left in any case. */
void plan_convert_cast(json_t *cast, struct types_type from, struct types_type to);
/* As if a cast had been written, unless e has the type already. */
void plan_convert_exactly(json_t *e, struct types_type from, struct types_type to);
/* Their part for arrays, maps and structs (convert_nested.c). */
void plan_convert_nested(json_t *e, struct types_type from, const char *to);
/* JSON inside of e gets DuckDB's type of that name: to_json() keeps it as it is, and an executor writes it as clients know it. */
void plan_name_json(json_t *e, struct types_type type);
/* Before DuckDB prints e as text or JSON: gives each DECIMAL an integer digit. For JSON it includes plan_name_json(). */
void plan_prepare_text(json_t *e, struct types_type type, bool json);
/* e takes the form of fresh (stolen), which may hold a shallow copy of e. */
void plan_become(json_t *e, json_t *fresh);
/* e becomes DuckDB's plain cast of it. */
void plan_cast(json_t *e, const char *type);
/* The text of a constant of that kind ("STRING", "INTEGER", "NUMERIC"); NULL: it is none. */
const char *plan_constant(const json_t *e, const char *kind);

#endif
