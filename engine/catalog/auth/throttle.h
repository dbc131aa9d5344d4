/* Limits wrong passwords by address and account. Each FE counts separately.
 *
 * After five wrong passwords, an address has two turns per second, until a minute passes without a failure. Only a wrong password
 * uses up a turn. Because a proxy is one address for many people, the account decides when an attempt runs:
 * - An account that has logged in from the address, and has not failed since, never waits.
 * - An account that has failed twice waits for the next turn.
 * - Any other account borrows one of five spare turns, which refill at the same rate. Its failure delays the regular turns too, so
 *   changing accounts does not raise the rate.
 * Thread: safe; not under the read lock. */
#pragma once

#include <stdbool.h>

#include "lib/base/err.h"

struct auth_turn {
	const char *name, *address; /* Both strings are borrowed. */
	bool held;                  /* True if auth_turn_begin() has taken a turn. */
};
enum auth_outcome { AUTH_RIGHT, AUTH_WRONG, AUTH_UNDECIDED };

/* Takes a turn, or fails with -EAGAIN. A client must not learn whether its password is right before this call succeeds. A patient caller has a
 * thread of its own, and waits up to ten seconds for a turn. Others wait three, only for attempts that are running, and ahead of patient
 * callers. Unless the account has failed twice, each right password ahead of it restarts that time, up to six times its length in all. */
int auth_turn_begin(struct auth_turn *t, bool patient, struct err *err);
/* Records the outcome, and releases the turn if one is held. This call must follow each successful auth_turn_begin(). */
void auth_turn_end(const struct auth_turn *t, enum auth_outcome outcome);
/* Returns whether the account's attempts from this address are throttled now. */
bool auth_turn_is_needed(const struct auth_turn *t);
