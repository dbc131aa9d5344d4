#include "engine/catalog/meta/copy.h"

#include <dirent.h>
#include <errno.h>

#include "engine/catalog/log/log.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/meta/checkpoint.h"
#include "engine/catalog/meta/quorum_priv.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { IDS_SKIPPED = 10 * 1000 * 1000 };

int meta_copy(struct meta *m, struct buf *out, int64_t *ret_index, uint64_t *ret_generation,
              struct err *err)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(META_COPY_MAX);
	struct meta_position at;
	int rc = meta_checkpoint_encode(m, &bytes, &at, err);
	if (rc < 0)
		return rc;
	*ret_index = (int64_t)at.index;
	*ret_generation = meta_generation_of(at.term);
	return meta_log_snapshot_encode((uint64_t)*ret_index, (struct str){ bytes.p, bytes.len },
	                                out, err);
}

static int add_record(void *out, const struct meta_log_record *r, struct err *err)
{
	meta_log_encode(META_LOG_TERMS, r, out);
	return ((struct buf *)out)->overflow ? err_set(err, -E2BIG, "too many log records") : 0;
}

int meta_copy_log(struct meta *m, int64_t after, struct buf *out, int64_t *ret_index,
                  struct err *err)
{
	char header[META_LOG_SEGMENT_HEADER];
	meta_log_segment_header(META_LOG_TERMS, header);
	(void)buf_add(out, header, sizeof(header));
	*ret_index = meta_last_applied(m);
	return meta_log_read_after(m->log, (uint64_t)after, (uint64_t)*ret_index,
	                           &(struct meta_log_replay){ .entry = add_record, .arg = out },
	                           err);
}

static int replay(struct meta_state *s, struct str log, uint64_t *index, struct err *err)
{
	struct meta_log_reader reader;
	struct meta_log_record r;
	int rc;
	meta_log_reader_init(&reader, log, false);
	while ((rc = meta_log_reader_next(&reader, &r, err)) == META_LOG_RECORD) {
		if (r.index <= *index)
			continue;
		if (r.index != *index + 1)
			return err_set(err, -EBADMSG, "record %llu is missing",
			               (unsigned long long)*index + 1);
		if (meta_apply_record(s, r.bytes, err) < 0)
			return err->code;
		s->applied = (int64_t)(*index = r.index);
	}
	return rc;
}

bool meta_has_catalog(const char *dir)
{
	static const char *const names[] = { META_LOG_SEGMENT, META_LOG_SNAPSHOT, "quorum" };
	bool found = false;
	DIR *d = opendir(dir);
	for (struct dirent *e = d ? readdir(d) : NULL; e; e = readdir(d))
		for (size_t i = 0; i < ARRAY_LEN(names); i++)
			found = found || str_starts(str_of(e->d_name), names[i]);
	if (d)
		closedir(d);
	return found;
}

/* The only front end, whose disk begins now. */
static json_t *alone(const struct meta_config *c, uint64_t before)
{
	struct meta_frontend *f = xcalloc(1, sizeof(*f));
	*f = meta_frontend_of(c);
	f->id = (int64_t)meta_raft_state_new_id();
	json_t *j = meta_frontends_encode(meta_generation_next(before), f, 1);
	free(f);
	return j;
}

int meta_restore(const struct meta_config *config, struct str copy, const struct str *logs,
                 size_t n_logs, struct err *err)
{
	struct meta_state state;
	struct str bytes = { 0 };
	uint64_t index = 0;
	_cleanup_buf_ struct buf text = BUF_INIT(META_COPY_MAX), file = BUF_INIT(META_COPY_MAX);
	int rc = meta_log_snapshot_index(copy, &index, err);
	if (rc == 0)
		rc = meta_log_snapshot_check(copy, index, &bytes, err);
	if (rc < 0)
		return rc;
	meta_state_init(&state);
	rc = meta_snapshot_decode(bytes, &state, err);
	for (size_t i = 0; rc == 0 && i < n_logs; i++)
		if (replay(&state, logs[i], &index, err) < 0)
			rc = err_wrap(
				err,
				"could not apply the incremental copies after record %llu; move "
				"them away to restore the catalog as it was then",
				(unsigned long long)index);
	if (rc == 0) {
		uint64_t term = (uint64_t)data_get_int(state.quorum, "term", 0);
		json_decref(state.quorum);
		state.quorum = alone(config, term);
		state.next_id += IDS_SKIPPED;
		state.next_txn += IDS_SKIPPED;
		meta_snapshot_encode(&state, &text);
		rc = meta_log_snapshot_encode(index, (struct str){ text.p, text.len }, &file, err);
	}
	meta_state_free(&state);
	if (rc < 0)
		return rc;
	autofree char *path = xasprintf("%s/" META_LOG_SNAPSHOT "%020llu", config->dir,
	                                (unsigned long long)index);
	return fd_write_file(path, file.p, file.len, 0600, err);
}
