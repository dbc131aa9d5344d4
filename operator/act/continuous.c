#include "operator/act/continuous.h"

#include "lib/base/thread.h"
#include "lib/data/json.h"
#include "operator/act/backups_priv.h"
#include "operator/act/poller.h"
#include "operator/observe/snapshots.h"

enum { THREADS = 4, POLL_MS = 5000, RETRY_MS = 10000, RESYNC_MS = 60000 };

struct act_continuous {
	struct act_poller poller;
	json_t *clusters; /* {"namespace/name": [digest, due_ms]} of those whose backup may be running */
};

struct pass {
	struct act_poller *poller;
	const char *cluster;
	const json_t *schedules; /* as text; NULL: they were deleted */
	json_int_t digest;
	bool settled, hibernated;
};

/* Only what is needed, and as text, to save memory. The text changes with the spec, but not with the status. */
static void add(json_t *clusters, const char *key, json_t *item)
{
	if (!data_get_bool(item, "spec.continuous", false) && !data_get(item, "status.continuous"))
		return;
	_cleanup_json_ json_t *brief = json_pack(
		"{s:s, s:s, s:O}", "name", data_text(item, "metadata.name"), "created",
		data_text(item, "metadata.creationTimestamp"), "spec", data_get(item, "spec"));
	autofree char *text = data_json_text(brief);
	json_object_update_missing_new(clusters, json_pack("{s:[]}", key));
	json_array_append_new(json_object_get(clusters, key), json_string(text));
}

/* Returns status.continuous. spec NULL: the backup is stopped, except in a cluster that is being deleted, which needs it to the end. */
static json_t *apply(struct pass *p, struct kube_client *kube, const json_t *spec)
{
	_cleanup_json_ json_t *world = observe_store_world(p->poller->config.store, p->cluster),
			      *target = observe_fe_target(p->poller->config.fe, p->cluster);
	const json_t *cr = data_get(world, "cr");
	struct err err = ERR_INIT;
	struct observe_snapshot s = { .verb = OBSERVE_CONTINUE,
		                      .target = target,
		                      .repository = data_get(spec, "repository"),
		                      .spec = spec,
		                      .should_stop = act_poller_should_stop,
		                      .arg = p->poller,
		                      .status = json_pack("{s:n, s:n}", "reason", "message"),
		                      .reason = "ClusterUnavailable" };
	if (!spec && (!cr || data_get(cr, "metadata.deletionTimestamp")))
		return s.status;
	/* Its data does not change, so this is no failure. */
	p->hibernated = data_get_bool(cr, "spec.hibernate", false);
	if (p->hibernated)
		return s.status;
	const char *why = act_poller_obstacle(cr);
	if (!why && !data_get(target, "host"))
		why = "the cluster is not ready";
	if (why || observe_snapshot_run(kube, &s, &err) < 0)
		json_object_update_new(s.status,
		                       json_pack("{s:s, s:o}", "reason", s.reason, "message",
		                                 data_json_string(why ? why : err.msg, "?")));
	return s.status;
}

/* status: stolen; NULL removes it. */
static void report(struct pass *p, struct kube_client *kube, const json_t *schedule, json_t *status)
{
	autofree char *ns = xstrndup(p->cluster, strcspn(p->cluster, "/"));
	const struct kube_ref ref = { &act_schedule_kind, ns, data_text(schedule, "name"),
		                      "status" };
	_cleanup_json_ json_t *patch = json_pack("{s:{s:o?}}", "status", "continuous", status);
	p->settled &= !act_poller_should_stop(p->poller) &&
	              kube_merge_patch(kube, &ref, patch, NULL, &(struct err)ERR_INIT) == 0;
}

static void reconcile(void *passes, size_t which)
{
	struct pass *p = (struct pass *)passes + which;
	_cleanup_(kube_client_freep) struct kube_client *kube = NULL;
	_cleanup_json_ json_t *schedules = json_array();
	const json_t *oldest = NULL;
	if (act_poller_should_stop(p->poller) ||
	    kube_client_new(p->poller->config.kube, &kube, &(struct err)ERR_INIT) < 0)
		return;
	kube_client_stop_when(kube, act_poller_should_stop, p->poller);
	DATA_EACH(text, p->schedules) {
		json_t *one = NULL;
		(void)data_json_parse(data_str(text), &one, NULL);
		json_array_append_new(schedules, one);
		if (data_get_bool(one, "spec.continuous", false) &&
		    (!oldest ||
		     strcmp(data_text(one, "created"), data_text(oldest, "created")) < 0))
			oldest = one;
	}
	_cleanup_json_ json_t *status = apply(p, kube, data_get(oldest, "spec"));
	bool pending = p->hibernated || data_get_str(status, "reason");
	p->settled = !pending && (!oldest || data_get(status, "latest"));
	DATA_EACH(one, schedules) {
		if (one == oldest || (!oldest && pending))
			report(p, kube, one, json_incref(status));
		else if (data_get_bool(one, "spec.continuous", false))
			report(p, kube, one,
			       json_pack("{s:s, s:s+}", "reason", "Duplicate", "message",
			                 "the cluster's continuous backup belongs to ",
			                 data_text(oldest, "name")));
		else
			report(p, kube, one, NULL);
	}
}

static void look(void *arg)
{
	static const struct kube_kind *const kinds[] = { &act_schedule_kind, NULL };
	struct act_continuous *c = arg;
	_cleanup_json_ json_t *listed = act_poller_list(&c->poller, kinds, add);
	if (!listed)
		return;
	json_object_update_missing(c->clusters, listed);
	autofree struct pass *due = xcalloc(json_object_size(c->clusters) + 1, sizeof(*due));
	size_t n = 0;
	for (void *at = json_object_iter(c->clusters); at;
	     at = json_object_iter_next(c->clusters, at)) {
		const json_t *last = json_object_iter_value(at);
		struct pass p = { .poller = &c->poller, .cluster = json_object_iter_key(at) };
		if (!act_poller_has_listed(&c->poller, p.cluster))
			continue;
		p.schedules = json_object_get(listed, p.cluster);
		DATA_EACH(text, p.schedules)
			p.digest = (json_int_t)str_hash(data_str(text), (uint64_t)p.digest);
		if (p.digest != data_get_int(last, "0", 0) ||
		    clock_mono_ms() >= data_get_int(last, "1", 0))
			due[n++] = p;
	}
	if (n)
		thread_each(n, THREADS, reconcile, due);
	for (const struct pass *p = due; p < due + n; p++) {
		if (!p->schedules && p->settled)
			(void)json_object_del(c->clusters, p->cluster);
		else
			json_object_set_new(c->clusters, p->cluster,
			                    json_pack("[I, I]", p->digest,
			                              (json_int_t)clock_mono_ms() +
			                                      (p->settled ? RESYNC_MS : RETRY_MS)));
	}
}

int act_continuous_start(const struct act_config *config, const char *const *namespaces, size_t n,
                         struct act_continuous **ret, struct err *err)
{
	autofree struct act_continuous *c = xcalloc(1, sizeof(*c));
	c->clusters = json_object();
	c->poller = (struct act_poller){ *config, namespaces, n,       "continuous backups",
		                         POLL_MS, look,       .arg = c };
	if (act_poller_start(&c->poller, err) < 0) {
		json_decref(c->clusters);
		return err->code;
	}
	*ret = TAKE_PTR(c);
	return 0;
}

void act_continuous_free(struct act_continuous *c)
{
	act_poller_stop(&c->poller);
	json_decref(c->clusters);
	free(c);
}
