#include "engine/sql/session/show.h"

#include "engine/sql/query/external/lake.h"
#include "engine/sql/result/local_time.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/vars.h"
#include "engine/sql/show/sizes.h"
#include "lib/base/clock.h"

typedef int (*show_fn)(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err);
static const show_fn runs[] = {
#define X(name, words, follows) sql_show_##name,
	SQL_SHOWS(X)
#undef X
};

enum { NAME_COLUMN = 2 }; /* of SHOW MATERIALIZED VIEWS */

int sql_run_show(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                 struct err *err)
{
	const struct sql_show *q = &st->show;
	_cleanup_sql_rows_ struct sql_rows rows = { 0 };
	_cleanup_(sql_local_time_end) const struct data_zone outer =
		sql_local_time_begin(sql_session_text(s, "time_zone"));
	int rc = sql_lake_show(s, q, &rows, err);
	if (rc == SQL_NOT_MINE)
		rc = runs[q->kind](s, q, &rows, err);
	if (rc == 0 && q->like &&
	    runs[q->kind] != sql_show_functions) /* which matches names, not signatures */
		sql_rows_like(&rows, runs[q->kind] == sql_show_materialized_views ? NAME_COLUMN : 0,
		              q->like);
	if (rc == 0 && q->where)
		rc = sql_rows_filter(&rows, q->where, err);
	if (rc == 0 && q->order) {
		int column = sql_rows_column(&rows, str_of(q->order));
		if (column < 0)
			return err_set(err, SQL_ERR(1054),
			               "Unknown column '%.200s' in 'order clause'", q->order);
		sql_rows_sort(&rows, (size_t)column, q->descending);
	}
	if (rc == 0 && q->limit >= 0)
		sql_rows_limit(&rows, 0, q->limit);
	return rc < 0 ? rc : sql_rows_send(&rows, sink, err);
}

void sql_rows_add_bytes(struct sql_rows *rows, int64_t bytes)
{
	static const char *const units[] = { "B", "KB", "MB", "GB", "TB", "PB" };
	double v = (double)bytes;
	size_t u = 0;
	while (v >= 1024 && u + 1 < ARRAY_LEN(units)) {
		v /= 1024;
		u++;
	}
	sql_rows_addf(rows, "%.3f %s", v, units[u]);
}

void sql_rows_add_percent(struct sql_rows *rows, int64_t part, int64_t whole)
{
	sql_rows_addf(rows, "%.2f %%", whole > 0 ? 100.0 * (double)part / (double)whole : 0.0);
}

void sql_rows_add_sizes(struct sql_rows *rows, const struct meta_table *t)
{
	sql_rows_addf(rows, "%llu", (unsigned long long)(t ? t->rows : 0));
	sql_rows_addf(rows, "%llu", (unsigned long long)(t && t->rows ? t->bytes / t->rows : 0));
	sql_rows_addf(rows, "%llu", (unsigned long long)(t ? t->bytes : 0));
}
