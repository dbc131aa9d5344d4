/* A stored summary or grouping is rejected, or all its rows, classes and values lie within its bytes and its head's bounds. */
#include "engine/executor/preagg/summary.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int64_t value_at(const struct preagg_packed *column, uint32_t row)
{
	int64_t value = 0;
	preagg_packed_gather(column, &row, 1, &value);
	return value;
}

static void check_summary(struct str bytes)
{
	autofree struct preagg_summary *s = preagg_summary_parse(bytes);
	if (!s)
		return;
	const struct preagg_summary_head *h = &s->head;
	for (size_t word = 0; word < h->n_words; word++)
		for (uint32_t row = 0; h->widths[word] && row < h->rows; row++)
			(void)value_at(s->words[word], row);
	for (uint32_t class = 0; class < h->n_classes[h->first]; class ++)
		for (uint32_t row = s->starts[class]; row < s->starts[class + 1]; row++)
			if ((uint16_t)value_at(s->classes[h->first], row) != class)
				abort();
	if (h->n_dimensions && s->starts[h->n_classes[h->first]] != h->rows)
		abort();
}

static void check_grouping(struct str bytes)
{
	struct preagg_grouping_head head;
	struct str classes, values, one;
	size_t n = 1;
	if (!preagg_grouping_parse(bytes, &head, &classes, &values))
		return;
	while (preagg_grouping_next(&values, &one))
		n++;
	if (values.len || n != (head.unit ? 1 : head.n_codes) ||
	    classes.len != head.n_codes * sizeof(uint16_t))
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct str bytes = { (const char *)data, size };
	/* Also with a checksum, which a fuzzer would never find. */
	_cleanup_buf_ struct buf framed = BUF_INIT(size + sizeof(uint64_t) + 1);
	(void)buf_addle(&framed, segment_hash_bytes(bytes), sizeof(uint64_t));
	(void)buf_add(&framed, data, size);
	check_summary(bytes);
	check_summary(buf_str(&framed));
	check_grouping(bytes);
	return 0;
}
