/* Describes a query's columns, and gives the binder its tables and views. */
#include <stdlib.h>
#include <string.h>

#include "engine/common/exec/exec.h"
#include "engine/catalog/state/level.h"
#include "engine/common/level.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/dialect/errors.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/grammar/create_table.h"
#include "engine/parser/dialect/lex.h"
#include "engine/parser/translate/allow.h"
#include "engine/planner/query/clone.h"
#include "engine/planner/query/copies.h"
#include "engine/planner/query/kernels.h"
#include "engine/sql/query/external/identity.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/fileset/subset.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/query/views/materialized.h"
#include "engine/sql/query/views/mv_definer.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/query/fileset/partitions.h"
#include "engine/sql/query/policy/policy.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/session/temporary.h"
#include "engine/sql/session/transaction.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/narrowed.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/sketch.h"
#include "engine/sql/session/binding.h"
#include "engine/common/types/mismatch.h"
#include "engine/parser/dialect/zone.h"
#include "engine/sql/query/type_check.h"
#include "engine/planner/bind/instants.h"
#include "lib/data/json.h"

int sql_query_open_view(struct sql_query *q, const struct meta_view *v, json_t **ret_node)
{
	_cleanup_(sql_dependencies_clear) struct sql_dependencies own = { 0 };
	const struct sql_query_context *around = q->cx;
	struct sql_query_context cx = *around;
	if (cx.dependencies && !v->invoker)
		cx.dependencies = &own;
	q->cx = &cx;
	q->inlined += str_hash(str_of(v->query), 0);
	q->in_view = !v->invoker;
	const int rc = sql_query_parse_text(q, v->db, sql_mode_stored((unsigned)v->mode),
	                                    str_of(v->query), ret_node);
	q->in_view = false;
	q->cx = around;
	if (rc == 0)
		sql_depend_on_tree(
			around,
			(struct sql_dependency){ SQL_ON_VIEW, v->db, v->query, .id = v->mode },
			*ret_node, &own);
	return rc;
}

static int open_view(void *query, const struct meta_view *v, json_t **ret_node, char **ret_text,
                     struct err *err)
{
	(void)err;
	const int rc = sql_query_open_view(query, v, ret_node);
	if (rc == 0)
		*ret_text = xstrdup(v->query);
	return rc;
}

/* A materialized view has the policies of all tables below it, and a synchronous one needs the privileges of its creator. */
static void depend_on_table(void *query, const char *db, const char *name)
{
	const struct sql_query_context *cx = ((const struct sql_query *)query)->cx;
	if (!cx->dependencies)
		return;
	sql_depend_on_name(cx, db, name);
	meta_rdlock(cx->server->meta);
	const struct meta_table *t = meta_table(cx->server->meta, db, name);
	const bool materialized = t && json_object_get(t->properties, META_MATERIALIZED),
		   synchronous = t && sql_is_synchronous(t);
	meta_rdunlock(cx->server->meta);
	if (materialized)
		sql_depend_on_part(cx, META_PART_TABLES);
	if (synchronous)
		sql_depend(cx, (struct sql_dependency){ .kind = SQL_ON_CATALOG });
}

static int may_read(void *query, const char *db, const char *name, struct err *err)
{
	const struct sql_query_context *cx = ((const struct sql_query *)query)->cx;
	sql_dependencies_add(cx->dependencies,
	                     (struct sql_dependency){ SQL_ON_PRIVILEGE, .db = db, .text = name });
	return sql_may_read(cx->session, db, name, err);
}

/* A session's first temporary table changes its cache keys. */
static char *find_temporary(void *query, const char *db, const char *name)
{
	const struct sql_query_context *cx = ((const struct sql_query *)query)->cx;
	if (!*cx->session->temporary)
		return NULL;
	autofree char *hidden = sql_temporary_name(cx->session, name);
	sql_depend_on_name(cx, db, hidden);
	return sql_temporary_find(cx->session, db, name);
}

/* A synchronous view expands to its query, which its creator or else its reader must be allowed to run. */
static int check_view(struct sql_server *server, struct plan_table **table, struct err *err)
{
	struct meta_view *view = (*table)->view;
	const int rc = view ? sql_mv_check_definer(server, (*table)->id, &view->invoker, err) : 0;
	if (rc < 0)
		plan_table_free(TAKE_PTR(*table));
	return rc;
}

static int named_table(void *server, const char *db, const char *name, struct plan_table **ret,
                       struct err *err)
{
	struct meta *meta = ((struct sql_server *)server)->meta;
	int rc = bind_meta(meta).table(meta, db, name, ret, err);
	meta_rdlock(meta);
	const struct meta_table *t = rc == 0 ? meta_table_by_id(meta, (*ret)->id) : NULL;
	if (t && sql_is_synchronous(t))
		(*ret)->view = sql_synchronous_view(t);
	meta_rdunlock(meta);
	return rc < 0 ? rc : check_view(server, ret, err);
}

static int source_table(const struct sql_query *q, const struct sql_source *source,
                        struct plan_table **ret, struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = q->cx->server->meta;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table_by_id(locked, source->table);
	if (!t)
		return err_set(err, SQL_ERR(1213), "The table was dropped or replaced meanwhile");
	if (sql_binding_table(q->cx->binding, t, err) < 0)
		return err->code;
	*ret = source->copy(t, source->arg);
	free((*ret)->name);
	(*ret)->name = xstrdup(source->name);
	(*ret)->id |= SQL_SOURCE_ID;
	(*ret)->version = sql_private_version();
	return 0;
}

/* The caller holds the catalog's read lock. */
static int copy_seen(const struct sql_query *q, const struct meta_table *t,
                     const struct sql_subset *subset, struct plan_table **ret, struct err *err)
{
	_cleanup_(sql_txn_table_clear) struct sql_txn_table seen = { 0 };
	if (q->cx->txn)
		sql_txn_note_read(q->cx->txn, t->id);
	if (q->bind.wants_outlines && !subset) {
		*ret = plan_table_outline(t);
		return 0;
	}
	const int rc = sql_txn_table(q->cx->txn, t, &seen, err);
	if (rc < 0)
		return rc;
	if (subset)
		return sql_subset_table(&seen.table, subset, ret, err);
	*ret = plan_table_copy(&seen.table);
	return 0;
}

static int find_seen(const struct sql_query *q, const char *db, const char *name,
                     const struct sql_subset *subset, struct plan_table **ret, struct err *err)
{
	struct meta *m = q->cx->server->meta;
	for (const struct sql_source *s = q->sources; s && s->name; s++)
		if (strcmp(s->name, name) == 0)
			return source_table(q, s, ret, err);
	if (q->cx->txn)
		sql_txn_snapshot(q->cx->txn, m);
	meta_rdlock(m);
	const struct meta_table *t = meta_table(m, db, name);
	bool stored = t && !t->view && (subset || !sql_is_synchronous(t));
	int rc = t ? sql_binding_table(q->cx->binding, t, err) : 0;
	if (rc == 0 && stored) {
		rc = copy_seen(q, t, subset, ret, err);
	} else if (rc == 0 && t) {
		*ret = plan_table_copy(t);
		(*ret)->view = t->view ? (*ret)->view : sql_synchronous_view(t);
	}
	meta_rdunlock(m);
	if (t)
		return rc < 0 ? rc : check_view(q->cx->server, ret, err);
	rc = named_table(q->cx->server, db, name, ret, err);
	if (rc < 0)
		return rc;
	plan_table_free(TAKE_PTR(*ret)); /* The table was created meanwhile. */
	return find_seen(q, db, name, subset, ret, err);
}

static int seen_table(void *query, const char *db, const char *name, struct plan_table **ret,
                      struct err *err)
{
	return find_seen(query, db, name, NULL, ret, err);
}

static int bind_columns(const struct sql_query *q, const char *db, const char *name,
                        const struct plan_table *t)
{
	const json_t *target = json_object_get(t->lake, SQL_LAKE_TARGET);
	uint64_t digest = sql_binding_digest(0, data_text(target, "db"), data_text(target, "name"));
	if (t->view)
		digest = sql_binding_digest(digest, t->view->db, t->view->query);
	for (size_t i = 0; q->cx->binding && i < t->n_columns && !plan_is_copy(t, i); i++)
		digest = sql_binding_digest(digest, t->columns[i].name, t->columns[i].type);
	return sql_binding_other(q->cx->binding, db, name, digest, q->err);
}

static int external_table(void *query, const char *db, const char *name, struct plan_table **ret,
                          struct err *err)
{
	int rc = sql_lake_table(query, db, name, ret, err);
	if (rc == 0 && (rc = bind_columns(query, db, name, *ret)) < 0)
		plan_table_free(TAKE_PTR(*ret));
	/* Each run opens its tables again, but not its views. A cached lookup may have no plan that lists its tables. */
	const struct sql_query_context *cx = ((const struct sql_query *)query)->cx;
	DATA_EACH(alias, rc == 0 ? json_object_get((*ret)->lake, SQL_LAKE_ALIASES) : NULL)
		sql_depend_on_name(cx, data_text(alias, "db"), data_text(alias, "name"));
	if (rc == 0 && ((*ret)->view || cx->lookup_depth))
		sql_depend_on_rows(cx->dependencies,
		                   &(struct coord_version){ (*ret)->id, (*ret)->version }, 1);
	return rc;
}

static int target_table(void *query, const char *db, const char *name, struct plan_table **ret,
                        struct err *err)
{
	struct sql_query *q = query;
	if (!meta_is_external(db))
		return find_seen(q, db, name, q->subset, ret, err);
	const int rc = external_table(q, db, name, ret, err);
	if (rc == 0 && q->subset)
		sql_lake_make_target(q);
	return rc;
}

static int files_table(void *query, const char *text, struct plan_table **ret, struct err *err)
{
	/* The text may hold credentials. */
	autofree char *name =
		xasprintf("FILES(%llx)", (unsigned long long)str_hash(str_of(text), 0));
	int rc = sql_files_table(query, text, ret, err);
	if (rc == 0 && ((rc = sql_policy_check_files(query, *ret)) < 0 ||
	                (rc = bind_columns(query, "", name, *ret)) < 0))
		plan_table_free(TAKE_PTR(*ret));
	return rc;
}

static int today(void *query, int64_t *ret, struct err *err)
{
	enum { DAY = 86400 };
	struct sql_query *q = query;
	const int64_t now = (q->cx->now_ms ? q->cx->now_ms : clock_real_ms()) / 1000;
	const char *zone = q->cx->zone[0] ? q->cx->zone : "UTC";
	int offset = 0;
	if (sql_zone_offset_at(zone, now, &offset, err) < 0)
		return err->code;
	q->reads |= SQL_READS_DATE;
	sql_depend_on_date(q->cx, zone, now * 1000);
	*ret = (now + offset) / DAY * DAY * 1000000;
	return 0;
}

static int set_today(void *query, json_t *node, struct err *err)
{
	int64_t micros = 0;
	if (!data_is(node, "function_name", PLAN_TODAY))
		return 0;
	if (today(query, &micros, err) < 0)
		return err->code;
	plan_become(node, ast_new_int(micros));
	return 0;
}

int sql_query_shape(struct sql_query *q)
{
	bool has_time = false;
	for (size_t i = 0; q->attempt.bound->types && i < q->attempt.bound->n_names; i++)
		has_time |= q->attempt.bound->types[i].kind == TYPES_TIME_STRING;
	const int rc = q->shape(q->attempt.bound, q->shape_arg, q->err);
	return rc == 0 && has_time ? ast_walk(q->attempt.bound->node, set_today, q, q->err) : rc;
}

static void check_types(void *query, const json_t *probes)
{
	const struct sql_query *q = query;
	sql_check_types(q->cx->server->parser, probes);
}

static char *compute(void *query, json_t *constant)
{
	struct exec *parser = ((const struct sql_query *)query)->cx->server->parser;
	json_t *value = ast_new_cast(plan_lower(constant, FEATURE_LEVEL_SUPPORTED), "VARCHAR");
	_cleanup_json_ json_t *inputs = json_array(), *tree = ast_new_statement(ast_new_select(
							      json_pack("[o]", value), NULL, NULL));
	autofree char *sql = NULL, *text = NULL;
	struct err err = ERR_INIT; /* The query reports the error when it runs. */
	if (exec_deparse(parser, tree, &sql, &err) < 0 ||
	    exec_count(parser, inputs, sql, &text, &err) < 0)
		return NULL;
	return *text ? TAKE_PTR(text) : NULL;
}

struct bind_catalog sql_query_catalog(struct sql_query *q)
{
	struct bind_catalog catalog = bind_meta(q->cx->server->meta);
	catalog.table = named_table;
	catalog.arg = q->cx->server;
	if (q->sources || q->subset || q->bind.wants_outlines || q->cx->txn || q->cx->binding) {
		catalog.table = seen_table;
		catalog.target = target_table;
		catalog.arg = q;
	}
	catalog.view = open_view;
	catalog.depends = depend_on_table;
	catalog.view_arg = q;
	catalog.files = files_table;
	catalog.external = external_table;
	catalog.athena = q->cx->modes & SQL_MODE_ATHENA;
	catalog.partitions = sql_partitions_view;
	catalog.files_arg = q;
	catalog.disabled_rules = q->cx->disabled_rules;
	catalog.is_before_21 = !meta_level_reached(q->cx->server->meta, META_LEVEL_21);
	catalog.today = today;
	catalog.compute = compute;
	catalog.check_types = types_are_checked() ? check_types : NULL;
	sql_policy_catalog(q, &catalog);
	if (q->cx->session && !q->cx->lookup_depth) {
		catalog.may = may_read;
		catalog.temporary = q->stored ? NULL : find_temporary;
		catalog.may_arg = q;
	}
	return catalog;
}

/* A catalog that rejects one view, so that the view's definition cannot refer to itself. */
struct others {
	struct bind_catalog all;
	const char *db, *name;
};

static int other_table(void *arg, const char *db, const char *name, struct plan_table **ret,
                       struct err *err)
{
	const struct others *o = arg;
	if (strcmp(db, o->db) == 0 && strcmp(name, o->name) == 0)
		return err_set(err, SQL_ERR(1462), "`%s`.`%s` contains view recursion", db, name);
	return o->all.table(o->all.arg, db, name, ret, err);
}

static json_t *tables_of(const struct plan_query *q)
{
	json_t *ddl = json_array();
	for (size_t i = 0; i < q->n_scans; i++) {
		const struct plan_table *t = q->scans[i].table;
		json_t *columns = json_array();
		for (size_t k = 0; k < t->n_columns; k++)
			json_array_append_new(columns,
			                      json_pack("{s:s, s:s}", "name", t->columns[k].name,
			                                "type", t->columns[k].type));
		json_array_append_new(ddl, json_pack("{s:s, s:o}", "table", q->scans[i].name,
		                                     "columns", columns));
	}
	return ddl;
}

/* Returns the binder's type as a new string. Integers keep DuckDB's width, as in earlier releases, except that a 128-bit sum is a BIGINT. A
 * decimal is limited to what a column can hold, and NULL becomes a string. */
static char *type_of(const json_t *column, struct types_type bound)
{
	const char *type = data_get_str(column, "type");
	if (bound.precision > TYPES_DECIMAL256_MAX)
		bound = types_decimal256(TYPES_DECIMAL256_MAX, TYPES_DECIMAL_MAX);
	if (types_is_decimal(bound))
		return types_text(bound);
	if (types_has_decimal256(bound))
		return types_narrowed(type);
	if (types_parse(type).kind == TYPES_LARGEINT && bound.kind != TYPES_LARGEINT)
		return xstrdup("BIGINT");
	return xstrdup(strcmp(type, "NULL") == 0 || strcmp(type, "\"NULL\"") == 0 ? "VARCHAR"
	                                                                          : type);
}

static int add_column(const struct plan_query *bound, size_t i, const char *type, json_t *columns,
                      struct err *err)
{
	struct sql_type_name name, marked;
	enum types_kind sketch = bound->types ? types_sketch(bound->types[i]) : TYPES_UNKNOWN;
	if (!sql_type_of(sketch ? types_sketch_array(sketch).nested : type, &name))
		return err_set(err, SQL_ERR(1064),
		               "Column '%.200s' has the type %.100s, which cannot be stored in a "
		               "table; CAST it to another type",
		               bound->names[i], type);
	bool json = bound->types && bound->types[i].kind == TYPES_JSON;
	const char *nested = bound->types ? bound->types[i].nested : NULL;
	if (nested && strstr(nested, TYPES_JSON_LEAF) && sql_nested_type_of(nested, &marked))
		memcpy(name.declared, marked.declared, sizeof(name.declared));
	return json_array_append_new(columns,
	                             json_pack("{s:s, s:s, s:s, s:b}", "name", bound->names[i],
	                                       "type", name.type, "declared",
	                                       sketch ? types_sketch_name(sketch)
	                                       : json ? "json"
	                                              : name.declared,
	                                       "nullable", 1));
}

static int add_columns(struct sql_query *q, json_t *columns)
{
	_cleanup_json_ json_t *ddl = tables_of(q->attempt.bound), *types = NULL;
	_cleanup_json_ json_t *tree = ast_new_statement(plan_lower(q->attempt.bound->node, 0));
	autofree char *sql = NULL;
	int rc = exec_deparse(q->cx->server->parser, tree, &sql, q->err);
	if (rc == 0)
		rc = exec_types(q->cx->server->parser, ddl, sql, &types, q->err);
	if (rc < 0) {
		sql_words(q->err);
		return q->err->code = SQL_ERR(1064);
	}
	for (size_t i = 0; rc == 0 && i < q->attempt.bound->n_names && i < json_array_size(types);
	     i++) {
		autofree char *type = type_of(json_array_get(types, i), q->attempt.bound->types[i]);
		rc = add_column(q->attempt.bound, i, type, columns, q->err);
		if (rc == 0 && !q->stored && q->attempt.bound->types[i].kind == TYPES_TIME_STRING)
			json_object_set_new(json_array_get(columns, i), "is_time", json_true());
		if (rc == 0 && !q->stored && types_is_tight(q->attempt.bound->types[i]))
			json_object_set_new(json_array_get(columns, i), "is_tight", json_true());
		if (rc == 0 && !q->stored && types_is_widened(q->attempt.bound->types[i]))
			json_object_set_new(json_array_get(columns, i), "is_widened", json_true());
	}
	return rc;
}

/* The names include the other names of external tables, so that a materialized view has their policies. */
static json_t *names_of(const struct plan_query *q)
{
	json_t *names = json_array();
	for (size_t i = 0; i < q->n_tables; i++) {
		autofree char *name = xasprintf("%s.%s", q->tables[i]->db, q->tables[i]->name);
		json_array_append_new(names, json_string(name));
		DATA_EACH(alias, json_object_get(q->tables[i]->lake, SQL_LAKE_ALIASES))
			json_array_append_new(names, json_sprintf("%s.%s", data_text(alias, "db"),
			                                          data_text(alias, "name")));
	}
	return names;
}

int sql_query_describe(const struct sql_query_context *cx, struct str query, const char *db,
                       const char *name, json_t **ret_columns, json_t **ret_tables, struct err *err)
{
	struct sql_query q = { .cx = cx, .err = err, .stored = name != NULL };
	struct others others = { sql_query_catalog(&q), db, name };
	struct bind_catalog catalog = others.all;
	catalog.sketches = true;
	catalog.protect = NULL; /* No policy changes a type. */
	catalog.overflow = cx->overflow;
	catalog.fitting = cx->fitting;
	if (name) {
		catalog.table = other_table;
		catalog.arg = &others;
	}
	_cleanup_json_ json_t *columns = json_array();
	const char *in = cx->db ? cx->db : "";
	int rc = sql_query_normalise(&q, query);
	if (rc == 0)
		rc = sql_query_parse(&q);
	_cleanup_json_ json_t *instants = json_array();
	if (rc == 0 && !name)
		json_object_set(q.ast, BIND_INSTANTS, instants);
	if (rc == 0)
		rc = bind_query(&catalog, in, buf_cstr(&q.text), json_incref(q.ast),
		                &q.attempt.bound, err);
	if (rc == 0 && name && q.attempt.bound->n_advice)
		sql_query_report(&q, q.attempt.bound->warnings);
	if (rc == 0)
		rc = add_columns(&q, columns);
	DATA_EACH(field, instants)
		if (json_is_object(field))
			json_object_set(json_array_get(columns, field_at), "instants", field);
	if (rc == 0)
		*ret_columns = json_incref(columns);
	if (rc == 0 && ret_tables)
		*ret_tables = names_of(q.attempt.bound);
	buf_free(&q.text);
	json_decref(q.ast);
	sql_lake_clear(&q);
	plan_query_free(q.attempt.bound);
	return rc;
}
