/* GET and PUT /api/roost/saved: the queries that a user has saved in the web UI. */
#include <errno.h>

#include "engine/catalog/meta/forward.h"
#include "engine/catalog/state/external.h"
#include "engine/catalog/state/records.h"
#include "engine/catalog/state/access/privileges.h"
#include "engine/common/sqlerr.h"
#include "engine/parser/dialect/redact.h"
#include "engine/server/http/workbench.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum {
	PER_USER = 200,
	NAME_BYTES = 200,
	SQL_BYTES = 64 * 1024,
	REMOVED_AT_ONCE = 8,
	CATCH_UP_MS = 2000
};

struct owner {
	struct meta *meta;
	const char *user;
};

/* Under the read lock. It tells a user from an earlier one of the same name. */
static json_int_t made_of(struct meta *m, const char *user)
{
	const struct meta_account *a = meta_account(m, user, false);
	return a ? a->made : -1;
}

static bool is_orphan(void *meta, const json_t *d)
{
	return !data_is(d, "is.user", "root") &&
	       made_of(meta, data_text(d, "is.user")) != data_get_int(d, "is.made", 0);
}

static bool is_own(void *arg, const json_t *d)
{
	const struct owner *o = arg;
	return data_is(d, "is.user", o->user) && !is_orphan(o->meta, d);
}

/* Takes `is` over; NULL deletes. Fails with 1213 unless the stored query equals `previous`, which may be NULL. */
static int submit(struct meta *m, enum meta_command command, const char *key, json_t *is,
                  json_t *previous, struct err *err)
{
	json_t *condition = previous ? json_pack("{s:O}", "query", previous) : NULL;
	return meta_submit(m, command,
	                   json_pack("{s:s, s:s, s:b, s:o*, s:o*}", "kind", META_SAVED_QUERY,
	                             "name", key, "if_exists", !is, "is", is, "if", condition),
	                   NULL, err);
}

static int check(const char *name, const char *database, const char *sql, struct err *err)
{
	if (!*name || strlen(name) > NAME_BYTES || strlen(database) > META_NAME_MAX || !sql ||
	    strlen(sql) > SQL_BYTES)
		return err_set(err, -EINVAL,
		               "A saved query needs a name of up to %d bytes, and SQL of up to %d",
		               NAME_BYTES, SQL_BYTES);
	if (sql_has_credential(str_of(sql)))
		return err_set(err, -EINVAL, "Cannot save a query that contains a password or key");
	return 0;
}

static int save(struct owner *o, struct str body, struct err *err)
{
	_cleanup_json_ json_t *request = NULL;
	if (data_json_parse(body, &request, err) < 0)
		return -EINVAL;
	const char *name = data_text(request, "name"), *database = data_text(request, "database"),
		   *sql = data_get_str(request, "sql");
	if (check(name, database, sql, err) < 0)
		return err->code;
	_cleanup_json_ json_t *orphans = meta_definitions_where(
		o->meta, META_SAVED_QUERY, REMOVED_AT_ONCE, is_orphan, o->meta);
	DATA_EACH(d, orphans)
		if (submit(o->meta, META_REDEFINE, data_text(d, "name"), NULL, NULL, err) < 0)
			return err->code;
	meta_rdlock(o->meta);
	_cleanup_json_ json_t *is =
		*sql ? json_pack("{s:s, s:I, s:{s:s, s:s, s:s}}", "user", o->user, "made",
	                         made_of(o->meta, o->user), "query", "name", name, "database",
	                         database, "sql", sql)
		     : NULL;
	meta_rdunlock(o->meta);
	_cleanup_json_ json_t *own =
		meta_definitions_where(o->meta, META_SAVED_QUERY, PER_USER, is_own, o);
	DATA_EACH(d, own)
		if (data_is(d, "is.query.name", name))
			return submit(o->meta, META_REDEFINE, data_text(d, "name"), TAKE_PTR(is),
			              json_object_get(request, "previous"), err);
	if (is && json_array_size(own) == PER_USER)
		return err_set(err, -EINVAL, "Cannot save more than %d queries; delete one first",
		               PER_USER);
	char key[FD_UUID];
	fd_random_uuid(key);
	return is ? submit(o->meta, META_DEFINE, key, TAKE_PTR(is), NULL, err) : 0;
}

static void serve(struct front *f, struct http_req *r, bool changes)
{
	struct err err = ERR_INIT;
	autofree char *user = NULL;
	if (front_rejects_site(r))
		return;
	int status = front_login(f, r, &user, NULL, &err), rc = 0;
	struct owner o = { f->config.meta, user };
	if (!status && changes && (rc = meta_catch_up(o.meta, deadline_in(CATCH_UP_MS), &err)) >= 0)
		rc = save(&o, http_req_body(r), &err);
	if (rc < 0)
		status = rc == -EINVAL ? 400 : rc == SQL_ERR(1213) ? 409 : 503;
	if (status) {
		http_answer_error(r, status, "%s", err.msg);
		return;
	}
	_cleanup_json_ json_t *own =
		meta_definitions_where(o.meta, META_SAVED_QUERY, PER_USER, is_own, &o);
	json_t *queries = json_array();
	DATA_EACH(d, own)
		json_array_append(queries, data_get(d, "is.query"));
	http_answer_header(r, "Cache-Control", "no-store");
	front_answer(r, 200, json_pack("{s:o}", "queries", queries));
}

void front_saved_list(void *front, struct http_req *r)
{
	serve(front, r, false);
}

void front_saved_put(void *front, struct http_req *r)
{
	serve(front, r, true);
}
