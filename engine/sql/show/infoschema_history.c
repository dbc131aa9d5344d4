#include "engine/sql/show/infoschema_history.h"

#include <assert.h>

#include "engine/catalog/state/access/login.h"
#include "engine/catalog/state/history.h"
#include "engine/parser/ast/ast.h"
#include "engine/sql/history/spool.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/session/vars.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/show/infoschema_audit.h"
#include "engine/sql/show/infoschema_nodes.h"
#include "lib/data/json.h"

enum { FE_BYTES = 2 * SQL_SPOOL_BATCH_BYTES, ALL_BYTES = 3 * SQL_SPOOL_BATCH_BYTES };
enum { BATCH, PART, ACCOUNT_ID, TIMESTAMP, ACCOUNT }; /* the first columns */

json_t *sql_history_inspect(const struct sql_server *server)
{
	struct sql_spool *spool = sql_audit_spool(server->audit);
	_cleanup_buf_ struct buf rows = BUF_INIT(FE_BYTES);
	const bool complete = !spool || sql_spool_recent(spool, &rows);
	return json_pack("{s:b, s:o*}", "complete", complete, "rows",
	                 rows.len ? sql_history_pack(buf_str(&rows)) : NULL);
}

/* An earlier account may have had the same name. Records without an account's ID, such as those of loads, go by their time. */
struct owner {
	bool all;
	char account[2 * META_USER_MAX], id[24], created[CLOCK_RFC3339_MAX + 8];
};

static struct owner owner_of(struct sql_session *s)
{
	struct owner o = { .all = sql_audit_sees_all(s) };
	char second[CLOCK_RFC3339_MAX];
	clock_sql(s->made / 1000, second);
	(void)snprintf(o.account, sizeof(o.account), META_USER, META_USER_ARG(s->user));
	(void)snprintf(o.id, sizeof(o.id), "%lld", (long long)s->made);
	(void)snprintf(o.created, sizeof(o.created), "%s.%03d", second,
	               (int)(s->made / 1000 % 1000));
	return o;
}

static bool is_visible(const struct owner *o, const struct str *cells)
{
	return o->all || (str_eqs(cells[ACCOUNT], o->account) &&
	                  (str_eqs(cells[ACCOUNT_ID], o->id) ||
	                   (str_eqs(cells[ACCOUNT_ID], "0") &&
	                    strncmp(cells[TIMESTAMP].p, o->created, strlen(o->created)) >= 0)));
}

/* False: the budget is spent. */
static bool add_rows(struct str text, const struct owner *o, size_t *budget, struct sql_rows *rows)
{
	struct str row, cells[SQL_HISTORY_FIELDS];
	assert(rows->n_columns == SQL_HISTORY_FIELDS);
	while (sql_history_next(&text, &row, cells)) {
		if (!is_visible(o, cells))
			continue;
		if (row.len > *budget)
			return false;
		*budget -= row.len;
		for (size_t i = 0; i < SQL_HISTORY_FIELDS; i++)
			vec_push(&rows->cells, str_dup(cells[i]));
	}
	return true;
}

void sql_history_recent(struct sql_session *s, struct sql_rows *rows)
{
	const struct owner owner = owner_of(s);
	_cleanup_json_ json_t *answers = sql_inspect_frontends(s, "history");
	size_t budget = ALL_BYTES;
	sql_rows_init(rows, SQL_HISTORY_STORED);
	DATA_EACH(answer, answers) {
		_cleanup_buf_ struct buf text = BUF_INIT(FE_BYTES);
		const json_t *packed = data_get(answer, "history.rows");
		if ((packed && (!sql_history_unpack(packed, &text) ||
		                !add_rows(buf_str(&text), &owner, &budget, rows))) ||
		    !data_get_bool(answer, "history.complete", false))
			sql_warn(s, 1105,
			         "Some records of FE %s are not shown until a worker has stored "
			         "them",
			         data_text(answer, "node"));
	}
}

bool sql_history_is_stored(struct sql_session *s)
{
	_cleanup_meta_rdunlock_ struct meta *m = s->server->meta;
	meta_rdlock(m);
	return meta_history(m) != NULL;
}

static void add_select(struct buf *sql, const json_t *columns, const char *zone)
{
	DATA_EACH(column, columns) {
		const char *name = json_string_value(column);
		(void)buf_adds(sql, column_at ? ", " : "SELECT ");
		if (strcmp(name, "TIMESTAMP") == 0 && strcmp(zone, "UTC") != 0)
			(void)buf_addf(sql, "convert_tz(`%s`, 'UTC', '%s') AS ", name, zone);
		if (strcmp(name, "CACHE_HIT") == 0 || strcmp(name, "CACHE_MISS") == 0)
			(void)buf_addf(sql,
			               "split_part(concat(`CACHE_HIT`, '" SQL_HISTORY_MISS_MARK
			               "'), '" SQL_HISTORY_MISS_MARK "', %d) AS ",
			               strcmp(name, "CACHE_HIT") == 0 ? 1 : 2);
		(void)buf_addf(sql, "`%s`", name);
	}
}

/* A batch may be in both places. The LIMIT keeps the user's expressions, whose errors quote values, away from others' rows. */
static void add_stored(struct buf *sql, const struct sql_rows *recent, const struct owner *o)
{
	(void)buf_adds(sql, " FROM `" META_HISTORY "`.`" META_HISTORY "` WHERE `BATCH` NOT IN (''");
	const char *last = "";
	for (size_t i = BATCH; i < recent->cells.n; i += recent->n_columns) {
		const char *batch = recent->cells.v[i];
		if (strcmp(batch, last) != 0)
			(void)buf_addf(sql, ", '%.*s'", (int)strspn(batch, "0123456789abcdef"),
			               batch);
		last = batch;
	}
	(void)buf_adds(sql, ")");
	if (!o->all)
		(void)buf_addf(sql,
		               " AND AUTHORIZED_USER = own_account AND (ACCOUNT_ID = %s OR "
		               "ACCOUNT_ID = 0 AND `TIMESTAMP` >= '%s') LIMIT 1000000000000",
		               o->id, o->created);
}

struct placeholders {
	json_t *recent;
	const char *account;
};

static int fill_in(void *arg, json_t *node, struct err *err)
{
	const struct placeholders *p = arg;
	(void)err;
	if (data_is(node, "table_name", META_HISTORY)) {
		json_object_set_new(node, "catalog_name", json_string("default_catalog"));
		json_object_set_new(node, BIND_TRUSTED, json_true());
	}
	json_t *with = data_is(node, "table_name", "recent")            ? json_incref(p->recent)
	               : data_is(node, "column_names.0", "own_account") ? ast_new_string(p->account)
	                                                                : NULL;
	if (!with)
		return 0;
	json_object_clear(node);
	json_object_update_new(node, with);
	return AST_SKIP;
}

int sql_history_query(struct sql_session *s, const struct sql_history_view *view, json_t **ret,
                      struct err *err)
{
	const struct owner owner = owner_of(s);
	const struct sql_query_context cx = { .server = s->server, .user = s->user };
	autofree char *zone = sql_session_text(s, "time_zone");
	_cleanup_buf_ struct buf sql = BUF_INIT(SQL_TEXT_MAX);
	add_select(&sql, view->columns, zone);
	(void)buf_adds(&sql, " FROM recent");
	if (sql_history_is_stored(s)) {
		(void)buf_adds(&sql, " UNION ALL (");
		add_select(&sql, view->columns, zone);
		add_stored(&sql, view->recent, &owner);
		(void)buf_adds(&sql, ")");
	}
	if (sql_query_parse_text(&(struct sql_query){ .cx = &cx, .err = err }, "", 0, buf_str(&sql),
	                         ret) < 0)
		return err->code;
	return ast_walk(*ret, fill_in, &(struct placeholders){ view->relation, owner.account },
	                err);
}
