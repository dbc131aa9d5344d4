/* PARTITION BY and single partitions, as the catalog has them (catalog/state/command.h).
 *
 * Thread: plain values. Errors stick in the parser. */
#ifndef ROOST_ENGINE_GRAMMAR_PARTITION_H
#define ROOST_ENGINE_GRAMMAR_PARTITION_H

#include <jansson.h>

#include "engine/parser/dialect/syntax.h"
#include "lib/base/buf.h"

struct meta_table;

/* After PARTITION BY: create_table's "partitions", a new reference. */
int sql_parse_partition_by(struct sql_parser *p, json_t **ret);
/* PARTITION name VALUES …, or START … END … EVERY …: appends {name, values} to list. */
int sql_parse_partition(struct sql_parser *p, json_t *list);
/* The clause that makes t's partitions, after a line break; nothing when it has none. */
void sql_partitions_ddl(struct buf *b, const struct meta_table *t);
/* Of SHOW PARTITIONS: "[("2024-01-01"), ("2024-02-01"))" or "(("a"), ("b"))". */
void sql_partition_values(struct buf *b, const json_t *values);

/* [PARTITION[S] (…)] of a change: *ret, NULL without it, is [name or {column, value}…]. */
int sql_parse_partitions_meant(struct sql_parser *p, json_t **ret);
/* What holds for the rows of that partition, and no others. */
void sql_partition_condition(struct buf *b, const struct meta_partitions *p, size_t partition);

#endif
