#include "engine/planner/plan/operators.h"

#include <ctype.h>

#include "engine/planner/distribute/describe.h"
#include "lib/data/json.h"

enum { DETAIL_MAX = 600 };

static json_t *names_of(const struct coord_stage *s)
{
	json_t *names = json_object();
	DATA_EACH(item, data_get(s->ast, "statements.0.node.select_list"))
		json_object_set_new(names, data_text(item, "alias"),
		                    json_sprintf("column %zu", item_at + 1));
	DATA_EACH(input, s->n_tasks ? s->tasks[0].inputs : NULL) {
		DATA_EACH(column, json_object_get(input, "columns"))
			(void)json_object_del(names, data_text(column, "name"));
		(void)json_object_set(names, data_text(input, "name"),
		                      json_object_get(input, "tableName"));
	}
	(void)json_object_update(names, json_object_get(s->described, "names"));
	for (size_t i = 0; i < s->n_links; i++)
		json_object_set_new(names, s->links[i].name,
		                    json_sprintf("stage %zu", s->links[i].stage));
	return names;
}

static size_t token_length(const char *p)
{
	const char *end = *p == '\'' ? strchr(p + 1, '\'') : NULL;
	size_t n = 0;
	while (isalnum((unsigned char)p[n]) || p[n] == '_')
		n++;
	return end ? (size_t)(end + 1 - p) : n ? n : 1;
}

static json_t *renamed(const char *text, const json_t *names)
{
	_cleanup_buf_ struct buf out = BUF_INIT(1 << 20);
	for (size_t n; *text; text += n) {
		n = token_length(text);
		const json_t *name = json_object_getn(names, text, n);
		const struct str shown = name ? data_str(name) : (struct str){ text, n };
		(void)buf_add(&out, shown.p, shown.len);
	}
	return plan_clipped(buf_str(&out), DETAIL_MAX);
}

void plan_operators_text(const json_t *operators, int indent, struct buf *out)
{
	DATA_EACH(one, operators) {
		const char *detail = data_text(one, "detail");
		(void)buf_addf(out, "%*s%s%s%s",
		               indent + 2 * (uint8_t)data_get_int(one, "depth", 0), "",
		               data_text(one, "name"), *detail ? " " : "", detail);
		if (json_object_get(one, "rows"))
			(void)buf_addf(out, " (rows=%lld, time=%.2fms)",
			               (long long)data_get_int(one, "rows", 0),
			               data_get_num(one, "time_us", 0) / 1000);
		else if (json_object_get(one, "est_rows"))
			(void)buf_addf(out, " (est_rows=%lld)",
			               (long long)data_get_int(one, "est_rows", 0));
		(void)buf_addc(out, '\n');
	}
}

json_t *plan_operators(const struct coord_stage *s, const json_t *took)
{
	const json_t *ran = json_object_get(took, "operators");
	_cleanup_json_ json_t *names = names_of(s);
	json_t *all = json_deep_copy(ran ? ran : json_object_get(s->described, "operators"));
	DATA_EACH(one, all)
		if (ran || data_is(one, "name", "EXCHANGE"))
			json_object_set_new(one, "detail",
			                    renamed(data_text(one, "detail"), names));
	return all;
}
