#include <errno.h>
#include <inttypes.h>

#include "engine/executor/runtime/load_priv.h"
#include "lib/data/json.h"

#define TABLE DUCK_LOAD_TABLE
#define BAD DUCK_LOAD_BAD

enum { TOLD_MAX = 1000 }; /* rows of one slice */

/* Of `value`, which is one of BAD's: the column's name, and the text. */
static void add_bad(const struct duck_load *l, const char *value, const char *between,
                    struct buf *sql)
{
	for (size_t c = 0; c < l->columns->n; c++) {
		(void)buf_addc(sql, c ? ',' : '[');
		duck_literal(sql, l->columns->v[c].name);
	}
	(void)buf_addf(
		sql,
		"][CAST(split_part(%s, ':', 1) AS INTEGER) + 1] %s substr(%s, strpos(%s, ':') + 1)",
		value, between, value, value);
}

/* Why a row is held back; NULL when it is not. */
static void add_reason(const struct duck_load *l, struct buf *sql)
{
	(void)buf_adds(sql, "CASE WHEN false THEN NULL");
	if (l->strict) {
		(void)buf_adds(sql, " WHEN " BAD " IS NOT NULL THEN 'column ' || ");
		add_bad(l, "split_part(" BAD ", chr(1), 1)",
		        "|| ': a value does not fit the type of its column: ' ||", sql);
	}
	for (size_t c = 0; c < l->columns->n; c++) {
		const char *name = l->columns->v[c].name;
		int64_t most = l->columns->max_bytes[c];
		autofree char *too_long = xasprintf(
			"column %s: the text is longer than %" PRId64 " bytes", name, most);
		autofree char *empty =
			xasprintf("column %s has no value and is not nullable", name);
		if (most) {
			(void)buf_adds(sql, " WHEN strlen(");
			duck_ident(sql, name);
			(void)buf_addf(sql, ") > %" PRId64 " THEN ", most);
			duck_literal(sql, too_long);
		}
		if (l->columns->nullable[c])
			continue;
		(void)buf_adds(sql, " WHEN ");
		duck_ident(sql, name);
		(void)buf_adds(sql, " IS NULL THEN ");
		duck_literal(sql, empty);
	}
	(void)buf_adds(sql, " END");
}

static int ask(const struct duck_load *l, const struct buf *sql, json_t **ret, struct err *err)
{
	autofree char *text = NULL;
	int rc = duck_value(&l->t->session, buf_cstr(sql), &text, err);
	return rc < 0 ? rc : data_json_parse(str_of(text ? text : "[]"), ret, err);
}

static int list_errors(const struct duck_load *l, bool rejects, const char *reason, json_t **ret,
                       struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_addf(
		&sql,
		"SELECT CAST(to_json(list(regexp_replace(left(why, 400), '[[:cntrl:]]', ' ', 'g') "
		"ORDER BY n))  AS VARCHAR) FROM (SELECT rowid + 1 AS n, %s || ' (row ' || (rowid + "
		"%" PRId64 ") || ')' AS why FROM " TABLE " WHERE %s IS NOT NULL",
		reason, data_get_int(l->options, "rows_before", 0) + 1, reason);
	if (rejects)
		(void)buf_addf(
			&sql,
			" UNION ALL SELECT line, 'line ' || (line + %" PRId64
			") || ': ' || min(error_message) "
			"|| '. Row: ' || trim(coalesce(min(csv_line), ''), chr(10) || chr(13)) "
			"FROM reject_errors GROUP BY line",
			data_get_int(l->options, "lines_before", 0));
	(void)buf_addf(&sql, " ORDER BY 1 LIMIT %d)", TOLD_MAX);
	return ask(l, &sql, ret, err);
}

static int list_unread(const struct duck_load *l, const char *loaded, json_t **ret, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_addf(
		&sql,
		"SELECT CAST(to_json(list(one)) AS VARCHAR) FROM (SELECT json_object('Column', c, "
		"'Count', count(*), 'FirstValue', arg_min(text, n), 'FirstRow', min(n) + %" PRId64
		") AS one FROM (SELECT n, ",
		data_get_int(l->options, "rows_before", 0) + 1);
	add_bad(l, "bad", "AS c,", &sql);
	(void)buf_addf(&sql,
	               " AS text FROM (SELECT rowid AS n, unnest(string_split(" BAD
	               ", chr(1))) AS bad FROM " TABLE " WHERE %s)) GROUP BY c ORDER BY c)",
	               loaded);
	return ask(l, &sql, ret, err);
}

/* In JSON a key that is spelled otherwise is no fault of any row. */
static int list_empty(const struct duck_load *l, json_t **ret, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_adds(&sql, "SELECT CAST(to_json(list_filter([NULL");
	DATA_EACH(c, json_object_get(l->input, "columns")) {
		if (json_object_get(c, "generated"))
			continue;
		(void)buf_adds(&sql, ", CASE count(");
		duck_ident(&sql, data_text(c, "name"));
		(void)buf_adds(&sql, ") WHEN 0 THEN ");
		duck_literal(&sql, data_text(c, "name"));
		(void)buf_adds(&sql, " END");
	}
	(void)buf_adds(&sql, "], lambda c: c IS NOT NULL)) AS VARCHAR) FROM " TABLE);
	return ask(l, &sql, ret, err);
}

int duck_load_judge(const struct duck_load *l, const char *where, struct buf *loaded,
                    struct err *err)
{
	_cleanup_buf_ struct buf reason = BUF_INIT(DUCK_SQL_MAX), sql = BUF_INIT(DUCK_SQL_MAX);
	_cleanup_json_ json_t *n = NULL, *errors = NULL, *unread = NULL, *empty = NULL;
	add_reason(l, &reason);
	(void)buf_addf(
		&sql,
		"SELECT CAST(json_object('read', count(*), 'held', count(why), 'unread', "
		"count(bad), "
		"'loaded', count(*) FILTER (why IS NULL AND chosen), 'rejected', %s) AS VARCHAR) "
		"FROM (SELECT %s, %s, " BAD " FROM " TABLE ") AS t(why, chosen, bad)",
		l->json || l->parquet ? "0" : "(SELECT count(DISTINCT line) FROM reject_errors)",
		buf_cstr(&reason), where);
	int rc = ask(l, &sql, &n, err);
	json_int_t rejected = data_get_int(n, "rejected", 0), held = data_get_int(n, "held", 0);
	json_int_t total = data_get_int(n, "read", 0) + rejected,
		   taken = data_get_int(n, "loaded", 0), filtered = rejected + held;
	autofree char *chosen =
		xasprintf("%s IS NULL AND %s", held ? buf_cstr(&reason) : "NULL", where);
	(void)buf_adds(loaded, chosen);
	if (rc == 0 && filtered)
		rc = list_errors(l, rejected > 0, buf_cstr(&reason), &errors, err);
	if (rc == 0 && !l->strict && data_get_int(n, "unread", 0))
		rc = list_unread(l, chosen, &unread, err);
	if (rc == 0 && l->json)
		rc = list_empty(l, &empty, err);
	if (rc < 0)
		return rc;
	json_decref(l->t->load);
	l->t->load = json_pack("{s:I, s:I, s:I, s:I, s:s, s:O*, s:O*, s:O*}", "total", total,
	                       "loaded", taken, "filtered", filtered, "unselected",
	                       total - taken - filtered, "first_error", data_text(errors, "0"),
	                       "errors", errors, "unread", unread, "empty", empty);
	if (filtered && (double)filtered / (double)(filtered + taken) >
	                        data_get_num(l->options, "max_filter_ratio", 0))
		return err_set(err, -EINVAL, "too many filtered rows: %lld of %lld; %s", filtered,
		               filtered + taken, data_text(errors, "0"));
	return 0;
}
