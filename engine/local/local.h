/* `roost local`: an FE, a BE and CNs as processes on 127.0.0.1, with a directory in place of object storage.
 *
 * Thread: one caller; a lock file serializes starts and stops between processes.
 * The directory: fe.conf, be.conf, cn0.conf… (written once, then the user's), fe/, be/, cn0/… (data), buckets/, log/, run/. It can
 * be moved while stopped, because the files refer to it as ${ROOST_LOCAL}.
 * Limits: LOCAL_CN_MAX CNs; no ',' or ';' in the path, since they are separators in storage_root_path.
 * Errors: one line, with the last log line if a process exited. -EACCES: MYSQL_PWD is not root's password. */
#ifndef ROOST_ENGINE_LOCAL_LOCAL_H
#define ROOST_ENGINE_LOCAL_LOCAL_H

#include <stddef.h>

#include "lib/base/err.h"

enum { LOCAL_CN_MAX = 9, LOCAL_PORT = 9030 };
/* The other ports move with this one, and the highest of them has to fit. */
enum { LOCAL_PORT_LEAST = 2000, LOCAL_PORT_MOST = 54000 };

struct local_ask {
	const char *dir;   /* made when it is not there */
	int compute_nodes; /* negative: as many as before, at first 1 */
	int port;          /* of SQL; 0: as before, at first LOCAL_PORT */
};
struct local_up {
	char *dir; /* absolute; free it */
	int sql_port, http_port, compute_nodes;
	size_t started; /* processes that did not run before */
};
/* Returns when a query can run. What runs already stays as it is; when one process cannot start, those that this call started are
 * ended again. */
int local_start(const struct local_ask *ask, struct local_up *ret, struct err *err);
/* Ends what runs there, at once but in order. */
int local_stop(const char *dir, size_t *ret_ended, struct err *err);

#endif
