/* A summary is a checksum of the rest (u64), its head, and its columns, each padded to 8 bytes: the classes, then the words. */
#include "engine/executor/preagg/summary.h"

#include <sys/param.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

struct segment_digest preagg_digest(struct str bytes)
{
	const XXH128_hash_t hash = XXH3_128bits(bytes.p, bytes.len);
	return (struct segment_digest){ hash.low64, hash.high64 };
}

bool preagg_grouping_next(struct str *values, struct str *ret)
{
	uint32_t len = 0;
	if (!segment_take(values, &len, sizeof(len)))
		return false;
	*ret = (struct str){ values->p, len };
	return segment_take(values, NULL, len);
}

struct preagg_grouping_head preagg_grouping_head_of(struct str bytes)
{
	struct preagg_grouping_head head;
	memcpy(&head, bytes.p, sizeof(head));
	return head;
}

bool preagg_grouping_parse(struct str bytes, struct preagg_grouping_head *ret,
                           struct str *ret_classes, struct str *ret_values)
{
	if (!segment_take(&bytes, ret, sizeof(*ret)) || !ret->n_codes ||
	    ret->n_codes > PREAGG_GROUPING_CODES_MAX || ret->n_classes > PREAGG_NO_CLASS ||
	    ret->unit < 0)
		return false;
	*ret_classes = (struct str){ bytes.p, ret->n_codes * sizeof(uint16_t) };
	for (uint32_t code = 0; code < ret->n_codes; code++) {
		uint16_t class = 0;
		if (!segment_take(&bytes, &class, sizeof(class)) || class >= ret->n_classes)
			return false;
	}
	*ret_values = bytes;
	for (uint32_t code = 1; !ret->unit && code < ret->n_codes; code++)
		if (!preagg_grouping_next(&bytes, &(struct str){ 0 }))
			return false;
	return !bytes.len;
}

static size_t padded(size_t rows, size_t width)
{
	return (rows * width + 7) / 8 * 8;
}

/* Lists the words that the cells have, and returns their number. */
static size_t list_words(const struct preagg_summary_head *h, const size_t *places, size_t *ret)
{
	size_t n = 0;
	for (size_t word = 0; word < h->n_words; word++)
		if (places[word] != SIZE_MAX)
			ret[n++] = word;
	return n;
}

/* The cells may exceed the processor's caches, so each is visited once. */
static void choose_widths(struct preagg_summary_rows rows, struct preagg_summary_head *h)
{
	uint64_t any[PREAGG_SUMMARY_WORDS_MAX] = { 0 },
		 magnitudes[PREAGG_SUMMARY_WORDS_MAX] = { 0 };
	size_t words[PREAGG_SUMMARY_WORDS_MAX];
	const size_t n = list_words(h, rows.places, words);
	for (size_t row = 0; row < h->rows; row++)
		for (const size_t *word = words; word < words + n; word++) {
			const uint64_t value = rows.cells[row][rows.places[*word]];
			any[*word] |= value;
			magnitudes[*word] |= value >> 63 ? ~value : value;
		}
	for (size_t word = 0; word < h->n_words; word++)
		h->widths[word] = !any[word]                      ? 0
		                  : magnitudes[word] <= INT8_MAX  ? 1
		                  : magnitudes[word] <= INT16_MAX ? 2
		                  : magnitudes[word] <= INT32_MAX ? 4
		                                                  : 8;
}

/* Returns the first row of each class of the first dimension, for a counting sort. */
static uint32_t *count_classes(const struct preagg_summary_head *h, const uint16_t *classes)
{
	uint32_t *starts = xcalloc(h->n_classes[h->first] + 2UL, sizeof(*starts));
	for (size_t row = 0; h->n_dimensions && row < h->rows; row++)
		starts[classes[row * h->n_dimensions + h->first] + 1]++;
	for (size_t class = 0; class < h->n_classes[h->first]; class ++)
		starts[class + 1] += starts[class];
	return starts;
}

/* Sorts the rows into zeroed columns. */
static void write_columns(const struct preagg_summary_head *h, struct preagg_summary_rows rows,
                          char *out)
{
	struct column {
		char *values;
		size_t place;
		unsigned width;
	} columns[PREAGG_SUMMARY_WORDS_MAX], *end = columns;
	const size_t dimensions = h->n_dimensions, class_bytes = padded(h->rows, sizeof(uint16_t));
	autofree uint32_t *next = count_classes(h, rows.classes);
	char *at = out + dimensions * class_bytes;
	for (size_t word = 0; word < h->n_words; at += padded(h->rows, h->widths[word++]))
		if (h->widths[word])
			*end++ = (struct column){ at, rows.places[word], h->widths[word] };
	for (size_t row = 0; row < h->rows; row++) {
		const uint16_t *classes = rows.classes + row * dimensions;
		const size_t to = next[dimensions ? classes[h->first] : 0]++;
		for (size_t d = 0; d < dimensions; d++)
			segment_store(out + d * class_bytes, sizeof(uint16_t), to, classes[d]);
		for (const struct column *c = columns; c < end; c++)
			segment_store(c->values, c->width, to, rows.cells[row][c->place]);
	}
}

/* The bytes of its columns; SIZE_MAX if the head is not valid. */
static size_t columns_bytes(const struct preagg_summary_head *h)
{
	if (h->n_dimensions > PREAGG_DIMENSIONS_MAX || !h->n_words ||
	    h->n_words > PREAGG_SUMMARY_WORDS_MAX ||
	    h->first >= h->n_dimensions + !h->n_dimensions ||
	    (!h->n_dimensions && (h->rows > 1 || h->n_classes[0])))
		return SIZE_MAX;
	size_t bytes = h->n_dimensions * padded(h->rows, sizeof(uint16_t));
	for (size_t d = 0; d < h->n_dimensions; d++)
		if (h->n_classes[d] > PREAGG_NO_CLASS)
			return SIZE_MAX;
	for (size_t word = 0; word < h->n_words; word++) {
		if (h->widths[word] > sizeof(uint64_t) || __builtin_popcount(h->widths[word]) > 1)
			return SIZE_MAX;
		bytes += padded(h->rows, h->widths[word]);
	}
	return bytes;
}

void preagg_summary_write(struct preagg_summary_head head, struct preagg_summary_rows rows,
                          struct buf *out)
{
	choose_widths(rows, &head);
	const size_t bytes = columns_bytes(&head);
	(void)buf_addle(out, 0, sizeof(uint64_t));
	(void)buf_add(out, &head, sizeof(head));
	char *columns = buf_reserve(out, bytes);
	if (!columns)
		return;
	write_columns(&head, rows, memset(columns, 0, bytes + 1));
	out->len += bytes;
	const uint64_t sum = segment_hash_bytes(
		(struct str){ out->p + sizeof(uint64_t), out->len - sizeof(uint64_t) });
	memcpy(out->p, &sum, sizeof(sum));
}

static uint16_t class_at(struct preagg_plain classes, size_t row)
{
	uint16_t class = 0;
	memcpy(&class, classes.values + row * sizeof(class), sizeof(class));
	return class;
}

static bool has_known_classes(struct preagg_plain classes, uint32_t n_classes)
{
	uint16_t most = 0;
	for (size_t row = 0; row < classes.rows; row++)
		most = MAX(most, class_at(classes, row));
	return !classes.rows || most < n_classes;
}

/* False if the rows are not sorted. */
static bool find_starts(const struct preagg_summary_head *h, struct preagg_plain classes,
                        uint32_t *starts)
{
	uint32_t row = 0;
	for (uint32_t class = 0; class <= h->n_classes[h->first]; class ++) {
		starts[class] = row;
		while (h->n_dimensions && row < h->rows && class_at(classes, row) == class)
			row++;
	}
	return !h->n_dimensions || row == h->rows;
}

struct preagg_summary *preagg_summary_parse(struct str bytes)
{
	struct preagg_plain columns[PREAGG_DIMENSIONS_MAX + PREAGG_SUMMARY_WORDS_MAX] = { 0 };
	struct preagg_summary_head h;
	uint64_t sum = 0;
	if (!segment_take(&bytes, &sum, sizeof(sum)) || sum != segment_hash_bytes(bytes) ||
	    !segment_take(&bytes, &h, sizeof(h)) || columns_bytes(&h) != bytes.len)
		return NULL;
	size_t all =
		sizeof(struct preagg_summary) + (h.n_classes[h.first] + 1UL) * sizeof(uint32_t);
	for (size_t i = 0; i < h.n_dimensions + h.n_words; i++) {
		const bool has_classes = i < h.n_dimensions;
		const unsigned width =
			has_classes ? sizeof(uint16_t) : h.widths[i - h.n_dimensions];
		columns[i] = (struct preagg_plain){ bytes.p, width, h.rows };
		bytes.p += padded(h.rows, width);
		if (has_classes && !has_known_classes(columns[i], h.n_classes[i]))
			return NULL;
		all += preagg_packed_bytes(columns[i]);
	}
	autofree struct preagg_summary *s = xmalloc(all);
	*s = (struct preagg_summary){ .head = h, .bytes = all };
	char *at = (char *)(s + 1);
	for (size_t d = 0; d < h.n_dimensions; d++)
		s->classes[d] = preagg_pack(columns[d], &at);
	for (size_t word = 0; word < h.n_words; word++)
		s->words[word] = preagg_pack(columns[h.n_dimensions + word], &at);
	uint32_t *starts = (void *)at;
	s->starts = starts;
	return find_starts(&h, columns[h.first], starts) ? TAKE_PTR(s) : NULL;
}
