#include "engine/sql/query/fileset/partitions.h"

#include "engine/parser/grammar/partition.h"
#include "engine/catalog/state/hidden.h"
#include "engine/planner/query/clone.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/pruning.h"
#include "engine/sql/session/transaction.h"
#include "lib/data/json.h"

int sql_partitions_classify(struct sql_query *q, struct str query, enum meta_rows **ret)
{
	int rc = sql_query_normalise(q, query);
	if (rc < 0 || (rc = sql_query_bind(q)) < 0)
		return rc;
	if (q->attempt.bound->n_scans != 1 || !q->attempt.bound->scans->table->partitions)
		return 0;
	_cleanup_pruner_ struct plan_pruner p = sql_pruner(q);
	_cleanup_json_ json_t *where = plan_fold_partition_constants(
		&p, p.q->scans, json_object_get(p.q->node, "where_clause"));
	*ret = plan_judge_partitions(p.q->scans, where);
	return 0;
}

static void keep_chosen(struct plan_table *t, const bool *chosen)
{
	_cleanup_json_ json_t *names = json_object();
	for (size_t i = 0; i < t->n_tablets; i++)
		for (size_t k = 0; k < t->tablets[i].rowsets.n; k++) {
			const struct meta_rowset *r = &t->tablets[i].rowsets.v[k];
			if (chosen[meta_partition_at(t->partitions, r->partition)])
				json_object_set_new(names, r->id, json_true());
		}
	for (size_t i = 0; i < t->n_objects; i++)
		if (chosen[meta_partition_at(t->partitions, t->objects[i].partition)])
			json_object_set_new(names, t->objects[i].key, json_true());
	plan_keep_named(t, names);
}

/* Chooses the partitions that PARTITION(column = value, …) selects. */
static int choose_by_values(const struct plan_table *t, const json_t *values, bool *chosen,
                            struct err *err)
{
	const struct meta_partitions *p = t->partitions;
	const json_t *by = json_object_get(p->by, "columns");
	memset(chosen, true, p->n);
	DATA_EACH(column, by) {
		const char *name = data_text(column, "name");
		struct meta_condition c = { column_at, plan_column_type(t, name),
			                    .op = META_EQUAL };
		char normal[META_VALUE_MAX];
		DATA_EACH(v, values)
			c.text = strcasecmp(data_text(v, "column"), name) == 0
			                 ? data_text(v, "value")
			                 : c.text;
		if (!c.text || !meta_value_normal(c.type, c.text, normal) ||
		    json_object_get(column, "expression") ||
		    json_array_size(values) != json_array_size(by) ||
		    !data_get_bool(p->by, "auto", false))
			return err_set(
				err, SQL_ERR(1064),
				"PARTITION(column = value) requires a value for each automatic "
				"partition column, such as %s; otherwise name the partitions",
				name);
		for (size_t i = 0; i < p->n; i++)
			chosen[i] &= meta_partition_judge(p, i, &c) != META_NO_ROW;
	}
	return 0;
}

static int choose(const struct plan_table *t, const json_t *named, bool *chosen, struct err *err)
{
	if (json_is_object(json_array_get(named, 0)))
		return choose_by_values(t, named, chosen, err);
	DATA_EACH(name, named) {
		size_t at = meta_partition_called(t->partitions, data_str(name));
		if (at == t->partitions->n)
			return err_set(err, SQL_ERR(1735), "Unknown partition '%.*s' in table '%s'",
			               STR_ARG(data_str(name)), t->name);
		chosen[at] = true;
	}
	return 0;
}

int sql_partitions_written(const struct sql_insert *in, const json_t *data_files,
                           struct plan_table *t, json_t **ret_ids, struct err *err)
{
	struct meta_partitions *p = meta_partitions_own(&t->partitions);
	if (!p) /* An unpartitioned table is one partition with the table's name. */
		return !in->partitions || data_is(in->partitions, "0", t->name)
		               ? 0
		               : err_set(err, SQL_ERR(1747), "Table %s.%s is not partitioned",
		                         t->db, t->name);
	DATA_EACH(data_file, data_files)
		(void)meta_partition_holding(p, json_object_get(data_file, "partition"));
	autofree bool *chosen = xcalloc(p->n + 1, sizeof(*chosen));
	if (choose(t, in->partitions, chosen, err) < 0)
		return err->code;
	DATA_EACH(data_file, data_files) {
		size_t at = meta_partition_holding(p, json_object_get(data_file, "partition"));
		if (in->partitions && !chosen[at])
			return err_set(err, SQL_ERR(1748),
			               "A row belongs to partition %s, which is not in the "
			               "PARTITION clause",
			               at < p->n ? p->v[at].name : "?");
		chosen[at] = true;
	}
	*ret_ids = json_array();
	for (size_t i = 0; i < p->n; i++)
		if (chosen[i] && p->v[i].id)
			json_array_append_new(*ret_ids, json_integer(p->v[i].id));
	keep_chosen(t, chosen);
	return 0;
}

int sql_partitions_condition(const struct meta_table *t, const json_t *names, const char *zone,
                             struct buf *out, struct err *err)
{
	const struct meta_partitions *p = t->partitions;
	if (!p && data_is(names, "0", t->name))
		return buf_adds(out, "TRUE");
	DATA_EACH(c, p ? json_object_get(p->by, "columns") : NULL)
		if (data_get(c, "expression.zone") && !data_is(c, "expression.zone", zone))
			return err_set(err, SQL_ERR(1064),
			               "To name partitions of %s, first run SET time_zone = '%s', "
			               "the time zone of its partition expression",
			               t->name, data_text(c, "expression.zone"));
	DATA_EACH(name, names) {
		size_t at = p ? meta_partition_called(p, data_str(name)) : 0;
		if (!p || at == p->n)
			return err_set(err, SQL_ERR(1735), "Unknown partition '%.*s' in table '%s'",
			               STR_ARG(data_str(name)), t->name);
		(void)buf_adds(out, name_at ? " OR " : "(");
		sql_partition_condition(out, p, at);
	}
	(void)buf_addc(out, ')');
	return 0;
}

int sql_partitions_view(void *query, const char *db, const char *name, struct plan_table **ret,
                        struct err *err)
{
	struct sql_query *q = query;
	struct str rest = str_of(strstr(name, META_IN) + 2), one;
	autofree char *table = xstrndup(name, strcspn(name, META_IN));
	_cleanup_json_ json_t *names = json_array();
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	while (str_split(&rest, *META_IN, &one))
		json_array_append_new(names, json_stringn(one.p, one.len));
	sql_depend_on_part(q->cx, META_PART_TABLES); /* Temporary partitions are another table. */
	_cleanup_meta_rdunlock_ struct meta *locked = q->cx->server->meta;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table(locked, db, table);
	if (!t || t->view)
		return err_set(err, SQL_ERR(1146), "Table '%s.%s' doesn't exist", db, table);
	bool temporary = data_is(names, "0", "") && json_array_remove(names, 0) == 0;
	const struct meta_table *source = temporary ? meta_staging(locked, t) : t;
	if (!source)
		return err_set(err, SQL_ERR(1735), "Table '%s' has no temporary partitions", table);
	(void)buf_adds(&text, "SELECT * FROM ");
	buf_add_quoted(&text, source->name, '`');
	(void)buf_adds(&text, " WHERE ");
	const struct sql_txn *txn = q->cx->txn && q->cx->txn->view ? q->cx->txn : NULL;
	_cleanup_(sql_txn_table_clear) struct sql_txn_table seen = { 0 };
	if (sql_txn_table(txn, source, &seen, err) < 0 ||
	    sql_partitions_condition(&seen.table, names, q->cx->zone, &text, err) < 0)
		return err->code;
	*ret = plan_table_outline(t);
	(*ret)->view = xcalloc(1, sizeof(struct meta_view));
	*(*ret)->view = (struct meta_view){ buf_take(&text), xstrdup(db), .invoker = !temporary };
	return 0;
}
