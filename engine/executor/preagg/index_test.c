#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/executor/preagg/index_priv.h"
#include "lib/data/json.h"

enum { FIRST, SECOND, SINCE, TILL, COLUMNS, ROWS = 1200, PROBES = 1500, NULL_SHARE = 20 };
enum {
	NULL_SAFE = 1,
	LOWER_OPEN = 2,
	UPPER_OPEN = 4,
	OPTIONAL = 8,
	SEMI = 16,
	MANY_CUTS = 32,
	MANY_VALUES = 64,
	FORMS = 96
};

struct model {
	unsigned form;
	int64_t seed, values[COLUMNS][ROWS];
	uint8_t valid[COLUMNS][ROWS / 8];
	VEC(uint64_t) weights; /* A code's weight is the sum of those of its rows. */
};

static int64_t draw(struct model *m, uint64_t n)
{
	return (int64_t)((segment_hash_int((int64_t)segment_hash_int(++m->seed)) >> 32) % n);
}

static int unite(void *arg, const uint32_t *codes, size_t n, struct err *err)
{
	struct model *m = arg;
	uint64_t sum = 0;
	(void)err;
	for (size_t i = 0; i < n; i++)
		sum += m->weights.v[codes[i]];
	vec_push(&m->weights, sum);
	return (int)m->weights.n - 1;
}

static void fill(struct model *m)
{
	const uint64_t span = m->form & (MANY_CUTS | MANY_VALUES) ? 5000 : 12;
	vec_push(&m->weights, 0);
	for (size_t row = 0; row < ROWS; row++) {
		m->values[FIRST][row] = draw(m, m->form & MANY_VALUES ? 50000 : 60);
		m->values[SECOND][row] = draw(m, m->form & MANY_VALUES ? 50000 : 12);
		m->values[SINCE][row] = draw(m, span) - 3;
		m->values[TILL][row] = m->values[SINCE][row] + draw(m, span / 2) - 1;
		for (size_t i = 0; i < COLUMNS; i++)
			m->valid[i][row / 8] |= (uint8_t)((draw(m, NULL_SHARE) > 0) << row % 8);
		vec_push(&m->weights, (uint64_t)draw(m, INT32_MAX) + 1);
	}
}

static struct preagg_index *index_of(struct model *m)
{
	const int form = (int)m->form;
	_cleanup_json_ json_t *match = json_pack(
		"{s:[{s:s, s:b}, {s:s}, {s:s}], s:{s:b, s:b}, s:{s:b, s:b}, s:b}", "components",
		"type", "BIGINT", "nulls", form & NULL_SAFE, "type", "BIGINT", "type", "BIGINT",
		"lower", "open", form & LOWER_OPEN, "optional", form & OPTIONAL, "upper", "open",
		form & UPPER_OPEN, "optional", form & OPTIONAL, "semi", form & SEMI);
	struct preagg_index *x = preagg_index_new(match, 0);
	struct xchg_column types[COLUMNS];
	struct xchg_vector columns[COLUMNS];
	struct err err = ERR_INIT;
	for (size_t i = 0; i < COLUMNS; i++) {
		types[i] = (struct xchg_column){ .type = XCHG_BIGINT };
		columns[i] =
			(struct xchg_vector){ m->valid[i], (const uint8_t *)m->values[i], NULL };
	}
	assert_true(preagg_index_set_types(x, types));
	for (uint32_t row = 0; row < ROWS; row++)
		(void)preagg_index_add(x, columns, row, row + 1);
	assert_int_equal(preagg_index_separate(x, unite, m, &err), 0);
	assert_int_equal(preagg_index_finish(x, NULL, &err), 0);
	return x;
}

static bool passes(const struct model *m, size_t column, uint32_t row, const int64_t *value)
{
	const int64_t own = m->values[column][row];
	if (!xchg_bit(m->valid[column], row))
		return column >= SINCE ? (m->form & OPTIONAL) != 0
		                       : column == FIRST && m->form & NULL_SAFE && !value;
	if (!value || column < SINCE)
		return value && *value == own;
	return column == SINCE ? *value >= own + !!(m->form & LOWER_OPEN)
	                       : *value <= own - !!(m->form & UPPER_OPEN);
}

/* The time is at or beside a bound. */
static void check_probe(struct model *m, const struct preagg_index *x)
{
	const int64_t near = draw(m, ROWS), bound = m->values[SINCE + draw(m, 2)][near];
	const int64_t values[] = { m->values[FIRST][near] + (near % 5 == 0),
		                   m->values[SECOND][near], llabs(bound + draw(m, 3) - 1) };
	const int64_t *probe[ARRAY_LEN(values)];
	uint64_t cell = 0, expected = 0;
	uint32_t code = 0;
	for (size_t i = 0; i < ARRAY_LEN(values); i++) {
		const struct preagg_component *c = preagg_index_component(x, i);
		probe[i] = draw(m, NULL_SHARE) ? &values[i] : NULL;
		cell += c->stride * preagg_component_class(c, (struct str){ (const char *)probe[i],
		                                                            sizeof(int64_t) });
	}
	for (uint32_t row = 0; row < ROWS; row++)
		if (passes(m, FIRST, row, probe[FIRST]) && passes(m, SECOND, row, probe[SECOND]) &&
		    passes(m, SINCE, row, probe[SINCE]) && passes(m, TILL, row, probe[SINCE]))
			expected += m->weights.v[row + 1];
	preagg_index_find(x, &cell, 1, &code);
	if (m->form & SEMI)
		assert_int_equal(code > 0 && code <= ROWS, expected > 0);
	else
		assert_int_equal(m->weights.v[code], expected);
}

static void an_index_finds_the_rows_that_a_loop_finds(void **state)
{
	(void)state;
	for (unsigned form = 0; form < FORMS; form++) {
		autofree struct model *m = xcalloc(1, sizeof(*m));
		m->form = form;
		m->seed = (int64_t)form << 20;
		fill(m);
		struct preagg_index *x = index_of(m);
		assert_int_equal(!x->table, !!(form & MANY_VALUES));
		if (x->table)
			assert_int_equal(x->bucket_bits > 0, !!(form & MANY_CUTS));
		for (size_t i = 0; i < PROBES; i++)
			check_probe(m, x);
		preagg_index_free(x);
		vec_free(&m->weights);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_index_finds_the_rows_that_a_loop_finds),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
