#include "engine/catalog/meta/txn_lease.h"

#include "engine/catalog/meta/txn_forward.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/meta_priv.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

/* txns.owned is {request: txn}, and {"assist TXN": number of threads}. */

void meta_txn_own(struct meta *m, const char *request, int64_t txn)
{
	pthread_mutex_lock(&m->txns.owned_lock);
	if (txn == META_TXN_NONE)
		(void)json_object_del(m->txns.owned, request);
	else
		json_object_set_new(m->txns.owned, request, json_integer(txn));
	pthread_mutex_unlock(&m->txns.owned_lock);
}

void meta_txn_disown(struct meta *m, int64_t txn)
{
	const char *request;
	json_t *id;
	pthread_mutex_lock(&m->txns.owned_lock);
	json_object_foreach(m->txns.owned, request, id)
	{
		if (json_integer_value(id) == txn && txn) {
			(void)json_object_del(m->txns.owned, request);
			break;
		}
	}
	pthread_mutex_unlock(&m->txns.owned_lock);
}

static char *assist_key(int64_t txn)
{
	return xasprintf("assist %lld", (long long)txn);
}

void meta_txn_assist(struct meta *m, int64_t txn, bool begins)
{
	autofree char *key = assist_key(txn);
	pthread_mutex_lock(&m->txns.owned_lock);
	/* Negative, so that it is no transaction's id. */
	json_int_t threads = json_integer_value(json_object_get(m->txns.owned, key));
	threads += begins ? -1 : 1;
	if (threads)
		json_object_set_new(m->txns.owned, key, json_integer(threads));
	else
		(void)json_object_del(m->txns.owned, key);
	pthread_mutex_unlock(&m->txns.owned_lock);
}

static bool is_owned(struct meta *m, const char *key)
{
	pthread_mutex_lock(&m->txns.owned_lock);
	bool owned = json_object_get(m->txns.owned, key) != NULL;
	pthread_mutex_unlock(&m->txns.owned_lock);
	return owned;
}

static bool runs_on(const json_t *txn, const char *host, int port)
{
	autofree char *address = xasprintf("%s:%d", host ? host : "", port);
	return !*data_text(txn, "worker") && data_is(txn, "fe", address);
}

void meta_txn_sweep_own(struct meta *m)
{
	_cleanup_json_ json_t *open = meta_txn_list(m);
	struct meta_frontend leader;
	if (!json_array_size(open) || (!meta_leads(m) && !meta_leader(m, &leader)))
		return;
	DATA_EACH(t, open) {
		if (runs_on(t, m->config.host, m->config.edit_log_port) &&
		    data_get_int(t, "started", 0) == m->config.start_ts &&
		    !json_object_get(t, "prepared") && !is_owned(m, data_text(t, "request")) &&
		    meta_txn_abort(m, data_get_int(t, "txn", 0), "its statement ended",
		                   &(struct err)ERR_INIT) < 0)
			return;
	}
}

bool meta_txn_outlives_lease(struct meta *m, const json_t *txn)
{
	return clock_mono_ms() - m->txns.swept_since_ms > META_TXN_LEASE_MS &&
	       clock_real_ms() - data_get_int(txn, "ts", 0) > META_TXN_LEASE_MS;
}

/* A new leader may never have heard from the FE. */
static bool fe_is_gone(struct meta *m, const json_t *t, const struct meta_frontend *all, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (runs_on(t, all[i].host, all[i].edit_log_port))
			return all[i].start_ts > data_get_int(t, "started", 0) ||
			       (clock_real_ms() - all[i].heard_ts > META_TXN_LEASE_MS &&
			        meta_txn_outlives_lease(m, t));
	return n && !*data_text(t, "worker") && *data_text(t, "fe");
}

static int release_lock(struct meta *m, const json_t *t, struct err *err)
{
	json_int_t txn = data_get_int(t, "txn", 0);
	autofree char *key = assist_key(txn);
	if (!json_object_get(t, "lock") || !*data_text(t, "worker") || is_owned(m, key))
		return 0;
	return meta_submit(m, META_RESERVE_TXNS, json_pack("{s:i, s:I}", "n", 1, "unlock", txn),
	                   NULL, err);
}

void meta_txn_sweep(struct meta *m)
{
	_cleanup_json_ json_t *open = meta_txn_list(m);
	autofree struct meta_frontend *all = xcalloc(META_FRONTENDS_MAX, sizeof(*all));
	size_t n = meta_frontends(m, all);
	uint64_t term = meta_term(m);
	if (term != m->txns.swept_term)
		m->txns.swept_since_ms = clock_mono_ms();
	m->txns.swept_term = term;
	DATA_EACH(t, open) {
		struct err err = ERR_INIT;
		int64_t txn = data_get_int(t, "txn", 0);
		bool late = clock_real_ms() > data_get_int(t, "until", 0);
		int rc = late || fe_is_gone(m, t, all, n)
		                 ? meta_txn_expire(m, txn, late ? "timeout" : "its FE stopped",
		                                   data_get_bool(t, "prepared", false), &err)
		                 : release_lock(m, t, &err);
		if (rc < 0) {
			log_debug("txn=%lld could not be aborted: %s", (long long)txn, err.msg);
			return;
		}
	}
}
