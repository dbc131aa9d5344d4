/* Separate from store.c, whose objects all enter a cluster's digest and reconciliation. Here a change wakes only the job of its kind,
 * and a resource may move to another cluster. */
#include "operator/observe/resources.h"

#include <pthread.h>

#include "lib/base/map.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"
#include "operator/observe/store_priv.h"

#define API "roost.io/v1"

const struct kube_kind OBSERVE_BACKUP_KIND = { API, "RoostBackup", "roostbackups" };
const struct kube_kind OBSERVE_RESTORE_KIND = { API, "RoostRestore", "roostrestores" };
const struct kube_kind OBSERVE_SCHEDULE_KIND = { API, "RoostScheduledBackup",
	                                         "roostscheduledbackups" };
const struct kube_kind OBSERVE_DATABASE_KIND = { API, "RoostDatabase", "roostdatabases" };
const struct kube_kind OBSERVE_ROLE_KIND = { API, "RoostRole", "roostroles" };
const struct kube_kind OBSERVE_USER_KIND = { API, "RoostUser", "roostusers" };
const struct kube_kind OBSERVE_BACKEND_POOL_KIND = { API, "RoostBackendPool", "roostbackendpools" };

struct entry {
	char *text; /* a tenth of the parsed object's size; NULL: deleted by this operator */
	char *cluster;
	uint64_t version, round;
	uint64_t edition; /* changes with the UID and the generation */
};

struct collection { /* of one watch */
	const struct kube_kind *kind;
	char *scope;
	struct map *entries; /* by "namespace/name" */
	uint64_t round;      /* counts the listings */
	bool listed;
};

struct observe_resources {
	pthread_mutex_t lock;
	VEC(struct collection *) collections;
	observe_resource_fn changed;
	void *arg;
};

struct change {
	const struct kube_kind *kind;
	char *cluster;
	bool edited;
};
typedef VEC(struct change) changes_t;

struct kube_ref observe_resource_ref(const json_t *resource)
{
	static const struct kube_kind *const kinds[] = {
		&OBSERVE_BACKUP_KIND, &OBSERVE_RESTORE_KIND, &OBSERVE_DATABASE_KIND,
		&OBSERVE_ROLE_KIND,   &OBSERVE_USER_KIND,    &OBSERVE_BACKEND_POOL_KIND
	};
	const struct kube_kind *kind = &OBSERVE_SCHEDULE_KIND;
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		kind = data_is(resource, "kind", kinds[i]->kind) ? kinds[i] : kind;
	return (struct kube_ref){ kind, data_text(resource, "metadata.namespace"),
		                  data_text(resource, "metadata.name"), NULL };
}

static void entry_free(void *p)
{
	struct entry *e = p;
	free(e->text);
	free(e->cluster);
	free(e);
}

struct observe_resources *observe_resources_new(observe_resource_fn changed, void *arg)
{
	struct observe_resources *c = xcalloc(1, sizeof(*c));
	pthread_mutex_init(&c->lock, NULL);
	c->changed = changed;
	c->arg = arg;
	return c;
}

void observe_resources_free(struct observe_resources *c)
{
	if (!c)
		return;
	for (size_t i = 0; i < c->collections.n; i++) {
		map_free(c->collections.v[i]->entries);
		free(c->collections.v[i]->scope);
		free(c->collections.v[i]);
	}
	vec_free(&c->collections);
	pthread_mutex_destroy(&c->lock);
	free(c);
}

/* ---- under the lock ---- */
/* path: a namespace, or "namespace/name". */
static struct collection *find(struct observe_resources *c, const struct kube_kind *kind,
                               const char *path)
{
	const struct str ns = { path, strcspn(path, "/") };
	for (size_t i = 0; i < c->collections.n; i++) {
		struct collection *one = c->collections.v[i];
		if (one->kind == kind && (!one->scope || str_eqs(ns, one->scope)))
			return one;
	}
	return NULL;
}

static struct collection *find_or_add(struct observe_resources *c, const struct kube_kind *kind,
                                      const char *scope)
{
	struct collection *one = find(c, kind, scope ? scope : "");
	if (one)
		return one;
	one = xcalloc(1, sizeof(*one));
	*one = (struct collection){ .kind = kind,
		                    .scope = scope ? xstrdup(scope) : NULL,
		                    .entries = map_new(entry_free) };
	vec_push(&c->collections, one);
	return one;
}

static void note(changes_t *changes, const struct collection *in, const struct entry *e,
                 bool edited)
{
	vec_push(changes, ((struct change){ in->kind, xstrdup(e->cluster), edited }));
}

static char *id_of(const json_t *object)
{
	return xasprintf("%s/%s", data_text(object, "metadata.namespace"),
	                 data_text(object, "metadata.name"));
}

static struct entry *new_entry(const struct collection *in, const json_t *object)
{
	struct entry *e = xcalloc(1, sizeof(*e));
	_cleanup_json_ json_t *slim = json_deep_copy(object);
	json_object_del(data_get(slim, "metadata"), "managedFields");
	json_object_del(data_get(slim, "metadata"), "annotations");
	e->text = data_json_text(slim);
	e->cluster = xasprintf("%s/%s", data_text(object, "metadata.namespace"),
	                       data_text(object, "spec.cluster"));
	e->version = observe_version_of(object);
	e->round = in->round;
	/* Deletion raises the generation too. */
	e->edition = str_hash(str_of(data_text(object, "metadata.uid")),
	                      (uint64_t)data_get_int(object, "metadata.generation", 0));
	return e;
}

static void put(struct collection *in, const json_t *object, changes_t *changes)
{
	autofree char *id = id_of(object);
	struct entry *old = map_get(in->entries, id);
	uint64_t version = observe_version_of(object);
	/* A new listing overrides a higher version, which etcd may have lost in a restore. */
	if (old &&
	    (version == old->version || (version < old->version && old->round == in->round))) {
		old->round = in->round;
		return;
	}
	struct entry *e = new_entry(in, object);
	if (old && strcmp(old->cluster, e->cluster) != 0)
		note(changes, in, old, true);
	note(changes, in, e, !old || old->edition != e->edition);
	map_put(in->entries, id, e);
}

static void drop(struct collection *in, const json_t *object, changes_t *changes)
{
	autofree char *id = id_of(object);
	const struct entry *old = map_get(in->entries, id);
	if (!old || observe_version_of(object) < old->version)
		return;
	note(changes, in, old, true);
	map_del(in->entries, id);
}

static void sweep(struct collection *in, changes_t *changes)
{
	_cleanup_json_ json_t *gone = json_array();
	const char *id;
	void *value;
	for (size_t at = 0; map_next(in->entries, &at, &id, &value);) {
		if (((struct entry *)value)->round == in->round)
			continue;
		note(changes, in, value, true);
		json_array_append_new(gone, json_string(id));
	}
	DATA_EACH(one, gone)
		map_del(in->entries, json_string_value(one));
}

/* A reconciliation needs several kinds, so this concerns the resources of all kinds in the scope. */
static void set_listed(struct observe_resources *c, struct collection *in, bool listed,
                       changes_t *changes)
{
	const char *id;
	void *value;
	if (in->listed == listed)
		return;
	in->listed = listed;
	for (size_t i = 0; i < c->collections.n; i++) {
		const struct collection *other = c->collections.v[i];
		if (!str_eq(str_of(other->scope), str_of(in->scope)))
			continue;
		for (size_t at = 0; map_next(other->entries, &at, &id, &value);)
			note(changes, other, value, true);
	}
}

static void unlock_and_notify(struct observe_resources *c, changes_t *changes)
{
	pthread_mutex_unlock(&c->lock);
	for (size_t i = 0; i < changes->n; i++) {
		c->changed(c->arg, changes->v[i].kind, changes->v[i].cluster, changes->v[i].edited);
		free(changes->v[i].cluster);
	}
	vec_free(changes);
}

/* ---- changes ---- */
void observe_resources_event(struct observe_resources *c, const struct kube_kind *kind,
                             const char *scope, enum kube_change change, const json_t *object)
{
	changes_t changes = { 0 };
	pthread_mutex_lock(&c->lock);
	struct collection *in = find_or_add(c, kind, scope);
	if (change == KUBE_LIST_BEGIN) {
		in->round++;
	} else if (change == KUBE_LIST_END) {
		sweep(in, &changes);
		set_listed(c, in, true, &changes);
	} else {
		(change == KUBE_PUT ? put : drop)(in, object, &changes);
	}
	unlock_and_notify(c, &changes);
}

void observe_resources_unlisted(struct observe_resources *c, const struct kube_kind *kind,
                                const char *scope)
{
	changes_t changes = { 0 };
	pthread_mutex_lock(&c->lock);
	set_listed(c, find_or_add(c, kind, scope), false, &changes);
	unlock_and_notify(c, &changes);
}

/* Only a creation adds an entry: the response to a patch may arrive after the event of the deletion. */
static void wrote(struct observe_resources *c, const json_t *response, bool created)
{
	changes_t changes = { 0 };
	autofree char *id = id_of(response);
	pthread_mutex_lock(&c->lock);
	struct collection *in = find(c, observe_resource_ref(response).kind, id);
	const struct entry *old = in ? map_get(in->entries, id) : NULL;
	if (old ? old->version < observe_version_of(response) : in && created)
		put(in, response, &changes);
	unlock_and_notify(c, &changes);
}

void observe_resources_created(struct observe_resources *c, const json_t *response)
{
	wrote(c, response, true);
}

void observe_resources_patched(struct observe_resources *c, const json_t *response)
{
	wrote(c, response, false);
}

void observe_resources_deleted(struct observe_resources *c, const json_t *resource)
{
	changes_t changes = { 0 };
	autofree char *id = id_of(resource);
	pthread_mutex_lock(&c->lock);
	struct collection *in = find(c, observe_resource_ref(resource).kind, id);
	struct entry *e = in ? map_get(in->entries, id) : NULL;
	if (e && e->text && e->version == observe_version_of(resource)) {
		free(TAKE_PTR(e->text));
		note(&changes, in, e, true);
	}
	unlock_and_notify(c, &changes);
}

/* ---- reading ---- */
static int oldest_first(const void *left, const void *right)
{
	const json_t *a = *(json_t *const *)left, *b = *(json_t *const *)right;
	int by_age = strcmp(data_text(a, "metadata.creationTimestamp"),
	                    data_text(b, "metadata.creationTimestamp"));
	return by_age ? by_age
	              : strcmp(data_text(a, "metadata.name"), data_text(b, "metadata.name"));
}

static const struct entry *next_of(const struct collection *in, const char *cluster, size_t *at)
{
	const char *id;
	void *value;
	while (in && map_next(in->entries, at, &id, &value)) {
		const struct entry *e = value;
		if (e->text && strcmp(e->cluster, cluster) == 0)
			return e;
	}
	return NULL;
}

json_t *observe_resources_of(struct observe_resources *c, const struct kube_kind *kind,
                             const char *cluster)
{
	_cleanup_json_ json_t *texts = json_array();
	const struct entry *e;
	pthread_mutex_lock(&c->lock);
	const struct collection *in = find(c, kind, cluster);
	bool listed = in && in->listed;
	for (size_t at = 0; listed && (e = next_of(in, cluster, &at));)
		json_array_append_new(texts, json_string_nocheck(e->text));
	pthread_mutex_unlock(&c->lock);
	if (!listed)
		return NULL;
	size_t n = json_array_size(texts);
	autofree json_t **parsed = (json_t **)xcalloc(n + 1, sizeof(json_t *));
	DATA_EACH(text, texts)
		(void)data_json_parse(data_str(text), &parsed[text_at], NULL);
	qsort((void *)parsed, n, sizeof(json_t *), oldest_first);
	json_t *all = json_array();
	for (size_t i = 0; i < n; i++)
		json_array_append_new(all, parsed[i]);
	return all;
}

bool observe_resources_exist(struct observe_resources *c, const struct kube_kind *kind,
                             const char *cluster)
{
	size_t at = 0;
	pthread_mutex_lock(&c->lock);
	bool exist = next_of(find(c, kind, cluster), cluster, &at) != NULL;
	pthread_mutex_unlock(&c->lock);
	return exist;
}
