#include "engine/catalog/auth/throttle.h"

#include <errno.h>
#include <pthread.h>
#include <sys/param.h>

#include "engine/catalog/state/access/login.h"
#include "lib/base/clock.h"
#include "lib/base/lru.h"

enum {
	ADDRESS_TRIES = 5,
	ACCOUNT_TRIES = 2,
	SPARE_TURNS = 5,
	TURN_MS = 500,
	SPARE_MS = SPARE_TURNS * TURN_MS,
	FORGET_MS = 60000,
	PATIENCE_MS = 10000,
	BRIEF_MS = 3000,
	PATIENCES_MAX = 6,
	WAITING_MAX = PATIENCE_MS / TURN_MS,
	ENTRIES_MAX = 20000,
};

struct failures {
	int count;
	int64_t last_ms;
};

struct address {
	struct failures failures;
	int64_t turn_ms;     /* the time of the next regular turn */
	int64_t refilled_ms; /* the time at which all spare turns are available again */
	int64_t passed_ms;   /* the time at which a right password last returned a turn */
	int running;
	int waiting; /* The number of callers that wait for a regular turn. */
	int urgent;  /* callers that are not patient, and get the next spare turns */
};

/* An account at one address. */
struct account {
	struct failures failures;
	bool trusted, running;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t ended = PTHREAD_COND_INITIALIZER;
/* The tables are separate, so that a flood of names cannot evict its own address. */
static struct lru *addresses, *accounts;

/* The entry can be evicted once the lock is released. */
static void *entry_of(struct lru **table, const char *key, size_t size)
{
	if (!*table)
		*table = lru_new(ENTRIES_MAX, free);
	void *entry = lru_get(*table, key);
	if (!entry) {
		entry = xcalloc(1, size);
		lru_put(*table, key, entry, 1);
	}
	return entry;
}

static struct address *address_of(const struct auth_turn *t)
{
	return entry_of(&addresses, t->address, sizeof(struct address));
}

static char *account_key(const struct auth_turn *t)
{
	return xasprintf("%s %.*s", t->address, META_USER_MAX, t->name);
}

static struct account *account_of(const struct auth_turn *t)
{
	autofree char *key = account_key(t);
	return entry_of(&accounts, key, sizeof(struct account));
}

/* This lookup adds no entry: rejected attempts have no rate limit, so their names would evict the trusted accounts. */
static const struct account *peek_account(const struct auth_turn *t)
{
	static const struct account unknown;
	autofree char *key = account_key(t);
	const struct account *known = accounts ? lru_get(accounts, key) : NULL;
	return known ? known : &unknown;
}

static int recent(const struct failures *f, int64_t now)
{
	return now - f->last_ms < FORGET_MS ? f->count : 0;
}

static void add_failure(struct failures *f, int64_t now)
{
	*f = (struct failures){ MIN(recent(f, now) + 1, ADDRESS_TRIES), now };
}

static bool is_throttled(const struct auth_turn *t, int64_t now)
{
	return recent(&address_of(t)->failures, now) >= ADDRESS_TRIES && !peek_account(t)->trusted;
}

static bool may_borrow(const struct account *who, int64_t now)
{
	return recent(&who->failures, now) < ACCOUNT_TRIES;
}

/* Returns the time at which the account's next attempt can run, if `failing` running attempts fail first. */
static int64_t due_ms(const struct address *from, const struct account *who, int64_t failing,
                      int64_t now)
{
	if (may_borrow(who, now))
		return MAX(from->refilled_ms, now) + (failing + 1) * TURN_MS - SPARE_MS;
	return MAX(from->turn_ms, now) + failing * TURN_MS;
}

static void wait_until(const struct auth_turn *t, int64_t at_ms, bool regular, bool urgent)
{
	const struct timespec until = clock_timespec(at_ms);
	address_of(t)->waiting += regular;
	address_of(t)->urgent += urgent;
	(void)pthread_cond_clockwait(&ended, &lock, CLOCK_MONOTONIC, &until);
	struct address *from = address_of(t);
	from->waiting = MAX(from->waiting - regular, 0);
	from->urgent = MAX(from->urgent - urgent, 0);
}

/* Colleagues that wait for each other's right passwords form a queue that moves, however slow the directory is. */
static int64_t give_up_ms(const struct address *from, bool regular, int64_t began, bool patient)
{
	const int64_t patience = patient ? PATIENCE_MS : BRIEF_MS;
	const int64_t moved = regular ? began : MAX(began, from->passed_ms);
	return MIN(moved + patience, began + PATIENCES_MAX * patience);
}

static bool take_turn(struct auth_turn *t, bool patient)
{
	const int64_t began = clock_mono_ms();
	for (int64_t now = began; is_throttled(t, now); now = clock_mono_ms()) {
		struct address *from = address_of(t);
		const struct account *who = peek_account(t);
		const int ahead = from->running + (patient ? from->urgent : 0);
		if (!who->running && due_ms(from, who, ahead, now) <= now) {
			from->running++;
			t->held = account_of(t)->running = true;
			break;
		}
		const int64_t due = due_ms(from, who, 0, now);
		const bool regular = !may_borrow(who, now);
		const int64_t end = give_up_ms(from, regular, began, patient);
		if (now >= end || due > (patient ? end : now) ||
		    (regular && from->waiting >= WAITING_MAX))
			return false;
		/* One account's concurrent logins must not reserve every turn. */
		const bool urgent = !patient && !regular && !who->running;
		wait_until(t, due > now ? due : MIN(now + TURN_MS, end), regular, urgent);
	}
	return true;
}

int auth_turn_begin(struct auth_turn *t, bool patient, struct err *err)
{
	pthread_mutex_lock(&lock);
	const bool taken = take_turn(t, patient);
	pthread_mutex_unlock(&lock);
	return taken ? 0
	             : err_set(err, -EAGAIN,
	                       "Access denied: too many wrong passwords from this address; try "
	                       "again in a second");
}

static void count_wrong(struct address *from, struct account *who, bool held)
{
	const int64_t now = clock_mono_ms();
	if (held)
		from->turn_ms = MAX(from->turn_ms, now) + TURN_MS;
	if (may_borrow(who, now))
		from->refilled_ms = MIN(MAX(from->refilled_ms, now) + TURN_MS, now + SPARE_MS);
	add_failure(&from->failures, now);
	add_failure(&who->failures, now);
	who->trusted = false;
}

void auth_turn_end(const struct auth_turn *t, enum auth_outcome outcome)
{
	pthread_mutex_lock(&lock);
	struct address *from = address_of(t);
	struct account *who = account_of(t);
	if (outcome == AUTH_WRONG) {
		count_wrong(from, who, t->held);
	} else if (outcome == AUTH_RIGHT) {
		who->trusted = true;
		who->failures.count = 0;
		if (t->held)
			from->passed_ms = clock_mono_ms();
	}
	if (t->held) {
		from->running = MAX(from->running - 1, 0);
		who->running = false;
		pthread_cond_broadcast(&ended);
	}
	/* Undecided attempts have no rate limit either. */
	if (!who->trusted && !who->running && !who->failures.count) {
		autofree char *key = account_key(t);
		lru_del(accounts, key);
	}
	pthread_mutex_unlock(&lock);
}

bool auth_turn_is_needed(const struct auth_turn *t)
{
	pthread_mutex_lock(&lock);
	const bool needed = is_throttled(t, clock_mono_ms());
	pthread_mutex_unlock(&lock);
	return needed;
}
