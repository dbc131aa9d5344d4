#include <stddef.h>
#include <stdint.h>

#include "engine/parser/dialect/mode.h"
#include "engine/parser/grammar/standard.h"
#include "engine/parser/grammar/statement.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Any text is a statement or an error with a code and a message. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_(sql_statement_freep) struct sql_statement *st = NULL;
	struct err err = ERR_INIT;
	int rc = sql_statement_parse((struct str){ (const char *)data, size }, "db", &st, &err);
	if ((rc < 0) != (err.code < 0) || (rc < 0 && !err.msg[0]) || (rc == 0) != (st != NULL))
		abort();
	_cleanup_buf_ struct buf translated = BUF_INIT(SQL_TEXT_MAX);
	struct str sql = { (const char *)data, size };
	(void)sql_standard_traps(sql);
	(void)sql_standard_lexical_traps(sql);
	(void)sql_standard_translate(&sql, SQL_MODE_STANDARD | SQL_MODE_ANSI_QUOTES, &translated,
	                             &err);
	return 0;
}
