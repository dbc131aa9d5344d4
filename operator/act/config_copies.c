/* Copies of configuration files (operator/plan/change/config_copy.h): copying a Secret's file, and finding the unused copies. */
#include <errno.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/data/json.h"
#include "operator/act/run_priv.h"
#include "operator/plan/step.h"

enum { COLLECT_MS = 600000 };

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
/* Removes from `unused` the copy that a pod, or the pod template of a workload or revision, mounts. */
static int strike(void *unused, json_t *user)
{
	static const char *const paths[] = { "spec", "spec.template.spec",
		                             "data.spec.template.spec" };
	for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
		const char *copy = step_copy_in(data_get(user, paths[i]));
		if (copy)
			json_object_del(unused, copy);
	}
	return 0;
}

static json_t *candidates(const json_t *world)
{
	json_t *unused = json_object(), *objects = json_object_get(world, "objects"), *object;
	const char *id;
	json_object_foreach(objects, id, object)
	{
		if (json_object_get(data_get(object, "metadata.labels"), STEP_COPY_LABEL))
			json_object_set_new(unused, data_text(object, "metadata.name"),
			                    json_true());
	}
	json_object_foreach(objects, id, object)
	{
		(void)strike(unused, object);
	}
	DATA_EACH(pod, json_object_get(world, "pods"))
		(void)strike(unused, pod);
	return unused;
}

/* The watches may lag, so all users of copies are read live. A template passes from a StatefulSet to a revision to a pod, hence this order. */
static int strike_live(struct worker *w, const char *ns, json_t *unused, struct err *err)
{
	static const struct kube_kind revision = { "apps/v1", "ControllerRevision",
		                                   "controllerrevisions" };
	static const struct kube_kind replica_set = { "apps/v1", "ReplicaSet", "replicasets" };
	static const struct kube_kind *const kinds[] = { &KUBE_STATEFUL_SET, &KUBE_DEPLOYMENT,
		                                         &revision, &replica_set, &KUBE_POD };
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(kinds) && json_object_size(unused); i++) {
		const struct kube_list_query query = {
			.kind = kinds[i], .ns = ns, .labels = "app.starrocks.ownerreference/name"
		};
		rc = kube_list(w->kube, &query, strike, unused, NULL, err);
	}
	return rc;
}

void act_add_unused_copies(struct worker *w, struct record *rec, json_t *world)
{
	const char *ns = data_text(world, "cr.metadata.namespace");
	_cleanup_json_ json_t *unused = candidates(world);
	struct err err = ERR_INIT;
	const size_t n = json_object_size(unused), before = rec->spare_copies;
	rec->spare_copies = n;
	if (n == 0 || (n <= before && clock_mono_ms() < rec->collect_due_ms))
		return;
	rec->collect_due_ms = clock_mono_ms() + COLLECT_MS;
	if (strike_live(w, ns, unused, &err) == 0)
		json_object_set_new(world, "unused_copies", data_keys(unused));
	else
		log_warn("namespace=%s old copies of configuration files are kept: %s", ns,
		         err.msg);
}
