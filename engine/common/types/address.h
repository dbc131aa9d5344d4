/* Parts of web addresses, and addresses of machines as numbers.
 *
 * Thread: plain functions. False: NULL. */
#ifndef ROOST_ENGINE_TYPES_ADDRESS_H
#define ROOST_ENGINE_TYPES_ADDRESS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/str.h"

/* The value of a parameter behind the ?, decoded. */
bool types_url_parameter(struct str url, struct str name, struct buf *out);
/* PARSE_URL(): PROTOCOL, HOST, PORT, PATH, QUERY, REF, AUTHORITY, USERINFO or FILE. */
bool types_url_part(struct str url, struct str part, struct str *ret);
/* 127.0.0.1 */
bool types_inet_aton(struct str text, int64_t *ret);

#endif
