/* Assembles lists, maps and structs from their leaves' levels (Dremel, section 4), serialized as in docs/design/segments.md. */
#include "engine/common/parquet/reader_priv.h"

enum { LEVELS_MAX = 1 << 23 }; /* of a leaf, in the rows of one call */

/* Reads up to PARQUET_STEP values of the current page, but stops before a row once *rows more have begun. */
static bool read_step(struct parquet_leaf_reader *l, size_t *rows, bool *ret_ended)
{
	uint32_t repetitions[PARQUET_STEP], definitions[PARQUET_STEP];
	struct parquet_cursor *c = &l->cursor;
	struct parquet_runs ahead = c->repetitions;
	const size_t most = (size_t)MIN(c->end - c->position, PARQUET_STEP);
	size_t n = 0, values = 0;
	if (!parquet_runs_read(&ahead, most, repetitions))
		return false;
	for (; n < most && (*rows || repetitions[n]); n++)
		*rows -= !repetitions[n];
	*ret_ended = n < most;
	if (!parquet_runs_read(&c->repetitions, n, NULL) ||
	    !parquet_runs_read(&c->definitions, n, definitions))
		return false;
	for (size_t i = 0; i < n; i++) {
		if (definitions[i] > c->leaf->definition)
			return false;
		values += definitions[i] == c->leaf->definition;
		vec_push(&l->levels, (struct parquet_levels){ (uint8_t)repetitions[i],
		                                              (uint8_t)definitions[i] });
	}
	c->position += (int64_t)n;
	return parquet_decoder_read(&c->values, values, &l->batch);
}

static int read_leaf(struct parquet_leaf_reader *l, int fd, size_t rows, struct err *err)
{
	struct parquet_cursor *c = &l->cursor;
	bool decoded = true, ended = false;
	parquet_batch_reset(&l->batch);
	l->levels.n = l->level = l->value = 0;
	while (decoded && !ended && c->position < c->info->values) {
		const int rc =
			c->position == c->end ? parquet_cursor_enter(c, fd, c->position, err) : 0;
		if (rc < 0)
			return rc;
		if (l->levels.n + PARQUET_STEP > LEVELS_MAX)
			return err_set(err, -E2BIG, "adjacent rows have more than %d elements",
			               LEVELS_MAX);
		decoded = read_step(l, &rows, &ended);
	}
	return parquet_batch_check(&l->batch, decoded && !rows, err);
}

struct assembly {
	struct parquet_reader *reader;
	struct buf *out;
	bool bad; /* the leaves disagree */
};

static struct parquet_leaf_reader *leaves_of(const struct assembly *a,
                                             const struct parquet_node *node)
{
	return &a->reader->leaves[node->first_leaf - a->reader->column->first_leaf];
}

static unsigned next_definition(struct assembly *a, const struct parquet_leaf_reader *l)
{
	a->bad |= l->level >= l->levels.n;
	return a->bad ? 0 : l->levels.v[l->level].definition;
}

static bool is_present(struct assembly *a, const struct parquet_node *node)
{
	return next_definition(a, leaves_of(a, node)) >= node->definition && !a->bad;
}

/* A NULL or an empty list has one pair of levels in each leaf. */
static void pass(struct assembly *a, const struct parquet_node *node)
{
	for (size_t i = 0; i < node->n_leaves; i++)
		leaves_of(a, node)[i].level++;
}

static void put_number(struct buf *out, __int128 value, size_t bytes)
{
	char *to = out->len + sizeof(value) < out->cap ? out->p + out->len
	                                               : buf_reserve(out, sizeof(value));
	if (to) {
		memcpy(to, &value, sizeof(value));
		out->len += bytes;
	}
}

static void put_leaf(struct assembly *a, struct parquet_leaf_reader *l)
{
	const struct parquet_leaf *leaf = l->batch.leaf;
	const size_t i = l->value++;
	l->level++;
	if (l->batch.form == PARQUET_INTS) {
		const int64_t value = l->batch.ints[i];
		put_number(a->out,
		           leaf->conversion == PARQUET_REAL ? parquet_real_order(leaf->width, value)
		                                            : value,
		           leaf->width);
		return;
	}
	const struct str s = parquet_batch_string(&l->batch, i);
	if (!leaf->width)
		put_number(a->out, s.len, sizeof(uint32_t));
	(void)buf_add(a->out, s.p, s.len);
}

static void put_value(struct assembly *a, const struct parquet_node *node);

static void put_run(struct assembly *a, const struct parquet_node *node, size_t n, bool nulls)
{
	put_number(a->out, nulls, 1);
	for (size_t i = 0; i < n && !a->bad; i++) {
		const bool present = is_present(a, node);
		if (nulls)
			put_number(a->out, present, 1);
		a->bad |= !present && !nulls;
		(present ? put_value : pass)(a, node);
	}
}

static void put_list(struct assembly *a, const struct parquet_node *list)
{
	const struct parquet_leaf_reader *l = leaves_of(a, list);
	const struct parquet_node *element = list + 1;
	const unsigned first = next_definition(a, l);
	size_t n = first > list->definition;
	bool nulls = first < element->definition;
	for (size_t i = l->level + 1;
	     n && i < l->levels.n && l->levels.v[i].repetition >= element->repetition; i++) {
		n += l->levels.v[i].repetition == element->repetition;
		nulls |= l->levels.v[i].definition < element->definition;
	}
	put_number(a->out, n, sizeof(uint32_t));
	if (n)
		put_run(a, element, n, nulls);
	else
		pass(a, list);
}

/* Of a node that is present. The schema limits the depth. */
static void put_value(struct assembly *a, const struct parquet_node *node)
{
	if (node->shape == PARQUET_LEAF)
		put_leaf(a, leaves_of(a, node));
	else if (node->shape == PARQUET_LIST)
		put_list(a, node);
	else
		for (const struct parquet_node *member = node + 1; member < node + node->size;
		     member += member->size)
			put_run(a, member, 1, !is_present(a, member));
}

/* A page need not begin with a row, so the rows before the first are read too. */
static int read_leaves(struct parquet_reader *r, int fd, int64_t first, uint32_t rows,
                       struct err *err)
{
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < r->column->n_leaves; i++) {
		struct parquet_leaf_reader *l = &r->leaves[i];
		if (first < r->row)
			rc = parquet_cursor_enter(&l->cursor, fd, 0, err);
		for (int64_t row = first < r->row ? 0 : r->row, step = MAX(rows, 64);
		     rc == 0 && row < first; row += step)
			rc = read_leaf(l, fd, (size_t)MIN(first - row, step), err);
		if (rc == 0)
			rc = read_leaf(l, fd, rows, err);
	}
	r->row = first + rows;
	return rc;
}

int parquet_read_nested(struct parquet_reader *r, int fd, int64_t first, uint32_t rows,
                        struct parquet_batch *out, uint64_t *valid, struct err *err)
{
	const struct parquet_node *root = &r->place.file->nodes.v[r->column->node];
	struct assembly a = { .reader = r, .out = &out->bytes };
	const int rc = read_leaves(r, fd, first, rows, err);
	if (rc < 0)
		return rc;
	for (size_t row = 0; row < rows; row++) {
		if (!is_present(&a, root)) {
			pass(&a, root);
			continue;
		}
		put_value(&a, root);
		segment_set_bit(valid, row);
		out->offsets[++out->n] = (uint32_t)out->bytes.len;
	}
	for (size_t i = 0; i < root->n_leaves; i++)
		a.bad |= r->leaves[i].level != r->leaves[i].levels.n ||
		         r->leaves[i].value != r->leaves[i].batch.n;
	return parquet_batch_check(out, !a.bad, err);
}
