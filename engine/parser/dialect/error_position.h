/* Where the mistake of a statement lies. Thread: the one that parsed. */
#ifndef ROOST_ENGINE_PARSER_DIALECT_ERROR_POSITION_H
#define ROOST_ENGINE_PARSER_DIALECT_ERROR_POSITION_H

#include "lib/base/err.h"
#include "lib/base/str.h"

/* Records the offending byte of err; NULL: it is unknown. */
void sql_error_mark(const struct err *err, const char *at);
/* That byte, if err is this thread's latest marked error; else NULL. Only for comparison: the text may be gone. */
const char *sql_error_position(const struct err *err);
/* Moves the mark from `run`, a translation of `said`, to `said`, or removes it. */
void sql_error_untranslate(struct str said, struct str run, const struct err *err);
/* Writes the line and column into the message, if the mark lies in `said`, the whole text of a client's request. */
void sql_error_locate(struct str said, struct err *err);
/* Appends all of the text, or nothing if it does not fit. */
void sql_error_append(struct err *err, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* The token that spells this name, if there is exactly one; else NULL. */
const char *sql_only_mention(struct str sql, const char *name);

#endif
