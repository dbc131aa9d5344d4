#include "operator/observe/wish.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/map.h"
#include "operator/observe/store_priv.h"

enum { GAP_MS = 5000, UNKNOWN_GAP_MS = 30000, BE_RISE_MS = 15000 };

bool observe_wish_note(struct observe_wish *w, bool be, int64_t n, int64_t now_ms)
{
	bool resumed = w->at_ms == 0 || now_ms - w->at_ms > GAP_MS;
	int64_t before = w->n;
	if (resumed)
		*w = (struct observe_wish){ .since_ms = now_ms };
	w->at_ms = now_ms;
	if (!be || n <= w->n) {
		w->n = n;
		w->rise = 0;
		return resumed || n != before;
	}
	if (w->rise == 0)
		w->rise_since_ms = now_ms;
	if (w->rise == 0 || n < w->rise)
		w->rise = n;
	if (now_ms - w->rise_since_ms < BE_RISE_MS)
		return false;
	w->n = w->rise;
	w->rise = 0;
	return true;
}

/* A reason can contain an age. Following that would rewrite the status every second. */
static bool differs_in_words(const char *a, const char *b)
{
	static const char digits[] = "0123456789";
	for (;; a++, b++) {
		a += strspn(a, digits);
		b += strspn(b, digits);
		if (*a != *b || !*a)
			return *a != *b;
	}
}

bool observe_unknown_note(struct observe_unknown *u, const char *why, int64_t now_ms)
{
	if (!why || now_ms - u->at_ms > UNKNOWN_GAP_MS || !u->at_ms) {
		const bool reported = u->why[0];
		*u = (struct observe_unknown){ .since_ms = now_ms, .at_ms = why ? now_ms : 0 };
		return reported;
	}
	char cut[sizeof(u->why)];
	snprintf(cut, sizeof(cut), "%s", why);
	u->at_ms = now_ms;
	if (now_ms - u->since_ms < OBSERVE_UNKNOWN_PATIENCE_MS || !differs_in_words(u->why, cut))
		return false;
	memcpy(u->why, cut, sizeof(cut));
	return true;
}

const char *observe_unknown_why(const struct observe_unknown *u, int64_t now_ms)
{
	return u->why[0] && now_ms - u->at_ms <= UNKNOWN_GAP_MS ? u->why : NULL;
}

void observe_store_queue_unknown(struct observe_store *s, const char *key, const char *why)
{
	const int64_t now = clock_real_ms();
	pthread_mutex_lock(&s->lock);
	struct bucket *b = map_get(s->buckets, key);
	const bool news = b && observe_unknown_note(&b->unknown, why, now);
	pthread_mutex_unlock(&s->lock);
	if (news)
		s->changed(s->arg, key);
}

void observe_store_forecast_error(struct observe_store *s, const char *key, const char *error)
{
	pthread_mutex_lock(&s->lock);
	struct bucket *b = map_get(s->buckets, key);
	bool news = b && strncmp(b->forecast_error, error, sizeof(b->forecast_error) - 1) != 0;
	if (news)
		snprintf(b->forecast_error, sizeof(b->forecast_error), "%s", error);
	pthread_mutex_unlock(&s->lock);
	if (news)
		s->changed(s->arg, key);
}

void observe_store_wish(struct observe_store *s, const char *key, bool be, int64_t wanted,
                        const char *cause)
{
	int64_t now = clock_real_ms();
	pthread_mutex_lock(&s->lock);
	struct bucket *b = map_get(s->buckets, key);
	bool news = b && observe_wish_note(&b->wishes[be], be, wanted, now);
	if (b)
		snprintf(b->wishes[be].cause, sizeof(b->wishes[be].cause), "%s", cause);
	pthread_mutex_unlock(&s->lock);
	if (news)
		s->changed(s->arg, key);
}
