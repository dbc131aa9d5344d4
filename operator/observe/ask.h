/* Reads the state of one cluster from its FE. operator/act/fe.h describes the target and the answer.
 *
 * Thread: a `struct ask` belongs to one thread. */
#ifndef ROOST_OPERATOR_OBSERVE_ASK_H
#define ROOST_OPERATOR_OBSERVE_ASK_H

#include "lib/kube/client.h"
#include "lib/mysql/client.h"
#include "lib/net/http_client.h"

struct ask {
	struct kube_client *kube;
	const json_t *target;
	const struct act_fe_config *config; /* opaque here, because it gives the right to write */
	struct deadline by;
	json_t *answer;
};

/* Logs in with the password that the manifest names (login.c). */
int observe_open_root(struct ask *a, struct mysqlc **ret, struct err *err);
int observe_open_as(struct ask *a, const char *user, const char *password, struct mysqlc **ret,
                    struct err *err);
json_t *observe_read_secret(struct ask *a, const char *name, struct err *err);
/* malloc'd, mem_free_secret(); NULL when there is none. */
char *observe_secret(struct ask *a, const char *name, const char *key);
char *observe_secret_key(const json_t *secret, const char *key);

/* Adds the lists of nodes to the answer, and whatever else the target wants. */
int observe_cluster(struct ask *a, struct mysqlc *sql, struct err *err);
/* These add `load` and `multi_warehouse` to the answer, if the FE tells them. */
void observe_load(struct ask *a, struct http_client *http);
void observe_warehouse_feature(struct ask *a, struct http_client *http);

/* A row of SHOW BACKENDS, COMPUTE NODES, FRONTENDS as act/fe.h says it; NULL when it cannot be read. */
typedef json_t *(*observe_row_fn)(const struct mysqlc_result *r, size_t i);
json_t *observe_backend(const struct mysqlc_result *r, size_t i);
json_t *observe_node(const struct mysqlc_result *r, size_t i);
json_t *observe_frontend(const struct mysqlc_result *r, size_t i);
int observe_list(struct ask *a, struct mysqlc *sql, const char *statement, observe_row_fn row,
                 json_t **ret, struct err *err);

/* These two add to the answer; act/fe.h names the fields (query_queue.c, replicas.c). */
int observe_query_queue(struct ask *a, struct mysqlc *sql, struct err *err);
int observe_replication(struct ask *a, struct mysqlc *sql, struct err *err);
/* The answer's least_replicated and remaining; the caller's. */
json_t *observe_least_replicated(const struct ask *a, struct mysqlc *sql);
json_t *observe_tables_on(const struct ask *a, int64_t backend_id);
/* Counts the tablets that have a current replica on every BE and still fewer than replication_num. Outcome: MYSQLC_REFUSED. */
int observe_unrepairable(const struct ask *a, struct mysqlc *sql, int64_t *ret, struct err *err);
/* Whether every tablet has at least two healthy replicas at this moment. */
bool observe_replicas_to_spare(const struct ask *a, struct mysqlc *sql);

/* target.certificate, if any, gives answer.certificate {of, error?} (tls.c). */
void observe_certificate(struct ask *a);
/* http_call() to an FE; over TLS when target.tls.http is set. */
int observe_http(struct ask *a, struct http_client *http, struct http_call call,
                 struct http_reply *ret, struct err *err);

/* Bytes in the cache, of StarRocks' DataCacheMetrics: "Status: Normal, DiskUsage: 1.50GB/2.00GB, MemUsage: …". */
int64_t observe_cached_bytes(const char *text);

#endif
