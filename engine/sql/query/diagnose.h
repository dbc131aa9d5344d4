/* Finds the mistake in a statement that has failed. Thread: the session's.
 *
 * Trees with offsets would be larger and compare as unequal, so only a statement that the binder has rejected is parsed with them,
 * and bound again. The position counts only if that gives the same error. A statement whose ungrouped column a worker has rejected is
 * bound again too. */
#ifndef ROOST_ENGINE_SQL_QUERY_DIAGNOSE_H
#define ROOST_ENGINE_SQL_QUERY_DIAGNOSE_H

#include "engine/parser/grammar/statement.h"
#include "engine/sql/session/session.h"

/* Appends the nearest name that the user may see to err, and calls sql_error_mark(). st was parsed from sql. */
void sql_diagnose(struct sql_session *s, const struct sql_statement *st, struct str sql,
                  struct err *err);

#endif
