#include "engine/parser/dialect/error_position.h"

#include <stdarg.h>
#include <stdio.h>

#include "engine/common/rpc.h"
#include "engine/parser/dialect/lex.h"
#include "lib/base/mem.h"

static _Thread_local struct {
	uintptr_t err;
	int code, cause;
	const char *at;
} latest;

void sql_error_mark(const struct err *err, const char *at)
{
	latest = (typeof(latest)){ (uintptr_t)err, at ? err->code : 0, at ? err->cause : 0, at };
}

const char *sql_error_position(const struct err *err)
{
	return (uintptr_t)err == latest.err && err->code == latest.code &&
	                       err->cause == latest.cause
	               ? latest.at
	               : NULL;
}

void sql_error_append(struct err *err, const char *format, ...)
{
	const size_t used = strlen(err->msg), room = sizeof(err->msg) - used;
	va_list ap;
	va_start(ap, format);
	if ((size_t)vsnprintf(err->msg + used, room, format, ap) >= room)
		err->msg[used] = '\0';
	va_end(ap);
}

const char *sql_only_mention(struct str sql, const char *name)
{
	struct sql_lexer lx;
	struct sql_token t;
	const char *at = NULL;
	size_t n = 0;
	for (sql_lex_init(&lx, sql); sql_lex_next(&lx, &t, NULL) == 0;) {
		if (t.kind == SQL_TOK_END)
			return n == 1 ? at : NULL;
		autofree char *value = sql_token_value(&t);
		if (str_caseeqs(str_of(value), name) && !n++)
			at = t.text.p;
	}
	return NULL;
}

/* A translation may add, drop and reorder tokens, so only a name that occurs once in both texts is traced back. */
static const char *untranslated(struct str said, struct str run, size_t offset)
{
	struct sql_lexer lx;
	struct sql_token t;
	sql_lex_init(&lx, (struct str){ run.p + offset, run.len - offset });
	if (sql_lex_next(&lx, &t, NULL) < 0 || (t.kind != SQL_TOK_WORD && t.kind != SQL_TOK_QUOTED))
		return NULL;
	autofree char *name = sql_token_value(&t);
	return sql_only_mention(run, name) ? sql_only_mention(said, name) : NULL;
}

void sql_error_untranslate(struct str said, struct str run, const struct err *err)
{
	const size_t offset = (uintptr_t)sql_error_position(err) - (uintptr_t)run.p;
	if (run.p != said.p && offset <= run.len)
		sql_error_mark(err, untranslated(said, run, offset));
}

void sql_error_locate(struct str said, struct err *err)
{
	const char *at = sql_error_position(err);
	if (!at || (uintptr_t)at - (uintptr_t)said.p > said.len)
		return;
	size_t line = 1, bytes = 0, characters = 0;
	for (const char *c = said.p; c < at; c++) {
		line += *c == '\n';
		bytes = *c == '\n' ? 0 : bytes + 1;
		characters = *c == '\n' ? 0 : characters + ((*c & 0xc0) != 0x80);
	}
	const char *near = strstr(err->msg, ", near '");
	if (err->cause != RPC_CAUSE_SYNTAX) {
		sql_error_append(err, " (line %zu, column %zu)", line, characters + 1);
	} else if (near && str_starts(str_of(err->msg), "Getting syntax error at line ")) {
		/* The parser of a query counts from the query, not from the INSERT or CREATE around it. */
		autofree char *rest = xstrdup(near);
		(void)snprintf(err->msg, sizeof(err->msg),
		               "Getting syntax error at line %zu, column %zu%s", line, bytes, rest);
	}
}
