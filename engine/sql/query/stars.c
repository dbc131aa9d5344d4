#include "engine/sql/query/stars.h"

#include "engine/parser/dialect/lex.h"
#include "engine/sql/query/query_priv.h"
#include "lib/data/json.h"

static bool binds(const struct sql_query_context *cx, const char *text, json_t *stars)
{
	struct err err = ERR_INIT;
	_cleanup_(sql_query_free) struct sql_query q = { .cx = cx, .stored = true, .err = &err };
	struct bind_catalog catalog = sql_query_catalog(&q);
	catalog.protect = NULL;
	json_t *node = NULL;
	catalog.stars = stars;
	return sql_query_parse_text(&q, cx->db, cx->modes, str_of(text), &node) == 0 &&
	       bind_query(&catalog, cx->db, text, node, &q.attempt.bound, &err) == 0;
}

/* Appends the text up to the first * after `from`, and its columns. Returns where it ends; 0: there is none. */
static size_t expand_next(const char *text, size_t from, const json_t *stars, struct buf *out)
{
	size_t next = SIZE_MAX, end = 0;
	DATA_EACH(star, stars) {
		size_t at = (size_t)data_get_int(star, "at", 0);
		next = at >= from && at < next ? at : next;
	}
	DATA_EACH(star, stars) {
		if ((size_t)data_get_int(star, "at", 0) != next)
			continue;
		(void)(end ? buf_adds(out, ", ") : buf_add(out, text + from, next - from));
		if (*data_text(star, "table")) {
			buf_add_quoted(out, data_text(star, "table"), '`');
			(void)buf_addc(out, '.');
		}
		buf_add_quoted(out, data_text(star, "column"), '`');
		end = next + (size_t)data_get_int(star, "length", 0);
	}
	return end;
}

char *sql_stars_expand(const struct sql_query_context *cx, struct str query)
{
	_cleanup_json_ json_t *stars = json_array();
	_cleanup_buf_ struct buf out = BUF_INIT(SQL_TEXT_MAX);
	autofree char *text = str_dup(query);
	if (!strchr(text, '*') || !binds(cx, text, stars) || !json_array_size(stars))
		return TAKE_PTR(text);
	size_t from = 0;
	for (size_t end; (end = expand_next(text, from, stars, &out));)
		from = end;
	(void)buf_adds(&out, text + from);
	return !out.overflow && binds(cx, buf_cstr(&out), NULL) ? buf_take(&out) : TAKE_PTR(text);
}
