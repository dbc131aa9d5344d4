#include "engine/common/exchange/shuffle.h"

#include <errno.h>
#include <stdatomic.h>
#include <string.h>

#include "engine/common/exchange/block.h"
#include "lib/base/fd.h"
#include "lib/base/vec.h"

enum { LANES_MAX = 256, KEPT_BYTES = 64 * 1024 };

/* The rows of one column and one partition that wait for a full block. */
struct pending_column {
	uint8_t nulls[XCHG_BLOCK_ROWS / 8];
	bool has_nulls;
	VEC(uint8_t) data;
	VEC(uint8_t) offsets; /* text only: u32, where each row ends, after a first 0 */
};

struct pending {
	uint32_t rows;
	struct pending_column *columns; /* allocated with the first row */
	struct buf frames;              /* full blocks */
	uint64_t frame_rows;
};

struct run { /* of frames in the spill file */
	uint32_t partition;
	uint64_t offset, len, rows;
};

/* The buffers of one thread at a time. */
struct lane {
	struct pending *pending; /* by partition */
	uint16_t *counts;        /* by partition; all 0 between calls */
	size_t held;             /* bytes in pending */
	VEC(struct run) runs;
	struct xchg_vector *vectors; /* scratch */
	struct buf raw;
};

struct xchg_shuffle {
	struct xchg_writer *writer;
	int spill_fd;
	struct xchg_column *columns;
	size_t n_columns;
	enum xchg_codec codec;
	uint32_t n_partitions;
	_Atomic size_t held, n_lanes;
	_Atomic uint64_t spilled;
	atomic_bool taken[LANES_MAX];
	struct lane *lanes[LANES_MAX];
};

static void pending_clear(const struct xchg_shuffle *s, struct pending *p)
{
	for (size_t i = 0; p->columns && i < s->n_columns; i++) {
		vec_free(&p->columns[i].data);
		vec_free(&p->columns[i].offsets);
	}
	free(p->columns);
	buf_free(&p->frames);
	*p = (struct pending){ 0 };
}

void xchg_shuffle_free(struct xchg_shuffle *s)
{
	if (!s)
		return;
	for (size_t k = 0; k < LANES_MAX; k++) {
		struct lane *l = s->lanes[k];
		if (!l)
			continue;
		for (uint32_t i = 0; i < s->n_partitions; i++)
			pending_clear(s, &l->pending[i]);
		free(l->pending);
		free(l->counts);
		free(l->vectors);
		vec_free(&l->runs);
		buf_free(&l->raw);
		free(l);
	}
	xchg_columns_free(s->columns, s->n_columns);
	xchg_writer_free(s->writer);
	fd_closep(&s->spill_fd);
	free(s);
}

int xchg_shuffle_new(int fd, int spill_fd, const struct xchg_column *columns, size_t n,
                     enum xchg_codec codec, uint32_t partitions, struct xchg_shuffle **ret,
                     struct err *err)
{
	_cleanup_(xchg_shuffle_freep) struct xchg_shuffle *s = xcalloc(1, sizeof(*s));
	s->spill_fd = spill_fd;
	int rc = xchg_writer_new(fd, columns, n, codec, partitions, &s->writer, err);
	if (rc < 0)
		return rc;
	s->columns = xcalloc(n, sizeof(*columns));
	s->n_columns = n;
	for (size_t i = 0; i < n; i++) {
		s->columns[i] = columns[i];
		s->columns[i].name = xstrdup(columns[i].name);
	}
	s->codec = codec;
	s->n_partitions = partitions;
	*ret = TAKE_PTR(s);
	return 0;
}

/* The first that is free, so that the rows of a single thread keep their order. */
static size_t take_lane(struct xchg_shuffle *s)
{
	size_t at = 0;
	while (atomic_load_explicit(&s->taken[at], memory_order_relaxed) ||
	       atomic_exchange(&s->taken[at], true))
		at = (at + 1) % LANES_MAX;
	if (s->lanes[at])
		return at;
	s->lanes[at] = xmalloc(sizeof(struct lane));
	*s->lanes[at] = (struct lane){ .pending = xcalloc(s->n_partitions, sizeof(struct pending)),
		                       .counts = xcalloc(s->n_partitions, sizeof(uint16_t)),
		                       .vectors = xcalloc(s->n_columns, sizeof(struct xchg_vector)),
		                       .raw = BUF_INIT(XCHG_BLOCK_BYTES) };
	s->n_lanes++;
	return at;
}

/* Room for so many more bytes; where they go. */
static uint8_t *extend(uint8_t **data, size_t *len, size_t *cap, size_t more)
{
	if (*len + more > *cap || !*data) {
		*cap = 2 * (*len + more) + 8;
		*data = xrealloc(*data, *cap);
	}
	*len += more;
	return *data + *len - more;
}
#define EXTEND(vec, more) extend(&(vec)->v, &(vec)->n, &(vec)->cap, more)

static inline void gather(uint8_t *to, const uint8_t *from, const uint16_t *rows, size_t n,
                          size_t width)
{
	for (size_t i = 0; i < n; i++)
		memcpy(to + i * width, from + rows[i] * width, width);
}

static size_t append_text(struct pending_column *to, const struct xchg_vector *v,
                          const uint16_t *rows, size_t n)
{
	size_t bytes = 0;
	for (size_t i = 0; i < n; i++)
		bytes += v->offsets[rows[i] + 1] - v->offsets[rows[i]];
	if (!to->offsets.n)
		memset(EXTEND(&to->offsets, sizeof(uint32_t)), 0, sizeof(uint32_t));
	uint32_t end = (uint32_t)to->data.n;
	uint8_t *ends = EXTEND(&to->offsets, n * sizeof(end));
	(void)EXTEND(&to->data, bytes);
	for (size_t i = 0; i < n; i++) {
		uint32_t from = v->offsets[rows[i]], len = v->offsets[rows[i] + 1] - from;
		if (len)
			memcpy(to->data.v + end, v->data + from, len);
		end += len;
		memcpy(ends + i * sizeof(end), &end, sizeof(end));
	}
	return bytes + n * sizeof(end);
}

/* Appends these rows of one column after the first `at`. Returns their bytes. */
static size_t append_column(const struct xchg_column *c, struct pending_column *to, uint32_t at,
                            const struct xchg_vector *v, const uint16_t *rows, size_t n)
{
	if (c->type == XCHG_NULL)
		return 0;
	for (size_t i = 0; v->validity && i < n; i++) {
		bool null = !xchg_bit(v->validity, rows[i]);
		to->nulls[(at + i) / 8] |= (uint8_t)(null << ((at + i) % 8));
		to->has_nulls |= null;
	}
	size_t width = xchg_width(c);
	if (!width)
		return append_text(to, v, rows, n);
	uint8_t *data = EXTEND(&to->data, n * width);
	if (width == 4)
		gather(data, v->data, rows, n, 4);
	else if (width == 8)
		gather(data, v->data, rows, n, 8);
	else if (width == 16)
		gather(data, v->data, rows, n, 16);
	else
		gather(data, v->data, rows, n, width);
	return n * width;
}

/* Turns the waiting rows into a block. */
static int seal(struct xchg_shuffle *s, struct lane *l, struct pending *p, struct err *err)
{
	if (!p->rows)
		return 0;
	for (size_t i = 0; i < s->n_columns; i++) {
		struct pending_column *c = &p->columns[i];
		for (size_t k = 0; c->has_nulls && k < sizeof(c->nulls); k++)
			c->nulls[k] = (uint8_t)~c->nulls[k];
		l->vectors[i] = (struct xchg_vector){ c->has_nulls ? c->nulls : NULL, c->data.v,
			                              (const uint32_t *)(void *)c->offsets.v };
	}
	size_t before = p->frames.len;
	p->frames.max = SIZE_MAX / 4;
	int rc = xchg_block_frame(s->columns, s->n_columns, s->codec,
	                          &(struct xchg_block){ p->rows, l->vectors }, 0, p->rows, &l->raw,
	                          &p->frames, err);
	l->held += p->frames.len - before;
	for (struct pending_column *c = p->columns; c < p->columns + s->n_columns; c++) {
		l->held -= c->data.n + (c->offsets.n ? c->offsets.n - sizeof(uint32_t) : 0);
		if (c->has_nulls)
			memset(c->nulls, 0, sizeof(c->nulls));
		c->has_nulls = false;
		c->data.n = c->offsets.n = 0;
		if (c->data.cap > KEPT_BYTES)
			vec_free(&c->data);
	}
	p->frame_rows += p->rows;
	p->rows = 0;
	return rc;
}

static int spill(struct xchg_shuffle *s, struct lane *l, struct err *err)
{
	for (uint32_t i = 0; i < s->n_partitions; i++) {
		struct pending *p = &l->pending[i];
		if (seal(s, l, p, err) < 0)
			return err->code;
		if (!p->frames.len)
			continue;
		struct run run = { i, atomic_fetch_add(&s->spilled, p->frames.len), p->frames.len,
			           p->frame_rows };
		if (xchg_pwrite_all(s->spill_fd, run.offset, p->frames.p, run.len, err) < 0)
			return err->code;
		vec_push(&l->runs, run);
		l->held -= run.len;
		pending_clear(s, p);
	}
	return 0;
}

static int append(struct xchg_shuffle *s, struct lane *l, struct pending *p,
                  const struct xchg_block *b, const uint16_t *rows, size_t n, struct err *err)
{
	if (!p->columns)
		p->columns = xcalloc(s->n_columns + 1, sizeof(*p->columns));
	while (n) {
		size_t some = n < XCHG_BLOCK_ROWS - p->rows ? n : XCHG_BLOCK_ROWS - p->rows;
		for (size_t i = 0; i < s->n_columns; i++)
			l->held += append_column(&s->columns[i], &p->columns[i], p->rows,
			                         &b->columns[i], rows, some);
		p->rows += (uint32_t)some;
		rows += some;
		n -= some;
		if (p->rows == XCHG_BLOCK_ROWS && seal(s, l, p, err) < 0)
			return err->code;
	}
	return 0;
}

/* A counting sort of the rows by partition, so that each column is copied in runs. */
static int scatter(struct xchg_shuffle *s, struct lane *l, const struct xchg_block *b,
                   const uint32_t *partition, struct err *err)
{
	uint16_t order[XCHG_BLOCK_ROWS], rank[XCHG_BLOCK_ROWS], used[XCHG_BLOCK_ROWS],
		first[XCHG_BLOCK_ROWS + 1];
	size_t n_used = 0;
	for (uint32_t i = 0; i < b->rows; i++) {
		rank[i] = l->counts[partition[i]]++;
		if (!rank[i])
			used[n_used++] = (uint16_t)partition[i];
	}
	first[0] = 0;
	for (size_t k = 0; k < n_used; k++) {
		first[k + 1] = (uint16_t)(first[k] + l->counts[used[k]]);
		l->counts[used[k]] = first[k];
	}
	for (uint32_t i = 0; i < b->rows; i++)
		order[l->counts[partition[i]] + rank[i]] = (uint16_t)i;
	int rc = 0;
	for (size_t k = 0; k < n_used; k++) {
		l->counts[used[k]] = 0;
		if (rc == 0)
			rc = append(s, l, &l->pending[used[k]], b, order + first[k],
			            (size_t)(first[k + 1] - first[k]), err);
	}
	return rc;
}

int xchg_shuffle_add(struct xchg_shuffle *s, const struct xchg_block *b, const uint32_t *partition,
                     struct err *err)
{
	if (b->rows > XCHG_BLOCK_ROWS)
		return err_set(err, -EINVAL, "%u rows, at most %d", b->rows, XCHG_BLOCK_ROWS);
	for (uint32_t i = 0; i < b->rows; i++)
		if (partition[i] >= s->n_partitions)
			return err_set(err, -EINVAL, "partition %u of %u", partition[i],
			               s->n_partitions);
	size_t at = take_lane(s);
	struct lane *l = s->lanes[at];
	size_t before = l->held;
	int rc = scatter(s, l, b, partition, err);
	/* Only a lane with its share of the memory spills; a smaller one would write tiny blocks. */
	if (rc == 0 && s->held + l->held - before > XCHG_SHUFFLE_BYTES &&
	    l->held >= XCHG_SHUFFLE_BYTES / s->n_lanes)
		rc = spill(s, l, err);
	s->held += l->held - before;
	s->taken[at] = false;
	return rc;
}

static int by_partition(const void *a, const void *b)
{
	const struct run *x = a, *y = b;
	if (x->partition != y->partition)
		return x->partition < y->partition ? -1 : 1;
	return x->offset < y->offset ? -1 : x->offset > y->offset;
}

/* *at: the lane's next run. */
static int write_partition(struct xchg_shuffle *s, struct lane *l, uint32_t partition, size_t *at,
                           struct err *err)
{
	struct pending *p = &l->pending[partition];
	for (; *at < l->runs.n && l->runs.v[*at].partition == partition; ++*at) {
		const struct run *r = &l->runs.v[*at];
		if (xchg_writer_stored(s->writer, partition, s->spill_fd, r->offset, r->len,
		                       r->rows, err) < 0)
			return err->code;
	}
	int rc = seal(s, l, p, err);
	if (rc == 0 && p->frames.len)
		rc = xchg_writer_frames(s->writer, partition, buf_str(&p->frames), err);
	pending_clear(s, p);
	return rc;
}

int xchg_shuffle_finish(struct xchg_shuffle *s, const uint64_t **ret_rows,
                        const uint64_t **ret_bytes, struct err *err)
{
	struct lane *lanes[LANES_MAX];
	size_t at[LANES_MAX] = { 0 }, n = 0;
	for (size_t k = 0; k < LANES_MAX; k++)
		if (s->lanes[k])
			lanes[n++] = s->lanes[k];
	for (size_t k = 0; k < n; k++)
		if (lanes[k]->runs.n)
			qsort(lanes[k]->runs.v, lanes[k]->runs.n, sizeof(struct run), by_partition);
	for (uint32_t i = 0; i < s->n_partitions; i++)
		for (size_t k = 0; k < n; k++)
			if (write_partition(s, lanes[k], i, &at[k], err) < 0)
				return err->code;
	return xchg_writer_finish(s->writer, ret_rows, ret_bytes, err);
}
