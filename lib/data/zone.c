#include "lib/data/zone.h"

#include <ctype.h>
#include <stdlib.h>

#include "lib/data/tzdata.h"
#include "lib/base/mem.h"

enum { SECOND = 1000000, OFFSET_MAX = 14 * 3600 };

/* A sign, then H, HH, HMM, HHMM, H:MM or HH:MM. */
static bool parse_offset(struct str text, struct data_zone *ret)
{
	uint64_t hours = 0, minutes = 0;
	if (text.len < 2 || (*text.p != '+' && *text.p != '-'))
		return false;
	struct str head = { text.p + 1, text.len - 1 };
	if (head.len > 2) {
		head.len -= 2;
		if (str_to_u64((struct str){ head.p + head.len, 2 }, &minutes) < 0)
			return false;
		head.len -= head.p[head.len - 1] == ':';
	}
	if (head.len > 2 || str_to_u64(head, &hours) < 0 || minutes > 59)
		return false;
	int seconds = (int)(hours * 60 + minutes) * 60;
	*ret = (struct data_zone){ .offset = *text.p == '-' ? -seconds : seconds };
	return seconds <= OFFSET_MAX;
}

static bool is_one_of(struct str name, const char *const *names)
{
	while (*names && !str_caseeqs(name, *names))
		names++;
	return *names;
}

bool data_zone_find(struct str name, struct data_zone *ret)
{
	static const char *const utc[] = { "UTC", "GMT", "SYSTEM", "Z", NULL }, *const china[] = {
		"CST", "PRC", NULL
	};
	if (!name.len || !isalpha((unsigned char)*name.p))
		return parse_offset(name, ret);
	if (is_one_of(name, utc)) {
		*ret = (struct data_zone){ .name = "UTC" };
		return true;
	}
	if (data_tzdata_find(is_one_of(name, china) ? STR_LIT("Asia/Shanghai") : name, ret))
		return true;
	return name.len > 3 && is_one_of((struct str){ name.p, 3 }, utc) &&
	       parse_offset((struct str){ name.p + 3, name.len - 3 }, ret);
}

char *data_zone_name(const struct data_zone *z)
{
	int minutes = abs(z->offset) / 60;
	return z->name ? xstrdup(z->name)
	               : xasprintf("%c%02d:%02d", z->offset < 0 ? '-' : '+', minutes / 60,
	                           minutes % 60);
}

/* The whole cycles by which the time exceeds a history. */
static int64_t excess(int64_t time)
{
	const int64_t past = time - DATA_ZONE_CYCLE_START;
	return past < DATA_ZONE_CYCLE ? 0 : past - past % DATA_ZONE_CYCLE;
}

/* The first period that ends after the time. */
static inline const struct data_zone_period *period_of(const struct data_zone_history *h,
                                                       int64_t time, bool local)
{
	const struct data_zone_period *p = h->periods;
	for (size_t n = h->n; n > 1; n -= n / 2) {
		const struct data_zone_period *middle = p + n / 2 - 1;
		p += middle->until + (local ? middle->offset : 0) <= time ? n / 2 : 0;
	}
	return p;
}

int data_zone_offset(const struct data_zone *z, int64_t utc)
{
	return z->history ? period_of(z->history, utc - excess(utc), false)->offset : z->offset;
}

int64_t data_zone_to_utc(const struct data_zone *z, int64_t local)
{
	if (!z->history)
		return local - z->offset;
	const int64_t cycles = excess(local);
	const struct data_zone_period *p = period_of(z->history, local - cycles, true);
	const int64_t utc = local - p->offset;
	return p > z->history->periods && utc < p[-1].until + cycles ? p[-1].until + cycles : utc;
}

bool data_zone_convert(const struct data_zone *from, const struct data_zone *to, int64_t *micros)
{
	const int64_t local = *micros / SECOND - (*micros % SECOND < 0);
	const int64_t utc = data_zone_to_utc(from, local);
	return !__builtin_add_overflow(*micros, (utc + data_zone_offset(to, utc) - local) * SECOND,
	                               micros);
}
