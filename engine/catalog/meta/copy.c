#include "engine/catalog/meta/copy.h"

#include <dirent.h>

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

int meta_restore(const struct meta_config *config, struct str copy, struct err *err)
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
