#include "engine/sql/ddl/fields.h"

#include <string.h>

#include "engine/parser/grammar/create_table.h"
#include "engine/common/types/parts.h"
#include "lib/data/json.h"

static int missing(const char *name, struct err *err)
{
	return err_set(err, SQL_ERR(1091), "Field does not exist: %.200s", name ? name : "[*]");
}

static int add_field(struct types_parts *p, const char *name, const json_t *field, struct err *err)
{
	const char *after = data_get_str(field, "after");
	size_t at = data_get_bool(field, "first", false) ? 0
	            : after                              ? types_find(p, after) + 1
	                                                 : p->of.n;
	if (types_find(p, name) < p->of.n)
		return err_set(err, SQL_ERR(1060), "Field %.200s exists already", name);
	if (at > p->of.n)
		return missing(after, err);
	(void)vec_more(&p->of);
	memmove(p->of.v + at + 1, p->of.v + at, (p->of.n - 1 - at) * sizeof(*p->of.v));
	p->of.v[at] = (struct types_part){ xstrdup(name), xstrdup(data_text(field, "type")),
		                           xstrdup(data_text(field, "declared")) };
	return 0;
}

static int drop_field(struct types_parts *p, const char *name, struct err *err)
{
	size_t at = types_find(p, name);
	if (at == p->of.n)
		return missing(name, err);
	if (p->of.n == 1)
		return err_set(err, SQL_ERR(1064),
		               "Cannot drop field %.200s: it is the last field of its struct",
		               name);
	types_part_clear(&p->of.v[at]);
	memmove(p->of.v + at, p->of.v + at + 1, (--p->of.n - at) * sizeof(*p->of.v));
	return 0;
}

/* level: of the path, at which this type is. */
static int change(struct types_part *type, const json_t *field, size_t level, struct err *err)
{
	const json_t *path = json_object_get(field, "path");
	const char *name = json_string_value(json_array_get(path, level));
	_cleanup_types_parts_ struct types_parts p = types_split(type->type, type->declared);
	bool last = level + 1 >= json_array_size(path);
	if (p.shape != (name || last ? TYPES_STRUCT : TYPES_ARRAY) || (last && !name) ||
	    !p.of.v[0].declared)
		return err_set(err, SQL_ERR(1064), "%.200s has no field %.200s", type->declared,
		               name ? name : "[*]");
	size_t at = name ? types_find(&p, name) : 0;
	int rc = !last ? (at < p.of.n ? change(&p.of.v[at], field, level + 1, err)
	                              : missing(name, err))
	         : json_object_get(field, "type") ? add_field(&p, name, field, err)
	                                          : drop_field(&p, name, err);
	types_part_set(type, types_join(&p));
	free(type->declared);
	type->declared = types_join_declared(&p);
	return rc;
}

int sql_field_step(const struct meta_table *t, json_t *step, struct err *err)
{
	const char *name = data_text(step, "column.name");
	const struct meta_column *old = meta_table_column(t, name);
	if (!old)
		return err_set(err, SQL_ERR(1091), "Column does not exists: %.200s", name);
	_cleanup_(types_part_clear) struct types_part type = { .type = xstrdup(old->type),
		                                               .declared = xstrdup(old->declared) };
	int rc = change(&type, json_object_get(step, "field"), 0, err);
	if (rc < 0)
		return rc;
	if (strlen(type.type) >= SQL_TYPE_MAX || strlen(type.declared) >= SQL_TYPE_MAX)
		return err_set(err, SQL_ERR(1235),
		               "The column type is too long; the limit is %d characters",
		               SQL_TYPE_MAX);
	_cleanup_json_ json_t *definition = meta_table_definition(t);
	json_t *column =
		json_array_get(json_object_get(definition, "columns"), (size_t)(old - t->columns));
	json_object_update_new(
		column, json_pack("{s:s, s:s}", "type", type.type, "declared", type.declared));
	return json_object_update_new(step,
	                              json_pack("{s:O, s:s}", "column", column, "was", old->type));
}
