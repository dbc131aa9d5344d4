/* INSERT and INSERT OVERWRITE. */
#include "engine/sql/dml/omitted.h"
#include "engine/sql/dml/defaults.h"
#include "engine/sql/query/materialized.h"
#include "engine/sql/session/query.h"
#include "engine/sql/session/run.h"

struct completed { /* the statement with its defaults and omitted columns */
	const struct sql_insert *asked;
	struct sql_insert insert;
	struct buf filled;
	struct sql_omitted omitted;
};

static void completed_clear(struct completed *c)
{
	buf_free(&c->filled);
	sql_omitted_clear(&c->omitted);
}

static int complete(const struct sql_query_context *cx, struct completed *c, struct err *err)
{
	completed_clear(c);
	*c = (struct completed){ c->asked, *c->asked, .filled = BUF_INIT(SQL_TEXT_MAX) };
	int rc = sql_insert_defaults(cx, &c->insert, &c->filled, err);
	return rc < 0 ? rc : sql_omitted_add(cx, &c->insert, &c->omitted, err);
}

struct partial {
	const struct completed *first;
	struct completed again;
};

/* A partial update names every stored column, so an attempt after a schema change needs a new query. */
static int compose(void *arg, const struct sql_query_context *cx, const struct meta_txn_begun *txn,
                   struct sql_insert *in, struct err *err)
{
	struct partial *p = arg;
	if (p->first->omitted.table == txn->table && p->first->omitted.schema == txn->schema)
		return 0;
	if (complete(cx, &p->again, err) < 0)
		return err->code;
	if (p->again.omitted.table != txn->table || p->again.omitted.schema != txn->schema)
		return meta_txn_conflict(in->db, in->table, err);
	*in = p->again.insert;
	return 0;
}

static int run(struct sql_query_context *cx, const struct sql_insert *asked, uint64_t *ret_rows,
               uint64_t *ret_id, struct err *err)
{
	_cleanup_(completed_clear) struct completed c = { .asked = asked };
	struct partial partial = { &c, { .asked = asked } };
	if (complete(cx, &c, err) < 0)
		return err->code;
	if (c.insert.partial) {
		cx->rewrites = false;
		c.insert.compose = compose;
		c.insert.arg = &partial;
	}
	bool gaps = false;
	c.insert.id_gaps = &gaps;
	int rc = sql_query_insert(cx, &c.insert, ret_rows, err);
	completed_clear(&partial.again);
	if (rc == 0 && *ret_rows && c.insert.first_id) {
		/* Drivers count on from the first value, which is wrong if rows keep their stored value or are filtered. */
		cx->session->last_insert_id =
			c.insert.partial || c.insert.lenient ? 0 : c.insert.first_id;
		*ret_id = gaps ? 0 : (uint64_t)cx->session->last_insert_id;
	}
	return rc == SQL_ERR(1353) && c.insert.partial
	               ? err_set(err, SQL_ERR(1136), "Column count doesn't match value count")
	               : rc;
}

int sql_run_insert(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                   struct err *err)
{
	const char *db = NULL;
	if (st->files)
		return sql_unload(s, st, sink, err);
	int rc = sql_session_resolve(s, st->db, &db, err);
	if (rc < 0)
		return rc;
	rc = sql_check_materialized(s->server, db, st->name, false, err);
	if (rc < 0)
		return rc;
	struct sql_query_context cx = sql_session_write_context(s);
	uint64_t rows = 0;
	cx.rewrites = sql_session_rewrites(s) && !st->overwrite;
	if (st->number)
		cx.query_timeout_ms = 1000 * st->number;
	autofree char *label = st->label   ? xstrdup(st->label)
	                       : *s->label ? xstrdup(s->label)
	                                   : xasprintf("insert_%s", cx.query_id);
	struct sql_insert insert = {
		.db = db,
		.table = st->name,
		.columns = (const char *const *)st->names.v,
		.n = st->names.n,
		.query = st->query,
		.label = label,
		.shown = st->query,
		.kind = st->overwrite ? META_TXN_OVERWRITE : META_TXN_APPEND,
		.by_name = st->by_name,
		.lenient =
			st->lenient || !(st->strict || sql_session_bool(s, "enable_insert_strict")),
		.partitions = st->partitions,
		.dynamic = st->overwrite && sql_session_bool(s, "dynamic_overwrite")
	};
	rc = run(&cx, &insert, &rows, &sink->insert_id, err);
	if (rc < 0)
		return rc;
	autofree char *info = xasprintf("{'label':'%s', 'status':'%s'}", label,
	                                s->txn.open ? "PREPARED" : "VISIBLE");
	return sink->ok(sink, rows, info, err);
}
