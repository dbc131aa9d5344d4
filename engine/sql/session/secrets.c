#include "engine/sql/session/secrets.h"

#include "engine/catalog/state/access/secret.h"
#include "engine/common/sqlerr.h"
#include "engine/parser/dialect/seal.h"
#include "engine/sql/session/session_priv.h"

static bool stores_text(const struct sql_statement *st)
{
	return st->kind == SQL_STATEMENT_SUBMIT || st->kind == SQL_STATEMENT_CREATE_VIEW ||
	       st->kind == SQL_STATEMENT_LOAD_JOB || (st->create && st->create->refresh);
}

int sql_secrets_parse(struct sql_session *s, struct str *sql, struct buf *sealed,
                      struct sql_statement **ret, struct err *err)
{
	_cleanup_(sql_statement_freep) struct sql_statement *st = NULL;
	const struct str given = *sql;
	bool files = sql_mentions_files(given);
	bool seals = files && meta_secret_enabled();
	if (seals && sql_seal_files(given, sealed))
		*sql = buf_str(sealed);
	if (sealed->overflow)
		return err_set(err, SQL_ERR(1064), "The statement is too long");
	int rc = sql_statement_parse(*sql, *s->db ? s->db : NULL, &st, err);
	/* Only jobs, which run stored text, may present sealed values. */
	if (rc == 0 && !s->runs_stored && (files || st->payload || st->files))
		rc = sql_reject_sealed(given, err);
	if (rc == 0 && files && st->kind == SQL_STATEMENT_SUBMIT)
		rc = sql_check_files(given, err);
	if (rc == 0 && seals && stores_text(st))
		rc = sql_check_hints(given, err);
	if (rc == 0)
		*ret = TAKE_PTR(st);
	return rc;
}
