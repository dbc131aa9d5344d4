/* The web UI's history, file import and cross-site protection. Thread-safe. */
#ifndef ROOST_ENGINE_FRONT_WORKBENCH_H
#define ROOST_ENGINE_FRONT_WORKBENCH_H

#include "engine/server/http/front_priv.h"

int front_history_start(struct front *f, struct err *err);
void front_history_stop(struct front_history *h);
/* The last hour, as [ms since 1970, running queries, waiting queries, live CNs, desired CNs, front_waits()]. */
json_t *front_history_samples(struct front_history *h);
/* {reason: {queries, longest_ms}…} of the queries that wait now. */
json_t *front_waits(struct front *f);
void front_ui_history(void *arg, struct http_req *r);

void front_saved_list(void *front, struct http_req *r);
void front_saved_put(void *front, struct http_req *r);

extern const struct http_stream front_import;

/* Answers 403 and returns true if a browser sent the request for another site. */
bool front_rejects_site(struct http_req *r);

#endif
