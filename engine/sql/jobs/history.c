#include "engine/sql/jobs/history.h"

#include <errno.h>

#include "engine/catalog/meta/txn.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/history.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/cluster/nodes/cluster.h"
#include "engine/cluster/nodes/resolve.h"
#include "engine/common/background/background.h"
#include "engine/common/background/pool.h"
#include "engine/common/rpc.h"
#include "engine/scheduler/coord/coord.h"
#include "engine/sql/history/spool.h"
#include "engine/sql/jobs/history_table.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/session/settings.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum {
	WRITE_MS = 100,
	POLL_MS = 1000,
	LOAD_MS = 60 * 1000,
	REPORT_MS = 60 * 1000,
	FIRST_FLUSHES = 12, /* a short-lived cluster needs no table */
};

struct sql_history {
	struct sql_server *server;
	struct sql_spool *spool;
	struct background_group group;
	int64_t started_ms;
	unsigned failures;
	struct deadline report_due;
};

static bool is_stopping(void *arg)
{
	const struct sql_history *h = arg;
	return h->group.stop;
}

static bool has_table(const struct sql_history *h, bool *ret_local)
{
	_cleanup_meta_rdunlock_ struct meta *m = h->server->meta;
	meta_rdlock(m);
	const struct meta_table *t = meta_history(m);
	*ret_local = t && t->storage == META_LOCAL;
	return t != NULL;
}

/* After a failure, the next one is tried. */
static char *choose_worker(const struct sql_history *h, bool local)
{
	size_t n = 0;
	autofree struct cluster_node *all =
		cluster_list(h->server->cluster, 1U << META_BE | (local ? 0 : 1U << META_CN), &n);
	for (size_t i = 0; i < n; i++) {
		const struct cluster_node *node = &all[(i + h->failures) % n];
		if (node->alive && !node->draining && !node->unwritable)
			return xstrdup(node->rpc);
	}
	return NULL;
}

static int write_rows(struct sql_history *h, const char *worker, const struct meta_txn_begun *txn,
                      struct str rows, struct err *err)
{
	_cleanup_json_ json_t *answer = NULL;
	_cleanup_json_ json_t *request = json_pack(
		"{s:i, s:s, s:i, s:I, s:s, s:O, s:O, s:o, s:{s:s, s:s}}", "v", RPC_VERSION, "op",
		"write", "timeout_ms", LOAD_MS, "txn", (json_int_t)txn->txn, "label", txn->label,
		"columns", txn->columns, "output", txn->output, "data", sql_history_pack(rows),
		"headers", "column_separator", SQL_HISTORY_FIELD_END, "row_delimiter",
		SQL_HISTORY_ROW_END);
	const struct coord_question question = { .rpc = worker,
		                                 .path = "/rpc/v1/pull",
		                                 .message = request,
		                                 .by = deadline_in(LOAD_MS),
		                                 .should_stop = is_stopping,
		                                 .arg = h };
	if (!request)
		return err_set(err, -ENOMEM, "Could not compress the records");
	if (coord_ask(h->server->coord, &question, &answer, err) < 0)
		return err->code;
	const json_t *commit = json_object_get(answer, "commit"),
		     *rowsets = json_object_get(commit, "rowsets");
	if (!commit)
		return err_set(err, -EIO, "%s", data_text(answer, "fatal"));
	const int64_t damaged = data_get_int(answer, "report.NumberFilteredRows", 0);
	if (damaged)
		log_warn("the query history has skipped %lld damaged records", (long long)damaged);
	return meta_txn_commit(h->server->meta, txn->txn, (uint64_t)data_get_int(commit, "rows", 0),
	                       (uint64_t)data_get_int(commit, "bytes", 0),
	                       rowsets ? rowsets : json_object_get(commit, "objects"),
	                       &(int64_t){ 0 }, err);
}

/* A batch that the worker rejects would block all later ones. */
static void drop_damaged(struct buf *rows)
{
	struct str rest = buf_str(rows), row, cells[SQL_HISTORY_FIELDS];
	size_t kept = 0;
	for (; sql_history_next(&rest, &row, cells); kept += row.len)
		memmove(rows->p + kept, row.p, row.len);
	if (kept == rows->len)
		return;
	log_warn("the query history has skipped %zu bytes of damaged records", rows->len - kept);
	rows->len = kept;
	rows->p[kept] = '\0';
}

static int load(struct sql_history *h, const char *worker, const struct sql_spool_batch *batch,
                struct err *err)
{
	const struct sql_server *server = h->server;
	const struct meta_txn_request request = { .db = META_HISTORY,
		                                  .table = META_HISTORY,
		                                  .label = batch->name,
		                                  .user = META_COMPACTION_USER,
		                                  .timeout_ms = (int64_t)2 * LOAD_MS,
		                                  .resolve = cluster_resolve,
		                                  .resolve_arg = server->cluster,
		                                  .s3_json = server->s3_json,
		                                  .s3_path = server->s3_path };
	_cleanup_meta_txn_ struct meta_txn_begun txn = { 0 };
	_cleanup_buf_ struct buf rows = BUF_INIT((size_t)2 * SQL_SPOOL_BATCH_BYTES);
	int rc = sql_spool_read(h->spool, batch, &rows, err);
	drop_damaged(&rows);
	if (rc < 0 || !rows.len)
		return rc;
	rc = meta_txn_begin(server->meta, &request, &txn, err);
	if (rc == META_TXN_LABEL_EXISTS)
		return strcmp(txn.existing, "FINISHED") == 0
		               ? 0
		               : err_set(err, -EAGAIN, "An earlier load of batch %s is still open",
		                         batch->name);
	if (rc < 0)
		return rc;
	rc = write_rows(h, worker, &txn, buf_str(&rows), err);
	if (rc < 0)
		(void)meta_txn_abort(server->meta, txn.txn, err->msg, &(struct err)ERR_INIT);
	return rc;
}

/* 1: a batch was stored. */
static int flush_one(struct sql_history *h, struct err *err)
{
	const int64_t every_ms = 1000 * sql_setting(h->server, SQL_HISTORY_FLUSH_SECONDS);
	struct sql_spool_batch batch;
	bool local = false;
	if (!has_table(h, &local))
		return clock_mono_ms() - h->started_ms >= FIRST_FLUSHES * every_ms ||
		                       sql_spool_is_filling(h->spool)
		               ? sql_history_create(h->server, err)
		               : 0;
	autofree char *worker = choose_worker(h, local);
	if (!worker || !sql_spool_next(h->spool, every_ms + POLL_MS / 2, &batch))
		return 0;
	if (load(h, worker, &batch, err) < 0)
		return err->code;
	sql_spool_remove(h->spool, &batch);
	return 1;
}

static int64_t flush(void *arg)
{
	struct sql_history *h = arg;
	struct err err = ERR_INIT;
	const int64_t days = sql_setting(h->server, SQL_HISTORY_DAYS);
	sql_spool_retain(h->spool, days);
	const int rc = days ? flush_one(h, &err) : 0;
	if ((rc || h->failures) && !h->group.stop)
		background_report(BACKGROUND_QUERY_HISTORY, rc < 0 ? &err : NULL, "flush");
	h->failures = rc < 0 ? h->failures + 1 : 0;
	return rc < 0 ? background_backoff_ms(h->failures) : rc ? 0 : POLL_MS;
}

static int64_t maintain(void *arg)
{
	const struct sql_history *h = arg;
	struct err err = ERR_INIT;
	if (!meta_leads(h->server->meta) || !has_table(h, &(bool){ false }) ||
	    sql_history_maintain(h->server, &err) == 0)
		return POLL_MS;
	log_warn("could not maintain the query history: %s", err.msg);
	return REPORT_MS;
}

static int64_t write_spool(void *arg)
{
	struct sql_history *h = arg;
	sql_spool_write(h->spool);
	const int64_t lost = deadline_passed(h->report_due) ? sql_spool_take_lost(h->spool) : 0;
	if (lost) {
		log_warn("the query history has lost %lld bytes of records: this FE's buffer is "
		         "full or cannot be written",
		         (long long)lost);
		h->report_due = deadline_in(REPORT_MS);
	}
	return WRITE_MS;
}

struct sql_history *sql_history_start(struct sql_server *server)
{
	if (!sql_audit_spool(server->audit))
		return NULL;
	struct sql_history *h = xcalloc(1, sizeof(*h));
	h->server = server;
	h->spool = sql_audit_spool(server->audit);
	h->started_ms = clock_mono_ms();
	background_timer(&h->group, WRITE_MS, write_spool, h);
	background_timer(&h->group, POLL_MS, flush, h);
	background_timer(&h->group, POLL_MS, maintain, h);
	return h;
}

void sql_history_stop(struct sql_history *h)
{
	if (h)
		background_stop(&h->group);
	free(h);
}
