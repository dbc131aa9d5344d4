#include "engine/executor/types/parquet.h"

#include "engine/common/types/parts.h"
#include "engine/common/types/names.h"

static char *stored_type(const char *type)
{
	_cleanup_types_parts_ struct types_parts p = types_split(type, NULL);
	if (p.shape == TYPES_LEAF)
		return xstrdup(types_kind_of(type) == TYPES_LARGEINT ? "VARCHAR" : type);
	for (size_t i = 0; i < p.of.n; i++)
		types_part_set(&p.of.v[i], stored_type(p.of.v[i].type));
	return types_join(&p);
}

void duck_parquet_select(struct buf *sql, const struct duck_columns *columns)
{
	bool any = false;
	(void)buf_adds(sql, "SELECT *");
	for (size_t i = 0; i < columns->n; i++) {
		_cleanup_buf_ struct buf type = BUF_INIT(DUCK_SQL_MAX);
		(void)xchg_type_name(&columns->v[i], &type);
		if (!types_holds(buf_cstr(&type), TYPES_LARGEINT))
			continue;
		autofree char *stored = stored_type(buf_cstr(&type));
		(void)buf_adds(sql, any ? ", CAST(" : " REPLACE (CAST(");
		duck_ident(sql, columns->v[i].name);
		(void)buf_addf(sql, " AS %s) AS ", stored);
		duck_ident(sql, columns->v[i].name);
		any = true;
	}
	(void)buf_adds(sql, any ? ")" : "");
}
