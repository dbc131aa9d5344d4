#include "engine/executor/output/stage.h"

#include <errno.h>
#include <inttypes.h>

#include "engine/common/exec/row_checks.h"
#include "engine/executor/lake/lake.h"
#include "engine/executor/input/merge.h"
#include "engine/executor/output/partition.h"
#include "engine/executor/db/ids.h"
#include "lib/data/json.h"

#define PART "\"__roost_part\""

/* Appends the fragment's column i, cast to the target's type. A NULL in a NOT NULL column fails the statement. */
static void target_value(const struct duck_columns *columns, size_t i, struct buf *sql)
{
	char source[32];
	(void)snprintf(source, sizeof(source), "c%zu", i);
	if (columns->nullable[i]) {
		duck_cast(sql, &columns->v[i], source);
		return;
	}
	_cleanup_buf_ struct buf text = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_addf(&text, "Column '%s' cannot be null", columns->v[i].name);
	(void)buf_addf(sql, "CASE WHEN %s IS NULL THEN error(", source);
	duck_literal(sql, buf_cstr(&text));
	(void)buf_adds(sql, ") ELSE ");
	duck_cast(sql, &columns->v[i], source);
	(void)buf_adds(sql, " END");
}

/* Appends a SELECT of the target's columns from the fragment, matched by position. */
static void plain_select(struct duck_task *t, const json_t *output,
                         const struct duck_columns *columns, struct buf *sql)
{
	(void)buf_adds(sql, "SELECT ");
	for (size_t i = 0; i < columns->n; i++) {
		(void)buf_adds(sql, i ? ", " : "");
		_cleanup_buf_ struct buf value = BUF_INIT(DUCK_SQL_MAX);
		target_value(columns, i, &value);
		duck_ids_watch(t, json_array_get(json_object_get(output, "columns"), i),
		               buf_cstr(&value), sql);
		(void)buf_adds(sql, " AS ");
		duck_ident(sql, columns->v[i].name);
	}
	(void)buf_addf(sql, " FROM (%s\n) AS f(", t->fragment);
	for (size_t i = 0; i < columns->n; i++)
		(void)buf_addf(sql, "%sc%zu", i ? ", " : "", i);
	(void)buf_addc(sql, ')');
}

bool duck_stage_generated(const json_t *described, const struct duck_columns *columns,
                          struct buf *sql)
{
	bool any = false;
	DATA_EACH(c, described) {
		const char *value = data_get_str(c, "generated.sql");
		if (!value)
			continue;
		(void)buf_adds(sql, any ? ", " : "SELECT * REPLACE (");
		duck_cast(sql, &columns->v[c_at], value);
		(void)buf_adds(sql, " AS ");
		duck_ident(sql, columns->v[c_at].name);
		any = true;
	}
	(void)buf_adds(sql, any ? ") FROM " : "");
	return any;
}

/* Appends plain_select() with the values of generated columns. */
static void whole_select(struct duck_task *t, const json_t *output,
                         const struct duck_columns *columns, struct buf *sql)
{
	bool any = duck_stage_generated(json_object_get(output, "columns"), columns, sql);
	(void)buf_adds(sql, any ? "(" : "");
	plain_select(t, output, columns, sql);
	(void)buf_adds(sql, any ? ")" : "");
}

/* Appends whole_select() with the row checks. They are select items, since a filter could be moved to rows that are not written. */
static void checked_select(const struct duck_stage *s, struct buf *sql)
{
	const json_t *checks = exec_row_checks(s->output);
	if (!checks) {
		whole_select(s->t, s->output, s->columns, sql);
		return;
	}
	(void)buf_adds(sql, "SELECT * REPLACE (CASE");
	DATA_EACH(check, checks) {
		(void)buf_addf(sql, " WHEN CAST((%s) AS BOOLEAN) IS NOT TRUE THEN error(",
		               data_text(check, "sql"));
		duck_literal(sql, data_text(check, "message"));
		(void)buf_addc(sql, ')');
	}
	(void)buf_adds(sql, " ELSE ");
	duck_ident(sql, s->columns->v[0].name);
	(void)buf_adds(sql, " END AS ");
	duck_ident(sql, s->columns->v[0].name);
	(void)buf_adds(sql, ") FROM (");
	whole_select(s->t, s->output, s->columns, sql);
	(void)buf_addc(sql, ')');
}

/* Appends checked_select(), and merges rows with equal keys if the table's model requires it. */
void duck_stage_rows(const struct duck_stage *s, struct buf *sql)
{
	const json_t *merge = data_get(s->output, "merge");
	if (!merge || data_get_bool(merge, "unique", false)) {
		checked_select(s, sql);
		return;
	}
	_cleanup_buf_ struct buf rows = BUF_INIT(DUCK_SQL_MAX);
	checked_select(s, &rows);
	duck_merge_write(sql, s->columns, merge, buf_cstr(&rows));
}

/* Appends the arguments of RPC_BUCKET_HASH. No reader computes the buckets of a random distribution, so its columns need not become text. */
static int add_keys(const struct duck_columns *columns, const json_t *names, struct buf *sql,
                    struct err *err)
{
	for (size_t i = 0; !json_array_size(names) && i < columns->n; i++) {
		(void)buf_adds(sql, i ? ", " : "");
		duck_ident(sql, columns->v[i].name);
	}
	DATA_EACH(given, names) {
		const char *name = json_is_string(given) ? json_string_value(given) : "";
		const size_t at = duck_columns_find(columns, name);
		if (at == columns->n)
			return err_set(err, -EINVAL, "output: no column %s", name);
		(void)buf_adds(sql, given_at ? ", CAST(" : "CAST(");
		duck_ident(sql, columns->v[at].name);
		(void)buf_adds(sql, " AS VARCHAR)");
	}
	return 0;
}

int duck_stage_select(const struct duck_stage *s, int64_t buckets, struct buf *sql, struct err *err)
{
	const json_t *output = s->output;
	const struct duck_columns *columns = s->columns;
	_cleanup_buf_ struct buf keys = BUF_INIT(DUCK_SQL_MAX);
	int rc = add_keys(columns, data_get(output, "distribution"), &keys, err);
	if (rc < 0)
		return rc;
	(void)buf_addf(sql,
	               "SELECT *, "
	               "CAST(hash(%s) %% %" PRId64 " AS UINTEGER) AS \"__roost_bucket\", ",
	               buckets > 1 ? buf_cstr(&keys) : "0", buckets);
	const json_t *partitions = data_get(output, "partitions");
	if (partitions)
		rc = duck_part(sql, columns, partitions, err);
	else if (data_get(output, "lake"))
		duck_lake_part(sql, data_get(output, "lake"));
	else
		(void)buf_adds(sql, "CAST(NULL AS VARCHAR)");
	if (rc < 0)
		return rc;
	(void)buf_adds(sql, " AS " PART " FROM (");
	duck_stage_rows(s, sql);
	/* Rows without a partition fail the write, unless it asks to filter them out. */
	bool skips = data_get_bool(partitions, "skip_others", false);
	(void)buf_adds(sql, skips ? ") WHERE " : ")");
	if (skips && duck_part_exists(sql, columns, partitions, err) < 0)
		return err->code;
	return 0;
}
