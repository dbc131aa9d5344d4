/* The words for "total" in the languages of common exports. */
#include <ctype.h>

#include "engine/common/import/tally.h"

enum { LABEL_MAX = 80 };

/* "Totals" and "Totale" are labels; "TotalEnergies" and "Summer" are not. */
static bool ends_label(const char *after)
{
	after += *after && strchr("seitSEIT", *after);
	return !isalpha((uint8_t)*after);
}

bool import_has_total_label(const struct import_column *columns, const struct str *fields, size_t n,
                            bool whole)
{
	static const char *const words[] = { "total", "totaal", "summe", "gesamt", "somme",
		                             "summa", "suma ",  "razem", "celkem", "toplam",
		                             "того",  "合计",   "合計",  "小计",   "小計",
		                             "总计",  "합계" };
	char label[LABEL_MAX];
	for (size_t i = 0; i < n; i++) {
		if (columns[i].type != IMPORT_STRING)
			continue;
		(void)snprintf(label, sizeof(label), "%.*s ", STR_ARG(fields[i]));
		for (size_t k = 0; k < ARRAY_LEN(words); k++) {
			const char *word = strcasestr(label, words[k]);
			if (word && (!whole || ends_label(word + strcspn(words[k], " "))))
				return true;
		}
	}
	return false;
}
