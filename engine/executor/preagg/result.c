/* The cells as a table, without the groups that a LIMIT rules out. */
#include <errno.h>
#include <math.h>

#include "engine/executor/preagg/preagg_priv.h"
#include "lib/data/json.h"

#define RANK_OF_NULL ((__int128)3 << 125) /* beyond any sum */

/* False for NULL. A DOUBLE is returned as its bits. */
SEGMENT_INLINE bool value_of(const struct preagg *p, const struct preagg_measure *m,
                             const uint64_t *cell, bool real, __int128 *ret)
{
	const struct preagg_word *word = &p->words.v[m->word];
	int64_t state = (int64_t)(cell[m->word] ^ word->flip);
	*ret = real && word->kind == PREAGG_KEEPS_GREATEST ? scan_float_order(sizeof(double), state)
	                                                   : state;
	if (word->kind == PREAGG_ADDS_WIDE)
		memcpy(ret, cell + m->word, sizeof(*ret));
	if (word->kind == PREAGG_KEEPS_WIDE)
		*ret = (__int128)(preagg_wide_state(cell + m->word) ^ preagg_wide_flip(word->flip));
	if (m->offset)
		*ret += m->offset * cell[m->values];
	return m->op == PREAGG_ROWS || m->op >= PREAGG_COUNT || cell[m->values];
}

static bool moment_of(const struct preagg_measure *m, const uint64_t *cell, double *ret)
{
	const struct duck_moments *state = (const struct duck_moments *)(cell + m->word);
	if (state->n == 0)
		return false;
	*ret = m->op == PREAGG_COMOMENT ? duck_comoment(state)
	                                : duck_moments_mean(state, m->op == PREAGG_OTHER_MEAN);
	return true;
}

static void output_composite(const struct preagg *p, const struct preagg_measure *m, size_t first,
                             size_t n, struct preagg_output *o)
{
	for (size_t i = 0; i < n; i++) {
		double real[2] = { 0 };
		const struct preagg_span *span = m->spans ? &m->spans[first + i] : NULL;
		struct str value = { 0 };
		if (span && span->valid)
			value = (struct str){ m->bytes.p + span->at, span->len };
		else if (!span && moment_of(m, p->groups.v[first + i].cell, real))
			value = (struct str){ (const char *)real, sizeof(*real) };
		preagg_output_put(o, i, value);
	}
}

static int finish_composite(struct preagg *p, struct preagg_measure *m, struct err *err)
{
	if (m->op >= PREAGG_AT_MAX)
		return preagg_read_chosen(p, m, err);
	for (size_t i = 0; i < p->groups.n; i++) {
		double real;
		if (moment_of(m, p->groups.v[i].cell, &real) && !isfinite(real))
			return err_set(err, -ERANGE, "a variance is not finite");
	}
	return 0;
}

static void output_measure(const struct preagg *p, const struct preagg_measure *m,
                           const struct preagg_group *groups, size_t n, bool real,
                           struct preagg_output *o)
{
	for (size_t i = 0; i < n; i++) {
		__int128 value;
		bool valid = value_of(p, m, groups[i].cell, real, &value);
		preagg_output_put(
			o, i, (struct str){ valid ? (const char *)&value : NULL, sizeof(value) });
	}
}

static void fill_result(void *arg, size_t first, size_t n, duckdb_data_chunk chunk)
{
	const struct preagg *p = arg;
	const struct preagg_group *groups = p->groups.v + first;
	uint32_t classes[XCHG_BLOCK_ROWS];
	size_t column = 0;
	for (const struct preagg_key *k = p->keys; k < p->keys + p->n_groups; k++) {
		for (size_t i = 0; k->classes->attributes.n && i < n; i++)
			classes[i] = (uint32_t)(p->n_groups > 1 ? groups[i].combination /
			                                                  k->stride % k->classes->n
			                                        : groups[i].combination);
		for (size_t i = 0; i < k->classes->attributes.n; i++) {
			struct preagg_output o = preagg_output_of(&p->result, chunk, column++);
			preagg_key_output(k, i, classes, n, &o);
		}
	}
	for (size_t i = 0; i < p->measures.n; i++, column++) {
		struct preagg_output o = preagg_output_of(&p->result, chunk, column);
		if (p->measures.v[i].op > PREAGG_DISTINCT)
			output_composite(p, &p->measures.v[i], first, n, &o);
		else
			output_measure(p, &p->measures.v[i], groups, n,
			               p->result.columns.v[column].type == XCHG_DOUBLE, &o);
	}
}

static int describe_result(struct preagg *p, struct err *err)
{
	p->result = (struct preagg_table){ .fill = fill_result, .arg = p };
	for (const struct preagg_key *k = p->keys; k < p->keys + p->n_groups; k++)
		for (size_t i = 0; i < k->classes->attributes.n; i++)
			vec_push(&p->result.columns, k->classes->attributes.v[i]);
	DATA_EACH(json, json_object_get(p->job.scan, "measures")) {
		enum preagg_op op = p->measures.v[json_at].op;
		struct xchg_column column = { .type = XCHG_BIGINT };
		if (op != PREAGG_ROWS && op != PREAGG_DISTINCT &&
		    xchg_type_parse(data_text(json, "type"), &column, err) < 0)
			return err->code;
		vec_push(&p->result.columns, column);
	}
	return p->result.columns.n ? 0 : err_set(err, -EINVAL, "the result has no columns");
}

struct preagg_table *preagg_result(struct preagg *p)
{
	return p->first.rows ? NULL : &p->result;
}

struct top {
	size_t rows;                          /* 0: all */
	const struct preagg_measure *measure; /* NULL: all groups tie */
	bool real, descending, nulls_first, ties;
	__int128 *heap; /* the greatest ranks so far, with the least of them on top */
};

/* A greater rank is earlier in the order. */
SEGMENT_INLINE __int128 rank_of(const struct preagg *p, const struct top *t, const uint64_t *cell)
{
	__int128 value = 0;
	if (t->measure && !value_of(p, t->measure, cell, t->real, &value))
		return t->nulls_first ? RANK_OF_NULL : -RANK_OF_NULL;
	if (t->real) {
		value = scan_stored_int(sizeof(double), true, &(int64_t){ (int64_t)value }, 0);
		value += value == -1; /* the two zeros tie */
	}
	return t->descending ? value : -value;
}

/* Whether the rank is among the first so far. DuckDB drops the groups that later ones displace. */
SEGMENT_INLINE bool admit(const struct top *t, __int128 rank)
{
	size_t at = 0;
	if (rank <= t->heap[0])
		return t->ties && rank == t->heap[0];
	for (size_t child; (child = 2 * at + 1) < t->rows; at = child) {
		child += child + 1 < t->rows && t->heap[child + 1] < t->heap[child];
		if (t->heap[child] >= rank)
			break;
		t->heap[at] = t->heap[child];
	}
	t->heap[at] = rank;
	return true;
}

/* Moves the list of groups to a place with room for all. */
static int spill_list(struct preagg *p, struct err *err)
{
	size_t most = 1;
	for (size_t i = 0; i < p->tables.n; i++)
		most += p->hashed ? p->tables.v[i].n : p->tables.v[i].capacity;
	for (size_t i = 0; i < p->spilled.n; i++)
		most += p->spilled.v[i].n;
	struct preagg_group *all = preagg_spill_alloc(&p->spill, most * sizeof(*all));
	if (!all)
		return err_set(err, -E2BIG, "the groups exceed their memory");
	autofree struct preagg_group *before = p->groups.v;
	p->groups.v = memcpy(all, before, p->groups.n * sizeof(*all));
	p->groups.cap = most;
	p->groups_spilled = true;
	return 0;
}

size_t preagg_spilled_bytes(const struct preagg *p)
{
	return p->spill.bytes - p->spill.room;
}

static int collect(struct preagg *p, struct preagg_hash table, struct top top, struct err *err)
{
	uint32_t slots[PREAGG_BATCH] = { 0 };
	for (size_t slot = 0; slot < table.capacity;) {
		size_t n = 0, before = p->groups.cap;
		for (; n < PREAGG_BATCH && slot < table.capacity; slot++) {
			slots[n] = (uint32_t)slot;
			n += table.cells[slot * table.width] != 0;
		}
		for (size_t i = 0; i < n; i++) {
			const uint64_t *cell = table.cells + slots[i] * table.width;
			if (!top.rows || admit(&top, rank_of(p, &top, cell)))
				vec_push(&p->groups,
				         (struct preagg_group){
						 p->hashed ? cell[table.width - 1] - 1 : slots[i],
						 cell });
		}
		if (p->groups.cap > before &&
		    preagg_reserve(p, (p->groups.cap - before) * sizeof(*p->groups.v), NULL) < 0 &&
		    spill_list(p, err) < 0)
			return err->code;
	}
	return 0;
}

static void add_empty_group(struct preagg *p)
{
	uint64_t *cell = xcalloc(p->words.n + 1, sizeof(*cell));
	vec_push(&p->tables, (struct preagg_hash){ .cells = cell });
	vec_push(&p->groups, (struct preagg_group){ 0, cell });
}

int preagg_make_result(struct preagg *p, struct err *err)
{
	const json_t *json = json_object_get(p->job.scan, "top");
	size_t at = (size_t)data_get_int(json, "measure", -1),
	       rows = (size_t)data_get_int(json, "rows", 0);
	int rc = describe_result(p, err);
	if (rc < 0 || rows > PREAGG_TOP_MAX || (at != SIZE_MAX && at >= p->measures.n))
		return rc < 0 ? rc : err_set(err, -EINVAL, "the order is not supported");
	autofree __int128 *heap = xcalloc(rows, sizeof(*heap));
	struct top top = { .rows = rows,
		           .descending = data_get_bool(json, "descending", false),
		           .nulls_first = data_get_bool(json, "nulls_first", false),
		           .ties = data_get_bool(json, "ties", false),
		           .heap = heap };
	if (at != SIZE_MAX) {
		top.measure = &p->measures.v[at];
		top.real = p->result.columns.v[p->result.columns.n - p->measures.n + at].type ==
		           XCHG_DOUBLE;
	}
	for (size_t i = 0; i < rows; i++)
		heap[i] = -RANK_OF_NULL - 1;
	for (size_t i = 0; rc == 0 && i < p->tables.n; i++)
		rc = collect(p, p->tables.v[i], top, err);
	for (size_t i = 0; rc == 0 && i < p->spilled.n; i++)
		rc = collect(p, p->spilled.v[i], top, err);
	if (rc == 0 && p->needs_row && !p->groups.n)
		add_empty_group(p);
	for (size_t i = 0; rc == 0 && i < p->measures.n; i++)
		if (p->measures.v[i].op > PREAGG_DISTINCT)
			rc = finish_composite(p, &p->measures.v[i], err);
	p->result.rows = p->groups.n;
	return rc;
}
