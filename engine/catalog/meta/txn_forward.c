#include "engine/catalog/meta/txn_forward.h"

#include <errno.h>

#include "engine/catalog/meta/forward.h"
#include "engine/catalog/meta/write_order.h"
#include "engine/common/sqlerr.h"
#include "engine/catalog/meta/ids.h"
#include "engine/common/conf/s3_keys.h"
#include "lib/data/json.h"

/* ---- begin ---- */

int meta_txn_ask_begin(struct meta *m, const struct meta_txn_request *rq,
                       struct meta_txn_begun *ret, struct err *err)
{
	_cleanup_json_ json_t *r = NULL;
	json_t *p = json_pack("{s:s, s:s, s:s*, s:s*, s:s*, s:I, s:s*, s:s*, s:s, s:I, s:s}", "db",
	                      rq->db, "table", rq->table, "label", rq->label, "user", rq->user,
	                      "worker", rq->worker, "timeout_ms", (json_int_t)rq->timeout_ms,
	                      "s3_json", conf_s3_latest(rq->s3_json), "s3_path", rq->s3_path, "fe",
	                      rq->fe, "started", (json_int_t)rq->started, "request", rq->request);
	json_object_update_new(p, json_pack("{s:s, s:b, s:I}", "kind", meta_txn_kind_name(rq->kind),
	                                    "pins", rq->pins, "connection",
	                                    (json_int_t)rq->connection));
	json_object_set_new(p, "client", json_string(rq->client));
	int rc = meta_ask_leader(m, "load_begin", p, META_ASK_AGAIN, deadline_in(META_ASK_MS), &r,
	                         err);
	if (rc < 0)
		return rc;
	ret->txn = data_get_int(r, "txn", 0);
	ret->table = data_get_int(r, "table", 0);
	ret->schema = data_get_int(r, "schema", 0);
	data_get_copy(r, "label", ret->label, sizeof(ret->label));
	data_get_copy(r, "existing", ret->existing, sizeof(ret->existing));
	data_get_copy(r, "query", ret->query, sizeof(ret->query));
	if (rc == META_TXN_LABEL_EXISTS)
		return rc;
	ret->columns = json_incref(json_object_get(r, "columns"));
	ret->output = json_incref(json_object_get(r, "output"));
	return rq->ids ? 0 : meta_txn_resolve(rq, ret->output, err);
}

int meta_txn_do_begin(struct meta *m, const json_t *p, json_t **ret_r, struct err *err)
{
	const struct meta_txn_request rq = { .db = data_get_str(p, "db"),
		                             .table = data_get_str(p, "table"),
		                             .label = data_get_str(p, "label"),
		                             .user = data_get_str(p, "user"),
		                             .client = data_get_str(p, "client"),
		                             .worker = data_get_str(p, "worker"),
		                             .timeout_ms = data_get_int(p, "timeout_ms", 0),
		                             .fe = data_text(p, "fe"),
		                             .started = data_get_int(p, "started", 0),
		                             .request = data_get_str(p, "request"),
		                             .kind = meta_txn_kind_named(data_text(p, "kind")),
		                             .pins = data_get_bool(p, "pins", false),
		                             .connection =
		                                     (uint32_t)data_get_int(p, "connection", 0),
		                             .ids = true,
		                             .s3_json = data_get_str(p, "s3_json"),
		                             .s3_path = data_get_str(p, "s3_path") };
	_cleanup_meta_txn_ struct meta_txn_begun b = { 0 };
	if (!rq.db || !rq.table)
		return err_set(err, -EINVAL, "db and table are wanted");
	int rc = meta_txn_begin(m, &rq, &b, err);
	if (rc < 0)
		return rc;
	*ret_r = json_pack("{s:I, s:I, s:I, s:s, s:s, s:s, s:O*, s:O*}", "txn", (json_int_t)b.txn,
	                   "table", (json_int_t)b.table, "schema", (json_int_t)b.schema, "label",
	                   b.label, "existing", b.existing, "query", b.query, "columns", b.columns,
	                   "output", b.output);
	return rc;
}

/* ---- the end ---- */

static json_t *encode(const struct meta_txn_part *part)
{
	return json_pack("{s:I, s:I, s:I, s:O, s:O*, s:I, s:b, s:O*, s:s, s:b, s:I, s:O*, s:O*}",
	                 "txn", (json_int_t)part->txn, "rows", (json_int_t)part->rows, "bytes",
	                 (json_int_t)part->bytes, "pieces", part->pieces, "gone", part->gone,
	                 "read", (json_int_t)part->read, "again", part->again, "properties",
	                 part->properties, "kind", meta_txn_kind_name(part->kind), "exact",
	                 part->exact, "turn", (json_int_t)part->turn, "resolved", part->resolved,
	                 "guard", part->guard);
}

static int decode(const json_t *p, struct meta_txn_part *ret, struct err *err)
{
	int64_t rows = data_get_int(p, "rows", -1), bytes = data_get_int(p, "bytes", -1);
	*ret = (struct meta_txn_part){ .txn = data_get_int(p, "txn", 0),
		                       .rows = (uint64_t)rows,
		                       .bytes = (uint64_t)bytes,
		                       .pieces = json_object_get(p, "pieces"),
		                       .properties = json_object_get(p, "properties"),
		                       .gone = json_object_get(p, "gone"),
		                       .resolved = json_object_get(p, "resolved"),
		                       .guard = json_object_get(p, "guard"),
		                       .read = data_get_int(p, "read", 0),
		                       .kind = meta_txn_kind_named(data_text(p, "kind")),
		                       .exact = data_get_bool(p, "exact", false),
		                       .turn = data_get_int(p, "turn", 0),
		                       .again = data_get_bool(p, "again", false) };
	return rows < 0 || bytes < 0 || !json_is_array(ret->pieces)
	               ? err_set(err, -EINVAL, "txn, rows, bytes and pieces are wanted")
	               : 0;
}

int meta_txn_ask_commit(struct meta *m, const struct meta_txn_part *part, int64_t *ret_version,
                        struct err *err)
{
	_cleanup_json_ json_t *r = NULL;
	int rc = meta_ask_leader(m, "load_commit", encode(part), META_ASK_AGAIN,
	                         deadline_in(META_ASK_MS), &r, err);
	if (rc == 0)
		*ret_version = data_get_int(r, "version", 0);
	return rc;
}

int meta_txn_do_commit(struct meta *m, const json_t *p, json_t **ret_r, struct err *err)
{
	struct meta_txn_part part;
	int64_t version = 0;
	int rc = decode(p, &part, err);
	if (rc == 0)
		rc = meta_txn_try_commit(m, &part, 1, &version, err);
	if (rc == 0)
		*ret_r = json_pack("{s:I}", "version", (json_int_t)version);
	return rc;
}

int meta_txn_ask_commit_all(struct meta *m, const struct meta_txn_part *parts, size_t n,
                            struct err *err)
{
	json_t *list = json_array();
	for (size_t i = 0; i < n; i++)
		json_array_append_new(list, encode(&parts[i]));
	return meta_ask_leader(m, "load_commit_all", list, META_ASK_AGAIN, deadline_in(META_ASK_MS),
	                       NULL, err);
}

int meta_txn_do_commit_all(struct meta *m, const json_t *p, json_t **ret_r, struct err *err)
{
	size_t n = json_array_size(p);
	(void)ret_r;
	if (!n || n > META_TXN_PARTS_MAX)
		return err_set(err, -EINVAL, "at most %d loads at once", META_TXN_PARTS_MAX);
	autofree struct meta_txn_part *parts = xcalloc(n + 1, sizeof(*parts));
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < n; i++)
		rc = decode(json_array_get(p, i), &parts[i], err);
	return rc < 0 ? rc : meta_txn_try_commit(m, parts, n, &(int64_t){ 0 }, err);
}

int meta_txn_ask_abort(struct meta *m, int64_t txn, const char *reason, struct err *err)
{
	return meta_ask_leader(
		m, "load_abort",
		json_pack("{s:I, s:s}", "txn", (json_int_t)txn, "reason", reason ? reason : ""),
		META_ASK_AGAIN, deadline_in(META_ASK_MS), NULL, err);
}

int meta_txn_do_abort(struct meta *m, const json_t *p, json_t **ret_r, struct err *err)
{
	const char *reason = data_get_str(p, "reason");
	(void)ret_r;
	return meta_txn_abort(m, data_get_int(p, "txn", 0), reason ? reason : "", err);
}

int meta_txn_ask_ids(struct meta *m, int64_t table, int64_t above, int64_t n, int64_t *ret_first,
                     struct err *err)
{
	_cleanup_json_ json_t *r = NULL;
	int rc = meta_ask_leader(m, "take_ids",
	                         json_pack("{s:I, s:I, s:I}", "table", (json_int_t)table, "above",
	                                   (json_int_t)above, "n", (json_int_t)n),
	                         META_ASK_AGAIN, deadline_in(META_ASK_MS), &r, err);
	*ret_first = data_get_int(r, "first", 0);
	return rc;
}

int meta_txn_do_ids(struct meta *m, const json_t *p, json_t **ret_r, struct err *err)
{
	int64_t first = 0, n = data_get_int(p, "n", 0);
	int64_t table = data_get_int(p, "table", 0);
	int rc = meta_raise_ids(m, table, data_get_int(p, "above", 0), err);
	if (rc == 0)
		rc = meta_take_ids(m, table, n < 0 ? 0 : n, &first, err);
	if (rc == 0)
		*ret_r = json_pack("{s:I}", "first", (json_int_t)first);
	return rc;
}
