/* Applies small files of position deletes with the scan's decoder. Each small change adds one, and planning DuckDB's statement for it
 * would cost as much as the next change. */
#include "engine/executor/input/lake_deletes.h"
#include "engine/executor/scan/cursor.h"
#include "engine/executor/scan/object.h"
#include "lib/data/json.h"

enum { FILES_MAX = 64, ROWS_MAX = 1 << 16 };

struct opened {
	struct scan_file *files[FILES_MAX];
	size_t n;
};

static void opened_release(struct opened *o)
{
	for (size_t i = 0; i < o->n; i++)
		scan_cache_release(&o->files[i]->block);
}

static bool open_files(const struct job *j, struct opened *o)
{
	uint64_t rows = 0;
	if (j->read.n > FILES_MAX)
		return false;
	for (size_t i = 0; i < j->read.n; i++) {
		const char *path = j->read.v[i].list->files[j->read.v[i].at].path;
		if (scan_cache_open(path, &o->files[i], &(struct err)ERR_INIT) < 0)
			return false;
		const struct scan_file *file = o->files[o->n++];
		rows += file->segment->rows;
		if (!file->parquet || rows > ROWS_MAX)
			return false;
		scan_object_prefetch(path, 0, (int64_t)file->segment->bytes);
	}
	return true;
}

/* Returns {uri: the position of its target}, or NULL unless each data file has a URI of its own. */
static json_t *targets_by_uri(const struct job *j)
{
	_cleanup_json_ json_t *targets = json_object();
	DATA_EACH(file, j->named) {
		const char *uri = j->table->files[json_integer_value(file)].uri;
		if (!uri || json_object_get(targets, uri) ||
		    json_object_set(targets, uri, file) < 0)
			return NULL;
	}
	return TAKE_PTR(targets);
}

static int find_column(const struct segment *segment, const char *name, const char *type)
{
	const int at = segment_find(segment, name);
	return at >= 0 && strcmp(segment->columns[at].type, type) == 0 ? at : -1;
}

static void hide_rows(const struct job *j, const json_t *targets, struct place place,
                      const struct segment_page *uris, const struct segment_page *positions)
{
	for (size_t row = 0; row < uris->rows; row++) {
		if (segment_is_null(uris, row) || segment_is_null(positions, row))
			continue;
		const struct str uri = segment_string(uris, row);
		const json_t *file = json_object_getn(targets, uri.p, uri.len);
		struct target *t = file ? &j->targets[json_integer_value(file)] : NULL;
		if (t && duck_lake_applies(t, place))
			duck_lake_hide(t, (uint64_t)segment_int(positions, row));
	}
}

static bool apply_file(const struct job *j, const json_t *targets, struct place place,
                       struct scan_file *file)
{
	const int uri_column = find_column(file->segment, "file_path", "VARCHAR");
	const int position_column = find_column(file->segment, "pos", "BIGINT");
	_cleanup_(scan_reader_close) struct scan_reader reader = { .once = true };
	bool is_read = uri_column >= 0 && position_column >= 0;
	for (uint32_t group = 0; is_read && group < file->segment->n_groups; group++) {
		struct scan_block *uris =
			scan_reader_page(&reader, file, (uint32_t)uri_column, group);
		if (!uris)
			return false;
		struct scan_block *positions =
			scan_reader_page(&reader, file, (uint32_t)position_column, group);
		is_read = positions != NULL;
		if (is_read) {
			hide_rows(j, targets, place, uris->data, positions->data);
			scan_cache_release(positions);
		}
		scan_cache_release(uris);
	}
	return is_read;
}

bool duck_lake_apply_few_positions(const struct job *j)
{
	_cleanup_(opened_release) struct opened o = { 0 };
	_cleanup_json_ json_t *targets = open_files(j, &o) ? targets_by_uri(j) : NULL;
	bool is_applied = targets != NULL;
	for (size_t i = 0; is_applied && i < o.n; i++)
		is_applied = apply_file(j, targets, j->read.v[i], o.files[i]);
	return is_applied;
}
