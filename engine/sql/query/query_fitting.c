/* Finds the columns that a decimal overflow does not concern. DuckDB does not report which operation has overflowed, so the proof is a
 * trial: a run that writes and sends nothing, in which those columns have their ordinary precision. Failed sets are bisected.
 * A complete search is cached for the same bound query on the same data. */
#include <string.h>
#include <sys/param.h>

#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/cache/query_results.h"
#include "engine/sql/query/query_priv.h"
#include "lib/data/json.h"

struct search {
	struct sql_query *q;
	struct bind_fitting proven;
	json_t *fits,
		*fails; /* the latest bound trees with these outcomes; an equal one need not run */
	struct sql_retry trials;
	struct deadline by;
	bool cancelled;
	bool inconclusive; /* a step has failed, and not by an overflow */
};

/* Computes every value, but returns one row. */
static int select_maxima(struct plan_query *q, void *arg, struct err *err)
{
	json_t *list = json_array();
	(void)arg;
	(void)err;
	for (size_t i = 0; i < q->n_names; i++) {
		autofree char *name = xasprintf("c%zu", i);
		json_array_append_new(
			list,
			ast_alias(ast_new_call1("max", ast_new_column("__trial", name)), name));
	}
	q->node = ast_new_select(list, ast_new_subquery(q->node, "__trial"), NULL);
	return 0;
}

/* NULL if the query cannot be bound so. */
static json_t *bound_with(struct search *s, struct bind_fitting fitting)
{
	s->q->fitting = fitting;
	const bool failed = sql_query_bind(s->q) < 0;
	s->inconclusive |= failed;
	return failed ? NULL : json_deep_copy(s->q->attempt.bound->node);
}

static struct bind_fitting with_columns(struct bind_fitting fitting, size_t from, size_t to)
{
	for (size_t i = from; i < to; i++)
		bind_fitting_add(&fitting, i);
	return fitting;
}

static bool run_trial(struct search *s)
{
	if (!sql_retry_again(&s->trials, RPC_CAUSE_DECIMAL_TRIAL))
		return false;
	struct sql_query *q = s->q;
	const struct sql_retry retry = q->retry;
	const bool single_node = q->single_node;
	memset(q->retry.spent, 0, sizeof(q->retry.spent));
	q->in_trial = true;
	const int rc = sql_query_trial(q, s->by);
	q->in_trial = q->refused = false;
	q->single_node = single_node;
	q->retry = retry;
	s->cancelled = rc == SQL_ERR(1317);
	s->inconclusive |= rc != 0 && (q->err->cause != RPC_CAUSE_DECIMAL_OVERFLOW || s->cancelled);
	return rc == 0;
}

static bool prove_fit(struct search *s, struct bind_fitting tried)
{
	json_t *tree = bound_with(s, tried);
	const bool fits = tree && (json_equal(tree, s->fits) ||
	                           (!json_equal(tree, s->fails) && run_trial(s)));
	json_t **known = fits ? &s->fits : &s->fails;
	json_decref(*known);
	*known = tree;
	return fits;
}

static void bisect(struct search *s, size_t from, size_t to)
{
	if (s->cancelled || deadline_passed(s->by) ||
	    !sql_retry_allows(&s->trials, RPC_CAUSE_DECIMAL_TRIAL))
		return;
	const struct bind_fitting tried = with_columns(s->proven, from, to);
	if (prove_fit(s, tried)) {
		s->proven = tried;
	} else if (to - from > 1) {
		bisect(s, from, (from + to) / 2);
		bisect(s, (from + to) / 2, to);
	}
}

static json_t *types_of_result(const struct plan_query *bound)
{
	json_t *types = json_array();
	for (size_t i = 0; i < bound->n_names; i++) {
		autofree char *text = types_text(bound->types[i]);
		json_array_append_new(types, json_string(text ? text : ""));
	}
	return types;
}

/* Whether an input that a widened column shares with a fitting one has changed its type. */
static bool narrows_others(const struct sql_query *q, const json_t *wide_types)
{
	_cleanup_json_ json_t *types = types_of_result(q->attempt.bound);
	DATA_EACH(type, types)
		if (!bind_fitting_has(&q->fitting, type_at) &&
		    !json_equal(type, json_array_get(wide_types, type_at)))
			return true;
	return false;
}

/* overflowed: the query itself has, rather than perhaps the conversion of its result. */
static struct bind_fitting search(struct search *s, bool overflowed)
{
	const struct bind_fitting none = { 0 };
	struct sql_query *q = s->q;
	_cleanup_json_ json_t *wide = bound_with(s, none);
	if (!wide || q->attempt.bound->n_names < 2)
		return none;
	const size_t n = MIN(q->attempt.bound->n_names, (size_t)BIND_FITTING_MAX);
	_cleanup_json_ json_t *wide_types = types_of_result(q->attempt.bound);
	s->fits = json_incref(wide);
	s->fails = overflowed ? bound_with(s, with_columns(none, 0, n)) : NULL;
	/* Every column needs the clauses, so an overflow there would fail every trial. */
	if (!prove_fit(s, (struct bind_fitting){ .any = true }))
		return none;
	bisect(s, 0, n);
	_cleanup_json_ json_t *mixed = bound_with(s, s->proven);
	return !mixed || json_equal(mixed, wide) || narrows_others(q, wide_types) ? none
	                                                                          : s->proven;
}

static char *proof_key(struct search *s, bool overflowed)
{
	const struct sql_retry *r = &s->q->retry;
	_cleanup_json_ json_t *wide = bound_with(s, (struct bind_fitting){ 0 });
	autofree char *kind = xasprintf("fitting %d %u %d %d", overflowed, r->overflow, r->barriers,
	                                s->q->single_node);
	return wide ? sql_query_bound_key(s->q, kind) : NULL;
}

static struct bind_fitting cached_search(struct search *s, bool overflowed)
{
	struct sql_store *cache = s->q->cx->server->results;
	autofree char *key = proof_key(s, overflowed);
	_cleanup_(sql_blob_dropp) struct sql_blob *known =
		key ? sql_blob_get(cache, key, sql_query_resolver(s->q)) : NULL;
	if (known)
		return *(const struct bind_fitting *)(const void *)known->bytes.p;
	const struct bind_fitting found = search(s, overflowed);
	/* Each trial reads the latest rows, so they must not have changed. */
	autofree char *after = key && !s->inconclusive && !deadline_passed(s->by)
	                               ? proof_key(s, overflowed)
	                               : NULL;
	if (after && strcmp(key, after) == 0)
		sql_blob_put(cache, key, (struct str){ (const char *)&found, sizeof(found) }, NULL);
	return found;
}

int sql_query_find_fitting(struct sql_query *q)
{
	/* These write columns whose types are fixed, and bind more than their text. */
	if (q->step || q->subset || q->sources)
		return 0;
	const struct sql_query before = *q;
	const struct err overflow = *q->err;
	struct search s = { .q = q,
		            .trials = { .scope = SQL_RETRY_QUERY, .history = q->retry.history },
		            .by = deadline_in(q->cx->query_timeout_ms) };
	q->retry.overflow |= BIND_WIDENS_DECIMALS;
	q->shape = select_maxima;
	q->output = NULL;
	q->streams = q->auto_increment = false;
	q->fitting = cached_search(&s, !data_get(before.output, "unload"));
	q->retry = before.retry;
	q->retry.history->fitting = q->fitting;
	q->shape = before.shape;
	q->output = before.output;
	q->streams = before.streams;
	q->auto_increment = before.auto_increment;
	*q->err = overflow;
	json_decref(s.fits);
	json_decref(s.fails);
	return s.cancelled ? err_set(q->err, SQL_ERR(1317), "Query execution was interrupted") : 0;
}
