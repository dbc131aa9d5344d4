#include "engine/executor/input/warm.h"

#include "engine/executor/preagg/dictionary.h"
#include "engine/executor/preagg/preagg.h"
#include "lib/data/json.h"

struct warming {
	const json_t *output;
	size_t dictionary_bytes;
	const atomic_bool *cancelled;
	json_int_t pages;
};

static bool has_room(void)
{
	return scan_cache_used() < scan_cache_capacity() / 4 * 3;
}

static void warm_column(struct warming *w, struct scan_source *s, size_t column)
{
	const struct scan_column *about = &s->columns.v[column];
	/* Most integers are their own codes. */
	bool coded = data_has(json_object_get(w->output, "keys"), about->name) &&
	             about->type.kind != SEGMENT_INT && !scan_is_float(&about->type) &&
	             about->type.id != XCHG_NESTED;
	bool plain = !coded || data_has(json_object_get(w->output, "columns"), about->name);
	struct preagg_dictionary *d =
		coded ? preagg_dictionary_open(data_get_int(w->output, "table", 0), about,
	                                       w->dictionary_bytes)
		      : NULL;
	struct scan_cursor *c = scan_cursor_new(s);
	for (size_t i = 0; i < s->units.n && (d || plain) && has_room(); i++) {
		scan_cursor_move(c, &s->units.v[i]);
		if (c->reader.err.code)
			break;
		if (plain)
			(void)scan_cursor_page(c, column);
		if (d)
			scan_cache_release(preagg_dictionary_page(d, c, column));
		w->pages++;
	}
	scan_cursor_free(c);
	preagg_dictionary_close(d);
}

static void warm_file(struct warming *w, const char *path)
{
	struct err ignored = ERR_INIT;
	_cleanup_(scan_part_release) struct scan_part part = { 0 };
	if (scan_cache_open(path, &part.file, &ignored) < 0 || part.file->long_values)
		return;
	_cleanup_(scan_source_releasep) struct scan_source *s = scan_source_new();
	const struct segment *segment = part.file->segment;
	s->cancelled = w->cancelled;
	for (size_t i = 0; i < segment->n_columns; i++) {
		const char *name = segment->columns[i].name;
		if ((data_has(json_object_get(w->output, "columns"), name) ||
		     data_has(json_object_get(w->output, "keys"), name)) &&
		    scan_source_add_column(s, name, segment->columns[i].type, &ignored) < 0)
			return;
	}
	if (!s->columns.n || scan_source_add_part(s, &part, &ignored) < 0)
		return;
	for (size_t i = 0; i < s->columns.n; i++)
		warm_column(w, s, i);
}

json_t *duck_warm(const json_t *output, int64_t memory_limit, const atomic_bool *cancelled)
{
	struct warming w = { output, (size_t)memory_limit / PREAGG_DICTIONARY_SHARE, cancelled, 0 };
	DATA_EACH(path, json_object_get(output, "files"))
		if (has_room() && !*cancelled)
			warm_file(&w, data_str(path).p);
	const uint64_t rows = data_get_bool(output, "summaries", false)
	                              ? preagg_backlog_finish(memory_limit, cancelled)
	                              : 0;
	return json_pack("{s:b, s:I, s:I, s:b}", "ok", 1, "pages", w.pages, "rows",
	                 (json_int_t)rows, "cancelled", (int)*cancelled);
}
