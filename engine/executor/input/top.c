/* Top-N of a large input with late materialization: the key alone is read first, and bounds the rows whose other columns are
 * read. DuckDB does so for one table, but not for an input of many files. */
#include "engine/executor/input/input.h"
#include "engine/executor/scan/source.h"
#include "lib/data/json.h"

#define SMALL_BYTES ((uint64_t)8 * 1024 * 1024)

/* The key of the last row that is wanted, as text; NULL if NULLs are among the rows, or there are too few. */
static int last_key(struct duck_task *t, const json_t *top, struct str scan, char **ret,
                    struct err *err)
{
	bool down = data_get_bool(top, "descending", false);
	long long rows = data_get_int(top, "rows", 0);
	autofree char *sql =
		xasprintf("SELECT CASE WHEN count(k) = %lld THEN CAST(%s(k) AS VARCHAR) END FROM "
	                  "(SELECT %s AS k "
	                  "FROM %.*s ORDER BY 1 %s NULLS %s LIMIT %lld) AS b",
	                  rows, down ? "min" : "max", data_text(top, "key"), STR_ARG(scan),
	                  down ? "DESC" : "ASC",
	                  data_get_bool(top, "nulls_first", false) ? "FIRST" : "LAST", rows);
	return duck_value(&t->session, sql, ret, err);
}

int duck_top(struct duck_task *t, struct err *err)
{
	const json_t *top = json_object_get(t->form, "top");
	bool scans = false;
	for (size_t i = 0; i < t->sources.n; i++)
		scans |= t->sources.v[i]->rows > 0;
	/* DuckDB handles one file well, and so does the scan of segments; exchange files have no index for a filter. */
	if (!top || t->attached.n == 1 || t->tokens.n || scans || t->input_bytes < SMALL_BYTES)
		return 0;
	const json_t *parts =
		json_object_get(json_object_get(t->form, "inputs"), data_text(top, "input"));
	const json_t *end = json_object_get(parts, "end");
	_cleanup_json_ json_t *span = json_pack("[O,O]", data_get(parts, "from.0"),
	                                        end ? end : data_get(parts, "from.1"));
	struct str scan = duck_fragment_part(t, span);
	autofree char *key = NULL;
	int rc = scan.len ? last_key(t, top, scan, &key, err) : 0;
	if (rc < 0 || !key)
		return rc;
	_cleanup_buf_ struct buf bound = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_addf(&bound, " %s %s %s ", end ? "AND" : "WHERE", data_text(top, "key"),
	               data_get_bool(top, "descending", false) ? ">=" : "<=");
	duck_literal(&bound, key);
	if (bound.overflow)
		return 0;
	duck_fragment_replace(t, (struct str){ scan.p + scan.len, 0 }, buf_cstr(&bound));
	return duck_fragment_write(t, err);
}
