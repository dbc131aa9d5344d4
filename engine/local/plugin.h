/* `kubectl roost`. It reaches Kubernetes only by running kubectl, so every kind of credential works, such as EKS's exec plugin.
 * Thread: the main thread. */
#ifndef ROOST_ENGINE_LOCAL_PLUGIN_H
#define ROOST_ENGINE_LOCAL_PLUGIN_H

#include <stdio.h>
#include <sys/types.h>

#include "engine/local/client.h"
#include "lib/base/vec.h"
#include "lib/mysql/client.h"

enum { LOCAL_OUTPUT_MAX = 64 * 1024 * 1024 };

struct local_plugin {
	VEC(const char *) flags; /* for every kubectl */
	VEC(pid_t) forwards;
	const char *name;
	json_t *cluster;
};
void local_plugin_clear(struct local_plugin *p);

#define LOCAL_ARGS(...) ((const char *const[]){ __VA_ARGS__, NULL })
/* input may be NULL. A failure has kubectl's message. */
int local_kubectl(const struct local_plugin *p, const char *const *args, const char *input,
                  struct buf *out, struct err *err);
int local_kubectl_get(const struct local_plugin *p, const char *kind,
                      const char *name /* NULL: a list */, json_t **ret, struct err *err);
/* Forwards a free local port to the named port of a role's Service, until local_plugin_clear(). */
int local_kubectl_forward(struct local_plugin *p, const char *role, const char *port_name, int *ret,
                          struct err *err);
/* Sets MYSQL_PWD to the cluster's root password, unless it is set. */
int local_plugin_password(const struct local_plugin *p, struct err *err);
/* As root, with MYSQL_PWD. */
int local_plugin_connect(struct local_plugin *p, struct mysqlc **ret, struct err *err);
void local_plugin_table(const struct mysqlc_result *r, const char *const *columns, FILE *out);

int local_plugin_status(struct local_plugin *p, FILE *out, struct err *err);
int local_plugin_forecast(const struct local_plugin *p, bool warehouse, FILE *out, struct err *err);
int local_plugin_report(struct local_plugin *p, const char *dir, struct err *err);
/* location NULL: the repository of the cluster's schedule. */
int local_plugin_backup(struct local_plugin *p, const char *location, struct err *err);
int local_plugin_backups(struct local_plugin *p, const char *location, struct err *err);
int local_plugin_restore(struct local_plugin *p, char **args, struct err *err);
int local_convert_values(const char *file, struct err *err);

int local_plugin_main(int argc, char **argv);

#endif
