/* INSERT INTO FILES(): a query's rows as Parquet files in a bucket, for other programs. */
#include <string.h>

#include "engine/sql/query/query_priv.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/session_priv.h"
#include "lib/data/json.h"

enum { ROWS_PER_FILE = 5 * 1000 * 1000 };

static int shape(struct plan_query *q, void *arg, struct err *err)
{
	const json_t *columns = arg;
	size_t n = json_array_size(columns);
	autofree struct plan_target *targets = xcalloc(n + 1, sizeof(*targets));
	(void)err;
	for (size_t i = 0; i < n; i++)
		targets[i] = (struct plan_target){
			.name = data_get_str(json_array_get(columns, i), "name"),
			.type = data_get_str(json_array_get(columns, i), "type"),
			.from = (int)i,
		};
	plan_cast_columns(q, targets, n, false);
	return 0;
}

static int run(const struct sql_query_context *cx, struct str query, json_t *columns,
               json_t *output, uint64_t *ret_rows, struct err *err)
{
	__attribute__((cleanup(sql_query_free))) struct sql_query q = { .cx = cx, .err = err };
	_cleanup_json_ json_t *answer = NULL;
	q.shape = shape;
	q.shape_arg = columns;
	q.output = output;
	int rc = sql_query_normalise(&q, query);
	if (rc < 0)
		return rc;
	sql_query_watch(&q, query, "FILES");
	rc = sql_query_execute(&q, query, cx->query_id, &answer, NULL);
	*ret_rows = rc == 0 ? (uint64_t)data_get_int(answer, "rows", 0) : 0;
	return sql_query_watched(&q, rc);
}

int sql_unload(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
               struct err *err)
{
	const struct sql_query_context cx = sql_session_context(s);

	_cleanup_json_ json_t *s3 = NULL, *columns = NULL;
	const char *key = NULL;
	uint64_t rows = 0;
	int rc = sql_files_target(&cx, st->files, &s3, &key, err);
	if (rc == 0 && strpbrk(key, "*?["))
		rc = err_set(err, SQL_ERR(1064), "INSERT INTO FILES() takes a folder: %.200s", key);
	if (rc == 0)
		rc = sql_query_describe(&cx, st->query, NULL, NULL, &columns, NULL, err);
	if (rc < 0)
		return rc;
	bool folder = key[strlen(key) - 1] == '/';
	autofree char *prefix = xasprintf("%s%sdata_", key, folder ? "" : "/");
	_cleanup_json_ json_t *output =
		json_pack("{s:s, s:I, s:O, s:[], s:O, s:s, s:i}", "kind", "objects", "table",
	                  (json_int_t)0, "columns", columns, "distribution", "s3", s3, "prefix",
	                  prefix, "rows_per_object", ROWS_PER_FILE);
	rc = run(&cx, st->query, columns, output, &rows, err);
	return rc < 0 ? rc : sink->ok(sink, rows, NULL, err);
}
