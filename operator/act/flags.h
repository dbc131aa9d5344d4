/* The operator's command line. Strings point into argv, except dns_suffix. */
#ifndef ROOST_OPERATOR_ACT_FLAGS_H
#define ROOST_OPERATOR_ACT_FLAGS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/vec.h"

typedef VEC(const char *) names_t;

struct flags {
	const char *watch_nodes, *kubeconfig, *metrics, *probes, *scaler_url, *scaler_token,
		*scaler_ca, *scaler_account;
	char *dns_suffix;
	int64_t watch_idle_s;
	names_t namespaces, denied;
	bool volume_hash, leader_elect, backups, sql_objects, backend_pools;
};

/* 0, or the exit code plus one. */
int act_parse_flags(int argc, char **argv, struct flags *f);

#endif
