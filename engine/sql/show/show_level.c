#include "engine/sql/show/show_level.h"

#include "engine/catalog/meta/upgrade.h"
#include "engine/catalog/state/level.h"
#include "engine/cluster/nodes/upgrade.h"
#include "engine/sql/session/offline.h"

enum { WAITING_MAX = 4096 };

int sql_show_feature_level(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                           struct err *err)
{
	struct meta *m = s->server->meta;
	_cleanup_buf_ struct buf waiting = BUF_INIT(WAITING_MAX);
	int level = meta_level(m), limit = FEATURE_LEVEL_SUPPORTED;
	(void)q;
	(void)err;
	if (level < limit) {
		limit = meta_upgrade_survey(m, &waiting).limit;
		(void)cluster_workers_level(s->server->cluster, &waiting);
	}
	sql_rows_init(rows, "Level:l,SupportedLevel:l,State,WaitingFor");
	sql_rows_addf(rows, "%d", level);
	sql_rows_addf(rows, "%d", FEATURE_LEVEL_SUPPORTED);
	sql_rows_add(rows, level == FEATURE_LEVEL_SUPPORTED ? "CURRENT"
	                   : limit <= level                 ? "HELD"
	                                                    : "WAITING");
	sql_rows_add(rows, buf_cstr(&waiting));
	return 0;
}

int sql_show_awaited_restore(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                             struct err *err)
{
	(void)q;
	(void)err;
	sql_rows_init(rows, "Awaited");
	sql_rows_add(rows, sql_is_offline(s->server->meta) ? "true" : "false");
	return 0;
}
