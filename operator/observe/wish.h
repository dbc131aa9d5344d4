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
};

/* Records a response, and returns whether the plan may change. For BEs, which never leave, a rise counts only once it has lasted. */
bool observe_wish_note(struct observe_wish *w, bool be, int64_t n, int64_t now_ms);

#endif
