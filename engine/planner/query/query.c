#include "engine/planner/query/query.h"

#include <stdlib.h>
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/copy.h"
#include "engine/common/types/names.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/functions/functions.h"
#include "engine/common/types/parts.h"
#include "engine/catalog/state/buckets.h"
#include "engine/catalog/state/volume.h"
#include "engine/planner/query/clone.h"
#include "engine/planner/query/prune/scan.h"
#include "lib/data/json.h"
#include "lib/base/str.h"

static void add_schema(struct plan_table *t, int64_t schema)
{
	for (size_t i = t->n_schemas; i > 0; i--) {
		if (t->schemas[i - 1] == schema)
			return;
	}
	t->schemas = xreallocarray(t->schemas, t->n_schemas + 1, sizeof(*t->schemas));
	t->schemas[t->n_schemas++] = schema;
}

static void copy_rowsets(const struct meta_tablet *t, struct plan_table *table,
                         struct plan_tablet *to)
{
	for (size_t i = 0; i < t->n_rowsets; i++) {
		const struct meta_rowset *r = &t->rowsets[i];
		if (r->marks.vector) {
			vec_push(&table->vectors,
			         (struct plan_vector){ r->marks.id, r->partition, (int64_t)r->bytes,
			                               xstrdup(r->id), NULL, r->crc });
			continue;
		}
		vec_push(&to->rowsets, t->rowsets[i]);
		add_schema(table, t->rowsets[i].schema);
		to->bytes += (int64_t)t->rowsets[i].bytes;
	}
}

static void copy_object(const struct meta_object *o, struct plan_table *t)
{
	if (o->marks.vector) {
		vec_push(&t->vectors,
		         (struct plan_vector){ o->marks.id, o->partition, (int64_t)o->bytes,
		                               xstrdup(o->key), xstrdup(o->etag), 0 });
		return;
	}
	t->objects[t->n_objects++] =
		(struct plan_object){ .key = xstrdup(o->key),
		                      .etag = xstrdup(o->etag),
		                      .bytes = (int64_t)o->bytes,
		                      .rows = (int64_t)o->rows,
		                      .schema = o->schema,
		                      .partition = o->partition,
		                      .deletes = o->deletes,
		                      .origin = o->origin,
		                      .write = o->write,
		                      .bucket = o->bucket <= t->buckets ? o->bucket : 0,
		                      .marks = o->marks };
	add_schema(t, o->schema);
}

static int by_data_file(const void *left, const void *right)
{
	const struct plan_vector *a = left, *b = right;
	if (a->id != b->id)
		return a->id < b->id ? -1 : 1;
	return (a->partition > b->partition) - (a->partition < b->partition);
}

size_t plan_vectors_of(const struct plan_table *t, const struct meta_marks *marks,
                       int64_t partition, const struct plan_vector **ret)
{
	const struct plan_vector key = { .id = marks->id, .partition = partition },
				 *all = t->vectors.v;
	const struct plan_vector *first = *ret =
		marks->id && all ? bsearch(&key, all, t->vectors.n, sizeof(key), by_data_file)
				 : NULL;
	if (!first)
		return 0;
	const struct plan_vector *end = first;
	while (first > all && !by_data_file(first - 1, &key))
		first--;
	while (end < all + t->vectors.n && !by_data_file(end, &key))
		end++;
	*ret = first;
	return (size_t)(end - first);
}

void plan_add_vector_names(const struct plan_table *t, const struct meta_marks *marks,
                           int64_t partition, json_t *names)
{
	const struct plan_vector *vectors = NULL;
	for (size_t i = 0, n = plan_vectors_of(t, marks, partition, &vectors); i < n; i++)
		json_array_append_new(names, json_string(vectors[i].name));
}

/* Pieces of one load have no key in common, nor have those of two partitions; of very many it is not looked for. */
static bool may_overlap(const struct plan_table *t)
{
	enum { MANY = 64 };
	for (size_t i = 0; i < t->n_tablets; i++) {
		const struct meta_rowset *v = t->tablets[i].rowsets.v;
		for (size_t k = 0, n = t->tablets[i].rowsets.n; k < n; k++) {
			if (v[k].deletes || n > MANY)
				return true;
			for (size_t j = 0; j < k; j++) {
				if (v[j].partition == v[k].partition)
					return true;
			}
		}
	}
	for (size_t i = 0; i < t->n_objects; i++) {
		if (t->objects[i].deletes ||
		    (i && (!t->objects[i].write || t->objects[i].write != t->objects[0].write)))
			return true;
	}
	return false;
}

char *plan_own_type(const char *type, const char *declared)
{
	const enum types_kind kind = types_kind_declared(declared);
	if (kind != TYPES_UNKNOWN && kind != TYPES_TIME)
		return xstrdup(declared);
	return strstr(declared, "json") ? types_marked(type, declared) : NULL;
}

struct plan_table *plan_table_outline(const struct meta_table *t)
{
	struct plan_table *c = xcalloc(1, sizeof(*c));
	*c = (struct plan_table){ .id = t->id,
		                  .version = t->version,
		                  .rows = (int64_t)t->rows,
		                  .bytes = (int64_t)t->bytes,
		                  .schema = t->schema,
		                  .db = xstrdup(t->db),
		                  .name = xstrdup(t->name),
		                  .storage = t->storage,
		                  .buckets = meta_object_buckets(t),
		                  .unique = t->keys_type == META_KEYS_PRIMARY ||
		                            t->keys_type == META_KEYS_UNIQUE,
		                  .uncached = meta_table_is_uncached(t),
		                  .n_columns = t->n_columns };
	c->columns = xcalloc(t->n_columns + 1, sizeof(*c->columns));
	for (size_t i = 0; i < t->n_columns; i++)
		c->columns[i] = (struct plan_column){ xstrdup(t->columns[i].name),
			                              xstrdup(t->columns[i].type),
			                              json_deep_copy(t->columns[i].past),
			                              t->columns[i].key,
			                              plan_own_type(t->columns[i].type,
			                                            t->columns[i].declared),
			                              0,
			                              NULL };
	c->distribution = xcalloc(t->n_distribution + 1, sizeof(char *));
	for (; c->n_distribution < t->n_distribution; c->n_distribution++)
		c->distribution[c->n_distribution] = xstrdup(t->distribution[c->n_distribution]);
	if (t->view) {
		c->view = xcalloc(1, sizeof(*c->view));
		*c->view =
			(struct meta_view){ xstrdup(t->view->query), xstrdup(t->view->db),
			                    t->view->mode, t->view->own_names, t->view->invoker };
	}
	c->indexed = meta_table_indexed(t);
	c->partitions = meta_partitions_share(t->partitions);
	return c;
}

struct plan_table *plan_table_copy(const struct meta_table *t)
{
	struct plan_table *c = plan_table_outline(t);
	plan_table_add_files(c, t);
	return c;
}

void plan_table_add_files(struct plan_table *c, const struct meta_table *t)
{
	plan_table_drop_files(c);
	c->version = t->version;
	c->buckets = meta_object_buckets(t);
	c->rows = (int64_t)t->rows;
	c->bytes = (int64_t)t->bytes;
	c->partitions = meta_partitions_share(t->partitions);
	bool local = t->storage == META_LOCAL;
	c->n_tablets = local ? t->n_tablets : 0;
	c->tablets = xcalloc(c->n_tablets + 1, sizeof(*c->tablets));
	for (size_t i = 0; i < c->n_tablets; i++) {
		struct plan_tablet *to = &c->tablets[i];
		to->id = t->tablets[i].id;
		to->n_replicas = t->tablets[i].n_replicas;
		memcpy(to->replicas, t->tablets[i].replicas, sizeof(to->replicas));
		copy_rowsets(&t->tablets[i], c, to);
	}
	c->objects = xcalloc(t->n_objects + 1, sizeof(*c->objects));
	for (size_t i = 0; !local && i < t->n_objects; i++)
		copy_object(&t->objects[i], c);
	if (c->vectors.n)
		qsort(c->vectors.v, c->vectors.n, sizeof(*c->vectors.v), by_data_file);
	c->merge = !t->view && may_overlap(c) ? meta_table_merge(t) : NULL;
}

void plan_table_drop_files(struct plan_table *t)
{
	meta_partitions_free(TAKE_PTR(t->partitions));
	json_decref(TAKE_PTR(t->merge));
	for (size_t i = 0; i < t->n_tablets; i++)
		vec_free(&t->tablets[i].rowsets);
	for (size_t i = 0; i < t->n_objects; i++)
		plan_object_release(&t->objects[i]);
	for (size_t i = 0; i < t->vectors.n; i++) {
		free(t->vectors.v[i].name);
		free(t->vectors.v[i].etag);
	}
	vec_free(&t->vectors);
	free(TAKE_PTR(t->schemas));
	free(TAKE_PTR(t->tablets));
	free(TAKE_PTR(t->objects));
	free(TAKE_PTR(t->shards));
	t->n_schemas = t->n_tablets = t->n_objects = 0;
}

json_t *plan_column_path(const struct plan_table *t, const char *column)
{
	for (size_t i = t->n_columns; i > 0 && t->columns[i - 1].path; i--) /* they come last */
		if (strcmp(t->columns[i - 1].name, column) == 0)
			return t->columns[i - 1].path;
	return NULL;
}

const char *plan_column_type(const struct plan_table *t, const char *column)
{
	for (size_t i = 0; i < t->n_columns; i++) {
		if (strcmp(t->columns[i].name, column) == 0)
			return t->columns[i].type;
	}
	return "";
}

void plan_table_free(struct plan_table *t)
{
	if (!t)
		return;
	for (size_t i = 0; i < t->n_columns; i++) {
		free(t->columns[i].name);
		free(t->columns[i].type);
		free(t->columns[i].own);
		json_decref(t->columns[i].past);
		json_decref(t->columns[i].path);
	}
	plan_table_drop_files(t);
	json_decref(t->indexed);
	for (size_t i = 0; i < t->n_distribution; i++)
		free(t->distribution[i]);
	free(t->distribution);
	free(t->columns);
	free(t->db);
	free(t->name);
	if (t->view) {
		free(t->view->query);
		free(t->view->db);
	}
	free(t->view);
	json_decref(t->s3);
	json_decref(t->lake);
	free(t);
}

struct plan_query *plan_query_new(void)
{
	return xcalloc(1, sizeof(struct plan_query));
}

void plan_query_free(struct plan_query *q)
{
	if (!q)
		return;
	for (size_t i = 0; i < q->n_tables; i++)
		plan_table_free(q->tables[i]);
	for (size_t i = 0; i < q->n_scans; i++) {
		free(q->scans[i].used);
		free(q->scans[i].remaining);
		free(q->scans[i].note);
		json_decref(q->scans[i].filters);
		json_decref(q->scans[i].conditions);
		json_decref(q->scans[i].keys);
		json_decref(q->scans[i].needles);
	}
	for (size_t i = 0; i < q->n_names; i++)
		free(q->names[i]);
	free(q->tables);
	free(q->scans);
	free(q->names);
	free(q->types);
	map_free(q->texts);
	json_decref(q->node);
	json_decref(q->unmerged);
	json_decref(q->marks);
	json_decref(q->warnings);
	free(q);
}

struct plan_scan *plan_query_scan(struct plan_query *q, struct plan_table *table)
{
	q->scans = xreallocarray(q->scans, q->n_scans + 1, sizeof(*q->scans));
	struct plan_scan *s = &q->scans[q->n_scans];
	*s = (struct plan_scan){ .table = table,
		                 .used = xcalloc(table->n_columns + 1, sizeof(bool)),
		                 .filters = json_array() };
	snprintf(s->name, sizeof(s->name), "__s%zu", q->n_scans++);
	return s;
}

struct plan_scan *plan_query_find(const struct plan_query *q, const char *relation)
{
	uint64_t n;
	if (strncmp(relation, "__s", 3) != 0 || str_to_u64(str_of(relation + 3), &n) < 0 ||
	    n >= q->n_scans)
		return NULL;
	return &q->scans[n];
}

static int mark_used(void *arg, json_t *node, struct err *err)
{
	const struct plan_query *q = arg;
	const char *relation, *column;
	(void)err;
	struct plan_scan *s =
		ast_column(node, &relation, &column) ? plan_query_find(q, relation) : NULL;
	for (size_t i = 0; s && i < s->table->n_columns; i++)
		s->used[i] = s->used[i] || strcmp(s->table->columns[i].name, column) == 0;
	return 0;
}

void plan_mark_used(struct plan_query *q, json_t *tree)
{
	(void)ast_walk(tree, mark_used, q, NULL);
}

struct alone {
	const char *scan;
	bool seen, other;
};

static int look_alone(void *arg, json_t *node, struct err *err)
{
	struct alone *a = arg;
	const char *relation, *column;
	(void)err;
	if (ast_is(node, "COLUMN_REF")) {
		bool ours = ast_column(node, &relation, &column) && strcmp(relation, a->scan) == 0;
		a->seen |= ours;
		a->other |= !ours;
	}
	if (ast_is(node, "SUBQUERY") || ast_is(node, "WINDOW"))
		a->other = true;
	if (ast_is(node, "FUNCTION")) {
		const struct plan_function *f =
			plan_function_called(ast_str(node, "function_name"));
		a->other |= !f || (f->flags & (PLAN_FN_VOLATILE | PLAN_FN_AGGREGATE));
	}
	return a->other ? -1 : 0;
}

bool plan_is_scan_filter(const char *scan, json_t *conjunct)
{
	struct alone a = { .scan = scan };
	(void)ast_walk(conjunct, look_alone, &a, NULL);
	return a.seen && !a.other;
}

static void push_filters(struct plan_scan *s, const json_t *conjuncts)
{
	DATA_EACH(c, conjuncts)
		if (plan_is_scan_filter(s->name, c))
			json_array_append_new(s->filters, ast_copy(c));
}

static json_t *joined(const json_t *a, const json_t *b)
{
	json_t *all = json_copy((json_t *)(uintptr_t)a);
	json_array_extend(all, (json_t *)(uintptr_t)b);
	return all;
}

/* Hands down what holds for every row that a scan below must give: never below the side of an outer join that is
 * filled with NULLs, except by that join's own condition. */
static void push_down(json_t *out, const json_t *ref, json_t *conjuncts)
{
	const char *type = ast_str(ref, "join_type");
	if (strcmp(ast_type(ref), "BASE_TABLE") == 0)
		json_array_append_new(out,
		                      json_pack("[s,O]", ast_str(ref, "table_name"), conjuncts));
	if (strcmp(ast_type(ref), "JOIN") != 0)
		return;
	_cleanup_json_ json_t *on = json_array();
	_cleanup_json_ json_t *none = json_array();
	ast_conjuncts(json_object_get(ref, "condition"), on);
	_cleanup_json_ json_t *both = joined(conjuncts, on);
	json_t *left = none, *right = none;
	if (strcmp(ast_str(ref, "ref_type"), "ASOF") == 0) /* other rows would be the nearest */
		left = strcmp(type, "RIGHT") == 0 || strcmp(type, "FULL") == 0 ? none : conjuncts;
	else if (strcmp(type, "INNER") == 0 || strcmp(type, "SEMI") == 0)
		left = right = both;
	else if (strcmp(type, "LEFT") == 0 || strcmp(type, "ANTI") == 0)
		left = conjuncts, right = on;
	else if (strcmp(type, "RIGHT") == 0)
		left = on, right = conjuncts;
	push_down(out, json_object_get(ref, "left"), left);
	push_down(out, json_object_get(ref, "right"), right);
}

static int push_select(void *arg, json_t *node, struct err *err)
{
	(void)err;
	if (strcmp(ast_type(node), "SELECT_NODE") != 0)
		return 0;
	_cleanup_json_ json_t *where = json_array();
	ast_conjuncts(json_object_get(node, "where_clause"), where);
	push_down(arg, json_object_get(node, "from_table"), where);
	return 0;
}

json_t *plan_scan_conjuncts(const struct plan_query *q)
{
	json_t *all = json_array();
	(void)ast_walk(q->node, push_select, all, NULL);
	return all;
}

void plan_query_collect(struct plan_query *q)
{
	plan_mark_used(q, q->node);
	_cleanup_json_ json_t *all = plan_scan_conjuncts(q);
	DATA_EACH(pair, all) {
		struct plan_scan *s = plan_query_find(q, data_text(pair, "0"));
		if (!s)
			continue;
		push_filters(s, json_array_get(pair, 1));
		plan_find_keys(s, json_array_get(pair, 1));
	}
	plan_find_conditions(q);
	for (size_t i = 0; i < q->n_scans; i++)
		plan_prune_scan(&q->scans[i]);
	plan_skip_tablets(q);
}

void plan_query_prune(struct plan_query *q)
{
	bool has_keys = false;
	for (size_t i = 0; i < q->n_tables; i++)
		has_keys |= q->tables[i]->n_distribution || json_array_size(q->tables[i]->indexed);
	_cleanup_json_ json_t *all = has_keys ? plan_scan_conjuncts(q) : NULL;
	DATA_EACH(pair, all) {
		struct plan_scan *s = plan_query_find(q, data_text(pair, "0"));
		if (s)
			plan_find_keys(s, json_array_get(pair, 1));
	}
	for (size_t i = 0; i < q->n_scans; i++) {
		plan_check_empty(&q->scans[i]);
		plan_prune_scan(&q->scans[i]);
	}
	plan_skip_tablets(q);
}

static void show_json(json_t *node, size_t column, struct types_type type)
{
	json_t *e = json_array_get(json_object_get(node, "select_list"), column);
	if (e)
		plan_name_json(e, type);
	DATA_EACH(part, json_object_get(node, "children"))
		show_json(part, column, type);
	for (const char *const *side = (const char *const[]){ "left", "right", NULL }; *side;
	     side++)
		if (json_is_object(json_object_get(node, *side)))
			show_json(json_object_get(node, *side), column, type);
}

void plan_show_json(const struct plan_query *q, json_t *node)
{
	for (size_t i = 0; q->types && i < q->n_names; i++)
		if (q->types[i].nested)
			show_json(node, i, q->types[i]);
}

void plan_object_release(struct plan_object *o)
{
	if (o->description) {
		json_decref(o->description);
		return;
	}
	free(o->key);
	free(o->etag);
	json_decref(o->lake);
}
