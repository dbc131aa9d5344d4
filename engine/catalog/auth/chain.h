/* Logins through the security integrations of the authentication chain.
 *
 * The first login creates an account, which from then on only that integration can open. A name that a local account has, in any case
 * and for any host, never reaches the chain. Thread: safe; not under the read lock. */
#pragma once

#include "engine/catalog/auth/authenticate.h"

#define AUTH_CHAIN_NEEDS_TLS                                                                       \
	"Access denied: the user has no local password, and a directory password requires TLS on " \
	"every connection that carries it"

enum auth_chain_method {
	AUTH_CHAIN_NONE,
	AUTH_CHAIN_TOKEN,
	AUTH_CHAIN_INSECURE,
	AUTH_CHAIN_PASSWORD
};
/* Returns the kind of credential to request from the user. AUTH_CHAIN_INSECURE means a password that this connection must not carry. */
enum auth_chain_method auth_chain_method(struct meta *m, const char *name, bool secure);
/* Verifies a login through the chain, as auth_verify_login() does. That function also checks the account lock. */
int auth_chain_login(struct meta *m, const struct auth_credentials *c, char out[META_USER_MAX],
                     json_t **ret_groups, struct err *err);
/* For EXECUTE AS: updates the user's groups and lock from the directory, or creates the account. A name that the chain does not know
 * is no failure. scope: NULL, or the roles outside of which a person without an account counts as unknown.
 * Fails with error 1105 if a directory cannot answer, or 3118 if it does not admit the person. */
int auth_chain_look_up(struct meta *m, const char *user, const json_t *scope, struct err *err);
/* After a directory has timed out, its logins fail at once, so that they do not occupy the HTTP threads. This call ends that state
 * when the directory responds; every FE makes it regularly. */
void auth_chain_probe(struct meta *m);
