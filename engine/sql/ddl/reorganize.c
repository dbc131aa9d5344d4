#include "engine/sql/ddl/reorganize.h"

#include "engine/catalog/meta/txn.h"
#include "engine/catalog/meta/txn_lease.h"
#include "engine/sql/query/views/materialized.h"
#include "engine/sql/session/temporary.h"
#include "engine/catalog/state/partition/detached.h"
#include "engine/cluster/nodes/link.h"
#include "engine/cluster/nodes/resolve.h"
#include "engine/common/rowset.h"
#include "engine/sql/ddl/placement.h"
#include "engine/catalog/state/state.h"
#include "engine/sql/write/copy.h"
#include "engine/sql/session/binding.h"
#include "engine/catalog/state/apply/guard.h"
#include "engine/catalog/state/external.h"
#include "engine/catalog/state/load_job.h"
#include "engine/sql/session/warnings.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

struct table { /* as it was at one moment */
	struct sql_session *s;
	const char *db, *name;
	json_t *definition, *staged; /* staged: that of its temporary partitions, or NULL */
	json_int_t id, version, schema;
	json_t *guard;
	json_t *places; /* the replicas of its tablets */
	bool fits;      /* meta_staging_fits() */
	bool numbered;  /* it has an AUTO_INCREMENT column */
	struct err *err;
};

static void table_clear(struct table *t)
{
	json_decref(t->definition);
	json_decref(t->staged);
	json_decref(t->places);
	json_decref(t->guard);
}

/* Unlike a copy made by LIKE, it includes the automatic partitions. */
static json_t *definition_of(const struct meta_table *t)
{
	json_t *definition = meta_table_definition(t);
	_cleanup_json_ json_t *all = t->partitions ? meta_partitions_encode(t->partitions) : NULL;
	json_object_set(json_object_get(definition, "partitions"), "list",
	                json_object_get(all, "list"));
	return definition;
}

/* Under the read lock. */
static bool is_redefined(struct meta *m, const struct table *t)
{
	const struct meta_table *now = meta_table_by_id(m, t->id);
	return now && now->definition != data_get_int(t->guard, "definition", 0);
}

static int table_read(struct table *t, const struct sql_statement *st)
{
	t->name = st->name;
	if (sql_session_resolve(t->s, st->db, &t->db, t->err) < 0 ||
	    sql_check_materialized(t->s->server, t->db, t->name, false, t->err) < 0)
		return t->err->code;
	_cleanup_meta_rdunlock_ struct meta *m = t->s->server->meta;
	meta_rdlock(m);
	const struct meta_table *now = sql_show_find(t->s, t->db, t->name, t->err);
	if (!now)
		return t->err->code;
	if (now->view)
		return err_set(t->err, SQL_ERR(1347), "'%s.%s' is not BASE TABLE", t->db, t->name);
	const struct meta_table *staging = meta_staging(m, now);
	t->definition = definition_of(now);
	t->staged = staging ? definition_of(staging) : NULL;
	t->fits = meta_staging_fits(now, staging);
	t->places = sql_places_of(now);
	t->id = now->id;
	t->version = now->version;
	t->schema = now->schema;
	t->numbered = meta_auto_column(now) != NULL;
	t->guard = meta_guard(now->id, now->definition);
	return sql_binding_table(t->s->binding, now, t->err);
}

static int drop(const struct table *t, const char *name, struct err *err)
{
	return sql_session_submit(
		t->s, META_DROP_TABLE,
		json_pack("{s:s, s:s, s:b}", "db", t->db, "name", name, "if_exists", 1), err);
}

/* Creates t->definition under a hidden name, without the properties that add or drop partitions.
 * beside: on the table's own backends, unless it lacks replicas. */
static int create_hidden(const struct table *t, const char *name, bool beside)
{
	json_t *properties = json_copy(json_object_get(t->definition, "properties"));
	_cleanup_json_ json_t *keys = data_keys(properties);
	DATA_EACH(key, keys)
		if (str_starts(data_str(key), "partition_") ||
		    str_starts(data_str(key), "dynamic_partition."))
			(void)json_object_del(properties, json_string_value(key));
	DATA_EACH(column, json_object_get(t->definition, "columns"))
		(void)json_object_del(column, "past");
	json_object_update_new(t->definition,
	                       json_pack("{s:s, s:b, s:o}", "name", name, "if_not_exists", 1,
	                                 "properties", properties));
	DATA_EACH(replicas, t->places)
		beside &= (int64_t)json_array_size(replicas) >=
		          data_get_int(t->definition, "replication_num", 1);
	json_object_set(t->definition, "replicas", t->places);
	return beside ? sql_session_submit(t->s, META_CREATE_TABLE, json_incref(t->definition),
	                                   t->err)
	              : sql_create_placed(t->s, t->definition, t->err);
}

int sql_staging_resolve(struct sql_session *s, struct sql_statement *st, struct err *err)
{
	if (!st->temporary || st->kind == SQL_STATEMENT_CREATE_TABLE ||
	    st->kind == SQL_STATEMENT_DROP_TABLE || st->kind == SQL_STATEMENT_EXPLAIN)
		return 0;
	_cleanup_(table_clear) struct table t = { .s = s, .err = err };
	if (table_read(&t, st) < 0)
		return err->code;
	if (json_array_clear(data_get(t.definition, "partitions.list")) < 0)
		return err_set(err, SQL_ERR(1747), "Table %s.%s is not partitioned", t.db, t.name);
	if (t.numbered)
		return err_set(err, SQL_ERR(1235),
		               "Temporary partitions are not supported with AUTO_INCREMENT; use "
		               "INSERT OVERWRITE");
	(void)json_object_del(t.definition, "policies"); /* the table's own apply */
	autofree char *name = meta_staging_name(t.id);
	if (!data_get(t.staged, "partitions.list.0") && !t.fits &&
	    ((t.staged && drop(&t, name, err) < 0) || create_hidden(&t, name, true) < 0))
		return err->code;
	st->alias = st->alias ? st->alias : xstrdup(st->name);
	free(st->name);
	st->name = TAKE_PTR(name);
	s->changes_table = s->changes_table ? st->name : NULL;
	return 0;
}

/* The ALTER privilege covers reading the table. */
static int copy(const struct table *t, const char *to)
{
	uint64_t rows = 0;
	t->s->changes_db = t->db;
	t->s->changes_table = t->name;
	const struct sql_insert in = { .db = t->db, .table = to };
	const struct sql_query_context cx = sql_session_write_context(t->s);
	int rc = sql_copy_rows(&cx, &in, t->name, &rows, t->err);
	t->s->changes_table = NULL;
	return rc;
}

/* Builds t->definition from the table's rows, then switches to it atomically. */
static int rewrite(const struct table *t)
{
	struct meta *m = t->s->server->meta;
	autofree char *name = sql_temporary_name(t->s, sql_session_context(t->s).query_id);
	int rc = create_hidden(t, name, false);
	if (rc == 0)
		rc = copy(t, name);
	meta_rdlock(m);
	/* The copy fails for rows of a partition that is newer than its definition. */
	if ((rc == 0 || sql_retry_may_blame_data(rc, t->err)) && is_redefined(m, t))
		rc = meta_txn_conflict(t->db, t->name, t->err);
	if (rc == 0 && meta_is_being_loaded(m, t->id))
		rc = err_set(t->err, SQL_ERR(1213),
		             "Table %s.%s has an open transaction; pause its loads and try again",
		             t->db, t->name);
	meta_rdunlock(m);
	if (rc == 0)
		rc = sql_session_submit(t->s, META_REPLACE_TABLE,
		                        json_pack("{s:s, s:s, s:s, s:I, s:I, s:I, s:O}", "db",
		                                  t->db, "name", t->name, "by", name, "id", t->id,
		                                  "version", t->version, "schema", t->schema,
		                                  "guard", t->guard),
		                        t->err);
	if (rc < 0)
		(void)drop(t, name, &(struct err)ERR_INIT);
	sql_binding_forget(t->s->binding, t->db, name);
	return rc;
}

static json_t *named(const json_t *list, const json_t *name)
{
	DATA_EACH(item, list)
		if (str_caseeqs(data_str(name), data_text(item, "name")))
			return item;
	return NULL;
}

static int redistribute(const struct table *t, json_t *change)
{
	json_t *names = json_object_get(change, "distribution");
	bool keyed = !data_is(t->definition, "keys_type", "DUPLICATE");
	if (*data_text(t->definition, "properties.colocate_with"))
		return err_set(t->err, SQL_ERR(1064),
		               "Cannot change the distribution of colocated table '%s'", t->name);
	if (data_get(t->staged, "partitions.list.0"))
		return err_set(t->err, SQL_ERR(1064),
		               "Cannot change the distribution of table '%s' while it has "
		               "temporary partitions",
		               t->name);
	if (keyed && !json_array_size(names))
		return err_set(t->err, SQL_ERR(1064),
		               "Only a Duplicate Key table can be distributed randomly");
	DATA_EACH(name, names) {
		const json_t *column = named(json_object_get(t->definition, "columns"), name);
		if (!column || (keyed && !data_get_bool(column, "key", false)))
			return err_set(t->err, SQL_ERR(1064), "Distribution column '%.200s' %s",
			               json_string_value(name),
			               column ? "is not a key column" : "does not exist");
		json_array_set(names, name_at, json_object_get(column, "name"));
	}
	json_object_update(t->definition, change);
	return rewrite(t);
}

static int rename_partition(const struct table *t, json_t *from, json_t *to)
{
	return sql_session_submit(t->s, META_RENAME_PARTITION,
	                          json_pack("{s:s, s:s, s:O, s:O}", "db", t->db, "name", t->name,
	                                    "partition", from, "to", to),
	                          t->err);
}

/* == REPLACE PARTITION ======================================================================================= */
static int choose(const struct table *t, const json_t *definition, const json_t *names,
                  json_t *chosen)
{
	DATA_EACH(name, names)
		if (named(chosen, name) ||
		    json_array_append(chosen,
		                      named(data_get(definition, "partitions.list"), name)) < 0)
			return err_set(t->err, SQL_ERR(1735),
			               "Unknown or repeated partition '%.200s' in table '%s'",
			               json_string_value(name), t->name);
	return 0;
}

static void toggle(json_t *set, const json_t *value, const char *absent)
{
	autofree char *key = value ? data_json_text(value) : xstrdup(absent);
	if (json_object_del(set, key) < 0)
		json_object_set_new(set, key, json_true());
}

/* Disjoint partitions cover the same values if their list values, or the bounds that no neighbor shares, are the same. */
static json_t *coverage(const json_t *partitions)
{
	json_t *set = json_object();
	DATA_EACH(p, partitions) {
		DATA_EACH(tuple, data_get(p, "values.in"))
			toggle(set, tuple, "");
		if (data_get(p, "values.in"))
			continue;
		toggle(set, data_get(p, "values.from"), "min");
		toggle(set, data_get(p, "values.to"), "max");
	}
	return set;
}

/* Gives the rowsets of the temporary partitions new ids, and adds those and the version to the command.
 * Returns [{tablet, source, rowsets}…]. */
static json_t *plan_links(const struct table *t, json_t *command)
{
	_cleanup_meta_rdunlock_ struct meta *m = t->s->server->meta;
	meta_rdlock(m);
	const struct meta_table *own = meta_table_by_id(m, t->id),
				*staging = own ? meta_staging(m, own) : NULL;
	if (!staging || !meta_staging_fits(own, staging))
		return NULL;
	_cleanup_json_ json_t *partitions =
		meta_partitions_detached(staging, json_object_get(command, "with"));
	json_t *tablets = json_array(), *links = json_object(), *partition;
	const char *key;
	for (size_t i = 0; i < own->n_tablets; i++)
		json_array_append_new(tablets,
		                      json_pack("{s:I, s:I, s:[]}", "tablet",
		                                (json_int_t)own->tablets[i].id, "source",
		                                (json_int_t)staging->tablets[i].id, "rowsets"));
	json_object_foreach(partitions, key, partition)
	{
		DATA_EACH(rowset, json_object_get(partition, "rowsets")) {
			char id[SQL_QUERY_ID];
			fd_random_hex(id, sizeof(id) / 2);
			if (rpc_is_segment(data_text(rowset, "id")))
				rpc_mark_segment(id);
			json_object_set_new(links, data_text(rowset, "id"), json_string(id));
			json_object_set(rowset, "source_id", json_object_get(rowset, "id"));
			json_object_set_new(rowset, "id", json_string(id));
			size_t bucket =
				(size_t)(data_get_int(rowset, "tablet", 0) - staging->tablets->id);
			json_array_append(data_get(json_array_get(tablets, bucket), "rowsets"),
			                  rowset);
		}
	}
	json_object_update_new(command, json_pack("{s:o, s:I}", "links", links, "version",
	                                          (json_int_t)staging->version));
	return tablets;
}

/* The transaction keeps the links from garbage collection, and delays tablet moves, until the command ends it. */
static int link_and_replace(const struct table *t, json_t *command)
{
	struct sql_server *server = t->s->server;
	_cleanup_meta_txn_ struct meta_txn_begun txn = { 0 };
	const struct meta_txn_request rq = {
		.db = t->db,
		.table = t->name,
		.user = t->s->user,
		.timeout_ms = sql_session_write_context(t->s).query_timeout_ms,
		.resolve = cluster_resolve,
		.resolve_arg = server->cluster,
		.s3_json = server->s3_json,
		.s3_path = server->s3_path
	};
	int rc = meta_txn_begin(server->meta, &rq, &txn, t->err);
	if (rc < 0)
		return rc;
	_cleanup_json_ json_t *tablets = plan_links(t, command);
	DATA_EACH(one, tablets)
		if (rc == 0 && data_get(one, "rowsets.0"))
			rc = cluster_link_rowsets(server->cluster, data_get_int(one, "tablet", 0),
			                          data_get_int(one, "source", 0),
			                          json_object_get(one, "rowsets"), t->err);
	json_object_set_new(command, "txn", json_integer(txn.txn));
	if (rc == 0)
		rc = sql_binding_submit(t->s->binding, server->meta, META_REPLACE_PARTITIONS,
		                        json_incref(command), true, t->err);
	if (rc < 0)
		(void)meta_txn_abort(server->meta, txn.txn, t->err->msg, &(struct err)ERR_INIT);
	meta_txn_disown(server->meta, txn.txn);
	return rc;
}

static int flag(const struct table *t, json_t *properties, const char *name, bool *value)
{
	const struct str text = str_of(data_get_str(properties, name));
	if (text.len && !str_caseeqs(text, "true") && !str_caseeqs(text, "false"))
		return err_set(t->err, SQL_ERR(1064), "Property '%s' must be true or false", name);
	*value = text.len ? str_caseeqs(text, "true") : *value;
	(void)json_object_del(properties, name);
	return 0;
}

static int replace_partitions(const struct table *t, const json_t *change)
{
	const json_t *names = json_object_get(change, "replace"),
		     *with = json_object_get(change, "with");
	_cleanup_json_ json_t *old = json_array(), *new = json_array(),
			      *properties = json_deep_copy(json_object_get(change, "properties"));
	bool strict = true, renames = false, same = json_array_size(names) == json_array_size(with);
	if (choose(t, t->definition, names, old) < 0 || choose(t, t->staged, with, new) < 0 ||
	    flag(t, properties, "strict_range", &strict) < 0 ||
	    flag(t, properties, "use_temp_partition_name", &renames) < 0)
		return t->err->code;
	if (json_object_size(properties))
		return err_set(t->err, SQL_ERR(1064),
		               "REPLACE PARTITION takes only the properties strict_range and "
		               "use_temp_partition_name");
	_cleanup_json_ json_t *before = coverage(old), *after = coverage(new);
	if (strict && !json_equal(before, after))
		return err_set(t->err, SQL_ERR(1064),
		               "The temporary partitions do not cover the same values; set "
		               "'strict_range' = 'false' to allow that");
	_cleanup_json_ json_t *command =
		json_pack("{s:s, s:s, s:O, s:O, s:b}", "db", t->db, "name", t->name, "replace",
	                  names, "with", with, "rename", renames || !same);
	return link_and_replace(t, command);
}

static int reorganize(struct sql_session *s, const struct sql_statement *st, struct err *err)
{
	_cleanup_(table_clear) struct table t = { .s = s, .err = err };
	json_t *change = st->payload;
	if (table_read(&t, st) < 0)
		return err->code;
	if (json_object_get(change, "distribution"))
		return redistribute(&t, change);
	if (json_object_get(change, "to"))
		return rename_partition(&t, json_object_get(change, "partition"),
		                        json_object_get(change, "to"));
	return replace_partitions(&t, change);
}

int sql_run_reorganize(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                       struct err *err)
{
	struct sql_retry retry = { .scope = SQL_RETRY_REORGANIZE, .history = &s->binding->history };
	int rc;
	do
		rc = reorganize(s, st, err);
	while (sql_retry_again(&retry, sql_retry_cause(rc, s->binding, err)));
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}

static bool has_scheduled_tasks(struct meta *m, const char *db)
{
	_cleanup_json_ json_t *tasks = meta_definitions(m, META_TASK);
	DATA_EACH(task, tasks)
		if (data_is(task, "is.db", db) && data_get(task, "is.schedule"))
			return true;
	return false;
}

int sql_run_rename_database(struct sql_session *s, const struct sql_statement *st,
                            struct sql_sink *sink, struct err *err)
{
	if (sql_refuse_system(st->name, err) < 0 || sql_refuse_system(st->other, err) < 0 ||
	    sql_session_submit(s, META_RENAME_DATABASE,
	                       json_pack("{s:s, s:s}", "name", st->name, "to", st->other), err) < 0)
		return err->code;
	/* Not an error, because another database may be about to take the name. */
	if (has_scheduled_tasks(s->server->meta, st->name))
		sql_warn(s, 1105,
		         "Scheduled tasks still use the database name '%s'; drop them and submit "
		         "them again",
		         st->name);
	if (strcmp(s->db, st->name) == 0)
		(void)snprintf(s->db, sizeof(s->db), "%s", st->other);
	return sink->ok(sink, 0, NULL, err);
}
