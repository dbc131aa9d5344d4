#include "operator/act/run.h"

#include <errno.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/map.h"
#include "lib/data/json.h"
#include "lib/data/pool.h"
#include "lib/kube/login.h"
#include "operator/observe/metrics.h"
#include "operator/act/backend_pool.h"
#include "operator/act/lost_nodes.h"
#include "operator/act/problems.h"
#include "operator/act/run_priv.h"
#include "operator/model/live.h"
#include "operator/plan/everyday/restore.h"
#include "operator/plan/step.h"
#include "operator/render/catalog_key.h"

enum { RETRY_MS = 1000, RETRY_CAP_MS = 60000, TOKEN_CHECK_MS = 60000 };
/* What passes by itself passes in seconds: so many tries come soon, only then they come further and further apart. */
enum { RETRIES_SOON = 6 };
/* A look at a large cluster. */
enum { POOL_BYTES = 384 * 1024 };
enum { CAN_WAIT_MS = 700 };
/* Of statuses that tell of progress alone one is written in this time. */
enum { PROGRESS_MS = 2000 };
/* Until then the CRD's default speaks for a new cluster: one that is ready sooner costs one status. */
enum { FIRST_STATUS_MS = 5000 };

/* ---- records ---- */
static void record_free(void *p)
{
	struct record *rec = p;
	act_tally(rec, false, NULL);
	json_decref(rec->unkept);
	json_decref(rec->logs);
	json_decref(rec->ungrown);
	json_decref(rec->adopted);
	free(rec->rival);
	free(rec->certificate_error);
	json_decref(rec->applied);
	json_decref(rec->problem);
	json_decref(rec->mounts);
	free(rec->scaler_secret);
	json_decref(rec->events);
	free(rec);
}

static struct record *record_of(struct act *r, const char *key)
{
	pthread_mutex_lock(&r->lock);
	struct record *rec = map_get(r->records, key);
	if (!rec) {
		rec = xcalloc(1, sizeof(*rec));
		rec->applied = json_object();
		map_put(r->records, key, rec);
	}
	pthread_mutex_unlock(&r->lock);
	return rec;
}

static void forget(struct act *r, const char *key)
{
	pthread_mutex_lock(&r->lock);
	map_del(r->records, key);
	pthread_mutex_unlock(&r->lock);
	act_fe_forget(r->config.fe, key);
	act_problems_forget(key);
	act_resources_wake(r->resources, key);
}

/* ---- the world ---- */
static int add_conf(struct worker *w, const char *key, const struct model_cluster *m, json_t *world,
                    struct err *err)
{
	json_t *conf = json_object();
	json_object_set_new(world, "conf", conf);
	for (int i = 0; i < MODEL_ROLES; i++) {
		const struct model_part *p = &m->part[i];
		autofree char *text = NULL;
		if (!p->present || !p->conf_map || !model_name_ok(p->conf_map))
			continue;
		int rc = observe_conf_get(w->r->config.conf, w->kube, key, m->ns, p->conf_map,
		                          p->conf_key, &text, err);
		if (rc != 0)
			return rc;
		json_object_set_new(conf, MODEL_ROLE_NAME[i], json_string(text));
		if (!*text && !observe_conf_has(w->r->config.conf, m->ns, p->conf_map, NULL))
			act_note_missing_conf(world, (enum model_role)i, "ConfigMap", p->conf_map);
	}
	return act_add_mounted_conf(w, key, m, world, err);
}

static void check_token(struct worker *w, struct record *rec, const struct model_cluster *m)
{
	autofree char *name = render_object_name(m->name, RENDER_TOKEN);
	struct kube_ref ref = { &KUBE_SECRET, m->ns, name, NULL };
	struct err err = ERR_INIT;
	int64_t now = clock_mono_ms();
	if (!rec->token || now - rec->token_at_ms < TOKEN_CHECK_MS)
		return;
	rec->token_at_ms = now;
	autofree char *key = render_catalog_key_name(m);
	if (kube_get(w->kube, &ref, NULL, &err) == KUBE_NOT_FOUND ||
	    kube_get(w->kube, &(struct kube_ref){ &KUBE_SECRET, m->ns, key, NULL }, NULL, &err) ==
	            KUBE_NOT_FOUND)
		rec->token = false;
}

static json_t *root_secret_of(const struct model_cluster *m)
{
	struct kube_password p = kube_login_root(m->cr);
	return p.secret ? json_pack("{s:s, s:s}", "name", p.secret, "key", p.key) : NULL;
}

/* By name: the certificate is for one, not for the Service's address. */
static json_t *tls_of(const struct model_cluster *m, const char *dns)
{
	enum tls_mode mode = kube_login_tls_mode(m->cr);
	/* An FE shows its clients the certificate of its keystore, and not that of the nodes. */
	bool fe_only = m->part[MODEL_FE].ports.keystore && mode != TLS_REQUIRED &&
	               !data_get_bool(m->cr, "spec.tls.allPorts", false);
	const json_t *tls = fe_only                          ? data_get(m->cr, "spec.tls")
	                    : m->tls && mode < TLS_PREFERRED ? NULL
	                                                     : kube_login_tls(m->cr);
	const char *ca = data_get_str(tls, kube_login_ca_field(tls));
	const char *name = data_get_str(tls, "serverName");
	return ca ? json_pack("{s:s, s:s, s:b}", "ca", ca, "name", name ? name : dns, "http",
	                      !fe_only && mode >= TLS_PREFERRED)
	          : NULL;
}

json_t *act_target(const struct act *r, const struct model_cluster *m, const json_t *world)
{
	autofree char *name = render_object_name(m->name, RENDER_FE_SERVICE);
	autofree char *key = xasprintf("Service/%s", name);
	autofree char *selector = render_selector(m->name, MODEL_CN);
	autofree char *dns = xasprintf("%s.%s.%s", name, m->ns, r->config.dns_suffix);
	const json_t *service = json_object_get(json_object_get(world, "objects"), key);
	const char *ip = data_get_str(service, "spec.clusterIP");
	const json_t *env = m->part[MODEL_FE].env;
	bool may_await = data_get(m->cr, "spec.restore") || step_fe_may_await_restore(world);
	if (ip && (!*ip || strcmp(ip, "None") == 0))
		ip = dns;
	return json_pack("{s:s, s:s, s:s, s:s*, s:i, s:i, s:i, s:b, s:s, s:o*, s:o*, s:o*, s:o*, "
	                 "s:o*, s:o*}",
	                 "ns", m->ns, "name", m->name, "uid", m->uid, "host", ip, "query_port",
	                 model_service_port(service, "query", render_fe_query_port(m)), "http_port",
	                 m->part[MODEL_FE].ports.http, "host_http_port",
	                 model_service_port(service, "http", render_fe_http_port(m)), "engine",
	                 m->engine, "cn_selector", selector, "env",
	                 env ? json_deep_copy(env) : NULL, "root_secret", root_secret_of(m),
	                 "sql_user", step_sql_user_target(m), "tls", tls_of(m, dns), "certificate",
	                 kube_login_certificate(m->tls, dns), "restore",
	                 may_await ? json_true() : NULL);
}

bool act_any_fe_ready(const json_t *world)
{
	size_t i, j;
	const json_t *pod, *c;
	json_array_foreach(json_object_get(world, "pods"), i, pod)
	{
		const char *role =
			data_get_str(pod, "metadata.labels.app\\.kubernetes\\.io/component");
		if (!role || strcmp(role, "fe") != 0)
			continue;
		json_array_foreach(data_get(pod, "status.conditions"), j, c)
		{
			const char *type = data_get_str(c, "type");
			const char *status = data_get_str(c, "status");
			if (type && status && strcmp(type, "Ready") == 0 &&
			    strcmp(status, "True") == 0)
				return true;
		}
	}
	return false;
}

/* What the store cannot know: the configuration's text, what the FE said, what we remember. */
static int complete_world(struct worker *w, const char *key, struct record *rec, json_t *world,
                          json_t **ret_target, struct err *err)
{
	_cleanup_(model_cluster_freep) struct model_cluster *m = NULL;
	json_object_set_new(world, "now_ms", json_integer(clock_real_ms()));
	json_object_set_new(world, "applied", json_deep_copy(rec->applied));
	if (rec->problem)
		json_object_set_new(world, "problem", json_deep_copy(rec->problem));
	act_add_refused(w, world);
	act_add_unkept(rec, world);
	act_add_rival(rec, world);
	act_add_ungrown(rec, world);
	act_add_handover(rec, world);
	act_add_logs(w, rec, world);
	act_add_unused_copies(w, key, rec, world);
	int64_t again_ms = act_add_lost_nodes(w->kube, world);
	if (again_ms)
		observe_queue_add(w->r->config.queue, key, again_ms);
	if (w->r->config.nodes)
		observe_nodes_add(w->r->config.nodes, world);
	if (model_is_warehouse(json_object_get(world, "cr")))
		return act_warehouse_world(w, key, rec, world, ret_target, err);
	/* A CR that cannot be decoded is the step's to tell. */
	if (model_cluster_decode(json_object_get(world, "cr"), &m, NULL) < 0)
		return 0;
	int rc = add_conf(w, key, m, world, err);
	if (rc != 0)
		return rc;
	for (int i = 0; i < MODEL_ROLES; i++) {
		const char *text = data_get_str(json_object_get(world, "conf"), MODEL_ROLE_NAME[i]);
		if (text)
			model_set_conf(m, (enum model_role)i, str_of(text));
	}
	json_t *answer = act_fe_answer(w->r->config.fe, key);
	if (answer)
		json_object_set_new(world, "fe", answer);
	rc = act_add_mounts(w, key, rec, m, world, err);
	if (rc == 0)
		rc = act_add_root_secret(w, rec, m, world, err);
	if (rc != 0)
		return rc;
	step_cluster_defaults(world, m);
	act_keep_certificate(w, key, rec, m, world);
	act_keep_scaler_role(w, key, rec, m);
	act_add_warehouse_pods(w, m, world);
	if (m->engine)
		check_token(w, rec, m);
	json_object_set_new(world, "token", json_boolean(rec->token));
	json_t *keda = act_keda_world(w, rec, m);
	if (keda)
		json_object_set_new(world, "keda", keda);
	act_add_warnings(w, world);
	act_keep_restore(w, key, world);
	act_add_backend_pool(&w->r->config, key, world);
	act_resources_add_backup(w->r->resources, key, world);
	if (act_any_fe_ready(world) && !m->deleting)
		*ret_target = act_target(w->r, m, world);
	return 0;
}

/* ---- one cluster, once ---- */
static void again(struct worker *w, const char *key, struct record *rec, int64_t wait_ms)
{
	unsigned late = rec->failures < RETRIES_SOON ? 0 : rec->failures - RETRIES_SOON + 1;
	int64_t backoff = http_backoff_ms(late, RETRY_MS, RETRY_CAP_MS);
	rec->failures++;
	observe_metric_add(OBSERVE_RECONCILE_ERRORS, 1);
	observe_queue_add(w->r->config.queue, key, backoff > wait_ms ? backoff : wait_ms);
}

static void log_problem(const char *key, const json_t *before, const json_t *now)
{
	if (now && !json_equal(before, now))
		log_warn("cluster=%s %s: %s", key, data_get_str(now, "reason"),
		         data_get_str(now, "message"));
}

/* What the store holds now: the server's answers to our writes among it. The CR stays the one that was acted
 * on, so that no status tells of a generation whose writes have not been made. */
static void renew(struct worker *w, const char *key, json_t *world, struct observe_digest *seen)
{
	struct observe_digest now = *seen;
	observe_store_renew(w->r->config.store, key, world, &now);
	seen->rest = now.rest;
}

static bool applies(const json_t *plan)
{
	size_t i;
	const json_t *write;
	json_array_foreach(json_object_get(plan, "writes"), i, write)
	{
		if (strcmp(data_get_str(write, "verb"), "apply") == 0)
			return true;
	}
	return false;
}

static bool status_waits(struct worker *w, const char *key, struct record *rec, const json_t *world,
                         const json_t *status, struct observe_digest *seen)
{
	const json_t *before = data_get(json_object_get(world, "cr"), "status");
	bool untold = step_untold(before);
	if (untold && !rec->status_at_ms)
		rec->status_at_ms = clock_mono_ms();
	int64_t since = clock_mono_ms() - rec->status_at_ms;
	int64_t most = untold ? FIRST_STATUS_MS : PROGRESS_MS;
	if (!rec->status_at_ms || since >= most || json_equal(before, status) ||
	    !step_only_progress(before, status))
		return false;
	seen->cr = 0; /* it is still to be written, whatever else changes */
	observe_queue_add(w->r->config.queue, key, most - since);
	return true;
}

/* The plan after the writes may no longer see the object that such an Event is about. */
static void keep_events_of_writes(const json_t *first, json_t *last)
{
	DATA_EACH(event, first == last ? NULL : json_object_get(first, "events"))
		if (data_get_bool(event, "of_write", false))
			json_array_append(json_object_get(last, "events"), event);
}

/* Writes, then the status of what they led to: a refused write shows in this very round, and an object that was
 * just changed is not taken for a settled one. */
static int carry_out(struct worker *w, const char *key, struct record *rec, json_t *world,
                     json_t **plan, struct observe_digest *seen, bool *ret_more,
                     int64_t *ret_wait_ms)
{
	_cleanup_json_ json_t *before = rec->problem ? json_incref(rec->problem) : NULL;
	_cleanup_json_ json_t *first = json_incref(*plan);
	struct err err = ERR_INIT;
	bool wrote = json_array_size(json_object_get(*plan, "writes")) > 0;
	int rc = act_write_all(w, rec, world, *plan, ret_wait_ms);
	log_problem(key, before, rec->problem);
	if (wrote || !json_equal(before, rec->problem)) {
		json_t *second = NULL;
		renew(w, key, world, seen);
		act_add_rival(rec, world);
		act_add_ungrown(rec, world);
		act_add_logs(w, rec, world);
		json_object_set_new(world, "applied", json_deep_copy(rec->applied));
		json_object_set_new(world, "token", json_boolean(rec->token));
		json_object_del(world, "problem");
		if (rec->problem)
			json_object_set_new(world, "problem", json_deep_copy(rec->problem));
		if (rc == WRITE_LATER)
			json_object_set_new(world, "unwritten", json_true());
		if (step_plan(world, &w->r->config.options, &second, &err) == 0) {
			json_decref(*plan);
			*plan = second;
		}
		/* What it would write besides is for the next look. */
		if (!second || json_array_size(json_object_get(second, "writes")) > 0)
			*seen = (struct observe_digest){ 0 };
		/* What these writes set free (the next role of an upgrade) has yet to come: not settled. */
		if (rc == 0 && applies(*plan)) {
			json_object_set_new(world, "unwritten", json_true());
			*ret_more = true;
			if (step_plan(world, &w->r->config.options, &second, &err) == 0) {
				json_decref(*plan);
				*plan = second;
			}
		}
	}
	keep_events_of_writes(first, *plan);
	const json_t *status = json_object_get(*plan, "status");
	act_tally(rec, model_is_warehouse(json_object_get(world, "cr")), status);
	int status_rc = status_waits(w, key, rec, world, status, seen)
	                        ? 0
	                        : act_write_status(w, rec, world, status, seen, ret_wait_ms);
	if (status_rc == 0)
		act_write_events(w, rec, world, *plan);
	return rc ? rc : status_rc;
}

/* After a start each object is applied once, since nobody knows whether it is as it was left. What is there already waits,
 * so that a cluster that misses something need not wait for hundreds that do not. */
static bool can_wait(struct record *rec, const json_t *plan)
{
	const json_t *writes = json_object_get(plan, "writes");
	bool wait = !rec->looked && json_array_size(writes) > 0;
	size_t i;
	const json_t *write;
	rec->looked = true;
	json_array_foreach(writes, i, write)
	{
		const char *verb = data_get_str(write, "verb");
		wait = wait && verb && strcmp(verb, "apply") == 0 &&
		       !data_get_bool(write, "new", false);
	}
	return wait;
}

static bool nothing_new(struct worker *w, const char *key)
{
	struct observe_digest now = observe_store_digest(w->r->config.store, key);
	if (!now.cr)
		return false;
	struct observe_digest seen = record_of(w->r, key)->seen;
	return now.cr == seen.cr && now.rest == seen.rest;
}

static void wake_resources(struct act *r, const char *key, struct record *rec, const json_t *world,
                           const json_t *plan)
{
	const json_t *cr = json_object_get(world, "cr");
	autofree char *state =
		xasprintf("%s %s %d %d", data_text(cr, "metadata.uid"),
	                  data_text(world, "fe.restore"), data_get_bool(world, "fe.ok", false),
	                  act_cluster_can_restore(json_object_get(plan, "status")));
	const char *users = data_get_str(cr, ACT_USERS);
	uint64_t digest = str_hash(str_of(state), str_hash(str_of(act_cluster_obstacle(cr)), 0));
	digest = str_hash(str_of(users), digest);
	if (digest == rec->availability)
		return;
	rec->availability = digest;
	act_resources_wake(r->resources, key);
	if (users || data_get(cr, "status.users"))
		act_resources_wake_users(r->resources, key);
}

static void one(struct worker *w, const char *key)
{
	struct act *r = w->r;
	struct observe_digest seen = { 0 };
	_cleanup_json_ json_t *world = observe_store_world_at(r->config.store, key, &seen);
	_cleanup_json_ json_t *target = NULL, *plan = NULL;
	struct err err = ERR_INIT;
	int64_t wait_ms = 0;
	if (!world) {
		forget(r, key);
		return;
	}
	struct record *rec = record_of(r, key);
	rec->seen = (struct observe_digest){ 0 };
	if (complete_world(w, key, rec, world, &target, &err) != 0 ||
	    step_plan(world, &r->config.options, &plan, &err) < 0) {
		log_warn("cluster=%s %s", key, err.msg);
		again(w, key, rec, 0);
		act_problems_note(key, rec, world, NULL);
		return;
	}
	if (can_wait(rec, plan)) {
		observe_queue_add(r->config.queue, key, CAN_WAIT_MS);
		return;
	}
	bool more = false;
	int rc = carry_out(w, key, rec, world, &plan, &seen, &more, &wait_ms);
	if (rc)
		again(w, key, rec, wait_ms);
	else
		rec->failures = 0;
	if (!rc)
		rec->seen = seen;
	act_problems_note(key, rec, world, json_object_get(plan, "status"));
	act_note_handover(rec, plan);
	int64_t requeue = more ? 1 : data_get_int(plan, "requeue_ms", 0);
	if (!rc && requeue > 0)
		observe_queue_add(r->config.queue, key, requeue);
	if (target && json_object_get(plan, "want"))
		json_object_set(target, "want", json_object_get(plan, "want"));
	if (target)
		act_fe_set(r->config.fe, key, target, json_object_get(plan, "intents"),
		           data_get_int(plan, "ask_ms", 0));
	wake_resources(r, key, rec, world, plan);
}

bool act_serves(const struct act_config *config, const char *cluster)
{
	autofree char *ns = xstrndup(cluster, strcspn(cluster, "/"));
	return config->serves(config->arg, ns) && observe_watches_cover(config->watches, ns);
}

static void *worker_thread(void *arg)
{
	struct worker *w = arg;
	struct act *r = w->r;
	char *key;
	bool touched = false;
	data_pool_keep(POOL_BYTES);
	while ((key = observe_queue_take_any(r->config.queue, &touched))) {
		if (act_resources_take(r->resources, w->kube, key)) {
			free(key);
			continue;
		}
		if (touched && act_serves(&r->config, key) && nothing_new(w, key)) {
			observe_queue_skipped(r->config.queue, key);
			observe_metric_add(OBSERVE_SKIPS, 1);
			free(key);
			continue;
		}
		int64_t began = clock_mono_us();
		observe_metric_set(OBSERVE_QUEUE_DEPTH,
		                   (int64_t)observe_queue_depth(r->config.queue));
		atomic_store(&w->busy_since_ms, clock_mono_ms());
		if (act_serves(&r->config, key))
			one(w, key);
		atomic_store(&w->busy_since_ms, 0);
		observe_queue_done(r->config.queue, key);
		observe_metric_add(OBSERVE_RECONCILES, 1);
		observe_time(OBSERVE_RECONCILE_TIME, clock_mono_us() - began);
		free(key);
	}
	data_pool_keep(0);
	return NULL;
}

int64_t act_busy_ms(const struct act *r, int64_t now_mono_ms)
{
	int64_t longest = 0;
	for (unsigned i = 0; i < r->n; i++) {
		int64_t since = atomic_load(&r->workers[i].busy_since_ms);
		if (since && now_mono_ms - since > longest)
			longest = now_mono_ms - since;
	}
	return longest;
}

void act_metrics(struct act *r, struct buf *out)
{
	act_problems_metrics(out);
	if (r->config.backups)
		act_resources_metrics(r->resources, out);
}

/* ---- life ---- */
int act_start(const struct act_config *config, struct act **ret, struct err *err)
{
	_cleanup_(act_freep) struct act *r = xcalloc(1, sizeof(*r));
	r->config = *config;
	r->records = map_new(record_free);
	r->resources = act_resources_new(&r->config);
	pthread_mutex_init(&r->lock, NULL);
	r->workers = xcalloc(config->workers, sizeof(*r->workers));
	for (unsigned i = 0; i < config->workers; i++) {
		struct worker *w = &r->workers[i];
		w->r = r;
		int rc = kube_client_new(config->kube, &w->kube, err);
		if (rc < 0)
			return rc;
		kube_client_slim(w->kube, OBSERVE_STORE_WORDS);
		if (pthread_create(&w->thread, NULL, worker_thread, w) != 0) {
			kube_client_free(w->kube);
			return err_set(err, -EAGAIN, "cannot start a thread");
		}
		r->n++;
	}
	*ret = TAKE_PTR(r);
	return 0;
}

void act_free(struct act *r)
{
	if (!r)
		return;
	observe_queue_close(r->config.queue);
	for (unsigned i = 0; i < r->n; i++) {
		pthread_join(r->workers[i].thread, NULL);
		kube_client_free(r->workers[i].kube);
	}
	act_resources_free(r->resources);
	free(r->workers);
	map_free(r->records);
	pthread_mutex_destroy(&r->lock);
	free(r);
}
