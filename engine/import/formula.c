/* A workbook's formulas and their results. */
#include <ctype.h>
#include <float.h>
#include <math.h>

#include "engine/import/workbook.h"

enum { LETTERS_MAX = 3, DIGITS_MAX = 7, PLACES_MAX = 10 };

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

bool import_is_stale(struct str formula, struct str result)
{
	double constant = 0, stored = 0;
	return formula.len && result.len && str_to_double(formula, &constant) == 0 &&
	       str_to_double(result, &stored) == 0 && stored == 0 && constant != 0;
}

void import_add_result(struct buf *out, double n, int shown)
{
	char text[IMPORT_VALUE_MAX];
	(void)snprintf(text, sizeof(text), "%.*g", DBL_DIG, n); /* the digits that Excel shows */
	const char *exponent = strstr(text, "e-"), *point = strchr(text, '.');
	const long places =
		exponent ? strtol(exponent + 2, NULL, 10) + (point ? exponent - point - 1 : 0) : 0;
	const double unit = pow(10, shown), nearest = round(n * unit) / unit;
	/* A sum of cents such as 6.39999999999998 */
	if (shown && strlen(text) >= DBL_DIG - 1 && !strchr(text, '+') &&
	    fabs(n - nearest) * unit < 1e-5)
		(void)buf_addf(out, "%.*f", shown, nearest + 0.0);
	else if (places && places <= PLACES_MAX) /* 5e-05 would make the column a DOUBLE */
		(void)buf_addf(out, "%.*f", (int)places, n);
	else
		(void)buf_adds(out, text);
}
