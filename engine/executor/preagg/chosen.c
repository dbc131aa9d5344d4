/* The values of max_by and min_by. A cell holds only the position of its row, so any column will do and few values are read. */
#include "engine/executor/preagg/preagg_priv.h"

enum { CHOSEN_BYTES_MAX = 1 << 30 };

struct wanted {
	uint64_t position;
	size_t group;
};

static int by_position(const void *a, const void *b)
{
	const struct wanted *x = a, *y = b;
	return (x->position > y->position) - (x->position < y->position);
}

/* Appends the value; false for NULL. */
static bool read_value(struct scan_cursor *c, size_t column, uint16_t row, struct buf *out)
{
	const struct scan_type *type = &c->source->columns.v[column].type;
	const struct segment_page *page = scan_cursor_page(c, column);
	if (!page || segment_is_null(page, row))
		return false;
	__int128 number = 0;
	struct str value = { (const char *)&number, type->width };
	if (type->width)
		scan_output_numbers(type, page, &row, 1, &number);
	else
		value = segment_string(page, row);
	(void)buf_add(out, value.p, value.len);
	return true;
}

int preagg_read_chosen(struct preagg *p, struct preagg_measure *m, struct err *err)
{
	static const char padding[PREAGG_PADDING];
	const size_t n = p->groups.n;
	if (preagg_reserve(p, n * (sizeof(struct wanted) + sizeof(*m->spans)), err) < 0)
		return err->code;
	autofree struct wanted *all = xcalloc(n + 1, sizeof(*all));
	for (size_t i = 0; i < n; i++)
		all[i] = (struct wanted){ p->groups.v[i].cell[m->word + 1], i };
	qsort(all, n, sizeof(*all), by_position); /* so that each page is read once */
	m->spans = xcalloc(n + 1, sizeof(*m->spans));
	m->bytes = (struct buf)BUF_INIT(CHOSEN_BYTES_MAX);
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = scan_cursor_new(p->job.source);
	for (const struct wanted *w = all; w < all + n && !c->reader.err.code; w++) {
		if (!w->position)
			continue;
		const struct scan_unit *unit =
			&c->source->units.v[w->position / SEGMENT_GROUP_ROWS - 1];
		if (c->unit != unit)
			scan_cursor_move(c, unit);
		const size_t at = m->bytes.len, before = m->bytes.cap;
		const bool valid = read_value(
			c, m->column, (uint16_t)(w->position % SEGMENT_GROUP_ROWS), &m->bytes);
		m->spans[w->group] =
			(struct preagg_span){ (uint32_t)at, (uint32_t)(m->bytes.len - at), valid };
		if (m->bytes.cap > before && preagg_reserve(p, m->bytes.cap - before, err) < 0)
			return err->code;
	}
	(void)buf_add(&m->bytes, padding, sizeof(padding));
	if (c->reader.err.code)
		return err_set(err, c->reader.err.code, "%s", c->reader.err.msg);
	return m->bytes.overflow ? preagg_reserve(p, SIZE_MAX, err) : 0;
}
