/* Recognizes the formulas of totals rows. */
#include <ctype.h>

#include "engine/common/import/workbook.h"

enum { LETTERS_MAX = 3, DIGITS_MAX = 7 };

bool import_take_reference(const char **text, struct import_reference *ret)
{
	const char *p = *text + (**text == '$');
	const size_t letters = strspn(p, "ABCDEFGHIJKLMNOPQRSTUVWXYZ");
	size_t column = 0;
	if (!letters || letters > LETTERS_MAX)
		return false;
	for (size_t i = 0; i < letters; i++)
		column = column * 26 + (size_t)(*p++ - 'A' + 1);
	p += *p == '$';
	const struct str digits = { p, strspn(p, "0123456789") };
	if (digits.len > DIGITS_MAX || str_to_u64(digits, &ret->row) < 0)
		return false;
	ret->column = column - 1;
	*text = p + digits.len;
	return true;
}

static bool take_function(const char **text, bool *sums)
{
	static const char *const calls[] = { "SUM(", "SUBTOTAL(9,", "SUBTOTAL(109,", "ROUND(" };
	for (size_t i = 0; i < ARRAY_LEN(calls); i++) {
		if (strncasecmp(*text, calls[i], strlen(calls[i])) != 0)
			continue;
		*text += strlen(calls[i]);
		*sums |= *calls[i] != 'R';
		return true;
	}
	return false;
}

/* SUBTOTAL(109,Costs[Amount]), which Excel writes in the totals row of a table. */
static bool totals_table(const char *formula)
{
	const char *open = strchr(formula, '[');
	return str_starts(str_of(formula), "SUBTOTAL(109,") && open && !strpbrk(formula, "@#") &&
	       str_eqs(str_of(strchr(open, ']')), "])");
}

bool import_sums_column(const char *formula, size_t column, uint64_t row)
{
	struct import_reference cell;
	size_t cells = 0;
	bool sums = false;
	for (const char *p = formula; *p;) {
		if (import_take_reference(&p, &cell)) {
			if (cell.column != column || cell.row == row)
				return false;
			cells++;
		} else if (*p == ',' && isdigit((uint8_t)p[1])) { /* an option of ROUND */
			p += 1 + strspn(p + 1, "0123456789");
		} else if (strchr("=+-(),: ", *p)) {
			p++;
		} else if (!take_function(&p, &sums)) {
			return totals_table(formula);
		}
	}
	return cells > !sums;
}
