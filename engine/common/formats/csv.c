#include "engine/common/formats/csv.h"

#include <ctype.h>
#include <strings.h>

#include "lib/data/json.h"

void csv_mark_init(struct csv_mark *m, const char *text)
{
	*m = (struct csv_mark){ .len = strnlen(text, CSV_MARK_MAX) };
	memcpy(m->text, text, m->len);
	for (size_t i = 0; i < m->len; i++)
		m->positions[(uint8_t)text[i]] |= 1ULL << i;
}

void csv_dialect_init(struct csv_dialect *d, const json_t *options)
{
	const char *separator = data_text(options, "column_separator"),
		   *delimiter = data_text(options, "row_delimiter");
	uint8_t enclose = (uint8_t)*data_text(options, "enclose"),
		escape = (uint8_t)*data_text(options, "escape");
	csv_mark_init(&d->separator, *separator ? separator : "\t");
	csv_mark_init(&d->delimiter, *delimiter ? delimiter : "\n");
	d->enclose = enclose ? enclose : CSV_NONE;
	d->escape = escape && escape != enclose ? escape : CSV_NONE;
	d->trim = data_get_bool(options, "trim_space", false);
}

static char hex_byte(const char *p)
{
	return (char)strtol((char[]){ p[0], p[1], '\0' }, NULL, 16);
}

bool csv_mark_decode(const char *text, struct buf *out)
{
	static const char names[] = "tnr\\", bytes[] = "\t\n\r\\";
	bool hex = strncasecmp(text, "\\x", 2) == 0 || strncasecmp(text, "0x", 2) == 0;
	size_t digits = hex ? strspn(text + 2, "0123456789abcdefABCDEF") : 0;
	if (digits && digits % 2 == 0 && !text[2 + digits])
		for (text += 2; *text; text += 2)
			(void)buf_addc(out, hex_byte(text));
	for (const char *p = text; *p; p++) {
		const char *name = *p == '\\' && p[1] ? strchr(names, p[1]) : NULL;
		bool code = *p == '\\' && p[1] == 'x' && isxdigit((uint8_t)p[2]) &&
		            isxdigit((uint8_t)p[3]);
		(void)buf_addc(out, (char)(code   ? hex_byte(p + 2)
		                           : name ? bytes[name - names]
		                                  : *p));
		p += code ? 3 : name != NULL;
	}
	return !out->overflow && out->len && strlen(out->p) == out->len;
}

static bool is_plain(const struct csv_dialect *d, const char *p, size_t len)
{
	return (d->enclose == CSV_NONE || !memchr(p, d->enclose, len)) &&
	       (d->escape == CSV_NONE || !memchr(p, d->escape, len));
}

static bool completes(const struct csv_mark *m, uint64_t *state, uint8_t byte)
{
	*state = (*state << 1 | 1) & m->positions[byte];
	return *state >> (m->len - 1);
}

size_t csv_scan(const struct csv_dialect *d, struct csv_scan *s, struct str bytes)
{
	struct csv_scan now = *s;
	const char *end = d->delimiter.len == 1 && !now.quoted && !now.escaped
	                          ? memchr(bytes.p, *d->delimiter.text, bytes.len)
	                          : NULL;
	*s = (struct csv_scan){ 0 };
	if (end && is_plain(d, bytes.p, (size_t)(end - bytes.p)))
		return (size_t)(end - bytes.p) + 1;
	for (size_t i = 0; i < bytes.len; i++) {
		uint8_t c = (uint8_t)bytes.p[i];
		if (now.escaped || c == d->escape) {
			now = (struct csv_scan){ .in_field = !now.quoted,
				                 .quoted = now.quoted,
				                 .escaped = !now.escaped };
		} else if (c == d->enclose && !now.in_field) {
			now = (struct csv_scan){ .quoted = !now.quoted };
		} else if (now.quoted) {
			continue;
		} else if (completes(&d->delimiter, &now.delimiter, c)) {
			return i + 1;
		} else if (completes(&d->separator, &now.separator, c)) {
			now = (struct csv_scan){ .delimiter = now.delimiter };
		} else {
			now.in_field |= c != ' ';
		}
	}
	*s = now;
	return 0;
}

struct splitter {
	const struct csv_dialect *d;
	const char *p, *end;
	char *out;
};

static inline bool at_field_end(const struct splitter *s)
{
	const struct csv_mark *m = &s->d->separator;
	return s->p == s->end || (*s->p == *m->text && (size_t)(s->end - s->p) >= m->len &&
	                          memcmp(s->p, m->text, m->len) == 0);
}

static void skip_spaces(struct splitter *s)
{
	while (!at_field_end(s) && *s->p == ' ')
		s->p++;
}

static inline bool is_null(const char *from, const char *to)
{
	return to - from == 2 && from[0] == '\\' && from[1] == 'N';
}

static inline char unescaped(const struct csv_dialect *d, char c)
{
	static const char letters[] = "bfnrtvZ0", controls[] = "\b\f\n\r\t\v\x1a";
	const char *at = d->controls && c ? strchr(letters, c) : NULL;
	return at ? controls[at - letters] : c;
}

static bool quoted_field(struct splitter *s, struct str *ret)
{
	const char *from = ++s->p, *first = s->out;
	for (; s->p < s->end; s->p++) {
		bool quote = (uint8_t)*s->p == s->d->enclose, more = s->p + 1 < s->end;
		if (quote && (!more || s->p[1] != *s->p))
			break;
		bool escaped = more && (quote || (uint8_t)*s->p == s->d->escape);
		*s->out++ = escaped ? unescaped(s->d, *++s->p) : *s->p;
	}
	if (s->p == s->end)
		return false;
	*ret = (struct str){ is_null(from, s->p++) ? NULL : first, (size_t)(s->out - first) };
	while (!at_field_end(s) && (*s->p == ' ' || *s->p == '\t'))
		s->p++;
	return at_field_end(s);
}

static bool next_field(struct splitter *s, struct str *ret)
{
	const char *from = s->p, *first = s->out;
	size_t trailing = 0;
	skip_spaces(s);
	if (s->p < s->end && (uint8_t)*s->p == s->d->enclose)
		return quoted_field(s, ret);
	from = s->p = s->d->trim ? s->p : from;
	for (; !at_field_end(s); s->p++) {
		trailing = s->d->trim && *s->p == ' ' ? trailing + 1 : 0;
		bool escaped = (uint8_t)*s->p == s->d->escape && s->p + 1 < s->end;
		*s->out++ = escaped ? unescaped(s->d, *++s->p) : *s->p;
	}
	*ret = (struct str){ is_null(from, s->p - trailing) ? NULL : first,
		             (size_t)(s->out - first) - trailing };
	return true;
}

/* Eight bytes at a time (little-endian): most fields are too short for memchr() to pay off. */
static size_t split_plain(uint8_t separator, struct str record, struct str *fields, size_t max)
{
	const uint64_t ones = 0x0101010101010101, low = ones * 0x7f;
	const char *from = record.p;
	size_t n = 0;
	for (size_t at = 0; at <= record.len; at += 8) {
		uint64_t word = 0;
		if (record.len - at >= 8) {
			memcpy(&word, record.p + at, 8);
		} else {
			word = separator; /* ends the last field */
			for (size_t i = record.len; i > at; i--)
				word = word << 8 | (uint8_t)record.p[i - 1];
		}
		word ^= ones * separator;
		for (uint64_t hits = ~(((word & low) + low) | word | low); hits;
		     hits &= hits - 1, n++) {
			const char *to = record.p + at + __builtin_ctzll(hits) / 8;
			if (n < max)
				fields[n] = (struct str){ is_null(from, to) ? NULL : from,
					                  (size_t)(to - from) };
			from = to + 1;
		}
	}
	return n;
}

size_t csv_split(const struct csv_dialect *d, struct str record, char *scratch, struct str *fields,
                 size_t max)
{
	if (d->separator.len == 1 && !d->trim && is_plain(d, record.p, record.len))
		return split_plain((uint8_t)*d->separator.text, record, fields, max);
	struct splitter s = { d, record.p, record.p + record.len, NULL };
	struct str extra;
	s.out = scratch;
	for (size_t n = 0; next_field(&s, n < max ? &fields[n] : &extra); n++) {
		if (s.p == s.end)
			return n + 1;
		s.p += d->separator.len;
	}
	return CSV_MALFORMED;
}
