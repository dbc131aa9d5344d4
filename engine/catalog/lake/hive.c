/* Hive tables: lists the files of the partitions that a query needs. */
#include "engine/catalog/lake/hive_locations.h"
#include "engine/catalog/lake/lake_priv.h"

enum { ROW_BYTES = 50 };

#define READ_RESTORED "read_restored_glacier_objects"

static bool is_set(const struct lake_table *t, const char *parameter)
{
	return str_caseeqs(
		data_str(json_object_get(json_object_get(t->is, "parameters"), parameter)), "true");
}

static bool is_provided_by(const struct lake_table *t, const char *format)
{
	static const char *const places[] = { "parameters.spark\\.sql\\.sources\\.provider",
		                              "parameters.table_type", "parameters.classification",
		                              "parameters.storage_handler", "storage.input" };
	for (size_t i = 0; i < ARRAY_LEN(places); i++)
		if (strcasestr(data_text(t->is, places[i]), format))
			return true;
	return false;
}

/* Their folders hold files that are no rows of the table, or not all. */
static const char *unreadable(const struct lake_table *t)
{
	if (is_set(t, "transactional"))
		return "a transactional (ACID) Hive table";
	if (is_provided_by(t, "delta"))
		return "a Delta Lake table";
	if (is_provided_by(t, "hudi") || is_provided_by(t, "hoodie"))
		return "a Hudi table";
	if (*data_text(t->is, "parameters.storage_handler"))
		return "a table with the property storage_handler";
	return NULL;
}

static int add_columns(struct lake_table *t, const char *list, bool partition)
{
	DATA_EACH(column, json_object_get(t->is, list)) {
		if (field_by_name(t->fields, data_text(column, "name")))
			return err_set(t->m->err, -EBADMSG, "it has the column %s twice",
			               data_text(column, "name"));
		json_t *field = field_declared(str_of(data_text(column, "name")),
		                               data_text(column, "type"));
		json_object_update_new(field,
		                       json_pack("{s:I, s:b, s:s*}", "at", (json_int_t)column_at,
		                                 "partition", partition, "doc",
		                                 data_get_str(column, "doc")));
		json_array_append_new(t->fields, field);
	}
	return 0;
}

/* Unless a property decides, Athena and StarRocks read ORC by position, Hive and Spark by name. Roost tries the name first. */
static void choose_access(struct lake_table *t)
{
	const json_t *storage = json_object_get(t->is, "storage");
	bool orc = strstr(data_text(storage, "serde"), "OrcSerde");
	struct str by_index = lake_hive_option(
		t, storage, orc ? "orc.column.index.access" : "parquet.column.index.access");
	if (orc && !by_index.p)
		by_index = lake_hive_option(t, storage, "orc.force.positional.evolution");
	t->names = orc && !by_index.p ? json_array() : NULL;
	DATA_EACH(field, t->fields) {
		field_mark(field, "positional", by_index.p && str_caseeqs(by_index, "true"));
		json_array_append(t->names, json_object_get(field, "name"));
	}
}

static void warn_of_overrides(struct lake_table *t)
{
	const char *name = NULL;
	json_t *value = NULL;
	json_object_foreach(data_get(t->is, "storage.parameters"), name, value)
	{
		const json_t *of_table =
			json_object_get(json_object_get(t->is, "parameters"), name);
		if (of_table && !json_equal(of_table, value))
			json_array_append_new(t->warnings,
			                      json_sprintf("its property %s has one value for the "
			                                   "table and another for the SerDe",
			                                   name));
	}
}

int lake_hive_open(struct lake_table *t)
{
	if (unreadable(t))
		return err_set(t->m->err, -ENOTSUP, "%s is not supported", unreadable(t));
	t->fields = json_object_get(t->is, "fields")
	                    ? json_deep_copy(json_object_get(t->is, "fields"))
	                    : json_array();
	int rc = add_columns(t, "columns", false);
	if (rc == 0 && !json_array_size(t->fields))
		return err_set(t->m->err, -ENOTSUP, "the metastore knows none of its columns");
	if (rc == 0)
		rc = add_columns(t, "partition_columns", true);
	warn_of_overrides(t);
	choose_access(t);
	return rc;
}

/* == partitions ============================================================================================== */
static int list_files(struct metastore *m, const json_t *job, struct lake_item *to)
{
	to->json = json_array();
	if (json_object_get(job, "root"))
		return metastore_check_plain(m, data_text(job, "root"));
	return lake_list_job(m, job, to->json);
}

/* Each folder with files is a partition, which has them. */
static int discover(struct metastore *m, const json_t *table, json_t *list)
{
	_cleanup_json_ json_t *files = json_deep_copy(json_object_get(table, "files"));
	json_t *last = NULL;
	const struct lake_location at = {
		data_text(table, "storage.location"),
		json_array_size(json_object_get(table, "partition_columns")), .may_be_file = true
	};
	int rc = files ? 0 : lake_list_location(m, at, files = json_array());
	DATA_EACH(file, files) {
		_cleanup_json_ json_t *values = metastore_values_in(
			table, str_of(data_text(file, "path") + data_get_int(file, "at", 0)));
		if (!json_equal(values, json_object_get(last, "values")))
			json_array_append_new(
				list,
				last = json_pack("{s:O, s:O, s:[]}", "values", values, "storage",
			                         json_object_get(table, "storage"), "files"));
		json_array_append(json_object_get(last, "files"), file);
	}
	return rc;
}

static int list_partitions(struct metastore *m, const json_t *job, struct lake_item *to)
{
	const json_t *table = json_object_get(job, "table"), *of = json_object_get(job, "of");
	to->json = json_array();
	if (json_is_null(of))
		return discover(m, table, to->json);
	if (!data_get_str(of, "0"))
		return m->kind->locate(m, table, of, to->json);
	int rc = -EINVAL;
	for (size_t i = 0; rc == -EINVAL && i < json_array_size(of); i++) {
		json_array_clear(to->json);
		rc = m->kind->partitions(m, table, data_str(json_array_get(of, i)).p, to->json);
	}
	return rc;
}

static int list(struct metastore *m, const json_t *job, struct lake_item *to)
{
	to->job = json_copy((json_t *)(uintptr_t)job);
	return (json_object_get(job, "of") ? list_partitions : list_files)(m, job, to);
}

int lake_hive_list(const struct lake_table *t, json_t *jobs, lake_items *ret)
{
	DATA_EACH(job, jobs) {
		json_object_set_new(
			job, "key",
			json_sprintf("%lld %s", (long long)t->version, data_text(job, "name")));
		json_object_set_new(job, "version", json_integer(t->version));
		if (json_object_get(job, "of"))
			json_object_set(job, "table", t->item->json);
	}
	return lake_get_all(t, jobs, list, ret);
}

/* of (stolen): filters; partitions that lack their storage; or null, for those that folders tell. */
static int get_partitions(const struct lake_table *t, json_t *of, json_t **ret)
{
	_cleanup_lake_items_ lake_items items = { 0 };
	autofree char *text = data_json_text(of);
	_cleanup_json_ json_t *jobs = json_pack("[{s:s, s:o}]", "name", text, "of", of);
	int rc = lake_hive_list(t, jobs, &items);
	if (rc == 0)
		*ret = json_incref(items.v[0]->json);
	return rc;
}

static int needed_partitions(const struct lake_table *t, const struct lake_wanted *w, json_t **ret,
                             bool *ret_partial)
{
	_cleanup_json_ json_t *all = NULL, *left = json_array();
	bool by_directories =
		data_get_bool(t->is, "discover", false) || !data_get(t->is, "partition_columns.0");
	int rc = !by_directories && is_set(t, "projection.enabled")
	                 ? lake_hive_project(t, &w->test, all = json_array())
	                 : get_partitions(
				   t, by_directories ? json_null() : lake_hive_filters(t, &w->test),
				   &all);
	if (rc < 0)
		return rc;
	DATA_EACH(p, all)
		if (lake_hive_may_pass(t, &w->test, json_object_get(p, "values")))
			json_array_append(left, p);
	json_t *chosen = w->choose && json_array_size(left) > 1 ? w->choose(w->arg, left) : NULL;
	chosen = chosen ? chosen : TAKE_PTR(left);
	*ret_partial = lake_batch_pays(w->batch, json_array_size(chosen));
	while (*ret_partial && json_array_size(chosen) > w->batch)
		json_array_remove(chosen, json_array_size(chosen) - 1);
	if (data_get(chosen, "0.name"))
		return get_partitions(t, chosen, ret);
	*ret = chosen;
	return 0;
}

static int add_files(const struct lake_table *t, const json_t *partition, const json_t *files,
                     json_t *objects)
{
	_cleanup_json_ json_t *format = NULL, *values = json_object();
	int rc = lake_hive_format(t, json_object_get(partition, "storage"), &format);
	DATA_EACH(column, json_object_get(t->is, "partition_columns"))
		json_object_set(values, data_text(column, "name"),
		                json_array_get(json_object_get(partition, "values"), column_at));
	for (size_t i = 0; rc == 0 && i < json_array_size(files); i++) {
		const json_t *file = json_array_get(files, i);
		int64_t bytes = data_get_int(file, "bytes", 0);
		json_t *more = NULL;
		const bool archived = json_object_get(file, "archived");
		if (archived && !data_get(t->is, "parameters." READ_RESTORED))
			return err_set(t->m->err, -EINVAL,
			               "%.250s is in Glacier; filter out its partition, or set the "
			               "table property \"" READ_RESTORED
			               "\" to true to read restored objects, or to false to skip "
			               "all such objects",
			               data_text(file, "path"));
		if (archived && !is_set(t, READ_RESTORED))
			continue;
		rc = lake_add_object(t, str_of(data_text(file, "path")), bytes,
		                     bytes / ROW_BYTES + 1, data_text(file, "etag"), objects,
		                     &more);
		json_object_set(more, "format", format);
		json_object_set(more, "values", values);
	}
	return rc;
}

int lake_hive_files(struct lake_table *t, const struct lake_wanted *wanted, struct lake_files *ret)
{
	_cleanup_json_ json_t *partitions = NULL, *jobs = json_array();
	_cleanup_lake_items_ lake_items listed = { 0 };
	int rc = needed_partitions(t, wanted, &partitions, &ret->partial);
	const bool projected = is_set(t, "projection.enabled");
	if (rc == 0 && projected && !data_get(partitions, "0.files"))
		rc = lake_list_together(t, partitions);
	if (rc == 0 && !data_get(partitions, "0.files"))
		rc = lake_location_jobs(t, partitions, projected, jobs);
	/* A crawler registers the partitions of a Delta or Hudi table as plain Parquet. */
	if (json_array_size(jobs) && strcasestr(data_text(t->is, "storage.serde"), "parquet") &&
	    !projected)
		json_array_append_new(jobs,
		                      json_pack("{s:s, s:s}", "name", "root", "root", t->location));
	if (rc == 0 && !json_array_size(partitions)) /* an unsupported table must not look empty */
		rc = add_files(t, t->is, NULL, NULL);
	if (rc == 0)
		rc = lake_hive_list(t, jobs, &listed);
	lake_add_partition_keys(t, jobs);
	DATA_EACH(p, partitions)
		if (rc == 0)
			rc = add_files(
				t, p, listed.n ? listed.v[p_at]->json : json_object_get(p, "files"),
				ret->objects);
	ret->partitions = (int64_t)json_array_size(partitions);
	DATA_EACH(field, t->fields)
		ret->distinct[field_at] =
			data_get_bool(field, "partition", false) ? (double)ret->partitions : 0;
	return rc;
}
