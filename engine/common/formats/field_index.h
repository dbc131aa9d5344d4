/* An index of FIELDs (field.h) by name, which spares loops over all columns a search for each. Case is ignored, as in field_by_name().
 *
 * Thread: plain values. Ownership: an index is a JSON value that the caller releases. It holds references to its fields. */
#ifndef ROOST_ENGINE_FORMATS_FIELD_INDEX_H
#define ROOST_ENGINE_FORMATS_FIELD_INDEX_H

#include <jansson.h>

/* `fields` may be NULL. Of fields with the same name, the first is indexed. */
json_t *field_index_new(const json_t *fields);
/* Returns false, and adds nothing, if the index has the field's name already. */
bool field_index_add(json_t *index, json_t *field);
/* Returns a borrowed field, or NULL. */
json_t *field_index_get(const json_t *index, const char *name);

#endif
