/* Collects a load's filtered rows and lossy conversions. The report is ordered by row, whichever thread read it. */
#include <errno.h>

#include "engine/executor/load/load_priv.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

enum { ERRORS_MAX = 1000, EXCERPT_MAX = 200 };

char *duck_load_excerpt(struct str value)
{
	size_t n = value.len < EXCERPT_MAX ? value.len : EXCERPT_MAX;
	while (n && n < value.len && ((uint8_t)value.p[n] & 0xc0) == 0x80)
		n--;
	bool valid = duck_is_utf8((struct str){ value.p, n });
	char *text = xcalloc(n + 1, 1);
	for (size_t i = 0; i < n; i++) {
		uint8_t c = (uint8_t)value.p[i];
		text[i] = (char)(c < ' ' ? ' ' : c > 127 && !valid ? '?' : c);
	}
	return text;
}

void duck_load_reject(struct duck_load *l, int64_t row, char *message)
{
	(void)pthread_mutex_lock(&l->lock);
	l->filtered++;
	if (l->exact && !l->failure.code) {
		autofree char *located = duck_load_locate(l, row, message);
		(void)err_set(&l->failure, -EINVAL, "FILES(): %s", located);
	}
	struct duck_load_error *at = vec_more(&l->errors);
	for (; at > l->errors.v && at[-1].row > row; at--)
		*at = at[-1];
	at->row = row;
	at->message = message;
	if (l->errors.n > ERRORS_MAX)
		free(l->errors.v[--l->errors.n].message);
	(void)pthread_mutex_unlock(&l->lock);
}

void duck_load_note_loss(struct duck_load *l, struct duck_load_loss *loss, int64_t row,
                         struct str value)
{
	(void)pthread_mutex_lock(&l->lock);
	if (!loss->count || row < loss->first_row) {
		free(loss->first_value);
		loss->first_value = duck_load_excerpt(value);
		loss->first_row = row;
	}
	loss->count++;
	(void)pthread_mutex_unlock(&l->lock);
}

void duck_load_report_clear(struct duck_load *l)
{
	for (size_t i = 0; i < l->errors.n; i++)
		free(l->errors.v[i].message);
	vec_free(&l->errors);
	for (size_t i = 0; i < l->deferred.n; i++)
		free(l->deferred.v[i].message);
	vec_free(&l->deferred);
	if (l->failed)
		map_free(TAKE_PTR(l->failed));
	l->has_failed = false;
	free(l->invalid.message);
	l->invalid = (struct duck_load_error){ 0 };
	for (size_t i = 0; i < l->table.n; i++) {
		struct duck_load_column *c = &l->table.columns[i];
		for (size_t k = 0; k < ARRAY_LEN(c->losses); k++)
			free(c->losses[k].first_value);
		memset(c->losses, 0, sizeof(c->losses));
	}
	l->total = l->unselected = l->filtered = 0;
}

static json_t *list_losses(const struct duck_load *l, enum types_fit fit)
{
	json_t *list = json_array();
	for (size_t i = 0; i < l->table.n; i++) {
		const struct duck_load_loss *loss = &l->table.columns[i].losses[fit];
		if (loss->count)
			json_array_append_new(list, json_pack("{s:s, s:I, s:s, s:I}", "Column",
			                                      l->table.columns[i].name, "Count",
			                                      (json_int_t)loss->count, "FirstValue",
			                                      loss->first_value, "FirstRow",
			                                      (json_int_t)loss->first_row));
	}
	return list;
}

static void add_span(json_t *load, const char *name, struct duck_id_span span)
{
	if (span.low)
		json_object_set_new(
			load, name,
			json_pack("[I, I]", (json_int_t)span.low, (json_int_t)span.high));
}

/* The first row that the load cannot pass: one with an invalid value, or one more error row than Routine Load has left. */
static const struct duck_load_error *first_fatal(const struct duck_load *l)
{
	const uint64_t left = (uint64_t)data_get_int(l->options, "errors_left", INT64_MAX);
	const struct duck_load_error *excess = left < l->errors.n ? &l->errors.v[left] : NULL;
	if (l->invalid.row && (!excess || l->invalid.row <= excess->row))
		return &l->invalid;
	return excess;
}

static int fail_at(struct duck_load *l, const struct duck_load_error *fatal, struct err *err)
{
	autofree char *located = duck_load_locate(l, fatal->row, fatal->message);
	const struct duck_load_origin *o = duck_load_origin_of(l, fatal->row);
	if (o && data_get_bool(l->options, "framed", false))
		json_object_set_new(l->task->load, "bad",
		                    json_pack("{s:i, s:I, s:o}", "partition", o->frame.partition,
		                              "offset", (json_int_t)o->frame.offset, "error",
		                              data_json_string(fatal->message, "invalid")));
	return err_set(err, -EINVAL, "%s", located);
}

static int report(struct duck_load *l, struct err *err)
{
	json_t *errors = json_array(), *empty = json_array();
	json_int_t total = l->total, filtered = l->filtered, selected = total - l->unselected;
	for (size_t i = 0; i < l->errors.n; i++) {
		autofree char *message =
			duck_load_locate(l, l->errors.v[i].row, l->errors.v[i].message);
		json_array_append_new(errors, json_string(message));
	}
	for (size_t i = 0; l->json && filtered < total && i < l->table.n; i++)
		if (!l->table.columns[i].has_values && !l->table.columns[i].generated)
			json_array_append_new(empty, json_string(l->table.columns[i].name));
	json_decref(l->task->load);
	l->task->load = json_pack("{s:I, s:I, s:I, s:I, s:s, s:o, s:o, s:o, s:o}", "total", total,
	                          "loaded", selected - filtered, "filtered", filtered, "unselected",
	                          total - selected, "first_error", data_text(errors, "0"), "errors",
	                          errors, "unread", list_losses(l, TYPES_INVALID), "truncated",
	                          list_losses(l, TYPES_TRUNCATED), "empty", empty);
	add_span(l->task->load, "generated_ids", l->generated_ids);
	add_span(l->task->load, "explicit_ids", l->explicit_ids);
	const struct duck_load_error *fatal = first_fatal(l);
	if (fatal)
		return fail_at(l, fatal, err);
	if (filtered &&
	    (double)filtered / (double)selected > data_get_num(l->options, "max_filter_ratio", 0))
		return err_set(err, -EINVAL, "too many filtered rows: %lld of %lld; %s", filtered,
		               selected, data_text(errors, "0"));
	return 0;
}

int duck_load_finish(struct duck_task *t, int rc, struct err *err)
{
	for (struct duck_load *l = t->loads; l; l = l->next) {
		duck_load_query_free(TAKE_PTR(l->query));
		if (l->failure.code) { /* DuckDB keeps only the text of a table function's error */
			*err = l->failure;
			return err->code;
		}
		rc = rc < 0 || l->exact ? rc : report(l, err);
	}
	return rc;
}
