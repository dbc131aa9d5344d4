/* Aggregates of events: window_funnel, retention and mann_whitney_u_test. */
#include <math.h>

#include "engine/common/types/funnel.h"
#include "engine/executor/functions/values.h"
#include "lib/base/vec.h"

typedef const struct duck_vector *vectors;

static bool is_true(vectors v, idx_t at)
{
	return duck_is_valid(v, at) && DUCK_AT(bool, v, at);
}

struct events {
	VEC(struct types_event) all;
	int64_t options[2]; /* the function's constant arguments */
};

static void events_merge(void *state, const void *other)
{
	struct events *to = state;
	const struct events *from = other;
	memcpy(to->options, from->options, sizeof(to->options));
	if (!from->all.n)
		return;
	if (to->all.n + from->all.n > to->all.cap) {
		to->all.cap = 2 * to->all.n + from->all.n;
		to->all.v = xreallocarray(to->all.v, to->all.cap, sizeof(*to->all.v));
	}
	memcpy(to->all.v + to->all.n, from->all.v, from->all.n * sizeof(*to->all.v));
	to->all.n += from->all.n;
}

static void events_release(void *state)
{
	vec_free(&((struct events *)state)->all);
}

static int by_time(const void *a, const void *b)
{
	const struct types_event *x = a, *y = b;
	return x->time != y->time ? (x->time > y->time) - (x->time < y->time)
	                          : (x->step > y->step) - (x->step < y->step);
}

static struct types_event *sorted(const struct events *e)
{
	enum { MOVES_PER_EVENT = 16 };
	struct types_event *all = xcalloc(e->all.n + 1, sizeof(*all));
	/* Most groups are small or nearly in order, which suits an insertion sort. */
	size_t moves = MOVES_PER_EVENT * e->all.n;
	for (size_t i = 0; i < e->all.n; i++) {
		size_t at = i;
		for (; moves && at && by_time(&all[at - 1], &e->all.v[i]) > 0; at--, moves--)
			all[at] = all[at - 1];
		all[at] = e->all.v[i];
	}
	if (!moves)
		qsort(all, e->all.n, sizeof(*all), by_time);
	return all;
}

static void funnel_add(void *state, vectors v, idx_t at)
{
	struct events *e = state;
	const duckdb_list_entry steps = DUCK_AT(duckdb_list_entry, &v[3], at);
	e->options[0] = DUCK_AT(int64_t, &v[0], at);
	e->options[1] = DUCK_AT(int64_t, &v[2], at);
	for (idx_t i = 0; i < steps.length && duck_is_valid(&v[1], at); i++)
		if (is_true(v[3].items, steps.offset + i))
			vec_push(&e->all, (struct types_event){ DUCK_AT(int64_t, &v[1], at),
			                                        (int64_t)i + 1 });
}

static bool funnel_finish(const void *state, vectors out, idx_t at)
{
	const struct events *e = state;
	if (e->options[0] < 0)
		return duck_refuse("window_funnel: the window must be 0 or more");
	autofree struct types_event *all = sorted(e);
	DUCK_AT(int64_t, out, at) = types_funnel(all, e->all.n, e->options[0], e->options[1]);
	return true;
}

/* An older FE passes the events as "time:step,…". */
static bool funnel_of_text(vectors v, idx_t at, vectors out)
{
	_cleanup_(events_release) struct events e = { .options = { DUCK_AT(int64_t, &v[1], at),
		                                                   DUCK_AT(int64_t, &v[2], at) } };
	struct types_event event;
	for (struct str rest = duck_text_at(v, at), step, time; str_split(&rest, ',', &step);)
		if (str_split(&step, ':', &time) && str_to_i64(time, &event.time) == 0 &&
		    str_to_i64(step, &event.step) == 0)
			vec_push(&e.all, event);
	return funnel_finish(&e, out, at);
}

enum alternative { TWO_SIDED, LESS, GREATER, ALTERNATIVES };

/* An event's time is an integer that sorts like the value, and its step is the sample. */
static void test_add(void *state, vectors v, idx_t at)
{
	static const char *const names[ALTERNATIVES] = { "two-sided", "less", "greater" };
	struct events *e = state;
	int64_t bits = DUCK_AT(int64_t, v, at);
	while (e->options[0] < ALTERNATIVES &&
	       !str_caseeqs(duck_text_at(&v[2], at), names[e->options[0]]))
		e->options[0]++;
	if (e->options[0] == ALTERNATIVES)
		(void)duck_refuse("mann_whitney_u_test takes 'two-sided', 'less' or 'greater'");
	e->options[1] = DUCK_AT(bool, &v[3], at);
	vec_push(&e->all, (struct types_event){ bits < 0 ? INT64_MIN - bits : bits,
	                                        DUCK_AT(bool, &v[1], at) });
}

/* The normal approximation, corrected for ties. */
static bool test_finish(const void *state, vectors out, idx_t at)
{
	const struct events *e = state;
	autofree struct types_event *all = sorted(e);
	double n = (double)e->all.n, first = 0, ranks = 0, ties = 0;
	for (size_t from = 0, to = 0; from < e->all.n; from = to) {
		double own = 0;
		for (; to < e->all.n && all[to].time == all[from].time; to++)
			own += !all[to].step;
		first += own;
		ranks += own * (double)(from + to + 1) / 2;
		ties += pow((double)(to - from), 3) - (double)(to - from);
	}
	double u = ranks - first * (first + 1) / 2, pairs = first * (n - first),
	       excess = u - pairs / 2;
	if (pairs == 0 || all[0].time == all[e->all.n - 1].time)
		return false;
	double variance = pairs / 12 * (n + 1 - ties / (n * (n - 1)));
	excess = e->options[0] == LESS ? -excess : e->options[0] == GREATER ? excess : fabs(excess);
	double p = erfc((excess - (e->options[1] ? 0.5 : 0)) / sqrt(2 * variance));
	autofree char *text =
		xasprintf("[%.17g, %.15g]", u, e->options[0] == TWO_SIDED ? fmin(p, 1) : p / 2);
	return duck_put_text(out, at, str_of(text));
}

enum { INLINE_FLAGS = 16 };

typedef struct {
	size_t n;
	bool first[INLINE_FLAGS]; /* in the state, to save a cache miss for each row */
	bool *rest;
} flags;

#define FLAG(f, i) (*((i) < INLINE_FLAGS ? &(f)->first[i] : &(f)->rest[(i) - INLINE_FLAGS]))

static void flags_grow(flags *f, size_t n)
{
	if (n > f->n && n > INLINE_FLAGS)
		f->rest = xreallocarray(f->rest, n - INLINE_FLAGS, sizeof(bool));
	for (; f->n < n; f->n++)
		FLAG(f, f->n) = false;
}

static void flags_add(void *state, vectors v, idx_t at)
{
	flags *f = state;
	const duckdb_list_entry list = DUCK_AT(duckdb_list_entry, v, at);
	if (list.length > f->n)
		flags_grow(f, list.length);
	for (idx_t i = 0; i < list.length; i++)
		FLAG(f, i) |= is_true(v->items, list.offset + i);
}

static void flags_merge(void *state, const void *other)
{
	flags *to = state;
	const flags *from = other;
	flags_grow(to, from->n);
	for (size_t i = 0; i < from->n; i++)
		FLAG(to, i) |= FLAG(from, i);
}

static bool flags_finish(const void *state, vectors out, idx_t at)
{
	const flags *f = state;
	struct duck_vector items;
	idx_t first = 0;
	bool good = duck_put_array(out, at, f->n, &items, &first);
	for (size_t i = 0; good && i < f->n; i++)
		DUCK_AT(bool, &items, first + i) = FLAG(f, i);
	return good;
}

static void flags_release(void *state)
{
	free(((flags *)state)->rest);
}

static bool and_first(vectors v, idx_t at, vectors out)
{
	_cleanup_(flags_release) flags f = { 0 };
	flags_add(&f, v, at);
	for (size_t i = 1; i < f.n; i++)
		FLAG(&f, i) &= f.first[0];
	return flags_finish(&f, out, at);
}

/* For any_match and all_match. NULL if an unknown element would decide it. */
static bool any_is(vectors v, idx_t at, vectors out)
{
	const duckdb_list_entry list = DUCK_AT(duckdb_list_entry, v, at);
	bool wanted = DUCK_AT(bool, &v[1], at), found = false, known = true;
	for (idx_t i = list.offset; i < list.offset + list.length; i++) {
		if (duck_is_valid(v->items, i))
			found |= DUCK_AT(bool, v->items, i) == wanted;
		else
			known = false;
	}
	DUCK_AT(bool, out, at) = found;
	return known || found;
}

/* Tests a short array without NULLs as one word. */
static bool any_is_vector(vectors v, idx_t n, vectors out)
{
	const uint64_t ones = 0x0101010101010101;
	const idx_t size = v->items->valid ? 0 : duckdb_list_vector_get_size(v->vector);
	for (idx_t at = 0; at < n; at++) {
		const duckdb_list_entry list = DUCK_AT(duckdb_list_entry, v, at);
		uint64_t word;
		if (!duck_is_valid(out, at))
			continue;
		if (list.length < sizeof(word) && size >= sizeof(word) &&
		    list.offset <= size - sizeof(word)) {
			memcpy(&word, &DUCK_AT(bool, v->items, list.offset), sizeof(word));
			word ^= DUCK_AT(bool, &v[1], at) ? 0 : ones;
			DUCK_AT(bool, out, at) = (word & ((1ULL << 8 * list.length) - 1)) != 0;
		} else if (!any_is(v, at, out)) {
			duckdb_validity_set_row_invalid(out->valid, at);
		}
	}
	return true;
}

duckdb_state duck_events_register(duckdb_connection con)
{
	enum {
		BIGINT = DUCKDB_TYPE_BIGINT,
		BOOLEAN = DUCKDB_TYPE_BOOLEAN,
		VARCHAR = DUCKDB_TYPE_VARCHAR,
		FLAGS = DUCKDB_TYPE_BOOLEAN | DUCK_ARRAY
	};
	static const struct duck_function functions[] = {
		{ "roost_funnel", funnel_of_text, BIGINT, { VARCHAR, BIGINT, BIGINT } },
		{ "roost_any_is", any_is_vector, DUCK_VECTOR | BOOLEAN, { FLAGS, BOOLEAN } },
		{ "roost_and_first", and_first, FLAGS, { FLAGS } },
	};
	static const struct duck_aggregate aggregates[] = {
		{ "roost_funnel_steps",
		  sizeof(struct events),
		  funnel_add,
		  events_merge,
		  funnel_finish,
		  events_release,
		  BIGINT,
		  { BIGINT, BIGINT | DUCK_NULLABLE, BIGINT, FLAGS },
		  NULL },
		{ "roost_mann_whitney_u_test",
		  sizeof(struct events),
		  test_add,
		  events_merge,
		  test_finish,
		  events_release,
		  VARCHAR,
		  { DUCKDB_TYPE_DOUBLE, BOOLEAN, VARCHAR, BOOLEAN },
		  NULL },
		{ "roost_or_each",
		  sizeof(flags),
		  flags_add,
		  flags_merge,
		  flags_finish,
		  flags_release,
		  FLAGS,
		  { FLAGS },
		  NULL },
	};
	if (duck_aggregates_add(con, aggregates, ARRAY_LEN(aggregates)) != DuckDBSuccess)
		return DuckDBError;
	return duck_functions_add(con, functions, ARRAY_LEN(functions));
}
