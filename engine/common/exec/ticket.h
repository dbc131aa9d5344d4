/* The opaque plan that a connector carries from the FE to the workers. It holds storage credentials, so it is encrypted
 * (AES-256-GCM) with a key derived from the cluster's token and the user's name and password. Thread: safe. */
#ifndef ROOST_ENGINE_EXEC_TICKET_H
#define ROOST_ENGINE_EXEC_TICKET_H

#include <jansson.h>

#include "lib/base/str.h"

enum { EXEC_TICKET_MAX = 16 * 1024 * 1024 };

struct exec_ticket_key {
	const char *token, *user, *password;
};
/* Base64, malloc'd; NULL if it is too large. */
char *exec_ticket_seal(const struct exec_ticket_key *key, const json_t *plan);
/* NULL unless it was sealed with this key. */
json_t *exec_ticket_open(const struct exec_ticket_key *key, struct str text);

#endif
