#include "engine/catalog/meta/forward.h"

#include <errno.h>

#include "engine/catalog/meta/quorum_priv.h"
#include "engine/catalog/meta/txn_forward.h"
#include "engine/catalog/meta/upgrade.h"
#include "engine/common/rpc.h"
#include "engine/catalog/meta/readers.h"
#include "lib/data/json.h"
#include "lib/net/http_client.h"

enum { AGAIN_MS = 10, COMMITTED_MS = 1000, OTHERS_MS = 1000, PROBE_MS = 200 };

static struct meta_quorum *quorum_of(struct meta *m)
{
	return atomic_load(&m->quorum);
}

bool meta_follows(struct meta *m)
{
	return quorum_of(m) && !meta_leads(m);
}

bool meta_try_again(struct meta *m, int rc, struct deadline by)
{
	struct meta_quorum *q = quorum_of(m);
	if ((rc != -EAGAIN && rc != -EBUSY) || !q || deadline_passed(by) || meta_has_waited_out(m))
		return false;
	pthread_mutex_lock(&q->lock);
	bool stop = q->stop || q->view.dropped;
	pthread_mutex_unlock(&q->lock);
	if (!stop)
		clock_sleep_ms(AGAIN_MS);
	return !stop;
}

/* ---- who asks ---- */

static bool leader_address(struct meta *m, char out[META_ADDRESS_MAX])
{
	struct meta_frontend leader;
	bool found = meta_leader(m, &leader) && !leader.self;
	if (found)
		meta_frontend_address(&leader, out);
	return found;
}

static int wait_applied(struct meta_quorum *q, int64_t index, struct deadline by, struct err *err)
{
	struct timespec until = clock_timespec(by.at_ms);
	pthread_mutex_lock(&q->lock);
	q->catching++;
	while ((int64_t)q->applied < index && !q->stop && !q->too_old && !q->view.disk_failed &&
	       !deadline_passed(by))
		(void)pthread_cond_timedwait(&q->answered, &q->lock, &until);
	q->catching--;
	bool there = (int64_t)q->applied >= index;
	pthread_mutex_unlock(&q->lock);
	return there ? 0 : err_set(err, -ETIMEDOUT, "this front end lacks what its leader has");
}

struct asked {
	struct meta_quorum *q;
	const char *address;
};

/* A paused or unreachable leader never closes the connection. */
static bool leader_changed(void *arg)
{
	const struct asked *a = arg;
	char now[META_ADDRESS_MAX];
	return !leader_address(a->q->meta, now) || strcmp(now, a->address) != 0;
}

/* The slow way, to a leader that stalls or whose lease has lapsed. A timeout would cost the connection and another handshake. */
static bool ask_confirmed(struct meta_quorum *q, const char *address, int64_t *ret)
{
	_cleanup_json_ json_t *answer = NULL, *question = json_pack("{s:i, s:s}", "v", RPC_VERSION,
	                                                            "do", "committed");
	struct asked asked = { q, address };
	const struct meta_peers_wait wait = { deadline_in(META_QUORUM_ALIVE_MS), leader_changed,
		                              &asked };
	if (meta_peers_request(q->peers, address, question, false, &wait, &answer,
	                       &(struct err)ERR_INIT) != 0)
		return false;
	*ret = data_get_int(answer, "r", -1);
	return *ret >= 0;
}

static int ask_committed(struct meta_quorum *q, struct deadline by, int64_t *ret, struct err *err)
{
	char address[META_ADDRESS_MAX];
	if (!leader_address(q->meta, address))
		return err_set(err, -EAGAIN, "no front end leads");
	int rc = meta_peers_committed(q->peers, address,
	                              deadline_min(by, deadline_in(COMMITTED_MS)), ret, err);
	if ((rc == META_PEER_ELSEWHERE || rc == -ETIMEDOUT) && ask_confirmed(q, address, ret))
		return 0;
	if (rc == META_PEER_ELSEWHERE)
		return err_set(err, -EAGAIN, "front end %s does not lead any more", address);
	return rc;
}

/* A closed port tells a leader that has ended from one that stalls. */
void meta_probe_leader(struct meta_quorum *q)
{
	struct meta_quorum_view v;
	struct err err = ERR_INIT;
	char address[META_ADDRESS_MAX];
	meta_quorum_look(q, &v);
	if (v.leader && v.leader_heard_ms > PROBE_MS && leader_address(q->meta, address) &&
	    meta_peers_probe(q->peers, address, deadline_in(PROBE_MS), &err) == -ECONNREFUSED)
		meta_quorum_push(
			q, (struct quorum_item){ .task = QUORUM_LEADER_GONE, .leader = v.leader });
}

/* With the lock. */
static void note_led(struct meta_quorum *q, bool leads)
{
	int64_t now = clock_mono_ms();
	if (leads || !q->asked.unled_from_ms || now - q->asked.unled_ms > META_PATIENCE_MS)
		q->asked.unled_from_ms = leads ? 0 : now;
	q->asked.unled_ms = now;
}

int meta_catch_up(struct meta *m, struct deadline by, struct err *err)
{
	struct meta_quorum *q = quorum_of(m);
	if (!q)
		return 0;
	int64_t own = meta_quorum_confirm(q, by);
	if (own >= 0)
		return wait_applied(q, own, by, err);
	struct timespec until = clock_timespec(by.at_ms);
	int rc = 0;
	pthread_mutex_lock(&q->lock);
	/* One question serves all who came before it was sent. */
	uint64_t turn = ++q->asked.wanted;
	while (rc == 0 && q->asked.answered < turn) {
		if (q->asked.under_way) {
			rc = -pthread_cond_timedwait(&q->answered, &q->lock, &until);
			continue;
		}
		int64_t committed = 0;
		uint64_t upto = q->asked.wanted;
		q->asked.under_way = true;
		pthread_mutex_unlock(&q->lock);
		rc = ask_committed(q, by, &committed, err);
		pthread_mutex_lock(&q->lock);
		q->asked.under_way = false;
		if (rc >= 0 || rc == -EAGAIN) /* a timeout is no answer */
			note_led(q, rc != -EAGAIN);
		if (rc == 0) {
			q->asked.answered = upto;
			q->asked.committed = committed;
		}
		pthread_cond_broadcast(&q->answered);
	}
	int64_t committed = q->asked.committed;
	bool stuck = q->too_old || (q->view.disk_failed && (int64_t)q->applied < committed);
	pthread_mutex_unlock(&q->lock);
	if (rc || stuck)
		return rc ? rc : META_CATCH_ELSEWHERE;
	return wait_applied(q, committed, by, err);
}

/* What the other answered: its refusal is this one's. */
static int take_answer(struct meta_quorum *q, const json_t *answer, struct deadline by,
                       json_t **ret_r, struct err *err)
{
	const char *message = data_get_str(answer, "message");
	int rc = (int)data_get_int(answer, "rc", 0);
	if (rc < 0)
		return err_set(err, rc, "%s", message ? message : "refused");
	if (ret_r)
		*ret_r = json_incref(json_object_get(answer, "r"));
	/* It is done in any case, and what lags is told by the next statement. */
	struct err late = ERR_INIT;
	(void)wait_applied(q, data_get_int(answer, "applied", 0), by, &late);
	return rc;
}

static int ask_once(struct meta_quorum *q, const json_t *question, int how, struct deadline by,
                    json_t **ret_r, struct err *err)
{
	char address[META_ADDRESS_MAX];
	_cleanup_json_ json_t *answer = NULL;
	if (!leader_address(q->meta, address))
		return err_set(err, -EAGAIN,
		               "the change is not made: no front end leads, for which most of them "
		               "must run");
	struct asked asked = { q, address };
	const struct meta_peers_wait wait = { by, how == META_ASK_AGAIN ? leader_changed : NULL,
		                              &asked };
	int rc = meta_peers_request(q->peers, address, question, how == META_ASK_ONCE, &wait,
	                            &answer, err);
	if (rc == META_PEER_ELSEWHERE)
		return err_set(err, -EAGAIN, "the change is not made: front end %s does not lead",
		               address);
	if (rc == -ECONNREFUSED || rc == -EHOSTUNREACH || (rc < 0 && how == META_ASK_AGAIN))
		return err->code = -EAGAIN;
	if (rc < 0)
		return err_set(err, -ETIMEDOUT,
		               "it is not known whether the change is made: the leader %s was lost",
		               address);
	return take_answer(q, answer, by, ret_r, err);
}

int meta_ask_leader(struct meta *m, const char *what, json_t *p, int how, struct deadline by,
                    json_t **ret_r, struct err *err)
{
	struct meta_quorum *q = quorum_of(m);
	_cleanup_json_ json_t *question =
		json_pack("{s:i, s:s, s:o}", "v", RPC_VERSION, "do", what, "p", p);
	if (!question)
		return err_set(err, SQL_ERR(1105), "%s: text that is not UTF-8", what);
	return q ? ask_once(q, question, how, by, ret_r, err)
	         : err_set(err, -EAGAIN, "this front end is alone");
}

int meta_ask_submit(struct meta *m, const json_t *command, json_t **ret_result, struct err *err)
{
	return meta_ask_leader(m, "submit", json_incref((json_t *)(uintptr_t)command),
	                       META_ASK_ONCE, deadline_in(META_ASK_MS), ret_result, err);
}

bool meta_ask_frontend(struct meta *m, const struct meta_frontend *f, const char *what,
                       const json_t *p, struct deadline by, json_t **ret_r)
{
	struct meta_quorum *q = quorum_of(m);
	_cleanup_buf_ struct buf at = BUF_INIT(META_ADDRESS_MAX);
	_cleanup_json_ json_t *answer = NULL,
			      *question = json_pack("{s:i, s:s, s:O, s:b}", "v", RPC_VERSION, "do",
	                                            what, "p", p, "any", true);
	const struct meta_peers_wait wait = { .by = by };
	(void)http_host_port(f->host, f->edit_log_port, &at);
	if (!q ||
	    meta_peers_request(q->peers, buf_cstr(&at), question, false, &wait, &answer,
	                       &(struct err)ERR_INIT) != 0 ||
	    data_get_int(answer, "rc", 0) != 0)
		return false;
	*ret_r = json_incref(json_object_get(answer, "r"));
	return true;
}

void meta_ask_others(struct meta *m, const char *what, const json_t *p, struct deadline by,
                     bool (*fn)(void *arg, const json_t *r), void *arg)
{
	autofree struct meta_frontend *all = xcalloc(META_FRONTENDS_MAX, sizeof(*all));
	size_t n = quorum_of(m) ? meta_frontends(m, all) : 0;
	for (size_t i = 0; i < n; i++) {
		_cleanup_json_ json_t *r = NULL;
		if (!all[i].self && all[i].id &&
		    meta_ask_frontend(m, &all[i], what, p, deadline_min(by, deadline_in(OTHERS_MS)),
		                      &r) &&
		    fn(arg, r))
			break;
	}
}

/* ---- who is asked ---- */

static int do_submit(struct meta *m, const json_t *p, json_t **ret_r, struct err *err)
{
	return meta_submit_command(m, 0, p, ret_r, err);
}

static int do_frontend(struct meta *m, const json_t *p, json_t **ret_r, struct err *err)
{
	const char *host = data_get_str(p, "host");
	int port = (int)data_get_int(p, "port", 0);
	bool observer = data_get_bool(p, "observer", false);
	(void)ret_r;
	if (!host)
		return err_set(err, -EINVAL, "host is wanted");
	return data_get_bool(p, "add", false) ? meta_add_frontend(m, host, port, observer, err)
	                                      : meta_drop_frontend(m, host, port, observer, err);
}

static int do_committed(struct meta *m, const json_t *p, json_t **ret_r, struct err *err)
{
	(void)p;
	(void)err;
	*ret_r = json_integer(meta_quorum_confirm(quorum_of(m), deadline_in(META_QUORUM_ALIVE_MS)));
	return 0;
}

static const struct {
	const char *what;
	int (*fn)(struct meta *m, const json_t *p, json_t **ret_r, struct err *err);
} answers[] = {
	{ "submit", do_submit },
	{ "committed", do_committed },
	{ "frontend", do_frontend },
	{ "frontends", meta_frontends_report },
	{ "transfer", meta_transfer_requested },
	{ "load_begin", meta_txn_do_begin },
	{ "load_commit", meta_txn_do_commit },
	{ "load_commit_all", meta_txn_do_commit_all },
	{ "load_commit_exact", meta_txn_do_commit_all }, /* from an FE of 0.4.7 */
	{ "load_abort", meta_txn_do_abort },
	{ "take_ids", meta_txn_do_ids },
	{ "clock", meta_clocks_report },
	{ "readers", meta_readers_report },
	{ "level", meta_upgrade_report },
};

/* *ret_own: of this room, so that it may have changed the catalog. */
static int answer(struct meta *m, const char *what, const json_t *p, bool *ret_own, json_t **ret_r,
                  struct err *err)
{
	*ret_own = true;
	for (size_t i = 0; i < ARRAY_LEN(answers); i++)
		if (strcmp(answers[i].what, what) == 0)
			return answers[i].fn(m, p, ret_r, err);
	*ret_own = false;
	pthread_rwlock_rdlock(&m->answer.lock);
	int rc = m->answer.fn ? m->answer.fn(m->answer.arg, what, p, ret_r, err) : -ENOENT;
	pthread_rwlock_unlock(&m->answer.lock);
	return rc;
}

int meta_ask_answer(void *arg, const json_t *question, json_t **ret)
{
	struct meta_quorum *q = arg;
	struct err err = ERR_INIT;
	const char *what = data_get_str(question, "do");
	json_t *r = NULL;
	if (!data_get_bool(question, "any", false) && !meta_leads(q->meta)) {
		*ret = json_pack("{s:i}", "v", RPC_VERSION);
		return 421;
	}
	bool own = false;
	int rc = answer(q->meta, what ? what : "", json_object_get(question, "p"), &own, &r, &err);
	pthread_mutex_lock(&q->lock);
	int64_t applied = own ? (int64_t)q->applied : 0;
	pthread_mutex_unlock(&q->lock);
	*ret = json_pack("{s:i, s:i, s:I, s:s*, s:o*}", "v", RPC_VERSION, "rc", rc, "applied",
	                 (json_int_t)applied, "message", rc < 0 ? err.msg : NULL, "r", r);
	if (!*ret) /* a message that is not UTF-8 */
		*ret = json_pack("{s:i, s:i, s:s}", "v", RPC_VERSION, "rc", rc, "message",
		                 "refused");
	return rc == -ENOENT ? 404 : 200;
}

int64_t meta_ask_committed(void *arg)
{
	return meta_quorum_confirm(arg, deadline_in(0));
}

void meta_set_answer(struct meta *m, meta_answer_fn fn, void *arg)
{
	pthread_rwlock_wrlock(&m->answer.lock);
	m->answer.fn = fn;
	m->answer.arg = arg;
	pthread_rwlock_unlock(&m->answer.lock);
}
