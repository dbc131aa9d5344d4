/* Reads the parts of the hint that drop rows: its filters, and `first`. */
#include <errno.h>

#include "engine/executor/preagg/preagg_priv.h"
#include "engine/executor/scan/condition.h"
#include "engine/executor/scan/transfer.h"
#include "lib/data/json.h"

/* From positions in the scan's `columns` to those in the source. */
/* NOLINTNEXTLINE(misc-no-recursion): bounded by the depth of the request's JSON */
static void renumber(const struct preagg *p, json_t *filter)
{
	static const char *const keys[] = { "column", "other" };
	for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
		const json_t *name = json_array_get(json_object_get(p->job.scan, "columns"),
		                                    (size_t)data_get_int(filter, keys[i], -1));
		(void)json_integer_set(
			json_object_get(filter, keys[i]),
			name ? (json_int_t)scan_source_column(p->job.source, data_str(name).p)
			     : -1);
	}
	DATA_EACH(arg, json_object_get(filter, "args"))
		renumber(p, arg);
}

static bool add_filter(const struct preagg *p, const json_t *filter)
{
	_cleanup_json_ json_t *own = json_deep_copy(filter);
	renumber(p, own);
	return scan_add_condition(p->job.source, own);
}

int preagg_add_filters(struct preagg *p, struct err *err)
{
	struct scan_source *s = p->job.source;
	size_t before = s->judged = s->filters.n; /* so that no range is merged into those */
	DATA_EACH(filter, json_object_get(p->job.scan, "prune"))
		(void)add_filter(p, filter);
	scan_prune(s);
	while (s->filters.n > before)
		scan_predicate_free(s->filters.v[--s->filters.n]);
	s->judged = s->filters.n;
	DATA_EACH(filter, json_object_get(p->job.scan, "filters"))
		if (!add_filter(p, filter))
			return err_set(err, -EINVAL, "a condition is not supported");
	return scan_estimate(s, err);
}

int preagg_open_first(struct preagg *p, const json_t *json, struct err *err)
{
	const struct scan_source *s = p->job.source;
	p->keeps_passing = data_get_bool(json, "passing", false);
	if (p->keeps_passing) {
		p->first.rows = 1;
		return 0;
	}
	p->ranks_densely = json_object_get(json, "values") != NULL;
	p->first = (struct scan_top){
		scan_source_stored(s, data_text(json, "column")),
		(size_t)data_get_int(json, p->ranks_densely ? "values" : "rows", 0),
		data_get_bool(json, "descending", false), data_get_bool(json, "nulls_first", false)
	};
	if (p->first.column == s->columns.n || !p->first.rows || p->first.rows > PREAGG_FIRST_MAX ||
	    scan_is_float(&s->columns.v[p->first.column].type) ||
	    s->columns.v[p->first.column].type.id == XCHG_NESTED)
		return err_set(err, -EINVAL, "the order is not supported");
	return 0;
}
