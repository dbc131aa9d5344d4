#include "engine/sql/jobs/task_step.h"

#include "engine/catalog/state/external.h"
#include "engine/parser/grammar/procedure.h"

/* Returns false for the forms of ALTER TABLE that change only the table's definition. */
static bool alters_data(const struct sql_statement *st)
{
	return st->compact || st->truncate || st->swap || st->names.n || st->where.p;
}

enum sql_step_kind sql_task_step_kind(const struct sql_statement *st, const char *db)
{
	const bool external = meta_is_external(st->db ? st->db : db);
	switch (st->kind) {
	case SQL_STATEMENT_QUERY:
	case SQL_STATEMENT_REFRESH:
		return SQL_STEP_REPEATABLE;
	case SQL_STATEMENT_INSERT:
	case SQL_STATEMENT_UPDATE:
	case SQL_STATEMENT_DELETE:
	case SQL_STATEMENT_MERGE:
		if (st->files || st->label)
			return SQL_STEP_UNSAFE;
		return external ? SQL_STEP_ATOMIC : SQL_STEP_LABELED;
	case SQL_STATEMENT_CREATE_TABLE:
		if (!st->create || !st->create->query.p || st->create->refresh)
			return SQL_STEP_REJECTED;
		return external ? SQL_STEP_UNSAFE : SQL_STEP_LABELED;
	case SQL_STATEMENT_PROCEDURE:
		return st->procedure->repeatable ? SQL_STEP_REPEATABLE : SQL_STEP_UNSAFE;
	case SQL_STATEMENT_TRUNCATE_TABLE:
	case SQL_STATEMENT_REORGANIZE:
		return SQL_STEP_UNSAFE;
	case SQL_STATEMENT_ALTER_TABLE:
		return alters_data(st) ? SQL_STEP_UNSAFE : SQL_STEP_REJECTED;
	default:
		return SQL_STEP_REJECTED;
	}
}
