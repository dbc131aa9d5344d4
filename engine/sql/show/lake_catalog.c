#include "engine/sql/show/lake_catalog.h"

#include <errno.h>

#include "engine/sql/session/authorize.h"
#include "engine/sql/session/stop.h"
#include "engine/sql/session/warnings.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"

enum { THREADS = 32, JDBC_THREADS = 4 /* each has a connection */, UNLISTED_NAMES_MAX = 16 };
#define PLAIN_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789_"

bool sql_lake_sees(struct sql_session *s, const char *db, const char *name)
{
	const struct meta_who me = sql_who(s);
	return meta_may(s->server->meta, &me, META_ON_ANY, db, name, META_MAY_ALL);
}

void sql_lake_columns_init(struct meta_table *t, const json_t *fields)
{
	t->keys_type = META_KEYS_DUPLICATE;
	t->columns = xcalloc(json_array_size(fields) + 1, sizeof(*t->columns));
	DATA_EACH(f, fields) {
		struct sql_type_name type;
		t->columns[t->n_columns++] = (struct meta_column){
			.name = (char *)data_text(f, "name"),
			.type = (char *)data_text(f, "type"),
			.declared =
				xstrdup(data_is(f, "stored", "TIME")               ? "time"
			                : sql_type_of(data_text(f, "type"), &type) ? type.declared
			                                                           : "unknown"),
			.nullable = !data_get_bool(f, "required", false),
			.comment = (char *)data_get_str(f, "doc")
		};
	}
}

void sql_lake_columns_release(struct meta_table *t)
{
	for (size_t i = 0; i < t->n_columns; i++)
		free(t->columns[i].declared);
	free(t->columns);
}

/* A request asks for the databases of a catalog, the tables of a database, or the FIELDs of a table. */
struct request {
	char *db, *table;
	json_t *answer;
	json_t *views; /* The set of the database's table names that are views. */
	/* The view's query, which is empty until the view is opened; NULL for a table. */
	char *query;
	int rc; /* The metastore's return code. `failure` is the statement's error. */
	struct err *failure;
};

struct round {
	struct sql_session *session;
	const char *catalog;
	struct deadline by;
	VEC(struct request) requests;
};

static void round_release(struct round *r)
{
	for (size_t i = 0; i < r->requests.n; i++) {
		free(r->requests.v[i].db);
		free(r->requests.v[i].table);
		free(r->requests.v[i].failure);
		json_decref(r->requests.v[i].answer);
		json_decref(r->requests.v[i].views);
		free(r->requests.v[i].query);
	}
	vec_free(&r->requests);
}

static void add_request(struct round *r, const char *db, const char *table, bool is_view)
{
	if (sql_lake_sees(r->session, db, table))
		vec_push(&r->requests, (struct request){ .db = xstrdup(db),
		                                         .table = table ? xstrdup(table) : NULL,
		                                         .query = is_view ? xstrdup("") : NULL });
}

static int ask(struct sql_external *x, struct request *q)
{
	const struct lake_name name = sql_external_name(x);
	if (!q->table) {
		q->answer = json_array();
		q->views = json_object();
		return *name.db ? x->m.kind->tables(&x->m, name.db, q->answer, q->views)
		                : x->m.kind->databases(&x->m, q->answer);
	}
	const int rc = lake_open(x->server->lake, &x->m, &name, &x->table);
	q->answer = rc == 0 ? json_incref(x->table->fields) : NULL;
	if (rc == 0 && x->table->view) {
		free(q->query);
		q->query = xstrdup(data_text(x->table->view, "sql"));
	}
	return rc;
}

static void run_request(void *arg, size_t i)
{
	const struct round *r = arg;
	struct request *q = &r->requests.v[i];
	struct err err = ERR_INIT;
	_cleanup_(sql_external_freep) struct sql_external *x = NULL;
	if (sql_session_should_stop(r->session) || deadline_passed(r->by))
		return;
	q->rc = sql_external_visit(r->session->server, q->db, q->table, &x, &err);
	if (q->rc == 0) {
		x->m.wait = (struct s3_wait){ .by = deadline_min(x->m.wait.by, r->by),
			                      .should_stop = sql_session_should_stop,
			                      .arg = r->session };
		q->rc = ask(x, q);
		(void)sql_external_result(x, q->rc);
	}
	if (q->rc < 0) {
		q->failure = xmalloc(sizeof(err));
		*q->failure = err;
	}
}

/* A statement may read the catalog twice, if the FE leaves it to a worker. */
static void warn_once(struct sql_session *s, const struct request *q)
{
	char text[ERR_MSG_MAX];
	autofree char *message =
		xasprintf("information_schema omits the %s '%s%s%s': %s",
	                  q->table ? "columns of table" : "tables of database", meta_db_name(q->db),
	                  q->table ? "." : "", q->table ? q->table : "", q->failure->msg);
	(void)snprintf(text, sizeof(text), "%.*s", (int)sizeof(text) - 1, message);
	DATA_EACH(w, s->warnings)
		if (data_is(w, "message", text))
			return;
	sql_warn(s, q->rc != -EACCES ? 1064 : q->table ? 1142 : 1044, "%s", text);
}

static bool is_jdbc(const struct sql_session *s, const char *db)
{
	_cleanup_json_ json_t *catalog =
		meta_definition(s->server->meta, META_CATALOG, meta_catalog_name(db));
	return str_caseeqs(str_of(data_text(catalog, "is.properties.type")), "jdbc");
}

bool sql_lake_is_infoschema(const struct sql_session *s, const char *db)
{
	return meta_is_external(db) && strcasecmp(meta_db_name(db), "information_schema") == 0 &&
	       !is_jdbc(s, db);
}

/* Unsupported views and tables have no columns here, and what was dropped meanwhile is not missed. */
static int run_round(struct round *r, struct err *err)
{
	thread_each(r->requests.n, is_jdbc(r->session, r->catalog) ? JDBC_THREADS : THREADS,
	            run_request, r);
	if (sql_session_should_stop(r->session))
		return err_set(err, SQL_ERR(1317), "Query execution was interrupted");
	if (deadline_passed(r->by))
		return err_set(err, SQL_ERR(3024), "Query exceeded its time limit (query_timeout)");
	for (size_t i = 0; i < r->requests.n; i++) {
		const struct request *q = &r->requests.v[i];
		if (!q->failure)
			continue;
		if (!q->table && (!*meta_db_name(q->db) || (q->rc != -EACCES && q->rc != -ENOENT)))
			return err_set(err, q->failure->code, "%s", q->failure->msg);
		if (q->rc != -ENOENT && q->rc != -ENOTSUP)
			warn_once(r->session, q);
	}
	return 0;
}

/* Returns the tables that can be opened without a listing, or NULL. A metastore may find other names in a spelling that it does not list. */
static json_t *unlisted_names(const struct round *r, const struct sql_needs *needed)
{
	_cleanup_json_ json_t *names = sql_needs_listed(needed);
	if (json_array_size(names) > UNLISTED_NAMES_MAX || is_jdbc(r->session, r->catalog))
		return NULL;
	DATA_EACH(name, names) {
		const struct str text = data_str(name);
		if (!text.len || *text.p == '_' || strspn(text.p, PLAIN_CHARACTERS) != text.len)
			return NULL;
	}
	return TAKE_PTR(names);
}

static int find_databases(struct round *to, const struct sql_needs *needed, struct err *err)
{
	const char *name = to->catalog;
	_cleanup_(round_release) struct round catalog = { to->session, name, .by = to->by };
	add_request(&catalog, name, NULL, false);
	if (!catalog.requests.n)
		return err_set(err, SQL_ERR(1064), "Unknown catalog '%.*s'",
		               STR_ARG(meta_catalog_name(name)));
	const int rc = run_round(&catalog, err);
	DATA_EACH(listed, rc == 0 ? catalog.requests.v[0].answer : NULL) {
		autofree char *db = meta_db_in(NULL, data_str(listed).p, name);
		if (sql_needs_include(needed, data_str(listed).p, NULL))
			add_request(to, db, NULL, false);
	}
	return rc;
}

int sql_lake_each(struct sql_session *s, const char *beside, enum sql_lake_depth depth,
                  const struct sql_needs *needed,
                  void (*add)(struct sql_rows *rows, const struct meta_table *t),
                  struct sql_rows *rows, struct err *err)
{
	const struct deadline by = deadline_in(1000 * sql_session_int(s, "query_timeout", 300));
	autofree char *catalog = meta_db_in(NULL, "", beside);
	_cleanup_(round_release) struct round databases = { s, catalog, .by = by },
					      tables = { s, catalog, .by = by };
	_cleanup_json_ json_t *unlisted =
		depth == SQL_LAKE_COLUMNS ? unlisted_names(&tables, needed) : NULL;
	int rc = find_databases(&databases, needed, err);
	if (rc == 0 && depth != SQL_LAKE_DATABASES && !unlisted)
		rc = run_round(&databases, err);
	for (size_t i = 0; rc == 0 && i < databases.requests.n; i++) {
		const struct request *q = &databases.requests.v[i];
		DATA_EACH(name, unlisted ? unlisted : q->answer) {
			const bool is_view = json_object_get(q->views, data_str(name).p);
			if ((is_view || depth != SQL_LAKE_VIEWS) &&
			    sql_needs_include(needed, meta_db_name(q->db), data_str(name).p))
				add_request(&tables, q->db, data_str(name).p, is_view);
		}
	}
	if (rc == 0 && depth >= SQL_LAKE_COLUMNS)
		rc = run_round(&tables, err);
	const struct round *found = depth == SQL_LAKE_DATABASES ? &databases : &tables;
	for (size_t i = 0; rc == 0 && i < found->requests.n; i++) {
		const struct request *q = &found->requests.v[i];
		struct meta_view view = { .query = q->query };
		_cleanup_(sql_lake_columns_release) struct meta_table t = {
			.db = (char *)meta_db_name(q->db),
			.name = q->table ? q->table : (char *)"",
			.view = q->query ? &view : NULL
		};
		if (depth == SQL_LAKE_COLUMNS)
			sql_lake_columns_init(&t, q->answer);
		add(rows, &t);
	}
	return rc;
}
