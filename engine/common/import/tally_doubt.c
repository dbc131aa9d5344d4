/* Evidence for rows that may be subtotals or the last lines of journal entries, and the row about which to warn. */
#include <math.h>
#include <sys/param.h>

#include "engine/common/import/tally.h"

enum {
	TEXT_BYTES = 80, /* of a field that are compared */
	PER_MILLE = 1000,
	RATE_MIN = 10,
	RATE_MAX = 300,
};

/* Empty for NULL and for numbers. */
static struct str text_of(const struct import_column *c, struct str field)
{
	const bool text = (c->type == IMPORT_STRING || c->type == IMPORT_DATE) && *field.p != '\\';
	return (struct str){ field.p, text ? MIN(field.len, TEXT_BYTES) : 0 };
}

void import_keep_texts(const struct import_column *columns, const struct str *fields, size_t n,
                       struct buf *out)
{
	for (size_t i = 0; i < n; i++) {
		const struct str text = text_of(&columns[i], fields[i]);
		if (text.len && buf_add(out, text.p, text.len) == 0)
			(void)buf_addc(out, IMPORT_SEPARATOR);
	}
}

int import_own_texts(const struct import_column *columns, const struct str *fields, size_t n,
                     struct str above)
{
	int own = 0;
	for (size_t i = 0; i < n; i++) {
		const struct str text = text_of(&columns[i], fields[i]);
		bool same = !text.len;
		for (struct str rest = above, other;
		     !same && rest.len && str_split(&rest, IMPORT_SEPARATOR, &other);)
			same = other.len > 1 ? memmem(text.p, text.len, other.p, other.len) != NULL
			                     : str_eq(text, other);
		own += !same;
	}
	return own;
}

bool import_is_tax(int64_t a, int64_t b)
{
	const double tax = fmin(fabs((double)a), fabs((double)b)),
		     net = fmax(fabs((double)a), fabs((double)b));
	if ((a < 0) != (b < 0) || net < (double)PER_MILLE) /* small amounts match by chance */
		return false;
	const double rate = round(tax / net * (double)PER_MILLE);
	return rate >= (double)RATE_MIN && rate <= (double)RATE_MAX &&
	       fabs(net * rate / (double)PER_MILLE - tax) <
	               0.7; /* it may be rounded from the gross amount */
}

static int by_line(const void *a, const void *b)
{
	const int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
	return (x > y) - (x < y);
}

void import_sort_totals(struct import_input *in, const import_lines *suspects, bool ambiguous)
{
	if (in->totals.n)
		qsort(in->totals.v, in->totals.n, sizeof(*in->totals.v), by_line);
	if (ambiguous) {
		in->doubtful = in->totals.v[0];
		in->repeats = true;
	}
	for (size_t i = 0; !in->doubtful && i < suspects->n; i++)
		if (!in->totals.n || !bsearch(&suspects->v[i], in->totals.v, in->totals.n,
		                              sizeof(*in->totals.v), by_line))
			in->doubtful = suspects->v[i];
}
