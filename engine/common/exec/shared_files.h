/* Descriptions of files (file.h) that cross the connection to an executor once.
 *
 * A shared description has a serial number, and never changes. Its fields, which depend on the query, are those of the file before it.
 * In a request with "shares": true, the inputs' files and the lists of the stream (stream.h) may have such descriptions. Both ends
 * keep the last one of each slot, and a description that is still there is sent as its number. So requests must be read in the order
 * in which they were abridged. Thread: one at a time for each end. */
#ifndef ROOST_ENGINE_COMMON_EXEC_SHARED_FILES_H
#define ROOST_ENGINE_COMMON_EXEC_SHARED_FILES_H

#include "lib/base/err.h"
#include "lib/data/json.h"

#define EXEC_SERIAL "serial"
enum { EXEC_SHARED_SLOTS = 1 << 15 };

/* A shared copy of a description. */
json_t *exec_shared_file(json_t *file);

struct exec_sent_files { /* zeroed for a new connection */
	int64_t serials[EXEC_SHARED_SLOTS];
};
/* The request to send in place of this one. */
json_t *exec_files_abridge(struct exec_sent_files *sent, json_t *request);

struct exec_received_files { /* likewise */
	struct exec_received_file {
		int64_t serial;
		json_t *file, *path;
	} slots[EXEC_SHARED_SLOTS];
};
/* In place; the stream gets paths. -EBADMSG: a number is unknown, and the connection is of no more use. */
int exec_files_restore(struct exec_received_files *received, const json_t *request,
                       struct err *err);
void exec_received_files_free(struct exec_received_files *received); /* NULL is fine */

#endif
