/* Fields and values of a line, as Hive's text SerDes read them.
 *
 * FORMAT: {kind:"csv"|"json", skip?, footer? (lines), line? (delimiter), encoding? (lines.h's), timestamps? (Java patterns, with commas)}
 *   csv: delimiters (of fields, then by nesting level), separator? (of fields, when it is a string), quote (not empty: OpenCSVSerde),
 *     escape, null?, last? (the column that takes the rest of the line), crlf?, booleans? (t, f, 1, 0), raw_binary?
 *     In delimiters, quote and escape a character stands for the low byte of its code point, so that JSON can carry any byte.
 *   json: openx?, lenient? (a malformed line is a row of NULLs), dots?, exact? (case-sensitive keys), mapping:{column:key}?
 * Thread: one owner. Ownership: the format and the line are borrowed; results are valid until the next call. */
#ifndef ROOST_ENGINE_FORMATS_SERDE_H
#define ROOST_ENGINE_FORMATS_SERDE_H

#include <jansson.h>

#include "engine/common/formats/lines.h"

enum serde_kind { SERDE_LAZY, SERDE_OPENCSV, SERDE_JSON, SERDE_OPENX };
enum serde_kind serde_kind_of(const json_t *format);

struct serde;
struct serde *serde_new(const json_t *format);
void serde_free(struct serde *s);
DEFINE_CLEANUP(struct serde, serde_free)

/* Splits off the first n fields; JSON has one, the object. False: the line is not a row. */
bool serde_split(struct serde *s, struct str line, size_t n);
/* Advances to the next row of the same line, or returns false if there is none. Only JSON has several rows in a line. */
bool serde_split_rest(struct serde *s);
/* Field i as UTF-8; p is NULL for NULL. With a nested or binary FIELD (field.h) it is JSON whose leaves are strings, or Base64. */
struct str serde_field(struct serde *s, size_t i, const json_t *field /* NULL: any other type */);

/* False: NULL. Times are in microseconds. */
bool serde_integer(enum serde_kind kind, struct str text, int64_t *ret);
bool serde_date(enum serde_kind kind, struct str text, int64_t *ret);
bool serde_timestamp(enum serde_kind kind, struct str text, struct str patterns, int64_t *ret);

#endif
