/* Paces the reports of a long step. A quick step reports nothing. Thread: one owner. */
#ifndef ROOST_SCALER_EVALUATE_PROGRESS_H
#define ROOST_SCALER_EVALUATE_PROGRESS_H

#include "lib/base/clock.h"

enum { EVALUATE_PROGRESS_MS = 5000 };

/* `next` is zero before the first call. */
static inline bool evaluate_progress_is_due(struct deadline *next)
{
	const bool due = next->at_ms && deadline_passed(*next);
	if (due || !next->at_ms)
		*next = deadline_in(EVALUATE_PROGRESS_MS);
	return due;
}

#endif
