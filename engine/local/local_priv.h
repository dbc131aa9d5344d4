/* Internals of engine/local.
 *
 * Thread: one owner. A part is one process: the FE, the BE or a CN. */
#ifndef ROOST_ENGINE_LOCAL_LOCAL_PRIV_H
#define ROOST_ENGINE_LOCAL_LOCAL_PRIV_H

#include <stdbool.h>
#include <sys/types.h>

#include "engine/local/local.h"
#include "lib/base/clock.h"
#include "lib/base/mem.h"

enum { LOCAL_PARTS_MAX = 2 + LOCAL_CN_MAX, LOCAL_PORTS = 4 };
#define LOCAL_ENV "ROOST_LOCAL"

struct local_port {
	const char *key; /* in its file */
	int value;
};

struct local_part {
	char name[8]; /* "fe", "be", "cn0": its file, its folder, its log */
	struct local_port ports[LOCAL_PORTS];
	size_t n_ports;
	pid_t pid;   /* 0: does not run */
	bool is_new; /* started by this call, its child */
	bool leaves; /* a compute node that is not wanted any more */
};

/* ---- files.c: the folder's files -------------------------------------------------------------- */
/* Absolute, with the folder made; sets LOCAL_ENV for its files and for the processes. */
int local_open_dir(const char *dir, bool make, char **ret, struct err *err);
/* How many cnN.conf there are. */
int local_count_cn(const char *dir);
/* Writes the part's file unless there is one, and reads its ports. name: "fe", "be", "cn0"…
 * The ports of a new file follow from sql_port. */
int local_part_read(const char *dir, const char *name, const struct local_ask *ask, int sql_port,
                    struct local_part *ret, struct err *err);
int local_port_of(const struct local_part *p, const char *key);

/* ---- process.c -------------------------------------------------------------------------------- */
/* Its pid, or 0: a number that another process has got since does not count. */
pid_t local_running(const char *dir, const char *name);
char *local_pid_file(const char *dir, const char *name);
int local_write_pid(const char *dir, const char *name, pid_t pid, struct err *err);
/* -EADDRINUSE names port and part. */
int local_ports_free(const struct local_part *p, struct err *err);
int local_spawn(const char *dir, struct local_part *p, struct err *err);
/* -ECHILD with the last line of its log when it has ended. */
int local_still_runs(const char *dir, const struct local_part *p, struct err *err);
void local_end(const char *dir, const char *name, struct deadline by);

/* local.c. One start, stop or restart at a time; the lock goes with the descriptor. */
int local_lock(const char *dir, int *ret, struct err *err);
/* supervisor.c; both with that lock. */
int local_supervisor_start(const char *dir, const struct local_part *parts, size_t n,
                           struct err *err);
void local_supervisor_stop(const char *dir);

/* ---- members.c: what the front end knows ------------------------------------------------------ */
/* Adds the parts that it lacks, drops those that leave, and waits until all others are alive. */
int local_join(const char *dir, const struct local_part *parts, size_t n, struct deadline by,
               struct err *err);

#endif
