/* Fast paths for the JSON that every query passes between processes, where jansson's byte-wise lexer took a fifth of the time.
 *
 * Structure, plain ASCII strings and small integers are handled here. Every other value, and every error, is jansson's.
 * Thread: pure functions. */
#ifndef ROOST_DATA_FAST_H
#define ROOST_DATA_FAST_H

#include "lib/data/json.h"

/* NULL: let jansson decide. That includes whitespace, duplicate keys, NUL and more than JSON_DEPTH_MAX levels. */
json_t *data_fast_parse(struct str text);
/* Appends the bytes of jansson's compact form; false if it does not fit or is not valid. */
bool data_fast_dump(const json_t *j, bool sorted, struct buf *out);

#endif
