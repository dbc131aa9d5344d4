#include "operator/act/sql_objects.h"

#include "lib/base/thread.h"
#include "lib/data/json.h"
#include "lib/kube/login.h"
#include "operator/act/backups_priv.h"
#include "operator/act/poller.h"
#include "operator/observe/sql_objects.h"

#define FINALIZER "roost.io/drop"

enum { THREADS = 8, POLL_MS = 3000, RETRY_MS = 10000, RESYNC_MS = 30000 };

struct act_sql_objects {
	struct act_poller poller;
	json_t *last; /* {"namespace/cluster": {digest, due_ms}} of each cluster's last reconciliation */
};

struct pass { /* over one cluster */
	struct act_sql_objects *all;
	const char *cluster;
	const json_t *listed; /* {items: [each resource as text], digest, restoring} */
	struct kube_client *kube;
	json_t *cr;
	struct observe_sql *sql; /* NULL: `unavailable` is the reason */
	struct err unavailable;
	bool failed;
};

struct item {
	json_t *resource;
	struct observe_sql_result result;
	bool owns; /* no other resource, and not the operator, manages the same object */
};

static bool may_write(void *poller)
{
	return !act_poller_should_stop(poller);
}

static bool is_deleted(const json_t *object)
{
	return data_get(object, "metadata.deletionTimestamp") != NULL;
}

static void refuse(struct item *item, const char *reason, const char *message)
{
	item->result.reason = reason;
	(void)err_set(&item->result.err, -1, "%s", message);
}

/* The resourceVersion keeps it from overwriting another controller's finalizer. */
static void set_finalizer(struct pass *p, const json_t *resource, bool wanted)
{
	const json_t *before = data_get(resource, "metadata.finalizers");
	if (data_has(before, FINALIZER) == wanted)
		return;
	json_t *after = wanted ? json_pack("[s]", FINALIZER) : json_array();
	DATA_EACH(name, before)
		if (!str_eqs(data_str(name), FINALIZER))
			json_array_append(after, name);
	_cleanup_json_ json_t *patch =
		json_pack("{s:{s:s, s:o}}", "metadata", "resourceVersion",
	                  data_text(resource, "metadata.resourceVersion"), "finalizers", after);
	const struct kube_ref ref = act_backup_ref(resource);
	p->failed |= kube_merge_patch(p->kube, &ref, patch, NULL, &(struct err)ERR_INIT) != 0;
}

static int oldest_first(const void *left, const void *right)
{
	const json_t *a = ((const struct item *)left)->resource,
		     *b = ((const struct item *)right)->resource;
	int by_age = strcmp(data_text(a, "metadata.creationTimestamp"),
	                    data_text(b, "metadata.creationTimestamp"));
	return by_age ? by_age
	              : strcmp(data_text(a, "metadata.name"), data_text(b, "metadata.name"));
}

static bool is_reserved(const struct pass *p, const json_t *resource)
{
	const char *own = kube_login_user(p->cr);
	return data_is(resource, "kind", act_user_kind.kind) &&
	       (data_is(resource, "spec.name", "root") ||
	        (own && data_is(resource, "spec.name", own)));
}

/* The oldest resource owns an object, but one that is being deleted yields to any other, so renaming a resource drops nothing. */
static void choose_owners(const struct pass *p, struct item *items, size_t n)
{
	_cleanup_json_ json_t *owners = json_object();
	for (size_t turn = 0; turn < 2 * n; turn++) {
		struct item *item = &items[turn < n ? turn : turn - n];
		const json_t *r = item->resource;
		if (is_deleted(r) != (turn >= n))
			continue;
		autofree char *key =
			xasprintf("%s %s %s", data_text(r, "kind"), data_text(r, "spec.host"),
		                  data_text(r, "spec.name"));
		const json_t *owner = json_object_get(owners, key);
		autofree char *conflict = xasprintf("%s %s already manages this object",
		                                    data_text(r, "kind"), data_str(owner).p);
		if (is_reserved(p, r))
			refuse(item, "Reserved",
			       "root and the operator's user are managed by the StarRocksCluster");
		else if (owner)
			refuse(item, "Duplicate", conflict);
		else
			item->owns =
				json_object_set(owners, key, data_get(r, "metadata.name")) == 0;
	}
}

static const char *obstacle(const struct pass *p, const json_t *target)
{
	_cleanup_json_ json_t *answer = observe_fe_answer(p->all->poller.config.fe, p->cluster);
	const char *why = act_poller_obstacle(p->cr);
	if (why)
		return why;
	return data_get(target, "host") && data_get_bool(answer, "ok", false)
	               ? NULL
	               : "the FE does not respond";
}

/* Without a cluster there is nothing to drop, and the finalizer must not hold up the deletion of a namespace. */
static void finalize(struct pass *p, struct item *item)
{
	bool drops = item->owns && p->cr && !is_deleted(p->cr) &&
	             data_is(item->resource, "spec.reclaimPolicy", "delete") &&
	             data_has(data_get(item->resource, "metadata.finalizers"), FINALIZER);
	item->result.reason = NULL;
	if (drops && !p->sql)
		refuse(item, "ClusterUnavailable", p->unavailable.msg);
	else if (drops)
		observe_sql_drop(p->sql, item->resource, &item->result);
	if (!item->result.reason)
		set_finalizer(p, item->resource, false);
}

static void create(struct pass *p, struct item *item)
{
	const json_t *r = item->resource;
	/* Whatever the policy: it may change a moment before the deletion. */
	set_finalizer(p, r,
	              item->owns &&
	                      (p->sql || data_has(data_get(r, "metadata.finalizers"), FINALIZER)));
	if (!item->owns)
		return;
	if (!p->sql)
		refuse(item, "ClusterUnavailable", p->unavailable.msg);
	else if (data_is(r, "kind", act_database_kind.kind) && data_get(p->listed, "restoring") &&
	         observe_sql_is_empty(p->sql))
		refuse(item, "ClusterUnavailable",
		       "a RoostRestore has not completed, and it needs a cluster without "
		       "databases");
	else
		observe_sql_create(p->sql, r, &item->result);
}

static void report(struct pass *p, struct item *item)
{
	const char *reason = item->result.reason;
	p->failed |= reason != NULL;
	if (reason || !is_deleted(item->resource))
		act_backup_report(p->kube, item->resource, json_incref(item->result.status),
		                  !reason, reason ? reason : "Applied",
		                  reason ? item->result.err.msg : "");
}

/* Grants come last, so that they can name any database or role of the same pass. */
static void reconcile_items(struct pass *p, struct item *items, size_t n)
{
	qsort(items, n, sizeof(*items), oldest_first);
	choose_owners(p, items, n);
	for (size_t i = 0; i < n; i++)
		(is_deleted(items[i].resource) ? finalize : create)(p, &items[i]);
	for (size_t i = 0; i < n; i++) {
		if (p->sql && items[i].owns && !is_deleted(items[i].resource))
			observe_sql_grant(p->sql, items[i].resource, &items[i].result);
		if (may_write(&p->all->poller))
			report(p, &items[i]);
	}
}

static void reconcile(void *passes, size_t which)
{
	struct pass *p = (struct pass *)passes + which;
	const struct observe_fe_config config = { .may_write = may_write, .arg = &p->all->poller };
	const json_t *texts = data_get(p->listed, "items");
	_cleanup_(kube_client_freep) struct kube_client *kube = NULL;
	if (act_poller_should_stop(&p->all->poller) ||
	    kube_client_new(p->all->poller.config.kube, &kube, &p->unavailable) < 0)
		return;
	kube_client_stop_when(kube, act_poller_should_stop, &p->all->poller);
	_cleanup_json_ json_t *world = observe_store_world(p->all->poller.config.store, p->cluster),
			      *target = observe_fe_target(p->all->poller.config.fe, p->cluster);
	p->kube = kube;
	p->cr = data_get(world, "cr");
	const char *why = obstacle(p, target);
	if (why)
		(void)err_set(&p->unavailable, -1, "%s", why);
	else
		(void)observe_sql_open(kube, target, &config, &p->sql, &p->unavailable);
	size_t n = json_array_size(texts);
	autofree struct item *items = xcalloc(n, sizeof(*items));
	DATA_EACH(text, texts) {
		(void)data_json_parse(data_str(text), &items[text_at].resource, NULL);
		items[text_at].result.status = json_object();
	}
	reconcile_items(p, items, n);
	for (size_t i = 0; i < n; i++) {
		json_decref(items[i].resource);
		json_decref(items[i].result.status);
	}
	observe_sql_close(TAKE_PTR(p->sql));
}

/* Builds pass.listed; parsed resources take ten times the memory. */
static void add(json_t *clusters, const char *key, json_t *item)
{
	json_t *listed = json_object_get(clusters, key);
	if (data_is(item, "kind", act_restore_kind.kind)) {
		if (listed && !data_is(item, "status.phase", "Completed"))
			json_object_set_new(listed, "restoring", json_true());
		return;
	}
	if (!listed)
		json_object_set_new(clusters, key, listed = json_pack("{s:[]}", "items"));
	/* Deletion raises the generation too. */
	uint64_t digest = str_hash(str_of(data_text(item, "metadata.uid")),
	                           (uint64_t)data_get_int(listed, "digest", 0)) +
	                  (uint64_t)data_get_int(item, "metadata.generation", 0);
	json_object_set_new(listed, "digest", json_integer((json_int_t)digest));
	autofree char *text = data_json_text(item);
	json_array_append_new(json_object_get(listed, "items"), json_string(text));
}

static void look(void *arg)
{
	static const struct kube_kind *const kinds[] = { &act_database_kind, &act_role_kind,
		                                         &act_user_kind, &act_restore_kind, NULL };
	struct act_sql_objects *o = arg;
	_cleanup_json_ json_t *clusters = act_poller_list(&o->poller, kinds, add);
	if (!clusters)
		return;
	_cleanup_json_ json_t *before = o->last;
	autofree struct pass *due = xcalloc(json_object_size(clusters) + 1, sizeof(*due));
	size_t n = 0;
	o->last = json_object();
	for (void *at = json_object_iter(clusters); at; at = json_object_iter_next(clusters, at)) {
		const char *cluster = json_object_iter_key(at);
		const json_t *listed = json_object_iter_value(at);
		json_t *last = json_object_get(before, cluster);
		if (json_equal(data_get(last, "digest"), data_get(listed, "digest")) &&
		    clock_mono_ms() < data_get_int(last, "due_ms", 0))
			json_object_set(o->last, cluster, last);
		else
			due[n++] = (struct pass){ .all = o, .cluster = cluster, .listed = listed };
	}
	if (n)
		thread_each(n, THREADS, reconcile, due);
	for (const struct pass *p = due; p < due + n; p++)
		json_object_set_new(o->last, p->cluster,
		                    json_pack("{s:O, s:I}", "digest", data_get(p->listed, "digest"),
		                              "due_ms",
		                              (json_int_t)clock_mono_ms() +
		                                      (p->failed ? RETRY_MS : RESYNC_MS)));
}

int act_sql_objects_start(const struct act_config *config, const char *const *namespaces, size_t n,
                          struct act_sql_objects **ret, struct err *err)
{
	autofree struct act_sql_objects *o = xcalloc(1, sizeof(*o));
	o->poller = (struct act_poller){ *config, namespaces, n,       "databases, roles and users",
		                         POLL_MS, look,       .arg = o };
	if (act_poller_start(&o->poller, err) < 0)
		return err->code;
	*ret = TAKE_PTR(o);
	return 0;
}

void act_sql_objects_free(struct act_sql_objects *o)
{
	if (!o)
		return;
	act_poller_stop(&o->poller);
	json_decref(o->last);
	free(o);
}
