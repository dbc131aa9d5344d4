/* A block is the image of a batch: the struct, then the arrays of each column. */
#include "engine/executor/memtable/spill.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

int memtable_spill_open(struct memtable_spill *s, const char *path_prefix, struct err *err)
{
	autofree char *path = xasprintf("%sruns", path_prefix);
	s->fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	return s->fd < 0 || unlink(path) < 0
	               ? err_set(err, errno == ENOSPC ? -ENOSPC : -EIO, "Could not create %s: %s",
	                         path, strerror(errno))
	               : 0;
}

static int transfer(int fd, bool writes, const struct memtable_block *block, void *image,
                    struct err *err)
{
	for (size_t done = 0; done < block->bytes;) {
		char *p = (char *)image + done;
		off_t at = (off_t)(block->offset + done);
		ssize_t n = writes ? pwrite(fd, p, block->bytes - done, at)
		                   : pread(fd, p, block->bytes - done, at);
		if (n > 0)
			done += (size_t)n;
		else if (!n || errno != EINTR)
			return err_set(err, n && errno == ENOSPC ? -ENOSPC : -EIO,
			               "Could not %s the spill file of a sort: %s",
			               writes ? "write" : "read", strerror(n ? errno : EIO));
	}
	return 0;
}

static size_t aligned(size_t bytes)
{
	return (bytes + 7) / 8 * 8;
}

/* The arrays of a column that begins at p. */
static struct memtable_values arrays_at(void *p, unsigned width, size_t n)
{
	void *rest = (uint64_t *)p + segment_words(n);
	return (struct memtable_values){ .valid = p,
		                         .offsets = width ? NULL : rest,
		                         .data = (char *)rest +
		                                 (width ? 0 : aligned(4 * (n + 1))) };
}

static void *end_of(const struct memtable_values *v, unsigned width, size_t n)
{
	return v->data + aligned(width ? n * width : v->offsets[n]);
}

/* Returns the length of the longest value. */
SEGMENT_INLINE size_t copy_values(unsigned width, const struct memtable_rows *rows, size_t column,
                                  const uint32_t *refs, size_t n, struct memtable_values *to)
{
	size_t longest = 0, bytes = 0;
	bool nulls = false;
	memset(to->valid, 0xff, 8 * segment_words(n));
	for (size_t i = 0; i < n; i++) {
		const struct memtable_values *v =
			&rows->batches[refs[i] / XCHG_BLOCK_ROWS]->columns[column];
		struct str value = memtable_bytes(v, width, refs[i] % XCHG_BLOCK_ROWS);
		memcpy(to->data + bytes, value.p, value.len);
		bytes += value.len;
		longest = value.len > longest ? value.len : longest;
		if (!width)
			to->offsets[i + 1] = (uint32_t)bytes;
		if (v->valid && !segment_bit(v->valid, refs[i] % XCHG_BLOCK_ROWS)) {
			to->valid[i / 64] ^= 1ULL << i % 64;
			nulls = true;
		}
	}
	to->valid = nulls ? to->valid : NULL;
	return longest;
}

static size_t image_bytes(const struct memtable_rows *rows, const uint32_t *refs, size_t n)
{
	size_t total = sizeof(struct memtable_batch) + SEGMENT_PADDING;
	for (size_t c = 0; c < rows->config->n_columns; c++) {
		size_t width = rows->config->types[c].width,
		       bytes = width ? n * width : aligned(4 * (n + 1));
		for (size_t i = 0; !width && i < n; i++) {
			struct str value = memtable_bytes(
				&rows->batches[refs[i] / XCHG_BLOCK_ROWS]->columns[c], 0,
				refs[i] % XCHG_BLOCK_ROWS);
			__builtin_prefetch(value.p);
			bytes += value.len;
		}
		total += sizeof(struct memtable_values) + 8 * segment_words(n) + aligned(bytes);
	}
	return total;
}

int memtable_spill_write(struct memtable_spill *s, const struct memtable_rows *rows,
                         const uint32_t *refs, struct memtable_block *block, struct err *err)
{
	size_t n = block->rows;
	block->key = memtable_sort_key(rows, *refs);
	block->bytes = image_bytes(rows, refs, n);
	block->offset = atomic_fetch_add(&s->bytes, block->bytes);
	autofree struct memtable_batch *b = xcalloc(1, block->bytes);
	void *p = &b->columns[rows->config->n_columns];
	for (size_t c = 0; c < rows->config->n_columns; c++) {
		unsigned width = rows->config->types[c].width;
		struct memtable_values *to = &b->columns[c];
		*to = arrays_at(p, width, n);
		b->widest_row += width && width <= 8 ? SEGMENT_BY_WIDTH(width, copy_values, rows, c,
		                                                        refs, n, to)
		                                     : copy_values(width, rows, c, refs, n, to);
		p = end_of(to, width, n);
	}
	return transfer(s->fd, true, block, b, err);
}

static int read_block(struct memtable_merge *m, size_t slot, struct err *err)
{
	const struct memtable_block *block = &m->blocks->v[m->next++];
	autofree struct memtable_batch *b = xmalloc(block->bytes);
	if (transfer(m->spill->fd, false, block, b, err) < 0)
		return err->code;
	void *p = &b->columns[m->config->n_columns];
	for (size_t c = 0; c < m->config->n_columns; c++) {
		struct memtable_values v = arrays_at(p, m->config->types[c].width, block->rows);
		v.valid = b->columns[c].valid ? v.valid : NULL;
		b->columns[c] = v;
		p = end_of(&v, m->config->types[c].width, block->rows);
	}
	for (size_t i = 0; i < block->rows; i++)
		vec_push(&m->refs, (uint32_t)(slot * XCHG_BLOCK_ROWS + i));
	m->bytes += b->bytes = block->bytes + block->rows * MEMTABLE_ROW_OVERHEAD;
	m->batches.v[slot] = TAKE_PTR(b);
	return 0;
}

static int by_key(const void *left, const void *right)
{
	const struct memtable_block *a = left, *b = right;
	for (size_t i = 1; i <= a->key[0]; i++)
		if (a->key[i] != b->key[i])
			return a->key[i] < b->key[i] ? -1 : 1;
	return (a->position > b->position) - (a->position < b->position);
}

int memtable_merge_read(struct memtable_merge *m, struct err *err)
{
	/* The rows that remain are sorted again, so a step grows with them. */
	size_t goal = m->bytes + (m->step_bytes > m->bytes / 2 ? m->step_bytes : m->bytes / 2),
	       slot = 0;
	if (!m->next)
		qsort(m->blocks->v, m->blocks->n, sizeof(*m->blocks->v), by_key);
	do {
		while (slot < m->batches.n && m->batches.v[slot])
			slot++;
		if (slot == MEMTABLE_BATCHES_MAX)
			return err_set(err, -E2BIG, "Cannot merge more than %zu sorted runs", slot);
		if (slot == m->batches.n)
			vec_push(&m->batches, NULL);
		if (read_block(m, slot, err) < 0)
			return err->code;
	} while (m->next < m->blocks->n && m->bytes < goal);
	memtable_sort(&(struct memtable_rows){ m->config, m->batches.v }, m->refs.v, m->refs.n);
	m->ready = m->refs.n;
	m->inexact |= m->next < m->blocks->n && m->bytes > m->max_bytes;
	/* No unread row precedes the first row of the last block. */
	if (m->next < m->blocks->n && m->bytes <= m->max_bytes)
		while (m->refs.v[--m->ready] != slot * XCHG_BLOCK_ROWS)
			;
	return 0;
}

void memtable_merge_drop(struct memtable_merge *m, size_t first_rows)
{
	autofree bool *used = xcalloc(m->batches.n + 1, sizeof(*used));
	m->refs.n -= first_rows;
	for (size_t i = 0; i < m->refs.n; i++) {
		m->refs.v[i] = m->refs.v[first_rows + i];
		used[m->refs.v[i] / XCHG_BLOCK_ROWS] = true;
	}
	for (size_t i = 0; i < m->batches.n; i++) {
		if (used[i] || !m->batches.v[i])
			continue;
		m->bytes -= m->batches.v[i]->bytes;
		free(TAKE_PTR(m->batches.v[i]));
	}
}

void memtable_merge_release(struct memtable_merge *m)
{
	memtable_merge_drop(m, m->refs.n);
	vec_free(&m->batches);
	vec_free(&m->refs);
}
