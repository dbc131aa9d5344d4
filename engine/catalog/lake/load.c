/* Loads a table from its metastore, or confirms that the cached one is current.
 *
 * An FE has one request in flight for a table. Its response, or its failure, serves every statement that began before it was sent. */
#include <assert.h>

#include "engine/catalog/lake/change.h"
#include "engine/catalog/lake/lake_priv.h"
#include "engine/catalog/lake/written.h"
#include "engine/catalog/metastore/jdbc.h"
#include "engine/common/rpc.h"
#include "engine/common/s3/lake_formation.h"

/* The time for confirming a cached table. It allows a second try after a request has stalled. */
enum { CONFIRM_MS = 15 * 1000 };

static char *key_of(int64_t id)
{
	return xasprintf("%lld", (long long)id);
}

static char *key_of_link(int64_t id)
{
	return xasprintf("link %lld", (long long)id);
}

void lake_link(struct lake *l, int64_t id, int64_t table)
{
	autofree char *key = key_of_link(id);
	_cleanup_(lake_item_dropp) struct lake_item *link = lake_item_new(json_integer(table));
	lake_keep(l, key, link);
}

/* Returns the key of the entry from which the table with this ID is opened. */
static char *key_of_entry(struct lake *l, int64_t id)
{
	autofree char *key = key_of_link(id);
	_cleanup_(lake_item_dropp) struct lake_item *link = lake_cache(l, key);
	return key_of(link ? json_integer_value(link->json) : id);
}

void lake_forget(struct lake *l, int64_t id)
{
	autofree char *key = key_of_entry(l, id);
	lake_keep(l, key, NULL);
}

/* A write needs credentials that last, so vended ones are requested again. */
void lake_forget_unless_confirmed(struct lake *l, const struct metastore *m, int64_t id)
{
	autofree char *key = key_of(id);
	_cleanup_(lake_item_dropp) struct lake_item *cached = lake_cache(l, key);
	if (!cached || !json_object_get(cached->json, "metadata") ||
	    json_object_get(cached->json, "s3") || lake_interval_ms(m))
		lake_forget(l, id);
}

static void take_keys(struct metastore *m, const json_t *table)
{
	const json_t *lent = json_object_get(table, "s3");
	if (!lent)
		return;
	json_decref(m->s3);
	m->s3 = json_deep_copy(lent);
}

int lake_explain_denial(struct metastore *m, const json_t *table, int rc)
{
	return rc == -EACCES && *data_text(table, "denied")
	               ? err_wrap(m->err, "%s", data_text(table, "denied"))
	               : rc;
}

/* A REST catalog sends the metadata itself. */
static bool identifies_file(const json_t *table)
{
	return json_object_get(table, "raw") || *data_text(table, "metadata_etag");
}

static int load_metadata(const struct lake_table *t, json_t *table)
{
	struct metastore *m = t->m;
	if (!json_object_get(table, "metadata_location"))
		return 0;
	if (t->lake && !json_object_get(table, "metadata"))
		lake_take_written(t, table);
	if (lake_iceberg_load(m, table) == 0)
		return 0;
	/* A missing metadata file must not be reported as a missing table. */
	return m->err->code = m->err->code == -ENOENT ? -ESTALE : m->err->code;
}

int lake_load(struct metastore *m, const char *db, const char *name, json_t **ret)
{
	_cleanup_json_ json_t *table = NULL;
	int rc = m->kind->table(m, db, name, &table);
	if (rc == 0)
		rc = load_metadata(&(struct lake_table){ .m = m }, table);
	if (rc == 0)
		*ret = TAKE_PTR(table);
	return rc;
}

/* A path alone proves nothing, since a recreated table may reuse it. The metastore's record or the file's ETag does. */
static bool has_same_file(const struct lake_item *old, json_t *table)
{
	json_t *metadata = old ? json_object_get(old->json, "metadata") : NULL;
	if (!metadata || json_object_get(table, "metadata") || !identifies_file(table))
		return false;
	_cleanup_json_ json_t *whole = json_copy(table);
	json_object_set(whole, "metadata", metadata);
	return json_equal(whole, old->json);
}

/* Vended credentials and the catalog's settings are still read every LAKE_FRESH_S. */
static bool may_probe(const struct metastore *m, const struct lake_item *old)
{
	return m->kind->probe && json_object_get(old->json, "metadata") && lake_fresh_ms(m) &&
	       (clock_mono_ms() - old->loaded_ms) / 1000 < LAKE_FRESH_S && !lake_interval_ms(m);
}

/* A file-system catalog needs three requests to find a version, but one to confirm it. Returns 0 or METASTORE_CHANGED. */
static int confirm_file(const struct lake_table *t)
{
	return t->item && *data_text(t->item->json, "metadata_etag") && may_probe(t->m, t->item)
	               ? t->m->kind->probe(t->m, t->item->json, &(uint64_t){ 0 })
	               : METASTORE_CHANGED;
}

int lake_load_again(const struct lake_table *t, json_t **ret)
{
	_cleanup_json_ json_t *table = NULL;
	int rc = confirm_file(t);
	if (rc == 0)
		*ret = json_copy(t->item->json);
	if (rc != METASTORE_CHANGED)
		return rc;
	rc = t->m->kind->table(t->m, data_text(t->is, "db"), data_text(t->is, "name"), &table);
	if (rc < 0)
		return rc;
	json_object_set_new(table, "catalog", json_integer(t->catalog));
	if (has_same_file(t->item, table))
		json_object_set(table, "metadata", json_object_get(t->item->json, "metadata"));
	else if ((rc = load_metadata(t, table)) < 0)
		return rc;
	*ret = TAKE_PTR(table);
	return 0;
}

static bool keys_last(const json_t *identity, int64_t until_ts)
{
	const int64_t ends = data_get_int(identity, "ends", INT64_MAX);
	return ends > until_ts && ends != INT64_MAX;
}

/* A REST catalog vends new keys with each response. An unchanged table keeps its old ones while they last, and so its version. */
static bool differs_only_in_keys(const struct metastore *m, const json_t *old, json_t *table)
{
	enum { SPARE_MS = 10 * 60 * 1000 };
	const int64_t until_ts = clock_real_ms() + lake_fresh_ms(m) + SPARE_MS;
	json_t *identity = data_get(old, "s3.identity");
	bool last =
		keys_last(identity, until_ts) && json_equal(json_object_get(identity, "renew"),
	                                                    data_get(table, "s3.identity.renew"));
	DATA_EACH(other, json_object_get(identity, "others"))
		last = last && keys_last(other, until_ts);
	if (!last)
		return false;
	_cleanup_json_ json_t *whole = json_copy(table),
			      *s3 = json_copy(json_object_get(table, "s3"));
	json_object_set(s3, "identity", identity);
	json_object_set(whole, "s3", s3);
	return json_equal(whole, old);
}

/* The files of a Hive table change without its record, so an unchanged record proves nothing about them. */
static bool has_commits(const json_t *table)
{
	return json_object_get(table, "metadata") || data_get_bool(table, "view", false);
}

static bool is_unchanged(const struct metastore *m, const json_t *old, json_t *table)
{
	return has_commits(table) &&
	       (json_equal(old, table) || differs_only_in_keys(m, old, table));
}

/* *ret stays NULL if a probe has confirmed `old`, which may be NULL. */
static int request(struct metastore *m, const char *db, const char *name, struct lake_item *old,
                   json_t **ret)
{
	const struct deadline by = m->wait.by;
	const bool confirms = old && old->properties;
	int rc = METASTORE_CHANGED;
	if (confirms)
		m->wait.by = deadline_min(by, deadline_in(CONFIRM_MS));
	if (confirms && may_probe(m, old)) {
		uint64_t digest = old->digest;
		rc = m->kind->probe(m, old->json, &digest);
		old->digest = digest;
		m->wait.by = by; /* The metastore is up, and new metadata may be large. */
	}
	if (rc == METASTORE_CHANGED)
		rc = m->kind->table(m, db, name, ret);
	m->wait.by = by;
	if (rc < 0 && rpc_lake_cause(rc) == RPC_CAUSE_UNAVAILABLE && m->kind != &metastore_jdbc &&
	    (!old || confirms) && !lake_interval_ms(m))
		return err_wrap(m->err, "could not get its current version, which each statement "
		                        "requires unless the catalog sets \"" LAKE_INTERVAL "\"");
	return rc;
}

/* Sets t->item to the loaded table, or to `old` if that is the same. */
static int take_table(struct lake_table *t, json_t *table, struct lake_item *old)
{
	json_object_set_new(table, "catalog", json_integer(t->catalog));
	const bool same_file = has_same_file(old, table);
	take_keys(t->m, table);
	int rc = s3_lake_formation_check(data_get(table, "s3.identity"), t->m->err);
	if (rc == 0 && !same_file)
		rc = load_metadata(t, table);
	if (rc < 0)
		return lake_explain_denial(t->m, table, rc);
	if (old && (same_file || is_unchanged(t->m, old->json, table))) {
		old->users++; /* The version stays, and so do cached plans and results. */
		t->item = old;
	} else {
		t->item = lake_item_new(json_incref(table));
		t->item->changed = old ? old->changed : 0;
		t->item->properties = has_commits(table) ? json_deep_copy(t->m->properties) : NULL;
	}
	t->item->loaded_ms = clock_mono_ms();
	return 0;
}

int lake_load_item(struct lake_table *t, const char *db, const char *name, struct lake_item *old)
{
	const int64_t sent_us = clock_mono_us(), sent_ms = clock_mono_ms();
	_cleanup_json_ json_t *table = NULL;
	int rc = request(t->m, db, name, old, &table);
	if (rc < 0 || (table && (rc = take_table(t, table, old)) < 0))
		return rc;
	if (!table) {
		assert(old);
		old->users++;
		t->item = old;
	}
	t->item->made_ms = sent_ms;
	t->item->until_ms =
		sent_ms + (t->item->properties ? lake_interval_ms : lake_fresh_ms)(t->m);
	t->item->sent_us = t->item->properties ? sent_us : 0;
	return 0;
}

void lake_take_keys(const struct lake_table *t)
{
	take_keys(t->m, t->item->json);
}

int lake_take_write_keys(const struct lake_table *t)
{
	json_t *identity = json_object_get(t->m->s3, "identity");
	lake_expire_aliases(t->lake, t->item);
	s3_lake_formation_allow_writes(identity);
	return s3_lake_formation_check(identity, t->m->err);
}

/* == sharing requests ======================================================================================== */
static bool is_fresh(const struct lake_item *i, int64_t began_us)
{
	return i->sent_us >= began_us || clock_mono_ms() < i->until_ms;
}

static bool serves(const struct lake_table *t, const struct lake_name *name, const char *key,
                   struct lake_item *i)
{
	return i && data_get_int(i->json, "catalog", 0) == name->catalog &&
	       data_is(i->json, "db", name->db) && data_is(i->json, "name", name->table) &&
	       (name->changed <= i->changed || !json_object_get(i->json, "metadata")) &&
	       (is_fresh(i, name->began_us) || lake_refresh_later(t, key, i));
}

static bool find(struct lake_table *t, const struct lake_name *name, const char *key)
{
	_cleanup_(lake_item_dropp) struct lake_item *cached = lake_cache(t->lake, key);
	if (!serves(t, name, key, cached))
		return false;
	lake_refresh_early(t, key, cached);
	t->item = TAKE_PTR(cached);
	return true;
}

static int load(struct lake_table *t, const struct lake_name *name, const char *key)
{
	_cleanup_(lake_item_dropp) struct lake_item *old = lake_cache(t->lake, key);
	const int64_t removals = lake_removals(t->lake);
	const int rc = lake_load_item(t, name->db, name->table, old);
	if (rc < 0)
		return rc;
	t->item->changed = name->changed;
	if (old && t->item == old) {
		old->refreshing = false; /* A failed refresh leaves the flag set. */
		return 0;
	}
	lake_keep(t->lake, key, t->item);
	/* With a refresh interval, the entry could hide a commit that this FE made during the request. */
	if (lake_removals(t->lake) != removals && t->item->until_ms > t->item->made_ms)
		lake_forget(t->lake, lake_id(name));
	return 0;
}

/* During an outage, the waiting statements would otherwise each retry in turn. */
static int load_or_share_failure(struct lake_table *t, const struct lake_name *name,
                                 const char *key)
{
	autofree char *of_failure = xasprintf("failed %s", key);
	_cleanup_(lake_item_dropp) struct lake_item *last = lake_cache(t->lake, of_failure);
	if (last && last->sent_us >= name->began_us)
		return err_set(t->m->err, (int)data_get_int(last->json, "code", 0), "%s",
		               data_text(last->json, "message"));
	const int64_t sent_us = clock_mono_us();
	const int rc = load(t, name, key);
	if (rc == 0 || rpc_lake_cause(rc) != RPC_CAUSE_UNAVAILABLE ||
	    deadline_passed(t->m->wait.by))
		return rc;
	_cleanup_(lake_item_dropp) struct lake_item *failure = lake_item_new(json_pack(
		"{s:i, s:o}", "code", rc, "message", data_json_string(t->m->err->msg, "?")));
	failure->sent_us = sent_us;
	lake_keep(t->lake, of_failure, failure);
	return rc;
}

int lake_get_table(struct lake_table *t, const struct lake_name *name)
{
	autofree char *key = key_of(lake_id(name));
	struct lake_name asked = *name;
	asked.began_us = name->began_us ? name->began_us : clock_mono_us();
	if (!lake_fresh_ms(t->m))
		return load(t, &asked, key);
	int rc = LAKE_UNCLAIMED;
	while (rc == LAKE_UNCLAIMED) {
		if (find(t, &asked, key))
			return 0;
		rc = lake_try_claim(t->lake, key, t->m);
	}
	if (rc < 0)
		return rc;
	rc = find(t, &asked, key) ? 0 : load_or_share_failure(t, &asked, key);
	lake_release(t->lake, key);
	return rc;
}

bool lake_is_fresh(struct lake *l, int64_t id, int64_t began_us)
{
	autofree char *key = key_of(id);
	_cleanup_(lake_item_dropp) struct lake_item *i = lake_cache(l, key);
	return i && is_fresh(i, began_us ? began_us : INT64_MAX);
}

bool lake_is_current(struct lake *l, int64_t id, int64_t version, int64_t began_us,
                     struct s3_wait wait)
{
	if (!l)
		return false;
	autofree char *key = key_of_entry(l, id);
	_cleanup_(lake_item_dropp) struct lake_item *i = lake_cache(l, key);
	if (!i || i->serial != version)
		return false;
	if (is_fresh(i, began_us ? began_us : INT64_MAX))
		return true;
	struct err ignored =
		ERR_INIT; /* The statement then opens the table, and reports the failure. */
	_cleanup_metastore_ struct metastore m = { .properties = i->properties,
		                                   .wait = wait,
		                                   .err = &ignored };
	const struct lake_name name = { .catalog = data_get_int(i->json, "catalog", 0),
		                        .db = data_text(i->json, "db"),
		                        .table = data_text(i->json, "name"),
		                        .changed = i->changed,
		                        .began_us = began_us };
	struct lake_table t = { .lake = l, .m = &m, .catalog = name.catalog };
	const bool current = i->properties && metastore_open(&m) == 0 &&
	                     lake_get_table(&t, &name) == 0 && t.item == i;
	lake_item_drop(t.item);
	return current;
}
