/* Copies of configuration files (operator/plan/change/config_copy.h): copying a Secret's file, and finding the unused copies. */
#include "operator/act/config_copies.h"

#include <errno.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/data/json.h"
#include "operator/act/run_priv.h"
#include "operator/plan/step.h"

enum { COLLECT_MS = 15000, FORBIDDEN_MS = 600000 };

static json_t *secret_copy(const struct kube_ref *ref, const json_t *owner, const char *key,
                           json_t *value)
{
	return json_pack("{s:s, s:s, s:{s:s, s:s, s:O*, s:[{s:s, s:s, s:s, s:s}]}, s:b, s:{s:O}}",
	                 "apiVersion", "v1", "kind", "Secret", "metadata", "name", ref->name,
	                 "namespace", ref->ns, "labels", data_get(owner, "metadata.labels"),
	                 "ownerReferences", "apiVersion", "v1", "kind", "ConfigMap", "name",
	                 ref->name, "uid", data_text(owner, "metadata.uid"), "immutable", true,
	                 "data", key, value);
}

/* Reports a conflict if the Secret has an earlier owner of the same name, because it is about to be garbage-collected. */
static int check_owner(struct worker *w, const struct kube_ref *ref, const json_t *owner,
                       struct err *err)
{
	_cleanup_json_ json_t *there = NULL;
	int rc = kube_get(w->kube, ref, &there, err);
	if (rc != 0 ||
	    data_is(there, "metadata.ownerReferences.0.uid", data_text(owner, "metadata.uid")))
		return rc;
	err_set(err, -EEXIST, "Secret %s exists and is not owned by this cluster", ref->name);
	return KUBE_CONFLICT;
}

int act_copy_secret(struct worker *w, struct record *rec, const struct kube_ref *ref,
                    const json_t *write, struct err *err)
{
	const struct kube_ref map = { &KUBE_CONFIG_MAP, ref->ns, ref->name, NULL };
	const struct kube_ref from = { &KUBE_SECRET, ref->ns, data_text(write, "source"), NULL };
	const char *key = data_text(write, "key");
	autofree char *id = xasprintf("Secret/%s", ref->name);
	_cleanup_json_ json_t *owner = NULL, *source = NULL;
	char digest[17] = "";
	json_object_del(rec->applied, id);
	int rc = kube_get(w->kube, &map, &owner, err);
	if (rc == 0)
		rc = kube_get(w->kube, &from, &source, err);
	if (rc != 0)
		return rc;
	json_t *value = json_object_get(data_get(source, "data"), key);
	if (value)
		step_digest(value, digest);
	if (!data_is(write, "digest", digest)) {
		err_set(err, -ESTALE, "Secret %s has changed since it was read", from.name);
		return KUBE_CONFLICT;
	}
	_cleanup_json_ json_t *copy = secret_copy(ref, owner, key, value);
	rc = kube_create(w->kube, ref, copy, NULL, err);
	if (rc == KUBE_EXISTS)
		rc = check_owner(w, ref, owner, err);
	if (rc == 0)
		json_object_set_new(rec->applied, id, json_object());
	return rc;
}

/* ---- unused copies ---- */
/* Under OnDelete the current revision creates no pod, unless the operator may still halt the rollout and fall back to it. */
static void note_revisions(struct act_copy_search *search, const json_t *set)
{
	const char *current = data_text(set, "status.currentRevision");
	json_object_set_new(search->revisions, data_text(set, "status.updateRevision"),
	                    json_true());
	if (!data_is(set, "spec.updateStrategy.type", "OnDelete") ||
	    data_is(set, STEP_FALLBACK, current))
		json_object_set_new(search->revisions, current, json_true());
}

/* Returns the spec of a pod that may still start, or of the pods that the object can still create. NULL if there are none. */
static const json_t *needed_spec(const struct act_copy_search *search, const char *kind,
                                 const json_t *object)
{
	if (strcmp(kind, "Pod") == 0) {
		const bool ended = data_is(object, "status.phase", "Failed") ||
		                   data_is(object, "status.phase", "Succeeded");
		return ended ? NULL : data_get(object, "spec");
	}
	if (strcmp(kind, "ControllerRevision") == 0)
		return json_object_get(search->revisions, data_text(object, "metadata.name"))
		               ? data_get(object, "data.spec.template.spec")
		               : NULL;
	if (strcmp(kind, "ReplicaSet") == 0 && data_get_int(object, "spec.replicas", 1) == 0)
		return NULL;
	return data_get(object, "spec.template.spec");
}

void act_strike_copy(struct act_copy_search *search, const char *kind, const json_t *object)
{
	const char *copy = step_copy_in(needed_spec(search, kind, object));
	if (copy)
		json_object_del(search->unused, copy);
	if (strcmp(kind, "StatefulSet") == 0)
		note_revisions(search, object);
}

static void find_candidates(const json_t *world, struct act_copy_search *search)
{
	json_t *objects = json_object_get(world, "objects"), *object;
	const char *id;
	json_object_foreach(objects, id, object)
	{
		if (json_object_get(data_get(object, "metadata.labels"), STEP_COPY_LABEL))
			json_object_set_new(search->unused, data_text(object, "metadata.name"),
			                    json_true());
	}
	json_object_foreach(objects, id, object)
	{
		act_strike_copy(search, data_text(object, "kind"), object);
	}
	DATA_EACH(pod, json_object_get(world, "pods"))
		act_strike_copy(search, "Pod", pod);
}

struct listing {
	struct act_copy_search *search;
	const char *kind;
};

static int strike_listed(void *arg, json_t *object)
{
	const struct listing *listing = arg;
	act_strike_copy(listing->search, listing->kind, object);
	return 0;
}

/* The watches may lag, so all users of copies are read live. A template passes from a StatefulSet to a revision to a pod, hence this order. */
static int strike_live(struct worker *w, const char *ns, struct act_copy_search *search,
                       struct err *err)
{
	static const struct kube_kind revision = { "apps/v1", "ControllerRevision",
		                                   "controllerrevisions" };
	static const struct kube_kind replica_set = { "apps/v1", "ReplicaSet", "replicasets" };
	static const struct kube_kind *const kinds[] = { &KUBE_STATEFUL_SET, &KUBE_DEPLOYMENT,
		                                         &revision, &replica_set, &KUBE_POD };
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(kinds) && json_object_size(search->unused);
	     i++) {
		const struct kube_list_query query = {
			.kind = kinds[i], .ns = ns, .labels = "app.starrocks.ownerreference/name"
		};
		struct listing listing = { search, kinds[i]->kind };
		rc = kube_list(w->kube, &query, strike_listed, &listing, NULL, err);
	}
	return rc;
}

void act_add_unused_copies(struct worker *w, const char *key, struct record *rec, json_t *world)
{
	const char *ns = data_text(world, "cr.metadata.namespace");
	_cleanup_json_ json_t *unused = json_object(), *revisions = json_object();
	struct act_copy_search search = { unused, revisions };
	struct err err = ERR_INIT;
	find_candidates(world, &search);
	const size_t n = json_object_size(unused), before = rec->spare_copies;
	rec->spare_copies = n;
	if (n == 0)
		return;
	/* Revisions are not watched, so nothing else may cause the next search. */
	observe_queue_add(w->r->config.queue, key, COLLECT_MS);
	if (n <= before && clock_mono_ms() < rec->collect_due_ms)
		return;
	const int rc = strike_live(w, ns, &search, &err);
	rec->collect_due_ms = clock_mono_ms() + (rc == KUBE_FORBIDDEN ? FORBIDDEN_MS : COLLECT_MS);
	if (rc == 0)
		json_object_set_new(world, "unused_copies", data_keys(unused));
	else
		log_warn("namespace=%s old copies of configuration files are kept: %s", ns,
		         err.msg);
}
