/* The volume claim templates of an existing StatefulSet are immutable, except for expansion. Impossible changes to storageVolumes
 * are omitted and reported by their CR field, and the rest of the edit is applied. */
#include <string.h>

#include "lib/data/json.h"
#include "lib/data/quantity.h"
#include "operator/plan/step_priv.h"

#define REASON "FixedField"
#define STORAGE "spec.resources.requests.storage"

static const char *const spec_of[MODEL_ROLES] = { "spec.starRocksFeSpec", "spec.starRocksBeSpec",
	                                          "spec.starRocksCnSpec" };

enum { GROW_AGAIN_MS = 61000 }; /* a little after what was refused is forgotten (verbs.c) */

struct storage {
	struct step *s;
	enum model_role role;
	const json_t *live; /* the set */
	bool refused;
};

static int64_t bytes_of(const char *text)
{
	int64_t bytes = -1;
	return text && data_quantity(str_of(text), &bytes, NULL) == 0 ? bytes : -1;
}

static const char *name_of(const json_t *claim)
{
	return data_get_str(claim, "metadata.name");
}

const json_t *step_claim(const json_t *set, const char *name)
{
	size_t i;
	const json_t *c;
	json_array_foreach(data_get(set, "spec.volumeClaimTemplates"), i, c)
	{
		if (name && name_of(c) && strcmp(name_of(c), name) == 0)
			return c;
	}
	return NULL;
}

/* ---- one volume that stays ---- */
static void keep_class(struct storage *st, json_t *v, const json_t *claim)
{
	const char *class = data_get_str(v, "storageClassName");
	const char *old = data_get_str(claim, "spec.storageClassName");
	if ((!class && !old) || (class && old && strcmp(class, old) == 0))
		return;
	step_trouble(st->s, REASON,
	             "%s.storageVolumes: volume %s has the storageClassName %s and cannot get "
	             "%s; put the old one back",
	             spec_of[st->role], name_of(claim), old ? old : "(none)",
	             class ? class : "(none)");
	st->refused = true;
	if (old)
		json_object_set_new(v, "storageClassName", json_string(old));
	else
		json_object_del(v, "storageClassName");
}

/* Why the storage did not grow when that was tried; NULL: it was not, or not to this size. */
static const char *refusal(const struct storage *st, const char *volume, const char *size)
{
	autofree char *key = xasprintf("%s/%s", data_get_str(st->live, "metadata.name"), volume);
	const json_t *r = json_object_get(json_object_get(st->s->world, "ungrown"), key);
	const char *tried = data_get_str(r, "size");
	return tried && strcmp(tried, size) == 0 ? data_get_str(r, "why") : NULL;
}

static void keep_size(struct storage *st, json_t *v, const json_t *claim)
{
	const char *size = data_get_str(v, "storageSize"), *old = data_get_str(claim, STORAGE);
	int64_t shall = bytes_of(size), was = bytes_of(old);
	const char *why = shall > was ? refusal(st, name_of(claim), size) : NULL;
	if (was < 0 || shall == was || (shall > was && !why))
		return;
	if (why)
		step_requeue(st->s, GROW_AGAIN_MS);
	if (why)
		step_trouble(st->s, "VolumeGrowthRefused",
		             "%s.storageVolumes: volume %s has %s and cannot grow to %s; put "
		             "the old size back, or let its StorageClass grow "
		             "(allowVolumeExpansion): %s",
		             spec_of[st->role], name_of(claim), old, size, why);
	else
		step_trouble(st->s, "VolumeShrinkRefused",
		             "%s.storageVolumes: volume %s has %s and cannot shrink to %s; put "
		             "the size back, or move the data to new nodes",
		             spec_of[st->role], name_of(claim), old, size ? size : "(none)");
	st->refused = true;
	json_object_set_new(v, "storageSize", json_string(old));
}

/* ---- volumes that come and go ---- */
static const json_t *named(const json_t *list, const char *name, size_t *ret_at)
{
	size_t i;
	const json_t *x;
	json_array_foreach((json_t *)(uintptr_t)list, i, x)
	{
		const char *n = data_get_str(x, "name");
		*ret_at = i;
		if (n && name && strcmp(n, name) == 0)
			return x;
	}
	return NULL;
}

/* How the pods have it, as an entry of storageVolumes; NULL: they have it by default, or not at all. */
static json_t *as_it_is(const struct storage *st, const char *name)
{
	size_t at = 0, i;
	const json_t *c, *mount = NULL;
	const json_t *volume = named(data_get(st->live, "spec.template.spec.volumes"), name, &at);
	const json_t *claim = step_claim(st->live, name);
	const json_t *host = json_object_get(volume, "hostPath");
	size_t role = strlen(MODEL_ROLE_NAME[st->role]);
	bool by_default = strncmp(name, MODEL_ROLE_NAME[st->role], role) == 0;
	json_array_foreach(data_get(st->live, "spec.template.spec.containers"), i, c)
	{
		const char *of = data_get_str(c, "name");
		if (of && strcmp(of, MODEL_ROLE_NAME[st->role]) == 0)
			mount = named(json_object_get(c, "volumeMounts"), name, &at);
	}
	if (!mount || (!claim && !host && (by_default || !json_object_get(volume, "emptyDir"))))
		return NULL;
	json_t *v = json_pack("{s:s, s:s*, s:s*}", "name", name, "mountPath",
	                      data_get_str(mount, "mountPath"), "subPath",
	                      data_get_str(mount, "subPath"));
	const char *class = claim  ? data_get_str(claim, "spec.storageClassName")
	                    : host ? "hostPath"
	                           : "emptyDir";
	if (class)
		json_object_set_new(v, "storageClassName", json_string(class));
	if (data_get_str(claim, STORAGE))
		json_object_set_new(v, "storageSize", json_string(data_get_str(claim, STORAGE)));
	if (host)
		json_object_set(v, "hostPath", (json_t *)(uintptr_t)host);
	return v;
}

static json_t *instead_of_new(struct storage *st, const char *name)
{
	step_trouble(st->s, REASON,
	             "%s.storageVolumes: nodes that exist cannot get the volume %s, since the "
	             "claims of a StatefulSet are fixed; take it out again (storageClassName "
	             "emptyDir or hostPath can be added)",
	             spec_of[st->role], name);
	st->refused = true;
	return as_it_is(st, name);
}

/* Claims that the CR no longer names, in the places that they had. */
static void put_back(struct storage *st, json_t *list)
{
	size_t i, at = 0;
	const json_t *c;
	json_array_foreach(data_get(st->live, "spec.volumeClaimTemplates"), i, c)
	{
		const json_t *there = named(list, name_of(c), &at);
		if (there && render_is_claim(there))
			continue;
		step_trouble(st->s, REASON,
		             "%s.storageVolumes: the volume %s cannot be taken from nodes that "
		             "exist, since the claims of a StatefulSet are fixed; put it back",
		             spec_of[st->role], name_of(c));
		st->refused = true;
		json_t *v = as_it_is(st, name_of(c));
		if (there)
			json_array_remove(list, at);
		(void)named(data_get(st->live, "spec.template.spec.volumes"), name_of(c), &at);
		if (v)
			json_array_insert_new(
				list, at < json_array_size(list) ? at : json_array_size(list), v);
	}
}

json_t *step_storage(struct step *s, enum model_role role, const json_t *live, const json_t *wanted)
{
	struct storage st = { .s = s, .role = role, .live = live };
	json_t *list = json_array();
	size_t i;
	const json_t *v;
	json_array_foreach((json_t *)(uintptr_t)wanted, i, v)
	{
		const json_t *claim = step_claim(live, data_get_str(v, "name"));
		json_t *one = render_is_claim(v) && !claim
		                      ? instead_of_new(&st, data_get_str(v, "name"))
		                      : json_copy((json_t *)(uintptr_t)v);
		if (claim && render_is_claim(v)) {
			keep_class(&st, one, claim);
			keep_size(&st, one, claim);
		}
		if (one)
			json_array_append_new(list, one);
	}
	put_back(&st, list);
	s->change.storage_refused = st.refused;
	return list;
}

/* The server takes another order of the same claims for a change. */
void step_order_claims(const json_t *live, json_t *desired)
{
	json_t *ordered = json_array();
	size_t i;
	const json_t *c;
	json_array_foreach(data_get(live, "spec.volumeClaimTemplates"), i, c)
	{
		const json_t *d = step_claim(desired, name_of(c));
		if (d)
			json_array_append(ordered, (json_t *)(uintptr_t)d);
	}
	if (json_array_size(ordered) ==
	            json_array_size(data_get(desired, "spec.volumeClaimTemplates")) &&
	    json_array_size(ordered) > 0)
		json_object_set(json_object_get(desired, "spec"), "volumeClaimTemplates", ordered);
	json_decref(ordered);
}
