/* The transaction actions. Between them the session has autocommit = 0, so it follows the rules for drivers (sql/session/driver.h). */
#include <errno.h>

#include "engine/server/flight/flight_priv.h"
#include "engine/sql/session/vars.h"
#include "lib/base/fd.h"

static int set_autocommit(struct sql_session *s, bool on, struct err *err)
{
	return sql_var_set(s, "autocommit", SQL_SCOPE_SESSION, on ? "true" : "false", err);
}

static int unknown_transaction(struct flight_request *r)
{
	return err_set(r->err, -ENOENT,
	               "Unknown transaction; it has ended or belongs to another session");
}

int flight_transaction_check(struct flight_request *r, struct str id)
{
	return !id.len || str_eqs(id, r->session->transaction) ? 0 : unknown_transaction(r);
}

int flight_transaction_begin(struct flight_request *r)
{
	struct flight_session *s = r->session;
	if (*s->transaction || sql_session_in_transaction(s->sql))
		return err_set(r->err, -EINVAL,
		               "A session can have only one transaction; end the open one first");
	s->had_autocommit = sql_session_autocommits(s->sql);
	if (set_autocommit(s->sql, false, r->err) < 0)
		return r->err->code;
	fd_random_hex(s->transaction, FLIGHT_ID / 2);
	flight_put(&r->out, 1, str_of(s->transaction));
	flight_wrap(&r->out, 2);
	flight_put(&r->out, 1, STR_LIT(FLIGHT_TYPE_URL "ActionBeginTransactionResult"));
	return 0;
}

int flight_transaction_end(struct flight_request *r, struct str request)
{
	enum { ID = 1, ACTION };
	enum { COMMIT = 1, ROLLBACK };
	struct flight_session *s = r->session;
	const uint64_t action = flight_find(request, ACTION).value;
	if (!*s->transaction || !str_eqs(flight_get(request, ID), s->transaction))
		return unknown_transaction(r);
	if (action != COMMIT && action != ROLLBACK)
		return err_set(r->err, -EINVAL, "EndTransaction must specify commit or rollback");
	const int rc = flight_run(r, str_of(action == COMMIT ? "COMMIT" : "ROLLBACK"), true, NULL);
	/* A cancelled or denied statement leaves the transaction open. A later COMMIT must not store its writes. */
	if (sql_session_in_transaction(s->sql))
		sql_session_kill(s->sql, true);
	/* After an error ADBC begins no new transaction, so the statements that it has prepared would commit at once. */
	while (rc < 0 && s->prepared.n)
		flight_prepared_close(s, s->prepared.v);
	*s->transaction = '\0';
	(void)set_autocommit(s->sql, s->had_autocommit, &(struct err)ERR_INIT);
	return rc;
}
