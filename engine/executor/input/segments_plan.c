/* Applies the planner's hints to a task's scans: group by codes, top-N and runtime filters. Ignoring a hint never changes a result. */
#include "engine/executor/input/prepared.h"
#include "engine/executor/db/scan.h"
#include "engine/executor/input/segments.h"
#include "engine/executor/scan/top.h"
#include "engine/executor/scan/cursor.h"
#include "engine/executor/scan/transfer.h"
#include "lib/data/json.h"

enum {
	TRANSFER_ROWS = 30000,   /* fewer are joined faster than the statement is planned twice */
	ROWS_PER_CHARACTER = 30, /* likewise for a long statement */
	EXCHANGE_KEYS_MAX = 1 << 21,
	MERGE_MEMORY_SHARE = 64,
};

static void apply_own_hints(const struct duck_task *t, struct scan_source *s, const json_t *hints)
{
	if (!s || s->rows <= DUCK_PREPARED_ROWS)
		return;
	DATA_EACH(name, json_object_get(hints, "codes"))
		if (scan_source_column(s, data_str(name).p) < s->columns.n)
			scan_source_use_codes(s, scan_source_column(s, data_str(name).p));
	size_t column = scan_source_column(s, data_text(hints, "top.column"));
	int64_t rows = data_get_int(hints, "top.rows", 0);
	/* Through a WITH, DuckDB may keep a filter from the scan without offering it. */
	if (t->names_tables && column < s->columns.n &&
	    s->columns.v[column].type.id != XCHG_NESTED && rows > 0 && rows <= SCAN_TOP_ROWS_MAX)
		s->top = (struct scan_top){ column, (size_t)rows,
			                    data_get_bool(hints, "top.descending", false),
			                    data_get_bool(hints, "top.nulls_first", false) };
}

struct exchange_keys {
	const struct scan_type *wanted;
	bool nulls; /* NULL equals NULL, so keys with a NULL make no filter */
	bool mismatch;
	VEC(int64_t) numbers;
	struct scan_keys *strings;
};

static void add_block(void *arg, const struct xchg_column *column, const struct xchg_vector *v,
                      uint32_t rows)
{
	struct exchange_keys *x = arg;
	struct scan_type type;
	x->mismatch |= !scan_type_of(column, &type) || type.kind == SEGMENT_WIDE ||
	               !scan_types_match(&type, x->wanted);
	for (size_t i = 0; x->nulls && v->validity && i < rows; i++)
		x->mismatch |= !(v->validity[i / 8] >> (i % 8) & 1);
	if (!x->mismatch && x->strings)
		scan_keys_add(x->strings,
		              &(struct segment_page){ .rows = rows,
		                                      .offsets = v->offsets,
		                                      .bytes = (const char *)v->data },
		              NULL);
	for (size_t i = 0; !x->mismatch && !x->strings && i < rows; i++)
		if (!v->validity || v->validity[i / 8] >> (i % 8) & 1)
			vec_push(&x->numbers,
			         SEGMENT_BY_WIDTH(type.width, scan_stored_int, false, v->data, i));
}

/* The other side of the join came from other nodes. Returns a scan_match. */
static int filter_by_exchange(struct scan_source *s, size_t column, const char *token,
                              const json_t *hint, uint64_t rows, struct err *err)
{
	struct exchange_keys x = { .wanted = &s->columns.v[column].type,
		                   .nulls = data_get_bool(hint, "nulls", false) };
	if (rows > EXCHANGE_KEYS_MAX || rows > s->estimate / 2)
		return 0;
	if (x.wanted->kind == SEGMENT_BYTES)
		x.strings = scan_keys_new(SEGMENT_BYTES, 0, 0, rows);
	int rc = duck_scan_column(token, data_text(hint, "key"), add_block, &x, err);
	struct scan_keys *keys =
		x.strings ? x.strings : scan_keys_of_ints(x.numbers.v, x.numbers.n);
	rows = x.numbers.n;
	vec_free(&x.numbers);
	if (rc == 0 && !x.mismatch)
		return scan_offer_keys(s, column, keys, rows, err);
	scan_keys_free(keys);
	return rc;
}

struct links {
	VEC(struct scan_link) scans;
	VEC(const json_t *) hints; /* of each */
};

static size_t input_of(const struct duck_task *t, const json_t *hint)
{
	size_t at = 0;
	while (at < t->inputs.n && !data_is(hint, "from", t->inputs.v[at].name))
		at++;
	return at;
}

/* A join that only filters has no work left after an exact runtime filter. */
static void drop_join(struct duck_task *t, const json_t *hint, int match)
{
	const char *kind = data_get_str(hint, "replaces");
	if (kind && match >= (strcmp(kind, "SEMI") == 0 ? SCAN_MATCHES : SCAN_MATCHES_ONCE))
		duck_fragment_drop_join(t, &t->inputs.v[input_of(t, hint)]);
}

static double share_of(const json_t *input)
{
	double share = data_get_num(input, "hints.share", 1);
	return share > 0 && share < 1 ? share : 1;
}

static bool may_have_nulls(struct scan_source *s, size_t column)
{
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = scan_cursor_new(s);
	bool may = s->columns.v[column].path != NULL;
	for (size_t i = 0; !may && i < s->units.n; i++) {
		scan_cursor_move(c, &s->units.v[i]);
		struct segment_page_info zone = scan_cursor_zone(c, column);
		may = zone.nulls || zone.unknown;
	}
	return may;
}

static int add_link(struct duck_task *t, const json_t *inputs, size_t to, const json_t *hint,
                    struct links *all, struct err *err)
{
	struct scan_link l = { .to = t->inputs.v[to].source,
		               .to_share = share_of(json_array_get(inputs, to)) };
	size_t from = input_of(t, hint);
	l.column = scan_source_column(l.to, data_text(hint, "column"));
	if (from == t->inputs.n || from == to || l.column == l.to->columns.n)
		return 0;
	const json_t *input = json_array_get(inputs, from);
	if (t->inputs.v[from].token) {
		int match =
			filter_by_exchange(l.to, l.column, t->inputs.v[from].token, hint,
		                           (uint64_t)data_get_int(input, "rows", INT64_MAX), err);
		drop_join(t, hint, match);
		return match < 0 ? match : 0;
	}
	l.from = t->inputs.v[from].source;
	l.from_share = share_of(input);
	l.key = l.from ? scan_source_column(l.from, data_text(hint, "key")) : 0;
	if (l.from && l.key < l.from->columns.n &&
	    scan_types_match(&l.from->columns.v[l.key].type, &l.to->columns.v[l.column].type) &&
	    !(data_get_bool(hint, "nulls", false) && may_have_nulls(l.from, l.key))) {
		vec_push(&all->scans, l);
		vec_push(&all->hints, hint);
	}
	return 0;
}

/* Only planning hands the other filters to the scans. Where they are known, a much shorter statement does that. */
static int offer_filters(struct duck_task *t, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	duckdb_prepared_statement statement = NULL;
	for (size_t i = 0; i < t->inputs.n; i++)
		if (t->inputs.v[i].filtered)
			(void)buf_addf(&sql, "%s%s", sql.len ? " UNION ALL " : "",
			               t->inputs.v[i].filtered);
	const char *filters = data_get_str(t->form, "filters");
	if (filters)
		(void)buf_adds(&sql, filters);
	int rc = !(t->is_planned || filters) || sql.overflow ? duck_task_prepare(t, &statement, err)
	         : sql.len ? duck_prepare(&t->session, sql.p, &statement, err)
	                   : 0;
	duckdb_destroy_prepare(&statement);
	return rc;
}

int duck_segments_plan(struct duck_task *t, const json_t *inputs, struct err *err)
{
	bool joins = false;
	for (size_t i = 0; i < t->inputs.n; i++) {
		const json_t *hints = json_object_get(json_array_get(inputs, i), "hints");
		apply_own_hints(t, t->inputs.v[i].source, hints);
		const json_t *roles =
			json_object_get(json_object_get(t->form, "partials"), t->inputs.v[i].name);
		if (roles && t->inputs.v[i].token)
			duck_scan_merge(t->inputs.v[i].token, roles,
			                (size_t)t->session.duck->memory_limit / MERGE_MEMORY_SHARE);
		joins |= json_object_get(hints, "joins") != NULL;
	}
	if (!joins || t->input_rows < TRANSFER_ROWS ||
	    (!t->is_planned && t->input_rows < ROWS_PER_CHARACTER * strlen(t->fragment)))
		return 0;
	struct links all = { 0 };
	int rc = offer_filters(t, err);
	for (size_t i = 0; rc == 0 && i < t->sources.n; i++)
		rc = scan_estimate(t->sources.v[i], err);
	for (size_t i = 0; i < t->inputs.n; i++)
		DATA_EACH(hint, t->inputs.v[i].source
		                        ? data_get(json_array_get(inputs, i), "hints.joins")
		                        : NULL)
			rc = rc < 0 ? rc : add_link(t, inputs, i, hint, &all, err);
	if (rc == 0)
		rc = scan_transfer(all.scans.v, all.scans.n, (unsigned)t->session.duck->threads,
		                   err);
	for (size_t i = 0; i < all.hints.n; i++)
		drop_join(t, all.hints.v[i], (int)all.scans.v[i].match);
	vec_free(&all.scans);
	vec_free(&all.hints);
	return rc < 0 ? rc : duck_fragment_write(t, err);
}

json_t *duck_segments_stats(const struct duck_task *t)
{
#define X(name, key) key,
	static const char *const keys[] = { SCAN_COUNTERS(X) };
#undef X
	json_t *stats = t->sources.n ? json_object() : NULL;
	for (size_t k = 0; stats && k < SCAN_N_COUNTERS; k++) {
		uint64_t rows = 0;
		for (size_t i = 0; i < t->sources.n; i++)
			rows += t->sources.v[i]->counters[k];
		if (rows)
			json_object_set_new(stats, keys[k], json_integer((json_int_t)rows));
	}
	return stats;
}
