#include "engine/sql/query/fileset/marks.h"

#include "engine/catalog/state/files/origin.h"
#include "engine/catalog/state/files/vectors.h"
#include "engine/common/rowset.h"
#include "engine/common/rpc.h"
#include "engine/common/sqlerr.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

struct data_file {
	const char *name;
	int64_t tablet, partition;
	uint64_t rows;
	size_t bucket; /* as plan_object's */
	const struct meta_marks *marks;
};

/* Whether a column is read from older files under the name of the row id. The catalog limits the depth of its JSON. */
static bool was_row_id(const json_t *past)
{
	DATA_EACH(entry, past)
		if (str_caseeqs(str_of(RPC_ROW_ID), data_text(entry, "name")) ||
		    was_row_id(json_object_get(entry, "of")) ||
		    was_row_id(json_object_get(entry, "past")))
			return true;
	return false;
}

bool sql_marks_possible(const struct meta_table *t)
{
	if (meta_table_column(t, RPC_ROW_ID) || meta_table_column(t, "__op"))
		return false;
	for (size_t i = 0; i < t->n_columns; i++)
		if (was_row_id(t->columns[i].past))
			return false;
	for (size_t i = 0; i < t->n_tablets; i++)
		for (size_t k = 0; k < t->tablets[i].n_rowsets; k++)
			if (!rpc_is_segment(t->tablets[i].rowsets[k].id))
				return false;
	return t->n_columns + 2 <= META_COLUMNS_MAX;
}

int sql_marks_number(struct plan_table *t, enum sql_marking how, struct err *err)
{
	for (size_t i = 0; i < t->n_tablets; i++) {
		if ((t->tablets[i].rowsets.n + 1) * t->n_tablets > INT32_MAX)
			return err_cause(
				err, RPC_CAUSE_LIMIT,
				err_set(err, SQL_ERR(1105),
			                "Cannot change table %s.%s: a tablet has too many files",
			                t->db, t->name));
		for (size_t k = 0; k < t->tablets[i].rowsets.n; k++)
			t->tablets[i].rowsets.v[k].marks.number =
				(uint32_t)((k + 1) * t->n_tablets + i);
	}
	for (size_t i = 0; i < t->n_objects; i++)
		t->objects[i].marks.number = (uint32_t)i + 1;
	t->columns = xreallocarray(t->columns, t->n_columns + 1, sizeof(*t->columns));
	t->columns[t->n_columns++] =
		(struct plan_column){ .name = xstrdup(RPC_ROW_ID), .type = xstrdup("BIGINT") };
	t->inverted = how == SQL_MARKS_RENEW;
	if (t->inverted && t->merge) /* an overwritten tombstone is hidden like any row */
		json_object_set_new(t->merge, "keep", json_true());
	return 0;
}

static json_t *column_of(const char *name, const char *type)
{
	return json_pack("{s:s, s:s, s:b}", "name", name, "type", type, "nullable", 1);
}

void sql_marks_output(json_t *output, enum sql_marking how)
{
	bool rows = how == SQL_MARKS_ROWS;
	json_t *columns = rows ? json_copy(json_object_get(output, "columns")) : json_array();
	json_array_append_new(columns, column_of(RPC_ROW_ID, "BIGINT"));
	if (rows) /* Change feeds often give an Iceberg table a column __op. */
		json_array_append_new(
			columns, column_of(json_object_get(output, "lake") ? "__roost_op" : "__op",
		                           "TINYINT"));
	json_object_set_new(output, "columns", columns);
	json_object_set_new(output, "marks", json_string(rows ? "rows" : "only"));
}

/* False: the table has no such file. */
static bool find_file(const struct plan_table *t, int64_t number, struct data_file *ret)
{
	const size_t lists = t->n_tablets ? t->n_tablets : 1, at = (size_t)number / lists - 1;
	const struct plan_tablet *b = &t->tablets[(size_t)number % lists];
	if (at >= (t->n_tablets ? b->rowsets.n : t->n_objects))
		return false;
	if (t->n_tablets) {
		const struct meta_rowset *r = &b->rowsets.v[at];
		*ret = (struct data_file){ r->id, b->id, r->partition, r->rows, 0, &r->marks };
	} else {
		const struct plan_object *o = &t->objects[at];
		*ret = (struct data_file){ o->key,    0,        o->partition, (uint64_t)o->rows,
			                   o->bucket, &o->marks };
	}
	return ret->marks->number == number;
}

/* Turns the writer's description of a vector into the catalog's, without `of`. */
static int describe(const struct plan_table *t, json_t *piece, struct data_file *ret,
                    struct err *err)
{
	INVARIANT(find_file(t, data_get_int(piece, "marks.number", 0), ret), err);
	INVARIANT(ret->tablet == data_get_int(piece, "tablet", 0), err);
	uint64_t id =
		ret->marks->id ? ret->marks->id : meta_origin(0, ret->tablet, ret->name) >> 1 | 1;
	json_object_set_new(piece, "marks",
	                    json_pack("{s:I, s:I, s:b}", "id", (json_int_t)id, "deleted",
	                              (json_int_t)data_get_int(piece, "marks.deleted", 0), "vector",
	                              1));
	if (ret->partition)
		json_object_set_new(piece, "partition", json_integer(ret->partition));
	if (ret->bucket)
		json_object_set_new(piece, "bucket", json_integer((json_int_t)ret->bucket - 1));
	return 0;
}

/* {name: a piece in its partition}, of the data files that the transaction has written or marked. */
static json_t *touched_files(const struct sql_txn *txn, int64_t table)
{
	json_t *all = json_object();
	for (size_t i = 0; i < txn->parts.n; i++)
		DATA_EACH(piece, txn->parts.v[i].table == table ? txn->parts.v[i].pieces : NULL)
			json_object_set(all,
			                data_text(piece, meta_is_vector(piece)       ? "marks.of"
			                                 : data_get(piece, "tablet") ? "id"
			                                                             : "key"),
			                piece);
	return all;
}

/* {number: the rows that the statement deletes from that file}; several tasks may each have some. */
static json_t *count_marks(const json_t *pieces)
{
	json_t *sums = json_object();
	DATA_EACH(piece, pieces) {
		const int64_t number = data_get_int(piece, "marks.number", 0);
		const char *key = (const char *)&number;
		json_int_t before = json_integer_value(json_object_getn(sums, key, sizeof(number)));
		json_object_setn_new_nocheck(
			sums, key, sizeof(number),
			json_integer(before + data_get_int(piece, "marks.deleted", 0)));
	}
	return sums;
}

struct naming {
	const struct plan_table *table;
	struct sql_txn_part *part;
	json_t *sums, *touched, *emptied;
	json_t *kept, *needless; /* pieces */
};

static int name_vector(struct naming *n, json_t *piece, struct err *err)
{
	const int64_t number = data_get_int(piece, "marks.number", 0);
	const uint64_t deleted = (uint64_t)json_integer_value(
		json_object_getn(n->sums, (const char *)&number, sizeof(number)));
	struct data_file f;
	int rc = describe(n->table, piece, &f, err);
	if (rc < 0)
		return rc;
	INVARIANT(deleted <= f.rows, err);
	json_t *marks = json_object_get(piece, "marks");
	const json_t *earlier = json_object_get(n->touched, f.name);
	json_object_set_new(marks, "of", json_string(f.name));
	if (earlier) /* its partition may not exist yet */
		json_object_set_new(piece, "partition",
		                    json_deep_copy(json_object_get(earlier, "partition")));
	else
		json_object_set_new(marks, "seen", json_integer((json_int_t)f.marks->deleted));
	json_array_append_new(n->part->scope, json_integer(f.partition));
	json_array_append(deleted < f.rows ? n->kept : n->needless, piece);
	if (deleted < f.rows)
		return 0;
	n->part->bytes -= (uint64_t)data_get_int(piece, "bytes", 0);
	if (!json_object_get(n->emptied, f.name)) {
		json_object_set_new(n->emptied, f.name, json_true());
		json_array_append_new(n->part->gone, json_string(f.name));
		plan_add_vector_names(n->table, f.marks, f.partition, n->part->gone);
	}
	return 0;
}

int sql_marks_name(struct meta *m, const struct plan_table *t, const struct sql_txn *txn,
                   struct sql_txn_part *part, int64_t *ret_changed, struct err *err)
{
	_cleanup_json_ json_t *sums = count_marks(part->pieces),
			      *touched = touched_files(txn, t->id), *emptied = json_object(),
			      *kept = json_array(), *needless = json_array();
	struct naming n = { t, part, sums, touched, emptied, kept, needless };
	part->gone = json_array();
	part->scope = json_array();
	*ret_changed = (int64_t)part->rows;
	DATA_EACH(piece, part->pieces) {
		*ret_changed += data_get_int(piece, "marks.dropped", 0);
		if (!json_object_get(piece, "marks"))
			json_array_append(kept, piece);
		else if (name_vector(&n, piece, err) < 0)
			return err->code;
	}
	json_array_clear(part->pieces);
	json_array_extend(part->pieces, kept);
	if (json_array_size(needless))
		meta_txn_discard(m, json_pack("[{s:I, s:O}]", "table", (json_int_t)t->id, "files",
		                              needless));
	return 0;
}

int sql_marks_renew(const struct plan_table *t, struct sql_txn_part *part, json_t **ret_resolved,
                    struct err *err)
{
	_cleanup_json_ json_t *names = json_array();
	part->gone = json_array();
	for (size_t i = 0; i < t->n_tablets; i++) {
		for (size_t k = 0; k < t->tablets[i].rowsets.n; k++) {
			const struct meta_rowset *r = &t->tablets[i].rowsets.v[k];
			json_array_append_new(names, json_string(r->id));
			plan_add_vector_names(t, &r->marks, r->partition, part->gone);
		}
	}
	for (size_t i = 0; i < t->n_objects; i++) {
		json_array_append_new(names, json_string(t->objects[i].key));
		plan_add_vector_names(t, &t->objects[i].marks, t->objects[i].partition, part->gone);
	}
	DATA_EACH(piece, part->pieces) {
		struct data_file f;
		int rc = describe(t, piece, &f, err);
		if (rc < 0)
			return rc;
		if (t->unique)
			json_object_set_new(json_object_get(piece, "marks"), "of",
			                    json_string(f.name));
	}
	*ret_resolved = t->unique ? TAKE_PTR(names) : NULL;
	return 0;
}
