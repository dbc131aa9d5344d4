/* Reads and fills the result cache (results.h). */
#include <stdlib.h>
#include <string.h>

#include "engine/common/exchange/format.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/result/result.h"
#include "engine/sql/plancache/results.h"
#include "lib/base/buf.h"

/* NULL: this one's result is not kept. */
static char *key_of(const struct sql_query *q)
{
	const struct sql_query_context *cx = q->cx;
	if (!cx->server->results || !cx->keep_results || cx->plan_seed || cx->txn ||
	    cx->policies != SQL_POLICIES_APPLY || q->text.len > SQL_PLANS_TEXT ||
	    strlen(buf_cstr(&q->text)) != q->text.len)
		return NULL;
	return xasprintf("%s\n%s\n%u\n%s\n%s", cx->user, sql_query_scope(cx), cx->modes, cx->zone,
	                 buf_cstr(&q->text));
}

int sql_query_from_results(struct sql_query *q, bool *ret_found)
{
	autofree char *key = key_of(q);
	_cleanup_(sql_result_dropp) struct sql_result *r =
		key ? sql_results_get(q->cx->server->results, key) : NULL;
	_cleanup_(xchg_reader_freep) struct xchg_reader *rows = NULL;
	*ret_found = r && r->ddl_index == meta_ddl_index(q->cx->server->meta) &&
	             sql_query_is_current(q, r->versions, r->n_versions);
	if (!*ret_found)
		return 0;
	sql_results_hit(q->cx->server->results);
	q->watch.record.cache = PROFILE_RESULT_CACHE;
	profile_record_tables(&q->watch.record, r->tables);
	int rc = xchg_reader_open_mem(r->rows, r->len, &rows, q->err);
	return rc < 0 ? rc
	              : sql_result_send(rows, (const char *const *)r->names, r->types, r->n_names,
	                                q->sink, q->err);
}

bool sql_query_is_repeatable(const struct sql_query *q)
{
	return q->attempt.planned
	               ? q->attempt.planned->repeatable
	               : q->attempt.bound && !q->momentary && !q->warned && !q->is_volatile;
}

void sql_query_keep_result(struct sql_query *q, struct xchg_reader *rows)
{
	autofree char *key = key_of(q);
	_cleanup_buf_ struct buf bytes = BUF_INIT(SQL_RESULT_BYTES);
	const struct coord_dag *d = q->attempt.dag;
	if (!key || !sql_query_is_repeatable(q) || xchg_reader_copy(rows, &bytes, NULL) < 0)
		return;
	struct sql_result *r = xcalloc(1, sizeof(*r));
	const char *const *names =
		(const char *const *)(q->attempt.planned ? q->attempt.planned->names
	                                                 : q->attempt.bound->names);
	r->users = 1;
	r->tables = str_dup(str_of(d->cost.tables));
	r->len = bytes.len;
	r->rows = buf_take(&bytes);
	r->n_names = q->attempt.planned ? q->attempt.planned->n_names : q->attempt.bound->n_names;
	r->names = xcalloc(r->n_names + 1, sizeof(*r->names));
	r->types = sql_result_types(
		q->attempt.planned ? q->attempt.planned->types : q->attempt.types, r->n_names);
	for (size_t i = 0; i < r->n_names; i++)
		r->names[i] = xstrdup(names[i]);
	const struct sql_policy_use *use = &q->retry.policies;
	r->n_versions = d->n_versions + use->n;
	r->versions = xcalloc(r->n_versions + 1, sizeof(*r->versions));
	memcpy(r->versions, d->versions, d->n_versions * sizeof(*r->versions));
	memcpy(r->versions + d->n_versions, use->versions, use->n * sizeof(*r->versions));
	r->ddl_index = q->attempt.planned ? q->attempt.planned->ddl_index : q->attempt.ddl_index;
	sql_results_put(q->cx->server->results, key, r);
}
