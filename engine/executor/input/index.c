#include "engine/executor/input/index.h"

#include "engine/executor/db/db.h"
#include "lib/data/json.h"

#define GROUP "122880" /* rows: DuckDB's row groups */
enum { RANGES_MAX = 64 };

static void table_of(struct buf *sql, const char *name, const char *column)
{
	autofree char *table = xasprintf("index:%s", column);
	(void)buf_addf(sql, "%s.main.", name);
	duck_ident(sql, table);
}

void duck_index_narrow(struct duck_session *s, const json_t *needles, const char *name,
                       struct buf *sql)
{
	const json_t *texts = json_object_get(needles, "texts");
	_cleanup_buf_ struct buf ask = BUF_INIT(DUCK_SQL_MAX), table = BUF_INIT(DUCK_SQL_MAX);
	struct err ignored = ERR_INIT;
	autofree char *found = NULL;
	size_t i;
	json_t *text;
	table_of(&table, name, data_get_str(needles, "column"));
	(void)buf_addf(&ask,
	               "SELECT CASE WHEN count(*) = 0 THEN 'false' WHEN count(*) > %d OR "
	               "2 * count(*) > (SELECT max(g) + 1 FROM %s) THEN '' ELSE "
	               "string_agg('rowid >= ' || g * " GROUP
	               " || ' AND rowid < ' || (g + 1) * " GROUP ", ' OR ') END FROM "
	               "(SELECT DISTINCT CAST(g AS BIGINT) AS g FROM %s WHERE h IN (",
	               RANGES_MAX, buf_cstr(&table), buf_cstr(&table));
	json_array_foreach(texts, i, text)
	{
		(void)buf_adds(&ask, i ? ", CAST(hash(" : "CAST(hash(");
		duck_literal(&ask, json_string_value(text));
		(void)buf_adds(&ask, ") >> 32 AS UINTEGER)");
	}
	(void)buf_adds(&ask, "))");
	if (duck_value(s, buf_cstr(&ask), &found, &ignored) == 0 && found && *found)
		(void)buf_addf(sql, " WHERE (%s)", found);
}
