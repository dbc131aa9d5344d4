/* A rough cost estimate, for classifiers and for the admission of a statement's first run. */
#include <math.h>

#include "engine/parser/ast/ast.h"
#include "engine/planner/placement/place.h"
#include "engine/catalog/state/external.h"
#include "lib/data/json.h"

enum {
	VALUES_A_MS = 200000,
	UNKNOWN_MS = 50, /* a join or a table function may make any number of rows of few */
	STAGE_MS = 5,
	VALUE_BYTES = 16, /* in a hash table or a sort */
	ROW_BYTES = 64,
	LEAST_BYTES = 4 << 20,
};

int64_t plan_rows_read(const struct plan_scan *s)
{
	const struct plan_table *t = s->table;
	int64_t rows = 0;
	if (s->empty)
		return 0;
	for (size_t i = 0; i < t->n_objects; i++)
		rows += plan_is_pruned(s, t->objects[i].partition) ? 0 : t->objects[i].rows;
	if (t->storage == META_BUCKET) /* FILES() are not counted */
		return rows || t->rows ? rows : t->bytes / ROW_BYTES;
	if (!s->n_pruned && t->read_bytes == t->bytes)
		return t->rows;
	for (size_t i = 0; i < t->n_tablets; i++) {
		for (size_t k = 0; !t->tablets[i].skipped && k < t->tablets[i].rowsets.n; k++) {
			const struct meta_rowset *r = &t->tablets[i].rowsets.v[k];
			rows += plan_is_pruned(s, r->partition) ? 0 : (int64_t)r->rows;
		}
	}
	return rows;
}

/* SELECT columns FROM table LIMIT n ends its scan early. */
static bool is_glance(const json_t *select)
{
	const json_t *list = json_object_get(select, "select_list"),
		     *modifiers = json_object_get(select, "modifiers");
	for (size_t i = 0; i < json_array_size(list); i++)
		if (!ast_is(json_array_get(list, i), "COLUMN_REF"))
			return false;
	return str_eqs(str_of(ast_type(json_object_get(select, "from_table"))), "BASE_TABLE") &&
	       !json_array_size(data_get(select, "cte_map.map")) &&
	       !json_is_object(json_object_get(select, "where_clause")) &&
	       !json_array_size(json_object_get(select, "group_expressions")) &&
	       json_array_size(modifiers) == 1 &&
	       str_eqs(str_of(ast_type(json_array_get(modifiers, 0))), "LIMIT_MODIFIER");
}

static int64_t bounded(double value)
{
	return (int64_t)fmin(value, 1e15);
}

static int64_t column_bits(const struct plan_scan *s)
{
	enum { BITS = 63, LEAST_ROWS = 100000 };
	const struct plan_table *t = s->table;
	int64_t bits = 0;
	if (t->storage != META_BUCKET || t->uncached ||
	    (t->rows ? t->rows : t->bytes / ROW_BYTES) < LEAST_ROWS)
		return 0;
	const uint64_t first = str_hash(str_of(t->name), 0) % BITS;
	for (size_t k = 0; k < t->n_columns; k++)
		bits |= (int64_t)s->used[k] << (first + k) % BITS;
	return bits;
}

static char *table_names(const struct plan_query *q)
{
	struct buf names = BUF_INIT(SIZE_MAX / 4);
	for (size_t i = 0; i < q->n_scans; i++) {
		const struct plan_table *t = q->scans[i].table;
		if (!t->db || !*t->db)
			continue;
		(void)buf_adds(&names, t->db);
		(void)buf_addc(&names, '.');
		(void)buf_add(&names, t->name, strcspn(t->name, META_IN));
		(void)buf_addc(&names, ',');
	}
	return meta_shown(buf_take(&names));
}

void plan_cost_scans(const struct plan_query *q, struct coord_cost *ret)
{
	double values = 0, held = 0, largest = 0;
	int64_t most = INT64_MAX;
	if (is_glance(q->node))
		(void)ast_int(data_get(q->node, "modifiers.0.limit"), &most);
	*ret = (struct coord_cost){ .dbs = json_array(), .tables = table_names(q) };
	for (size_t i = 0; i < q->n_scans; i++) {
		const struct plan_scan *s = &q->scans[i];
		double rows = s->needles ? 0 : fmin((double)plan_rows_read(s), (double)most),
		       columns = 0;
		for (size_t k = 0; k < s->table->n_columns; k++)
			columns += s->used[k];
		double kept = fmin(rows, plan_scan_rows(s)) * columns;
		ret->scan_rows += bounded(rows);
		ret->columns |= column_bits(s);
		values += rows * fmax(columns, 1);
		held += kept;
		largest = fmax(largest, kept);
		if (s->table->db && !data_has(ret->dbs, s->table->db))
			json_array_append_new(ret->dbs, json_string(s->table->db));
	}
	ret->values = bounded(values);
	ret->work_ms = 1 + ret->values / VALUES_A_MS + (q->n_scans == 1 ? 0 : UNKNOWN_MS);
	ret->bytes = bounded((double)LEAST_BYTES +
	                     (held - largest) *
	                             (double)VALUE_BYTES); /* the largest streams past the others */
}

void plan_cost_stages(struct coord_dag *d)
{
	double tasks = 1, rows = 0;
	for (size_t i = 0; d->n_stages > 1 && i < d->n_stages; i++) {
		tasks = fmax(tasks, (double)d->stages[i].n_tasks);
		rows = fmax(rows, (double)d->stages[i].est_rows);
		d->cost.work_ms += STAGE_MS;
	}
	d->cost.bytes = bounded(((double)d->cost.bytes + rows * (double)ROW_BYTES) / tasks);
	d->cost.scan_rows /= (int64_t)tasks;
}
