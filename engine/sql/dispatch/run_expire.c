/* ALTER TABLE … EXECUTE expire_snapshots. It is in this module because its arguments are expressions. */
#include "engine/sql/query/external/lake.h"
#include "engine/sql/query/variables.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/session/stop.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/write/protected.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

/* *ret is 0 unless the value is a positive integer. */
static int evaluate(struct sql_session *s, const char *expression, int64_t *ret, struct err *err)
{
	autofree char *text = NULL, *literal = NULL;
	int rc = sql_variables_eval(s, expression, &text, &literal, err);
	if (rc == 0 && (str_to_i64(str_of(text), ret) < 0 || *ret < 0))
		*ret = 0;
	return rc;
}

/* of_time: an expression over the argument as it was given, and as the DATETIME t. */
static int evaluate_time(struct sql_session *s, const char *of_time, const char *given,
                         int64_t *ret, struct err *err)
{
	autofree char *query = xasprintf(
		"(SELECT %s FROM (SELECT (%s) given, CAST((%s) AS DATETIME) t) older_than)",
		of_time, given, given);
	return evaluate(s, query, ret, err);
}

/* Scripts use a future time to keep only retain_last snapshots. A day such as 311226 can be read in three ways. */
static int read_older_than(struct sql_session *s, const char *given, int64_t *ret_ms,
                           struct err *err)
{
	int64_t guessed_year = 0;
	if (evaluate_time(s,
	                  "unix_timestamp(t) * 1000 + CAST(date_format(t, '%f') AS INT) DIV 1000",
	                  given, ret_ms, err) < 0 ||
	    evaluate_time(s, "if(starts_with(trim(given), year(t)), 0, year(t))", given,
	                  &guessed_year, err) < 0)
		return err->code;
	if (!*ret_ms)
		return err_set(err, SQL_ERR(1064),
		               "older_than must be a DATETIME after 1970-01-01 00:00:00");
	if (guessed_year)
		return err_set(err, SQL_ERR(1292),
		               "older_than has a two-digit year; write it as 'YYYY-MM-DD'");
	if (*ret_ms > clock_real_ms())
		sql_warn(s, 1292, "older_than is in the future, so it retains no snapshot");
	return 0;
}

static int read_arguments(struct sql_session *s, const json_t *given, struct lake_expiry *e,
                          struct err *err)
{
	const char *older_than = data_get_str(given, "older_than"),
		   *retain_last = data_get_str(given, "retain_last");
	if ((older_than && read_older_than(s, older_than, &e->older_than_ms, err) < 0) ||
	    (retain_last && evaluate(s, retain_last, &e->retain_last, err) < 0))
		return err->code;
	if (retain_last && !e->retain_last)
		return err_set(err, SQL_ERR(1064), "retain_last must be a positive integer");
	return 0;
}

int sql_run_expire_snapshots(struct sql_session *s, const struct sql_statement *st,
                             struct sql_sink *sink, struct err *err)
{
	_cleanup_(sql_external_freep) struct sql_external *x = NULL;
	const char *db = st->db ? st->db : s->db;
	struct lake_expiry e = { 0 };
	if (!meta_is_external(db))
		return err_set(err, SQL_ERR(1235),
		               "expire_snapshots is not supported outside Iceberg catalogs");
	if (read_arguments(s, st->payload, &e, err) < 0 ||
	    sql_external_visit(s->server, db, st->name, &x, err) < 0)
		return err->code;
	const struct lake_name name = sql_external_name(x);
	x->m.wait.should_stop = sql_session_should_stop;
	x->m.wait.arg = s;
	lake_forget(s->server->lake, lake_id(&name));
	int rc = lake_open(s->server->lake, &x->m, &name, &x->table);
	if (rc == 0 && sql_protected_aliases(s, x, err) < 0)
		return err->code;
	if (rc < 0 || (rc = lake_expire(x->table, &e)) < 0)
		return sql_external_result(x, rc);
	if (rc == LAKE_FILES_LEFT) {
		(void)err_wrap(err,
		               "Snapshots of %s.%s expired, but their files could not be deleted",
		               name.db, name.table);
		log_warn("%s", err->msg);
		sql_warn(s, 1105, "%s", err->msg);
		sql_audit_work(s->server,
		               &(struct sql_audit_work){ s->user, s->peer, db, .rc = SQL_ERR(1105),
		                                         .session = s },
		               "DELETE EXPIRED FILES OF `%s`.`%s`", name.db, name.table);
	}
	autofree char *info =
		xasprintf("Expired snapshots: %zu  Deleted files: %zu", e.snapshots, e.files);
	return sink->ok(sink, e.snapshots, info, err);
}
