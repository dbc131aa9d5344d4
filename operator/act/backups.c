#include "operator/act/backups.h"

#include "lib/base/log.h"
#include "lib/data/json.h"
#include "lib/net/prom.h"
#include "operator/act/backups_priv.h"
#include "operator/act/continuous.h"
#include "operator/act/poller.h"
#include "operator/observe/snapshots.h"

static const char LAST_SUCCESS[] = "roost_backup_last_success_timestamp_seconds";
static const char FAILING[] = "roost_backup_schedules_failing";

enum {
	JOBS_MAX = 8,
	POLL_MS = 5000,
	RETRY_MS = 15000,

	METRICS_MAX = 2 * 1024 * 1024
};

struct job {
	struct act_backups *all;
	char *cluster; /* "namespace/name"; NULL: the slot is free */
	json_t *object, *target;
	enum observe_snapshot_verb verb;
	bool skip_empty;
	pthread_t thread;
	atomic_bool ended;
};

struct act_backups {
	struct act_poller poller;
	struct act_continuous *continuous;
	struct job jobs[JOBS_MAX];
	pthread_mutex_t lock; /* of metrics */
	struct buf metrics;
};

static void report_result(struct kube_client *kube, const struct job *j,
                          const struct observe_snapshot *s, const struct err *failure)
{
	const char *phase = !failure || j->verb == OBSERVE_EXPIRE ? "Completed"
	                    : s->final                            ? "Failed"
	                                                          : "Pending";
	json_t *status = json_pack("{s:s, s:o}", "phase", phase,
	                           failure ? "lastFailureTime" : "completionTime",
	                           act_backup_time(clock_real_ms()));
	if (!failure)
		json_object_update_new(status,
		                       json_pack("{s:s, s:s}", "snapshot", s->name, "clusterUID",
		                                 data_text(j->target, "uid")));
	if (!failure && j->verb == OBSERVE_RESTORE)
		json_object_set_new(status, "request", act_restore_request(j->object));
	json_object_update(status, s->status);
	if (s->bytes)
		json_object_update_new(status,
		                       json_pack("{s:I, s:I}", "bytes", (json_int_t)s->bytes,
		                                 "uploadedBytes", (json_int_t)s->uploaded_bytes));
	act_backup_report(kube, j->object, status, !failure,
	                  !failure                    ? phase
	                  : j->verb == OBSERVE_EXPIRE ? "ExpiryFailed"
	                                              : s->reason,
	                  failure ? failure->msg : "");
}

static void carry_out(struct kube_client *kube, struct job *j)
{
	struct err err = ERR_INIT;
	const struct kube_ref ref = act_backup_ref(j->object);
	const char *uid = data_text(j->object, "metadata.uid");
	autofree char *name = j->verb == OBSERVE_BACK_UP
	                              ? xasprintf("%.200s-%.8s", ref.name, uid)
	                              : xstrdup(data_text(j->object, j->verb == OBSERVE_RESTORE
	                                                                     ? "spec.snapshot"
	                                                                     : "status.snapshot"));
	_cleanup_json_ json_t *status = json_object();
	struct observe_snapshot s = { .verb = j->verb,
		                      .name = name,
		                      .target = j->target,
		                      .repository = data_get(j->object, "spec.repository"),
		                      .spec = data_get(j->object, "spec"),
		                      .status = status,
		                      .skip_empty = j->skip_empty,
		                      .should_stop = act_poller_should_stop,
		                      .arg = &j->all->poller };
	/* During a retry the cause of the last failure stays visible. */
	if (j->verb != OBSERVE_EXPIRE && !data_get(j->object, "status.lastFailureTime"))
		act_backup_report(kube, j->object, json_pack("{s:s}", "phase", "Running"), false,
		                  "Running", "");
	int rc = observe_snapshot_run(kube, &s, &err);
	if (act_poller_should_stop(&j->all->poller))
		return;
	log_info("cluster=%s %s=%s snapshot=%s %s", j->cluster, ref.kind->kind, ref.name, name,
	         rc < 0                      ? err.msg
	         : j->verb == OBSERVE_EXPIRE ? "expired"
	                                     : "completed");
	if (rc == 0 && j->verb == OBSERVE_EXPIRE)
		(void)kube_delete(kube, &ref, uid, NULL, &err);
	else
		report_result(kube, j, &s, rc < 0 ? &err : NULL);
}

static void *run_job(void *arg)
{
	struct job *j = arg;
	_cleanup_(kube_client_freep) struct kube_client *kube = NULL;
	if (kube_client_new(j->all->poller.config.kube, &kube, &(struct err)ERR_INIT) == 0)
		carry_out(kube, j);
	j->ended = true;
	return NULL;
}

/* Before the objects are listed, so that the list has the results of these jobs. */
static void join_jobs(struct act_backups *b)
{
	for (struct job *j = b->jobs; j < b->jobs + JOBS_MAX; j++) {
		if (!j->cluster || (!j->ended && !b->poller.stop))
			continue;
		(void)pthread_join(j->thread, NULL);
		json_decref(j->object);
		json_decref(j->target);
		free(TAKE_PTR(j->cluster));
	}
}

static const char *obstacle(const json_t *cr, const json_t *target, enum observe_snapshot_verb verb)
{
	bool ready = false;
	DATA_EACH(c, data_get(cr, "status.conditions"))
		ready |= data_is(c, "type", "Ready") && data_is(c, "status", "True");
	const char *why = act_poller_obstacle(cr);
	if (why)
		return why;
	/* A restore places its replicas on the BEs that have joined. */
	return !data_get(target, "host") || (verb == OBSERVE_RESTORE && !ready)
	               ? "the cluster is not ready"
	               : NULL;
}

static void postpone(struct act_backups *b, const json_t *object, const char *why)
{
	if (!act_backup_is_finished(object))
		act_backup_report(b->poller.kube, object, json_pack("{s:s}", "phase", "Pending"),
		                  false, "ClusterUnavailable", why);
}

static void start_job(struct act_backups *b, const char *cluster, const json_t *object,
                      enum observe_snapshot_verb verb, bool skip_empty)
{
	struct job *slot = NULL;
	for (struct job *j = b->jobs; j < b->jobs + JOBS_MAX; j++) {
		if (j->cluster && strcmp(j->cluster, cluster) == 0)
			return;
		slot = j->cluster ? slot : j;
	}
	if (!slot ||
	    llabs(clock_real_ms() - act_backup_ms(object, "status.lastFailureTime")) < RETRY_MS)
		return;
	_cleanup_json_ json_t *world = observe_store_world(b->poller.config.store, cluster);
	_cleanup_json_ json_t *target = observe_fe_target(b->poller.config.fe, cluster);
	const char *why = obstacle(data_get(world, "cr"), target, verb);
	if (why) {
		postpone(b, object, why);
		return;
	}
	*slot = (struct job){ .all = b,
		              .cluster = xstrdup(cluster),
		              .object = json_deep_copy(object),
		              .target = TAKE_PTR(target),
		              .verb = verb,
		              .skip_empty = skip_empty };
	if (pthread_create(&slot->thread, NULL, run_job, slot) != 0)
		abort();
}

static bool is_being_restored(const json_t *restores, const json_t *backup)
{
	DATA_EACH(restore, restores)
		if (!act_backup_is_finished(restore) &&
		    data_is(restore, "spec.snapshot", data_text(backup, "status.snapshot")))
			return true;
	return false;
}

/* GitOps tools wait until observedGeneration is current. */
static void acknowledge_edit(struct act_backups *b, const json_t *restore)
{
	if (data_is(restore, "status.phase", "Completed") && data_get(restore, "status.request"))
		act_backup_report(b->poller.kube, restore, json_object(), true, "Completed", "");
}

/* A restore is complete only for the cluster that it filled, not for a new one of the same name. */
static void reopen_for_new_cluster(struct act_backups *b, const char *cluster, json_t *restore)
{
	const char *filled = data_get_str(restore, "status.clusterUID");
	if (!filled || !data_is(restore, "status.phase", "Completed"))
		return;
	_cleanup_json_ json_t *world = observe_store_world(b->poller.config.store, cluster);
	if (!world || data_is(world, "cr.metadata.uid", filled))
		return;
	act_backup_report(b->poller.kube, restore, json_pack("{s:s}", "phase", "Pending"), false,
	                  "ClusterUnavailable", "the cluster was created again");
	(void)data_set(restore, "status.phase", json_string("Pending"));
}

/* objects: {kind: [oldest first]}. An incomplete restore holds backups only while the cluster is empty, because a snapshot of
 * nothing would count as a success. */
static void reconcile(struct act_backups *b, const char *cluster, const json_t *objects)
{
	const json_t *backups = json_object_get(objects, act_backup_kind.kind),
		     *restores = json_object_get(objects, act_restore_kind.kind);
	bool restoring = false;
	DATA_EACH(restore, restores) {
		reopen_for_new_cluster(b, cluster, restore);
		restoring |= !data_is(restore, "status.phase", "Completed");
		if (!act_backup_is_finished(restore))
			start_job(b, cluster, restore, OBSERVE_RESTORE, false);
		else
			acknowledge_edit(b, restore);
	}
	DATA_EACH(backup, backups)
		if (!act_backup_is_finished(backup))
			start_job(b, cluster, backup, OBSERVE_BACK_UP, restoring);
	DATA_EACH(schedule, json_object_get(objects, act_schedule_kind.kind)) {
		const json_t *expired = act_backup_schedule(b->poller.kube, schedule, backups);
		if (expired && !is_being_restored(restores, expired))
			start_job(b, cluster, expired, OBSERVE_EXPIRE, false);
	}
}

/* As text, because parsed objects take ten times the memory. */
static void add(json_t *clusters, const char *key, json_t *item)
{
	if (data_get(item, "metadata.deletionTimestamp"))
		return;
	if (!json_object_get(clusters, key))
		json_object_set_new(clusters, key, json_array());
	autofree char *text = data_json_text(item);
	json_array_append_new(json_object_get(clusters, key), json_string(text));
}

static json_t *by_kind(const json_t *texts)
{
	static const char created[] = "metadata.creationTimestamp";
	json_t *all = json_pack("{s:[], s:[], s:[]}", act_backup_kind.kind, act_schedule_kind.kind,
	                        act_restore_kind.kind);
	DATA_EACH(text, texts) {
		json_t *object = NULL;
		(void)data_json_parse(data_str(text), &object, NULL);
		json_t *list = json_object_get(all, data_text(object, "kind"));
		size_t at = json_array_size(list);
		while (at && strcmp(data_text(json_array_get(list, at - 1), created),
		                    data_text(object, created)) > 0)
			at--;
		json_array_insert_new(list, at, object);
	}
	return all;
}

static void add_last_success(const char *cluster, const json_t *objects, struct buf *out)
{
	int64_t last = 0;
	autofree char *ns = xstrndup(cluster, strcspn(cluster, "/"));
	DATA_EACH(backup, json_object_get(objects, act_backup_kind.kind)) {
		int64_t at = act_backup_ms(backup, "status.completionTime") / 1000;
		last = at > last ? at : last;
	}
	prom_series(out, LAST_SUCCESS, (double)last, "namespace", ns, "cluster",
	            cluster + strlen(ns) + 1, NULL);
}

static void look(void *arg)
{
	static const struct kube_kind *const kinds[] = { &act_backup_kind, &act_schedule_kind,
		                                         &act_restore_kind, NULL };
	struct act_backups *b = arg;
	join_jobs(b);
	_cleanup_json_ json_t *clusters = act_poller_list(&b->poller, kinds, add);
	if (!clusters)
		return;
	struct buf metrics = BUF_INIT(METRICS_MAX);
	int failing = 0;
	prom_family(&metrics, LAST_SUCCESS, "gauge",
	            "When the cluster's newest backup completed; 0 if none has");
	for (void *at = json_object_iter(clusters); at; at = json_object_iter_next(clusters, at)) {
		_cleanup_json_ json_t *objects = by_kind(json_object_iter_value(at));
		reconcile(b, json_object_iter_key(at), objects);
		add_last_success(json_object_iter_key(at), objects, &metrics);
		DATA_EACH(schedule, json_object_get(objects, act_schedule_kind.kind))
			failing += data_is(schedule, "status.conditions.0.status", "False");
	}
	prom_family(&metrics, FAILING, "gauge", "RoostScheduledBackups that are not Ready");
	prom_series(&metrics, FAILING, failing, NULL);
	pthread_mutex_lock(&b->lock);
	buf_free(&b->metrics);
	b->metrics = metrics;
	pthread_mutex_unlock(&b->lock);
}

int act_backups_start(const struct act_config *config, const char *const *namespaces, size_t n,
                      struct act_backups **ret, struct err *err)
{
	autofree struct act_backups *b = xcalloc(1, sizeof(*b));
	b->poller =
		(struct act_poller){ *config, namespaces, n, "backups", POLL_MS, look, .arg = b };
	pthread_mutex_init(&b->lock, NULL);
	if (act_continuous_start(config, namespaces, n, &b->continuous, err) < 0)
		return err->code;
	if (act_poller_start(&b->poller, err) < 0) {
		act_continuous_free(b->continuous);
		return err->code;
	}
	*ret = TAKE_PTR(b);
	return 0;
}

void act_backups_free(struct act_backups *b)
{
	if (!b)
		return;
	act_poller_stop(&b->poller);
	act_continuous_free(b->continuous);
	join_jobs(b);
	buf_free(&b->metrics);
	pthread_mutex_destroy(&b->lock);
	free(b);
}

void act_backups_metrics(struct act_backups *b, struct buf *out)
{
	pthread_mutex_lock(&b->lock);
	(void)buf_adds(out, buf_cstr(&b->metrics));
	pthread_mutex_unlock(&b->lock);
}
