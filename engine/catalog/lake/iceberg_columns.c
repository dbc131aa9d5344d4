/* Adds, drops, renames and promotes the columns of an Iceberg schema. A MEMBER is a column as the schema has it.
 * Recursions follow a FIELD or its type, and so have at most FIELD_DEPTH_MAX levels. */
#include "engine/catalog/lake/iceberg_evolve.h"
#include "engine/catalog/lake/iceberg_types.h"
#include "engine/catalog/lake/lake_priv.h"

enum { FIELD_ID_MAX = 2147483447 }; /* Higher IDs are reserved. */

static json_t *members_of(const struct lake_evolution *e)
{
	return json_object_get(e->schema, "fields");
}

static int find(const struct lake_evolution *e, const char *name, size_t *ret)
{
	DATA_EACH(member, members_of(e))
		if (strcasecmp(data_text(member, "name"), name) == 0) {
			*ret = member_at;
			return 0;
		}
	return err_set(e->t->m->err, -EINVAL, "it has no column '%.200s'", name);
}

/* The FIELD of a MEMBER, or NULL if it is too deep. */
static json_t *field_of(json_t *member)
{
	_cleanup_json_ json_t *schema = json_pack("{s:[O]}", "fields", member),
			      *fields = lake_schema_fields(NULL, schema);
	return json_incref(json_array_get(fields, 0));
}

/* Checks that column `id` may have the name. A partition field may share the name only if it is the identity of that column. */
static int check_name(const struct lake_evolution *e, const char *name, int64_t id)
{
	const json_t *other = field_by_name(members_of(e), name);
	if (!*name)
		return err_set(e->t->m->err, -EINVAL, "a column's name cannot be empty");
	if (other && data_get_int(other, "id", -1) != id)
		return err_set(e->t->m->err, -EINVAL, "column '%.200s' already exists", name);
	DATA_EACH(spec, json_object_get(e->t->metadata, "partition-specs")) {
		const json_t *field = field_by_name(field_kids(spec), name);
		if (field && (data_get_int(field, "source-id", -1) != id ||
		              !data_is(field, "transform", "identity")))
			return err_set(e->t->m->err, -EINVAL,
			               "the name '%.200s' belongs to a partition field", name);
	}
	return 0;
}

/* Inserts the member at the step's position, or else at `at`. */
static int place(struct lake_evolution *e, const json_t *step, json_t *member, size_t at)
{
	const char *after = data_get_str(step, "after");
	if (after && find(e, after, &at) < 0)
		return e->t->m->err->code;
	return json_array_insert(members_of(e),
	                         data_get_bool(step, "first", false) ? 0 : at + (after != NULL),
	                         member);
}

static int add(struct lake_evolution *e, const json_t *step)
{
	struct err *err = e->t->m->err;
	_cleanup_json_ json_t *declared = NULL;
	const char *name = data_text(step, "column.name");
	if (check_name(e, name, -1) < 0 ||
	    lake_field_of_column(json_object_get(step, "column"), &declared, err) < 0)
		return err->code;
	if (data_get_bool(declared, "required", false))
		return err_set(
			err, -ENOTSUP,
			"cannot add column '%.200s' as NOT NULL: existing rows would have no value",
			name);
	if (e->last_id < 1 || e->last_id > FIELD_ID_MAX - FIELD_TYPE_MAX)
		return err_set(err, -EBADMSG, "its last-column-id is invalid");
	const int id = ++e->last_id;
	_cleanup_json_ json_t *member = json_pack("{s:i, s:s, s:b, s:s*, s:o}", "id", id, "name",
	                                          name, "required", 0, "doc",
	                                          *data_text(declared, "doc")
	                                                  ? data_text(declared, "doc")
	                                                  : NULL,
	                                          "type", lake_iceberg_type(declared, &e->last_id)),
			      *field = field_of(member);
	if (!field)
		return err_set(err, -EINVAL,
		               "the type of column '%.200s' is too deep, or repeats a name", name);
	if (lake_has_had_column(e->t->metadata, name))
		lake_properties_keep_names(e);
	lake_properties_add_column(e->properties, field);
	return place(e, step, member, json_array_size(members_of(e)));
}

/* == DROP ==================================================================================================== */
static bool contains(const json_t *field, int64_t id)
{
	DATA_EACH(kid, field_kids(field))
		if (contains(kid, id))
			return true;
	return data_get_int(field, "id", -1) == id;
}

static bool is_source(const json_t *field, const json_t *spec_or_order)
{
	DATA_EACH(part, field_kids(spec_or_order))
		if (contains(field, data_get_int(part, "source-id", -1)))
			return true;
	return false;
}

static bool is_identifier(const struct lake_evolution *e, const json_t *field)
{
	DATA_EACH(id, json_object_get(e->schema, "identifier-field-ids"))
		if (contains(field, json_integer_value(id)))
			return true;
	return false;
}

/* `allowed` is the flag of a pin that permits the change, or NULL. */
static const char *pinned_by(const struct lake_evolution *e, const json_t *field,
                             const char *allowed)
{
	DATA_EACH(pin, e->pinned)
		if (contains(field, data_get_int(pin, "id", -1)) &&
		    !(allowed && data_get_bool(pin, allowed, false)))
			return data_text(pin, "by");
	return NULL;
}

/* Other engines cannot read a table that lacks the source of an earlier partition spec. */
static const char *user_in_metadata(const struct lake_evolution *e, const json_t *field)
{
	DATA_EACH(spec, json_object_get(e->t->metadata, "partition-specs"))
		if (is_source(field, spec))
			return "a partition spec";
	if (is_source(field, lake_current(e->t->metadata, "sort-orders", "order-id",
	                                  "default-sort-order-id")))
		return "the sort order";
	return is_identifier(e, field) ? "the identifier fields" : pinned_by(e, field, NULL);
}

enum { IS_COMPARED = 1 };

/* Returns IS_COMPARED if an equality delete file of the current snapshot compares the field. */
static int find_in_deletes(const struct lake_table *t, const json_t *field)
{
	_cleanup_json_ json_t *list = NULL, *of_deletes = json_array();
	_cleanup_lake_items_ lake_items read = { 0 };
	int rc = lake_manifest_list(t, t->snapshot, &list);
	DATA_EACH(listed, list)
		if (data_get_int(listed, LIST_CONTENT, LAKE_DATA) != LAKE_DATA)
			json_array_append(of_deletes, listed);
	if (rc == 0)
		rc = lake_manifests(t, of_deletes, &read);
	for (size_t i = 0; rc == 0 && i < read.n; i++)
		for (size_t k = 0; k < read.v[i]->entries.n; k++) {
			struct avro_value id;
			for (struct avro_items ids = avro_items(read.v[i]->entries.v[k].equality);
			     avro_next(&ids, &id);)
				if (contains(field, avro_int(id, -1)))
					return IS_COMPARED;
		}
	return rc;
}

static int drop(struct lake_evolution *e, size_t at)
{
	_cleanup_json_ json_t *field = field_of(json_array_get(members_of(e), at));
	const char *name = data_text(field, "name"), *user = user_in_metadata(e, field);
	const int rc = user ? 0 : find_in_deletes(e->t, field);
	if (rc < 0)
		return rc;
	if (user || rc == IS_COMPARED)
		return err_set(e->t->m->err, -EINVAL,
		               "cannot drop column '%.200s': it is used by %.300s", name,
		               user ? user : "equality deletes; compact the table first");
	e->read_snapshot = true;
	lake_properties_keep_names(e);
	lake_properties_rename_column(e->properties, data_get_int(field, "id", -1), name, NULL);
	return json_array_remove(members_of(e), at);
}

/* == MODIFY ================================================================================================== */
static bool promote_plain(json_t *holder, const char *key, json_t *to)
{
	const char *from = data_text(holder, key);
	_cleanup_json_ json_t *a = field_declared(STR_LIT("a"), from),
			      *b = field_declared(STR_LIT("b"), data_str(to).p);
	const struct types_type old = lake_type(a), wide = lake_type(b);
	const bool decimals =
		old.kind == TYPES_DECIMAL && wide.kind == TYPES_DECIMAL && old.scale == wide.scale;
	if (str_eqs(data_str(to), from) || (decimals && old.precision == wide.precision))
		return true;
	const bool allowed = (decimals && old.precision < wide.precision) ||
	                     (strcmp(from, "int") == 0 && str_eqs(data_str(to), "long")) ||
	                     (strcmp(from, "float") == 0 && str_eqs(data_str(to), "double"));
	return allowed && json_object_set(holder, key, to) == 0;
}

/* Widens the type under `key` to `to`, if each of their parts is the same or may be promoted. Its field IDs stay. */
static bool promote(json_t *holder, const char *key, json_t *to)
{
	json_t *from = json_object_get(holder, key);
	if (json_is_string(from) || json_is_string(to))
		return json_is_string(from) && json_is_string(to) && promote_plain(holder, key, to);
	if (!data_is(from, "type", data_text(to, "type")))
		return false;
	if (data_is(to, "type", "list"))
		return promote(from, "element", json_object_get(to, "element"));
	if (data_is(to, "type", "map")) {
		_cleanup_json_ json_t *old_key = json_deep_copy(json_object_get(from, "key"));
		return promote(from, "key", json_object_get(to, "key")) &&
		       json_equal(old_key, json_object_get(from, "key")) &&
		       promote(from, "value", json_object_get(to, "value"));
	}
	DATA_EACH(wanted, field_kids(to)) {
		json_t *member = json_array_get(field_kids(from), wanted_at);
		if (strcasecmp(data_text(member, "name"), data_text(wanted, "name")) != 0 ||
		    !promote(member, "type", json_object_get(wanted, "type")))
			return false;
	}
	return json_array_size(field_kids(from)) == json_array_size(field_kids(to));
}

static void set_comment(json_t *member, const char *comment)
{
	if (*comment)
		json_object_set_new(member, "doc", json_string(comment));
	else
		json_object_del(member, "doc");
}

static int set_required(struct lake_evolution *e, json_t *member, const json_t *field,
                        bool required)
{
	const char *name = data_text(member, "name");
	if (required && !data_get_bool(member, "required", false))
		return err_set(
			e->t->m->err, -ENOTSUP,
			"cannot make column '%.200s' NOT NULL: existing rows may have no value",
			name);
	if (!required && is_identifier(e, field))
		return err_set(
			e->t->m->err, -EINVAL,
			"cannot make column '%.200s' nullable: it is used by the identifier fields",
			name);
	return json_object_set_new(member, "required", json_boolean(required));
}

static int modify(struct lake_evolution *e, const json_t *step, size_t at)
{
	struct err *err = e->t->m->err;
	_cleanup_json_ json_t *member = json_incref(json_array_get(members_of(e), at)),
			      *field = field_of(member),
			      *old_type = json_deep_copy(json_object_get(member, "type")),
			      *declared = NULL;
	const char *name = data_text(member, "name"), *user = pinned_by(e, field, "promotable");
	if (lake_field_of_column(json_object_get(step, "column"), &declared, err) < 0)
		return err->code;
	_cleanup_json_ json_t *type = lake_iceberg_type(declared, &(int){ 0 });
	/* A timestamptz is declared as DATETIME too. */
	const bool same =
		data_is(member, "type", "timestamptz") && str_eqs(data_str(type), "timestamp");
	if (!same && !promote(member, "type", type))
		return err_set(err, -ENOTSUP,
		               "cannot change column '%.200s' to %.100s: Iceberg allows only INT "
		               "to BIGINT, FLOAT to DOUBLE, and a DECIMAL's precision to grow",
		               name, data_text(step, "column.declared"));
	if (user && !json_equal(old_type, json_object_get(member, "type")))
		return err_set(err, -EINVAL,
		               "cannot change the type of column '%.200s': it is used by %.300s",
		               name, user);
	if (data_get_bool(step, "names_null", false) &&
	    set_required(e, member, field, data_get_bool(declared, "required", false)) < 0)
		return err->code;
	if (data_get_str(declared, "doc"))
		set_comment(member, data_text(declared, "doc"));
	json_array_remove(members_of(e), at);
	return place(e, step, member, at);
}

static int rename_column(struct lake_evolution *e, json_t *member, const char *to)
{
	const int64_t id = data_get_int(member, "id", -1);
	const char *from = data_text(member, "name"), *user = pinned_by(e, member, "renamable");
	if (user)
		return err_set(e->t->m->err, -EINVAL,
		               "cannot rename column '%.200s': %.300s takes it only by name; "
		               "detach that and attach it again",
		               from, user);
	if (check_name(e, to, id) < 0)
		return e->t->m->err->code;
	lake_properties_keep_names(e);
	lake_properties_rename_column(e->properties, id, from, to);
	return json_object_set_new(member, "name", json_string(to));
}

int lake_evolve_column(struct lake_evolution *e, const json_t *step)
{
	size_t at = 0;
	if (data_is(step, "do", "add"))
		return add(e, step);
	if (find(e, data_text(step, data_is(step, "do", "modify") ? "column.name" : "column"),
	         &at) < 0)
		return e->t->m->err->code;
	if (data_is(step, "do", "drop"))
		return drop(e, at);
	if (data_is(step, "do", "modify"))
		return modify(e, step, at);
	json_t *member = json_array_get(members_of(e), at);
	if (data_is(step, "do", "comment")) {
		set_comment(member, data_text(step, "comment"));
		return 0;
	}
	return data_is(step, "do", "rename") ? rename_column(e, member, data_text(step, "to"))
	                                     : err_set(e->t->m->err, -ENOTSUP,
	                                               "this change of a column is not supported");
}
