#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>

#include "lib/data/json.h"
#include "lib/net/prom.h"
#include "operator/act/resources_priv.h"
#include "operator/act/run_priv.h"

static const char LAST_SUCCESS[] = "roost_backup_last_success_timestamp_seconds";
static const char FAILING[] = "roost_backup_schedules_failing";

/* BURST_MS lets resources that are applied together arrive together. */
enum { BURST_MS = 200, BUSY_MS = 1000, RETRY_MS = 5000, STARTUP_MS = 30000 };
enum { THREADS_MAX = 8, KINDS_MAX = 4 };
enum aspect { SCHEDULES, JOBS, CONTINUOUS, SQL_OBJECTS, USERS, BACKEND_POOLS, ASPECTS };

static const struct {
	const char *prefix; /* of the key */
	void (*reconcile)(struct act_pass *p);
	size_t threads; /* 0: it calls no FE, and runs on the worker */
	/* All must be listed. The first `own` are reconciled, and the first `edits` only when they are edited. */
	const struct kube_kind *kinds[KINDS_MAX];
	size_t own, edits;
} aspects[ASPECTS] = {
	[SCHEDULES] = { "schedules:", act_reconcile_schedules,
	                .kinds = { &OBSERVE_BACKUP_KIND, &OBSERVE_SCHEDULE_KIND,
	                           &OBSERVE_RESTORE_KIND },
	                .own = 3 },
	[JOBS] = { "jobs:", act_reconcile_jobs, THREADS_MAX,
	           .kinds = { &OBSERVE_BACKUP_KIND, &OBSERVE_RESTORE_KIND, &OBSERVE_SCHEDULE_KIND },
	           .own = 2 },
	[CONTINUOUS] = { "continuous:", act_reconcile_continuous, THREADS_MAX / 2,
	                 .kinds = { &OBSERVE_SCHEDULE_KIND }, .own = 1, .edits = 1 },
	[SQL_OBJECTS] = { "sql:", act_reconcile_sql_objects, THREADS_MAX,
	                  .kinds = { &OBSERVE_DATABASE_KIND, &OBSERVE_ROLE_KIND, &OBSERVE_USER_KIND,
	                             &OBSERVE_RESTORE_KIND },
	                  .own = 3, .edits = 3 },
	[USERS] = { "users:", act_reconcile_users, .threads = THREADS_MAX / 2 },
	[BACKEND_POOLS] = { "pools:", act_reconcile_backend_pools,
	                    .kinds = { &OBSERVE_BACKEND_POOL_KIND }, .own = 1, .edits = 1 },
};

struct task {
	struct act_resources *all;
	enum aspect aspect;
	char *key; /* NULL: the thread has been joined */
	pthread_t thread;
	atomic_bool ended;
};

struct act_resources {
	const struct act_config *config;
	int64_t started_ms;
	atomic_bool stop;
	pthread_mutex_t lock;
	json_t *memories[ASPECTS]; /* by cluster */
	struct task tasks[ASPECTS][THREADS_MAX];
};

/* ---- the queue ---- */
static void enqueue(struct observe_queue *queue, enum aspect a, const char *cluster, int64_t ms)
{
	autofree char *key = xasprintf("%s%s", aspects[a].prefix, cluster);
	observe_queue_add(queue, key, ms);
}

void act_resource_changed(void *queue, const struct kube_kind *kind, const char *cluster,
                          bool edited)
{
	for (enum aspect a = 0; a < ASPECTS; a++)
		for (size_t k = edited ? 0 : aspects[a].edits; k < KINDS_MAX; k++)
			if (aspects[a].kinds[k] == kind)
				enqueue(queue, a, cluster, BURST_MS);
}

static json_t *recall(struct act_resources *all, enum aspect a, const char *cluster)
{
	pthread_mutex_lock(&all->lock);
	json_t *memory = json_deep_copy(json_object_get(all->memories[a], cluster));
	pthread_mutex_unlock(&all->lock);
	return memory;
}

static void remember(struct act_resources *all, enum aspect a, const char *cluster, json_t *memory)
{
	pthread_mutex_lock(&all->lock);
	if (memory)
		json_object_set_new(all->memories[a], cluster, memory);
	else
		json_object_del(all->memories[a], cluster);
	pthread_mutex_unlock(&all->lock);
}

static bool has_work(struct act_resources *all, enum aspect a, const char *cluster)
{
	for (size_t k = 0; k < aspects[a].own; k++)
		if (observe_resources_exist(all->config->resources, aspects[a].kinds[k], cluster))
			return true;
	_cleanup_json_ json_t *memory = recall(all, a, cluster);
	return memory != NULL;
}

void act_resources_wake(struct act_resources *all, const char *cluster)
{
	for (enum aspect a = 0; a < ASPECTS; a++)
		if (has_work(all, a, cluster))
			enqueue(all->config->queue, a, cluster, 0);
}

void act_resources_wake_users(struct act_resources *all, const char *cluster)
{
	enqueue(all->config->queue, USERS, cluster, 0);
}

void act_resources_add_backup(struct act_resources *all, const char *cluster, json_t *world)
{
	_cleanup_json_ json_t *memory = recall(all, SCHEDULES, cluster);
	if (memory)
		json_object_set(world, "backup", json_object_get(memory, "fault"));
	else if (all->config->backups && clock_mono_ms() - all->started_ms < STARTUP_MS)
		json_object_set_new(world, "backup", json_pack("{s:b}", "unknown", true));
}

/* ---- a pass ---- */
json_t *act_pass_list(const struct act_pass *p, const struct kube_kind *kind)
{
	return json_object_get(p->resources, kind->kind);
}

void act_pass_again(struct act_pass *p, int64_t ms)
{
	if (!p->again_ms || ms < p->again_ms)
		p->again_ms = ms;
}

static bool should_stop(void *arg)
{
	const struct act_resources *all = arg;
	return all->stop || !all->config->may_write(all->config->arg);
}

bool act_pass_should_stop(void *pass)
{
	return should_stop(((struct act_pass *)pass)->all);
}

const char *act_cluster_obstacle(const json_t *cr)
{
	if (!cr)
		return "spec.cluster names no StarRocksCluster in this namespace";
	if (!model_says(cr, MODEL_ENGINE_ANNOTATION))
		return "the cluster does not run Roost's engine";
	if (model_says(cr, "roost.io/paused") || data_get_bool(cr, "spec.hibernate", false))
		return "the cluster is paused or hibernated";
	return NULL;
}

/* A restore places its replicas on the BEs that have joined. */
bool act_cluster_can_restore(const json_t *status)
{
	DATA_EACH(c, data_get(status, "conditions"))
		if ((data_is(c, "type", "Ready") || data_is(c, "type", "AwaitingRestore")) &&
		    data_is(c, "status", "True"))
			return true;
	return false;
}

const char *act_pass_obstacle(const struct act_pass *p)
{
	const char *why = act_cluster_obstacle(p->cr);
	if (why)
		return why;
	if (data_is(p->answer, "restore", "awaited"))
		return data_get(p->cr, "spec.restore")
		               ? "the cluster awaits the restore of its spec.restore"
		               : "the cluster awaits its restore";
	return data_get(p->target, "host") ? NULL : "the cluster is not ready";
}

static int retry_unless_written(struct act_pass *p, const json_t *resource, int rc)
{
	if (rc == KUBE_NOT_FOUND)
		observe_resources_deleted(p->config->resources, resource);
	if (rc != 0)
		act_pass_again(p, rc == KUBE_CONFLICT ? BUSY_MS : RETRY_MS);
	return rc;
}

static int check_leads(struct act_pass *p, struct err *err)
{
	return should_stop(p->all) ? err_set(err, -ECANCELED, "this operator no longer leads") : 0;
}

int act_pass_create(struct act_pass *p, const json_t *resource, struct err *err)
{
	const struct kube_ref ref = observe_resource_ref(resource);
	_cleanup_json_ json_t *response = NULL;
	int rc = check_leads(p, err);
	if (rc == 0 && (rc = kube_create(p->kube, &ref, resource, &response, err)) == 0)
		observe_resources_created(p->config->resources, response);
	return retry_unless_written(p, resource, rc);
}

int act_pass_patch(struct act_pass *p, const json_t *resource, const char *sub, const json_t *patch,
                   struct err *err)
{
	struct kube_ref ref = observe_resource_ref(resource);
	_cleanup_json_ json_t *response = NULL;
	int rc = check_leads(p, err);
	ref.sub = sub;
	if (rc == 0 && (rc = kube_merge_patch(p->kube, &ref, patch, &response, err)) == 0)
		observe_resources_patched(p->config->resources, response);
	return retry_unless_written(p, resource, rc);
}

int act_pass_delete(struct act_pass *p, const json_t *resource, struct err *err)
{
	const struct kube_ref ref = observe_resource_ref(resource);
	const char *uid = data_text(resource, "metadata.uid");
	int rc = check_leads(p, err);
	if (rc == 0 && (rc = kube_delete(p->kube, &ref, uid, NULL, err)) == 0)
		observe_resources_deleted(p->config->resources, resource);
	return retry_unless_written(p, resource, rc);
}

/* All kinds or NULL, because a backup must not miss its cluster's restore. Only SQL objects have a finalizer to act on. */
static json_t *gather(const struct act_config *config, enum aspect a, const char *cluster)
{
	_cleanup_json_ json_t *resources = json_object();
	for (size_t k = 0; k < KINDS_MAX && aspects[a].kinds[k]; k++) {
		json_t *list =
			observe_resources_of(config->resources, aspects[a].kinds[k], cluster);
		if (json_object_set_new(resources, aspects[a].kinds[k]->kind, list) != 0)
			return NULL;
		for (size_t i = json_array_size(list); a != SQL_OBJECTS && i-- > 0;)
			if (data_get(json_array_get(list, i), "metadata.deletionTimestamp"))
				json_array_remove(list, i);
	}
	return TAKE_PTR(resources);
}

/* Returns when the key is due again; 0: when something changes. */
static int64_t run_pass(struct act_resources *all, enum aspect a, const char *cluster,
                        struct kube_client *kube)
{
	const struct act_config *config = all->config;
	_cleanup_json_ json_t *resources = gather(config, a, cluster);
	if (!resources && a == SCHEDULES)
		remember(all, a, cluster, NULL);
	if (!resources)
		return has_work(all, a, cluster) ? RETRY_MS : 0;
	_cleanup_json_ json_t *world = observe_store_world(config->store, cluster),
			      *target = act_fe_target(config->fe, cluster),
			      *answer = act_fe_answer(config->fe, cluster);
	struct act_pass p = {
		all, config, kube, cluster, data_get(world, "cr"), .resources = resources
	};
	/* They may still be those of a deleted cluster of the same name. */
	if (data_is(target, "uid", data_text(p.cr, "metadata.uid"))) {
		p.target = target;
		p.answer = answer;
	}
	/* A new leader must not report resources as unavailable before it has asked their FE. */
	if (aspects[a].threads && !p.answer && act_any_fe_ready(world) &&
	    clock_mono_ms() - all->started_ms < STARTUP_MS)
		return BUSY_MS;
	p.memory = recall(all, a, cluster);
	_cleanup_json_ json_t *fault = json_deep_copy(json_object_get(p.memory, "fault"));
	aspects[a].reconcile(&p);
	const json_t *now = json_object_get(p.memory, "fault");
	const bool news = (fault || now) && !json_equal(fault, now);
	remember(all, a, cluster, p.memory);
	if (news)
		observe_queue_add(config->queue, cluster, 0);
	return p.again_ms;
}

static void finish(struct act_resources *all, const char *key, int64_t again_ms)
{
	if (again_ms)
		observe_queue_add(all->config->queue, key, again_ms);
	observe_queue_done(all->config->queue, key);
}

/* ---- threads ---- */
static void *run_task(void *arg)
{
	struct task *t = arg;
	_cleanup_(kube_client_freep) struct kube_client *kube = NULL;
	int64_t again_ms = RETRY_MS;
	if (kube_client_new(t->all->config->kube, &kube, &(struct err)ERR_INIT) == 0) {
		kube_client_stop_when(kube, should_stop, t->all);
		again_ms = run_pass(t->all, t->aspect, t->key + strlen(aspects[t->aspect].prefix),
		                    kube);
	}
	finish(t->all, t->key, again_ms);
	t->ended = true;
	return NULL;
}

static void join(struct task *t)
{
	if (t->key)
		(void)pthread_join(t->thread, NULL);
	free(TAKE_PTR(t->key));
}

static bool start_task(struct act_resources *all, enum aspect a, const char *key)
{
	bool started = false;
	pthread_mutex_lock(&all->lock);
	for (struct task *t = all->tasks[a]; !started && t < all->tasks[a] + aspects[a].threads;
	     t++) {
		if (t->key && !t->ended)
			continue;
		join(t);
		*t = (struct task){ .all = all, .aspect = a, .key = xstrdup(key) };
		started = pthread_create(&t->thread, NULL, run_task, t) == 0;
		if (!started)
			free(TAKE_PTR(t->key));
	}
	pthread_mutex_unlock(&all->lock);
	return started;
}

bool act_resources_take(struct act_resources *all, struct kube_client *kube, const char *key)
{
	enum aspect a = 0;
	while (a < ASPECTS && !str_starts(str_of(key), aspects[a].prefix))
		a++;
	if (a == ASPECTS)
		return false;
	const char *cluster = key + strlen(aspects[a].prefix);
	if (!act_serves(all->config, cluster) || (a != USERS && !has_work(all, a, cluster)))
		finish(all, key, 0);
	else if (!aspects[a].threads)
		finish(all, key, run_pass(all, a, cluster, kube));
	else if (!start_task(all, a, key))
		finish(all, key, BUSY_MS);
	return true;
}

struct act_resources *act_resources_new(const struct act_config *config)
{
	struct act_resources *all = xcalloc(1, sizeof(*all));
	all->config = config;
	all->started_ms = clock_mono_ms();
	pthread_mutex_init(&all->lock, NULL);
	for (enum aspect a = 0; a < ASPECTS; a++)
		all->memories[a] = json_object();
	return all;
}

void act_resources_free(struct act_resources *all)
{
	all->stop = true;
	for (enum aspect a = 0; a < ASPECTS; a++)
		for (size_t i = 0; i < THREADS_MAX; i++)
			join(&all->tasks[a][i]);
	for (enum aspect a = 0; a < ASPECTS; a++)
		json_decref(all->memories[a]);
	pthread_mutex_destroy(&all->lock);
	free(all);
}

void act_resources_metrics(struct act_resources *all, struct buf *out)
{
	int64_t failing = 0;
	prom_family(out, LAST_SUCCESS, "gauge",
	            "When the cluster's newest backup completed; 0 if none has");
	pthread_mutex_lock(&all->lock);
	json_t *clusters = all->memories[SCHEDULES];
	for (void *at = json_object_iter(clusters); at; at = json_object_iter_next(clusters, at)) {
		const char *cluster = json_object_iter_key(at);
		const json_t *figures = json_object_iter_value(at);
		autofree char *ns = xstrndup(cluster, strcspn(cluster, "/"));
		prom_series(out, LAST_SUCCESS, (double)data_get_int(figures, "last_success_s", 0),
		            "namespace", ns, "cluster", cluster + strlen(ns) + 1, NULL);
		failing += data_get_int(figures, "failing", 0);
	}
	pthread_mutex_unlock(&all->lock);
	prom_family(out, FAILING, "gauge", "RoostScheduledBackups that are not Ready");
	prom_series(out, FAILING, (double)failing, NULL);
}
