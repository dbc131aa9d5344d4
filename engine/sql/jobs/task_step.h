/* Classifies statements by whether a task can run them, and by how it resumes after an interruption. Thread: any. */
#ifndef ROOST_ENGINE_SQL_JOBS_TASK_STEP_H
#define ROOST_ENGINE_SQL_JOBS_TASK_STEP_H

#include "engine/parser/grammar/statement.h"

enum sql_step_kind {
	SQL_STEP_REJECTED,
	SQL_STEP_REPEATABLE, /* Running it again does no harm. */
	SQL_STEP_LABELED,    /* The task's label records whether it has committed. */
	SQL_STEP_ATOMIC, /* It leaves no record, but an SQL error proves that it committed nothing. */
	SQL_STEP_UNSAFE, /* It leaves no record, and is never repeated. */
};

/* `db` is the session's database. */
enum sql_step_kind sql_task_step_kind(const struct sql_statement *st, const char *db);

#endif
