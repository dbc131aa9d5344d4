#include "engine/catalog/lake/iceberg_alter.h"

#include <sys/param.h>

#include "engine/catalog/lake/iceberg_conflict.h"
#include "engine/catalog/lake/iceberg_evolve.h"
#include "engine/catalog/lake/iceberg_types.h"
#include "engine/catalog/lake/lake_priv.h"

enum { STEPS_MAX = 1000 };

static int check_iceberg(const struct lake_table *t)
{
	return t->metadata && !t->rows
	               ? 0
	               : err_set(t->m->err, -ENOTSUP, "ALTER TABLE requires an Iceberg table");
}

static json_t *current_schema(const json_t *metadata)
{
	json_t *schema = lake_current(metadata, "schemas", "schema-id", "current-schema-id");
	return schema ? schema : json_object_get(metadata, "schema");
}

/* Catalogs spell types in their own way, so FIELDs are compared. */
static bool is_same_schema(const json_t *a, const json_t *b)
{
	_cleanup_json_ json_t *of_a = lake_schema_fields(NULL, a),
			      *of_b = lake_schema_fields(NULL, b);
	const json_t *keys_a = json_object_get(a, "identifier-field-ids"),
		     *keys_b = json_object_get(b, "identifier-field-ids");
	return json_equal(of_a, of_b) && (json_equal(keys_a, keys_b) ||
	                                  json_array_size(keys_a) + json_array_size(keys_b) == 0);
}

/* == one attempt ============================================================================================= */
/* The checks of columns have read the specs and the sort order too. */
static void require_definition(const struct lake_evolution *e, json_t *change)
{
	static const char *const asserted[][3] = {
		{ "assert-current-schema-id", "current-schema-id", "current-schema-id" },
		{ "assert-last-assigned-field-id", "last-assigned-field-id", "last-column-id" },
		{ "assert-last-assigned-partition-id", "last-assigned-partition-id",
		  "last-partition-id" },
		{ "assert-default-spec-id", "default-spec-id", "default-spec-id" },
		{ "assert-default-sort-order-id", "default-sort-order-id",
		  "default-sort-order-id" },
	};
	for (size_t i = 0; i < ARRAY_LEN(asserted); i++)
		lake_request_require(change, asserted[i][0], asserted[i][1],
		                     json_object_get(e->t->metadata, asserted[i][2]));
	if (e->read_snapshot)
		lake_request_require_ref(change, "main",
		                         json_object_get(e->t->snapshot, "snapshot-id"));
}

/* Returns the `columns` of a CHANGE. A column is followed by its ID, so a new one inherits nothing from a dropped one of the same name. */
static json_t *changed_columns(const json_t *metadata, const json_t *fields)
{
	_cleanup_json_ json_t *before = lake_schema_fields(NULL, current_schema(metadata)),
			      *were = lake_hive_columns(before);
	json_t *columns = lake_hive_columns(fields);
	DATA_EACH(field, fields)
		DATA_EACH(old, before)
			if (data_get_int(old, "id", -1) == data_get_int(field, "id", 0))
				json_object_update_new(
					json_array_get(columns, field_at),
					json_pack("{s:O, s:b}", "was", json_array_get(were, old_at),
				                  "required",
				                  data_get_bool(field, "required", false)));
	return columns;
}

/* A REST catalog does not add a schema that the table has had before, so that one becomes the current one again. */
static int change_schema(const struct lake_evolution *e, json_t *next, json_t *change)
{
	_cleanup_json_ json_t *fields = lake_schema_fields(NULL, e->schema);
	json_int_t id = -1, highest = 0;
	if (!json_array_size(fields))
		return err_set(e->t->m->err, -EINVAL, "cannot drop all its columns");
	DATA_EACH(schema, json_object_get(next, "schemas")) {
		highest = MAX(highest, data_get_int(schema, "schema-id", 0));
		if (json_array_size(field_kids(schema)) == json_array_size(fields) &&
		    is_same_schema(schema, e->schema))
			id = data_get_int(schema, "schema-id", 0);
	}
	if (id < 0) {
		json_object_set_new(e->schema, "schema-id", json_integer(highest + 1));
		json_object_set_new(next, "last-column-id", json_integer(e->last_id));
		lake_add_to(next, "schemas", json_incref(e->schema));
		lake_request_update(change,
		                    json_pack("{s:s, s:O, s:i}", "action", "add-schema", "schema",
		                              e->schema, "last-column-id", e->last_id));
	}
	json_object_set_new(next, "current-schema-id", json_integer(id < 0 ? highest + 1 : id));
	/* In this update, -1 is the schema that was just added. */
	lake_request_update(
		change, json_pack("{s:s, s:I}", "action", "set-current-schema", "schema-id", id));
	require_definition(e, change);
	return json_object_set_new(change, "columns", changed_columns(e->t->metadata, fields));
}

/* A REST catalog does not add an order that the table has had before either. */
static int change_order(const struct lake_evolution *e, json_t *next, json_t *change)
{
	_cleanup_json_ json_t *fields = NULL;
	json_int_t id = -1, highest = 0;
	if (lake_sort_fields(e->schema, e->order, &fields, e->t->m->err) < 0)
		return e->t->m->err->code;
	DATA_EACH(order, json_object_get(next, "sort-orders")) {
		highest = MAX(highest, data_get_int(order, "order-id", 0));
		id = json_equal(field_kids(order), fields) ? data_get_int(order, "order-id", 0)
		                                           : id;
	}
	if (id == data_get_int(next, "default-sort-order-id", 0))
		return 0;
	if (id < 0) {
		json_t *order = json_pack("{s:I, s:O}", "order-id", highest + 1, "fields", fields);
		lake_request_update(change, json_pack("{s:s, s:O}", "action", "add-sort-order",
		                                      "sort-order", order));
		lake_add_to(next, "sort-orders", order);
	}
	lake_request_update(change, json_pack("{s:s, s:I}", "action", "set-default-sort-order",
	                                      "sort-order-id", id));
	require_definition(e, change);
	return json_object_set_new(next, "default-sort-order-id",
	                           json_integer(id < 0 ? highest + 1 : id));
}

/* The properties that differ, with null for those that are gone. */
static json_t *differences(json_t *before, json_t *after)
{
	json_t *different = json_object(), *value = NULL;
	const char *key = NULL;
	json_object_foreach(before, key, value)
	{
		if (!json_object_get(after, key))
			json_object_set_new(different, key, json_null());
	}
	json_object_foreach(after, key, value)
	{
		if (!json_equal(value, json_object_get(before, key)))
			json_object_set(different, key, value);
	}
	return different;
}

static void change_properties(json_t *different, json_t *change)
{
	_cleanup_json_ json_t *set = json_object(), *removed = json_array();
	const char *key = NULL;
	json_t *value = NULL;
	json_object_foreach(different, key, value)
	{
		if (json_is_null(value))
			json_array_append_new(removed, json_string(key));
		else
			json_object_set(set, key, value);
	}
	if (json_object_size(set))
		lake_request_update(change, json_pack("{s:s, s:O}", "action", "set-properties",
		                                      "updates", set));
	if (json_array_size(removed))
		lake_request_update(change, json_pack("{s:s, s:O}", "action", "remove-properties",
		                                      "removals", removed));
}

static int apply_steps(struct lake_evolution *e, const json_t *steps)
{
	_cleanup_json_ json_t *readable = lake_schema_fields(NULL, e->schema);
	int rc = 0;
	DATA_EACH(step, steps) {
		if (json_object_get(step, "order"))
			e->order = json_object_get(step, "order");
		else if (data_is(step, "do", "set"))
			rc = lake_evolve_properties(e, json_object_get(step, "properties"));
		else if (data_get_int(e->t->metadata, "format-version", 0) != 2 || !readable)
			rc = err_set(e->t->m->err, -ENOTSUP,
			             "columns can be changed only in tables of format version 2");
		else
			rc = lake_evolve_column(e, step);
		if (rc < 0)
			break;
	}
	return rc;
}

/* Unless the attempt fails before the commit, *ret_sent becomes {base (the ID of the changed schema), schema?, properties (differences), order?}. */
static int try_alter(const struct lake_table *t, const json_t *table, const json_t *steps,
                     const json_t *pinned, json_t **ret_sent)
{
	struct lake_table now = *t;
	now.metadata = json_object_get(table, "metadata");
	now.snapshot =
		lake_current(now.metadata, "snapshots", "snapshot-id", "current-snapshot-id");
	_cleanup_json_ json_t *next = json_copy(json_object_get(table, "metadata")),
			      *change = lake_request_new(next),
			      *schema = json_deep_copy(current_schema(next)),
			      *properties = json_object();
	json_object_update(properties, json_object_get(next, "properties"));
	struct lake_evolution e = {
		.t = &now,
		.pinned = pinned,
		.schema = schema,
		.properties = properties,
		.last_id = (int)MIN(MAX(data_get_int(next, "last-column-id", 0), 0), INT32_MAX)
	};
	if (data_get_int(next, "format-version", 0) !=
	    data_get_int(t->metadata, "format-version", 0))
		return err_set(t->m->err, -ENOTSUP,
		               "its format version changed during the statement");
	if (apply_steps(&e, steps) < 0)
		return t->m->err->code;
	const bool reshaped = !is_same_schema(schema, current_schema(next));
	if ((reshaped && change_schema(&e, next, change) < 0) ||
	    (e.order && change_order(&e, next, change) < 0))
		return t->m->err->code;
	_cleanup_json_ json_t *different =
		differences(json_object_get(next, "properties"), properties);
	change_properties(different, change);
	json_object_set(next, "properties", properties);
	if (!data_get(change, "updates.0"))
		return 0;
	*ret_sent = json_pack("{s:I, s:O*, s:O, s:O*}", "base",
	                      (json_int_t)data_get_int(now.metadata, "current-schema-id", 0),
	                      "schema", reshaped ? schema : NULL, "properties", different, "order",
	                      e.order ? json_object_get(next, "default-sort-order-id") : NULL);
	return lake_publish(&now, table, next, TAKE_PTR(change), lake_commit_time(next));
}

/* == attempts ================================================================================================ */
static bool is_applied(const json_t *metadata, const json_t *sent)
{
	const json_t *schema = json_object_get(sent, "schema");
	const char *key = NULL;
	json_t *value = NULL;
	json_object_foreach(json_object_get(sent, "properties"), key, value)
	{
		const json_t *stored =
			json_object_get(json_object_get(metadata, "properties"), key);
		if (!json_equal(value, stored ? stored : json_null()))
			return false;
	}
	const json_t *order = json_object_get(sent, "order");
	if (order && !json_equal(order, json_object_get(metadata, "default-sort-order-id")))
		return false;
	return !schema || is_same_schema(schema, current_schema(metadata));
}

/* Returns whether a retry is safe, because it cannot apply the steps twice. Setting properties again does no harm. */
static bool is_repeatable(const json_t *metadata, const json_t *sent)
{
	return !json_object_get(sent, "schema") ||
	       data_get_int(metadata, "current-schema-id", 0) == data_get_int(sent, "base", 0);
}

/* After any failure the table shows whether the commit has happened: even a conflict may be that of a repeated request with itself. */
static int commit(const struct lake_table *t, const json_t *steps, const json_t *pinned)
{
	_cleanup_json_ json_t *sent = NULL;
	struct err *err = t->m->err, last = ERR_INIT;
	for (unsigned attempt = 0, unknown = 0;; attempt++) {
		_cleanup_json_ json_t *table = NULL;
		t->m->wait.by = deadline_in(LAKE_REQUEST_MS);
		int rc = lake_reload(t, &table);
		const json_t *metadata = json_object_get(table, "metadata");
		if (rc == 0 && sent && is_applied(metadata, sent))
			return 0;
		if (rc == 0 && (attempt == LAKE_COMMIT_TRIES || unknown > 1 ||
		                (unknown && !is_repeatable(metadata, sent))))
			rc = err_set(err, -EBUSY, "%s", last.msg);
		json_decref(TAKE_PTR(sent));
		if (rc == 0)
			rc = try_alter(t, table, steps, pinned, &sent);
		if (rc < 0 && !sent && unknown)
			return err_set(err, -EINPROGRESS,
			               "it is not known whether the change was committed: %s",
			               err->msg);
		if (rc == 0 || !sent || (!unknown && lake_commit_is_refused(rc)))
			return rc;
		last = *err;
		unknown += rc != -EEXIST;
		lake_commit_pause(attempt);
	}
}

int lake_alter(struct lake_table *t, const json_t *steps, const json_t *pinned)
{
	if (json_array_size(steps) > STEPS_MAX)
		return err_set(t->m->err, -E2BIG, "one ALTER TABLE can have at most %d changes",
		               STEPS_MAX);
	if (check_iceberg(t) < 0 || lake_take_write_keys(t) < 0)
		return t->m->err->code;
	const int rc = commit(t, steps, pinned);
	lake_forget(t->lake, t->id);
	lake_expire_aliases(t->lake, t->item);
	return rc;
}

/* == RENAME ================================================================================================== */
int lake_check_rename(struct lake_table *t, const char *to)
{
	_cleanup_json_ json_t *there = NULL;
	struct metastore *m = t->m;
	if (check_iceberg(t) < 0 || lake_check_name(to, m->err) < 0)
		return m->err->code;
	/* A metastore would store another name, which would not have the table's policies. */
	for (const char *c = to; *c; c++)
		if ((unsigned char)*c <= ' ' || (unsigned char)*c >= 0x80)
			return err_set(m->err, -EINVAL,
			               "its new name must be ASCII, without spaces");
	if (!m->kind->rename)
		return err_set(
			m->err, -ENOTSUP,
			"a folder catalog cannot rename a table, whose name is its directory");
	if (json_object_get(t->is, "link"))
		return err_set(m->err, -ENOTSUP,
		               "cannot rename a table through a resource link or another spelling; "
		               "use its own name");
	const int rc = m->kind->table(m, data_text(t->is, "db"), to, &there);
	if (rc == 0)
		return err_set(m->err, -EEXIST, "table '%.200s' already exists", to);
	return rc == -ENOENT ? 0 : rc;
}

/* After a lost answer, the UUID shows which name the table has. */
static int resolve_doubt(const struct lake_table *t, const char *to)
{
	_cleanup_json_ json_t *found = NULL;
	const struct err failure = *t->m->err;
	t->m->wait.by = deadline_in(LAKE_REQUEST_MS);
	if (lake_load(t->m, data_text(t->is, "db"), to, &found) == 0 &&
	    data_is(found, "metadata.table-uuid", data_text(t->metadata, "table-uuid")))
		return 0;
	if (failure.code == -ENOENT || failure.code == -EEXIST)
		return (*t->m->err = failure).code;
	return err_set(t->m->err, -EINPROGRESS, "it is not known whether it was renamed: %s",
	               failure.msg);
}

int lake_rename(struct lake_table *t, const char *to, bool only_unchanged)
{
	int rc = lake_reserve_location(t);
	if (rc < 0)
		return rc;
	for (unsigned attempt = 0;; attempt++) {
		_cleanup_json_ json_t *table = NULL;
		rc = lake_reload(t, &table);
		if (rc == 0 && only_unchanged &&
		    !data_is(table, "metadata_location", data_text(t->is, "metadata_location")))
			rc = lake_conflict(t, "changed it while its rows were checked");
		if (rc != 0)
			break;
		rc = t->m->kind->rename(t->m, table, to);
		if (rc == -ECANCELED ||
		    (rc < 0 && rc != -EINPROGRESS && !lake_commit_is_refused(rc)))
			rc = resolve_doubt(t, to);
		if (rc != -EBUSY || attempt == LAKE_COMMIT_TRIES)
			break;
		lake_commit_pause(attempt);
	}
	lake_forget(t->lake, t->id);
	lake_expire_aliases(t->lake, t->item);
	return rc;
}
