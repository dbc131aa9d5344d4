/* The nodes that a pool needed, by UTC day, in runs of equal minutes, so that an idle week costs a few bytes.
 *
 * Today and the POLICY_DAYS days before it have each minute's maximum. Earlier days have the maximum of each POLICY_SLOT_MIN minutes.
 * Thread: one owner. Time is real time. */
#ifndef ROOST_SCALER_POLICY_HISTORY_H
#define ROOST_SCALER_POLICY_HISTORY_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/err.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"

enum {
	POLICY_DAYS = 7,
	POLICY_DAYS_KEPT = 100,
	POLICY_DAYS_MIN = 3,
	POLICY_SLOT_MIN = 5,
	POLICY_MINUTES = 1440,
	POLICY_NODES_MAX = 10000,
	POLICY_HORIZON_MIN_MAX = 10,
};

struct policy_history;
struct policy_history *policy_history_new(void);
struct policy_history *policy_history_copy(const struct policy_history *h);
void policy_history_free(struct policy_history *h);
/* A clock that went back adds nothing. */
void policy_history_note(struct policy_history *h, int64_t real_ms, int64_t need);
/* How many days have any measurement. */
size_t policy_history_days(const struct policy_history *h);

/* What the n minutes before the one of real_ms needed, the newest last; -1: not measured. */
void policy_history_recent(const struct policy_history *h, int64_t real_ms, size_t n, int16_t *ret);

/* A line a day: "20420 0*600 3*12 -*20": the day since 1970, then nodes*minutes ("-": not measured). The earlier days are a text of
 * their own, because scalers before 0.4.0 reject more than POLICY_DAYS + 1 lines. */
void policy_history_write(const struct policy_history *h, struct buf *out);
void policy_history_write_earlier(const struct policy_history *h, struct buf *out);
/* -EINVAL names the line. */
int policy_history_parse(struct str text, struct policy_history **ret, struct err *err);
/* Moves in the days of `earlier` that precede all of its own. */
void policy_history_prepend(struct policy_history *h, struct policy_history *earlier);
/* Moves in the days of `later` that follow all of its own. */
void policy_history_append(struct policy_history *h, struct policy_history *later);

DEFINE_CLEANUP(struct policy_history, policy_history_free)

#endif
