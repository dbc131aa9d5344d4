#include "engine/sql/session/escapes.h"

#include "engine/common/sqlerr.h"
#include "engine/parser/dialect/lex.h"
#include "engine/parser/dialect/mode.h"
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
