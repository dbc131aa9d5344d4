#include "engine/sql/query/probe.h"

#include "engine/common/exchange/format.h"
#include "engine/planner/rewrite/block.h"
#include "engine/sql/query/partitions.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/result/result.h"
#include "engine/parser/dialect/mode.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

struct receiver {
	struct sql_sink sink;
	const struct sql_probe *probe;
};

static int on_done(struct sql_sink *sink, struct err *err)
{
	(void)sink;
	(void)err;
	return 0;
}

static int on_columns(struct sql_sink *sink, const struct sql_column *columns, size_t n,
                      struct err *err)
{
	(void)columns;
	(void)n;
	return on_done(sink, err);
}

static int on_row(struct sql_sink *sink, const struct sql_cell *cells, size_t n, struct err *err)
{
	const struct sql_probe *p = ((struct receiver *)(void *)sink)->probe;
	(void)err;
	p->row(p->arg, cells, n);
	return 0;
}

int sql_probe_run(const struct sql_query_context *cx, const struct sql_probe *p, struct err *err)
{
	char id[SQL_QUERY_ID];
	struct sql_query_context own = sql_query_wrapping(cx, id);
	own.modes = cx->modes;
	own.cached = own.rewrites = own.keep_profile = false;
	/* Without a sink of its own it takes no cached plan, which would read all files. */
	_cleanup_(sql_query_free) struct sql_query q = {
		.cx = &own, .err = err, .subset = p->subset, .newer = p->loaded
	};
	_cleanup_(xchg_reader_freep) struct xchg_reader *rows = NULL;
	struct receiver r = { { .columns = on_columns, .row = on_row, .done = on_done }, p };
	int rc = sql_query_normalise(&q, p->query);
	if (rc < 0)
		return rc;
	sql_query_watch(&q, p->query, NULL);
	rc = sql_query_execute(&q, p->query, id, NULL, &rows);
	if (rc == 0)
		rc = sql_result_send(rows, (const char *const *)q.bound->names, q.large,
		                     q.bound->n_names, &r.sink, err);
	return sql_query_watched(&q, rc);
}

const struct plan_scan *sql_only_scan(const struct plan_query *q, int64_t table)
{
	const struct plan_scan *found = NULL;
	for (size_t i = 0; i < q->n_scans; i++) {
		if (q->scans[i].table->id != table)
			continue;
		if (found)
			return NULL;
		found = &q->scans[i];
	}
	return found;
}

/* Bisection. A probe costs about as much as rewriting a small file or PROBE_BYTES, so success pays for further probes. */
enum { FIRST_PROBES = 8, PROBE_BYTES = 256 * 1024, DENSE = 4 };

struct candidate {
	const char *name;
	int64_t partition, rows, bytes;
};

struct range {
	size_t from, end;
	int64_t matches;
};

struct search {
	struct sql_query_context cx;
	struct str count;
	int64_t table, probes; /* that are left */
	json_t *unmatched;
	VEC(struct candidate) files;
	VEC(struct range) open;
};

static void take_count(void *arg, const struct sql_cell *cells, size_t n)
{
	(void)n;
	(void)str_to_i64((struct str){ cells->p, cells->len }, arg);
}

static int measure(struct search *s, struct range *r, struct err *err)
{
	_cleanup_json_ json_t *files = json_object();
	for (size_t i = r->from; i < r->end; i++)
		json_object_set_new(files, s->files.v[i].name, json_true());
	const struct sql_subset subset = { s->table, files, SQL_SUBSET_AMONG, false };
	const struct sql_probe probe = { s->count, &subset, .row = take_count, .arg = &r->matches };
	r->matches = 1;
	int rc = sql_probe_run(&s->cx, &probe, err);
	if (sql_query_overflows(&s->cx, rc, err)) {
		s->cx.modes |= SQL_MODE_WRAPS;
		rc = sql_probe_run(&s->cx, &probe, err);
	}
	s->probes--;
	if (rc == 0 && r->matches == 0) {
		json_object_update(s->unmatched, files);
		s->probes += 1 + (int64_t)json_object_size(files);
	}
	return rc;
}

static int split(struct search *s, struct range r, struct err *err)
{
	int64_t rows = 0;
	for (size_t i = r.from; i < r.end; i++)
		rows += s->files.v[i].rows;
	if (r.end - r.from < 2 || !r.matches || r.matches > rows - rows / DENSE ||
	    r.matches == rows)
		return 0;
	struct range left = { r.from, (r.from + r.end) / 2, 0 };
	int rc = measure(s, &left, err);
	struct range right = { left.end, r.end, r.matches - left.matches };
	/* The difference only guides the search: the table may have changed since the count. */
	if (rc == 0 && right.matches <= 0)
		rc = measure(s, &right, err);
	vec_push(&s->open, left);
	vec_push(&s->open, right);
	return rc;
}

static void add_file(struct search *s, const struct plan_scan *scan, bool skipped,
                     struct candidate f)
{
	if (skipped || plan_is_pruned(scan, f.partition))
		json_object_set_new(s->unmatched, f.name, json_true());
	else
		vec_push(&s->files, f);
}

static void list_files(struct search *s, const struct plan_scan *scan)
{
	const struct plan_table *t = scan->table;
	int64_t cost = 0;
	for (size_t i = 0; i < t->n_tablets; i++)
		for (size_t k = 0; k < t->tablets[i].rowsets.n; k++) {
			const struct meta_rowset *r = &t->tablets[i].rowsets.v[k];
			add_file(s, scan, t->tablets[i].skipped,
			         (struct candidate){ r->id, r->partition, (int64_t)r->rows,
			                             (int64_t)r->bytes });
		}
	for (const struct plan_object *o = t->objects; o < t->objects + t->n_objects; o++)
		add_file(s, scan, false,
		         (struct candidate){ o->key, o->partition, o->rows, o->bytes });
	for (size_t i = 0; i < s->files.n; i++)
		cost += 1 + s->files.v[i].bytes / PROBE_BYTES;
	s->probes = FIRST_PROBES + cost / DENSE;
}

int sql_probe_unmatched(const struct sql_query_context *cx, struct str count, int64_t table,
                        int64_t matches, json_t *unmatched, struct err *err)
{
	_cleanup_(sql_query_free) struct sql_query q = { .cx = cx, .err = err };
	int rc = sql_query_normalise(&q, count);
	if (rc < 0 || (rc = sql_query_bind(&q)) < 0)
		return rc;
	const struct plan_scan *scan = sql_only_scan(q.bound, table);
	if (!scan || rewrite_holds(q.bound->node) & REWRITE_VOLATILE)
		return 0;
	struct search s = { *cx, count, table, .unmatched = unmatched };
	sql_query_prune(&q);
	list_files(&s, scan);
	if (q.bound->n_scans > 1) /* each probe repeats the subqueries */
		s.probes = FIRST_PROBES;
	vec_push(&s.open, (struct range){ 0, s.files.n, matches });
	for (size_t i = 0; rc == 0 && i < s.open.n && s.probes > 0; i++)
		rc = split(&s, s.open.v[i], err);
	vec_free(&s.files);
	vec_free(&s.open);
	return rc;
}
