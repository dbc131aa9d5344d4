#include "engine/sql/query/diagnose.h"

#include "engine/parser/ast/blame.h"
#include "engine/parser/ast/nearest.h"
#include "engine/parser/dialect/error_position.h"
#include "engine/parser/dialect/errors.h"
#include "engine/parser/query/parse.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/query/variables.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/infoschema.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/session/show.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/grammar/create_table.h"
#include "lib/data/json.h"

enum { TEXT_MAX = 1 << 20 };

static void suggest(const char *name, struct err *err)
{
	if (*name)
		sql_error_append(err, ". Did you mean '%s'?", name);
}

static bool is_missing_object(const struct err *err)
{
	return err->code == SQL_ERR(1049) || err->code == SQL_ERR(1146) ||
	       err->code == SQL_ERR(1051);
}

/* Returns the name that is unknown, or NULL. */
static const char *suggest_object(struct sql_session *s, const char *db, const char *table,
                                  struct err *err)
{
	const bool of_db = err->code == SQL_ERR(1049);
	struct ast_nearest nearest = { .given = of_db ? db : table };
	if (!is_missing_object(err) || !nearest.given || meta_is_external(db))
		return NULL;
	size_t at = 0;
	meta_rdlock(s->server->meta);
	const bool exists = of_db ? meta_has_db(s->server->meta, db) && sql_sees_db(s, db)
	                          : sql_show_find(s, db, table, &(struct err)ERR_INIT) != NULL;
	for (const char *name; of_db && (name = sql_next_db(s, &at));)
		ast_nearest_offer(&nearest, name);
	for (const struct meta_table *t; !of_db && (t = sql_next_table(s, db, &at));)
		ast_nearest_offer(&nearest, t->name);
	meta_rdunlock(s->server->meta);
	if (exists)
		return NULL;
	suggest(nearest.best, err);
	return nearest.given;
}

/* == mistakes that the binder finds ========================================================================== */
/* A query with the tables and expressions of an UPDATE, DELETE or MERGE. */
static json_t *change_as_query(const json_t *change)
{
	json_t *items = json_pack("[o]", ast_new_int(1)), *from = json_object_get(change, "from");
	(void)json_object_del(qp_change_target(from), QP_TARGET);
	DATA_EACH(clause, json_object_get(change, "clauses")) {
		if (json_is_object(json_object_get(clause, "when")))
			json_array_append(items, json_object_get(clause, "when"));
		DATA_EACH(value, json_object_get(clause, "values"))
			if (json_is_object(value))
				json_array_append(items, value);
	}
	json_t *query = ast_new_select(items, json_incref(from),
	                               json_incref(json_object_get(change, "where")));
	if (data_get(change, "with.0"))
		(void)data_set(query, "cte_map.map", json_incref(json_object_get(change, "with")));
	return query;
}

static struct str text_of(const struct sql_statement *st)
{
	return st->change.len ? st->change : st->create ? st->create->query : st->query;
}

static json_t *parse(struct sql_session *s, const struct sql_statement *st)
{
	const struct qp_options options = { .modes = sql_session_context(s).modes,
		                            .variable = sql_variable_literal,
		                            .arg = s,
		                            .offsets = true };
	struct err err = ERR_INIT;
	json_t *tree = NULL;
	if (st->change.len)
		(void)qp_parse_change(st->change, &options, false, &tree, &err);
	else if (text_of(st).len)
		(void)qp_parse(text_of(st), &options, &tree, &err);
	return tree;
}

/* Returns the node that causes the first error again, or NULL. ungrouped: as in struct bind_catalog. */
static json_t *bind_again(struct sql_session *s, const struct sql_statement *st,
                          const struct err *first, json_t *ungrouped)
{
	_cleanup_json_ json_t *parsed = parse(s, st), *node = NULL;
	if (!parsed)
		return NULL;
	_cleanup_json_ json_t *tree =
		st->change.len ? change_as_query(parsed) : json_incref(parsed);
	struct err err = ERR_INIT;
	struct sql_query_context cx = sql_session_context(s);
	cx.txn = NULL; /* a diagnosis must not start a snapshot */
	cx.binding = NULL;
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &cx, .err = &err };
	struct bind_catalog catalog = sql_query_catalog(&q);
	catalog.ungrouped = ungrouped;
	int rc = sql_query_take_tree(&q, text_of(st), tree);
	if (rc == 0)
		rc = bind_query(&catalog, s->db, buf_cstr(&q.text), json_incref(q.ast),
		                &q.attempt.bound, &err);
	return ast_blame_take(first, &node) && rc < 0 ? TAKE_PTR(node) : NULL;
}

/* Other failures, such as that of an external catalog, can be slow to repeat. */
static bool is_mistake(const struct err *err)
{
	static const int numbers[] = { 1046, 1052, 1054, 1064, 1066, 1241, 1356 };
	bool listed = is_missing_object(err);
	for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
		listed |= err->code == SQL_ERR(numbers[i]);
	return listed;
}

static const char *diagnose_query(struct sql_session *s, const struct sql_statement *st,
                                  struct err *err)
{
	_cleanup_json_ json_t *node = is_mistake(err) ? bind_again(s, st, err, NULL) : NULL;
	if (!node)
		return NULL;
	const char *at = text_of(st).p + data_get_int(node, AST_OFFSET, 0);
	const char *table = data_get_str(node, "table_name"),
		   *schema = data_text(node, "schema_name");
	autofree char *db = meta_db_in(data_text(node, "catalog_name"), schema, s->db);
	if (!table)
		suggest(data_text(node, AST_SUGGESTION), err);
	else if (*at == '\'' && strchr(table, '.'))
		sql_error_append(err, ". To read a file, use 'roost load' or FILES()");
	else
		(void)suggest_object(s, *schema ? db : s->db, table, err);
	return at;
}

/* DuckDB has rejected the column, but knows those of derived tables by other names. Without a match, the first candidate is reported. */
static const char *diagnose_ungrouped(struct sql_session *s, const struct sql_statement *st,
                                      struct str name, struct err *err)
{
	_cleanup_json_ json_t *candidates = json_array();
	json_decref(bind_again(s, st, err, candidates));
	const json_t *column = json_array_get(candidates, 0);
	DATA_EACH(candidate, candidates) {
		if (str_caseeqs(name, data_text(candidate, "bound_name"))) {
			column = candidate;
			break;
		}
	}
	const int64_t offset = data_get_int(column, "offset", -1);
	if (offset < 0)
		return NULL;
	sql_error_name_ungrouped(err, data_text(column, "name"));
	return text_of(st).p + offset;
}

/* == mistakes in the statement's own object ================================================================== */
static json_t *assigned_columns(struct sql_session *s, const struct sql_statement *st)
{
	_cleanup_json_ json_t *change = st->change.len ? parse(s, st) : NULL;
	json_t *names = json_array();
	for (size_t i = 0; st->kind == SQL_STATEMENT_INSERT && i < st->names.n; i++)
		json_array_append_new(names, json_string(st->names.v[i]));
	DATA_EACH(clause, json_object_get(change, "clauses"))
		(void)json_array_extend(names, json_object_get(clause, "columns"));
	return names;
}

static const char *diagnose_columns(struct sql_session *s, const struct sql_statement *st,
                                    struct str sql, struct err *err)
{
	_cleanup_json_ json_t *names = assigned_columns(s, st);
	_cleanup_meta_rdunlock_ struct meta *m = s->server->meta;
	meta_rdlock(m);
	const struct meta_table *t = sql_show_find(s, st->db, st->name, &(struct err)ERR_INIT);
	if (!t)
		return NULL;
	DATA_EACH(name, names) {
		struct ast_nearest nearest = { .given = json_string_value(name) };
		bool known = false;
		for (size_t i = 0; i < t->n_columns && !known; i++)
			known = str_caseeqs(data_str(name), t->columns[i].name);
		if (known)
			continue;
		for (size_t i = 0; i < t->n_columns; i++)
			ast_nearest_offer(&nearest, t->columns[i].name);
		suggest(nearest.best, err);
		return sql_only_mention(sql, nearest.given);
	}
	return NULL;
}

static const char *diagnose_object(struct sql_session *s, const struct sql_statement *st,
                                   struct str sql, struct err *err)
{
	const char *db = st->db, *table = st->name;
	if (st->kind == SQL_STATEMENT_SHOW) {
		db = st->show.db;
		table = st->show.name;
	} else if (st->kind == SQL_STATEMENT_USE) {
		db = db || meta_is_external(s->db) ? db : st->name;
	} else if (!st->change.len && st->kind != SQL_STATEMENT_INSERT &&
	           st->kind != SQL_STATEMENT_ALTER_TABLE) {
		return NULL; /* the name may be a new one, and DROP must not suggest another table */
	}
	if (err->code == SQL_ERR(1054) && st->name)
		return diagnose_columns(s, st, sql, err);
	const char *unknown = suggest_object(s, db ? db : s->db, table, err);
	return unknown ? sql_only_mention(sql, unknown) : NULL;
}

void sql_diagnose(struct sql_session *s, const struct sql_statement *st, struct str sql,
                  struct err *err)
{
	_cleanup_json_ json_t *none = NULL;
	const bool of_binder = ast_blame_take(err, &none);
	/* Other users can read the errors of jobs. */
	if (sql.len > TEXT_MAX || s->runs_stored || s->killed || sql_error_position(err))
		return;
	struct str column;
	if (of_binder)
		sql_error_mark(err, diagnose_query(s, st, err));
	else if (sql_error_is_ungrouped(err, &column))
		sql_error_mark(err, diagnose_ungrouped(s, st, column, err));
	else
		sql_error_mark(err, diagnose_object(s, st, sql, err));
}
