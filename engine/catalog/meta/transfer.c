/* ALTER SYSTEM TRANSFER LEADER: asked of whoever leads, until the named one does. */
#include <errno.h>

#include "engine/catalog/meta/forward.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/meta/quorum_priv.h"
#include "engine/common/sqlerr.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

enum { TRANSFER_MS = 10000, ASK_EVERY_MS = 1000, LOOK_MS = 10 };

int meta_transfer_requested(struct meta *m, const json_t *p, json_t **ret_r, struct err *err)
{
	(void)ret_r;
	if (!m->quorum)
		return err_set(err, -EAGAIN, "this front end is starting");
	meta_quorum_push(m->quorum,
	                 (struct quorum_item){ .task = QUORUM_HAND_OVER,
	                                       .heir = (uint64_t)data_get_int(p, "to", 0) });
	return 0;
}

static int find_heir(struct meta *m, const char *host, int port, struct meta_frontend *ret,
                     struct err *err)
{
	autofree struct meta_frontend *all = xcalloc(META_FRONTENDS_MAX, sizeof(*all));
	size_t n = meta_frontends_seen(m, all);
	for (size_t i = 0; i < n; i++) {
		if (strcmp(all[i].host, host) != 0 || all[i].edit_log_port != port)
			continue;
		*ret = all[i];
		if (ret->leader || (ret->voter && ret->alive))
			return 0;
		return err_set(err, SQL_ERR(1064), "frontend [%s:%d] cannot lead: it %s", host,
		               port, ret->voter ? "does not answer" : "has no vote");
	}
	return err_set(err, SQL_ERR(1064), "frontend does not exist [%s:%d]", host, port);
}

int meta_transfer_leader(struct meta *m, const char *host, int edit_log_port, struct err *err)
{
	struct meta_frontend heir = { 0 }, leader = { 0 };
	int rc = find_heir(m, host, edit_log_port, &heir, err);
	if (rc < 0 || heir.leader || !m->quorum)
		return rc;
	_cleanup_json_ json_t *p = json_pack("{s:I}", "to", (json_int_t)heir.id);
	struct deadline by = deadline_in(TRANSFER_MS), again = deadline_in(0);
	for (; !deadline_passed(by); clock_sleep_ms(LOOK_MS)) {
		struct err ignored = ERR_INIT; /* between two leaders nobody answers */
		if (meta_leader(m, &leader) && leader.id == heir.id)
			return 0;
		if (!deadline_passed(again))
			continue;
		again = deadline_in(ASK_EVERY_MS);
		if (meta_leads(m))
			(void)meta_transfer_requested(m, p, NULL, &ignored);
		else
			(void)meta_ask_leader(m, "transfer", json_incref(p), META_ASK_AGAIN, again,
			                      NULL, &ignored);
	}
	return err_set(err, SQL_ERR(1105), "frontend [%s:%d] has not taken over in %d s", host,
	               edit_log_port, TRANSFER_MS / 1000);
}
