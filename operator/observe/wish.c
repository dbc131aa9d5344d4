#include "operator/observe/wish.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/map.h"
#include "operator/observe/store_priv.h"

enum { GAP_MS = 5000, BE_RISE_MS = 15000 };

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

void observe_store_wish(struct observe_store *s, const char *key, bool be, int64_t wanted)
{
	int64_t now = clock_real_ms();
	pthread_mutex_lock(&s->lock);
	struct bucket *b = map_get(s->buckets, key);
	bool news = b && observe_wish_note(&b->wishes[be], be, wanted, now);
	pthread_mutex_unlock(&s->lock);
	if (news)
		s->changed(s->arg, key);
}
