/* The columns of a statement's result before it runs. */
#include <errno.h>
#include <stdlib.h>

#include "engine/sql/result/compact.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/session.h"
#include "engine/sql/session/infoschema.h"
#include "engine/common/types/types.h"
#include "engine/parser/dialect/seal.h"
#include "lib/data/json.h"

/* Ends a statement that needs no node once its columns are told. */
struct told {
	struct sql_sink sink;
	struct sql_sink *to;
};

static int on_columns(struct sql_sink *sink, const struct sql_column *columns, size_t n,
                      struct err *err)
{
	struct told *t = (struct told *)sink;
	int rc = t->to->columns(t->to, columns, n, err);
	return rc < 0 ? rc : -ECANCELED;
}

static enum sql_type type_of(enum types_kind kind)
{
	static const struct {
		enum types_kind kind;
		enum sql_type type;
	} types[] = {
		{ TYPES_BOOLEAN, SQL_TYPE_BOOL },      { TYPES_TINYINT, SQL_TYPE_TINYINT },
		{ TYPES_SMALLINT, SQL_TYPE_SMALLINT }, { TYPES_INT, SQL_TYPE_INT },
		{ TYPES_BIGINT, SQL_TYPE_BIGINT },     { TYPES_LARGEINT, SQL_TYPE_DECIMAL },
		{ TYPES_FLOAT, SQL_TYPE_FLOAT },       { TYPES_DOUBLE, SQL_TYPE_DOUBLE },
		{ TYPES_DECIMAL, SQL_TYPE_DECIMAL },   { TYPES_DECIMAL256, SQL_TYPE_DECIMAL },
		{ TYPES_DATE, SQL_TYPE_DATE },         { TYPES_DATETIME, SQL_TYPE_DATETIME },
		{ TYPES_TIME, SQL_TYPE_TIME },         { TYPES_VARBINARY, SQL_TYPE_VARBINARY },
	};
	for (size_t i = 0; i < ARRAY_LEN(types); i++)
		if (types[i].kind == kind)
			return types[i].type;
	return SQL_TYPE_VARCHAR;
}

static int report(const json_t *columns, struct sql_sink *to, struct err *err)
{
	size_t n = json_array_size(columns);
	autofree struct sql_column *shown = xcalloc(n + 1, sizeof(*shown));
	for (size_t i = 0; i < n; i++) {
		const json_t *c = json_array_get(columns, i);
		const struct types_type parsed = data_get_bool(c, "is_time", false)
		                                         ? types_of(TYPES_TIME)
		                                         : types_parse(data_text(c, "type"));
		shown[i] = (struct sql_column){ .name = data_get_str(c, "name"),
			                        .type = type_of(parsed.kind) };
		if (shown[i].type != SQL_TYPE_DECIMAL)
			continue;
		shown[i].precision = parsed.precision ? (unsigned)parsed.precision : 38;
		shown[i].scale = (unsigned)parsed.scale;
		if (data_get_bool(c, "is_widened", false))
			shown[i].compact_scale =
				sql_compact_scale(parsed, (struct sql_extent){ 0 });
	}
	return to->columns(to, shown, n, err);
}

static int describe(struct sql_session *s, const struct sql_statement *st, struct told *t,
                    struct err *err)
{
	if (st->kind == SQL_STATEMENT_SHOW)
		return sql_run_show(s, st, &t->sink, err);
	if (st->kind != SQL_STATEMENT_QUERY)
		return 0;
	int rc = sql_local_select(s, st->query, &t->sink, err);
	if (rc != SQL_NOT_MINE ||
	    sql_infoschema_reads(s->db, st->query)) /* all its rows for a few names */
		return rc;
	_cleanup_json_ json_t *columns = NULL;
	struct sql_query_context cx = sql_session_context(s);
	rc = sql_query_describe(&cx, st->query, NULL, NULL, &columns, NULL, err);
	return rc < 0 ? rc : report(columns, t->to, err);
}

void sql_session_columns(struct sql_session *s, struct str sql, struct sql_sink *to)
{
	_cleanup_(sql_statement_freep) struct sql_statement *st = NULL;
	struct err err = ERR_INIT;
	struct told t = { .sink = { .columns = on_columns, .compacts = to->compacts }, .to = to };
	if (sql_statement_parse(sql, s->db[0] ? s->db : NULL, &st, &err) == 0 &&
	    (!sql_mentions_files(sql) || sql_reject_sealed(sql, &err) == 0))
		(void)describe(s, st, &t, &err);
}
