/* The public keys of token issuers (RFC 7517), from a file or an HTTP(S) URL.
 *
 * A file is read at each call. A URL is fetched by a thread of its own and cached for five minutes, or until a token names an unknown
 * key. While it is unreachable, its last keys are used for a day. Thread: safe. */
#ifndef ROOST_ENGINE_CATALOG_AUTH_JWKS_H
#define ROOST_ENGINE_CATALOG_AUTH_JWKS_H

#include <jansson.h>
#include <stdbool.h>

#include "lib/base/err.h"

bool auth_jwks_is_url(const char *location);
/* *ret: [JWK…]. kid may be NULL. A caller that lacks its key waits for the fetch, and gets -EBUSY if that fails.
 * patient: it has a thread of its own. Others wait only a second for a provider whose last fetch timed out. */
int auth_jwks_get(const char *location, const char *kid, bool patient, json_t **ret,
                  struct err *err);

#endif
