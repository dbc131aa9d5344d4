/* ALTER TABLE … EXECUTE procedure(arguments) [WHERE condition], which maintains an Iceberg table.
 *
 * The statement's payload has the text of each given argument's expression under its name, and the condition under "where".
 * Thread: plain values. Errors: syntax.h's. */
#ifndef ROOST_ENGINE_GRAMMAR_PROCEDURE_H
#define ROOST_ENGINE_GRAMMAR_PROCEDURE_H

#include "engine/parser/dialect/syntax.h"

/* X(name, fields of struct sql_procedure). Each has sql_procedure_<name>() (sql/dispatch/procedures.h). */
#define SQL_PROCEDURES(X)                                                                          \
	X(rewrite_data_files, .arguments = { "rewrite_all", "min_file_size_bytes", "batch_size" }, \
	  .takes_where = true, .repeatable = true)                                                 \
	X(expire_snapshots, .arguments = { "older_than", "retain_last" }, .repeatable = true)      \
	X(remove_orphan_files, .arguments = { "older_than", "location", "dry_run" },               \
	  .repeatable = true)                                                                      \
	X(rollback_to_snapshot, .arguments = { "snapshot_id" }, .deletes_rows = true)              \
	X(rollback_to_timestamp, .arguments = { "timestamp" }, .deletes_rows = true)               \
	X(set_current_snapshot, .arguments = { "snapshot_id", "ref" }, .deletes_rows = true)       \
	X(create_tag, .syntax = "CREATE TAG")                                                      \
	X(drop_tag, .syntax = "DROP TAG")

enum sql_procedure_id {
#define X(name, ...) SQL_PROCEDURE_##name,
	SQL_PROCEDURES(X)
#undef X
};

enum { SQL_PROCEDURE_ARGUMENTS_MAX = 4 };
struct sql_procedure {
	enum sql_procedure_id id;
	const char *name;
	const char *syntax; /* The words of its own statement, or NULL if EXECUTE calls it. */
	/* The argument names, in positional order. */
	const char *arguments[SQL_PROCEDURE_ARGUMENTS_MAX];
	bool takes_where;
	bool deletes_rows; /* The procedure needs DELETE as well as ALTER. */
	bool repeatable;   /* A task may run it again after an unknown outcome. */
};

struct sql_statement;
/* Makes st a call without arguments. Statements with their own syntax use it too. */
void sql_procedure_init(struct sql_statement *st, enum sql_procedure_id id);
/* Parses the text after EXECUTE. */
int sql_parse_procedure(struct sql_parser *p, struct sql_statement *st);
/* tag.c: parses the text after the table's name. Returns false if it is no tag clause; otherwise p->rc has the result. */
bool sql_parse_tag(struct sql_parser *p, struct sql_statement *st);
/* Parses Athena's OPTIMIZE, which is rewrite_data_files. */
int sql_parse_optimize(struct sql_parser *p, struct sql_statement *st);

#endif
