#include "engine/sql/query/fileset/partition_match.h"

#include "engine/catalog/state/state.h"
#include "engine/common/exec/exec.h"
#include "engine/common/types/types.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/dialect/syntax.h"
#include "engine/planner/query/kernels.h"
#include "engine/planner/rewrite/block.h"
#include "engine/sql/query/fileset/partitions.h"
#include "engine/sql/session/warnings.h"
#include "lib/data/json.h"

enum { BATCH_BYTES = 256 * 1024 };

struct match {
	struct sql_query *q;
	const struct meta_partitions *all;
	enum meta_rows *verdicts;
	json_t *read;                                /* names of the columns in the condition */
	size_t places[META_PARTITION_COLUMNS_MAX];   /* of each in a partition's tuples */
	int64_t digests[META_PARTITION_COLUMNS_MAX]; /* of current_digest() */
	const char *select;                          /* SELECT condition */
	bool outdated[META_PARTITION_COLUMNS_MAX];   /* matched by current_digest() only */
	bool any_outdated;
};

/* The name under which the condition reads a partition column or expression. */
static char *name_of(const json_t *element, size_t at)
{
	return json_object_get(element, "expression") ? xasprintf("roost expression %zu", at)
	                                              : xstrdup(data_text(element, "name"));
}

static const char *type_of(const struct match *m, size_t at)
{
	const json_t *element = json_array_get(json_object_get(m->all->by, "columns"), at);
	const char *type = data_get_str(element, "expression.type");
	return type ? type
	            : plan_column_type(m->q->attempt.bound->scans->table,
	                               data_text(element, "name"));
}

/* The digest of a partition expression as this release binds it, or -1. The stored one differs once a function has been
 * corrected or reimplemented, but a condition still refers to the partitions' values by that expression. */
static int64_t current_digest(const struct sql_query *of, const json_t *expression)
{
	if (!expression ||
	    (data_get(expression, "zone") && !data_is(expression, "zone", of->cx->zone)))
		return -1;
	struct err ignored = ERR_INIT;
	_cleanup_(sql_query_free) struct sql_query q = { .cx = of->cx, .err = &ignored };
	_cleanup_buf_ struct buf query = BUF_INIT(SQL_TEXT_MAX);
	(void)buf_addf(&query, "SELECT (%s)", data_text(expression, "text"));
	sql_add_name(&query, " FROM ", of->attempt.bound->scans->table->db);
	sql_add_name(&query, ".", of->attempt.bound->scans->table->name);
	if (sql_query_normalise(&q, buf_str(&query)) < 0 || sql_query_bind(&q) < 0 ||
	    q.attempt.bound->n_scans != 1)
		return -1;
	return plan_row_digest(q.attempt.bound->scans,
	                       data_get(q.attempt.bound->node, "select_list.0"));
}

static json_t *expression_as_column(void *arg, json_t *node)
{
	struct match *m = arg;
	const struct plan_scan *s = m->q->attempt.bound->scans;
	DATA_EACH(c,
	          *ast_class(node) ? json_object_get(s->table->partitions->by, "columns") : NULL) {
		if (!json_object_get(c, "expression"))
			continue;
		int64_t digest = plan_row_digest(s, node);
		bool outdated = !plan_is_partition_digest(s->table, c_at, digest);
		if (outdated && digest != m->digests[c_at])
			continue;
		m->outdated[c_at] |= outdated;
		m->any_outdated |= outdated;
		autofree char *name = name_of(c, c_at);
		return ast_new_column(s->name, name);
	}
	return NULL;
}

/* Whether the partitions list the values of each column that the condition reads. */
static bool find_columns(struct match *m)
{
	const json_t *by = json_object_get(m->all->by, "columns");
	size_t found = 0;
	DATA_EACH(name, m->read) {
		DATA_EACH(c, by) {
			autofree char *own = name_of(c, c_at);
			bool date = types_parse(type_of(m, c_at)).kind == TYPES_DATE;
			if (found == name_at && found < META_PARTITION_COLUMNS_MAX &&
			    str_caseeqs(data_str(name), own) &&
			    (!json_object_get(c, "unit") || (date && data_is(c, "unit", "day"))))
				m->places[found++] = c_at;
		}
	}
	return found == json_array_size(m->read);
}

/* An earlier implementation gave NULL for values that queries now read, so its NULL says nothing about the rows. */
static bool has_outdated_null(const struct match *m, const json_t *tuples)
{
	DATA_EACH(tuple, tuples)
		for (size_t i = 0; i < ARRAY_LEN(m->outdated); i++)
			if (m->outdated[i] && !json_is_string(json_array_get(tuple, i)))
				return true;
	return false;
}

static void add_tuples(const struct match *m, size_t partition, struct buf *rows)
{
	_cleanup_json_ json_t *values = meta_partition_values(&m->all->v[partition]);
	if (has_outdated_null(m, json_object_get(values, "in")))
		return;
	DATA_EACH(tuple, json_object_get(values, "in")) {
		(void)buf_addf(rows, "%s(%zu", rows->len ? ", " : "", partition);
		for (size_t i = 0; i < json_array_size(m->read); i++) {
			const char *text = json_string_value(json_array_get(tuple, m->places[i]));
			(void)buf_adds(rows, text ? ", CAST(" : ", CAST(NULL");
			if (text)
				buf_add_quoted(rows, text, '\'');
			(void)buf_addf(rows, " AS %s)", type_of(m, m->places[i]));
		}
		(void)buf_addc(rows, ')');
	}
}

/* A NULL result decides nothing, so a value that a function cannot read keeps its partition. */
static int evaluate(struct match *m, struct buf *rows)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(SQL_TEXT_MAX);
	_cleanup_json_ json_t *none = json_array();
	autofree char *answer = NULL;
	(void)buf_addf(&sql,
	               "SELECT coalesce(string_agg(v || p, ','), '') FROM (SELECT p, CASE WHEN "
	               "bool_and(b IS TRUE) THEN 'A' WHEN bool_and(b IS FALSE) THEN 'N' END AS v "
	               "FROM (%s, \"roost partition\" FROM (VALUES %s) AS t(\"roost partition\"",
	               m->select, buf_cstr(rows));
	DATA_EACH(name, m->read) {
		(void)buf_adds(&sql, ", ");
		buf_add_quoted(&sql, json_string_value(name), '"');
	}
	(void)buf_adds(&sql, ")) AS r(b, p) GROUP BY p)");
	if (exec_count(m->q->cx->server->parser, none, buf_cstr(&sql), &answer, m->q->err) < 0)
		return m->q->err->code = SQL_ERR(1064);
	for (struct str rest = str_of(answer), one; rest.len && str_split(&rest, ',', &one);) {
		uint64_t at = 0;
		if (one.len && str_to_u64((struct str){ one.p + 1, one.len - 1 }, &at) == 0 &&
		    at < m->all->n)
			m->verdicts[at] = *one.p == 'A' ? META_ALL_ROWS : META_NO_ROW;
	}
	buf_reset(rows);
	return 0;
}

static int decide_lists(struct sql_query *q, const json_t *where, enum meta_rows *verdicts)
{
	_cleanup_json_ json_t *read = json_array(), *holder = json_pack("[o]", ast_expanded(where));
	struct match m = { q, q->attempt.bound->scans->table->partitions, .read = read };
	DATA_EACH(c, json_object_get(m.all->by, "columns"))
		m.digests[c_at] = current_digest(q, json_object_get(c, "expression"));
	ast_replace(holder, expression_as_column, &m);
	json_t *condition =
		plan_row_expression(q->attempt.bound->scans, json_array_get(holder, 0), read);
	bool plain = !(rewrite_holds(condition) & (REWRITE_NESTED | REWRITE_VOLATILE));
	_cleanup_json_ json_t *tree = plan_use_kernels(
		q->attempt.bound,
		ast_new_statement(ast_new_select(json_pack("[o]", condition), NULL, NULL)));
	_cleanup_buf_ struct buf rows = BUF_INIT(SQL_TEXT_MAX);
	autofree char *select = NULL;
	if (!plain || !find_columns(&m))
		return 0;
	int rc = exec_deparse(q->cx->server->parser, tree, &select, q->err);
	if (m.any_outdated && q->cx->session)
		sql_warn(q->cx->session, 1105,
		         "The condition was applied to partition values as an earlier release "
		         "computes them, which can differ from a query's; RECOVER PARTITION "
		         "restores a dropped partition");
	m.select = select;
	m.verdicts = verdicts;
	for (size_t i = 0; rc == 0 && i < m.all->n; i++) {
		if (verdicts[i] == META_SOME_ROWS)
			add_tuples(&m, i, &rows);
		if (rows.len >= BATCH_BYTES || (rows.len && i + 1 == m.all->n))
			rc = evaluate(&m, &rows);
	}
	return rc;
}

/* Whether the partition lists NULL for one of these columns. */
static bool lists_null(const struct meta_partitions *p, size_t at, const json_t *columns)
{
	_cleanup_json_ json_t *values = meta_partition_values(&p->v[at]);
	DATA_EACH(tuple, json_object_get(values, "in"))
		DATA_EACH(c, json_object_get(p->by, "columns"))
			if (!json_is_string(json_array_get(tuple, c_at)) &&
			    data_has(columns, data_text(c, "name")))
				return true;
	return false;
}

int sql_partitions_match(const struct sql_query_context *cx, const char *db, const char *table,
                         struct str condition, json_t **ret, struct err *err)
{
	/* Partition expressions were bound in this mode, and only equal trees match. */
	struct sql_query_context wrapping = *cx;
	wrapping.overflow = BIND_UNCHECKED | BIND_WRAPS;
	wrapping.policies = SQL_POLICIES_BYPASS;
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &wrapping, .err = err };
	_cleanup_buf_ struct buf query = BUF_INIT(SQL_TEXT_MAX);
	autofree enum meta_rows *verdicts = NULL;
	sql_add_name(&query, "SELECT 1 FROM ", db);
	sql_add_name(&query, ".", table);
	(void)buf_addf(&query, " WHERE %.*s", STR_ARG(condition));
	int rc = sql_partitions_classify(&q, buf_str(&query), &verdicts);
	if (rc == 0 && verdicts)
		rc = decide_lists(&q, json_object_get(q.attempt.bound->node, "where_clause"),
		                  verdicts);
	if (rc < 0)
		return rc;
	*ret = json_pack("{s:[], s:[], s:[], s:[]}", "all", "none", "some", "null");
	const struct meta_partitions *p =
		verdicts ? q.attempt.bound->scans->table->partitions : NULL;
	DATA_EACH(c, p ? json_object_get(p->by, "columns") : NULL)
		if (data_get(c, "expression.zone") && !data_is(c, "expression.zone", cx->zone))
			json_object_set_new(*ret, "zone",
			                    json_string(data_text(c, "expression.zone")));
	_cleanup_json_ json_t *read = json_array();
	if (p)
		json_decref(plan_row_expression(
			q.attempt.bound->scans,
			json_object_get(q.attempt.bound->node, "where_clause"), read));
	for (size_t i = 0; p && i < p->n; i++) {
		const char *list = verdicts[i] == META_ALL_ROWS                           ? "all"
		                   : verdicts[i] == META_NO_ROW && lists_null(p, i, read) ? "null"
		                   : verdicts[i] == META_NO_ROW                           ? "none"
		                                                                          : "some";
		json_array_append_new(json_object_get(*ret, list), json_string(p->v[i].name));
	}
	return 0;
}
