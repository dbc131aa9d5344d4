/* Handles values that cannot be converted. Without strict_mode such a value fails the load, unless the load's WHERE excludes its row by a conjunct
 * that does not read the value's column. The scan passes that row on with a negated number, and roost_load_where() decides. */
#include <strings.h>

#include "engine/executor/load/load_priv.h"
#include "lib/data/json.h"

#define CONDITION "statements.0.node.select_list.0"

enum { CONJUNCTS_MAX = 62 }; /* Each conjunct has a bit of a BIGINT. */

/* NOLINTNEXTLINE(misc-no-recursion): the parser limits the tree's depth */
static void note_readers(struct duck_load *l, json_t *tree, uint64_t conjunct)
{
	const json_t *names = json_object_get(tree, "column_names");
	DATA_EACH(name, names)
		for (size_t i = 0; i < l->table.n; i++)
			if (str_caseeqs(data_str(name), l->table.columns[i].name))
				l->table.columns[i].readers |= conjunct;
	DATA_EACH(item, tree)
		note_readers(l, item, conjunct);
	for (void *at = json_object_iter(tree); at; at = json_object_iter_next(tree, at))
		note_readers(l, json_object_iter_value(at), conjunct);
}

/* NOLINTNEXTLINE(misc-no-recursion): the parser limits the tree's depth */
static void list_conjuncts(json_t *condition, json_t *all)
{
	if (!data_is(condition, "type", "CONJUNCTION_AND")) {
		json_array_append(all, condition);
		return;
	}
	DATA_EACH(child, json_object_get(condition, "children"))
		list_conjuncts(child, all);
}

int duck_load_add_exclusions(struct duck_load *l, const json_t *where, struct buf *sql,
                             struct err *err)
{
	_cleanup_json_ json_t *conjuncts = json_array();
	l->defers = l->on_invalid == DUCK_INVALID_FAILS && json_is_object(where);
	if (l->defers)
		list_conjuncts(data_get(where, CONDITION), conjuncts);
	(void)buf_adds(sql, "CAST(CASE WHEN " DUCK_LOAD_ROW " < 0 THEN 0");
	for (size_t i = 0; i < json_array_size(conjuncts) && i < CONJUNCTS_MAX; i++) {
		_cleanup_json_ json_t *tree = json_deep_copy(where);
		json_t *conjunct = json_array_get(conjuncts, i);
		json_array_set(data_get(tree, "statements.0.node.select_list"), 0, conjunct);
		note_readers(l, conjunct, 1ULL << i);
		(void)buf_adds(sql, " + if(CAST(");
		if (duck_load_expression(l, tree, sql, err) < 0)
			return err_wrap(err, "where");
		(void)buf_addf(sql, " AS BOOLEAN), 0, %llu::BIGINT)", 1ULL << i);
	}
	(void)buf_adds(sql, " ELSE 0 END AS BIGINT)");
	return 0;
}

void duck_load_reject_invalid(struct duck_load *l, int64_t row, char *message)
{
	(void)pthread_mutex_lock(&l->lock);
	if (l->on_invalid == DUCK_INVALID_FAILS && (!l->invalid.row || row < l->invalid.row)) {
		free(l->invalid.message);
		l->invalid = (struct duck_load_error){ row, xstrdup(message) };
	}
	(void)pthread_mutex_unlock(&l->lock);
	duck_load_reject(l, row, message);
}

void duck_load_defer(struct duck_load *l, struct duck_load_deferred row)
{
	(void)pthread_mutex_lock(&l->lock);
	vec_push(&l->deferred, row);
	(void)pthread_mutex_unlock(&l->lock);
}

void duck_load_settle(struct duck_load *l, int64_t row, uint64_t exclusions)
{
	struct duck_load_deferred found = { 0 };
	(void)pthread_mutex_lock(&l->lock);
	for (size_t i = 0; !found.message && i < l->deferred.n; i++) {
		if (l->deferred.v[i].row != row)
			continue;
		found = l->deferred.v[i];
		l->deferred.v[i] = l->deferred.v[--l->deferred.n];
	}
	(void)pthread_mutex_unlock(&l->lock);
	if (found.message && !(exclusions & ~found.readers)) {
		duck_load_reject_invalid(l, row, found.message);
		return;
	}
	free(found.message);
	l->unselected++;
}
