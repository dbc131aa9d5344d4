#include "engine/catalog/state/frontends.h"

#include <errno.h>

#include "engine/catalog/log/log.h"
#include "engine/catalog/meta/forward.h"
#include "engine/catalog/meta/quorum_priv.h"
#include "engine/catalog/state/level.h"
#include "engine/common/rpc.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/data/json.h"
#include "lib/net/http_client.h"

enum {
	SEEN_MS = 1000,
	LOOK_AFTER_MS = 100,
	GREET_AGAIN_MS = 500,
	HELLO_MS = 10 * 1000,
	NEARLY = 64,
	CHANGE_MS = 10 * 1000
};

static struct meta_quorum *quorum_of(struct meta *m)
{
	return atomic_load(&m->quorum);
}

/* ---- who they are ---- */

/* This FE as it was started. */
struct meta_frontend meta_frontend_of(const struct meta_config *c)
{
	struct meta_frontend f = { .edit_log_port = c->edit_log_port,
		                   .http_port = c->http_port,
		                   .query_port = c->query_port,
		                   .rpc_port = c->rpc_port,
		                   .voter = true,
		                   .added_ts = c->start_ts,
		                   .start_ts = c->start_ts };
	(void)snprintf(f.host, sizeof(f.host), "%s", c->host ? c->host : "");
	(void)snprintf(f.version, sizeof(f.version), "%s", c->version ? c->version : "");
	return f;
}

void meta_frontend_address(const struct meta_frontend *f, char out[META_ADDRESS_MAX])
{
	_cleanup_buf_ struct buf at = BUF_INIT(META_ADDRESS_MAX - 1);
	(void)http_host_port(f->host, f->edit_log_port, &at);
	(void)snprintf(out, META_ADDRESS_MAX, "%s", buf_cstr(&at));
}

static void add_view(struct meta_frontend *f, const struct meta_quorum_view *v)
{
	f->self = f->id && (uint64_t)f->id == v->id;
	f->leader = f->id && (uint64_t)f->id == v->leader;
	f->alive = f->self || (f->leader && v->leader_heard_ms < META_QUORUM_ALIVE_MS);
	f->replayed = f->self ? (int64_t)v->commit : 0;
	f->lags = f->self && v->lags;
	f->unwritable = f->self && v->disk_failed;
	if (f->self)
		f->heard_ts = clock_real_ms();
	for (size_t i = 0; !f->self && i < v->n; i++) {
		if (v->members[i].id != (uint64_t)f->id || v->members[i].heard_ms < 0)
			continue;
		f->alive = v->members[i].heard_ms < META_QUORUM_ALIVE_MS;
		f->heard_ts = clock_real_ms() - v->members[i].heard_ms;
		f->replayed = (int64_t)v->members[i].match;
		f->lags = v->members[i].lags;
	}
}

size_t meta_frontends(struct meta *m, struct meta_frontend out[META_FRONTENDS_MAX])
{
	struct meta_quorum *q = quorum_of(m);
	struct meta_quorum_view v = { 0 };
	if (!q) {
		out[0] = meta_frontend_of(&m->config);
		out[0].leader = out[0].self = out[0].alive = true;
		out[0].unwritable = meta_log_is_failing(m->log);
		out[0].heard_ts = clock_real_ms();
		out[0].replayed = meta_last_applied(m);
		return 1;
	}
	meta_quorum_look(q, &v);
	meta_rdlock(m);
	size_t n = meta_frontends_decode(m->state.quorum, out);
	meta_rdunlock(m);
	for (size_t i = 0; i < n; i++)
		add_view(&out[i], &v);
	return n;
}

int meta_frontends_report(struct meta *m, const json_t *p, json_t **ret_r, struct err *err)
{
	struct meta_frontend *f = xcalloc(META_FRONTENDS_MAX, sizeof(*f));
	size_t n = meta_frontends(m, f);
	(void)p;
	(void)err;
	*ret_r = meta_frontends_encode(0, f, n);
	for (size_t i = 0; i < n; i++) {
		json_t *j = json_array_get(json_object_get(*ret_r, "frontends"), i);
		json_object_set_new(j, "alive", json_boolean(f[i].alive));
		json_object_set_new(j, "lags", json_boolean(f[i].lags));
		json_object_set_new(j, "leader", json_boolean(f[i].leader));
		json_object_set_new(j, "heard_ts", json_integer(f[i].heard_ts));
		json_object_set_new(j, "replayed", json_integer(f[i].replayed));
	}
	free(f);
	return 0;
}

size_t meta_frontends_seen(struct meta *m, struct meta_frontend out[META_FRONTENDS_MAX])
{
	_cleanup_json_ json_t *r = NULL;
	struct err err = ERR_INIT;
	struct meta_quorum_view v;
	if (!meta_follows(m) || meta_ask_leader(m, "frontends", json_object(), META_ASK_AGAIN,
	                                        deadline_in(SEEN_MS), &r, &err) < 0)
		return meta_frontends(m, out);
	size_t n = meta_frontends_decode(r, out);
	meta_quorum_look(quorum_of(m), &v);
	for (size_t i = 0; i < n; i++) {
		const json_t *j = json_array_get(json_object_get(r, "frontends"), i);
		out[i].alive = data_get_bool(j, "alive", false);
		out[i].leader = data_get_bool(j, "leader", false);
		out[i].heard_ts = data_get_int(j, "heard_ts", 0);
		out[i].replayed = data_get_int(j, "replayed", 0);
		out[i].self = (uint64_t)out[i].id == v.id;
		out[i].lags = data_get_bool(j, "lags", false);
		out[i].unwritable = out[i].self && v.disk_failed;
	}
	return n;
}

bool meta_leader(struct meta *m, struct meta_frontend *ret)
{
	struct meta_frontend *f = xcalloc(META_FRONTENDS_MAX, sizeof(*f));
	size_t n = meta_frontends(m, f);
	bool found = false;
	for (size_t i = 0; i < n && !found; i++) {
		found = f[i].leader;
		*ret = f[i];
	}
	free(f);
	return found;
}

bool meta_leads(struct meta *m)
{
	struct meta_quorum *q = quorum_of(m);
	struct meta_quorum_view v = { .leads = !atomic_load(&m->past) };
	if (q)
		meta_quorum_look(q, &v);
	return v.leads;
}

/* The liveness probe has the same URL, and a restart would abort the download of a snapshot. */
const char *meta_unfit(struct meta *m)
{
	struct meta_quorum_view v = { 0 };
	if (quorum_of(m))
		meta_quorum_look(quorum_of(m), &v);
	if (!v.leader || v.leader == v.id || v.fetching)
		return NULL;
	return !v.behind ? NULL : v.disk_failed ? "UNWRITABLE" : v.lags ? "LAGGING" : NULL;
}

bool meta_is_dropped(struct meta *m)
{
	struct meta_quorum *q = quorum_of(m);
	struct meta_quorum_view v = { .dropped = atomic_load(&m->past) };
	if (q)
		meta_quorum_look(q, &v);
	return v.dropped;
}

void meta_set_past(struct meta *m)
{
	if (quorum_of(m))
		meta_quorum_refused(quorum_of(m), 412);
	else if (!atomic_exchange(&m->past, true))
		log_error(META_PAST, m->config.dir);
}

uint64_t meta_generation(struct meta *m)
{
	struct meta_quorum *q = quorum_of(m);
	struct meta_quorum_view v = { 0 };
	if (q)
		meta_quorum_look(q, &v);
	return meta_generation_of(v.term);
}

uint64_t meta_term(struct meta *m)
{
	struct meta_quorum *q = quorum_of(m);
	struct meta_quorum_view v = { .leads = true, .term = 1 };
	if (q)
		meta_quorum_look(q, &v);
	return v.leads ? v.term : 0;
}

uint64_t meta_leader_term(struct meta *m)
{
	struct meta_quorum_view v = { 0 };
	if (quorum_of(m))
		meta_quorum_look(quorum_of(m), &v);
	return v.leader ? v.term : 0;
}

void meta_hand_over(struct meta *m)
{
	struct meta_quorum *q = quorum_of(m);
	if (q)
		meta_quorum_hand_over(q);
}

/* ---- how their number changes ---- */

/* The list that a change begins with, and the one that it ends with: tried again while another is on its way. */
typedef int (*change_fn)(void *arg, struct meta_frontend *f, size_t *n, struct err *err);
enum { SAME = 1 };

static int change(struct meta *m, change_fn fn, void *arg, struct err *err)
{
	struct deadline by = deadline_in(CHANGE_MS);
	struct meta_frontend *f = xcalloc(META_FRONTENDS_MAX + 1, sizeof(*f));
	int rc = -EBUSY;
	pthread_mutex_lock(&m->members);
	while (rc == -EBUSY && !deadline_passed(by)) {
		uint64_t lead = meta_term(m);
		meta_rdlock(m);
		size_t n = meta_frontends_decode(m->state.quorum, f);
		uint64_t term = (uint64_t)data_get_int(m->state.quorum, "term", 0);
		meta_rdunlock(m);
		rc = lead ? fn(arg, f, &n, err)
		          : err_set(err, -EAGAIN, "this front end does not lead");
		if (rc == 0)
			rc = meta_submit_in(m, lead, META_QUORUM, meta_frontends_encode(term, f, n),
			                    NULL, err);
		if (rc == -EBUSY)
			clock_sleep_ms(LOOK_AFTER_MS / 10);
	}
	pthread_mutex_unlock(&m->members);
	free(f);
	return rc == SAME ? 0 : rc;
}

static size_t find(const struct meta_frontend *f, size_t n, const char *host, int port)
{
	size_t at = 0;
	while (at < n && (strcmp(f[at].host, host) != 0 || f[at].edit_log_port != port))
		at++;
	return at;
}

struct named { /* by ALTER SYSTEM */
	const char *host;
	int port;
	bool observer;
	uint64_t self;
};

static int add(void *arg, struct meta_frontend *f, size_t *n, struct err *err)
{
	const struct named *a = arg;
	if (find(f, *n, a->host, a->port) < *n)
		return err_set(err, SQL_ERR(1064), "frontend already exists [%s:%d]", a->host,
		               a->port);
	if (*n == META_FRONTENDS_MAX)
		return err_set(err, SQL_ERR(1064),
		               "Cannot add the FE: a cluster has at most %d frontends",
		               META_FRONTENDS_MAX);
	f[*n] = (struct meta_frontend){ .edit_log_port = a->port,
		                        .observer = a->observer,
		                        .added_ts = clock_real_ms() };
	(void)snprintf(f[(*n)++].host, META_NAME_MAX, "%s", a->host);
	return 0;
}

static int drop(void *arg, struct meta_frontend *f, size_t *n, struct err *err)
{
	const struct named *a = arg;
	size_t at = find(f, *n, a->host, a->port);
	if (at == *n || f[at].observer != a->observer)
		return err_set(err, SQL_ERR(1064), "frontend does not exist [%s:%d]", a->host,
		               a->port);
	if (f[at].id && (uint64_t)f[at].id == a->self)
		return err_set(err, SQL_ERR(1064), "can not drop current master node.");
	(*n)--;
	memmove(&f[at], &f[at + 1], (*n - at) * sizeof(*f));
	return 0;
}

/* The first entry that names front ends: this one alone. */
static int found(struct meta *m, struct err *err)
{
	struct meta_frontend f = meta_frontend_of(&m->config);
	if (!m->config.host || !m->config.token_file || m->config.edit_log_port == 0)
		return err_set(
			err, SQL_ERR(1105),
			"Cannot change FE membership: this FE was started in single-node mode");
	f.id = (int64_t)meta_raft_state_new_id();
	int rc = meta_submit(m, META_QUORUM, meta_frontends_encode(0, &f, 1), NULL, err);
	if (rc < 0)
		return rc;
	pthread_mutex_lock(&m->writer);
	rc = meta_begin_quorum(m, (uint64_t)f.id, err);
	pthread_mutex_unlock(&m->writer);
	struct deadline by = deadline_in(CHANGE_MS);
	while (rc == 0 && !meta_leads(m) && !deadline_passed(by))
		clock_sleep_ms(1);
	return rc;
}

static int ask_leader(struct meta *m, const struct named *a, bool add, struct err *err)
{
	return meta_ask_leader(m, "frontend",
	                       json_pack("{s:b, s:s, s:i, s:b}", "add", add, "host", a->host,
	                                 "port", a->port, "observer", a->observer),
	                       META_ASK_ONCE, deadline_in(META_ASK_MS), NULL, err);
}

static int add_here(struct meta *m, struct named *a, struct err *err)
{
	pthread_mutex_lock(&m->members);
	int rc = quorum_of(m) ? 0 : found(m, err);
	pthread_mutex_unlock(&m->members);
	return rc < 0 ? rc : change(m, add, a, err);
}

static int drop_here(struct meta *m, struct named *a, struct err *err)
{
	struct meta_quorum *q = quorum_of(m);
	struct meta_quorum_view v = { 0 };
	if (!q)
		return err_set(err, SQL_ERR(1064), "can not drop current master node.");
	meta_quorum_look(q, &v);
	a->self = v.id;
	return change(m, drop, a, err);
}

static int alter(struct meta *m, struct named *a, bool adds, struct err *err)
{
	struct deadline by = deadline_in(CHANGE_MS);
	int rc = 0;
	do
		rc = meta_follows(m) ? ask_leader(m, a, adds, err)
		     : adds          ? add_here(m, a, err)
		                     : drop_here(m, a, err);
	while (meta_try_again(m, rc, by));
	return rc;
}

int meta_add_frontend(struct meta *m, const char *host, int edit_log_port, bool observer,
                      struct err *err)
{
	struct named a = { .host = host, .port = edit_log_port, .observer = observer };
	return alter(m, &a, true, err);
}

int meta_drop_frontend(struct meta *m, const char *host, int edit_log_port, bool observer,
                       struct err *err)
{
	struct named a = { .host = host, .port = edit_log_port, .observer = observer };
	return alter(m, &a, false, err);
}

/* ---- the leader: who says hello, who may vote ---- */

/* A disk that was here before keeps its id wherever it is now; another one in its place is a new member. */
static int greet(void *arg, struct meta_frontend *f, size_t *n, struct err *err)
{
	const struct meta_frontend *hello = arg;
	size_t at = find(f, *n, hello->host, hello->edit_log_port), known = 0;
	while (known < *n && f[known].id != hello->id)
		known++;
	if (known < *n && at < *n && known != at) {
		(*n)--;
		memmove(&f[at], &f[at + 1], (*n - at) * sizeof(*f));
		at = known - (known > at);
	} else if (known < *n) {
		at = known;
	}
	if (at == *n)
		return err_set(
			err, -EPERM,
			"nobody has added it: ALTER SYSTEM ADD FOLLOWER \"%s:%d\", or ADD OBSERVER",
			hello->host, hello->edit_log_port);
	struct meta_frontend now = *hello;
	now.observer = f[at].observer;
	now.added_ts = f[at].added_ts;
	now.voter = f[at].voter && f[at].id == hello->id;
	json_t *a = meta_frontends_encode(0, &now, 1), *b = meta_frontends_encode(0, &f[at], 1);
	bool same = json_equal(a, b);
	json_decref(a);
	json_decref(b);
	f[at] = now;
	return same ? SAME : 0;
}

static json_t *refusal(const char *message)
{
	return json_pack("{s:i, s:{s:s}}", "v", RPC_VERSION, "error", "message", message);
}

int meta_frontends_hello(void *arg, const json_t *j, json_t **ret)
{
	struct meta_quorum *q = arg;
	struct meta *m = q->meta;
	struct err err = ERR_INIT;
	struct meta_frontend hello[META_FRONTENDS_MAX] = { 0 }, leader;
	_cleanup_json_ json_t *list = json_pack("{s:i, s:[O]}", "term", 0, "frontends", j);
	struct meta_quorum_view v;
	meta_quorum_look(q, &v);
	if (!v.leads) {
		_cleanup_buf_ struct buf address = BUF_INIT(META_ADDRESS_MAX);
		if (meta_leader(m, &leader) && !leader.self)
			(void)http_host_port(leader.host, leader.edit_log_port, &address);
		*ret = refusal("another front end leads");
		json_object_set_new(*ret, "leader", json_string(buf_cstr(&address)));
		return 421;
	}
	(void)meta_frontends_decode(list, hello);
	if (hello[0].id <= 0 || !hello[0].host[0]) {
		*ret = refusal("id and host are wanted");
		return 400;
	}
	if (data_get_int(j, "applied", 0) &&
	    meta_generation_of((uint64_t)data_get_int(j, "term", INT64_MAX)) <
	            meta_generation_of(v.term)) {
		*ret = refusal("this cluster went on without that front end");
		return 412;
	}
	if (data_get_int(j, "level", 0) < meta_level(m)) {
		*ret = refusal("this release is older than the cluster's feature level");
		return 409;
	}
	hello[0].voter = false;
	int rc = change(m, greet, &hello[0], &err);
	if (rc < 0) {
		*ret = refusal(err.msg);
		return rc == -EPERM ? 404 : 503;
	}
	*ret = json_pack("{s:i, s:I}", "v", RPC_VERSION, "cluster_id",
	                 (json_int_t)meta_cluster_id(m));
	return 200;
}

/* Followers that have nearly all of the log, and answer. */
static int promote(void *arg, struct meta_frontend *f,
                   size_t *n, /* NOLINT(readability-non-const-parameter): as change_fn has it */
                   struct err *err)
{
	const struct meta_quorum_view *v = arg;
	(void)err;
	for (size_t i = 0; i < *n; i++) {
		for (size_t k = 0; k < v->n && !f[i].voter && !f[i].observer && f[i].id; k++) {
			if (v->members[k].id == (uint64_t)f[i].id && v->members[k].heard_ms >= 0 &&
			    v->members[k].heard_ms < META_QUORUM_ELECTION_MS &&
			    v->members[k].match + NEARLY > v->last) {
				log_info("front end %s:%d has the catalog and votes from now on",
				         f[i].host, f[i].edit_log_port);
				f[i].voter = true;
				return 0; /* one at a time */
			}
		}
	}
	return SAME;
}

/* Of two, the one that was there first leads: the other is the one that leaves when one shall be enough, and
 * a leader cannot be dropped. */
static void let_the_first_lead(struct meta_quorum *q)
{
	struct meta_frontend *f = xcalloc(META_FRONTENDS_MAX, sizeof(*f));
	size_t n = meta_frontends(q->meta, f);
	if (n == 2 && f[0].voter && f[0].alive && f[1].self && f[1].voter)
		meta_quorum_hand_over(q);
	free(f);
}

/* ---- everybody else: says hello once to each leader that does not know this start ---- */

/* A voter learns of its drop when it campaigns. Any other FE only stops hearing the leader. */
static bool may_be_dropped(const struct meta_quorum_view *v)
{
	return v->dropped || (!v->leader && !v->votes);
}

/* Turn 0 is the helper's, and the other FEs follow. Any of them names the leader. */
static void next_contact(struct meta *m, size_t turn, char out[META_ADDRESS_MAX])
{
	autofree struct meta_frontend *f = xcalloc(META_FRONTENDS_MAX, sizeof(*f));
	const size_t at = turn % (meta_frontends(m, f) + 1);
	if (at > 0 && !f[at - 1].self)
		meta_frontend_address(&f[at - 1], out);
	else
		(void)snprintf(out, META_ADDRESS_MAX, "%s",
		               m->config.helper ? m->config.helper : "");
}

static bool is_stopping(void *arg)
{
	struct meta_quorum *q = arg;
	pthread_mutex_lock(&q->lock);
	const bool stop = q->stop;
	pthread_mutex_unlock(&q->lock);
	return stop;
}

/* Warns of each error code once until a hello succeeds, because the contacts may fail in different ways. */
static void report_hello(int rc, const struct err *err, uint64_t *warned)
{
	const uint64_t bit = UINT64_C(1) << ((unsigned)-rc % 64);
	if (rc < 0 && rc != -EAGAIN && rc != -ECANCELED && !(*warned & bit))
		log_warn("no leader has greeted this front end yet: %s", err->msg);
	*warned = rc == 0 ? 0 : *warned | bit;
}

/* `address` is where to ask unless the leader is known. Afterwards it is the presumed leader, or empty. */
static int send_hello(struct meta_quorum *q, char address[META_ADDRESS_MAX], struct err *err)
{
	struct meta_frontend f = meta_frontend_of(&q->meta->config), leader;
	struct meta_quorum_view v;
	char other[META_ADDRESS_MAX] = "";
	meta_quorum_look(q, &v);
	f.id = (int64_t)v.id;
	f.voter = false;
	if (meta_leader(q->meta, &leader))
		meta_frontend_address(&leader, address);
	if (!address[0])
		return err_set(err, -EAGAIN, "no leader is known");
	_cleanup_json_ json_t *list = meta_frontends_encode(0, &f, 1);
	json_t *hello = json_array_get(json_object_get(list, "frontends"), 0);
	json_object_set_new(hello, "level", json_integer(FEATURE_LEVEL_SUPPORTED));
	json_object_set_new(hello, "term", json_integer((json_int_t)v.term));
	json_object_set_new(hello, "applied", json_integer(meta_last_applied(q->meta)));
	const struct meta_peers_wait wait = { deadline_in(HELLO_MS), is_stopping, q };
	int rc = meta_peers_hello(q->peers, address, hello, &wait, other, err);
	if (rc == -ESTALE)
		meta_quorum_refused(q, 412);
	if (rc != -EPERM) /* only a leader refuses so */
		(void)snprintf(address, META_ADDRESS_MAX, "%s", rc == -EAGAIN ? other : "");
	return rc;
}

void *meta_frontends_main(void *arg)
{
	struct meta_quorum *q = arg;
	char address[META_ADDRESS_MAX] = "";
	uint64_t warned = 0;
	int64_t next_ms = 0;
	bool greeted = false;
	size_t turn = 0;
	pthread_mutex_lock(&q->lock);
	while (!q->stop) {
		int64_t now = clock_mono_ms(), until = now + LOOK_AFTER_MS;
		struct timespec ts = clock_timespec(until);
		const bool past = q->past;
		pthread_mutex_unlock(&q->lock);
		struct err err = ERR_INIT;
		struct meta_quorum_view v;
		meta_probe_leader(q);
		meta_quorum_look(q, &v);
		const bool may_be_out = !past && may_be_dropped(&v);
		greeted = greeted && !may_be_out;
		if (v.leads) {
			greeted = true;
			(void)change(q->meta, promote, &v, &err);
			let_the_first_lead(q);
		} else if (!greeted && now >= next_ms && v.leader != v.id) {
			if (!address[0])
				next_contact(q->meta, may_be_out ? turn++ : 0, address);
			int rc = send_hello(q, address, &err);
			report_hello(rc, &err, &warned);
			greeted = rc == 0;
			next_ms = clock_mono_ms() + GREET_AGAIN_MS;
		} else if (greeted) {
			meta_clocks_compare(q);
		}
		pthread_mutex_lock(&q->lock);
		if (!q->stop)
			(void)pthread_cond_timedwait(&q->look_after, &q->lock, &ts);
	}
	pthread_mutex_unlock(&q->lock);
	return NULL;
}
