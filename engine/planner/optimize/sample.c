/* What is known of the tables, and which part of a sample the filters of each scan keep. */
#include <stdlib.h>
#include <string.h>

#include "engine/planner/optimize/optimize.h"
#include "engine/planner/placement/statistics.h"
#include "engine/common/formats/field.h"
#include "engine/common/rpc.h"
#include "lib/base/log.h"
#include "lib/base/str.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"
#include "engine/planner/optimize/fanout.h"

/* A sample without a single match may yet miss some. */
#define UNSEEN 0.3

struct samples {
	struct distributor *s;
	VEC(const struct rel *) scans; /* that filter, and have a sample */
	json_t *inputs;
	struct buf sql;
	struct buf table; /* of the scan that is being written */
};

/* Most filters of a dashboard return unchanged. A slot has a filter's hash, with its count of matches in the low bits. */
enum { COUNTS = 4096, COUNT_MASK = (1 << 20) - 1 };
static _Atomic uint64_t counts[COUNTS];

static uint64_t filter_hash(const struct distributor *s, const struct rel *scan)
{
	uint64_t h = str_hash(str_of(s->known[scan->number]->sample_path), 0);
	for (size_t i = 0; i < scan->where.n; i++)
		h = rel_expr_hash(s->q, scan->where.v[i], h);
	return h;
}

static void set_kept(struct distributor *s, const struct rel *scan, uint64_t matches)
{
	s->kept[scan->number] =
		(matches ? (double)matches : UNSEEN) / (double)s->known[scan->number]->sample_rows;
}

/* The stored column that is, or contains, this one. */
static const char *root_of(const struct plan_table *t, const char *column)
{
	const json_t *path = plan_column_path(t, column);
	return path ? data_text(path, "of") : column;
}

static bool is_absent(const struct distributor *s, const struct rel *scan, const char *column)
{
	const struct plan_table *t = s->p->q->scans[scan->number].table;
	const struct stats_table *known = s->known[scan->number];
	column = root_of(t, column);
	if (json_object_get(field_by_name(field_kids(t->lake), column), "copy_of"))
		return true;
	for (size_t i = 0; t->lake && known && i < known->n_columns; i++)
		if (known->columns[i].absent && strcmp(t->columns[i].name, column) == 0)
			return true;
	return false;
}

enum plan_evidence plan_evidence(const struct distributor *s, const struct rel *scan,
                                 const struct rel_expr *condition)
{
	const struct plan_table *t = s->p->q->scans[scan->number].table;
	const json_t *pruned_by = json_object_get(t->lake, "pruned_by");
	bool pruned = condition->uses.n > 0, sampled = s->known[scan->number];
	for (size_t i = 0; i < condition->uses.n; i++) {
		const char *name = s->q->columns[condition->uses.v[i]].name;
		pruned &= name && data_has(pruned_by, root_of(t, name));
		sampled &= !name || !is_absent(s, scan, name);
	}
	return pruned ? PLAN_PRUNED : sampled ? PLAN_SAMPLED : PLAN_UNKNOWN;
}

static const struct rel *with_sampled_conditions(const struct distributor *s,
                                                 const struct rel *scan)
{
	struct rel *copy = rel_alloc(s->q, sizeof(*copy));
	const struct rel_expr **where = rel_alloc(s->q, scan->where.n * sizeof(*where));
	*copy = *scan;
	copy->where.v = where;
	copy->where.n = 0;
	for (size_t i = 0; i < scan->where.n; i++)
		if (plan_evidence(s, scan, scan->where.v[i]) == PLAN_SAMPLED)
			where[copy->where.n++] = scan->where.v[i];
	return copy;
}

static void collect(struct samples *m, const struct rel *n)
{
	for (size_t i = 0; i < n->n_kids; i++)
		collect(m, n->kids[i]);
	const struct stats_table *st = n->op == REL_SCAN ? m->s->known[n->number] : NULL;
	if (!st || !st->sample_path || st->sample_rows <= 0 || !n->where.n)
		return;
	n = with_sampled_conditions(m->s, n);
	if (!n->where.n)
		return;
	uint64_t hash = filter_hash(m->s, n), slot = counts[hash % COUNTS];
	if ((slot ^ hash) <= COUNT_MASK)
		set_kept(m->s, n, slot & COUNT_MASK);
	else
		vec_push(&m->scans, n);
}

static void add_input(struct samples *m, const struct rel *n)
{
	const struct plan_scan *scan = &m->s->p->q->scans[n->number];
	const struct plan_table *t = scan->table;
	json_t *columns = json_array();
	for (size_t i = 0; i < t->n_columns && !t->columns[i].path; i++)
		if (i < m->s->known[n->number]
		                    ->n_columns && /* not the row id of a write's target */
		    !m->s->known[n->number]->columns[i].absent)
			json_array_append_new(columns,
			                      json_pack("{s:s, s:s}", "name", t->columns[i].name,
			                                "type", t->columns[i].type));
	json_array_append_new(m->inputs, json_pack("{s:o, s:s, s:o, s:[{s:s}]}", "name",
	                                           json_sprintf("sample%u", n->number), "kind",
	                                           "exchange", "columns", columns, "files", "path",
	                                           m->s->known[n->number]->sample_path));
}

/* The sample's table has all columns, the scan only some. */
static const char *sample_columns(void *arg, const struct rel *n)
{
	struct samples *m = arg;
	if (n->op != REL_SCAN)
		return NULL;
	buf_reset(&m->table);
	(void)buf_adds(&m->table, "(SELECT ");
	for (size_t i = 0; i < n->n_sources; i++) {
		const char *name = n->sources[i].name;
		(void)buf_adds(&m->table, i ? ", " : "");
		if (!name) {
			(void)buf_adds(&m->table, "1");
			continue;
		}
		const json_t *path = plan_column_path(m->s->p->q->scans[n->number].table, name);
		if (strcmp(name, RPC_ROW_ID) == 0)
			(void)buf_adds(&m->table, "CAST(0 AS BIGINT) AS ");
		if (is_absent(m->s, n, name)) {
			(void)buf_adds(&m->table, "NULL AS ");
		} else if (path) {
			(void)buf_adds(&m->table, data_text(path, "before"));
			buf_add_quoted(&m->table, data_text(path, "of"), '"');
			(void)buf_addf(&m->table, "%s AS ", data_text(path, "after"));
		}
		buf_add_quoted(&m->table, name, '"');
	}
	(void)buf_addf(&m->table, " FROM sample%u)", n->number);
	return buf_cstr(&m->table);
}

static void write_counts(struct samples *m)
{
	const struct rel_cols none = { 0 };
	autofree uint32_t *names = xcalloc(m->s->q->n_columns + 1, sizeof(*names));
	struct rel_writer w = {
		.out = &m->sql, .names = names, .q = m->s->q, .input = sample_columns, .arg = m
	};
	(void)buf_adds(&m->sql, "SELECT concat_ws(','");
	for (size_t i = 0; i < m->scans.n; i++) {
		add_input(m, m->scans.v[i]);
		(void)buf_adds(&m->sql, ", (SELECT count(*) FROM (");
		rel_sql(&w, m->scans.v[i], &none);
		(void)buf_adds(&m->sql, "))");
	}
	(void)buf_addc(&m->sql, ')');
}

static void take_counts(struct samples *m, const char *text)
{
	struct str rest = str_of(text), one;
	for (size_t i = 0; i < m->scans.n && str_split(&rest, ',', &one); i++) {
		uint64_t matches, hash = filter_hash(m->s, m->scans.v[i]);
		if (str_to_u64(one, &matches) < 0 || matches > COUNT_MASK)
			continue;
		set_kept(m->s, m->scans.v[i], matches);
		counts[hash % COUNTS] = (hash & ~(uint64_t)COUNT_MASK) | matches;
	}
}

void plan_get_statistics(struct distributor *s)
{
	const struct planner *p = s->p;
	s->known = rel_alloc(s->q, (p->q->n_scans + 1) * sizeof(*s->known));
	s->kept = rel_alloc(s->q, (p->q->n_scans + 1) * sizeof(*s->kept));
	for (size_t i = 0; i < p->q->n_scans; i++) {
		const struct plan_table *t = p->q->scans[i].table;
		p->dag->guessed |=
			t->lake &&
			!stats_external_await(p->in->stats, stats_external_id(t->id, t->schema),
		                              deadline_in(0));
		/* A change of a single table has no join to order, so it does not wait for statistics. */
		const struct stats_table *known =
			plan_table_statistics(p->in->stats, t, p->q->n_scans > 1 || !p->q->target);
		s->known[i] = known;
		p->dag->guessed |= !t->lake && (!known || known->version != t->version);
		s->kept[i] = -1;
	}
	s->may_fan_out = plan_may_fan_out(p->q, p->in->stats);
	struct samples m = { .s = s,
		             .inputs = json_array(),
		             .sql = BUF_INIT(REL_TEXT_MAX),
		             .table = BUF_INIT(REL_TEXT_MAX) };
	collect(&m, s->q->root);
	if (m.scans.n && p->in->count) {
		struct err why = ERR_INIT;
		autofree char *text = NULL;
		write_counts(&m);
		if (!m.sql.overflow &&
		    p->in->count(p->in->optimise_arg, m.inputs, buf_cstr(&m.sql), &text, &why) ==
		            0 &&
		    text)
			take_counts(&m, text);
		else /* guesses serve as well */
			log_debug("event=no_sample reason=\"%s\"", why.msg);
	}
	json_decref(m.inputs);
	vec_free(&m.scans);
	buf_free(&m.sql);
	buf_free(&m.table);
}

void plan_forget_tables(struct distributor *s)
{
	for (size_t i = 0; s->known && i < s->p->q->n_scans; i++)
		stats_put(s->p->in->stats, s->known[i]);
}
