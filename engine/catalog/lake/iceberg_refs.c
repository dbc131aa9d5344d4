#include "engine/catalog/lake/iceberg_refs.h"

#include "engine/catalog/lake/lake_priv.h"
#include "engine/catalog/lake/snapshots.h"
#include "engine/catalog/lake/turn.h"

#define MAIN "main"

enum { TAG_NAME_MAX = 256 };
enum { NOTHING_TO_DO = 1 };

struct move {
	const char *name;
	json_t *to; /* The new reference, or NULL to remove it. */
	/* The check runs before each attempt, with the reference as it is then. It may return NOTHING_TO_DO. */
	int (*check)(const struct move *m, const struct lake_table *now, const json_t *ref);
	bool optional, replace, only_back;
};

static int64_t id_of(const json_t *ref)
{
	return data_get_int(ref, "snapshot-id", -1);
}

/* Returns a new copy of the references. Older writers omit the main branch. */
static json_t *refs_of(const json_t *metadata)
{
	const json_int_t current = data_get_int(metadata, "current-snapshot-id", -1);
	json_t *refs = json_object();
	json_object_update(refs, json_object_get(metadata, "refs"));
	if (current != -1 && !json_object_get(refs, MAIN))
		json_object_set_new(
			refs, MAIN,
			json_pack("{s:I, s:s}", "snapshot-id", current, "type", "branch"));
	return refs;
}

static json_t *find_snapshot(const json_t *metadata, int64_t id)
{
	return data_find_int(json_object_get(metadata, "snapshots"), "snapshot-id", id);
}

/* == the commit ============================================================================================== */
static bool is_main(const struct move *m)
{
	return strcmp(m->name, MAIN) == 0;
}

static int publish(const struct move *m, const struct lake_table *now, const json_t *table)
{
	_cleanup_json_ json_t *next = json_copy((json_t *)now->metadata);
	json_t *refs = refs_of(next), *change = lake_request_new(next),
	       *old = json_object_get(refs, m->name), *ref = json_copy(m->to),
	       *update = json_pack("{s:s, s:s}", "action",
	                           ref ? "set-snapshot-ref" : "remove-snapshot-ref", "ref-name",
	                           m->name);
	const json_int_t time = lake_commit_time(next);
	lake_request_require_ref(change, m->name, json_object_get(old, "snapshot-id"));
	if (is_main(m)) {
		json_object_update_missing(ref, old); /* The branch keeps its retention. */
		json_object_set_new(next, "current-snapshot-id", json_integer(id_of(ref)));
		lake_add_to(next, "snapshot-log",
		            json_pack("{s:I, s:I}", "snapshot-id", (json_int_t)id_of(ref),
		                      "timestamp-ms", time));
	}
	json_object_update(update, ref);
	lake_request_update(change, update);
	if (ref)
		json_object_set_new(refs, m->name, ref);
	else
		json_object_del(refs, m->name);
	json_object_set_new(next, "refs", refs);
	return lake_publish(now, table, next, change, time);
}

/* Returns whether the table shows an attempt that was made on `base`. Others may have committed on top of a rollback since, and repeating it
 * would discard their rows. */
static bool is_applied(const struct move *m, const json_t *base, const json_t *metadata)
{
	const json_t *log = json_object_get(metadata, "snapshot-log"),
		     *before = json_object_get(base, "snapshot-log"),
		     *last = json_array_get(before, json_array_size(before) - 1),
		     *ref = json_object_get(json_object_get(metadata, "refs"), m->name);
	if (!is_main(m))
		return m->to ? json_equal(ref, m->to) : !ref;
	/* An expiry may have removed `last`, so earlier entries are also recognized by their time. */
	for (size_t i = json_array_size(log); i--;) {
		const json_t *entry = json_array_get(log, i);
		if (json_equal(entry, last))
			break;
		if (id_of(entry) == id_of(m->to))
			return data_get_int(entry, "timestamp-ms", 0) >
			       data_get_int(last, "timestamp-ms", 0);
	}
	return false;
}

static bool has_moved(const struct move *m, const json_t *base, const json_t *metadata)
{
	_cleanup_json_ json_t *then = refs_of(base), *now = refs_of(metadata);
	return id_of(json_object_get(then, m->name)) != id_of(json_object_get(now, m->name));
}

static int check(const struct move *m, const struct lake_table *now)
{
	_cleanup_json_ json_t *refs = refs_of(now->metadata);
	const int rc = m->check(m, now, json_object_get(refs, m->name));
	if (rc == 0 && m->to && !find_snapshot(now->metadata, id_of(m->to)))
		return err_set(now->m->err, -EINVAL, "it has no snapshot %lld",
		               (long long)id_of(m->to));
	return rc;
}

/* After any failure the table shows whether the commit has happened: even a conflict may be that of a repeated request with itself. */
static int repeat(const struct lake_table *t, const struct move *m)
{
	_cleanup_json_ json_t *base = NULL;
	struct err *err = t->m->err, last = ERR_INIT;
	for (unsigned attempt = 0, unknown = 0;; attempt++) {
		_cleanup_json_ json_t *table = NULL;
		struct lake_table now;
		int rc = lake_reload_view(t, &table, &now);
		if (rc == 0 && base && is_applied(m, base, now.metadata))
			return 0;
		if (rc == 0 && (attempt == LAKE_COMMIT_TRIES || unknown > 1 ||
		                (unknown && has_moved(m, base, now.metadata))))
			rc = err_set(err, -EBUSY, "%s", last.msg);
		if (rc == 0)
			rc = check(m, &now);
		if (rc < 0 && unknown)
			return err_set(err, -EINPROGRESS,
			               "it is not known whether the change was committed: %s",
			               err->msg);
		if (rc != 0)
			return rc < 0 ? rc : 0;
		json_decref(base);
		base = json_incref((json_t *)now.metadata);
		rc = publish(m, &now, table);
		if (rc == 0 || (!unknown && lake_commit_is_refused(rc)))
			return rc;
		last = *err;
		unknown += rc != -EEXIST;
		lake_commit_pause(attempt);
	}
}

static int commit(struct lake_table *t, const struct move *m)
{
	_cleanup_(lake_turn_end) struct lake_turn turn = lake_turn_for_refs(t);
	if (lake_take_write_keys(t) < 0)
		return t->m->err->code;
	const int rc = repeat(t, m);
	lake_forget(t->lake, t->id);
	lake_expire_aliases(t->lake, t->item);
	return rc;
}

/* == tags ==================================================================================================== */
static int check_no_branch(const struct move *m, const struct lake_table *now, const json_t *ref)
{
	return is_main(m) || (ref && !data_is(ref, "type", "tag"))
	               ? err_set(now->m->err, -EINVAL, "'%.256s' is a branch, not a tag", m->name)
	               : 0;
}

/* Rejects a tag that the next expiry would remove, together with the snapshot that it was meant to keep. */
static int check_retention(const struct move *m, const struct lake_table *now)
{
	const int64_t time = clock_real_ms(),
		      made = data_get_int(find_snapshot(now->metadata, id_of(m->to)),
	                                  "timestamp-ms", time),
		      age = data_get_int(m->to, "max-ref-age-ms",
	                                 lake_number(now, "history.expire.max-ref-age-ms", 0));
	if (age <= 0 || made >= time - age)
		return 0;
	return err_set(now->m->err, -EINVAL,
	               "tag '%s' would expire at once, because its retention counts from the "
	               "snapshot's commit; specify a longer RETAIN",
	               m->name);
}

static int check_create(const struct move *m, const struct lake_table *now, const json_t *ref)
{
	if (check_no_branch(m, now, ref) < 0)
		return -EINVAL;
	if (!ref || m->replace)
		return check_retention(m, now);
	return m->optional
	               ? NOTHING_TO_DO
	               : err_set(now->m->err, -EINVAL,
	                         "tag '%s' already exists; use CREATE OR REPLACE TAG to move it",
	                         m->name);
}

int lake_create_tag(struct lake_table *t, const struct lake_tag *tag)
{
	const json_int_t id = tag->snapshot ? tag->snapshot : id_of(t->snapshot);
	int64_t number = 0;
	if (!*tag->name || strlen(tag->name) > TAG_NAME_MAX)
		return err_set(t->m->err, -EINVAL, "a tag's name must have 1 to %d bytes",
		               TAG_NAME_MAX);
	if (str_to_i64(str_of(tag->name), &number) == 0 && find_snapshot(t->metadata, number))
		return err_set(t->m->err, -EINVAL, "a tag's name cannot be the ID of a snapshot");
	if (id == -1)
		return err_set(t->m->err, -EINVAL, "it has no snapshot to tag; write to it first");
	_cleanup_json_ json_t *ref =
		json_pack("{s:I, s:s, s:o*}", "snapshot-id", id, "type", "tag", "max-ref-age-ms",
	                  tag->retain_ms ? json_integer(tag->retain_ms) : NULL);
	return commit(t, &(struct move){ tag->name, ref, check_create,
	                                 .optional = tag->if_not_exists, .replace = tag->replace });
}

static int check_drop(const struct move *m, const struct lake_table *now, const json_t *ref)
{
	if (ref)
		return check_no_branch(m, now, ref);
	return m->optional ? NOTHING_TO_DO
	                   : err_set(now->m->err, -EINVAL, "it has no tag '%.256s'", m->name);
}

int lake_drop_tag(struct lake_table *t, const char *name, bool if_exists)
{
	return commit(t, &(struct move){ name, NULL, check_drop, .optional = if_exists });
}

/* == rollbacks =============================================================================================== */
static bool has_tag(const json_t *metadata, int64_t id)
{
	const char *name = NULL;
	json_t *ref = NULL;
	json_object_foreach(json_object_get(metadata, "refs"), name, ref)
	{
		if (data_is(ref, "type", "tag") && id_of(ref) == id)
			return true;
	}
	return false;
}

/* Once the snapshots after a tag have expired, nothing shows that it is an ancestor. */
static int check_rollback(const struct move *m, const struct lake_table *now, const json_t *ref)
{
	const int64_t id = id_of(m->to);
	if (id_of(ref) == id)
		return NOTHING_TO_DO;
	if (!m->only_back || has_tag(now->metadata, id) ||
	    lake_snapshots_is_ancestor(now->metadata, id, now->snapshot))
		return 0;
	return err_set(now->m->err, -EINVAL,
	               "snapshot %lld is not an ancestor of the current one; use "
	               "set_current_snapshot to make it current anyway",
	               (long long)id);
}

int lake_roll_back(struct lake_table *t, const struct lake_name *to, bool only_back)
{
	struct lake_table then = *t;
	then.fields = NULL;
	const int rc = lake_iceberg_open(&then, to);
	json_decref(then.fields);
	if (rc < 0)
		return rc;
	_cleanup_json_ json_t *ref = json_pack("{s:I, s:s}", "snapshot-id",
	                                       (json_int_t)id_of(then.snapshot), "type", "branch");
	return commit(t, &(struct move){ MAIN, ref, check_rollback, .only_back = only_back });
}
