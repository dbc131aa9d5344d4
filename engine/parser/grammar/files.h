/* Statements about files in object storage, storage volumes and load jobs. Thread: plain values. */
#ifndef ROOST_ENGINE_GRAMMAR_FILES_H
#define ROOST_ENGINE_GRAMMAR_FILES_H

#include "engine/parser/grammar/statement.h"

/* False for any other statement; otherwise p->rc is the result. */
bool sql_parse_files(struct sql_parser *p, struct sql_statement *st);
bool sql_parse_volume(struct sql_parser *p, struct sql_statement *st);
bool sql_parse_load_job(struct sql_parser *p, struct sql_statement *st);

void sql_parse_text(struct sql_parser *p, json_t *to, const char *name); /* a string literal */
/* 's3://bucket/directory/prefix_', as options of FILES() for writing CSV. */
void sql_parse_file_prefix(struct sql_parser *p, json_t *options);
/* Gives the properties of brokers, EXPORT and OUTFILE their names in FILES(). */
void sql_files_rename_properties(json_t *properties);
int64_t sql_parse_size(const char *text); /* "100MB"; 0 if it is invalid */

#endif
