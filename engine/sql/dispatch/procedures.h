/* The procedures of ALTER TABLE … EXECUTE (parser/grammar/procedure.h). They are in this module because their arguments are expressions.
 *
 * Thread: the session's. Errors: a statement's. */
#ifndef ROOST_ENGINE_SQL_DISPATCH_PROCEDURES_H
#define ROOST_ENGINE_SQL_DISPATCH_PROCEDURES_H

#include "engine/parser/grammar/procedure.h"
#include "engine/sql/query/external/lake.h"

/* A call of a procedure whose privileges and policies have been checked. */
struct sql_call {
	struct sql_session *session;
	const struct sql_statement *statement;
	struct sql_external
		*target; /* The Iceberg table in its latest state. KILL ends its waits. */
	struct sql_sink *sink;
};

#define X(name, ...) int sql_procedure_##name(const struct sql_call *call, struct err *err);
SQL_PROCEDURES(X)
#undef X

/* These functions evaluate the named argument. They leave *ret unchanged if it was not given. */
int sql_call_positive(const struct sql_call *call, const char *name, int64_t *ret, struct err *err);
int sql_call_text(const struct sql_call *call, const char *name, char **ret, struct err *err);
int sql_call_boolean(const struct sql_call *call, const char *name, bool *ret, struct err *err);
int sql_call_time(const struct sql_call *call, const char *name, int64_t *ret_ms, struct err *err);

#endif
