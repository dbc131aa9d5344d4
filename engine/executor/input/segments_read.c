/* The files of one of Roost's tables as the parts of one scan. Those that a column map cannot bring to today's schema become one
 * source for each schema that they were written with, below SQL that applies the changes. */
#include <errno.h>

#include "engine/common/rpc.h"
#include "engine/common/types/names.h"
#include "engine/executor/input/input.h"
#include "engine/executor/input/fallback.h"
#include "engine/executor/input/merge.h"
#include "engine/executor/input/segments.h"
#include "engine/executor/input/share.h"
#include "engine/executor/scan/vectors.h"
#include "lib/data/json.h"

struct branch { /* files that are read alike */
	const json_t *forms;
	uint64_t schema;
	bool aggregated;               /* its keys may occur in several files */
	const struct scan_origin *map; /* into the table's source; or NULL */
	struct scan_source *source;    /* of their stored columns; or NULL */
};

struct reading {
	struct duck_table *table;
	struct duck_task *task;
	const json_t *input, *merge, *select;
	const struct duck_columns *columns;
	size_t seen; /* of the columns, by the fragment */
	bool drops_deletes, has_vectors, numbered;
	bool maps;                   /* the table's source has all columns */
	struct scan_source *objects; /* Parquet files that DuckDB reads; or NULL */
	VEC(struct scan_part) parts; /* the version is the position in files */
	VEC(struct branch) branches;
};

static void reading_clear(struct reading *r)
{
	for (size_t i = 0; i < r->parts.n; i++)
		scan_part_release(&r->parts.v[i]);
	vec_free(&r->parts);
	vec_free(&r->branches);
}

int duck_segment_open(struct duck_task *t, const char *path, struct scan_source **ret,
                      struct err *err)
{
	_cleanup_(scan_part_release) struct scan_part part = { 0 };
	int rc = duck_part_open(t, path, &part, err);
	if (rc < 0)
		return rc;
	const struct segment *segment = part.file->segment;
	*ret = duck_source_new(t);
	for (size_t i = 0; rc == 0 && i < segment->n_columns; i++)
		if (*segment->columns[i].type)
			rc = scan_source_add_column(*ret, segment->columns[i].name,
			                            segment->columns[i].type, err);
	return rc < 0 ? rc : scan_source_add_part(*ret, &part, err);
}

static int add_form(struct scan_source *s, const struct scan_file *file, const json_t *form,
                    struct err *err)
{
	int rc = data_get_str(form, "name")
	                 ? duck_source_add_stored(s, file, data_text(form, "name"), err)
	                 : 0;
	DATA_EACH(argument, json_object_get(form, "of"))
		rc = rc < 0 ? rc : add_form(s, file, argument, err);
	return rc;
}

static int add_column(const struct reading *r, const struct branch *b, const struct scan_file *file,
                      size_t i, struct err *err)
{
	if (r->numbered && strcmp(r->columns->v[i].name, RPC_ROW_ID) == 0)
		return scan_source_column(b->source, RPC_ROW_ID) < b->source->columns.n
		               ? 0
		               : scan_source_add_column(b->source, RPC_ROW_ID, "BIGINT", err);
	return b->forms ? add_form(b->source, file, json_array_get(b->forms, i), err)
	                : duck_source_add_stored(b->source, file, r->columns->v[i].name, err);
}

/* After a change of the column, SQL converts it and then follows the path. */
static int add_selected(const struct reading *r, const struct branch *b,
                        const struct scan_file *file, const json_t *item, struct err *err)
{
	const char *of = data_get_str(item, "path.of");
	size_t i = duck_columns_find(r->columns, of ? of : data_text(item, "name"));
	int at = of ? segment_find(file->segment, of) : -1;
	bool same = !b->forms ||
	            duck_is_unchanged(json_array_get(b->forms, i),
	                              json_array_get(json_object_get(r->input, "columns"), i));
	if (at >= 0 && same &&
	    scan_source_add_path(b->source, item, file->segment->columns[at].type))
		return 0;
	return add_column(r, b, file, i, err);
}

static int drop_tombstones(struct scan_source *s, struct err *err)
{
	const size_t op = scan_source_column(s, SCAN_OP);
	vec_push(&s->filters, scan_predicate_new(SCAN_RANGE, op));
	return op < s->columns.n ? 0 : scan_source_add_column(s, SCAN_OP, "TINYINT", err);
}

static int open_branch(struct reading *r, struct branch *b, const struct scan_file *file,
                       struct err *err)
{
	struct scan_source *s = b->source = duck_source_new(r->task);
	int rc = 0;
	size_t n = b->aggregated ? r->columns->n : r->select ? 0 : r->seen;
	for (size_t i = 0; rc == 0 && i < n; i++)
		rc = add_column(r, b, file, i, err);
	DATA_EACH(item, b->aggregated ? NULL : r->select)
		rc = rc < 0 ? rc : add_selected(r, b, file, item, err);
	if (rc == 0 && (b->aggregated || !s->columns.n))
		rc = scan_source_add_column(s, SCAN_VERSION, "BIGINT", err);
	return rc < 0 || !r->drops_deletes ? rc : drop_tombstones(s, err);
}

/* Gives the table's source the columns that the statement sees, with today's types. */
static bool add_seen(const struct reading *r)
{
	bool all = true;
	for (size_t i = 0; !r->select && i < r->seen; i++)
		all = all && duck_table_add_column(r->table, i);
	DATA_EACH(item, r->select) {
		const char *of = data_get_str(item, "path.of");
		const size_t i = duck_columns_find(r->columns, of ? of : data_text(item, "name"));
		_cleanup_buf_ struct buf type = BUF_INIT(XCHG_INSIDE_MAX);
		(void)xchg_type_name(&r->columns->v[i], &type);
		all = all && (of ? scan_source_add_path(r->table->source, item, buf_cstr(&type))
		                 : duck_table_add_column(r->table, i));
	}
	r->table->n_seen = r->table->source->columns.n;
	return all && r->table->n_seen;
}

struct mapping {
	const struct reading *reading;
	const json_t *forms;
	const struct scan_part *part;
};

/* Whether no type that the column has had changes a value. */
static bool only_widens(const char *stored, const json_t *form, const char *now)
{
	struct scan_origin step;
	DATA_EACH(type, json_object_get(form, "types")) {
		if (!scan_origin_widen(0, stored, data_str(type).p, &step))
			return false;
		stored = data_str(type).p;
	}
	return !json_object_get(form, "sketch") && scan_origin_widen(0, stored, now, &step);
}

static bool stored_origin(const struct scan_file *file, int column, const json_t *form,
                          const char *type, struct scan_origin *ret)
{
	const char *stored = file->segment->columns[column].type;
	if (file->parquet && types_kind_of(stored) == TYPES_VARCHAR &&
	    types_kind_of(type) == TYPES_LARGEINT) {
		*ret = (struct scan_origin){ .kind = SCAN_FROM_TEXT, .column = column };
		return only_widens(type, form, type);
	}
	return only_widens(stored, form, type) && scan_origin_widen(column, stored, type, ret);
}

static bool find_origin(void *arg, size_t column, struct scan_origin *ret)
{
	const struct mapping *m = arg;
	const struct reading *r = m->reading;
	const struct scan_column *c = &r->table->source->columns.v[column];
	const struct segment *segment = m->part->file->segment;
	const char *name = c->path ? c->of : c->name, *type = c->path ? c->of_type : c->type_name;
	const size_t i = m->forms ? duck_columns_find(r->columns, name) : 0;
	const json_t *form = json_array_get(m->forms, i);
	*ret = (struct scan_origin){ .kind = SCAN_VIRTUAL, .column = -1 };
	if ((r->numbered && strcmp(name, RPC_ROW_ID) == 0) ||
	    duck_table_skips(r->table, column, ret))
		return true;
	if (form && !data_get_str(form, "name")) {
		_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
		duck_file_value(&sql, r->columns, i, m->forms);
		return !c->path && !json_object_get(form, "sql") &&
		       duck_constant(r->task, buf_cstr(&sql), c, ret);
	}
	const int at = segment_find(segment, form ? data_text(form, "name") : name);
	if (at < 0)
		return strcmp(name, SCAN_OP) == 0;
	if (!stored_origin(m->part->file, at, form, type, ret))
		return false;
	ret->kind = c->path ? SCAN_PATH : ret->kind;
	return true;
}

static bool has_form(const struct scan_part *p, const json_t *form)
{
	bool all = !data_get_str(form, "name") || duck_part_has(p, data_text(form, "name"));
	DATA_EACH(argument, json_object_get(form, "of"))
		all = all && has_form(p, argument);
	return all;
}

/* Whether the scan reads all stored columns that the input needs. */
static bool is_scannable(const struct reading *r, const struct scan_part *p)
{
	const json_t *forms = duck_file_forms(r->input, &r->table->files[p->version]);
	for (size_t i = 0; p->file->parquet && i < r->columns->n; i++) {
		const char *name = r->columns->v[i].name;
		if (strcmp(name, SCAN_OP) != 0 && strcmp(name, RPC_ROW_ID) != 0 &&
		    !(forms ? has_form(p, json_array_get(forms, i)) : duck_part_has(p, name)))
			return false;
	}
	return true;
}

static void add_object(struct reading *r, struct scan_part *part)
{
	duck_table_count_rest(r->table, (size_t)part->version, part->file);
	r->objects = r->objects ? r->objects : duck_source_new(r->task);
	vec_push(&r->objects->parts, *part);
	*part = (struct scan_part){ 0 };
}

static int assign_part(struct reading *r, struct scan_part *p, bool aggregated, struct err *err)
{
	const struct exec_file *file = &r->table->files[p->version];
	const struct branch want = { duck_file_forms(r->input, file), p->file->segment->schema,
		                     .aggregated = aggregated };
	size_t at = 0;
	while (at < r->branches.n &&
	       (r->branches.v[at].forms != want.forms || r->branches.v[at].schema != want.schema ||
	        r->branches.v[at].aggregated != aggregated))
		at++;
	const bool is_new = at == r->branches.n;
	if (is_new)
		vec_push(&r->branches, want);
	struct branch *b = &r->branches.v[at];
	if (is_new && r->maps && !aggregated)
		b->map = scan_source_map(r->table->source, p->file, find_origin,
		                         &(struct mapping){ r, b->forms, p });
	p->map = b->map;
	if (p->map)
		return scan_source_add_part(r->table->source, p, err);
	if (is_new && is_scannable(r, p) && open_branch(r, b, p->file, err) < 0)
		return err->code;
	if (!b->source) {
		add_object(r, p);
		return 0;
	}
	duck_table_count_rest(r->table, (size_t)p->version, p->file);
	return scan_source_add_part(b->source, p, err);
}

static int assign_parts(struct reading *r, struct err *err)
{
	autofree bool *aggregated = json_object_get(r->merge, "how")
	                                    ? scan_parts_overlap(r->parts.v, r->parts.n)
	                                    : NULL;
	r->maps = add_seen(r);
	int rc = r->maps && r->drops_deletes ? drop_tombstones(r->table->source, err) : 0;
	for (size_t i = 0; rc == 0 && i < r->parts.n; i++)
		rc = assign_part(r, &r->parts.v[i], aggregated && aggregated[i], err);
	return rc;
}

static int attach_deletes(struct reading *r, struct err *err)
{
	const json_t *names = json_object_get(r->merge, "keys");
	autofree const char **keys = xcalloc(json_array_size(names) + 1, sizeof(*keys));
	DATA_EACH(name, names)
		keys[name_at] = data_str(name).p;
	const struct scan_delete_job job = { keys, json_array_size(names),
		                             (unsigned)r->task->session.duck->threads,
		                             &r->task->session.cancelled };
	if (r->merge)
		scan_parts_sort(r->parts.v, r->parts.n);
	r->drops_deletes &= !data_get_bool(r->merge, "keep", false);
	return json_object_get(r->merge, "how")
	               ? 0
	               : scan_deletes_attach(&job, r->parts.v, r->parts.n, err);
}

static int open_object(struct reading *r, const struct exec_file *file, struct scan_part part,
                       struct err *err)
{
	if (duck_count_file(r->task, file->path, err) < 0 ||
	    (part.deleted &&
	     scan_vectors_attach(&part, (uint64_t)file->rows + part.deleted, err) < 0))
		return err->code;
	add_object(r, &part);
	return 0;
}

static int open_file(struct reading *r, size_t at, struct err *err)
{
	const struct exec_file *file = &r->table->files[at];
	struct scan_part part = { .tablet = file->tablet,
		                  .partition = file->partition,
		                  .write = file->write,
		                  .bucket = r->merge ? 1 + file->bucket : 0,
		                  .version = (int64_t)at,
		                  .number = file->number,
		                  .vectors = file->vectors,
		                  .deleted = (uint64_t)file->deleted };
	if (!file->is_segment && !data_is(r->input, "kind", "objects"))
		return 0;
	if (duck_part_try(r->task, file, &part, err) < 0)
		return err->code;
	if (!part.file)
		return open_object(r, file, part, err);
	vec_push(&r->parts, part);
	r->drops_deletes |= file->has_tombstones;
	r->has_vectors |= part.deleted > 0;
	r->numbered |= part.number > 0;
	return part.number && part.file->segment->rows > UINT32_MAX
	               ? err_set(err, -EINVAL, "Cannot delete from a file of over 2^32 rows")
	               : 0;
}

/* Equal for files in which equal values of this key column are stored alike; 0: SQL must convert them. */
static unsigned key_encoding(const struct reading *r, const struct scan_part *p, const char *key)
{
	const size_t i = duck_columns_find(r->columns, key);
	const json_t *form = json_array_get(duck_file_forms(r->input, &r->table->files[p->version]),
	                                    i),
		     *column = json_array_get(json_object_get(r->input, "columns"), i);
	const int at = segment_find(p->file->segment, key);
	struct scan_origin o;
	if (!duck_part_has(p, key) || (form && !data_is(form, "name", key)))
		return 0;
	const bool same = !form || duck_is_unchanged(form, column) ||
	                  (stored_origin(p->file, at, form, data_text(column, "type"), &o) &&
	                   o.kind == SCAN_STORED);
	/* A LARGEINT of an early object is a DOUBLE, and has the kind of a widened BIGINT. */
	const struct segment_column *stored = &p->file->segment->columns[at];
	return same ? 1 + 2 * stored->kind + (types_kind_of(stored->type) == TYPES_DOUBLE) : 0;
}

/* Whether the scan can resolve the input's duplicate keys. */
static bool can_merge(const struct reading *r)
{
	const struct exec_file *files = r->table->files;
	const bool needs_all =
		json_object_get(r->merge, "how") || data_get_bool(r->merge, "keep", false);
	if (data_get_bool(r->input, "disjoint", false))
		return true;
	if (r->parts.n < r->table->n_files)
		return false;
	for (size_t i = 0; i < r->parts.n; i++) {
		const struct scan_part *p = &r->parts.v[i];
		if (i && p->file->segment->schema == p[-1].file->segment->schema &&
		    str_eq(str_of(files[i].form), str_of(files[i - 1].form)))
			continue;
		if (needs_all && !is_scannable(r, p))
			return false;
		DATA_EACH(key, json_object_get(r->merge, "keys")) {
			const unsigned encoding = key_encoding(r, p, data_str(key).p);
			if (!encoding || (i && encoding != key_encoding(r, p - 1, data_str(key).p)))
				return false;
		}
	}
	return true;
}

static void select_branches(const struct reading *r, struct buf *sql)
{
	VEC(struct duck_data_file) pieces = { 0 };
	struct buf *rest = &r->table->rest;
	for (size_t k = 0; k < r->branches.n; k++) {
		const struct branch *b = &r->branches.v[k];
		if (!b->source)
			continue;
		autofree char *from = duck_source_table(b->source);
		if (b->aggregated) {
			vec_push(&pieces, (struct duck_data_file){ .from = TAKE_PTR(from),
			                                           .forms = b->forms,
			                                           .versioned = true });
			continue;
		}
		if (r->select) {
			duck_select_paths(rest, r->input, r->columns, b->forms, b->source);
		} else {
			(void)buf_adds(rest, rest->len ? " UNION ALL " : "");
			duck_select_list(rest, r->columns, r->seen, b->forms);
		}
		(void)buf_addf(rest, " FROM %s", from);
	}
	if (pieces.n) {
		(void)buf_adds(sql, sql->len ? " UNION ALL " : "");
		duck_merge_read(sql, r->columns, r->merge, pieces.v, pieces.n);
	}
	for (size_t i = 0; i < pieces.n; i++)
		free(pieces.v[i].from);
	vec_free(&pieces);
}

int duck_segments_select(struct duck_table *table, struct buf *sql, struct err *err)
{
	const json_t *input = table->input;
	_cleanup_(reading_clear) struct reading r = { .table = table,
		                                      .task = table->task,
		                                      .input = input,
		                                      .merge = json_object_get(input, "merge"),
		                                      .select = json_object_get(input, "select"),
		                                      .columns = table->columns };
	int rc = 0;
	r.seen = r.merge ? (size_t)data_get_int(r.merge, "seen", 0) : r.columns->n;
	const uint64_t bytes = r.task->input_bytes, rows = r.task->input_rows;
	for (size_t i = 0; rc == 0 && i < table->n_files; i++)
		rc = open_file(&r, i, err);
	if (rc == 0 && r.merge && !can_merge(&r)) {
		r.task->input_bytes = bytes;
		r.task->input_rows = rows;
		return DUCK_SEGMENTS_UNMERGED;
	}
	if (rc == 0 && (r.merge || r.has_vectors))
		rc = attach_deletes(&r, err);
	for (size_t i = 0; rc == 0 && json_object_get(input, "inverted") && i < r.parts.n; i++)
		scan_deletes_invert(&r.parts.v[i]);
	for (size_t i = 0; rc == 0 && i < r.parts.n; i++)
		rc = duck_share_hide(r.task, input, table->files[r.parts.v[i].version].keep,
		                     &r.parts.v[i], err);
	if (rc == 0)
		rc = assign_parts(&r, err);
	if (rc == 0 && r.objects)
		rc = duck_fallback_select(table, r.objects, r.seen, sql, err);
	if (rc == 0)
		select_branches(&r, sql);
	return rc;
}
