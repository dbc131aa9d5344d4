#include "engine/sql/admin/leavers.h"

#include <errno.h>

#include "engine/catalog/auth/accounts.h"
#include "engine/catalog/auth/chain.h"
#include "engine/catalog/auth/directory.h"
#include "engine/catalog/state/external.h"
#include "engine/catalog/state/frontends.h"
#include "engine/common/background/background.h"
#include "engine/common/background/pool.h"
#include "engine/sql/admin/integration_files.h"
#include "engine/catalog/state/access/login.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/session/connections.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

enum { TICK_MS = 1000, REFRESH_MAX_MS = 30 * 60 * 1000, READS_MAX = 3 };

struct progress {
	int64_t tried_ms, good_ms; /* when the last refresh began, and the last that succeeded */
	unsigned failures;
};

struct sql_leavers {
	struct sql_server *server;
	struct background_group group;
	struct map *progress; /* by integration */
	json_t *settings;     /* a change makes every refresh due */
};

/* If the account differs from its entry in `states`, a login may have read newer groups than `d` has. It is then read again.
 * Returns -EBUSY if it keeps changing. */
static int find_person(struct meta *m, struct auth_directory *d, const json_t *properties,
                       const char *user, json_t *states, json_t **ret, struct err *err)
{
	for (int reads = 0; reads < READS_MAX; reads++) {
		_cleanup_(auth_directory_freep) struct auth_directory *uncached =
			reads ? auth_directory_new(m, properties, deadline_in(REFRESH_MAX_MS))
			      : NULL;
		_cleanup_json_ json_t *person = NULL;
		const int rc = auth_directory_find(uncached ? uncached : d, user, &person, err);
		if (rc != 0)
			return rc;
		_cleanup_json_ json_t *state = auth_account_state(m, user);
		if (json_equal(state, json_object_get(states, user))) {
			*ret = TAKE_PTR(person);
			return 0;
		}
		json_object_set(states, user, state);
	}
	return err_set(err, -EBUSY, "an account kept changing during the refresh");
}

/* unchecked: gets the users that a failure leaves unconfirmed. Returns whether an account kept changing, which needs a retry but
 * is no reason to lock it. */
static bool refresh(struct sql_leavers *l, struct auth_directory *d, const json_t *properties,
                    const json_t *users, json_t *unchecked, struct err *err)
{
	struct meta *m = l->server->meta;
	bool reachable = true, busy = false;
	_cleanup_json_ json_t *states = json_object();
	DATA_EACH(user, users)
		json_object_set_new(states, data_str(user).p,
		                    auth_account_state(m, data_str(user).p));
	DATA_EACH(one, users) {
		const char *user = data_str(one).p;
		_cleanup_json_ json_t *person = NULL;
		int rc = 0;
		if (l->group.stop || !meta_leads(m))
			break;
		autofree char *owner = meta_integration_of(m, user);
		if (!owner) /* dropped or converted during the refresh */
			continue;
		if (auth_account_has_lapsed(m, properties, user)) {
			rc = auth_account_suspend(m, user, AUTH_LAPSED, err);
		} else if (meta_integration_groups(properties) == META_GROUPS_DIRECTORY) {
			rc = reachable ? find_person(m, d, properties, user, states, &person, err)
			               : -1;
			if (rc == -EBUSY) {
				busy = true;
				continue;
			}
			reachable = rc == 0;
			if (reachable)
				rc = auth_account_follow(m, properties, user, person, NULL, err);
		}
		if (rc < 0)
			json_array_append(unchecked, one);
	}
	return busy;
}

/* An earlier reason is the better one. */
static void suspend_all(struct meta *m, const json_t *users, const char *reason)
{
	struct err err = ERR_INIT;
	DATA_EACH(user, users)
		if (meta_check_unlocked(m, data_str(user).p, &err) == 0 &&
		    auth_account_suspend(m, data_str(user).p, reason, &err) < 0) {
			background_report(BACKGROUND_DIRECTORY, &err, "locking accounts");
			return;
		}
}

static void refresh_if_due(struct sql_leavers *l, const json_t *integration, const json_t *users,
                           bool changed)
{
	const char *name = data_text(integration, "name");
	const json_t *properties = data_get(integration, "is.properties");
	const int64_t now = clock_mono_ms();
	struct progress *p = map_get(l->progress, name);
	if (!p) {
		p = xmalloc(sizeof(*p));
		*p = (struct progress){ .good_ms = now };
		map_put(l->progress, name, p);
	}
	_cleanup_(auth_directory_freep) struct auth_directory *d =
		auth_directory_new(l->server->meta, properties, deadline_in(REFRESH_MAX_MS));
	const int64_t waited = now - p->tried_ms;
	if (!changed && waited < 1000 * auth_directory_int(d, "ldap_cache_refresh_interval") &&
	    !(p->failures && waited >= background_backoff_ms(p->failures)))
		return;
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *unchecked = json_array();
	const bool busy = refresh(l, d, properties, users, unchecked, &err);
	p->tried_ms = now;
	p->failures = busy || json_array_size(unchecked) ? p->failures + 1 : 0;
	background_report(BACKGROUND_DIRECTORY, p->failures ? &err : NULL, "%s", name);
	if (!json_array_size(unchecked))
		p->good_ms = now;
	else if (clock_mono_ms() - p->good_ms >=
	         1000 * auth_directory_int(d, "ldap_cache_max_stale_time"))
		suspend_all(l->server->meta, unchecked,
		            "the directory has been unavailable for longer than "
		            "ldap_cache_max_stale_time");
}

static int64_t follow_directories(void *arg)
{
	struct sql_leavers *l = arg;
	struct meta *m = l->server->meta;
	_cleanup_json_ json_t *before = TAKE_PTR(l->settings);
	if (!meta_leads(m)) {
		map_free(l->progress);
		l->progress = map_new(free);
		return TICK_MS;
	}
	sql_integration_files_apply(m);
	_cleanup_json_ json_t *accounts = meta_integration_accounts(m), *chain = auth_chain(m),
			      *orphans = json_copy(accounts);
	l->settings = json_pack("[O, o]", chain, meta_definitions(m, META_GROUP_PROVIDER));
	DATA_EACH(integration, chain)
		json_object_del(orphans, data_text(integration, "name"));
	for (void *at = json_object_iter(orphans); at; at = json_object_iter_next(orphans, at))
		suspend_all(m, json_object_iter_value(at),
		            "its security integration was dropped or is not in " AUTH_CHAIN);
	DATA_EACH(integration, chain)
		refresh_if_due(l, integration,
		               json_object_get(accounts, data_text(integration, "name")),
		               !json_equal(before, l->settings));
	return TICK_MS;
}

static int64_t end_sessions(void *arg)
{
	const struct sql_server *server = arg;
	_cleanup_json_ json_t *locked = meta_locked_accounts(server->meta);
	if (json_object_size(locked))
		sql_connections_kill_users(server->connections, locked);
	return TICK_MS;
}

static int64_t probe(void *meta)
{
	auth_chain_probe(meta);
	return TICK_MS;
}

static void audit_change(void *server, const char *user, const char *change, const char *detail)
{
	sql_audit_work(server,
	               &(struct sql_audit_work){ .user = user, .peer = "directory", .db = "" },
	               "(account) " META_USER " %s '%s'", META_USER_ARG(user), change, detail);
}

struct sql_leavers *sql_leavers_start(struct sql_server *server)
{
	struct sql_leavers *l = xmalloc(sizeof(*l));
	*l = (struct sql_leavers){ .server = server, .progress = map_new(free) };
	auth_watch_accounts(audit_change, server);
	background_timer(&l->group, 0, follow_directories, l);
	background_timer(&l->group, TICK_MS, end_sessions, server);
	background_timer(&l->group, TICK_MS, probe, server->meta);
	return l;
}

void sql_leavers_stop(struct sql_leavers *l)
{
	if (!l)
		return;
	background_stop(&l->group);
	map_free(l->progress);
	json_decref(l->settings);
	free(l);
}
