#include "scaler/policy/history.h"

#include <errno.h>
#include <sys/param.h>

#include "lib/base/vec.h"

enum { MINUTE_MS = 60000, UNKNOWN = -1, RECENT = POLICY_DAYS + 1 };

struct run {
	int16_t need;
	uint16_t minutes;
};

struct day {
	int64_t number; /* since 1970 */
	uint32_t minutes;
	VEC(struct run) runs;
};

struct policy_history {
	VEC(struct day) days; /* oldest first; the last one is today */
};

struct policy_history *policy_history_new(void)
{
	return xcalloc(1, sizeof(struct policy_history));
}

void policy_history_free(struct policy_history *h)
{
	if (!h)
		return;
	for (size_t i = 0; i < h->days.n; i++)
		vec_free(&h->days.v[i].runs);
	vec_free(&h->days);
	free(h);
}

/* ---- noting ----------------------------------------------------------------------------------- */

static void add_minutes(struct day *d, int16_t need, uint32_t minutes)
{
	struct run *last = d->runs.n ? &d->runs.v[d->runs.n - 1] : NULL;
	if (!minutes)
		return;
	if (last && last->need == need)
		last->minutes = (uint16_t)(last->minutes + minutes);
	else
		vec_push(&d->runs, (struct run){ need, (uint16_t)minutes });
	d->minutes += minutes;
}

/* The last minute needed more than was known. */
static void raise_last(struct day *d, int16_t need)
{
	struct run *last = &d->runs.v[d->runs.n - 1];
	if (last->need >= need)
		return;
	d->minutes--;
	if (--last->minutes == 0)
		d->runs.n--;
	add_minutes(d, need, 1);
}

static void expand(const struct day *d, int64_t at, size_t n, int16_t *minutes)
{
	for (size_t j = 0; j < d->runs.n && at < (int64_t)n; j++) {
		const int64_t end = at + d->runs.v[j].minutes;
		for (int64_t k = MAX(at, 0); k < MIN(end, (int64_t)n); k++)
			minutes[k] = d->runs.v[j].need;
		at = end;
	}
}

static void coarsen(struct day *d)
{
	int16_t minutes[POLICY_MINUTES] = { 0 };
	const uint32_t n = d->minutes;
	expand(d, 0, n, minutes);
	vec_free(&d->runs);
	d->minutes = 0;
	for (uint32_t at = 0; at < n; at += POLICY_SLOT_MIN) {
		const uint32_t length = MIN(n - at, POLICY_SLOT_MIN);
		int16_t most = UNKNOWN;
		for (uint32_t i = at; i < at + length; i++)
			most = (int16_t)MAX(most, minutes[i]);
		add_minutes(d, most, length);
	}
}

static struct day *add_day(struct policy_history *h, int64_t number)
{
	if (h->days.n >= RECENT)
		coarsen(&h->days.v[h->days.n - RECENT]);
	if (h->days.n > POLICY_DAYS_KEPT) {
		vec_free(&h->days.v[0].runs);
		memmove(h->days.v, h->days.v + 1, (h->days.n - 1) * sizeof(h->days.v[0]));
		h->days.n--;
	} else if (h->days.n ==
	           h->days.cap) { /* one more, not twice as many: there are thousands */
		h->days.v = xreallocarray(h->days.v, ++h->days.cap, sizeof(h->days.v[0]));
	}
	h->days.v[h->days.n] = (struct day){ .number = number };
	return &h->days.v[h->days.n++];
}

void policy_history_note(struct policy_history *h, int64_t real_ms, int64_t need)
{
	int64_t at = real_ms / MINUTE_MS, number = at / POLICY_MINUTES;
	uint32_t minute = (uint32_t)(at % POLICY_MINUTES);
	struct day *d = h->days.n ? &h->days.v[h->days.n - 1] : NULL;
	if (real_ms < 0 || need < 0 || (d && number < d->number))
		return;
	int16_t nodes = (int16_t)(need > POLICY_NODES_MAX ? POLICY_NODES_MAX : need);
	if (!d || number > d->number)
		d = add_day(h, number);
	if (minute >= d->minutes) {
		add_minutes(d, UNKNOWN, minute - d->minutes);
		add_minutes(d, nodes, 1);
	} else if (minute + 1 == d->minutes) {
		raise_last(d, nodes);
	}
}

struct policy_history *policy_history_copy(const struct policy_history *h)
{
	struct policy_history *copy = policy_history_new();
	for (size_t i = 0; i < h->days.n; i++) {
		struct day d = h->days.v[i];
		d.runs.cap = d.runs.n + 1;
		d.runs.v = xcalloc(d.runs.cap, sizeof(*d.runs.v));
		if (d.runs.n)
			memcpy(d.runs.v, h->days.v[i].runs.v, d.runs.n * sizeof(*d.runs.v));
		vec_push(&copy->days, d);
	}
	return copy;
}

void policy_history_prepend(struct policy_history *h, struct policy_history *earlier)
{
	struct policy_history all = { 0 };
	const int64_t first = h->days.n ? h->days.v[0].number : INT64_MAX;
	for (size_t i = 0; i < earlier->days.n && earlier->days.v[i].number < first; i++) {
		*add_day(&all, 0) = earlier->days.v[i];
		earlier->days.v[i] = (struct day){ 0 };
	}
	for (size_t i = 0; i < h->days.n; i++)
		*add_day(&all, 0) = h->days.v[i];
	vec_free(&h->days);
	*h = all;
}

void policy_history_append(struct policy_history *h, struct policy_history *later)
{
	for (size_t i = 0; i < later->days.n; i++) {
		if (h->days.n && later->days.v[i].number <= h->days.v[h->days.n - 1].number)
			continue;
		*add_day(h, 0) = later->days.v[i];
		later->days.v[i] = (struct day){ 0 };
	}
}

/* ---- reading ---------------------------------------------------------------------------------- */

size_t policy_history_days(const struct policy_history *h)
{
	return h->days.n;
}

void policy_history_recent(const struct policy_history *h, int64_t real_ms, size_t n, int16_t *ret)
{
	int64_t from = real_ms / MINUTE_MS - (int64_t)n;
	for (size_t i = 0; i < n; i++)
		ret[i] = UNKNOWN;
	for (size_t i = 0; i < h->days.n; i++) {
		const int64_t at = h->days.v[i].number * POLICY_MINUTES - from;
		if (at > -POLICY_MINUTES)
			expand(&h->days.v[i], at, n, ret);
	}
}

/* ---- text ------------------------------------------------------------------------------------- */

static void write_days(const struct policy_history *h, size_t from, size_t to, struct buf *out)
{
	for (size_t i = from; i < to; i++) {
		const struct day *d = &h->days.v[i];
		(void)buf_addf(out, "%lld", (long long)d->number);
		for (size_t j = 0; j < d->runs.n; j++) {
			if (d->runs.v[j].need == UNKNOWN)
				(void)buf_addf(out, " -*%u", d->runs.v[j].minutes);
			else
				(void)buf_addf(out, " %d*%u", d->runs.v[j].need,
				               d->runs.v[j].minutes);
		}
		(void)buf_addc(out, '\n');
	}
}

void policy_history_write(const struct policy_history *h, struct buf *out)
{
	write_days(h, h->days.n - MIN(h->days.n, RECENT), h->days.n, out);
}

void policy_history_write_earlier(const struct policy_history *h, struct buf *out)
{
	write_days(h, 0, h->days.n - MIN(h->days.n, RECENT), out);
}

static bool take_run(struct str text, struct day *d)
{
	struct str rest = text, need, minutes;
	uint64_t nodes = 0, n = 0;
	if (!str_split(&rest, '*', &need) || !str_split(&rest, '*', &minutes) || rest.p ||
	    str_to_u64(minutes, &n) < 0 || n == 0 || n > POLICY_MINUTES - d->minutes)
		return false;
	bool unknown = str_eqs(need, "-");
	if (!unknown && (str_to_u64(need, &nodes) < 0 || nodes > POLICY_NODES_MAX))
		return false;
	add_minutes(d, unknown ? UNKNOWN : (int16_t)nodes, (uint32_t)n);
	return true;
}

static bool take_day(struct str line, struct policy_history *h)
{
	struct str rest = line, word;
	int64_t number = 0;
	if (!str_split(&rest, ' ', &word) || str_to_i64(word, &number) < 0 || number < 0 ||
	    number > INT32_MAX || (h->days.n && number <= h->days.v[h->days.n - 1].number) ||
	    h->days.n > POLICY_DAYS_KEPT)
		return false;
	struct day *d = add_day(h, number);
	while (str_split(&rest, ' ', &word))
		if (!take_run(word, d))
			return false;
	return true;
}

int policy_history_parse(struct str text, struct policy_history **ret, struct err *err)
{
	_cleanup_(policy_history_freep) struct policy_history *h = policy_history_new();
	struct str rest = text, line;
	for (int n = 1; str_split(&rest, '\n', &line); n++)
		if (line.len && !take_day(line, h))
			return err_set(err, -EINVAL,
			               "history: line %d must be a day and its nodes*minutes, days "
			               "rising, at most %d of them",
			               n, POLICY_DAYS_KEPT + 1);
	*ret = TAKE_PTR(h);
	return 0;
}
