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
	struct segment_digest id; /* The first read computes it; before that it is 0. */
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
/* Fills a new dictionary, but not its ID. Uncompressed bytes may be in d->bytes already. False: they are damaged. */
bool segment_decode_dictionary(const struct segment_dictionary_info *info, const char *stored,
                               struct segment_dictionary *d);

#endif
