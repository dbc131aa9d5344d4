/* Schema inference for FILES(): the types that hold the values of several files without losing digits. Thread-safe. */
#ifndef ROOST_ENGINE_FORMATS_FIELD_MERGE_H
#define ROOST_ENGINE_FORMATS_FIELD_MERGE_H

#include "engine/common/formats/field.h"

/* Adds `more` to the array `all`, matching names. -EINVAL names a column whose types have no common one. */
int field_merge(json_t *all, const json_t *more, struct err *err);
/* Makes inferred fields those of a table: removes what holds for single files. An id would select Iceberg's rules. */
void field_settle(json_t *fields);
/* Whether merging `stored` would leave the type of `wanted` as it is. */
bool field_holds(const json_t *wanted, const json_t *stored);
/* Merges the columns $1, $2… of the first `rows` records into `all`. cut: the text is only the start of its file.
 * options: as for records.h. A column without values gets the type "", which any other replaces. */
int field_infer_csv(json_t *all, struct str text, bool cut, const json_t *options, int64_t rows,
                    struct err *err);

#endif
