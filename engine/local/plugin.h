/* `kubectl roost`. It reaches Kubernetes only by running kubectl, so every kind of credential works, such as EKS's exec plugin.
 * Thread: the main thread. */
#ifndef ROOST_ENGINE_LOCAL_PLUGIN_H
#define ROOST_ENGINE_LOCAL_PLUGIN_H

#include <stdio.h>
#include <sys/types.h>

#include "engine/local/client.h"
#include "lib/base/vec.h"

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

int local_plugin_status(struct local_plugin *p, FILE *out, struct err *err);
int local_plugin_report(struct local_plugin *p, const char *dir, struct err *err);
int local_convert_values(const char *file, struct err *err);

int local_plugin_main(int argc, char **argv);

#endif
