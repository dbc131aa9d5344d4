/* The objects of a line in a JSON table. Firehose writes them without line ends. Thread: safe. */
#ifndef ROOST_ENGINE_FORMATS_SERDE_JSON_H
#define ROOST_ENGINE_FORMATS_SERDE_JSON_H

#include "lib/base/buf.h"

/* Takes the first object or array off *rest, or all of it if none ends. It is not validated.
 * *rest then begins with the next object, or is empty: text that is no object is dropped.
 * With `scratch`, strings may have single quotes and control characters, as in OpenX. The result has standard strings instead,
 * and lies in *rest or in scratch. */
struct str serde_json_take(struct str *rest, struct buf *scratch);

#endif
