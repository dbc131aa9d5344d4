#include "engine/sql/ddl/lake_alter.h"

#include <errno.h>

#include "engine/catalog/lake/iceberg_alter.h"
#include "engine/catalog/state/access/identity.h"
#include "engine/catalog/state/access/policy.h"
#include "engine/catalog/state/external_case.h"
#include "engine/catalog/state/level.h"
#include "engine/sql/query/external/identity.h"
#include "engine/sql/query/external/lake_written.h"
#include "engine/sql/ddl/policies.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/deny.h"
#include "engine/sql/session/stop.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/write/protected.h"
#include "engine/sql/write/new_name.h"
#include "lib/data/json.h"

static int check_supported(const struct sql_statement *st, struct err *err)
{
	const char *what = NULL;
	if (st->compact)
		return err_set(err, SQL_ERR(1235),
		               "COMPACT is not supported in an external catalog; use ALTER TABLE "
		               "... EXECUTE rewrite_data_files()");
	if (st->materialized)
		what = "ALTER MATERIALIZED VIEW";
	else if (st->swap)
		what = "SWAP WITH";
	else if (st->partitions || st->names.n || st->where.p || st->temporary)
		what = "A change of single partitions";
	DATA_EACH(step, st->steps) {
		const json_t *column = json_object_get(step, "column");
		if (json_object_get(step, "index"))
			what = "An index";
		else if (json_object_get(step, "field"))
			what = "ADD FIELD or DROP FIELD";
		else if (json_object_get(column, "default") ||
		         data_get_bool(step, "names_default", false))
			what = "DEFAULT or AUTO_INCREMENT";
		else if (json_object_get(column, "generated") ||
		         json_object_get(column, "aggregate") ||
		         data_get_bool(column, "key", false))
			what = "A generated, aggregated or key column";
	}
	return what ? err_set(err, SQL_ERR(1235), "%s is not supported in an external catalog",
	                      what)
	            : 0;
}

/* Makes every FE drop what it has cached for the name. The command changes nothing, but FEs record the names that commands touch. */
static void announce(struct sql_session *s, const char *db, const char *name)
{
	struct err err = ERR_INIT;
	autofree char *key = meta_external_policies_key(db, name);
	if (sql_session_submit(s, META_REDEFINE,
	                       json_pack("{s:s, s:s, s:b, s:{}}", "kind", META_EXTERNAL_POLICIES,
	                                 "name", key, "if_exists", 1, "is"),
	                       &err) < 0)
		sql_warn(s, 1105,
		         "Other FEs may use the earlier metadata of '%.200s' until it expires: "
		         "%.200s",
		         name, err.msg);
}

void sql_lake_announce(struct sql_session *s, const struct sql_external *x)
{
	_cleanup_json_ json_t *target = sql_external_target(x);
	announce(s, x->db, x->name);
	if (target)
		announce(s, data_text(target, "db"), data_text(target, "name"));
}

/* == columns and properties ================================================================================== */
static bool has_step(const json_t *steps, const char *action)
{
	DATA_EACH(step, steps)
		if (data_is(step, "do", action))
			return true;
	return false;
}

/* The attachments have field IDs, so they protect the renamed columns even if this fails. */
static void follow_columns(struct sql_session *s, struct sql_external *x, const json_t *names)
{
	int rc = sql_external_open_current(x);
	DATA_EACH(name, names)
		if (rc == 0)
			rc = sql_policies_follow_columns(s, data_text(name, "db"),
			                                 data_text(name, "name"), x->table,
			                                 x->m.err);
	if (rc < 0)
		sql_warn(s, 1105,
		         "Policies are still attached under the earlier names of their columns: "
		         "%.300s",
		         x->m.err->msg);
}

static int alter(struct sql_session *s, const struct sql_statement *st, struct sql_external *x,
                 const json_t *names, struct err *err)
{
	_cleanup_json_ json_t *pinned = json_array(), *steps = json_array();
	const bool renames = has_step(st->steps, "rename"),
		   reshapes =
			   renames || has_step(st->steps, "drop") || has_step(st->steps, "modify");
	DATA_EACH(name, reshapes && x->table->metadata ? names : NULL)
		if (sql_policies_pin_external(s, data_text(name, "db"), data_text(name, "name"),
		                              x->table, pinned, err) < 0)
			return err->code;
	json_array_extend(steps, st->steps);
	if (st->comment &&
	    json_array_append_new(steps, json_pack("{s:s, s:{s:s}}", "do", "set", "properties",
	                                           "comment", st->comment)) < 0)
		return err_set(err, SQL_ERR(1064), "The comment is not valid UTF-8");
	const int rc = sql_external_result(x, lake_alter(x->table, steps, pinned));
	if (has_step(steps, "set")) /* It may have turned maintenance on. */
		sql_lake_note_written(x);
	if (rc == 0 && renames && json_array_size(pinned))
		follow_columns(s, x, names);
	return rc;
}

/* == RENAME ================================================================================================== */
/* Grants in an external catalog belong to names. ALTER must not let a user move a table under their other grants.
 * Inactive roles count, since the user can activate them afterwards. */
static int check_no_gain(struct sql_session *s, const char *db, const char *from, const char *to,
                         struct err *err)
{
	static const uint64_t rights[] = { META_MAY(SELECT), META_MAY(INSERT), META_MAY(UPDATE),
		                           META_MAY(DELETE), META_MAY(DROP),   META_MAY(EXPORT) };
	struct meta *m = s->server->meta;
	struct meta_who me = sql_who(s);
	meta_rdlock(m);
	_cleanup_json_ json_t *granted = meta_roles_of(m, &me, false);
	meta_rdunlock(m);
	me.roles = granted;
	for (size_t i = 0; i < ARRAY_LEN(rights); i++)
		if (meta_may(m, &me, META_ON_ANY, db, to, rights[i]) &&
		    !meta_may(m, &me, META_ON_ANY, db, from, rights[i]))
			return sql_deny(s, META_ON_ANY, db, from, rights[i], err);
	return 0;
}

/* Names that differ only in case share their attachments, so a rename must not make two tables share them. */
static int check_no_twin(struct sql_session *s, struct sql_external *x, const char *to)
{
	_cleanup_json_ json_t *names = json_array();
	struct meta *m = s->server->meta;
	meta_rdlock(m);
	const bool protected =
		meta_policies_on(m, x->db, x->name) || meta_policies_on(m, x->db, to);
	meta_rdunlock(m);
	if (!protected || meta_catalog_ignores_case(x->definition))
		return 0;
	const int rc = x->m.kind->tables(&x->m, x->stored_db, names, NULL);
	DATA_EACH(name, names)
		if (str_caseeqs(data_str(name), to) && !str_eqs(data_str(name), x->stored_name))
			return err_set(x->m.err, -EINVAL,
			               "cannot rename it to '%.200s': it would share policies with "
			               "a table whose name differs only in case",
			               to);
	return rc;
}

/* dbt sets a model's table aside only to replace it, so the model keeps its grants. */
static int move_grants(struct sql_session *s, const struct sql_external *x, const char *to,
                       struct err *err)
{
	if (!meta_level_reached(s->server->meta, META_LEVEL_21) ||
	    meta_is_dbt_model_of(x->name, to))
		return 0;
	json_t *command =
		json_pack("{s:{s:s, s:s, s:s, s:b}}", "renamed", "db", x->db, "from", x->name, "to",
	                  to, "any_case", meta_catalog_ignores_case(x->definition));
	return sql_session_submit(s, META_GRANT, command, err) < 0
	               ? err_wrap(err, "The table was renamed, but its grants could not be moved")
	               : 0;
}

/* The new name has the policies before it has the table. It gets them again afterwards, in case one was attached meanwhile. */
static int rename_table(struct sql_session *s, struct sql_external *x, const char *name,
                        struct err *err)
{
	_cleanup_(sql_external_freep) struct sql_external *to = NULL;
	_cleanup_json_ json_t *pinned = json_array();
	if (strstr(name, META_IN))
		return err_set(err, SQL_ERR(1103), "Incorrect table name");
	if (check_no_gain(s, x->db, x->name, name, err) < 0 ||
	    sql_external_visit(s->server, x->db, name, &to, err) < 0)
		return err->code;
	int rc = lake_check_rename(x->table, to->stored_name);
	if (rc == -EEXIST)
		return err_set(err, SQL_ERR(1050), "Table '%s' already exists", name);
	if (sql_external_result(x, rc < 0 ? rc : check_no_twin(s, x, name)) < 0)
		return err->code;
	const bool moves = strcasecmp(x->name, name) != 0;
	bool checked = false;
	if (sql_new_name_check_external(s, x, name, &checked, err) < 0 ||
	    sql_external_record_identity(x, err) < 0 ||
	    sql_policies_pin_external(s, x->db, x->name, x->table, pinned, err) < 0 ||
	    (moves && sql_policies_copy_external(s, x->db, x->name, name, err) < 0))
		return err->code;
	rc = sql_external_commit_result(x, lake_rename(x->table, to->stored_name, checked));
	announce(s, x->db, name);
	if (rc < 0 && rc != -ETIMEDOUT && moves)
		(void)sql_policies_external_vacated(s, x->db, name, &(struct err)ERR_INIT);
	if (rc < 0)
		return rc;
	if ((moves && sql_policies_copy_external(s, x->db, x->name, name, err) < 0) ||
	    sql_policies_external_created(s, x->db, name, NULL, err) < 0 ||
	    (moves && (sql_policies_external_vacated(s, x->db, x->name, err) < 0 ||
	               sql_external_forget_identity(x, err) < 0)))
		sql_warn(s, 1105,
		         "The table was renamed; check its policies in "
		         "information_schema.policy_references: %.300s",
		         err->msg);
	return move_grants(s, x, name, err);
}

/* == the statement =========================================================================================== */
int sql_lake_alter(struct sql_session *s, const struct sql_statement *st, struct sql_external *x,
                   struct err *err)
{
	x->m.wait.should_stop = sql_session_should_stop;
	x->m.wait.arg = s;
	sql_external_obey_kill(x, s);
	if (check_supported(st, err) < 0 || sql_external_open_current(x) < 0)
		return err->code;
	/* A resource link has the policies of its target too. */
	_cleanup_json_ json_t *target = sql_external_target(x),
			      *names = json_pack("[{s:s, s:s}, O*]", "db", x->db, "name", x->name,
	                                         target);
	if (sql_protected_aliases(s, x, err) < 0)
		return err->code;
	int rc = 0;
	if (st->kind == SQL_STATEMENT_TRUNCATE_TABLE)
		rc = sql_external_result(x, lake_truncate(x->table));
	else if (st->other)
		rc = rename_table(s, x, st->other, err);
	else
		rc = alter(s, st, x, names, err);
	if (rc == 0 || rc == -ETIMEDOUT)
		sql_lake_announce(s, x);
	return rc;
}
