/* A summary is a checksum of the rest (u64), its head, and its columns, each padded to 8 bytes: the classes, then the words. */
#include "engine/executor/preagg/summary.h"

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

/* The cells may exceed the processor's caches, so each is visited once. */
static void choose_widths(const uint64_t *const *cells, struct preagg_summary_head *h)
{
	uint64_t any[PREAGG_SUMMARY_WORDS_MAX] = { 0 },
		 magnitudes[PREAGG_SUMMARY_WORDS_MAX] = { 0 };
	for (size_t row = 0; row < h->rows; row++)
		for (size_t word = 0; word < h->n_words; word++) {
			const uint64_t value = cells[row][word];
			any[word] |= value;
			magnitudes[word] |= value >> 63 ? ~value : value;
		}
	for (size_t word = 0; word < h->n_words; word++)
		h->widths[word] = !any[word]                      ? 0
		                  : magnitudes[word] <= INT8_MAX  ? 1
		                  : magnitudes[word] <= INT16_MAX ? 2
		                  : magnitudes[word] <= INT32_MAX ? 4
		                                                  : 8;
}

/* A counting sort: the place of each row. */
static uint32_t *place_rows(const struct preagg_summary_head *h, const uint16_t *classes)
{
	autofree uint32_t *next = xcalloc(h->n_classes[h->first] + 2UL, sizeof(*next));
	uint32_t *places = xcalloc(h->rows + 1UL, sizeof(*places));
	for (size_t row = 0; h->n_dimensions && row < h->rows; row++)
		next[classes[row * h->n_dimensions + h->first] + 1]++;
	for (size_t class = 0; class < h->n_classes[h->first]; class ++)
		next[class + 1] += next[class];
	for (size_t row = 0; row < h->rows; row++)
		places[row] =
			next[h->n_dimensions ? classes[row * h->n_dimensions + h->first] : 0]++;
	return places;
}

void preagg_summary_write(struct preagg_summary_head head, const uint16_t *classes,
                          const uint64_t *const *cells, struct buf *out)
{
	autofree uint32_t *places = place_rows(&head, classes);
	autofree uint64_t *column = xcalloc(head.rows + 1UL, sizeof(*column));
	choose_widths(cells, &head);
	(void)buf_addle(out, 0, sizeof(uint64_t));
	(void)buf_add(out, &head, sizeof(head));
	for (size_t d = 0; d < head.n_dimensions; d++) {
		for (size_t row = 0; row < head.rows; row++)
			segment_store(column, sizeof(uint16_t), places[row],
			              classes[row * head.n_dimensions + d]);
		(void)buf_add(out, column, padded(head.rows, sizeof(uint16_t)));
	}
	for (size_t word = 0; word < head.n_words; word++) {
		for (size_t row = 0; head.widths[word] && row < head.rows; row++)
			segment_store(column, head.widths[word], places[row], cells[row][word]);
		(void)buf_add(out, column, padded(head.rows, head.widths[word]));
	}
	if (out->overflow)
		return;
	const uint64_t sum = segment_hash_bytes(
		(struct str){ out->p + sizeof(uint64_t), out->len - sizeof(uint64_t) });
	memcpy(out->p, &sum, sizeof(sum));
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

static bool has_known_classes(const struct preagg_summary *s)
{
	bool known = true;
	for (size_t d = 0; d < s->head.n_dimensions; d++)
		for (size_t row = 0; row < s->head.rows; row++)
			known &= s->classes[d][row] < s->head.n_classes[d];
	return known;
}

/* False if the rows are not sorted. */
static bool find_starts(const struct preagg_summary *s, uint32_t *starts)
{
	const struct preagg_summary_head *h = &s->head;
	uint32_t row = 0;
	for (uint32_t class = 0; class <= h->n_classes[h->first]; class ++) {
		starts[class] = row;
		while (h->n_dimensions && row < h->rows && s->classes[h->first][row] == class)
			row++;
	}
	return !h->n_dimensions || row == h->rows;
}

struct preagg_summary *preagg_summary_parse(struct str bytes)
{
	struct preagg_summary_head h;
	uint64_t sum = 0;
	if (!segment_take(&bytes, &sum, sizeof(sum)) || sum != segment_hash_bytes(bytes) ||
	    !segment_take(&bytes, &h, sizeof(h)) || columns_bytes(&h) != bytes.len)
		return NULL;
	const size_t all = sizeof(struct preagg_summary) + bytes.len +
	                   (h.n_classes[h.first] + 1UL) * sizeof(uint32_t);
	autofree struct preagg_summary *s = xmalloc(all);
	*s = (struct preagg_summary){ .head = h, .bytes = all };
	uint64_t *at = memcpy(s + 1, bytes.p, bytes.len);
	for (size_t d = 0; d < h.n_dimensions; d++) {
		s->classes[d] = (const uint16_t *)at;
		at += padded(h.rows, sizeof(uint16_t)) / sizeof(*at);
	}
	for (size_t word = 0; word < h.n_words; word++) {
		s->words[word] = at;
		at += padded(h.rows, h.widths[word]) / sizeof(*at);
	}
	s->starts = (uint32_t *)at;
	return has_known_classes(s) && find_starts(s, (uint32_t *)at) ? TAKE_PTR(s) : NULL;
}
