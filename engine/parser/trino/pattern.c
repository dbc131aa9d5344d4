#include "engine/parser/trino/pattern.h"

#include <ctype.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/mem.h"

#define INNER "\\x{FDD3}"
#define NO_WORD "[^\\pL\\pM\\p{Nd}\\p{Pc}\\xB2\\xB3\\xB9\\xBC-\\xBE]"

/* RE2 copies a class for each repetition, and rejects a large program. */
enum { DEPTH_MAX = 64, LARGE_CLASSES_MAX = 32, COUNT_MAX = 1000 };
enum { UTF8_MASK = 0xc0, UTF8_CONTINUATION = 0x80, UTF8_BITS = 6, HEX = 16, CODE_MAX = 0x10ffff };

struct flags {
	bool multiline, dotall, caseless;
};

struct rewriter {
	struct str rest;
	struct buf *out;
	struct trino_pattern *pattern;
	struct flags flags;
	int depth;
	bool only_tests, failed;
	bool differs; /* True if RE2 might read the original pattern differently. */
	bool has_end, has_line_start, has_line_end;
};

/* The known properties of the matches of a subpattern. */
struct part {
	enum trino_empty empty;
	bool consumes;
	/* True if the first or last character of a match may be a non-word character. */
	bool first_may_be_other, last_may_be_other;
	size_t large_classes;
};

static bool accept(struct rewriter *r, const char *text)
{
	if (!str_starts(r->rest, text))
		return false;
	r->rest = (struct str){ r->rest.p + strlen(text), r->rest.len - strlen(text) };
	return true;
}

static bool at(const struct rewriter *r, const char *characters)
{
	return r->rest.len && *r->rest.p && strchr(characters, *r->rest.p);
}

static unsigned char take_byte(struct rewriter *r)
{
	r->failed |= !r->rest.len;
	if (!r->rest.len)
		return 0;
	r->rest.len--;
	return (unsigned char)*r->rest.p++;
}

static struct str take_until(struct rewriter *r, char end)
{
	struct str text = { r->rest.p, 0 };
	while (take_byte(r) != (unsigned char)end && !r->failed)
		text.len++;
	return text;
}

static void add(struct rewriter *r, const char *text)
{
	(void)buf_adds(r->out, text);
}

static void add_since(struct rewriter *r, const char *start)
{
	(void)buf_add(r->out, start, (size_t)(r->rest.p - start));
}

/* == characters ============================================================================================== */
static unsigned take_utf8(struct rewriter *r)
{
	unsigned code = take_byte(r), more = 0;
	for (; code >= UTF8_MASK && more < 3 && r->rest.len &&
	       (*r->rest.p & UTF8_MASK) == UTF8_CONTINUATION;
	     more++)
		code = code << UTF8_BITS | (take_byte(r) - (unsigned)UTF8_CONTINUATION);
	return more ? code & ((1U << (UTF8_BITS * (more + 1) - more)) - 1) : code;
}

static unsigned take_hex(struct rewriter *r)
{
	const bool braces = accept(r, "{");
	unsigned code = 0;
	size_t n = 0;
	for (; at(r, "0123456789abcdefABCDEF") && (braces || n < 2) && code <= CODE_MAX; n++) {
		const int digit = tolower(take_byte(r));
		code = code * HEX + (unsigned)(isdigit(digit) ? digit - '0' : digit - 'a' + 10);
	}
	r->failed |= !n || code > CODE_MAX || (braces && !accept(r, "}"));
	return code;
}

static unsigned take_character(struct rewriter *r)
{
	static const char letters[] = "afnrtv", meanings[] = "\a\f\n\r\t\v";
	if (!accept(r, "\\"))
		return take_utf8(r);
	r->differs |= r->rest.len && !ispunct((unsigned char)*r->rest.p) && !at(r, "nrt");
	if (accept(r, "x"))
		return take_hex(r);
	if (at(r, letters))
		return (unsigned char)meanings[strchr(letters, take_byte(r)) - letters];
	r->failed |= r->rest.len && isalnum((unsigned char)*r->rest.p);
	return take_utf8(r);
}

static void add_character(struct rewriter *r, unsigned code)
{
	if (code < UTF8_CONTINUATION && isalnum((int)code))
		(void)buf_addc(r->out, (char)code);
	else
		(void)buf_addf(r->out, "\\x{%X}", code);
}

/* Returns true if all code points from first to last are known to be word characters. */
static bool are_word_characters(unsigned first, unsigned last)
{
	static const unsigned ranges[][2] = { { '0', '9' },      { 'A', 'Z' },     { '_', '_' },
		                              { 'a', 'z' },      { 0xc0, 0xd6 },   { 0xd8, 0xf6 },
		                              { 0xf8, 0x2af },   { 0x3a3, 0x3ce }, { 0x400, 0x481 },
		                              { 0x4e00, 0x9fa5 } };
	for (size_t i = 0; i < ARRAY_LEN(ranges); i++)
		if (ranges[i][0] <= first && last <= ranges[i][1])
			return true;
	return false;
}

static struct part one_character(bool is_word)
{
	return (struct part){ .consumes = true,
		              .first_may_be_other = !is_word,
		              .last_may_be_other = !is_word };
}

static struct part literal(struct rewriter *r, unsigned code)
{
	if (code == '\n' && r->pattern->hides_newlines)
		add(r, "[\\n" INNER "]");
	else
		add_character(r, code);
	return one_character(are_word_characters(code, code));
}

/* == classes ================================================================================================= */
static struct part either(struct part a, struct part b)
{
	return (struct part){ MAX(a.empty, b.empty), a.consumes || b.consumes,
		              a.first_may_be_other || b.first_may_be_other,
		              a.last_may_be_other || b.last_may_be_other,
		              a.large_classes + b.large_classes };
}

/* Adds the members of a named class, for use between brackets. Returns false if no named class follows. */
static bool named_class(struct rewriter *r, struct part *ret)
{
	enum { WORD = 1, NEWLINE = 2, LARGE = 4, CASED = 8, SAME = 16 };
	static const struct {
		const char *joni, *re2;
		unsigned traits;
	} classes[] = {
		{ "\\d", "0-9", WORD | SAME },
		{ "\\D", "\\D", SAME },
		{ "\\w", "\\w", WORD | SAME },
		{ "\\W", "\\W", SAME },
		{ "\\s", "\\t-\\r ", NEWLINE },
		{ "\\S", "\\x00-\\x08\\x0E-\\x1F!-\\x{FDD2}\\x{FDD4}-\\x{10FFFF}", 0 },
		{ "[:alnum:]", "\\pL\\p{Nd}", WORD | LARGE },
		{ "[:alpha:]", "\\pL", WORD | LARGE },
		{ "[:^alpha:]", "\\PL", LARGE },
		{ "[:ascii:]", "\\x00-\\x7F", NEWLINE },
		{ "[:blank:]", "\\t\\p{Zs}", 0 },
		{ "[:cntrl:]", "\\p{Cc}", NEWLINE },
		{ "[:digit:]", "\\p{Nd}", WORD | LARGE },
		{ "[:^digit:]", "\\P{Nd}", LARGE },
		{ "[:lower:]", "\\p{Ll}", WORD | LARGE | CASED },
		{ "[:punct:]", "\\pP", LARGE },
		{ "[:space:]", "\\t-\\r\\x85\\pZ", NEWLINE },
		{ "[:upper:]", "\\p{Lu}", WORD | LARGE | CASED },
		{ "[:word:]", "\\pL\\pM\\p{Nd}\\p{Pc}", WORD | LARGE },
		{ "[:xdigit:]", "0-9A-Fa-f", WORD },
	};
	for (size_t i = 0; i < ARRAY_LEN(classes); i++) {
		const unsigned traits = classes[i].traits;
		if (!accept(r, classes[i].joni))
			continue;
		add(r, classes[i].re2);
		add(r, traits & NEWLINE && r->pattern->hides_newlines ? INNER : "");
		r->differs |= !(traits & SAME);
		r->failed |= traits & CASED && r->flags.caseless;
		*ret = one_character(traits & WORD);
		ret->large_classes = (traits & LARGE) != 0;
		return true;
	}
	const char *start = r->rest.p;
	if (!accept(r, "\\p{") && !accept(r, "\\P{"))
		return false;
	/* Newlines and noncharacters are in different subcategories of C. */
	r->failed |= r->pattern->hides_newlines && at(r, "C^");
	(void)take_until(r, '}');
	add_since(r, start);
	*ret = one_character(false);
	return true;
}

static struct part range(struct rewriter *r)
{
	const unsigned first = take_character(r);
	unsigned last = first;
	add_character(r, first);
	if (!str_starts(r->rest, "-]") && accept(r, "-")) {
		r->failed |= at(r, "[");
		add(r, "-");
		add_character(r, last = take_character(r));
	}
	add(r, r->pattern->hides_newlines && first <= '\n' && '\n' <= last ? INNER : "");
	return one_character(are_word_characters(first, last));
}

/* Rewrites a character class after its opening bracket. A nested class adds its members. */
static struct part bracketed_class(struct rewriter *r)
{
	const bool negated = accept(r, "^");
	struct part all = one_character(!negated), one;
	add(r, negated ? "[^" : "[");
	if (at(r, "]"))
		all = either(all, range(r));
	for (int open = 1; open && !r->failed;) {
		if (accept(r, "]")) {
			open--;
		} else if (named_class(r, &one)) {
			all = either(all, one);
			/* Joni starts a range there. */
			r->failed |= at(r, "-") && !str_starts(r->rest, "-]");
		} else if (accept(r, "[")) {
			r->differs = true;
			r->failed |= negated || at(r, "^:]") || ++open > DEPTH_MAX;
		} else {
			r->failed |= str_starts(r->rest, "&&");
			all = either(all, range(r));
		}
	}
	add(r, "]");
	return all;
}

/* == expressions ============================================================================================= */
static struct part assertion(struct rewriter *r, const char *re2, enum trino_empty where)
{
	add(r, re2);
	return (struct part){ .empty = where };
}

static struct part end_of_text(struct rewriter *r)
{
	r->differs = true;
	if (r->only_tests && !r->depth && (!r->rest.len || at(r, "|")) &&
	    !r->pattern->hides_newlines)
		return assertion(r, "\\n?\\z", TRINO_EMPTY_SOMEWHERE);
	r->has_end = true;
	return assertion(r, "(?m:$)", TRINO_EMPTY_SOMEWHERE);
}

static struct part anchor(struct rewriter *r, bool start)
{
	if (!r->flags.multiline)
		return start ? assertion(r, "^", TRINO_EMPTY_AT_START) : end_of_text(r);
	r->has_line_start |= start;
	r->has_line_end |= !start;
	return assertion(r, start ? "^" : "$", TRINO_EMPTY_SOMEWHERE);
}

/* Reads the flags after "(?". Returns true if a colon ends them, so that a group follows. */
static bool read_flags(struct rewriter *r)
{
	for (bool on = true; at(r, "ims-");) {
		const unsigned char letter = take_byte(r);
		on &= letter != '-';
		r->flags.caseless = letter == 'i' ? on : r->flags.caseless;
		r->flags.multiline = letter == 'm' ? on : r->flags.multiline;
		r->flags.dotall = letter == 's' ? on : r->flags.dotall;
	}
	if (accept(r, ")"))
		return false;
	r->failed |= !accept(r, ":");
	return true;
}

static void open_capture(struct rewriter *r)
{
	struct trino_pattern *p = r->pattern;
	p->groups++;
	add(r, "(");
	if (!accept(r, "?<"))
		return;
	r->failed |= at(r, "=!");
	const struct str name = take_until(r, '>');
	p->has_names = r->differs = true;
	if (p->groups <= TRINO_GROUPS_MAX)
		p->names[p->groups] = name;
}

static struct part alternatives(struct rewriter *r);

/* Rewrites a group after its opening parenthesis.
 * NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX */
static struct part group(struct rewriter *r)
{
	const struct flags outer = r->flags;
	const char *start = r->rest.p - 1;
	if (!str_starts(r->rest, "?<") && accept(r, "?")) {
		const bool encloses = read_flags(r);
		add_since(r, start);
		if (!encloses)
			return (struct part){ .empty = TRINO_EMPTY_EVERYWHERE };
	} else {
		open_capture(r);
	}
	r->failed |= ++r->depth > DEPTH_MAX;
	const struct part inside = r->failed ? (struct part){ 0 } : alternatives(r);
	r->depth--;
	r->failed |= !accept(r, ")");
	add(r, ")");
	r->flags = outer;
	return inside;
}

/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX */
static struct part atom(struct rewriter *r)
{
	struct part named;
	if (accept(r, "("))
		return group(r);
	if (accept(r, "["))
		return bracketed_class(r);
	if (at(r, "^$"))
		return anchor(r, take_byte(r) == '^');
	if (accept(r, "\\A"))
		return assertion(r, "\\A", TRINO_EMPTY_AT_START);
	if (accept(r, "\\z"))
		return assertion(r, "\\z", TRINO_EMPTY_SOMEWHERE);
	if (accept(r, "\\Z"))
		return end_of_text(r);
	if (accept(r, ".")) {
		add(r, r->pattern->hides_newlines && !r->flags.dotall ? "[^\\n" INNER "]" : ".");
		return one_character(false);
	}
	r->failed |= at(r, "*+?");
	r->differs |= at(r, "{");
	if (r->rest.len < 2 || *r->rest.p != '\\' || !r->rest.p[1] ||
	    !strchr("dDwWsSpP", r->rest.p[1]))
		return literal(r, take_character(r));
	add(r, "[");
	if (!named_class(r, &named))
		r->failed = true;
	add(r, "]");
	return r->failed ? (struct part){ 0 } : named;
}

static bool take_count(struct rewriter *r, size_t *ret)
{
	const bool found = at(r, "0123456789");
	for (*ret = 0; at(r, "0123456789") && *ret <= COUNT_MAX;)
		*ret = *ret * 10 + (size_t)(take_byte(r) - '0');
	return found;
}

/* Applies the quantifier that follows, if any. A brace that starts no quantifier is a literal. */
static struct part repeated(struct rewriter *r, struct part p)
{
	const struct str before = r->rest;
	size_t least = at(r, "+"), most = 0;
	if (at(r, "*+?")) {
		(void)take_byte(r);
	} else if (!accept(r, "{") || !take_count(r, &least) ||
	           (accept(r, ",") && take_count(r, &most) && most < least) || !accept(r, "}")) {
		r->failed |= most || least > COUNT_MAX;
		r->rest = before;
		return p;
	}
	(void)accept(r, "?");
	add_since(r, before.p);
	r->failed |= !p.consumes || at(r, "{");
	p.empty = least ? p.empty : TRINO_EMPTY_EVERYWHERE;
	p.large_classes *= MAX(MAX(least, most), 1);
	r->failed |= p.large_classes > LARGE_CLASSES_MAX;
	return p;
}

static struct part followed(struct part a, struct part b)
{
	return (struct part){ MIN(a.empty, b.empty), a.consumes || b.consumes,
		              a.first_may_be_other || (a.empty && b.first_may_be_other),
		              b.last_may_be_other || (b.empty && a.last_may_be_other),
		              a.large_classes + b.large_classes };
}

/* RE2's \b knows only ASCII. At either end of a pattern, a test can match the neighboring character instead.
 * NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX */
static struct part sequence(struct rewriter *r)
{
	struct part all = { .empty = TRINO_EMPTY_EVERYWHERE };
	bool starts_word = false, quoted = false;
	while (r->rest.len && !r->failed && (quoted || !at(r, "|)"))) {
		if (accept(r, quoted ? "\\E" : "\\Q")) {
			quoted = !quoted;
			r->differs = true;
		} else if (quoted) {
			const struct part one = literal(r, take_utf8(r));
			quoted = !accept(r, "\\E");
			all = followed(all, quoted ? one : repeated(r, one));
		} else if (accept(r, "\\b")) {
			const bool first = !all.consumes && all.empty == TRINO_EMPTY_EVERYWHERE;
			const bool ends_word = (!r->rest.len || at(r, "|")) && !all.empty &&
			                       !all.last_may_be_other;
			r->failed |=
				!r->only_tests || r->depth || (first ? starts_word : !ends_word);
			starts_word |= first;
			all.large_classes++;
			r->differs = true;
			add(r, first ? "(?:\\A|" NO_WORD ")" : "(?:\\z|" NO_WORD ")");
		} else {
			all = followed(all, repeated(r, atom(r)));
		}
	}
	r->failed |= starts_word && (all.empty || all.first_may_be_other);
	return all;
}

/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX */
static struct part alternatives(struct rewriter *r)
{
	struct part all = sequence(r);
	while (!r->failed && accept(r, "|")) {
		add(r, "|");
		all = either(all, sequence(r));
	}
	return all;
}

static struct rewriter rewritten(struct str joni, bool only_tests, struct buf *out,
                                 struct trino_pattern *pattern)
{
	struct rewriter r = { joni, out, pattern, .only_tests = only_tests };
	buf_reset(out);
	const struct part all = alternatives(&r);
	pattern->empty = all.empty;
	pattern->consumes = all.consumes;
	r.failed |= r.rest.len || all.large_classes > LARGE_CLASSES_MAX || out->overflow;
	/* For Joni, no line starts after a final newline. */
	r.failed |= r.has_line_start && all.empty;
	r.failed |= r.has_end && (r.has_line_start || r.has_line_end);
	return r;
}

bool trino_pattern_rewrite(struct str joni, bool only_tests, struct buf *out,
                           struct trino_pattern *ret)
{
	*ret = (struct trino_pattern){ 0 };
	const struct rewriter first = rewritten(joni, only_tests, out, ret);
	/* Materialized views of earlier releases have the original, and serve only queries that have it too. */
	if (!first.failed && !first.differs) {
		buf_reset(out);
		(void)buf_add(out, joni.p, joni.len);
	}
	if (first.failed || !first.has_end)
		return !first.failed;
	*ret = (struct trino_pattern){ .hides_newlines = true };
	return !rewritten(joni, only_tests, out, ret).failed;
}
