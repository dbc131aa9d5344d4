/* Checksums are corrected or skipped, so that mutations reach the footer's parser and the decoders. */
#include <sys/mman.h>

#include "engine/common/segment/locator.h"
#include "engine/common/segment/segment_priv.h"
#include "lib/base/crc.h"
#include "lib/base/fd.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void seal(char *file, size_t size)
{
	struct segment_trailer t;
	if (size < sizeof(t))
		return;
	char *end = file + size - sizeof(t);
	memcpy(&t, end, sizeof(t));
	if (t.footer_bytes <= size - sizeof(t))
		t.crc = crc32c(0, end - t.footer_bytes,
		               t.footer_bytes + offsetof(struct segment_trailer, crc));
	memcpy(end, &t, sizeof(t));
}

static volatile uint64_t sink;

/* Treats each page as the only one of a segment. */
static void read_single_rows(const struct segment *s, int fd, const char *file, size_t page)
{
	struct segment_page_info info = s->pages[page];
	struct segment one = *s;
	const uint16_t rows[] = { 0, (uint16_t)(s->group_rows[page % s->n_groups] - 1) };
	info.crc = crc32c(0, file + info.offset, info.stored_bytes);
	one.n_columns = one.n_groups = 1;
	one.n_dictionaries = s->n_dictionaries > 0;
	one.pages = &info;
	one.group_rows += page % s->n_groups;
	if (one.n_dictionaries) {
		struct segment_dictionary_info *d = &one.dictionaries->info;
		d->crc = crc32c(0, file + d->offset, d->stored_bytes);
	}
	_cleanup_(segment_locators_freep) struct segment_locators *l = segment_locators_new(1, 0);
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		autofree struct segment_page *p =
			segment_read_rows(&one, fd, l, (struct segment_rows){ 0, &rows[i], 1 });
		sink = sink + (p ? segment_hash(SEGMENT_BYTES, p, 0) : 0);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	autofree char *file = xcalloc(size + SEGMENT_PADDING, 1);
	_cleanup_(fd_closep) int fd = memfd_create("segment", MFD_CLOEXEC);
	_cleanup_(segment_freep) struct segment *s = NULL;
	if (size)
		seal(memcpy(file, data, size), size);
	if (fd_write_all(fd, file, size, NULL) < 0 || segment_open(fd, &s, NULL) < 0)
		return 0;
	const struct segment_dictionary_info *first =
		s->n_dictionaries ? &s->dictionaries->info : NULL;
	_cleanup_(segment_dictionary_releasep) struct segment_dictionary *d =
		first && first->raw_bytes < 1 << 20 && first->entries < 1 << 20
			? segment_dictionary_new(first->entries, first->raw_bytes)
			: NULL;
	if (d && !segment_decode_dictionary(first, file + first->offset, d))
		segment_dictionary_release(TAKE_PTR(d));
	for (size_t i = 0; i < (size_t)s->n_columns * s->n_groups; i++) {
		const struct segment_page_info *info = &s->pages[i];
		const bool shares = info->encoding == SEGMENT_SHARED;
		_cleanup_(segment_page_freep) struct segment_page *p =
			info->raw_bytes < 1 << 20 && (d || !shares)
				? segment_decode(info, s->group_rows[i % s->n_groups],
		                                 file + info->offset, shares ? d : NULL)
				: NULL;
		for (size_t row = 0; p && row < p->rows; row++)
			sink = sink + segment_is_null(p, row) +
			       segment_hash(s->columns[i / s->n_groups].kind, p, row);
		read_single_rows(s, fd, file, i);
	}
	return 0;
}
