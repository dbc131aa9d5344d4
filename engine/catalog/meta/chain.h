/* Logins through the security integrations of the authentication chain.
 *
 * The first login creates an account, which from then on only that integration can open. A name that a local account has, in any case
 * and for any host, never reaches the chain. Thread: safe; not under the read lock. */
#pragma once

#include "engine/catalog/meta/authenticate.h"

#define META_CHAIN_NEEDS_TLS                                                                       \
	"Access denied: the user has no local password, and a directory password requires TLS on " \
	"every connection that carries it"

enum meta_chain_method {
	META_CHAIN_NONE,
	META_CHAIN_TOKEN,
	META_CHAIN_INSECURE,
	META_CHAIN_PASSWORD
};
/* The credential to ask this user for. META_CHAIN_INSECURE: a password, which this connection must not carry. */
enum meta_chain_method meta_chain_method(struct meta *m, const char *name, bool secure);
/* As meta_authenticate(), which also checks the lock. */
int meta_chain_login(struct meta *m, const struct meta_credentials *c, char out[META_USER_MAX],
                     json_t **ret_groups, struct err *err);
/* After a directory has timed out, its logins fail at once, so that they do not occupy the HTTP threads. This call ends that state
 * when the directory responds; every FE makes it regularly. */
void meta_chain_probe(struct meta *m);
