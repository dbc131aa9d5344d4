#include "engine/sql/query/policy/fit.h"

#include "engine/catalog/state/access/policy.h"
#include "engine/common/sqlerr.h"
#include "lib/data/json.h"

bool sql_policy_is_same(const json_t *a, const json_t *b)
{
	return data_is(a, "kind", data_text(b, "kind")) && data_is(a, "db", data_text(b, "db")) &&
	       data_is(a, "name", data_text(b, "name"));
}

static const json_t *named(const json_t *columns, struct str name)
{
	DATA_EACH(c, columns)
		if (str_caseeqs(name, data_text(c, "name")))
			return c;
	return NULL;
}

int sql_policy_fit(const json_t *attachment, const json_t *is, const json_t *columns,
                   struct err *err)
{
	const json_t *names = json_object_get(attachment, "columns"),
		     *parameters = json_object_get(is, "parameters");
	if (json_array_size(names) != json_array_size(parameters))
		return err_set(err, SQL_ERR(1142), "it takes %zu column(s), not %zu",
		               json_array_size(parameters), json_array_size(names));
	DATA_EACH(p, parameters) {
		const struct str name = data_str(json_array_get(names, p_at));
		const json_t *c = named(columns, name);
		if (!c)
			return err_set(err, SQL_ERR(1142), "the table has no column '%.*s'",
			               STR_ARG(name));
		if (!meta_policy_types_fit(data_text(c, "type"), data_text(p, "type")))
			return err_set(err, SQL_ERR(1142),
			               "the column '%.*s' does not have the type %.100s",
			               STR_ARG(name), data_text(p, "declared"));
	}
	return 0;
}

static void mark(json_t *policy, const struct err *why)
{
	json_object_set_new(policy, SQL_POLICY_MISFIT,
	                    data_json_string(why->msg, "it does not fit the table"));
}

static int check_generated(const json_t *policy, const json_t *policies, const struct meta_table *t,
                           struct err *err)
{
	const char *masked = data_get_str(policy, "column");
	for (size_t i = 0; masked && i < t->n_columns; i++)
		DATA_EACH(source, json_object_get(t->columns[i].generated, "of"))
			if (str_caseeqs(data_str(source), masked) &&
			    !meta_mask_of(policies, t->columns[i].name))
				return err_set(
					err, SQL_ERR(1142),
					"the generated column '%.200s' would reveal the masked one",
					t->columns[i].name);
	return 0;
}

/* The catalog ensures that the other attachments fit. */
void sql_policies_fit_table(json_t *policies, const struct meta_table *t)
{
	DATA_EACH(policy, policies) {
		if (!meta_attachment_is_inherited(policy))
			continue;
		struct err why = ERR_INIT;
		_cleanup_json_ json_t *columns = json_array();
		DATA_EACH(name, json_object_get(policy, "columns")) {
			const struct meta_column *c = meta_table_column(t, data_str(name).p);
			if (c)
				json_array_append_new(columns, json_pack("{s:s, s:s}", "name",
				                                         c->name, "type", c->type));
		}
		if (sql_policy_fit(policy, json_object_get(policy, "is"), columns, &why) < 0 ||
		    check_generated(policy, policies, t, &why) < 0)
			mark(policy, &why);
	}
}

/* == Iceberg's field IDs ===================================================================================== */
static bool has_field_ids(const json_t *attachment, const json_t *metadata)
{
	return data_is(attachment, "iceberg.uuid", data_text(metadata, "table-uuid"));
}

void sql_policy_note_field_ids(json_t *attachment, const json_t *fields, const json_t *metadata)
{
	if (!metadata || has_field_ids(attachment, metadata))
		return;
	json_t *ids = json_array();
	DATA_EACH(name, json_object_get(attachment, "columns"))
		json_array_append_new(
			ids, json_integer(data_get_int(named(fields, data_str(name)), "id", -1)));
	json_object_set_new(
		attachment, "iceberg",
		json_pack("{s:s, s:I, s:o}", "uuid", data_text(metadata, "table-uuid"), "schema",
	                  (json_int_t)data_get_int(metadata, "current-schema-id", 0), "ids", ids));
}

static void add_distinct(json_t *all, json_t *ids)
{
	DATA_EACH(other, all)
		if (json_equal(other, ids))
			return;
	json_array_append(all, ids);
}

/* Returns the field IDs that the policy's arguments had when it was attached, and for a mask in each later schema: [[ID…]…]. */
static json_t *ids_of(const json_t *policy, const json_t *metadata)
{
	json_t *all = json_array();
	const bool noted = has_field_ids(policy, metadata);
	const int64_t since = noted ? data_get_int(policy, "iceberg.schema", 0) : 0;
	if (noted)
		json_array_append(all, data_get(policy, "iceberg.ids"));
	DATA_EACH(schema,
	          json_object_get(policy, "column") ? json_object_get(metadata, "schemas") : NULL) {
		_cleanup_json_ json_t *ids = json_array();
		DATA_EACH(name, json_object_get(policy, "columns"))
			json_array_append_new(ids, json_integer(data_get_int(
							   named(json_object_get(schema, "fields"),
			                                         data_str(name)),
							   "id", -1)));
		if (data_get_int(schema, "schema-id", 0) >= since)
			add_distinct(all, ids);
	}
	return all;
}

/* Returns the policy on the columns with these IDs, or NULL if the masked column or all of them are gone. */
static json_t *on_ids(const json_t *policy, const json_t *ids, const json_t *fields)
{
	_cleanup_json_ json_t *copy = json_deep_copy(policy);
	json_t *names = json_object_get(copy, "columns");
	const bool masks = json_object_get(policy, "column");
	bool found = false;
	DATA_EACH(id, ids) {
		const json_t *field = json_integer_value(id) < 0
		                              ? NULL
		                              : data_find_int(fields, "id", json_integer_value(id));
		if (field && (found || !masks || !id_at)) {
			(void)json_array_set_new(names, id_at,
			                         json_string(data_text(field, "name")));
			found = true;
		}
	}
	if (masks)
		json_object_set(copy, "column", json_array_get(names, 0));
	return found ? TAKE_PTR(copy) : NULL;
}

static bool has_reused_name(const json_t *attachment, const json_t *metadata)
{
	const json_t *ids = data_get(attachment, "iceberg.ids");
	DATA_EACH(schema, json_object_get(metadata, "schemas")) {
		if (data_get_int(schema, "schema-id", 0) <
		            data_get_int(attachment, "iceberg.schema", 0) &&
		    data_get_int(schema, "schema-id", 0) !=
		            data_get_int(metadata, "current-schema-id", 0))
			continue;
		DATA_EACH(name, json_object_get(attachment, "columns")) {
			const json_t *field =
				named(json_object_get(schema, "fields"), data_str(name));
			if (field &&
			    !json_equal(json_object_get(field, "id"), json_array_get(ids, name_at)))
				return true;
		}
	}
	return false;
}

void sql_policy_follow_renames(json_t *attachment, const json_t *fields, const json_t *metadata)
{
	if (has_field_ids(attachment, metadata) && !has_reused_name(attachment, metadata))
		(void)json_object_update_new(
			attachment,
			on_ids(attachment, data_get(attachment, "iceberg.ids"), fields));
}

static bool has_columns(const json_t *policy, const json_t *fields)
{
	DATA_EACH(name, json_object_get(policy, "columns"))
		if (!named(fields, data_str(name)))
			return false;
	return true;
}

void sql_policies_fit_external(json_t *policies, const json_t *fields, const json_t *metadata)
{
	_cleanup_json_ json_t *attached = json_copy(policies);
	(void)json_array_clear(policies);
	DATA_EACH(policy, attached) {
		_cleanup_json_ json_t *followed = json_array(),
				      *all = metadata ? ids_of(policy, metadata) : NULL;
		DATA_EACH(ids, all)
			(void)json_array_append_new(followed, on_ids(policy, ids, fields));
		/* A mask stays on its name while that has a column, even if another argument is missing. */
		const char *masked = data_get_str(policy, "column");
		if (!json_array_size(followed) || has_columns(policy, fields) ||
		    (masked && named(fields, str_of(masked)) && !meta_mask_of(followed, masked)))
			json_array_append(followed, policy);
		meta_policies_add(policies, followed);
	}
	DATA_EACH(policy, policies) {
		struct err why = ERR_INIT;
		if (meta_attachment_is_inherited(policy) &&
		    sql_policy_fit(policy, json_object_get(policy, "is"), fields, &why) < 0)
			mark(policy, &why);
	}
}
