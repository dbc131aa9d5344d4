#include "lib/data/tzdata.h"

#include <assert.h>
#include <ctype.h>
#include <pthread.h>
#include <stdatomic.h>
#include <time.h>

#include "lib/base/map.h"
#include "lib/base/vec.h"

__asm__(".pushsection .rodata\n"
        ".local data_tzdata\n"
        "data_tzdata:\n"
        ".incbin \"lib/data/tzdata.zi\"\n"
        ".incbin \"lib/data/tzdata_legacy.zi\"\n"
        ".byte 0\n"
        ".popsection\n");
extern const char data_tzdata[] __attribute__((visibility("hidden")));

enum { DAY = 86400, LAST_YEAR = 2501, ZONE_NAME_MAX = 64 };
#define NEVER (INT64_MAX / 2)

/* == fields ================================================================================================== */
static struct str next_of(struct str *rest, char separator)
{
	struct str part = STR_LIT("");
	(void)str_split(rest, separator, &part);
	return part;
}

static int number_of(struct str text)
{
	int64_t n = 0;
	(void)str_to_i64(text, &n);
	return (int)n;
}

static struct str after(struct str text, size_t n)
{
	return (struct str){ text.p + n, text.len - n };
}

/* "-0:25:21" */
static int seconds_of(struct str text)
{
	bool negative = str_starts(text, "-");
	int seconds = 0;
	text = after(text, negative);
	for (int i = 0; i < 3; i++)
		seconds = seconds * 60 + number_of(next_of(&text, ':'));
	return negative ? -seconds : seconds;
}

/* The position of the first word that begins with the abbreviation. */
static int position_of(struct str abbreviation, const char *words)
{
	struct str rest = str_of(words);
	int i = 0;
	while (strncmp(next_of(&rest, ' ').p, abbreviation.p, abbreviation.len) != 0) {
		assert(rest.len);
		i++;
	}
	return i;
}

/* A time of a year, such as "Mar lastSu 1u" or "O Su>=15 2". */
struct annual {
	int month, day; /* the day may be 0, for the last one of the month before */
	int weekday;    /* 0 is Sunday; -1: any */
	bool backward;  /* the weekday is on or before that day, rather than on or after it */
	int seconds;
	char clock; /* u: UTC; s: standard time; w: wall clock */
};

static struct annual annual_of(struct str *line)
{
	static const char weekdays[] = "Sun Mon Tue Wed Thu Fri Sat";
	struct annual a = { .day = 1, .weekday = -1, .clock = 'w' };
	a.month = 1 + position_of(next_of(line, ' '),
	                          "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec");
	struct str day = next_of(line, ' '), time = next_of(line, ' ');
	if (str_starts(day, "last")) {
		a.weekday = position_of(after(day, strlen("last")), weekdays);
		a.backward = true;
		a.month++;
		a.day = 0;
	} else if (memchr(day.p, '=', day.len)) {
		struct str name = next_of(&day, '=');
		a.backward = name.p[--name.len] == '<';
		a.weekday = position_of(name, weekdays);
		a.day = number_of(day);
	} else if (day.len) {
		a.day = number_of(day);
	}
	if (time.len && isalpha((unsigned char)time.p[time.len - 1]))
		a.clock = time.p[--time.len];
	a.seconds = seconds_of(time);
	return a;
}

/* `saved` is the daylight saving that applies until then. */
static int64_t instant_of(const struct annual *a, int year, int standard, int saved)
{
	struct tm date = { .tm_year = year - 1900, .tm_mon = a->month - 1, .tm_mday = a->day };
	int64_t day = timegm(&date) / DAY;
	int ahead = (int)(((a->weekday - day - 4) % 7 + 7) % 7);
	if (a->weekday >= 0 && ahead)
		day += a->backward ? ahead - 7 : ahead;
	int offset = a->clock == 'u' ? 0 : a->clock == 's' ? standard : standard + saved;
	return day * DAY + a->seconds - offset;
}

/* == compiling a zone ======================================================================================== */
struct change {
	struct annual when;
	int year, saved;
};

static int by_time(const void *a, const void *b)
{
	const struct change *x = a, *y = b;
	int64_t first = instant_of(&x->when, x->year, 0, 0),
		second = instant_of(&y->when, y->year, 0, 0);
	return (first > second) - (first < second);
}

typedef VEC(struct change) changes;

/* The first line of each set of rules. Sets may be interleaved, and precede the zones. */
static struct map *rule_sets;

static changes changes_of(struct str rules, int last_year)
{
	changes all = { 0 };
	autofree char *name = str_dup(rules);
	for (struct str rest = str_of(map_get(rule_sets, name)); rest.len;) {
		struct str line = next_of(&rest, '\n');
		if (!str_eqs(next_of(&line, ' '), "R"))
			break;
		if (!str_eq(next_of(&line, ' '), rules))
			continue;
		struct change c = { .year = number_of(next_of(&line, ' ')) };
		struct str to = next_of(&line, ' ');
		int last = *to.p == 'o' ? c.year : *to.p == 'm' ? LAST_YEAR : number_of(to);
		(void)next_of(&line, ' ');
		c.when = annual_of(&line);
		c.saved = seconds_of(next_of(&line, ' '));
		for (; c.year <= last && c.year <= last_year; c.year++)
			vec_push(&all, c);
	}
	if (all.n)
		qsort(all.v, all.n, sizeof(*all.v), by_time);
	return all;
}

typedef VEC(struct data_zone_period) periods;

static void add_period(periods *p, int64_t until, int offset)
{
	struct data_zone_period *last = p->n ? &p->v[p->n - 1] : NULL;
	if (last && last->offset == offset)
		last->until = until;
	else if (!last || until + offset > last->until + last->offset)
		vec_push(p, (struct data_zone_period){ until, offset });
	/* Otherwise it ends at the wall-clock time at which it begins, and zic merges the two transitions. */
}

/* line: "STDOFF RULES FORMAT [UNTIL]". Returns when it ends. */
static int64_t add_line(periods *p, struct str line, int64_t start)
{
	const int standard = seconds_of(next_of(&line, ' '));
	const struct str rules = next_of(&line, ' ');
	(void)next_of(&line, ' ');
	const int year = number_of(next_of(&line, ' '));
	const struct annual until = annual_of(&line);
	changes all = changes_of(rules, year ? year : LAST_YEAR);
	int saved = seconds_of(rules); /* 0 for a name */
	for (const struct change *c = all.v; c != vec_end(&all); c++) {
		int64_t at = instant_of(&c->when, c->year, standard, saved);
		if (year && at >= instant_of(&until, year, standard, saved))
			break;
		if (at > start)
			add_period(p, at, standard + saved);
		saved = c->saved;
	}
	vec_free(&all);
	int64_t end = year ? instant_of(&until, year, standard, saved) : NEVER;
	add_period(p, end, standard + saved);
	return end;
}

/* == the index =============================================================================================== */
struct entry {
	char *name;
	const char *lines;    /* of a zone */
	struct entry *target; /* the zone that a link names, or else the entry itself */
	struct data_zone_history history;
	atomic_bool compiled;
};

static struct map *entries; /* by name in lower case */

static bool key_of(struct str name, char key[ZONE_NAME_MAX])
{
	if (name.len >= ZONE_NAME_MAX || memchr(name.p, '\0', name.len))
		return false;
	for (size_t i = 0; i < name.len; i++)
		key[i] = (char)tolower((unsigned char)name.p[i]);
	key[name.len] = '\0';
	return true;
}

static struct entry *entry_of(struct str name)
{
	char key[ZONE_NAME_MAX];
	return key_of(name, key) ? map_get(entries, key) : NULL;
}

/* Links follow the zones that they name. */
static void index_line(struct str line)
{
	const char *start = line.p;
	const struct str kind = next_of(&line, ' '), first = next_of(&line, ' ');
	char key[ZONE_NAME_MAX];
	if (str_eqs(kind, "R")) {
		autofree char *name = str_dup(first);
		if (!map_get(rule_sets, name))
			map_put(rule_sets, name, (void *)(uintptr_t)start);
	}
	const bool link = str_eqs(kind, "L");
	if ((!link && !str_eqs(kind, "Z")) || !key_of(link ? line : first, key))
		return;
	struct entry *e = xcalloc(1, sizeof(*e));
	e->name = str_dup(link ? line : first);
	e->lines = line.p;
	e->target = link ? entry_of(first) : e;
	assert(e->target);
	map_put(entries, key, e);
}

static void make_index(void)
{
	entries = map_new(NULL);
	rule_sets = map_new(NULL);
	for (struct str rest = str_of(data_tzdata); rest.len;)
		index_line(next_of(&rest, '\n'));
}

static void compile(struct entry *zone)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	pthread_mutex_lock(&lock);
	if (!zone->compiled) {
		periods p = { 0 };
		struct str rest = str_of(zone->lines);
		for (int64_t start = -NEVER; start != NEVER;)
			start = add_line(&p, next_of(&rest, '\n'), start);
		zone->history = (struct data_zone_history){ p.v, p.n };
		zone->compiled = true;
	}
	pthread_mutex_unlock(&lock);
}

bool data_tzdata_find(struct str name, struct data_zone *ret)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	(void)pthread_once(&once, make_index);
	const struct entry *e = entry_of(name);
	if (!e)
		return false;
	if (!e->target->compiled)
		compile(e->target);
	*ret = (struct data_zone){ .name = e->name, .history = &e->target->history };
	return true;
}
