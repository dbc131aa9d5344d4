/* The scaler's desired count for one pool, over time.
 *
 * Thread: the caller locks. Times are real, in ms. */
#ifndef ROOST_OPERATOR_OBSERVE_WISH_H
#define ROOST_OPERATOR_OBSERVE_WISH_H

#include <stdbool.h>
#include <stdint.h>

struct observe_wish {
	int64_t n;
	int64_t at_ms;               /* of the last response; 0: none yet */
	int64_t since_ms;            /* responses have been uninterrupted since then */
	int64_t rise, rise_since_ms; /* the lowest count of a rise that has yet to last; 0: none */
	char cause[192];             /* The scaler's reason and figures for the count. */
};

/* Records a response, and returns whether the plan may change. For BEs, which never leave, a rise counts only once it has lasted. */
bool observe_wish_note(struct observe_wish *w, bool be, int64_t n, int64_t now_ms);

/* This period outlasts the restart of an FE or the scaler. */
enum { OBSERVE_UNKNOWN_PATIENCE_MS = 45000 };

/* A run of requests that gave no count. A zeroed value has none. */
struct observe_unknown {
	int64_t since_ms, at_ms;
	/* The reason, which is empty until the run has lasted OBSERVE_UNKNOWN_PATIENCE_MS. */
	char why[256];
};

/* Records a failed request, or with NULL a successful one. Returns whether `why` changed. */
bool observe_unknown_note(struct observe_unknown *u, const char *why, int64_t now_ms);
/* Returns the reason to report, or NULL. */
const char *observe_unknown_why(const struct observe_unknown *u, int64_t now_ms);

#endif
