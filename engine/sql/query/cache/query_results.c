/* Reads and fills the result cache (results.h). */
#include "engine/sql/query/cache/query_results.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "engine/common/exchange/format.h"
#include "engine/parser/translate/allow.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/result/result.h"
#include "engine/sql/plancache/results.h"
#include "engine/sql/session/session_priv.h"
#include "lib/base/buf.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"

/* Returns why the query can have no entry, as far as that is known before it is parsed. */
static enum profile_miss exclusion_of(const struct sql_query *q)
{
	const struct sql_query_context *cx = q->cx;
	if (!cx->keep_results || !cx->dependencies)
		return cx->keep_results && cx->txn ? PROFILE_MISS_TRANSACTION
		                                   : PROFILE_MISS_DISABLED;
	if (cx->keep_profile) /* The user wants a profile of a real run. */
		return PROFILE_MISS_PROFILE;
	if (q->text.len > SQL_PLANS_TEXT || strlen(buf_cstr(&q->text)) != q->text.len)
		return PROFILE_MISS_SIZE;
	return PROFILE_MISS_NONE;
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

/* What a result depended on when an account last received it. A shared entry cannot give the reason for a miss, because it would
 * reveal the statements of accounts with other rights. */
struct last_run {
	struct sql_entry entry;
	uint64_t definitions;   /* The log index of the latest change. */
	uint64_t variant, rows; /* Hashes that do not depend on the order. */
};
static const struct sql_entry_type last_run_entry = { .size = sizeof(struct last_run),
	                                              .is_note = true };

static struct last_run *new_last_run(const struct sql_dependencies *all)
{
	struct last_run *run = sql_entry_new(&last_run_entry, NULL);
	for (size_t i = 0; i < all->list.n; i++) {
		const struct sql_dependency *d = &all->list.v[i];
		const struct str answer = { (const char *)&d->answer, sizeof(d->answer) };
		const bool is_of_plan = d->kind == SQL_ON_PART && d->id == META_PART_PLACEMENT;
		if (sql_dependency_varies(d))
			run->variant += str_hash(answer, d->kind);
		else if (d->kind == SQL_ON_ROWS)
			run->rows += str_hash(answer, (uint64_t)d->id);
		else if (!is_of_plan)
			run->definitions = MAX(run->definitions, d->answer.words[0]);
	}
	return run;
}

static enum profile_miss difference_of(const struct last_run *last, const struct last_run *now)
{
	if (last->definitions != now->definitions)
		return PROFILE_MISS_DEFINITION;
	if (last->variant != now->variant)
		return PROFILE_MISS_VARIANT;
	return last->rows != now->rows ? PROFILE_MISS_DATA : PROFILE_MISS_ABSENT;
}

/* Remembers that the account has received the result. After a miss, what has changed since its last run becomes the reason. */
static void record_run(struct sql_query *q, const char *key, const struct sql_result *r)
{
	const struct sql_session *s = q->cx->session;
	struct sql_store *store = q->cx->server->results;
	const struct sql_answer digest = sql_answer_digest(str_of(key));
	autofree char *own = xasprintf("run %" PRIx64 " %" PRIx64 " %lld %s", digest.words[0],
	                               digest.words[1], (long long)s->made, s->user);
	_cleanup_(sql_entry_dropp) struct sql_entry *last =
		sql_store_get(store, own, &last_run_entry, sql_query_resolver(q));
	struct last_run *now = new_last_run(&r->entry.dependencies);
	if (last)
		profile_record_miss(&q->watch.record, difference_of((struct last_run *)last, now));
	sql_store_put(store, own, &now->entry, 0);
}

static struct sql_result *find(struct sql_query *q)
{
	q->watch.record.miss = exclusion_of(q);
	if (q->watch.record.miss != PROFILE_MISS_NONE)
		return NULL;
	autofree char *key = sql_cache_key(q->cx, "result", buf_cstr(&q->text));
	struct sql_result *r = sql_store_get(q->cx->server->results, key, &sql_result_entry,
	                                     sql_query_resolver(q));
	if (r)
		record_run(q, key, r);
	else
		q->watch.record.miss = PROFILE_MISS_ABSENT;
	return r;
}

int sql_query_from_results(struct sql_query *q, bool *ret_found)
{
	_cleanup_(sql_result_dropp) struct sql_result *r = find(q);
	_cleanup_(xchg_reader_freep) struct xchg_reader *rows = NULL;
	*ret_found = r != NULL;
	if (!*ret_found)
		return 0;
	profile_record_tables(&q->watch.record, r->cost.tables);
	int rc = sql_query_classify(q, &r->cost);
	if (rc < 0)
		return rc;
	sql_query_report(q, r->advice);
	sql_results_used++;
	q->watch.record.cache = PROFILE_RESULT_CACHE;
	rc = xchg_reader_open_mem(r->rows, r->len, &rows, q->err);
	return rc < 0 ? rc
	              : sql_result_send(rows, (const char *const *)r->names, r->types, r->n_names,
	                                q->sink, q->err);
}

bool sql_query_is_repeatable(const struct sql_query *q)
{
	return q->attempt.planned ? q->attempt.planned->repeatable
	                          : q->attempt.bound && !q->warned && !q->is_volatile;
}

/* Returns why the result of a finished query cannot be cached. */
static enum profile_miss obstacle_of(const struct sql_query *q)
{
	const struct sql_plan *p = q->attempt.planned;
	if (q->warned)
		return PROFILE_MISS_WARNING;
	if (!sql_query_is_repeatable(q) || q->cx->dependencies->unknown)
		return PROFILE_MISS_VOLATILE;
	/* A lookup is as cheap as its cached result, and would displace others. */
	return p && p->generic && p->generic->lookup ? PROFILE_MISS_LOOKUP : PROFILE_MISS_NONE;
}

void sql_query_keep_result(struct sql_query *q, struct xchg_reader *rows)
{
	if (exclusion_of(q) != PROFILE_MISS_NONE)
		return;
	_cleanup_buf_ struct buf bytes = BUF_INIT(SQL_RESULT_BYTES);
	const struct coord_dag *d = q->attempt.dag;
	enum profile_miss obstacle = obstacle_of(q);
	if (obstacle == PROFILE_MISS_NONE && xchg_reader_copy(rows, &bytes, NULL) < 0)
		obstacle = PROFILE_MISS_SIZE;
	profile_record_miss(&q->watch.record, obstacle);
	if (obstacle != PROFILE_MISS_NONE)
		return;
	autofree char *key = sql_cache_key(q->cx, "result", buf_cstr(&q->text));
	struct sql_result *r = sql_entry_new(
		&sql_result_entry,
		q->attempt.planned ? &q->attempt.planned->entry.dependencies : q->cx->dependencies);
	const char *const *names =
		(const char *const *)(q->attempt.planned ? q->attempt.planned->names
	                                                 : q->attempt.bound->names);
	r->cost = d->cost;
	r->cost.dbs = json_deep_copy(d->cost.dbs);
	r->cost.tables = str_dup(str_of(d->cost.tables));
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
	record_run(q, key, r);
	sql_results_put(q->cx->server->results, key, r);
}
