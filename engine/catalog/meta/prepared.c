#include "engine/catalog/meta/prepared.h"

#include "engine/catalog/state/alter.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/open_txn.h"
#include "lib/data/json.h"

static bool has_partition(const struct meta_table *t, const json_t *piece)
{
	const json_t *id = json_object_get(piece, "partition");
	return !t->partitions || !json_is_integer(id) ||
	       meta_partition_at(t->partitions, json_integer_value(id)) < t->partitions->n;
}

json_t *meta_prepared_files(struct meta *m, int64_t table, const json_t *pieces)
{
	json_t *kept = json_array();
	meta_rdlock(m);
	const struct meta_table *t = meta_state_table_by_id(&m->state, table);
	DATA_EACH(piece, t ? pieces : NULL)
		if (has_partition(t, piece))
			json_array_append_new(kept, json_deep_copy(piece));
	meta_rdunlock(m);
	return kept;
}

void meta_prepared_list(struct meta *m, const struct meta_table *t, meta_files *out)
{
	META_EACH_TXN(txn, &m->state)
	{
		if (data_get_int(txn, "table", 0) != t->id || data_get(txn, "prepared.update"))
			continue;
		_cleanup_json_ json_t *kept = json_array();
		DATA_EACH(piece, data_get(txn, t->storage == META_LOCAL ? "prepared.rowsets"
		                                                        : "prepared.objects"))
			if (has_partition(t, piece))
				json_array_append(kept, piece);
		(void)meta_files_of_write(t, kept, data_get_int(txn, "schema", 0), out,
		                          &(struct err)ERR_INIT);
	}
}

bool meta_txn_lacks_generated(struct meta *m, int64_t txn)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const json_t *open = meta_state_txn(&m->state, txn);
	const struct meta_table *t = meta_table_by_id(m, data_get_int(open, "table", 0));
	return t && !json_object_get(open, "prepared") &&
	       meta_table_generated_since(t, data_get_int(open, "schema", 0));
}

int meta_prepared_check(struct meta *m, const json_t *message, struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const json_t *txn = meta_state_txn(&m->state, data_get_int(message, "txn", 0));
	const struct meta_table *t = meta_table_by_id(m, data_get_int(txn, "table", 0));
	if (!txn)
		return 0;
	if (!t)
		return err_set(
			err, SQL_ERR(1213),
			"The table of load '%s' was dropped or rewritten during the load; run "
			"the load again",
			data_text(txn, "label"));
	int64_t schema = data_get_int(txn, "schema", 0);
	if (schema < t->schema_least ||
	    meta_altered_column(t, schema, data_get(message, "update.columns")))
		return err_set(err, SQL_ERR(1213),
		               "A column of table %s.%s was altered during the load; run the load "
		               "again",
		               t->db, t->name);
	DATA_EACH(piece, json_object_get(message, t->storage == META_LOCAL ? "rowsets" : "objects"))
		if (!has_partition(t, piece))
			return err_set(
				err, SQL_ERR(1213),
				"A partition of table %s.%s was dropped or replaced during the "
				"load; run the load again",
				t->db, t->name);
	return 0;
}
