/* Hive tables: the files in the folders of those partitions that a query needs. */
#include "engine/catalog/lake/lake_priv.h"

enum { ROW_BYTES = 50, FILTER_MAX = 2000 /* Glue's */ };

static bool is_set(const struct lake_table *t, const char *parameter)
{
	return str_caseeqs(
		data_str(json_object_get(json_object_get(t->is, "parameters"), parameter)), "true");
}

/* Their folders hold files that are no rows of the table, or not all. */
static const char *unreadable(const struct lake_table *t)
{
	if (data_get_bool(t->is, "view", false))
		return "a view of another engine";
	if (is_set(t, "transactional"))
		return "a transactional (ACID) Hive table";
	if (strcasestr(data_text(t->is, "parameters.spark\\.sql\\.sources\\.provider"), "delta") ||
	    strcasestr(data_text(t->is, "parameters.table_type"), "delta"))
		return "a Delta Lake table";
	if (is_set(t, "projection.enabled") &&
	    data_get(t->is, "parameters.storage\\.location\\.template"))
		return "partition projection with storage.location.template";
	return NULL;
}

static int add_columns(struct lake_table *t, const char *list, bool partition)
{
	DATA_EACH(column, json_object_get(t->is, list)) {
		json_t *field = NULL;
		if (field_by_name(t->fields, data_text(column, "name")))
			return err_set(t->m->err, -EBADMSG, "it has the column %s twice",
			               data_text(column, "name"));
		int rc = field_parse(str_of(data_text(column, "name")), data_text(column, "type"),
		                     &field, t->m->err);
		if (rc < 0)
			return rc;
		json_object_update_new(field,
		                       json_pack("{s:I, s:b, s:s*}", "at", (json_int_t)column_at,
		                                 "partition", partition, "doc",
		                                 data_get_str(column, "doc")));
		json_array_append_new(t->fields, field);
	}
	return 0;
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
	return rc < 0 ? rc : add_columns(t, "partition_columns", true);
}

/* == formats ================================================================================================= */
static const char *option(const json_t *options, const char *name, const char *absent)
{
	const char *value = json_string_value(json_object_get(options, name));
	return value ? value : absent;
}

/* One byte, or its number. */
static char delimiter(const char *text)
{
	uint64_t n = 0;
	return str_to_u64(str_of(text), &n) == 0 ? (char)n : *text;
}

static json_t *text_format(const json_t *o, bool quoted)
{
	uint64_t skip = 0;
	const char *fields = option(o, "field.delim", option(o, "serialization.format", "1"));
	const char *items = option(o, "collection.delim",
	                           option(o, "colelction.delim" /* so Hive 2 spells it */, "2"));
	const char delimiters[] = { quoted ? *option(o, "separatorChar", ",") : delimiter(fields),
		                    delimiter(items),
		                    delimiter(option(o, "mapkey.delim", "3")),
		                    4,
		                    5,
		                    6,
		                    7,
		                    8,
		                    0 };
	(void)str_to_u64(str_of(option(o, "skip.header.line.count", "0")), &skip);
	return json_pack("{s:s, s:s, s:s, s:s, s:s*, s:i}", "kind", "csv", "delimiters", delimiters,
	                 "quote", quoted ? option(o, "quoteChar", "\"") : "", "escape",
	                 quoted ? option(o, "escapeChar", "\"") : option(o, "escape.delim", ""),
	                 "null", quoted ? NULL : option(o, "serialization.null.format", "\\N"),
	                 "skip", (int)skip);
}

/* rpc.h's FORMAT; NULL: Parquet. */
static int format_of(const struct lake_table *t, const json_t *storage, json_t **ret)
{
	const char *serde = data_text(storage, "serde"), *input = data_text(storage, "input");
	_cleanup_json_ json_t *options = json_object();
	bool text = !*input || str_ends(str_of(input), ".TextInputFormat");
	json_object_update_new(options, json_deep_copy(json_object_get(t->is, "parameters")));
	json_object_update_new(options, json_deep_copy(json_object_get(storage, "parameters")));
	for (void *at = json_object_iter(options); text && at;
	     at = json_object_iter_next(options, at)) {
		struct str key = str_of(json_object_iter_key(at));
		if (str_starts(key, "mapping.") ||
		    (str_eqs(key, "skip.footer.line.count") &&
		     !str_eqs(data_str(json_object_iter_value(at)), "0")))
			return err_set(t->m->err, -ENOTSUP, "its property %s is not supported",
			               key.p);
	}
	if (strcasestr(serde, "parquet") && !strstr(input, "Hoodie") && !strstr(input, "Symlink"))
		return 0;
	if (strstr(serde, "OrcSerde") && !strstr(input, "Symlink"))
		*ret = json_pack("{s:s}", "kind", "orc");
	else if (text && strcasestr(serde, "JsonSerDe"))
		*ret = json_pack("{s:s}", "kind", "json");
	else if (text && (strstr(serde, "LazySimpleSerDe") || strstr(serde, "OpenCSVSerde")))
		*ret = text_format(options, strstr(serde, "OpenCSVSerde"));
	return *ret ? 0
	            : err_set(t->m->err, -ENOTSUP,
	                      "the format %s with %s is not supported: Parquet, ORC, CSV and JSON "
	                      "are",
	                      input, serde);
}

/* == partitions ============================================================================================== */
struct candidate {
	const struct lake_table *t;
	const json_t *values;
};

static bool may_hold(const struct lake_test *leaf, void *arg)
{
	const struct candidate *c = arg;
	const json_t *field = json_array_get(c->t->fields, leaf->column);
	if (!data_get_bool(field, "partition", false))
		return true;
	const json_t *value = json_array_get(c->values, (size_t)data_get_int(field, "at", 0));
	struct datum d = datum_parse(lake_type(field), data_str(value));
	return lake_overlaps(leaf, NULL,
	                     (struct lake_range){ d, d, !json_is_string(value) || !d.known,
	                                          json_is_string(value) });
}

/* Of texts alone: Glue refuses the call when a value in a column of another type is not one, as the default partition's. */
static void add_filter(const struct lake_table *t, const struct lake_test *test, struct buf *out)
{
	static const char plain[] =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";
	const json_t *field = json_array_get(t->fields, test->column);
	for (size_t i = 0; i < test->kids.n && (test->kind == LAKE_ALL || test->kids.n == 1); i++)
		add_filter(t, &test->kids.v[i], out);
	if (test->kind != LAKE_RANGE || !data_get_bool(field, "partition", false))
		return;
	bool equal = datum_compare(test->low, test->high) == 0;
	for (int end = 0; end < 2 - equal; end++) {
		struct str text = end ? test->high.text : test->low.text;
		if (text.len && strspn(text.p, equal ? plain : "0123456789-") >=
		                        text.len) /* ordered alike by everybody */
			(void)buf_addf(out, "%s%s %s '%.*s'", out->len ? " AND " : "",
			               data_text(field, "name"),
			               equal ? "="
			               : end ? "<="
			                     : ">=",
			               STR_ARG(text));
	}
}

static int list_files(struct metastore *m, const json_t *job, struct lake_item *to)
{
	to->json = json_array();
	return metastore_files(m, data_text(job, "location"), METASTORE_NAMES_MAX + 1, to->json);
}

/* Each folder with files is a partition, which has them. */
static int discover(struct metastore *m, const json_t *table, json_t *list)
{
	_cleanup_json_ json_t *files = json_array();
	json_t *last = NULL;
	int rc = metastore_files(m, data_text(table, "storage.location"), METASTORE_NAMES_MAX + 1,
	                         files);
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
	if (json_is_array(of))
		return m->kind->locate(m, table, of, to->json);
	int rc = m->kind->partitions(m, table, data_str(of).p, to->json);
	if (rc != -EIO || !data_str(of).len)
		return rc;
	json_array_clear(to->json); /* a column may be called as a word of the filter's language */
	return m->kind->partitions(m, table, "", to->json);
}

/* of (stolen): a filter; partitions that lack their storage; or null, for those that folders tell. */
static int get_partitions(const struct lake_table *t, json_t *of, json_t **ret)
{
	_cleanup_lake_items_ lake_items items = { 0 };
	autofree char *text = data_json_text(of);
	_cleanup_json_ json_t *jobs = json_pack(
		"[{s:o, s:O, s:o}]", "key", json_sprintf("%lld %s", (long long)t->version, text),
		"table", t->is, "of", of);
	int rc = lake_get_all(t, jobs, list_partitions, &items);
	if (rc == 0)
		*ret = json_incref(items.v[0]->json);
	return rc;
}

static int needed_partitions(const struct lake_table *t, const struct lake_wanted *w, json_t **ret)
{
	_cleanup_json_ json_t *all = NULL, *left = json_array();
	_cleanup_buf_ struct buf filter = BUF_INIT(FILTER_MAX);
	bool by_folders = data_get_bool(t->is, "discover", false) ||
	                  is_set(t, "projection.enabled") ||
	                  !data_get(t->is, "partition_columns.0");
	if (t->m->kind->filters)
		add_filter(t, &w->test, &filter);
	int rc = get_partitions(t, by_folders ? json_null() : json_string(buf_cstr(&filter)), &all);
	if (rc < 0)
		return rc;
	DATA_EACH(p, all)
		if (lake_may_pass(&w->test, may_hold,
		                  &(struct candidate){ t, json_object_get(p, "values") }))
			json_array_append(left, p);
	json_t *chosen = w->choose && json_array_size(left) > 1 ? w->choose(w->arg, left) : NULL;
	chosen = chosen ? chosen : TAKE_PTR(left);
	if (!by_folders && t->m->kind->locate)
		return get_partitions(t, chosen, ret);
	*ret = chosen;
	return 0;
}

static int add_files(const struct lake_table *t, const json_t *partition, const json_t *files,
                     json_t *objects)
{
	_cleanup_json_ json_t *format = NULL, *values = json_object();
	int rc = format_of(t, json_object_get(partition, "storage"), &format);
	DATA_EACH(column, json_object_get(t->is, "partition_columns"))
		json_object_set(values, data_text(column, "name"),
		                json_array_get(json_object_get(partition, "values"), column_at));
	for (size_t i = 0; rc == 0 && i < json_array_size(files); i++) {
		const json_t *file = json_array_get(files, i);
		int64_t bytes = data_get_int(file, "bytes", 0);
		json_t *more = NULL;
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
	int rc = needed_partitions(t, wanted, &partitions);
	DATA_EACH(p, data_get(partitions, "0.files") ? NULL : partitions) {
		const char *at = data_text(p, "storage.location");
		json_array_append_new(
			jobs, json_pack("{s:o, s:s}", "key",
		                        json_sprintf("%lld in %s", (long long)t->version, at),
		                        "location", at));
	}
	if (rc == 0)
		rc = lake_get_all(t, jobs, list_files, &listed);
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
