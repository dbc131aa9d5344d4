/* Requests between FEs. A follower forwards catalog changes and loads to the leader (peers.h).
 *
 * The follower returns after it has applied the result, so its client reads its own writes. Each request is served on its own
 * thread.
 * Thread: safe; all calls block, so never hold meta_rdlock(). Errors: -EAGAIN: no leader, and nothing was done; -ETIMEDOUT: the
 * outcome is unknown; otherwise the remote error. */
#ifndef ROOST_ENGINE_CATALOG_META_FORWARD_H
#define ROOST_ENGINE_CATALOG_META_FORWARD_H

#include "engine/catalog/state/meta.h"
#include "lib/base/clock.h"

enum {
	META_PATIENCE_MS = 3000, /* without a leader, before a change is refused */
	META_ASK_MS = 15 * 1000,
};

/* Whether this one has a leader, or waits for one. */
bool meta_follows(struct meta *m);

/* All that was acknowledged or read anywhere before the call is in this one's catalog when it returns 0. META_CATCH_ELSEWHERE: this
 * one cannot have it, for its leader or itself is of an older version, or its disk is full; clients go to the leader. */
enum { META_CATCH_ELSEWHERE = 1 };
int meta_catch_up(struct meta *m, struct deadline by, struct err *err);

/* Of the leader; p is stolen, ret_r may be NULL. META_ASK_AGAIN: it may be asked twice when its answer is lost. */
enum { META_ASK_ONCE, META_ASK_AGAIN };
int meta_ask_leader(struct meta *m, const char *what, json_t *p, int how, struct deadline by,
                    json_t **ret_r, struct err *err);
/* Of each other FE that answers, until fn says that it is enough. */
void meta_ask_others(struct meta *m, const char *what, const json_t *p, struct deadline by,
                     bool (*fn)(void *arg, const json_t *r), void *arg);
struct meta_frontend;
/* The same of one FE. False: it gave no answer. */
bool meta_ask_frontend(struct meta *m, const struct meta_frontend *f, const char *what,
                       const json_t *p, struct deadline by, json_t **ret_r);

/* For questions that this room does not know: -ENOENT: nor does fn. After a call with NULL none is under way. */
typedef int (*meta_answer_fn)(void *arg, const char *what, const json_t *p, json_t **ret_r,
                              struct err *err);
void meta_set_answer(struct meta *m, meta_answer_fn fn, void *arg);

/* For the files of engine/catalog. Whether to do it again: nothing was done, and somebody may lead soon. Waits a moment. */
bool meta_try_again(struct meta *m, int rc, struct deadline by);
int meta_ask_submit(struct meta *m, const json_t *command, json_t **ret_result, struct err *err);

#endif
