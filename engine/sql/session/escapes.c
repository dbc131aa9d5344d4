#include "engine/sql/session/escapes.h"

#include "engine/catalog/state/level.h"
#include "engine/common/sqlerr.h"
#include "engine/parser/dialect/lex.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/grammar/standard.h"
#include "engine/sql/session/session_priv.h"

#define NO_ESCAPES "NO_BACKSLASH_ESCAPES"

char *sql_escapes_shown(struct sql_session *s, char *mode)
{
	if (s->dialect == SQL_DIALECT_STARROCKS)
		return mode;
	autofree char *stored = mode;
	s->told_no_escapes = true;
	return xasprintf("%s%s" NO_ESCAPES, stored, *stored ? "," : "");
}

char *sql_escapes_stored(const struct sql_session *s, const char *mode)
{
	if (s->dialect == SQL_DIALECT_STARROCKS)
		return xstrdup(mode);
	_cleanup_buf_ struct buf kept = BUF_INIT(SQL_TEXT_MAX);
	for (struct str rest = str_of(mode), one; str_split(&rest, ',', &one);)
		if (!str_caseeqs(str_trim(one), NO_ESCAPES))
			(void)buf_addf(&kept, "%s%.*s", kept.len ? "," : "", STR_ARG(one));
	return xstrdup(buf_cstr(&kept));
}

int sql_mode_check(const struct sql_session *s, const char *mode, unsigned *ret, struct err *err)
{
	unsigned bits = 0;
	int rc = sql_mode_parse(mode, &bits, err);
	if (rc < 0)
		return rc;
	if (bits & SQL_MODE_ANSI_QUOTES && !meta_level_reached(s->server->meta, META_LEVEL_17))
		return err_set(err, SQL_ERR(1231),
		               "ANSI_QUOTES and STANDARD_SQL require that the upgrade of the "
		               "cluster is finalized");
	*ret = bits;
	return 0;
}

int sql_mode_translate(const struct sql_session *s, struct str *sql, unsigned bits, struct buf *to,
                       struct err *err)
{
	/* An older FE could not read a stored definition that has a marked call. */
	if (bits & SQL_MODE_STANDARD && !meta_level_reached(s->server->meta, META_LEVEL_18))
		bits |= SQL_STANDARD_NO_CALLS;
	return sql_standard_translate(sql, bits, to, err);
}
