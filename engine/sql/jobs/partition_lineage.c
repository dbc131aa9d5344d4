#include "engine/sql/jobs/partition_lineage.h"

#include <strings.h>

#include "engine/catalog/state/external.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/query/parse.h"
#include "engine/sql/query/views/mv_priv.h"
#include "lib/data/json.h"

enum { DEPTH_MAX = 64, RELATIONS_MAX = 1000, COLUMNS_MAX = 4 * META_COLUMNS_MAX };

struct column {
	const char *relation;
	const char *name; /* NULL: any number of columns, whose names are not known */
	struct sql_period period;
	bool known;
};
typedef VEC(struct column) columns;

struct trace {
	struct meta *meta;
	json_t *trees; /* own the names */
	int relations;
};

struct scope {
	struct trace *trace;
	const char *db;
	int depth;
	const json_t *entries; /* of WITH, of which the first n_entries are visible */
	size_t n_entries;
	const struct scope *outer;
};

static const struct column UNKNOWN = { .relation = "" };

static void columns_clear(columns *all)
{
	vec_free(all);
}

static void cover(struct column *c, const struct column *other)
{
	c->period = sql_period_longer(c->period, other->period);
	c->known &= other->known;
}

/* == names and positions ===================================================================================== */
/* Makes *ret cover the columns of that name, or for NULL the unnamed ones. found: whether it holds a column already. */
static bool cover_named(const columns *all, const char *relation, const char *name, bool found,
                        struct column *ret)
{
	for (size_t i = 0; all && i < all->n; i++) {
		const struct column *c = &all->v[i];
		if ((*relation && strcasecmp(relation, c->relation) != 0) || !name != !c->name ||
		    (name && strcasecmp(name, c->name) != 0))
			continue;
		*ret = found ? *ret : *c;
		cover(ret, c);
		found = true;
	}
	return found;
}

struct visible {
	const columns *inputs, *aliases;
};

static struct column column_named(const struct visible *v, const char *relation, const char *name)
{
	struct column c = UNKNOWN;
	if (!cover_named(v->inputs, relation, name, false, &c))
		(void)cover_named(v->inputs, relation, NULL,
		                  cover_named(v->aliases, relation, name, false, &c), &c);
	return c;
}

static const char *name_part(const json_t *reference, size_t from_end)
{
	const json_t *names = json_object_get(reference, "column_names");
	return json_array_size(names) > from_end
	               ? data_str(json_array_get(names, json_array_size(names) - 1 - from_end)).p
	               : "";
}

static bool find_period(const void *visible, const json_t *reference, struct sql_period *ret)
{
	const struct column c =
		column_named(visible, name_part(reference, 1), name_part(reference, 0));
	*ret = c.period;
	return c.known;
}

static bool has_positions(const columns *all)
{
	return !cover_named(all, "", NULL, false, &(struct column){ 0 });
}

static struct column any_of(const columns *all)
{
	struct column c = all->n ? *all->v : UNKNOWN;
	for (size_t i = 0; i < all->n; i++)
		cover(&c, &all->v[i]);
	c.name = NULL;
	return c;
}

static struct column column_at(const columns *all, size_t at)
{
	return !has_positions(all) ? any_of(all) : at < all->n ? all->v[at] : UNKNOWN;
}

static void rename_columns(columns *all, const json_t *names)
{
	if (json_array_size(names) && !has_positions(all)) {
		*all->v = any_of(all);
		all->n = 1;
		return;
	}
	DATA_EACH(name, names)
		if (name_at < all->n)
			all->v[name_at].name = data_str(name).p;
}

/* == relations =============================================================================================== */
static columns of_query(const struct scope *outer, const json_t *node);

static columns of_definition(const struct scope *user, const struct meta_table *t)
{
	const struct scope s = { user->trace,
		                 t->view ? t->view->db : ast_str(t->properties, SQL_MV_DB),
		                 .depth = user->depth };
	const int64_t mode = t->view ? t->view->mode : sql_mv_number(t->properties, SQL_MV_MODE);
	json_t *tree = NULL;
	if (qp_parse(str_of(t->view ? t->view->query : ast_str(t->properties, META_MATERIALIZED)),
	             &(struct qp_options){ .modes = sql_mode_stored((unsigned)mode),
	                                   .stored = true },
	             &tree, &(struct err)ERR_INIT) == 0)
		json_array_append_new(s.trace->trees, tree);
	return of_query(&s, tree);
}

static columns of_table(const struct scope *s, const struct meta_table *t)
{
	const bool defined = t->view || json_object_get(t->properties, META_MATERIALIZED);
	_cleanup_(columns_clear) columns source = defined ? of_definition(s, t) : (columns){ 0 };
	columns all = { 0 };
	for (size_t i = 0; i < t->n_columns; i++) {
		struct column c = { "", .known = true };
		if (t->view && t->view->own_names)
			c = column_named(&(struct visible){ &source, NULL }, "",
			                 t->columns[i].name);
		else if (defined)
			c = column_at(&source, i);
		else if (t->columns[i].generated)
			c.known = sql_period_of_text(data_text(t->columns[i].generated, "text"),
			                             NULL, &c.period);
		c.name = t->columns[i].name;
		vec_push(&all, c);
	}
	return all;
}

static bool find_entry(const struct scope *user, const char *name, columns *ret)
{
	for (const struct scope *s = user; s; s = s->outer) {
		for (size_t i = s->n_entries; i-- > 0;) {
			const json_t *entry = json_array_get(s->entries, i);
			if (strcasecmp(ast_str(entry, "key"), name) != 0)
				continue;
			struct scope before = *s;
			before.n_entries = i;
			before.depth = user->depth;
			/* Whether another spelling means the entry or a table is the binder's to say. */
			*ret = of_query(&before, data_is(entry, "key", name)
			                                 ? data_get(entry, "value.query_node")
			                                 : NULL);
			rename_columns(ret, data_get(entry, "value.aliases"));
			return true;
		}
	}
	return false;
}

static columns of_name(const struct scope *s, const json_t *ref)
{
	const char *catalog = ast_str(ref, "catalog_name"), *db = ast_str(ref, "schema_name"),
		   *name = ast_str(ref, "table_name");
	const bool external =
		*catalog ? strcasecmp(catalog, META_DEFAULT_CATALOG) != 0 : meta_is_external(s->db);
	columns all = { 0 };
	if (!*db && find_entry(s, name, &all))
		return all;
	const struct meta_table *t =
		external ? NULL : meta_table(s->trace->meta, *db ? db : s->db, name);
	if (t)
		return of_table(s, t);
	vec_push(&all, (struct column){ "", .known = external });
	return all;
}

static void add_inputs(const struct scope *s, const json_t *ref, columns *out)
{
	const char *type = s->trace->relations++ < RELATIONS_MAX ? ast_type(ref) : "";
	if (strcmp(type, "JOIN") == 0) {
		add_inputs(s, json_object_get(ref, "left"), out);
		add_inputs(s, json_object_get(ref, "right"), out);
		/* These joins merge columns, which moves the others. */
		if (data_get(ref, "using_columns.0") || data_is(ref, "ref_type", "NATURAL"))
			vec_push(out, (struct column){ "", .known = true });
		return;
	}
	_cleanup_(columns_clear) columns own =
		strcmp(type, "BASE_TABLE") == 0
			? of_name(s, ref)
			: of_query(s, strcmp(type, "SUBQUERY") == 0 ? data_get(ref, "subquery.node")
	                                                            : NULL);
	rename_columns(&own, json_object_get(ref, "column_name_alias"));
	for (size_t i = 0; i < own.n; i++) {
		own.v[i].relation = ast_str(ref, *ast_str(ref, "alias") ? "alias" : "table_name");
		vec_push(out, own.v[i]);
	}
}

/* == queries ================================================================================================= */
static void add_star(const json_t *star, const columns *inputs, columns *out)
{
	const char *relation = ast_str(star, "relation_name");
	const size_t before = out->n;
	for (size_t i = 0; i < inputs->n; i++) {
		struct column c = inputs->v[i];
		bool wanted = !*relation || strcasecmp(relation, c.relation) == 0;
		DATA_EACH(name, c.name ? json_object_get(star, "exclude_list") : NULL)
			wanted &= !str_caseeqs(data_str(name), c.name);
		c.relation = "";
		if (wanted)
			vec_push(out, c);
	}
	if (out->n == before)
		vec_push(out, UNKNOWN);
}

static void add_items(const struct scope *s, const json_t *node, columns *out)
{
	_cleanup_(columns_clear) columns inputs = { 0 };
	const struct sql_period_columns visible = { find_period,
		                                    &(struct visible){ &inputs, out } };
	add_inputs(s, json_object_get(node, "from_table"), &inputs);
	DATA_EACH(item, json_object_get(node, "select_list")) {
		struct column c = { "", .name = *ast_str(item, "alias") ? ast_str(item, "alias")
			                                                : name_part(item, 0) };
		c.known = sql_period_of(item, &visible, &c.period);
		if (!ast_is(item, "STAR"))
			vec_push(out, c);
		else if (out->n <= COLUMNS_MAX)
			add_star(item, &inputs, out);
	}
}

static columns of_set_operation(const struct scope *s, const json_t *node)
{
	columns all = of_query(s, data_get(node, "children.0"));
	const bool by_position =
		has_positions(&all) && !data_is(node, "setop_type", "UNION_BY_NAME");
	DATA_EACH(child, json_object_get(node, "children")) {
		_cleanup_(columns_clear) columns other =
			child_at ? of_query(s, child) : (columns){ 0 };
		for (size_t i = 0; child_at && i < all.n; i++) {
			const struct column c = by_position ? column_at(&other, i) : any_of(&other);
			cover(&all.v[i], &c);
		}
	}
	return all;
}

static columns of_query(const struct scope *outer, const json_t *node)
{
	const json_t *entries = data_get(node, "cte_map.map");
	const struct scope s = {
		outer->trace, outer->db, outer->depth + 1, entries, json_array_size(entries), outer
	};
	columns all = { 0 };
	if (s.depth < DEPTH_MAX && data_is(node, "type", "SET_OPERATION_NODE"))
		return of_set_operation(&s, node);
	if (s.depth < DEPTH_MAX && data_is(node, "type", "SELECT_NODE"))
		add_items(&s, node, &all);
	all.n = all.n > COLUMNS_MAX ? 0 : all.n;
	if (!all.n)
		vec_push(&all, UNKNOWN);
	return all;
}

struct sql_lineage sql_partition_lineage(struct meta *m, const struct meta_table *t,
                                         const json_t *element)
{
	_cleanup_json_ json_t *trees = json_array();
	_cleanup_(columns_clear) columns all =
		of_table(&(struct scope){ &(struct trace){ m, trees, 0 }, .db = t->db }, t);
	const struct visible visible = { &all, NULL };
	const struct column c = column_named(&visible, "", data_text(element, "name"));
	const char *text = data_get_str(element, "expression.text"),
		   *unit = data_get_str(element, "unit");
	struct sql_lineage l = { c.period, c.known,
		                 !c.known || c.period.months || c.period.seconds };
	if (text)
		l.known = sql_period_of_text(
			text, &(struct sql_period_columns){ find_period, &visible }, &l.period);
	if (unit)
		l.known &= sql_period_truncate(&l.period, unit);
	return l;
}
