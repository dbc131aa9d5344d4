/* The parts of Routine Load. is: {kafka: the statement's properties, partitions?:[id…], seeks:{partition: [epoch, offset]},
 * skipped?:[a bad message of engine/worker/load/pull.h…]}. */
#ifndef ROOST_ENGINE_SQL_LOAD_ROUTINE_H
#define ROOST_ENGINE_SQL_LOAD_ROUTINE_H

#include "engine/sql/load/pull.h"

enum { SQL_OFFSET_END = -1, SQL_OFFSET_BEGINNING = -2, SQL_OFFSET_INVALID = -3 };

/* routine_options.c */
int sql_routine_check(struct sql_job *j, const json_t *changes, struct err *err);
json_t *sql_routine_client_config(const json_t *is); /* librdkafka's properties */
int64_t sql_routine_default_offset(const json_t *is);

/* routine_skip.c. Whether a statement has set the partition's offset since the last commit. */
bool sql_routine_is_sought(const json_t *is, const json_t *progress, const char *partition);
/* The bad message that the job would read next, or NULL; borrowed. */
json_t *sql_routine_bad_message(const json_t *is, const json_t *progress);
/* Adds the changes of SKIP MESSAGE to fields, which has the new epoch. */
int sql_routine_skip(const struct sql_job *j, json_t *fields, struct err *err);

/* routine_source.c: logins and message formats. */
bool sql_routine_is_source_property(const char *name);
int sql_routine_check_source(struct sql_job *j, struct err *err);
/* A job that signs its tokens with the workers' AWS identity needs the FILE privilege. */
int sql_routine_authorize_login(struct sql_job *j, struct err *err);
json_t *sql_routine_source(const json_t *is); /* {login?, registry?, debezium} of a task */
/* Whether its messages carry types, and all workers can apply them. */
bool sql_routine_is_typed(const struct sql_job *j);
/* The fields of a change event from which the table's key is made; NULL without the Debezium envelope. */
json_t *sql_routine_key_fields(const struct sql_job *j, const json_t *headers);
json_t *sql_routine_clauses(const json_t *is); /* is.headers, for the decoded messages; new */

#endif
