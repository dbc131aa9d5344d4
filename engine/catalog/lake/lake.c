#include <pthread.h>
#include <sys/param.h>

#include "engine/catalog/lake/iceberg_conflict.h"
#include "engine/catalog/lake/lake_priv.h"
#include "engine/catalog/metastore/jdbc.h"
#include "engine/catalog/lake/jdbc.h"

enum { LISTING_THREADS = 16, MANIFEST_THREADS = 128, NAMES_PER_REQUEST = 1000 };

int64_t lake_id(const struct lake_name *name)
{
	autofree char *all =
		xasprintf("%lld\n%s\n%s\n%s\n%lld", (long long)name->catalog, name->db, name->table,
	                  name->version ? name->version : "", (long long)name->at_ts);
	return (int64_t)(str_hash(str_of(all), 0) >> 2) | LAKE_ID;
}

int lake_open(struct lake *l, struct metastore *m, const struct lake_name *name,
              struct lake_table **ret)
{
	_cleanup_(lake_closep) struct lake_table *t = xcalloc(1, sizeof(*t));
	const char *inspected = m->kind == &metastore_jdbc ? NULL : strchr(name->table, '$');
	autofree char *table = inspected ? xstrndup(name->table, (size_t)(inspected - name->table))
	                                 : xstrdup(name->table);
	*t = (struct lake_table){
		.lake = l, .m = m, .catalog = name->catalog, .id = lake_id(name)
	};
	const struct lake_name base = { .catalog = name->catalog,
		                        .db = name->db,
		                        .table = table,
		                        .changed = name->changed,
		                        .began_us = name->began_us };
	if (name->pinned && name->pinned->id == lake_id(&base)) {
		t->item = name->pinned->item;
		t->item->users++;
		t->only = name->pinned->only;
	}
	int rc = t->item ? 0 : lake_get_table(t, &base);
	if (rc < 0)
		return rc;
	t->is = t->item->json;
	t->version = t->item->serial;
	t->age_ms = clock_mono_ms() - t->item->made_ms;
	t->metadata = json_object_get(t->is, "metadata");
	t->location = data_text(t->is, t->metadata ? "metadata.location" : "storage.location");
	t->warnings = json_array();
	if (data_get_str(t->is, "refusal"))
		return err_set(m->err, -EACCES, "%s", data_text(t->is, "refusal"));
	lake_take_keys(t);
	if (!t->metadata && (inspected || name->version || name->at_ts))
		return err_set(m->err, -ENOTSUP,
		               "only Iceberg tables have versions and metadata tables");
	if (m->kind == &metastore_jdbc)
		t->fields = json_deep_copy(json_object_get(t->is, "fields"));
	else if (data_get_bool(t->is, "view", false))
		rc = lake_view_open(t);
	else
		rc = t->metadata ? lake_iceberg_open(t, name) : lake_hive_open(t);
	if (rc == 0 && inspected)
		rc = lake_inspect(t, inspected + 1);
	if (rc == -ESTALE)
		lake_forget(l, lake_id(&base));
	if (rc == 0 && t->id != lake_id(&base))
		lake_link(l, t->id, lake_id(&base));
	if (rc == 0)
		*ret = TAKE_PTR(t);
	return rc;
}

void lake_close(struct lake_table *t)
{
	if (!t)
		return;
	lake_item_drop(t->item);
	lake_watch_free(t->watch);
	json_decref(t->fields);
	json_decref(t->rows);
	json_decref(t->view);
	json_decref(t->warnings);
	json_decref(t->names);
	free(t);
}

struct types_type lake_type(const json_t *field)
{
	bool alike = !json_object_get(field, "stored") || data_is(field, "stored", "TIMESTAMPTZ");
	return alike && !json_object_get(field, "unsupported") && !json_object_get(field, "padded")
	               ? types_parse(data_text(field, "type"))
	               : types_of(TYPES_UNKNOWN);
}

int lake_refuse_files(const struct lake_table *t)
{
	const size_t most = lake_limits(t->lake)->files;
	return err_set(t->m->err, -E2BIG,
	               "the query reads more than %zu files: filter by its partition columns%s",
	               most, most < LAKE_FILES_LARGE_MAX ? ", or give the FE more memory" : "");
}

int lake_add_object(const struct lake_table *t, struct str path, int64_t bytes, int64_t rows,
                    const char *etag, json_t *objects, json_t **ret_lake)
{
	struct str bucket, key;
	int rc = metastore_split(t->m, path, &bucket, &key);
	if (rc < 0)
		return rc;
	if (json_array_size(objects) == lake_limits(t->lake)->files)
		return lake_refuse_files(t);
	json_t *o = json_pack("{s:s%, s:s, s:I, s:I, s:{s:s%}}", "key", key.p, key.len, "etag",
	                      etag, "bytes", (json_int_t)bytes, "rows", (json_int_t)rows, "lake",
	                      "bucket", bucket.p, bucket.len);
	*ret_lake = json_object_get(o, "lake");
	if (json_array_append_new(objects, o) < 0 || bytes < 0 || bytes > S3_OBJECT_MAX ||
	    rows < 0 || rows > S3_OBJECT_MAX)
		return err_set(t->m->err, -EBADMSG,
		               "its metadata has a file with an impossible name or size");
	return 0;
}

int lake_files(struct lake_table *t, const struct lake_wanted *wanted, struct lake_files *ret)
{
	*ret = (struct lake_files){ .objects = json_array(),
		                    .prunes = xcalloc(json_array_size(t->fields), sizeof(bool)),
		                    .distinct =
		                            xcalloc(json_array_size(t->fields), sizeof(double)) };
	if (t->watch)
		lake_watch_remember(t->watch, &wanted->test);
	if (t->m->kind == &metastore_jdbc)
		return lake_jdbc_files(t, wanted, ret);
	if (!t->rows)
		return lake_explain_denial(t->m, t->is,
		                           t->metadata ? lake_iceberg_files(t, wanted, ret)
		                                       : lake_hive_files(t, wanted, ret));
	return json_array_append_new(ret->objects,
	                             json_pack("{s:s, s:s, s:i, s:I, s:{s:O}}", "key", "metadata",
	                                       "etag", "", "bytes", 1, "rows",
	                                       (json_int_t)json_array_size(t->rows), "lake", "rows",
	                                       t->rows));
}

void lake_files_clear(struct lake_files *f)
{
	json_decref(f->objects);
	json_decref(f->delete_lists);
	free(f->distinct);
	free(f->prunes);
	vec_free(&f->known);
}

/* == many at once ============================================================================================ */
struct all {
	const struct lake_table *t;
	const json_t *jobs;
	lake_maker make;
	struct lake_item **items;
	atomic_size_t next;
	atomic_bool failed;
	pthread_t asker;
};

static size_t names_in(const json_t *listing)
{
	size_t names = json_array_size(listing);
	DATA_EACH(partition, listing)
		names += json_array_size(json_object_get(partition, "files"));
	return names;
}

static struct lake_item *cached_item(struct lake *l, const json_t *job)
{
	return json_object_get(job, "once") ? NULL : lake_cache(l, data_text(job, "key"));
}

static int find_or_make(const struct all *a, struct metastore *m, const json_t *job,
                        struct lake_item **ret)
{
	const char *key = data_text(job, "key");
	int rc = lake_claim(a->t->lake, key, m);
	if (rc < 0)
		return rc;
	*ret = cached_item(a->t->lake, job);
	if (!*ret && (rc = a->make(m, job, *ret = lake_item_new(NULL))) == 0) {
		const bool cached = !json_object_get(job, "once");
		if (cached && (*ret)->avro) {
			lake_share_index(*ret, key);
			lake_keep_index(a->t->lake, *ret, false);
		} else if (cached) {
			lake_keep(a->t->lake, key, *ret);
		}
		if ((*ret)->job)
			a->t->item->requests += 1 + names_in((*ret)->json) / NAMES_PER_REQUEST;
	}
	lake_release(a->t->lake, key);
	return rc;
}

/* Only the asking thread may look at the client's connection. The others stop once any thread has failed. */
static bool should_stop(void *arg)
{
	const struct all *a = arg;
	const struct s3_wait *wait = &a->t->m->wait;
	return a->failed || (pthread_equal(pthread_self(), a->asker) && wait->should_stop &&
	                     wait->should_stop(wait->arg));
}

static void *work(void *arg)
{
	struct all *a = arg;
	struct metastore *of = a->t->m;
	struct err err = ERR_INIT;
	_cleanup_metastore_ struct metastore m = { .properties = of->properties,
		                                   .kind = of->kind,
		                                   .s3 = json_deep_copy(of->s3),
		                                   .wait = of->wait,
		                                   .err = &err };
	m.wait.should_stop = should_stop;
	m.wait.arg = a;
	for (size_t i; !a->failed && (i = a->next++) < json_array_size(a->jobs);) {
		const json_t *job = json_array_get(a->jobs, i);
		if (!a->items[i] && find_or_make(a, &m, job, &a->items[i]) < 0 &&
		    !atomic_exchange(&a->failed, true))
			*of->err = err;
	}
	return NULL;
}

static void await_thread(struct all *a, pthread_t thread)
{
	enum { STEP_MS = 100 };
	for (;;) {
		const struct timespec until = clock_timespec(clock_real_ms() + STEP_MS);
		if (pthread_timedjoin_np(thread, NULL, &until) != ETIMEDOUT)
			return;
		if (should_stop(a) && !atomic_exchange(&a->failed, true))
			(void)err_set(a->t->m->err, -ECANCELED, "cancelled");
	}
}

/* The threads mostly wait for the network, so their number does not follow the CPUs. */
static void work_on(struct all *a, size_t threads)
{
	pthread_t others[MANIFEST_THREADS];
	size_t started = 0;
	while (started + 1 < threads && pthread_create(&others[started], NULL, work, a) == 0)
		started++;
	if (threads)
		(void)work(a);
	for (size_t i = 0; i < started; i++)
		await_thread(a, others[i]);
}

/* Each query may have LISTING_THREADS. All queries share MANIFEST_THREADS slots for further ones. */
static atomic_size_t taken_slots;

struct threads {
	size_t n, slots;
};

/* A manifest may be ten times as large while it is parsed, so a thread for a large one takes several slots. */
static struct threads take_threads(const struct lake_table *t, size_t missing, int64_t largest)
{
	enum { BYTES_SHARE = 8 };
	const size_t fitting =
		lake_limits(t->lake)->index_bytes / BYTES_SHARE / (size_t)MAX(largest, 1);
	const size_t most = t->metadata ? MIN(fitting, MANIFEST_THREADS) : 0;
	struct threads got = { MIN(missing, LISTING_THREADS), 0 };
	for (size_t taken = taken_slots; got.n < MIN(missing, most);) {
		const size_t each = MANIFEST_THREADS / most;
		if (taken + each > MANIFEST_THREADS)
			break;
		if (atomic_compare_exchange_weak(&taken_slots, &taken, taken + each))
			got = (struct threads){ got.n + 1, got.slots + each };
	}
	return got;
}

int lake_get_all(const struct lake_table *t, const json_t *jobs, lake_maker make, lake_items *ret)
{
	size_t missing = 0;
	int64_t largest = 0;
	DATA_EACH(job, jobs) {
		struct lake_item *i = cached_item(t->lake, job);
		vec_push(ret, i);
		missing += !i;
		const int64_t bytes = i ? 0 : data_get_int(job, "bytes", 0);
		largest = MAX(largest, bytes < 0 ? METASTORE_BYTES_MAX : bytes);
	}
	struct all a = {
		.t = t, .jobs = jobs, .make = make, .items = ret->v, .asker = pthread_self()
	};
	const struct threads threads = take_threads(t, missing, largest);
	work_on(&a, threads.n);
	taken_slots -= threads.slots;
	const int64_t now = clock_mono_ms();
	DATA_EACH(job, a.failed ? NULL : jobs)
		ret->v[job_at]->asked_ms = data_get_int(job, "asked_ms", now);
	return a.failed ? t->m->err->code : 0;
}

void lake_items_clear(lake_items *all)
{
	for (size_t i = 0; i < all->n; i++)
		lake_item_drop(all->v[i]);
	vec_free(all);
}
