/* Reads and fills the result cache (results.h). */
#include "engine/sql/query/cache/query_results.h"

#include <stdlib.h>
#include <string.h>

#include "engine/common/exchange/format.h"
#include "engine/parser/translate/allow.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/result/result.h"
#include "engine/sql/plancache/results.h"
#include "lib/base/buf.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"

/* NULL: this one's result is not kept. */
static char *key_of(const struct sql_query *q)
{
	const struct sql_query_context *cx = q->cx;
	if (!cx->keep_results || !cx->dependencies || q->text.len > SQL_PLANS_TEXT ||
	    strlen(buf_cstr(&q->text)) != q->text.len)
		return NULL;
	return sql_cache_key(cx, "result", buf_cstr(&q->text));
}

char *sql_query_bound_key(const struct sql_query *q, const char *kind)
{
	const struct sql_query_context *cx = q->cx;
	const struct plan_query *bound = q->attempt.bound;
	if (!cx->session || cx->plan_seed || cx->txn || q->reads & SQL_READS_OTHER ||
	    !sql_query_is_repeatable(q))
		return NULL;
	_cleanup_json_ json_t *parts = json_pack("[O]", bound->node);
	for (size_t i = 0; i < bound->n_scans; i++) {
		const struct plan_scan *s = &bound->scans[i];
		const struct plan_table *t = s->table;
		const json_int_t definition = meta_name_changed(cx->server->meta, t->db, t->name);
		if (json_array_append_new(parts,
		                          json_pack("[s,s,s,I,I,I,O?]", s->name, t->db, t->name,
		                                    (json_int_t)t->id, (json_int_t)t->version,
		                                    definition, s->filters)) < 0)
			return NULL;
	}
	autofree char *text = data_json_text(parts);
	const struct sql_answer digest = sql_answer_digest(str_of(text));
	autofree char *encoded =
		data_base64_encode((struct str){ (const char *)&digest, sizeof(digest) });
	/* Settings that only choose a plan are left out, so sessions that differ in them share the entry. */
	return xasprintf("%s %x %x %x %d %s\n%s", kind, cx->modes, cx->overflow, cx->disabled_rules,
	                 cx->rewrites, cx->zone, encoded);
}

int sql_query_from_results(struct sql_query *q, bool *ret_found)
{
	autofree char *key = key_of(q);
	_cleanup_(sql_result_dropp) struct sql_result *r =
		key ? sql_store_get(q->cx->server->results, key, &sql_result_entry,
	                            sql_query_resolver(q))
		    : NULL;
	_cleanup_(xchg_reader_freep) struct xchg_reader *rows = NULL;
	*ret_found = r != NULL;
	if (!*ret_found)
		return 0;
	sql_query_report(q, r->advice);
	sql_results_used++;
	q->watch.record.cache = PROFILE_RESULT_CACHE;
	profile_record_tables(&q->watch.record, r->tables);
	int rc = xchg_reader_open_mem(r->rows, r->len, &rows, q->err);
	return rc < 0 ? rc
	              : sql_result_send(rows, (const char *const *)r->names, r->types, r->n_names,
	                                q->sink, q->err);
}

bool sql_query_is_repeatable(const struct sql_query *q)
{
	return q->attempt.planned ? q->attempt.planned->repeatable
	                          : q->attempt.bound && !q->warned && !q->is_volatile;
}

void sql_query_keep_result(struct sql_query *q, struct xchg_reader *rows)
{
	autofree char *key = key_of(q);
	_cleanup_buf_ struct buf bytes = BUF_INIT(SQL_RESULT_BYTES);
	const struct coord_dag *d = q->attempt.dag;
	if (!key || q->cx->dependencies->unknown || !sql_query_is_repeatable(q) ||
	    xchg_reader_copy(rows, &bytes, NULL) < 0)
		return;
	struct sql_result *r = sql_entry_new(
		&sql_result_entry,
		q->attempt.planned ? &q->attempt.planned->entry.dependencies : q->cx->dependencies);
	const char *const *names =
		(const char *const *)(q->attempt.planned ? q->attempt.planned->names
	                                                 : q->attempt.bound->names);
	r->tables = str_dup(str_of(d->cost.tables));
	r->advice = sql_query_advice(q);
	r->len = bytes.len;
	r->rows = buf_take(&bytes);
	r->n_names = q->attempt.planned ? q->attempt.planned->n_names : q->attempt.bound->n_names;
	r->names = xcalloc(r->n_names + 1, sizeof(*r->names));
	r->types = sql_result_types(
		q->attempt.planned ? q->attempt.planned->types : q->attempt.types, r->n_names);
	for (size_t i = 0; i < r->n_names; i++)
		r->names[i] = xstrdup(names[i]);
	sql_depend_on_rows(&r->entry.dependencies, d->versions, d->n_versions);
	sql_results_put(q->cx->server->results, key, r);
}
