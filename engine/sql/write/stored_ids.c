#include "engine/sql/write/stored_ids.h"

#include "engine/catalog/meta/ids.h"
#include "engine/sql/session/run.h"

int sql_skip_stored_ids(struct sql_session *s, const char *db, const char *name, const char *column,
                        struct sql_sink *client, struct err *err)
{
	struct meta *m = s->server->meta;
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	meta_rdlock(m);
	const struct meta_table *t = meta_table(m, db, name);
	const struct meta_column *counted = t && !column ? meta_auto_column(t) : NULL;
	int64_t table = t && t->rows && (column || counted) ? t->id : 0, held = 0;
	if (table)
		sql_add_name(&text, "SELECT coalesce(max(CAST(", counted ? counted->name : column);
	meta_rdunlock(m);
	if (!table)
		return 0;
	sql_add_name(&text, " AS BIGINT)), 0) FROM default_catalog.", db);
	sql_add_name(&text, ".", name);
	int rc = sql_run_count(s, buf_str(&text), client, &held, err);
	return rc < 0 ? rc : meta_raise_ids(m, table, held, err);
}
