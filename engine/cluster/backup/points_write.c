/* Writes recovery points: the new files, then the point, and last the source's record, which commits it. */
#include <errno.h>

#include "engine/catalog/meta/readers.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/catalog/state/snapshot/transfer.h"
#include "engine/cluster/backup/points_priv.h"
#include "lib/base/log.h"
#include "lib/data/delta.h"
#include "lib/data/json.h"

enum { DELTAS_MAX = 240, FULL_PERIOD_MS = 3600 * 1000 };

int64_t backup_full_period_ms(int64_t retention_s)
{
	int64_t quarter = 1000 * retention_s / 4;
	return quarter < FULL_PERIOD_MS ? quarter : FULL_PERIOD_MS;
}

void backup_writer_release(struct backup_writer *w)
{
	free(w->text);
	json_decref(w->files);
	*w = (struct backup_writer){ .retention_s = w->retention_s };
}

/* An object has no checksum until it is uploaded. */
static void remember_files(struct backup_writer *w, const json_t *point)
{
	_cleanup_json_ json_t *pieces = backup_data_files(data_get(point, "tables"));
	json_decref(w->files);
	w->files = json_object();
	DATA_EACH(piece, pieces) {
		const char *dash = strchr(data_text(piece, "file"), '-');
		if (dash && data_get(piece, "crc"))
			json_object_set_new(w->files, dash + 1,
			                    json_pack("{s:O, s:O, s:O}", "file",
			                              data_get(piece, "file"), "crc",
			                              data_get(piece, "crc"), "bytes",
			                              data_get(piece, "bytes")));
	}
}

/* Continues after a point that another leader wrote. A damaged one must not stop the backup, so all files are uploaded again. */
static int resume(const struct backup_source *s, struct backup_writer *w, struct err *err)
{
	_cleanup_json_ json_t *history = NULL, *point = NULL;
	backup_writer_release(w);
	w->until = data_get_int(s->record, "until", 0);
	if (backup_source_history(s, &history, err) < 0)
		return err->code;
	if (s->record && backup_source_read(s, history, BACKUP_LATEST, &point, err) < 0) {
		if (err->code != -EBADMSG)
			return err->code;
		log_warn("continuous backup starts with a new copy: %s", err->msg);
	}
	remember_files(w, point);
	w->last = data_get_int(s->record, "last", 0);
	return 0;
}

static int forget_missing(const struct backup_source *s, struct backup_writer *w, struct err *err)
{
	autofree char *start = w->recheck ? xstrdup("")
	                                  : xasprintf(BACKUP_TS "-", (long long)w->last),
		      *prefix = xasprintf("%s%s", s->files, start);
	_cleanup_json_ json_t *inventory = json_object(), *identities = data_keys(w->files);
	if (backup_bucket_inventory(&s->bucket, prefix, inventory, err) < 0)
		return err->code;
	DATA_EACH(identity, identities) {
		const json_t *known = json_object_get(w->files, json_string_value(identity));
		if (str_starts(str_of(data_text(known, "file")), start) &&
		    !backup_source_has(s, inventory, known))
			(void)json_object_del(w->files, json_string_value(identity));
	}
	free(TAKE_PTR(w->text));
	w->recheck = w->interrupted = false;
	return 0;
}

static int upload(const struct backup_job *job, struct backup_writer *w, const json_t *point,
                  struct err *err)
{
	_cleanup_json_ json_t *pieces = backup_data_files(data_get(point, "tables")),
			      *present = json_object();
	DATA_EACH(piece, pieces) {
		_cleanup_json_ json_t *identity = backup_file_name(piece);
		json_t *known = json_object_get(w->files, json_string_value(identity));
		if (known) {
			json_object_update(piece, known);
			json_object_set_new(present, data_text(known, "file"), json_true());
		} else {
			json_object_set_new(piece, "file",
			                    json_sprintf(BACKUP_TS "-%s", (long long)w->last,
			                                 json_string_value(identity)));
		}
	}
	int rc = backup_upload(job, point, present, err);
	remember_files(w, point);
	w->interrupted = rc < 0;
	return rc;
}

static bool is_full_due(const struct backup_writer *w)
{
	return !w->text || w->deltas >= DELTAS_MAX ||
	       (w->deltas &&
	        clock_real_ms() - w->last_full >= backup_full_period_ms(w->retention_s));
}

static int add_point(const struct backup_job *job, const struct backup_source *s,
                     const char *source, struct backup_writer *w, struct err *err)
{
	_cleanup_(meta_reader_end) struct meta_reader reader = { 0 };
	_cleanup_json_ json_t *point = NULL;
	_cleanup_buf_ struct buf delta = BUF_INIT(JSON_TEXT_MAX);
	autofree char *text = NULL;
	int64_t began = clock_mono_ms(), index = meta_last_applied(job->meta);
	meta_reader_begin(job->meta, &reader);
	if (meta_export(job->meta, &point, err) < 0)
		return err->code;
	w->export_ms = clock_mono_ms() - began;
	/* Read after the export, so that a point has no commit later than its time. */
	long long now = clock_real_ms(), ts = now > w->until ? now : w->until + 1;
	json_object_update_new(
		point, json_pack("{s:s, s:s, s:I}", "data", s->data, "source", source, "ts", ts));
	bool full = is_full_due(w);
	autofree char *key = xasprintf("%s" BACKUP_TS "-" BACKUP_TS ".%s", s->points, ts,
	                               (long long)w->last, full ? "full" : "delta");
	if (upload(job, w, point, err) < 0 || backup_encode(job, point, &text, err) < 0 ||
	    data_delta_encode(str_of(full ? "" : w->text), str_of(text), &delta, err) < 0 ||
	    backup_bucket_put(&s->bucket, key, buf_str(&delta), err) < 0)
		return err->code;
	free(w->text);
	w->text = TAKE_PTR(text);
	w->last = ts;
	w->last_full = full ? ts : w->last_full;
	w->deltas = full ? 0 : w->deltas + 1;
	w->index = index;
	return 0;
}

static json_int_t later(int64_t a, int64_t b)
{
	return a > b ? a : b;
}

int backup_write_point(const struct backup_job *job, struct backup_writer *w, struct err *err)
{
	_cleanup_(backup_source_close) struct backup_source s = { 0 };
	autofree char *source = meta_lineage(job->meta), *text = NULL;
	int64_t began = clock_real_ms();
	if (backup_source_open(&job->repository, source, &s, err) < 0)
		return err->code;
	/* A cluster that may still be restored into must not become a source. */
	if (!s.record && meta_check_unused(job->meta, &(struct err)ERR_INIT) == 0) {
		w->until = began;
		return 0;
	}
	if ((w->last != data_get_int(s.record, "last", 0) && resume(&s, w, err) < 0) ||
	    ((w->recheck || w->interrupted) && forget_missing(&s, w, err) < 0))
		return err->code;
	if ((is_full_due(w) || w->index != meta_last_applied(job->meta)) &&
	    add_point(job, &s, source, w, err) < 0)
		return err->code;
	json_int_t until = later(later(began, w->until), w->last),
		   from = later(data_get_int(s.record, "from", w->last),
	                        until - 1000 * w->retention_s);
	_cleanup_json_ json_t *record =
		json_pack("{s:s, s:I, s:I, s:I, s:I, s:o}", "source", source, "from", from, "until",
	                  until, "last", (json_int_t)w->last, "retention_s",
	                  (json_int_t)w->retention_s, "ancestors", meta_ancestors(job->meta));
	if (backup_encode(job, record, &text, err) < 0 || job->go_on(job->arg, err) < 0 ||
	    backup_bucket_put(&s.bucket, s.record_key, str_of(text), err) < 0)
		return err->code;
	w->until = until;
	return 0;
}
