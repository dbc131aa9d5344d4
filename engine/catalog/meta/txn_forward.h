/* Loads of an FE that follows: begun and ended by its leader. For the files of engine/catalog. */
#ifndef ROOST_ENGINE_CATALOG_META_TXN_FORWARD_H
#define ROOST_ENGINE_CATALOG_META_TXN_FORWARD_H

#include "engine/catalog/meta/txn.h"
#include "lib/base/clock.h"

int meta_txn_ask_begin(struct meta *m, const struct meta_txn_request *rq,
                       struct meta_txn_begun *ret, struct err *err);
int meta_txn_ask_commit(struct meta *m, const struct meta_txn_part *part, int64_t *ret_version,
                        struct err *err);
int meta_txn_ask_commit_all(struct meta *m, const struct meta_txn_part *parts, size_t n,
                            struct err *err);
int meta_txn_ask_abort(struct meta *m, int64_t txn, const char *reason, struct err *err);

int meta_txn_ask_ids(struct meta *m, int64_t table, int64_t above, int64_t n, int64_t *ret_first,
                     struct err *err);

/* The same as the leader does them. */
int meta_txn_do_ids(struct meta *m, const json_t *p, json_t **ret_r, struct err *err);
int meta_txn_do_begin(struct meta *m, const json_t *p, json_t **ret_r, struct err *err);
int meta_txn_do_commit(struct meta *m, const json_t *p, json_t **ret_r, struct err *err);
int meta_txn_do_commit_all(struct meta *m, const json_t *p, json_t **ret_r, struct err *err);
int meta_txn_do_abort(struct meta *m, const json_t *p, json_t **ret_r, struct err *err);

/* txn_end.c. This leader's term, or -EAGAIN. Whether to repeat an idempotent step. */
int meta_txn_term(struct meta *m, uint64_t *ret, struct err *err);
bool meta_txn_retry(struct meta *m, int rc, struct deadline by);
/* Aborts it at the leader. Unless `prepared`, one that has been prepared meanwhile stays. */
int meta_txn_expire(struct meta *m, int64_t txn, const char *reason, bool prepared,
                    struct err *err);

/* txn.c: node ids of an output become addresses. */
int meta_txn_resolve(const struct meta_txn_request *rq, json_t *output, struct err *err);

#endif
