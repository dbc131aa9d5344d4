/* Finds and reads recovery points. */
#include <errno.h>

#include "engine/catalog/state/external.h"
#include "engine/catalog/state/snapshot/transfer.h"
#include "engine/cluster/backup/points_priv.h"
#include "lib/data/delta.h"
#include "lib/data/json.h"

enum { RECORD_MAX = 64 * 1024, READ_TRIES = 5 };

static int read_record(const struct backup_bucket *b, const char *key, json_t **ret,
                       struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(RECORD_MAX);
	_cleanup_json_ json_t *r = NULL;
	int rc = -ESTALE; /* its writer replaced it during the read */
	for (int i = 0; rc == -ESTALE && i < READ_TRIES; i++)
		rc = backup_bucket_get(b, key, &text, err);
	if (rc < 0 || backup_decode(buf_str(&text), &r, err) < 0)
		return err_wrap(err, "%s cannot be read", key);
	if (!data_is(r, "source", strrchr(key, '/') + 1))
		return err_set(err, -EBADMSG, "%s describes another source", key);
	*ret = TAKE_PTR(r);
	return 0;
}

int backup_source_open(const struct backup_place *repository, const char *name,
                       struct backup_source *ret, struct err *err)
{
	_cleanup_json_ json_t *keys = NULL;
	int rc = backup_bucket_open(repository, &ret->bucket, err);
	const char *prefix = ret->bucket.prefix;
	ret->data = xasprintf("%s.continuous", name);
	ret->record_key = xasprintf("%ssources/%s", prefix, name);
	ret->points = xasprintf("%spoints/%s/", prefix, name);
	ret->files = xasprintf("%sfiles/%s/", prefix, ret->data);
	/* Only a listing tells a missing record from a failure to read it. */
	if (rc < 0 || (rc = backup_bucket_list(&ret->bucket, ret->record_key, &keys, err)) < 0)
		return rc;
	return data_has(keys, ret->record_key)
	               ? read_record(&ret->bucket, ret->record_key, &ret->record, err)
	               : 0;
}

void backup_source_close(struct backup_source *s)
{
	backup_bucket_close(&s->bucket);
	free(s->data);
	free(s->record_key);
	free(s->points);
	free(s->files);
	json_decref(s->record);
}

int backup_sources(const struct backup_place *repository, json_t **ret, struct err *err)
{
	_cleanup_(backup_bucket_close) struct backup_bucket b = { 0 };
	_cleanup_json_ json_t *keys = NULL, *all = json_array();
	int rc = backup_bucket_open(repository, &b, err);
	autofree char *folder = xasprintf("%ssources/", b.prefix);
	if (rc < 0 || (rc = backup_bucket_list(&b, folder, &keys, err)) < 0)
		return rc;
	DATA_EACH(key, keys) {
		json_t *record = NULL;
		if (!str_starts(data_str(key), folder) || str_ends(data_str(key), "/"))
			continue;
		if (read_record(&b, json_string_value(key), &record, err) == 0)
			json_array_append_new(all, record);
		else if (err->code != -ENOENT) /* it has expired meanwhile */
			return err->code;
	}
	*ret = TAKE_PTR(all);
	return 0;
}

/* With past_gaps, a missing point is an entry without a key, and the chain continues at the point before it. That may be an abandoned
 * one, which can be restored but must not guide expiry. */
static int list_history(const struct backup_source *s, bool past_gaps, json_t **ret,
                        struct err *err)
{
	_cleanup_json_ json_t *keys = NULL;
	if (backup_bucket_list(&s->bucket, s->points, &keys, err) < 0)
		return err->code;
	long long wanted = data_get_int(s->record, "last", 0);
	*ret = json_array();
	for (size_t i = json_array_size(keys); i-- > 0;) {
		struct str key = data_str(json_array_get(keys, i));
		long long ts = str_starts(key, s->points)
		                       ? strtoll(key.p + strlen(s->points), NULL, 10)
		                       : 0;
		if (past_gaps && ts > 0 && ts < wanted) {
			json_array_append_new(*ret, json_pack("{s:I}", "ts", wanted));
			wanted = ts;
		}
		autofree char *start = xasprintf("%s" BACKUP_TS "-", s->points, wanted);
		if (!str_starts(key, start))
			continue;
		json_array_append_new(*ret, json_pack("{s:I, s:s, s:b}", "ts", wanted, "key", key.p,
		                                      "full", str_ends(key, ".full")));
		wanted = strtoll(key.p + strlen(start), NULL, 10);
	}
	return 0;
}

int backup_source_history(const struct backup_source *s, json_t **ret, struct err *err)
{
	return list_history(s, false, ret, err);
}

size_t backup_history_find(const json_t *history, int64_t time, bool full)
{
	DATA_EACH(point, history)
		if (data_get_int(point, "ts", 0) <= time &&
		    (!full || data_get_bool(point, "full", false)))
			return point_at;
	return json_array_size(history);
}

int backup_source_read(const struct backup_source *s, const json_t *history, int64_t time,
                       json_t **ret, struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(JSON_TEXT_MAX);
	size_t full = backup_history_find(history, time, true),
	       wanted = backup_history_find(history, time, false);
	for (size_t i = wanted; i <= full; i++)
		if (!data_get(json_array_get(history, i), "key"))
			return err_set(err, -EBADMSG, "A recovery point is missing under %s",
			               s->points);
	for (size_t i = full + 1; i-- > wanted;) {
		const char *key = data_text(json_array_get(history, i), "key");
		_cleanup_buf_ struct buf delta = BUF_INIT(JSON_TEXT_MAX), base = text;
		text = (struct buf)BUF_INIT(JSON_TEXT_MAX);
		if (backup_bucket_get(&s->bucket, key, &delta, err) < 0 ||
		    data_delta_decode(buf_str(&base), buf_str(&delta), &text, err) < 0)
			return err_wrap(err, "Recovery point %s cannot be read", key);
	}
	return backup_decode(buf_str(&text), ret, err) < 0
	               ? err_wrap(err, "The recovery point cannot be read")
	               : 0;
}

bool backup_source_has(const struct backup_source *s, const json_t *inventory, const json_t *piece)
{
	autofree char *key = xasprintf("%s%s", s->files, data_text(piece, "file"));
	return json_equal(data_get(json_object_get(inventory, key), "bytes"),
	                  data_get(piece, "bytes"));
}

static int refuse(const json_t *sources, const char *why, struct err *err)
{
	_cleanup_buf_ struct buf ranges = BUF_INIT(ERR_MSG_MAX);
	DATA_EACH(one, sources) {
		char from[CLOCK_RFC3339_MAX], until[CLOCK_RFC3339_MAX];
		clock_rfc3339(data_get_int(one, "from", 0), from);
		clock_rfc3339(data_get_int(one, "until", 0), until);
		(void)buf_addf(&ranges, "; source %s has %s to %s", data_text(one, "source"), from,
		               until);
	}
	return err_set(err, -ERANGE, "%s%s", why,
	               ranges.len ? buf_cstr(&ranges) : "; the repository has no recovery points");
}

static bool qualifies(const json_t *record, int64_t time, const char *source)
{
	return (!source || data_is(record, "source", source)) &&
	       data_get_int(record, "from", 0) <= time &&
	       (time == BACKUP_LATEST || time <= data_get_int(record, "until", 0));
}

/* A cluster that awaits its restore may take scheduled snapshots, which must not count as the latest. */
static bool is_of_used_cluster(const json_t *snapshot)
{
	DATA_EACH(entry, data_get(snapshot, "catalog"))
		if (data_is(entry, "k", "db") || data_is(entry, "k", "load") ||
		    data_is(entry, "kind", META_CATALOG))
			return true;
	return false;
}

static json_t *record_of(json_t *sources, const json_t *snapshot)
{
	DATA_EACH(one, sources)
		if (data_is(one, "source", backup_source_of(snapshot)))
			return one;
	json_t *record =
		json_pack("{s:s, s:[]}", "source", backup_source_of(snapshot), "ancestors");
	DATA_EACH(entry, data_get(snapshot, "catalog"))
		if (data_is(entry, "kind", META_ANCESTOR))
			json_array_append(data_get(record, "ancestors"), data_get(entry, "name"));
	json_array_append_new(sources, record);
	return record;
}

static const json_t *find_newest(const json_t *sources, int64_t time, const char *source)
{
	const json_t *newest = NULL;
	DATA_EACH(one, sources)
		if (qualifies(one, time, source) &&
		    data_get_int(one, "until", 0) > data_get_int(newest, "until", 0))
			newest = one;
	return newest;
}

/* Extends the sources by their cluster snapshots. Sets *ret if the newest backup of `source`, or of any, is a snapshot. */
static int add_snapshots(const struct backup_job *job, json_t *sources, const char *source,
                         json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *all = NULL;
	if (backup_snapshots_by_age(&job->repository, &all, err) < 0)
		return err->code;
	DATA_EACH(one, all) {
		_cleanup_json_ json_t *snapshot = NULL;
		int64_t ts = data_get_int(one, "ts", 0);
		bool newer =
			ts > data_get_int(find_newest(sources, BACKUP_LATEST, source), "until", 0);
		if (source && !newer)
			break;
		if (backup_read_listed(job, one, &snapshot, err) < 0 && newer)
			return err->code;
		if (!is_of_used_cluster(snapshot))
			continue;
		json_t *record = record_of(sources, snapshot);
		if (ts < data_get_int(record, "from", INT64_MAX))
			json_object_set_new(record, "from", json_integer(ts));
		if (ts > data_get_int(record, "until", 0))
			json_object_set_new(record, "until", json_integer(ts));
		if (newer && qualifies(record, BACKUP_LATEST, source)) {
			json_object_set_new(snapshot, "ts", json_integer(ts));
			*ret = TAKE_PTR(snapshot);
		}
	}
	return 0;
}

int backup_read_as_of(const struct backup_job *job, int64_t time, const char *source, json_t **ret,
                      struct err *err)
{
	static const char several[] = "Several clusters have written to the repository, so the "
				      "restore must name its source";
	_cleanup_(backup_source_close) struct backup_source s = { 0 };
	_cleanup_json_ json_t *all = NULL, *named = NULL, *history = NULL;
	if (backup_sources(&job->repository, &all, err) < 0 ||
	    (time == BACKUP_LATEST && add_snapshots(job, all, source, &named, err) < 0))
		return err->code;
	const json_t *newest = find_newest(all, time, source);
	/* Only a cluster that was restored from another, after the other's end, supersedes it. */
	DATA_EACH(one, all)
		if (one != newest && qualifies(one, time, source) &&
		    (!data_has(data_get(newest, "ancestors"), data_text(one, "source")) ||
		     data_get_int(one, "until", 0) >= data_get_int(newest, "from", 0)))
			return refuse(all, several, err);
	if (named) {
		*ret = TAKE_PTR(named);
		return 0;
	}
	if (!newest)
		return refuse(all,
		              time == BACKUP_LATEST
		                      ? "No recovery point or cluster snapshot was found"
		                      : "The time is outside the retained range",
		              err);
	if (backup_source_open(&job->repository, data_text(newest, "source"), &s, err) < 0 ||
	    list_history(&s, true, &history, err) < 0)
		return err->code;
	if (backup_source_read(&s, history, time, ret, err) < 0)
		return err->code;
	(void)json_object_set(*ret, "until", data_get(s.record, "until"));
	return 0;
}
