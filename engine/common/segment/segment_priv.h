/* What the reader and the writer of segments share. Thread: an encoder belongs to one. */
#ifndef ROOST_ENGINE_SEGMENT_SEGMENT_PRIV_H
#define ROOST_ENGINE_SEGMENT_SEGMENT_PRIV_H

#include <pthread.h>

#include "engine/common/segment/dictionary.h"
#include "engine/common/segment/field.h"

#define SEGMENT_MAGIC "ROOSTSG1"

enum segment_encoding {
	SEGMENT_PACKED,
	SEGMENT_DELTA,
	SEGMENT_PLAIN,
	SEGMENT_DICTIONARY,
	SEGMENT_SHARED
};
enum segment_codec { SEGMENT_RAW, SEGMENT_LZ4, SEGMENT_ZSTD };
enum { SEGMENT_FLAG_INDEXED = 1, SEGMENT_FLAG_VALUES = 2 };
enum {
	SEGMENT_FOOTER_MAX = 1 << 30,
	SEGMENT_PACKED_BITS =
		56, /* wider values take 64, so that one unaligned load holds any value */
};

struct segment_trailer {
	uint32_t n_columns, n_groups, footer_bytes;
	uint32_t crc; /* of the footer and the three fields above */
	char magic[8];
};

struct segment_dictionary_info { /* as it is stored */
	uint64_t offset;
	uint32_t stored_bytes, raw_bytes, text_bytes, crc, entries, codec;
};

struct segment_shared {
	struct segment_dictionary_info info;
	pthread_mutex_t lock; /* held while it is read, so that one thread does that */
	struct segment_dictionary *home;
	/* The dictionary's ID, which is 0 until the first read computes it. */
	struct segment_digest id;
};

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "structs are stored as they are");
_Static_assert(sizeof(struct segment_page_info) == 48 && sizeof(struct segment_trailer) == 24 &&
                       SEGMENT_FIELD_BYTES == 59 && sizeof(struct segment_dictionary_info) == 32,
               "stored layout");

struct segment_encoder;
struct segment_encoder *segment_encoder_new(uint32_t rows);
void segment_encoder_free(struct segment_encoder *e);
DEFINE_CLEANUP(struct segment_encoder, segment_encoder_free)
/* Appends the page and its Bloom filter; ret->offset is relative to out. */
int segment_encode(struct segment_encoder *e, const struct segment_column *column,
                   struct segment_values values, struct buf *out, struct segment_page_info *ret,
                   struct err *err);
struct segment_coded { /* strings as codes of a shared dictionary */
	uint32_t dictionary;
	const uint32_t *codes;
	struct segment_page_info zone;
};
int segment_encode_coded(struct segment_encoder *e, const struct segment_column *column,
                         struct segment_values values, const struct segment_coded *coded,
                         struct buf *out, struct segment_page_info *ret, struct err *err);
/* A decoded page without a dictionary of its own, in the form that it has. dictionary: the number of its shared one. */
int segment_encode_page(struct segment_encoder *e, const struct segment_column *column,
                        const struct segment_page *p, uint32_t dictionary, struct buf *out,
                        struct segment_page_info *ret, struct err *err);
/* The entries of p, as a shared dictionary. False: they are too large. */
bool segment_encode_dictionary(const struct segment_page *p, int compression, struct buf *out,
                               struct segment_dictionary_info *ret);
/* The distinct strings of the last page; NULL if there were too many to collect. */
const struct str *segment_encoder_distinct(const struct segment_encoder *e, size_t *ret_n);

/* stored is followed by SEGMENT_PADDING readable bytes. NULL: it is not valid.
 * A SEGMENT_SHARED page ends with the number of its dictionary, which is never compressed; shared is NULL for the others. */
struct segment_page *segment_decode(const struct segment_page_info *info, uint32_t rows,
                                    const char *stored, struct segment_dictionary *shared);
/* Uncompressed text need not be copied. If this is not 0, it is the room that such a page needs before its stored bytes. */
size_t segment_headroom(const struct segment_page_info *info, uint32_t rows);
/* Takes over an allocation of that room, the stored bytes and their padding. */
struct segment_page *segment_decode_in_place(const struct segment_page_info *info, uint32_t rows,
                                             void *memory);
/* Fills a new dictionary, but not its ID. Uncompressed bytes may be in d->bytes already. Returns false if the bytes are damaged. */
bool segment_decode_dictionary(const struct segment_dictionary_info *info, const char *stored,
                               struct segment_dictionary *d);

struct segment_packed {
	const char *p;
	unsigned bits;
	size_t n;
};
/* Takes a packed array of n values from the input. Returns false if it is cut short or its width is invalid. */
bool segment_take_packed(struct str *in, size_t n, unsigned bits_max, struct segment_packed *ret);

int segment_read_at(int fd, uint64_t offset, void *to, size_t len, struct err *err);
/* Reads the bytes into new memory, after the headroom. *ret is unchanged if the checksum differs. */
int segment_read_checked(int fd, uint64_t offset, size_t len, uint32_t crc, size_t headroom,
                         char **ret, struct err *err);

/* These functions add a locator (locator.h) if the stored bytes are valid and their rows can be read singly. SEGMENT_PADDING readable
 * bytes must follow the stored bytes. */
struct segment_locators;
void segment_locate_page(struct segment_locators *l, uint32_t group,
                         const struct segment_page_info *info, uint32_t rows, const char *stored);
void segment_locate_dictionary(struct segment_locators *l, uint32_t number,
                               const struct segment_dictionary_info *info, const char *stored);

#endif
