/* Most files of an external table have the same fields, which are longer than the rest of their description (file.h). In a request,
 * such a file has "fields": true for those of the last file that has any. Thread: values of one thread. */
#ifndef ROOST_ENGINE_COMMON_EXEC_SHARED_FIELDS_H
#define ROOST_ENGINE_COMMON_EXEC_SHARED_FIELDS_H

#include <jansson.h>

/* Both change the list's items. */
void exec_share_fields(const json_t *files);
void exec_restore_fields(const json_t *files);

#endif
