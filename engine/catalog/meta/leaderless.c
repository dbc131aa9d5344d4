/* How long this FE has been without a leader, and what it has missed meanwhile (state/frontends.h). */
#include <unistd.h>

#include "engine/catalog/meta/forward.h"
#include "engine/catalog/meta/quorum_priv.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"

static struct meta_quorum_view view_of(struct meta *m)
{
	struct meta_quorum *q = atomic_load(&m->quorum);
	struct meta_quorum_view v = { .leader = 1 }; /* one that is alone leads */
	if (q)
		meta_quorum_look(q, &v);
	return v;
}

static int64_t unled_ms(struct meta *m, bool noticed)
{
	struct meta_quorum_view v = view_of(m);
	/* An elected one that can store nothing, or whose followers cannot, never leads, and may be elected again and again.
	 * A stalled leader is not missed before it could have been replaced. */
	int64_t elected = v.unled_ms - (noticed ? m->config.election_timeout_ms : 0);
	int64_t none = (noticed ? v.leader_missed_ms : v.leader_heard_ms) + 1;
	return v.leader || elected > none ? elected : none;
}

int64_t meta_leaderless_ms(struct meta *m)
{
	return unled_ms(m, false);
}

int64_t meta_commit_index(struct meta *m)
{
	struct meta_quorum_view v = view_of(m);
	return (int64_t)v.commit;
}

bool meta_has_missed(struct meta *m, int64_t index)
{
	struct meta_quorum_view v = view_of(m);
	return !v.disk_failed && (int64_t)v.commit < index;
}

void meta_set_outlived(struct meta *m, bool outlived)
{
	struct err err = ERR_INIT;
	autofree char *path = xasprintf("%s/outlived", m->config.dir);
	if (fd_exists(path) == outlived)
		return;
	if (outlived ? fd_write_file(path, "", 0, 0600, &err) < 0 : unlink(path) < 0)
		log_warn("could not %s %s", outlived ? "write" : "remove", path);
}

bool meta_is_outlived(struct meta *m)
{
	autofree char *path = xasprintf("%s/outlived", m->config.dir);
	return fd_exists(path);
}

bool meta_has_waited_out(struct meta *m)
{
	return unled_ms(m, true) > META_PATIENCE_MS;
}
