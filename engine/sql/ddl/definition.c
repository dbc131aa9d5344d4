#include "engine/sql/ddl/definition.h"

#include "engine/catalog/meta/txn.h"
#include "engine/catalog/state/alter.h"
#include "engine/catalog/state/state.h"
#include "engine/common/exchange/format.h"
#include "engine/common/exec/exec.h"
#include "engine/common/exec/print.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/defaults.h"
#include "engine/common/types/sketch.h"
#include "engine/parser/ast/assign.h"
#include "engine/parser/ast/ast.h"
#include "engine/common/types/names.h"
#include "engine/parser/grammar/create_table.h"
#include "engine/planner/query/kernels.h"
#include "engine/sql/jobs/partition_ttl.h"
#include "engine/sql/jobs/retention.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/session/session_priv.h"
#include "lib/data/json.h"

/* == defaults ================================================================================================ */
/* NULL: the text is no value of the type. */
static char *evaluate(struct sql_server *server, const char *text, const char *type,
                      const char *declared)
{
	const struct types_type have = types_of(TYPES_VARCHAR);
	_cleanup_json_ json_t *none = json_array(), *source = ast_new_string(text);
	json_t *value = plan_assign(json_deep_copy(source), have, type, declared);
	autofree char *why = NULL;
	json_t *lost = plan_assign_lost(source, value, have, "", type, declared, &why);
	value = ast_new_cast(lost ? ast_new_case(lost, ast_new_null(), value) : value, "VARCHAR");
	/* The prefix tells an empty string from NULL. */
	_cleanup_json_ json_t *tree = ast_new_statement(ast_new_select(
		json_pack("[o]", ast_new_operator("||", ast_new_string("="), value)), NULL, NULL));
	_cleanup_json_ json_t *lowered = plan_lower(tree, 0);
	autofree char *sql = exec_print(lowered, NULL), *answer = NULL;
	bool valid = sql &&
	             exec_count(server->parser, none, sql, &answer, &(struct err)ERR_INIT) == 0 &&
	             str_starts(str_of(answer), "=");
	return valid ? xstrdup(answer + 1) : NULL;
}

static char *converted(struct sql_server *server, const json_t *column, const char *text)
{
	const char *type = data_text(column, "type"), *declared = data_text(column, "declared");
	const struct types_type want = types_parse(type);
	struct types_big v;
	char packed[TYPES_BIG_TEXT];
	if (want.kind == TYPES_DECIMAL256)
		return types_big_fit(str_of(text), want.precision, want.scale, &v) != TYPES_INVALID
		               ? xstrdup(types_big_pack(&v, want.precision, packed).p)
		               : NULL;
	if (xchg_text_max(declared))
		return (int64_t)strlen(text) <= xchg_text_max(declared) ? xstrdup(text) : NULL;
	if (types_sketch_stored(type, declared)) /* only the empty one is allowed */
		return xstrdup(text);
	return server->parser ? evaluate(server, text, type, declared) : xstrdup(text);
}

int sql_definition_convert(struct sql_server *server, const json_t *column, const char *text,
                           char **ret, struct err *err)
{
	autofree char *value = converted(server, column, text);
	if (!value)
		return err_set(err, SQL_ERR(1067),
		               "Invalid default value for '%.200s': '%.100s' does not fit %.100s",
		               data_text(column, "name"), text, data_text(column, "declared"));
	if (ret)
		*ret = TAKE_PTR(value);
	return 0;
}

int sql_definition_check_default(struct sql_server *server, const json_t *column, struct err *err)
{
	const char *text = data_get_str(column, "default");
	if (!text || meta_is_auto(data_text(column, "type"), text) || types_default_is_uuid(text) ||
	    strcmp(text, "CURRENT_TIMESTAMP") == 0)
		return 0;
	return sql_definition_convert(server, column, text, NULL, err);
}

/* == the whole table ========================================================================================= */
static bool can_be_key(const struct meta_column *c)
{
	struct sql_type_name type;
	return sql_type_of(c->type, &type) && type.can_be_key &&
	       types_kind_declared(c->declared) != TYPES_JSON;
}

static void add_column(struct sql_create_table *create, const struct meta_column *c)
{
	struct sql_column_def *d = vec_more(&create->columns);
	*d = (struct sql_column_def){ .name = xstrdup(c->name),
		                      .default_text =
		                              c->default_text ? xstrdup(c->default_text) : NULL,
		                      .aggregate = c->aggregate,
		                      .type.can_be_key = can_be_key(c) };
	(void)snprintf(d->type.type, sizeof(d->type.type), "%s", c->type);
	(void)snprintf(d->type.declared, sizeof(d->type.declared), "%s", c->declared);
	if (c->key)
		vec_push(&create->keys, xstrdup(c->name));
}

/* The checks of CREATE TABLE that the catalog does not repeat. */
static int check(struct sql_server *server, const struct meta_table *t, struct err *err)
{
	_cleanup_(sql_create_table_freep) struct sql_create_table *create =
		xcalloc(1, sizeof(*create));
	_cleanup_json_ json_t *definition = meta_table_definition(t);
	create->keys_type = t->keys_type;
	for (size_t i = 0; i < t->n_columns; i++)
		add_column(create, &t->columns[i]);
	if (sql_create_table_check(create, err) < 0 ||
	    sql_partition_check_table(t->properties, json_object_get(definition, "partitions"),
	                              err) < 0)
		return err->code;
	return sql_retention_check(server, definition, t->properties, err);
}

/* The key of a Duplicate Key table only sorts its rows, so it can end before a column that is no longer fit for it. */
static void shorten_key(struct sql_session *s, const struct meta_table *next, json_t *steps)
{
	size_t at = 0;
	while (at < next->n_columns && next->columns[at].key && can_be_key(&next->columns[at]))
		at++;
	if (next->keys_type != META_KEYS_DUPLICATE || at == next->n_columns ||
	    !next->columns[at].key)
		return;
	sql_warn(s, 1105,
	         "The key now ends before column '%.200s', whose type cannot be part of a key",
	         next->columns[at].name);
	_cleanup_json_ json_t *definition = meta_table_definition(next);
	for (; at < next->n_columns && next->columns[at].key; at++) {
		json_t *column = json_array_get(json_object_get(definition, "columns"), at);
		json_object_set_new(column, "key", json_false());
		json_array_append_new(steps, json_pack("{s:s, s:O, s:s}", "do", "modify", "column",
		                                       column, "was", next->columns[at].type));
	}
}

/* What a column is called after the steps; NULL: it has been dropped. */
static const char *follow(const json_t *steps, const char *name)
{
	DATA_EACH(step, steps)
		if (name && str_caseeqs(str_of(name), data_text(step, "column")) &&
		    !data_is(step, "do", "comment"))
			name = data_get_str(step, "to");
	return name;
}

/* text: an index's property. Returns its new text, which is empty without columns. */
static char *follow_index(const json_t *steps, const char *text)
{
	_cleanup_json_ json_t *index = json_loads(text, 0, NULL), *names = json_array();
	DATA_EACH(name, json_object_get(index, "columns"))
		json_array_append_new(names, json_string(follow(steps, json_string_value(name))));
	if (!index || json_equal(names, json_object_get(index, "columns")))
		return xstrdup(text);
	json_object_set(index, "columns", names);
	return json_array_size(names) ? data_json_text(index) : xstrdup("");
}

static char *follow_list(const json_t *steps, const char *text)
{
	struct buf out = BUF_INIT(SQL_TEXT_MAX);
	struct str rest = str_of(text), one;
	bool same = true;
	while (str_split(&rest, ',', &one)) {
		autofree char *name = str_dup(str_trim(one));
		const char *now = follow(steps, name);
		same &= now == name;
		if (now)
			(void)buf_addf(&out, "%s%s", out.len ? ", " : "", now);
	}
	char *followed = xstrdup(same ? text : buf_cstr(&out));
	buf_free(&out);
	return followed;
}

/* The catalog renames the columns of the sort order itself. */
static char *remaining_order(const struct meta_table *next)
{
	_cleanup_buf_ struct buf out = BUF_INIT(SQL_TEXT_MAX);
	_cleanup_json_ json_t *names = meta_table_order(next);
	DATA_EACH(name, names)
		sql_add_name(&out, name_at ? ", " : "", json_string_value(name));
	return xstrdup(buf_cstr(&out));
}

static void follow_columns(const struct meta_table *t, const struct meta_table *next, json_t *steps)
{
	_cleanup_json_ json_t *set = json_object(), *names = data_keys(next->properties);
	DATA_EACH(key, names) {
		const char *name = json_string_value(key);
		const json_t *value = json_object_get(next->properties, name);
		const char *text = json_string_value(value);
		bool inherited = text && json_equal(value, json_object_get(t->properties, name));
		autofree char *now =
			strcmp(name, "roost.order_by") == 0         ? remaining_order(next)
			: !inherited                                ? NULL
			: str_starts(data_str(key), META_INDEX)     ? follow_index(steps, text)
			: strcmp(name, "bloom_filter_columns") == 0 ? follow_list(steps, text)
								    : NULL;
		if (now && !str_caseeqs(str_of(now), text))
			json_object_set_new(set, name, json_string(now));
	}
	if (json_object_size(set))
		json_array_append_new(steps,
		                      json_pack("{s:s, s:O}", "do", "set", "properties", set));
}

int sql_definition_alter(struct sql_session *s, const struct meta_table *t, json_t *payload,
                         struct err *err)
{
	_cleanup_(meta_table_freep) struct meta_table *asked = NULL, *next = NULL;
	json_t *steps = json_object_get(payload, "steps");
	size_t n = json_array_size(steps);
	if (meta_alter_preview(t, payload, &asked, err) < 0)
		return err->code;
	follow_columns(t, asked, steps);
	shorten_key(s, asked, steps);
	if (json_array_size(steps) > n && meta_alter_preview(t, payload, &next, err) < 0)
		return err->code;
	int rc = check(s->server, next ? next : asked, err);
	/* A table that an earlier release has left invalid can still be changed. */
	return rc < 0 && check(s->server, t, &(struct err)ERR_INIT) < 0 ? 0 : rc;
}
