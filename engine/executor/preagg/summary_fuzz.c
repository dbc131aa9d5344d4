/* A stored summary or grouping is rejected, or all its rows, classes and values lie within its bytes and its head's bounds. */
#include "engine/executor/preagg/summary.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_summary(struct str bytes)
{
	autofree struct preagg_summary *s = preagg_summary_parse(bytes);
	volatile uint64_t all = 0;
	if (!s)
		return;
	const struct preagg_summary_head *h = &s->head;
	for (size_t word = 0; word < h->n_words; word++)
		for (size_t row = 0; h->widths[word] && row < h->rows; row++)
			all ^= (uint64_t)preagg_summary_word(h->widths[word], s->words[word], row);
	for (uint32_t class = 0; class < h->n_classes[h->first]; class ++)
		for (size_t row = s->starts[class]; row < s->starts[class + 1]; row++)
			if (s->classes[h->first][row] != class)
				abort();
	(void)all;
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
