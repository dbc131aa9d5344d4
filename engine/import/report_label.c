/* The texts of a report's rows, and the words for totals in the languages of common exports. */
#include <ctype.h>
#include <sys/param.h>

#include "engine/import/report.h"

/* Empty for NULL and for numbers. */
static struct str text_of(const struct report *r, size_t column)
{
	if (column >= IMPORT_KEY_COLUMNS || !((r->texts & (uint64_t)r->row.shape) >> column & 1))
		return STR_LIT("");
	struct str text = r->row.fields[column];
	if (*text.p == '"')
		text = (struct str){ text.p + 1, text.len - 2 };
	return str_trim(text);
}

static void lower(struct str text, char *out, size_t size)
{
	const size_t n = MIN(text.len, size - 1);
	for (size_t i = 0; i < n; i++)
		out[i] = (char)(text.p[i] >= 'A' && text.p[i] <= 'Z' ? text.p[i] | ' ' : text.p[i]);
	out[n] = 0;
}

static bool begins_with_any(const char *text, const char *const *words)
{
	for (; *words; words++)
		if (*text == **words && str_starts(str_of(text), *words))
			return true;
	return false;
}

static bool is_result(const char *text)
{
	static const char *const starts[] = {
		"net ",   "gross ", "operating income", "income before", "earnings before", "ebit",
		"marge ", NULL
	};
	static const char *const parts[] = { "profit",    "surplus", "ergebnis",
		                             "rohertrag", "sultat",  "resultado" };
	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		if (strstr(text, parts[i]))
			return true;
	return begins_with_any(text, starts);
}

static struct report_label label_of(const char *text, size_t column)
{
	static const char *const words[] = { "total",  "totaal", "totaux", "summe", "gesamt",
		                             "somme",  "summa",  "suma",   "razem", "celkem",
		                             "toplam", "того",   "合计",   "合計",  "小计",
		                             "小計",   "总计",   "합계",   "ИТОГО" };
	static const char *const phrases[] = { "total for ", "subtotal",   "sub-total",
		                               "sub total",  "sous-total", "zwischensumme",
		                               NULL };
	static const char *const grand[] = { "grand total", "gesamtsumme", "total général", NULL };
	for (size_t i = 0; i < ARRAY_LEN(words); i++) {
		const char *at = strstr(text, words[i]);
		if (!at)
			continue;
		const char *after = at + strlen(words[i]);
		after += *after && strchr("seit", *after); /* Totals, Totale */
		const bool ends = !after[strspn(after, ": ")],
			   phrase = begins_with_any(text, phrases);
		const bool alone = (at == text && ends) || begins_with_any(text, grand);
		return (struct report_label){
			.word = alone                      ? WORD_ALONE
			        : phrase                   ? WORD_PHRASE
			        : isalpha((uint8_t)*after) ? WORD_PART
			                                   : WORD_TOTAL,
			.may_be_name = phrase && !(ends || *after == ':' ||
			                           str_starts(str_of(after), " for ")),
			.column = column,
			.style = (at == text ? 2U : 1U) + 2 * (i + ARRAY_LEN(words) * column)
		};
	}
	return (struct report_label){ .word = is_result(text) ? WORD_RESULT : WORD_NONE,
		                      .column = column };
}

bool import_mentions_total(struct str text)
{
	char lowered[REPORT_NAME];
	lower(text, lowered, sizeof(lowered));
	return label_of(lowered, 0).word != WORD_NONE;
}

void import_label_read(struct report *r)
{
	struct report_row *row = &r->row;
	char lowered[REPORT_NAME];
	for (uint64_t left = r->strings & (uint64_t)row->shape; left; left &= left - 1) {
		const size_t column = (size_t)__builtin_ctzll(left);
		const struct str text = text_of(r, column);
		if (!row->name.len || isdigit((uint8_t)*row->name.p))
			row->name = text;
		lower(text, lowered, sizeof(lowered));
		const struct report_label label = label_of(lowered, column);
		if (label.word > row->label.word)
			row->label = label;
	}
}

bool import_label_names(const struct report *r, const char *name)
{
	const struct str text = r->row.label.word ? text_of(r, r->row.label.column) : r->row.name;
	const size_t n = strlen(name);
	for (size_t i = 0; n && n < text.len && i + n <= text.len && i < REPORT_NAME; i++)
		if ((text.p[i] | ' ') == (*name | ' ') &&
		    (!i || !isalnum((uint8_t)text.p[i - 1])) &&
		    strncasecmp(text.p + i, name, n) == 0 &&
		    (i + n == text.len || n == REPORT_NAME - 1 || !isalnum((uint8_t)text.p[i + n])))
			return true;
	return false;
}

void import_keep_texts(struct report *r)
{
	for (uint64_t left = r->texts & (uint64_t)r->row.shape; left; left &= left - 1) {
		const struct str text = text_of(r, (size_t)__builtin_ctzll(left));
		if (text.len && buf_add(&r->above, text.p, MIN(text.len, REPORT_NAME)) == 0)
			(void)buf_addc(&r->above, IMPORT_SEPARATOR);
	}
}

int import_own_texts(const struct report *r)
{
	int own = 0;
	for (uint64_t left = r->texts & (uint64_t)r->row.shape; left && r->above.len;
	     left &= left - 1) {
		const struct str text = text_of(r, (size_t)__builtin_ctzll(left));
		bool same = !text.len || *text.p == '*'; /* SAP's mark of a total */
		for (struct str rest = buf_str(&r->above), other;
		     !same && rest.len && str_split(&rest, IMPORT_SEPARATOR, &other);)
			same = other.len > 1 ? memmem(text.p, text.len, other.p, other.len) != NULL
			                     : str_eq(text, other);
		own += !same;
	}
	return own;
}
