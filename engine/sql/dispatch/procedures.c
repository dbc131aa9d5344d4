#include "engine/sql/dispatch/procedures.h"

#include "engine/sql/query/variables.h"
#include "engine/sql/session/stop.h"
#include "engine/sql/write/protected.h"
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

int sql_call_positive(const struct sql_call *call, const char *name, int64_t *ret, struct err *err)
{
	const char *given = data_get_str(call->statement->payload, name);
	if (!given)
		return 0;
	if (evaluate(call->session, given, ret, err) < 0)
		return err->code;
	return *ret ? 0 : err_set(err, SQL_ERR(1064), "%s must be a positive integer", name);
}

int sql_call_text(const struct sql_call *call, const char *name, char **ret, struct err *err)
{
	const char *given = data_get_str(call->statement->payload, name);
	autofree char *literal = NULL;
	if (!given)
		return 0;
	if (sql_variables_eval(call->session, given, ret, &literal, err) < 0)
		return err->code;
	return *ret ? 0 : err_set(err, SQL_ERR(1064), "%s cannot be NULL", name);
}

int sql_call_boolean(const struct sql_call *call, const char *name, bool *ret, struct err *err)
{
	autofree char *text = NULL;
	const int rc = sql_call_text(call, name, &text, err);
	if (rc < 0 || !text)
		return rc;
	const struct str value = str_of(text);
	*ret = str_eqs(value, "1") || str_caseeqs(value, "true");
	return *ret || str_eqs(value, "0") || str_caseeqs(value, "false")
	               ? 0
	               : err_set(err, SQL_ERR(1064), "%s must be true or false", name);
}

/* Evaluates `of_time`, an expression over the argument as `given` and as the DATETIME `t`. */
static int evaluate_time(struct sql_session *s, const char *of_time, const char *given,
                         int64_t *ret, struct err *err)
{
	autofree char *query =
		xasprintf("(SELECT %s FROM (SELECT (%s) given, CAST((%s) AS DATETIME) t) argument)",
	                  of_time, given, given);
	return evaluate(s, query, ret, err);
}

int sql_call_time(const struct sql_call *call, const char *name, int64_t *ret_ms, struct err *err)
{
	const char *given = data_get_str(call->statement->payload, name);
	int64_t guessed_year = 0;
	if (!given)
		return 0;
	if (evaluate_time(call->session,
	                  "unix_timestamp(t) * 1000 + CAST(date_format(t, '%f') AS INT) DIV 1000",
	                  given, ret_ms, err) < 0 ||
	    evaluate_time(call->session, "if(starts_with(trim(given), year(t)), 0, year(t))", given,
	                  &guessed_year, err) < 0)
		return err->code;
	if (!*ret_ms)
		return err_set(err, SQL_ERR(1064),
		               "%s must be a DATETIME after 1970-01-01 00:00:00", name);
	if (guessed_year) /* A day such as 311226 can be read in three ways. */
		return err_set(err, SQL_ERR(1292),
		               "%s has a two-digit year; write it as 'YYYY-MM-DD'", name);
	return 0;
}

static int open_target(struct sql_session *s, struct sql_external *x, const char *procedure,
                       struct err *err)
{
	const struct lake_name name = sql_external_name(x);
	x->m.wait.should_stop = sql_session_should_stop;
	x->m.wait.arg = s;
	sql_external_obey_kill(x, s);
	lake_forget(s->server->lake, lake_id(&name));
	const int rc = lake_open(s->server->lake, &x->m, &name, &x->table);
	if (rc < 0)
		return sql_external_result(x, rc);
	if (sql_protected_aliases(s, x, err) < 0)
		return err->code;
	if (!x->table->metadata || x->table->rows)
		return sql_external_result(
			x, err_set(err, -ENOTSUP, "%s requires an Iceberg table", procedure));
	return 0;
}

int sql_run_procedure(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                      struct err *err)
{
	static int (*const handlers[])(const struct sql_call *, struct err *) = {
#define X(name, ...) sql_procedure_##name,
		SQL_PROCEDURES(X)
#undef X
	};
	_cleanup_(sql_external_freep) struct sql_external *x = NULL;
	const char *db = st->db ? st->db : s->db,
		   *name = st->procedure->syntax ? st->procedure->syntax : st->procedure->name;
	if (!meta_is_external(db))
		return err_set(err, SQL_ERR(1235), "%s is not supported outside Iceberg catalogs",
		               name);
	if (sql_external_visit(s->server, db, st->name, &x, err) < 0 ||
	    open_target(s, x, name, err) < 0)
		return err->code;
	return handlers[st->procedure->id](&(struct sql_call){ s, st, x, sink }, err);
}
