/* What struct front is made of, and its handlers: for the files of engine/server/http only. */
#ifndef ROOST_ENGINE_FRONT_FRONT_PRIV_H
#define ROOST_ENGINE_FRONT_FRONT_PRIV_H

#include <pthread.h>
#include <stdatomic.h>

#include <jansson.h>

#include "engine/scheduler/admit/admit.h"
#include "engine/cluster/nodes/cluster.h"
#include "engine/server/http/front.h"
#include "lib/base/vec.h"
#include "engine/catalog/state/meta.h"
#include "engine/scheduler/profile/profile.h"
#include "engine/catalog/state/access/login.h"
#include "engine/catalog/auth/authenticate.h"
#include "lib/net/http_proxy.h"
#include "lib/net/http_push.h"
#include "lib/net/http_server.h"

#define FRONT_SCANS_REFUSED                                                                       \
	"Access denied: this cluster uses TLS, and connector reads are not encrypted. Read "      \
	"through JDBC, or set roost_clear_text_scans = true in fe.conf (not with roost_tls_mode " \
	"= required)"

enum { FRONT_ROUTES_MAX = 32, FRONT_QUERIES_SHOWN = 200, FRONT_ENDED_SHOWN = 50 };
enum { FRONT_RESULT_MAX = 64 * 1024 * 1024 };

/* Who asks for the page's data: all, or a user who signed in and sees statements. Also the kinds of http_push. */
enum front_who { FRONT_ANYBODY, FRONT_SIGNED_IN, FRONT_REFUSED };

enum { FRONT_KEY_BYTES = 16 };
struct front_keys { /* what lets the page's script watch: it is told one each time it asks for the data */
	pthread_mutex_t lock;
	int64_t made_ms;
	char text[2][2 * FRONT_KEY_BYTES + 1]; /* sign the keys; the newer one first */
};

struct front_shared { /* a route that the leader answers, wherever it is asked */
	struct front *front;
	http_handler handler;
	bool rpc;
};

struct front {
	struct front_config config;
	struct http_server *http, *https, *rpc;
	struct http_push *push;
	struct front_keys keys;
	struct http_route http_routes[FRONT_ROUTES_MAX], rpc_routes[FRONT_ROUTES_MAX];
	struct front_shared shared[2 * FRONT_ROUTES_MAX];
	size_t n_shared;
	pthread_mutex_t decisions_lock;
	json_t *decisions; /* newest first */
	json_t *pools;     /* the scaler's last report of each, by name */

	int64_t start_ts;
	atomic_bool draining;
	atomic_uint next_worker; /* round robin of the redirects */
	atomic_int statements;   /* that run over HTTP */
	atomic_int imports;
	pthread_mutex_t runs_lock;
	VEC(struct front_statement *) runs; /* The running statements, for their cancellation. */
	atomic_bool stopping;
	struct front_history *history;
};

/* http_port */
void front_health(void *front, struct http_req *r);
void front_bootstrap(void *front, struct http_req *r);
enum front_who front_asks(struct front *f, struct http_req *r, bool must_sign_in, char **ret_user);
void front_cache_stat(void *front, struct http_req *r);
bool front_admits_operator(struct front *f, struct http_req *r); /* false: it is answered */
void front_event(void *front, struct http_req *r);
void front_cache_invalidate(void *front, struct http_req *r);
void front_features(void *front, struct http_req *r);
json_t *front_groups(struct front *f); /* the load of each resource group */
void front_workload_metrics(struct front *f, struct buf *out);
void front_availability_metrics(struct front *f, struct buf *out);
void front_catalog_metrics(struct front *f, struct buf *out);
void front_job_metrics(struct front *f, struct buf *out);
void front_metrics(void *front, struct http_req *r);
void front_load_document(void *front, struct http_req *r);
void front_drain(void *front, struct http_req *r);
void front_ui(void *front, struct http_req *r);
void front_profile(void *front, struct http_req *r);
/* live.c: what front_ui() answers, pushed to watchers; a key is good for one to two minutes. */
int front_live_start(struct front *f, struct err *err);
void front_live(void *front, struct http_req *r);
char *front_live_key(struct front *f, const struct http_req *r, const json_t *groups,
                     const char *user /* NULL: anonymous */); /* malloc'd */
bool front_is_operator(struct front *f, const char *user, const json_t *groups);
/* only: a user who sees his own queries and no nodes; or NULL. */
json_t *front_document(struct front *f, enum front_who who, const char *only);
void front_page(void *front, struct http_req *r);
void front_query_plan(void *arg, struct http_req *r);
void front_sql(void *arg, struct http_req *r);
extern const struct http_stream front_stream_load;
extern const struct http_stream front_transaction;
void front_label_state(void *front, struct http_req *r);
extern const struct http_stream front_error_log;
/* In on_head: redirects or relays the request to the same path on another node. worker: its id; 0 for an FE. */
void front_route_load(struct front *f, struct http_req *r, const char *host, int port,
                      int64_t worker, void **state);
/* An alive worker that takes loads: BEs in turn, a CN where there is no BE; the same one for the same number but 0. */
bool front_choose_worker(struct front *f, uint64_t together, struct cluster_node *ret);
/* relay.c */
void front_at_leader(void *arg, struct http_req *r);
void front_mysql(void *arg, struct http_req *r);
/* rpc_port */
void front_load_begin(void *front, struct http_req *r);
void front_load_commit(void *front, struct http_req *r);
void front_load_prepare(void *front, struct http_req *r);
void front_scan_check(void *front, struct http_req *r);
void front_load_resume(void *front, struct http_req *r);
void front_load_abort(void *front, struct http_req *r);
void front_node_draining(void *front, struct http_req *r);

struct front_stats front_get_stats(struct front *f);
/* Whether the request has a user of the database and his password. *ret_user: whom it names, for the caller to free; NULL:
 * nobody. */
/* login.c. 0: *ret_user and *ret_groups (optional) are the caller's; else the status to answer with, and err says why. */
int front_login(struct front *f, struct http_req *r, char **ret_user, json_t **ret_groups,
                struct err *err);
/* For routes that read or load tables, which a cluster that awaits its restore refuses. */
int front_login_online(struct front *f, struct http_req *r, char **ret_user, json_t **ret_groups,
                       struct err *err);
/* Calls auth_verify_login(), and writes a rejected login to the audit log. */
int front_authenticate(struct front *f, const struct auth_credentials *c, char out[META_USER_MAX],
                       json_t **ret_groups, struct err *err);
/* Rejects a request with a directory password that came, or would go to the leader, in clear text. True: answered. */
bool front_rejects_relay(struct front *f, struct http_req *r);
/* Adds WWW-Authenticate. The web UI has its own login page, and gets a scheme for which browsers open no dialog. */
void front_challenge(struct http_req *r);
/* session.c */
void front_session_open(void *front, struct http_req *r);
void front_session_close(void *front, struct http_req *r);
char *
front_session_of(const struct http_req *r); /* its name, malloc'd; NULL: the request has none */
char *front_token(const struct front *f);   /* "": unreadable; mem_free_secret() */
bool front_has_token(const struct front *f, const struct http_req *r);
/* decisions.c */
#define FRONT_DECIDED "X-Roost-Decided" /* texts between | */
#define FRONT_POOL "X-Roost-Pool"       /* JSON: see report() in scaler/serve/pools.c */
void front_hear_decisions(struct front *f, const struct http_req *r);
json_t *front_decisions(struct front *f);
json_t *front_pools(struct front *f); /* those reports, with "at" and "stale" */
/* Answers with the JSON (stolen). */
void front_answer(struct http_req *r, int status, json_t *j);

#endif
