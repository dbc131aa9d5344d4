/* An input's segments become one source for each schema that they were written with; SQL above it applies the schema changes. */
#include <errno.h>
#include <sys/stat.h>

#include "engine/common/rpc.h"
#include "engine/executor/input/input.h"
#include "engine/executor/input/live_rows.h"
#include "engine/executor/input/merge.h"
#include "engine/executor/db/meter.h"
#include "engine/executor/input/segments.h"
#include "engine/executor/input/share.h"
#include "engine/executor/scan/function.h"
#include "engine/executor/scan/vectors.h"
#include "lib/data/json.h"

struct branch {
	const json_t *forms;
	bool aggregated; /* its keys may occur in several segments */
	struct scan_source *source;
};

struct reading {
	struct duck_task *task;
	const json_t *input, *files, *merge, *select;
	const struct duck_columns *columns;
	size_t seen; /* of the columns, by the fragment */
	bool drops_deletes, has_vectors, numbered;
	struct scan_source *objects; /* Parquet files that are read by row number; or NULL */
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

bool duck_is_segment(const json_t *file)
{
	return json_is_true(json_object_get(file, "native")) ||
	       str_ends(str_of(duck_file_path(file)), SEGMENT_SUFFIX);
}

/* The file itself, or the segment with its keys; NULL: neither. */
static const char *segment_of(const json_t *file)
{
	return duck_is_segment(file) ? duck_file_path(file) : data_get_str(file, "keys");
}

char *duck_source_table(const struct scan_source *s)
{
	return xasprintf(SCAN_FUNCTION "('%s')", s->token);
}

bool duck_segments_can_merge(const json_t *input, const struct duck_columns *columns)
{
	const char *schema;
	json_t *forms;
	if (data_get_bool(input, "disjoint", false))
		return true;
	DATA_EACH(file, json_object_get(input, "files"))
		if (!segment_of(file))
			return false;
	json_object_foreach(json_object_get(input, "forms"), schema, forms)
	{
		DATA_EACH(key, data_get(input, "merge.keys")) {
			size_t at = duck_columns_find(columns, data_str(key).p);
			if (!duck_is_unchanged(
				    json_array_get(forms, at),
				    json_array_get(json_object_get(input, "columns"), at)))
				return false;
		}
	}
	return true;
}

static int open_part(struct duck_task *t, const char *path, struct scan_part *part, struct err *err)
{
	int rc = path ? scan_cache_open(path, &part->file, err)
	              : err_set(err, -EINVAL, "inputs.files: a path is needed");
	if (rc < 0)
		return rc == -EBADMSG ? (err->code = -EIO)
		                      : rc; /* -EBADMSG would report a lost exchange input */
	t->input_bytes += part->file->segment->bytes;
	t->input_rows += part->file->segment->rows;
	if (!part->file->long_values || t->long_values)
		return 0;
	/* Filters and joins would collect the scan's small chunks into full ones. */
	t->long_values = true;
	rc = duck_run(&t->session, "SET SESSION debug_enable_caching_operators = false", err);
	if (rc < 0)
		scan_part_release(part);
	return rc;
}

static struct scan_source *new_source(struct duck_task *t)
{
	struct scan_source *s = scan_source_new();
	unsigned tasks = duck_meter_running(t->session.duck->meter);
	s->threads = tasks > 1 ? ((unsigned)t->session.duck->threads + tasks - 1) / tasks : 0;
	s->once = t->reads_once;
	s->cancelled = &t->session.cancelled;
	vec_push(&t->sources, s);
	return s;
}

int duck_segment_open(struct duck_task *t, const char *path, struct scan_source **ret,
                      struct err *err)
{
	_cleanup_(scan_part_release) struct scan_part part = { 0 };
	int rc = open_part(t, path, &part, err);
	if (rc < 0)
		return rc;
	const struct segment *segment = part.file->segment;
	*ret = new_source(t);
	for (size_t i = 0; rc == 0 && i < segment->n_columns; i++)
		rc = scan_source_add_column(*ret, segment->columns[i].name,
		                            segment->columns[i].type, err);
	return rc < 0 ? rc : scan_source_add_part(*ret, &part, err);
}

/* With the type that the file has. */
static int add_stored(struct scan_source *s, const struct scan_file *file, const char *name,
                      struct err *err)
{
	int at = segment_find(file->segment, name);
	if (scan_source_column(s, name) < s->columns.n)
		return 0;
	if (at < 0 && strcmp(name, SCAN_OP) != 0)
		return err_set(err, -EIO, "segment %s has no column '%s'", file->path, name);
	return scan_source_add_column(s, name, at < 0 ? "TINYINT" : file->segment->columns[at].type,
	                              err);
}

int duck_segments_open(struct duck_task *t, const json_t *files, const json_t *columns,
                       struct scan_source **ret, struct err *err)
{
	struct scan_source *s = *ret = new_source(t);
	int rc = scan_source_add_column(s, SCAN_VERSION, "BIGINT", err);
	for (size_t i = 0; rc == 0 && i < json_array_size(files); i++) {
		_cleanup_(scan_part_release) struct scan_part part = { .version = (int64_t)i };
		rc = open_part(t, duck_file_path(json_array_get(files, i)), &part, err);
		DATA_EACH(column, i ? NULL : columns)
			rc = rc < 0 ? rc : add_stored(s, part.file, data_text(column, "name"), err);
		if (rc == 0)
			rc = scan_source_add_part(s, &part, err);
	}
	return rc;
}

static int add_form(struct scan_source *s, const struct scan_file *file, const json_t *form,
                    struct err *err)
{
	int rc = data_get_str(form, "name") ? add_stored(s, file, data_text(form, "name"), err) : 0;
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
	                : add_stored(b->source, file, r->columns->v[i].name, err);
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

static int open_branch(struct reading *r, struct branch *b, const struct scan_file *file,
                       struct err *err)
{
	struct scan_source *s = b->source = new_source(r->task);
	int rc = 0;
	size_t n = b->aggregated ? r->columns->n : r->select ? 0 : r->seen;
	for (size_t i = 0; rc == 0 && i < n; i++)
		rc = add_column(r, b, file, i, err);
	DATA_EACH(item, b->aggregated ? NULL : r->select)
		rc = rc < 0 ? rc : add_selected(r, b, file, item, err);
	if (rc == 0 && (b->aggregated || !s->columns.n))
		rc = scan_source_add_column(s, SCAN_VERSION, "BIGINT", err);
	if (rc < 0 || !r->drops_deletes)
		return rc;
	vec_push(&s->filters, scan_predicate_new(SCAN_RANGE, scan_source_column(s, SCAN_OP)));
	return add_stored(s, file, SCAN_OP, err);
}

static int assign_parts(struct reading *r, struct err *err)
{
	bool changed = json_object_get(r->input, "forms");
	autofree bool *aggregated = json_object_get(r->merge, "how")
	                                    ? scan_parts_overlap(r->parts.v, r->parts.n)
	                                    : NULL;
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < r->parts.n; i++) {
		struct scan_part *p = &r->parts.v[i];
		struct branch want = {
			.forms = changed ? duck_file_forms(
						   r->input,
						   json_array_get(r->files, (size_t)p->version))
			                 : NULL
		};
		want.aggregated = aggregated && aggregated[i];
		size_t at = 0;
		while (at < r->branches.n && (r->branches.v[at].forms != want.forms ||
		                              r->branches.v[at].aggregated != want.aggregated))
			at++;
		if (at == r->branches.n) {
			rc = open_branch(r, &want, p->file, err);
			vec_push(&r->branches, want);
		}
		if (rc == 0)
			rc = scan_source_add_part(r->branches.v[at].source, p, err);
	}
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

static void add_object(struct reading *r, struct scan_part part)
{
	r->objects = r->objects ? r->objects : new_source(r->task);
	vec_push(&r->objects->parts, part);
}

/* Takes out the parts that hold only the keys of an object. */
static void separate_objects(struct reading *r)
{
	size_t n = 0;
	for (size_t i = 0; i < r->parts.n; i++) {
		const struct scan_part p = r->parts.v[i];
		if (json_object_get(json_array_get(r->files, (size_t)p.version), "keys"))
			add_object(r, p);
		else
			r->parts.v[n++] = p;
	}
	r->parts.n = n;
}

static int open_object(struct reading *r, const json_t *file, struct scan_part part,
                       struct err *err)
{
	struct stat st;
	const char *path = duck_file_path(file);
	if (!path || stat(path, &st) < 0)
		return err_set(err, -EIO, "input file %s is missing", path ? path : "");
	r->task->input_bytes += (uint64_t)st.st_size;
	if (part.deleted &&
	    scan_vectors_attach(&part, (uint64_t)data_get_int(file, "rows", 0) + part.deleted,
	                        err) < 0)
		return err->code;
	add_object(r, part);
	return 0;
}

static int open_file(struct reading *r, size_t at, struct err *err)
{
	const json_t *file = json_array_get(r->files, at);
	struct scan_part part = {
		.tablet = json_integer_value(json_object_get(file, "group")),
		.partition = json_integer_value(json_object_get(file, "partition")),
		.write = json_integer_value(json_object_get(file, "write")),
		.bucket = r->merge ? 1 + data_get_int(file, "bucket", -1) : 0,
		.version = (int64_t)at,
		.number = json_integer_value(json_object_get(file, "number")),
		.vectors = json_object_get(file, "vectors"),
		.deleted = (uint64_t)json_integer_value(json_object_get(file, "deleted"))
	};
	if (part.number < 0 || part.number > INT32_MAX)
		return err_set(err, -EINVAL, "inputs.files.%zu: the number is out of range", at);
	if (!segment_of(file))
		return data_is(r->input, "kind", "objects") && duck_is_read_by_row(r->input, file)
		               ? open_object(r, file, part, err)
		               : 0;
	int rc = open_part(r->task, segment_of(file), &part, err);
	if (rc < 0)
		return rc;
	vec_push(&r->parts, part);
	r->drops_deletes |= json_is_true(json_object_get(file, "deletes"));
	r->has_vectors |= part.deleted > 0;
	r->numbered |= part.number > 0;
	return part.number && part.file->segment->rows > UINT32_MAX
	               ? err_set(err, -EINVAL, "Cannot delete from a file of over 2^32 rows")
	               : 0;
}

static struct scan_source *whole_source(const struct reading *r)
{
	const struct branch *b = r->branches.v;
	if (r->branches.n != 1 || b->forms || b->aggregated ||
	    r->parts.n != json_array_size(r->files))
		return NULL;
	const struct scan_source *s = b->source;
	for (size_t i = 0; i < (r->select ? json_array_size(r->select) : r->seen); i++) {
		const char *name = data_text(json_array_get(r->select, i), "name");
		if (i == s->columns.n || (r->select && strcmp(name, s->columns.v[i].name) != 0))
			return NULL;
		if (s->columns.v[i].path)
			continue;
		size_t at = r->select ? duck_columns_find(r->columns, name) : i;
		_cleanup_buf_ struct buf type = BUF_INIT(XCHG_INSIDE_MAX);
		if (at < r->columns->n)
			(void)xchg_type_name(&r->columns->v[at], &type);
		if (strcmp(buf_cstr(&type), s->columns.v[i].type_name) != 0)
			return NULL;
	}
	return b->source;
}

static void write_select(const struct reading *r, bool whole, struct buf *sql, struct buf *selected)
{
	VEC(struct duck_data_file) pieces = { 0 };
	for (size_t k = 0; k < r->branches.n; k++) {
		const struct branch *b = &r->branches.v[k];
		autofree char *table = duck_source_table(b->source);
		if (b->aggregated) {
			vec_push(&pieces, (struct duck_data_file){ .from = TAKE_PTR(table),
			                                           .forms = b->forms,
			                                           .versioned = true });
			continue;
		}
		if (r->select && !whole) {
			duck_select_paths(selected, r->input, r->columns, b->forms, b->source);
			(void)buf_addf(selected, " FROM %s", table);
			continue;
		}
		struct buf *out = r->select ? selected : sql;
		(void)buf_adds(out, out->len ? " UNION ALL SELECT " : "SELECT ");
		for (size_t i = 0; i < (r->select ? json_array_size(r->select) : r->seen); i++) {
			(void)buf_adds(out, i ? ", " : "");
			if (!whole) {
				duck_file_value(out, r->columns, i, b->forms);
				(void)buf_adds(out, " AS ");
			}
			duck_ident(out,
			           whole ? b->source->columns.v[i].name : r->columns->v[i].name);
		}
		(void)buf_addf(out, " FROM %s", table);
	}
	if (pieces.n) {
		(void)buf_adds(sql, sql->len ? " UNION ALL " : "");
		duck_merge_read(sql, r->columns, r->merge, pieces.v, pieces.n);
	}
	for (size_t i = 0; i < pieces.n; i++)
		free(pieces.v[i].from);
	vec_free(&pieces);
}

int duck_segments_select(struct duck_task *t, const json_t *input,
                         const struct duck_columns *columns, struct buf *sql, struct buf *selected,
                         struct scan_source **ret_whole, struct err *err)
{
	_cleanup_(reading_clear) struct reading r = { .task = t,
		                                      .input = input,
		                                      .files = json_object_get(input, "files"),
		                                      .merge = json_object_get(input, "merge"),
		                                      .select = json_object_get(input, "select"),
		                                      .columns = columns };
	int rc = 0;
	r.seen = r.merge ? (size_t)data_get_int(r.merge, "seen", 0) : columns->n;
	for (size_t i = 0; rc == 0 && i < json_array_size(r.files); i++)
		rc = open_file(&r, i, err);
	if (rc == 0 && (r.merge || r.has_vectors))
		rc = attach_deletes(&r, err);
	for (size_t i = 0; rc == 0 && json_object_get(input, "inverted") && i < r.parts.n; i++)
		scan_deletes_invert(&r.parts.v[i]);
	for (size_t i = 0; rc == 0 && json_object_get(input, "distribution") && i < r.parts.n; i++)
		rc = duck_share_hide(t, input,
		                     json_array_get(r.files, (size_t)r.parts.v[i].version),
		                     &r.parts.v[i], err);
	if (r.merge && rc == 0)
		separate_objects(&r);
	if (r.objects && rc == 0)
		rc = duck_live_rows_select(r.objects, input, columns, r.seen, sql, err);
	if (rc < 0 || (rc = assign_parts(&r, err)) < 0)
		return rc;
	*ret_whole = whole_source(&r);
	write_select(&r, *ret_whole != NULL, sql, selected);
	return 0;
}
