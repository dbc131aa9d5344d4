/* Iceberg's delete files that several data files share, as a task names them: once.
 *
 * A lake input (rpc.h) has delete_lists:{name: {fields:[FIELD…]?, files:[OBJECT…]}}. A list has the equality deletes of one partition
 * that compare those fields or, without fields, its position deletes. Its files are ordered by sequence number, so those that apply to
 * a data file are the last ones: its LAKE has deletes:{name: their number}, and deletes_id, which identifies them in the FE's caches.
 *
 * For a materialized view, the FE also has each such data file's uri, and each list's ranks:[n…]. Those give the order in which releases
 * before 0.4.1 listed the delete files of a data file, whose own have the ranks from 0 on.
 *
 * Such an input's objects are sent as "data_files".
 * Thread: nobody changes a list. */
#ifndef ROOST_ENGINE_COMMON_EXEC_DELETE_LISTS_H
#define ROOST_ENGINE_COMMON_EXEC_DELETE_LISTS_H

#include "lib/base/err.h"
#include "lib/data/json.h"

#define EXEC_DELETE_LISTS "delete_lists"
enum { EXEC_DELETE_PAIRS_MAX = 1000 * 1000 };

/* The key of an input's objects in a task. */
static inline const char *exec_objects_key(const json_t *input)
{
	return json_object_get(input, EXEC_DELETE_LISTS) ? "data_files" : "objects";
}

size_t exec_deletes_count(json_t *lists); /* of their files */
/* Raises the numbers in `needed` to those of a LAKE's deletes. */
void exec_deletes_need(json_t *needed, const json_t *lake);
/* New lists with only the needed files; NULL: none are needed. */
json_t *exec_deletes_select(const json_t *lists, json_t *needed);
/* -EINVAL: the LAKE refers to files that the lists lack. */
int exec_deletes_check(const json_t *lists, const json_t *lake, struct err *err);
/* A copy of a list's files, each with the fields that it compares. */
json_t *exec_deletes_with_fields(const json_t *list);

#endif
